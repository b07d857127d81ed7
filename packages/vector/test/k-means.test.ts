import { createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import { KMeans, VectorMemory, VectorSpace } from "../src/index.ts";
import { SIMILARITIES, floats, plainMemory, split } from "./fixture.ts";

const memory = new VectorMemory();

function train(space: VectorSpace, vectors: Float32Array | Uint8Array, count: number) {
  const training = new KMeans(space, vectors, { count, random: createRandom(1) });
  let steps = 1;
  while (!training.step()) steps++;
  return { centroids: training.centroids, assignments: training.assignments, steps };
}

test.each(SIMILARITIES)("%s: two groups are told apart, also when quantized", (similarity) => {
  const space = new VectorSpace(memory, 10, similarity);
  const vectors = floats(createRandom(2), 200 * 10);
  for (const [index, vector] of split(vectors, 10).entries()) vector[index % 2]! += 20;

  for (const given of [vectors, space.quantize(vectors)]) {
    const { assignments, centroids } = train(space, given, 2);

    const first = assignments[0]!;
    expect(assignments.every((cluster, index) => cluster === (first + index) % 2)).toBe(true);
    expect(centroids[first * 10]! / (similarity === "cosine" ? 1 : 20)).toBeCloseTo(1, 1);
  }
});

test("training takes many steps, and gives the same result without WebAssembly", () => {
  const vectors = floats(createRandom(3), 4000 * 8);

  const fast = train(new VectorSpace(memory, 8, "cosine"), vectors, 50);
  const slow = train(new VectorSpace(plainMemory(), 8, "cosine"), vectors, 50);

  expect(fast).toEqual(slow);
  expect(fast.steps).toBeGreaterThan(3 * 8);
  expect(new Set(fast.assignments).size).toBe(50);
});

test("training ends when all vectors are equal", () => {
  const space = new VectorSpace(memory, 3, "euclidean");

  const { centroids, assignments } = train(space, new Float32Array(30).fill(2), 4);

  expect([...new Set(centroids)]).toEqual([2]);
  expect([...new Set(assignments)]).toEqual([0]);
});
