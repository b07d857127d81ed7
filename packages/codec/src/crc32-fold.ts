import { instantiateWasm, wasmAccess } from "./wasm.ts";

/**
 * Shortens a message to some 300 bytes with the same CRC-32, sixteen bytes at a time.
 *
 * x^300 + x^155 + x^117 + x^89 + 1 is a multiple of the checksum's polynomial, and so is its eighth power, whose
 * exponents count bytes. A byte may therefore be left out, if it is XORed onto the bytes 145, 183, 211 and 300 places
 * behind it. Done from the first byte on, that leaves a tail.
 *
 *     memory   │ tail │ zeros │ message …
 *
 * JavaScript has no vectors, so the loop is WebAssembly.
 *
 * Folding halves the time of a checksum of 16 KB, while a faster checksum would change every format. Node.js reserves up to
 * 10 GB of address space for a WebAssembly memory. Where that fails, or WebAssembly is missing, zlib does all the work.
 *
 * Source: Russell, "Chorba: A novel CRC32 implementation" (2024), arXiv:2412.16398.
 */
export class Crc32Folder {
  readonly #xorBehind: FoldExports["xorBehind"];
  readonly #memory: Uint8Array;
  /** Views of the tail, by what it has beyond `REACH` bytes. */
  readonly #tails: readonly Uint8Array[];

  private constructor({ xorBehind, memory }: FoldExports) {
    this.#xorBehind = xorBehind;
    this.#memory = new Uint8Array(memory.buffer);
    this.#tails = Array.from({ length: VECTOR_BYTES }, (_, more) =>
      this.#memory.subarray(0, REACH + more),
    );
  }

  /** `undefined` where the process has no WebAssembly, no vectors, or no address space for its memory. */
  static create(): Crc32Folder | undefined {
    const code = xorBehindCode();
    const exports = instantiateWasm(
      { xorBehind: { parameters: ["i32", "i32", "i32"], locals: [], results: [], code } },
      MESSAGE + FOLDED_BYTES_MAX,
    );
    return exports && new Crc32Folder(exports);
  }

  /**
   * @param message `FOLDED_BYTES_MIN` to `FOLDED_BYTES_MAX` bytes.
   * @returns Bytes whose checksum with `TAIL_SEED` is that of the message with `seed`; valid until the next call.
   */
  fold(message: Uint8Array, seed: number): Uint8Array {
    const memory = this.#memory;
    const foldedBytes = (message.length - REACH) & -VECTOR_BYTES;
    const end = MESSAGE + foldedBytes;
    memory.set(message, MESSAGE);
    for (let at = 0; at < SEED_BYTES; at++) memory[MESSAGE + at]! ^= ~seed >>> (8 * at);
    memory.copyWithin(0, end, MESSAGE + message.length);
    memory.fill(0, end, end + REACH); // bytes of the tail stay, so they are XORed onto none
    this.#xorBehind(MESSAGE, MESSAGE - REACH, end);
    this.#xorBehind(0, end - REACH, REACH);
    return this.#tails[message.length - foldedBytes - REACH]!;
  }
}

/** For a shorter message, copying and the tail cost what folding saves. */
export const FOLDED_BYTES_MIN: number = 3 << 10;
/** A message stays in the processor's first cache. */
export const FOLDED_BYTES_MAX: number = 24 << 10;
/** With this seed the checksum's register begins as zero. */
export const TAIL_SEED = 0xffff_ffff;

/** The exponents of the multiple, but for the highest, which is `REACH`. */
const EXPONENTS: readonly number[] = [0, 89, 117, 155];
const REACH = 300;
const VECTOR_BYTES = 16;
const SEED_BYTES = 4;
/** Where the message begins in the memory. */
const MESSAGE = 1024;

interface FoldExports {
  /**
   * For each vector from `target` on, up to `end`: XORs onto it the vectors at `source` plus each exponent. `source`
   * moves with `target`.
   */
  readonly xorBehind: (target: number, source: number, end: number) => void;
  readonly memory: { readonly buffer: ArrayBuffer };
}

// The instructions: WebAssembly Core Specification 2.0, section 5.4.
const OP = {
  loop: [0x03],
  end: [0x0b],
  brIf: [0x0d],
  localGet: [0x20],
  localSet: [0x21],
  i32Const: [0x41],
  i32LtU: [0x49],
  i32Add: [0x6a],
  v128Load: [0xfd, 0x00],
  v128Store: [0xfd, 0x0b],
  v128Xor: [0xfd, 0x51],
} as const;
const NO_RESULT = 0x40;

function xorBehindCode(): number[] {
  const [target, source, end] = [0, 1, 2];
  return [
    [...OP.loop, NO_RESULT],
    get(target),
    load(target, 0),
    ...EXPONENTS.flatMap((exponent) => [load(source, exponent), OP.v128Xor]),
    wasmAccess(OP.v128Store, 0),
    advance(target),
    advance(source),
    [...get(target), ...get(end), ...OP.i32LtU, ...OP.brIf, 0],
    OP.end,
  ].flat();
}

function get(local: number): number[] {
  return [...OP.localGet, local];
}

function load(local: number, offset: number): number[] {
  return [...get(local), ...wasmAccess(OP.v128Load, offset)];
}

function advance(local: number): number[] {
  return [...get(local), ...OP.i32Const, VECTOR_BYTES, ...OP.i32Add, ...OP.localSet, local];
}
