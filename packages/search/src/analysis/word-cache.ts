/** The hash of a word chooses one of these, and a new word replaces the one before it. */
const SLOTS = 1 << 15;
/** Longer words are rare. With this bound, a full cache holds about 3 MB. */
const WORD_CHARACTERS_MAX = 24;
/** From this length on, V8 lets a slice point into its text, which a cache would then keep alive. */
const SHARED_SLICE_CHARACTERS = 13;

/**
 * Remembers the terms of frequent words. A word is looked up where it stands in its text, so a hit allocates nothing. It also
 * gives the same string each time, whose hash a `Map` of terms need not compute again.
 */
export class WordCache {
  readonly #compute: (word: string) => string;
  /** For each slot, the word and then its term. */
  readonly #entries: string[] = Array.from({ length: 2 * SLOTS }, () => "");

  constructor(compute: (word: string) => string) {
    this.#compute = compute;
  }

  /** The term for the word from `start` to `end`. */
  termOf(text: string, start: number, end: number): string {
    const length = end - start;
    if (length > WORD_CHARACTERS_MAX) return this.#compute(text.slice(start, end));
    let hash = length;
    for (let at = start; at < end; at++)
      hash = Math.imul(hash ^ text.charCodeAt(at), 0x01_00_01_93);
    const slot = 2 * ((hash ^ (hash >>> 15)) & (SLOTS - 1));
    const known = this.#entries[slot]!;
    if (known.length === length) {
      let same = 0;
      while (same < length && known.charCodeAt(same) === text.charCodeAt(start + same)) same++;
      if (same === length) return this.#entries[slot + 1]!;
    }
    const slice = text.slice(start, end);
    const word = length < SHARED_SLICE_CHARACTERS ? slice : slice.split("").join("");
    const term = this.#compute(word);
    this.#entries[slot] = word;
    this.#entries[slot + 1] = term === word ? word : term;
    return term;
  }
}
