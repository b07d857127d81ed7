/**
 * Lets collections and time series sleep until their earliest document expires, so that an idle one costs nothing.
 *
 * 1. A sleeper is registered before it looks for its earliest document. So each commit is in that look, or is heard of after it.
 * 2. A commit that writes its space makes it due. A collection that is written all the time therefore looks once for each tick.
 * 3. One timer serves all sleepers, and compares their times with the clock once a second. A timer for each would be late after the
 *    wall clock has jumped ahead, or the machine has slept.
 *
 * A change of a catalog wakes its collection anyway, and a new leader begins with all of them awake.
 */
import { BackgroundTask } from "../../rows/background-task.ts";
import { type RowStore } from "../../rows/row-store.ts";

/** How often expired documents are looked for at most. */
export const EXPIRY_MS = 1000;
/** After so many ticks all sleepers are woken. Those of dropped indexes do not return, and so are forgotten. */
const TICKS_MAX = 3600;

interface Sleeper {
  /** In milliseconds since 1970. */
  dueMs: number;
  readonly wake: () => void;
}

export class ExpirySchedule {
  readonly #rows: RowStore;
  readonly #ticks: BackgroundTask;
  /** By the space of the collection. */
  readonly #sleepers = new Map<number, Sleeper>();
  /** No sleeper is due before this time. */
  #earliestMs = Infinity;
  #tickCount = 0;
  #stopObserving: (() => void) | undefined;

  constructor(rows: RowStore) {
    this.#rows = rows;
    this.#ticks = new BackgroundTask(rows.clock, async () => this.#tick());
  }

  /** The time by which documents expire. It is never ahead of the cluster's other clocks. */
  nowMs(): number {
    const aheadMs = Math.max(0, this.#rows.clockErrorMs?.() ?? 0);
    return this.#rows.valueSource?.nowMs() ?? this.#rows.calendarMs() - aheadMs;
  }

  /**
   * Calls `wake` once, when a document of the space may have expired.
   *
   * @param findDueMs Reads the newest data, and gives the time of their earliest expiry; `Infinity` if nothing expires.
   */
  async sleep(space: number, wake: () => void, findDueMs: () => Promise<number>): Promise<void> {
    const { transactions } = this.#rows;
    const sleeper: Sleeper = { dueMs: Infinity, wake };
    this.#sleepers.set(space, sleeper);
    this.#stopObserving ??= transactions.observeSpaces((written) => {
      const found = this.#sleepers.get(written);
      if (found !== undefined) this.#advance(found, -Infinity);
    });
    this.#ticks.wake(EXPIRY_MS);
    // A commit that a full disk has left in doubt was heard of already, and becomes visible without a word.
    this.#advance(sleeper, transactions.isInDoubt ? -Infinity : await findDueMs());
  }

  /** Frees the sleeper of a collection that is gone. */
  forget(space: number): void {
    this.#sleepers.delete(space);
  }

  stop(): Promise<void> {
    this.#stopObserving?.();
    return this.#ticks.stop();
  }

  #advance(sleeper: Sleeper, dueMs: number): void {
    sleeper.dueMs = Math.min(sleeper.dueMs, dueMs);
    this.#earliestMs = Math.min(this.#earliestMs, dueMs);
  }

  #tick(): number | undefined {
    if (this.#sleepers.size === 0) {
      this.#stopObserving?.();
      this.#stopObserving = undefined;
      return undefined;
    }
    const untilMs = ++this.#tickCount % TICKS_MAX === 0 ? Infinity : this.nowMs();
    if (untilMs < this.#earliestMs) return EXPIRY_MS;
    const due: Sleeper[] = [];
    this.#earliestMs = Infinity;
    for (const [space, sleeper] of this.#sleepers) {
      if (sleeper.dueMs > untilMs) this.#earliestMs = Math.min(this.#earliestMs, sleeper.dueMs);
      else if (this.#sleepers.delete(space)) due.push(sleeper);
    }
    for (const { wake } of due) wake();
    return EXPIRY_MS;
  }
}
