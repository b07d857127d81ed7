import {
  type DocumentObject,
  type Key,
  decodeDocument,
  decodeExact,
  decodeKey,
  encodeDocument,
  encodeKey,
  keyPrefixRange,
  readValueKey,
} from "@kvs/codec/internal";
import { KvsError, type Soon, andThen, ignoreFailure, quote } from "@kvs/env/internal";
import { type CollectionDescription, protocolError } from "@kvs/protocol/internal";
import { type Mutation, type Timestamp, UNORDERED, type VersionedValue } from "@kvs/txn/internal";
import { Catalogs } from "./catalog.ts";
import { NamedWrites, collectionMoved } from "./named-writes.ts";
import { showValue } from "../language/show-value.ts";
import { type RowAccess, type RowView, type TransactionAccess } from "../rows/row-access.ts";
import { type RowStore } from "../rows/row-store.ts";
import {
  FIRST_SPACE,
  SPACE_CATALOG,
  SPACE_LIST,
  SPACE_VERSIONS,
  keyOfRow,
  rowKey,
  rowRange,
  spaceOfRow,
} from "../rows/rows.ts";
import { COUNTER_ROW, advanceCounter } from "../rows/space-counter.ts";

/** What a space holds. */
export type SpaceKind = "kv" | "collection";

/** What the list has under a name. */
export interface Listed {
  /** Absent after a rename or a drop has taken it. */
  readonly space?: number | undefined;
  /** Whether the collection does not exist, unless its space has a document. */
  readonly isDropped?: boolean | undefined;
  /** The version from which the name has this space, if it had another before. */
  readonly movedAt?: Timestamp | undefined;
  /** A copy of that in the catalog, which a read or write by `_id` would not look at. */
  readonly collation?: object | undefined;
  /** Whether the catalog has `viewOn`. Then the space stays empty, and whoever asks for its documents is refused. */
  readonly isView?: boolean | undefined;
  /** Whether the catalog has `timeseries`. A read or write by `_id` must know that, too. */
  readonly isSeries?: boolean | undefined;
  /** Every `_version` in the name's earlier spaces was at most this, and every one in its present space is higher. */
  readonly versionFloor?: number | undefined;
  /** Added to a document's stored version to give its `_version`, after a rename or a restore. Needs `FORMAT_25`. */
  readonly versionBase?: number | undefined;
}

/** Stands in `movedAt` for the version of the row itself, which its writer cannot know. */
export const MOVED_NOW = 0;

/** The row of the list that makes a collection exist, in a space that was reserved for it. */
export type CreatingRow = Extract<Mutation, { type: "put" }>;

/** No row has this key, so a commit that deletes it changes nothing. */
const BARRIER_KEY = rowKey(SPACE_VERSIONS, new Uint8Array(0));

interface Place {
  readonly database: string;
  readonly kind: SpaceKind;
  readonly name: string;
}

/** A name whose space is known. It is the `CatalogDependency` of the transactions that use it. */
interface Named extends Place {
  readonly space: number;
  readonly key: Uint8Array;
  readonly version: Timestamp;
  isCurrent: boolean;
  listed: Listed;
  /** The newest timestamp when its row was last read. */
  readAt: Timestamp;
  /** Whether a write has taken its `creatingRow`. */
  hasCreators: boolean;
}

/**
 * The spaces of a store: one for the keys of each database, one for each of its collections. A space
 * is made by the first write into it; its number is never given out again.
 *
 * The name of a collection can get another space, or none:
 *
 * 1. The engine that evaluates writes forgets the name before it proposes that. Whoever asks then waits for the decision.
 * 2. Any other engine looks a name up again after each commit.
 * 3. A read counts if its name has the same space afterwards. A write asks `requireNamed` when it has its catalog, which
 *    the change outdates too. Both begin again otherwise.
 * 4. A transaction commits only while its names keep their spaces. One that only reads has the names of its moment.
 *
 * A write into a missing collection only reserves a space, which `isDropped` marks, so a failure leaves no collection:
 *
 * 5. The batch of each such write also has the name's row without that mark. All these writes store the same value, and take
 *    no lock for it. With a lock, the first writers of a collection would wait for each other's syncs.
 * 6. So the name's lock does not keep a collection missing. A change that relies on that asks `isStillMissing`.
 */
export class SpaceList {
  readonly catalogs: Catalogs;
  readonly writes: NamedWrites;
  readonly #rows: RowStore;
  readonly #isFollowing: boolean;
  readonly #known = new Map<string, Named>();
  /** Of `#known`, the one that was asked for last under each name. To join and hash a label takes 3 % of a request. */
  readonly #recent = new Map<string, Named>();
  readonly #bySpace = new Map<number, Named>();
  readonly #making = new Map<string, Promise<number>>();
  /** Settles when the change of a name that is proposed is decided. */
  readonly #changing = new Map<string, Promise<void>>();
  #changeCount = 0;
  /** Until it is true, nobody pays for the question whether a collection is a time series. */
  #hasSeenSeries = false;
  #closedFor: KvsError | undefined;

  /** @param isFollowing Whether another engine writes the rows. */
  constructor(rows: RowStore, isFollowing = false) {
    this.#rows = rows;
    this.#isFollowing = isFollowing;
    this.writes = new NamedWrites(rows);
    this.catalogs = new Catalogs(
      rows,
      (space) => this.databaseOfSpace(space),
      (space) => this.#bySpace.get(space)?.listed,
    );
  }

  get isLogging(): boolean {
    return this.#rows.isLogging;
  }

  /** Whether a collection is known to exist, without a read. */
  knows(database: string, name: string): boolean {
    const known = this.#named(database, "collection", name);
    return known !== undefined && known.listed.isDropped !== true;
  }

  /** From now on who asks in vain is told this, rather than what became of the store. */
  close(reason: KvsError | undefined): void {
    this.#closedFor = reason;
  }

  /**
   * The space, `undefined` if the name has none. At once if it is known. Waits for one
   * that is being made, so that a write never overtakes the first one.
   */
  find(
    database: string,
    kind: SpaceKind,
    name: string,
  ): number | undefined | Promise<number | undefined> {
    const making = this.#beingMade(database, kind, name);
    if (making !== undefined) return making;
    const known = this.#named(database, kind, name);
    if (known !== undefined && this.#isFresh(known)) return known.space;
    return this.#look({ database, kind, name }).catch(this.#explain);
  }

  /**
   * As `find`, for a read. Where there is no space yet, a transaction that relies on that must notice
   * when others write into it.
   */
  findFor(
    rows: RowAccess,
    database: string,
    kind: SpaceKind,
    name: string,
  ): number | undefined | Promise<number | undefined> {
    if (rows.type === "store") return this.#unlessView(this.find(database, kind, name));
    if (kind === "collection" && rows.isReadOnly) {
      const reading = Promise.resolve(rows.read(listKey(database, kind, name)));
      return reading.then((row) => spaceIn(row, name));
    }
    const find = (): ReturnType<SpaceList["find"]> => this.find(database, kind, name);
    const make = (): number | Promise<number> =>
      kind === "kv" ? this.ensure(database, kind, name) : this.reserve(database, name);
    const found = find();
    const space =
      typeof found === "number"
        ? found
        : this.#noteAbsent(found, () => rows.noteAbsentSpace(COUNTER_ROW, make, find));
    if (kind === "kv") return space;
    const again = (): ReturnType<SpaceList["find"]> => this.findFor(rows, database, kind, name);
    return this.#reliedOn(rows, name, this.#unlessView(space), again);
  }

  /** As `reserve`, for a collection that these rows write. @throws {KvsError} `COLLECTION_IS_VIEW`. */
  reserveFor(rows: RowAccess, database: string, name: string): number | Promise<number> {
    const space = this.#unlessView(this.#ensure(database, "collection", name, true));
    if (rows.type === "store") return space;
    return this.#reliedOn(rows, name, space, () => this.reserveFor(rows, database, name));
  }

  /**
   * Returns the row of rule 5, or `undefined` if the collection is known to exist. Call it when the
   * write has its catalog, which any other change of the name outdates.
   */
  creatingRow(space: number): CreatingRow | undefined {
    const named = this.#bySpace.get(space);
    if (named?.listed.isDropped !== true) return undefined;
    const { key } = named;
    const listed = { ...named.listed, isDropped: undefined };
    const row = this.#rows.read(key);
    if (row instanceof Promise) row.catch(ignoreFailure); // a later write finds the page in the cache
    const stored = row instanceof Promise ? {} : readListed(row);
    if (stored.space === space && stored.isDropped !== true) return void (named.listed = listed);
    named.hasCreators = true;
    return { type: "put", key, value: encodeDocument(listed as DocumentObject) };
  }

  /** Creates the collections of these results of `creatingRow`, each in a commit of its own. */
  async createAll(rows: readonly Mutation[]): Promise<void> {
    for (const { key } of rows) {
      const [database, , name] = decodeKey(keyOfRow(key)) as ListEntry["parts"];
      await this.ensure(database, "collection", name);
    }
  }

  /**
   * Rule 6. Call it with the lock of the name, once the catalog of its space is outdated. No further
   * write can be proposed then, and an empty commit waits for those that have been.
   */
  async isStillMissing(space: number): Promise<boolean> {
    const named = this.#bySpace.get(space);
    if (named?.hasCreators !== true) return true;
    await this.#rows.write([], () => [{ type: "delete", key: BARRIER_KEY }], undefined, UNORDERED);
    return readListed(await this.#rows.readForWrite(named.key)).isDropped === true;
  }

  /** The space, made if there is none. A collection exists from then on. @throws {KvsError} `COLLECTION_IS_VIEW`. */
  ensure(database: string, kind: SpaceKind, name: string): number | Promise<number> {
    return this.#unlessView(this.#ensure(database, kind, name, false));
  }

  #unlessView<S extends number | undefined>(space: S | Promise<S>): S | Promise<S> {
    if (space instanceof Promise) return space.then((found) => this.#unlessView(found));
    const named = space === undefined ? undefined : this.#bySpace.get(space);
    return named?.listed.isView === true ? Promise.reject(isView(named.name)) : space;
  }

  /** @param isHidden Whether a reserved space is enough. */
  #ensure(database: string, kind: SpaceKind, name: string, isHidden: boolean): Soon<number> {
    const making = this.#beingMade(database, kind, name);
    if (making !== undefined && (isHidden || kind === "kv")) return making;
    if (making !== undefined) return making.then(() => this.#ensure(database, kind, name, false));
    const known = this.#named(database, kind, name);
    if (known !== undefined && (isHidden || known.listed.isDropped !== true)) return known.space;
    const label = lockKey(database, kind, name);
    const made = this.#make({ database, kind, name }, isHidden)
      .catch(this.#explain)
      .finally(() => this.#making.delete(label));
    this.#making.set(label, made);
    return made;
  }

  /** A space may be known meanwhile: a reserved collection has its own before it is created. */
  #beingMade(database: string, kind: SpaceKind, name: string): Promise<number> | undefined {
    return this.#making.size === 0 ? undefined : this.#making.get(lockKey(database, kind, name));
  }

  #named(database: string, kind: SpaceKind, name: string): Named | undefined {
    const recent = this.#recent.get(name);
    if (recent?.database === database && recent.kind === kind) return recent;
    const known = this.#known.get(lockKey(database, kind, name));
    if (known !== undefined) this.#recent.set(name, known);
    return known;
  }

  /** The space of a collection, made if there is none. That does not make the collection exist. */
  async reserve(database: string, name: string): Promise<number> {
    const place = { database, kind: "collection", name } as const;
    const found = await this.find(database, place.kind, name);
    return found ?? this.#make(place, true).catch(this.#explain);
  }

  /** Whether the collection of this space is known to have this name now. */
  isNamed(space: number, name: string): boolean {
    const named = this.#bySpace.get(space);
    return named?.name === name && named.listed.isView !== true && this.#isFresh(named);
  }

  /** @throws {KvsError} `COLLECTION_MOVED` unless `isNamed`. */
  requireNamed(space: number, name: string): void {
    if (!this.isNamed(space, name)) throw collectionMoved(name);
  }

  /** Of a space that was just found. */
  collationOf(space: number | undefined): object | undefined {
    return space === undefined ? undefined : this.#bySpace.get(space)?.listed.collation;
  }

  /** Of a space that was just found. */
  isSeries(space: number | undefined): boolean {
    return this.#hasSeenSeries && this.#bySpace.get(space ?? -1)?.listed.isSeries === true;
  }

  /** The space of a collection, if that is known to be a time series without a read. */
  knownSeries(database: string, name: string): number | undefined {
    if (!this.#hasSeenSeries) return undefined;
    const known = this.#named(database, "collection", name);
    return known?.listed.isSeries === true ? known.space : undefined;
  }

  /** Whether the collection that has this name for these rows is a time series. */
  isSeriesFor(rows: RowAccess, database: string, name: string): boolean | Promise<boolean> {
    if (rows.type === "transaction" && rows.isReadOnly) {
      const reading = rows.read(listKey(database, "collection", name));
      return Promise.resolve(reading).then((row) => readListed(row).isSeries === true);
    }
    const space = this.find(database, "collection", name);
    return space instanceof Promise
      ? space.then((found) => this.isSeries(found))
      : this.isSeries(space);
  }

  /** The collation of the collection that has this name for these rows. */
  collationFor(
    rows: RowAccess,
    database: string,
    name: string,
  ): object | undefined | Promise<object | undefined> {
    return andThen(this.listedFor(rows, database, name), ({ collation }) => collation);
  }

  /** The entry that a collection's name has for these rows. */
  listedFor(rows: RowAccess, database: string, name: string): Soon<Listed> {
    if (rows.type === "transaction" && rows.isReadOnly)
      return andThen(rows.read(listKey(database, "collection", name)), readListed);
    return andThen(
      this.find(database, "collection", name),
      (space) => this.#bySpace.get(space ?? -1)?.listed ?? {},
    );
  }

  /** Rule 1. */
  forget(database: string, names: readonly string[], decided: Promise<void>): void {
    const labels = names.map((name) => lockKey(database, "collection", name));
    this.#changeCount++;
    for (const [at, label] of labels.entries()) {
      const known = this.#known.get(label);
      this.#forget(known);
      this.#changing.set(label, decided);
      this.writes.noteMove(database, names[at]!, known?.space);
    }
    void decided.then(() => {
      for (const label of labels) {
        if (this.#changing.get(label) === decided) this.#changing.delete(label);
      }
    });
  }

  /**
   * Frees what is cached of dropped collections, and the names that another engine has dropped or renamed.
   * Rule 2 alone notices that only for a name that is used again.
   */
  async forgetDropped(): Promise<void> {
    for (const named of this.#isFollowing ? Array.from(this.#known.values()) : []) {
      await this.#rows.budget.wait();
      if (!this.#isFresh(named)) await this.#look(named);
      if (named.isCurrent && named.listed.isDropped === true) this.#forget(named);
    }
    await this.catalogs.forgetDropped(this.#bySpace);
  }

  /** The number of a space that is not listed here: a catalog names it. */
  async takeNumber(): Promise<number> {
    let space = FIRST_SPACE;
    const evaluate = async (): Promise<readonly Mutation[]> => {
      space = await this.#nextNumber();
      return [await advanceCounter(this.#rows, space)];
    };
    await this.#rows.write([COUNTER_ROW], evaluate, undefined, UNORDERED);
    return space;
  }

  async #nextNumber(): Promise<number> {
    const counter = await this.#rows.readForWrite(COUNTER_ROW);
    return counter === undefined ? FIRST_SPACE : readSpace(counter.value) + 1;
  }

  /** Names of a database's collections, sorted. */
  async collections(database: string): Promise<string[]> {
    return (await this.describeCollections(database)).map(({ name }) => name);
  }

  /** All collections of a database as of one moment, sorted; or the one of this name. */
  async describeCollections(database: string, only?: string): Promise<CollectionDescription[]> {
    const { from, to } = keyPrefixRange([database, "collection"]);
    const view = this.#rows.view();
    const all: CollectionDescription[] = [];
    const add = async (name: string, listed: Listed): Promise<void> => {
      if (!(await this.exists(listed, view))) return;
      const { options = {}, declared, rules } = await this.catalogs.entryIn(view, listed.space!);
      all.push({
        name,
        id: listed.space!,
        options,
        ...(declared && { declared }),
        ...(rules && { rules: decodeExact(rules) as object }),
      });
    };
    try {
      if (only !== undefined) {
        await add(only, readListed(await view.read(listKey(database, "collection", only))));
      } else {
        for await (const { parts, listed } of this.#entries(from, to, view))
          await add(parts[2], listed);
      }
      return all;
    } finally {
      view.close();
    }
  }

  /** In stored data, a collection that was dropped in place may have documents although its row has `isDropped`. */
  async exists({ space, isDropped }: Listed, rows: Walker = this.#rows): Promise<boolean> {
    if (space === undefined || isDropped !== true) return space !== undefined;
    for await (const some of rows.walk({ ...rowRange(space, undefined, undefined), limit: 1 })) {
      if (some.length > 0) return true;
    }
    return false;
  }

  /** Names of the databases that have a collection or a key, sorted. */
  async databasesInUse(): Promise<string[]> {
    const names = new Set<string>();
    for await (const { parts, listed } of this.#entries(undefined, undefined)) {
      const [database, kind] = parts;
      const asked = kind === "kv" ? { ...listed, isDropped: true } : listed;
      if (!names.has(database) && (await this.exists(asked))) names.add(database);
    }
    return [...names];
  }

  /** Names of the databases that something was written into, sorted. */
  async databases(): Promise<string[]> {
    const names = new Set<string>();
    for await (const { parts } of this.#entries(undefined, undefined)) names.add(parts[0]);
    return [...names];
  }

  /** The collections of all databases whose names begin so. */
  async collectionsWithPrefix(prefix: string): Promise<[database: string, collection: string][]> {
    const found: [string, string][] = [];
    for await (const { parts, listed } of this.#entries(undefined, undefined)) {
      const [database, kind, name] = parts;
      if (kind === "collection" && name.startsWith(prefix) && (await this.exists(listed)))
        found.push([database, name]);
    }
    return found;
  }

  /** The names of the collection that has this space now. It reads the whole list. */
  async namesOf(space: number): Promise<{ database: string; collection: string } | undefined> {
    for await (const { parts, listed } of this.#entries(undefined, undefined))
      if (listed.space === space) return { database: parts[0], collection: parts[2] };
    return undefined;
  }

  /** Database, kind and name of each space in a part of the list, in order, and what stands there. */
  async *#entries(
    from: Uint8Array | undefined,
    to: Uint8Array | undefined,
    source: Walker = this.#rows,
  ): AsyncGenerator<ListEntry, void, undefined> {
    for await (const rows of source.walk(rowRange(SPACE_LIST, from, to))) {
      for (const row of rows) {
        const parts = decodeKey(keyOfRow(row.key)) as ListEntry["parts"] | null;
        if (Array.isArray(parts)) yield { parts, listed: readListed(row) };
      }
    }
  }

  /** The database of a key or document; `undefined` for other rows, and in a space that nobody has asked for. */
  databaseOf(row: Uint8Array): string | undefined {
    return this.databaseOfSpace(spaceOfRow(row));
  }

  /** The same, by the space of the row. */
  databaseOfSpace(space: number): string | undefined {
    return this.#bySpace.get(space)?.database;
  }

  /** A row for people, such as `key "a" of database app`; `undefined` for what is not theirs. */
  describe(row: Uint8Array): string | undefined {
    try {
      const [space, key] = [spaceOfRow(row), keyOfRow(row)];
      if (space === SPACE_LIST) {
        const [database, , name] = decodeKey(key) as ListEntry["parts"];
        return `the name of collection ${name} of database ${database}`;
      }
      const named = this.#bySpace.get(space === SPACE_CATALOG ? spaceOfRow(key) : space);
      if (named === undefined) return this.catalogs.describeIndex(space);
      const { database, kind, name } = named;
      if (kind === "kv") return `key ${describeKey(decodeKey(key))} of database ${database}`;
      if (space !== SPACE_CATALOG && named.listed.isSeries === true)
        return `points of time series ${name} of database ${database}`;
      const part = space === SPACE_CATALOG ? "the catalog" : `document ${describeIdKey(key)}`;
      return `${part} of collection ${name} of database ${database}`;
    } catch {
      return undefined; // a bound of a range is not always a key
    }
  }

  /** Rule 2. */
  #isFresh({ kind, readAt }: Named): boolean {
    return !this.#isFollowing || kind === "kv" || readAt === this.#rows.publishedTs;
  }

  /** Rule 4. @param again Asks for the name again. */
  #reliedOn<S extends number | undefined>(
    rows: TransactionAccess,
    name: string,
    space: S | Promise<S>,
    again: () => S | Promise<S>,
  ): S | Promise<S> {
    if (space instanceof Promise)
      return space.then((found) => this.#reliedOn(rows, name, found, again));
    if (space === undefined) return space;
    const named = this.#bySpace.get(space);
    if (named?.name !== name) return again();
    rows.dependOnName(named);
    return space;
  }

  #know(place: Place, key: Uint8Array, listed: Listed, readAt: Timestamp): void {
    const label = lockKey(place.database, place.kind, place.name);
    const known = this.#known.get(label);
    const { space, movedAt: version = 0 } = listed;
    this.#hasSeenSeries ||= listed.isSeries === true;
    if (known !== undefined && known.space === space && known.version === version) {
      Object.assign(known, { listed, readAt });
      return;
    }
    this.#forget(known);
    if (space === undefined) return;
    this.#forget(this.#bySpace.get(space));
    const named = {
      ...place,
      space,
      key,
      version,
      isCurrent: true,
      listed,
      readAt,
      hasCreators: false,
    };
    this.#known.set(label, named);
    this.#bySpace.set(space, named);
  }

  #forget(named: Named | undefined): void {
    if (named === undefined) return;
    named.isCurrent = false;
    this.#known.delete(lockKey(named.database, named.kind, named.name));
    this.#recent.delete(named.name);
    this.#bySpace.delete(named.space);
    this.catalogs.forgetSeen(named.space);
  }

  readonly #explain = (error: unknown): never => {
    throw this.#closedFor ?? error;
  };

  async #noteAbsent(
    found: number | undefined | Promise<number | undefined>,
    note: () => Promise<number | undefined>,
  ): Promise<number | undefined> {
    return (await found) ?? (await note());
  }

  async #look(place: Place): Promise<number | undefined> {
    const rows = this.#rows;
    const label = lockKey(place.database, place.kind, place.name);
    const key = this.#known.get(label)?.key ?? listKey(place.database, place.kind, place.name);
    for (;;) {
      const changing = this.#changing.get(label);
      if (changing !== undefined) {
        await changing;
        continue;
      }
      const [changeCount, readAt] = [this.#changeCount, rows.publishedTs];
      const listed = readListed(
        await (this.#isFollowing ? rows.read(key) : rows.readForWrite(key)),
      );
      // A full disk has left a change in doubt. This ends when it is durable, or says why not.
      if ((listed.movedAt ?? 0) > rows.publishedTs)
        await rows.write([], () => [], undefined, UNORDERED);
      if (changeCount !== this.#changeCount) continue;
      this.#know(place, key, listed, readAt);
      return listed.space;
    }
  }

  async #make(place: Place, isHidden: boolean): Promise<number> {
    const key = listKey(place.database, place.kind, place.name);
    const evaluate = async (): Promise<readonly Mutation[]> => {
      const listed = readListed(await this.#rows.readForWrite(key));
      if (listed.space !== undefined && (isHidden || listed.isDropped !== true)) return [];
      const space = listed.space ?? (await this.#nextNumber());
      const { versions } = this.catalogs;
      const raised = place.kind === "kv" ? listed : await versions.withStoreFloor(listed);
      const made = { ...raised, space, isDropped: isHidden || undefined };
      const put = { type: "put", key, value: encodeDocument(made as DocumentObject) } as const;
      if (listed.space !== undefined) return [put];
      const bounds = place.kind === "kv" ? [] : versions.rowsOfNew(space);
      return [await advanceCounter(this.#rows, space), put, ...bounds];
    };
    // The write that needs the space waits for it: it must not wait for that one.
    await this.#rows.write([COUNTER_ROW, key], evaluate, undefined, UNORDERED);
    return (await this.#look(place)) ?? this.#make(place, isHidden);
  }
}

export function isView(name: string): KvsError {
  const message = `${quote(name)} is a view, not a collection; views are read-only, and can be read only with a MongoDB driver`;
  return protocolError("COLLECTION_IS_VIEW", message, { details: { mongoCode: 166 } });
}

/** The row of a space in the list. */
export function listKey(database: string, kind: SpaceKind, name: string): Uint8Array {
  return rowKey(SPACE_LIST, encodeKey([database, kind, name]));
}

function lockKey(database: string, kind: SpaceKind, name: string): string {
  return `${database}/${kind}/${name}`;
}

interface ListEntry {
  readonly parts: [database: string, kind: string, name: string];
  readonly listed: Listed;
}

type Walker = Pick<RowView, "walk">;

/** @param row `undefined` if the list lacks the name. @throws {KvsError} `QUERY_DAMAGED_ROW`. */
export function readListed(row: VersionedValue | undefined): Listed {
  if (row === undefined) return {};
  const listed = decodeDocument(row.value) as Listed;
  if (listed.space !== undefined || listed.movedAt === undefined) readSpace(row.value);
  return listed.movedAt === MOVED_NOW ? { ...listed, movedAt: row.version } : listed;
}

function spaceIn(row: VersionedValue | undefined, name: string): number | undefined {
  const listed = readListed(row);
  if (listed.isView === true) throw isView(name);
  return listed.space;
}

/** The number of a space, from its row in the list. @throws {KvsError} `QUERY_DAMAGED_ROW`. */
export function readSpace(value: Uint8Array): number {
  const { space } = decodeDocument(value) as DocumentObject;
  if (typeof space === "number" && Number.isInteger(space) && space >= FIRST_SPACE) return space;
  const message = "the list of databases and collections is damaged; restore from a backup";
  throw new KvsError("QUERY_DAMAGED_ROW", message, { outcome: "none" });
}

const SHOWN_MAX = 100;

/** A key of `db.kv`, for a message. */
export function describeKey(key: Key): string {
  const shown = JSON.stringify(key, (_name, value: unknown) =>
    value instanceof Uint8Array ? `${value.length} bytes` : value,
  );
  return shown.length > SHOWN_MAX ? `${shown.slice(0, SHOWN_MAX)}…` : shown;
}

/** The `_id` in the key of a document, for a message. */
export function describeIdKey(key: Uint8Array): string {
  const { value } = readValueKey(key, 0, false);
  return typeof value === "string" ? describeKey(value) : showValue(value);
}
