import { type Clock, within } from "@kvs/env/internal";
import { type Batch, type Batches } from "@kvs/protocol";

/** So long a step waits for the end of the work: well below the timeout of a request. */
const STEP_WAIT_MS = 1000;

/**
 * The answer to a request that may take longer than any request may, such as `compact`: empty steps while it works, then its
 * result. The first step begins the work, and closing the answer does not end it.
 */
export class LongWorkSteps<T extends object> implements Batches<T> {
  readonly #clock: Clock;
  readonly #work: () => Promise<T>;
  #result: Promise<T> | undefined;

  constructor(clock: Clock, work: () => Promise<T>) {
    this.#clock = clock;
    this.#work = work;
  }

  async next(): Promise<Batch<T>> {
    this.#result ??= this.#work();
    const result = await within(this.#clock, STEP_WAIT_MS, this.#result);
    return result === undefined ? { items: [], isEnd: false } : { items: [result], isEnd: true };
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}
