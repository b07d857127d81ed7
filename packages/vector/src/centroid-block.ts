import { SCALE, SQUARES, type Quantizer, countOf, vectorAt } from "./quantized.ts";
import { type VectorSpace } from "./vector-space.ts";

/** Quantized centroids with their numbers. They are compared with the query that the quantizer holds, by Euclidean distance. */
export class CentroidBlock {
  readonly count: number;
  readonly #quantizer: Quantizer;
  readonly #parts: Uint8Array[] = [];
  readonly #numbers: readonly number[];

  /** @param numbers Those of the records, ascending; from 0 on by default. */
  constructor(quantizer: Quantizer, records: Uint8Array, numbers?: readonly number[]) {
    const { recordBytes, partCount } = quantizer;
    this.count = countOf(records, recordBytes);
    this.#quantizer = quantizer;
    this.#numbers = numbers ?? Array.from({ length: this.count }, (_, number) => number);
    for (let at = 0; at < records.length; at += partCount * recordBytes) {
      this.#parts.push(records.subarray(at, at + partCount * recordBytes));
    }
  }

  /**
   * Writes the nearest centroid into `best`, if it is nearer than what is there. Distances are squared, and leave out the squared
   * length of the query, which is the same for all centroids.
   *
   * @param all Receives the distance of each centroid, by its number.
   */
  compare(queryScale: number, best: Best, all?: Float64Array): void {
    const { recordBytes, memory } = this.#quantizer;
    const { view } = memory;
    const dotFactor = 2 * queryScale;
    let row = 0;
    for (const part of this.#parts) {
      const address = memory.stageConstant(part);
      const count = part.length / recordBytes;
      const dots = this.#quantizer.dots(address, count);
      for (let index = 0, at = address; index < count; index++, row++, at += recordBytes) {
        const scale = view.getFloat32(at + SCALE, true);
        const squares = view.getUint32(at + SQUARES, true);
        const distance = scale * (scale * squares - dotFactor * dots[index]!);
        if (all !== undefined) all[this.#numbers[row]!] = distance;
        if (distance >= best.distance) continue;
        best.distance = distance;
        best.number = this.#numbers[row]!;
      }
    }
  }
}

export interface Best {
  distance: number;
  number: number;
}

/** What finds the nearest centroid for the query that the quantizer holds. */
export type CentroidSearch = Pick<CentroidBlock, "compare">;

/** The number of the nearest centroid for each vector. The centroids were quantized around `origin`. */
export function assignAll(
  { quantizer, dimensions, similarity }: VectorSpace,
  vectors: Float32Array,
  origin: Float32Array,
  search: CentroidSearch,
): Uint32Array {
  const nearest = new Uint32Array(countOf(vectors, dimensions));
  quantizer.setOrigin(origin);
  for (let index = 0; index < nearest.length; index++) {
    const vector = vectorAt(vectors, index, dimensions);
    const best = { distance: Infinity, number: 0 };
    search.compare(quantizer.setQuery(vector, similarity === "cosine").scale, best);
    nearest[index] = best.number;
  }
  return nearest;
}

export function meanOf(vectors: Float32Array, dimensions: number): Float32Array {
  const count = countOf(vectors, dimensions);
  const sums = new Float64Array(dimensions);
  for (let at = 0; at < vectors.length; at += dimensions) {
    for (let i = 0; i < dimensions; i++) sums[i]! += vectors[at + i]!;
  }
  for (let i = 0; i < dimensions; i++) sums[i]! /= count;
  return new Float32Array(sums);
}
