import { type Clock, assert, sleep } from "@kvs/env/internal";

/** About how many ReadIndex requests the leader gets per millisecond, from all followers. */
const REQUESTS_PER_MS = 4;

/**
 * Paces a follower's ReadIndex requests to its leader. If each node sent one in every turn, the
 * leader's work would grow with the reads of all nodes. So reads share requests:
 *
 * 1. A read relies only on a request that was sent after the read arrived, which keeps it
 *    linearizable.
 * 2. One request is in flight at a time. The more followers there are, the longer each one pauses.
 * 3. If the request in flight fails, the reads that wait for the next one fail too, so that their
 *    clients turn to another node without further delay.
 *
 * Among a hundred busy nodes, a read waits up to 24 ms for its request. Leases for followers would
 * need no request, but they trust clocks, and every write would wait for every holder of a lease.
 */
export class ReadIndexPacer {
  readonly #clock: Clock;
  readonly #send: () => Promise<unknown>;
  /** The request that has not been sent yet, which new reads join. */
  #next: Promise<void> | undefined;
  #inFlight: Promise<unknown> | undefined;
  #sentMs = -Infinity;

  constructor(clock: Clock, send: () => Promise<unknown>) {
    this.#clock = clock;
    this.#send = send;
  }

  /** Resolves when the next request, which is sent after this call, has succeeded. */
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
