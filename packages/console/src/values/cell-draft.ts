/** The text in the editor of a cell. Its type is chosen beside it and never guessed, so `6` in a double stays a double, and in a string a string. */
import { type DocumentValue, bsonTypeOf } from "@kvs/codec/internal";
import { printBare, printValue } from "./print-value.ts";
import { BadValue, readValue } from "./read-value.ts";

/** The types that are typed without their constructor, and what their text must be. */
const BARE_TYPES = {
  int: ["Int32", "a whole number between -2147483648 and 2147483647"],
  long: ["Long", "a whole number of up to 64 bits"],
  double: ["Double", "a number such as 1234.5"],
  decimal: ["Decimal128", "a number of up to 34 digits, such as 1234.50"],
  date: ["ISODate", "a date such as 2026-01-31 or 2026-01-31T12:00:00Z"],
  objectId: ["ObjectId", "24 hexadecimal digits"],
} as const;

/** With `any`, the text is in mongosh's syntax, which spells the type. */
export type DraftType = "string" | keyof typeof BARE_TYPES | "bool" | "any";

export const DRAFT_TYPES = ["string", ...Object.keys(BARE_TYPES), "bool", "any"] as DraftType[];

export interface Draft {
  readonly type: DraftType;
  readonly text: string;
}

/** @param columnType The type with which the draft of a missing field begins. */
export function draftOf(value: DocumentValue | undefined, columnType = "any"): Draft {
  const wanted = value === undefined ? columnType : bsonTypeOf(value);
  const type = DRAFT_TYPES.find((each) => each === wanted) ?? "any";
  if (value === undefined) return { type, text: "" };
  // A text area would turn each carriage return into a line feed.
  if (type === "any" || (typeof value === "string" && value.includes("\r")))
    return { type: "any", text: printValue(value) };
  return { type, text: typeof value === "string" ? value : printBare(value, Infinity) };
}

/** @throws {BadValue} if the text is no value of the type. */
export function readDraft({ type, text }: Draft): DocumentValue {
  if (type === "string") return text;
  if (type === "any") return readValue(text);
  const word = text.trim();
  if (type === "bool") {
    if (!/^(?:true|false)$/i.test(word)) throw unfit(type, "true or false");
    return word.toLowerCase() === "true";
  }
  const [call, wanted] = BARE_TYPES[type];
  try {
    return readValue(`${call}(${JSON.stringify(word)})`);
  } catch (error) {
    throw error instanceof BadValue ? unfit(type, wanted) : error;
  }
}

function unfit(type: DraftType, wanted: string): BadValue {
  return new BadValue(`A value of type ${type} must be ${wanted}. Change the value or the type.`);
}
