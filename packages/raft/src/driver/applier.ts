/**
 * Gives committed entries to the state machine, in order (duty 5 of core/ready.ts), and yields
 * between slices. It also runs the work that must not overlap with that, one task at a time.
 */
import { assert, Mutex } from "@kvs/env/internal";

import { decodeConfiguration, shareIfSame } from "../core/configuration.ts";
import { countOf, type EntryBatch, lastIndexOf, payloadAt, sliceBatch } from "../core/entry.ts";
import { type LogIndex } from "../core/ids.ts";
import { type LogPoint } from "../core/log.ts";
import type { NodeHost } from "./node-host.ts";
import { type Results, type StateMachine } from "./state-machine.ts";

export type Applied = (slice: EntryBatch, results: Results) => void;

/** Entries given to the state machine at a time; the clock is looked at in between. */
const SLICE_ENTRIES = 256;

type ApplierHost = Pick<NodeHost, "budget">;

export class Applier {
  readonly #machine: StateMachine<Results>;
  readonly #host: ApplierHost;
  readonly #turn = new Mutex();
  #point: LogPoint;

  constructor(
    { machine, host }: { readonly machine: StateMachine<Results>; readonly host: ApplierHost },
    point: LogPoint,
  ) {
    this.#machine = machine;
    this.#host = host;
    this.#point = point;
  }

  /** Whether nothing is under way, and `index` is the last entry that was applied. */
  isIdleAt(index: LogIndex): boolean {
    return !this.#turn.isHeld && this.#point.index === index;
  }

  /**
   * Applies the batches of one Ready; `applied` is told of each slice.
   *
   * @param pause Is waited for first. Nothing overtakes the batches meanwhile.
   */
  apply(batches: readonly EntryBatch[], applied: Applied, pause?: Promise<void>): Promise<void> {
    return this.#turn.run(async () => {
      if (pause !== undefined) await pause;
      this.#machine.expectEntries?.(batches);
      for (const batch of batches) await this.#applyBatch(batch, applied);
      this.#machine.expectEntries?.([]);
    });
  }

  /** Runs something while nothing is applied, with the state as it is then. */
  exclusively<T>(body: (point: LogPoint) => Promise<T>): Promise<T> {
    return this.#turn.run(() => body(this.#point));
  }

  /** The state was replaced by a snapshot. Called inside `exclusively`. */
  replaced(point: LogPoint): void {
    assert(this.#turn.isHeld, "nothing is applied while the state is replaced");
    this.#point = point;
  }

  async #applyBatch(batch: EntryBatch, applied: Applied): Promise<void> {
    const end = batch.firstIndex + countOf(batch);
    const { budget } = this.#host;
    for (let from = batch.firstIndex; from < end; from += SLICE_ENTRIES) {
      const slice = sliceBatch(batch, from, Math.min(end, from + SLICE_ENTRIES));
      assert(slice.firstIndex === this.#point.index + 1, "entries are applied in order, each once");
      const point = this.#pointAfter(slice);
      const results = await this.#machine.apply(slice, point);
      this.#point = point;
      applied(slice, results);
      await budget.begin(this); // every write waits for what is applied, so it queues behind none
    }
  }

  #pointAfter(slice: EntryBatch): LogPoint {
    let { configuration } = this.#point;
    if (slice.kind === "configuration") {
      const decoded = decodeConfiguration(payloadAt(slice, slice.firstIndex));
      assert(decoded !== undefined, "a committed configuration was checked before");
      configuration = shareIfSame(configuration, decoded);
    }
    return { index: lastIndexOf(slice), term: slice.term, configuration };
  }
}
