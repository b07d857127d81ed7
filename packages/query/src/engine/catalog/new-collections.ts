import { type DocumentObject, compareBytes, encodeDocument } from "@kvs/codec";
import { KvsError, quote } from "@kvs/env/internal";
import {
  type Answers,
  CATALOG_OPTIONS,
  type CollectionDescription,
  type RequestContext,
  type RequestOf,
  checkCollectionName,
  decodeOptions,
  protocolError,
} from "@kvs/protocol/internal";
import { type Transaction, type WriteNumber } from "@kvs/txn";
import {
  Catalog,
  type CatalogEntry,
  type NewCatalogs,
  encodeEntry,
} from "../../indexes/catalog.ts";
import { ruleOfNewIndex } from "../../indexes/geo/geo-rule.ts";
import { ID_INDEX } from "../../indexes/index-definition.ts";
import { askedIndex, sameAs, withIndex } from "./index-service.ts";
import { checkedOptions, hiddenIndexes } from "./collection-service.ts";
import type { RowAccess } from "../../rows/row-access.ts";
import type { RowStore } from "../../rows/row-store.ts";
import { rowRange } from "../../rows/rows.ts";
import { type SpaceList, listKey, readListed } from "../../indexes/space-list.ts";

export interface NewCollectionsDependencies {
  readonly database: string;
  readonly store: RowStore;
  readonly spaces: SpaceList;
  readonly transaction: Transaction;
  /** The rows as that transaction sees them. */
  readonly rows: RowAccess;
}

/**
 * The collections that one transaction creates in one database, with their indexes.
 *
 * 1. The name gets a hidden space at once, as for any transaction that reads an absent collection. The catalog is kept
 *    here, and the transaction's reads and writes of that space use it. Nobody else sees anything, so an abort undoes nothing.
 * 2. The commit writes the name and the catalog in the batch of the documents. It conflicts if the collection exists by then.
 *    Every other writer makes it exist with its first document, so the space has only this transaction's documents.
 * 3. An index needs no build, because it is refused unless the collection is new and empty. MongoDB has the same rule.
 *
 * Savepoints do not take a creation back. Only a gateway sends these requests, and it uses none.
 */
export class NewCollections implements NewCatalogs {
  readonly #deps: NewCollectionsDependencies;
  /** By the name of the collection. */
  readonly #catalogs = new Map<string, Catalog>();

  constructor(deps: NewCollectionsDependencies) {
    this.#deps = deps;
  }

  /** The catalog of a new collection, by its name or its space. */
  catalogOf(collection: string | number | undefined): Catalog | undefined {
    if (typeof collection === "string") return this.#catalogs.get(collection);
    for (const catalog of this.#catalogs.values()) if (catalog.space === collection) return catalog;
    return undefined;
  }

  collationOf(collection: string | number | undefined): object | undefined {
    return this.catalogOf(collection)?.entry.options?.collation;
  }

  describe(name: string): CollectionDescription | undefined {
    const catalog = this.#catalogs.get(name);
    return catalog && { name, id: catalog.space, options: catalog.entry.options ?? {} };
  }

  /** @throws {KvsError} `COLLECTION_EXISTS`, `BAD_OPTION`. */
  async create(
    request: RequestOf<"createCollection">,
    { insertionOrder }: RequestContext,
  ): Promise<Answers["createCollection"]> {
    const { database } = this.#deps;
    const { collection, options: given } = request;
    checkCollectionName(collection);
    const options = checkedOptions(
      given ? decodeOptions(given, CATALOG_OPTIONS.create) : {},
      insertionOrder,
    );
    if (options.viewOn !== undefined) throw notInTransaction("cannot create a view");
    if (options.timeseries !== undefined) throw notInTransaction("cannot create a time series");
    if (await this.#exists(collection)) {
      const message = `collection ${database}.${collection} already exists`;
      throw protocolError("COLLECTION_EXISTS", message, { details: { mongoCode: 48 } });
    }
    await this.#create(collection, options);
    return "created";
  }

  async #create(collection: string, options: NonNullable<CatalogEntry["options"]>): Promise<void> {
    const { spaces } = this.#deps;
    const hasOptions = Object.keys(options).length > 0;
    await this.#add(collection, {
      indexes: await hiddenIndexes(options, spaces),
      ...(hasOptions && { options }),
    });
  }

  /** As `CollectionService.createImplied`. */
  async createImplied(collection: string, context: RequestContext): Promise<void> {
    checkCollectionName(collection);
    if (await this.#exists(collection)) return;
    await this.#create(collection, checkedOptions({}, context.insertionOrder));
  }

  /** @throws {KvsError} `BAD_OPTION` unless the index is there or rule 3 allows it; as `IndexService.create`. */
  async createIndex(request: RequestOf<"createIndex">): Promise<Answers["createIndex"]> {
    const { spaces, rows } = this.#deps;
    const { collection } = request;
    const asked = askedIndex(request);
    if (!(await this.#exists(collection))) await this.#add(collection, { indexes: [] });
    const own = this.#catalogs.get(collection);
    const { space, entry } =
      own ?? (await spaces.catalogs.current(await this.#spaceOf(collection)));
    if (asked === undefined) return { name: ID_INDEX.name, id: undefined };
    const definition = asked(entry);
    const answer = { name: definition.name, id: undefined };
    if (sameAs(entry, definition)?.state === "ready") return answer;
    if (own === undefined)
      throw notInTransaction(
        `cannot create an index on the existing collection ${quote(collection)}`,
      );
    for await (const found of rows.walk({ ...rowRange(space, undefined, undefined), limit: 1 })) {
      if (found.length > 0)
        throw notInTransaction(
          `cannot create an index on the non-empty collection ${quote(collection)}`,
        );
    }
    const index = { space: await spaces.takeNumber(), state: "ready", definition } as const;
    this.#keep(collection, space, withIndex(entry, { ...index, ...ruleOfNewIndex(definition) }));
    return answer;
  }

  /** Commits the transaction, as a change of these names and catalogs. @throws {KvsError} as `Transaction.commit`. */
  async commit(number: WriteNumber | undefined): Promise<{ readonly version: number }> {
    const { database, spaces, transaction } = this.#deps;
    const changed = Array.from(this.#catalogs.values(), ({ space }) => space);
    try {
      await this.#write();
      return await spaces.catalogs.changeBy(changed, async (decided) => {
        for (const [name, { space }] of this.#catalogs)
          if (!(await spaces.isStillMissing(space))) throw createdMeanwhile(name, transaction);
        spaces.forget(database, [...this.#catalogs.keys()], decided);
        return transaction.commit(number);
      });
    } finally {
      await transaction.rollback(); // as a commit that fails
    }
  }

  /** The decision of a prepared transaction would change names and catalogs behind the engine's back. */
  refusePrepare(): void {
    if (this.#catalogs.size === 0) return;
    throw protocolError(
      "BAD_OPTION",
      "a transaction that creates a collection cannot be prepared; commit it directly",
    );
  }

  /** Rule 2: locks and writes the names and catalogs. @throws {KvsError} `TXN_CONFLICT` (retryable). */
  async #write(): Promise<void> {
    const { database, store, spaces, transaction } = this.#deps;
    for (const [name, { space, key, entry }] of this.#catalogs) {
      const nameKey = listKey(database, "collection", name);
      for (const each of [nameKey, key]) await transaction.claim(each);
      const listed = readListed(await store.readForWrite(nameKey));
      if (listed.space !== space || (await spaces.exists(listed)))
        throw createdMeanwhile(name, transaction);
      const { movedAt, versionFloor, versionBase } = listed;
      const shown = {
        space,
        movedAt,
        collation: entry.options?.collation,
        versionFloor,
        versionBase,
      };
      await transaction.put(nameKey, encodeDocument(shown as DocumentObject));
      if (entry.indexes.length > 0 || entry.options !== undefined)
        await transaction.put(key, encodeEntry(entry));
    }
  }

  async #exists(collection: string): Promise<boolean> {
    const { database, spaces, transaction } = this.#deps;
    if (this.#catalogs.has(collection)) return true;
    const nameKey = listKey(database, "collection", collection);
    if (transaction.unlockedRows().some(({ key }) => compareBytes(key, nameKey) === 0)) return true;
    return (await spaces.describeCollections(database, collection)).length > 0;
  }

  /** Rule 1. From then on the transaction commits only while the name keeps this space. */
  async #spaceOf(collection: string): Promise<number> {
    const { database, spaces, rows } = this.#deps;
    const found = await spaces.findFor(rows, database, "collection", collection);
    return found ?? spaces.reserve(database, collection);
  }

  async #add(collection: string, entry: CatalogEntry): Promise<void> {
    this.#keep(collection, await this.#spaceOf(collection), entry);
    this.#deps.transaction.hasWritesDue = true;
  }

  #keep(collection: string, space: number, entry: CatalogEntry): void {
    const catalog = new Catalog(space, { value: encodeEntry(entry), version: 0 });
    catalog.isCurrent = true;
    this.#catalogs.set(collection, catalog);
  }
}

function createdMeanwhile(name: string, { id }: Transaction): KvsError {
  const message =
    `collection ${quote(name)} was created by another operation while transaction ${id} was ` +
    "open; retry the transaction";
  const details = { transaction: id };
  return new KvsError("TXN_CONFLICT", message, { outcome: "none", retryable: true, details });
}

function notInTransaction(what: string): KvsError {
  const message = `${what} in a transaction; create it outside the transaction`;
  return protocolError("BAD_OPTION", message, { details: { mongoCode: 263 } });
}
