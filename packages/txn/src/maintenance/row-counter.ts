import {
  Cursor,
  NEWEST_VERSION,
  Probe,
  TREE_KEY_BYTES_MAX,
  valueBytesAt,
} from "@kvs/btree/internal";
import {
  Backoff,
  type Environment,
  type Timer,
  TurnBudget,
  isKvsError,
  scheduleUpkeep,
} from "@kvs/env/internal";
import { type Pager } from "@kvs/pager";
import { MAIN_TREE } from "../base/batch-format.ts";
import { type Timestamp } from "../base/timestamp.ts";
import { closedError } from "../base/txn-error.ts";
import { type RowCount, type RowCountTable } from "../log/engine-record.ts";
import { NO_ROWS, type RowCounts, prefixOf } from "../log/row-counts.ts";
import { type Checkpointer } from "../recovery/checkpoint.ts";
import { type Forest, MAIN_TREE_NAME } from "../trees/forest.ts";
import { type Snapshot } from "../trees/snapshots.ts";
import { type StoreFinding } from "./check.ts";

/** The rows that a walk passes before it looks at the turn's budget: about 0.2 ms. */
const STEP_ROWS = 1024;
/** The pause after a walk has failed, for example at a damaged page. */
const RETRY = { firstMs: 60_000, maxMs: 24 * 3_600_000 };

export interface RowCounterDependencies {
  readonly environment: Environment;
  readonly pager: Pager;
  readonly forest: Forest;
  readonly counts: RowCounts;
  readonly checkpointer: Checkpointer;
  /** Opens a snapshot at the published timestamp. */
  readonly snapshot: () => Snapshot;
}

/**
 * Counts the rows of the main tree by walking its leaves: once in the background if the store's
 * `RowCounts` are unknown, and in a check. It reads no pages of long values.
 */
export class RowCounter {
  readonly #deps: RowCounterDependencies;
  readonly #backoff = new Backoff(RETRY);
  #timer: Timer | undefined;
  #running: Promise<void> | undefined;
  #isStopped = false;

  constructor(deps: RowCounterDependencies) {
    this.#deps = deps;
  }

  /** Begins to count in the background, if the counts are wanted and unknown. */
  start(): void {
    const { counts } = this.#deps;
    if (counts.isOn && !counts.isKnown) this.#running = this.#count();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.cancel();
    await this.#running;
  }

  /**
   * Compares the counts with the tree. No batch may be applied meanwhile.
   *
   * @param appliedTs The timestamp of the newest applied batch.
   */
  async check(appliedTs: Timestamp): Promise<StoreFinding[]> {
    const { counts, forest } = this.#deps;
    if (!counts.isKnown) return [];
    const actual = await this.#walk(appliedTs, () => undefined);
    const page = forest.tree(MAIN_TREE).state.rootId;
    return [...new Set([...actual.keys(), ...counts.prefixes()])].flatMap((prefix) => {
      const kept = describeCount(counts.at(prefix, appliedTs)!);
      const found = describeCount(actual.get(prefix) ?? NO_ROWS);
      if (kept === found) return [];
      const message = `the key prefix ${prefix} has ${found}, but its stored count says ${kept}`;
      return [{ type: "miscounted", tree: MAIN_TREE_NAME, page, message }];
    });
  }

  async #count(): Promise<void> {
    const { environment, counts, checkpointer } = this.#deps;
    const snapshot = this.#deps.snapshot();
    try {
      const actual = await this.#walk(snapshot.timestamp, () => {
        if (this.#isStopped) throw closedError();
      });
      counts.complete(snapshot.timestamp, actual);
      snapshot.close();
      environment.hooks.probe("txn.rows-counted");
      await checkpointer.run(); // an idle store would take none, and count again after a crash
    } catch (error) {
      if (!isKvsError(error)) throw error;
      if (this.#isStopped || counts.isKnown) return; // a later checkpoint stores the counts
      const message = "could not count the stored rows; counts read the data until a retry works";
      environment.trace.event("warn", "txn.store", message, { code: error.code });
      this.#timer = scheduleUpkeep(environment.clock, this.#backoff.next(), () => this.start());
    } finally {
      snapshot.close();
    }
  }

  /** Counts the rows that a reader at `timestamp` sees. Their versions must stay meanwhile. */
  async #walk(timestamp: Timestamp, beforeStep: () => void): Promise<RowCountTable> {
    const { environment, pager, forest } = this.#deps;
    const budget = TurnBudget.of(environment.clock);
    const cursor = new Cursor(forest.tree(MAIN_TREE).state, pager);
    cursor.place(new Probe().set(new Uint8Array(0), 0, NEWEST_VERSION));
    const walk = new CountingWalk(cursor, timestamp);
    // The store forgets a drop once its rows are freed, which may happen during the walk.
    const dropped = forest.dropped.droppedBy(timestamp);
    do {
      await budget.wait();
      beforeStep();
    } while (await pager.attempt(() => walk.step()));
    for (const space of dropped) walk.counts.delete(space);
    return walk.counts;
  }
}

function describeCount({ rows, keyBytes, valueBytes }: RowCount): string {
  return `${rows} rows with ${keyBytes} bytes of keys and ${valueBytes} bytes of values`;
}

class CountingWalk {
  readonly counts: RowCountTable = new Map();
  readonly #cursor: Cursor;
  readonly #timestamp: Timestamp;
  /** The latest key whose visible version was found. Its older versions follow. */
  readonly #decidedKey = new Uint8Array(TREE_KEY_BYTES_MAX);
  #decidedKeyBytes = -1;
  #stepRows = 0;

  constructor(cursor: Cursor, timestamp: Timestamp) {
    this.#cursor = cursor;
    this.#timestamp = timestamp;
  }

  /** Returns whether rows remain. @throws {PageMiss} The next call continues the step. */
  step(): boolean {
    const cursor = this.#cursor;
    for (; this.#stepRows < STEP_ROWS; this.#stepRows++) {
      if (!cursor.next()) return false;
      if (cursor.version <= this.#timestamp && this.#decide()) this.#add();
    }
    this.#stepRows = 0;
    return true;
  }

  /** Notes the cursor's key, and returns whether it differs from the one before. */
  #decide(): boolean {
    const { key, keyBytes } = this.#cursor;
    const decided = this.#decidedKey;
    let isNew = keyBytes !== this.#decidedKeyBytes;
    for (let at = 0; at < keyBytes; at++) {
      isNew ||= decided[at] !== key[at];
      decided[at] = key[at]!;
    }
    this.#decidedKeyBytes = keyBytes;
    return isNew;
  }

  #add(): void {
    const { key, keyBytes, view, slot } = this.#cursor;
    const valueBytes = valueBytesAt(view, slot);
    if (valueBytes < 0) return;
    const prefix = prefixOf(key, 0, keyBytes);
    let count = this.counts.get(prefix);
    if (count === undefined) this.counts.set(prefix, (count = { ...NO_ROWS }));
    count.rows++;
    count.keyBytes += keyBytes;
    count.valueBytes += valueBytes;
  }
}
