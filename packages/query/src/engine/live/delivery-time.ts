import { type Clock } from "@kvs/env";

/** The time that one subject's queries may take at once, and so hold up the other readers. */
const BURST_MS = 100;
/** The part of all time that they may take in the long run. */
const TIME_SHARE = 1 / 5;

interface Debt {
  readonly usedMs: number;
  readonly atMs: number;
}

/**
 * Bounds the time that the live queries of one subject take to evaluate commits.
 *
 * The queries of a collection get each commit one after the other, so slow filters of one subject
 * would delay the results of all. A query whose subject has no time left runs again instead. That
 * holds up nobody else, because runs take turns and have a time limit.
 */
export class DeliveryTime {
  readonly #clock: Clock;
  readonly #debts = new Map<string, Debt>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @param giveUp Called in place of `evaluate`, or during it, when the subject's time is used up. */
  async spend(subject: string, evaluate: () => Promise<void>, giveUp: () => void): Promise<void> {
    const clock = this.#clock;
    const startMs = clock.monotonicMs();
    const leftMs = BURST_MS - this.#usedMs(subject, startMs);
    if (leftMs < 1) return giveUp();
    const timer = clock.schedule(Math.ceil(leftMs), giveUp);
    try {
      await evaluate();
    } finally {
      timer.cancel();
      const atMs = clock.monotonicMs();
      this.#debts.set(subject, { usedMs: this.#usedMs(subject, atMs) + atMs - startMs, atMs });
    }
  }

  /** Forgets the subjects that have all their time again. */
  sweep(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const subject of this.#debts.keys())
      if (this.#usedMs(subject, nowMs) === 0) this.#debts.delete(subject);
  }

  #usedMs(subject: string, nowMs: number): number {
    const debt = this.#debts.get(subject);
    return debt === undefined ? 0 : Math.max(0, debt.usedMs - TIME_SHARE * (nowMs - debt.atMs));
  }
}
