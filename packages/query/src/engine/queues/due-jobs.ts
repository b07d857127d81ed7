/**
 * What the leader keeps in memory of one queue: where its waiting jobs begin in their index, and which workers wait.
 *
 * Every claim leaves a tombstone at the start of the index, and history or an open snapshot may keep millions of them. So scans
 * begin at the *head*, and only a new leader passes the tombstones, once.
 *
 * 1. No published entry lies below the head. A scan raises the head to the first entry that it finds.
 * 2. A published entry lowers the head, and also limits the scans under way. Say a transaction has added a job at 10:00 and
 *    commits at 10:01, just after a scan has taken its snapshot. That scan would otherwise raise the head past the job.
 * 3. A job is picked by one claim at a time, until that claim is published.
 * 4. As many waiters are woken as jobs are due. A woken worker may be dead, so the next ones follow while jobs stay due.
 */
import {
  DATE_MAX_MS,
  compareBytes,
  encodeValueKey,
  readValueKey,
  toDate,
} from "@kvs/codec/internal";
import { type CancelSignal, type Timer, ignoreFailure, scheduleUpkeep } from "@kvs/env/internal";
import { LIVE_WAIT_MS } from "@kvs/protocol/internal";
import { rowKeyOfEntry } from "../../indexes/index-rows.ts";
import type { RowStore } from "../../rows/row-store.ts";
import { SPACE_BYTES, rowKey } from "../../rows/rows.ts";
import { textOfBytes } from "../live/query-dispatch.ts";

/** The pause of rule 4. It is also how often a due job is looked at while a transaction has it locked. */
const RECHECK_MS = 50;

/** The spaces of a queue's collection and of its index of `runAt`. */
export interface QueueSpaces {
  readonly space: number;
  readonly indexSpace: number;
}

/** A lower bound of the entries of an index. */
interface Bound {
  key: Uint8Array;
}

export class DueJobs {
  /** The requests of workers that are under way, and when the last one ended. */
  requestCount = 0;
  usedMs = 0;
  /** `Calendar.stepsBack` when the latest correction of the dates began, unless that has failed. */
  redatedStep: number | undefined;
  readonly #rows: RowStore;
  #index: (QueueSpaces & { readonly head: Bound; readonly bounds: Set<Bound> }) | undefined;
  readonly #picked = new Set<string>();
  /** By worker, the longest waiting first. Each is told whether a job is due for it. */
  readonly #waiters = new Map<number, (isDue: boolean) => void>();
  #look: "none" | "planned" | "running" | "outdated" = "none";
  #nextLook: Timer | undefined;
  #alarm: Timer | undefined;

  constructor(rows: RowStore) {
    this.#rows = rows;
  }

  get indexSpace(): number | undefined {
    return this.#index?.indexSpace;
  }

  get #hasWaiters(): boolean {
    return this.#waiters.size > 0;
  }

  /** Follows another index, because the queue was created or dropped. */
  bind(spaces: QueueSpaces | undefined): void {
    const head = { key: keyAt(spaces?.indexSpace ?? 0, 0) };
    this.redatedStep = undefined;
    this.#index = spaces && { ...spaces, head, bounds: new Set([head]) };
    this.#lookSoon();
  }

  /** Rule 2. It uses no row, so a listener of batches may call it. @param entry `undefined` if it may be any. */
  noteEntry(entry: Uint8Array | undefined): void {
    if (this.#index === undefined) return;
    const key = entry ?? keyAt(this.#index.indexSpace, 0);
    for (const bound of this.#index.bounds)
      if (compareBytes(key, bound.key) < 0) bound.key = new Uint8Array(key);
    this.#lookSoon();
  }

  /** Gives `claim` the row keys of up to `count` due jobs of a collection: rule 3. */
  async pick<T>(
    space: number,
    count: number,
    claim: (keys: Uint8Array[]) => Promise<T>,
  ): Promise<T> {
    const picked = new Map<string, Uint8Array>();
    try {
      if (count > 0 && this.#index?.space === space) {
        await this.#scan(count, (name, key) => {
          this.#picked.add(name);
          picked.set(name, key);
        });
      }
      return await claim([...picked.values()]);
    } finally {
      for (const name of picked.keys()) this.#picked.delete(name);
    }
  }

  /** @returns Whether a job is due for this worker. */
  async wait(worker: number, waitMs: number, signal: CancelSignal | undefined): Promise<boolean> {
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const end = (): void => resolve(false);
    const timer = this.#rows.clock.schedule(Math.max(0, waitMs), end);
    this.wake(worker, false);
    this.#waiters.set(worker, resolve);
    signal?.addEventListener("abort", end);
    this.#lookSoon();
    const isDue = await promise;
    timer.cancel();
    signal?.removeEventListener("abort", end);
    if (this.#waiters.get(worker) === resolve) this.#waiters.delete(worker);
    return isDue;
  }

  wake(worker: number, isDue: boolean): void {
    this.#waiters.get(worker)?.(isDue);
    this.#waiters.delete(worker);
  }

  /** Ends the waits after a while, so that idle workers begin to watch the heartbeats of one that has claimed a job. */
  alarm(delayMs: number): void {
    this.#alarm ??= scheduleUpkeep(this.#rows.clock, Math.min(delayMs, LIVE_WAIT_MS), () =>
      this.endWaits(false),
    );
  }

  endWaits(isDue: boolean): void {
    this.#alarm?.cancel();
    this.#alarm = undefined;
    this.#nextLook?.cancel();
    for (const worker of this.#waiters.keys()) this.wake(worker, isDue);
  }

  #lookSoon(): void {
    if (this.#look === "running") this.#look = "outdated";
    if (this.#look !== "none" || !this.#hasWaiters) return;
    this.#look = "planned";
    this.#rows.clock.defer(() => void this.#wakeForDue());
  }

  /** Rule 4. */
  async #wakeForDue(): Promise<void> {
    const wakeFirst = (): void => {
      const [first] = this.#waiters.keys();
      if (first !== undefined) this.wake(first, true);
    };
    this.#look = "running";
    this.#nextLook?.cancel();
    const nextMs = await this.#scan(this.#waiters.size, wakeFirst).catch(ignoreFailure);
    const isOutdated = this.#look !== "running";
    this.#look = "none";
    if (nextMs === undefined) this.endWaits(true); // their claims report the failure
    else if (isOutdated) this.#lookSoon();
    else if (this.#hasWaiters && nextMs <= LIVE_WAIT_MS)
      this.#nextLook = scheduleUpkeep(this.#rows.clock, nextMs, () => this.#lookSoon());
  }

  /**
   * Visits up to `count` due jobs that are neither picked nor locked, the earliest first.
   *
   * @returns The time after which another scan may find more.
   */
  async #scan(count: number, visit: (name: string, key: Uint8Array) => void): Promise<number> {
    if (this.#index === undefined || count === 0) return Infinity;
    const [rows, { space, indexSpace, head, bounds }] = [this.#rows, this.#index];
    const [first, lt] = [keyAt(indexSpace, 0), keyAt(indexSpace, DATE_MAX_MS)];
    const range = { gte: higher(head.key, first), lt, firstBatch: count + this.#picked.size + 1 };
    const found: Bound = { key: lt };
    let [left, nextMs] = [count, Infinity];
    bounds.add(found);
    try {
      scan: for await (const batch of rows.scan(range)) {
        const nowMs = rows.calendarMs();
        for (let at = 0; at < batch.count; at++) {
          const entry = { key: batch.key(at), value: batch.value(at) };
          if (compareBytes(entry.key, found.key) < 0) found.key = new Uint8Array(entry.key);
          const delayMs = runAtMsOf(entry.key) - nowMs;
          nextMs = Math.min(nextMs, delayMs > 0 ? delayMs : RECHECK_MS);
          if (delayMs > 0) break scan;
          const key = rowKeyOfEntry(space, entry);
          const name = textOfBytes(key);
          if (this.#picked.has(name) || rows.transactions.isLocked(key)) continue;
          visit(name, key);
          if (--left === 0) break scan;
        }
        await rows.budget.wait();
      }
      head.key = higher(head.key, found.key);
      return nextMs;
    } finally {
      bounds.delete(found);
    }
  }
}

/** The entries of the jobs and schedules that are due after this time. */
export function waitingAfter(indexSpace: number, ms: number): { gte: Uint8Array; lt: Uint8Array } {
  return { gte: keyAt(indexSpace, Math.floor(ms)), lt: keyAt(indexSpace, DATE_MAX_MS) };
}

/** The key before all entries of this time. */
function keyAt(indexSpace: number, ms: number): Uint8Array {
  return rowKey(indexSpace, encodeValueKey(toDate(ms)));
}

function runAtMsOf(entry: Uint8Array): number {
  return (readValueKey(entry, SPACE_BYTES, false).value as Date).getTime();
}

function higher(left: Uint8Array, right: Uint8Array): Uint8Array {
  return compareBytes(left, right) < 0 ? right : left;
}
