import { type DocumentObject, MemberNames, decodeExact, encodeDocument } from "@kvs/codec";
import { type ErrorDetails, KvsError, type Trace, sleep } from "@kvs/env";
import { type IndexState, type NumberedWrite } from "@kvs/protocol";
import { type Mutation, type Timestamp, UNORDERED, type VersionedValue } from "@kvs/txn";
import { type RowView } from "../database/row-access.ts";
import { type RowStore } from "../database/row-store.ts";
import { SPACE_CATALOG, keyOfRow, rowKey, rowRange, spaceOfRow } from "../database/rows.ts";
import { ChoiceCache } from "../plan/choice-cache.ts";
import { CollectionSchema } from "../schema/collection-schema.ts";
import { type Index, type NamedDefinition, compileIndex } from "./index-definition.ts";

/** What a collection has besides its documents, as its row in space 2 stores it. */
export interface CatalogEntry {
  readonly indexes: readonly StoredIndex[];
  /** Why the latest builds that failed did so: their callers may ask another leader. */
  readonly failures?: readonly BuildFailure[];
  /** Encoded `SchemaRules`. */
  readonly schema?: Uint8Array;
}

export interface StoredIndex {
  readonly space: number;
  readonly state: IndexState;
  readonly definition: NamedDefinition;
}

export interface BuildFailure {
  readonly space: number;
  readonly name: string;
  readonly code: string;
  readonly message: string;
  readonly details: ErrorDetails;
}

/** One version of a collection's entry, compiled. */
export class Catalog {
  /** The space of the collection. */
  readonly space: number;
  readonly key: Uint8Array;
  /** That of its row; 0 if there is none. */
  readonly version: Timestamp;
  readonly entry: CatalogEntry;
  readonly indexes: readonly Index[];
  /** The indexes that writes maintain, and the members of a document that these read. */
  readonly maintained: readonly Index[];
  readonly members: MemberNames;
  /** The indexes that queries use. They are sorted by name, so the order of their creation decides no plan. */
  readonly ready: readonly Index[];
  /** The indexes that queries have chosen. */
  readonly choices: ChoiceCache = new ChoiceCache();
  /** The timestamp at which a query last found it. */
  seenAt: Timestamp | undefined;
  /** Whether writes may be derived from it. Only `Catalogs` sets it. */
  isCurrent = false;
  #schema: CollectionSchema | undefined;

  constructor(space: number, row: VersionedValue | undefined) {
    this.space = space;
    this.key = catalogKey(space);
    this.version = row?.version ?? 0;
    this.entry =
      row === undefined ? { indexes: [] } : (decodeExact(row.value) as unknown as CatalogEntry);
    this.indexes = this.entry.indexes.map((each) =>
      compileIndex(each.definition, each.space, each.state),
    );
    this.ready = this.indexes
      .filter(({ state }) => state === "ready")
      .toSorted((left, right) => (left.name < right.name ? -1 : 1));
    this.maintained = this.indexes.filter(({ state }) => state !== "dropping");
    this.members = new MemberNames(new Set(this.maintained.flatMap(({ members }) => [...members])));
  }

  /** Compiled at the first write: queries do not need it. */
  get schema(): CollectionSchema | undefined {
    const { schema } = this.entry;
    return schema && (this.#schema ??= new CollectionSchema(schema));
  }
}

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
 *    of the collection.
 * 4. A query reads the catalog at its own moment, on whatever node.
 */
export class Catalogs {
  readonly #rows: RowStore;
  readonly #current = new Map<number, Catalog>();
  /** What queries have seen last. */
  readonly #seen = new Map<number, Catalog>();
  /** Settles when the change that is proposed is decided. */
  readonly #changing = new Map<number, Promise<void>>();
  #changeCount = 0;
  /** Called after a change of a collection's entry, also if nobody knows whether it took effect. */
  onChanged: ((space: number) => void) | undefined;

  constructor(rows: RowStore) {
    this.#rows = rows;
  }

  /** Gets the warnings of schemas. */
  get trace(): Trace {
    return this.#rows.trace;
  }

  /** The catalog for a write that is evaluated now. It may be out of date again when a promise of it resolves. */
  current(space: number): Catalog | Promise<Catalog> {
    return this.#current.get(space) ?? this.#load(space);
  }

  /** The catalog as of the moment of these rows. */
  seenBy(rows: Pick<RowView, "read" | "timestamp">, space: number): Catalog | Promise<Catalog> {
    const seen = this.#seen.get(space);
    if (rows.timestamp !== undefined && seen?.seenAt === rows.timestamp) return seen;
    const found = rows.read(seen?.key ?? catalogKey(space));
    if (found instanceof Promise) return found.then((row) => this.#compiled(space, row));
    const catalog = this.#compiled(space, found);
    catalog.seenAt = rows.timestamp;
    return catalog;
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
  ): Promise<boolean> {
    const key = catalogKey(space);
    const decided = Promise.withResolvers<void>();
    const evaluate = async (): Promise<readonly Mutation[]> => {
      const entry = change(new Catalog(space, await this.#rows.readForWrite(key)).entry);
      if (entry === undefined) return [];
      const value = encodeDocument(entry as unknown as DocumentObject);
      await this.#outdate(space, decided.promise);
      return [{ type: "put", key, value }];
    };
    try {
      // Writes that wait for this one have their places, so it must not wait for them.
      return (await this.#rows.write([key], evaluate, number, UNORDERED)) !== undefined;
    } finally {
      if (this.#changing.get(space) === decided.promise) {
        this.#changing.delete(space);
        this.onChanged?.(space);
      }
      decided.resolve();
    }
  }

  /** Rules 2 and 3. */
  async #outdate(space: number, decided: Promise<void>): Promise<void> {
    const { clock, transactions } = this.#rows;
    const endMs = clock.monotonicMs() + PREPARED_WAIT_MS;
    for (;;) {
      const prepared = transactions.preparedIn(rowRange(space, undefined, undefined));
      if (prepared === undefined) break;
      if (clock.monotonicMs() > endMs) throw stillPrepared(prepared);
      await sleep(clock, PREPARED_LOOK_MS);
    }
    const current = this.#current.get(space);
    if (current !== undefined) current.isCurrent = false;
    this.#current.delete(space);
    this.#changing.set(space, decided);
    this.#changeCount++;
  }

  #load(space: number): Catalog | Promise<Catalog> {
    const changing = this.#changing.get(space);
    if (changing !== undefined) return changing.then(() => this.current(space));
    const found = this.#rows.readForWrite(catalogKey(space));
    if (!(found instanceof Promise)) return this.#makeCurrent(space, found);
    const changeCount = this.#changeCount;
    return found.then((row) => {
      const isStill = changeCount === this.#changeCount && !this.#current.has(space);
      return isStill ? this.#makeCurrent(space, row) : this.current(space);
    });
  }

  #makeCurrent(space: number, row: VersionedValue | undefined): Catalog {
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

/** The entry with an index in another state; `undefined` if it is not in the state `from`. */
export function withState(
  entry: CatalogEntry,
  space: number,
  from: IndexState,
  to: IndexState,
): CatalogEntry | undefined {
  const index = entry.indexes.find((each) => each.space === space);
  if (index?.state !== from) return undefined;
  return {
    ...entry,
    indexes: entry.indexes.map((each) => (each === index ? { ...each, state: to } : each)),
  };
}

/** The entry of a collection that is dropped; `undefined` if it is that already. */
export function withoutIndexes({ indexes, schema }: CatalogEntry): CatalogEntry | undefined {
  if (schema === undefined && indexes.every(({ state }) => state === "dropping")) return undefined;
  return { indexes: indexes.map((index) => ({ ...index, state: "dropping" })) };
}

function catalogKey(space: number): Uint8Array {
  return rowKey(SPACE_CATALOG, rowKey(space, new Uint8Array(0)));
}

function stillPrepared(key: string): KvsError {
  const message =
    `a prepared transaction writes ${key}, and the indexes and schema of a collection cannot change meanwhile; ` +
    "decide it, and try again";
  return new KvsError("TXN_LOCK_TIMEOUT", message, { outcome: "none", retryable: true });
}
