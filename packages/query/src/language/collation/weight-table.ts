/**
 * Turns a text into collation elements: steps 1 and 2 of the Unicode Collation Algorithm (UTS #10).
 *
 * `ROOT_WEIGHTS` has a block for each 256 code points that have weights: "#", its number, and a token for each code
 * point, divided by spaces. Numbers are in base 36.
 *
 *   _  ~  -  +    no weights in the table; decomposes; ignored; common weights and the primary after the last one.
 *                 A count may follow.
 *   p.t.s,…       elements by their primary, tertiary and secondary weight; common weights at the end are left out
 *   …|c,c:p…      the elements of a contraction, which begins with this code point and goes on with those
 *
 * 1. A block is unpacked when a text first needs it.
 * 2. Nothing depends on the Unicode version of the runtime. Only characters of the table are normalized, and Unicode
 *    never changes the normal form of a character that it has assigned.
 */
import { type Locale } from "./locales.ts";
import { ROOT_WEIGHTS, ZEROS } from "./root-data.ts";

/** The weights of one element; 0 means that a level ignores it. They are the root's times `ROOM`. */
export interface Weights {
  readonly primary: number;
  readonly secondary: number;
  readonly tertiary: number;
  /** 0 lower or none, 1 mixed, 2 upper. */
  readonly letterCase: number;
}

export interface Element extends Weights {
  /** The primary as a part of a key; no such part is the beginning of another. */
  readonly code: string;
}

/** Between two weights of the root there is room for those of a language. */
export const ROOM = 16;
export const COMMON_SECONDARY: number = 0x20 * ROOM;
export const COMMON_TERTIARY: number = 0x02 * ROOM;

interface Entry {
  /** `undefined`: the character decomposes, so a normalized text does not have it. */
  readonly elements: readonly Element[] | undefined;
  /** By the characters that follow. */
  contractions?: Map<string, readonly Element[]>;
}

/** Characters after the first in a contraction. */
const SUFFIX_MAX = 3;
/** Marks that a contraction may pass over to reach one of its own. */
const SKIPPED_MARKS_MAX = 3;
/** Normalizing is quadratic in a run of marks, so it gets so many code points at once. */
const NORMALIZED_MAX = 256;
/** ICU reads a longer run of digits as several numbers. */
const DIGITS_MAX = 254;

export class WeightTable {
  readonly #blocks = new Map<number, (Entry | undefined)[]>();
  readonly #firstScript: Locale["firstScript"];
  /** The primaries of the space, the digits and the Latin letters, whose codes are one character. */
  readonly #landmarks: readonly number[];
  readonly #zeros = ZEROS.split(" ").map(parse);

  constructor({ rules = "", firstScript }: Locale) {
    this.#firstScript = firstScript;
    const ascii = tokensOf(0);
    this.#landmarks = Array.from(LANDMARKS, (each) => ROOM * parse(ascii[each.charCodeAt(0)]!));
    this.#tailor(rules);
  }

  /** The canonical decomposition of a text. */
  normalize(text: string): string {
    if (/^[\0-\x7f]*$/u.test(text)) return text;
    let normal = "";
    let run = "";
    for (const character of text) {
      const point = character.codePointAt(0)!;
      const isKnown = this.#entryOf(point) !== undefined || (point >= 0xac00 && point <= 0xd7a3);
      if (!isKnown || run.length >= (point < 0x80 ? NORMALIZED_MAX / 2 : NORMALIZED_MAX)) {
        normal += run.normalize("NFD");
        run = "";
      }
      if (isKnown) run += character;
      else normal += character;
    }
    return normal + run.normalize("NFD");
  }

  /** @param isNumeric Whether a run of digits is one element that weighs as its number. */
  elementsOf(normal: string, isNumeric = false): Element[] {
    const points: number[] = [];
    for (let at = 0; at < normal.length; at++) {
      const point = normal.codePointAt(at)!;
      if (point > 0xffff) at++;
      points.push(point);
    }
    const elements: Element[] = [];
    for (let at = 0; at < points.length;) {
      const point = points[at]!;
      const entry = this.#entryOf(point);
      if (isNumeric && this.#digitOf(point) >= 0) {
        at = this.#addNumber(points, at, elements);
      } else if (entry?.contractions === undefined) {
        if (entry === undefined) elements.push(this.#element(plain((IMPLICIT + point) * ROOM)));
        else for (const element of entry.elements!) elements.push(element);
        at++;
      } else {
        at = addContraction(entry, points, at, elements);
      }
    }
    return elements;
  }

  /** The value of a decimal digit of any script, or -1. */
  #digitOf(point: number): number {
    if (point < 0x660) return point >= 0x30 && point <= 0x39 ? point - 0x30 : -1;
    const zero = this.#zeros.find((each) => point >= each && point < each + 10);
    return zero === undefined ? -1 : point - zero;
  }

  /** Numbers come before all other digits, and order by their length first. @returns The position behind it. */
  #addNumber(points: readonly number[], from: number, elements: Element[]): number {
    let digits = "";
    let at = from;
    for (; at < points.length && digits.length < DIGITS_MAX; at++) {
      const digit = this.#digitOf(points[at]!);
      if (digit < 0) break;
      if (digit > 0 || digits !== "") digits += digit;
    }
    const code = String.fromCharCode(leadOf(FIRST_DIGIT, INSERTED), 2 + digits.length) + digits;
    elements.push({ ...plain(this.#landmarks[FIRST_DIGIT]!), code });
    return at;
  }

  #entryOf(point: number): Entry | undefined {
    return this.#blockOf(point >> 8)[point & 0xff];
  }

  #blockOf(number: number): (Entry | undefined)[] {
    let block = this.#blocks.get(number);
    if (block === undefined) {
      block = tokensOf(number).map((token) => this.#readEntry(token));
      this.#blocks.set(number, block);
    }
    return block;
  }

  #readEntry(token: string): Entry | undefined {
    if (token === "_") return undefined;
    const [own, ...contractions] = token.split("|");
    const elements = own === "~" ? undefined : this.#readElements(own!);
    if (contractions.length === 0) return { elements };
    const pairs = contractions.map((each) => {
      const [suffix, weights] = each.split(":");
      const text = String.fromCodePoint(...suffix!.split(",").map(parse));
      return [text, this.#readElements(weights!)] as const;
    });
    return { elements, contractions: new Map(pairs) };
  }

  #readElements(text: string): Element[] {
    return (text === "-" ? [] : text.split(",")).map((element) => {
      const [primary, tertiary = 0x02, secondary = 0x20] = element.split(".").map(parse);
      return this.#element({
        primary: primary! * ROOM,
        secondary: secondary * ROOM,
        tertiary: tertiary * ROOM,
        letterCase: primary !== 0 && UPPER_TERTIARIES.has(tertiary) ? 2 : 0,
      });
    });
  }

  #element({ primary, secondary, tertiary, letterCase }: Weights): Element {
    return { primary, secondary, tertiary, letterCase, code: this.#codeOf(primary) };
  }

  /** A landmark's lead, or the lead of the gap that the primary lies in and its place there. */
  #codeOf(primary: number): string {
    if (primary === 0) return "";
    const root = primary / ROOM;
    if (root >= IMPLICIT) {
      const point = root - IMPLICIT;
      return String.fromCodePoint(leadOf(LANDMARKS.length, 1 + implicitClassOf(point)), point);
    }
    if (root >= TRAILING) return placed(leadOf(LANDMARKS.length, 4), root - TRAILING);
    const [from = 0, to = 0] = this.#firstScript ?? [];
    if (root >= from && root < to)
      return placed(leadOf(FIRST_LETTER, INSERTED), primary - from * ROOM);
    const above = this.#landmarks.findLastIndex((landmark) => landmark < primary) + 1;
    if (this.#landmarks[above] === primary) return String.fromCharCode(leadOf(above, LANDMARK));
    return placed(leadOf(above, GAP), primary - (this.#landmarks[above - 1] ?? 0));
  }

  /** Reads `&x` and `&[before 1]x`, each followed by relations: `<y`, `<<y`, `<<<y` or `=y`, perhaps with `/z`. */
  #tailor(rules: string): void {
    let position: Weights[] = [];
    const steps = rules
      .normalize("NFD")
      .matchAll(/(&\[before 1\]|&|<+|=)([^&<=/ ]+)(?:\/([^&<= ]+))?/gu);
    for (const [, relation, text, extension = ""] of steps) {
      if (relation === "&") {
        position = this.elementsOf(text!);
      } else if (relation!.startsWith("&")) {
        position = [plain(this.elementsOf(text!)[0]!.primary - ROOM / 2)];
      } else {
        if (relation !== "=") position.push(following(position.pop()!, relation!.length));
        const letterCase = text === text!.toLowerCase() ? 0 : text === text!.toUpperCase() ? 2 : 1;
        const own = position.map((weights, at) =>
          this.#element({ ...weights, letterCase: at === 0 ? letterCase : 0 }),
        );
        this.#define(text!, [...own, ...this.elementsOf(extension)]);
      }
    }
  }

  /** @param text Begins with a character of the table below U+10000. */
  #define(text: string, elements: readonly Element[]): void {
    const point = text.charCodeAt(0);
    const block = this.#blockOf(point >> 8);
    const entry = block[point & 0xff]!;
    if (text.length === 1) block[point & 0xff] = { ...entry, elements };
    else (entry.contractions ??= new Map()).set(text.slice(1), elements);
  }
}

/**
 * Adds the elements of the longest contraction that begins at `from`, and returns the position behind it. A mark that
 * it takes from further on is removed from `points`.
 */
function addContraction(entry: Entry, points: number[], from: number, elements: Element[]): number {
  const contractions = entry.contractions!;
  let suffix = "";
  let end = from + 1;
  let tried = "";
  for (let at = end; at < points.length && at <= from + SUFFIX_MAX; at++) {
    tried += String.fromCodePoint(points[at]!);
    if (contractions.has(tried)) [suffix, end] = [tried, at + 1];
  }
  const last = Math.min(end + SKIPPED_MARKS_MAX, points.length - 1);
  for (let at = end + 1; at <= last && points[at - 1]! >= 0x300; at++) {
    const mark = String.fromCodePoint(points[at]!);
    if (!contractions.has(suffix + mark)) continue;
    // The marks between do not block this one if it may stand before them in an equivalent text.
    const between = String.fromCodePoint(...points.slice(end, at));
    if (between.includes(mark) || (mark + between).normalize("NFD") !== between + mark) continue;
    suffix += mark;
    points.copyWithin(end + 1, end, at);
    end++;
  }
  elements.push(...(contractions.get(suffix) ?? entry.elements!));
  return end;
}

/** The tokens of a block, one for each code point up to its last with weights. */
function tokensOf(block: number): string[] {
  const head = `#${block.toString(36)} `;
  const from = ROOT_WEIGHTS.indexOf(head);
  if (from < 0) return [];
  const to = ROOT_WEIGHTS.indexOf("#", from + 1);
  const tokens: string[] = [];
  let primary = 0;
  for (const token of ROOT_WEIGHTS.slice(from + head.length, to < 0 ? undefined : to).split(" ")) {
    const [, sign, count] = /^([-_~+])([\da-z]*)$/u.exec(token) ?? [];
    if (/^[\da-z]/u.test(token)) primary = parse(token);
    for (let left = count ? parse(count) : 1; left > 0; left--) {
      tokens.push(sign === "+" ? (++primary).toString(36) : (sign ?? token));
    }
  }
  return tokens;
}

function parse(digits: string): number {
  return Number.parseInt(digits, 36);
}

function plain(primary: number): Weights {
  return { primary, secondary: COMMON_SECONDARY, tertiary: COMMON_TERTIARY, letterCase: 0 };
}

/** The weights that come next at a level, 1 to 3. */
function following(weights: Weights, level: number): Weights {
  if (level === 1) return plain(weights.primary + 1);
  if (level === 2)
    return { ...weights, secondary: weights.secondary + 1, tertiary: COMMON_TERTIARY };
  return { ...weights, tertiary: weights.tertiary + 1 };
}

/** Source: UTS #35, part 5, "Case Parameters". */
const UPPER_TERTIARIES: ReadonlySet<number> = new Set([8, 9, 10, 11, 12, 0x0e, 0x11, 0x12, 0x1d]);

/** A character without weights has this primary plus its code point. */
const IMPLICIT = 0x1_0000;
/** The primaries of U+FFFD and U+FFFF, which follow all others. */
const TRAILING = 0xfffd;

/** Common ideographs come first, then the rare ones, then all else. Source: UTS #10, "Implicit Weights". */
function implicitClassOf(point: number): number {
  if ((point >= 0x4e00 && point <= 0x9fff) || (point >= 0xfa0e && point <= 0xfa29)) return 0;
  return (point >= 0x3400 && point <= 0x4dbf) || (point >= 0x2_0000 && point <= 0x3_134a) ? 1 : 2;
}

const LANDMARKS = " 0123456789abcdefghijklmnopqrstuvwxyz";
const FIRST_DIGIT = 1;
const FIRST_LETTER = 11;

/** Each landmark has three leads: for the gap below it, for what options insert just before it, and its own. */
const [GAP, INSERTED, LANDMARK] = [0, 1, 2];

/** From U+0002 to U+0075. */
function leadOf(landmark: number, kind: number): number {
  return 2 + 3 * landmark + kind;
}

/** A lead, and a place as a code point that is no surrogate. */
function placed(lead: number, place: number): string {
  return String.fromCodePoint(lead, place + (place < 0xd7fe ? 2 : 0x802));
}
