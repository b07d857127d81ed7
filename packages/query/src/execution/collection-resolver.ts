/**
 * Finds out what a name stands for. A write resolves its collection once, and collection-writes.ts then chooses the code for
 * that type of collection.
 *
 * The answer may be out of date by the time the write is evaluated. For example, an insert resolves `readings` to an ordinary
 * collection and waits for a lock. Meanwhile `readings` is dropped, which may leave the name its space, and is created again
 * as a time series. So every write calls `requireUnchanged` once it has its catalog. That call fails with `COLLECTION_MOVED`,
 * and `runWrite` begins the write again with a new lookup. A still later change outdates the catalog, so that the write is
 * evaluated again, or its transaction is in conflict.
 */
import { type Soon, andThen, quote } from "@kvs/env/internal";
import { checkCollectionName } from "@kvs/protocol/internal";
import { newCatalogsOf } from "../indexes/catalog.ts";
import { seriesError } from "../indexes/series/series-options.ts";
import {
  type Hold,
  type NamedWrite,
  collectionMoved,
  whileMoved,
} from "../indexes/named-writes.ts";
import type { CreatingRow, SpaceList } from "../indexes/space-list.ts";
import type { RowAccess } from "../rows/row-access.ts";

/** What a name stood for when it was looked up. A view has no case here, because its lookup fails with `COLLECTION_IS_VIEW`. */
export type ResolvedCollection = { readonly type: "absent" } | StoredCollection;

/** A collection that has a space. */
export interface StoredCollection {
  readonly type: "documents" | "series";
  readonly name: string;
  readonly space: number;
  readonly collation: object | undefined;
}

const ABSENT: ResolvedCollection = { type: "absent" };

/** Looks up the collections of one database, for the store or for one transaction. A cached name is answered at once. */
export class CollectionResolver {
  readonly database: string;
  readonly rows: RowAccess;
  readonly spaces: SpaceList;
  /** The space that inserts fill, whatever collection they name: see `CollectionService.replace`. */
  readonly unnamedSpace: number | undefined;

  constructor(database: string, rows: RowAccess, spaces: SpaceList, unnamedSpace?: number) {
    this.database = database;
    this.rows = rows;
    this.spaces = spaces;
    this.unnamedSpace = unnamedSpace;
  }

  /**
   * @param creates Whether an absent collection gets a space, for a write that will create it. That begins within the call,
   *   so that a later lookup of the name waits for it.
   * @throws {KvsError} `QUERY_BAD_NAME`, `COLLECTION_IS_VIEW`.
   */
  resolve(name: string, creates: boolean): Soon<ResolvedCollection> {
    if (this.unnamedSpace !== undefined) return this.#resolveUnnamed(name, this.unnamedSpace);
    const space = this.space(name, creates);
    return space instanceof Promise ? this.#whenFound(name, space) : this.#describe(name, space);
  }

  /** Runs a write of this collection, and begins it again after `COLLECTION_MOVED`. A transaction orders its writes itself. */
  runWrite<T>(name: string, write: NamedWrite<T>, hold: Hold): Promise<T> {
    if (this.rows.type === "store" && this.unnamedSpace === undefined)
      return this.spaces.writes.run(this.database, name, write, hold);
    return whileMoved((isFirst) => write.attempt(isFirst ? hold : undefined));
  }

  /** As `resolve`, for a caller that needs only the space. */
  space(name: string, creates = false): Soon<number | undefined> {
    checkCollectionName(name);
    const { database, rows, spaces } = this;
    if (!creates) return spaces.findFor(rows, database, "collection", name);
    return newCatalogsOf(rows)?.catalogOf(name)?.space ?? spaces.reserveFor(rows, database, name);
  }

  /** The type that `resolve` is likely to find. This reads nothing, and takes a name that is not cached for `documents`. */
  expectedType(name: string): StoredCollection["type"] {
    return this.spaces.knownSeries(this.database, name) === undefined ? "documents" : "series";
  }

  /** @throws {KvsError} `COLLECTION_MOVED` unless the name still stands for what `resolve` has found. */
  requireUnchanged({ type, name, space, collation }: StoredCollection): void {
    if (space === this.unnamedSpace) return;
    this.spaces.requireNamed(space, name);
    // A space gets its collation when its collection is created, and keeps it.
    const hasSameCollation = (this.#collationOf(space) === undefined) === (collation === undefined);
    if (this.#typeOf(space) !== type || !hasSameCollation) throw collectionMoved(name);
  }

  /** As `SpaceList.creatingRow`, unless the transaction creates the collection by `NewCollections`. */
  creatingRow(space: number): CreatingRow | undefined {
    if (newCatalogsOf(this.rows)?.catalogOf(space) !== undefined) return undefined;
    return this.spaces.creatingRow(space);
  }

  /** What to add to a stored version to get the `_version`. @throws {KvsError} as `requireUnchanged`. */
  versionBaseOf(collection: StoredCollection): number {
    this.requireUnchanged(collection);
    return this.spaces.catalogs.versions.baseOf(collection.space);
  }

  #whenFound(name: string, finding: Promise<number | undefined>): Promise<ResolvedCollection> {
    return finding.then((space) => this.#describe(name, space));
  }

  #describe(name: string, space: number | undefined): ResolvedCollection {
    if (space === undefined) return ABSENT;
    return { type: this.#typeOf(space), name, space, collation: this.#collationOf(space) };
  }

  /** The list of spaces does not have this space yet, so its catalog tells what it is. */
  #resolveUnnamed(name: string, space: number): Soon<ResolvedCollection> {
    return andThen(this.spaces.catalogs.current(space), ({ series, entry }): StoredCollection => {
      const type = series === undefined ? "documents" : "series";
      return { type, name, space, collation: entry.options?.collation };
    });
  }

  #typeOf(space: number): StoredCollection["type"] {
    return this.spaces.isSeries(space) ? "series" : "documents";
  }

  #collationOf(space: number): object | undefined {
    return newCatalogsOf(this.rows)?.collationOf(space) ?? this.spaces.collationOf(space);
  }
}

/** The error for a request that names a document by its `_id`, in a collection that has no index of `_id`. */
export function notById(collection: string): Error {
  const message =
    `${quote(collection)} is a time series, so its points cannot be accessed by _id; ` +
    "use findOne, updateOne or deleteOne with a filter";
  return seriesError(message, 72);
}
