/**
 * Reads values as people type them for mongosh: names without quotes, single or curly quotes, commas at the end, comments, regular
 * expressions, and calls such as `ObjectId("…")`. Nothing is evaluated. This file knows the syntax alone, and leaves the meaning of
 * numbers and types to the codec's Extended JSON, so 5 is an int and 5.0 a double here as everywhere else.
 */
import {
  type AnyDocument,
  type DocumentValue,
  type ReadNotes,
  UnfitValue,
  fromJson,
  isDocument,
  toJson,
} from "@kvs/codec/internal";
import { closestName, isKvsError, withoutCode } from "@kvs/env/internal";

/** A text is no value. The message names the cause and the place. */
export class BadValue extends Error {
  override readonly name = "BadValue";
}

/** @throws {BadValue} */
export function readValue(text: string): DocumentValue {
  return new Reader(text).whole();
}

/** Reads a filter, a sort or a projection: its braces may be left out, and no text is `{}`. @throws {BadValue} */
export function readObject(text: string): AnyDocument {
  return new Reader(text).wholeObject();
}

/** More than a document may have. */
const DEPTH_MAX = 150;
const BLANKS = /(?:[\s\u200B]+|\/\/.*|\/\*[^]*?\*\/)*/y;
const WORD = /[\p{L}_$][\p{L}\p{M}\p{N}_$]*/uy;
/** JavaScript would want quotes around a path, but its meaning is clear without. */
const NAME = /[\p{L}\p{M}\p{N}_$][\p{L}\p{M}\p{N}_$.-]*/uy;
const NUMBER = /[-+\u2212]?(?:Infinity|(?:\d[\d_]*(?:\.\d*)?|\.\d+)(?:[eE][-+]?\d+)?n?)/y;
const EXPRESSION = /\/((?:[^\\/[\n]|\\.|\[(?:[^\\\]\n]|\\.)*\])+)\/([a-z]*)/y;
const ESCAPE = /\\(?:u\{([\da-fA-F]{1,6})\}|u([\da-fA-F]{4})|x([\da-fA-F]{2})|([^]))/g;
const ESCAPED: ReadonlyMap<string, string> = new Map(
  Object.entries({ n: "\n", r: "\r", t: "\t", b: "\b", f: "\f", v: "\v", 0: "\0", "\n": "" }),
);
/** The characters that end a text, by the one that begins it. Word processors and phones bend quotes. */
const QUOTES: ReadonlyMap<string, string> = new Map(
  Object.entries({
    '"': '"',
    "'": "'",
    "`": "`",
    "“": '”“"',
    "”": '”"',
    "„": '“”"',
    "‘": "’‘'",
    "’": "’'",
  }),
);
const CONSTANTS: ReadonlyMap<string, DocumentValue> = new Map(
  Object.entries({ true: true, false: false, null: null, NaN: Number.NaN }),
);

type Wrap = (first: DocumentValue | undefined, second: DocumentValue | undefined) => object;

const date: Wrap = (time = Date.now()) => ({
  $date: typeof time === "string" ? time : { $numberLong: digitsOf(time) },
});
const long: Wrap = (digits) => ({ $numberLong: digitsOf(digits) });
const int: Wrap = (digits) => ({ $numberInt: digitsOf(digits) });
const decimal: Wrap = (digits) => ({ $numberDecimal: digitsOf(digits) });
const expression: Wrap = (pattern, options = "") => ({ $regularExpression: { pattern, options } });

/** The calls that make a value: its Extended JSON, and an example. */
export const CONSTRUCTORS: ReadonlyMap<string, readonly [Wrap, string]> = new Map<
  string,
  readonly [Wrap, string]
>([
  ["ObjectId", [(hex = "") => ({ $oid: hex }), '"65f1c0ffee0123456789abcd"']],
  ["ISODate", [date, '"2026-01-31T12:00:00Z"']],
  ["Date", [date, '"2026-01-31"']],
  ["Long", [long, '"5"']],
  ["NumberLong", [long, '"5"']],
  ["Int32", [int, "5"]],
  ["NumberInt", [int, "5"]],
  ["Double", [(digits) => ({ $numberDouble: digitsOf(digits) }), "5"]],
  ["Decimal128", [decimal, '"9.99"']],
  ["NumberDecimal", [decimal, '"9.99"']],
  ["UUID", [(text = "") => ({ $uuid: text }), '"3b241101-e2bb-4255-8caf-4136c566a962"']],
  [
    "BinData",
    [(type, base64) => ({ $binary: { base64, subType: Number(type).toString(16) } }), '0, "AQID"'],
  ],
  ["Timestamp", [(t, i) => ({ $timestamp: isDocument(t) ? t : { t, i } }), "1, 2"]],
  ["RegExp", [expression, '"^a", "i"']],
  ["BSONRegExp", [expression, '"^a", "i"']],
  ["MinKey", [() => ({ $minKey: 1 }), ""]],
  ["MaxKey", [() => ({ $maxKey: 1 }), ""]],
]);

function digitsOf(value: DocumentValue | undefined): string {
  return typeof value === "string"
    ? value
    : typeof value === "bigint"
      ? String(value)
      : toJson(value);
}

/** Each method reads one construct, and returns it as Extended JSON. */
class Reader {
  readonly #text: string;
  #at = 0;

  constructor(text: string) {
    this.#text = text;
  }

  whole(): DocumentValue {
    const json = this.#value(0);
    this.#takes(";");
    if (this.#next() !== "") throw this.#expected("the end of the input");
    return this.#meaning(json, undefined);
  }

  wholeObject(): AnyDocument {
    const value =
      this.#next() === "{" ? this.whole() : this.#meaning(this.#members("", 0), undefined);
    if (isDocument(value)) return value;
    throw new BadValue('The value must be an object, such as {name: "Ada"}.');
  }

  #value(depth: number): string {
    if (depth > DEPTH_MAX) throw this.#bad(`The value is nested deeper than ${DEPTH_MAX} levels`);
    if (this.#takes("{")) return this.#members("}", depth);
    if (this.#takes("[")) return `[${this.#list("]", () => this.#value(depth + 1)).join(",")}]`;
    if (QUOTES.has(this.#next())) return JSON.stringify(this.#string());
    return this.#number() ?? this.#expression() ?? this.#word(depth);
  }

  #members(end: string, depth: number): string {
    const names = new Set<string>();
    let isOperator = false;
    const members = this.#list(end, () => {
      const isQuoted = QUOTES.has(this.#next());
      const from = this.#at;
      const name = isQuoted ? this.#string() : this.#match(NAME)?.[0];
      if (name === undefined) throw this.#expected("a field name");
      if (names.has(name)) throw this.#bad(`The field ${JSON.stringify(name)} appears twice`, from);
      names.add(name);
      if (!this.#takes(":")) {
        const isComparison = /[<>!=]/.test(this.#next());
        throw this.#expected(
          '":"',
          isComparison ? "Write conditions as {age: 30} or {age: {$gt: 30}}." : "",
        );
      }
      isOperator = name === "$literal" && this.#next() !== "{";
      return `${JSON.stringify(name)}:${this.#value(depth + 1)}`;
    });
    const json = `{${members.join(",")}}`;
    // A call such as `ISODate(…)` becomes a type wrapper, which a bare `$literal` would escape.
    return isOperator && members.length === 1 ? `{"$literal":${json}}` : json;
  }

  /** @param end "" is the end of the text. */
  #list<T>(end: string, item: () => T): T[] {
    const items: T[] = [];
    while (!this.#takes(end)) {
      items.push(item());
      if (!this.#takes(",") && this.#next() !== end)
        throw this.#expected(end === "" ? '","' : `"," or "${end}"`);
    }
    return items;
  }

  #string(): string {
    const text = this.#text;
    const from = this.#at;
    const ends = QUOTES.get(text[from]!)!;
    let at = from + 1;
    while (at < text.length && !ends.includes(text[at]!)) at += text[at] === "\\" ? 2 : 1;
    if (at >= text.length) throw this.#bad("A string has no closing quote", from);
    this.#at = at + 1;
    return text.slice(from + 1, at).replaceAll(ESCAPE, (all, ...groups: (string | undefined)[]) => {
      const [wide, unit, byte, other = ""] = groups;
      const code = Number.parseInt(wide ?? unit ?? byte ?? "", 16);
      if (code <= 0x10_ffff) return String.fromCodePoint(code);
      if (ESCAPED.has(other) || /[^\p{L}\d]/u.test(other)) return ESCAPED.get(other) ?? other;
      throw this.#bad(`Unknown escape sequence ${all}`, from, "Write \\\\ for a backslash.");
    });
  }

  #number(): string | undefined {
    const from = this.#at;
    const typed = this.#match(NUMBER)?.[0];
    if (typed === undefined) return undefined;
    const digits = typed.replace("\u2212", "-").replaceAll(/^\+|_/g, "");
    if (/^-?0\d/.test(digits) || /[\w:-]/.test(this.#text.charAt(this.#at)))
      throw this.#bad(
        "Invalid number",
        from,
        'Put strings in quotes, and write dates as ISODate("2026-01-31").',
      );
    if (digits.endsWith("Infinity")) return `{"$numberDouble":"${digits}"}`;
    const json = digits.endsWith("n")
      ? `{"$numberLong":"${digits.slice(0, -1)}"}`
      : digits.replace(/^(-?)\./, "$10.").replace(/\.(?!\d)/, ".0");
    this.#meaning(json, from);
    return json;
  }

  #expression(): string | undefined {
    const from = this.#at;
    const [, pattern, options] = this.#match(EXPRESSION) ?? [];
    return pattern === undefined
      ? undefined
      : this.#wrapped(expression(pattern, options), from, "");
  }

  #word(depth: number): string {
    const from = this.#at;
    this.#match(/new\s+/y);
    const word = this.#match(WORD)?.[0];
    if (word === undefined) throw this.#expected("a value");
    if (CONSTANTS.has(word)) return toJson(CONSTANTS.get(word), "relaxed");
    const isCall = this.#takes("(");
    const [wrap, example] = CONSTRUCTORS.get(word) ?? [];
    if (wrap === undefined) throw this.#unknown(word, isCall, from);
    const advice = `Write it as ${word}(${example}).`;
    if (!isCall && example !== "") throw this.#expected('"("', advice);
    const [first, second] = isCall ? this.#list(")", () => this.#argument(wrap, depth)) : [];
    return this.#wrapped(wrap(first, second), from, advice);
  }

  #argument(wrap: Wrap, depth: number): DocumentValue {
    const from = this.#at;
    // The digits of a decimal must not pass through a double.
    const digits = wrap === decimal ? this.#match(NUMBER)?.[0] : undefined;
    return digits ?? this.#meaning(this.#value(depth + 1), from);
  }

  #unknown(word: string, isCall: boolean, from: number): BadValue {
    const closest = closestName(word, [...(isCall ? CONSTRUCTORS : CONSTANTS).keys()]);
    const advice =
      closest === undefined ? `Put strings in quotes: "${word}".` : `Did you mean ${closest}?`;
    return this.#bad(`Unknown name ${word}`, from, advice);
  }

  #wrapped(wrapper: object, from: number, advice: string): string {
    const json = toJson(wrapper, "relaxed");
    const notes: ReadNotes = { losses: [] };
    if (isDocument(this.#meaning(json, from, notes)))
      throw this.#bad(
        `${this.#text.slice(from, Math.min(this.#at, from + 60))} is not valid`,
        from,
        advice,
      );
    return json;
  }

  /** @param notes Gets the losses, which are refused otherwise: an edit must not store anything but what was typed. */
  #meaning(json: string, from: number | undefined, notes?: ReadNotes): DocumentValue {
    const own: ReadNotes = { losses: [] };
    let problem: string | undefined;
    try {
      const value = fromJson(json, notes ?? own, "escaped");
      problem = own.losses[0]
        ?.replace(/ is kept as (\S+)$/, " would be stored as $1")
        .split(";")[0];
      if (problem === undefined) return value;
    } catch (error) {
      if (isKvsError(error)) problem = withoutCode(error);
      else if (error instanceof UnfitValue || error instanceof SyntaxError) problem = error.message;
      else throw error;
    }
    throw from === undefined ? new BadValue(`${problem}.`) : this.#bad(problem, from);
  }

  /** The next character that is no blank; "" at the end. */
  #next(): string {
    this.#match(BLANKS);
    return this.#text.charAt(this.#at);
  }

  #takes(character: string): boolean {
    if (this.#next() !== character) return false;
    this.#at += character.length;
    return true;
  }

  #match(pattern: RegExp): RegExpExecArray | undefined {
    pattern.lastIndex = this.#at;
    const match = pattern.exec(this.#text) ?? undefined;
    if (match !== undefined) this.#at = pattern.lastIndex;
    return match;
  }

  #expected(what: string, advice = ""): BadValue {
    const found = this.#next();
    return this.#bad(
      `Expected ${what} but found ${found === "" ? "the end of the input" : JSON.stringify(found)}`,
      this.#at,
      advice,
    );
  }

  #bad(cause: string, at = this.#at, advice = ""): BadValue {
    const lines = this.#text.slice(0, at).split("\n");
    const line = this.#text.includes("\n") ? `line ${lines.length}, ` : "";
    return new BadValue(
      `${cause} (${line}column ${lines.at(-1)!.length + 1}). ${advice}`.trimEnd(),
    );
  }
}
