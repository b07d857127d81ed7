/**
 * Entries on the wire. Their indices are not written: each follows the one before.
 *
 *   entries = count:varint batch*            `count` batches
 *   batch   = kind:u8 term:varint count:varint lengths payloads
 *   lengths = length+1:varint              all payloads have this length, which is not 0
 *           | 0 length:varint*             one for each payload
 *
 * Batches of one term and kind become one, so that a follower handles at once what its leader
 * was given in many. A batch of a configuration has one entry.
 *
 * Payloads are copied once when they are written, and not at all when they are read: what is decoded
 * shows the frame's bytes.
 */
import { type ByteReader, type ByteWriter } from "@kvs/codec";
import { assert } from "@kvs/env/internal";

import { countOf, type EntryBatch, type EntryKind, type Payloads } from "../core/entry.ts";
import { frameMalformed } from "./message-error.ts";

/** More batches than a message of the default size can have; each costs some objects to read. */
const ENTRY_BATCHES_MAX: number = 1 << 18;

const KINDS: readonly EntryKind[] = ["command", "empty", "configuration"];

/** Writes batches that follow each other without a gap. */
export function encodeEntries(writer: ByteWriter, batches: readonly EntryBatch[]): void {
  const joined = join(batches);
  assert(joined.length <= ENTRY_BATCHES_MAX, "a message has a bounded number of batches");
  writer.varint(joined.length);
  for (const each of joined) encodeJoined(writer, each);
}

/**
 * Reads what `encodeEntries` wrote.
 *
 * @param firstIndex Of the first entry.
 * @returns Batches whose `data` are views of the reader's bytes.
 * @throws {KvsError} `CODEC_TRUNCATED`, `CODEC_MALFORMED`, `RAFT_FRAME_MALFORMED`.
 *
 * Memory: offsets of 4 bytes for each payload, which took a byte at least; nothing is allocated for
 * what is not there.
 */
export function decodeEntries(reader: ByteReader, firstIndex: number): EntryBatch[] {
  const batchCount = reader.varint();
  // The shortest batch has a kind, a term, a count and a length.
  if (batchCount > ENTRY_BATCHES_MAX || batchCount * 4 > reader.remaining) {
    throw frameMalformed(`a message has an invalid number of entry batches (${batchCount})`);
  }
  const batches: EntryBatch[] = [];
  let index = firstIndex;
  for (let at = 0; at < batchCount; at++) {
    const kind = KINDS[reader.u8()];
    if (kind === undefined) throw frameMalformed("an entry has an unknown kind");
    const term = reader.varint();
    const { data, offsets } = decodePayloads(reader);
    batches.push({ kind, term, firstIndex: index, data, offsets });
    index += offsets.length - 1;
  }
  return batches;
}

/** Writes the count, the lengths and the bytes of what several batches hold. */
export function encodePayloads(writer: ByteWriter, batches: readonly Payloads[]): void {
  encodePayloadsHead(writer, batches);
  for (const { data, offsets } of batches) {
    const from = offsets[0]!;
    const to = offsets[offsets.length - 1]!;
    writer.bytes(from === 0 && to === data.length ? data : data.subarray(from, to));
  }
}

/** Writes what `encodePayloads` puts before the payloads' bytes. */
export function encodePayloadsHead(writer: ByteWriter, batches: readonly Payloads[]): void {
  let count = 0;
  for (const batch of batches) count += countOf(batch);
  writer.varint(count);
  encodeLengths(writer, batches);
}

/** Reads what `encodePayloads` wrote: a view, and offsets into it. */
export function decodePayloads(reader: ByteReader): Payloads {
  const count = reader.varint();
  const uniform = reader.varint();
  if (count === 0) throw frameMalformed("a batch has no entries");
  // Before anything is allocated: the payloads, or their lengths, must be there.
  const least = uniform > 1 ? (uniform - 1) * count : count;
  if (least > reader.remaining)
    throw frameMalformed("a batch is shorter than its declared lengths");
  const offsets = new Uint32Array(count + 1);
  if (uniform > 1) {
    const length = uniform - 1;
    for (let at = 1; at <= count; at++) offsets[at] = at * length;
    return { data: reader.bytes(count * length), offsets };
  }
  if (uniform === 1) throw frameMalformed("a batch declares an invalid uniform entry length of 0");
  let end = 0;
  for (let at = 1; at <= count; at++) {
    end += reader.varint();
    if (end > reader.remaining)
      throw frameMalformed("a payload extends past the end of its message");
    offsets[at] = end;
  }
  return { data: reader.bytes(end), offsets };
}

interface Joined {
  readonly kind: EntryKind;
  readonly term: number;
  readonly batches: EntryBatch[];
}

/** Neighbours of one term and kind together. */
function join(batches: readonly EntryBatch[]): readonly Joined[] {
  const joined: Joined[] = [];
  for (const batch of batches) {
    const { kind, term } = batch;
    const last = joined.at(-1);
    const isSame = last !== undefined && last.term === term && last.kind === kind;
    if (isSame && kind !== "configuration") last.batches.push(batch);
    else joined.push({ kind, term, batches: [batch] });
  }
  return joined;
}

function encodeJoined(writer: ByteWriter, joined: Joined): void {
  writer.u8(KINDS.indexOf(joined.kind));
  writer.varint(joined.term);
  encodePayloads(writer, joined.batches);
}

function encodeLengths(writer: ByteWriter, batches: readonly Payloads[]): void {
  const uniform = uniformLength(batches);
  if (uniform > 0) {
    writer.varint(uniform + 1);
    return;
  }
  writer.varint(0);
  for (const { offsets } of batches) {
    for (let at = 1; at < offsets.length; at++) writer.varint(offsets[at]! - offsets[at - 1]!);
  }
}

/** The length that all payloads have; 0 if there is none such. */
function uniformLength(batches: readonly Payloads[]): number {
  const first = batches[0]!.offsets;
  const length = first[1]! - first[0]!;
  for (const { offsets } of batches) {
    for (let at = 1; at < offsets.length; at++) {
      if (offsets[at]! - offsets[at - 1]! !== length) return 0;
    }
  }
  return length;
}
