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
 * Hands out memory, each byte of it once.
 *
 * Pieces of middling length lie side by side in slabs, of 8 KiB by default: memory of their own takes longer to
 * get, and to give back, than such a piece takes to fill. So `buffer` of a piece is wider than the piece, as that
 * of Node's `Buffer`s is.
 */
export class ByteSlabs {
  readonly #slabBytes: number;
  #slab: ArrayBuffer | undefined;
  #used = 0;

  constructor(slabBytes: number = SLAB_BYTES) {
    this.#slabBytes = slabBytes;
  }

  /** A piece of so many bytes, all zero. */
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

  /** A copy of the bytes [from, to). */
  copy(source: Uint8Array, from: number, to: number): Uint8Array {
    const length = to - from;
    if (length <= HEAP_BYTES_MAX || length > SHARED_BYTES_MAX) return source.slice(from, to);
    const copy = this.take(length);
    copy.set(source.subarray(from, to));
    return copy;
  }
}
