import {
  ByteReader,
  type ByteSlabs,
  ByteWriter,
  type ContainerLengths,
  compareBytes,
  decodeKey,
  readVarint,
  varintLength,
  writeVarint,
} from "@kvs/codec/internal";
import { KvsError, assert } from "@kvs/env/internal";
import { KEY_BYTES_MAX, onePut } from "@kvs/txn/internal";
import { type QueryErrorCode } from "../language/query-error.ts";
import type { StoredDocument } from "../language/sort/sorted-runs.ts";
import {
  LENGTHS_HEAD_BYTES,
  areTrueLengths,
  decodeLengths,
  encodeLengths,
  encodedLengthsBytes,
  lengthsEnd,
} from "./container-lengths.ts";

/**
 * How databases lie in a store: one tree, whose keys begin with the number of a *space*.
 *
 *   row key     space (4, big-endian) key
 *   space 0     the list of spaces: encodeKey([database, kind, name]) → document { space }
 *   space 1     what expires: expiresAtMs (8, big-endian) row key → nothing
 *   space 2     catalogs: the space of a collection (4, big-endian) → document
 *   space 3     answers of numbered writes: session (8) sequence (8), big-endian → document
 *   space 4     the last write of each session of a gateway: see session-rows.ts
 *   space 5     the change log: see changes/log-rows.ts
 *   space 6     which tenant pays for an answer in space 3 or 4: see answer-owners.ts
 *   space 7     decisions of transactions across stores: see across-decisions.ts
 *   space 8     the bounds of each collection's document versions: see version-floors.ts
 *   space 9     the leads of the commit time over the calendar: see lead-table.ts
 *   space 16…   one for the keys of each database, one for each collection, one for each index
 *
 *   a value     flags (1) [ expiresAtMs (8) if bit 0 ] document
 *   a document  0 (1) version (varint) document, without its `_id`, which is the key: a text
 *               1 (1) version (varint) document, whose first member is its `_id`
 *               2 or 3 (1) sequence number (varint), then as after 0 or 1: in a collection with insertion order
 *               4 to 7 (1) as 0 to 3, with lengths directly before the document: see container-lengths.ts
 *
 * Documents and keys are those of `@kvs/codec`. Format: docs/formats/database.md.
 */
export const SPACE_LIST = 0;
export const SPACE_EXPIRY = 1;
export const SPACE_CATALOG = 2;
export const SPACE_ANSWERS = 3;
export const SPACE_SESSIONS = 4;
export const SPACE_CHANGES = 5;
export const SPACE_ANSWER_OWNERS = 6;
export const SPACE_DECISIONS = 7;
export const SPACE_VERSIONS = 8;
export const SPACE_LEADS = 9;
export const FIRST_SPACE = 16;
export const SPACE_BYTES = 4;
const EXPIRY_BYTES = 8;
const FLAG_EXPIRES = 1;
/** The bits of the first byte of a document's row. */
const FORM_WITH_ID = 1;
const FORM_NUMBERED = 2;
/** Needs `FORMAT_25`. */
const FORM_WITH_LENGTHS = 4;
const FORM_MAX = 7;
/** Half of the longest value of the store. */
const PART_BYTES: number = 8 << 20;

/** The space of a row key. */
export function spaceOfRow(row: Uint8Array): number {
  return new ByteReader(row).u32be();
}

/** As `spaceOfRow`, without a view and a reader for each row. */
export function spaceAt(bytes: Uint8Array, from: number): number {
  let space = 0;
  for (let at = from; at < from + SPACE_BYTES; at++) space = space * 256 + bytes[at]!;
  return space;
}

/**
 * As `KeySpaces.groupBytesOf`. All databases write into some of the store's own spaces, so there a group is one session, or one
 * row. A row of expiry and the mark of an answer are written only under the lock of the row that they name.
 */
export function groupBytesOf(space: number): number | undefined {
  if (space >= FIRST_SPACE) return SPACE_BYTES;
  if (space === SPACE_EXPIRY || space === SPACE_ANSWER_OWNERS) return undefined;
  return space === SPACE_ANSWERS ? SPACE_BYTES + 8 : KEY_BYTES_MAX;
}

/** The row key of a key in a space. */
export function rowKey(space: number, key: Uint8Array): Uint8Array {
  const row = new Uint8Array(SPACE_BYTES + key.length);
  writeSpace(row, space);
  row.set(key, SPACE_BYTES);
  return row;
}

/** As `rowKey`, of the key that ends some bytes: without a view or a copy of that key. */
export function rowKeyOfTail(space: number, bytes: Uint8Array, from: number): Uint8Array {
  const row = new Uint8Array(SPACE_BYTES + bytes.length - from);
  writeSpace(row, space);
  for (let at = SPACE_BYTES; at < row.length; at++) row[at] = bytes[from + at - SPACE_BYTES]!;
  return row;
}

/** The key in a row key of whatever space. */
export function keyOfRow(row: Uint8Array): Uint8Array {
  return row.subarray(SPACE_BYTES);
}

/** The row keys of a space from one key, inclusive, to another, exclusive. */
export function rowRange(
  space: number,
  from: Uint8Array | undefined,
  to: Uint8Array | undefined,
): { readonly gte: Uint8Array; readonly lt: Uint8Array } {
  const gte = from === undefined ? rowKey(space, NO_BYTES) : rowKey(space, cut(from));
  const lt = to === undefined ? rowKey(space + 1, NO_BYTES) : rowKey(space, cut(to));
  return compareBytes(gte, lt) <= 0 ? { gte, lt } : { gte, lt: gte };
}

/** A bound longer than any key means the same without its tail, which no key reaches. */
function cut(bound: Uint8Array): Uint8Array {
  return bound.length + SPACE_BYTES <= KEY_BYTES_MAX
    ? bound
    : bound.subarray(0, KEY_BYTES_MAX - SPACE_BYTES);
}

/** A value as it is stored under a key. */
export interface ValueRow {
  /** The encoded document. */
  readonly value: Uint8Array;
  /** Milliseconds since 1970 from which it is expired; `undefined`: never. */
  readonly expiresAtMs: number | undefined;
}

/** The batch that puts a value which never expires. @throws {KvsError} `TXN_KEY_TOO_LARGE`. */
export function valueBatch(row: Uint8Array, value: Uint8Array, memory: ByteSlabs): Uint8Array {
  const batch = onePut(memory, row, 1 + value.length);
  batch.set(value, batch.length - value.length); // behind the flags, which stay 0
  return batch;
}

/** @param memory Where the row is to lie. */
export function encodeValueRow(
  value: Uint8Array,
  expiresAtMs: number | undefined,
  memory: ByteSlabs,
): Uint8Array {
  if (expiresAtMs === undefined) {
    const row = memory.take(1 + value.length);
    row.set(value, 1);
    return row;
  }
  const writer = new ByteWriter({ initialBytes: 1 + EXPIRY_BYTES + value.length });
  writer.u8(FLAG_EXPIRES);
  writer.u64(expiresAtMs);
  writer.bytes(value);
  return writer.toBytes();
}

/** @throws {KvsError} `QUERY_DAMAGED_ROW`. */
export function decodeValueRow(row: Uint8Array): ValueRow {
  if (row[0] === 0) return { value: row.subarray(1), expiresAtMs: undefined };
  return guarded(() => {
    const reader = new ByteReader(row);
    if (reader.u8() !== FLAG_EXPIRES) throw damagedRow();
    const expiresAtMs = reader.u64();
    return { value: row.subarray(reader.position), expiresAtMs };
  });
}

/** A document as it is stored under its id. */
export interface DocumentRow {
  /** How often it was written. */
  readonly version: number;
  /** The encoded document. */
  readonly data: Uint8Array;
  /** Whether its `_id` is its first member. Otherwise it is a text, and only in the key. */
  readonly hasId: boolean;
}

/** @throws {KvsError} `QUERY_DAMAGED_ROW`. */
export function decodeDocumentRow(row: Uint8Array): DocumentRow {
  return guarded(() => {
    const reader = new ByteReader(row);
    const form = reader.u8();
    if (form > FORM_MAX) throw damagedRow();
    if ((form & FORM_NUMBERED) !== 0) reader.varint();
    const version = reader.varint();
    const { position } = reader;
    const start = form < FORM_WITH_LENGTHS ? position : lengthsEnd(row, position, row.length);
    if (start < 0) throw damagedRow();
    return { version, data: row.subarray(start), hasId: (form & FORM_WITH_ID) !== 0 };
  });
}

/** The document in a row. @throws {KvsError} `QUERY_DAMAGED_ROW`. */
export function storedDocument(key: Uint8Array, row: Uint8Array): StoredDocument {
  const start = documentStart(row);
  if (start < 0 || start >= row.length) throw damagedRow();
  return { id: hasIdInKey(row, 0) ? idInKey(key) : undefined, data: row.subarray(start) };
}

/** Whether the `_id` of the row at `from` is a string that only the row's key holds. */
export function hasIdInKey(bytes: Uint8Array, from: number): boolean {
  return (bytes[from]! & FORM_WITH_ID) === 0;
}

export function idInKey(key: Uint8Array): string {
  return decodeKey(key, SPACE_BYTES, key.length) as string;
}

/**
 * Where the document begins in the row in [from, to); -1 if the row is of no known form, or its
 * lengths are damaged.
 */
export function documentStart(bytes: Uint8Array, from = 0, to: number = bytes.length): number {
  const form = bytes[from]!;
  if (form > FORM_MAX) return -1;
  const end = versionEnd(bytes, from);
  return form < FORM_WITH_LENGTHS ? end : lengthsEnd(bytes, end, to);
}

/** Where the lengths of containers begin in the row at `from`, or else where its document does. */
export function lengthsStart(bytes: Uint8Array, from: number): number {
  return versionEnd(bytes, from) + (bytes[from]! < FORM_WITH_LENGTHS ? 0 : LENGTHS_HEAD_BYTES);
}

/** Where the version begins in the document's row at `from`. */
export function versionStart(bytes: Uint8Array, from: number): number {
  let at = from + 1;
  if ((bytes[from]! & FORM_NUMBERED) !== 0) while (bytes[at++]! >= 0x80);
  return at;
}

function versionEnd(bytes: Uint8Array, from: number): number {
  let at = versionStart(bytes, from);
  while (bytes[at++]! >= 0x80);
  return at;
}

/**
 * Inserts the lengths of containers into the last row of a writer, if they are worth recording.
 * No other code writes lengths, and no code changes the document in a row.
 *
 * @param restBytes The bytes of the document that the caller has yet to append.
 */
export function insertLengths(
  writer: ByteWriter,
  from: number,
  lengths: ContainerLengths,
  restBytes = 0,
): void {
  if (lengths.count === 0) return;
  const start = versionEnd(writer.buffer, from);
  const documentBytes = writer.position - start + restBytes;
  const size = encodedLengthsBytes(lengths, documentBytes);
  if (size === 0) return;
  const end = writer.claim(size);
  const { buffer } = writer;
  assert(buffer[from]! < FORM_WITH_LENGTHS, "a row gets its lengths once");
  buffer[from]! |= FORM_WITH_LENGTHS;
  buffer.copyWithin(start + size, start, end);
  encodeLengths(buffer, start, lengths, documentBytes);
}

/** Whether a document's row records the lengths of its containers. */
export function hasLengths(row: Uint8Array): boolean {
  return row[0]! >= FORM_WITH_LENGTHS && row[0]! <= FORM_MAX;
}

/** The lengths in a row that `decodeDocumentRow` has accepted, valid as long as those of `decodeLengths`. */
export function lengthsIn(row: Uint8Array, { data }: DocumentRow): ContainerLengths | undefined {
  if (!hasLengths(row)) return undefined;
  return decodeLengths(row, lengthsStart(row, 0), row.length - data.length);
}

/** Whether a row has no lengths, or those of its document, which must be valid. */
export function hasTrueLengths(row: Uint8Array): boolean {
  return !hasLengths(row) || areTrueLengths(row, lengthsStart(row, 0), documentStart(row));
}

/** Writes the head of a row for another document than its own, and so without lengths. */
export function copyDocumentHead(writer: ByteWriter, row: Uint8Array): void {
  writer.u8(row[0]! & ~FORM_WITH_LENGTHS);
  writer.bytesOf(row, 1, versionEnd(row, 0));
}

/** The sequence number in the row of a document, which begins at `from`; 0 if it has none. */
export function sequenceOf(row: Uint8Array, from = 0): number {
  return (row[from]! & FORM_NUMBERED) === 0 ? 0 : readVarint(row, from + 1);
}

/** A copy of a document's row, which has no sequence number, with this one. */
export function withSequence(row: Uint8Array, number: number): Uint8Array {
  const numbered = new Uint8Array(row.length + varintLength(number));
  numbered.set(row, numbered.length - row.length);
  numbered[0] = row[0]! | FORM_NUMBERED;
  writeVarint(numbered, 1, number);
  return numbered;
}

/** Writes what stands before the document of a row. */
export function writeDocumentHead(writer: ByteWriter, version: number, hasId = false): void {
  writer.u8(hasId ? FORM_WITH_ID : 0);
  writer.varint(version);
}

/** The key under which the expiry of a row is noted. */
export function expiryKey(expiresAtMs: number, row: Uint8Array): Uint8Array {
  const key = new Uint8Array(SPACE_BYTES + EXPIRY_BYTES + row.length);
  const view = new DataView(key.buffer);
  view.setUint32(0, SPACE_EXPIRY);
  view.setUint32(SPACE_BYTES, Math.floor(expiresAtMs / 0x1_0000_0000));
  view.setUint32(SPACE_BYTES + 4, expiresAtMs >>> 0);
  key.set(row, SPACE_BYTES + EXPIRY_BYTES);
  return key;
}

/** What an expiry key says. @throws {KvsError} `QUERY_DAMAGED_ROW`. */
export function readExpiryKey(key: Uint8Array): { expiresAtMs: number; row: Uint8Array } {
  if (key.length < SPACE_BYTES + EXPIRY_BYTES) throw damagedRow();
  const view = new DataView(key.buffer, key.byteOffset, key.byteLength);
  const high = view.getUint32(SPACE_BYTES);
  const low = view.getUint32(SPACE_BYTES + 4);
  return {
    expiresAtMs: high * 0x1_0000_0000 + low,
    row: key.subarray(SPACE_BYTES + EXPIRY_BYTES),
  };
}

/** An encoded answer, in parts that each fit a row. */
export function answerParts(answer: Uint8Array): Uint8Array[] {
  if (answer.length <= PART_BYTES) return [answer];
  return [answer.subarray(0, PART_BYTES), ...answerParts(answer.subarray(PART_BYTES))];
}

/** The row key of another part of the same answer. */
export function withPart(key: Uint8Array, part: number): Uint8Array {
  return key.at(-1) === part ? key : key.with(key.length - 1, part);
}

/** Writes the first bytes of a row key. */
export function writeSpace(row: Uint8Array, space: number): void {
  row[0] = space >>> 24;
  row[1] = space >>> 16;
  row[2] = space >>> 8;
  row[3] = space;
}

const NO_BYTES = new Uint8Array(0);

function guarded<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw error instanceof KvsError && error.code === "QUERY_DAMAGED_ROW"
      ? error
      : damagedRow(error);
  }
}

function damagedRow(cause?: unknown): KvsError<QueryErrorCode> {
  const message = "a stored row is damaged or has an unknown format; restore from a backup";
  return new KvsError("QUERY_DAMAGED_ROW", message, { outcome: "none", cause });
}
