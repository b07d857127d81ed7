/** Collections and indexes as MongoDB describes them: in the gateway's listings, and in the events of change streams. */
import { type DocumentObject, UUID } from "@kvs/codec";
import type { CollectionDescription } from "../../requests/catalog-requests.ts";
import { INDEX_SYNTAX, type IndexDescription } from "../../requests/index-options.ts";

/** The `type` of a search index in MongoDB's commands, by the order of its fields in KVS. It is listed with no other index. */
export const SEARCH_INDEX_TYPES: ReadonlyMap<unknown, "search" | "vectorSearch"> = new Map([
  ["search", "search"],
  ["vector", "vectorSearch"],
]);

/** The port answers as MongoDB 8.0, which could not restore a dump that names a later version of any kind. */
const LISTED_VERSION_MAX = 3;

/** An entry of `listCollections`. */
export interface ListedCollection extends DocumentObject {
  readonly type: "collection" | "view" | "timeseries";
  readonly options: DocumentObject;
}

/** A collection as `listCollections` describes it. */
export function listedCollection({
  name,
  options: all,
}: Pick<CollectionDescription, "name" | "options">): ListedCollection {
  // MongoDB knows no option for the order of insertion, and would refuse a dump that has one.
  const { clusteredName, uuid, insertionOrder: _, ...options } = all;
  const info = { readOnly: false, ...(uuid !== undefined && { uuid: new UUID(uuid) }) };
  const collation = options.collation && { collation: withDefaults(options.collation) };
  const shown = { ...options, ...collation } as DocumentObject;
  if (options.viewOn !== undefined)
    return { name, type: "view", options: shown, info: { readOnly: true } };
  if (options.timeseries !== undefined) return { name, type: "timeseries", options: shown, info };
  if (clusteredName !== undefined) {
    const clusteredIndex = { v: 2, key: { _id: 1 }, name: clusteredName, unique: true };
    return { name, type: "collection", options: { ...shown, clusteredIndex }, info };
  }
  const idIndex = { v: 2, key: { _id: 1 }, name: "_id_", ...collation };
  return { name, type: "collection", options: shown, info, idIndex };
}

/** An index as `listIndexes` describes it. */
export function listedIndex(index: IndexDescription): DocumentObject {
  const { key, name, partialFilter: partialFilterExpression, state: _state, ...options } = index;
  const collation = options.collation && withDefaults(options.collation);
  const described = { v: 2, key, name, ...options, partialFilterExpression, collation };
  return { ...described, ...versionOf(key) } as DocumentObject;
}

/** The member by which MongoDB lists the version of an index with this key, if its kind has one. */
function versionOf(key: IndexDescription["key"]): object | undefined {
  const fields = Object.entries(key);
  const version = Object.values(INDEX_SYNTAX).find(
    (kind) =>
      kind.version !== undefined && fields.some(([path, order]) => kind.hasField(path, order)),
  )?.version;
  return version && { [version.option]: Math.min(version.number, LISTED_VERSION_MAX) };
}

/** With the defaults that all locales share: mongoose rebuilds an index whose listing lacks an option of its schema. */
function withDefaults(collation: object): DocumentObject {
  const { locale, ...options } = collation as DocumentObject;
  return {
    locale,
    caseLevel: false,
    strength: 3,
    numericOrdering: false,
    alternate: "non-ignorable",
    maxVariable: "punct",
    ...options,
  };
}
