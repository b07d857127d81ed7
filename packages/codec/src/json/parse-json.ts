import type { DocumentValue } from "../document-value.ts";
import { DocumentBuilder, memberOf } from "../value-type.ts";

/** What a caller decides about the values of a JSON text. Each function may throw to refuse the text. */
export interface JsonRules {
  /** How many arrays and objects may lie within each other. */
  readonly depthMax: number;
  /** @param isDouble Whether the number is written with a point or an exponent. */
  number(source: string, isDouble: boolean): DocumentValue;
  /** Sees each text and each name. */
  checkText?(text: string, isName: boolean): void;
  /** An object has this name twice. The last value is kept, in the place of the first. */
  onRepeatedName?(name: string): void;
}

const NUMBER = /-?(?:0|[1-9]\d*)(\.\d+)?([eE][-+]?\d+)?/y;
/** Up to a quote, a backslash, or a character that must be escaped. */
// oxlint-disable-next-line no-control-regex -- JSON forbids them in strings
const PLAIN_CHARACTERS = /[^"\\\u0000-\u001F]*/y;

const WORDS: readonly (readonly [string, DocumentValue])[] = [
  ["true", true],
  ["false", false],
  ["null", null],
];

interface OpenObject {
  readonly builder: DocumentBuilder;
  /** Of the member whose value comes next. */
  name: string;
}

/**
 * Reads one JSON text (RFC 8259) to an exact value. `JSON.parse` cannot: it moves names that are integers to the front, does not
 * tell 5 from 5.0, and drops a repeated name without a word.
 */
export class JsonParser {
  /** Whether a name begins with `$`, so that an object may stand for another value. */
  hasDollarName = false;
  readonly #text: string;
  readonly #rules: JsonRules;
  #at = 0;
  /** The arrays and objects that have begun and not ended, the innermost last. */
  readonly #open: (DocumentValue[] | OpenObject)[] = [];

  constructor(text: string, rules: JsonRules) {
    this.#text = text;
    this.#rules = rules;
  }

  /** @throws {SyntaxError} if the text is no JSON, or is nested too deeply; and what the rules throw. */
  parse(): DocumentValue {
    return this.parseSome(Infinity) as DocumentValue;
  }

  /** As `parse`, for about so many more characters. @returns `undefined` if the text goes on. */
  parseSome(characters: number): DocumentValue | undefined {
    try {
      for (const end = this.#at + characters; this.#at < end;) {
        let value = this.#beginValue();
        while (value !== undefined && this.#open.length > 0) value = this.#add(value);
        if (value === undefined) continue;
        if (Number.isNaN(this.#peek())) return value;
        throw this.#unexpected();
      }
      return undefined;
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

  /** @returns `undefined` if the value is an array or an object that is now open. */
  #beginValue(): DocumentValue | undefined {
    if (this.#takes('"')) return this.#checkedString(false);
    const isObject = this.#takes("{");
    if (!isObject && !this.#takes("[")) return this.#number() ?? this.#word();
    const { depthMax } = this.#rules;
    if (this.#open.length >= depthMax)
      throw new SyntaxError(`the JSON is nested more than ${depthMax} levels deep`);
    if (isObject) {
      const builder = new DocumentBuilder();
      if (this.#takes("}")) return builder.document;
      this.#open.push({ builder, name: this.#name(builder) });
    } else if (this.#takes("]")) return [];
    else this.#open.push([]);
    return undefined;
  }

  /** Adds a value to the innermost array or object. @returns That array or object, if it ends here. */
  #add(value: DocumentValue): DocumentValue | undefined {
    const open = this.#open.at(-1)!;
    const isArray = Array.isArray(open);
    if (isArray) open.push(value);
    else open.builder.add(open.name, value);
    if (this.#takes(",")) {
      if (!isArray) open.name = this.#name(open.builder);
      return undefined;
    }
    this.#expect(isArray ? "]" : "}");
    this.#open.pop();
    if (!isArray) return open.builder.document;
    // An array that has grown has room for 17 elements, so a position of a border would take three times its memory.
    return open.length < 8 ? open.slice() : open;
  }

  #name(builder: DocumentBuilder): string {
    this.#expect('"');
    const name = this.#checkedString(true);
    this.#expect(":");
    this.hasDollarName ||= name.startsWith("$");
    if (memberOf(builder.document, name) !== undefined) this.#rules.onRepeatedName?.(name);
    return name;
  }

  #checkedString(isName: boolean): string {
    const text = this.#string();
    this.#rules.checkText?.(text, isName);
    return text;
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
    return this.#rules.number(match[0], match[1] !== undefined || match[2] !== undefined);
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
