import { type DocumentValue, encodeDocument, readValueKey } from "@kvs/codec/internal";
import { SPACE_BYTES } from "../rows/rows.ts";
import { type IndexEntry, isCovering } from "../indexes/index-rows.ts";
import { type StoredDocument } from "../language/sort/sorted-runs.ts";
import { type IndexPlan } from "./index-plan.ts";

type Members = Map<string, DocumentValue>;

/** The first bytes of id keys that tell the type of the `_id`: a text and an ObjectId. That of a number does not. */
const TEXT_TAG = 0x40;
const OBJECT_ID_TAG = 0x68;

/**
 * A document that has only the fields of an index, in their order, made from an entry.
 *
 * @returns `undefined` if the entry does not tell each value with its type.
 */
export function coveredDocument(
  { index, needsId }: IndexPlan,
  { key, value }: IndexEntry,
  idKey: Uint8Array,
): StoredDocument | undefined {
  if (!isCovering(value)) return undefined;
  const members: Members = new Map();
  if (needsId) {
    if (idKey[0] !== TEXT_TAG && idKey[0] !== OBJECT_ID_TAG) return undefined;
    members.set("_id", readValueKey(idKey, 0, false).value);
  }
  let at = SPACE_BYTES;
  for (const { path, order } of index.fields) {
    const field = readValueKey(key, at, order === -1);
    holderOf(members, path.names).set(path.names.at(-1)!, field.value);
    at = field.end;
  }
  return { id: undefined, data: encodeDocument(members) };
}

/** The values are no documents, so no path of a covering entry goes through another one. */
function holderOf(root: Members, names: readonly string[]): Members {
  let holder = root;
  for (const name of names.slice(0, -1)) {
    if (!holder.has(name)) holder.set(name, new Map());
    holder = holder.get(name) as Members;
  }
  return holder;
}
