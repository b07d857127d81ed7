/**
 * What a search says about a document, such as its score. It travels with the document, stored or decoded, under a symbol.
 * So it is not a member: `$$ROOT` and encoding do not see it.
 *
 * Sorts, spill files, projections and stages pass it on with `withMeta(result, metaOf(source))`, and never look inside. To
 * add a value, such as a distance, give it a member of `DocumentMeta` and a row of `META_READERS`; `$meta` then knows its name.
 */
import { Double, type DocumentValue } from "@kvs/codec";
import { givenMembers } from "@kvs/protocol/internal";
import { queryError } from "./query-error.ts";

/** Several documents may share one. Its members are values of documents, because a sort may write them to a file. */
export type DocumentMeta = {
  /** Of `$text`. */
  readonly textScore?: number;
  /** Of `$search`. */
  readonly searchScore?: number;
  /** As Atlas gives them: `[{path, score, texts: [{value, type: "hit" | "text"}]}]`. */
  readonly searchHighlights?: DocumentValue;
  /** What `searchAfter` and `searchBefore` of `$search` take. */
  readonly searchSequenceToken?: string;
  /** Of a `$search` with `scoreDetails`: `{value, description, details}`. */
  readonly searchScoreDetails?: DocumentValue;
  /** Of `$vectorSearch`: from 0 to 1, and higher for a nearer vector. */
  readonly vectorSearchScore?: number;
  /** Of `$score`, `$rankFusion` and `$scoreFusion`. Where it is absent, `$meta` gives the score of the search. */
  readonly score?: number;
  /** Of the same stages, with their option `scoreDetails`. */
  readonly scoreDetails?: DocumentValue;
  /** Of `$near` and `$geoNear`, in the unit of the search. */
  readonly geoNearDistance?: number;
  /** The location that has this distance, as the document has it. */
  readonly geoNearPoint?: DocumentValue;
};

/** Gives the value of `{$meta: name}` for a document. @throws {KvsError} `QUERY_BAD_OPERAND` if it lacks a score. */
export type MetaReader = (carrier: unknown) => DocumentValue | undefined;

const META = Symbol("document meta");

interface Carrier {
  [META]?: DocumentMeta;
}

export function metaOf(carrier: unknown): DocumentMeta | undefined {
  return (carrier as Carrier | null | undefined)?.[META];
}

/** Changes `carrier`, unless `meta` is `undefined`. */
export function withMeta<T extends object>(carrier: T, meta: DocumentMeta | undefined): T {
  if (meta !== undefined) (carrier as Carrier)[META] = meta;
  return carrier;
}

/** By the names that `$meta` takes. As in MongoDB, a missing score is an error, and a missing highlight is not. */
export const META_READERS: Readonly<Record<keyof DocumentMeta, MetaReader>> = {
  textScore(carrier) {
    const score = metaOf(carrier)?.textScore;
    if (score === undefined) throw noScore();
    return asDouble(score);
  },
  searchScore: (carrier) =>
    asDouble(metaOf(carrier)?.searchScore ?? lacks("searchScore", "$search")),
  searchHighlights: (carrier) => metaOf(carrier)?.searchHighlights,
  searchSequenceToken: (carrier) => metaOf(carrier)?.searchSequenceToken,
  searchScoreDetails: (carrier) => metaOf(carrier)?.searchScoreDetails,
  vectorSearchScore: (carrier) =>
    asDouble(metaOf(carrier)?.vectorSearchScore ?? lacks("vectorSearchScore", "$vectorSearch")),
  score: (carrier) => asDouble(scoreOf(metaOf(carrier)) ?? lacks("score", "a search or $score")),
  scoreDetails: (carrier) =>
    metaOf(carrier)?.scoreDetails ??
    metaOf(carrier)?.searchScoreDetails ??
    lacks("scoreDetails", "a stage with scoreDetails: true"),
  geoNearDistance: (carrier) =>
    asDouble(metaOf(carrier)?.geoNearDistance ?? lacks("geoNearDistance", "$geoNear")),
  geoNearPoint: (carrier) => metaOf(carrier)?.geoNearPoint ?? lacks("geoNearPoint", "$geoNear"),
};

/** The names that a pipeline can sort by, the highest score first. */
export const SCORE_NAMES = ["textScore", "searchScore", "vectorSearchScore", "score"] as const;
export type ScoreName = (typeof SCORE_NAMES)[number];

/** The variable in which `$search` gives its count and facets to the stages after it. */
export const SEARCH_META = "SEARCH_META";

function lacks(name: string, source: string): never {
  const message = `the metadata "${name}" is not available; it requires ${source} earlier in the pipeline`;
  throw queryError("QUERY_BAD_OPERAND", message, { mongoCode: 40_218 });
}

/** The names that `$meta` has anywhere in a part of a query, which was checked for its depth. */
export function metaNamesIn(
  part: unknown,
  names: Set<keyof DocumentMeta> = new Set(),
): Set<keyof DocumentMeta> {
  if (Array.isArray(part)) for (const each of part) metaNamesIn(each, names);
  for (const [name, each] of givenMembers(part) ?? []) {
    if (name !== "$meta") metaNamesIn(each, names);
    else if (typeof each === "string" && Object.hasOwn(META_READERS, each))
      names.add(each as keyof DocumentMeta);
  }
  return names;
}

/** The latest score that a stage has given to a document. */
export function scoreOf(meta: DocumentMeta | undefined): number | undefined {
  return meta?.score ?? meta?.searchScore ?? meta?.vectorSearchScore ?? meta?.textScore;
}

/** A score is a double in BSON, also if it is a whole number. */
export function asDouble(score: number): DocumentValue {
  return Number.isInteger(score) ? new Double(score) : score;
}

/** Whether `$meta` stands anywhere in a part of a query, which was checked for its depth. */
export function asksForMeta(part: unknown): boolean {
  if (Array.isArray(part)) return part.some(asksForMeta);
  return (givenMembers(part) ?? []).some(([name, each]) => name === "$meta" || asksForMeta(each));
}

export function noScore(): Error {
  const message =
    "the text score is not available; use $text in the query's filter, or in the pipeline's first $match";
  return queryError("QUERY_BAD_OPERAND", message, { mongoCode: 40_218 });
}
