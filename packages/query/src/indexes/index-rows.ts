import {
  ByteWriter,
  type DocumentValue,
  EMPTY_ARRAY_KEY,
  copyBytes,
  digestOf,
  encodeValueKey,
  isReadableKey,
  readVarint,
  writeValueKey,
} from "@kvs/codec/internal";
import { type Mutation, type RowBytes } from "@kvs/txn";
import { collate } from "../language/collation/collation.ts";
import { invertFrom } from "../language/stored/scalar-key.ts";
import { SPACE_BYTES, keyOfRow, rowKey, rowKeyOfTail, spaceAt } from "../rows/rows.ts";
import type { IndexLayout } from "./index-kind.ts";

/**
 * The rows of an index, in its own space.
 *
 *   entry     key    fields id          in a unique index only: fields
 *             value  flags (1), then the document's id key if bit 1 is set, else the varint length of `id`
 *   flag    key    00 01 field (1)    some document has had an array on the path of this field
 *                    00 02              some document has had a key that was cut, in its fields or its id
 *   progress  key    00 03              value: the id key of the last document that the build has done
 *             key    00 04 and above    free for the kind of the index
 *
 * 1. `fields` are the value keys of `@kvs/codec`, one for each field: of the collated value if the index has a
 *    collation, of 8 bytes of its digest if the field is hashed, with inverted bytes if the field descends.
 * 2. A missing field has the key of null, an empty array `EMPTY_ARRAY_KEY`. Any other array at the end of a path gives
 *    one entry for each element and none for itself. ordered/ordered-entries.ts has the rules.
 * 3. `fields` of more than `FIELDS_BYTES_MAX` are cut there and end in the digest of all. Such entries are in order
 *    only up to the cut. `id` is the id key, cut in the same way.
 * 4. Bit 0 of the flags says that `readValueKey` gives back each field as the document has it: the entry covers them.
 * 5. A flag is written in the batch of the first entry that needs it, and stays. So a reader that finds no flag
 *    finds no such entry.
 *
 * Format: docs/formats/index-rows.md.
 */
export interface IndexEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** As in MongoDB. */
export const INDEX_FIELDS_MAX = 32;
/** With the space, an id and two digests, a key stays within the 1056 bytes of the store. */
export const FIELDS_BYTES_MAX = 768;
export const ID_BYTES_MAX = 240;
const DIGEST_BYTES = 16;
const HASH_BYTES = 8;

const FLAG_COVERS = 1;
const FLAG_ID_IN_VALUE = 2;

/** Stands for an empty array where the key of a field is written. */
export const EMPTY_ARRAY: unique symbol = Symbol("empty array");

/** What a field of an entry holds; `undefined`: it is missing. */
export type FieldValue = DocumentValue | typeof EMPTY_ARRAY | undefined;

/** Appends the key of one field, by rule 1. */
export function writeFieldKey(
  writer: ByteWriter,
  index: Pick<IndexLayout, "fields" | "collation">,
  field: number,
  value: FieldValue,
): void {
  const { order, ignoresCollation } = index.fields[field]!;
  const from = writer.position;
  if (value === EMPTY_ARRAY) writer.bytes(EMPTY_ARRAY_KEY);
  else {
    const { collation } = index;
    const present = value ?? null;
    const collated =
      collation === undefined || ignoresCollation === true ? present : collate(present, collation);
    writeValueKey(writer, order === "hashed" ? hashOf(collated) : collated);
  }
  if (order === -1) invertFrom(writer, from);
}

/** What a hashed field has in place of a value. */
export function hashOf(value: DocumentValue): Uint8Array {
  return digestOf(encodeValueKey(value)).subarray(0, HASH_BYTES);
}

/**
 * Cuts the fields in `writer` if they are too long, by rule 3.
 *
 * @param fieldsFrom Where the fields begin in `writer`; they end at its position.
 * @returns Whether the fields were cut.
 */
export function endFields(writer: ByteWriter, fieldsFrom: number): boolean {
  const { position } = writer;
  if (position - fieldsFrom <= FIELDS_BYTES_MAX) return false;
  const digest = digestOf(writer.buffer.subarray(fieldsFrom, position));
  writer.truncate(fieldsFrom + FIELDS_BYTES_MAX);
  writer.bytes(digest);
  return true;
}

/** Appends what follows the fields in the key of an entry, and returns the entry's value. */
export function endEntry(
  writer: ByteWriter,
  index: Pick<IndexLayout, "isUnique">,
  idKey: Uint8Array,
  covers: boolean,
): Uint8Array {
  const flags = covers ? FLAG_COVERS : 0;
  if (!index.isUnique) {
    if (idKey.length <= ID_BYTES_MAX) {
      writer.bytes(idKey);
      return SHORT_VALUES[2 * idKey.length + flags]!;
    }
    writer.bytes(idKey.subarray(0, ID_BYTES_MAX));
    writer.bytes(digestOf(idKey));
  }
  return valueWithId(idKey, 0, idKey.length, covers);
}

/** The value of an entry whose key lacks the id key, which is the range [from, to) of `bytes`. */
function valueWithId(bytes: Uint8Array, from: number, to: number, covers: boolean): Uint8Array {
  const value = new Uint8Array(1 + to - from);
  value[0] = (covers ? FLAG_COVERS : 0) | FLAG_ID_IN_VALUE;
  copyBytes(value, 1, bytes, from, to - from);
  return value;
}

/** As `endEntry`, from the row key of the document. In the usual case that needs no view of the id key. */
export function endEntryOfRow(
  writer: ByteWriter,
  index: Pick<IndexLayout, "isUnique">,
  { key, keyFrom, keyTo }: RowBytes,
  covers: boolean,
): Uint8Array {
  const from = keyFrom + SPACE_BYTES;
  const length = keyTo - from;
  if (index.isUnique) return valueWithId(key, from, keyTo, covers);
  if (length > ID_BYTES_MAX) return endEntry(writer, index, key.subarray(from, keyTo), covers);
  const at = writer.claim(length);
  copyBytes(writer.buffer, at, key, from, length);
  return SHORT_VALUES[2 * length + (covers ? FLAG_COVERS : 0)]!;
}

/** The values of entries that have the id in their keys, by its length and the flag. Nobody changes them. */
const SHORT_VALUES: readonly Uint8Array[] = Array.from(
  { length: 2 * (ID_BYTES_MAX + 1) },
  (_, at) => {
    const writer = new ByteWriter({ initialBytes: 4 });
    writer.u8(at & FLAG_COVERS);
    writer.varint(at >>> 1);
    return writer.toBytes();
  },
);

/** The id key of an entry's document. It is a copy: a view of a short array makes V8 move that off its heap. */
export function idKeyOfEntry({ key, value }: IndexEntry): Uint8Array {
  if ((value[0]! & FLAG_ID_IN_VALUE) !== 0) return value.slice(1);
  return key.slice(key.length - readVarint(value, 1));
}

/** The row key of an entry's document, in the space of its collection. */
export function rowKeyOfEntry(space: number, { key, value }: IndexEntry): Uint8Array {
  if ((value[0]! & FLAG_ID_IN_VALUE) !== 0) return rowKeyOfTail(space, value, 1);
  return rowKeyOfTail(space, key, key.length - readVarint(value, 1));
}

/**
 * The part of an entry's key that is in order, by rule 3. The entries that begin with it are in no order among each other.
 *
 * @returns `undefined` if the whole key is known to be in order.
 */
export function orderedPrefixOf(
  { isUnique }: Pick<IndexLayout, "isUnique">,
  { key, value }: IndexEntry,
): Uint8Array | undefined {
  const hasCutId = !isUnique && (value[0]! & FLAG_ID_IN_VALUE) !== 0;
  const end = Math.min(SPACE_BYTES + FIELDS_BYTES_MAX, key.length - (hasCutId ? DIGEST_BYTES : 0));
  return end < key.length ? key.subarray(0, end) : undefined;
}

/** Whether `readValueKey` gives this value back as the document has it: rule 4. */
export function isCovered(value: FieldValue): boolean {
  return value !== undefined && value !== EMPTY_ARRAY && isReadableKey(value);
}

/** Rule 4. */
export function isCovering(value: Uint8Array): boolean {
  return (value[0]! & FLAG_COVERS) !== 0;
}

/** Keys within the space of an index from here on are entries. */
export const FIRST_ENTRY: Uint8Array = Uint8Array.of(1);

/** Whether the key that starts at `from` is in the index's space, and sorts after the index's flags. */
export function isEntryKey({ space }: IndexLayout, bytes: Uint8Array, from: number): boolean {
  return spaceAt(bytes, from) === space && bytes[from + SPACE_BYTES]! >= FIRST_ENTRY[0]!;
}

export function multikeyFlag({ space }: Pick<IndexLayout, "space">, field: number): Uint8Array {
  return rowKey(space, Uint8Array.of(0, 1, field));
}

export function cutKeyFlag({ space }: Pick<IndexLayout, "space">): Uint8Array {
  return rowKey(space, Uint8Array.of(0, 2));
}

export function progressKey({ space }: Pick<IndexLayout, "space">): Uint8Array {
  return rowKey(space, Uint8Array.of(0, 3));
}

/** Notes that a build has done the documents up to this row. */
export function progressAt(index: Pick<IndexLayout, "space">, row: Uint8Array): Mutation {
  return { type: "put", key: progressKey(index), value: keyOfRow(row) };
}
