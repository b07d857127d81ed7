/**
 * Rewrites a pattern from the syntax of MongoDB's engine, PCRE2, into that of RE2, with the same meaning. What RE2 cannot
 * do is passed on, and refused there.
 */
import { classEnd, stripExtended } from "./regex-extended.ts";

export interface Translation {
  readonly pattern: string;
  /** The pattern has a `$` that also holds before a line feed at the very end, where that of RE2 does not. */
  readonly hasSoftEnd: boolean;
}

/** @param isLiteral The source of a `RegExp`: `[^]` and `[]` are whole classes, and an unknown escape is its letter. */
export function translatePcre(source: string, options: string, isLiteral: boolean): Translation {
  const inline = /^\(\?([ims]*)x([ims]*)\)/u.exec(source);
  const head = inline === null ? "" : `(?${inline[1]}${inline[2]}:)`.replace(/(?<=[ims]):/u, "");
  const rest = source.slice(inline?.[0].length);
  const plain = inline !== null || options.includes("x") ? stripExtended(rest) : rest;
  return new Translator(head + plain, options, isLiteral).run();
}

/** A character, or a set as it is written within a class. */
type Item = number | { readonly text: string; readonly isUnknown?: true };

type Range = readonly [first: number, last: number];

const HORIZONTAL: readonly Range[] = [
  ...[0x09, 0x20, 0xa0, 0x1680, 0x180e].map((point) => [point, point] as const),
  [0x2000, 0x200a],
  ...[0x202f, 0x205f, 0x3000].map((point) => [point, point] as const),
];
const VERTICAL: readonly Range[] = [
  [0x0a, 0x0d],
  [0x85, 0x85],
  [0x2028, 0x2029],
];

/** Escapes for sets, as they are written within a class. */
const SETS: ReadonlyMap<string, string> = new Map([
  ["d", "\\d"],
  ["D", "\\D"],
  ["w", "\\w"],
  ["W", "\\W"],
  ["s", "[:space:]"],
  ["S", "[:^space:]"],
  ["h", spell(HORIZONTAL)],
  ["H", spell(complement(HORIZONTAL))],
  ["v", spell(VERTICAL)],
  ["V", spell(complement(VERTICAL))],
]);

const CONTROLS: ReadonlyMap<string, number> = new Map(
  Object.entries({ a: 7, b: 8, t: 9, n: 10, f: 12, r: 13, e: 27 }),
);

/** Escapes that give a character by its number, and the base of that. Those with `u` are JavaScript's. */
const NUMBERED: readonly (readonly [RegExp, number])[] = [
  [/^\\[xu]\{([\da-fA-F]{1,6})\}/u, 16],
  [/^\\x([\da-fA-F]{1,2})/u, 16],
  [/^\\u([\da-fA-F]{4})/u, 16],
  [/^\\o\{([0-7]{1,7})\}/u, 8],
  [/^\\(0[0-7]{0,2}|[1-3][0-7]{2})/u, 8],
];

/** Letters that mean something to PCRE2 after a backslash. */
const KNOWN_ESCAPES = "aAbBcCdDeEfgGhHkKnNopPQrRsStuvVwWxXzZ";

/** The widest range in a negated class whose other cases are looked up. */
const FOLDED_RANGE_MAX = 256;

class Translator {
  readonly #source: string;
  readonly #isLiteral: boolean;
  /** The options in force, for each group that is open. */
  readonly #options: string[];
  #at = 0;
  #hasSoftEnd = false;

  constructor(source: string, options: string, isLiteral: boolean) {
    this.#source = source;
    this.#options = [options];
    this.#isLiteral = isLiteral;
  }

  run(): Translation {
    let pattern = "";
    while (this.#at < this.#source.length) pattern += this.#next();
    return { pattern, hasSoftEnd: this.#hasSoftEnd };
  }

  #has(option: string): boolean {
    return this.#options.at(-1)!.includes(option);
  }

  /** Passes over what `shape` finds here. */
  #take(shape: RegExp): RegExpExecArray | undefined {
    const found = shape.exec(this.#source.slice(this.#at)) ?? undefined;
    this.#at += found?.[0].length ?? 0;
    return found;
  }

  #next(): string {
    const character = this.#source[this.#at]!;
    if (character === "\\") return this.#escape();
    if (character === "[") return this.#class();
    if (character === "(") return this.#group();
    this.#at++;
    if (character === ")" && this.#options.length > 1) this.#options.pop();
    return character === "$" && !this.#has("m") ? this.#softEnd("$") : character;
  }

  /** The search for a soft end cuts the line feed off, which would also satisfy a `\z` in the same pattern, or hide it from a lookahead. */
  #softEnd(end: string): string {
    if (/\(\?<?[=!]/u.test(this.#source)) return String.raw`(?=\n?\z)`;
    if (this.#source.includes("\\z")) return String.raw`(?:\n?\z)`;
    this.#hasSoftEnd = true;
    return end;
  }

  #group(): string {
    if (this.#take(/^\(\?#[^)]*\)/u) !== undefined) return "";
    const options = this.#options.at(-1)!;
    const flags = this.#take(/^\(\?([a-zA-Z]*)(?:-([a-zA-Z]+))?([:)])/u);
    if (flags !== undefined) {
      const [text, added, removed = "", end] = flags;
      if (end === ")") this.#options.pop();
      this.#options.push((options + added!).replaceAll(new RegExp(`[${removed}]`, "gu"), ""));
      return text;
    }
    this.#options.push(options);
    const named = this.#take(/^\(\?'(\w+)'/u);
    return named === undefined ? this.#take(/^\(/u)![0] : `(?P<${named[1]}>`;
  }

  #escape(): string {
    const kept = this.#take(/^\\(?:Q.*?(?:\\E|$)|[AbBz -/:-@[-`{-~]|$)/su);
    if (kept !== undefined) return kept[0];
    const special = this.#take(/^\\[ENRZ]/u)?.[0];
    if (special === "\\Z") return this.#softEnd("\\z");
    if (special === "\\R") return String.raw`(?:\r\n|[${spell(VERTICAL)}])`;
    if (special !== undefined) return special === "\\N" ? "[^\\n]" : "";
    const item = this.#item();
    if (typeof item === "number") return spell([[item, item]]);
    if (item.isUnknown) return item.text;
    return this.#has("i") ? `(?-i:[${item.text}])` : `[${item.text}]`;
  }

  #item(): Item {
    const posix = this.#take(/^\[:(\^?)([a-z]+):\]/u);
    if (posix !== undefined) {
      const isFolded = this.#has("i") && (posix[2] === "upper" || posix[2] === "lower");
      return { text: isFolded ? `[:${posix[1]}alpha:]` : posix[0] };
    }
    if (this.#source[this.#at] !== "\\") return this.#take(/^./su)![0].codePointAt(0)!;
    const property = this.#take(/^\\([pP])(?:\{(\^?)([^}]*)\}|([a-zA-Z]))/u);
    if (property !== undefined) {
      const isNegated = (property[1] === "P") !== (property[2] === "^");
      return { text: `\\${isNegated ? "P" : "p"}{${propertyName(property[3] ?? property[4]!)}}` };
    }
    return this.#numbered() ?? this.#lettered();
  }

  #lettered(): Item {
    const [text, letter = ""] = this.#take(/^\\(.)?/su)!;
    const set = SETS.get(letter);
    if (set !== undefined) return { text: set };
    const isItself =
      /^[^\da-zA-Z]/u.test(letter) ||
      (this.#isLiteral && /^\D/u.test(letter) && !KNOWN_ESCAPES.includes(letter));
    return CONTROLS.get(letter) ?? (isItself ? letter.codePointAt(0)! : { text, isUnknown: true });
  }

  #numbered(): number | undefined {
    const pair = this.#take(/^\\u(d[89ab][\da-f]{2})\\u(d[c-f][\da-f]{2})/iu);
    if (pair !== undefined) {
      return String.fromCharCode(parseInt(pair[1]!, 16), parseInt(pair[2]!, 16)).codePointAt(0);
    }
    for (const [shape, base] of NUMBERED) {
      const digits = this.#take(shape)?.[1];
      if (digits !== undefined) return parseInt(digits, base);
    }
    const control = this.#take(/^\\c([ -~])/u)?.[1];
    return control === undefined ? undefined : control.toUpperCase().charCodeAt(0) ^ 0x40;
  }

  #class(): string {
    const whole = this.#isLiteral ? this.#take(/^\[\^?\]/u)?.[0] : undefined;
    if (whole !== undefined) return whole === "[]" ? "[^\\x00-\\x{10ffff}]" : "(?s:.)";
    const end = classEnd(this.#source, this.#at) - 1;
    const isNegated = this.#source[this.#at + 1] === "^";
    if (this.#source[end] !== "]" || end <= this.#at + 1 + Number(isNegated))
      return this.#take(/^.*/su)![0];
    this.#at += isNegated ? 2 : 1;
    const { ranges, sets } = this.#items(end);
    return spellClass({ ranges, sets, isNegated }, this.#has("i"));
  }

  /** Reads what a class holds, and its closing bracket at `end`. */
  #items(end: number): { ranges: Range[]; sets: string } {
    const ranges: Range[] = [];
    // Each once: the engine takes 0.15 ms for each \p{L} in a class.
    const sets = new Set<string>();
    while (this.#at < end) {
      const first = this.#item();
      const isRange =
        typeof first === "number" && this.#at + 1 < end && this.#take(/^-/u) !== undefined;
      const last = isRange ? this.#item() : first;
      if (typeof last === "number") ranges.push([first as number, last]);
      else sets.add(isRange ? `${spell([[first, first]])}\\-${last.text}` : last.text);
    }
    this.#at = end + 1;
    return { ranges, sets: [...sets].join("") };
  }
}

interface CharacterClass {
  readonly ranges: readonly Range[];
  readonly sets: string;
  readonly isNegated: boolean;
}

function spellClass({ ranges, sets, isNegated }: CharacterClass, ignoresCase: boolean): string {
  if (sets === "" || !ignoresCase) return `[${isNegated ? "^" : ""}${sets}${spell(ranges)}]`;
  // Where case is ignored, RE2 widens sets too: its \w would take the Kelvin sign, its \p{Lu} small letters.
  if (isNegated) return `(?-i:[^${sets}${spell([...ranges, ...otherCases(ranges)])}])`;
  return ranges.length === 0 ? `(?-i:[${sets}])` : `(?:(?-i:[${sets}])|[${spell(ranges)}])`;
}

/** A property by the name that RE2 has for it. */
function propertyName(written: string): string {
  const name = written.replace(
    /^(?:sc|scx|script|script_?extensions|gc|general_?category) ?[=:] ?/iu,
    "",
  );
  if (name === "L&") return "LC";
  return name.replaceAll(/(?<=^|_)[a-z]/gu, (letter) => letter.toUpperCase());
}

function otherCases(ranges: readonly Range[]): Range[] {
  const others = new Set<number>();
  for (const [first, last] of ranges) {
    for (let point = first; point <= Math.min(last, first + FOLDED_RANGE_MAX, 0x10_ffff); point++) {
      const character = String.fromCodePoint(point);
      const lower = character.toLowerCase();
      const third = lower === "k" ? "\u212A" : lower === "s" ? "\u017F" : "";
      for (const other of [lower, character.toUpperCase(), third]) {
        if (other.length === 1 && other !== character) others.add(other.charCodeAt(0));
      }
    }
  }
  const joined: [number, number][] = [];
  for (const point of [...others].toSorted((left, right) => left - right)) {
    if (joined.at(-1)?.[1] === point - 1) joined.at(-1)![1] = point;
    else joined.push([point, point]);
  }
  return joined;
}

/** @param ranges In order, apart, and above 0. */
function complement(ranges: readonly Range[]): Range[] {
  const ends = [...ranges.map(([first]) => first - 1), 0x10_ffff];
  return ends.map((last, at) => [at === 0 ? 0 : ranges[at - 1]![1] + 1, last]);
}

function spell(ranges: readonly Range[]): string {
  return ranges
    .map(([first, last]) =>
      first === last ? spellPoint(first) : `${spellPoint(first)}-${spellPoint(last)}`,
    )
    .join("");
}

/** A surrogate stays an escape that RE2 refuses. */
function spellPoint(point: number): string {
  if (point >= 0xd800 && point <= 0xdfff) return `\\u${point.toString(16)}`;
  const isPlain = point < 0x80 && /\w/u.test(String.fromCharCode(point));
  return isPlain ? String.fromCharCode(point) : `\\x{${point.toString(16)}}`;
}
