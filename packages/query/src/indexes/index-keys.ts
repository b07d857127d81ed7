import {
  ByteSlabs,
  ByteWriter,
  type AnyDocument,
  type DocumentValue,
  ListedObject,
  SHORT_DOCUMENT_BYTES,
  SHORT_LIVED_SLAB_BYTES,
  isDocument,
  memberOf,
} from "@kvs/codec/internal";
import { assert } from "@kvs/env/internal";
import { RowBytes } from "@kvs/txn";
import { isArray } from "../language/filter/value-kind.ts";
import { showValue } from "../language/show-value.ts";
import { SPACE_BYTES, documentStart } from "../rows/rows.ts";
import { indexError } from "./index-error.ts";
import type { Index, IndexLayout } from "./index-kind.ts";
import {
  type FieldValue,
  ID_BYTES_MAX,
  type IndexEntry,
  endEntry,
  endEntryOfRow,
  endFields,
  writeFieldKey,
} from "./index-rows.ts";

/** Finds the entries that indexes have for documents, and writes their keys as index-rows.ts lays them out. */
export class IndexKeys {
  readonly #writer = new ByteWriter({ initialBytes: 1024 });
  readonly #copies = new ByteSlabs(SHORT_LIVED_SLAB_BYTES);

  /** As `Index.entries`, for any document: one that the partial filter leaves out has none. */
  entries(
    index: Index,
    members: AnyDocument,
    idKey: Uint8Array,
    flags: FoundFlags,
  ): Iterable<KeyedEntry> {
    if (index.partial?.matches(members) === false) return [];
    return index.entries(members, idKey, flags, this);
  }

  /** The only entry of a short document, without its `values`; `undefined` as for `tryWriteEntry`. */
  encodedEntry(
    index: Index,
    key: Uint8Array,
    row: Uint8Array,
    flags: FoundFlags,
  ): KeyedEntry | undefined {
    const writer = this.#writer;
    writer.reset();
    const value = tryWriteEntry(writer, index, new RowBytes().set(key, row), flags);
    if (value === undefined) return undefined;
    return { key: this.#copies.copy(writer.buffer, 0, writer.position), value, values: NO_VALUES };
  }

  /**
   * The entry with these values in the fields of an index.
   *
   * @param covers Whether `readValueKey` would give back each value as the document has it.
   */
  // oxlint-disable-next-line eslint/max-params -- an object for each entry costs imports 3 %
  entry(
    index: IndexLayout,
    values: readonly FieldValue[],
    idKey: Uint8Array,
    flags: FoundFlags,
    covers: boolean,
  ): KeyedEntry {
    assert(values.length === index.fields.length, "an entry has one value for each index field");
    const writer = this.#writer;
    writer.reset();
    writer.u32be(index.space);
    for (let field = 0; field < values.length; field++)
      writeFieldKey(writer, index, field, values[field]);
    const isCut = endFields(writer, SPACE_BYTES);
    flags.isCut ||= isCut || (idKey.length > ID_BYTES_MAX && !index.isUnique);
    const value = endEntry(writer, index, idKey, covers && !isCut);
    return { key: this.#copies.copy(writer.buffer, 0, writer.position), value, values };
  }
}

/**
 * Appends the key of the only entry of a short document, without decoding the document: see `Index.writeFields`.
 *
 * @returns The value of the entry. `undefined`, with nothing written, if `IndexKeys.entries` has to find the entries.
 */
export function tryWriteEntry(
  writer: ByteWriter,
  index: Index,
  row: RowBytes,
  flags: FoundFlags,
): Uint8Array | undefined {
  const { value, valueFrom, valueTo } = row;
  if (index.writeFields === undefined || valueTo - valueFrom > SHORT_DOCUMENT_BYTES)
    return undefined;
  const from = documentStart(value, valueFrom, valueTo);
  if (from < 0 || from >= valueTo) return undefined;
  const start = writer.position;
  writer.u32be(index.space);
  const covers = index.writeFields(writer, value, from);
  if (covers === undefined) {
    writer.truncate(start);
    return undefined;
  }
  const isCut = endFields(writer, start + SPACE_BYTES);
  flags.isCut ||=
    isCut || (row.keyTo - row.keyFrom - SPACE_BYTES > ID_BYTES_MAX && !index.isUnique);
  return endEntryOfRow(writer, index, row, covers && !isCut);
}

const NO_VALUES: readonly FieldValue[] = [];

/** An entry, and the values of its fields. */
export interface KeyedEntry extends IndexEntry {
  readonly values: readonly FieldValue[];
}

/** No entry, but a place to let others have their turn: a long text may have few terms. */
export const PAUSE: KeyedEntry = { key: new Uint8Array(0), value: new Uint8Array(0), values: [] };

/** The flags that some entries of an index need. */
export interface FoundFlags {
  /** A bit for each field that has met an array. */
  arrays: number;
  isCut: boolean;
  /** The keys of further flags, which the kind of the index defines. Each is here once, under any name. */
  others?: Map<string, Uint8Array>;
}

/** Entries of one document in one index, as in MongoDB: their keys take some 20 MB and half a second. */
export const DOCUMENT_ENTRIES_MAX = 100_000;

/** Where a path stops: at its end, or at an array. */
export interface Stop {
  readonly value: DocumentValue | undefined;
  /** The place of the next name. */
  readonly at: number;
}

/** Follows a path from its name at `from` on. */
export function follow(start: FieldValue, names: readonly string[], from: number): Stop {
  let value: DocumentValue | undefined = isDocument(start) ? start : undefined;
  let at = from;
  while (at < names.length && !isArray(value)) {
    value = isDocument(value) ? memberOf(value, names[at]!) : undefined;
    at++;
  }
  return { value, at };
}

export type Member = readonly [string, DocumentValue | undefined];

/** The members of an object, one by one: a list of all members of a long object would not be made within a turn. */
export function* membersOf(object: AnyDocument): Iterable<Member> {
  const lists = ListedObject.listsOf(object);
  if (lists !== undefined)
    for (const [at, name] of lists.names.entries()) yield [name, lists.values[at]];
  else if (object instanceof Map) yield* object;
  else for (const name of Object.keys(object)) yield [name, memberOf(object, name)];
}

/** The error for a document with more than `DOCUMENT_ENTRIES_MAX` entries. */
export function tooMany(index: IndexLayout, members: AnyDocument): Error {
  return refused(index, members, `it would have more than ${DOCUMENT_ENTRIES_MAX} index keys`, 384);
}

/** The error for a document that an index cannot hold. */
export function refused(
  { name }: IndexLayout,
  members: AnyDocument,
  why: string,
  mongoCode: number,
): Error {
  const document = showValue(memberOf(members, "_id"));
  const message = `cannot add the document ${document} to the index ${showValue(name)}: ${why}`;
  return indexError("INDEX_BAD_DOCUMENT", message, { index: name, document, mongoCode });
}
