import { TermTable } from "../term-table.ts";

/** A cache with so many words begins anew. A large English corpus has about as many that are not rare. */
const WORDS_MAX = 100_000;
/** Longer words are rare. With this bound, a full cache holds about 10 MB. */
const WORD_CHARACTERS_MAX = 24;
/** From this length on, V8 lets a slice point into its text, which a cache would then keep alive. */
const SHARED_SLICE_CHARACTERS = 13;

/** A word's term, and what `TokenSink` calls `unstemmed`. */
export type Reduced = readonly [term: string, unstemmed?: string | undefined];

/** Remembers the terms of words. A word is looked up where it stands in its text, so a hit allocates nothing. */
export class WordCache {
  /** Of the word that `termOf` was last asked for. */
  unstemmed: string | undefined;
  readonly #compute: (word: string) => Reduced;
  /** The number of a word's entry says where its two results end. */
  #table = new TermTable();
  #results: (string | undefined)[] = [];

  constructor(compute: (word: string) => Reduced) {
    this.#compute = compute;
  }

  /** The term for the word from `start` to `end`. */
  termOf(text: string, start: number, end: number): string {
    if (end - start > WORD_CHARACTERS_MAX) return this.#reduce(text.slice(start, end));
    const entry = this.#table.entryOf(0, text, start, end);
    const after = this.#table.words[entry]!;
    if (after === 0) return this.#add(entry, text.slice(start, end));
    this.unstemmed = this.#results[after - 1];
    return this.#results[after - 2]!;
  }

  #reduce(word: string): string {
    const [term, unstemmed] = this.#compute(word);
    this.unstemmed = unstemmed;
    return term;
  }

  #add(entry: number, word: string): string {
    const term = this.#reduce(
      word.length < SHARED_SLICE_CHARACTERS ? word : word.split("").join(""),
    );
    this.#table.words[entry] = this.#results.push(term, this.unstemmed);
    if (this.#results.length >= 2 * WORDS_MAX) {
      this.#table = new TermTable();
      this.#results = [];
    }
    return term;
  }
}
