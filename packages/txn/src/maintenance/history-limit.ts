/**
 * Holds history to a number of bytes. A sweep of all leaves counts the old versions by their age. If they take too much, the window
 * is cut to the newest of them, and history.ts has the others pruned as if their time had passed.
 *
 * 1. Writes count nothing. A counter would start at zero in each process, and the length of a batch does not tell what it replaces:
 *    an insert adds no history, and a short delete may add megabytes.
 * 2. The store grows by no more than is written. So a count is urgent only when the last one, plus the writes since, exceeds the limit.
 * 3. Any other write is followed by a count after a long pause. That finds deletes of long values, and keeps the figure current.
 * 4. Without a limit of its own, history may take as much as it leaves free on the disk. It is then cut only when space runs short.
 * 5. Older releases did not record their limit, which may have been higher. If their history exceeds rule 4, that rule
 *    holds only for what is added.
 */
import { type Environment } from "@kvs/env";
import { PAGE_BYTES, type Pager } from "@kvs/pager";
import { type History } from "../trees/history.ts";
import { type Timestamp } from "../base/timestamp.ts";

/** Rule 4 allows at least so much, and the disk is not watched for a store that is smaller. */
const DEFAULT_BYTES_MIN: number = 64 << 20;
/** A cut keeps this share of the limit, so that the rest can be written before the next one. */
const KEPT_SHARE = 3 / 4;
/** While the disk has room, an urgent count waits for writes of this share of the data, which it has to read. */
const DATA_SHARE = 1 / 32;
/** Rule 3: the least pause, the pause in times of the last count, and the store for which it is not worth it. */
const PAUSE_MS_MIN = 60_000;
const PAUSE_FACTOR = 100;
const SMALL_STORE_BYTES: number = 1 << 20;
/** Classes of age for each doubling. A cut is therefore exact to 2 % of the age of what it keeps. */
const CLASSES_PER_DOUBLING = 32;
const CLASS_COUNT: number = 2 + 53 * CLASSES_PER_DOUBLING;

export interface HistoryLimitDependencies {
  readonly environment: Environment;
  readonly pager: Pager;
  readonly history: History;
  /** The store's directory. */
  readonly path: string;
  /** Whether the store was made by this open, and so has no history. */
  readonly isNew: boolean;
}

/** The size of the history when it was last measured, and its limit. */
export interface HistorySize {
  /** The size of the history in bytes, or `undefined` before the first measurement. */
  readonly bytes?: number | undefined;
  /**
   * The size limit in bytes. `undefined` if there is no limit, or if the limit depends on the free
   * disk space and is not known yet.
   */
  readonly maxBytes?: number | undefined;
}

export class HistoryLimit {
  readonly #deps: HistoryLimitDependencies;
  #bytes: number | undefined;
  /** Rule 5: what the first count has found. */
  #inheritedBytes = 0;
  /** On the disk and in the page file. `Infinity` until the disk is asked. */
  #freeBytes = Infinity;
  /** What had been written when the last count began. */
  #countedAtBytes = 0;
  /** When the pause of rule 3 ends. */
  #dueMs: number;

  constructor(deps: HistoryLimitDependencies) {
    this.#deps = deps;
    this.#bytes = deps.isNew ? 0 : undefined;
    this.#dueMs = deps.environment.clock.monotonicMs() + PAUSE_MS_MIN;
  }

  get size(): HistorySize {
    const maxBytes = this.#maxBytes;
    return { bytes: this.#bytes, maxBytes: maxBytes === Infinity ? undefined : maxBytes };
  }

  /** @param writtenBytes As `History.planSweep` takes it. @throws {KvsError} errors of the disk. */
  async isCountDue(writtenBytes: number, dataBytes: number): Promise<boolean> {
    const { environment } = this.#deps;
    if (dataBytes > DEFAULT_BYTES_MIN || this.#freeBytes < Infinity) await this.#askDisk();
    const sinceBytes = writtenBytes - this.#countedAtBytes;
    const hasPaused = environment.clock.monotonicMs() >= this.#dueMs;
    if (hasPaused && sinceBytes > 0 && dataBytes > SMALL_STORE_BYTES) return true;
    const [bytes = Infinity, maxBytes] = [this.#bytes, this.#maxBytes];
    if (Math.min(dataBytes, bytes + sinceBytes) <= maxBytes) return false;
    return bytes > maxBytes || sinceBytes >= Math.min(dataBytes * DATA_SHARE, this.#freeBytes / 4);
  }

  /**
   * Counts what history takes, and cuts the window if that is too much.
   *
   * @param sweep Tells its listener of each old version. It returns false if it has ended early.
   * @returns What `sweep` has returned.
   */
  async count(
    writtenBytes: number,
    sweep: (listener: Ages["add"]) => Promise<boolean>,
  ): Promise<boolean> {
    const { environment, history } = this.#deps;
    const beganMs = environment.clock.monotonicMs();
    const ages = new Ages(history.kept!.oldestTs, history.newestTs);
    if (!(await sweep(ages.add))) return false;
    if (this.#freeBytes < Infinity) await this.#askDisk(); // the sweep may have freed what the last cut left behind
    const nowMs = environment.clock.monotonicMs();
    this.#dueMs = nowMs + Math.max(PAUSE_MS_MIN, PAUSE_FACTOR * (nowMs - beganMs));
    this.#countedAtBytes = writtenBytes;
    const isFirstCount = this.#bytes === undefined;
    this.#bytes = ages.totalBytes;
    if (isFirstCount && history.maxBytes === undefined) {
      if (ages.totalBytes <= this.#maxBytes) history.maxBytes = "auto";
      else this.#inheritedBytes = ages.totalBytes;
    }
    const maxBytes = this.#maxBytes;
    if (ages.totalBytes <= maxBytes) return true;
    const { cutTs, keptBytes } = ages.cutTo(maxBytes * KEPT_SHARE);
    if (!history.kept!.isShortened) {
      const message = "history exceeds its size limit, so its time window is shortened";
      environment.trace.event("warn", "txn.history", message, { bytes: ages.totalBytes, maxBytes });
    }
    history.shorten(cutTs);
    this.#bytes = keptBytes;
    return true;
  }

  async #askDisk(): Promise<void> {
    const { environment, pager, path } = this.#deps;
    const { freeBytes } = await environment.disk.space(path);
    this.#freeBytes = freeBytes + pager.space.freePages * PAGE_BYTES;
  }

  get #maxBytes(): number {
    const { maxBytes } = this.#deps.history;
    if (typeof maxBytes === "number") return maxBytes;
    const addedBytes = (this.#bytes ?? 0) - this.#inheritedBytes;
    const ofDisk = Math.floor((this.#freeBytes + addedBytes) / 2);
    return this.#inheritedBytes + Math.max(DEFAULT_BYTES_MIN, ofDisk);
  }
}

/** The bytes of old versions, in classes by how long ago they were replaced. */
class Ages {
  totalBytes = 0;
  readonly #oldestTs: Timestamp;
  readonly #newestTs: Timestamp;
  readonly #bytes = new Float64Array(CLASS_COUNT);
  /** The latest replacement in each class. */
  readonly #latestTs = new Float64Array(CLASS_COUNT);

  constructor(oldestTs: Timestamp, newestTs: Timestamp) {
    this.#oldestTs = oldestTs;
    this.#newestTs = newestTs;
  }

  /** What has left the window does not count: only an open snapshot keeps it, which no cut can change. */
  readonly add = (untilTs: Timestamp, bytes: number): void => {
    if (untilTs <= this.#oldestTs) return;
    const age = this.#newestTs - untilTs;
    const at = age < 1 ? 0 : 1 + Math.floor(Math.log2(age) * CLASSES_PER_DOUBLING);
    this.totalBytes += bytes;
    this.#bytes[at]! += bytes;
    this.#latestTs[at] = Math.max(this.#latestTs[at]!, untilTs);
  };

  /** The earliest start of the window that needs at most so many bytes. They must be fewer than `totalBytes`. */
  cutTo(maxBytes: number): { cutTs: Timestamp; keptBytes: number } {
    let [at, keptBytes] = [0, 0];
    while (keptBytes + this.#bytes[at]! <= maxBytes) keptBytes += this.#bytes[at++]!;
    return { cutTs: this.#latestTs[at]!, keptBytes };
  }
}
