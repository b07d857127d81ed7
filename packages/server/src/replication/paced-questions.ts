import { type Clock, sleep } from "@kvs/env";

/** All followers together ask their leader about so often in a millisecond. */
const QUESTIONS_PER_MS = 4;

/**
 * How a follower asks its leader for a read index. With a question for each turn, the leader's work would grow with the
 * reads of all nodes. So reads share questions:
 *
 * 1. A read is answered only by a question that was asked after it came. That keeps it linearizable.
 * 2. One question is open at a time, and the more followers there are, the longer each waits between two.
 * 3. Reads that wait behind a question fail with it, so that their client turns to another node no later.
 *
 * Among a hundred busy nodes, a read waits up to 24 ms for its question. Leases for followers would spare the question, but
 * they trust clocks, and every write would have to wait for every holder of a lease.
 */
export class PacedQuestions {
  readonly #clock: Clock;
  readonly #ask: () => Promise<unknown>;
  /** The question that is not asked yet. */
  #next: Promise<void> | undefined;
  #open: Promise<unknown> | undefined;
  #askedMs = -Infinity;

  constructor(clock: Clock, ask: () => Promise<unknown>) {
    this.#clock = clock;
    this.#ask = ask;
  }

  /** Resolves when the next question is answered. */
  join(followerCount: number): Promise<void> {
    return (this.#next ??= this.#askSoon(Math.floor(followerCount / QUESTIONS_PER_MS)));
  }

  async #askSoon(pauseMs: number): Promise<void> {
    try {
      await this.#open;
      const waitMs = this.#askedMs + pauseMs - this.#clock.monotonicMs();
      if (waitMs > 0) await sleep(this.#clock, waitMs);
    } finally {
      this.#next = undefined;
    }
    this.#askedMs = this.#clock.monotonicMs();
    this.#open = this.#ask().finally(() => (this.#open = undefined));
    await this.#open;
  }
}
