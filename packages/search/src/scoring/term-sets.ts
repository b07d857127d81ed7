/** What the queries for many terms mean, as ranges of a dictionary and as tests of single terms. */
import { unreachable } from "@kvs/env/internal";
import { AFTER_TEXT, decodeText, encodeText, keyAfter } from "../postings/term-key.ts";
import { FuzzyWord } from "./fuzzy.ts";
import type { FuzzyQuery, LeafQuery, TermSetQuery } from "./query.ts";

/** In a parsed wildcard pattern, where all else is a code point. */
const ANY_CHARACTERS = -1;
const ONE_CHARACTER = -2;

/** The terms in some ranges that pass a test. */
export interface TermSet {
  /** Byte strings, from inclusive to exclusive. They ascend, and do not overlap. */
  readonly ranges: readonly (readonly [from: string, to: string])[];
  readonly test?: (term: string) => boolean;
  /** After a failed test, the least byte string that may pass it. */
  readonly next?: () => string;
  /** Whether the set may have any number of terms. */
  readonly isUnlimited?: boolean;
}

export function termSetOf(query: TermSetQuery): TermSet {
  switch (query.type) {
    case "terms": {
      const terms = [...new Set(query.terms)].map(encodeText).toSorted();
      return { ranges: terms.map((term) => [term, keyAfter(term)]), isUnlimited: true };
    }
    case "prefix":
      if (query.maxEdits === undefined) return { ranges: [prefixRange(query.prefix)] };
      return nearPrefixes(query.field, query.prefix, query.maxEdits);
    case "regexp":
      return { ranges: [prefixRange(query.prefix ?? "")], test: query.test };
    case "wildcard": {
      const pattern = parseWildcard(query.pattern);
      let prefix = "";
      for (let at = 0; at < pattern.length && pattern[at]! >= 0; at++)
        prefix += String.fromCodePoint(pattern[at]!);
      return { ranges: [prefixRange(prefix)], test: (term) => fitsWildcard(pattern, term) };
    }
    case "range":
      return { ranges: [rangeOf(query)], isUnlimited: true };
    default:
      return unreachable(query, "query");
  }
}

/** The terms of which a field needs at least one to match a leaf. */
export function soughtTermsOf(leaf: Exclude<LeafQuery, { type: "exists" }>): TermSet {
  const { field } = leaf;
  if (leaf.type === "term") return termSetOf({ type: "terms", field, terms: [leaf.term] });
  if (leaf.type === "phrase") return termSetOf({ type: "terms", field, terms: leaf.terms });
  if (leaf.type !== "fuzzy") return termSetOf(leaf);
  const word = new FuzzyWord(leaf);
  return {
    ranges: [prefixRange(word.prefix)],
    test: (term) => word.similarity(term.slice(word.prefix.length)) !== undefined,
    next: () => encodeText(word.prefix) + word.next(),
  };
}

/** Returns a term itself if one of the sets has it, and otherwise the least later byte string that they may have. */
export function nextCandidate(sets: readonly TermSet[], term: string): string {
  let least = AFTER_TEXT;
  for (const { ranges, test, next } of sets) {
    let candidate = ranges.find((range) => term < range[1])?.[0] ?? AFTER_TEXT;
    if (candidate <= term) {
      if (test?.(decodeText(term)) !== false) return term;
      candidate = next?.() ?? keyAfter(term);
    }
    if (candidate < least) least = candidate;
  }
  return least;
}

function nearPrefixes(field: string, term: string, maxEdits: number): TermSet {
  const word = new FuzzyWord({ type: "fuzzy", field, term, maxEdits, prefixLength: 1 });
  return {
    ranges: [prefixRange(word.prefix)],
    test: (other) => word.begins(other.slice(word.prefix.length)),
    next: () => encodeText(word.prefix) + word.next(),
    isUnlimited: true,
  };
}

function prefixRange(prefix: string): [string, string] {
  const bytes = encodeText(prefix);
  return [bytes, bytes + AFTER_TEXT];
}

function rangeOf({
  gt,
  gte = "",
  lt,
  lte,
}: Extract<TermSetQuery, { type: "range" }>): [string, string] {
  const from = [encodeText(gte), gt === undefined ? "" : keyAfter(encodeText(gt))];
  const to = [
    lt === undefined ? AFTER_TEXT : encodeText(lt),
    lte === undefined ? AFTER_TEXT : keyAfter(encodeText(lte)),
  ];
  return [from.toSorted()[1]!, to.toSorted()[0]!];
}

/** Tells whether a term is one that the query looks for. A fuzzy query takes any number of terms here. */
export function termTestOf(query: TermSetQuery | FuzzyQuery): (term: string) => boolean {
  if (query.type === "terms") {
    const terms = new Set(query.terms);
    return (term) => terms.has(term);
  }
  if (query.type === "fuzzy") {
    const word = new FuzzyWord(query);
    return (term) =>
      term.startsWith(word.prefix) && word.similarity(term.slice(word.prefix.length)) !== undefined;
  }
  const { ranges, test } = termSetOf(query);
  return (term) => {
    const bytes = encodeText(term);
    return ranges.some(([from, to]) => bytes >= from && bytes < to) && (test?.(term) ?? true);
  };
}

function parseWildcard(pattern: string): number[] {
  const parts: number[] = [];
  const characters = Array.from(pattern);
  for (let at = 0; at < characters.length; at++) {
    const character = characters[at]!;
    if (character === "*") parts.push(ANY_CHARACTERS);
    else if (character === "?") parts.push(ONE_CHARACTER);
    else {
      if (character === "\\" && at + 1 < characters.length) at++;
      parts.push(characters[at]!.codePointAt(0)!);
    }
  }
  return parts;
}

/** After a miss only the latest `*` takes one more character, so the time is at most the product of the two lengths. */
function fitsWildcard(pattern: readonly number[], term: string): boolean {
  let part = 0;
  let afterStar = -1;
  let starEnd = 0;
  for (let at = 0; at < term.length;) {
    if (pattern[part] === ANY_CHARACTERS) {
      afterStar = ++part;
      starEnd = at;
    } else if (pattern[part] === ONE_CHARACTER || pattern[part] === term.codePointAt(at)) {
      part++;
      at = nextCharacter(term, at);
    } else if (afterStar >= 0) {
      part = afterStar;
      at = starEnd = nextCharacter(term, starEnd);
    } else return false;
  }
  while (pattern[part] === ANY_CHARACTERS) part++;
  return part === pattern.length;
}

function nextCharacter(text: string, at: number): number {
  return at + (text.codePointAt(at)! > 0xffff ? 2 : 1);
}
