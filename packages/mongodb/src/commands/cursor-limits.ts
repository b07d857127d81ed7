/**
 * Bounds the number of open cursors, and the memory that they hold between their batches.
 *
 * Applications abandon cursors all the time, and MongoDB lets those expire. A limit that refused new cursors would let
 * abandoned ones lock everybody out for half an hour. So at a limit an old cursor is ended for the new one:
 *
 * 1. The account that holds the most loses the cursor that it has left idle for the longest.
 * 2. An account loses a cursor to one of its own only once that has been idle for `ABANDONED_MS`. Otherwise more readers
 *    than there is room for would end each other's cursors, and none would finish.
 * 3. Until then a small newcomer waits. A large one is refused, since it would wait with memory that the readers need. For a
 *    large one the time is `LARGE_ABANDONED_MS`: few fit, and their readers take seconds for each document.
 * 4. What cursors hold counts as request memory, and takes at most half of it.
 * 5. An account that stays within an equal share of the limits is never refused. The cursors of the account that holds
 *    the most may all be busy, as those are that wait by rule 3, and would otherwise lock the others out.
 * 6. All accounts of a tenant count as one.
 */
import { DOCUMENT_MAX_BYTES } from "@kvs/codec";
import { type Environment, FreshMap, type KvsError, sleep } from "@kvs/env";
import type { OpenCursor } from "./cursor-lifetimes.ts";
import { mongoError } from "./errors.ts";

/** Twice the 10,000 databases that may be in use at once. Each cursor pins old versions of documents. */
const CURSORS_MAX = 20_000;
/** What an open cursor takes beside its documents: a short query, its scan, and the guards of its database. */
const CURSOR_BYTES: number = 16 << 10;
/** The bound where requests share no budget of memory. */
const UNBUDGETED_BYTES_MAX: number = 1 << 30;
/** Even the smallest server has room for two cursors that hold the longest documents. */
const BYTES_MIN: number = 2 * (DOCUMENT_MAX_BYTES + CURSOR_BYTES);
const ABANDONED_MS = 5000;
const LARGE_ABANDONED_MS = 60_000;
/** A cursor of short documents holds one step of about 1 MiB. */
const WAITING_BYTES_MAX: number = 4 << 20;

export interface BoundedCursor extends OpenCursor {
  /** Its tenant, or else its account. */
  readonly holder: string;
  readonly isEnded: boolean;
  /** Of the documents that it holds for its next batch. */
  readonly aheadBytes: number;
}

/** The cursors of one account, the longest idle first. */
interface Holdings {
  bytes: number;
  readonly cursors: Map<BoundedCursor, { readonly bytes: number; readonly idleSinceMs: number }>;
}

export class CursorLimits {
  evictedCount = 0;
  readonly #environment: Environment;
  readonly #bytesMax: number;
  readonly #byOwner = new FreshMap<string, Holdings>();
  #count = 0;
  #bytes = 0;
  #chargedBytes = 0;

  constructor(environment: Environment) {
    const { memory } = environment;
    this.#environment = environment;
    this.#bytesMax = memory ? Math.max(BYTES_MIN, memory.limitBytes / 2) : UNBUDGETED_BYTES_MAX;
  }

  /**
   * Makes room for a cursor that stays open after a batch. One that holds no more than before always passes.
   *
   * @throws {KvsError} `TemporarilyUnavailable`, `ExceededMemoryLimit`: the caller ends the cursor.
   */
  async keep(cursor: BoundedCursor): Promise<void> {
    const { clock } = this.#environment;
    if (!this.note(cursor)) return;
    const mayWait = cursor.aheadBytes <= WAITING_BYTES_MAX;
    const deadlineMs = clock.monotonicMs() + (mayWait ? ABANDONED_MS : 0);
    while (!cursor.isEnded && (this.#count > CURSORS_MAX || this.#bytes > this.#bytesMax)) {
      const victim = this.#victimFor(cursor, mayWait ? ABANDONED_MS : LARGE_ABANDONED_MS);
      if (victim === undefined && this.#isWithinShare(cursor)) return;
      const nowMs = clock.monotonicMs();
      if (victim === undefined || victim.dueMs > Math.max(nowMs, deadlineMs)) throw this.#refusal();
      if (victim.dueMs > nowMs) await sleep(clock, Math.ceil(victim.dueMs - nowMs));
      else {
        this.evictedCount++;
        await victim.cursor.end();
      }
    }
  }

  /** Notes what a cursor holds, and that it is idle from now on. Returns whether that is more than before. */
  note(cursor: BoundedCursor): boolean {
    const holdings: Holdings = this.#byOwner.get(cursor.holder) ?? { bytes: 0, cursors: new Map() };
    const bytes = CURSOR_BYTES + cursor.aheadBytes;
    const addedBytes = bytes - (holdings.cursors.get(cursor)?.bytes ?? 0);
    if (!holdings.cursors.delete(cursor)) this.#count++;
    holdings.cursors.set(cursor, { bytes, idleSinceMs: this.#environment.clock.monotonicMs() });
    this.#byOwner.set(cursor.holder, holdings);
    this.#add(holdings, addedBytes);
    return addedBytes > 0;
  }

  remove(cursor: BoundedCursor): void {
    const holdings = this.#byOwner.get(cursor.holder);
    const held = holdings?.cursors.get(cursor);
    if (holdings === undefined || held === undefined) return;
    holdings.cursors.delete(cursor);
    if (holdings.cursors.size === 0) this.#byOwner.delete(cursor.holder);
    this.#count--;
    this.#add(holdings, -held.bytes);
  }

  /** Rule 4. A budget that stayed exceeded would make every command wait. */
  #add(holdings: Holdings, bytes: number): void {
    holdings.bytes += bytes;
    this.#bytes += bytes;
    const { memory } = this.#environment;
    if (memory === undefined) return;
    const before = this.#chargedBytes;
    this.#chargedBytes = Math.min(this.#bytes, Math.floor(memory.limitBytes / 2));
    if (this.#chargedBytes > before) memory.charge(this.#chargedBytes - before);
    else if (this.#chargedBytes < before) memory.give(before - this.#chargedBytes);
  }

  /** The cursor to end by rules 1 and 2, and from when on. The newcomer is busy, so it is never chosen. */
  #victimFor(
    { holder }: BoundedCursor,
    abandonedMs: number,
  ): { cursor: BoundedCursor; dueMs: number } | undefined {
    const isForCount = this.#count > CURSORS_MAX;
    const weightOf = ({ bytes, cursors }: Holdings): number => (isForCount ? cursors.size : bytes);
    const own = this.#byOwner.get(holder)!;
    let largest = own;
    for (const holdings of this.#byOwner.values()) {
      if (weightOf(holdings) > weightOf(largest)) largest = holdings;
    }
    for (const [cursor, { idleSinceMs }] of largest.cursors) {
      if (!cursor.isBusy)
        return { cursor, dueMs: idleSinceMs + (largest === own ? abandonedMs : 0) };
    }
    return undefined;
  }

  /** Rule 5. */
  #isWithinShare({ holder }: BoundedCursor): boolean {
    const { bytes, cursors } = this.#byOwner.get(holder)!;
    const accountCount = this.#byOwner.size;
    return bytes <= this.#bytesMax / accountCount && cursors.size <= CURSORS_MAX / accountCount;
  }

  #refusal(): KvsError {
    if (this.#count > CURSORS_MAX) {
      const message = `${CURSORS_MAX} cursors are being read; read some to their end, or close them`;
      return mongoError("TemporarilyUnavailable", message);
    }
    const message =
      "the cursors that are being read hold all the memory for them; try again, or give the server more memory";
    return mongoError("ExceededMemoryLimit", message);
  }
}
