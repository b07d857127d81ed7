/** What the caller of `Transactions.write` gives to the commit pipeline, and what its evaluation returns. */
import { MAIN_TREE, type Mutation } from "../base/batch-format.ts";
import type { Commit } from "../store/commit-log.ts";
import { type Timestamp } from "../base/timestamp.ts";
import { lockKeyOf } from "../isolation/lock-key.ts";
import type { ChainPrefix } from "./commit-chain.ts";

/** A key, together with the tree that it belongs to. */
export interface TreeKey {
  readonly tree?: number;
  readonly key: Uint8Array;
}

/** Reads what a write needs, and returns its mutations. It is called while the write's keys are locked. */
export type Evaluator = () => Evaluation | Promise<Evaluation>;

export type Evaluation = readonly Mutation[] | DependentWrite;

/**
 * A write that depends on a metadata row (`catalog`), such as the list of a collection's indexes.
 * If that row changes before the write is submitted to the commit log, the write is evaluated
 * again.
 */
export interface DependentWrite {
  readonly catalog: CatalogDependency;
  readonly mutations: readonly Mutation[];
  /**
   * Additional writes whose keys are known only after the write is evaluated, such as index
   * entries. Not allowed in a write whose `WriteCall` is `UNORDERED`.
   */
  readonly secondary?: SecondaryWrites | undefined;
  /** Returns the individual writes for the change log to record. Default: `mutations`. */
  readonly history?: Commit["history"];
}

/**
 * A metadata row that writes depend on without locking it, such as the list of a collection's
 * indexes. A writer that changes the row must clear `isCurrent` before it submits the change to the
 * commit log. Each dependent batch then either commits before the change or is rejected.
 */
export interface CatalogDependency {
  /** The row's key in the main tree. */
  readonly key: Uint8Array;
  /** The version of the row; 0 if it is absent. */
  readonly version: Timestamp;
  readonly isCurrent: boolean;
}

/** The lock key of a catalog that has changed, or is newer than the snapshot that its reader has. */
export function outdatedCatalog(
  catalogs: ReadonlySet<CatalogDependency> | undefined,
  readTimestamp: Timestamp = Infinity,
): string | undefined {
  if (catalogs === undefined) return undefined;
  for (const { key, version, isCurrent } of catalogs) {
    if (!isCurrent || version > readTimestamp) return lockKeyOf(MAIN_TREE, key);
  }
  return undefined;
}

/**
 * Additional writes whose keys are known only after the main write is evaluated, such as index
 * entries.
 */
export interface SecondaryWrites {
  /** The keys to lock and write. They are in the main tree, unless `treeOf` is given. */
  readonly keys: readonly Uint8Array[];
  /** Returns the tree of a key. The argument is one of the arrays in `keys`. */
  readonly treeOf?: (key: Uint8Array) => number | undefined;
  /**
   * Returns the mutations for `keys`, and may read those keys first. It is called once they are
   * locked.
   */
  mutations(holder?: LockHolder): readonly Mutation[] | Promise<readonly Mutation[]>;
}

export function secondaryLockKey(secondary: SecondaryWrites, key: Uint8Array): string {
  return lockKeyOf(secondary.treeOf?.(key) ?? MAIN_TREE, key);
}

/** The autocommit write that holds the locks on `SecondaryWrites.keys`. */
export interface LockHolder {
  /**
   * Waits until every earlier write from which this write took over a lock is durable and visible
   * to readers.
   */
  untilFollowed(): Promise<void>;
  /**
   * Internal to KVS.
   * Makes the write depend on the undecided commits that its latest evaluation may have read.
   */
  dependOn(prefix: ChainPrefix | undefined): void;
}

/** A write of more keys takes several turns of the event loop: some milliseconds each. */
export const TURN_KEYS_MAX = 1024;
/** And so does one of more bytes: each step copies them, which takes half a millisecond a megabyte. */
const TURN_BYTES_MAX: number = 1 << 20;

/** Whether these mutations take several turns to encode. */
export function isLong(mutations: readonly Mutation[]): boolean {
  if (mutations.length > TURN_KEYS_MAX) return true;
  let bytes = 0;
  for (const mutation of mutations) if (mutation.type === "put") bytes += mutation.value.length;
  return bytes > TURN_BYTES_MAX;
}
