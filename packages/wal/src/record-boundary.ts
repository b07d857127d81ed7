/**
 * Finds out where records begin and end, on disk or in the append buffer.
 *
 * A boundary is the start or the end of a record. The end of one record is the start of the next,
 * unless a segment header lies between the two.
 *
 * The bytes at a wrong position look the same as a damaged record. To tell the two apart, the
 * segment is read from its beginning. A valid position of a sound record never costs that read.
 */
import { type KvsError, badArgument, isKvsError } from "@kvs/env/internal";

import { type AppendBuffer, type Group } from "./append-buffer.ts";
import { type Geometry } from "./geometry.ts";
import { LogCursor } from "./log-cursor.ts";
import {
  FIRST_FRAGMENT,
  FRAGMENT_HEADER_BYTES,
  type FragmentHeader,
  IN_BLOCK,
  emptyHeader,
  readFragmentHeader,
} from "./record-format.ts";
import { SEGMENT_HEADER_BYTES } from "./segment-format.ts";
import { type SegmentSet } from "./segment-set.ts";
import { damagedAt } from "./tail-repair.ts";
import { truncated } from "./wal-error.ts";

/** The size of a read for one record. Most records fit. */
export const RECORD_READ_BYTES = 4096;

/** The durable and the buffered part of a log. */
export interface LogContents {
  readonly segments: SegmentSet;
  readonly buffer: AppendBuffer;
}

/** `in block` is a boundary between two records that are encrypted together. */
type PositionType = "boundary" | "in block" | "no boundary";

/**
 * Checks that a record begins or ends at `position`.
 *
 * @param name The argument's name, for the error.
 * @throws {KvsError} `BAD_ARGUMENT`; `WAL_TRUNCATED`; `WAL_DAMAGED` if damage hides the answer.
 */
export async function requireBoundary(
  log: LogContents,
  name: string,
  position: number,
): Promise<void> {
  if ((await classify(log, position)) === "no boundary") throw noBoundaryError(name, position);
}

/** Checks that the log can end at `position`. @throws {KvsError} as `requireBoundary`. */
export async function requireCutPosition(log: LogContents, position: number): Promise<void> {
  const { segments, buffer } = log;
  if (position === buffer.lsn) return;
  const type = await classify(log, position);
  if (type === "in block") {
    throw badArgument("position", "the end of a block of encrypted records", position);
  }
  // A segment's header names the end of the record before it. After a cut right behind the header,
  // the next record would name another end, and recovery would discard that record.
  const isBehindHeader =
    segments.geometry.isFirstInSegment(position) &&
    (await previousEndOf(log, position)) !== position;
  if (type === "no boundary" || isBehindHeader) {
    throw badArgument("position", "the end of a record", position);
  }
}

/** Whether a record begins or ends at `position`, given the group that holds the bytes after it. */
export function isBufferedBoundary(group: Group, position: number, geometry: Geometry): boolean {
  return classifyBuffered(group, position, geometry) !== "no boundary";
}

export function noBoundaryError(name: string, position: number): KvsError {
  return badArgument(name, "a position at which a record of this log begins or ends", position);
}

/**
 * Returns the start of the record that ends at `end`, or undefined if the log does not hold that start.
 *
 * @throws {KvsError} `WAL_DAMAGED`, `WAL_TRUNCATED`, errors of the disk.
 *
 * Cost: reads the segments that the record touches.
 */
export async function findStartBefore(
  segments: SegmentSet,
  end: number,
): Promise<number | undefined> {
  const { geometry } = segments;
  for (let to = end; to > segments.headBase; to = geometry.baseBefore(to)) {
    const { lastStart } = await walkSegment(segments, geometry.baseBefore(to), to);
    if (lastStart !== undefined) return lastStart;
  }
  return undefined;
}

/**
 * Returns the value of `Wal.lastStart` after a cut at `end`, which is `end` itself if no record is found.
 *
 * @param group The group that holds the byte before `end`, if that byte is still buffered.
 */
export async function findLastStart(
  segments: SegmentSet,
  end: number,
  group: Group | undefined,
): Promise<number> {
  if (group !== undefined) return findBufferedStartBefore(group, end, segments.geometry);
  try {
    return (await findStartBefore(segments, end)) ?? end;
  } catch (error) {
    // An unreadable old record must not prevent a cut. `Wal.last` reports the error.
    if (isKvsError(error)) return end;
    throw error;
  }
}

async function classify(log: LogContents, position: number): Promise<PositionType> {
  const { segments, buffer } = log;
  const { geometry } = segments;
  if (position === buffer.lsn) return "boundary";
  const start = geometry.startAfter(position);
  if (start < segments.headBase) throw truncated(position, segments.headBase);
  if (start >= buffer.lsn) return "no boundary";
  const group = buffer.groupAt(start);
  if (group !== undefined) return classifyBuffered(group, position, geometry);
  if (position !== start && position !== (await previousEndOf(log, start))) return "no boundary";
  const options = { source: segments, from: start, chunkBytes: RECORD_READ_BYTES };
  const step = await new LogCursor({ ...options, mayBeginInside: true }).next();
  if (step.type === "fragment") return classifyFlags(step.flags);
  if (geometry.isFirstInSegment(start)) throw damagedAt(segments, step, undefined);
  const { cursor } = await walkSegment(segments, geometry.baseOf(start), start);
  if (cursor.position !== start) return "no boundary";
  return cursor.isInsideRecord ? "in block" : "boundary";
}

function classifyBuffered(group: Group, position: number, geometry: Geometry): PositionType {
  const start = geometry.startAfter(position);
  const header = readBufferedHeader(group, start, geometry);
  if (header === undefined) return "no boundary";
  const isBehindHeader = position === start && geometry.isFirstInSegment(start);
  if (header.previousLsn !== position && !isBehindHeader) return "no boundary";
  return classifyFlags(header.flags);
}

function classifyFlags(flags: number): PositionType {
  if ((flags & FIRST_FRAGMENT) === 0) return "no boundary";
  return (flags & IN_BLOCK) === 0 ? "boundary" : "in block";
}

/** Returns the end of the fragment before the one at `start`, which is the first of its segment. */
async function previousEndOf({ segments, buffer }: LogContents, start: number): Promise<number> {
  const group = buffer.groupAt(start);
  const header = group && readBufferedHeader(group, start, segments.geometry);
  return header?.previousLsn ?? segments.previousLsnOf(start - SEGMENT_HEADER_BYTES);
}

/** Reads the fragments of the segment at `base` that begin before `end`. */
async function walkSegment(
  source: SegmentSet,
  base: number,
  end: number,
): Promise<{ readonly cursor: LogCursor; readonly lastStart: number | undefined }> {
  const cursor = new LogCursor({ source, from: base + SEGMENT_HEADER_BYTES, mayBeginInside: true });
  let lastStart: number | undefined;
  while (source.geometry.startAfter(cursor.position) < end) {
    const step = cursor.step() ?? (await cursor.next());
    if (step.type === "rejection") throw damagedAt(source, step, undefined);
    if ((step.flags & FIRST_FRAGMENT) !== 0) lastStart = step.start;
  }
  return { cursor, lastStart };
}

function findBufferedStartBefore(group: Group, end: number, geometry: Geometry): number {
  let lastStart = end;
  for (let start = geometry.startAfter(group.start); start < end;) {
    const { flags, length } = readBufferedHeader(group, start, geometry)!;
    if ((flags & FIRST_FRAGMENT) !== 0) lastStart = start;
    start = geometry.startAfter(start + FRAGMENT_HEADER_BYTES + length);
  }
  return lastStart;
}

/** Returns the header of the fragment at `start`, or undefined if the bytes there are no header. */
export function readBufferedHeader(
  group: Group,
  start: number,
  geometry: Geometry,
): FragmentHeader | undefined {
  const { bytes } = group;
  const offset = start - group.start;
  if (offset + FRAGMENT_HEADER_BYTES > group.length) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const header = emptyHeader();
  const fault = readFragmentHeader(view, offset, geometry.endOf(start) - start, header);
  return fault === undefined ? header : undefined;
}
