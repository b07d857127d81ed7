import { type DocumentValue, decodeDocument, encodeDocument } from "@kvs/codec";
import { finish } from "@kvs/env/internal";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { repeats } from "../../../../tools/toolchain/seeds.ts";
import { type Versions, changedElements } from "../../src/indexes/changed-elements.ts";

function changed(before: DocumentValue[], after: DocumentValue[]): Versions | undefined {
  const versions = { before: encodeDocument(before), after: encodeDocument(after) };
  return finish(changedElements(versions, { wait: () => undefined })) as Versions | undefined;
}

function namesOf(array: readonly DocumentValue[]): Set<string> {
  return new Set(array.map((element) => JSON.stringify(element)));
}

/** The bytes of several end in those of another, so that a common suffix can begin within an element. */
const element = fc.constantFrom<DocumentValue>(1, 2, 97, 257, "a", "", [1], [1, 2], [[1]], {
  a: 1,
});
const array = fc.array(element, { maxLength: 9 });

test("two arrays are reduced to the elements that only one has, and some that both have", async () => {
  await fc.assert(
    fc.property(array, array, array, array, (start, old, fresh, end) => {
      const arrays = [old, fresh].map((middle) => [...start, ...middle, ...end]);
      const [before, after] = arrays.map(namesOf) as [Set<string>, Set<string>];

      const result = changed(arrays[0]!, arrays[1]!);

      expect(result === undefined).toBe(![...before].some((name) => after.has(name)));
      if (result === undefined) return;
      const removed = namesOf(decodeDocument(result.before) as DocumentValue[]);
      const added = namesOf(decodeDocument(result.after) as DocumentValue[]);
      expect([...before].filter((name) => !after.has(name) && !removed.has(name))).toEqual([]);
      expect([...after].filter((name) => !before.has(name) && !added.has(name))).toEqual([]);
      expect([...removed].filter((name) => !before.has(name))).toEqual([]);
      expect([...added].filter((name) => !after.has(name))).toEqual([]);
    }),
    { numRuns: repeats(500) },
  );
});

test("a common element of more values than one slice is dropped", () => {
  const long = Array.from({ length: 20_000 }, () => 1);

  const result = changed([0, long, 1, long], [0, long, 2, long]);

  expect(result).toEqual({ before: encodeDocument([1, 0]), after: encodeDocument([2, 0]) });
});
