import {
  BulkLoad,
  Cursor,
  type MapEntry,
  NEWEST_VERSION,
  OverflowWriter,
  Probe,
  type ValuePacking,
  loadRows,
} from "@kvs/btree/internal";
import { type Environment, TurnBudget, assert } from "@kvs/env/internal";
import { type FileExtension, PageMiss } from "@kvs/pager/internal";
import { abandonBatch } from "../recovery/undo.ts";
import { attemptMini } from "../log/mini-transaction.ts";
import { prefixOf } from "../log/row-counts.ts";
import { MAIN_TREE, checkSizes } from "../base/batch-format.ts";
import { type Checkpointer } from "../recovery/checkpoint.ts";
import { LoadWriter } from "./load-writer.ts";
import { type SpaceReservation } from "../log/space-reservation.ts";
import { type TreeHandle, rootLevelOf } from "../trees/forest.ts";
import { type Published } from "../log/publisher.ts";
import { type Timestamp } from "../base/timestamp.ts";
import { type TreeMakerDependencies } from "./tree-maker.ts";
import { txnError, withoutEffect } from "../base/txn-error.ts";

/** What one extent of full pages asks of the log: 32 pages of 4 KB. */
const EXTENT_BYTES: number = 64 << 10;
/** Free pages below which the file grows while rows come in: each growth waits for the disk. */
const AHEAD_PAGES_MIN = 256;
/** It grows by this share of its length, */
const AHEAD_DIVISOR = 2;
/** or by 8 MiB, for other writes to the disk wait behind its zeros. */
const AHEAD_PAGES_MAX = 2048;

export interface TreeLoaderDependencies extends TreeMakerDependencies {
  readonly hooks: Environment["hooks"];
  readonly space: SpaceReservation;
  readonly checkpointer: Checkpointer;
  /** Whether the log has to hold every page: an archive of the log must be able to rebuild the store. */
  readonly logsAll: boolean;
  readonly packing: ValuePacking | undefined;
}

/** The result of `Store.load`. */
export interface LoadResult {
  /** The timestamp of the load, which is the version of all its rows. */
  readonly version: Timestamp;
  readonly count: number;
}

/**
 * Loads rows into an empty tree, from the leaves up. It is one batch: records that fill new pages, and
 * a last one that makes the top page the root and commits. A crash before gives the pages back.
 *
 * Free pages of the file are filled through the log, for redo may know what they held. Where the file would have to
 * grow, the rest of the load extends it (`FileExtension` of `@kvs/pager`): those pages are made durable, and then
 * records without images say that they are in use.
 */
export class TreeLoader {
  readonly #deps: TreeLoaderDependencies;
  readonly #budget: TurnBudget;
  /** Steps of the load under way that were logged. */
  #steps = 0;
  #isGrowing = false;

  constructor(deps: TreeLoaderDependencies) {
    this.#deps = deps;
    this.#budget = TurnBudget.of(deps.clock);
  }

  async load(
    tree: TreeHandle,
    entries: Iterable<MapEntry> | AsyncIterable<MapEntry>,
  ): Promise<LoadResult> {
    const { count, published } = await this.#deps.queue.exclusive(() => this.#load(tree, entries));
    return { count, version: await published };
  }

  async #load(
    tree: TreeHandle,
    entries: Iterable<MapEntry> | AsyncIterable<MapEntry>,
  ): Promise<{ readonly count: number; readonly published: Published }> {
    const { mini, time, packing } = this.#deps;
    const writer = new LoadWriter(mini);
    let published: Published | undefined;
    this.#steps = 0;
    try {
      await this.#makeEmpty(tree);
      const timestamp = time.next();
      mini.beginBatch(timestamp);
      const isCounted = mini.counts.isOn && tree.state.treeId === MAIN_TREE;
      const count = await loadRows(entries, {
        bulk: new BulkLoad(tree.state, writer, timestamp),
        overflow: new OverflowWriter(writer, packing),
        run: (step) => this.#fill(writer, step),
        checkEntry: ({ key, value }) => {
          checkSizes(key.length, value.length);
          if (!isCounted) return;
          mini.counts.note(timestamp, prefixOf(key, 0, key.length), key.length, -1, value.length);
        },
        runRoot: async (step) => {
          await this.#adoptExtension(writer);
          await this.#run(() => {
            mini.owner.isWhole = true; // this record commits
            step();
            published = this.#publish(timestamp);
          });
        },
      });
      assert(published !== undefined, "the last step of a load commits it");
      return { count, published };
    } catch (error) {
      await writer.extension?.close();
      await abandonBatch(this.#deps);
      throw withoutEffect(error);
    }
  }

  /** In the turn of the commit: nothing can fail, nor become durable, in between. */
  #publish(timestamp: Timestamp): Published {
    const { mini, wal, logSync, publisher } = this.#deps;
    mini.endBatch();
    logSync.request();
    return publisher.add(timestamp, wal.endLsn);
  }

  /** Runs a step that makes pages. The first one that misses a longer file begins the extension. */
  async #fill<Result>(writer: LoadWriter, step: () => Result): Promise<Result> {
    if (this.#deps.logsAll) {
      this.#growAhead();
      return this.#run(step);
    }
    if (writer.extension === undefined) {
      const done = await this.#run(() => withinFile(step));
      if (done !== undefined) return done.result;
      writer.extension = await this.#extend();
    }
    await writer.extension.room();
    return this.#attempt(step);
  }

  /** Until a checkpoint of this life is in force, redo may come to pages behind the file's end. */
  #extend(): Promise<FileExtension> {
    const { checkpointer, pager } = this.#deps;
    return checkpointer.runBetween(
      () => false,
      () => pager.extend(),
    );
  }

  /** Makes the pages of the extension durable, then logs that they are in use. */
  async #adoptExtension(writer: LoadWriter): Promise<void> {
    const { mini, hooks } = this.#deps;
    const { extension } = writer;
    if (extension === undefined) return;
    for (const extent of await extension.sync()) {
      await this.#run(() => {
        extension.admit(extent);
        mini.adopt(extent);
        mini.begin("pages");
        mini.end();
      });
    }
    hooks.probe("txn.load-extended");
    writer.extension = undefined;
    await extension.close();
  }

  /** Runs a step that is logged. */
  #run<Result>(step: () => Result): Promise<Result> {
    this.#steps++;
    return this.#attempt(step);
  }

  async #attempt<Result>(step: () => Result): Promise<Result> {
    const rows = this.#steps; // to take it back takes log for each of them
    await this.#deps.space.reserveSlice({ batchBytes: EXTENT_BYTES, rows, isUrgent: false });
    await this.#budget.wait();
    return attemptMini(this.#deps, step);
  }

  /** Has the page file made longer before pages are missing. */
  #growAhead(): void {
    const { pager } = this.#deps;
    const isDue = this.#steps > 0 && pager.space.freePages < AHEAD_PAGES_MIN;
    if (this.#isGrowing || !isDue) return;
    this.#isGrowing = true;
    const share = Math.floor(pager.pageCount / AHEAD_DIVISOR);
    const grown = pager.grow(Math.min(AHEAD_PAGES_MAX, Math.max(AHEAD_PAGES_MIN, share)));
    grown
      .catch(() => undefined) // whoever needs the pages is told
      .finally(() => {
        this.#isGrowing = false;
      });
  }

  /** Sees that there are no rows, and that the root is the only page: undo leaves empty leaves. */
  async #makeEmpty({ state, writer }: TreeHandle): Promise<void> {
    const { pager } = this.#deps;
    const start = new Probe().set(new Uint8Array(0), 0, NEWEST_VERSION);
    const cursor = new Cursor(state, pager);
    cursor.place(start);
    if (await pager.attempt(() => cursor.next())) throw notEmpty();
    while ((await rootLevelOf(state, pager)) > 0) {
      const before = state.structureVersion;
      writer.begin(start);
      while (!(await this.#run(() => writer.vacuum(0))));
      if (state.structureVersion === before) throw notEmpty();
    }
  }
}

/** Runs a step; `undefined` if the file would have to grow for it. Nothing has changed then. */
function withinFile<Result>(step: () => Result): { readonly result: Result } | undefined {
  try {
    return { result: step() };
  } catch (error) {
    if (error instanceof PageMiss && error.pages > 0) return undefined;
    throw error;
  }
}

function notEmpty(): Error {
  const message =
    "a bulk load requires an empty tree, but this tree has rows, or had rows until recently; " +
    "write in batches, or load into another tree";
  return txnError("TXN_TREE_NOT_EMPTY", message);
}
