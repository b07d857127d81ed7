import * as fc from "fast-check";
import { expect, test } from "vitest";
import { repeats } from "../../../../tools/toolchain/seeds.ts";
import { Double } from "../../src/index.ts";
import { UnfitValue } from "../../src/json/exact-text.ts";
import { fromJson, fromJsonOrText } from "../../src/json/read-json.ts";
import { toJson } from "../../src/json/write-json.ts";
import { toPlain } from "../../src/exact-value.ts";

test("values that JSON has no place for have a spelling", () => {
  expect(toJson(new Date(0))).toBe('{"$date":"1970-01-01T00:00:00.000Z"}');
  expect(toJson(new Uint8Array([1, 2]))).toBe('{"$binary":"AQI="}');
  expect(toJson(2n ** 53n)).toBe('{"$bigint":"9007199254740992"}');
  expect(toJson([Number.NaN, -0, Infinity])).toBe(
    '[{"$number":"NaN"},{"$number":"-0"},{"$number":"Infinity"}]',
  );
  expect(toJson({ a: undefined, b: null })).toBe('{"b":null}');
});

test("an object that looks like one of these stays an object", () => {
  const value = { $date: "2020-01-01" };

  expect(toJson(value)).toBe('{"$literal":{"$date":"2020-01-01"}}');
  expect(fromJson(toJson(value))).toEqual(value);
  expect(fromJson(toJson({ $literal: value }))).toEqual({ $literal: value });
});

test("what only looks like one of these is left as it is", () => {
  for (const text of ['{"$binary":"*"}', '{"$bigint":"x"}', '{"$number":"1"}']) {
    expect(fromJson(text)).toEqual(JSON.parse(text));
  }
});

test("integers keep all their digits, up to 64 bits", () => {
  const texts = ["9007199254740993", "-9223372036854775808", "18446744073709551615"];

  expect(texts.map((text) => fromJson(text))).toEqual(texts.map(BigInt));
  expect(fromJson(toJson(texts.map(BigInt)))).toEqual(texts.map(BigInt));
  expect(fromJson("[9007199254740991,12.0,-5]")).toStrictEqual([
    2n ** 53n - 1n,
    new Double(12),
    -5,
  ]);
  expect(fromJson("9007199254740993.0")).toBe(9007199254740993n);
});

test("a number beyond 2^53 does not come back as a bigint", () => {
  expect([2 ** 53, 1e20, -1e300].map((value) => fromJson(toJson(value)))).toEqual([
    2 ** 53,
    1e20,
    -1e300,
  ]);
  expect(fromJson(JSON.stringify([2 ** 65, 1e20]))).toEqual([2 ** 65, 1e20]);
});

test.each([
  ["18446744073709551617", "18446744073709551617 does not fit in 64 bits"],
  ["1e400", "1e400 is out of range for a number"],
  ["-1e-400", "-1e-400 is out of range"],
  ['{"$date":"7"}', '"7" is not a valid date'],
  ['{"$date":"2023-02-30"}', '"2023-02-30" is not a valid date'],
  ['{"$date":"January 5, 2020"}', "is not a valid date"],
])("%s is refused: it would become another value", (text, message) => {
  expect(() => fromJson(`[${text}]`)).toThrow(UnfitValue);
  expect(() => fromJsonOrText(text)).toThrow(message);
});

test("decimals that are rounded are noted; those that a number prints are not", () => {
  const notes = { losses: [] as string[] };
  const value = fromJson(
    "[3.14159265358979323846,0.30000000000000004,0.10000000000000000555,0.1000000000000000000,1.25e+01]",
    notes,
  );

  expect(value).toEqual([Math.PI, 0.1 + 0.2, 0.1, 0.1, 12.5]);
  expect(notes.losses).toEqual(["3.14159265358979323846 is kept as 3.141592653589793"]);
});

test("a name that an object has twice is noted: only one of its values is kept", () => {
  const notes = { losses: [] as string[] };

  expect(
    fromJson(String.raw`{"a":"x\\","b":[{"\u0061":":","a" : 1}],"c":"\"a\":"}`, notes),
  ).toEqual({
    a: "x\\",
    b: [{ a: 1 }],
    c: '"a":',
  });
  expect(notes.losses).toEqual(['the field "a" appears twice; the last value is used']);
});

test("a date without a zone is UTC on every machine", () => {
  const zone = process.env["TZ"];
  process.env["TZ"] = "America/New_York";
  try {
    expect(new Date(2020, 0).getUTCHours()).toBe(5);
    const texts = [
      "2020-01-01T00:00:00",
      "2020-01-01",
      "2020-01-01 00:00",
      "2020-01-01T01:00+0100",
      "2020-01-01 01:00:00.000+01",
    ];
    expect(texts.map((text) => fromJson(`{"$date":"${text}"}`))).toEqual(
      texts.map(() => new Date("2020-01-01T00:00:00Z")),
    );
  } finally {
    if (zone === undefined) delete process.env["TZ"];
    else process.env["TZ"] = zone;
  }
});

test("a member may be called __proto__", () => {
  const value: unknown = fromJson('{"__proto__":{"a":1}}');

  expect(Object.keys(value as object)).toEqual(["__proto__"]);
  expect(toJson(value)).toBe('{"__proto__":{"a":1}}');
});

test("nesting has a limit", () => {
  for (const inside of ["", "9007199254740993"]) {
    const deep = `${"[".repeat(100_000)}${inside}${"]".repeat(100_000)}`;

    expect(() => fromJson(deep)).toThrow(SyntaxError);
  }
});

test("text that is no JSON is itself", () => {
  expect(fromJsonOrText("hello")).toBe("hello");
  expect(fromJsonOrText('"hello"')).toBe("hello");
  expect(fromJsonOrText("5")).toBe(5);
  expect(fromJsonOrText("{a:1}")).toBe("{a:1}");
});

test("every value comes back as it went", async () => {
  const { value } = fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 4 },
      fc.constantFrom(null, true, Number.NaN, -0, -Infinity),
      fc.double(),
      fc.string(),
      fc.bigInt(),
      fc.date({ noInvalidDate: true }),
      fc.uint8Array(),
      fc.array(tie("value")),
      fc.dictionary(
        fc.oneof(fc.string(), fc.constantFrom("$date", "$binary", "$literal", "$number", "$oid")),
        tie("value"),
        { maxKeys: 3, noNullPrototype: true },
      ),
    ),
  }));
  await fc.assert(
    fc.property(value, (each) => {
      expect(toPlain(fromJson(toJson(each)))).toEqual(toPlain(each as never));
    }),
    { numRuns: repeats(200) },
  );
});

test("whatever JSON says once is noted as no loss", async () => {
  const property = fc.property(fc.jsonValue(), fc.nat(3), (value, indent) => {
    const notes = { losses: [] as string[] };
    fromJson(JSON.stringify({ $literal: { a: value, $date: 1 } }, null, indent), notes);

    expect(notes.losses.filter((loss) => loss.includes("twice"))).toEqual([]);
  });
  await fc.assert(property);
});

test("the parser accepts and refuses what JSON.parse does, and reads the same", async () => {
  const outcome = (read: () => unknown): unknown => {
    try {
      return JSON.stringify(read(), (_name, value: unknown) =>
        typeof value === "bigint" ? Number(value) : value,
      );
    } catch (error) {
      return error instanceof UnfitValue ? undefined : String(error);
    }
  };
  const damage = fc.constantFrom(
    "",
    "",
    ",",
    '"',
    "\\",
    "\\u12",
    "\n",
    "0",
    "-",
    ".",
    "e",
    "]",
    "}",
    ":",
    "\u00a0",
  );
  const property = fc.property(
    fc.json({ maxDepth: 2 }),
    fc.nat(),
    damage,
    (json, seed, inserted) => {
      const at = seed % (json.length + 1);
      const text = json.slice(0, at) + inserted + json.slice(at + (seed % 2));

      const read = outcome(() => toPlain(fromJson(text)));

      fc.pre(read !== undefined);
      expect(read).toBe(outcome(() => JSON.parse(text)));
    },
  );
  await fc.assert(property, { numRuns: repeats(500) });
});
