import { type Timer, scheduleUpkeep } from "@kvs/env/internal";
import { type Mutation, UNORDERED, type VersionedValue } from "@kvs/txn/internal";
import { BackgroundTask } from "./background-task.ts";
import { type RowStore } from "./row-store.ts";
import { SPACE_EXPIRY, decodeValueRow, expiryKey, readExpiryKey, rowRange } from "./rows.ts";

/** Values removed by one batch. */
const BATCH_ROWS = 500;
/** After a failure, and between batches of a long backlog. */
const RETRY_MS = 1000;
/** The longest a timer is set: a wall clock that jumps ahead is noticed after so long. */
const TIMER_MS_MAX = 60_000;
/** Rows that are due within this time are left to their expiry, also if they are out of date. */
const SOON_MS = 3_600_000;
/** Later rows are checked after so many more were written, or after twice as many as the last check has kept. */
const UNCHECKED_MIN = 4096;
/** A check reads each value, so a long one counts as one row for so many of its bytes. */
const ROW_BYTES = 4096;

/**
 * Removes what has expired, soon after. Each value with an expiry has a row in a space of their own,
 * ordered by time. That row may be out of date, when the value was replaced meanwhile: the value
 * itself decides. A key that is written again and again with a long time to live would fill the disk
 * with such rows, so they are removed early once there may be many of them.
 */
export class Expiry {
  readonly #rows: RowStore;
  readonly #checks: BackgroundTask;
  /** How many more rows that are not due soon may be written before the next check. */
  #uncheckedLeft = UNCHECKED_MIN;
  #timer: Timer | undefined;
  #dueMs = Number.POSITIVE_INFINITY;
  #running: Promise<void> | undefined;
  #isRunning = false;
  #isStopped = false;

  constructor(rows: RowStore) {
    this.#rows = rows;
    this.#checks = new BackgroundTask(rows.clock, () => this.#removeOutdated());
  }

  /** Looks for what is due first. */
  async start(): Promise<void> {
    for await (const [first] of this.#rows.walk({ ...WHOLE_SPACE, limit: 1 })) {
      this.#noteDue(readExpiryKey(first!.key).expiresAtMs);
    }
  }

  /** Notes that a value was written that expires after this time; `undefined`: never. */
  noteTtl(ttlMs: number | undefined): void {
    if (ttlMs === undefined) return;
    this.#noteDue(this.#rows.nowMs() + ttlMs);
    if (ttlMs > SOON_MS && --this.#uncheckedLeft === 0) this.#checks.wake(RETRY_MS);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.cancel();
    await Promise.all([this.#running, this.#checks.stop()]);
  }

  #noteDue(dueMs: number): void {
    if (this.#isStopped || dueMs >= this.#dueMs) return;
    this.#dueMs = dueMs;
    if (!this.#isRunning) this.#schedule(1);
  }

  /** Sets the timer for what is due first, if there is anything. */
  #schedule(delayMsMin: number): void {
    this.#timer?.cancel();
    if (this.#isStopped || this.#dueMs === Number.POSITIVE_INFINITY) return;
    const delayMs = Math.max(this.#dueMs - this.#rows.nowMs(), delayMsMin);
    this.#timer = scheduleUpkeep(this.#rows.clock, Math.min(delayMs, TIMER_MS_MAX), () => {
      this.#running = this.#run();
    });
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    // What is noted from here on may come too late for the walk.
    this.#dueMs = Number.POSITIVE_INFINITY;
    let delayMsMin = 1;
    try {
      this.#noteDue((await this.#removeDue()) ?? Number.POSITIVE_INFINITY);
    } catch {
      delayMsMin = RETRY_MS; // readers see nothing of what has expired; removing it can wait
      this.#noteDue(this.#rows.nowMs());
    }
    this.#isRunning = false;
    this.#schedule(delayMsMin);
  }

  /** Removes a batch of what is due. Returns when the next is due, `undefined` if there is none. */
  async #removeDue(): Promise<number | undefined> {
    const { due, nextMs } = await this.#listDue();
    if (due.length === 0) return nextMs;
    const rows = due.map((key) => readExpiryKey(key).row);
    const evaluate = async (): Promise<readonly Mutation[]> => {
      const mutations: Mutation[] = [];
      for (const key of due) mutations.push(...(await this.#removal(key)));
      return mutations;
    };
    await this.#rows.write(rows, evaluate, undefined, UNORDERED);
    return nextMs;
  }

  /** A batch of what is due, and when the next is. */
  async #listDue(): Promise<{ due: readonly Uint8Array[]; nextMs: number | undefined }> {
    const nowMs = this.#rows.nowMs();
    const due: Uint8Array[] = [];
    for await (const rows of this.#rows.walk({ ...WHOLE_SPACE, limit: BATCH_ROWS + 1 })) {
      for (const { key } of rows) {
        const { expiresAtMs } = readExpiryKey(key);
        if (expiresAtMs > nowMs || due.length === BATCH_ROWS) return { due, nextMs: expiresAtMs };
        due.push(key);
      }
    }
    return { due, nextMs: undefined };
  }

  async #removal(key: Uint8Array): Promise<Mutation[]> {
    const { expiresAtMs, row } = readExpiryKey(key);
    const found = await this.#rows.readForWrite(row);
    const noted: Mutation = { type: "delete", key };
    return expiresAt(found, expiresAtMs) ? [noted, { type: "delete", key: row }] : [noted];
  }

  async #removeOutdated(): Promise<number | undefined> {
    const gte = expiryKey(Math.floor(this.#rows.nowMs() + SOON_MS / 2), new Uint8Array(0));
    const leftBefore = this.#uncheckedLeft;
    let keptCount = 0;
    for await (const rows of this.#rows.walk({ ...WHOLE_SPACE, gte })) {
      if (this.#isStopped) return undefined;
      const { outdated, weight } = await this.#check(rows.map(({ key }) => key));
      keptCount += weight;
      await this.#rows.deleteNotes(
        outdated,
        (key) => readExpiryKey(key).row,
        async (keys) => (await this.#check(keys)).outdated,
      );
    }
    // What was written during the walk is unchecked still.
    this.#uncheckedLeft += Math.max(UNCHECKED_MIN, 2 * keptCount) - leftBefore;
    return this.#uncheckedLeft > 0 ? undefined : RETRY_MS;
  }

  /** Which of these rows are out of date, and what the others count as. */
  async #check(keys: readonly Uint8Array[]): Promise<{ outdated: Uint8Array[]; weight: number }> {
    const outdated: Uint8Array[] = [];
    let weight = 0;
    for (const key of keys) {
      await this.#rows.budget.wait();
      const { expiresAtMs, row } = readExpiryKey(key);
      const found = await this.#rows.readForWrite(row);
      if (expiresAt(found, expiresAtMs)) weight += Math.ceil(found!.value.length / ROW_BYTES);
      else outdated.push(key);
    }
    return { outdated, weight };
  }
}

function expiresAt(row: VersionedValue | undefined, ms: number): boolean {
  return row !== undefined && decodeValueRow(row.value).expiresAtMs === ms;
}

const WHOLE_SPACE = rowRange(SPACE_EXPIRY, undefined, undefined);
