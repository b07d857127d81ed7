/** Queries of the field `value:PATH`, which holds tokens, numbers, dates, booleans, ids and nulls. */
import {
  type DocumentValue,
  ObjectId,
  UnfitValue,
  parseIsoDate,
  toHex,
  typeKeyRange,
} from "@kvs/codec/internal";
import { type LeafClause, type Query, anyOf } from "@kvs/search/internal";
import type { Mapping } from "./mappings.ts";
import { VALUE, termOf, tokenOf, valueTypeOf } from "./search-document.ts";

/** All ends have the same type. */
export type Bounds = Readonly<Partial<Record<"gt" | "gte" | "lt" | "lte", DocumentValue>>>;

/** The type of field that holds a value; `undefined` for null, which every field holds, and for what none does. */
export function fieldTypeOf(value: DocumentValue): string | undefined {
  return typeof value === "string" ? "token" : valueTypeOf(value);
}

export function holds(mapping: Mapping | undefined, value: DocumentValue): mapping is Mapping {
  if (typeof value === "string") return mapping?.token !== undefined;
  return mapping !== undefined && (value === null || mapping.values.has(valueTypeOf(value)!));
}

export function equalsQuery(
  path: string,
  mapping: Mapping,
  values: readonly DocumentValue[],
): Query {
  const terms = values.map((value) => termIn(mapping, value));
  const field = VALUE + path;
  if (terms.length !== 1) return { type: "terms", field, terms };
  // The postings of one term are skipped through, whereas those of a set are all read first.
  return { type: "constant", query: { type: "term", field, term: terms[0]! }, score: 1 };
}

/** It stays within the type of `sample`, and leaves NaN out. */
export function rangeQuery(
  path: string,
  mapping: Mapping,
  bounds: Bounds,
  sample: DocumentValue,
): Query {
  const ends = Object.entries(bounds).map(([name, value]) => [name, termIn(mapping, value)]);
  const { from, to } = typeKeyRange(sample);
  const [first, end] = typeof sample === "string" ? ["@", "A"] : [toHex(from), toHex(to)];
  const lowest = valueTypeOf(sample) === "number" ? termOf(-Infinity) : first;
  return {
    type: "range",
    field: VALUE + path,
    ...(!("gt" in bounds) && { gte: lowest }),
    ...(!("lte" in bounds) && { lt: end }),
    ...(Object.fromEntries(ends) as object),
  };
}

/** What a clause of Lucene's syntax, such as `year:[1990 TO 1999]`, matches among the values of its path. */
export function typedValuesQuery(
  path: string,
  mapping: Mapping,
  clause: LeafClause,
): Query | undefined {
  if (clause.type === "exists") return { type: "exists", field: VALUE + path };
  if (clause.type === "word" || clause.type === "phrase") {
    const values = READERS.map((read) => read(clause.text)).filter((each) => isHeld(mapping, each));
    return values.length === 0 ? undefined : equalsQuery(path, mapping, values);
  }
  if (clause.type !== "range") return undefined;
  const ends = [
    [clause.includesFrom ? "gte" : "gt", clause.from],
    [clause.includesTo ? "lte" : "lt", clause.to],
  ].filter((end): end is [string, string] => end[1] !== undefined);
  if (ends.length === 0) return { type: "exists", field: VALUE + path };
  return anyOf(
    READERS.map((read) => {
      const values = ends.map(([, text]) => read(text));
      if (!values.every((each) => isHeld(mapping, each))) return undefined;
      const bounds = Object.fromEntries(ends.map(([name], at) => [name, values[at]!]));
      return rangeQuery(path, mapping, bounds, values[0]!);
    }),
  );
}

/** The values that a typed text may stand for. */
const READERS: readonly ((text: string) => DocumentValue | undefined)[] = [
  (text) => text,
  (text) => (/^-?\d+(?:\.\d+)?(?:e[-+]?\d+)?$/iu.test(text) ? Number(text) : undefined),
  (text) => (text === "true" || text === "false" ? text === "true" : undefined),
  (text) => (/^[\da-f]{24}$/iu.test(text) ? new ObjectId(text) : undefined),
  dateOf,
];

function dateOf(text: string): DocumentValue | undefined {
  try {
    return parseIsoDate(text, { losses: [] });
  } catch (error) {
    if (error instanceof UnfitValue) return undefined;
    throw error;
  }
}

function isHeld(mapping: Mapping, value: DocumentValue | undefined): value is DocumentValue {
  return value !== undefined && holds(mapping, value);
}

function termIn(mapping: Mapping, value: DocumentValue): string {
  return termOf(typeof value === "string" ? tokenOf(value, mapping) : value);
}
