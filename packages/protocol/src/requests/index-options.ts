import { badArgument, describeGiven } from "../base/arguments.ts";
import { KnownOptions } from "../base/known-options.ts";
import { protocolError } from "../base/protocol-error.ts";
import { queryDocument } from "./query-document.ts";

/**
 * How a field is indexed: 1 for ascending order, and -1 for descending. `hashed` supports only
 * equality, `text` only `$text`, and `search` and `vector` only searches. `2dsphere` and `2d`
 * support geospatial queries.
 */
export type IndexOrder = 1 | -1 | "hashed" | "text" | "search" | "vector" | "2dsphere" | "2d";

/**
 * The fields of an index, the most significant first: `{ country: 1, size: -1 }`, `"email"`, or a list or `Map` of
 * pairs. Use pairs where a name could be an integer, which JavaScript moves to the front of an object. The path `"$**"`
 * stands for all paths of a document, and `"attrs.$**"` for `attrs` and all paths within it.
 */
export type IndexFields =
  | string
  | Readonly<Record<string, IndexOrder>>
  | ReadonlyMap<string, IndexOrder>
  | readonly (string | readonly [string, IndexOrder])[];

export interface IndexOptions {
  /** The name of the index. Default: the paths and orders joined by `_`, as in `born_1_name_-1`. */
  readonly name?: string;
  /** Refuses two documents with the same key. A missing field counts as null. Default: false. */
  readonly unique?: boolean;
  /** Leaves out documents that have none of the fields. Default: false. */
  readonly sparse?: boolean;
  /** Leaves out documents that do not match this filter. */
  readonly partialFilter?: object;
  /** MongoDB's name for `partialFilter`. */
  readonly partialFilterExpression?: object;
  /**
   * Removes a document this many seconds after the date in the field. If the field is an array, its
   * earliest date counts.
   */
  readonly expireAfterSeconds?: number;
  /**
   * How the index compares strings. Default: the collection's collation, or else by code point.
   * Text, `2d`, search and vector indexes do not inherit the collection's collation.
   */
  readonly collation?: object;
  /**
   * Keeps queries from using the index, while writes still maintain it. Use `changeCollection` to
   * change this later. Default: false.
   */
  readonly hidden?: boolean;
  /** How much a word counts in each field of a text or search index, up to 99,999. Default: 1. */
  readonly weights?: Readonly<Record<string, number>>;
  /** The language of a text index: `english` or `none`. Default: `english`. */
  readonly default_language?: string;
  /** The field in which a document names its own language for a text index. Default: `language`. */
  readonly language_override?: string;
  /**
   * Selects the paths of an index on `"$**"`: either the only paths to index, as in `{ attrs: 1 }`,
   * or the paths to skip, as in `{ body: 0 }`.
   */
  readonly wildcardProjection?: Readonly<Record<string, number | boolean | object>>;
  /** The language of a search index, such as `german`. Default: none, so words are not stemmed. */
  readonly language?: string;
  /**
   * Defines a search index on `"$**"`, or a vector index, in Atlas's format, with `mappings` or
   * `fields`. `indexes()` always shows a definition for these indexes.
   */
  readonly definition?: object;
  /** The version of the analyzers that produce a search index's terms. Default: the newest. */
  readonly analyzerVersion?: number;
  /** The length of each vector in a vector index, from 1 to 8,192. */
  readonly dimensions?: number;
  /** How a vector index compares vectors. Default: `cosine`. */
  readonly similarity?: "cosine" | "dotProduct" | "euclidean";
  /**
   * The average fraction of the true nearest vectors that a vector index finds, from 0.5 to 1.
   * Default: 0.95.
   */
  readonly recall?: number;
  /** The lowest coordinate that a point in a `2d` index may have. Default: -180. */
  readonly min?: number;
  /** The highest coordinate that a point in a `2d` index may have. Default: 180. */
  readonly max?: number;
  /**
   * The precision of a `2d` index in MongoDB, from 1 to 32. KVS lists the option but ignores it,
   * because the index holds exact coordinates.
   */
  readonly bits?: number;
  /** Has no effect, because writes always continue while an index is built. */
  readonly background?: boolean;
}

/** The definition of an index, as a plain object. */
export interface IndexDefinition extends Omit<
  IndexOptions,
  "partialFilterExpression" | "background"
> {
  readonly key: readonly (readonly [string, IndexOrder])[];
}

/** Writes maintain an index from `building` on; queries use it when it is `ready`; `dropping` frees its space. */
export type IndexState = "building" | "ready" | "dropping";

/** An index of a collection. */
export interface IndexDescription extends Omit<IndexDefinition, "name" | "key"> {
  readonly name: string;
  readonly key: Readonly<Record<string, IndexOrder>>;
  readonly state: "building" | "ready";
}

/** How users ask for one kind of index. */
export interface IndexSyntax {
  /** Whether a field of a key makes the index one of this kind. */
  readonly hasField: (path: string, order: unknown) => boolean;
  /** The texts that it takes as the order of a field. */
  readonly orders: readonly string[];
  /** The options that only it has. The MongoDB gateway refuses another type where a text is expected. */
  readonly options: Readonly<Partial<Record<keyof IndexOptions, "text" | "any">>>;
  /** The operators of a filter that only such an index can answer. */
  readonly operators: readonly string[];
  /** The option in which MongoDB gives the version of the kind's rules, and the version that KVS follows. */
  readonly version?: { readonly option: string; readonly number: number };
}

/** The kinds of indexes, as the client, the MongoDB gateway and the parser of filters know them. `@kvs/query` implements them. */
export const INDEX_SYNTAX: Readonly<
  Record<"ordered" | "text" | "wildcard" | "search" | "vector" | "2dsphere" | "2d", IndexSyntax>
> = {
  ordered: {
    hasField: (_path, order) => order === "hashed",
    orders: ["hashed"],
    options: {},
    operators: [],
  },
  text: {
    hasField: (_path, order) => order === "text",
    orders: ["text"],
    options: { weights: "any", default_language: "text", language_override: "text" },
    operators: ["$text"],
    // An index that a dump has with an earlier version follows this one too.
    version: { option: "textIndexVersion", number: 3 },
  },
  wildcard: {
    hasField: (path, order) => order !== "text" && (path === "$**" || path.endsWith(".$**")),
    orders: [],
    options: { wildcardProjection: "any" },
    operators: [],
  },
  search: {
    hasField: (_path, order) => order === "search",
    orders: ["search"],
    options: { weights: "any", language: "text", definition: "any" },
    operators: [],
  },
  vector: {
    hasField: (_path, order) => order === "vector",
    orders: ["vector"],
    options: { dimensions: "any", similarity: "text", recall: "any", definition: "any" },
    operators: [],
  },
  "2dsphere": {
    hasField: (_path, order) => order === "2dsphere",
    orders: ["2dsphere"],
    options: {},
    operators: [],
    version: { option: "2dsphereIndexVersion", number: 4 },
  },
  "2d": {
    hasField: (_path, order) => order === "2d",
    orders: ["2d"],
    options: { bits: "any", min: "any", max: "any" },
    operators: [],
  },
};

const INDEX_OPTIONS: KnownOptions<IndexOptions> = new KnownOptions("createIndex", {
  name: true,
  unique: true,
  sparse: true,
  partialFilter: true,
  partialFilterExpression: true,
  expireAfterSeconds: true,
  collation: true,
  hidden: true,
  weights: true,
  default_language: true,
  language_override: true,
  wildcardProjection: true,
  language: true,
  definition: true,
  analyzerVersion: true,
  dimensions: true,
  similarity: true,
  recall: true,
  min: true,
  max: true,
  bits: true,
  background: true,
});

/**
 * The definition for the arguments of `createIndex`. The database checks its content.
 *
 * @throws {KvsError} `BAD_OPTION`; `QUERY_BAD_OPERAND` for `undefined` within the filter.
 */
export function indexDefinition(
  fields: IndexFields,
  options: IndexOptions | undefined,
): IndexDefinition {
  const {
    partialFilterExpression,
    background: _background,
    ...given
  } = INDEX_OPTIONS.read(options);
  if (partialFilterExpression !== undefined && given.partialFilter !== undefined) {
    throw protocolError(
      "BAD_OPTION",
      "specify either partialFilter or partialFilterExpression, not both",
    );
  }
  const filter = given.partialFilter ?? partialFilterExpression;
  if (filter === undefined) return { ...given, key: pairsOf(fields) };
  queryDocument({ filter });
  return { ...given, partialFilter: filter, key: pairsOf(fields) };
}

function pairsOf(fields: IndexFields): IndexDefinition["key"] {
  if (typeof fields === "string") return [[fields, 1]];
  if (typeof fields !== "object" || fields === null) {
    throw badArgument(
      "fields",
      `createIndex expects fields such as {email: 1}, but got ${describeGiven(fields)}`,
    );
  }
  if (!(Symbol.iterator in fields)) return Object.entries(fields);
  return Array.from(fields, (field) => (typeof field === "string" ? [field, 1] : field));
}

/**
 * The names that the vector part of a search index may have, by the type of its fields in Atlas's definition. Atlas keeps such
 * fields in the search index. The MongoDB gateway puts them into a vector index, which `$vectorSearch` finds by the search index's name.
 */
export function vectorPartNames(searchIndex: string): ReadonlyMap<string, string> {
  return new Map(["knnVector", "vector"].map((type) => [type, `${searchIndex}:${type}`]));
}
