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
 * 4. Cursors hold at most half as much as the memory of requests. The server counts that, with the cursors of its other protocols,
 *    in the share of their owner. An owner beyond its share loses its own cursors, by rules 2 and 3.
 * 5. An account that stays within an equal share of the limits is never refused. The cursors of the account that holds
 *    the most may all be busy, as those are that wait by rule 3, and would otherwise lock the others out.
 * 6. All accounts of a tenant count as one.
 */
import { DOCUMENT_MAX_BYTES } from "@kvs/codec/internal";
import { type Environment, FreshMap, type KvsError, sleep } from "@kvs/env/internal";
import type { CursorCharge } from "@kvs/protocol";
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
  readonly charge: CursorCharge | undefined;
}

/** The cursors of one account, the longest idle first. */
interface Holdings {
  bytes: number;
  readonly cursors: Map<BoundedCursor, { readonly bytes: number; readonly idleSinceMs: number }>;
}

/** A cursor to end, and from when on. */
interface Victim {
  readonly cursor: BoundedCursor;
  readonly dueMs: number;
}

export class CursorLimits {
  evictedCount = 0;
  readonly #environment: Environment;
  readonly #bytesMax: number;
  readonly #byOwner = new FreshMap<string, Holdings>();
  #count = 0;
  #bytes = 0;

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
    const abandonedMs = mayWait ? ABANDONED_MS : LARGE_ABANDONED_MS;
    while (!cursor.isEnded) {
      const victim = this.#nextVictim(cursor, abandonedMs, deadlineMs);
      if (victim === undefined) return;
      const waitMs = victim.dueMs - clock.monotonicMs();
      if (waitMs > 0) await sleep(clock, Math.ceil(waitMs));
      else {
        this.evictedCount++;
        await victim.cursor.end();
      }
    }
  }

  /** The cursor that has to go for a newcomer; `undefined` if none has to. @throws {KvsError} if none may go by the deadline. */
  #nextVictim(cursor: BoundedCursor, abandonedMs: number, deadlineMs: number): Victim | undefined {
    const refusal = cursor.charge?.refusal();
    const isFull = this.#count > CURSORS_MAX || this.#bytes > this.#bytesMax;
    if (refusal === undefined && !isFull) return undefined;
    const victim = this.#victimFor(cursor, abandonedMs, refusal !== undefined);
    const lastMs = Math.max(this.#environment.clock.monotonicMs(), deadlineMs);
    if (victim !== undefined && victim.dueMs <= lastMs) return victim;
    if (refusal !== undefined) throw refusal;
    if (victim === undefined && this.#isWithinShare(cursor)) return undefined;
    throw this.#refusal();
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
    cursor.charge?.hold(cursor.aheadBytes);
    return addedBytes > 0;
  }

  remove(cursor: BoundedCursor): void {
    cursor.charge?.release();
    const holdings = this.#byOwner.get(cursor.holder);
    const held = holdings?.cursors.get(cursor);
    if (holdings === undefined || held === undefined) return;
    holdings.cursors.delete(cursor);
    if (holdings.cursors.size === 0) this.#byOwner.delete(cursor.holder);
    this.#count--;
    this.#add(holdings, -held.bytes);
  }

  #add(holdings: Holdings, bytes: number): void {
    holdings.bytes += bytes;
    this.#bytes += bytes;
  }

  /** Rules 1, 2 and 4. The newcomer is busy, so it is never chosen. */
  #victimFor(
    { holder }: BoundedCursor,
    abandonedMs: number,
    isOwnOnly: boolean,
  ): Victim | undefined {
    const isForCount = this.#count > CURSORS_MAX;
    const weightOf = ({ bytes, cursors }: Holdings): number => (isForCount ? cursors.size : bytes);
    const own = this.#byOwner.get(holder)!;
    let largest = own;
    for (const holdings of isOwnOnly ? [] : this.#byOwner.values()) {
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
      const message = `too many cursors are in use (the limit is ${CURSORS_MAX}); read some to the end, or close them`;
      return mongoError("TemporarilyUnavailable", message);
    }
    const message =
      "active cursors are using all the memory available for cursors; try again, or give the server more memory";
    return mongoError("ExceededMemoryLimit", message);
  }
}
