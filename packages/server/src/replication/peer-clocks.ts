/**
 * Compares the wall clocks of a cluster's members, by fields that it adds to Raft's heartbeats.
 *
 *   leader ── heartbeat: the leader's monotonic time, the follower's error ──▶ follower
 *          ◀─ response:  the same monotonic time, the follower's wall clock ──
 *
 * 1. The leader relates each reading to its own monotonic clock, so it notices a jump of its own
 *    wall clock at once.
 * 2. The cluster's time is the median of the readings and the leader's clock. Of two medians it is
 *    the earlier one, because deleting too late does no harm.
 * 3. A node of release 0.3.0 ignores the fields, and has no vote.
 */
import { type Clock } from "@kvs/env";
import { type Message, type NodeId, type RaftTransport } from "@kvs/raft/internal";
import { CLOCK_TOLERANCE_MS } from "@kvs/txn/internal";

/** A reading is renewed after this time. */
const RENEW_MS = 1000;
/** A reading, or a leader's verdict, counts for this long. */
const VALID_MS = 30_000;

interface Reading {
  readonly monotonicMs: number;
  /** A wall clock minus this node's monotonic clock. */
  readonly offsetMs: number;
}

export class PeerClocks {
  readonly #clock: Clock;
  readonly #readings = new Map<NodeId, Reading>();
  /** The requests whose responses this node has yet to send. */
  readonly #asked = new Map<NodeId, number>();
  /** The error of this node's clock, as its leader last measured it. */
  #verdict = { monotonicMs: -Infinity, errorMs: 0 };

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns how far this node's wall clock is ahead of the cluster's time, or 0 if they agree. */
  errorMs(): number {
    const monotonicMs = this.#clock.monotonicMs();
    if (monotonicMs - this.#verdict.monotonicMs < VALID_MS) return this.#verdict.errorMs;
    return this.#errorOf(this.#clock.wallMs() - monotonicMs);
  }

  /** Returns the same transport, with the clocks in its heartbeats. */
  attach(transport: RaftTransport): RaftTransport {
    return {
      start: (handlers) =>
        transport.start({
          ...handlers,
          received: (messages) => {
            for (const message of messages) this.#receive(message);
            handlers.received(messages);
          },
        }),
      send: (to, messages) =>
        transport.send(
          to,
          messages.map((message) => this.#stamp(message)),
        ),
      problemWith: (peer) => transport.problemWith?.(peer),
      close: () => transport.close(),
    };
  }

  #stamp(message: Message): Message {
    if (message.type === "heartbeat-request") {
      const askedMs = Math.floor(this.#clock.monotonicMs());
      const reading = this.#readings.get(message.to);
      if (reading !== undefined && askedMs - reading.monotonicMs < RENEW_MS) return message;
      const isValid = reading !== undefined && askedMs - reading.monotonicMs < VALID_MS;
      const errorMs = isValid ? this.#errorOf(reading.offsetMs) : 0;
      return { ...message, clock: { askedMs, errorMs } };
    }
    if (message.type !== "heartbeat-response") return message;
    const askedMs = this.#asked.get(message.to);
    if (askedMs === undefined) return message;
    this.#asked.delete(message.to);
    return { ...message, clock: { askedMs, wallMs: Math.max(0, this.#clock.wallMs()) } };
  }

  #receive(message: Message): void {
    if (message.type === "heartbeat-request" && message.clock !== undefined) {
      this.#asked.set(message.from, message.clock.askedMs);
      this.#verdict = { monotonicMs: this.#clock.monotonicMs(), errorMs: message.clock.errorMs };
    } else if (message.type === "heartbeat-response" && message.clock !== undefined) {
      const { askedMs, wallMs } = message.clock;
      const monotonicMs = this.#clock.monotonicMs();
      // A reading can be wrong by half the time that its response took.
      if (monotonicMs < askedMs || monotonicMs - askedMs > CLOCK_TOLERANCE_MS) return;
      const offsetMs = wallMs - (askedMs + monotonicMs) / 2;
      this.#readings.set(message.from, { monotonicMs, offsetMs });
      this.#verdict = { monotonicMs: -Infinity, errorMs: 0 }; // this node leads now
    }
  }

  /** Applies rule 2 to the clock with this offset. */
  #errorOf(offsetMs: number): number {
    const monotonicMs = this.#clock.monotonicMs();
    const offsets = [this.#clock.wallMs() - monotonicMs];
    for (const [peer, reading] of this.#readings) {
      if (monotonicMs - reading.monotonicMs < VALID_MS) offsets.push(reading.offsetMs);
      else this.#readings.delete(peer);
    }
    const medianMs = offsets.toSorted((one, other) => one - other)[(offsets.length - 1) >> 1]!;
    const errorMs = Math.round(offsetMs - medianMs);
    return Math.abs(errorMs) > CLOCK_TOLERANCE_MS ? errorMs : 0;
  }
}
