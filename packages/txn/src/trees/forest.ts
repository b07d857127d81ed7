import {
  Cursor,
  Descent,
  NEWEST_VERSION,
  Probe,
  type TreeState,
  TreeWriter,
  newTreeState,
} from "@kvs/btree/internal";
import { ByteReader, ByteWriter, decodeUtf8, encodeUtf8 } from "@kvs/codec/internal";
import { type PageId, type Pager } from "@kvs/pager";
import { CATALOG_TREE, MAIN_TREE } from "../base/batch-format.ts";
import { spaceOfMarker } from "../base/space-drop.ts";
import { DroppedSpaces } from "./dropped-spaces.ts";
import { type MiniTransaction } from "../log/mini-transaction.ts";
import { type Timestamp } from "../base/timestamp.ts";
import { txnError } from "../base/txn-error.ts";

/** Name of the tree that a store has from the start. */
export const MAIN_TREE_NAME = "main";

/** A row of the catalog: the tree's number and root, under its name. */
export interface TreeEntry {
  readonly name: string;
  readonly treeId: number;
  readonly rootId: PageId;
}

/** One tree and what changes it. */
export interface TreeHandle {
  readonly state: TreeState;
  readonly writer: TreeWriter;
}

export interface ForestDependencies {
  readonly pager: Pager;
  readonly mini: MiniTransaction;
}

/**
 * The trees of a store, by number. The catalog is itself a tree, of rows
 *
 *   key = name (UTF-8), value = treeId (varint) rootId (varint)
 *
 * whose root the page file's header names. The catalog also has the markers of dropped spaces.
 */
export class Forest {
  readonly dropped: DroppedSpaces = new DroppedSpaces();
  readonly #pager: Pager;
  readonly #mini: MiniTransaction;
  #isSeen: (from: Timestamp, below: Timestamp) => boolean = () => true;
  readonly #trees = new Map<number, TreeHandle>();
  /** The tree asked for last: mostly it is asked for again. */
  #recent: TreeHandle | undefined = undefined;
  readonly #names = new Map<string, number>();
  #nextTreeId = MAIN_TREE;

  constructor(deps: ForestDependencies) {
    this.#pager = deps.pager;
    this.#mini = deps.mini;
  }

  /**
   * Says who reads, so that versions between a long snapshot and the present are pruned.
   *
   * @param isSeen Whether a reader, now or later, may read at a timestamp in [from, below).
   */
  watchReaders(isSeen: (from: Timestamp, below: Timestamp) => boolean): void {
    this.#isSeen = isSeen;
  }

  /** The number that the next new tree gets. */
  get nextTreeId(): number {
    return this.#nextTreeId;
  }

  /** Every tree, by number. */
  all(): readonly TreeHandle[] {
    return [...this.#trees.values()];
  }

  /** The names and numbers of the trees, but for the catalog. */
  names(): ReadonlyMap<string, number> {
    return this.#names;
  }

  /** @throws {KvsError} `TXN_UNKNOWN_TREE`. */
  tree(treeId: number): TreeHandle {
    const recent = this.#recent;
    if (recent?.state.treeId === treeId) return recent;
    const handle = this.#trees.get(treeId);
    if (handle !== undefined) return (this.#recent = handle);
    throw txnError("TXN_UNKNOWN_TREE", `tree ${treeId} does not exist; open it by name first`);
  }

  /** A tree that is not the engine's own. @throws {KvsError} `TXN_UNKNOWN_TREE`. */
  treeOfUsers(treeId: number): TreeHandle {
    if (treeId !== CATALOG_TREE) return this.tree(treeId);
    throw txnError("TXN_UNKNOWN_TREE", "tree 1 is reserved for the store's internal list of trees");
  }

  has(treeId: number): boolean {
    return this.#trees.has(treeId);
  }

  /** Takes up a tree that exists on disk. */
  add(treeId: number, rootId: PageId): TreeHandle {
    const state = newTreeState(treeId, rootId);
    const options = {
      isSeen: (from: Timestamp, below: Timestamp) => this.#isSeen(from, below),
    };
    const handle = new Tree(state, () => new TreeWriter(state, this.#pager, this.#mini, options));
    this.#trees.set(treeId, handle);
    this.#recent = undefined;
    this.#nextTreeId = Math.max(this.#nextTreeId, treeId + 1);
    return handle;
  }

  /** Takes up a tree of the catalog, with its name. */
  addNamed(entry: TreeEntry): TreeHandle {
    this.#names.set(entry.name, entry.treeId);
    return this.#trees.get(entry.treeId) ?? this.add(entry.treeId, entry.rootId);
  }

  /**
   * Takes up every tree and dropped space that the catalog lists, in whatever version.
   *
   * @throws {KvsError} `TXN_DAMAGED_CATALOG`.
   */
  async load(): Promise<void> {
    for (const entry of await readCatalog(this.#pager, this.tree(CATALOG_TREE).state)) {
      if ("space" in entry) this.dropped.add(entry.space, entry.timestamp);
      else this.addNamed(entry);
    }
  }
}

/** Makes its writer at the first write: its buffers were an eighth of the time that a small store takes to open. */
class Tree implements TreeHandle {
  readonly state: TreeState;
  readonly #makeWriter: () => TreeWriter;
  #writer: TreeWriter | undefined;

  constructor(state: TreeState, makeWriter: () => TreeWriter) {
    this.state = state;
    this.#makeWriter = makeWriter;
  }

  get writer(): TreeWriter {
    return (this.#writer ??= this.#makeWriter());
  }
}

/** The catalog's row for a tree. */
export function encodeTreeEntry(entry: TreeEntry): { key: Uint8Array; value: Uint8Array } {
  const writer = new ByteWriter();
  writer.varint(entry.treeId);
  writer.varint(entry.rootId);
  return { key: encodeUtf8(entry.name), value: writer.toBytes() };
}

type CatalogRow = TreeEntry | { readonly space: number; readonly timestamp: Timestamp };

async function readCatalog(pager: Pager, catalog: TreeState): Promise<CatalogRow[]> {
  const cursor = new Cursor(catalog, pager);
  cursor.place(new Probe().set(new Uint8Array(0), 0, Number.MAX_SAFE_INTEGER));
  const entries: CatalogRow[] = [];
  // What a row says is read in the turn in which the cursor reached it: later its page may be gone.
  const readNext = (): CatalogRow | undefined =>
    cursor.next() ? decodeCatalogRow(cursor) : undefined;
  for (;;) {
    const entry = await pager.attempt(readNext);
    if (entry === undefined) return entries;
    entries.push(entry);
  }
}

function decodeCatalogRow(cursor: Cursor): CatalogRow {
  if (cursor.isTombstone || cursor.isLong) {
    throw txnError("TXN_DAMAGED_CATALOG", "the list of trees has an invalid row");
  }
  const space = spaceOfMarker(cursor.key.subarray(0, cursor.keyBytes));
  if (space !== undefined) return { space, timestamp: cursor.version };
  try {
    const reader = new ByteReader(cursor.valueView());
    const treeId = reader.varint();
    const rootId = reader.varint() as PageId;
    reader.expectEnd();
    return { name: decodeUtf8(cursor.key.slice(0, cursor.keyBytes)), treeId, rootId };
  } catch (error) {
    const message = "the list of trees is damaged; restore the store from a backup";
    throw txnError("TXN_DAMAGED_CATALOG", message, { cause: error });
  }
}

const NO_KEY = new Uint8Array(0);

/** The level of a tree's root: 0 if it is a leaf. */
export function rootLevelOf(state: TreeState, pager: Pager): Promise<number> {
  const descent = new Descent(state, pager);
  descent.probe.set(NO_KEY, 0, NEWEST_VERSION);
  return pager.attempt(() => {
    descent.reach(0);
    return descent.rootLevel;
  });
}
