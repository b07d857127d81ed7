import { expect, test } from "vitest";
import { exactNeighbors, recallOf } from "../src/search/exact-neighbors.ts";
import { clusteredVectors } from "../src/search/vector-sets.ts";

function dot(a: Float32Array, b: Float32Array): number {
  return a.reduce((sum, value, i) => sum + value * b[i]!, 0);
}

test("the exact neighbors are those of a sort by the cosine, for each filter", () => {
  const set = clusteredVectors(1200);
  const ids = Array.from({ length: 600 }, (_, index) => 2 * index);
  const query = set.queryOf(0);
  const sorted = ids
    .map((id) => ({ id, vector: set.vectorOf(id) }))
    .map(({ id, vector }) => ({ id, score: dot(query, vector) / Math.sqrt(dot(vector, vector)) }))
    .toSorted((a, b) => b.score - a.score)
    .map(({ id }) => id);

  const found = exactNeighbors(set, ids, [query], [() => true, (id) => id < 8]);

  expect(found).toEqual([[sorted.slice(0, 10)], [sorted.filter((id) => id < 8)]]);
});

test("recall counts the true neighbors, and too few results or a repeated one are an error", async () => {
  const expected = [[1, 2, 3, 4]];

  expect(await recallOf(expected, async () => [4, 9, 1, 2])).toBe(0.75);
  await expect(recallOf(expected, async () => [1, 2, 3])).rejects.toThrow("4 results");
  await expect(recallOf(expected, async () => [1, 2, 3, 3])).rejects.toThrow("4 results");
});
