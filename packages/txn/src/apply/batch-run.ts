import { INFO_TOMBSTONE, type RowValue, isLongValue } from "@kvs/btree/internal";
import { type Shortcut, assert, isKvsError } from "@kvs/env/internal";
import { PageMiss, type Pager } from "@kvs/pager/internal";
import { BatchReader, MUTATION_DELETE } from "../base/batch-format.ts";
import { type Forest } from "../trees/forest.ts";
import { NO_START } from "../log/engine-record.ts";
import { type MiniTransaction } from "../log/mini-transaction.ts";
import { type MutationGuard } from "../log/mutation-guard.ts";
import { type Publisher } from "../log/publisher.ts";
import { type Timestamp } from "../base/timestamp.ts";

/** Batches of one run: as many rows as share a record. */
const RUN_BATCHES_MAX = 32;
/** A longer batch has a value with pages of its own. */
const RUN_BATCH_BYTES_MAX = 4096;

/** A batch from a replicated log, with the timestamp that gives its position in that log. */
export interface StampedBatch {
  readonly batch: Uint8Array;
  readonly timestamp: Timestamp;
}

export interface BatchRunDependencies {
  readonly pager: Pager;
  readonly forest: Forest;
  readonly mini: MiniTransaction;
  readonly guard: MutationGuard;
  readonly publisher: Publisher;
  readonly shortcut: Shortcut;
  /** No reader, now or later, reads below it. */
  readonly horizon: () => Timestamp;
}

/**
 * Applies batches of one short row each as if they were one, in a replicated store. They share the checks for space and
 * the records of the log, and each row has the timestamp of its own batch as its version.
 *
 * 1. A record holds whole batches, and commits them under the timestamp of the last. So nothing is ever taken back, and
 *    a crash leaves a prefix of the batches.
 * 2. A run is synchronous. It ends before a batch that would have to wait, or that fails: `BatchApplication` takes that.
 * 3. A run ends with the first row that needs a split. It therefore takes no more pages than one batch may.
 */
export class BatchRun {
  readonly #deps: BatchRunDependencies;
  readonly #reader = new BatchReader();
  readonly #value: { -readonly [Field in keyof RowValue]: RowValue[Field] } = {
    flags: 0,
    bytes: NO_BYTES,
    from: 0,
    to: 0,
  };
  #batches: readonly StampedBatch[] = [];
  /** Batches [#next, #end) are still to be applied. */
  #next = 0;
  #end = 0;

  constructor(deps: BatchRunDependencies) {
    this.#deps = deps;
  }

  /**
   * Applies the batches [from, to), or the first of them. Readers see them; the caller tells the publisher where they end.
   *
   * @param to As `endOfRun` gives it.
   * @returns The first that is not applied.
   * @throws {KvsError} `TXN_POISONED`.
   */
  apply(batches: readonly StampedBatch[], from: number, to: number): number {
    const { pager, mini, guard, shortcut } = this.#deps;
    if (!shortcut.isOn) return from;
    shortcut.noteTaken();
    this.#batches = batches;
    this.#next = from;
    this.#end = to;
    mini.beginRun();
    try {
      pager.attemptNow(this.#attempt);
    } catch (error) {
      if (!(error instanceof PageMiss) && !isKvsError(error)) throw error;
      if (guard.isPoisoned) throw guard.error("unknown");
      mini.startAttempt(); // gives back what a split had picked
    } finally {
      mini.endBatch();
      this.#reader.release();
      this.#value.bytes = NO_BYTES;
      this.#batches = [];
    }
    return this.#next;
  }

  readonly #attempt = (): void => {
    const { mini, guard } = this.#deps;
    guard.run(() => {
      try {
        while (this.#next < this.#end) this.#applyNext();
      } finally {
        mini.closeRows();
      }
      assert(mini.lastBatchStart === NO_START, "a run leaves no record to undo");
    });
  };

  #applyNext(): void {
    const { forest, mini, publisher, horizon } = this.#deps;
    const { batch, timestamp } = this.#batches[this.#next]!;
    const row = this.#reader.reset(batch);
    row.next();
    assert(row.remaining === 0, "each batch of a run has one row");
    if (isLongValue(row.keyTo - row.keyFrom, row.valueTo - row.valueFrom)) {
      this.#end = this.#next;
      return;
    }
    assert(timestamp > publisher.publishedTs, "timestamps of a replicated log only grow");
    const value = this.#value;
    value.flags = row.type === MUTATION_DELETE ? INFO_TOMBSTONE : 0;
    value.bytes = batch;
    value.from = row.valueFrom;
    value.to = row.valueTo;
    const { writer } = forest.tree(row.tree);
    writer.beginAt(batch, row.keyFrom, row.keyTo, timestamp);
    mini.owner.timestamp = timestamp;
    for (;;) {
      mini.startAttempt();
      if (writer.insert(value, horizon())) break;
      this.#end = this.#next + 1; // rule 3
    }
    // At once, or the versions of a key that comes again and again would all be kept, and split its leaf.
    publisher.makeVisible(timestamp, batch);
    this.#next++;
  }
}

/** Where the batches from `from` on end that may form a run. */
export function endOfRun(batches: readonly StampedBatch[], from: number): number {
  const limit = Math.min(batches.length, from + RUN_BATCHES_MAX);
  let to = from;
  while (to < limit && isOneShortRow(batches[to]!.batch)) to++;
  return to;
}

function isOneShortRow(batch: Uint8Array): boolean {
  return batch[0] === 1 && batch.length <= RUN_BATCH_BYTES_MAX;
}

const NO_BYTES: Uint8Array = new Uint8Array(0);
