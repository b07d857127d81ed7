/** Operators on texts. Positions count code points or bytes of UTF-8, never JavaScript's units. */
import {
  Decimal128,
  type DocumentValue,
  Timestamp,
  bsonTypeOf,
  compareStrings,
  decodeUtf8,
  encodeUtf8,
  isDate,
  utf8Length,
} from "@kvs/codec/internal";
import { isNumber, roundedLong } from "./arithmetic.ts";
import { textOf } from "./conversions.ts";
import { formatDate } from "./date-text.ts";
import {
  DECIMAL_STEPS,
  type Evaluation,
  type Evaluator,
  type Value,
  isNullish,
} from "./evaluation.ts";
import { numberOf } from "./number-operators.ts";
import { type Call, type Operator, type Operators, binary, unary, variadic } from "./operator.ts";
import { LastRegex, type Match, codePointsIn, searchesOf } from "./regex-operators.ts";

export const TEXT_OPERATORS: Operators = {
  $concat: concat,
  $toLower: unary((value, call, run) => inCase("toLowerCase", value, call, run)),
  $toUpper: unary((value, call, run) => inCase("toUpperCase", value, call, run)),
  $strcasecmp: binary(
    (left, right, call, run) =>
      Math.sign(
        compareStrings(
          inCase("toUpperCase", left, call, run),
          inCase("toUpperCase", right, call, run),
        ),
      ) | 0,
  ),
  $strLenBytes: unary((value, call, run) => utf8Length(scanned(call.text(value, 34_473), run))),
  $strLenCP: unary((value, call, run) => codePointsIn(scanned(call.text(value, 34_471), run))),
  $substr: variadic(3, 3, substringOfBytes),
  $substrBytes: variadic(3, 3, substringOfBytes),
  $substrCP: variadic(3, 3, (values, call, run) => {
    const text = coerced(values[0], call, run);
    const start = advance(text, 0, call.index(values[1], [34_450, 34_451, 34_455]));
    return text.slice(start, advance(text, start, call.index(values[2], [34_452, 34_453, 34_454])));
  }),
  $indexOfBytes: variadic(2, 4, indexOfBytes),
  $indexOfCP: variadic(2, 4, indexOfCodePoints),
  $split: split,
  $trim: trimming({ isStart: true, isEnd: true }),
  $ltrim: trimming({ isStart: true, isEnd: false }),
  $rtrim: trimming({ isStart: false, isEnd: true }),
  $replaceOne: replacing(1),
  $replaceAll: replacing(Infinity),
};

/** A text that is about to be read character by character. */
function scanned(text: string, run: Evaluation): string {
  run.spend(text.length / 8);
  return text;
}

function bytesOf(text: string, run: Evaluation): Uint8Array {
  run.spend(16);
  return encodeUtf8(text);
}

/** The older operators take numbers and dates for texts, and `null` for the empty text. */
function coerced(value: Value, call: Call, run: Evaluation): string {
  if (typeof value === "string") return scanned(value, run);
  if (isNullish(value)) return "";
  if (value instanceof Timestamp) return timestampText(value, run);
  if (!isNumber(value) && !isDate(value)) throw call.needs("a string", value, 16_007);
  run.spend(DECIMAL_STEPS);
  const text = textOf(value, { doubleDigits: 6 });
  if (text === undefined) throw call.needs("a date in the years 0 to 9999", value, 18_537);
  return text;
}

/** As in MongoDB's logs: `Jan  1 00:00:01:2`. */
function timestampText({ t, i }: Timestamp, run: Evaluation): string {
  run.spend(DECIMAL_STEPS);
  return `${formatDate(t * 1000, "%b %d %H:%M:%S", 0)!.replace(/^(\w+ )0/, "$1 ")}:${i}`;
}

/** MongoDB changes the case of ASCII letters only. */
function inCase(
  change: "toLowerCase" | "toUpperCase",
  value: Value,
  call: Call,
  run: Evaluation,
): string {
  return coerced(value, call, run).replaceAll(/\p{ASCII}+/gu, (part) => {
    run.spend(2);
    return part[change]();
  });
}

function concat(call: Call): Evaluator {
  const list = call.list();
  return (run) => {
    const parts: string[] = [];
    let length = 0;
    for (const argument of list) {
      const value = argument(run);
      if (isNullish(value)) return null;
      parts.push(call.text(value, 16_702));
      length += parts.at(-1)!.length;
    }
    run.spendOnText(length);
    return parts.join("");
  };
}

/** The position `count` code points after `from`, or the end. */
function advance(text: string, from: number, count: number): number {
  let at = from;
  for (let left = count; left > 0 && at < text.length; left--)
    at += text.codePointAt(at)! > 0xffff ? 2 : 1;
  return at;
}

function substringOfBytes(values: readonly Value[], call: Call, run: Evaluation): Value {
  const bytes = bytesOf(coerced(values[0], call, run), run);
  const whole = (value: Value, mongoCode: number): number => {
    const number = numberOf(value, call, run, mongoCode);
    // MongoDB takes a decimal that no long holds as the least long.
    const long =
      number instanceof Decimal128
        ? (roundedLong(number, "even") ?? -1n)
        : roundedLong(number, "zero");
    if (long === undefined) throw call.needs("a number that fits in a long", value, 31_109);
    return Number(long);
  };
  const [start, length] = [whole(values[1], 16_034), whole(values[2], 16_035)];
  if (start < 0) throw call.needs("a non-negative start index", values[1], 50_752);
  const end = length < 0 ? bytes.length : start + length;
  const cut = [start, end].findIndex((at) => ((bytes[at] ?? 0) & 0xc0) === 0x80);
  if (cut >= 0)
    throw call.failed(
      "the byte range starts or ends in the middle of a UTF-8 character; use $substrCP",
      28_656 + cut,
    );
  return decodeUtf8(bytes.subarray(start, end));
}

/** The text, what is searched in it, and the range; `undefined` if the text is `null`. */
function searchOf(
  values: readonly Value[],
  call: Call,
  run: Evaluation,
): [string, string, number, number] | undefined {
  if (isNullish(values[0])) return undefined;
  const isOfBytes = call.name === "$indexOfBytes";
  return [
    scanned(call.text(values[0], isOfBytes ? 40_091 : 40_093), run),
    scanned(call.text(values[1], isOfBytes ? 40_092 : 40_094), run),
    values.length > 2 ? call.index(values[2], [40_096, 40_096, 40_097]) : 0,
    values.length > 3 ? call.index(values[3], [40_096, 40_096, 40_097]) : Infinity,
  ];
}

function indexOfBytes(values: readonly Value[], call: Call, run: Evaluation): Value {
  const search = searchOf(values, call, run);
  if (search === undefined) return null;
  const [text, part, start, end] = search;
  const bytes = bytesOf(text, run);
  const last = Math.min(end, bytes.length);
  if (part === "" || start > last) return start > last ? -1 : start;
  let from = start;
  while (((bytes[from] ?? 0) & 0xc0) === 0x80) from++;
  const rest = decodeUtf8(bytes.subarray(from));
  const found = find(rest, part, 0, run);
  const position = found < 0 ? Infinity : from + utf8Length(rest.slice(0, found));
  return position + utf8Length(part) <= last ? position : -1;
}

function indexOfCodePoints(values: readonly Value[], call: Call, run: Evaluation): Value {
  const search = searchOf(values, call, run);
  if (search === undefined) return null;
  const [text, part, start, end] = search;
  if (text === "" && part === "" && start === 0) return 0;
  const found = find(text, part, advance(text, 0, start), run);
  const position = found < 0 || found === text.length ? Infinity : codePointsIn(text, 0, found);
  return position < end ? position : -1;
}

/** Parts up to this length are found in linear time by V8; of a longer one it may compare all at each position. */
const QUICK_PART_MAX = 250;

function find(text: string, part: string, from: number, run: Evaluation): number {
  if (part.length <= QUICK_PART_MAX) return text.indexOf(part, from);
  const head = part.slice(0, QUICK_PART_MAX);
  for (let at = text.indexOf(head, from); at >= 0; at = text.indexOf(head, at + 1)) {
    run.spendOnText(part.length);
    if (text.startsWith(part, at)) return at;
  }
  return -1;
}

/** The pieces around the first `count` occurrences of `part`. An empty part stands before each character and at the end. */
function piecesOf(text: string, part: string, count: number, run: Evaluation): string[] {
  const pieces: string[] = [];
  let [start, from] = [0, 0];
  while (pieces.length < count && from <= text.length) {
    const found = find(text, part, from, run);
    if (found < 0) break;
    run.spend(2);
    pieces.push(text.slice(start, found));
    start = found + part.length;
    from = part === "" ? Math.max(advance(text, found, 1), found + 1) : start;
  }
  pieces.push(text.slice(start));
  return pieces;
}

/** The pieces around matches, and what the groups of each match hold. */
function piecesAround(
  text: string,
  matches: Iterable<Match>,
  count: number,
): { pieces: string[]; groups: string[][] } {
  const [pieces, groups]: [string[], string[][]] = [[], []];
  let from = 0;
  for (const { start, end, captures } of matches) {
    pieces.push(text.slice(from, start));
    from = end;
    if (groups.push(captures.map((each) => each ?? "")) === count) break;
  }
  pieces.push(text.slice(from));
  return { pieces, groups };
}

function split(call: Call): Evaluator {
  const [input, by] = call.list(2, 2) as [Evaluator, Evaluator];
  const patterns = new LastRegex(call);
  return (run) => {
    const [value, separator] = [input(run), by(run)];
    if (isNullish(value) || isNullish(separator)) return null;
    const text = scanned(call.text(value, 40_085), run);
    if (bsonTypeOf(separator) === "regex") {
      const matches = searchesOf(patterns.of(separator, undefined, run)!, text, run, text.length);
      const { pieces, groups } = piecesAround(text, matches, Infinity);
      return pieces.flatMap((piece, at) => [piece, ...(groups[at] ?? [])]);
    }
    const part = call.text(separator, 40_086);
    if (part === "") throw call.failed("the separator must not be an empty string", 40_087);
    return piecesOf(text, part, Infinity, run);
  };
}

function replacing(count: number): Operator {
  return (call) => {
    const named = call.named(["input", "find", "replacement"]);
    const patterns = new LastRegex(call);
    const textOrNull = (value: Value, mongoCode: number): string | null =>
      isNullish(value) ? null : call.text(value, mongoCode);
    return (run) => {
      const [value, sought, given] = [named.input(run), named.find(run), named.replacement(run)];
      const text = textOrNull(value, 10_503_904);
      const isPattern = sought !== undefined && bsonTypeOf(sought) === "regex";
      const part = isPattern
        ? patterns.of(sought, undefined, run)!
        : textOrNull(sought, 10_503_901);
      const replacement = textOrNull(given, 10_503_902);
      if (text === null || part === null || replacement === null) return null;
      const pieces =
        typeof part === "string"
          ? piecesOf(scanned(text, run), part, count, run)
          : piecesAround(text, searchesOf(part, text, run, text.length), count).pieces;
      run.spendOnText(
        pieces.reduce(
          (length, piece) => length + piece.length + replacement.length,
          -replacement.length,
        ),
      );
      return pieces.join(replacement);
    };
  };
}

/** What `$trim` removes unless it is told otherwise. Source: MongoDB manual, `$trim`, "Whitespace Characters". */
const WHITESPACE: ReadonlySet<string> = new Set(
  "\0 \t\n\v\f\r\u00A0\u1680\u2000\u2001\u2002\u2003\u2004\u2005\u2006\u2007\u2008\u2009\u200A",
);

function trimming({ isStart, isEnd }: { isStart: boolean; isEnd: boolean }): Operator {
  return (call) => {
    const { input, chars } = call.named(["input"], ["chars"]);
    return (run) => {
      const value = input(run);
      if (isNullish(value)) return null;
      const text = call.text(value, 50_699);
      const given = chars?.(run);
      if (chars !== undefined && isNullish(given)) return null;
      const removed = isNullish(given) ? WHITESPACE : charactersOf(given, call, run);
      const start = isStart ? trimmedStart(text, removed, run) : 0;
      return text.slice(start, isEnd ? trimmedEnd(text, removed, run) : text.length);
    };
  };
}

function charactersOf(value: DocumentValue, call: Call, run: Evaluation): ReadonlySet<string> {
  const text = call.text(value, 50_700);
  run.spend(text.length);
  return new Set(text);
}

function trimmedStart(text: string, removed: ReadonlySet<string>, run: Evaluation): number {
  let start = 0;
  for (const character of text) {
    if (!removed.has(character)) break;
    run.spend(1);
    start += character.length;
  }
  return start;
}

function trimmedEnd(text: string, removed: ReadonlySet<string>, run: Evaluation): number {
  let end = text.length;
  while (end > 0) {
    const width = (text.charCodeAt(end - 1) & 0xfc00) === 0xdc00 ? 2 : 1;
    if (!removed.has(text.slice(end - width, end))) break;
    run.spend(1);
    end -= width;
  }
  return end;
}
