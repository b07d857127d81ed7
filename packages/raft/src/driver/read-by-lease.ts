import { type Clock, type Environment } from "@kvs/env";

import type { RaftNode } from "./raft-node.ts";

/** More than this is no rounding of two clocks. */
const SLEEP_MIN_MS = 3;
/** A wall clock that was set back shows only part of a sleep. The rest counts as an hour, which ends a lease. */
const HIDDEN_SLEEP_MS = 3_600_000;

/**
 * Reads the state linearizably, without a network round trip while this node holds the leader's
 * lease (`RaftSettings.lease`, off by default). Without a lease, or if the lease ends during the
 * read, it falls back to `readIndex`.
 *
 * The lease is checked both before and after the read, because a pause in between could outlast the
 * lease and miss another leader's writes.
 *
 * @param read Reads this replica's state. It is called a second time if the lease ended.
 * @throws {KvsError} The errors of `RaftNode.readIndex`, and whatever `read` throws.
 */
export async function readByLease<T>(
  _environment: Pick<Environment, "clock" | "hooks">,
  node: RaftNode,
  read: () => T | Promise<T>,
): Promise<T> {
  const { leaseClock } = node.host;
  const lease = node.isStopped ? undefined : node.core.leaseRead(leaseClock.nowMs());
  if (lease !== undefined && lease.index <= node.appliedIndex) {
    const result = await read();
    const isHeld = !node.isStopped && node.core.confirmsLeaseRead(lease, leaseClock.nowMs());
    if (isHeld) return result;
  }
  await node.readIndex();
  return await read();
}

/**
 * The time by which a leader's lease runs out: it also passes while the machine sleeps.
 *
 *     monotonic   ──────────────┐ suspended ┌──────────▶   on Linux it stands still meanwhile
 *     wall        ──────────────┴───────────┴──────────▶   it is set right before the process goes on
 *
 * By the monotonic clock alone, a machine that slept would still hold the lease of before, and others have
 * had a leader since. So wherever the two clocks part, time is taken to have passed. A wall clock that
 * somebody sets looks the same, and ends a lease too soon, which costs one round of the network. Set back
 * it counts, too: it may have been set in the machine's sleep, and hide it.
 *
 * Source: clock_gettime(2), `CLOCK_MONOTONIC`.
 */
export class LeaseClock {
  readonly #clock: Clock;
  /** By how much the wall clock was ahead when it was looked at last. */
  #aheadMs: number;
  #sleptMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#aheadMs = clock.wallMs() - clock.monotonicMs();
  }

  nowMs(): number {
    const nowMs = this.#clock.monotonicMs();
    const aheadMs = this.#clock.wallMs() - nowMs;
    const partedMs = Math.abs(aheadMs - this.#aheadMs);
    this.#aheadMs = aheadMs;
    if (partedMs > SLEEP_MIN_MS) this.#sleptMs += partedMs + HIDDEN_SLEEP_MS;
    return nowMs + this.#sleptMs;
  }
}
