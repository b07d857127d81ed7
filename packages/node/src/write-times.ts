/** As long as a collection of young garbage: nobody notices that the event loop stood still. */
const SHORT_MS = 1;
/** A disk that was slow a moment ago may be so again: so many writes must have been short since. */
const SHORT_WRITES_MIN = 16;
/** Up to here, the length of a write hardly matters for its time. */
const SMALL_BYTES: number = 64 << 10;
/** Longer writes take their time on any disk. */
const BLOCKING_BYTES_MAX: number = 256 << 10;

/**
 * Knows how long the disk took for its latest durable writes, and so whether the next one may block the
 * event loop: where that takes a tenth of a millisecond, handing the write to another thread and back
 * takes half as long again. A disk that begins to hang blocks once, and then not before it is fast again.
 */
export class WriteTimes {
  /** Short writes since the last that was not. */
  #shortCount = 0;
  /** What the disk writes in `SHORT_MS`, going by the latest write that was not small. */
  #bytesMax = SMALL_BYTES;

  /** Whether a write of so many bytes may block. */
  mayBlock(bytes: number): boolean {
    return this.#shortCount >= SHORT_WRITES_MIN && bytes <= this.#bytesMax;
  }

  /** A durable write took so long, blocking or not. */
  note(ms: number, bytes: number): void {
    this.#shortCount = ms < SHORT_MS ? this.#shortCount + 1 : 0;
    if (bytes <= SMALL_BYTES) return;
    this.#bytesMax = Math.max(SMALL_BYTES, Math.min((bytes * SHORT_MS) / ms, BLOCKING_BYTES_MAX));
  }
}
