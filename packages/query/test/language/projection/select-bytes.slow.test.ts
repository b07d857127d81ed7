import { type DocumentValue, decodeExactInto, encodeDocument } from "@kvs/codec/internal";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { repeats } from "../../../../../tools/toolchain/seeds.ts";
import { applyProjection, parseProjection } from "../../../src/index.ts";
import { isSelection, selectBytes } from "../../../src/language/projection/select-bytes.ts";
import { type StoredDocument, headOf } from "../../../src/language/sort/sorted-runs.ts";

const turns = { wait: (): undefined => undefined };

const { value } = fc.letrec<{ value: DocumentValue }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 4 },
    fc.constantFrom<DocumentValue>(1, 300, 2.5, null, "s", "x".repeat(40), new Date(5), 7n),
    fc.constant(Array.from({ length: 17 }, (_, at) => (at % 2 === 0 ? at : { a: [at, 1] }))),
    { weight: 2, arbitrary: fc.array(tie("value"), { maxLength: 3 }) },
    {
      weight: 3,
      arbitrary: fc.dictionary(fc.constantFrom("a", "b", "é"), tie("value"), { minKeys: 1 }),
    },
  ),
}));

const stored = fc
  .tuple(value, value, value, fc.constantFrom<DocumentValue>("x", 7, { a: [1, 2, 3], b: 2 }))
  .map(([a, b, c, _id]): StoredDocument =>
    _id === "x"
      ? { id: _id, data: encodeDocument({ a, b, c }) }
      : { id: undefined, data: encodeDocument({ _id, a, b, c }) },
  );

const slice = fc.oneof(
  fc.integer({ min: -4, max: 4 }),
  fc.tuple(fc.integer({ min: -20, max: 20 }), fc.integer({ min: 1, max: 17 })),
);
const PATH_SETS = [
  ["a", "b.a", "b.b.a", "_id.a"],
  ["a.a", "a.é", "a.b.b", "b", "_id"],
  ["a.a.a", "c.b", ...Array.from({ length: 9 }, (_, at) => `c.n${at}`)],
];
const projections = fc
  .tuple(fc.constantFrom(...PATH_SETS), fc.boolean())
  .chain(([paths, isKept]) => {
    const field = fc.oneof(fc.constant(isKept), fc.record({ $slice: slice }));
    return fc.record(Object.fromEntries(paths.map((path) => [path, field])), { requiredKeys: [] });
  })
  .map((fields) => parseProjection(fields));

function reference(fields: ReturnType<typeof parseProjection>, given: StoredDocument): Uint8Array {
  return encodeDocument(applyProjection(fields, decodeExactInto(given.data, headOf(given))));
}

test("selecting on bytes gives the bytes of the projection of the decoded document", async () => {
  await fc.assert(
    fc.property(stored, projections, (given, projection) => {
      const selected = selectBytes(projection, given, turns) as Uint8Array;

      expect(selected.join()).toBe(reference(projection, given).join());
    }),
    { numRuns: repeats(600) },
  );
});

test.each([-3, 9000, [20_000, 2]])("a $slice of %j pauses within a long array", async ($slice) => {
  const a = Array.from({ length: 30_000 }, (_, at) => [at]);
  const given = { id: "x", data: encodeDocument({ a, z: 1 }) };
  const projection = parseProjection({ a: { $slice } });
  let pauses = 0;

  const selected = await selectBytes(projection, given, { wait: () => void pauses++ });

  expect(selected.join()).toBe(reference(projection, given).join());
  expect(pauses).toBeGreaterThan(5);
});

test("a projection with an expression beside a $slice is no selection", () => {
  expect(isSelection(parseProjection({ a: { $slice: 1 }, b: 1 }))).toBe(true);
  expect(isSelection(parseProjection({ a: { $slice: 1 }, b: "$c" }))).toBe(false);
});

test("selecting from a document that is cut short fails with QUERY_DAMAGED_ROW", () => {
  const data = encodeDocument({ a: [{ b: "text", c: 300 }], z: 2.5 });
  const projection = parseProjection({ "a.c": 1, z: 1 });

  for (let length = 1; length < data.length; length++) {
    const cut = { id: "x", data: data.subarray(0, length) };
    expect(() => selectBytes(projection, cut, turns)).toThrow("QUERY_DAMAGED_ROW");
  }
});
