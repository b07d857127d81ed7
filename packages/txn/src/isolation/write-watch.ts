import type { KeyInterval } from "../trees/short-scan.ts";
import type { Timestamp } from "../base/timestamp.ts";
import type { ConflictWindow, WindowEntry } from "./conflict-window.ts";
import { SLICE_KEYS, isInRange, keyOfLockKey, lockKeyRangeOf } from "./lock-key.ts";

export interface WriteWatchDependencies {
  readonly window: ConflictWindow;
  readonly source: { readonly publishedTs: Timestamp };
  readonly isInDoubt: () => boolean;
  readonly onClose: () => void;
}

/**
 * Internal to KVS.
 * Reports the keys that other writers have written since the watch began, for work that reads
 * without locks. See `Transactions.watch`.
 *
 * The watch sees each batch from the moment it is submitted to the commit log. Suppose that you
 * submit a batch in the same turn of the event loop in which `next` returned `undefined`. Then
 * every earlier write was either reported by the watch, or already visible when the watch began.
 */
export class WriteWatch {
  /**
   * The timestamp up to which the watch no longer needs batches. The transaction manager may drop
   * those batches from its record of recent writes.
   */
  timestamp: Timestamp;
  readonly #deps: WriteWatchDependencies;
  /** The latest batch that was looked at, and how many of its keys. */
  #entry: WindowEntry | undefined;
  #seenKeys = 0;

  constructor(deps: WriteWatchDependencies) {
    this.#deps = deps;
    this.timestamp = deps.source.publishedTs;
  }

  /**
   * Whether `next` may miss some writes, because there were too many, or because one has an unknown
   * outcome.
   */
  get isLost(): boolean {
    const { floor, forgotten } = this.#deps.window;
    return this.timestamp < Math.max(floor, forgotten.latestTs) || this.#deps.isInDoubt();
  }

  /**
   * Examines the next few keys that have been written or are being written. Each key is examined
   * only once, so never pass a wider range than before. Check `isLost` before each call.
   *
   * @returns The examined keys that are in the range, or `undefined` if no keys are left.
   */
  next(range: KeyInterval): Uint8Array[] | undefined {
    const { window, source } = this.#deps;
    if (this.#seenKeys >= (this.#entry?.lockKeys.length ?? 0)) {
      const entry = window.nextEntry(this.#entry?.sequence ?? 0, this.timestamp);
      if (entry === undefined) {
        this.timestamp = source.publishedTs;
        return undefined;
      }
      this.#entry = entry;
      this.#seenKeys = 0;
    }
    const lockKeys = this.#entry!.lockKeys.slice(this.#seenKeys, (this.#seenKeys += SLICE_KEYS));
    const wanted = lockKeyRangeOf(range);
    return lockKeys.filter((lockKey) => isInRange(lockKey, wanted)).map(keyOfLockKey);
  }

  /** Ends the watch, which must not be used afterwards. A second call does nothing. */
  close(): void {
    this.#deps.onClose();
  }
}
