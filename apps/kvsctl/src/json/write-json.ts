import {
  type AnyDocument,
  Binary,
  type DocumentValue,
  type ValueClass,
  entriesOf,
  isDocument,
  toExact,
} from "@kvs/codec";
import { unreachable } from "@kvs/env";
import type { ReadNotes } from "./exact-text.ts";
import { isWrapperName } from "./read-json.ts";

/** The two forms of MongoDB's Extended JSON v2. Without one, values have kvsctl's own spelling. */
export type ExtendedJson = "canonical" | "relaxed";

/** The flag `--extended-json`. */
export interface JsonFlags {
  readonly extendedJson?: ExtendedJson;
}

/**
 * One value on one line, which `fromJson` reads back. Members that are `undefined` are left out. README.md has the spellings.
 *
 * @param notes Gets what Extended JSON cannot express.
 */
export function toJson(
  value: unknown,
  form?: ExtendedJson,
  notes: ReadNotes = { losses: [] },
): string {
  return new JsonWriter(form, notes).value(value);
}

const LONG_MAX: bigint = 2n ** 63n - 1n;
/** The relaxed form writes the years 1970 to 9999 as text. */
const YEAR_10000_MS = 253_402_300_800_000;

class JsonWriter {
  readonly #form: ExtendedJson | undefined;
  readonly #notes: ReadNotes;

  constructor(form: ExtendedJson | undefined, notes: ReadNotes) {
    this.#form = form;
    this.#notes = notes;
  }

  value(value: unknown): string {
    if (typeof value === "string") return quoted(value);
    if (typeof value === "number") return this.#number(value);
    if (typeof value === "bigint") return this.#long(value);
    if (typeof value !== "object" || value === null) return JSON.stringify(value) ?? "null";
    if (Array.isArray(value)) return `[${Array.from(value, (each) => this.value(each)).join(",")}]`;
    return isDocument(value) ? this.#document(value) : this.#instance(value as DocumentValue);
  }

  #document(document: AnyDocument): string {
    const entries = entriesOf(document);
    let members = "";
    for (const [name, value] of entries) {
      members += `${members === "" ? "" : ","}${quoted(name)}:${this.value(value)}`;
    }
    const text = `{${members}}`;
    if (entries.length !== 1 || !isWrapperName(entries[0]![0], this.#form !== undefined))
      return text;
    if (this.#form === undefined) return `{"$literal":${text}}`;
    this.#notes.losses.push(
      `an object with only the member ${entries[0]![0]} will be read as a value of that type`,
    );
    return text;
  }

  #number(value: number): string {
    if (!Object.is(value | 0, value))
      return this.#form === undefined ? ownNumber(value) : this.#double(value);
    return this.#form === "canonical" ? `{"$numberInt":"${value}"}` : String(value);
  }

  #double(value: number): string {
    const isBare = this.#form !== "canonical" && Number.isFinite(value);
    return isBare ? doubleText(value) : `{"$numberDouble":"${doubleText(value)}"}`;
  }

  #long(value: bigint): string {
    if (this.#form === undefined) return ownLong(value);
    if (value <= LONG_MAX)
      return this.#form === "relaxed" ? String(value) : `{"$numberLong":"${value}"}`;
    this.#notes.losses.push(`${value} is more than a long holds; it is written as a decimal`);
    return `{"$numberDecimal":"${value}"}`;
  }

  #instance(value: DocumentValue): string {
    if (value instanceof Date) return this.#date(value);
    if (value instanceof RegExp) return this.value(toExact(value));
    if (!(value instanceof Uint8Array)) return this.#typed(value as ValueClass);
    return this.#form === undefined
      ? `{"$binary":"${base64Of(value)}"}`
      : this.#typed(new Binary(value));
  }

  #date(date: Date): string {
    const ms = date.getTime();
    const isText =
      this.#form === undefined || (this.#form === "relaxed" && ms >= 0 && ms < YEAR_10000_MS);
    return isText ? `{"$date":"${date.toISOString()}"}` : `{"$date":{"$numberLong":"${ms}"}}`;
  }

  #typed(value: ValueClass): string {
    switch (value._bsontype) {
      case "ObjectId":
        return `{"$oid":"${value.hex}"}`;
      case "Decimal128":
        return `{"$numberDecimal":"${value.toString()}"}`;
      case "Long":
        return this.#long(value.value);
      case "Double":
        return this.#double(value.value);
      case "Binary": {
        const subType = value.subtype.toString(16).padStart(2, "0");
        return JSON.stringify({ $binary: { base64: base64Of(value.bytes), subType } });
      }
      case "Timestamp":
        return JSON.stringify({ $timestamp: { t: value.t, i: value.i } });
      case "BSONRegExp":
        return JSON.stringify({
          $regularExpression: { pattern: value.pattern, options: value.options },
        });
      case "MinKey":
        return '{"$minKey":1}';
      case "MaxKey":
        return '{"$maxKey":1}';
      default:
        return unreachable(value);
    }
  }
}

/** Most texts have nothing to escape, and `JSON.stringify` takes longer to find that out. */
function quoted(text: string): string {
  return /^[ !#-[\]-\uD7FF]*$/.test(text) ? `"${text}"` : JSON.stringify(text);
}

/** A double with a point or an exponent, so that no reader takes it for an integer. */
function doubleText(value: number): string {
  if (Object.is(value, -0)) return "-0.0";
  if (!Number.isInteger(value)) return String(value);
  return Number.isSafeInteger(value) ? `${value}.0` : value.toExponential();
}

/** Digits alone beyond 2^53 are read as a `bigint`, so a number of that size has an exponent. */
function ownNumber(value: number): string {
  if (Object.is(value, -0)) return '{"$number":"-0"}';
  if (!Number.isFinite(value)) return `{"$number":"${value}"}`;
  return Number.isSafeInteger(value) ? String(value) : doubleText(value);
}

/** `JSON.parse` of another program would round the digits of a long beyond 2^53, and those of a small one are read as an int. */
function ownLong(value: bigint): string {
  const number = Number(value);
  if (!Number.isSafeInteger(number)) return `{"$bigint":"${value}"}`;
  return (number | 0) === number ? `{"$numberLong":"${value}"}` : String(value);
}

function base64Of(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("base64");
}
