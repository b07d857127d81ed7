import { type Environment, Mutex, isKvsError, yieldTurn } from "@kvs/env/internal";
import { PAGE_BYTES, type PageId, PageView, type Pager, toPageId } from "@kvs/pager";
import { type Wal } from "@kvs/wal";
import { type BatchQueue } from "../apply/batch-queue.ts";
import { type Checkpointer } from "../recovery/checkpoint.ts";
import { type LogHolds } from "../log/log-holds.ts";
import { RECORD_PADDING } from "../log/engine-record.ts";
import { FIRST_KEY_ID, type KeyRing, noteFullyEncrypted } from "./key-ring.ts";
import { type MiniTransaction, attemptMini } from "../log/mini-transaction.ts";
import { type MutationGuard } from "../log/mutation-guard.ts";

/** Pages of the file looked at in one go. */
const LOOK_PAGES = 512;
/** Pages rewritten in one turn among the batches: about a millisecond. */
const REWRITE_PAGES = 16;
/** Passes over the file after which a rotation leaves the rest for the next. */
const PASSES_MAX = 16;
/** Records that push the log into its next segment. */
const PADDING_BYTES: number = 256 << 10;

export interface KeyRotationDependencies {
  readonly environment: Environment;
  readonly ring: KeyRing;
  readonly pager: Pager;
  readonly wal: Wal;
  readonly queue: BatchQueue;
  readonly checkpointer: Checkpointer;
  readonly rewriter: PageRewriter;
  readonly holds: LogHolds;
  /** @throws {KvsError} once the store is closed. */
  readonly requireOpen: () => void;
}

/** Pages that no key helps to read. */
const DAMAGES = [
  "PAGER_CORRUPT_PAGE",
  "PAGER_NOT_AUTHENTIC",
  "PAGER_LOST_WRITE",
  "PAGER_KEY_UNKNOWN",
] as const;

/** What became of pages under old keys: how many were logged, and whether some cannot be read. */
interface Rewritten {
  readonly count: number;
  readonly isDamaged: boolean;
}

/** The result of a key rotation. */
export interface RotatedKeys {
  /** The id of the key that encrypts new writes. */
  readonly keyId: number;
  readonly rewrittenPages: number;
  /** The ids of the keys that were no longer needed, and were removed from the key ring. */
  readonly destroyed: readonly number[];
  /**
   * The ids of the old keys that were kept, because an unreadable page or a copy in progress may
   * still need them.
   */
  readonly kept: readonly number[];
}

/**
 * Seals a living store with a fresh key, and destroys the old ones.
 *
 * 1. The new key becomes durable in the ring, then current: log and pages are sealed with it.
 * 2. Every page under another key, or plain, is logged as an image, a few at a time among the
 *    batches: a page that a crash tears while it is written anew is made whole by the log.
 * 3. Checkpoints bring them to their places. A pass that finds none, and a checkpoint behind it: no
 *    page on the disk is under an old key, nor is one of the header's copies.
 * 4. The log goes on in a newly created file, and is cut before it.
 * 5. What neither page nor log needs is destroyed. A crash before leaves all keys in the ring; the
 *    next open goes on with step 2.
 */
export class KeyRotation {
  readonly #deps: KeyRotationDependencies;
  readonly #mutex = new Mutex();

  constructor(deps: KeyRotationDependencies) {
    this.#deps = deps;
  }

  /** Rotates; a second call waits for the first, then makes its own. @see Store.rotateKeys */
  rotate(): Promise<RotatedKeys> {
    return this.#mutex.run(async () => {
      this.#deps.requireOpen();
      const { environment, ring } = this.#deps;
      if (ring.currentId === FIRST_KEY_ID) await noteFullyEncrypted(environment, ring.directory);
      const keyId = await ring.addKey();
      const rewrittenPages = await this.#replaceOld();
      return this.#finish(keyId, rewrittenPages);
    });
  }

  /** Goes on, in the background, with a rotation that a crash stopped, if there is one. */
  start(): void {
    const { environment, requireOpen } = this.#deps;
    this.#resume().catch((error: unknown) => {
      try {
        requireOpen();
      } catch {
        return; // the next open goes on
      }
      const fields = { error: String(error) };
      environment.trace.event("warn", "txn.keys", "a key rotation could not continue", fields);
    });
  }

  async #resume(): Promise<void> {
    const { ring } = this.#deps;
    if (ring.idsIn("retired").length + ring.idsIn("rewritten").length === 0) return;
    await this.#mutex.run(async () => {
      this.#deps.environment.hooks.probe("txn.rotation-resumed");
      await this.#finish(ring.currentId, await this.#replaceOld());
    });
  }

  /** Waits for a rotation under way. */
  async idle(): Promise<void> {
    await this.#mutex.run(() => undefined);
  }

  /** Steps 2 and 3, and the note in the ring. Returns how many pages were rewritten. */
  async #replaceOld(): Promise<number> {
    const { ring } = this.#deps;
    const retired = ring.idsIn("retired");
    const { count, isComplete } = await this.rewritePages();
    if (isComplete) await ring.markRewritten(retired);
    return count;
  }

  /**
   * Steps 2 and 3.
   *
   * @returns How many pages were rewritten, and whether the current key now encrypts every page in use.
   */
  async rewritePages(): Promise<{ readonly count: number; readonly isComplete: boolean }> {
    const { queue, checkpointer } = this.#deps;
    await queue.drain(); // a load under way may have sealed pages behind the file's end, where no pass looks
    let count = 0;
    for (let pass = 1; pass <= PASSES_MAX; pass++) {
      const found = await this.#pass();
      count += found.count;
      await checkpointer.run();
      // Writes that were under way when the key changed ended with the first checkpoint.
      if (pass > 1 && found.count === 0) return { count, isComplete: !found.isDamaged };
    }
    return { count, isComplete: false };
  }

  /** Looks at the whole file once, and logs images of what is under an old key. */
  async #pass(): Promise<Rewritten> {
    const { pager, environment, checkpointer, requireOpen } = this.#deps;
    let count = 0;
    let isDamaged = false;
    for (let from: PageId | undefined = toPageId(0); from !== undefined;) {
      const look = await pager.pagesUnderOldKeys(from, LOOK_PAGES);
      for (let at = 0; at < look.pages.length; at += REWRITE_PAGES) {
        requireOpen();
        const rewritten = await this.#rewrite(look.pages.slice(at, at + REWRITE_PAGES));
        count += rewritten.count;
        isDamaged ||= rewritten.isDamaged;
        await yieldTurn(environment.clock);
      }
      isDamaged ||= look.damagedCount > 0;
      from = look.next;
      // Only batches start checkpoints by size, so the log could grow as large as the page file.
      if (checkpointer.isLogLong) await checkpointer.run();
    }
    return { count, isDamaged };
  }

  /** Logs images of these pages; those whose checksum is right and which are no pages are left. */
  async #rewrite(ids: readonly PageId[]): Promise<Rewritten> {
    try {
      return { count: await this.#deps.rewriter.rewrite(ids), isDamaged: false };
    } catch (error) {
      if (!isKvsError(error, ...DAMAGES)) throw error;
      if (ids.length === 1) return { count: 0, isDamaged: true };
    }
    let count = 0;
    for (const id of ids) count += (await this.#rewrite([id])).count;
    return { count, isDamaged: true };
  }

  /** Steps 4 and 5. */
  async #finish(keyId: number, rewrittenPages: number): Promise<RotatedKeys> {
    const { ring, wal, checkpointer, holds } = this.#deps;
    const done = ring.idsIn("rewritten");
    let used = await wal.keysInUse();
    if (done.some((id) => used.has(id)) && !holds.isHeld) {
      await this.startFreshSegment();
      await checkpointer.run();
      used = await wal.keysInUse();
    }
    // A copy under way may have read pages that were sealed with them.
    const destroyed = holds.isHeld ? [] : done.filter((id) => !used.has(id));
    await ring.destroy(destroyed);
    const kept = [...ring.idsIn("retired"), ...ring.idsIn("rewritten")];
    return { keyId, rewrittenPages, destroyed, kept };
  }

  /** Continues the log in a newly created file, and returns the position where that file begins. */
  startFreshSegment(): Promise<number> {
    const { wal, environment, requireOpen } = this.#deps;
    // Zeros would not fill a log that is compressed.
    const padding = environment.random.fill(new Uint8Array(PADDING_BYTES));
    return wal.startFreshSegment((bytes) => {
      requireOpen();
      wal.append(RECORD_PADDING, padding, Math.min(bytes, PADDING_BYTES));
      return true;
    });
  }
}

/** What a record of one page's image takes beyond the page. */
const RECORD_OVERHEAD_BYTES = 128;

export interface PageRewriterDependencies {
  readonly pager: Pager;
  readonly wal: Wal;
  readonly mini: MiniTransaction;
  readonly guard: MutationGuard;
  readonly queue: BatchQueue;
}

/**
 * Brings pages into the log as images, and so, with the next checkpoint, anew into the page file:
 * what a page says does not change. For pages that are sealed with an old key, and for those that
 * only memory has whole.
 */
export class PageRewriter {
  readonly #deps: PageRewriterDependencies;
  readonly #view = new PageView();

  constructor(deps: PageRewriterDependencies) {
    this.#deps = deps;
  }

  /**
   * Logs an image of each of these pages, in one turn among the batches. Those that are free by then
   * are left out.
   *
   * @param ids Few enough for a millisecond of work.
   * @returns How many were logged.
   * @throws {KvsError} `PAGER_CORRUPT_PAGE` of a page that is damaged; `TXN_POISONED`;
   *   `WAL_DISK_FULL` (retryable).
   */
  rewrite(ids: readonly PageId[]): Promise<number> {
    const { wal, guard, queue } = this.#deps;
    return queue.exclusive(async () => {
      guard.requireSound();
      await wal.room();
      await wal.ensureSpace(ids.length * (PAGE_BYTES + RECORD_OVERHEAD_BYTES));
      let count = 0;
      for (const id of ids) {
        if (await attemptMini(this.#deps, () => this.#rewriteOne(id))) count++;
      }
      return count;
    });
  }

  #rewriteOne(id: PageId): boolean {
    const { pager, mini } = this.#deps;
    if (pager.space.isFree(id)) return false;
    const frame = mini.need(id, this.#view);
    mini.begin("none");
    mini.image(frame);
    mini.end();
    return true;
  }
}
