import { type Clock } from "@kvs/env";
import { type Timestamp } from "@kvs/txn";
import { type PeerState } from "../calls/site-messages.ts";
import { describeCopy } from "./catch-up.ts";
import { isMajority } from "./promotion.ts";

/**
 * A node that stops answering still counts as catching up for this long, because its copy may be saturating its link.
 */
const SILENT_MS = 10_000;

interface Laggard {
  readonly forkTs: Timestamp;
  readonly copy: PeerState["copy"];
  readonly seenMs: number;
}

/**
 * Tracks the nodes of a standby that are catching up to the fork of a promotion, by what they last reported to this
 * node.
 */
export class Laggards {
  readonly #clock: Clock;
  readonly #count: number;
  readonly #byName = new Map<string, Laggard>();

  /** @param count All nodes of the standby, also those that are down. */
  constructor(clock: Clock, count: number) {
    this.#clock = clock;
    this.#count = count;
  }

  /**
   * Whether the promotion has to wait. It need not once a majority is at the fork, because the other nodes can get a
   * snapshot from the new cluster.
   */
  get areAwaited(): boolean {
    return this.#byName.size > 0;
  }

  /** For a node's status; `undefined` if the promotion waits for none. */
  describe(): string | undefined {
    const names = [...this.#byName]
      .map(([name, { copy }]) => (copy === undefined ? name : `${name} (${describeCopy(copy)})`))
      .toSorted()
      .join(", ");
    return this.areAwaited ? `the promotion is waiting for ${names} to catch up` : undefined;
  }

  /** @param up The nodes that have just told their state. */
  note(up: readonly PeerState[]): void {
    const nowMs = this.#clock.monotonicMs();
    for (const { name, catchUpTs, copy } of up) {
      if (catchUpTs === undefined) this.#byName.delete(name);
      else this.#byName.set(name, { forkTs: catchUpTs, copy, seenMs: nowMs });
    }
    for (const [name, { forkTs, seenMs }] of this.#byName) {
      const arrived = up.filter(
        ({ position, catchUpTs }) => position?.timestamp === forkTs && catchUpTs === undefined,
      );
      if (nowMs - seenMs > SILENT_MS || isMajority(arrived.length, this.#count))
        this.#byName.delete(name);
    }
  }
}
