import { encodeUtf8, isEncodedArray, isEncodedObject } from "@kvs/codec/internal";
import { MISSING, offsetOfPath } from "../../language/stored/encoded-values.ts";
import { invertFrom, writeScalar } from "../../language/stored/scalar-key.ts";
import type { Index, IndexLayout } from "../index-kind.ts";
import { writeFieldKey } from "../index-rows.ts";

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
