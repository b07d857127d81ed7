/**
 * The rows of the change log, in space 5. Format: docs/formats/changes.md.
 *
 *   0                                        the state: { start, usedMs }. The log is on while this row exists.
 *   1                                        the retention
 *   2 offset (8)                             the head of a commit: count, staged, bytes (varints), changes
 *   3 offset (8) ordinal (4) piece (1)       the changes of a long commit up to that ordinal
 *   4 row key, or 5 database                 a mark: it travels in a batch, and is never stored
 *   6 count (4) row key                      a mark for the backup log: it is deleted in a batch, and is never stored
 *
 * An offset counts the bytes that were logged before. The version of a head is that of its commit.
 */
import { ByteReader, ByteWriter, decodeDocument, encodeUtf8 } from "@kvs/codec/internal";
import {
  type ChangeRetention,
  checkedRetention,
  clusterTimeOfVersion,
  protocolError,
} from "@kvs/protocol/internal";
import { type Entry, type Mutation, type ScanRange, type Timestamp } from "@kvs/txn";
import { type RowView } from "./row-access.ts";
import { SPACE_BYTES, SPACE_CHANGES, rowKey, spaceOfRow } from "./rows.ts";
import type { SessionTransaction } from "./session-rows.ts";

export const Tag = {
  STATE: 0,
  RETENTION: 1,
  HEAD: 2,
  PART: 3,
  REPLACED: 4,
  DROPPED: 5,
  UPDATED: 6,
} as const;
export const STATE_KEY: Uint8Array = logKey(Tag.STATE);
export const RETENTION_KEY: Uint8Array = logKey(Tag.RETENTION);

const TYPES = [
  "insert",
  "update",
  "replace",
  "delete",
  "put",
  "drop",
  "rename",
  "dropDatabase",
  "create",
  "createIndexes",
  "dropIndexes",
  "modify",
] as const;

export interface LoggedChange {
  readonly type: (typeof TYPES)[number];
  readonly database: string;
  /** Empty for a key, and for `dropDatabase`. */
  readonly collection: string;
  readonly to?: string | undefined;
  /** The key of the row, and its values. A change of a catalog has only `value`: the own members of its event, encoded. */
  readonly key?: Uint8Array | undefined;
  readonly value?: Uint8Array | undefined;
  readonly previous?: Uint8Array | undefined;
  /**
   * Set where a commit has written a document several times. MongoDB's change streams get each of these writes, and
   * feeds get their net effect. `expanded` marks a change of a catalog, for streams with `showExpandedEvents`.
   */
  readonly onlyFor?: "streams" | "feeds" | "expanded" | undefined;
  /** How an update has changed the document: see `UpdateTrace.note`. */
  readonly note?: string | undefined;
  /** The transaction of a driver's session that has made the change. */
  readonly transaction?: SessionTransaction | undefined;
}

export interface LogState {
  /** The offset of the first head since the log was turned on. Earlier ones are left from another time. */
  readonly start: number;
  /** When it was last read, roughly. */
  readonly usedMs: number;
}

export interface Head {
  readonly offset: number;
  readonly version: Timestamp;
  /** Of its changes, and of those among them that lie in parts. */
  readonly count: number;
  readonly staged: number;
  /** The offset of the next head is at least this much greater. */
  readonly bytes: number;
  /** The other changes. */
  readonly tail: Uint8Array;
}

/** A place in the log: after `ordinal` changes of a commit. */
export interface Position extends Pick<Head, "offset" | "version"> {
  readonly ordinal: number;
  /** Of a stream of MongoDB: 1 before its `invalidate`, 2 after it. Otherwise 0. */
  readonly phase: number;
  /** Of a stream that splits events: how many fragments of the next change it has read. Default: 0. */
  readonly fragment?: number;
}

export type Rows = Pick<RowView, "read" | "walk">;

export function logKey(tag: number, rest: Iterable<number> = []): Uint8Array {
  return rowKey(SPACE_CHANGES, Uint8Array.of(tag, ...rest));
}

/** The key of a head; with an ordinal, of a part. */
export function offsetKey(offset: number, ordinal?: number, piece = 0): Uint8Array {
  const writer = new ByteWriter({ initialBytes: SPACE_BYTES + 14 });
  writer.u32be(SPACE_CHANGES);
  writer.u8(ordinal === undefined ? Tag.HEAD : Tag.PART);
  writer.u64be(offset);
  if (ordinal === undefined) return writer.view();
  writer.u32be(ordinal);
  writer.u8(piece);
  return writer.view();
}

export function offsetOf(key: Uint8Array): number {
  return new ByteReader(key, SPACE_BYTES + 1).u64be();
}

/** The heads from an offset on. */
export function headsFrom(offset: number): ScanRange {
  return { gte: offsetKey(offset), lt: logKey(Tag.PART) };
}

/** A batch cannot show that a document was replaced and not updated. As a delete, this is harmless if the log is off by then. */
export function replacedMark(row: Uint8Array): Mutation {
  return { type: "delete", key: logKey(Tag.REPLACED, row) };
}

/** Nor that the documents which it puts are all new, as after an `$out`. The mark is that of a row without a key. */
export function emptiedMark(space: number): Mutation {
  return replacedMark(rowKey(space, new Uint8Array(0)));
}

/** The space that the key of an `emptiedMark` names; `undefined` for any other key of this log. */
export function spaceEmptiedBy(key: Uint8Array): number | undefined {
  const isMark = key[SPACE_BYTES] === Tag.REPLACED && key.length === 2 * SPACE_BYTES + 1;
  return isMark ? spaceOfRow(key.subarray(SPACE_BYTES + 1)) : undefined;
}

/** Nor that its drops are those of a whole database. */
export function droppedMark(database: string): Mutation {
  return { type: "delete", key: logKey(Tag.DROPPED, encodeUtf8(database)) };
}

/**
 * Marks that an `updateMany` has changed `count` documents, which a batch cannot tell from inserts.
 * Unlike the other marks, it stays in the batch while the change log is on.
 *
 * @param row The key of one of those documents. Its lock keeps other writers from the mark.
 */
export function updatedMark(row: Uint8Array, count: number): Mutation {
  const writer = new ByteWriter({ initialBytes: 4 + row.length });
  writer.u32be(count);
  writer.bytes(row);
  return { type: "delete", key: logKey(Tag.UPDATED, writer.view()) };
}

/** Reads the key of an `updatedMark`. Returns `undefined` for any other key of this log. */
export function readUpdatedMark(key: Uint8Array): { count: number; space: number } | undefined {
  if (key[SPACE_BYTES] !== Tag.UPDATED) return undefined;
  const reader = new ByteReader(key, SPACE_BYTES + 1);
  return { count: reader.u32be(), space: reader.u32be() };
}

export function headRow({ offset, count, staged, bytes, tail }: Omit<Head, "version">): Mutation {
  const writer = new ByteWriter({ initialBytes: tail.length + 24 });
  for (const number of [count, staged, bytes]) writer.varint(number);
  writer.bytes(tail);
  return { type: "put", key: offsetKey(offset), value: writer.view() };
}

export function readHead({ key, value, version }: Entry): Head {
  const reader = new ByteReader(value);
  const numbers = { count: reader.varint(), staged: reader.varint(), bytes: reader.varint() };
  return { offset: offsetOf(key), version, ...numbers, tail: value.subarray(reader.position) };
}

export async function firstRow(
  rows: Pick<Rows, "walk">,
  range: ScanRange,
): Promise<Entry | undefined> {
  for await (const [first] of rows.walk({ ...range, limit: 1 })) return first;
  return undefined;
}

export async function* rowsIn(
  rows: Rows,
  range: ScanRange,
): AsyncGenerator<Entry, void, undefined> {
  for await (const some of rows.walk(range)) yield* some;
}

/** The first head from an offset on, or the last. A log that is on has one. */
export async function headFrom(rows: Rows, offset: number, reverse = false): Promise<Head> {
  return readHead((await firstRow(rows, { ...headsFrom(offset), reverse }))!);
}

export async function readState(rows: Pick<Rows, "read">): Promise<LogState | undefined> {
  const row = await rows.read(STATE_KEY);
  return row && (decodeDocument(row.value) as unknown as LogState);
}

export async function readRetention(rows: Pick<Rows, "read">): Promise<Required<ChangeRetention>> {
  const row = await rows.read(RETENTION_KEY);
  return checkedRetention(row && (decodeDocument(row.value) as ChangeRetention));
}

const NOTHING = new Uint8Array(0);
/** No name of a collection has this character. */
const DETAILS_START = "$";

/** What the field for the new name holds in the change of a document, as JSON before a line break and the note. */
interface Details extends Pick<LoggedChange, "onlyFor" | "transaction"> {
  readonly database?: string;
  readonly collection?: string;
}

/**
 * The three texts that a change is stored with. The third text also holds the change's
 * details, if it has any. A change that is only for streams keeps its database and collection in
 * those details. Stored change logs have this layout, so it must not change.
 */
function textsOf(change: LoggedChange): readonly string[] {
  const { database, collection, to = "", onlyFor, transaction, note } = change;
  if ((onlyFor ?? transaction ?? note) === undefined) return [database, collection, to];
  const isHidden = onlyFor === "streams" || onlyFor === "expanded";
  const details: Details = { onlyFor, transaction, ...(isHidden && { database, collection }) };
  const text = `${DETAILS_START}${JSON.stringify(details)}\n${note ?? ""}`;
  return isHidden ? ["", "", text] : [database, collection, text];
}

/** Writes all of a change that precedes `fieldsOf`. */
export function writeChangeHead(writer: ByteWriter, ordinal: number, change: LoggedChange): void {
  writer.varint(ordinal);
  writer.u8(TYPES.indexOf(change.type));
  for (const text of textsOf(change)) writer.varString(text);
}

/** Each is stored after its length. */
export function fieldsOf({ key, value, previous }: LoggedChange): readonly Uint8Array[] {
  return [key ?? NOTHING, value ?? NOTHING, previous ?? NOTHING];
}

export function* readChangesIn(chunk: Uint8Array): Iterable<readonly [number, LoggedChange]> {
  const reader = new ByteReader(chunk);
  const bytes = (): Uint8Array | undefined => {
    const found = reader.varBytes();
    return found.length === 0 ? undefined : found;
  };
  while (reader.remaining > 0) {
    const [ordinal, type] = [reader.varint(), TYPES[reader.u8()]!];
    const [database, collection] = [reader.varString(), reader.varString()];
    const more = readThirdText(reader.varString());
    const [key, value, previous] = [bytes(), bytes(), bytes()];
    yield [ordinal, { type, database, collection, key, value, previous, ...more }];
  }
}

function readThirdText(text: string): Details & Pick<LoggedChange, "to" | "note"> {
  if (!text.startsWith(DETAILS_START)) return { to: text || undefined };
  const end = text.indexOf("\n");
  return { ...(JSON.parse(text.slice(1, end)) as Details), note: text.slice(end + 1) || undefined };
}

/** Form 1, group 0. */
const TOKEN_START = "010000";
const TOKEN = /^010000([01][\da-f]{13})([01][\da-f]{13})([\da-f]{8})(0[0-2])$/;
/** The byte by which MongoDB's tokens announce their time. */
const TIMED_START = "82";
const TIMED_TOKEN = /^82[\da-f]{16}([\da-f]{44})([\da-f]{2})$/;

/** The version tells it from the same offset in another history, such as that of a restored copy. */
export function tokenOf({ offset, version, ordinal, phase }: Position): string {
  return TOKEN_START + hex(offset, 14) + hex(version, 14) + hex(ordinal, 8) + hex(phase, 2);
}

/** A token that begins as MongoDB's do. MongoDB calls its tokens opaque, but replicators read the time from them. */
export function timedTokenOf(position: Position): string {
  const { t, i } = clusterTimeOfVersion(position.version);
  return TIMED_START + hex(t, 8) + hex(i, 8) + tokenOf(position) + hex(position.fragment ?? 0, 2);
}

function hex(number: number, digits: number): string {
  return number.toString(16).padStart(digits, "0");
}

/** Takes tokens of both forms. @throws {KvsError} `BAD_OPTION`. */
export function positionOf(token: string): Position {
  const timed = TIMED_TOKEN.exec(token);
  if (timed !== null) return { ...positionOf(timed[1]!), fragment: Number.parseInt(timed[2]!, 16) };
  const numbers = TOKEN.exec(token)
    ?.slice(1)
    .map((digits) => Number.parseInt(digits, 16));
  if (numbers === undefined)
    throw protocolError(
      "BAD_OPTION",
      "invalid change token; pass the token exactly as it was returned",
    );
  return { offset: numbers[0]!, version: numbers[1]!, ordinal: numbers[2]!, phase: numbers[3]! };
}

/** The version of the commit that a token names. @throws {KvsError} `BAD_OPTION`. */
export function versionOfToken(token: string): number {
  return positionOf(token).version;
}
