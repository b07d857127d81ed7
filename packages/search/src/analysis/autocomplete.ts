/** The analyzers behind a field of Atlas's type `autocomplete`. */
import type { Analyzer } from "./analyzer.ts";
import { fullyFolded } from "./folding.ts";
import { type TokenFilter, filtered } from "./pipeline.ts";
import {
  grams,
  mapping,
  reversed,
  shingles,
  truncated,
  withoutDuplicates,
} from "./token-filters.ts";

export interface AutocompleteOptions {
  /** Whether what the user types is the beginning of a word, its end, or any part of it. */
  readonly tokenization: "edgeGram" | "rightEdgeGram" | "nGram";
  /** At least 1. */
  readonly minGrams: number;
  /** At least `minGrams`. With `nGram`, the number of terms grows with the difference, so the caller should bound it. */
  readonly maxGrams: number;
  /** Folds case too. */
  readonly foldDiacritics: boolean;
}

/**
 * `index` gives the parts of each word, and of each run of two and three words, at the position of the first word. A part has the
 * offsets of the words that it comes from. `query` gives one term to look up for each word, and its `normalize` gives one for several
 * words in their order. With `rightEdgeGram` all terms are reversed, so that they share prefixes in the index.
 */
export function autocompleteAnalyzers(
  base: Analyzer,
  { tokenization, minGrams, maxGrams, foldDiacritics }: AutocompleteOptions,
): { readonly index: Analyzer; readonly query: Analyzer } {
  const fold = (term: string): string => (foldDiacritics ? fullyFolded(term) : term);
  const turn = (term: string): string => (tokenization === "rightEdgeGram" ? reversed(term) : term);
  const toQuery = (term: string): string => truncated(turn(fold(term)), maxGrams);
  const normalize = (text: string): string => toQuery(base.normalize(text));
  const forIndex = [
    mapping(fold),
    shingles({ min: 1, max: 3 }),
    mapping(turn),
    grams({ min: minGrams, max: maxGrams }, tokenization !== "nGram", true),
    mapping((term) => truncated(term, maxGrams)),
    withoutDuplicates,
  ];
  return {
    index: followedBy(base, forIndex, normalize),
    query: followedBy(base, [mapping(toQuery)], normalize),
  };
}

/** Each word gives up to hundreds of terms, so a slice has only this many words. */
const SLICE_WORDS = 32;

function followedBy(
  base: Analyzer,
  filters: readonly TokenFilter[],
  normalize: Analyzer["normalize"],
): Analyzer {
  return {
    normalize,
    analyze(text, sink) {
      const chain = filtered(filters, sink);
      const positions = base.analyze(text, chain.sink);
      chain.end();
      return positions;
    },
    *analyzeInSlices(text, sink) {
      const chain = filtered(filters, sink);
      const words: Parameters<typeof sink>[] = [];
      const slices = base.analyzeInSlices(text, (...word) => void words.push(word));
      for (;;) {
        const step = slices.next();
        for (const [at, word] of words.splice(0).entries()) {
          if (at % SLICE_WORDS === SLICE_WORDS - 1) yield;
          chain.sink(...word);
        }
        if (step.done === true) {
          chain.end();
          return step.value;
        }
        yield;
      }
    },
  };
}
