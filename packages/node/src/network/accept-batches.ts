import { type TurnBudget } from "@kvs/env";
import { setImmediate } from "../real-timers.ts";

/** Their first requests then take one turn of some milliseconds. */
const BATCH_SOCKETS_MAX = 16;

/**
 * Takes the sockets of a network's ports from the system in batches.
 *
 * libuv accepts one socket in each turn of the event loop, from 1.45 on. With turns of 10 ms, a socket behind 2,000 others would
 * wait for 20 seconds, and its client would give up and queue again. So the turns are kept empty while sockets arrive: the new
 * sockets stay unread, and long work pauses.
 *
 * 1. A batch ends with the first turn that brings no socket, or when it is full.
 * 2. Long work goes on in the first turn of each batch, so that a flood of sockets does not stop it. All ports share the
 *    batches for that: with batches of their own, each would pause the first turn of the other.
 */
export class AcceptBatches {
  readonly #turns: TurnBudget | undefined;
  #batch: (() => void)[] = [];

  /** @param turns Of the long work in this thread, if there is any. */
  constructor(turns: TurnBudget | undefined) {
    this.#turns = turns;
  }

  /** Calls `serve` when the batch ends, in the order of arrival. */
  add(serve: () => void): void {
    if (this.#batch.push(serve) > 1) return;
    setImmediate(() => this.#gather(0, this.#turns?.pause()));
  }

  /** Runs at the end of each turn of a batch. */
  #gather(countBefore: number, resume: (() => void) | undefined): void {
    const batch = this.#batch;
    const count = batch.length;
    if (count > countBefore && count < BATCH_SOCKETS_MAX) {
      setImmediate(() => this.#gather(count, resume));
      return;
    }
    this.#batch = [];
    resume?.();
    for (const serve of batch) serve();
  }
}
