/**
 * An analyzer is a pipeline, as in Lucene:
 *
 *   text ─▶ character filters ─▶ tokenizer ─▶ word ─▶ token filters ─▶ sink
 *           rewrite the text     finds spans  to term  change, drop or add tokens
 *
 * Tokens are pushed through it as the arguments of calls, so none is an object. The built-in analyzers do all their work in the
 * step from word to term, which a `WordCache` saves for all but the rare words.
 */
import { type Sliced, atOnce } from "@kvs/env";
import {
  type Analyzer,
  TERM_CHARACTERS_MAX,
  type TokenSink,
  unstemmedNumberOf,
} from "./analyzer.ts";
import { boundaryAt } from "./characters.ts";
import { composed } from "./folding.ts";
import type { WordCache } from "./word-cache.ts";

export interface Pipeline {
  readonly characterFilters?: readonly CharacterFilter[];
  readonly tokenizer: Tokenizer;
  /** Gives the term for a span of the text, or `undefined` to drop it. The default is the span in NFC. */
  readonly words?: WordCache;
  readonly tokenFilters?: readonly TokenFilter[];
  /** How many times as many tokens it may make as a plain analyzer. Its slices are shorter by that factor. */
  readonly growth?: number;
  readonly normalize: (text: string) => string;
}

/**
 * Starts on a text. The function that it returns emits the tokens that begin from `from` up to `until`, and returns where to go on.
 * A token takes the next position, unless it is an alternative to the previous one.
 */
export type Tokenizer = (
  text: string,
  emit: (start: number, end: number, isAlternative?: boolean) => void,
) => (from: number, until: number) => number;

/** Starts on a text. A filter that holds tokens back adds a function to `ends`, which is called after the last token. */
export type TokenFilter = (next: TokenSink, ends: (() => void)[]) => TokenSink;

export type CharacterFilter = (text: string) => Sliced<Rewritten>;

/** The result of a character filter, with the way back to the offsets in the text that it was given. */
export interface Rewritten {
  readonly text: string;
  startOf(start: number): number;
  endOf(end: number): number;
}

/** The characters between two places at which work on a text can pause. */
export const SLICE_CHARACTERS = 4096;

export function analyzerFrom(pipeline: Pipeline): Analyzer {
  const { characterFilters = [], growth = 1 } = pipeline;
  const sliceCharacters = Math.ceil(SLICE_CHARACTERS / growth);

  function* analyzeInSlices(given: string, last: TokenSink, stopSink?: TokenSink): Sliced<number> {
    let text = given;
    let sink = last;
    for (const filter of characterFilters) {
      const rewritten = yield* filter(text);
      text = rewritten.text;
      sink = withOriginalOffsets(rewritten, sink);
    }
    const run = new Run(pipeline, text, sink, stopSink);
    while (!run.advance(sliceCharacters)) yield;
    return run.positions;
  }

  function analyze(text: string, sink: TokenSink, stopSink?: TokenSink): number {
    if (characterFilters.length > 0) return atOnce(analyzeInSlices(text, sink));
    const run = new Run(pipeline, text, sink, stopSink);
    while (!run.advance(text.length));
    return run.positions;
  }

  return { analyze, analyzeInSlices, normalize: (text) => pipeline.normalize(composed(text)) };
}

/** Puts filters before a sink. What comes out of them is cut to the length of a term, and dropped if it is empty. */
export function filtered(
  filters: readonly TokenFilter[],
  sink: TokenSink,
): { readonly sink: TokenSink; end(): void } {
  const ends: (() => void)[] = [];
  const last: TokenSink = (term, position, start, end) => {
    if (term !== "") sink(cut(term), position, start, end);
  };
  return {
    sink: filters.reduceRight((next, filter) => filter(next, ends), last),
    end: () => {
      for (const end of ends.toReversed()) end();
    },
  };
}

export function cut(term: string): string {
  if (term.length <= TERM_CHARACTERS_MAX) return term;
  return term.slice(0, boundaryAt(term, TERM_CHARACTERS_MAX));
}

/** A span in NFC, cut to the length of a term. A decomposed character takes up to four times the room of the composed one. */
function wordAt(text: string, start: number, end: number): string {
  return cut(composed(text.slice(start, Math.min(end, start + 4 * TERM_CHARACTERS_MAX + 4))));
}

/** The tokenizer and the token filters at work on one text. */
class Run {
  positions = 0;
  #at = 0;
  readonly #length: number;
  readonly #scan: (from: number, until: number) => number;
  readonly #filters: ReturnType<typeof filtered> | undefined;

  constructor(
    { tokenizer, words, tokenFilters }: Pipeline,
    text: string,
    last: TokenSink,
    stopSink: TokenSink | undefined,
  ) {
    this.#length = text.length;
    this.#filters = tokenFilters === undefined ? undefined : filtered(tokenFilters, last);
    const sink = this.#filters?.sink ?? last;
    this.#scan = tokenizer(text, (start, end, isAlternative) => {
      if (isAlternative !== true) this.positions++;
      const position = this.positions - 1;
      if (words === undefined) {
        const word = wordAt(text, start, end);
        if (word !== "") sink(word, position, start, end, undefined);
        return;
      }
      const term = words.termOf(text, start, end);
      const { unstemmed, variant, number } = words;
      if (term !== undefined) sink(term, position, start, end, unstemmed, number);
      else if (unstemmed !== undefined)
        stopSink?.(unstemmed, position, start, end, undefined, unstemmedNumberOf(number));
      if (variant !== undefined) sink(variant, position, start, end);
    });
  }

  /** @returns Whether the text is done. */
  advance(characters: number): boolean {
    const until = Math.min(this.#length, this.#at + characters);
    if (this.#at < until) this.#at = this.#scan(this.#at, until);
    if (this.#at < this.#length) return false;
    this.#filters?.end();
    return true;
  }
}

function withOriginalOffsets(rewritten: Rewritten, sink: TokenSink): TokenSink {
  return (term, position, start, end) =>
    sink(term, position, rewritten.startOf(start), rewritten.endOf(end));
}
