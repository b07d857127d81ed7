import { type TestHooks } from "@kvs/env";

/**
 * What programs store and send has one number, its format. Commit 30e44e9 wrote format 1. Whatever it would
 * misread or ignore, and so lose, is a feature with a format of its own: it stays off until all who keep the
 * data know that format, and have noted it where an older program looks before it opens them.
 *
 * All new stored forms of one release share one number. No number is used again or reserved: a program that knows
 * format 5 claims to know all of 3 and 4. A feature's code asks before it first writes what is new:
 *
 *   await engine.enable(INDEXES);     // DatabaseEngine of @kvs/query: the same call in a store and in a cluster
 *
 * docs/operating/upgrade.md tells users what each number means for the way back.
 */
export interface Feature {
  /** For messages, in the plural: "indexes". */
  readonly name: string;
  readonly format: number;
}

/** That of commit 30e44e9. */
export const FIRST_FORMAT = 1;
/** The newest format of release 0.2.0. Every folder that is open for writing has at least this one. */
export const BASELINE_FORMAT = 24;

/** The types of values that commit 30e44e9 lacks (see `usesNewTypes`), and `_id`s that are no texts. */
export const NEW_VALUES: Feature = { name: "BSON value types and non-string ids", format: 2 };
export const INDEXES: Feature = { name: "indexes", format: 2 };
export const SCHEMAS: Feature = { name: "schemas", format: 2 };
/** Their options, renames, drops that free the rows later, and names with any character. */
export const COLLECTIONS: Feature = {
  name: "collection renames, collection options and extended collection names",
  format: 2,
};
/** An older program would serve every client without a login. */
export const USERS: Feature = { name: "users", format: 2 };
/** An older program would never remove the rows of sessions. */
export const RETRYABLE_WRITES: Feature = { name: "MongoDB gateway sessions", format: 2 };
/** An older program would write without it, and its readers would miss that. */
export const CHANGES: Feature = { name: "change feeds", format: 2 };
/** An older program would list such a database, and refuse to open it. */
export const DATABASE_NAMES: Feature = {
  name: "database names with characters other than ASCII letters, digits, _ and -",
  format: 3,
};
/** An older program would list the UUID among the collection's options, and lose it when they change. */
export const COLLECTION_UUIDS: Feature = { name: "collection UUIDs", format: 4 };
/** An older program would take such an index for an ordered one, and write and read the wrong entries. */
export const WILDCARD_INDEXES: Feature = { name: "wildcard indexes", format: 5 };
/** An older program cannot recover a log that has the records of an embedded store's commit stream. */
export const COMMIT_STREAM: Feature = {
  name: "continuous backups of embedded databases",
  format: 6,
};
/** An older program would truncate the log that a new leader needs to continue the backup. */
export const CLUSTER_BACKUPS: Feature = { name: "continuous backups of clusters", format: 7 };
/** An older leader would ignore the fence of a planned switch, and keep no log for followers. */
export const FOLLOWERS: Feature = { name: "standbys and read replicas", format: 8 };
/** An older program would take such an index for an ordered one, and its writes would not be found. */
export const SEARCH_INDEXES: Feature = { name: "search indexes", format: 9 };
/** An older program could not compile such an index, nor change or remove a document that names such a language. */
export const TEXT_LANGUAGES: Feature = {
  name: "text indexes in languages other than English",
  format: 10,
};
/** An older program would take such an index for an ordered one, and write an entry for each number of a vector. */
export const VECTOR_INDEXES: Feature = { name: "vector indexes", format: 11 };
/** An older program would take such an index for an ordered one, and write an entry for each coordinate. */
export const GEO_INDEXES: Feature = { name: "geospatial indexes", format: 12 };
/** An older program could not read the rows of their documents, and would neither number nor evict any. */
export const INSERTION_ORDER: Feature = {
  name: "insertion order and capped collections",
  format: 13,
};
/** An older program would take their buckets for damaged documents, and write documents between them. */
export const TIME_SERIES: Feature = { name: "time series", format: 14 };
/** An older program would ignore their quotas and states, and show their accounts what concerns other tenants. */
export const TENANTS: Feature = { name: "tenants", format: 15 };
/** An older leader would never ask the home about what it has prepared, nor answer as a home. */
export const ACROSS: Feature = { name: "transactions across stores", format: 16 };
/** An older program could not compile a search index that names one, and so could not read the catalog of its collection. */
export const NATIVE_ANALYZERS: Feature = {
  name: "search indexes with KVS's own analyzers",
  format: 17,
};
/** An older program would pack points without listing their series, and would not sort the names in their meta values. */
export const SERIES_DIRECTORIES: Feature = { name: "time series directories", format: 18 };
/** An older program would take GeoJSON that begins with a number for a pair, and write and delete the wrong entries. */
export const GEOJSON_FIRST: Feature = {
  name: "geospatial indexes that prefer GeoJSON",
  format: 19,
};
/** An older program would lose them when the collection's options change. Nor does it take resume tokens that begin with their time. */
export const LISTED_OPTIONS: Feature = {
  name: "informational collection options",
  format: 20,
};
/** An older program would let any client replace the schema of such a collection. */
export const DECLARATIONS: Feature = { name: "declared collections", format: 21 };
/** An older program would not enforce them, and would lose them when it replaces their collection. */
export const DOCUMENT_RULES: Feature = { name: "document rules", format: 22 };
/** An older program could not compile rules with `insert`, `update`, `delete`, `false`, `$$NOW` or `$toObjectId`. */
export const EXTENDED_RULES: Feature = {
  name: "rules with insert, update, delete, false, $$NOW or $toObjectId",
  format: 23,
};
/** An older program would take the descriptors of such values for damaged. Every write may use it once a store has this format. */
export const SHARED_PAGES: Feature = { name: "shared pages for large values", format: 24 };
/** Every stored form that release 0.2.0 would misread or ignore. It is the only feature of the release after 0.2.0. */
export const FORMAT_25: Feature = { name: "the features of data format 25", format: 25 };

/** All features since, in the order of their formats. */
const FEATURES: readonly Feature[] = [
  NEW_VALUES,
  INDEXES,
  SCHEMAS,
  COLLECTIONS,
  USERS,
  RETRYABLE_WRITES,
  CHANGES,
  DATABASE_NAMES,
  COLLECTION_UUIDS,
  WILDCARD_INDEXES,
  COMMIT_STREAM,
  CLUSTER_BACKUPS,
  FOLLOWERS,
  SEARCH_INDEXES,
  TEXT_LANGUAGES,
  VECTOR_INDEXES,
  GEO_INDEXES,
  INSERTION_ORDER,
  TIME_SERIES,
  TENANTS,
  ACROSS,
  NATIVE_ANALYZERS,
  SERIES_DIRECTORIES,
  GEOJSON_FIRST,
  LISTED_OPTIONS,
  DECLARATIONS,
  DOCUMENT_RULES,
  EXTENDED_RULES,
  SHARED_PAGES,
  FORMAT_25,
];

/** The newest format that this program knows. */
export function newestFormat({ furtherFormats = 0 }: TestHooks): number {
  return (FEATURES.at(-1)?.format ?? FIRST_FORMAT) + furtherFormats;
}
