import {
  type AnyDocument,
  Binary,
  Decimal128,
  type DocumentValue,
  Long,
  MaxKey,
  MinKey,
  ObjectId,
  RegularExpression,
  Timestamp,
  UUID,
  documentOf,
  entriesOf,
  isDocument,
  memberOf,
  toExact,
} from "@kvs/codec";
import { isKvsError } from "@kvs/env";
import { type ReadNotes, UnfitValue, shorten, toDate } from "./exact-text.ts";
import { JsonParser, doubleOf } from "./parse-json.ts";

/**
 * Reads JSON in which an object with one member may stand for a value that JSON has no place for: those of MongoDB's Extended
 * JSON v2, canonical or relaxed, and those of kvsctl's own spelling. README.md lists both. The result is an exact value.
 *
 * The package `bson` is not used, since its parser builds on `JSON.parse`: it reads the 9007199254740993 of a relaxed export as
 * 9007199254740992, 5.0 as an int, and changes the order of names.
 *
 * @param notes Gets what is not kept.
 * @param isStrict Whether only Extended JSON counts: `$literal`, `$bigint` and `$number` are then names like others.
 * @throws {SyntaxError} if the text is no JSON.
 * @throws {UnfitValue} if a number or a date in it cannot be kept.
 */
export function fromJson(
  text: string,
  notes: ReadNotes = { losses: [] },
  isStrict = false,
): DocumentValue {
  const parser = new JsonParser(text, notes, isStrict);
  const value = parser.parse();
  return parser.hasDollarName ? unwrap(value, notes, isStrict) : value;
}

/**
 * JSON if it parses, else the text itself.
 *
 * @throws {UnfitValue} as `fromJson`.
 */
export function parseLoosely(text: string, notes?: ReadNotes): DocumentValue {
  try {
    return fromJson(text, notes);
  } catch (error) {
    if (error instanceof SyntaxError) return text;
    throw error;
  }
}

/** Whether an object with only this member may be read as another value. */
export function isWrapperName(name: string, isStrict: boolean): boolean {
  return EXTENDED.has(name) || (!isStrict && (OWN.has(name) || name === "$literal"));
}

function unwrap(value: DocumentValue, notes: ReadNotes, isStrict: boolean): DocumentValue {
  if (typeof value !== "object") return value;
  if (Array.isArray(value))
    return value.map((element: DocumentValue) => unwrap(element, notes, isStrict));
  if (!isDocument(value)) return value;
  let entries = entriesOf(value);
  if (entries.length === 1) {
    const [name, content] = entries[0]!;
    const meant = meaningOf(name, content, notes, isStrict);
    if (meant !== undefined) return meant;
    if (name === "$literal" && !isStrict && isDocument(content)) entries = entriesOf(content);
  }
  return documentOf(entries.map(([name, member]) => [name, unwrap(member, notes, isStrict)]));
}

/** What an object with only this member stands for; `undefined` if for itself. */
function meaningOf(
  name: string,
  content: DocumentValue,
  notes: ReadNotes,
  isStrict: boolean,
): DocumentValue | undefined {
  const own = isStrict || typeof content !== "string" ? undefined : OWN.get(name)?.(content);
  const read = EXTENDED.get(name);
  if (own !== undefined || read === undefined) return own;
  try {
    const meant = read(content, notes);
    if (meant !== undefined) return meant;
  } catch (error) {
    if (!isKvsError(error, "CODEC_UNSUPPORTED")) throw error;
  }
  const shown = typeof content === "string" ? ` ${JSON.stringify(shorten(content))}` : "";
  notes.losses.push(`${name}${shown} is no valid Extended JSON; it is kept as an object`);
  return undefined;
}

const INTEGER = /^-?\d+$/;
const SPECIAL_NUMBERS: ReadonlySet<string> = new Set(["NaN", "Infinity", "-Infinity", "-0"]);

const OWN = new Map<string, (text: string) => DocumentValue | undefined>([
  ["$binary", bytesOf],
  ["$bigint", (text) => (INTEGER.test(text) ? BigInt(text) : undefined)],
  ["$number", (text) => (SPECIAL_NUMBERS.has(text) ? Number(text) : undefined)],
]);

/** For content of another form it gives `undefined`, or throws `CODEC_UNSUPPORTED`. */
type Reader = (content: DocumentValue, notes: ReadNotes) => DocumentValue | undefined;

/** BSON's code and its deprecated types are not here. They stay objects, and are exported as they came. */
const EXTENDED = new Map<string, Reader>([
  ["$oid", ofText((text) => new ObjectId(text))],
  ["$uuid", ofText((text) => new UUID(text))],
  ["$numberInt", ofText(intOf)],
  ["$numberLong", ofText((text) => new Long(text).value)],
  ["$numberDouble", ofText(wrappedDoubleOf)],
  ["$numberDecimal", ofText((text) => new Decimal128(text))],
  ["$date", dateOf],
  ["$binary", ofPair("base64", "subType", binaryOf)],
  ["$regularExpression", ofPair("pattern", "options", expressionOf)],
  ["$timestamp", ofPair("t", "i", (t, i) => new Timestamp(counterOf(t), counterOf(i)))],
  ["$minKey", (content) => (content === 1 ? new MinKey() : undefined)],
  ["$maxKey", (content) => (content === 1 ? new MaxKey() : undefined)],
]);

function ofText(read: (text: string) => DocumentValue | undefined): Reader {
  return (content) => (typeof content === "string" ? read(content) : undefined);
}

/** Reads an object with these two members, in either order. */
function ofPair(
  firstName: string,
  secondName: string,
  read: (first: unknown, second: unknown) => DocumentValue | undefined,
): Reader {
  return (content) =>
    hasMembers(content, 2)
      ? read(memberOf(content, firstName), memberOf(content, secondName))
      : undefined;
}

function hasMembers(value: DocumentValue, count: number): value is AnyDocument {
  return isDocument(value) && entriesOf(value).length === count;
}

function intOf(text: string): number | undefined {
  const value = Number(text);
  return INTEGER.test(text) && (value | 0) === value ? value | 0 : undefined;
}

function wrappedDoubleOf(text: string): DocumentValue | undefined {
  const value = Number(text);
  const isFinite =
    /^[-+]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[-+]?\d+)?$/i.test(text) && Number.isFinite(value);
  return isFinite || SPECIAL_NUMBERS.has(text) ? doubleOf(value) : undefined;
}

/** @throws {UnfitValue} for a text with digits that is no date, and for milliseconds beyond those of a `Date`. */
function dateOf(content: DocumentValue, notes: ReadNotes): Date | undefined {
  if (typeof content === "string") return /\d/.test(content) ? toDate(content, notes) : undefined;
  const ms = hasMembers(content, 1) ? memberOf(content, "$numberLong") : content;
  const isScalar = typeof ms === "string" || typeof ms === "number" || typeof ms === "bigint";
  if (!isScalar || !INTEGER.test(String(ms))) return undefined;
  const date = new Date(Number(ms));
  if (!Number.isNaN(date.getTime())) return date;
  throw new UnfitValue(
    `a date ${shorten(String(ms))} ms from 1970 is beyond the 8.64e15 ms that can be stored`,
  );
}

function bytesOf(base64: string): Uint8Array | undefined {
  const isBase64 = /^[A-Za-z0-9+/]*={0,2}$/.test(base64);
  return isBase64 ? new Uint8Array(Buffer.from(base64, "base64")) : undefined;
}

function binaryOf(base64: unknown, subtype: unknown): DocumentValue | undefined {
  const bytes = typeof base64 === "string" ? bytesOf(base64) : undefined;
  if (bytes === undefined || typeof subtype !== "string" || !/^[\da-f]{1,2}$/i.test(subtype))
    return undefined;
  const binary = new Binary(bytes, Number.parseInt(subtype, 16));
  if (binary.subtype === 0) return bytes;
  return binary.subtype === 4 && bytes.length === 16 ? new UUID(bytes) : binary;
}

/** `toExact` refuses options that cannot be stored. */
function expressionOf(pattern: unknown, options: unknown): DocumentValue | undefined {
  const areTexts = typeof pattern === "string" && typeof options === "string";
  return areTexts ? toExact(new RegularExpression(pattern, options)) : undefined;
}

/** From 2^31 on, digits are read as a long. */
function counterOf(value: unknown): number {
  return typeof value === "number" || typeof value === "bigint" ? Number(value) : Number.NaN;
}
