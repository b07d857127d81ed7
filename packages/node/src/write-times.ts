/** As long as a collection of young garbage: nobody notices that the event loop stood still. */
const SHORT_MS = 1;
/** A disk that was slow a moment ago may be so again: so many writes must have been short since. */
const SHORT_WRITES_MIN = 16;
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

  /** Whether a write of so many bytes may block. */
  mayBlock(bytes: number): boolean {
    return this.#shortCount >= SHORT_WRITES_MIN && bytes <= BLOCKING_BYTES_MAX;
  }

  /** A durable write took so long, blocking or not. */
  note(ms: number): void {
    this.#shortCount = ms < SHORT_MS ? this.#shortCount + 1 : 0;
  }
}
