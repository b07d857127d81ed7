import { decodeExactListedInTurns, encodeDocument } from "@kvs/codec/internal";
import * as fc from "fast-check";
import { expect, test, vi } from "vitest";
import { repeats } from "../../../../../tools/toolchain/seeds.ts";
import { SlicedFilter } from "../../../src/language/filter/sliced-filter.ts";
import { compileFilter, parseFilter } from "../../../src/index.ts";
import { document, filter } from "../../arbitrary.ts";

test("a sliced filter agrees with the compiled one", async () => {
  await fc.assert(
    fc.property(filter, fc.array(document), async (query, documents) => {
      const node = parseFilter(query);
      const [matches, sliced] = [compileFilter(node), new SlicedFilter({ wait: () => undefined })];
      for (const each of documents) {
        expect(await sliced.matches(node, each)).toBe(matches(each));
        expect(await sliced.matches(node, each, 1000)).toBe(matches(each));
      }
    }),
    { numRuns: repeats(200) },
  );
});

test.each([
  [{ "a.b": 19_999 }, true],
  [{ "a.b": { $type: "array" } }, true],
  [{ "a.b": null }, true],
  [{ "a.b": -1 }, false],
  [{ "a.0.b": { $elemMatch: { $lt: 0 } } }, false],
])("a long array is tested with pauses: %j", async (query, expected) => {
  const long = { a: [{ b: Array.from({ length: 20_000 }, (_, at) => at) }, {}] };
  const wait = vi.fn<() => undefined>();

  expect(await new SlicedFilter({ wait }).matches(parseFilter(query), long)).toBe(expected);

  expect(wait.mock.calls.length).toBeGreaterThan(3);
});

test.each([
  [[5, { b: "x" }], { b: /x/ }, true],
  [[["y", "x"]], { 1: /x/ }, true],
  [["x", 5], { b: { $not: /x/ } }, false],
  [["y", "x"], { $regex: "x" }, true],
  [[["x"]], { $regex: "x" }, false],
])("a costly $elemMatch looks at the same elements: %j", async (a, $elemMatch, expected) => {
  const sliced = new SlicedFilter({ wait: () => undefined });

  expect(await sliced.matches(parseFilter({ a: { $elemMatch } }), { a })).toBe(expected);
});

const NUMBERS = Array.from({ length: 20_000 }, (_, at) => at);

test.each([
  [{ a: { $elemMatch: { b: 19_999 } } }, [{ b: NUMBERS }], true],
  [{ "a.b": 1 }, [...NUMBERS, { b: 1 }], true],
  [{ "a.20000.b": 1 }, [...NUMBERS, { b: 1 }], true],
  [{ "a.b": null }, NUMBERS, false],
  [{ a: { $regex: "a[ab]{900}[cd]" } }, "ab".repeat(200), false],
])("one long element, path or text is tested with pauses: %j", async (query, a, expected) => {
  const wait = vi.fn<() => undefined>();

  expect(await new SlicedFilter({ wait }).matches(parseFilter(query), { a })).toBe(expected);

  expect(wait.mock.calls.length).toBeGreaterThan(3);
});

test.each([16, 17])("$jsonSchema sees the %i positions of an array within an array", (length) => {
  const $jsonSchema = { required: ["0"], minProperties: length, maxProperties: length };
  const matches = compileFilter(parseFilter({ a: { $elemMatch: { $jsonSchema } } }));

  expect(matches({ a: [NUMBERS.slice(0, length)] })).toBe(true);
  expect(matches({ a: [NUMBERS.slice(0, length + 1)] })).toBe(false);
});

test("a long array within an array has only its positions as names", async () => {
  const node = parseFilter({
    a: { $elemMatch: { 77: 77, length: null, constructor: null, "07": null } },
  });

  expect(await new SlicedFilter({ wait: () => undefined }).matches(node, { a: [NUMBERS] })).toBe(
    true,
  );
});

test("paths and $elemMatch reach the last chunk of a very long array", async () => {
  const [turns, last] = [{ wait: () => undefined }, 1 << 20];
  const a = Array.from({ length: last + 1 }, (_, at) => Number(at === last));
  const long = await decodeExactListedInTurns(encodeDocument({ a }), turns);
  const query = { a: { $eq: 1, $size: last + 1, $elemMatch: { $gt: 0 } }, [`a.${last}`]: 1 };

  expect(await new SlicedFilter(turns).matches(parseFilter(query), long)).toBe(true);
});
