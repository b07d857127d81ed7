/** Token filters for custom analyzers and for completion. Lengths count code points, as in Lucene. */
import type { Token } from "./analyzer.ts";
import { widthOf } from "./characters.ts";
import { type TokenFilter, cut } from "./pipeline.ts";
import type { GramSizes, Pattern } from "./tokenizers.ts";

/** Replaces each term. An empty result drops the token. */
export function mapping(map: (term: string) => string, keepsOriginal = false): TokenFilter {
  return (next) => (term, position, start, end) => {
    const result = cut(map(term));
    if (result !== "") next(result, position, start, end);
    if (keepsOriginal && result !== term) next(term, position, start, end);
  };
}

export function withoutPossessive(term: string): string {
  return term.replace(/['’＇][Ss]$/, "");
}

export function reversed(term: string): string {
  return Array.from(term).toReversed().join("");
}

/** The first `count` code points. */
export function truncated(term: string, count: number): string {
  return term.length <= count
    ? term
    : Array.from(term.slice(0, 2 * count))
        .slice(0, count)
        .join("");
}

/**
 * Replaces a token by its runs of so many characters, which keep its position and offsets.
 *
 * @param isEdge Whether only the runs at its beginning count.
 * @param keepsOthers Whether a token that is shorter or longer than the runs is kept as it is.
 */
export function grams({ min, max }: GramSizes, isEdge: boolean, keepsOthers: boolean): TokenFilter {
  return (next) => (term, position, start, end) => {
    let length = 0;
    for (let from = 0; from < term.length; from += widthOf(term.codePointAt(from)!)) {
      if (length++ > 0 && isEdge) continue;
      for (let size = 1, to = from; size <= max && to < term.length; size++) {
        to += widthOf(term.codePointAt(to)!);
        if (size >= min) next(term.slice(from, to), position, start, end);
      }
    }
    if (keepsOthers && (length < min || length > max)) next(term, position, start, end);
  };
}

/** Gives the runs of so many tokens, joined by spaces, at the position of their first token. */
export function shingles({ min, max }: GramSizes): TokenFilter {
  return (next, ends) => {
    const held: Token[] = [];
    const releaseFirst = (): void => {
      const { position, start } = held[0]!;
      let joined = "";
      for (const [at, { term, end }] of held.entries()) {
        joined = at === 0 ? term : cut(`${joined} ${term}`);
        if (at + 1 >= min) next(joined, position, start, end);
      }
      held.shift();
    };
    ends.push(() => {
      while (held.length > 0) releaseFirst();
    });
    return (term, position, start, end) => {
      if (held.push({ term, position, start, end }) === max) releaseFirst();
    };
  };
}

/** Drops a token if an earlier one at its position has the same term. */
export const withoutDuplicates: TokenFilter = (next) => {
  const seen = new Set<string>();
  let current = -1;
  return (term, position, start, end) => {
    if (position !== current) seen.clear();
    current = position;
    if (seen.has(term)) return;
    seen.add(term);
    next(term, position, start, end);
  };
};

/** In `replacement`, `$1` stands for the first group, and a backslash takes the next character as it is. */
export function replaced(
  term: string,
  pattern: Pattern,
  replacement: string,
  isAll: boolean,
): string {
  let result = "";
  let last = 0;
  for (const match of pattern.matches(term)) {
    const expand = (_all: string, literal: string | undefined, group: string): string =>
      literal ?? term.slice(match[2 * Number(group)] ?? 0, match[2 * Number(group) + 1] ?? 0);
    result += term.slice(last, match[0]) + replacement.replaceAll(/\\(.)|\$(\d)/gsu, expand);
    last = match[1]!;
    if (!isAll || cut(result) !== result) break;
  }
  return (result + term.slice(last)).toWellFormed();
}
