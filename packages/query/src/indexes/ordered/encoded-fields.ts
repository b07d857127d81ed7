import {
  type ByteWriter,
  decodeExact,
  encodeUtf8,
  encodedValueEnd,
  isEncodedArray,
  isEncodedObject,
  isReadableKey,
  writeUtf8Key,
  writeValueKey,
} from "@kvs/codec/internal";
import {
  MISSING,
  numberAt,
  offsetOfPath,
  textStart,
} from "../../language/stored/encoded-values.ts";
import type { Index, IndexLayout } from "../index-kind.ts";
import { invertFrom, writeFieldKey } from "../index-rows.ts";

/**
 * Writes the fields of an ordered index straight from an encoded document: the fast path beside ordered-entries.ts, for
 * documents whose paths meet no array or object at their ends. It makes no object and no string for them.
 *
 * @returns `undefined` for an index that needs the decoded values, or the `_id`, which may be only in the key of the row.
 */
export function encodedFields(index: IndexLayout): Index["writeFields"] {
  const { fields, collation, partial, isSparse } = index;
  if (collation !== undefined || partial !== undefined) return undefined;
  if (fields.some(({ path, order }) => order === "hashed" || path.names[0] === "_id"))
    return undefined;
  const paths = fields.map(({ path }) => path.names.map((name) => encodeUtf8(name)));

  return (writer, bytes, from) => {
    let covers = true;
    for (let field = 0; field < paths.length; field++) {
      const at = offsetOfPath(bytes, from, paths[field]!);
      if (at === MISSING && !isSparse) {
        writeFieldKey(writer, index, field, undefined);
        covers = false;
        continue;
      }
      if (at < 0 || isEncodedObject(bytes, at) || isEncodedArray(bytes, at)) return undefined;
      const start = writer.position;
      if (!writeScalar(writer, bytes, at)) covers = false;
      if (fields[field]!.order === -1) invertFrom(writer, start);
    }
    return covers;
  };
}

/** Appends the key of the value at `at`. Returns whether the value can be read back from it. */
function writeScalar(writer: ByteWriter, bytes: Uint8Array, at: number): boolean {
  const start = textStart(bytes, at);
  if (start >= 0) {
    writeUtf8Key(writer, bytes, start, encodedValueEnd(bytes, at));
    return true;
  }
  const number = numberAt(bytes, at);
  // The exact value of a long, or of a double without a fraction, is no plain number.
  const isPlain = isInt(bytes[at]!) || (bytes[at] === FLOAT_64 && Math.floor(number) < number);
  const value = isPlain ? number : decodeExact(bytes.subarray(at, encodedValueEnd(bytes, at)));
  writeValueKey(writer, value);
  return isPlain || isReadableKey(value);
}

/** The first bytes of values are those of docs/formats/document.md. */
const FLOAT_64 = 0xcb;

function isInt(token: number): boolean {
  return token < 0x80 || token >= 0xe0 || (token >= 0xcc && token <= 0xd2 && token !== 0xcf);
}
