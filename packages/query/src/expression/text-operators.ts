/** Operators on texts. Positions count code points or bytes of UTF-8, never JavaScript's units. */
import {
  type DocumentValue,
  compareStrings,
  decodeUtf8,
  encodeUtf8,
  isDate,
  utf8Length,
} from "@kvs/codec";
import { isNumber, roundedLong } from "./arithmetic.ts";
import { textOf } from "./conversions.ts";
import {
  DECIMAL_STEPS,
  type Evaluation,
  type Evaluator,
  type Value,
  isNullish,
} from "./evaluation.ts";
import { numberOf } from "./number-operators.ts";
import { type Call, type Operator, type Operators, binary, unary, variadic } from "./operator.ts";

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
  $split: binary(split),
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
  if (!isNumber(value) && !isDate(value)) throw call.needs("a text", value, 16_007);
  run.spend(DECIMAL_STEPS);
  const text = textOf(value, { doubleDigits: 6 });
  if (text === undefined) throw call.needs("a date of the years 0 to 9999", value, 18_537);
  return text;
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

export function codePointsIn(text: string, from = 0, to: number = text.length): number {
  let count = 0;
  for (let at = from; at < to; at++) if ((text.charCodeAt(at) & 0xfc00) !== 0xdc00) count++;
  return count;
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
    const long = roundedLong(numberOf(value, call, run, mongoCode), "zero");
    if (long === undefined) throw call.needs("a number that fits a long", value, 31_109);
    return Number(long);
  };
  const [start, length] = [whole(values[1], 16_034), whole(values[2], 16_035)];
  if (start < 0) throw call.needs("a start that is not negative", values[1], 50_752);
  const end = length < 0 ? bytes.length : start + length;
  if ([start, end].some((at) => ((bytes[at] ?? 0) & 0xc0) === 0x80)) {
    throw call.failed("the range cuts a character of UTF-8; use $substrCP", 28_656);
  }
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

function split(value: Value, separator: Value, call: Call, run: Evaluation): Value {
  if (isNullish(value) || isNullish(separator)) return null;
  const [text, part] = [call.text(value, 40_085), call.text(separator, 40_086)];
  if (part === "") throw call.failed("the separator is empty; give at least one character", 40_087);
  return piecesOf(scanned(text, run), part, Infinity, run);
}

function replacing(count: number): Operator {
  return (call) => {
    const named = call.named(["input", "find", "replacement"]);
    return (run) => {
      const [text, part, replacement] = [
        named.input(run),
        named.find(run),
        named.replacement(run),
      ].map((value) => (isNullish(value) ? undefined : call.text(value)));
      if (text === undefined || part === undefined || replacement === undefined) return null;
      const pieces = piecesOf(scanned(text, run), part, count, run);
      run.spendOnText(text.length + (pieces.length - 1) * (replacement.length - part.length));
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
