import { createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import { Centroids, VectorMemory, VectorSpace } from "../src/index.ts";
import { floats, split } from "./fixture.ts";

const memory = new VectorMemory();

test.each([
  { count: 1, dimensions: 1, offset: 0 },
  { count: 101, dimensions: 20, offset: 0 },
  { count: 101, dimensions: 20, offset: 10_000 },
  { count: 260, dimensions: 8192, offset: 0 },
])(
  "each of $count centroids around $offset is its own nearest",
  ({ count, dimensions, offset }) => {
    const space = new VectorSpace(memory, dimensions, "euclidean");
    const vectors = floats(createRandom(1), count * dimensions, 1, offset);
    const centroids = new Centroids(space, vectors);

    const assigned = centroids.assign(vectors);
    const distances = centroids.distances(split(vectors, dimensions).at(-1)!);

    expect([...assigned]).toEqual([...assigned.keys()]);
    expect(distances.indexOf(Math.min(...distances))).toBe(count - 1);
  },
);

test("for dot products, vectors go to the closest centroid and queries to the largest product", () => {
  const space = new VectorSpace(memory, 2, "dotProduct");
  const centroids = new Centroids(space, Float32Array.of(1, 0, 10, 0));

  expect([...centroids.assign(Float32Array.of(2, 0))]).toEqual([0]);
  expect([...centroids.distances(Float32Array.of(2, 0))].map(Math.round)).toEqual([-2, -20]);
});

test("with many centroids, nearly all vectors still get their nearest", () => {
  const space = new VectorSpace(memory, 32, "euclidean");
  const random = createRandom(2);
  const [all, vectors] = [floats(random, 400 * 32), floats(random, 1000 * 32)];
  const exact = new Centroids(space, all).assign(vectors);
  const centroids = new Centroids(space, all);
  for (let round = 0; round < 3; round++) centroids.assign(vectors);

  const misses = centroids.assign(vectors).filter((number, index) => number !== exact[index]);

  expect(misses.length).toBeGreaterThan(0);
  expect(misses.length).toBeLessThan(100);
});

test("of equal centroids the first is taken, also by the router", () => {
  const space = new VectorSpace(memory, 2, "euclidean");
  const all = Float32Array.from({ length: 800 }, (_, at) => (at >> 1) % 3);
  const centroids = new Centroids(space, all);

  for (let round = 0; round < 4; round++) {
    expect(centroids.assign(all).every((number, index) => number === index % 3)).toBe(true);
  }
});
