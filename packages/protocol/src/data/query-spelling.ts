/** The ways in which a caller may write the parts of a query. Client and database read them alike. */
import { type DocumentValue, adviceAgainst } from "@kvs/codec/internal";
import { KvsError, describeValue } from "@kvs/env/internal";
import { KnownOptions } from "../base/known-options.ts";

/** A query in MongoDB's syntax. */
export interface FindQuery {
  /**
   * Selects the documents, as in `{ born: { $gt: 1900 } }`. It accepts a JavaScript `RegExp`
   * wherever MongoDB accepts a regular expression. Default: all documents.
   */
  readonly filter?: object;
  /** The order of the results, as in `{ born: -1 }`. */
  readonly sort?: Sort;
  /**
   * Continues after a page. Pass that page's `next` token. An empty string or `null` starts at the
   * first page.
   */
  readonly after?: string | null | undefined;
  /** Skips this many results. */
  readonly skip?: number;
  /**
   * The maximum number of results. 0 means no limit, and the sign of a negative limit is ignored.
   */
  readonly limit?: number;
  /** The fields to return, as in `{ name: 1 }`. Default: all fields. */
  readonly projection?: ProjectionSpec;
  /**
   * How the filter and the sort compare strings. Default: the collection's collation, or else by
   * their bytes.
   */
  readonly collation?: CollationOptions;
  /**
   * Variables for `$expr`, projections and update pipelines. Each value is an expression, which
   * must not refer to document fields.
   */
  readonly let?: object;
  /** The index to use: its name or its fields. `{ $natural: 1 }` reads every document. */
  readonly hint?: Hint;
  /**
   * Makes the query fail with `QUERY_TIME_LIMIT` after this many milliseconds of work. Default: 0,
   * no limit.
   */
  readonly maxTimeMS?: number;
  /** A comment that identifies the query in the slow query log. */
  readonly comment?: unknown;
}

export const FIND_QUERY: KnownOptions<FindQuery> = new KnownOptions(
  "find",
  {
    filter: true,
    sort: true,
    skip: true,
    limit: true,
    projection: true,
    let: true,
    collation: true,
    hint: true,
    maxTimeMS: true,
    comment: true,
    after: true,
  },
  (name) => `conditions belong in the filter: find({filter: {${name.slice(0, 40)}: …}})`,
);

/** The name or the fields of the index that a query must use. */
export type Hint =
  | string
  | Readonly<Record<string, 1 | -1 | "hashed" | "2dsphere" | "2d">>
  | readonly (readonly [string, 1 | -1 | "hashed" | "2dsphere" | "2d"])[];

/**
 * The direction in which to sort a field. `{ $meta: "textScore" }` puts the best matches of `$text`
 * first, regardless of the field's name.
 */
export type SortDirection =
  | 1
  | -1
  | "asc"
  | "desc"
  | "ascending"
  | "descending"
  | { readonly $meta: "textScore" };

/**
 * The fields to sort by, most significant first, in any form that MongoDB's driver accepts. A field
 * name without a direction sorts in ascending order.
 */
export type Sort =
  | Readonly<Record<string, SortDirection>>
  | ReadonlyMap<string, SortDirection>
  | readonly (readonly [string, SortDirection])[]
  | readonly [string, SortDirection]
  | readonly string[]
  | string;

/**
 * The fields that a query returns. Map each field to 1 (include), 0 (exclude), an operator or an
 * expression, or list the names of the fields to include.
 */
export type ProjectionSpec =
  | Readonly<Record<string, DocumentValue | object>>
  | ReadonlyMap<string, DocumentValue | object>
  | readonly string[];

/** The rules for comparing strings. See docs/query-language.md. */
export interface CollationOptions {
  /** The locale whose rules apply, such as `en`. `simple` compares strings by their bytes. */
  readonly locale: string;
  /**
   * Which differences count in a comparison. Level 1 compares only base letters, 2 adds accents, 3
   * adds case, 4 adds punctuation if `alternate` is `shifted`, and 5 compares every code point.
   * Default: 3.
   */
  readonly strength?: number;
  /** Whether sequences of digits are compared as numbers, so that `"2"` sorts before `"10"`. */
  readonly numericOrdering?: boolean;
  readonly caseLevel?: boolean;
  readonly caseFirst?: "upper" | "lower" | "off";
  readonly alternate?: "non-ignorable" | "shifted";
  readonly maxVariable?: "punct" | "space";
  readonly backwards?: boolean;
  readonly normalization?: boolean;
}

export type GivenMember = readonly [name: string, value: unknown];

/**
 * The members of what would be stored as a document: a plain object, a `Map` or an instance of a class of the caller's.
 * Those that are `undefined` are among them, so that a query can refuse them. `undefined` for any other value.
 */
export function givenMembers(value: unknown): readonly GivenMember[] | undefined {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return undefined;
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === null || Object.getPrototypeOf(prototype) === null) return Object.entries(value);
  if (!(value instanceof Map))
    return adviceAgainst(value) === undefined ? Object.entries(value) : undefined;
  const members = [...(value as ReadonlyMap<string, unknown>)];
  return members.every(([name]) => typeof name === "string") ? members : undefined;
}

const DIRECTIONS: ReadonlyMap<string, 1 | -1> = new Map([
  ["1", 1],
  ["asc", 1],
  ["ascending", 1],
  ["-1", -1],
  ["desc", -1],
  ["descending", -1],
]);

/**
 * The names and directions of a `Sort`. The names are not checked here.
 *
 * @throws {KvsError} `QUERY_BAD_OPERAND`, `QUERY_UNSUPPORTED`.
 */
export function sortPairs(
  sort: unknown,
): readonly (readonly [name: string, direction: Exclude<SortDirection, string>])[] {
  return sortMembers(sort).map(([name, given]) => {
    const direction = directionOf(given);
    if (direction !== undefined) return [name, direction];
    const at = `sort.${name.slice(0, 100)}`;
    if (givenMembers(given) === undefined) {
      throw badSort(
        at,
        `the sort direction must be 1 (ascending) or -1 (descending), but got ${describeValue(given)}`,
      );
    }
    const message = `at ${at}: sorting by an expression is not supported; sort by a field, or by {$meta: "textScore"}`;
    throw new KvsError("QUERY_UNSUPPORTED", message, { outcome: "none" });
  });
}

function sortMembers(sort: unknown): readonly GivenMember[] {
  if (typeof sort === "string") return [[sort, 1]];
  if (!Array.isArray(sort)) {
    const members = givenMembers(sort);
    if (members !== undefined) return members;
    throw badSort(
      "sort",
      `the sort must have the form {field: 1} or [[field, 1]], but got ${describeValue(sort)}`,
    );
  }
  const isPair = sort.length === 2 && directionOf(sort[1]) !== undefined;
  const hasPairs = isPair || Array.isArray(sort[0]);
  return Array.from(isPair ? [sort] : sort, (field: unknown, position) => {
    const pair: unknown = hasPairs ? field : [field];
    if (Array.isArray(pair) && typeof pair[0] === "string" && pair.length <= 2) {
      return [pair[0], pair.length === 1 ? 1 : pair[1]];
    }
    const wanted = hasPairs
      ? "a pair such as [field, 1]"
      : "a field name (names and pairs cannot be mixed)";
    throw badSort(`sort[${position}]`, `expected ${wanted}, but got ${describeValue(field)}`);
  });
}

/** Like the driver, it goes by the text of a value, so numbers of every type count. */
function directionOf(given: unknown): Exclude<SortDirection, string> | undefined {
  const [first, second] = givenMembers(given) ?? [];
  if (first?.[0] === "$meta" && first[1] === "textScore" && second === undefined)
    return { $meta: "textScore" };
  const hasText =
    typeof given === "object" ? given !== null && "_bsontype" in given : given !== undefined;
  return hasText
    ? DIRECTIONS.get((given as { toString(): string }).toString().toLowerCase())
    : undefined;
}

function badSort(at: string, problem: string): Error {
  return new KvsError("QUERY_BAD_OPERAND", `at ${at}: ${problem}`, { outcome: "none" });
}

/** A limit as MongoDB's driver takes it: 0 is none, and the sign does not count. What is no integer stays as it is. */
export function plainLimit(limit: number | undefined): number | undefined {
  if (!Number.isSafeInteger(limit)) return limit;
  return limit === 0 ? undefined : Math.abs(limit!);
}
