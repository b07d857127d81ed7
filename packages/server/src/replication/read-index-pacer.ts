import { type Clock, assert, sleep } from "@kvs/env/internal";

/** About how many questions the leader gets in a millisecond, from all followers together. */
const REQUESTS_PER_MS = 4;

/**
 * Paces a follower's requests to its leader for a read index, here called questions. If each node asked once in every
 * turn, the leader's work would grow with the reads of all nodes. So reads share questions:
 *
 * 1. A read relies only on a question that was asked after the read arrived. That keeps the read linearizable.
 * 2. One question is open at a time, and the more followers there are, the longer each waits between two.
 * 3. If the open question fails, the reads that wait for the next one fail too, so that their clients turn to another
 *    node without further delay.
 *
 * Among a hundred busy nodes, a read waits up to 24 ms for its question. Leases for followers would spare the question, but
 * they trust clocks, and every write would have to wait for every holder of a lease.
 */
export class ReadIndexPacer {
  readonly #clock: Clock;
  readonly #send: () => Promise<unknown>;
  /** The question that is not asked yet. */
  #next: Promise<void> | undefined;
  #inFlight: Promise<unknown> | undefined;
  #sentMs = -Infinity;

  constructor(clock: Clock, send: () => Promise<unknown>) {
    this.#clock = clock;
    this.#send = send;
  }

  /** Resolves when the next question is answered. */
  join(followerCount: number): Promise<void> {
    return (this.#next ??= this.#sendNext(Math.floor(followerCount / REQUESTS_PER_MS)));
  }

  async #sendNext(pauseMs: number): Promise<void> {
    try {
      await this.#inFlight;
      const waitMs = this.#sentMs + pauseMs - this.#clock.monotonicMs();
      if (waitMs > 0) await sleep(this.#clock, waitMs);
    } finally {
      this.#next = undefined;
    }
    assert(this.#inFlight === undefined, "one ReadIndex request is in flight at a time");
    this.#sentMs = this.#clock.monotonicMs();
    this.#inFlight = this.#send().finally(() => (this.#inFlight = undefined));
    await this.#inFlight;
  }
}
