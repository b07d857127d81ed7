/**
 * Reads a collection by its name. A rename or a drop may come between the lookup of the name and the read. So a read counts
 * only if the name has the same space afterwards, and is otherwise repeated in the new space.
 */
import { type DocumentValue } from "@kvs/codec";
import { type Soon, andThen } from "@kvs/env/internal";
import {
  type RequestContext,
  type RowWitness,
  type WitnessedRow,
  checkCollectionName,
  notUnderRules,
} from "@kvs/protocol/internal";
import { type RowTest, type VersionedValue } from "@kvs/txn";
import { newCatalogsOf } from "../indexes/catalog.ts";
import { limitedSpace } from "../language/sort/external-sorter.ts";
import { CollectionView, type DocumentSource, NO_ID_INDEX } from "../plans/collection-view.ts";
import { idKeyOf, rowKeyOfId } from "../rows/document-id.ts";
import { decodeDocumentRow, rowKey } from "../rows/rows.ts";
import type { CollectionResolver } from "./collection-resolver.ts";
import type { RowView } from "../rows/row-access.ts";
import type { RuledCollection } from "./ruled-collection.ts";

/** What a query takes from the context of its request. */
export type SourceContext = Pick<
  RequestContext,
  "memoryBytes" | "memoryQuota" | "kill" | "queries" | "scans" | "span" | "insertionOrder"
>;

/** Where a query finds the documents of a collection. @throws {KvsError} `QUERY_BAD_NAME`. */
export function sourceOf(
  resolver: CollectionResolver,
  collection: string,
  context: SourceContext,
): DocumentSource {
  checkCollectionName(collection);
  const { database, rows, spaces } = resolver;
  const { kill, queries: observer, scans, span } = context;
  const { budget: turns, sortSpace, clock, slowQueries, shortcuts } = rows;
  return {
    database,
    collection,
    slowQueries,
    shortcuts,
    observer,
    transactionId: slowQueries && rows.type === "transaction" ? rows.transactionId : undefined,
    traceId: span?.traceId,
    kill,
    scans,
    isForDriver: context.insertionOrder !== undefined,
    clock,
    turns,
    sortSpace: limitedSpace(sortSpace, context),
    expressionScope: () => ({
      nowMs: rows.valueSource?.nowMs() ?? rows.calendarMs(),
      random: rows.random,
      timeZones: rows.timeZones,
    }),
    collation: () =>
      newCatalogsOf(rows)?.collationOf(collection) ??
      spaces.collationFor(rows, database, collection),
    isSeries: () => spaces.isSeriesFor(rows, database, collection),
    open: () => open(resolver, collection),
    untilCommit: rows.type === "store" ? rows.untilCommit : undefined,
    byId: (id, test) => {
      const idKey = idKeyOf(id);
      return andThen(idKey && readById(resolver, collection, idKey, { test }), (found) =>
        found === undefined || found === NO_ID_INDEX ? found : documentIn(found.value, id),
      );
    },
  };
}

/** The same source, which reads one space whatever its name is by then, and compares texts by their bytes. @param view Default: a new one. */
export function pinned(
  source: DocumentSource,
  { rows, spaces }: CollectionResolver,
  space: number,
  view: RowView | undefined,
): DocumentSource {
  return {
    ...source,
    collation: () => undefined,
    isSeries: () => false,
    open: async () => new CollectionView(space, view ?? (await rows.view()), spaces.catalogs),
    byId: async (id, test) => {
      const key = rowKeyOfId(space, id);
      const found = key && (await (view ?? rows).read(key, test));
      return found && documentIn(found.value, id);
    },
  };
}

/** The same source, which shows only what a caller may read. @param source It is `pinned` to the space of the collection. */
export function ruledSource(source: DocumentSource, ruled: RuledCollection): DocumentSource {
  return {
    ...source,
    rule: ruled.plan,
    open: async (obeyed) => {
      if (obeyed !== ruled.plan) throw notUnderRules("this kind of query");
      return source.open();
    },
    byId: async (id, test) => {
      const found = await source.byId(id, test);
      return typeof found === "object" && (await ruled.shows(found)) ? found : undefined;
    },
  };
}

async function open(
  resolver: CollectionResolver,
  collection: string,
): Promise<CollectionView | undefined> {
  const { rows, spaces } = resolver;
  const finding = resolver.space(collection);
  let space = finding instanceof Promise ? await finding : finding;
  while (space !== undefined) {
    const viewing = rows.view();
    const view = new CollectionView(
      space,
      viewing instanceof Promise ? await viewing : viewing,
      spaces.catalogs,
    );
    try {
      space = spaces.isNamed(space, collection) ? space : await resolver.space(collection);
    } catch (error) {
      view.close();
      throw error;
    }
    if (space === view.space) return view;
    view.close();
  }
  return undefined;
}

/** The row of the document with this key, or `NO_ID_INDEX` if the collection is a time series. */
export function readById(
  resolver: CollectionResolver,
  collection: string,
  idKey: Uint8Array,
  { witness, test }: ReadByIdOptions = {},
): Soon<RowById> {
  const { rows, spaces } = resolver;
  const readIn = (space: number | undefined): Soon<RowById> => {
    if (space === undefined) return undefined;
    const key = rowKey(space, idKey);
    const accept = (found: VersionedValue | undefined, now: number | undefined): Soon<RowById> =>
      // A time series has no row under the key of an `_id`, so only a miss needs to ask for the type.
      andThen(found === undefined && isSeriesIn(resolver, collection, now), (isSeries) => {
        if (isSeries) return NO_ID_INDEX;
        witness?.found(key, witnessed(found));
        return now === space ? found : readIn(now);
      });
    return andThen(rows.read(key, test), (found) =>
      spaces.isNamed(space, collection)
        ? accept(found, space)
        : andThen(resolver.space(collection), (now) => accept(found, now)),
    );
  };
  return andThen(resolver.space(collection), readIn);
}

type RowById = VersionedValue | undefined | typeof NO_ID_INDEX;

interface ReadByIdOptions {
  readonly witness?: RowWitness | undefined;
  /** As for `RowAccess.read`. */
  readonly test?: RowTest | undefined;
}

/** A read-only transaction has the names of its own moment, which the cache of names may lack. */
function isSeriesIn(
  { rows, spaces, database }: CollectionResolver,
  collection: string,
  space: number | undefined,
): Soon<boolean> {
  return rows.type === "transaction" && rows.isReadOnly
    ? spaces.isSeriesFor(rows, database, collection)
    : spaces.isSeries(space);
}

/** The document in a row that was found by this `_id`. */
export function documentIn(
  row: Uint8Array,
  id: DocumentValue,
): { readonly id: string | undefined; readonly data: Uint8Array } {
  const { data, hasId } = decodeDocumentRow(row);
  return { id: hasId ? undefined : (id as string), data };
}

/** The row of a document, as `RowWitness.found` takes it. */
export function witnessed(row: VersionedValue | undefined): WitnessedRow | undefined {
  return row && { version: decodeDocumentRow(row.value).version, commit: row.version };
}
