import { assert } from "@kvs/env/internal";
import { ADDRESS, LANES, SCAN_COUNT_MAX } from "./kernels.ts";
import { STAGE_BYTES, type VectorMemory } from "./vector-memory.ts";

/**
 * Scalar quantization. A vector, less an origin, is approximated by `scale * codes`. A block is a series of records without a
 * header, so blocks can be cut and joined between any two records. Numbers are little-endian.
 *
 *     0         4         8           12
 *     │ scale   │ error   │ squares   │ codes …                │
 *       float32   float32   uint32      an int8 for each dimension
 *
 * 1. `error` is at least the Euclidean distance between the vector and its approximation.
 * 2. `squares` is the sum of the squared codes.
 *
 * A query is quantized in the same way, but to 16 bits. The scan then multiplies only integers.
 */
export class Quantizer {
  readonly memory: VectorMemory;
  readonly dimensions: number;
  /** The dimensions with their padding. */
  readonly length: number;
  readonly recordBytes: number;
  /** The most records that the kernel scans at once. */
  readonly partCount: number;
  /** The largest code of a query with which a dot product still fits 32 bits. */
  readonly #queryCodeMax: number;
  readonly #codes: Int16Array;
  readonly #query: Int16Array;
  readonly #dots: Int32Array;

  constructor(memory: VectorMemory, dimensions: number) {
    this.memory = memory;
    this.dimensions = dimensions;
    this.length = Math.ceil(dimensions / LANES) * LANES;
    this.recordBytes = CODES + dimensions;
    this.partCount = Math.min(SCAN_COUNT_MAX, Math.floor(STAGE_BYTES / this.recordBytes));
    this.#queryCodeMax = Math.min(0x7fff, Math.floor(0x7fff_ffff / (CODE_MAX * dimensions)));
    const { buffer } = memory.kernels;
    this.#codes = new Int16Array(buffer, ADDRESS.codes, this.length);
    this.#query = new Int16Array(buffer, ADDRESS.query, this.length);
    this.#dots = new Int32Array(buffer, ADDRESS.dots, SCAN_COUNT_MAX);
  }

  /** Loads a vector for `#round`, and returns the factor that `isUnit` asks for. */
  #load(vector: Float32Array, isUnit: boolean): number {
    assert(vector.length === this.dimensions, "a vector has the dimensions of its space");
    this.memory.load(ADDRESS.first, vector, this.length);
    if (!isUnit) return 1;
    const squared = this.memory.kernels.dot(ADDRESS.first, ADDRESS.first, this.length);
    return squared === 0 ? 1 : 1 / Math.sqrt(squared);
  }

  /** Sets the origin for the calls of `#round` that follow. */
  setOrigin(origin: Float32Array | undefined): void {
    assert((origin?.length ?? this.dimensions) === this.dimensions, "an origin is a vector");
    this.memory.load(ADDRESS.second, origin, this.length);
  }

  /** Leaves the codes at `ADDRESS.codes`. */
  #round(vector: Float32Array, isUnit: boolean, codeMax: number): Rounded {
    const { kernels, view } = this.memory;
    const largest = kernels.center(this.length, this.#load(vector, isUnit));
    const scale = Math.max(Math.fround(largest / codeMax), FLOAT32_NORMAL_MIN);
    const error = Math.sqrt(kernels.round(this.length, scale)) * scale;
    assert(Number.isFinite(error), "the numbers of a vector are finite");
    return { scale, error, squares: view.getFloat64(ADDRESS.squares, true) };
  }

  /** A record for each vector. With `isUnit`, each vector is first scaled to length 1. */
  encode(vectors: Float32Array, isUnit: boolean, origin: Float32Array | undefined): Uint8Array {
    const { dimensions, recordBytes } = this;
    const count = countOf(vectors, dimensions);
    const block = new Uint8Array(count * recordBytes);
    const view = new DataView(block.buffer);
    const codes = this.#codes.subarray(0, dimensions);
    this.setOrigin(origin);
    for (let index = 0, at = 0; index < count; index++, at += recordBytes) {
      const vector = vectorAt(vectors, index, dimensions);
      const { scale, error, squares } = this.#round(vector, isUnit, CODE_MAX);
      view.setFloat32(at + SCALE, scale, true);
      view.setFloat32(at + ERROR, error * ROUND_UP + FLOAT32_MIN, true);
      view.setUint32(at + SQUARES, squares, true);
      block.set(codes, at + CODES);
    }
    return block;
  }

  decode(block: Uint8Array, origin: Float32Array | undefined): Float32Array {
    const { dimensions, recordBytes } = this;
    const vectors = new Float32Array(countOf(block, recordBytes) * dimensions);
    const { kernels, view } = this.memory;
    const widened = new Float32Array(kernels.buffer, ADDRESS.first, dimensions);
    const partBytes = this.partCount * recordBytes;
    this.setOrigin(origin);
    for (let start = 0, to = 0; start < block.length; start += partBytes) {
      const part = block.subarray(start, start + partBytes);
      const address = this.memory.stage(part);
      for (let at = address; at < address + part.length; at += recordBytes, to += dimensions) {
        kernels.widen(at + CODES, this.length, view.getFloat32(at + SCALE, true));
        vectors.set(widened, to);
      }
    }
    return vectors;
  }

  /** Quantizes a vector, less the origin that was set, and makes it the query of `dots`. */
  setQuery(vector: Float32Array, isUnit: boolean): Rounded {
    const rounded = this.#round(vector, isUnit, this.#queryCodeMax);
    this.#query.set(this.#codes);
    return rounded;
  }

  /** The codes of the query, to be saved and put back. */
  get queryCodes(): Int16Array {
    return this.#query;
  }

  /** The dot products of the query's codes with those of at most `partCount` records in the memory; valid until the next call. */
  dots(address: number, count: number): Int32Array {
    this.memory.kernels.scan(address + CODES, count, this.recordBytes, this.length);
    return this.#dots;
  }
}

/** A vector that is ready to be compared with blocks. It stays valid while other queries use the same memory. */
export class QuantizedQuery {
  readonly #quantizer: Quantizer;
  readonly #codes: Int16Array;
  readonly #rounded: Rounded;
  readonly #form: DistanceForm;
  #distances = new Float64Array(0);

  /** @internal Takes the query that the quantizer holds. */
  constructor(quantizer: Quantizer, rounded: Rounded, form: DistanceForm) {
    this.#quantizer = quantizer;
    this.#codes = quantizer.queryCodes.slice();
    this.#rounded = rounded;
    this.#form = form;
  }

  /** Estimates the distance to each vector of a block. The result is valid until the next `scan` of this query. */
  scan(block: Uint8Array): Float64Array {
    const { recordBytes, partCount } = this.#quantizer;
    const count = countOf(block, recordBytes);
    if (this.#distances.length < count) this.#distances = new Float64Array(count);
    for (let first = 0; first < count; first += partCount)
      this.#estimate(this.#stage(block, first), Math.min(partCount, count - first), first);
    return this.#distances.subarray(0, count);
  }

  /**
   * Visits, in their order, the vectors of a block whose exact distance may be at most `limit`. The visitor must not scan or
   * restore a block in the same memory.
   */
  visitWithin(block: Uint8Array, limit: number, visit: BoundsVisitor): void {
    const { recordBytes, partCount, memory } = this.#quantizer;
    const { view } = memory;
    const { constant, squaresWeight, dotWeight, originNorm } = this.#form;
    const { scale: queryScale, squares: querySquares, error: queryError } = this.#rounded;
    const base = constant + squaresWeight * queryScale * queryScale * querySquares;
    const dotFactor = dotWeight * queryScale;
    const queryNorm = queryScale * Math.sqrt(querySquares);
    const querySquare = (queryNorm + originNorm) * (queryNorm + originNorm);
    const inverseWeight = 1 / squaresWeight;
    const count = countOf(block, recordBytes);
    let most = limit;
    for (let first = 0; first < count; first += partCount) {
      const length = Math.min(partCount, count - first);
      let at = this.#stage(block, first);
      const dots = this.#quantizer.dots(at, length);
      for (let index = 0; index < length; index++, at += recordBytes) {
        const scale = view.getFloat32(at + SCALE, true);
        const error = view.getFloat32(at + ERROR, true);
        const squares = view.getUint32(at + SQUARES, true);
        const estimate =
          base + scale * (squaresWeight * scale * squares - dotFactor * dots[index]!);
        if (squaresWeight === 0) {
          // The inequality of Cauchy and Schwarz bounds what each error adds to the dot product.
          const norm = scale * Math.sqrt(squares) + error;
          const slack = FLOAT64_SLACK * (queryNorm + queryError) * (norm + originNorm);
          const margin = queryNorm * error + queryError * norm + slack;
          if (estimate - margin <= most)
            most = visit(first + index, estimate - margin, estimate + margin);
          continue;
        }
        // By the triangle inequality, each error moves the Euclidean distance by at most its own length.
        const slack = 2 * FLOAT64_SLACK * (scale * scale * squares + querySquare);
        const squared = estimate * inverseWeight;
        const least = squared > slack ? Math.sqrt(squared - slack) - error - queryError : 0;
        const lower = squaresWeight * ((least > 0 ? least * least : 0) - slack);
        if (lower > most) continue;
        const farthest = Math.sqrt(squared + slack) + error + queryError;
        most = visit(first + index, lower, squaresWeight * (farthest * farthest + slack));
      }
    }
  }

  /** Prepares the kernel for the part of a block that begins with the record `first`, and returns the address of that part. */
  #stage(block: Uint8Array, first: number): number {
    const { recordBytes, partCount, memory, queryCodes } = this.#quantizer;
    const [from, to] = [first * recordBytes, (first + partCount) * recordBytes];
    queryCodes.set(this.#codes);
    return memory.stage(from === 0 && block.length <= to ? block : block.subarray(from, to));
  }

  #estimate(address: number, count: number, first: number): void {
    const { recordBytes, memory } = this.#quantizer;
    const { view } = memory;
    const { constant, squaresWeight, dotWeight } = this.#form;
    const { scale: queryScale, squares: querySquares } = this.#rounded;
    const base = constant + squaresWeight * queryScale * queryScale * querySquares;
    const dotFactor = dotWeight * queryScale;
    const distances = this.#distances;
    const dots = this.#quantizer.dots(address, count);
    for (let index = 0, at = address; index < count; index++, at += recordBytes) {
      const scale = view.getFloat32(at + SCALE, true);
      const squares = view.getUint32(at + SQUARES, true);
      distances[first + index] =
        base + scale * (squaresWeight * scale * squares - dotFactor * dots[index]!);
    }
  }
}

/** Takes a vector's position in its block, and two numbers between which its exact distance lies. Returns the limit from here on. */
export type BoundsVisitor = (index: number, lowerBound: number, upperBound: number) => number;

/** The header of a record, or the same of a query. */
export interface Rounded {
  readonly scale: number;
  readonly error: number;
  readonly squares: number;
}

/** Every distance between `q` and `v` is `constant + squaresWeight * (q·q + v·v) - dotWeight * q·v`. */
export interface DistanceForm {
  readonly constant: number;
  readonly squaresWeight: number;
  readonly dotWeight: number;
  readonly originNorm: number;
}

/** How many items of that length lie in an array. */
export function countOf(items: Float32Array | Uint8Array, itemLength: number): number {
  assert(items.length % itemLength === 0, "an array holds whole vectors");
  return items.length / itemLength;
}

export function vectorAt(vectors: Float32Array, index: number, dimensions: number): Float32Array {
  return vectors.subarray(index * dimensions, (index + 1) * dimensions);
}

// The offsets in a record.
export const SCALE = 0;
const ERROR = 4;
export const SQUARES = 8;
const CODES = 12;

const CODE_MAX = 127;
/** A smaller scale would lose precision as a float32, and codes could then exceed their range. */
const FLOAT32_NORMAL_MIN = 2 ** -126;
const FLOAT32_MIN = 2 ** -149;
/** With this factor, a number does not shrink when it is stored as a float32. */
const ROUND_UP = 1 + 2 ** -22;
/** More than the relative error of a sum of 8,192 float64. */
const FLOAT64_SLACK = 2 ** -38;
