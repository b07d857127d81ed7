import { type Random } from "@kvs/env";
import { vi } from "vitest";
import { type Similarity, VectorMemory } from "../src/index.ts";

export const SIMILARITIES: readonly Similarity[] = ["euclidean", "cosine", "dotProduct"];

/** A memory as a process without WebAssembly makes it. */
export function plainMemory(): VectorMemory {
  vi.stubGlobal("WebAssembly", undefined);
  try {
    return new VectorMemory();
  } finally {
    vi.unstubAllGlobals();
  }
}

/** Uniform numbers within `reach` of `offset`. */
export function floats(random: Random, length: number, reach = 1, offset = 0): Float32Array {
  return Float32Array.from({ length }, () => offset + (2 * random.nextFloat() - 1) * reach);
}

export function split(vectors: Float32Array, dimensions: number): Float32Array[] {
  return Array.from({ length: vectors.length / dimensions }, (_, index) =>
    vectors.subarray(index * dimensions, (index + 1) * dimensions),
  );
}
