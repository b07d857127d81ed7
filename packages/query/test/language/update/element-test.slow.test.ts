import { type AnyDocument, Decimal128, type DocumentValue, decodeExact } from "@kvs/codec";
import { finish } from "@kvs/env/internal";
import * as fc from "fast-check";
import { expect, test, vi } from "vitest";
import { repeats } from "../../../../../tools/toolchain/seeds.ts";
import { PositionFinder } from "../../../src/language/filter/matching-index.ts";
import { parseFilter } from "../../../src/language/filter/parse-filter.ts";
import { Effort } from "../../../src/language/update/effort.ts";
import { DECODED_ELEMENTS } from "../../../src/language/update/element-test.ts";
import { StoredPositions } from "../../../src/language/update/stored-positions.ts";
import { type Options, compile, contextOf, stored } from "./fixture.ts";

const scalar = fc.constantFrom<DocumentValue>(1, 2, 2n, new Decimal128("2"), "x", "xy", null);
const inner = fc.oneof(scalar, fc.array(scalar, { maxLength: 2 }));
const element = fc.oneof(inner, fc.record({ b: inner, _id: scalar }, { requiredKeys: [] }));
/** Few conditions hold for the first elements, which are decoded. */
const array = fc
  .array(element, { maxLength: 6 })
  .map((rest) => [...Array.from({ length: DECODED_ELEMENTS }, () => ({ b: true })), ...rest]);
const condition = fc.oneof(
  scalar.map(($eq) => ({ $eq })),
  scalar.map(($gte) => ({ $gte })),
  fc.constantFrom<object>(
    { $in: [1, "x"] },
    { $regex: "y" },
    { $size: 1 },
    { $type: "array" },
    { $elemMatch: { $gt: 1 } },
    { $elemMatch: { b: 2 } },
    { $elemMatch: { b: { $ne: true } } },
  ),
);

test("the position of $ in an encoded document is that in the decoded one", async () => {
  const paths = fc.constantFrom("a", "a.b", "a._id", "a.8", "a.8.b", "o.a", "o.a.b", "o.1", "c.d");
  const filters = fc.dictionary(paths, condition, { minKeys: 1, maxKeys: 2 });

  await fc.assert(
    fc.property(array, array, filters, (a, nested, given) => {
      const document = stored({ z: [[1], {}], o: { 1: a, a: nested }, a, c: 1 });
      const filter = parseFilter(given);
      const finder = new StoredPositions(filter, undefined);

      const found = finish(finder.find(new Effort(contextOf()), document, ["a", "o.a"]));

      const decoded = decodeExact(document) as AnyDocument;
      const expected = ["a", "o.a"].map((path) => [
        path,
        new PositionFinder(filter, undefined).find(decoded, path),
      ]);
      expect([...(found as Map<string, unknown>)]).toEqual(expected);
    }),
    { numRuns: repeats(1000) },
  );
});

test("$pull and array filters select the same elements on their bytes as decoded", async () => {
  const decoding = { wait: () => undefined, shortDocument: { isOn: false, noteTaken: () => {} } };
  const updates = fc
    .tuple(condition, fc.constantFrom("b", "_id"))
    .chain(([each, name]) =>
      fc.constantFrom<[object, Options]>(
        [{ $pull: { a: each } }, {}],
        [{ $pull: { a: { [name]: each } } }, {}],
        [{ $set: { "a.$[e]": 0 } }, { arrayFilters: [{ e: each }] }],
        [{ $set: { "a.$[e]": 0 } }, { arrayFilters: [{ [`e.${name}`]: each }] }],
      ),
    );

  await fc.assert(
    fc.property(array, updates, async (a, update) => {
      const onBytes = await compile(...update).apply(stored({ a }), contextOf());
      const decoded = await compile(...update).apply(stored({ a }), contextOf(decoding));

      expect(onBytes?.join()).toBe(decoded?.join());
    }),
    { numRuns: repeats(500) },
  );
});

test.each<[object, Options]>([
  [{ $set: { "a.$.n": -1 } }, { filter: { "a.n": 900 } }],
  [{ $set: { "a.$.n": -1 } }, { filter: { a: { $elemMatch: { n: 900 } } } }],
  [{ $set: { "a.$[e].n": -1 } }, { arrayFilters: [{ "e.n": 900 }] }],
  [{ $pull: { a: { n: 900 } } }, {}],
])("%j with %j decodes few of 1,000 elements", async (update, options) => {
  const a = Array.from({ length: 1000 }, (_, n) => ({ n }));
  using decode = vi.spyOn(Effort.prototype, "decode");

  const updated = await compile(update, options).apply(stored({ a }), contextOf());

  expect(updated).toBeDefined();
  expect(decode.mock.calls.length).toBeLessThan(2 * DECODED_ELEMENTS);
});
