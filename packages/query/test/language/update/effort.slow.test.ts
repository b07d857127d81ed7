import { type DocumentValue, compareBytes, concatBytes, encodeDocument } from "@kvs/codec/internal";
import { expect, test } from "vitest";
import { parseCollation } from "../../../src/language/collation/collation.ts";
import { parseFilter } from "../../../src/language/filter/parse-filter.ts";
import { compileUpdate } from "../../../src/language/update/compile-update.ts";
import { type Options, compile, contextOf, failure, stored } from "./fixture.ts";

const range = (length: number): number[] => Array.from({ length }, (_, at) => at);
const nested = (depth: number): DocumentValue => (depth === 0 ? 1 : { a: nested(depth - 1) });

/** Turns that end whenever they are asked, and count that. */
class EndingTurns {
  count = 0;

  wait(): Promise<void> {
    this.count++;
    return Promise.resolve();
  }
}

/** `{_id: 1, list: [{}, {}, …], n}`. Decoded, each of the objects would take a hundred times its one byte. */
function manyObjects(count: number, n: number): Uint8Array {
  const header = Uint8Array.of(0xdd, count >>> 24, count >>> 16, count >>> 8, count);
  const [id, list, last] = [["_id", 1], ["list"], ["n", n]].map((values) =>
    concatBytes(values.map((value) => encodeDocument(value))),
  );
  return concatBytes([
    Uint8Array.of(0x83),
    id!,
    list!,
    header,
    new Uint8Array(count).fill(0x80),
    last!,
  ]);
}

test("a small update returns at once, and does not read the clock", () => {
  const turns = new EndingTurns();

  const after = compile({ $inc: { n: 1 }, $addToSet: { a: 2 }, $pull: { b: { $gt: 1 } } }).apply(
    stored({ n: 1, a: [1], b: [2] }),
    contextOf(turns),
  );

  expect(after).toBeInstanceOf(Uint8Array);
  expect(turns.count).toBe(0);
});

test("a member that no path names keeps its bytes, though they are not the shortest", async () => {
  const padded = (n: number): Uint8Array =>
    Uint8Array.of(0x83, ...stored({ n }).subarray(1), 0xa1, 0x7a, 0xdc, 0, 1, 0xcd, 0, 5);

  for (const update of [{ $inc: { n: 1 } }, [{ $set: { n: 2 } }]]) {
    expect([...(await compile(update).apply(padded(1), contextOf()))!]).toEqual([...padded(2)]);
  }
});

test("a member too large to decode is passed over and extended in turns, but not read by a pipeline", async () => {
  const count = 4_000_000;
  const before = manyObjects(count, 1);
  const cases = [
    [{ $inc: { n: 1 }, $push: { list: {} } }, manyObjects(count + 1, 2)],
    [[{ $set: { n: 2 } }], manyObjects(count, 2)],
  ] as const;

  for (const [update, expected] of cases) {
    const turns = new EndingTurns();
    const after = await compile(update).apply(before, contextOf(turns));

    expect(compareBytes(after!, expected)).toBe(0);
    expect(turns.count).toBeGreaterThan(count / 10_000);
  }
  const error = await failure(() => compile([{ $set: { n: "$list" } }]).apply(before, contextOf()));
  expect(error.message).toMatch(/^UPDATE_TOO_LARGE: .* bytes of memory/);
});

const LONG = range(20_000);

test.for<readonly [string, unknown, DocumentValue, Options?]>([
  ["$[]", { $inc: { "a.$[]": 1 } }, LONG.map((n) => n + 1)],
  ["$", { $set: { "a.$": 0 } }, [...LONG.slice(0, -1), 0], { filter: { a: LONG.at(-1) } }],
  ["$pop", { $pop: { a: 1 } }, LONG.slice(0, -1)],
  ["$pull", { $pull: { a: { $gte: 3 } } }, [0, 1, 2]],
  ["$sort", { $push: { a: { $each: [], $sort: -1 } } }, LONG.toReversed()],
  ["$max", { $max: { a: [...LONG, 0] } }, [...LONG, 0]],
  ["a pipeline", [{ $set: { a: { $reverseArray: "$a" } } }], LONG.toReversed()],
])(
  "%s on a long array pauses, and one update serves two documents at a time",
  async ([, update, a, options]) => {
    const turns = new EndingTurns();
    const compiled = compile(update, options);

    const results = await Promise.all(
      [1, 2].map(async (_id) => compiled.apply(stored({ _id, a: LONG }), contextOf(turns))),
    );

    expect(results.map((after, at) => compareBytes(after!, stored({ _id: at + 1, a })))).toEqual([
      0, 0,
    ]);
    expect(turns.count).toBeGreaterThan(20);
  },
);

test.each(["$addToSet", "$pullAll"])(
  "%s looks at each text once, and its work grows as n log n",
  async (operator) => {
    const pauses: number[] = [];
    for (const count of [2000, 8000]) {
      const texts = (from: number): string[] => range(count).map((n) => `t${from + n}`);
      const given = texts(count / 2);
      const operand = operator === "$pullAll" ? given : { $each: given };
      const turns = new EndingTurns();
      const seen: string[] = [];
      const collation = {
        ...parseCollation({ locale: "en" })!,
        key: (text: string) => (seen.push(text), text),
      };
      const update = compileUpdate(
        { [operator]: { a: operand } },
        { filter: parseFilter({}), collation },
      );

      const after = await update.apply(stored({ a: texts(0) }), contextOf(turns));

      const a =
        operator === "$pullAll"
          ? texts(0).slice(0, count / 2)
          : [...texts(0), ...given.slice(count / 2)];
      expect(compareBytes(after!, stored({ a }))).toBe(0);
      expect(seen.length).toBe(2 * count);
      pauses.push(turns.count);
    }
    expect(pauses[1]! / pauses[0]!).toBeLessThan(6);
  },
);

test("an array is padded with at most 1,500,000 nulls", async () => {
  const before = stored({ a: [1] });

  const after = await compile({ $set: { "a.1500001": 2 } }).apply(before, contextOf());
  const error = await failure(() =>
    compile({ $set: { "a.1500002": 2 } }).apply(before, contextOf()),
  );

  expect(after!.length).toBe(before.length + 4 + 1_500_001);
  expect([error.code, error.details["mongoCode"]]).toEqual(["UPDATE_TOO_LARGE", 34]);
});

test("a result may nest 100 levels", async () => {
  const after = await compile({ $set: { "a.a": nested(98) }, $rename: { b: "c.d" } }).apply(
    stored({ b: nested(98) }),
    contextOf(),
  );

  expect(compareBytes(after!, stored({ a: nested(99), c: { d: nested(98) } }))).toBe(0);
});

const MEGABYTE = "x".repeat(1 << 20);
const paths = (count: number, value: unknown): object =>
  Object.fromEntries(range(count).map((n) => [`p${n}`, value]));

test.each<readonly [string, () => readonly [object, unknown, Options?], RegExp]>([
  [
    "a value that $[] multiplies",
    () => [{ a: range(17) }, { $set: { "a.$[]": MEGABYTE } }],
    /^UPDATE_TOO_LARGE: the updated document/,
  ],
  [
    "a value at many paths",
    () => [{}, { $set: paths(17, MEGABYTE) }],
    /^UPDATE_TOO_LARGE: at update.\$set.p15/,
  ],
  ["a deep value", () => [{}, { $set: { "a.a": nested(99) } }], /^QUERY_TOO_DEEP/],
  ["a deep element", () => [{}, { $push: { a: nested(99) } }], /^QUERY_TOO_DEEP/],
  ["a deep path", () => [{}, { $inc: { ["a.".repeat(100) + "a"]: 1 } }], /^QUERY_TOO_DEEP/],
  ["a renamed deep value", () => [{ b: nested(99) }, { $rename: { b: "c.d" } }], /^QUERY_TOO_DEEP/],
  [
    "a computed deep value",
    () => [{ b: nested(99) }, [{ $set: { "c.d": "$b" } }]],
    /^QUERY_TOO_DEEP/,
  ],
  [
    "many paths",
    () => [{}, { $unset: paths(20_001, 1) }],
    /^QUERY_TOO_LARGE: .* 20000 field names/,
  ],
  [
    "many values",
    () => [{}, { $pullAll: { a: range(100_001) } }],
    /^QUERY_TOO_LARGE: .* 100000 values/,
  ],
  [
    "many stages",
    () => [{}, range(1001).map(() => ({ $unset: "a" }))],
    /^QUERY_TOO_LARGE: .* 1000 stages/,
  ],
  [
    "many array filters",
    () => [{}, { $set: {} }, { arrayFilters: range(1001) }],
    /^QUERY_TOO_LARGE: .* 1000 array filters/,
  ],
  [
    "a long sort",
    () => [{ a: Array(1_000_000).fill(0) }, { $push: { a: { $each: [1], $sort: 1 } } }],
    /^UPDATE_TOO_LARGE: .* sort 1000001/,
  ],
  [
    "many conditions on a long element",
    () => [{ a: [{ b: MEGABYTE }] }, { $pull: { a: paths(5000, 1) } }],
    /^UPDATE_TOO_LARGE: .* too long/,
  ],
])("%s meets a bound", async (_, make, message) => {
  const [document, update, options] = make();

  const error = await failure(() => compile(update, options).apply(stored(document), contextOf()));

  expect(error.message).toMatch(message);
});
