/**
 * Rewrites a pattern from the syntax of MongoDB's engine, PCRE2, into that of RE2, with the same meaning. What RE2 cannot
 * do is passed on, and refused there.
 */
import { type Piece, type Translation, resolveAnchors } from "./pcre-anchors.ts";
import { type Range, SCRIPTS } from "./script-extensions.ts";

/**
 * The result still needs `expandScripts`.
 *
 * @param isLiteral The source of a `RegExp`: `[^]` and `[]` are whole classes, and an unknown escape is its letter.
 */
export function translatePcre(source: string, options: string, isLiteral: boolean): Translation {
  return resolveAnchors(new Translator(source, options, isLiteral).run());
}

/**
 * Replaces each `\p{Extended=…}` of a translation, which stands within a class, by the ranges of its
 * script. That is the last step, so that these ranges count toward no limit of the pattern.
 */
export function expandScripts(pattern: string): string {
  if (!pattern.includes("{Extended=")) return pattern;
  return pattern.replaceAll(
    /\\(?:Q.*?(?:\\E|$)|([pP])\{Extended=(\w+)\}|.)/gsu,
    (escape: string, letter?: string, name?: string) => {
      const ranges = name === undefined ? undefined : SCRIPTS.rangesOf(name);
      if (ranges === undefined) return escape;
      return spell(letter === "P" ? complement(ranges) : ranges);
    },
  );
}

/** A character, or a set as it is written within a class. */
type Item = number | { readonly text: string; readonly isUnknown?: true };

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
  [/^\\N\{U\+([\da-fA-F]{1,6})\}/u, 16],
  [/^\\x([\da-fA-F]{1,2})/u, 16],
  [/^\\u([\da-fA-F]{4})/u, 16],
  [/^\\o\{([0-7]{1,7})\}/u, 8],
  [/^\\(0[0-7]{0,2}|[1-3][0-7]{2})/u, 8],
];

/** Letters that mean something to PCRE2 after a backslash. */
const KNOWN_ESCAPES = "aAbBcCdDeEfgGhHkKnNopPQrRsStuvVwWxXzZ";

/** Comments, and the ends of quotations that are empty or have not begun. */
const IGNORED = /^(?:\(\?#[^)]*\)|(?:\\Q)?\\E|\\Q$)/u;
/** What the option `x` ignores too, outside of classes. */
const LAYOUT = /^(?:[\t-\r \u0085\u200E\u200F\u2028\u2029]+|#[^\n]*)/u;
/** A dash at the end of a class stands for itself. */
const RANGE_DASH = /^-(?!(?:(?:\\Q)?\\E)*\])/u;
/** Finds every translated atom that could match a line feed, and a few others. */
const MAY_BE_LINE_FEED = /\n|\\x\{[\da]\}|\[[:^]|\\[DWpP]|\(\?s:/u;

/** The widest range in a negated class whose other cases are looked up. */
const FOLDED_RANGE_MAX = 256;

class Translator {
  readonly #source: string;
  readonly #isLiteral: boolean;
  /** The options in force, for each group that is open. */
  readonly #options: string[];
  #at = 0;
  readonly #pieces: Piece[] = [];
  /** Whether a class is being read between `\Q` and `\E`. */
  #isQuoting = false;

  constructor(source: string, options: string, isLiteral: boolean) {
    this.#source = source;
    this.#options = [options];
    this.#isLiteral = isLiteral;
  }

  run(): Piece[] {
    while (this.#at < this.#source.length) {
      const ignored = this.#take(IGNORED) ?? (this.#has("x") ? this.#take(LAYOUT) : undefined);
      if (ignored === undefined) this.#next();
    }
    return this.#pieces;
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

  #add(type: Piece["type"], text: string): void {
    this.#pieces.push({ type, text });
  }

  #addAtom(text: string, mayBeLineFeed = MAY_BE_LINE_FEED.test(text)): void {
    this.#pieces.push({ type: "atom", text, mayBeLineFeed });
  }

  #next(): void {
    const first = this.#source[this.#at]!;
    if (first === "\\") return this.#escape();
    if (first === "[") return this.#bracket();
    if (first === "(") return this.#group();
    const repeat = this.#take(/^(?:[*+?]|\{\d+(?:,\d*)?\})/u);
    // RE2 would read a count with a leading zero as text.
    if (repeat !== undefined) return this.#add("repeat", repeat[0].replaceAll(/\b0+\B/gu, ""));
    return this.#character(this.#take(/^./su)![0]);
  }

  #character(character: string): void {
    switch (character) {
      case ")":
        if (this.#options.length > 1) this.#options.pop();
        return this.#add("close", character);
      case "|":
        return this.#add("or", character);
      case "^":
        return this.#add(this.#has("m") ? "lineStart" : "other", character);
      case "$":
        return this.#add(this.#has("m") ? "other" : "softEnd", character);
      case ".":
        return this.#addAtom(character, this.#has("s"));
      default:
        // Without its white space, `{1, 2}` would become a repeat.
        return this.#addAtom(character === "{" ? "\\{" : character);
    }
  }

  #group(): void {
    const options = this.#options.at(-1)!;
    const flags = this.#take(/^\(\?([a-zA-Z]*)(?:-([a-zA-Z]+))?([:)])/u);
    if (flags === undefined) {
      this.#options.push(options);
      const [text, name] = this.#take(/^\((?:\?(?:'(\w+)'|<?[=!]|P?<\w+>))?/u)!;
      this.#add("open", name === undefined ? text : `(?P<${name}>`);
      return;
    }
    const [, added = "", removed = "", end] = flags;
    if (end === ")") this.#options.pop();
    this.#options.push((options + added).replaceAll(new RegExp(`[${removed}]`, "gu"), ""));
    // RE2 has no option `x`, so it refuses `xx`.
    const others = `${added.replace("x", "")}-${removed.replace("x", "")}`.replace(/-$/u, "");
    if (end === ":") this.#add("open", `(?${others}:`);
    else if (others !== "") this.#add("other", `(?${others})`);
  }

  #escape(): void {
    const literal = this.#take(/^\\(?:Q.*?(?:\\E|$)|[ -/:-@[-`{-~]|$)/su);
    if (literal !== undefined) return this.#addAtom(literal[0]);
    const assertion = this.#take(/^\\[AbBz]/u);
    if (assertion !== undefined) return this.#add("other", assertion[0]);
    const special = this.#take(/^\\(?:[RZ]|N(?!\{U\+))/u)?.[0];
    if (special === "\\Z") return this.#add("softEnd", "\\z");
    if (special === "\\R") return this.#lineBreak();
    if (special === "\\N") return this.#addAtom("[^\\n]", false);
    const item = this.#item();
    if (typeof item === "number") return this.#addAtom(spell([[item, item]]));
    if (item.isUnknown) return this.#addAtom(item.text);
    return this.#addAtom(this.#has("i") ? `(?-i:[${item.text}])` : `[${item.text}]`);
  }

  /** A class, or one of the word boundaries `[[:<:]]` and `[[:>:]]`. */
  #bracket(): void {
    const side = this.#take(/^\[\[:([<>]):\]\]/u)?.[1];
    if (side === undefined) return this.#addAtom(this.#class());
    this.#add("other", "\\b");
    return this.#addLookaround(side === "<" ? "(?=" : "(?<=", "(?-i:\\w)");
  }

  /** `\R` never ends between a carriage return and its line feed. */
  #lineBreak(): void {
    this.#add("open", "(?:");
    this.#addAtom(String.raw`\r\n`, true);
    this.#add("or", "|");
    this.#addLookaround("(?!", String.raw`\r\n`);
    this.#addAtom(`[${spell(VERTICAL)}]`);
    this.#add("close", ")");
  }

  #addLookaround(open: string, body: string): void {
    this.#add("open", open);
    this.#addAtom(body);
    this.#add("close", ")");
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
    const isNegated = this.#take(/^\[(?:(?:\\Q)?\\E)*(\^)?/u)![1] !== undefined;
    const ranges: Range[] = [];
    // Each once: the engine takes 0.15 ms for each \p{L} in a class.
    const sets = new Set<string>();
    // A "]" in the first place belongs to the class.
    while (ranges.length + sets.size === 0 || this.#takeInClass(/^\]/u) === undefined) {
      const first = this.#classItem();
      const isRange = typeof first === "number" && this.#takeInClass(RANGE_DASH) !== undefined;
      const last = isRange ? this.#classItem() : first;
      if (last === undefined) return "["; // RE2 reports the missing bracket
      if (typeof last === "number") ranges.push([first as number, last]);
      else sets.add(isRange ? `${spell([[first, first]])}\\-${last.text}` : last.text);
    }
    return spellClass({ ranges, sets: [...sets].join(""), isNegated }, this.#has("i"));
  }

  /** As `#take`, for a character that has no special meaning within a quotation. */
  #takeInClass(shape: RegExp): RegExpExecArray | undefined {
    this.#skipQuoteMarks();
    return this.#isQuoting ? undefined : this.#take(shape);
  }

  /** Returns `undefined` at the end of the pattern. */
  #classItem(): Item | undefined {
    this.#skipQuoteMarks();
    if (this.#at === this.#source.length) return undefined;
    return this.#isQuoting ? this.#take(/^./su)![0].codePointAt(0) : this.#item();
  }

  #skipQuoteMarks(): void {
    for (;;) {
      const mark = this.#take(this.#isQuoting ? /^\\E/u : /^\\[QE]/u);
      if (mark === undefined) return;
      this.#isQuoting = mark[0] === "\\Q";
    }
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
  const [, exact, given] =
    /^(?:(?:(sc|script|gc|general_?category)|scx|script_?extensions) ?[=:] ?)?(.*)/isu.exec(
      written,
    )!;
  if (given === "L&") return "LC";
  const name = given!.replaceAll(/(?<=^|_)[a-z]/gu, (letter) => letter.toUpperCase());
  return exact === undefined && SCRIPTS.rangesOf(name) !== undefined ? `Extended=${name}` : name;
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
