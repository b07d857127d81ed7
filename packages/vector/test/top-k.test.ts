import { createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import { TopK } from "../src/index.ts";

test.each([1, 2, 7, 100, 300])("the top %i are the start of a stable sort", (k) => {
  const random = createRandom(k);
  const all = Array.from({ length: 200 }, (_, item) => ({ distance: random.below(40) - 20, item }));
  const top = new TopK<number>(k);

  for (const { distance, item } of all) top.offer(distance, item);

  const expected = all.toSorted((a, b) => a.distance - b.distance).slice(0, k);
  expect(top.sorted()).toEqual(expected);
  expect(top.size).toBe(expected.length);
  expect(top.limit).toBe(expected[k - 1]?.distance ?? Infinity);
});
