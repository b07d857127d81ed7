/**
 * The score of a text search travels with a document, stored or decoded, under a symbol. So it is no member: `$$ROOT`
 * and encoding do not see it.
 */
import { Double } from "@kvs/codec";
import { givenMembers } from "@kvs/protocol";
import { queryError } from "../query-error.ts";

const SCORE = Symbol("text score");

interface Scored {
  [SCORE]?: number;
}

export function scoreOf(carrier: unknown): number | undefined {
  return (carrier as Scored | null | undefined)?.[SCORE];
}

/** Changes `carrier`, unless there is no score. */
export function withScore<T extends object>(carrier: T, score: number | undefined): T {
  if (score !== undefined) (carrier as Scored)[SCORE] = score;
  return carrier;
}

/** The value of `{$meta: "textScore"}`. @throws {KvsError} `QUERY_BAD_OPERAND` if the document has none. */
export function scoreValue(carrier: unknown): number | Double {
  const score = scoreOf(carrier);
  if (score === undefined) throw noScore();
  return Number.isInteger(score) ? new Double(score) : score;
}

/** Whether `$meta` stands anywhere in a part of a query, which was checked for its depth. */
export function asksForScore(part: unknown): boolean {
  if (Array.isArray(part)) return part.some(asksForScore);
  return (givenMembers(part) ?? []).some(([name, each]) => name === "$meta" || asksForScore(each));
}

export function noScore(): Error {
  const message = "there is no text score here; begin the query or the pipeline with $text";
  return queryError("QUERY_BAD_OPERAND", message, { mongoCode: 40_218 });
}
