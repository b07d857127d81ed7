import { sortPairs } from "@kvs/protocol/internal";
import { type Collation } from "../collation/collation.ts";
import { type DocumentPath, parsePath } from "../document-path.ts";
import { queryError } from "../query-error.ts";
import { META_READERS, type ScoreName } from "../document-meta.ts";
import type { SortKey } from "./sort-key.ts";

/** One field to sort by. */
export interface SortField {
  readonly path: DocumentPath;
  /** 1 ascending, -1 descending. */
  readonly direction: 1 | -1;
  /** Absent where texts sort by their bytes. */
  readonly collation?: Collation;
  /** The score that takes the place of the field's value: `withScores`. */
  readonly score?: ScoreName;
  /** True for the `_id` that paging appends. It has no collation, whatever the query has. */
  readonly breaksTies?: boolean;
  /** True if the value is `StoredDocument.position`, and not that of a path. */
  readonly isPosition?: boolean;
}

/** Fields to sort by, the first one first. None: documents keep the order in which they come. */
export type SortSpec = readonly SortField[];

/** Fields of one sort; a compound index of MongoDB has as many. */
export const SORT_FIELDS_MAX = 32;

/**
 * Parses and checks what to sort by: `{ age: -1, "name.last": 1 }`, `[["age", -1], …]`, or another spelling of `Sort`.
 *
 * Use the list where a name could be an integer: JavaScript moves such members of an object to the
 * front, `{ b: 1, 7: 1 }` sorts by "7" first.
 *
 * @param takesScore Whether the caller uses `withScores`.
 * @throws {KvsError} `QUERY_BAD_OPERAND`, `QUERY_BAD_PATH`, `QUERY_UNSUPPORTED`, `QUERY_TOO_LARGE`.
 */
export function parseSort(sort: unknown, collation?: Collation, takesScore = false): SortSpec {
  const members = sortPairs(sort);
  if (members.length > SORT_FIELDS_MAX) {
    throw queryError(
      "QUERY_TOO_LARGE",
      `a sort has ${members.length} fields; at most ${SORT_FIELDS_MAX} are allowed`,
      { fields: members.length, fieldsMax: SORT_FIELDS_MAX },
    );
  }
  const seen = new Set<string>();
  return members.map(([name, direction]) => {
    const at = `sort.${name.slice(0, 100)}`;
    if (name.startsWith("$"))
      throw badSort(at, "a sort field must not start with $", "use a field name");
    if (typeof direction === "object") {
      if (takesScore) return byScore("textScore");
      throw queryError(
        "QUERY_UNSUPPORTED",
        `at ${at}: $meta is not supported in this sort; sort by a field`,
      );
    }
    if (seen.has(name)) throw badSort(at, "duplicate sort field", "list each field only once");
    seen.add(name);
    const path = parsePath(name, at);
    return collation === undefined ? { path, direction } : { path, direction, collation };
  });
}

/** No other field of a sort has such a path. */
const SCORE_PATH = parsePath("$meta");

export function byScore(score: ScoreName): SortField {
  return { path: SCORE_PATH, direction: -1, score };
}

export function isByScore(field: SortField): boolean {
  return field.score !== undefined;
}

/** The key of a document, with its scores where the sort asks for them. */
export function withScores(key: SortKey, sort: SortSpec, document: object): SortKey {
  if (!sort.some(isByScore)) return key;
  return sort.map(({ score }, at) => (score ? META_READERS[score](document) : key[at]));
}

function badSort(at: string, problem: string, advice: string): Error {
  return queryError("QUERY_BAD_OPERAND", `at ${at}: ${problem}; ${advice}`);
}
