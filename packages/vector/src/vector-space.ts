import { assert } from "@kvs/env/internal";
import { ADDRESS, DIMENSIONS_MAX } from "./kernels.ts";
import { QuantizedQuery, Quantizer } from "./quantized.ts";
import { type VectorMemory } from "./vector-memory.ts";

/**
 * How vectors are compared. A smaller distance always means a nearer vector:
 *
 * - `euclidean`: the squared Euclidean distance.
 * - `cosine`: 1 less the cosine. The length of a vector does not matter, but should not be zero.
 * - `dotProduct`: the negated dot product.
 */
export type Similarity = "euclidean" | "cosine" | "dotProduct";

/**
 * Compares and quantizes vectors of one number of dimensions, from 1 to `DIMENSIONS_MAX`.
 *
 * All numbers must be finite. A parameter named `vectors` holds any number of vectors, one after the other. Results are the same
 * on every machine.
 */
export class VectorSpace {
  readonly dimensions: number;
  readonly similarity: Similarity;
  /** The size of one quantized vector: 12 bytes more than its dimensions. */
  readonly recordBytes: number;
  /** @internal */
  readonly quantizer: Quantizer;

  constructor(memory: VectorMemory, dimensions: number, similarity: Similarity) {
    assert(Number.isInteger(dimensions), "the dimensions are a whole number");
    assert(dimensions >= 1 && dimensions <= DIMENSIONS_MAX, "a vector has 1 to 8,192 dimensions");
    this.dimensions = dimensions;
    this.similarity = similarity;
    this.quantizer = new Quantizer(memory, dimensions);
    this.recordBytes = this.quantizer.recordBytes;
  }

  /** The exact distance by the space's similarity. */
  distance(a: Float32Array, b: Float32Array): number {
    if (this.similarity === "euclidean") return this.squaredDistance(a, b);
    // A score is (1 + cosine) / 2. Rounding that sum first gives equal distances to equal scores, so that they tie.
    return this.similarity === "cosine" ? 2 - (1 + this.cosine(a, b)) : 0 - this.dot(a, b);
  }

  dot(a: Float32Array, b: Float32Array): number {
    const { memory, length } = this.#load(a, b);
    return memory.kernels.dot(ADDRESS.first, ADDRESS.second, length);
  }

  squaredDistance(a: Float32Array, b: Float32Array): number {
    const { memory, length } = this.#load(a, b);
    return memory.kernels.squaredDistance(ADDRESS.first, ADDRESS.second, length);
  }

  /** From -1 to 1; 0 if a vector is zero. */
  cosine(a: Float32Array, b: Float32Array): number {
    const { memory, length } = this.#load(a, b);
    const { dot } = memory.kernels;
    const { first, second } = ADDRESS;
    const norms = Math.sqrt(dot(first, first, length) * dot(second, second, length));
    return norms === 0 ? 0 : Math.max(-1, Math.min(dot(first, second, length) / norms, 1));
  }

  #load(a: Float32Array, b: Float32Array): Quantizer {
    const { memory, length, dimensions } = this.quantizer;
    assert(a.length === dimensions, "a vector has the dimensions of its space");
    assert(b.length === dimensions, "a vector has the dimensions of its space");
    memory.load(ADDRESS.first, a, length);
    memory.load(ADDRESS.second, b, length);
    return this.quantizer;
  }

  /**
   * Makes a block with `recordBytes` for each vector. Blocks can be cut and joined between records. For `cosine`, the vectors are
   * scaled to length 1.
   *
   * @param origin A point near the vectors, such as their centroid. The error is proportional to the distance from it, so it matters
   * for vectors that lie close together and far from zero. `query` and `restore` need the same origin.
   */
  quantize(vectors: Float32Array, origin?: Float32Array): Uint8Array {
    return this.quantizer.encode(vectors, this.similarity === "cosine", origin);
  }

  /** The approximate vectors of a block. Quantizing them again gives bounds for these, and not for the original vectors. */
  restore(block: Uint8Array, origin?: Float32Array): Float32Array {
    return this.quantizer.decode(block, origin);
  }

  /** Prepares a vector for scans of the blocks that were quantized with that origin. It costs as much as scanning 30 vectors. */
  query(vector: Float32Array, origin?: Float32Array): QuantizedQuery {
    const { quantizer, similarity } = this;
    const originNorm = origin === undefined ? 0 : Math.sqrt(this.dot(origin, origin));
    if (similarity === "dotProduct") {
      const constant = origin === undefined ? 0 : -this.dot(vector, origin);
      quantizer.setOrigin(undefined);
      const form = { constant, squaresWeight: 0, dotWeight: 1, originNorm };
      return new QuantizedQuery(quantizer, quantizer.setQuery(vector, false), form);
    }
    // Between vectors of length 1, 1 less the cosine is half the squared distance.
    const isUnit = similarity === "cosine";
    const weight = isUnit ? 0.5 : 1;
    quantizer.setOrigin(origin);
    const form = { constant: 0, squaresWeight: weight, dotWeight: 2 * weight, originNorm };
    return new QuantizedQuery(quantizer, quantizer.setQuery(vector, isUnit), form);
  }
}
