import {
  type DocumentObject,
  type MemberNames,
  decodeExact,
  encodeDocument,
  toPlain,
} from "@kvs/codec/internal";
import {
  type ErrorDetails,
  KvsError,
  ManyFields,
  type Soon,
  type Trace,
  assert,
  sleep,
} from "@kvs/env/internal";
import {
  type CreateCollectionOptions,
  type Declaration,
  type GatewayCollectionOptions,
  type IndexDescription,
  type IndexState,
  type NumberedWrite,
  QUERY_LIMITS,
  type RequestContext,
} from "@kvs/protocol/internal";
import { type Mutation, type Timestamp, UNORDERED, type VersionedValue } from "@kvs/txn/internal";
import { type RowAccess, type RowView } from "../rows/row-access.ts";
import { type RowStore } from "../rows/row-store.ts";
import { SPACE_CATALOG, keyOfRow, rowKey, rowRange, spaceOfRow } from "../rows/rows.ts";
import { ChoiceCache } from "../plans/choice-cache.ts";
import { CollectionCaches } from "./collection-caches.ts";
import { CollectionSchema, type NextDemands, compileNext } from "./collection-schema.ts";
import { Defaults } from "../language/schema/defaults.ts";
import { ID_INDEX, compileIndex } from "./index-definition.ts";
import { namesOf } from "./indexed-members.ts";
import type { Index, IndexPlanner, NamedDefinition } from "./index-kind.ts";
import { kindOf } from "./index-kinds.ts";
import { WriteScratch } from "./write-scratch.ts";
import { IndexReads } from "./index-reads.ts";
import { type OrderIndex, Sequences, isOrderDefinition } from "./natural/order-index.ts";
import { capOf } from "./natural/order-options.ts";
import { ShapeCache } from "./shape-cache.ts";
import { Backlogs } from "./packed/backlog.ts";
import type { PackedIndex } from "./packed/packed-view.ts";
import type { Shared } from "./packed/packing.ts";
import { requestMemoryOf } from "../language/sort/external-sorter.ts";
import { PendingCache } from "./packed/pending-documents.ts";
import type { DatabaseOf } from "./packed/step-memory.ts";
import { RecentlyPacked } from "./series/recently-packed.ts";
import type { Series } from "./series/series-rows.ts";
import type { Listed } from "./space-list.ts";
import { VersionFloors } from "./version-floors.ts";
import { CompiledRules } from "../language/rules/compiled-rules.ts";

/** What a collection has besides its documents, as its row in space 2 stores it. */
export interface CatalogEntry {
  readonly indexes: readonly StoredIndex[];
  /** Why the latest builds that failed did so: their callers may ask another leader. */
  readonly failures?: readonly BuildFailure[];
  /** Encoded `SchemaRules`. */
  readonly schema?: Uint8Array;
  /** Encoded `DocumentRules`. */
  readonly rules?: Uint8Array;
  readonly options?: CreateCollectionOptions & GatewayCollectionOptions;
  /** If it is present, only the request `declare` changes the schema and the validator. */
  readonly declared?: Declaration;
  /** Of a time series: the length of its windows, which stays when its options change. */
  readonly windowMs?: number;
  /** Set for a time series with a `metaField`, unless it was created before format 18. */
  readonly hasDirectory?: true;
  /** Whether no name leads to the space any more, and its rows are being freed. */
  readonly isDropped?: true;
}

/** What one commit does to some catalogs. */
export interface CatalogChanges {
  /** By the space of the collection; `undefined` removes its entry. */
  readonly entries: ReadonlyMap<number, CatalogEntry | undefined>;
  /** Further rows of the commit. */
  readonly rows?: readonly Mutation[];
  /** Is called between the outdating of the catalogs and the proposal, with a promise of the commit's end. */
  readonly proposing?: (decided: Promise<void>) => Promise<void>;
}

export interface StoredIndex {
  readonly space: number;
  readonly state: IndexState;
  readonly definition: NamedDefinition;
  /** Set for a geospatial index, unless it is outdated: geo/geo-rule.ts. */
  readonly readsGeoJsonFirst?: true;
  /**
   * Set while the engine builds this index to replace an outdated one, whose space it holds. Users do not see such a build.
   * It has the definition of that index, and is dropped with it. Needs format 25.
   */
  readonly rebuilds?: number;
}

export interface BuildFailure {
  readonly space: number;
  readonly name: string;
  readonly code: string;
  readonly message: string;
  readonly details: ErrorDetails;
  /** As the build's `StoredIndex.rebuilds`. */
  readonly rebuilds?: number;
}

/** One version of a collection's entry, compiled. */
export class Catalog extends ManyFields {
  /** The space of the collection. */
  readonly space: number;
  readonly key: Uint8Array;
  /** That of its row; 0 if there is none. */
  readonly version: Timestamp;
  readonly entry: CatalogEntry;
  readonly indexes: readonly Index[];
  /** Present if it has insertion order. Of the lists here, only `indexes` has that index. */
  readonly order: OrderIndex | undefined;
  /** Present if it is a time series. Its indexes have no rows, so of the lists here only `indexes` has them. */
  readonly series: Series | undefined;
  /** The indexes that writes maintain. */
  readonly maintained: readonly Index[];
  /** Those of them that have entries, and the members of a document that these read; and the others. */
  readonly unpacked: readonly Index[];
  readonly members: MemberNames | "all";
  readonly packed: readonly PackedIndex[];
  /** The indexes that are built. They are sorted by name, so the order of their creation decides no plan. */
  readonly ready: readonly Index[];
  /** Those of them that queries use. */
  readonly visible: readonly Index[];
  /** Of the visible indexes that serve ordinary conditions. */
  readonly planners: readonly IndexPlanner[];
  /** The indexes that queries have chosen. */
  readonly choices: ChoiceCache = new ChoiceCache();
  /** The timestamp at which a query last found it. */
  seenAt: Timestamp | undefined;
  /** Whether writes may be derived from it. Only `Catalogs` sets it. */
  isCurrent = false;
  #schemas: readonly CollectionSchema[] | undefined;
  #rules: CompiledRules | undefined;
  #defaults: Defaults | undefined;
  #next: NextDemands | undefined;

  constructor(space: number, row: VersionedValue | undefined) {
    super();
    this.space = space;
    this.key = catalogKey(space);
    this.version = row?.version ?? 0;
    this.entry = entryOf(row);
    this.indexes = this.entry.indexes.map(({ definition, space: own, state, ...rules }) =>
      compileIndex(definition, own, state, rules),
    );
    const ordering = this.indexes.find(({ definition }) => isOrderDefinition(definition));
    this.series = seriesIn(this.entry, space);
    const others = this.series ? [] : this.indexes.filter((index) => index !== ordering);
    this.order =
      ordering?.state === "ready"
        ? { space: ordering.space, cap: capOf(this.entry.options) }
        : undefined;
    this.ready = others
      .filter(({ state }) => state === "ready")
      .toSorted((left, right) => (left.name < right.name ? -1 : 1));
    this.visible = this.ready.filter(({ definition }) => definition.hidden !== true);
    this.planners = this.visible.flatMap(({ planner }) => planner ?? []);
    this.maintained = others.filter(({ state }) => state !== "dropping");
    this.unpacked = this.maintained.filter(({ packed }) => packed === undefined);
    this.members = namesOf(this.unpacked);
    this.packed = this.maintained.filter((each): each is PackedIndex => each.packed !== undefined);
  }

  get rules(): CompiledRules | undefined {
    return (this.#rules ??= this.entry.rules && new CompiledRules(this.entry.rules));
  }

  get defaults(): Defaults | undefined {
    const encoded = this.entry.declared?.defaults;
    return encoded && (this.#defaults ??= Defaults.of(encoded));
  }

  /** Present while a migration lets documents match either `schemas` or these. */
  get next(): NextDemands | undefined {
    const encoded = this.entry.declared?.next;
    return encoded && (this.#next ??= compileNext(encoded, this.entry.options));
  }

  /** Its schema and its validator. They are compiled at the first write: queries do not need them. */
  get schemas(): readonly CollectionSchema[] {
    const { schema, options } = this.entry;
    return (this.#schemas ??= [
      schema && CollectionSchema.of(schema),
      options && CollectionSchema.ofValidator(options),
    ].filter((each) => each !== undefined));
  }
}

function seriesIn(entry: CatalogEntry, space: number): Series | undefined {
  const { options, windowMs = 0, hasDirectory = false } = entry;
  if (options?.timeseries === undefined) return undefined;
  const { timeField, metaField } = options.timeseries;
  return { space, timeField, metaField, windowMs, hasDirectory };
}

export function entryOf(row: VersionedValue | undefined): CatalogEntry {
  if (row === undefined) return { indexes: [] };
  return decodeExact(row.value, ENTRY_LIMITS) as unknown as CatalogEntry;
}

/** A validator may nest deeper than a document. */
const ENTRY_LIMITS = { depthMax: QUERY_LIMITS.depthMax! + 2 };

/** How long a change waits for prepared transactions, as a write waits for their locks; and how often it looks. */
const PREPARED_WAIT_MS = 5000;
const PREPARED_LOOK_MS = 20;

/**
 * The catalogs of all collections of a store.
 *
 * A write must have the rows of exactly those indexes that exist when it is applied. Locking the catalog for each write
 * would make all writes of a collection wait for each other. Instead:
 *
 * 1. Only the engine that evaluates writes changes a catalog, so it keeps the current one in memory.
 * 2. A change clears `isCurrent` before it is proposed. Each write tests that flag in the turn that proposes it. So all
 *    that were derived from the old catalog are applied before the change, and the others are evaluated again.
 * 3. A prepared transaction has passed its test and is applied later, so a change waits until none writes documents
 *    of the collection, or has read any: a rename or a drop would change what it was told.
 * 4. A query reads the catalog at its own moment, on whatever node.
 */
export class Catalogs extends ManyFields {
  readonly scratch: WriteScratch = new WriteScratch();
  readonly reads: IndexReads;
  readonly pending: PendingCache;
  readonly backlogs: Backlogs;
  readonly sequences: Sequences;
  readonly versions: VersionFloors;
  readonly recentlyPacked: RecentlyPacked = new RecentlyPacked();
  readonly shapes: ShapeCache = new ShapeCache();
  readonly caches: CollectionCaches = new CollectionCaches();
  readonly #rows: RowStore;
  readonly #databaseOf: DatabaseOf;
  #cacheUser: number | undefined;
  readonly #current = new Map<number, Catalog>();
  /** What queries have seen last. */
  readonly #seen = new Map<number, Catalog>();
  /** Settles when the change that is proposed is decided. */
  readonly #changing = new Map<number, Promise<void>>();
  /** See `hold`. */
  readonly #held = new Map<number, { readonly database: string; readonly catalog: Catalog }>();
  #changeCount = 0;
  /** Called after a change of a collection's entry, also if nobody knows whether it took effect. */
  onChanged: ((space: number) => void) | undefined;

  constructor(
    rows: RowStore,
    databaseOf: DatabaseOf = () => undefined,
    listedOf: (space: number) => Listed | undefined = () => undefined,
  ) {
    super();
    this.#rows = rows;
    this.#databaseOf = databaseOf;
    this.reads = new IndexReads(() => rows.clock.wallMs());
    this.pending = new PendingCache(rows.clock, requestMemoryOf(rows.sortSpace), databaseOf);
    this.backlogs = new Backlogs(rows);
    this.sequences = new Sequences(rows);
    this.versions = new VersionFloors(rows, listedOf);
  }

  /** Gets the warnings of schemas. */
  get trace(): Trace {
    return this.#rows.trace;
  }

  /** For the queries that take or give tokens of pages. */
  get tokenSeals(): RowStore["tokenSeals"] {
    return this.#rows.tokenSeals;
  }

  /** How the indexes of a collection use the caches. A tenant has one database, so that stands for their owner. */
  sharedFor(space: number): Shared {
    const caches = this.#rows.indexCaches;
    const user = (this.#cacheUser ??= caches.newUser());
    return { caches, owner: this.#databaseOf(space), group: this.caches.groupOf(space), user };
  }

  /** The catalog for a write that is evaluated now. It may be out of date again when a promise of it resolves. */
  current(space: number): Soon<Catalog> {
    return this.#current.get(space) ?? this.#load(space);
  }

  /** The catalog as of the moment of these rows. */
  seenBy(rows: Pick<RowView, "read" | "timestamp">, space: number): Soon<Catalog> {
    const seen = this.#seen.get(space);
    if (rows.timestamp !== undefined && seen?.seenAt === rows.timestamp) return seen;
    const found = rows.read(seen?.key ?? catalogKey(space));
    if (found instanceof Promise) return found.then((row) => this.#compiled(space, row));
    const catalog = this.#compiled(space, found);
    catalog.seenAt = rows.timestamp;
    return catalog;
  }

  /** The entry as of the moment of these rows. Nothing is compiled or kept. */
  async entryIn(rows: Pick<RowView, "read">, space: number): Promise<CatalogEntry> {
    return entryOf(await rows.read(catalogKey(space)));
  }

  /** The entry for a change that has locked it. */
  async newest(space: number): Promise<CatalogEntry> {
    return entryOf(await this.#rows.readForWrite(catalogKey(space)));
  }

  /**
   * Has writes and the builder take this entry for that of a space, whatever is stored. Only this engine knows of it: to
   * any later one, a space that is stored as dropped is one to be freed.
   */
  hold(database: string, space: number, entry: CatalogEntry): void {
    const catalog = new Catalog(space, { value: encodeEntry(entry), version: 0 });
    catalog.isCurrent = true;
    this.#held.set(space, { database, catalog });
  }

  /** The catalogs that are held for a database. */
  heldFor(database: string): Catalog[] {
    return [...this.#held.values()].flatMap((held) =>
      held.database === database ? held.catalog : [],
    );
  }

  /** Ends `hold`, unless it has ended. The stored entry counts again. */
  release(space: number): void {
    const catalog = this.#held.get(space)?.catalog;
    if (catalog === undefined) return;
    catalog.isCurrent = false;
    this.#held.delete(space);
    if (!this.#changing.has(space)) this.onChanged?.(space);
  }

  /** Frees what queries keep of a space that has lost its name. */
  forgetSeen(space: number): void {
    this.#seen.delete(space);
    this.caches.evict(space);
  }

  /**
   * Calls `forgetSeen` for the dropped collections, which a query at an old snapshot may have cached again.
   *
   * @param named Spaces that are known to have a name. Read-only transactions use others without making their names known.
   */
  async forgetDropped(named: ReadonlyMap<number, unknown>): Promise<void> {
    for (const space of new Set([...this.#seen.keys(), ...this.caches.spaces])) {
      if (named.has(space)) continue;
      await this.#rows.budget.wait();
      const row = await this.#rows.read(catalogKey(space));
      if (row === undefined || entryOf(row).isDropped === true) this.forgetSeen(space);
    }
  }

  /** Frees what is kept of a space whose rows are gone. */
  forget(space: number): void {
    this.forgetSeen(space);
    this.#current.delete(space);
    this.sequences.forget(space);
    this.versions.forget(space);
  }

  /** A row in this space for people, if it is that of an index which this engine has written. */
  describeIndex(space: number): string | undefined {
    const indexes = [...this.#current.values()].flatMap((catalog) => catalog.indexes);
    const index = indexes.find((each) => each.space === space);
    return index && `a key of the index ${JSON.stringify(index.name)}`;
  }

  /** The spaces of the collections that have an entry. */
  async spaces(): Promise<number[]> {
    const spaces: number[] = [];
    for await (const rows of this.#rows.walk(rowRange(SPACE_CATALOG, undefined, undefined))) {
      for (const { key } of rows) spaces.push(spaceOfRow(keyOfRow(key)));
    }
    return spaces;
  }

  /**
   * Changes the entry of a collection.
   *
   * @param change Gives the new entry; `undefined`: it stays. It may be called more than once.
   * @returns Whether it was changed.
   * @throws {KvsError} `TXN_LOCK_TIMEOUT` (retryable); as `RowAccess.write`; what `change` throws.
   */
  async change(
    space: number,
    change: (entry: CatalogEntry) => CatalogEntry | undefined,
    number?: NumberedWrite,
    onCommit?: RequestContext["onCommit"],
  ): Promise<boolean> {
    const evaluate = async (): Promise<CatalogChanges> => {
      const before = await this.newest(space);
      const entry = change(before);
      assert(entry === undefined || !revivesIndex(before, entry), "a dropped index stays dropped");
      return { entries: new Map(entry === undefined ? [] : [[space, entry]]) };
    };
    return this.changeAll({ spaces: [space], keys: [] }, evaluate, number, onCommit);
  }

  /**
   * As `change`, for several catalogs and further rows. If anything is written, the writes under way in all of these
   * spaces are evaluated again.
   */
  async changeAll(
    { spaces, keys }: { readonly spaces: readonly number[]; readonly keys: readonly Uint8Array[] },
    change: () => Promise<CatalogChanges>,
    number?: NumberedWrite,
    onCommit?: RequestContext["onCommit"],
  ): Promise<boolean> {
    const decided = Promise.withResolvers<void>();
    const evaluate = async (): Promise<readonly Mutation[]> => {
      const { entries, rows = [], proposing } = await change();
      const mutations = [...rows, ...Array.from(entries, mutationOf)];
      if (mutations.length === 0) return [];
      await this.#outdate(spaces, decided.promise);
      if (proposing !== undefined) await proposing(decided.promise);
      return mutations;
    };
    try {
      // Writes that wait for this one have their places, so it must not wait for them.
      const locked = [...keys, ...spaces.map(catalogKey)];
      const version = await this.#rows.write(locked, evaluate, number, UNORDERED);
      if (version !== undefined) onCommit?.(version);
      return version !== undefined;
    } finally {
      this.#endChange(spaces, decided);
    }
  }

  /** As `changeAll`, for a transaction that has locked and written the catalogs itself. */
  async changeBy<T>(
    spaces: readonly number[],
    commit: (decided: Promise<void>) => Promise<T>,
  ): Promise<T> {
    const decided = Promise.withResolvers<void>();
    try {
      await this.#outdate(spaces, decided.promise);
      return await commit(decided.promise);
    } finally {
      this.#endChange(spaces, decided);
    }
  }

  #endChange(spaces: readonly number[], decided: PromiseWithResolvers<void>): void {
    for (const space of spaces) {
      if (this.#changing.get(space) !== decided.promise) continue;
      this.#changing.delete(space);
      this.onChanged?.(space);
    }
    decided.resolve();
  }

  /** Rules 2 and 3. */
  async #outdate(spaces: readonly number[], decided: Promise<void>): Promise<void> {
    const { clock, transactions } = this.#rows;
    const endMs = clock.monotonicMs() + PREPARED_WAIT_MS;
    for (;;) {
      const prepared = spaces
        .map((space) => transactions.preparedIn(rowRange(space, undefined, undefined)))
        .find((key) => key !== undefined);
      if (prepared === undefined) break;
      if (clock.monotonicMs() > endMs) throw stillPrepared(prepared);
      await sleep(clock, PREPARED_LOOK_MS);
    }
    for (const space of spaces) {
      const current = this.#current.get(space);
      if (current !== undefined) current.isCurrent = false;
      this.#current.delete(space);
      this.#changing.set(space, decided);
    }
    this.#changeCount++;
  }

  #load(space: number): Soon<Catalog> {
    const changing = this.#changing.get(space);
    if (changing !== undefined) return changing.then(() => this.current(space));
    const held = this.#held.get(space);
    if (held !== undefined) return held.catalog;
    const found = this.#rows.readForWrite(catalogKey(space));
    if (!(found instanceof Promise)) return this.#makeCurrent(space, found);
    const changeCount = this.#changeCount;
    return found.then((row) => {
      const isStill = changeCount === this.#changeCount && !this.#current.has(space);
      return isStill ? this.#makeCurrent(space, row) : this.current(space);
    });
  }

  #makeCurrent(space: number, row: VersionedValue | undefined): Catalog {
    assert(!this.#changing.has(space), "no catalog becomes current while a change is proposed");
    assert(!this.#current.has(space), "a collection has at most one current catalog");
    const catalog = new Catalog(space, row);
    catalog.isCurrent = true;
    this.#current.set(space, catalog);
    return catalog;
  }

  #compiled(space: number, row: VersionedValue | undefined): Catalog {
    let catalog = this.#seen.get(space);
    if (catalog?.version !== (row?.version ?? 0)) {
      catalog = new Catalog(space, row);
      this.#seen.set(space, catalog);
    }
    return catalog;
  }
}

/**
 * The entry with an index in another state; `undefined` if it is not in the state `from`. An index that becomes ready drops the
 * one of the same name, which it was built to replace.
 */
export function withState(
  entry: CatalogEntry,
  space: number,
  from: IndexState,
  to: IndexState,
): CatalogEntry | undefined {
  const index = entry.indexes.find((each) => each.space === space);
  if (index?.state !== from) return undefined;
  const { rebuilds: _, ...rest } = index;
  const changed = { ...(to === "ready" ? rest : index), state: to };
  const indexes = entry.indexes.map((each) => (each === index ? changed : each));
  const isReplaced = (each: StoredIndex): boolean =>
    to === "ready" && each.state === "ready" && each.definition.name === index.definition.name;
  return withDropped({ ...entry, indexes }, living(entry).filter(isReplaced));
}

/** The entry in which these of its indexes are being dropped, with their rebuilds. */
export function withDropped(entry: CatalogEntry, dropped: readonly StoredIndex[]): CatalogEntry {
  const indexes = entry.indexes.map((each): StoredIndex =>
    dropped.some((index) => index === each || index.space === each.rebuilds)
      ? { ...each, state: "dropping" }
      : each,
  );
  return { ...entry, indexes };
}

/** Whether a change has writes maintain an index again. Such an index would lack the writes in between. */
function revivesIndex(before: CatalogEntry, after: CatalogEntry): boolean {
  const isMaintained = ({ indexes }: CatalogEntry, space: number): boolean =>
    indexes.some((index) => index.space === space && index.state !== "dropping");
  return before.indexes.some(
    ({ space }) => !isMaintained(before, space) && isMaintained(after, space),
  );
}

/** The entry of a collection that is dropped. */
export function droppedEntry({ indexes }: CatalogEntry): CatalogEntry {
  return { indexes: indexes.map((index) => ({ ...index, state: "dropping" })), isDropped: true };
}

function mutationOf([space, entry]: [number, CatalogEntry | undefined]): Mutation {
  const key = catalogKey(space);
  if (entry === undefined) return { type: "delete", key };
  return { type: "put", key, value: encodeEntry(entry) };
}

export function encodeEntry(entry: CatalogEntry): Uint8Array {
  return encodeDocument(entry as unknown as DocumentObject, ENTRY_LIMITS);
}

/** The row of the catalog of a collection. */
export function catalogKey(space: number): Uint8Array {
  return rowKey(SPACE_CATALOG, rowKey(space, new Uint8Array(0)));
}

function stillPrepared(key: string): KvsError {
  const message =
    `cannot change the collection's name, indexes or schema while a prepared transaction has locked ${key}; ` +
    "commit or roll back that transaction, and try again";
  return new KvsError("TXN_LOCK_TIMEOUT", message, { outcome: "none", retryable: true });
}

/** The indexes of a collection as users see them. */
export function describeIndexes(entry: CatalogEntry): IndexDescription[] {
  const all = [{ definition: withOwnCollation(entry, ID_INDEX), state: "ready" }, ...living(entry)];
  return all.map(({ definition, state }) => {
    const plain = toPlain(definition as unknown as DocumentObject) as unknown as NamedDefinition;
    return {
      ...plain,
      key: Object.fromEntries(definition.key),
      state: state as IndexDescription["state"],
    };
  });
}

/** A definition with the collation of its collection, if it inherits that. */
export function withOwnCollation(
  { options }: CatalogEntry,
  definition: NamedDefinition,
): NamedDefinition {
  const collation = options?.collation;
  return collation === undefined || !kindOf(definition.key).inheritsCollation
    ? definition
    : { ...definition, collation };
}

/** Without the hidden indexes: that of insertion order, the one that keeps ids apart under a collation, and rebuilds. */
export function living({ indexes }: CatalogEntry): StoredIndex[] {
  return indexes.filter(
    ({ state, definition, rebuilds }) =>
      state !== "dropping" && definition.name !== ID_INDEX.name && rebuilds === undefined,
  );
}

/** The catalogs of the collections that a transaction has created and not committed yet, by name or space. */
export interface NewCatalogs {
  catalogOf(collection: string | number | undefined): Catalog | undefined;
  collationOf(collection: string | number | undefined): object | undefined;
}

/** The rows of a transaction carry its new catalogs without knowing their type. */
export function newCatalogsOf(rows: RowAccess | RowView): NewCatalogs | undefined {
  return "created" in rows ? (rows.created as NewCatalogs | undefined) : undefined;
}
