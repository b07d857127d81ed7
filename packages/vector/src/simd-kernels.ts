import { type WasmFunction, instantiateWasm, wasmAccess } from "@kvs/codec/internal";
import { ADDRESS, FLOAT32_MAX, type Kernels, LANES, ROUNDER, SCAN_ROWS } from "./kernels.ts";

/**
 * The kernels in WebAssembly, over a new memory of that size; `undefined` where the process cannot run them.
 *
 * Each kernel is written as nested calls that return the bytes of an expression, as in WebAssembly's folded text format. Locals
 * begin as zero. Only the fixed SIMD instructions are used: the relaxed ones round differently from one processor to the next.
 */
export function simdKernels(memoryBytes: number): Kernels | undefined {
  const functions = {
    dot: sumOfPairs((x, y) => f64x2Mul(x, y)),
    squaredDistance: sumOfPairs((x, y, spare) => square(f64x2Sub(x, y), spare)),
    center: center(),
    round: round(),
    widen: widen(),
    scan: scan(),
  };
  const exports = instantiateWasm(functions, memoryBytes);
  return exports && { ...exports, buffer: exports.memory.buffer };
}

/** Sums a term of the elements of two vectors. `low` holds partial sums 0 and 1, and `high` 2 and 3. */
function sumOfPairs(term: (x: Code, y: Code, spare: number) => Code): WasmFunction {
  const [a, b, length, low, high, spare] = [0, 1, 2, 3, 4, 5];
  const termAt = (offset: number): Code =>
    term(loadTwoFloats(get(a), offset), loadTwoFloats(get(b), offset), spare);
  const code = [
    countDown(length, 4, [
      set(low, f64x2Add(get(low), termAt(0))),
      set(high, f64x2Add(get(high), termAt(8))),
      advance(a, 16),
      advance(b, 16),
    ]),
    total(low, high),
  ].flat();
  return { parameters: ["i32", "i32", "i32"], locals: registers(3), results: ["f64"], code };
}

function center(): WasmFunction {
  const [length, factor, from, to, factors, value, low, high] = [0, 1, 2, 3, 4, 5, 6, 7];
  const centerTwo = (half: number, largest: number): Code => {
    const first = loadTwoFloats(get(from), ADDRESS.first + 8 * half);
    const second = loadTwoFloats(get(from), ADDRESS.second + 8 * half);
    return [
      set(value, f64x2Sub(f64x2Mul(first, get(factors)), second)),
      v128Store(get(to), ADDRESS.centered + 16 * half, get(value)),
      set(largest, f64x2Pmax(get(largest), f64x2Abs(get(value)))),
    ].flat();
  };
  const code = [
    set(factors, f64x2Splat(get(factor))),
    countDown(length, 4, [
      centerTwo(0, low),
      centerTwo(1, high),
      advance(from, 16),
      advance(to, 32),
    ]),
    set(low, f64x2Pmax(get(low), get(high))),
    f64Max(f64x2Lane(get(low), 0), f64x2Lane(get(low), 1)),
  ].flat();
  const locals = ["i32", "i32", ...registers(4)] as const;
  return { parameters: ["i32", "f64"], locals, results: ["f64"], code };
}

function round(): WasmFunction {
  const [length, scale, from, to, inverse, rounder, exact, nearest] = [0, 1, 2, 3, 4, 5, 6, 7];
  const low = { shifted: 8, errors: 9, squares: 10 };
  const high = { shifted: 11, errors: 12, squares: 13 };
  const roundTwo = (offset: number, { shifted, errors, squares }: typeof low): Code =>
    [
      set(exact, f64x2Mul(v128Load(get(from), ADDRESS.centered + offset), get(inverse))),
      set(shifted, f64x2Add(get(exact), get(rounder))),
      set(nearest, f64x2Sub(get(shifted), get(rounder))),
      set(squares, f64x2Add(get(squares), f64x2Mul(get(nearest), get(nearest)))),
      set(errors, f64x2Add(get(errors), square(f64x2Sub(get(exact), get(nearest)), exact))),
    ].flat();
  const lowTwoBytesOfEach = [0, 1, 8, 9, 16, 17, 24, 25];
  const codes = shuffleHalf(get(low.shifted), get(high.shifted), lowTwoBytesOfEach);
  const code = [
    set(inverse, f64x2Splat(f64Div(f64(1), get(scale)))),
    set(rounder, f64x2Splat(f64(ROUNDER))),
    countDown(length, 4, [
      roundTwo(0, low),
      roundTwo(16, high),
      v128StoreHalf(get(to), ADDRESS.codes, codes),
      advance(from, 32),
      advance(to, 8),
    ]),
    f64Store(i32(0), ADDRESS.squares, total(low.squares, high.squares)),
    total(low.errors, high.errors),
  ].flat();
  const locals = ["i32", "i32", ...registers(10)] as const;
  return { parameters: ["i32", "f64"], locals, results: ["f64"], code };
}

function widen(): WasmFunction {
  const [address, length, scale, to, scales, least, most, codes] = [0, 1, 2, 3, 4, 5, 6, 7];
  const widenFour = (offset: number, integers: Code): Code => {
    const scaled = f32x4Mul(f32x4FromI32x4(integers), get(scales));
    const sum = f32x4Add(scaled, v128Load(get(to), ADDRESS.second + offset));
    const clamped = f32x4Pmax(f32x4Pmin(sum, get(most)), get(least));
    return v128Store(get(to), ADDRESS.first + offset, clamped);
  };
  const code = [
    set(scales, f32x4Splat(f32FromF64(get(scale)))),
    set(least, f32x4Splat(f32FromF64(f64(-FLOAT32_MAX)))),
    set(most, f32x4Splat(f32FromF64(f64(FLOAT32_MAX)))),
    countDown(length, LANES, [
      set(codes, loadEightBytes(get(address), 0)),
      widenFour(0, i32x4FromLowI16x8(get(codes))),
      widenFour(16, i32x4FromHighI16x8(get(codes))),
      advance(address, LANES),
      advance(to, 4 * LANES),
    ]),
  ].flat();
  const locals = ["i32", ...registers(4)] as const;
  return { parameters: ["i32", "i32", "f64"], locals, results: [], code };
}

/**
 * Each row reads its own part of the block from start to end. The processor prefetches one stream in each page, so rows that took
 * neighboring vectors would wait for the memory twice as long.
 */
function scan(): WasmFunction {
  const [address, count, strideBytes, length, left, from, to, share, query] = [
    0, 1, 2, 3, 4, 5, 6, 7, 8,
  ];
  const rows = Array.from({ length: SCAN_ROWS }, (_, row) => ({
    row,
    at: 9 + 2 * row,
    sums: 10 + 2 * row,
  }));
  const lanesOf = (sums: number): Code =>
    [0, 1, 2, 3].map((lane) => i32x4Lane(get(sums), lane)).reduce((a, b) => i32Add(a, b));
  const ofRow = (base: number, row: number, bytes: Code): Code =>
    i32Add(get(base), i32Mul(i32Mul(get(share), bytes), i32(row)));
  const code = [
    set(share, i32DivU(i32Add(get(count), i32(SCAN_ROWS - 1)), i32(SCAN_ROWS))),
    countDown(count, SCAN_ROWS, [
      ...rows.flatMap(({ row, at, sums }) => [
        set(at, ofRow(address, row, get(strideBytes))),
        set(sums, f64x2Splat(f64(0))),
      ]),
      set(left, get(length)),
      set(from, i32(0)),
      countDown(left, LANES, [
        set(query, v128Load(get(from), ADDRESS.query)),
        advance(from, 2 * LANES),
        ...rows.flatMap(({ at, sums }) => [
          set(sums, i32x4Add(get(sums), i32x4DotI16x8(loadEightBytes(get(at), 0), get(query)))),
          advance(at, LANES),
        ]),
      ]),
      ...rows.map(({ row, sums }) => i32Store(ofRow(to, row, i32(4)), ADDRESS.dots, lanesOf(sums))),
      set(address, i32Add(get(address), get(strideBytes))),
      advance(to, 4),
    ]),
  ].flat();
  const ofRows = rows.flatMap(() => ["i32", "v128"] as const);
  const locals = ["i32", "i32", "i32", "i32", "v128", ...ofRows] as const;
  return { parameters: ["i32", "i32", "i32", "i32"], locals, results: [], code };
}

/** `do { body; counter -= step } while (counter > 0)` */
function countDown(counter: number, step: number, body: readonly Code[]): Code {
  const [loop, noResult, end, brIf] = [0x03, 0x40, 0x0b, 0x0d];
  const isLeft = i32GtS(get(counter), i32(0));
  return [loop, noResult, ...body.flat(), ...advance(counter, -step), ...isLeft, brIf, 0, end];
}

function advance(local: number, step: number): Code {
  return set(local, i32Add(get(local), i32(step)));
}

function square(value: Code, spare: number): Code {
  return [...set(spare, value), ...f64x2Mul(get(spare), get(spare))];
}

/** `(s0 + s2) + (s1 + s3)` */
function total(low: number, high: number): Code {
  const sums = f64x2Add(get(low), get(high));
  return f64Add(f64x2Lane(sums, 0), f64x2Lane(sums, 1));
}

/** Two float32, as float64. */
function loadTwoFloats(address: Code, offset: number): Code {
  return f64x2FromLowF32x4(v128LoadHalf(address, offset));
}

function registers(count: number): "v128"[] {
  return Array.from({ length: count }, () => "v128");
}

// The instructions: WebAssembly Core Specification 2.0, section 5.4. Each one follows the code of its operands.

type Code = readonly number[];

const SIMD = 0xfd;

const get = (local: number): Code => [0x20, local];
const set = (local: number, value: Code): Code => [...value, 0x21, local];
/** From -64 to 63. */
const i32 = (value: number): Code => [0x41, value & 0x7f];
const i32GtS = operator(0x4a);
const i32Add = operator(0x6a);
const i32Mul = operator(0x6c);
const i32DivU = operator(0x6e);
const f64Add = operator(0xa0);
const f64Div = operator(0xa3);
const f64Max = operator(0xa5);
const f32FromF64 = operator(0xb6);
const f32x4Splat = operator(SIMD, 0x13);
const f64x2Splat = operator(SIMD, 0x14);
const f64x2FromLowF32x4 = operator(SIMD, 0x5f);
const i32x4FromLowI16x8 = operator(SIMD, 0xa7, 1);
const i32x4FromHighI16x8 = operator(SIMD, 0xa8, 1);
const i32x4Add = operator(SIMD, 0xae, 1);
const i32x4DotI16x8 = operator(SIMD, 0xba, 1);
const f32x4Add = operator(SIMD, 0xe4, 1);
const f32x4Mul = operator(SIMD, 0xe6, 1);
const f32x4Pmin = operator(SIMD, 0xea, 1);
const f32x4Pmax = operator(SIMD, 0xeb, 1);
const f64x2Abs = operator(SIMD, 0xec, 1);
const f64x2Add = operator(SIMD, 0xf0, 1);
const f64x2Sub = operator(SIMD, 0xf1, 1);
const f64x2Mul = operator(SIMD, 0xf2, 1);
const f64x2Pmax = operator(SIMD, 0xf7, 1);
const f32x4FromI32x4 = operator(SIMD, 0xfa, 1);
const i32x4Lane = (value: Code, lane: number): Code => [...value, SIMD, 0x1b, lane];
const f64x2Lane = (value: Code, lane: number): Code => [...value, SIMD, 0x21, lane];
const v128Load = load(SIMD, 0x00);
/** Eight int8, as int16. */
const loadEightBytes = load(SIMD, 0x01);
const v128LoadHalf = load(SIMD, 0x5d);
const i32Store = store(0x36);
const f64Store = store(0x39);
const v128Store = store(SIMD, 0x0b);

function v128StoreHalf(address: Code, offset: number, value: Code): Code {
  const lane = 0;
  return [...store(SIMD, 0x5b)(address, offset, value), lane];
}

/** Picks eight of the 32 bytes of two registers. */
function shuffleHalf(a: Code, b: Code, bytes: readonly number[]): Code {
  return [...a, ...b, SIMD, 0x0d, ...bytes, ...bytes];
}

function f64(value: number): Code {
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setFloat64(0, value, true);
  return [0x44, ...bytes];
}

function operator(...instruction: number[]): (...operands: Code[]) => Code {
  return (...operands) => [...operands.flat(), ...instruction];
}

function load(...instruction: number[]): (address: Code, offset: number) => Code {
  return (address, offset) => [...address, ...wasmAccess(instruction, offset)];
}

function store(...instruction: number[]): (address: Code, offset: number, value: Code) => Code {
  return (address, offset, value) => [...address, ...value, ...wasmAccess(instruction, offset)];
}
