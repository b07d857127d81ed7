import { TermTable } from "../term-table.ts";

/** Of all caches of a process together. A large English corpus has about 100,000 words that are not rare. */
const WORDS_MAX = 120_000;
/** Longer words are rare. With this bound, the full caches hold about 13 MB. */
const WORD_CHARACTERS_MAX = 24;
/** From this length on, V8 lets a slice point into its text, which a cache would then keep alive. */
const SHARED_SLICE_CHARACTERS = 13;

/**
 * A word's term, what `TokenSink` calls `unstemmed`, and a second term for the same position. A stop word has the term "", and
 * is itself `unstemmed`.
 */
export type Reduced = readonly [
  term: string,
  unstemmed?: string | undefined,
  variant?: string | undefined,
];
/** A cached word takes so many elements: those of `Reduced`, and its number. */
const RESULT_LENGTH = 4;

/**
 * Remembers the terms of words. A word is looked up where it stands in its text, so a hit allocates nothing.
 *
 * Each analyzer and stemmer has a cache, and one caller may use all of them. So they are bounded together, and the largest
 * begins anew when they are full.
 */
export class WordCache {
  static readonly #filled = new Set<WordCache>();
  static #wordCount = 0;
  /** A number is never given twice, because analyzed documents outlive the words of a cache. */
  static #lastNumber = 0;
  /** Of the word that `termOf` was last asked for. */
  unstemmed: string | undefined;
  variant: string | undefined;
  /** The term's number, as `TokenSink` describes it. It is 0 if the word is not cached. */
  number = 0;
  readonly #compute: (word: string) => Reduced;
  /** The number of a word's entry says where its results end. */
  #table = new TermTable();
  #results: (string | number | undefined)[] = [];

  constructor(compute: (word: string) => Reduced) {
    this.#compute = compute;
  }

  /**
   * The term for the word from `start` to `end`. An empty term is returned as `undefined`, which a
   * caller can test without loading the string from memory.
   */
  termOf(text: string, start: number, end: number): string | undefined {
    if (end - start > WORD_CHARACTERS_MAX) return this.#reduce(text.slice(start, end));
    const entry = this.#table.entryOf(0, text, start, end);
    const after = this.#table.words[entry]!;
    if (after === 0) return this.#add(entry, text.slice(start, end));
    const results = this.#results;
    this.number = results[after - 1] as number;
    this.variant = results[after - 2] as string | undefined;
    this.unstemmed = results[after - 3] as string | undefined;
    return results[after - RESULT_LENGTH] as string | undefined;
  }

  #reduce(word: string): string | undefined {
    const [term, unstemmed, variant] = this.#compute(word);
    this.unstemmed = unstemmed;
    this.variant = variant;
    this.number = 0;
    return term === "" ? undefined : term;
  }

  #add(entry: number, word: string): string | undefined {
    const table = this.#table;
    const term = this.#reduce(
      word.length < SHARED_SLICE_CHARACTERS ? word : word.split("").join(""),
    );
    if (table !== this.#table) return term; // `compute` has used another cache, for which this one has made room
    this.number = WordCache.#lastNumber += 2;
    table.words[entry] = this.#results.push(term, this.unstemmed, this.variant, this.number);
    if (this.#results.length === RESULT_LENGTH) WordCache.#filled.add(this);
    if (++WordCache.#wordCount >= WORDS_MAX) WordCache.#emptyLargest();
    return term;
  }

  static #emptyLargest(): void {
    const largest = [...WordCache.#filled].reduce((most, each) =>
      each.#results.length > most.#results.length ? each : most,
    );
    WordCache.#filled.delete(largest);
    WordCache.#wordCount -= largest.#results.length / RESULT_LENGTH;
    largest.#table = new TermTable();
    largest.#results = [];
  }
}
