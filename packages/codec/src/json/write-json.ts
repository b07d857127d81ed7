/** Writes values as JSON texts, with the spellings of Extended JSON. */
import { encodeBase64 } from "../base64.ts";
import { isDate } from "../date-value.ts";
import type { AnyDocument, DocumentValue } from "../document-value.ts";
import { Double, Long } from "../value-classes.ts";
import { entriesOf, isDocument, isInt } from "../value-type.ts";
import type { ReadNotes } from "./exact-text.ts";
import { type ScalarWriters, wrapValue } from "./extended-json.ts";
import { type JsonDialect, isWrapperName } from "./read-json.ts";

/** The two forms of MongoDB's Extended JSON v2. Without one, values have KVS's own spelling. */
export type ExtendedJson = "canonical" | "relaxed";

/**
 * One value on one line, which `fromJson` reads back. Members that are `undefined` are left out.
 *
 * KVS's own spelling is the relaxed form, except that it keeps what that loses: `{"$bigint": "…"}` is an integer beyond 2^53,
 * `{"$number": "NaN"}` a number that JSON lacks, and `{"$literal": …}` an object that would look like a type wrapper. Every date is
 * a text, and plain bytes are `{"$binary": "…"}`.
 *
 * @param notes Gets what Extended JSON cannot express.
 */
export function toJson(
  value: unknown,
  form?: ExtendedJson,
  notes: ReadNotes = { losses: [] },
): string {
  return new JsonWriter(form, form === undefined ? "own" : "strict", notes).value(value);
}

/** Extended JSON in which `{"$literal": …}` escapes each object that would be misread. `fromJson` reads it as `escaped`. */
export function toEscapedJson(value: unknown, form: ExtendedJson): string {
  return new JsonWriter(form, "escaped", { losses: [] }).value(value);
}

const LONG_MAX: bigint = 2n ** 63n - 1n;
/** The relaxed form writes the years 1970 to 9999 as text. */
export const YEAR_10000_MS = 253_402_300_800_000;

class JsonWriter {
  readonly #form: ExtendedJson | undefined;
  readonly #dialect: JsonDialect;
  readonly #notes: ReadNotes;

  constructor(form: ExtendedJson | undefined, dialect: JsonDialect, notes: ReadNotes) {
    this.#form = form;
    this.#dialect = dialect;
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
    if (entries.length !== 1 || !isWrapperName(entries[0]![0], this.#dialect)) return text;
    // In this dialect, `$literal` escapes only what begins like a type wrapper.
    if (this.#dialect === "escaped" && /^"\$literal":(?!\{"\$)/.test(members)) return text;
    if (this.#dialect !== "strict") return `{"$literal":${text}}`;
    this.#notes.losses.push(
      `an object whose only field is ${entries[0]![0]} will be read back as an Extended JSON ` +
        "value, not as an object",
    );
    return text;
  }

  #number(value: number): string {
    if (isInt(value)) return this.#form === "canonical" ? this.#wrapped(value)! : String(value);
    return this.#form === undefined ? ownNumber(value) : this.#double(value, value);
  }

  #double(value: number | Double, number: number): string {
    return this.#wrapped(value) ?? doubleText(number);
  }

  #long(value: bigint): string {
    if (this.#form === undefined) return ownLong(value);
    if (value <= LONG_MAX) return this.#wrapped(value) ?? String(value);
    this.#notes.losses.push(`${value} is too large for a long; it is written as a decimal`);
    return `{"$numberDecimal":"${value}"}`;
  }

  #instance(value: DocumentValue): string {
    if (value instanceof Long) return this.#long(value.value);
    if (value instanceof Double) return this.#double(value, value.value);
    if (this.#form === undefined && isDate(value)) return `{"$date":"${value.toISOString()}"}`;
    if (this.#form === undefined && value instanceof Uint8Array)
      return `{"$binary":"${encodeBase64(value)}"}`;
    return this.#wrapped(value)!;
  }

  /** The text of a value's type wrapper, if it has one in this form. */
  #wrapped(value: DocumentValue): string | undefined {
    const wrapper = wrapValue(value, this.#form !== "canonical", STANDARD_WRITERS);
    return wrapper && wrapperText(wrapper);
  }
}

/** The texts of the specification. */
const STANDARD_WRITERS: ScalarWriters = {
  double: doubleText,
  date: (date) => (date.getTime() < YEAR_10000_MS ? date.toISOString() : undefined),
  subtype: (subtype) => subtype.toString(16).padStart(2, "0"),
};

/** A type wrapper holds only texts, integers and objects of those. */
function wrapperText(value: DocumentValue): string {
  if (typeof value === "string") return quoted(value);
  if (!isDocument(value)) return (value as number | bigint).toString();
  const members = entriesOf(value).map(([name, member]) => `"${name}":${wrapperText(member)}`);
  return `{${members.join(",")}}`;
}

/** Most texts have nothing to escape, and `JSON.stringify` takes longer to find that out. */
function quoted(text: string): string {
  return /^[ !#-[\]-\uD7FF]*$/.test(text) ? `"${text}"` : JSON.stringify(text);
}

/** A double with a point or an exponent, so that no reader takes it for an integer. */
export function doubleText(value: number): string {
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
