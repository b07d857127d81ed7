/**
 * What a search says about a document, such as its score. It travels with the document, stored or decoded, under a symbol.
 * So it is not a member: `$$ROOT` and encoding do not see it.
 *
 * Sorts, spill files, projections and stages pass it on with `withMeta(result, metaOf(source))`, and never look inside. To
 * add a value, such as a distance, give it a member of `DocumentMeta` and a row of `META_READERS`; `$meta` then knows its name.
 */
import { Double, type DocumentValue } from "@kvs/codec";
import { givenMembers } from "@kvs/protocol";
import { queryError } from "./query-error.ts";

/** Several documents may share one. Its members are values of documents, because a sort may write them to a file. */
export type DocumentMeta = {
  readonly textScore?: number;
};

/** Gives the value of `{$meta: name}` for a document. @throws {KvsError} `QUERY_BAD_OPERAND` if the document has none. */
export type MetaReader = (carrier: unknown) => DocumentValue;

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

/** By the names that `$meta` takes. */
export const META_READERS: Readonly<Record<keyof DocumentMeta, MetaReader>> = {
  textScore(carrier) {
    const score = metaOf(carrier)?.textScore;
    if (score === undefined) throw noScore();
    return Number.isInteger(score) ? new Double(score) : score;
  },
};

/** Whether `$meta` stands anywhere in a part of a query, which was checked for its depth. */
export function asksForMeta(part: unknown): boolean {
  if (Array.isArray(part)) return part.some(asksForMeta);
  return (givenMembers(part) ?? []).some(([name, each]) => name === "$meta" || asksForMeta(each));
}

export function noScore(): Error {
  const message = "there is no text score here; begin the query or the pipeline with $text";
  return queryError("QUERY_BAD_OPERAND", message, { mongoCode: 40_218 });
}
