/** Prints values in mongosh's syntax. `readValue` reads the result back with the same types and the same order of fields. */
import {
  type AnyDocument,
  Binary,
  type BsonType,
  type DocumentValue,
  type Double,
  type RegularExpression,
  type Timestamp,
  UUID,
  bsonTypeOf,
  encodeBase64,
  entriesOf,
  isDocument,
  isLookalike,
  memberOf,
  toJson,
} from "@kvs/codec/internal";
import { foldedVector, isVector } from "./vectors.ts";

/** A list or an object of at most this many characters stays on one line. */
const LINE_CHARACTERS = 60;

/** How the names and the values without parts are written. */
export interface Spelling {
  name(name: string): string;
  scalar(value: DocumentValue): string;
}

const MONGOSH: Spelling = { name: printName, scalar: printScalar };

/** The whole value, on several lines unless it is short. The fields of an outermost object each get a line. */
export function printValue(value: DocumentValue, spelling: Spelling = MONGOSH): string {
  return print(value, spelling, "");
}

/** The whole value on one line. */
export function printLine(value: DocumentValue, spelling: Spelling = MONGOSH): string {
  return print(value, spelling, undefined);
}

function print(value: DocumentValue, spelling: Spelling, indent: string | undefined): string {
  const text = printUnescaped(value, spelling, indent);
  return spelling === MONGOSH && needsEscape(value) ? `{ $literal: ${text} }` : text;
}

/** Whether `readValue` would take the text of a plain object for another value. */
function needsEscape(value: DocumentValue): boolean {
  if (!isLookalike(value)) return false;
  const operand = memberOf(value as AnyDocument, "$literal");
  return operand === undefined || isLookalike(operand);
}

function printUnescaped(
  value: DocumentValue,
  spelling: Spelling,
  indent: string | undefined,
): string {
  const inner = indent === undefined || isVector(value) ? undefined : `${indent}  `;
  const isList = Array.isArray(value);
  if (!isList && !isDocument(value)) return spelling.scalar(value);
  const parts = isList
    ? value.map((each: DocumentValue) => print(each, spelling, inner))
    : entriesOf(value).map(
        ([name, each]) => `${spelling.name(name)}: ${print(each, spelling, inner)}`,
      );
  const [open, close, gap] = isList ? ["[", "]", ""] : ["{", "}", " "];
  if (parts.length === 0) return `${open}${close}`;
  const line = parts.join(", ");
  const isShort = line.length <= LINE_CHARACTERS && (isList || indent !== "");
  if (inner === undefined || isShort) return `${open}${gap}${line}${gap}${close}`;
  return `${open}\n${inner}${parts.join(`,\n${inner}`)}\n${indent}${close}`;
}

/** The beginning of a value on one line. Its cost does not depend on the size of the value, but for listing the names of an object. */
export function preview(value: DocumentValue, charactersMax: number): string {
  const text = beginningOf(value, charactersMax);
  return text.length > charactersMax ? `${text.slice(0, charactersMax)}…` : text;
}

/** As `preview`, but without a constructor such as `Long("…")`, for places that show the type in another way. */
export function printBare(value: DocumentValue, charactersMax: number): string {
  return preview(value, charactersMax).replace(
    /^(?:ObjectId|Long|Decimal128|UUID|ISODate)\("(.*)"\)$/,
    "$1",
  );
}

function beginningOf(value: DocumentValue, room: number): string {
  const isList = Array.isArray(value);
  if (!isList && !isDocument(value)) return beginningOfScalar(value, room);
  let text = "";
  for (const [name, each] of isList ? (value as DocumentValue[]).entries() : entriesOf(value)) {
    if (text !== "") text += ", ";
    if (typeof name === "string") text += `${printName(name.slice(0, room))}: `;
    if (text.length >= room) break;
    text += foldedVector(each) ?? beginningOf(each, room - text.length);
  }
  return isList ? `[${text}]` : text === "" ? "{}" : `{ ${text} }`;
}

function beginningOfScalar(value: DocumentValue, room: number): string {
  if (typeof value === "string") return printScalar(value.slice(0, room + 1));
  if (value instanceof Uint8Array) return printScalar(value.subarray(0, room));
  if (value instanceof Binary && value.bytes.length > room + 16)
    return printScalar(new Binary(value.bytes.subarray(0, room + 17), value.subtype));
  return printScalar(value);
}

export function printName(name: string): string {
  return /^[A-Za-z_$][\w$]*$/.test(name) ? name : printText(name);
}

/** Characters that cannot be seen, or that turn the direction of what follows, are escaped. */
function printText(text: string): string {
  return JSON.stringify(text).replaceAll(
    /[\u007F-\u009F\u200B\u2028-\u202E\u2066-\u2069\uFEFF]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

const PRINTERS: Partial<Record<BsonType, (value: never) => string>> = {
  string: printText,
  double: (value: number | Double) => {
    const number = typeof value === "number" ? value : value.value;
    return Number.isFinite(number) ? toJson(value, "relaxed") : String(number);
  },
  long: (value: bigint) => `Long("${value}")`,
  decimal: (value: string) => `Decimal128("${value}")`,
  objectId: (value: string) => `ObjectId("${value}")`,
  date: (value: Date) => `ISODate("${value.toISOString()}")`,
  binData: (value: Uint8Array | Binary) => {
    if (value instanceof UUID) return `UUID("${value.toString()}")`;
    const { subtype, bytes } = value instanceof Binary ? value : { subtype: 0, bytes: value };
    return `BinData(${subtype}, "${encodeBase64(bytes)}")`;
  },
  regex: ({ pattern, options }: RegularExpression) =>
    /^(?!\*)(?:[ -.0-Z^-~]|\\[ -~]|\[[ -Z^-~]+\])+$/.test(pattern)
      ? `/${pattern}/${options}`
      : `RegExp(${printText(pattern)}, "${options}")`,
  timestamp: ({ t, i }: Timestamp) => `Timestamp(${t}, ${i})`,
  minKey: () => "MinKey()",
  maxKey: () => "MaxKey()",
};

/** An exact value that is neither a list nor an object. */
export function printScalar(value: DocumentValue): string {
  return PRINTERS[bsonTypeOf(value)]?.(value as never) ?? toJson(value);
}
