/**
 * A sentence ends with its punctuation, closing quotes and spaces, or with an empty line. A period needs a space after it, and
 * does not count before a lower-case letter or a digit, so "3.14" and "e.g. this" stay whole. Each run is bounded, which keeps the
 * search linear.
 */
const SENTENCE_END =
  /[!?]{1,16}["')\]’”»]{0,4}\s{1,64}|[。！？।]{1,16}[」』）”]{0,4}\s{0,64}|\.["')\]’”»]{0,4}\s{1,64}(?![\s\p{Ll}\d])|(?:\n\r?\n|\u2029)\s{0,64}/gu;

/** Walks forward through the sentences of a text. */
export class Sentences {
  start = 0;
  end = 0;
  readonly #text: string;

  constructor(text: string) {
    this.#text = text;
  }

  /** Goes on to the sentence that has the character at `at`. It never goes back. */
  moveTo(at: number): void {
    const text = this.#text;
    while (this.end <= at && this.end < text.length) {
      this.start = this.end;
      SENTENCE_END.lastIndex = this.start;
      this.end = SENTENCE_END.test(text) ? SENTENCE_END.lastIndex : text.length;
    }
  }
}
