import { copyBytes, copyWords, wordsOf } from "@kvs/codec/internal";
import { type Environment, type Reservation } from "@kvs/env";
import { PAGE_BYTES, type Pager } from "@kvs/pager";

/** The memory that a window may take without borrowing: some hundred thousand ops. */
const OWN_BYTES: number = 32 << 20;
/** The same for simulations that want several windows in a short log. */
const SMALL_OWN_BYTES = 512;
/** Offsets in a window have 32 bits. */
const BYTES_MAX: number = 1 << 30;
/** A short log needs at most this many times its length, unless it is compressed very well. */
const LOG_FACTOR = 4;
/** The share of the free request memory that is borrowed. A running server also opens stores, and has requests meanwhile. */
const REQUESTS_SHARE = 1 / 2;
/** A longer op is copied faster through a view than word by word. */
const WORD_COPY_BYTES_MAX = 256;

/**
 * The memory in which redo gathers ops for pages that are not in the cache.
 *
 * Each full window costs a read and a write of every page that it names, so recovery of a long log is faster the larger the
 * window is. The window therefore borrows memory that is idle until the store is open: the unused half of the page cache,
 * and a part of the memory for requests. It takes nothing before `open`, and `release` frees all of it at once.
 */
export class RedoWindow {
  /** The ops that were appended, from offset 0 to `fill`. */
  bytes: Uint8Array<ArrayBuffer> = new Uint8Array(0);
  fill = 0;
  readonly #environment: Environment;
  readonly #pager: Pager;
  #words: DataView = wordsOf(this.bytes);
  #source: Uint8Array = this.bytes;
  #sourceWords: DataView = this.#words;
  #requestMemory: Reservation | undefined;

  constructor(environment: Environment, pager: Pager) {
    this.#environment = environment;
    this.#pager = pager;
  }

  /**
   * Makes the empty window ready for a record, and takes its memory the first time.
   *
   * @param logBytes How much log is left, including that record.
   */
  open(recordBytes: number, logBytes: number): void {
    const length = Math.max(recordBytes, this.bytes.length || this.#borrow(logBytes));
    if (length > this.bytes.length) this.#allocate(length);
  }

  /** Copies the bytes [from, to) of `source`, for which there must be room. */
  append(source: Uint8Array, from: number, to: number): void {
    const length = to - from;
    if (length > WORD_COPY_BYTES_MAX) copyBytes(this.bytes, this.fill, source, from, length);
    else copyWords(this.#words, this.fill, this.#wordsOf(source), from, length);
    this.fill += length;
  }

  /** Frees the window, and returns what was borrowed. */
  release(): void {
    this.#allocate(0);
    this.#pager.lendFrames(0);
    this.#requestMemory?.release();
  }

  /** Returns the length that the window may have. */
  #borrow(logBytes: number): number {
    const { hooks, memory } = this.#environment;
    const isSmall = hooks.buggify("txn.small-redo-window");
    if (isSmall && !hooks.buggify("txn.small-redo-window-borrows")) return SMALL_OWN_BYTES;
    const ownBytes = isSmall ? SMALL_OWN_BYTES : OWN_BYTES;
    if (logBytes <= ownBytes) return Math.min(ownBytes, LOG_FACTOR * logBytes);
    const wantedBytes = Math.min(logBytes, BYTES_MAX) - ownBytes;
    const cacheBytes = PAGE_BYTES * this.#pager.lendFrames(Math.floor(wantedBytes / PAGE_BYTES));
    const freeBytes = memory === undefined ? 0 : memory.limitBytes - memory.usedBytes;
    const requestBytes = Math.min(wantedBytes - cacheBytes, Math.floor(freeBytes * REQUESTS_SHARE));
    if (requestBytes > 0) this.#requestMemory = memory!.tryTake(requestBytes);
    return ownBytes + cacheBytes + (this.#requestMemory?.bytes ?? 0);
  }

  /** Detaching the old buffer frees it now. The garbage collector might do so only after the cache has filled. */
  #allocate(length: number): void {
    this.bytes.buffer.transfer(0);
    this.bytes = new Uint8Array(length);
    this.#words = wordsOf(this.bytes);
  }

  #wordsOf(source: Uint8Array): DataView {
    if (source !== this.#source) {
      this.#source = source;
      this.#sourceWords = wordsOf(source);
    }
    return this.#sourceWords;
  }
}

/** Estimates the log that redo can hold in the page cache and one window, while a process starts. */
export function redoCapacityBytes({ memory }: Environment, cacheBytes: number): number {
  return OWN_BYTES + cacheBytes + (memory?.limitBytes ?? 0) * REQUESTS_SHARE;
}
