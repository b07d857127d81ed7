/**
 * The rows of an inverted index. docs/formats/search-index.md has their bytes.
 *
 *   01                           the manifest: the segments, the merges under way, and the rows that are to be freed
 *   02 field                     the statistics of a field
 *   03 segment part page         a page of a segment
 *
 * 1. A segment never changes once the manifest lists it, except for its deleted documents. No id is used for two segments.
 * 2. Documents have *numbers*, which rise from one segment to the next and never change. Within a segment they are named by
 *    *ordinals*, which count from 0 in the same order. Only neighbours are merged, so the order lasts.
 * 3. An id has at most one document that is not deleted.
 * 4. Whatever changes the documents changes the manifest. Two moments with the same manifest give the same answers.
 * 5. Every row can be found from the manifest, so the index needs no scans.
 */
import { ByteReader, ByteWriter } from "@kvs/codec";
import { isKvsError } from "@kvs/env";
import { damagedIndex } from "./index-error.ts";
import type { IndexWrite } from "./index-rows.ts";

export const MANIFEST_KEY: Uint8Array = Uint8Array.of(1);
export const STATISTICS_KEYS = 2;
const SEGMENT_KEYS = 3;
const VERSION = 1;
/** The id of the segment of pending documents, which has no rows. */
export const PENDING_SEGMENT = 0;

/** What one overflow page of the store holds. A longer row would be compressed, and a shorter one would leave room unused. */
export const PAGE_BYTES = 4032;

/** The parts of a segment. Each is a series of rows, its pages. */
export const Part = {
  offsets: 0,
  records: 1,
  leaves: 2,
  separators: 3,
  postings: 4,
  positions: 5,
  deleted: 6,
  /** Of a segment that a merge is writing. */
  merge: 7,
} as const;
/** The parts before `deleted` are written once. */
export const FIXED_PARTS = 6;

export interface Manifest {
  nextSegment: number;
  nextNumber: number;
  /** In the order of their documents. */
  segments: SegmentInfo[];
  /** The last one is the smallest, and is worked on first. */
  readonly merges: MergeInfo[];
  readonly garbage: Garbage[];
}

export interface SegmentInfo {
  readonly id: number;
  /** Its documents, with the deleted ones. */
  readonly size: number;
  readonly deletedCount: number;
  /** Its documents have lower numbers, and those of later segments have not. */
  readonly endNumber: number;
  readonly bytes: number;
  /** The sum of `pageChecksum` over the pages of its fixed parts. */
  readonly checksum: number;
  /** Of each fixed part. */
  readonly pageCounts: readonly number[];
}

export interface MergeInfo {
  readonly target: number;
  readonly sources: readonly number[];
}

/** A segment that is no longer read. */
interface Garbage {
  readonly id: number;
  /** Of each part up to `deleted`: the pages that may still exist. */
  readonly pageCounts: number[];
}

export function pageKey(segment: number, part: number, page: number): Uint8Array {
  const key = new Uint8Array(12);
  key[0] = SEGMENT_KEYS;
  for (let at = 6, rest = segment; rest > 0; at--, rest = Math.floor(rest / 256)) key[at] = rest;
  key[7] = part;
  for (let at = 11, rest = page; rest > 0; at--, rest >>>= 8) key[at] = rest;
  return key;
}

/** The pages that have a bit for each document of a segment. */
export function deletedPageCount(size: number): number {
  return Math.ceil(size / (8 * PAGE_BYTES));
}

export function manifestWrite(manifest: Manifest): IndexWrite {
  const writer = new ByteWriter();
  const list = <T>(items: readonly T[], write: (item: T) => void): void => {
    writer.varint(items.length);
    for (const item of items) write(item);
  };
  const numbers = (values: readonly number[]): void => {
    for (const value of values) writer.varint(value);
  };
  numbers([VERSION, manifest.nextSegment, manifest.nextNumber]);
  list(manifest.segments, ({ id, size, deletedCount, endNumber, bytes, checksum, pageCounts }) => {
    numbers([id, size, deletedCount, endNumber, bytes, ...pageCounts]);
    writer.u32(checksum);
  });
  list(manifest.merges, ({ target, sources }) => numbers([target, sources.length, ...sources]));
  list(manifest.garbage, ({ id, pageCounts }) => numbers([id, ...pageCounts]));
  return { type: "put", key: MANIFEST_KEY, value: writer.toBytes() };
}

/** @param bytes `undefined` for an index without rows. */
export function decodeManifest(bytes: Uint8Array | undefined): Manifest {
  if (bytes === undefined) {
    return { nextSegment: 1, nextNumber: 0, segments: [], merges: [], garbage: [] };
  }
  return decodeRow(bytes, "its manifest", (reader) => {
    const next = (): number => reader.varint();
    if (next() !== VERSION) throw damagedIndex("has a manifest of an unknown version");
    return {
      nextSegment: next(),
      nextNumber: next(),
      segments: repeat(next(), () => ({
        id: next(),
        size: next(),
        deletedCount: next(),
        endNumber: next(),
        bytes: next(),
        pageCounts: repeat(FIXED_PARTS, next),
        checksum: reader.u32(),
      })),
      merges: repeat(next(), () => ({ target: next(), sources: repeat(next(), next) })),
      garbage: repeat(next(), () => ({ id: next(), pageCounts: repeat(FIXED_PARTS + 1, next) })),
    };
  });
}

function repeat<T>(count: number, read: () => T): T[] {
  const items: T[] = [];
  while (items.length < count) items.push(read());
  return items;
}

/** Reads a whole row. @throws {KvsError} `SEARCH_DAMAGED_INDEX` if it is too short or too long. */
export function decodeRow<T>(bytes: Uint8Array, what: string, read: (reader: ByteReader) => T): T {
  try {
    const reader = new ByteReader(bytes);
    const value = read(reader);
    reader.expectEnd();
    return value;
  } catch (error) {
    if (!isKvsError(error) || !error.code.startsWith("CODEC_")) throw error;
    throw damagedIndex(`cannot read ${what}`);
  }
}

/** Notes that the rows of a segment are to be freed. */
export function discard(
  manifest: Manifest,
  { id, pageCounts, size, deletedCount }: SegmentInfo,
): void {
  const deletedPages = deletedCount === 0 ? 0 : deletedPageCount(size);
  manifest.garbage.push({ id, pageCounts: [...pageCounts, deletedPages] });
}

/** Deletes at most `limit` rows of discarded segments. */
export function freeGarbage(manifest: Manifest, writes: IndexWrite[], limit: number): void {
  const end = writes.length + limit;
  for (let last = manifest.garbage.at(-1); last !== undefined; last = manifest.garbage.at(-1)) {
    const { id, pageCounts } = last;
    for (let part = 0; part < pageCounts.length; part++) {
      while (pageCounts[part]! > 0) {
        if (writes.length >= end) return;
        writes.push({ type: "delete", key: pageKey(id, part, --pageCounts[part]!) });
      }
    }
    manifest.garbage.pop();
  }
}
