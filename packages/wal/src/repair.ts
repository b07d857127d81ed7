/**
 * The intent of a change to bytes that may be durable already: written down first, so that a crash
 * in its middle is finished by the next open. Its bytes: below.
 *
 * Two uses. A cut (`truncateAfter`) has no content. The other is for the last group of a log that is
 * opened: nothing on disk proves that it is durable, and after a failed sync the system may show
 * bytes that the disk does not hold, and call the next sync of them a success. Written once more
 * they are durable for certain; but a torn rewrite could destroy them, so they are kept here
 * meanwhile.
 *
 * An intent that was carried out must not be carried out again when the log has gone on: it would
 * cut or overwrite what came after. Removing its name is not enough, for a directory whose sync
 * fails may show a name again. So it is marked first, in the file itself. Any other bytes in the
 * place of the mark are none: a torn write of it harms nothing.
 *
 * Steps: write `repair.new`, sync it, rename to `repair`, sync the directory │ write the content to
 * its place, durably; zero what goes; remove the segments behind │ mark, unlink, sync the directory. A
 * crash before the first bar leaves the log as it was; one after it is finished by `applyRepair`,
 * any number of times, before anything is appended.
 *
 * Where there is no space for a file, the intent goes to the end of the log's last segment: see `writeRepairInLog`.
 *
 * Source: Rebello et al., "Can Applications Recover from fsync Failures?" (USENIX ATC 2020).
 */
import { crc32 } from "@kvs/codec";
import { type Environment, type File, assert, readFile, writeFullyAt } from "@kvs/env/internal";
import {
  MARK,
  NEW_REPAIR_NAME,
  REPAIR_NAME,
  SEGMENT_HEADER_BYTES,
  getUint64,
  isMarked,
  isSameLog,
  pathIn,
  putUint64,
} from "./segment-format.ts";
import { type SegmentSet } from "./segment-set.ts";
import { damaged } from "./wal-error.ts";

/** Makes the intent durable. A failure before leaves nothing that would be applied. */
export async function writeRepair(
  environment: Environment,
  segments: SegmentSet,
  repair: Repair,
): Promise<void> {
  const { disk } = environment;
  const path = pathIn(segments.directory, NEW_REPAIR_NAME);
  const file = await disk.open(path, { create: true });
  try {
    await file.truncate(0); // an earlier attempt may have left more
    await writeFullyAt(file, encodeRepair(repair, segments.identity.logId), 0);
    await file.datasync();
  } catch (error) {
    await file.close();
    await disk.unlink(path).catch(() => undefined);
    throw error;
  }
  await file.close();
  await disk.rename(path, pathIn(segments.directory, REPAIR_NAME));
  await disk.syncDirectory(segments.directory);
}

/**
 * Finishes the repair that a crash interrupted, if there is one.
 *
 * @throws {KvsError} `WAL_DAMAGED` if the intent is not what was written; errors of the disk.
 */
export async function finishRepair(environment: Environment, segments: SegmentSet): Promise<void> {
  const inLog = await readRepairInLog(segments);
  if (inLog !== undefined) {
    environment.hooks.probe("wal.repair-in-room-finished");
    await applyRepairInLog(segments, inLog);
  }
  const path = pathIn(segments.directory, REPAIR_NAME);
  const bytes = await readFile(environment.disk, path);
  if (bytes === undefined) return;
  const repair = decodeRepair(bytes, segments.identity.logId);
  if (repair === "done") {
    environment.hooks.probe("wal.repair-marked");
    await forgetRepair(environment, segments);
    return;
  }
  if (repair === undefined || !isWithin(segments, repair)) {
    throw damaged(`${path} is damaged`, { path, offset: 0 });
  }
  environment.hooks.probe("wal.repair-finished");
  await applyRepair(environment, segments, repair);
}

/** Whether the log has the segments that the intent is about. */
function isWithin(segments: SegmentSet, repair: Repair): boolean {
  const { geometry } = segments;
  const end = repair.from + repair.content.length;
  return segments.has(geometry.baseBefore(end)) && repair.from >= segments.headBase;
}

/** Does what was written down, and forgets it. */
export async function applyRepair(
  environment: Environment,
  segments: SegmentSet,
  repair: Repair,
): Promise<void> {
  await carryOut(segments, repair);
  await forgetRepair(environment, segments);
}

/** As `applyRepair`, of an intent that stands in the log itself. */
export async function applyRepairInLog(segments: SegmentSet, repair: Repair): Promise<void> {
  await carryOut(segments, repair);
  await markRepairInLog(segments);
}

async function carryOut(segments: SegmentSet, repair: Repair): Promise<void> {
  const { from, content, isCut } = repair;
  await segments.write(from, content);
  if (isCut) await removeAfter(segments, from + content.length);
}

async function forgetRepair(environment: Environment, segments: SegmentSet): Promise<void> {
  const { disk } = environment;
  const path = pathIn(segments.directory, REPAIR_NAME);
  const file = await disk.open(path);
  try {
    await file.writeDurableAt(MARK, REPAIR_MARK_OFFSET);
  } finally {
    await file.close();
  }
  await disk.unlink(path);
  await disk.syncDirectory(segments.directory);
}

async function removeAfter(segments: SegmentSet, lsn: number): Promise<void> {
  const base = segments.geometry.baseBefore(lsn);
  const file: File = segments.fileOf(base);
  const from = Math.max(SEGMENT_HEADER_BYTES, lsn - base);
  const to = segments.geometry.bytesAt(base);
  if (from < to) await file.allocate(from, to);
  await segments.dropAfter(base);
}

/**
 * Where an intent goes for which a full disk has no file: into the log itself, the last bytes of its last
 * segment, which nothing was written to yet.
 *
 *     tail │ … │ content │ header │ end of the last segment
 *
 * 1. No reader takes it for records: these tell their position, and stand elsewhere.
 * 2. It is marked before anything is appended. So whatever is found there without a mark is to be finished,
 *    and what a later life of the log writes over it, or leaves of it, is no intent.
 */

/** How much content an intent may have that stands in a log which ends at `endLsn`. */
export function repairCapacity({ lastBase, geometry }: SegmentSet, endLsn: number): number {
  // A copy of a header must not stand where a segment has its own.
  const used = Math.max(endLsn - lastBase, SEGMENT_HEADER_BYTES);
  return geometry.bytesAt(lastBase) - used - REPAIR_HEADER_BYTES;
}

/** Makes the intent durable in the log itself: its content is no longer than `repairCapacity` says. */
export async function writeRepairInLog(segments: SegmentSet, repair: Repair): Promise<void> {
  const { lastBase, geometry, identity } = segments;
  const bytes = encodeRepair(repair, identity.logId);
  const turned = new Uint8Array(bytes.length);
  turned.set(bytes.subarray(REPAIR_HEADER_BYTES));
  turned.set(bytes.subarray(0, REPAIR_HEADER_BYTES), bytes.length - REPAIR_HEADER_BYTES);
  await segments.fileOf(lastBase).writeDurableAt(turned, geometry.bytesAt(lastBase) - bytes.length);
}

/** The intent in the log itself, if there is one that was not carried out. */
async function readRepairInLog(segments: SegmentSet): Promise<Repair | undefined> {
  const { lastBase, geometry, identity } = segments;
  const end = geometry.bytesAt(lastBase);
  const header = new Uint8Array(REPAIR_HEADER_BYTES);
  await segments.read(lastBase, header, end - REPAIR_HEADER_BYTES);
  const length = lengthOfRepair(header);
  if (length === undefined || length > end - SEGMENT_HEADER_BYTES) return undefined;
  const bytes = new Uint8Array(length);
  bytes.set(header);
  await segments.read(lastBase, bytes.subarray(REPAIR_HEADER_BYTES), end - length);
  const repair = decodeRepair(bytes, identity.logId);
  return repair === "done" ? undefined : repair;
}

/** Says, durably, that the intent in the log itself was carried out. */
async function markRepairInLog(segments: SegmentSet): Promise<void> {
  const header = segments.geometry.bytesAt(segments.lastBase) - REPAIR_HEADER_BYTES;
  await segments.fileOf(segments.lastBase).writeDurableAt(MARK, header + REPAIR_MARK_OFFSET);
}

/**
 * The bytes of an intent: a change to the log that was decided and may have to be finished.
 *
 *   offset  size  field       integers are little-endian
 *        0     8  magic       "KVS-FIX\n"
 *        8     4  version     1
 *       12     4  flags       bit 0: everything after `from + length` goes
 *       16     8  logId
 *       24     8  from        position of the first byte of the content
 *       32     8  length      of the content
 *       40     8  mark        8 times 0xDD once the intent was carried out; else zero
 *       48    12  reserved    zero
 *       60     4  checksum    CRC-32 of bytes [0, 40), of [48, 60) and of the content
 *       64     …  content     what the log shall hold from `from` on
 */

const REPAIR_HEADER_BYTES = 64;
const MAGIC: readonly number[] = [0x4b, 0x56, 0x53, 0x2d, 0x46, 0x49, 0x58, 0x0a];
const VERSION = 1;
const CUT_FLAG = 1;
const REPAIR_MARK_OFFSET = 40;
const CHECKSUM_OFFSET = 60;

export interface Repair {
  /** Position of `content[0]`. */
  readonly from: number;
  readonly content: Uint8Array;
  /** Whether everything after the content goes. */
  readonly isCut: boolean;
}

/** The bytes of an intent. */
export function encodeRepair(repair: Repair, logId: Uint8Array): Uint8Array {
  const { content } = repair;
  const bytes = new Uint8Array(REPAIR_HEADER_BYTES + content.length);
  const view = new DataView(bytes.buffer);
  bytes.set(MAGIC);
  view.setUint32(8, VERSION, true);
  view.setUint32(12, repair.isCut ? CUT_FLAG : 0, true);
  bytes.set(logId, 16);
  putUint64(view, 24, repair.from);
  putUint64(view, 32, content.length);
  bytes.set(content, REPAIR_HEADER_BYTES);
  view.setUint32(CHECKSUM_OFFSET, checksumOf(bytes), true);
  return bytes;
}

/** How long an intent is that begins with this header, if that is one; its checksum was not looked at. */
function lengthOfRepair(header: Uint8Array): number | undefined {
  if (!hasMagic(header)) return undefined;
  const length = getUint64(new DataView(header.buffer, header.byteOffset, header.length), 32);
  return length === undefined ? undefined : REPAIR_HEADER_BYTES + length;
}

/** Decodes an intent; `undefined` if it is damaged, or of another log. */
export function decodeRepair(bytes: Uint8Array, logId: Uint8Array): Repair | "done" | undefined {
  if (bytes.length < REPAIR_HEADER_BYTES || !hasMagic(bytes)) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const from = getUint64(view, 24);
  if (view.getUint32(8, true) !== VERSION || from === undefined) return undefined;
  if (getUint64(view, 32) !== bytes.length - REPAIR_HEADER_BYTES) return undefined;
  if (view.getUint32(CHECKSUM_OFFSET, true) !== checksumOf(bytes)) return undefined;
  if (!isSameLog(bytes.subarray(16, 24), logId)) return undefined;
  if (isMarked(bytes, REPAIR_MARK_OFFSET)) return "done";
  const isCut = (view.getUint32(12, true) & CUT_FLAG) !== 0;
  assert(bytes.length >= REPAIR_HEADER_BYTES, "the content follows the header");
  return { from, content: bytes.subarray(REPAIR_HEADER_BYTES), isCut };
}

function hasMagic(bytes: Uint8Array): boolean {
  return MAGIC.every((byte, at) => bytes[at] === byte);
}

function checksumOf(bytes: Uint8Array): number {
  const first = crc32(bytes.subarray(0, REPAIR_MARK_OFFSET));
  const second = crc32(bytes.subarray(REPAIR_MARK_OFFSET + MARK.length, CHECKSUM_OFFSET), first);
  return crc32(bytes.subarray(REPAIR_HEADER_BYTES), second);
}
