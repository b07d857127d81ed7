/** Documents as JSON that an import reads back with the same types. */
import {
  type DocumentValue,
  Double,
  type ExtendedJson,
  type ReadNotes,
  bsonTypeOf,
  documentOf,
  entriesOf,
  isDocument,
  toJson,
} from "@kvs/codec/internal";

/**
 * The JSON of an exact document. Unlike `toJson`, it writes a whole double beyond 32 bits with a
 * point, since its digits alone are read as a long.
 *
 * @param notes Gets what the form cannot express.
 */
export function exportedJson(document: object, form?: ExtendedJson, notes?: ReadNotes): string {
  const text = toJson(document, form, notes);
  if (form === "relaxed" && notes !== undefined) {
    mapScalars(document as DocumentValue, (value) => {
      if (bsonTypeOf(value) === "long" && bsonTypeOf(Number(value)) === "int")
        notes.losses.push(
          "relaxed Extended JSON writes a small long as an int; canonical keeps it",
        );
      return value;
    });
  }
  if (form !== undefined || !/[:,[]-?\d{10}/.test(text)) return text;
  return toJson(mapScalars(document as DocumentValue, withPoint));
}

function withPoint(value: DocumentValue): DocumentValue {
  const isWide = Number.isSafeInteger(value) && value !== 0 && bsonTypeOf(value) === "double";
  return isWide ? new Double(value as number) : value;
}

function mapScalars(
  value: DocumentValue,
  map: (scalar: DocumentValue) => DocumentValue,
): DocumentValue {
  if (Array.isArray(value)) return value.map((each: DocumentValue) => mapScalars(each, map));
  if (!isDocument(value)) return map(value);
  return documentOf(entriesOf(value).map(([name, each]) => [name, mapScalars(each, map)]));
}
