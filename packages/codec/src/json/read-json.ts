/** Reads JSON texts with the spellings of Extended JSON, and notes what it cannot keep. */
import { decodeBase64Loosely } from "../base64.ts";
import { DATE_MAX_MS, toDate } from "../date-value.ts";
import { Decimal128 } from "../decimal128.ts";
import type { Turns } from "../document-scan.ts";
import type { AnyDocument, DocumentValue } from "../document-value.ts";
import { toExact } from "../exact-value.ts";
import { Double, Long, RegularExpression, UUID } from "../value-classes.ts";
import { documentOf, entriesOf, isDocument, isInt } from "../value-type.ts";
import { type ReadNotes, UnfitValue, exactNumber, parseIsoDate, shorten } from "./exact-text.ts";
import {
  type ScalarReaders,
  isTypeWrapperName,
  unwrapValue,
  wrappedLong,
} from "./extended-json.ts";
import { JsonParser } from "./parse-json.ts";

/** Nesting that is followed: more than a document may have, with what Extended JSON puts around its values. */
const DEPTH_MAX = 200;
/** Between two pauses. They take about a millisecond. */
const SLICE_CHARACTERS: number = 16 << 10;

/**
 * Which objects with one member have a special meaning.
 *
 * - `strict`: only the type wrappers of Extended JSON.
 * - `escaped`: also `{"$literal": …}` around an object for which `isLookalike` holds, which is that object itself.
 * - `own`: also `{"$literal": …}` around any other object, and the rest of KVS's own spelling.
 */
export type JsonDialect = "strict" | "escaped" | "own";

/**
 * Reads JSON in which an object with one member may stand for a value that JSON has no place for: those of MongoDB's Extended
 * JSON v2, canonical or relaxed, and those of KVS's own spelling, which `toJson` describes. The result is an exact value: a number
 * with a point or an exponent is a double, and any other is an int if it fits 32 bits, else a long.
 *
 * The package `bson` is not used, since its parser builds on `JSON.parse`: it reads the 9007199254740993 of a relaxed export as
 * 9007199254740992, 5.0 as an int, and changes the order of names.
 *
 * @param notes Gets what is not kept.
 * @throws {SyntaxError} if the text is no JSON.
 * @throws {UnfitValue} if a number or a date in it cannot be kept.
 */
export function fromJson(
  text: string,
  notes: ReadNotes = { losses: [] },
  dialect: JsonDialect = "own",
): DocumentValue {
  const parser = parserOf(text, notes, dialect);
  const value = parser.parse();
  return parser.hasDollarName ? unwrap(value, notes, dialect) : value;
}

/** As `fromJson`, over as many turns as it takes. */
export async function fromJsonInTurns(
  text: string,
  turns: Turns,
  notes: ReadNotes = { losses: [] },
  dialect: JsonDialect = "own",
): Promise<DocumentValue> {
  const parser = parserOf(text, notes, dialect);
  for (;;) {
    const value = parser.parseSome(SLICE_CHARACTERS);
    await turns.wait();
    if (value !== undefined) return parser.hasDollarName ? unwrap(value, notes, dialect) : value;
  }
}

function parserOf(text: string, notes: ReadNotes, dialect: JsonDialect): JsonParser {
  return new JsonParser(text, {
    depthMax: DEPTH_MAX,
    number: (source, isDouble) => numberOf(source, isDouble, notes, dialect),
    onRepeatedName: (name) =>
      notes.losses.push(`the field ${JSON.stringify(name)} appears twice; the last value is used`),
  });
}

/**
 * JSON if it parses, else the text itself.
 *
 * @throws {UnfitValue} as `fromJson`.
 */
export function fromJsonOrText(text: string, notes?: ReadNotes): DocumentValue {
  try {
    return fromJson(text, notes);
  } catch (error) {
    if (error instanceof SyntaxError) return text;
    throw error;
  }
}

/** Whether an object with only this member may be read as another value. */
export function isWrapperName(name: string, dialect: JsonDialect): boolean {
  if (name === "$literal") return dialect !== "strict";
  return isTypeWrapperName(name) || (dialect === "own" && OWN.has(name));
}

/** Whether a value is a plain object whose only member has the name of a type wrapper, or `$literal`. */
export function isLookalike(value: DocumentValue): boolean {
  const entries = isDocument(value) ? entriesOf(value) : [];
  return entries.length === 1 && isWrapperName(entries[0]![0], "escaped");
}

/** The value that a plain object would be as a type wrapper, or `undefined` if it is no valid one. */
export function spelledValue(value: DocumentValue): DocumentValue | undefined {
  if (!isLookalike(value)) return undefined;
  const [name, content] = entriesOf(value as AnyDocument)[0]!;
  return meaningOf(name, content, { losses: [] }, "strict");
}

function unwrap(value: DocumentValue, notes: ReadNotes, dialect: JsonDialect): DocumentValue {
  if (typeof value !== "object") return value;
  if (Array.isArray(value))
    return value.map((element: DocumentValue) => unwrap(element, notes, dialect));
  if (!isDocument(value)) return value;
  let entries = entriesOf(value);
  if (entries.length === 1) {
    const [name, content] = entries[0]!;
    const meant = meaningOf(name, content, notes, dialect);
    if (meant !== undefined) return meant;
    const isEscape = dialect === "own" || (dialect === "escaped" && isLookalike(content));
    if (name === "$literal" && isEscape && isDocument(content)) entries = entriesOf(content);
  }
  return documentOf(entries.map(([name, member]) => [name, unwrap(member, notes, dialect)]));
}

/** What an object with only this member stands for; `undefined` if for itself. */
function meaningOf(
  name: string,
  content: DocumentValue,
  notes: ReadNotes,
  dialect: JsonDialect,
): DocumentValue | undefined {
  const own =
    dialect !== "own" || typeof content !== "string" ? undefined : OWN.get(name)?.(content);
  if (own !== undefined || !isTypeWrapperName(name)) return own;
  const meant = unwrapValue(name, content, new StandardReaders(notes));
  if (meant !== undefined) return meant;
  const shown = typeof content === "string" ? ` ${JSON.stringify(shorten(content))}` : "";
  notes.losses.push(`${name}${shown} is not valid Extended JSON; it is treated as a plain object`);
  return undefined;
}

const INTEGER = /^-?\d+$/;
const SPECIAL_NUMBERS: ReadonlySet<string> = new Set(["NaN", "Infinity", "-Infinity", "-0"]);

const OWN = new Map<string, (text: string) => DocumentValue | undefined>([
  ["$binary", decodeBase64Loosely],
  ["$bigint", (text) => (INTEGER.test(text) ? BigInt(text) : undefined)],
  ["$number", (text) => (SPECIAL_NUMBERS.has(text) ? Number(text) : undefined)],
]);

function numberOf(
  source: string,
  isDouble: boolean,
  notes: ReadNotes,
  dialect: JsonDialect,
): DocumentValue {
  const value = exactNumber(source, notes);
  // In Extended JSON, digits with `.0` are a double also beyond 2^53, where a long would keep all of them.
  if (typeof value === "bigint") return isDouble && dialect !== "own" ? Number(source) : value;
  if (isDouble) return doubleOf(value);
  return (value | 0) === value || !Number.isSafeInteger(value) ? value : BigInt(value);
}

/** A double as an exact value. */
function doubleOf(value: number): number | Double {
  return isInt(value) ? new Double(value) : value;
}

/** The texts of the specification. */
class StandardReaders implements ScalarReaders {
  readonly #notes: ReadNotes;

  constructor(notes: ReadNotes) {
    this.#notes = notes;
  }

  int(text: string): bigint | undefined {
    return INTEGER.test(text) ? this.long(text) : undefined;
  }

  long(text: string): bigint {
    return new Long(text).value;
  }

  double(text: string): DocumentValue | undefined {
    const value = Number(text);
    const isFinite =
      /^[-+]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[-+]?\d+)?$/i.test(text) && Number.isFinite(value);
    return isFinite || SPECIAL_NUMBERS.has(text) ? doubleOf(value) : undefined;
  }

  decimal(text: string): Decimal128 {
    return new Decimal128(text);
  }

  /** @throws {UnfitValue} for a text with digits that is no date, and for milliseconds beyond those of a `Date`. */
  date(content: DocumentValue): Date | undefined {
    if (typeof content === "string")
      return /\d/.test(content) ? parseIsoDate(content, this.#notes) : undefined;
    const ms = wrappedLong(content) ?? content;
    const isScalar = typeof ms === "string" || typeof ms === "number" || typeof ms === "bigint";
    if (!isScalar || !INTEGER.test(String(ms))) return undefined;
    if (Math.abs(Number(ms)) <= DATE_MAX_MS) return toDate(Number(ms));
    throw new UnfitValue(
      `the date ${shorten(String(ms))} ms is out of range; a date must be within 8.64e15 ms of 1970`,
    );
  }

  bytes(base64: string): Uint8Array | undefined {
    return decodeBase64Loosely(base64);
  }

  uuid(text: string): UUID {
    return new UUID(text);
  }

  /** `toExact` refuses options that cannot be stored. */
  regularExpression(pattern: string, options: string): DocumentValue {
    return toExact(new RegularExpression(pattern, options));
  }

  /** From 2^31 on, digits are read as a long. */
  integer(value: DocumentValue | undefined): number {
    return typeof value === "number" || typeof value === "bigint" ? Number(value) : Number.NaN;
  }
}
