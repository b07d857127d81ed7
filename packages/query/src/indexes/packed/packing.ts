/**
 * What a packed index is. Its rows hold many documents each, such as a block of postings or of vectors, so the write of one
 * document cannot maintain them: all writers would wait for the same rows. Instead:
 *
 *   write ──ids──▶ pending row ──packer──▶ `Packing.pack` ──▶ rows of the kind ──`Packing.maintain`──▶ better rows
 *                       └──────────▶ `openPacked` ◀──────────────────┘
 *
 * 1. A write lists the ids of its documents in a pending row of its own, in the batch of these documents.
 * 2. A listed id hides whatever is packed for it. A query reads that document itself, so it sees every write at once.
 * 3. The packer reads some pending rows and their documents at one snapshot. One commit has the kind's mutations and deletes
 *    exactly those rows. A later write has left another row, so the packer locks no document.
 * 4. Only the packer changes the kind's rows. Each of its commits raises the index's generation, and is refused unless that
 *    is still the generation of its snapshot. So the rows that a kind has read are those that its mutations are applied to.
 * 5. A build is the packer walking over the collection.
 *
 * Decision 0114 has the reasons, and docs/formats/pending-rows.md the bytes.
 */
import type { AnyDocument, Turns } from "@kvs/codec";
import type { CacheGroup, IndexCaches, Random } from "@kvs/env/internal";
import type { Entry, VersionedValue } from "@kvs/txn";
import type { StoredDocument } from "../../language/sort/sorted-runs.ts";
import type { CollectionView } from "../../plans/collection-view.ts";

/**
 * What a kind adds to an `Index` to be packed. Its `entries` is never called.
 *
 * All that it knows must be in its rows: another node may do the next step. A commit may fail after `pack` or `maintain`
 * has returned, so whatever it keeps in memory must come from rows that it has read, with their version or generation.
 *
 * @typeParam Derived What a query needs of a document that is not packed yet.
 */
export interface Packing<Derived = unknown> {
  /** The most that `pack` wants at once: documents, and their encoded bytes. It gets at least one document. */
  readonly slice: { readonly documents: number; readonly bytes: number };
  /** True if the kind reads the bytes of `stored`. Then `members` may have only the `_id`, and nothing else is decoded. */
  readonly readsBytes?: boolean;

  /**
   * Is asked by every write and by the build, and must be quick. `pack` and `derive` must take all that it accepts.
   *
   * @throws {KvsError} `INDEX_BAD_DOCUMENT`: `refused` of index-keys.ts names the document.
   */
  validate?(members: AnyDocument, stored: StoredDocument): void;
  /** True if `validate` accepts every document of up to `SHORT_DOCUMENT_BYTES`. A write then does not decode those. */
  readonly acceptsShort?: boolean;

  /** Its result is cached and shared by queries, which must not change it. `undefined`: the index holds nothing of it. */
  derive(
    document: HeldDocument,
    turns: Turns,
    shared: Shared,
  ): Derived | undefined | Promise<Derived | undefined>;

  /** About the memory of what `derive` gave, in bytes. */
  sizeOf(derived: Derived): number;

  /**
   * Replaces whatever the index holds for these ids, which may be nothing. If the mutations exceed one commit (60 MiB, and
   * 16 MiB for a value), it is called again with fewer documents.
   *
   * @param documents In the order of their ids. No id comes twice.
   */
  pack(context: PackContext, documents: readonly PackedDocument[]): Promise<readonly PackedWrite[]>;

  /**
   * One bounded slice of the kind's own work. It is called after packing and when a leader starts, until it returns `undefined`.
   * Calls of `pack` come between those of `maintain`. A new index waits for its end, unless writes keep coming.
   *
   * @returns `undefined` if there is nothing to do. Finding that out should take a read or two.
   */
  maintain(context: PackContext): Promise<readonly PackedWrite[] | undefined>;

  /** For `checkIndexes` and `validate`: compares the kind's rows with the documents. */
  check(context: CheckContext): Promise<CheckResult>;
}

/** A document that the partial filter lets in. */
export interface HeldDocument {
  /** The key of its row, without the space. */
  readonly idKey: Uint8Array;
  /** Exact values of at least `_id` and the index's `members`. */
  readonly members: AnyDocument;
  /** The whole document. Its bytes may be a view of a larger buffer. */
  readonly stored: StoredDocument;
}

/** `members` and `stored` are `undefined` if the document is deleted, or the partial filter leaves it out. */
export interface PackedDocument {
  readonly idKey: Uint8Array;
  readonly members: AnyDocument | undefined;
  readonly stored: StoredDocument | undefined;
}

/** The rows of a kind in one index, as of one moment. Their keys are given without the space, and begin with 01 or more. */
export interface PackedRows {
  /** The rows of an index with the same generation are the same, on every node. It is 0 while there are none. */
  readonly generation: number;
  /** Answers at once if no page has to be loaded. The bytes are the caller's own. */
  read(key: Uint8Array): VersionedValue | undefined | Promise<VersionedValue | undefined>;
  /** The rows of a range, some at a time. Keys and values are views of a larger buffer: copy one to keep it for long. */
  scan(range: PackedRange): AsyncGenerator<readonly Entry[], void, undefined>;
}

/** An absent bound is that end of the kind's rows. */
export interface PackedRange {
  readonly gte?: Uint8Array | undefined;
  readonly lt?: Uint8Array | undefined;
  readonly limit?: number | undefined;
  readonly reverse?: boolean | undefined;
  /** As `ScanRange.roomFor`. */
  readonly roomFor?: ((length: number) => Uint8Array | undefined) | undefined;
}

/** A key has at most 1,052 bytes. Of two writes of one key, the later one counts. */
export type PackedWrite =
  | { readonly type: "put"; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly type: "delete"; readonly key: Uint8Array };

/** How the indexes of one collection use the caches that all share. */
export interface Shared {
  readonly caches: IndexCaches;
  /** As `CacheEntry.owner`. */
  readonly owner: string | undefined;
  /** As `CacheEntry.evictionGroup`. Its entries are evicted when the collection is dropped, or its engine closes. */
  readonly group?: CacheGroup;
  /** From `IndexCaches.newUser`. */
  readonly user: number;
}

/** One step of the packer. */
export interface PackContext {
  readonly rows: PackedRows;
  /** Call `wait` every millisecond or so. It throws when the database closes, which ends the step. */
  readonly turns: Turns;
  readonly random: Random;
  /** True in some simulations and tests: the kind should use tiny limits, so that few documents reach all of its states. */
  readonly hasTinyLimits: boolean;
  /** The documents at the moment of `rows`, whatever the partial filter says. A build has not validated those ahead of it. */
  readonly collection: CollectionView;
  /** True while a build has documents ahead of it. */
  readonly isBuilding: boolean;
  readonly shared: Shared;
}

export interface CheckContext {
  readonly rows: PackedRows;
  readonly turns: Turns;
  /** The documents that must be packed as they are, in the order of their ids. It may be called more than once. */
  documents(): AsyncGenerator<readonly HeldDocument[], void, undefined>;
  /** The index may hold anything for a pending id. For other ids than these and those of `documents`, it holds nothing. */
  isPending(idKey: Uint8Array): boolean;
}

export interface CheckResult {
  /** The documents that the rows hold. */
  readonly entryCount: number;
  /** Continues "the index NAME …": "lacks the document 7". `undefined` if all is well. */
  readonly problem: string | undefined;
}
