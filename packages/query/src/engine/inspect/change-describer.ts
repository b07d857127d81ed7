/**
 * Says in a user's terms what old batches have changed, without the rows that they replaced. The change log cannot do that: it
 * may be off, and it compares with a store that has not applied the batch yet.
 *
 * 1. A batch has numbers of spaces, and the store has only today's names. A drop or rename does not say which space the name
 *    had. So the batches are read twice: `preview` works out the name that each space had before them, and `describe` follows.
 * 2. A commit that drops several collections does not say which name had which space. Their changes get all those names.
 * 3. The first write of a catalog is compared with nothing. An index is new if it is being built or has a new space, and any
 *    other change is described by its result.
 */
import {
  type DocumentObject,
  type DocumentValue,
  compareBytes,
  compareValues,
  decodeExact,
  decodeExactInto,
  decodeKey,
  decodeValueKey,
  memberOf,
  toDate,
} from "@kvs/codec/internal";
import { type TurnBudget } from "@kvs/env";
import { type AcrossDecision } from "@kvs/protocol";
import { type Mutation, type Store, type Timestamp } from "@kvs/txn";
import { isOrderDefinition } from "../../indexes/natural/order-index.ts";
import { type CatalogEntry, entryOf } from "../../indexes/catalog.ts";
import { changesOfRow, pointsOfRow } from "../../indexes/series/points.ts";
import { isNewlyAppended, isSeriesKey } from "../../indexes/series/series-rows.ts";
import { readSpace } from "../../indexes/space-list.ts";
import {
  FIRST_SPACE,
  SPACE_BYTES,
  SPACE_CATALOG,
  SPACE_DECISIONS,
  SPACE_EXPIRY,
  SPACE_LIST,
  SPACE_VERSIONS,
  decodeValueRow,
  keyOfRow,
  rowRange,
  spaceOfRow,
  storedDocument,
} from "../../rows/rows.ts";
import { STORE_FLOOR_ROW } from "../../indexes/version-floors.ts";
import { COUNTER_ROW } from "../../rows/space-counter.ts";
import { decisionOfRow } from "../across-decisions.ts";
import {
  type Name,
  labelOf,
  mutationsAndMarks,
  namesIn,
  spaceOf,
} from "../changes/batch-changes.ts";

/** Documents and values are exact: see `decodeExact`. */
export interface DescribedChange {
  /** `modify` gives the indexes, options and schema that a collection has afterwards. */
  readonly op:
    | "put"
    | "delete"
    | "create"
    | "drop"
    | "rename"
    | "createIndex"
    | "dropIndex"
    | "modify";
  readonly database: string;
  /** Absent for a key, and if only `oneOfCollections` is known. */
  readonly collection?: string;
  readonly oneOfCollections?: readonly string[];
  readonly id?: DocumentValue;
  readonly document?: DocumentValue;
  readonly key?: DocumentValue;
  readonly value?: DocumentValue;
  readonly expiresAt?: DocumentValue;
  /** The new name. A collection that had it is replaced. */
  readonly to?: string;
  readonly index?: string;
  readonly definition?: DocumentValue;
  readonly indexes?: DocumentValue;
  readonly options?: DocumentValue;
  readonly schema?: DocumentValue;
}

type Place = Pick<DescribedChange, "database" | "collection" | "oneOfCollections">;

/** What a batch writes beside keys, documents and index entries. */
interface Structure {
  readonly names: Name[];
  readonly catalogs: Map<number, CatalogEntry>;
  /** The space that it takes from the counter. */
  newSpace: number | undefined;
  /** Whether it removes values that have expired. Nothing else deletes a note of expiry. */
  isExpiry: boolean;
}

/**
 * @example
 * ```ts
 * const describer = await ChangeDescriber.load(store);
 * for (const batch of batches) describer.preview(batch);
 * for (const batch of batches) for (const change of describer.describe(batch)) print(change);
 * ```
 */
export class ChangeDescriber {
  readonly #store: Store;
  /** A space without a place is an index, or what a drop has left. */
  readonly #places = new Map<number, Place>();
  /** The spaces whose first place `preview` has found, and the last space that it saw under each name. */
  readonly #previewed = new Set<number>();
  readonly #previewedNames = new Map<string, number>();
  readonly #newSpaces = new Set<number>();
  /** The spaces whose creation was described. Several first writes of a collection may each store its name. */
  readonly #createdSpaces = new Set<number | undefined>();
  readonly #catalogs = new Map<number, CatalogEntry>();

  private constructor(store: Store) {
    this.#store = store;
  }

  /** @param store It may have applied any number of the batches, and must not change. */
  static async load(store: Store): Promise<ChangeDescriber> {
    const describer = new ChangeDescriber(store);
    for await (const { key, value } of store.scan(rowRange(SPACE_LIST, undefined, undefined))) {
      for (const name of namesIn(key, value))
        if (name.space !== undefined) describer.#places.set(name.space, placeOf(name));
    }
    return describer;
  }

  /** Call it for all batches in their order, before anything is described. Earlier batches help with rule 2. */
  preview(batch: Uint8Array): void {
    const { names, catalogs } = structureOf(batch);
    if (names.length === 0) return;
    const moved = names.filter(({ isMoved }) => isMoved);
    const arrived = moved.find(({ space }) => space !== undefined);
    const knownSpaces = new Set(moved.map((name) => this.#previewedNames.get(labelOf(name))));
    const losers = (arrived === undefined ? moved : [arrived]).filter(
      (name) => !this.#previewedNames.has(labelOf(name)),
    );
    for (const [space, { isDropped }] of losers.length > 0 ? catalogs : []) {
      if (isDropped === true && !knownSpaces.has(space)) this.#settle(space, placeOfAny(losers));
    }
    if (arrived !== undefined) this.#settle(arrived.space!, originOf(arrived, names));
    for (const name of names) this.#previewName(name);
  }

  #previewName(name: Name): void {
    if (name.space === undefined) return void this.#previewedNames.delete(labelOf(name));
    this.#settle(name.space, placeOf(name));
    this.#previewedNames.set(labelOf(name), name.space);
  }

  #settle(space: number, place: Place): void {
    if (!this.#previewed.has(space)) this.#places.set(space, place);
    this.#previewed.add(space);
  }

  /** In place of `describe`, for a batch that comes before those that are wanted. */
  skip(batch: Uint8Array): void {
    this.#describeStructure(structureOf(batch));
  }

  /** Call it for the batches in their order. */
  *describe(batch: Uint8Array): Generator<DescribedChange, void, undefined> {
    const structure = structureOf(batch);
    if (structure.isExpiry) return;
    yield* this.#describeStructure(structure);
    yield* this.#describeRows(batch);
  }

  /** The keys and documents that the batch of a prepared transaction writes if it is committed. It changes no name. */
  *describePrepared(batch: Uint8Array): Generator<DescribedChange, void, undefined> {
    yield* this.#describeRows(batch);
  }

  /** The transactions across stores that a batch commits as their home. */
  decisionsIn(batch: Uint8Array): AcrossDecision[] {
    return [...mutationsAndMarks(batch)].flatMap((mutation) =>
      mutation.type === "put" && spaceOf(mutation) === SPACE_DECISIONS
        ? decisionOfRow(mutation.key, mutation.value)
        : [],
    );
  }

  /** The decisions that the store still has, with their versions. It removes each one once all participants have applied it. */
  async *storedDecisions(): AsyncGenerator<readonly [Timestamp, AcrossDecision], void, undefined> {
    for await (const rows of this.#store.scanBatches(
      rowRange(SPACE_DECISIONS, undefined, undefined),
    )) {
      for (let at = 0; at < rows.count; at++)
        yield [rows.version(at), decisionOfRow(rows.key(at), rows.value(at))];
    }
  }

  *#describeRows(batch: Uint8Array): Generator<DescribedChange, void, undefined> {
    for (const mutation of mutationsAndMarks(batch)) {
      const place = this.#places.get(spaceOf(mutation) ?? -1);
      if (place === undefined) continue;
      if (!isOfSeries(place, mutation.key)) yield rowChange(place, mutation);
      else if (mutation.type === "put" && isNewlyAppended(mutation.key, mutation.value)) {
        for (const { before, after } of changesOfRow(mutation.value))
          yield pointChange(place, after ?? before!, after === undefined ? "delete" : "put");
      }
    }
  }

  /**
   * The store's rows that were last written in a time for which there are no batches, in the order of their keys. Call it
   * between `preview` and `describe`. Deleted rows leave no trace, and a name that is gone may have been renamed or dropped.
   * A bucket of a time series gives all of its points, also older ones.
   */
  async *rowsBetween(
    afterTs: Timestamp,
    toTs: Timestamp,
    turns: TurnBudget,
  ): AsyncGenerator<readonly [Timestamp, DescribedChange], void, undefined> {
    const named = [...this.#places.keys()].toSorted((one, other) => one - other);
    for (const space of [SPACE_LIST, SPACE_CATALOG, ...named]) {
      for await (const rows of this.#store.scanBatches(rowRange(space, undefined, undefined))) {
        for (let at = 0; at < rows.count; at++) {
          const version = rows.version(at);
          if (version <= afterTs || version > toTs) continue;
          for (const change of this.#describeRow(rows.key(at), rows.value(at)))
            yield [version, change];
        }
        await turns.wait();
      }
    }
  }

  #describeRow(key: Uint8Array, value: Uint8Array): DescribedChange[] {
    const space = spaceOfRow(key);
    if (space >= FIRST_SPACE) {
      const place = this.#places.get(space)!;
      if (!isOfSeries(place, key)) return [rowChange(place, { type: "put", key, value })];
      return pointsOfRow(key, value).map(({ bytes }) => pointChange(place, bytes, "put"));
    }
    if (space === SPACE_LIST)
      return nameChanges(
        namesIn(key, value).map((name) => ({ ...name, isMoved: false })),
        undefined,
      );
    const entry = entryOf({ value, version: 0 });
    const place = this.#places.get(spaceOfRow(keyOfRow(key)));
    return place === undefined || entry.isDropped === true ? [] : [modification(place, entry)];
  }

  #describeStructure({ names, catalogs, newSpace }: Structure): DescribedChange[] {
    const news = names.filter(({ space, isMoved }) => isMoved || !this.#createdSpaces.has(space));
    const changes = nameChanges(news, newSpace);
    for (const { space, isDropped } of names) {
      if (isDropped || space === undefined) this.#createdSpaces.delete(space);
      else this.#createdSpaces.add(space);
    }
    if (newSpace !== undefined) this.#newSpaces.add(newSpace);
    for (const name of names)
      if (name.space !== undefined) this.#places.set(name.space, placeOf(name));
    for (const [space, entry] of catalogs) {
      const place = this.#places.get(space);
      // The catalog of a space that `$out` fills says "dropped" too, in a batch without names.
      if (entry.isDropped === true && names.length > 0) this.#places.delete(space);
      if (entry.isDropped === true || place === undefined) continue;
      changes.push(...this.#describeCatalog(space, place, entry));
      this.#catalogs.set(space, entry);
    }
    return changes;
  }

  /** Rule 3. */
  #describeCatalog(space: number, place: Place, entry: CatalogEntry): DescribedChange[] {
    const before =
      this.#catalogs.get(space) ?? (this.#newSpaces.has(space) ? { indexes: [] } : undefined);
    const changes = entry.indexes.flatMap((index): DescribedChange[] => {
      const { state, definition } = index;
      if (isOrderDefinition(definition)) return [];
      const earlier = before?.indexes.find((each) => each.space === index.space);
      const named = { ...place, index: definition.name };
      if (state === "dropping") {
        // The name of an index that is replaced lives on.
        const isNamed = entry.indexes.some(
          (each) => each.state !== state && each.definition.name === definition.name,
        );
        return earlier?.state === state || isNamed ? [] : [{ op: "dropIndex", ...named }];
      }
      const isNew = before
        ? earlier === undefined
        : state === "building" || this.#newSpaces.has(index.space);
      return isNew ? [{ op: "createIndex", ...named, definition: definition as never }] : [];
    });
    const isModified = before
      ? differ(rulesOf(before, entry), rulesOf(entry, before))
      : changes.length === 0;
    return isModified ? [...changes, modification(place, entry)] : changes;
  }
}

function nameChanges(names: readonly Name[], newSpace: number | undefined): DescribedChange[] {
  const arrived = names.find(({ isMoved, space }) => isMoved && space !== undefined);
  if (arrived !== undefined)
    return [{ op: "rename", ...originOf(arrived, names), to: arrived.collection }];
  // A name that is only reserved is stored as dropped, too.
  const isReserved = ({ isDropped, space }: Name): boolean => isDropped && space === newSpace;
  return names
    .filter((name) => name.collection !== "" && !isReserved(name))
    .map((name) => ({
      op: name.space === undefined || name.isDropped ? "drop" : "create",
      ...placeOf(name),
    }));
}

function structureOf(batch: Uint8Array): Structure {
  const found: Structure = { names: [], catalogs: new Map(), newSpace: undefined, isExpiry: false };
  for (const mutation of mutationsAndMarks(batch)) {
    const space = spaceOf(mutation);
    if (mutation.type === "delete") {
      found.isExpiry ||= space === SPACE_EXPIRY;
      continue;
    }
    const { key, value } = mutation;
    if (space === SPACE_CATALOG)
      found.catalogs.set(spaceOfRow(keyOfRow(key)), entryOf({ value, version: 0 }));
    // This row ends a commit that raises all versions, whose entries create and drop nothing.
    if (space === SPACE_VERSIONS && compareBytes(key, STORE_FLOOR_ROW) === 0)
      found.names.length = 0;
    if (space !== SPACE_LIST) continue;
    if (compareBytes(key, COUNTER_ROW) === 0) found.newSpace = readSpace(value);
    else found.names.push(...namesIn(key, value));
  }
  return found;
}

function placeOf({ database, collection }: Name): Place {
  return collection === "" ? { database } : { database, collection };
}

/** Rule 2. */
function placeOfAny(names: readonly Name[]): Place {
  if (names.length === 1) return placeOf(names[0]!);
  return {
    database: names[0]!.database,
    oneOfCollections: names.map(({ collection }) => collection),
  };
}

/** The place that a space had before this name. The result of `$out` had none, and is called as in the change log. */
function originOf({ database, space }: Name, names: readonly Name[]): Place {
  const left = names.find((name) => name.space === undefined);
  return { database, collection: left?.collection ?? `tmp.agg_out.${space}` };
}

function isOfSeries({ collection, oneOfCollections }: Place, key: Uint8Array): boolean {
  return (collection ?? oneOfCollections) !== undefined && isSeriesKey(key);
}

/** A deleted point is given whole, because others may have its `_id`. */
function pointChange(place: Place, point: Uint8Array, op: "put" | "delete"): DescribedChange {
  const document = decodeExact(point) as DocumentObject;
  return { op, ...place, id: memberOf(document, "_id")!, document };
}

function rowChange(place: Place, mutation: Mutation): DescribedChange {
  const { type: op, key: row } = mutation;
  if (place.collection === undefined && place.oneOfCollections === undefined) {
    const key = decodeKey(row, SPACE_BYTES, row.length) as DocumentValue;
    if (mutation.type === "delete") return { op, ...place, key };
    const { value, expiresAtMs } = decodeValueRow(mutation.value);
    const expiry = expiresAtMs !== undefined && { expiresAt: toDate(expiresAtMs) };
    return { op, ...place, key, value: decodeExact(value), ...expiry };
  }
  const id = decodeValueKey(row, SPACE_BYTES);
  if (mutation.type === "delete") return { op, ...place, id };
  const stored = storedDocument(row, mutation.value);
  const document =
    stored.id === undefined
      ? decodeExact(stored.data, ANY_SIZE)
      : decodeExactInto(stored.data, { _id: stored.id });
  return { op, ...place, id, document };
}

/** A document with its `_id` may be a little longer than the limit of one without. */
const ANY_SIZE = { maxBytes: Number.MAX_SAFE_INTEGER };

function modification(place: Place, { indexes, options, schema }: CatalogEntry): DescribedChange {
  const living = indexes.filter(({ state }) => state !== "dropping");
  return {
    op: "modify",
    ...place,
    indexes: living.map(({ definition }) => definition) as never,
    ...(options !== undefined && { options: options as never }),
    ...(schema !== undefined && { schema: decodeExact(schema) }),
  };
}

/** The options, the schema, and the definitions of those indexes that the other entry has too. */
function rulesOf({ options = {}, schema, indexes }: CatalogEntry, other: CatalogEntry): object {
  const shared = indexes.filter(({ space }) => other.indexes.some((each) => each.space === space));
  return [options, schema ?? null, shared.map(({ definition }) => definition)];
}

function differ(one: object, other: object): boolean {
  return compareValues(one as DocumentValue, other as DocumentValue) !== 0;
}
