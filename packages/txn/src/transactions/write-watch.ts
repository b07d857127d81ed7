import type { KeyInterval } from "../short-scan.ts";
import type { Timestamp } from "../timestamp.ts";
import type { ConflictWindow, WindowEntry } from "./conflict-window.ts";
import { SLICE_KEYS, isInRange, keyOfLockKey, lockKeyRangeOf } from "./lock-key.ts";

export interface WriteWatchDependencies {
  readonly window: ConflictWindow;
  readonly source: { readonly publishedTs: Timestamp };
  readonly isInDoubt: () => boolean;
}

/**
 * Internal to KVS.
 * Tells work that has read without locks which keys others have written since: see `Transactions.watching`. It reads the
 * conflict window, which has each batch from its proposal on. So a batch that is proposed in the turn in which `next` has
 * returned `undefined` follows only writes that were told, or that were published before the watch began.
 */
export class WriteWatch {
  /** The batches up to this timestamp are of no more interest, and the window may forget them. */
  timestamp: Timestamp;
  readonly #deps: WriteWatchDependencies;
  /** The latest batch that was looked at, and how many of its keys. */
  #entry: WindowEntry | undefined;
  #seenKeys = 0;

  constructor(deps: WriteWatchDependencies) {
    this.#deps = deps;
    this.timestamp = deps.source.publishedTs;
  }

  /** Whether there may be writes that `next` cannot tell: too many, or one whose outcome is unknown. */
  get isLost(): boolean {
    const { floor, forgotten } = this.#deps.window;
    return this.timestamp < Math.max(floor, forgotten.latestTs) || this.#deps.isInDoubt();
  }

  /**
   * Looks at the next few keys that were written or are being written. Each is looked at once, so give the same range
   * each time. Ask `isLost` before each call.
   *
   * @returns Those of them that lie in the range; `undefined` if all have been looked at.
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
}
