import { INFO_TOMBSTONE, type RowValue, isLongValue } from "@kvs/btree/internal";
import { type Shortcut, assert, isKvsError } from "@kvs/env/internal";
import { PageMiss, type Pager } from "@kvs/pager/internal";
import { BatchReader, CATALOG_TREE, MUTATION_DELETE } from "../base/batch-format.ts";
import { type Forest } from "../trees/forest.ts";
import { NO_START } from "../log/engine-record.ts";
import { type MiniTransaction } from "../log/mini-transaction.ts";
import { type MutationGuard } from "../log/mutation-guard.ts";
import { type Publisher } from "../log/publisher.ts";
import { type Timestamp } from "../base/timestamp.ts";

/** The most batches in one run, which equals the most rows in one log record. */
const RUN_BATCHES_MAX = 32;
/** A longer batch has a value that needs its own pages. */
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
  /** Returns the oldest timestamp at which anyone may still read. */
  readonly horizon: () => Timestamp;
}

/**
 * Applies a *run*: consecutive batches of one short row each, in a replicated store. They share the
 * checks for space and the log records, but each row gets its own batch's timestamp.
 *
 * 1. A record holds whole batches, and commits them under the timestamp of the last one. So nothing
 *    is ever undone, and a crash leaves a prefix of the batches.
 * 2. A run is synchronous. It ends before a batch that must wait or that fails. The caller passes
 *    that batch to `BatchQueue.submit`.
 * 3. A run ends with the first row that needs a split, so it needs no more pages than one batch.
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
   * Applies the batches [from, to), or a prefix of them, and makes them visible to readers. The
   * caller must then call `Publisher.add` for the last one.
   *
   * @param to The result of `endOfRun`.
   * @returns The index of the first batch that was not applied.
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
      mini.startAttempt(); // releases the pages that a split had picked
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
    const isLong = isLongValue(row.keyTo - row.keyFrom, row.valueTo - row.valueFrom);
    if (isLong || row.tree === CATALOG_TREE || forest.dropped.discards(row)) {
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
    // Publishing now lets old versions be pruned. Otherwise a hot key would split its leaf.
    publisher.makeVisible(timestamp, batch);
    this.#next++;
  }
}

/** Returns the index after the last batch that may be part of a run that starts at `from`. */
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
