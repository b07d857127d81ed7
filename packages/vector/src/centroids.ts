import { assert } from "@kvs/env";
import { SCALE, SQUARES, countOf, vectorAt } from "./quantized.ts";
import { type VectorSpace } from "./vector-space.ts";

/**
 * Finds the centroids that are nearest to vectors. It keeps the centroids quantized around their mean, in a quarter of their size,
 * so of two centroids at nearly the same distance it may take either. For `cosine`, centroids are means of vectors of length 1.
 */
export class Centroids {
  readonly count: number;
  readonly #space: VectorSpace;
  readonly #mean: Float32Array;
  readonly #block: Uint8Array;

  /** @param vectors At least one centroid. The array is not kept. */
  constructor(space: VectorSpace, vectors: Float32Array) {
    const { dimensions } = space;
    this.count = countOf(vectors, dimensions);
    assert(this.count > 0, "there is a centroid");
    const sums = new Float64Array(dimensions);
    for (let at = 0; at < vectors.length; at += dimensions) {
      for (let i = 0; i < dimensions; i++) sums[i]! += vectors[at + i]!;
    }
    this.#space = space;
    this.#mean = Float32Array.from(sums, (sum) => sum / this.count);
    this.#block = space.quantizer.encode(vectors, false, this.#mean);
  }

  /** The estimated distance from a vector to each centroid, by the space's similarity: the order in which to search their lists. */
  distances(vector: Float32Array): Float64Array {
    return this.#space.query(vector, this.#mean).scan(this.#block);
  }

  /**
   * The number of the nearest centroid for each vector. For `dotProduct` too, nearness is Euclidean here: otherwise the longest
   * centroid would take most vectors.
   */
  assign(vectors: Float32Array): Uint32Array {
    const { quantizer, dimensions, recordBytes, similarity } = this.#space;
    const { partCount, memory } = quantizer;
    const { view } = memory;
    const nearest = new Uint32Array(countOf(vectors, dimensions));
    const least = new Float64Array(nearest.length).fill(Infinity);
    quantizer.setOrigin(this.#mean);
    for (let first = 0; first < this.count; first += partCount) {
      const count = Math.min(partCount, this.count - first);
      const part = this.#block.subarray(first * recordBytes, (first + count) * recordBytes);
      const address = memory.stage(part);
      for (let index = 0; index < nearest.length; index++) {
        const vector = vectorAt(vectors, index, dimensions);
        const dotFactor = 2 * quantizer.setQuery(vector, similarity === "cosine").scale;
        const dots = quantizer.dots(address, count);
        let best = least[index]!;
        for (let row = 0, at = address; row < count; row++, at += recordBytes) {
          // The squared distance, less the squared length of the vector, which is the same for all centroids.
          const scale = view.getFloat32(at + SCALE, true);
          const squares = view.getUint32(at + SQUARES, true);
          const distance = scale * (scale * squares - dotFactor * dots[row]!);
          if (distance >= best) continue;
          best = distance;
          nearest[index] = first + row;
        }
        least[index] = best;
      }
    }
    return nearest;
  }
}
