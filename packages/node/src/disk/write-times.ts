/** As long as a collection of young garbage: nobody notices that the event loop stood still. */
const SHORT_MS = 1;
/** A disk that hung a moment ago may do so again: so many writes must have been short since. */
const OWED_WRITES_MAX = 16;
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
  /** Short writes until one may block. A slow write adds one for each millisecond that it took. */
  #owedWrites = OWED_WRITES_MAX;
  /** What the disk writes in `SHORT_MS`, going by the latest write that was not small. */
  #bytesMax = SMALL_BYTES;
  #writtenBytes = 0;

  /** Bytes of all durable writes so far. */
  get writtenBytes(): number {
    return this.#writtenBytes;
  }

  /** Whether a write of so many bytes may block. */
  mayBlock(bytes: number): boolean {
    return this.#owedWrites === 0 && bytes <= this.#bytesMax;
  }

  /** A durable write took so long, blocking or not. */
  note(ms: number, bytes: number): void {
    const owed = this.#owedWrites + (ms < SHORT_MS ? -1 : Math.ceil(ms / SHORT_MS));
    this.#owedWrites = Math.max(0, Math.min(owed, OWED_WRITES_MAX));
    this.#writtenBytes += bytes;
    if (bytes <= SMALL_BYTES) return;
    this.#bytesMax = Math.max(SMALL_BYTES, Math.min((bytes * SHORT_MS) / ms, BLOCKING_BYTES_MAX));
  }
}
