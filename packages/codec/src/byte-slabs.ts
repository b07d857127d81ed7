/** Storage that pieces share: small, for one piece that is kept keeps all of it. */
const SLAB_BYTES: number = 8 << 10;
/** For pieces that nobody keeps: half the time of small slabs. */
export const SHORT_LIVED_SLAB_BYTES: number = 64 << 10;
/** A piece of at most this many bytes is cheap by itself: the engine keeps it on its own heap. */
const HEAP_BYTES_MAX = 64;
/** A longer piece gets memory of its own: there filling it is what costs. */
const SHARED_BYTES_MAX = 2048;
/** Pieces begin at multiples of this. */
const ALIGNMENT = 8;

/**
 * Allocates byte arrays, and never reuses their memory.
 *
 * Medium-sized arrays share slabs, of 8 KiB by default, because allocating and freeing a separate
 * buffer takes longer than filling it. An array's `buffer` may therefore be larger than the array,
 * as with a Node.js `Buffer`.
 */
export class ByteSlabs {
  readonly #slabBytes: number;
  #slab: ArrayBuffer | undefined;
  #used = 0;

  constructor(slabBytes: number = SLAB_BYTES) {
    this.#slabBytes = slabBytes;
  }

  /** Returns a zero-filled array of `length` bytes. */
  take(length: number): Uint8Array {
    if (length <= HEAP_BYTES_MAX || length > SHARED_BYTES_MAX) return new Uint8Array(length);
    if (this.#slab === undefined || this.#used + length > this.#slabBytes) {
      this.#slab = new ArrayBuffer(Math.max(length, this.#slabBytes));
      this.#used = 0;
    }
    const at = this.#used;
    this.#used = (at + length + ALIGNMENT - 1) & -ALIGNMENT;
    return new Uint8Array(this.#slab, at, length); // takes 0.6 of the time of `subarray`
  }

  /** Returns a copy of the bytes [from, to) of `source`. */
  copy(source: Uint8Array, from: number, to: number): Uint8Array {
    const length = to - from;
    if (length <= HEAP_BYTES_MAX || length > SHARED_BYTES_MAX) return source.slice(from, to);
    const copy = this.take(length);
    copy.set(source.subarray(from, to));
    return copy;
  }
}
