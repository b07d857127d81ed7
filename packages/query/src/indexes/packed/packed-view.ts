/** How a query reads a packed index. packing.ts has the idea. */
import { type AnyDocument, type Turns } from "@kvs/codec";
import { andThen, isKvsError } from "@kvs/env/internal";
import type { RowFilter, Timestamp } from "@kvs/txn";
import type { StoredDocument } from "../../language/sort/sorted-runs.ts";
import type { CollectionView } from "../../plans/collection-view.ts";
import { keyOfRow, rowKey, rowRange, storedDocument } from "../../rows/rows.ts";
import type { Index } from "../index-kind.ts";
import { indexedMembers } from "../indexed-members.ts";
import type { PackedRows, Packing, Shared } from "./packing.ts";
import type { PendingDocuments } from "./pending-documents.ts";
import { decodedNames, packedRows } from "./pending-rows.ts";
import { CONFLICT_TEST_BYTES_MAX } from "../../language/filter/sliced-filter.ts";

/** An index whose kind derives this from a document. */
export type PackedIndex<Derived = unknown> = Index & { readonly packed: Packing<Derived> };

/** A packed index as one query sees it. It is valid until its `CollectionView` is closed. */
export interface PackedView<Derived> {
  /** Leave out what they hold for the ids of `pending`. */
  readonly rows: PackedRows;
  readonly pending: PendingDocuments<Derived>;
  /** A document at the same moment, with a transaction's own writes. Only `PackedQuery.matches` notes this read. */
  documentOf(idKey: Uint8Array): StoredDocument | undefined | Promise<StoredDocument | undefined>;
  readonly shared: Shared;
  /** Runs work on all pending documents that takes memory as a step of a packer does. If they are many, it waits for its turn. */
  asStep<T>(work: () => Promise<T>): Promise<T>;
}

export interface PackedQuery {
  readonly turns: Turns;
  /** The tenant or account whose share of memory it uses for the writes of its transaction. */
  readonly shareOwner?: string | undefined;
  /** As `RankedRule.isHidden`. With it, hidden pending documents may count as deleted. */
  readonly isHidden?: ((document: StoredDocument) => Promise<boolean>) | undefined;
  /** As `RankedContext.onEnd`. With it, the pending documents count as memory for as long as the query keeps them. */
  readonly onEnd?: (release: () => void) => void;
  /**
   * Whether the query's answer depends on a document that the partial filter lets in. A serializable transaction is in
   * conflict with a write of such a document, as it was or as it becomes, and with nothing else: neither with packing, nor
   * with a change of the statistics behind scores.
   *
   * It is called only when such a transaction commits after other writes. It may narrow once the answer is known: a search
   * for the nearest vectors depends only on those that are as near as its last result. A `KvsError` counts as true.
   *
   * @param members As `HeldDocument.members`.
   */
  matches(members: AnyDocument, idKey: Uint8Array, stored: StoredDocument): boolean;
  /** A further condition that all results meet. */
  readonly filter?: RowFilter | undefined;
  /** About the memory that `matches` keeps. Default: 0. */
  readonly sizeBytes?: number;
}

/**
 * Reads what is pending.
 *
 * Cost: nothing is read if no commit has come since the last query. Otherwise it reads the state row, the pending rows, and
 * those pending documents that the last query did not have.
 *
 * @throws {KvsError} `MEMORY_LIMIT`; errors of reading.
 */
export async function openPacked<Derived>(
  view: CollectionView,
  index: PackedIndex<Derived>,
  query: PackedQuery,
): Promise<PackedView<Derived>> {
  const { space } = view;
  const rows = view.rows.readByPredicate?.(predicateOf(space, index, query)) ?? view.rows;
  const moment = (): Timestamp | string | undefined => view.rows.timestamp ?? view.rows.moment?.();
  const { turns, shareOwner, isHidden } = query;
  const shared = view.catalogs.sharedFor(space);
  const source = { rows, space, index, turns, moment, shared, shareOwner, isHidden };
  const pending = await view.catalogs.pending.documentsAt(source);
  query.onEnd?.(view.catalogs.pending.hold(pending, source));
  return {
    rows: packedRows(rows, index.space, pending.generation),
    pending,
    shared,
    asStep: (work) => view.catalogs.pending.asStep(pending, space, work),
    documentOf: (idKey) => {
      const key = rowKey(space, idKey);
      return andThen(rows.read(key), (row) => row && storedDocument(key, row.value));
    },
  };
}

/** A document that is too long to test within a turn counts as matching. */
function predicateOf(space: number, index: Index, query: PackedQuery): RowFilter {
  const { filter, sizeBytes = 0 } = query;
  const names = decodedNames(index);
  return {
    range: rowRange(space, undefined, undefined),
    sizeBytes: sizeBytes + (filter?.sizeBytes ?? 0),
    matches: (key, row) => {
      if (row.length > CONFLICT_TEST_BYTES_MAX) return true;
      if (filter?.matches(key, row) === false) return false;
      try {
        const stored = storedDocument(key, row);
        const members = indexedMembers(stored, names);
        return (
          index.partial?.matches(members) !== false && query.matches(members, keyOfRow(key), stored)
        );
      } catch (error) {
        if (!isKvsError(error)) throw error;
        return true;
      }
    },
  };
}
