import { type DocumentValue, bsonTypeOf, entriesOf, isDate, isDocument } from "@kvs/codec/internal";

/** A message shows so many characters of a value, and so many members of each list or object. */
const SHOWN_CHARACTERS = 200;
const SHOWN_MEMBERS = 8;

/** A value for a message, cut short: `"ada"`, `5`, `objectId 65f1…`, `{"a": [1, 2]}`. */
export function showValue(value: DocumentValue | undefined): string {
  const shown = show(value, 3);
  return shown.length > SHOWN_CHARACTERS ? `${shown.slice(0, SHOWN_CHARACTERS)}…` : shown;
}

function show(value: DocumentValue | undefined, levels: number): string {
  if (typeof value === "string") return JSON.stringify(value.slice(0, SHOWN_CHARACTERS));
  if (typeof value !== "object" || value === null) return String(value);
  if (value instanceof Uint8Array) return `${value.length} bytes`;
  if (isDate(value)) return value.toISOString();
  if (Array.isArray(value)) {
    return `[${showSome(value as DocumentValue[], levels, (each) => show(each, levels - 1))}]`;
  }
  if (isDocument(value)) {
    const member = ([name, each]: readonly [string, DocumentValue]): string =>
      `${show(name, 0)}: ${show(each, levels - 1)}`;
    return `{${showSome(entriesOf(value), levels, member)}}`;
  }
  const text = (value as { toString(): string }).toString();
  return text === "[object Object]" ? bsonTypeOf(value) : `${bsonTypeOf(value)} ${text}`;
}

function showSome<T>(items: readonly T[], levels: number, showOne: (item: T) => string): string {
  const shown = levels === 0 ? [] : items.slice(0, SHOWN_MEMBERS).map(showOne);
  if (shown.length < items.length) shown.push("…");
  return shown.join(", ");
}
