import { MemberNames, MemberWalk, encodeDocument } from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import { Encoded, QUEUE_PREFIX, foreignCollection, protocolError } from "@kvs/protocol/internal";
import { CollectionResolver, type StoredCollection } from "../../execution/collection-resolver.ts";
import type { Catalog } from "../../indexes/catalog.ts";
import { collectionMoved } from "../../indexes/named-writes.ts";
import type { SpaceList } from "../../indexes/space-list.ts";
import type { RowStore } from "../../rows/row-store.ts";
import { decodeDocumentRow, rowRange } from "../../rows/rows.ts";
import type { IndexService } from "../catalog/index-service.ts";

export interface QueueDependencies {
  readonly rows: RowStore;
  readonly spaces: SpaceList;
  readonly indexes: IndexService;
}

export interface QueueCollection extends StoredCollection {
  /** That of its index of `runAt`. */
  readonly indexSpace: number;
}

const INDEXES = ["runAt", "failedAt"].map((field) => {
  const name = `_kvs_${field}`;
  return {
    field,
    name,
    encoded: new Encoded(encodeDocument({ name, key: [[field, 1]], sparse: true })),
  };
});
const MARK = new MemberNames(new Set(["_kvs"]));

/**
 * Finds the collection of a queue, and builds its indexes if they are missing. The leader does that, so that an application
 * needs no right to create indexes. It happens before a transaction's first job, so the new catalog does not fail that transaction.
 *
 * @returns `undefined` if there is no such collection, and the call `creates` none.
 * @throws {KvsError} `COLLECTION_EXISTS` for a user's collection; `COLLECTION_MOVED`; as `IndexService.create`.
 */
export async function queueCollection(
  { rows, spaces, indexes }: QueueDependencies,
  { database, collection }: { readonly database: string; readonly collection: string },
  creates: boolean,
): Promise<QueueCollection | undefined> {
  if (!collection.startsWith(QUEUE_PREFIX))
    throw protocolError(
      "QUERY_BAD_NAME",
      `the name of a queue's collection must begin with ${QUEUE_PREFIX}`,
    );
  const found = await new CollectionResolver(database, rows, spaces).resolve(collection, creates);
  if (found.type === "absent") return undefined;
  const catalog = await spaces.catalogs.current(found.space);
  let indexSpace = indexSpaceIn(catalog);
  if (indexSpace !== undefined) return { ...found, indexSpace };

  const content = found.type === "documents" ? await contentOf(rows, catalog) : "foreign";
  if (content === "foreign") throw foreignCollection(collection);
  if (content === "nothing" && !creates) return undefined;
  await buildIndexes(indexes, database, collection);
  indexSpace = indexSpaceIn(await spaces.catalogs.current(found.space));
  if (indexSpace === undefined) throw collectionMoved(collection);
  return { ...found, indexSpace };
}

async function buildIndexes(
  indexes: IndexService,
  database: string,
  collection: string,
): Promise<void> {
  try {
    for (const { encoded: definition } of INDEXES) {
      const { id } = await indexes.create(
        database,
        { type: "createIndex", collection, definition },
        {},
      );
      for (let isReady = id === undefined; !isReady;)
        isReady = await indexes.await(database, { type: "awaitIndex", collection, id: id! }, {});
    }
  } catch (error) {
    if (!isKvsError(error, "INDEX_DROPPED")) throw error;
  }
}

/** `undefined` unless both indexes are ready. */
function indexSpaceIn({ ready }: Catalog): number | undefined {
  const [due, failed] = INDEXES.map(({ name, field }) =>
    ready.find((index) => index.name === name && index.definition.key.join() === `${field},1`),
  );
  return failed && due?.space;
}

/** Whose a collection without these indexes is. An empty one is a user's if it has options, a schema or other indexes. */
async function contentOf(
  rows: RowStore,
  { space, entry }: Catalog,
): Promise<"jobs" | "nothing" | "foreign"> {
  for await (const [first] of rows.walk({ ...rowRange(space, undefined, undefined), limit: 1 })) {
    if (first === undefined) continue;
    const walk = new MemberWalk(decodeDocumentRow(first.value).data, MARK);
    return walk.find() === "found" ? "jobs" : "foreign";
  }
  const hasOptions = Object.keys(entry.options ?? {}).some((name) => name !== "uuid");
  const hasIndexes = entry.indexes.some(({ definition }) => !definition.name.startsWith("_kvs_"));
  return hasOptions || hasIndexes || entry.schema !== undefined ? "foreign" : "nothing";
}
