import { type ByteWriter, copyBytes } from "@kvs/codec/internal";
import { type PageId, type PageView, pageIdOf } from "@kvs/pager/internal";
import { plainLengthAt } from "./overflow-value.ts";
import { OP_INSERT, OP_REPLACE, writeOpHeader } from "./page-op.ts";
import { type Probe } from "./probe.ts";
import {
  HEAD_BYTES,
  INFO_OVERFLOW,
  INFO_TOMBSTONE,
  INFO_VERSION,
  INTERIOR_REST_OFFSET,
  LEAF_REST_OFFSET,
  VERSION_BYTES,
  cellValueAt,
  cellValueLength,
  entryInfo,
  prefixLength,
} from "./tree-page.ts";

/** The contents of a row: the bytes of its value, or of the descriptor of a long value. */
export interface RowValue {
  /** 0, `INFO_TOMBSTONE`, `INFO_OVERFLOW` or `INFO_ORPHANS`. */
  readonly flags: number;
  readonly bytes: Uint8Array;
  readonly from: number;
  readonly to: number;
  /**
   * The bytes to store in a shared page, if the descriptor's tail has a piece. `TreeWriter.insert`
   * stores them, and writes their location into `bytes`.
   */
  readonly piece?: Uint8Array | undefined;
}

/** Returns the uncompressed length of a row's value, or -1 for a tombstone. */
export function valueBytesOf({ flags, bytes, from, to }: RowValue): number {
  if ((flags & INFO_TOMBSTONE) !== 0) return -1;
  return (flags & INFO_OVERFLOW) === 0 ? to - from : plainLengthAt(bytes, from);
}

/** Internal to KVS. As `valueBytesOf`, for a row in a leaf. It reads no other page. */
export function valueBytesAt(page: PageView, slot: number): number {
  const info = entryInfo(page, slot);
  if ((info & INFO_TOMBSTONE) !== 0) return -1;
  if ((info & INFO_OVERFLOW) === 0) return cellValueLength(page, slot);
  return plainLengthAt(page.u8, cellValueAt(page, slot));
}

/** Length of the cell that such a row gets in this leaf. */
export function leafCellLength(page: PageView, probe: Probe, value: RowValue): number {
  const rest = probe.length - prefixLength(page) - HEAD_BYTES;
  return LEAF_REST_OFFSET + (rest > 0 ? rest : 0) + value.to - value.from;
}

/** A row on its way into a leaf. */
export interface NewRow {
  readonly probe: Probe;
  readonly value: RowValue;
}

/** Writes the op that inserts a row before `slot` of a leaf. */
export function writeRowInsert(
  writer: ByteWriter,
  page: PageView,
  slot: number,
  row: NewRow,
): void {
  writeOpHeader(writer, OP_INSERT, pageIdOf(page));
  writeRow(writer, page, slot, row);
}

/** Writes the op that removes the row at `gone` and inserts one before `slot`, as the leaf is now. */
export function writeRowReplace(
  writer: ByteWriter,
  page: PageView,
  { gone, slot }: { readonly gone: number; readonly slot: number },
  row: NewRow,
): void {
  writeOpHeader(writer, OP_REPLACE, pageIdOf(page));
  writer.u16(gone);
  writeRow(writer, page, gone < slot ? slot - 1 : slot, row);
}

function writeRow(
  writer: ByteWriter,
  page: PageView,
  slot: number,
  { probe, value }: NewRow,
): void {
  const prefix = prefixLength(page);
  const length = leafCellLength(page, probe, value);
  const info = (probe.length - prefix) | value.flags;
  const rest = length - LEAF_REST_OFFSET - (value.to - value.from);
  const at = claimCell(writer, slot, info, probe.headFrom(prefix), length);
  const { buffer } = writer;
  writeVersion(buffer, at, probe);
  const valueBytes = value.to - value.from;
  buffer[at + VERSION_BYTES] = valueBytes;
  buffer[at + VERSION_BYTES + 1] = valueBytes >>> 8;
  copyRest(buffer, at + LEAF_REST_OFFSET, probe, prefix);
  copyValue(buffer, at + LEAF_REST_OFFSET + rest, value);
}

/** Length of the cell that a separator gets in this interior page. */
export function separatorCellLength(page: PageView, probe: Probe, hasVersion: boolean): number {
  const rest = probe.length - prefixLength(page) - HEAD_BYTES;
  return INTERIOR_REST_OFFSET + (rest > 0 ? rest : 0) + (hasVersion ? VERSION_BYTES : 0);
}

/** A key, perhaps with a version, and the child right of it. */
export interface Separator {
  readonly probe: Probe;
  readonly hasVersion: boolean;
  readonly child: PageId;
}

/** Writes the op that inserts a separator before `slot` of an interior page. */
export function writeSeparatorInsert(
  writer: ByteWriter,
  page: PageView,
  slot: number,
  separator: Separator,
): void {
  const { probe, hasVersion, child } = separator;
  const prefix = prefixLength(page);
  const length = separatorCellLength(page, probe, hasVersion);
  const info = (probe.length - prefix) | (hasVersion ? INFO_VERSION : 0);
  writeOpHeader(writer, OP_INSERT, pageIdOf(page));
  const at = claimCell(writer, slot, info, probe.headFrom(prefix), length);
  const { buffer } = writer;
  buffer[at] = child;
  buffer[at + 1] = child >>> 8;
  buffer[at + 2] = child >>> 16;
  buffer[at + 3] = child >>> 24;
  copyRest(buffer, at + INTERIOR_REST_OFFSET, probe, prefix);
  if (hasVersion) writeVersion(buffer, at + length - VERSION_BYTES, probe);
}

/** Slot, info, head and the length of the cell. */
const ENTRY_WORDS_BYTES = 10;

/** Writes what stands before a cell in an op, and returns where the cell's bytes go. */
// oxlint-disable-next-line eslint/max-params -- the fields of an entry; an object would be made for each row
function claimCell(
  writer: ByteWriter,
  slot: number,
  info: number,
  head: number,
  length: number,
): number {
  const at = writer.claim(ENTRY_WORDS_BYTES + length);
  const { buffer } = writer;
  buffer[at] = slot;
  buffer[at + 1] = slot >>> 8;
  buffer[at + 2] = info;
  buffer[at + 3] = info >>> 8;
  buffer[at + 4] = head;
  buffer[at + 5] = head >>> 8;
  buffer[at + 6] = head >>> 16;
  buffer[at + 7] = head >>> 24;
  buffer[at + 8] = length;
  buffer[at + 9] = length >>> 8;
  return at + ENTRY_WORDS_BYTES;
}

function writeVersion(buffer: Uint8Array, at: number, probe: Probe): void {
  const { versionHigh, versionLow } = probe;
  buffer[at] = versionHigh >>> 16;
  buffer[at + 1] = versionHigh >>> 8;
  buffer[at + 2] = versionHigh;
  buffer[at + 3] = versionLow >>> 24;
  buffer[at + 4] = versionLow >>> 16;
  buffer[at + 5] = versionLow >>> 8;
  buffer[at + 6] = versionLow;
}

/** The key behind prefix and head. */
function copyRest(buffer: Uint8Array, at: number, probe: Probe, prefix: number): void {
  const { bytes, length } = probe;
  const from = prefix + HEAD_BYTES;
  for (let byte = from; byte < length; byte++) buffer[at + byte - from] = bytes[byte]!;
}

function copyValue(buffer: Uint8Array, at: number, value: RowValue): void {
  copyBytes(buffer, at, value.bytes, value.from, value.to - value.from);
}
