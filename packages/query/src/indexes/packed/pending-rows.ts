/**
 * The rows that all packed indexes have, in the space of the index.
 *
 *   progress  key    00 03    as in index-rows.ts
 *   state     key    00 04
 *             value  the generation (varint)
 *   pending   key    00 05 time (6) count (4) origin (6) documents (2) bytes (4), big-endian
 *             value  for each document, a length (varint) and its id key
 *             key    01 and above: the rows of the kind
 *
 * Format: docs/formats/pending-rows.md.
 */
import { ByteReader, ByteWriter, type MemberNames, type Turns } from "@kvs/codec";
import { type Soon } from "@kvs/env";
import type { Entry, KeyInterval, Mutation, ScanRange, VersionedValue } from "@kvs/txn";
import type { RowView } from "../../rows/row-access.ts";
import { SPACE_BYTES, keyOfRow, rowKey, rowRange, storedDocument } from "../../rows/rows.ts";
import type { Index } from "../index-kind.ts";
import { namesOf, withIndexedMembers } from "../indexed-members.ts";
import type { HeldDocument, PackedRange, PackedRows } from "./packing.ts";

const STATE = Uint8Array.of(0, 4);
const PENDING = Uint8Array.of(0, 5);
const BEHIND_PENDING = Uint8Array.of(0, 6);
const FIRST_OF_KIND = Uint8Array.of(1);
/** Of a pending row's key, with its space. */
export const PENDING_KEY_BYTES = 28;
const DOCUMENTS_AT = 22;
const BYTES_AT = 24;

/** What packed indexes read of a view. */
export type ReadRows = Pick<RowView, "read" | "scan" | "readFirst">;

/** A query finds so many pending rows without a scan. */
const FEW_ROWS = 32;

export interface PendingRow {
  /** Its key, as `nameOfKey` gives it. */
  readonly name: string;
  readonly value: Uint8Array;
  /** 0 for a transaction's own row. */
  readonly version: number;
  /** The size of the documents that it lists, when it was written. */
  readonly documentBytes: number;
}

/** All pending rows of an index, in the order of their keys. */
export async function readPendingRows(
  rows: ReadRows,
  space: number,
  turns: Turns,
): Promise<PendingRow[]> {
  const range = pendingRange(space);
  const few = rows.readFirst(range, FEW_ROWS);
  if (few !== undefined && few.length < FEW_ROWS)
    return few.map(({ key, value, version }) => pendingRowOf(key, value, version));
  const found: PendingRow[] = [];
  for await (const batch of rows.scan(range)) {
    for (let at = 0; at < batch.count; at++)
      found.push(pendingRowOf(batch.key(at), batch.value(at), batch.version(at)));
    await turns.wait();
  }
  return found;
}

function pendingRowOf(key: Uint8Array, value: Uint8Array, version: number): PendingRow {
  return { name: nameOfKey(key), value, version, documentBytes: amountOf(key).bytes };
}

/** What is decoded of a document for a packed index. */
export function decodedNames(index: Index): MemberNames | "all" {
  const needsNone = index.packed?.readsBytes === true && index.partial === undefined;
  return namesOf(needsNone ? [] : [index]);
}

export interface DocumentRow extends Pick<Entry, "key" | "value"> {
  /** The key without its space, if the caller has it. A view of a short key moves that key out of the heap, which is slow. */
  readonly idKey?: Uint8Array;
}

/**
 * The document of a row; `undefined` if the partial filter leaves it out. It takes no share of the memory for decoding:
 * its write has shown that it fits, and a writer that waits for the packer may hold that memory.
 */
export function heldDocument(
  { partial }: Index,
  names: MemberNames | "all",
  { key, value, idKey = keyOfRow(key) }: DocumentRow,
  turns: Turns,
): Soon<HeldDocument | undefined> {
  const stored = storedDocument(key, value);
  return withIndexedMembers(stored, names, { turns, decoding: undefined }, (members) =>
    partial?.matches(members) === false ? undefined : { idKey, members, stored },
  );
}

/** @param space That of the index. */
export function stateKey(space: number): Uint8Array {
  return rowKey(space, STATE);
}

export function generationOf(state: VersionedValue | undefined): number {
  return state === undefined ? 0 : new ByteReader(state.value).varint();
}

export function stateRow(space: number, generation: number): Mutation {
  const writer = new ByteWriter({ initialBytes: 8 });
  writer.varint(generation);
  return { type: "put", key: stateKey(space), value: writer.toBytes() };
}

export function pendingRange(space: number): KeyInterval {
  return rowRange(space, PENDING, BEHIND_PENDING);
}

/** Some documents, and their encoded bytes. */
export interface Amount {
  readonly documents: number;
  readonly bytes: number;
}

export const NOTHING: Amount = { documents: 0, bytes: 0 };

export function sum(left: Amount, right: Amount): Amount {
  return { documents: left.documents + right.documents, bytes: left.bytes + right.bytes };
}

/** The key of a new pending row. It tells the leader what the row adds to the backlog, without a read. */
export function pendingKey(
  space: number,
  {
    timeMs,
    count,
    origin,
  }: { readonly timeMs: number; readonly count: number; readonly origin: number },
  { documents, bytes }: Amount,
): Uint8Array {
  const key = new Uint8Array(PENDING_KEY_BYTES);
  key.set(PENDING, SPACE_BYTES);
  writeNumber(key, 0, SPACE_BYTES, space);
  writeNumber(key, 6, 12, timeMs);
  writeNumber(key, 12, 16, count);
  writeNumber(key, 16, DOCUMENTS_AT, origin);
  writeNumber(key, DOCUMENTS_AT, BYTES_AT, documents);
  writeNumber(key, BYTES_AT, PENDING_KEY_BYTES, bytes);
  return key;
}

/** @param key One of `PENDING_KEY_BYTES` in the space of an index. */
export function isPendingKey(key: Uint8Array): boolean {
  return key[SPACE_BYTES] === PENDING[0] && key[SPACE_BYTES + 1] === PENDING[1];
}

/** The part of a pending row's key that no other key has. */
export function stampOf(key: Uint8Array): Uint8Array {
  return key.subarray(SPACE_BYTES + PENDING.length, DOCUMENTS_AT);
}

/** What the row with this key had when it was written. */
export function amountOf(key: Uint8Array): Amount {
  const documents = readNumber(key, DOCUMENTS_AT, BYTES_AT);
  return { documents, bytes: readNumber(key, BYTES_AT, PENDING_KEY_BYTES) };
}

/** Big-endian, in the bytes from one place to another. */
export function writeNumber(bytes: Uint8Array, from: number, to: number, number: number): void {
  for (let at = to - 1, rest = number; at >= from; at--, rest = Math.floor(rest / 0x100))
    bytes[at] = rest % 0x100;
}

export function readNumber(bytes: Uint8Array, from: number, to: number): number {
  let number = 0;
  for (let at = from; at < to; at++) number = number * 0x100 + bytes[at]!;
  return number;
}

/** @param from Where the id begins in each key. A view of each would cost more than all the rest. */
export function encodeIdKeys(keys: readonly Uint8Array[], from = 0): Uint8Array {
  const writer = new ByteWriter({ initialBytes: 64 });
  for (const key of keys) {
    writer.varint(key.length - from);
    const start = writer.claim(key.length - from) - from;
    for (let at = from; at < key.length; at++) writer.buffer[start + at] = key[at]!;
  }
  return writer.toBytes();
}

/** @returns Views of the value. */
export function decodeIdKeys(value: Uint8Array): Uint8Array[] {
  const idKeys: Uint8Array[] = [];
  for (const reader = new ByteReader(value); reader.position < value.length;)
    idKeys.push(reader.bytes(reader.varint()));
  return idKeys;
}

/** A key as a text, for a `Map`. Such texts have the order of their keys. */
export function nameOfKey(key: Uint8Array): string {
  return String.fromCharCode.apply(undefined, key as unknown as number[]);
}

/** The rows of the kind, among those of a view that has this generation. */
export function packedRows(rows: ReadRows, space: number, generation: number): PackedRows {
  const rangeOf = ({ gte, lt }: PackedRange): KeyInterval =>
    rowRange(space, gte === undefined || (gte[0] ?? 0) === 0 ? FIRST_OF_KIND : gte, lt);
  return {
    generation,
    read: (key) => rows.read(rowKey(space, key)),
    async *scan(range) {
      const { limit, reverse = false, roomFor } = range;
      const whole: ScanRange = {
        ...rangeOf(range),
        reverse,
        roomFor,
        ...(limit !== undefined && { limit }),
      };
      for await (const batch of rows.scan(whole)) {
        const entries: Entry[] = [];
        for (let at = 0; at < batch.count; at++) {
          const key = batch.key(at).subarray(SPACE_BYTES);
          entries.push({ key, value: batch.value(at), version: batch.version(at) });
        }
        yield entries;
      }
    },
  };
}
