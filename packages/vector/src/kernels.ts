/**
 * The loops over the dimensions of vectors. They work on fixed regions of one memory, which `ADDRESS` names.
 *
 * 1. `length` is a multiple of `LANES`. The caller pads vectors with zeros.
 * 2. Floats are computed in 64 bits, so no finite input overflows. Element `i` goes into partial sum `i mod 4`, and the total is
 *    `(s0 + s2) + (s1 + s3)`. Every implementation keeps this order, and so gives the same bits on every machine.
 */
export interface Kernels {
  readonly buffer: ArrayBuffer;
  /** The dot product of the float32 vectors at two addresses. */
  readonly dot: (a: number, b: number, length: number) => number;
  /** The squared Euclidean distance of the float32 vectors at two addresses. */
  readonly squaredDistance: (a: number, b: number, length: number) => number;
  /** Writes `first * factor - second` to `centered`, and returns the largest magnitude in it. */
  readonly center: (length: number, factor: number) => number;
  /**
   * Writes the integers nearest to `centered / scale` to `codes`, and the sum of their squares to `squares`. Returns the sum of the
   * squared rounding errors, in units of the scale.
   */
  readonly round: (length: number, scale: number) => number;
  /** Writes `int8s * scale + second` to `first`, computed in 32 bits and kept finite. The int8 lie at `address`. */
  readonly widen: (address: number, length: number, scale: number) => void;
  /**
   * Writes to `dots` the dot products of `query` with `count` vectors of int8, which begin `strideBytes` apart at `address`.
   * It may read and write `SCAN_ROWS - 1` vectors too many. The vectors need no padding, since that of the query cancels what follows them.
   */
  readonly scan: (address: number, count: number, strideBytes: number, length: number) => void;
}

/** The most dimensions of a vector. */
export const DIMENSIONS_MAX = 8192;
/** The 16-bit integers in a register. */
export const LANES = 8;
/** A scan reads this many vectors side by side, so that it loads the query only once for them. */
export const SCAN_ROWS = 4;
/** The most vectors in one call of `scan`. */
export const SCAN_COUNT_MAX = 8192;

type Region = "first" | "second" | "centered" | "codes" | "query" | "dots" | "squares" | "end";

/** Where the regions begin, in bytes. */
export const ADDRESS: Readonly<Record<Region, number>> = {
  /** Two vectors of float32. */
  first: 0,
  second: 4 * DIMENSIONS_MAX,
  /** A vector of float64. */
  centered: 8 * DIMENSIONS_MAX,
  /** Two vectors of int16. */
  codes: 16 * DIMENSIONS_MAX,
  query: 18 * DIMENSIONS_MAX,
  /** An int32 for each vector of a scan. */
  dots: 20 * DIMENSIONS_MAX,
  /** One float64. */
  squares: 20 * DIMENSIONS_MAX + 4 * SCAN_COUNT_MAX,
  end: 20 * DIMENSIONS_MAX + 4 * SCAN_COUNT_MAX + 64,
};

/** Adding this to a float64 below 2^51 rounds it to an integer, which then stands in the low bits of the sum. */
export const ROUNDER: number = 1.5 * 2 ** 52;

export const FLOAT32_MAX: number = (2 - 2 ** -23) * 2 ** 127;

/** The kernels in plain JavaScript, over a new memory of that size. */
export function plainKernels(memoryBytes: number): Kernels {
  const buffer = new ArrayBuffer(memoryBytes);
  const floats = new Float32Array(buffer, 0, 2 * DIMENSIONS_MAX);
  const centered = new Float64Array(buffer, ADDRESS.centered, DIMENSIONS_MAX);
  const codes = new Int16Array(buffer, ADDRESS.codes, DIMENSIONS_MAX);
  const query = new Int16Array(buffer, ADDRESS.query, DIMENSIONS_MAX);
  const dots = new Int32Array(buffer, ADDRESS.dots, SCAN_COUNT_MAX);
  const squares = new Float64Array(buffer, ADDRESS.squares, 1);
  const bytes = new Int8Array(buffer);
  const sums = new Float64Array(4);
  const total = (): number => sums[0]! + sums[2]! + (sums[1]! + sums[3]!);
  return {
    buffer,
    dot(a, b, length) {
      sums.fill(0);
      for (let i = 0; i < length; i++) sums[i & 3]! += floats[a / 4 + i]! * floats[b / 4 + i]!;
      return total();
    },
    squaredDistance(a, b, length) {
      sums.fill(0);
      for (let i = 0; i < length; i++) {
        const difference = floats[a / 4 + i]! - floats[b / 4 + i]!;
        sums[i & 3]! += difference * difference;
      }
      return total();
    },
    center(length, factor) {
      let largest = 0;
      for (let i = 0; i < length; i++) {
        centered[i] = floats[i]! * factor - floats[DIMENSIONS_MAX + i]!;
        largest = Math.max(largest, Math.abs(centered[i]!));
      }
      return largest;
    },
    round(length, scale) {
      const inverse = 1 / scale;
      sums.fill(0);
      squares[0] = 0;
      for (let i = 0; i < length; i++) {
        const exact = centered[i]! * inverse;
        const code = exact + ROUNDER - ROUNDER;
        codes[i] = code;
        squares[0] += code * code;
        sums[i & 3]! += (exact - code) * (exact - code);
      }
      return total();
    },
    widen(address, length, scale) {
      for (let i = 0; i < length; i++) {
        const value = Math.fround(bytes[address + i]! * scale) + floats[DIMENSIONS_MAX + i]!;
        floats[i] = Math.max(-FLOAT32_MAX, Math.min(value, FLOAT32_MAX));
      }
    },
    scan(address, count, strideBytes, length) {
      for (let row = 0, at = address; row < count; row++, at += strideBytes) {
        let sum = 0;
        for (let i = 0; i < length; i++) sum = (sum + query[i]! * bytes[at + i]!) | 0;
        dots[row] = sum;
      }
    },
  };
}
