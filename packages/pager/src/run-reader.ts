import { type File, KvsError, readFullyAt, readFullyAtSync } from "@kvs/env/internal";
import { PAGE_BYTES } from "./page-header.ts";
import { type PageId } from "./page-id.ts";

/** Pages of one read at most: 512 KiB. Verifying them holds up a turn for less than a millisecond, or two with encryption. */
const RUN_PAGES_MAX = 128;
/** Pages of all reads under way at most: 4 MiB, which keeps the threads of the disk busy. */
const UNDER_WAY_PAGES_MAX = 1024;
/** The same as shares of the cache. New pages have a tenth of it, and more would push each other out before they are used. */
const RUN_DIVISOR = 32;
const UNDER_WAY_DIVISOR = 16;
/** One for each of the threads with which Node.js reads. */
const SPARE_MAX = 4;

const NOTHING = new Uint8Array(0);

/**
 * Reads a run, which is a number of consecutive pages, in one call. Frames do not lie in a row, so the pages arrive in a buffer.
 *
 * A read that fails brings no bytes and throws nothing: reading the pages one by one finds the page that is at fault.
 */
export class RunReader {
  readonly #file: File;
  readonly #runPagesMax: number;
  #pagesLeft: number;
  /** The pages [from, to) of the read that failed last. A disk may take seconds for each try of a bad sector. */
  #failed = { from: 0, to: 0 };
  /** Buffers that are not in use. */
  readonly #spare: Uint8Array[] = [];

  constructor(file: File, frameCount: number) {
    this.#file = file;
    this.#runPagesMax = Math.min(RUN_PAGES_MAX, Math.floor(frameCount / RUN_DIVISOR));
    this.#pagesLeft = Math.min(UNDER_WAY_PAGES_MAX, Math.floor(frameCount / UNDER_WAY_DIVISOR));
  }

  /** How many of the wanted pages from `first` on one read may have now; perhaps none. */
  allowed(first: PageId, wanted: number): number {
    if (first >= this.#failed.from && first < this.#failed.to) return 0;
    return Math.min(wanted, this.#runPagesMax, this.#pagesLeft);
  }

  /** Reads while others run. The bytes are valid only within `use`. */
  async read<T>(first: PageId, count: number, use: (bytes: Uint8Array) => T): Promise<T> {
    const target = this.#memoryFor(count);
    const buffer = this.#spare.pop()!;
    this.#pagesLeft -= count;
    const length = await readFullyAt(this.#file, target, first * PAGE_BYTES).catch(
      (error: unknown) => this.#noteFailure(first, count, error),
    );
    this.#pagesLeft += count;
    if (this.#spare.length < SPARE_MAX) this.#spare.push(buffer);
    return use(target.subarray(0, length));
  }

  /**
   * Reads within this turn. The bytes are valid until the next read.
   *
   * @param mayBlock Without it, only what the system has in its memory is read.
   */
  readNow(first: PageId, count: number, mayBlock: boolean): Uint8Array {
    const target = this.#memoryFor(count);
    try {
      const length = mayBlock
        ? readFullyAtSync(this.#file, target, first * PAGE_BYTES)
        : this.#file.tryReadAt(target, first * PAGE_BYTES);
      return target.subarray(0, length ?? 0);
    } catch (error) {
      this.#noteFailure(first, count, error);
      return NOTHING;
    }
  }

  /** The start of the last spare buffer. */
  #memoryFor(count: number): Uint8Array {
    let buffer = this.#spare.pop() ?? NOTHING;
    if (buffer.length < count * PAGE_BYTES) buffer = new Uint8Array(count * PAGE_BYTES);
    this.#spare.push(buffer);
    return buffer.subarray(0, count * PAGE_BYTES);
  }

  /** @returns How many bytes the read has brought. */
  #noteFailure(first: PageId, count: number, error: unknown): 0 {
    if (!(error instanceof KvsError)) throw error;
    this.#failed = { from: first, to: first + count };
    return 0;
  }
}
