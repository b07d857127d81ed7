/**
 * The rows that all packed indexes have, in the space of the index.
 *
 *   progress  key    00 03                                 as in index-rows.ts
 *   state     key    00 04                                 value: the generation (varint)
 *   pending   key    00 05 time (6) count (4) random (6)   value: for each document, a length (varint) and its id key
 *             key    01 and above                          the rows of the kind
 *
 * Format: docs/formats/pending-rows.md.
 */
import { type AnyDocument, ByteReader, ByteWriter, type MemberNames, type Turns } from "@kvs/codec";
import type { Entry, KeyInterval, Mutation, ScanRange, VersionedValue } from "@kvs/txn";
import type { RowView } from "../../rows/row-access.ts";
import { SPACE_BYTES, rowKey, rowRange, storedDocument } from "../../rows/rows.ts";
import type { Index } from "../index-kind.ts";
import { withIndexedMembers } from "../indexed-members.ts";
import type { PackedRange, PackedRows } from "./packing.ts";

const STATE = Uint8Array.of(0, 4);
const PENDING = Uint8Array.of(0, 5);
const BEHIND_PENDING = Uint8Array.of(0, 6);
const FIRST_OF_KIND = Uint8Array.of(1);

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
    return few.map(({ key, value, version }) => ({ name: nameOfKey(key), value, version }));
  const found: PendingRow[] = [];
  for await (const batch of rows.scan(range)) {
    for (let at = 0; at < batch.count; at++) {
      const name = nameOfKey(batch.key(at));
      found.push({ name, value: batch.value(at), version: batch.version(at) });
    }
    await turns.wait();
  }
  return found;
}

/**
 * The members of a document's row; `undefined` if the partial filter leaves it out. They take no share of the memory for
 * decoding: the write has shown that they fit, and a writer that waits for the packer may hold that memory.
 */
export function heldMembers(
  { partial }: Index,
  names: MemberNames | "all",
  { key, value }: Pick<Entry, "key" | "value">,
  turns: Turns,
): Promise<AnyDocument | undefined> {
  const held = (members: AnyDocument): AnyDocument | undefined =>
    partial?.matches(members) === false ? undefined : members;
  return withIndexedMembers(
    storedDocument(key, value),
    names,
    { turns, decoding: undefined },
    held,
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

/** @param unique 16 bytes that no other write has. */
export function pendingKey(space: number, unique: Uint8Array): Uint8Array {
  const key = new Uint8Array(SPACE_BYTES + PENDING.length + unique.length);
  key.set(rowKey(space, PENDING));
  key.set(unique, SPACE_BYTES + PENDING.length);
  return key;
}

export function encodeIdKeys(idKeys: readonly Uint8Array[]): Uint8Array {
  const writer = new ByteWriter({ initialBytes: 64 });
  for (const idKey of idKeys) {
    writer.varint(idKey.length);
    writer.bytes(idKey);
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
    readFirst: (range, limit) =>
      rows
        .readFirst(rangeOf(range), limit)
        ?.map(({ key, value, version }) => ({ key: key.subarray(SPACE_BYTES), value, version })),
    async *scan(range) {
      const { limit, reverse = false } = range;
      const whole: ScanRange = {
        ...rangeOf(range),
        reverse,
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
