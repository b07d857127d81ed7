import {
  type Key,
  compareBytes,
  decodeDocument,
  decodeKey,
  readUnsigned,
} from "@kvs/codec/internal";
import { BatchReader, MAIN_TREE, MUTATION_DELETE } from "@kvs/txn/internal";
import { entryOf } from "../../indexes/catalog.ts";
import { deletedCountOf } from "../../indexes/series/points.ts";
import { isNewlyAppended } from "../../indexes/series/series-rows.ts";
import { MOVED_NOW, readListed } from "../../indexes/space-list.ts";
import { readUpdatedMark, spaceEmptiedBy } from "../../rows/change-log-rows.ts";
import { type RowSource } from "../../rows/row-store.ts";
import {
  FIRST_SPACE,
  SPACE_BYTES,
  SPACE_CATALOG,
  SPACE_CHANGES,
  SPACE_EXPIRY,
  SPACE_LIST,
  SPACE_VERSIONS,
  decodeValueRow,
  keyOfRow,
  rowRange,
} from "../../rows/rows.ts";
import { STORE_FLOOR_ROW } from "../../indexes/version-floors.ts";
import { COUNTER_ROW } from "../../rows/space-counter.ts";

/** A commit that deletes fewer documents or keys than this from one collection is listed only in a series of such commits. */
const DELETED_MIN = 10;
/** A commit in which `updateMany` changes fewer documents of a collection is not listed. */
const UPDATED_MIN = 10;
/** Queues, leases and migrations delete and update documents in these collections as their normal work. */
const OWN_PREFIX = "_kvs.";

/** As `DeletionNote` of `@kvs/archive`. The name is `database.collection`, or `database (keys)`. */
export interface NamedDeletion {
  readonly kind: "delete" | "series" | "update" | "drop" | "replace";
  readonly name: string;
  readonly count: number;
  readonly beginsIn?: string;
}

/** A database in which the put of a key may begin an accident. */
export interface WatchedKeys {
  readonly database: string;
  describe(key: Key, readValue: () => unknown): NamedDeletion | undefined;
}

interface ListRow {
  readonly database: string;
  readonly name: string;
  readonly space: number | undefined;
  /** Whether it is one of KVS's own collections, of which only a drop or a replacement is listed. */
  readonly isOwn: boolean;
  /** Whether the batch that writes the row drops the collection or renames it; and whether it gives it another's documents. */
  readonly isGone: boolean;
  readonly hasArrived: boolean;
}

/** The rows that a batch writes into the list of spaces, and how many it deletes from each space. */
interface Findings {
  readonly listed: ListRow[];
  readonly deleted: Map<number, number>;
  /** How many documents `updateMany` has changed in each space. */
  readonly updated: Map<number, number>;
  /** The spaces that an `$out` has filled anew in this batch. */
  readonly emptied: number[];
  /** What its puts of watched keys begin. */
  readonly begun: NamedDeletion[];
  /** Whether it marks the catalog of a collection as dropped. */
  hasDropped: boolean;
  /**
   * Whether it takes a new space, or raises all versions. Both write the entries of reserved names,
   * which are stored as dropped.
   */
  dropsNothing?: boolean;
  /** Whether it removes keys that have expired. */
  isExpiring?: boolean;
}

/**
 * Names the drops, replacements, deletions and large updates in the batches of a commit stream, for the log of a continuous backup.
 *
 * @example
 * ```ts
 * const names = new DeletionNames(store);
 * const source = { ...rest, describe: (batch) => names.describe(batch) };
 * ```
 */
export class DeletionNames {
  readonly #rows: Pick<RowSource, "scan">;
  readonly #reader = new BatchReader();
  /**
   * An index has no name. Nor has the space of a dropped collection, whose rows are deleted
   * afterwards, or that of one of KVS's own collections.
   */
  readonly #names = new Map<number, string>();
  readonly #spaces = new Map<string, number | undefined>();
  readonly #watched: WatchedKeys | undefined;
  #watchedSpace: number | undefined;
  #isLoaded = false;

  constructor(rows: Pick<RowSource, "scan">, watched?: WatchedKeys) {
    this.#rows = rows;
    this.#watched = watched;
  }

  /**
   * Reads the names that the collections have now. Call it when the backup starts: by the time that a deletion is described, its
   * collection may have been dropped. @throws {KvsError} of the store; `describe` then tries again.
   */
  async load(): Promise<void> {
    if (this.#isLoaded) return;
    const rows: ListRow[] = [];
    for await (const { key, value } of this.#rows.scan(rowRange(SPACE_LIST, undefined, undefined)))
      rows.push(...readListRow(key, value));
    if (!this.#isLoaded) for (const row of rows) this.#follow([row]);
    this.#isLoaded = true;
  }

  /** As `load`, after batches were left out: they may have made collections, whose deletions would have no name. */
  reload(): Promise<void> {
    this.#isLoaded = false;
    return this.load();
  }

  /** Call it for the batches in their order. It answers `undefined` at once for nearly all of them. */
  describe(batch: Uint8Array): Promise<NamedDeletion[]> | undefined {
    if (this.#watched !== undefined && !this.#isLoaded)
      return this.load().then(() => this.describe(batch) ?? []);
    const reader = this.#reader.reset(batch);
    let found: Findings | undefined;
    while (reader.next()) if (reader.tree === MAIN_TREE) found = this.#note(reader, found);
    reader.release();
    return found && this.#name(found);
  }

  /** @returns The findings with those of this row. They are made when a row first has any. */
  #note(row: BatchReader, found: Findings | undefined): Findings | undefined {
    const space = readUnsigned(row.bytes, row.keyFrom, SPACE_BYTES);
    const isDelete = row.type === MUTATION_DELETE;
    if (space === this.#watchedSpace && !isDelete) return notePut(found, this.#watched!, row);
    if (space >= FIRST_SPACE && row.bytes[row.keyFrom + SPACE_BYTES] === 0) {
      const count = this.#names.has(space) ? deletedPoints(row) : 0;
      if (count > 0) addCount((found ??= noFindings()).deleted, space, count);
    } else if (this.#matters(space, isDelete)) noteRow((found ??= noFindings()), row, space);
    return found;
  }

  #matters(space: number, isDelete: boolean): boolean {
    return isDelete
      ? space === SPACE_CHANGES || space === SPACE_EXPIRY || this.#mayBeNamed(space)
      : space === SPACE_LIST || space === SPACE_CATALOG || space === SPACE_VERSIONS;
  }

  /** Each update of an indexed field deletes an entry of the index. */
  #mayBeNamed(space: number): boolean {
    return space >= FIRST_SPACE && (!this.#isLoaded || this.#names.has(space));
  }

  async #name(findings: Findings): Promise<NamedDeletion[]> {
    const { listed, deleted, updated, emptied, isExpiring } = findings;
    if (isExpiring === true) deleted.clear();
    await this.load();
    this.#follow(listed);
    const found: NamedDeletion[] = [];
    for (const space of new Set([...deleted.keys(), ...emptied])) {
      const [name, count] = [this.#names.get(space), deleted.get(space) ?? 0];
      if (name === undefined) continue;
      if (emptied.includes(space)) found.push({ kind: "replace", name, count: 0 });
      else found.push({ kind: count >= DELETED_MIN ? "delete" : "series", name, count });
    }
    for (const [space, count] of updated) {
      const name = this.#names.get(space);
      if (name !== undefined && count >= UPDATED_MIN) found.push({ kind: "update", name, count });
    }
    return [...findings.begun, ...found, ...lostCollections(findings)];
  }

  #follow(rows: readonly ListRow[]): void {
    for (const { name } of rows) this.#names.delete(this.#spaces.get(name) ?? -1);
    for (const { name, space, isOwn } of rows) {
      this.#spaces.set(name, space);
      if (space !== undefined && !isOwn) this.#names.set(space, name);
      if (this.#watched !== undefined && name === keysOf(this.#watched.database))
        this.#watchedSpace = space;
    }
  }
}

function lostCollections({ listed, hasDropped, dropsNothing }: Findings): NamedDeletion[] {
  // A rename, or the end of a large `$out`. Its source has lost only its name.
  const arrived = listed.find(({ hasArrived }) => hasArrived);
  if (arrived !== undefined)
    return hasDropped ? [{ kind: "replace", name: arrived.name, count: 0 }] : [];
  return listed
    .filter(({ isGone }) => isGone && dropsNothing !== true)
    .map(({ name, database }) => ({ kind: "drop", name, count: 0, beginsIn: keysOf(database) }));
}

/** The name of a database's keys. The drop of a database removes them before its collections. */
function keysOf(database: string): string {
  return `${database} (keys)`;
}

function notePut(
  found: Findings | undefined,
  watched: WatchedKeys,
  row: BatchReader,
): Findings | undefined {
  const { bytes, keyFrom, keyTo, valueFrom, valueTo } = row;
  const begun = watched.describe(decodeKey(keyOfRow(bytes.subarray(keyFrom, keyTo))), () =>
    decodeDocument(decodeValueRow(bytes.subarray(valueFrom, valueTo)).value),
  );
  if (begun !== undefined) (found ??= noFindings()).begun.push(begun);
  return found;
}

function noFindings(): Findings {
  return {
    listed: [],
    deleted: new Map(),
    updated: new Map(),
    emptied: [],
    begun: [],
    hasDropped: false,
  };
}

function addCount(counts: Map<number, number>, space: number, count: number): void {
  counts.set(space, (counts.get(space) ?? 0) + count);
}

/** A time series deletes rows when it packs them, and appends one when it deletes points. */
function deletedPoints(row: BatchReader): number {
  if (row.type === MUTATION_DELETE) return 0;
  const { bytes, keyFrom, keyTo, valueFrom, valueTo } = row;
  const value = bytes.subarray(valueFrom, valueTo);
  return isNewlyAppended(bytes.subarray(keyFrom, keyTo), value) ? deletedCountOf(value) : 0;
}

function noteRow(found: Findings, row: BatchReader, space: number): void {
  if (space >= FIRST_SPACE) return addCount(found.deleted, space, 1);
  const key = row.bytes.subarray(row.keyFrom, row.keyTo);
  const value = row.bytes.subarray(row.valueFrom, row.valueTo);
  if (compareBytes(key, COUNTER_ROW) === 0) found.dropsNothing = true;
  else if (space === SPACE_VERSIONS)
    found.dropsNothing ||= compareBytes(key, STORE_FLOOR_ROW) === 0;
  else if (space === SPACE_EXPIRY) found.isExpiring = true;
  else if (space === SPACE_LIST) found.listed.push(...readListRow(key, value));
  else if (space === SPACE_CATALOG)
    found.hasDropped ||= entryOf({ value, version: MOVED_NOW }).isDropped === true;
  else {
    const emptied = spaceEmptiedBy(key);
    if (emptied !== undefined) found.emptied.push(emptied);
    const updated = readUpdatedMark(key);
    if (updated !== undefined) addCount(found.updated, updated.space, updated.count);
  }
}

/** Nothing for the row of the counter. */
function readListRow(key: Uint8Array, value: Uint8Array): ListRow[] {
  const parts = decodeKey(keyOfRow(key)) as [string, string, string] | null;
  if (parts === null) return [];
  const [database, kind, collection] = parts;
  const name = kind === "kv" ? keysOf(database) : `${database}.${collection}`;
  const { space, isDropped = false, movedAt } = readListed({ value, version: MOVED_NOW });
  const hasArrived = space !== undefined && movedAt === MOVED_NOW;
  const isOwn = collection.startsWith(OWN_PREFIX);
  return [{ database, name, space, isOwn, isGone: space === undefined || isDropped, hasArrived }];
}
