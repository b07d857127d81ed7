import { DocumentBuilder, type DocumentValue, Double, memberOf } from "@kvs/codec";
import { type ReadNotes, exactNumber } from "./exact-text.ts";

/** Nesting that is followed: more than a document may have, with what Extended JSON puts around its values. */
const DEPTH_MAX = 200;

const NUMBER = /-?(?:0|[1-9]\d*)(\.\d+)?([eE][-+]?\d+)?/y;
/** Up to a quote, a backslash, or a character that must be escaped. */
// oxlint-disable-next-line no-control-regex -- JSON forbids them in strings
const PLAIN_CHARACTERS = /[^"\\\u0000-\u001F]*/y;

const WORDS: readonly (readonly [string, DocumentValue])[] = [
  ["true", true],
  ["false", false],
  ["null", null],
];

/**
 * Reads one JSON text (RFC 8259) to an exact value. `JSON.parse` cannot: it moves names that are integers to the front, does not
 * tell 5 from 5.0, and drops a repeated name without a word.
 *
 * A number with a point or an exponent is a double. Any other is an int if it fits 32 bits, else a long, as in Extended JSON.
 */
export class JsonParser {
  /** Whether a name begins with `$`, so that an object may stand for another value. */
  hasDollarName = false;
  readonly #text: string;
  readonly #notes: ReadNotes;
  readonly #isStrict: boolean;
  #at = 0;

  /** @param isStrict Whether digits with `.0` are a double also beyond 2^53, where a long would keep all of them. */
  constructor(text: string, notes: ReadNotes, isStrict: boolean) {
    this.#text = text;
    this.#notes = notes;
    this.#isStrict = isStrict;
  }

  /**
   * @throws {SyntaxError} if the text is no JSON.
   * @throws {UnfitValue} if a number in it cannot be kept.
   */
  parse(): DocumentValue {
    try {
      const value = this.#value(0);
      if (Number.isNaN(this.#peek())) return value;
      throw this.#unexpected();
    } catch (error) {
      JSON.parse(this.#text); // it words the syntax errors, and "1e400 apples" is one
      throw error;
    }
  }

  /** The code of the next character that is no blank; NaN at the end. */
  #peek(): number {
    for (;;) {
      const code = this.#text.charCodeAt(this.#at);
      if (code !== 0x20 && code !== 0x0a && code !== 0x0d && code !== 0x09) return code;
      this.#at++;
    }
  }

  /** Moves past the next character if it is this one. */
  #takes(character: string): boolean {
    if (this.#peek() !== character.charCodeAt(0)) return false;
    this.#at++;
    return true;
  }

  #expect(character: string): void {
    if (!this.#takes(character)) throw this.#unexpected();
  }

  #value(depth: number): DocumentValue {
    if (depth > DEPTH_MAX) throw new SyntaxError(`it is nested deeper than ${DEPTH_MAX} levels`);
    if (this.#takes('"')) return this.#string();
    if (this.#takes("{")) return this.#object(depth);
    if (this.#takes("[")) return this.#array(depth);
    return this.#number() ?? this.#word();
  }

  #object(depth: number): DocumentValue {
    const builder = new DocumentBuilder();
    if (this.#takes("}")) return builder.document;
    do {
      this.#expect('"');
      const name = this.#string();
      this.#expect(":");
      this.hasDollarName ||= name.startsWith("$");
      if (memberOf(builder.document, name) !== undefined) {
        this.#notes.losses.push(`${JSON.stringify(name)} is there twice; the last one is kept`);
      }
      builder.add(name, this.#value(depth + 1));
    } while (this.#takes(","));
    this.#expect("}");
    return builder.document;
  }

  #array(depth: number): DocumentValue {
    const array: DocumentValue[] = [];
    if (this.#takes("]")) return array;
    do array.push(this.#value(depth + 1));
    while (this.#takes(","));
    this.#expect("]");
    return array;
  }

  /** Reads from behind the opening quote. */
  #string(): string {
    const text = this.#text;
    const from = this.#at;
    for (let hasEscape = false; ; hasEscape = true) {
      PLAIN_CHARACTERS.lastIndex = this.#at;
      if (!PLAIN_CHARACTERS.test(text)) throw this.#unexpected();
      const end = PLAIN_CHARACTERS.lastIndex;
      if (text[end] === '"') {
        this.#at = end + 1;
        return hasEscape
          ? (JSON.parse(text.slice(from - 1, end + 1)) as string)
          : text.slice(from, end);
      }
      if (text[end] !== "\\") throw this.#unexpected();
      this.#at = end + 2;
    }
  }

  #number(): DocumentValue | undefined {
    NUMBER.lastIndex = this.#at;
    const match = NUMBER.exec(this.#text);
    if (match === null) return undefined;
    this.#at = NUMBER.lastIndex;
    const source = match[0];
    const isDouble = match[1] !== undefined || match[2] !== undefined;
    const value = exactNumber(source, this.#notes);
    if (typeof value === "bigint") return isDouble && this.#isStrict ? Number(source) : value;
    if (isDouble) return doubleOf(value);
    return (value | 0) === value || !Number.isSafeInteger(value) ? value : BigInt(value);
  }

  #word(): DocumentValue {
    const found = WORDS.find(([word]) => this.#text.startsWith(word, this.#at));
    if (found === undefined) throw this.#unexpected();
    this.#at += found[0].length;
    return found[1];
  }

  #unexpected(): SyntaxError {
    return new SyntaxError(`unexpected text at position ${this.#at}`);
  }
}

/** A double as an exact value. */
export function doubleOf(value: number): number | Double {
  return Object.is(value | 0, value) ? new Double(value) : value;
}
