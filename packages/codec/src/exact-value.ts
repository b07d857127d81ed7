import { chunksOf } from "./chunked-array.ts";
import { decodeExactAt } from "./document-decode.ts";
import { encodeDocument } from "./document-encode.ts";
import { type DocumentLimits, type DocumentValue, type ValueClass } from "./document-value.ts";
import { TypedValue } from "./typed-value.ts";
import { binaryOf, fromRegExp, toRegExp } from "./value-classes.ts";
import { entriesOf, isDocument, setMember } from "./value-type.ts";

/**
 * A value as `decodeExact` would give it back once it is stored. It shares nothing with what was given.
 *
 * @throws {KvsError} as `encodeDocument`.
 */
export function toExact(value: unknown, limits?: DocumentLimits): DocumentValue {
  if (typeof value === "number" || typeof value === "boolean" || value === null) return value;
  return decodeExactAt(encodeDocument(value as DocumentValue, limits), 0);
}

/** A value as `decodeDocument` would give it back. Arrays and documents are copied; dates, bytes and instances are shared. */
export function toPlain(value: DocumentValue): DocumentValue {
  if (typeof value === "bigint") return Number.isSafeInteger(Number(value)) ? Number(value) : value;
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return chunksOf(value).flatMap((chunk) => chunk.map(toPlain));
  if (value instanceof TypedValue) return plainInstance(value);
  if (value instanceof RegExp) return toRegExp(fromRegExp(value));
  if (!isDocument(value)) return value;
  const object: Record<string, DocumentValue> = {};
  for (const [name, member] of entriesOf(value)) setMember(object, name, toPlain(member));
  return object;
}

function plainInstance(value: ValueClass): DocumentValue {
  if (value._bsontype === "Double" || value._bsontype === "Long") return toPlain(value.value);
  if (value._bsontype === "Binary") return binaryOf(value.bytes, value.subtype);
  return value._bsontype === "BSONRegExp" ? toRegExp(value) : value;
}
