/** Holds a snapshot, or what depends on one, for as long as a read takes. */
import { type CancelSignal, CancelSource } from "@kvs/env";
import {
  type Batch,
  type Batches,
  type DataRequest,
  OpenBatches,
  REQUEST_FORMATS,
} from "@kvs/protocol/internal";

export interface Held {
  leave(): void;
}

/** @param closed Of a cursor: is set when the cursor is closed, which should stop the work of entering. */
type Enter<Moment> = (closed?: CancelSignal) => Promise<Moment>;

/** The answer of `run`, in the form that the request has. */
export function whileHeld<Moment extends Held>(
  { type }: DataRequest,
  enter: Enter<Moment>,
  run: (moment: Moment) => unknown,
): Promise<unknown> | Batches<unknown> {
  if (REQUEST_FORMATS[type].answer.type === "batches") return new HeldBatches(enter, run);
  return enter().then(async (moment) => {
    try {
      return await run(moment);
    } finally {
      moment.leave();
    }
  });
}

/** A cursor that holds its moment from its first step to its end. */
export class HeldBatches<Moment extends Held> implements Batches<unknown> {
  readonly #enter: Enter<Moment>;
  readonly #run: (moment: Moment) => unknown;
  #moment: Moment | undefined;
  #batches: Batches<unknown> | undefined;
  readonly #closing = new CancelSource();

  constructor(enter: Enter<Moment>, run: (moment: Moment) => unknown) {
    this.#enter = enter;
    this.#run = run;
  }

  async next(itemsMax: number, bytesMax: number): Promise<Batch<unknown>> {
    let batch: Batch<unknown> = { items: [], isEnd: true };
    try {
      const closed = this.#closing.signal;
      if (this.#batches === undefined && !closed.aborted) this.#moment = await this.#enter(closed);
      if (closed.aborted) return batch;
      this.#batches ??= new OpenBatches(this.#run(this.#moment!) as Batches<unknown>);
      batch = await this.#batches.next(itemsMax, bytesMax);
      return batch;
    } finally {
      if (batch.isEnd) await this.close();
    }
  }

  async close(): Promise<void> {
    const moment = this.#moment;
    this.#closing.cancel();
    this.#moment = undefined;
    try {
      await this.#batches?.close();
    } finally {
      moment?.leave();
    }
  }
}
