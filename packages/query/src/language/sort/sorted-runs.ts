/** The documents that queries pass on, and the merge of the sorted runs that hold them in a sort. */
import {
  type AnyDocument,
  ByteWriter,
  type DocumentValue,
  type Turns,
  compareRanges,
  decodeExactInTurns,
  prependMember,
} from "@kvs/codec/internal";
import { type Soon } from "@kvs/env/internal";
import TinyQueue from "tinyqueue";

/** A document as it is stored. */
export interface StoredDocument {
  /** Its `_id`, a text that is not empty; `undefined` if the `_id` is the first member of `data`. */
  readonly id: string | undefined;
  readonly data: Uint8Array;
  /** Its sequence number in the insertion order. Only a plan that `readsPositions` sets it. */
  readonly position?: number;
}

/** A new object to decode the members of a document into: it has the `_id`, unless that is among them. */
export function headOf({ id }: StoredDocument): Record<string, DocumentValue> {
  return id === undefined ? {} : { _id: id };
}

/** All of a long document with its `_id`, exact. */
export async function exactInTurns(
  { id, data }: StoredDocument,
  turns: Turns,
): Promise<AnyDocument> {
  const writer = new ByteWriter();
  if (id !== undefined) prependMember(writer, "_id", id, data);
  const limits = { maxBytes: 64 << 20, valuesMax: Number.MAX_SAFE_INTEGER };
  return (await decodeExactInTurns(
    id === undefined ? data : writer.view(),
    limits,
    turns,
  )) as AnyDocument;
}

export function bytesOfAll(documents: readonly StoredDocument[]): number {
  return documents.reduce((bytes, { data }) => bytes + data.length, 0);
}

/** A stored document with its `_id` as the first member. */
export function wholeBytes({ id, data }: StoredDocument): Uint8Array {
  if (id === undefined) return data;
  const writer = new ByteWriter({ initialBytes: data.length + 3 * id.length + 16 });
  prependMember(writer, "_id", id, data);
  return writer.view();
}

/** Entries in key order. Equal keys may repeat. */
export interface SortedEntries {
  readonly bytes: Uint8Array;
  /** Three offsets into `bytes` for each entry: its key, its value, and its end. */
  readonly bounds: readonly number[];
}

/** A piece of `SortedEntries` ends when it reaches either limit. */
export interface PieceSize {
  readonly entries: number;
  readonly bytes: number;
}

/** The position of a merge in one sorted run. It starts before the first entry. */
export interface RunCursor {
  /** The current key is the range [keyFrom, keyTo) of `bytes`. */
  readonly bytes: Uint8Array;
  readonly keyFrom: number;
  readonly keyTo: number;
  /** Moves to the next entry. Returns false at the end of the run. */
  next(): Soon<boolean>;
  /** Appends the current entry with its head. */
  copyEntry(writer: ByteWriter): Promise<void> | undefined;
}

export const ENTRY_HEAD_BYTES = 8;

export function writeEntryHead(writer: ByteWriter, keyBytes: number, valueBytes: number): void {
  writer.u32be(keyBytes);
  writer.u32be(valueBytes);
}

/**
 * Merges runs by the bytes of their keys. Of equal keys, that of the earlier run comes first. Each
 * piece is the content of `writer`, and is valid until the next one is requested:
 *
 *   entry   key bytes (4), value bytes (4), key, value
 *
 * Source: Knuth, The Art of Computer Programming, volume 3, 5.4.
 *
 * @param range Gives only the entries from number `from` to before `to`. Skipping yields empty
 *   pieces, so that the caller can pause.
 */
export async function* mergedPieces(
  cursors: readonly RunCursor[],
  size: PieceSize,
  writer: ByteWriter = new ByteWriter(),
  range: { readonly from: number; readonly to: number } = { from: 0, to: Infinity },
): AsyncGenerator<SortedEntries, void, undefined> {
  const heap = await heapOf(cursors);
  for (let number = 0; heap.length > 0 && number < range.to;) {
    const bounds: number[] = [];
    const end = Math.min(range.to, number + size.entries);
    let skippedBytes = 0;
    writer.reset();
    while (heap.length > 0 && number < end && writer.position + skippedBytes < size.bytes) {
      const run = heap.pop()!;
      const cursor = cursors[run]!;
      const keyBytes = cursor.keyTo - cursor.keyFrom;
      if (number++ < range.from) skippedBytes += keyBytes;
      else {
        const keyFrom = writer.position + ENTRY_HEAD_BYTES;
        const copying = cursor.copyEntry(writer);
        if (copying !== undefined) await copying;
        bounds.push(keyFrom, keyFrom + keyBytes, writer.position);
      }
      const moving = cursor.next();
      if (moving instanceof Promise ? await moving : moving) heap.push(run);
    }
    yield { bytes: writer.buffer, bounds };
  }
}

/** Moves each cursor to its first entry. The heap holds the numbers of the runs that have one. */
async function heapOf(cursors: readonly RunCursor[]): Promise<TinyQueue<number>> {
  const heap = new TinyQueue<number>([], (left, right) => {
    const { bytes, keyFrom, keyTo } = cursors[left]!;
    const other = cursors[right]!;
    return (
      compareRanges(bytes, keyFrom, keyTo, other.bytes, other.keyFrom, other.keyTo) || left - right
    );
  });
  for (const [run, cursor] of cursors.entries()) if (await cursor.next()) heap.push(run);
  return heap;
}
