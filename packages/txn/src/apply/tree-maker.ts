import { utf8Length } from "@kvs/codec/internal";
import { type Clock, assert } from "@kvs/env/internal";
import { PageEditor, Probe } from "@kvs/btree";
import { NO_PAGE, type PageId, PageView, type Pager } from "@kvs/pager/internal";
import { type Wal } from "@kvs/wal";
import { type LiveUndo, abandonBatch } from "../recovery/undo.ts";
import { type MiniTransaction, attemptMini, repeatUntilDone } from "../log/mini-transaction.ts";
import { type BatchQueue } from "./batch-queue.ts";
import { type Checkpointer } from "../recovery/checkpoint.ts";
import { type Forest, MAIN_TREE_NAME, encodeTreeEntry } from "../trees/forest.ts";
import { CATALOG_TREE, MAIN_TREE } from "../base/batch-format.ts";
import { type LogSync } from "../log/log-sync.ts";
import { type MutationGuard } from "../log/mutation-guard.ts";
import { type Published, type Publisher } from "../log/publisher.ts";
import { type TimestampSource } from "../base/timestamp.ts";
import { withoutEffect } from "../base/txn-error.ts";

/** The longest name of a tree, in UTF-8. */
export const NAME_BYTES_MAX = 256;
/** What making a tree writes, counted as a batch: a row with its name. */
const TREE_BYTES_MAX = 2 * NAME_BYTES_MAX;

export interface TreeMakerDependencies {
  readonly clock: Clock;
  readonly forest: Forest;
  readonly pager: Pager;
  readonly mini: MiniTransaction;
  readonly guard: MutationGuard;
  readonly wal: Wal;
  readonly queue: BatchQueue;
  readonly time: TimestampSource;
  readonly publisher: Publisher;
  readonly logSync: LogSync;
  readonly liveUndo: LiveUndo;
}

/**
 * Makes trees. A new tree is a batch of two mini-transactions, its root page and its row in the
 * catalog, and a COMMIT; a crash in between takes both back.
 */
export class TreeMaker {
  readonly #deps: TreeMakerDependencies;
  readonly #opening = new Map<string, Promise<number>>();

  constructor(deps: TreeMakerDependencies) {
    this.#deps = deps;
  }

  /** The number of the tree with this name; makes it if there is none. Durable when answered. */
  open(name: string): Promise<number> {
    const bytes = utf8Length(name);
    assert(bytes >= 1 && bytes <= NAME_BYTES_MAX, "a tree's name has 1 to 256 bytes");
    const known = this.#deps.forest.names().get(name);
    if (known !== undefined && !this.#opening.has(name)) return Promise.resolve(known);
    const under = this.#opening.get(name);
    if (under !== undefined) return under;
    const opening = this.#make(name).finally(() => this.#opening.delete(name));
    this.#opening.set(name, opening);
    return opening;
  }

  /** Makes the catalog and the main tree of a new store; then its header may name the catalog. */
  async makeFirst(checkpointer: Checkpointer): Promise<void> {
    const { forest, queue } = this.#deps;
    const isPublished = await queue.exclusive(async () => {
      const catalogRoot = await this.#makeRoot(CATALOG_TREE, false);
      forest.add(CATALOG_TREE, catalogRoot);
      checkpointer.setCatalogRoot(catalogRoot);
      return this.#makeTree(MAIN_TREE_NAME, MAIN_TREE);
    });
    await isPublished.done;
  }

  async #make(name: string): Promise<number> {
    const { forest, queue } = this.#deps;
    const published = await queue.exclusive(async () => {
      await queue.reserveSpace({ batchBytes: TREE_BYTES_MAX, rows: 1, isUrgent: false });
      const treeId = forest.nextTreeId;
      const isPublished = await this.#makeTree(name, treeId);
      return { treeId, isPublished };
    });
    await published.isPublished.done;
    return published.treeId;
  }

  async #makeTree(name: string, treeId: number): Promise<{ readonly done: Published }> {
    const { forest, mini, guard, logSync, time, publisher } = this.#deps;
    const timestamp = time.next();
    mini.beginBatch(timestamp);
    try {
      const entry = { name, treeId, rootId: await this.#makeRoot(treeId, true) };
      const { key, value } = encodeTreeEntry(entry);
      Object.assign(mini.owner, { tree: CATALOG_TREE, key, keyFrom: 0, keyTo: key.length });
      const { writer } = forest.tree(CATALOG_TREE);
      writer.begin(new Probe().set(key, key.length, timestamp));
      const row = { flags: 0, bytes: value, from: 0, to: value.length };
      await repeatUntilDone(this.#deps, () => writer.insert(row, -1));
      guard.requireSound();
      const lsn = mini.appendCommit();
      mini.endBatch();
      forest.addNamed(entry);
      logSync.request();
      return { done: publisher.add(timestamp, lsn) };
    } catch (error) {
      await abandonBatch(this.#deps);
      throw withoutEffect(error);
    }
  }

  /** Makes the root page of a new tree, as a mini-transaction of its own or of the batch under way. */
  #makeRoot(treeId: number, isUndone: boolean): Promise<PageId> {
    const { mini } = this.#deps;
    return attemptMini(this.#deps, () => {
      const rootId = mini.allocate();
      const view = new PageView();
      mini.begin(isUndone ? "pages" : "none");
      mini.create(rootId, view);
      const shape = { id: rootId, level: 0, treeId, next: NO_PAGE, firstChild: NO_PAGE };
      new PageEditor().format(view, shape, new Uint8Array(0));
      mini.end();
      return rootId;
    });
  }
}
