import { createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import {
  Centroids,
  type QuantizedQuery,
  type Similarity,
  VectorMemory,
  VectorSpace,
} from "../src/index.ts";
import { SIMILARITIES, floats, plainMemory, split } from "./fixture.ts";

const memory = new VectorMemory({ cacheBytes: 1 << 20 });
const DIMENSIONS = [8192, 1, 2, 3, 7, 8, 9, 31, 100, 784, 8191];
/** Reach and offset: ordinary, far from zero, near the largest float32, and among the smallest. */
const SHAPES = [
  [1, 0],
  [0.01, 1000],
  [3.4e38, 0],
  [1e-42, 0],
] as const;

function distanceByDefinition(similarity: Similarity, a: Float32Array, b: Float32Array): number {
  const dot = (x: Float32Array, y: Float32Array): number =>
    x.reduce((sum, value, i) => sum + value * y[i]!, 0);
  if (similarity === "dotProduct") return -dot(a, b);
  if (similarity === "cosine") return 1 - dot(a, b) / Math.sqrt(dot(a, a) * dot(b, b));
  return a.reduce((sum, value, i) => sum + (value - b[i]!) ** 2, 0);
}

function boundsOf(query: QuantizedQuery, block: Uint8Array): [lower: number, upper: number][] {
  const bounds: [number, number][] = [];
  query.visitWithin(block, Infinity, (index, lower, upper) => {
    bounds[index] = [lower, upper];
    return Infinity;
  });
  return bounds;
}

test.each(SIMILARITIES)("%s: exact distances follow their definition", (similarity) => {
  const random = createRandom(1);
  for (const dimensions of DIMENSIONS) {
    const [a, b] = [floats(random, dimensions), floats(random, dimensions)];

    const distance = new VectorSpace(memory, dimensions, similarity).distance(a, b);

    expect(distance).toBeCloseTo(distanceByDefinition(similarity, a, b), 9);
  }
});

test.each(SIMILARITIES)("%s: SIMD and JavaScript give the same bits", (similarity) => {
  const plain = plainMemory();
  expect([memory.usesSimd, plain.usesSimd]).toEqual([true, false]);
  const random = createRandom(2);
  for (const dimensions of DIMENSIONS) {
    for (const [reach, offset] of SHAPES) {
      const vectors = floats(random, 5 * dimensions, reach, offset);
      const [wanted, origin] = split(floats(random, 2 * dimensions, reach, offset), dimensions);

      const [fast, slow] = [memory, plain].map((used) => {
        const space = new VectorSpace(used, dimensions, similarity);
        const block = space.quantize(vectors, origin);
        const query = space.query(wanted!, origin);
        const results = [
          block,
          space.restore(block, origin),
          query.scan(block),
          Float64Array.of(...boundsOf(query, block).flat(), space.distance(wanted!, origin!)),
          new Centroids(space, vectors).assign(wanted!),
        ];
        return Buffer.concat(results.map((r) => Buffer.from(r.buffer, r.byteOffset, r.byteLength)));
      });

      expect(fast!.equals(slow!), `${dimensions} dimensions within ${reach}`).toBe(true);
    }
  }
});

test.each(SIMILARITIES)("%s: each exact distance lies between its bounds", (similarity) => {
  const random = createRandom(3);
  for (const dimensions of DIMENSIONS) {
    const space = new VectorSpace(memory, dimensions, similarity);
    for (const [reach, offset] of SHAPES) {
      const all = floats(random, (dimensions > 100 ? 4 : 100) * dimensions, reach, offset);
      const vectors = split(all, dimensions);
      for (const origin of [undefined, vectors[1]]) {
        const query = space.query(vectors[0]!, origin);

        const bounds = boundsOf(query, space.quantize(all, origin));

        const outside = vectors.findIndex((vector, index) => {
          const distance = space.distance(vectors[0]!, vector);
          return !(bounds[index]![0] <= distance && distance <= bounds[index]![1]);
        });
        expect(outside, `${dimensions} dimensions within ${reach}`).toBe(-1);
      }
    }
  }
});

test.each(SIMILARITIES)("%s: estimates and bounds are close to the distance", (similarity) => {
  const space = new VectorSpace(memory, 100, similarity);
  const random = createRandom(4);
  const [all, wanted] = [floats(random, 50 * 100), floats(random, 100)];
  const typical = similarity === "cosine" ? 1 : 50;
  for (const origin of [undefined, floats(random, 100, 0.01)]) {
    const query = space.query(wanted, origin);

    const estimates = query.scan(space.quantize(all, origin));
    const bounds = boundsOf(query, space.quantize(all, origin));

    for (const [index, vector] of split(all, 100).entries()) {
      const distance = space.distance(wanted, vector);
      expect(Math.abs(estimates[index]! - distance)).toBeLessThan(0.005 * typical);
      expect(distance - bounds[index]![0]).toBeLessThan(0.02 * typical);
      expect(bounds[index]![1] - distance).toBeLessThan(0.02 * typical);
    }
  }
});

test.each(SIMILARITIES)(
  "%s: a visitor narrows the limit for the rest of a long block",
  (similarity) => {
    const space = new VectorSpace(memory, 5, similarity);
    const random = createRandom(6);
    const block = space.quantize(floats(random, 17_001 * 5));
    const query = space.query(floats(random, 5));
    const lowers = boundsOf(query, block).map(([lower]) => lower);
    const limit = lowers.toSorted((a, b) => a - b)[100]!;
    const visited: number[] = [];

    query.visitWithin(block, Infinity, (index) => {
      visited.push(index);
      return limit;
    });

    expect(lowers).toHaveLength(17_001);
    expect(visited).toEqual([...lowers.keys()].filter((at) => at === 0 || lowers[at]! <= limit));
  },
);

test("the largest dot product of codes does not overflow", () => {
  for (const dimensions of [516, 517, 8192]) {
    const space = new VectorSpace(memory, dimensions, "dotProduct");
    const ones = new Float32Array(dimensions).fill(1);

    const [estimate] = space.query(ones).scan(space.quantize(ones));

    expect(estimate).toBeCloseTo(-dimensions, 2);
  }
});

test("a record has its scale, error, squares and codes at fixed offsets", () => {
  const space = new VectorSpace(memory, 3, "euclidean");

  const block = space.quantize(Float32Array.of(254, -4, 0.5));

  expect(Buffer.from(block).toString("hex")).toBe(
    "00000040 0200003f 053f0000 7ffe00".replaceAll(" ", ""),
  );
  expect([...space.restore(block)]).toEqual([254, -4, 0]);
});

test("a long block, a cached one and a part give the same estimates as single records", () => {
  const space = new VectorSpace(memory, 5, "euclidean");
  const random = createRandom(5);
  const block = space.quantize(floats(random, 17_001 * 5));
  const query = space.query(floats(random, 5));
  const whole = query.scan(block).slice();
  const restored = space.restore(block);
  const cached = memory.cache.set("block", block);
  space.query(floats(random, 5)).scan(block);

  expect(query.scan(cached).every((distance, index) => distance === whole[index])).toBe(true);
  expect(query.scan(block.subarray(0, 0))).toHaveLength(0);
  for (const index of [0, 8191, 8192, 17_000]) {
    const record = cached.subarray(index * space.recordBytes, (index + 1) * space.recordBytes);
    expect([...query.scan(record)]).toEqual([whole[index]]);
    expect(space.restore(record)).toEqual(restored.slice(index * 5, (index + 1) * 5));
  }
});

test("a vector of zeros has the cosine 0, and wrong vectors fail an assertion", () => {
  const space = new VectorSpace(memory, 2, "cosine");

  expect(space.cosine(Float32Array.of(0, 0), Float32Array.of(1, 0))).toBe(0);
  expect(() => space.quantize(Float32Array.of(1, Number.NaN))).toThrow("finite");
  expect(() => space.query(Float32Array.of(Infinity, 1))).toThrow("finite");
  expect(() => space.query(Float32Array.of(1))).toThrow("dimensions");
  expect(() => space.quantize(Float32Array.of(1, 2, 3))).toThrow("whole vectors");
  expect(() => new VectorSpace(memory, 8193, "cosine")).toThrow("8,192");
});
