import { concatBytes } from "@kvs/codec/internal";
import { assert, isKvsError } from "@kvs/env/internal";

import { type AppendBuffer, type Group } from "./append-buffer.ts";
import { type Geometry, type Lsn } from "./geometry.ts";
import { type Fragment, payloadOf } from "./log-cursor.ts";
import {
  RECORD_READ_BYTES,
  isBufferedBoundary,
  noBoundaryError,
  readBufferedHeader,
  requireBoundary,
} from "./record-boundary.ts";
import { FIRST_FRAGMENT, FRAGMENT_HEADER_BYTES, IN_BLOCK, LAST_FRAGMENT } from "./record-format.ts";
import { type RecordOpener } from "./record-opener.ts";
import { BlockCollector, type WholeBlock, isInBlock, blockDistance } from "./block-seal.ts";
import { type SegmentSet } from "./segment-set.ts";
import { truncated } from "./wal-error.ts";
import { type WalRecord, WalReader, openBlock } from "./wal-reader.ts";

/** Read at once for several. Records that are no further apart are found on the way from one to the next. */
const READ_ALL_BYTES: number = 256 << 10;

export interface LookupDependencies {
  readonly segments: SegmentSet;
  readonly buffer: AppendBuffer;
  readonly opener: RecordOpener;
  readonly commit: { readonly durableLsn: Lsn };
}

/**
 * Reads single records, durable or not.
 *
 * The block that was opened last is kept, at most 64 KiB: the undo of a batch reads one of its records
 * after the other, and would open every block once for each record in it.
 */
export class RecordLookup {
  readonly #deps: LookupDependencies;
  #block: readonly WalRecord[] = [];

  constructor(deps: LookupDependencies) {
    this.#deps = deps;
  }

  /** @throws {KvsError} as `Wal.read`. The payload is the caller's. */
  async read(position: number): Promise<WalRecord> {
    const { segments, buffer, opener, commit } = this.#deps;
    const { geometry, headBase } = segments;
    const start = geometry.startAfter(position);
    if (start < headBase) throw truncated(position, headBase);
    const known = this.#known(position);
    if (known !== undefined) return known;
    const group = buffer.groupAt(start);
    if (group !== undefined) {
      if (isBufferedBoundary(group, position, geometry)) return this.#readBuffered(group, start);
      throw noBoundaryError("start", position);
    }
    if (start !== position) await requireBoundary(this.#deps, "start", position);
    const reader = new WalReader({
      source: segments,
      from: start,
      limit: () => commit.durableLsn,
      chunkBytes: RECORD_READ_BYTES,
      opener,
      onBlock: (records) => (this.#block = records),
      checkFrom: () => this.checkPosition("start", position),
    });
    const record = await reader.next();
    if (record?.start === start) return this.#known(start) ?? record;
    throw noBoundaryError("start", position);
  }

  /** Throws `BAD_ARGUMENT` if no record could be read at `position` because the position is wrong. */
  async checkPosition(name: string, position: number): Promise<void> {
    try {
      await requireBoundary(this.#deps, name, position);
    } catch (error) {
      // The caller reports the damage at its own position.
      if (!isKvsError(error, "WAL_DAMAGED")) throw error;
    }
  }

  /** @throws {KvsError} as `Wal.read`. The payloads are the caller's. */
  async readAll(starts: readonly number[]): Promise<WalRecord[]> {
    const records: WalRecord[] = [];
    let walk: Walk | undefined;
    for (const [at, start] of starts.entries()) {
      if (walk === undefined || !isNear(walk.lsn, start)) {
        // One by itself is not worth a large read.
        walk = isNear(start, starts[at + 1]) ? this.#walkFrom(start) : undefined;
      }
      const found = walk && (await walkTo(start, walk));
      if (found === undefined) walk = undefined;
      records.push(found ?? (await this.read(start)));
    }
    return records;
  }

  /** `undefined` if what stands there is dropped, or not written yet. */
  #walkFrom(start: number): Walk | undefined {
    const { segments, opener, commit } = this.#deps;
    const limit = (): number => commit.durableLsn;
    if (start < segments.headBase || start >= limit()) return undefined;
    const options = { source: segments, from: start, limit, opener, chunkBytes: READ_ALL_BYTES };
    return { reader: new WalReader(options), lsn: start };
  }

  /** Other records may stand where there were some. */
  forget(): void {
    this.#block = [];
  }

  #known(start: number): WalRecord | undefined {
    const record = this.#block.find((one) => one.start === start);
    return record && { ...record, payload: record.payload.slice() };
  }

  #readBuffered(group: Group, start: number): WalRecord {
    const { segments, opener } = this.#deps;
    const first = fragmentIn(group, start, segments.geometry);
    if (!isInBlock(first.flags)) return readBuffered(group, first, segments.geometry, opener);
    this.#block = openBlock(blockIn(group, first, segments.geometry), opener);
    const record = this.#known(start);
    assert(record !== undefined, "a block holds its records");
    return record;
  }
}

/** A reader that is on its way from one wanted record to the next. */
interface Walk {
  readonly reader: WalReader;
  /** The end of the record that it read last. */
  lsn: number;
}

function isNear(lsn: number, start: number | undefined): boolean {
  return start !== undefined && start >= lsn && start - lsn < READ_ALL_BYTES;
}

/** Reads on to a record; `undefined` if the way there is barred: the record may be sound nevertheless. */
async function walkTo(start: number, walk: Walk): Promise<WalRecord | undefined> {
  try {
    for (;;) {
      const record = await walk.reader.next();
      if (record === undefined || record.start > start) return undefined;
      walk.lsn = record.lsn;
      if (record.start === start) return { ...record, payload: record.payload.slice() };
    }
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return undefined;
  }
}

/**
 * Reads the record that begins with `first`, a fragment in no block, out of the group that holds it.
 *
 * @throws {KvsError} `WAL_KEY_UNKNOWN`, if its key was destroyed meanwhile.
 */
function readBuffered(
  group: Group,
  first: Fragment,
  geometry: Geometry,
  opener: RecordOpener,
): WalRecord {
  const { start } = first;
  const parts: Uint8Array[] = [];
  for (let fragment = first; ; fragment = fragmentIn(group, fragment.lsn, geometry)) {
    const { kind, flags, lsn } = fragment;
    const isFirst = (flags & FIRST_FRAGMENT) !== 0;
    assert(isFirst === (parts.length === 0), "a record begins at this position");
    parts.push(opener.open(fragment, fragment.start, payloadOf(fragment)));
    if ((flags & LAST_FRAGMENT) === 0) continue;
    const whole = opener.restore(flags, start, concatBytes(parts));
    return { kind, start: start as Lsn, lsn: lsn as Lsn, payload: whole };
  }
}

/** The block that a fragment of the group is in. */
function blockIn(group: Group, member: Fragment, geometry: Geometry): WholeBlock {
  const collector = new BlockCollector();
  const isFirst = (member.flags & IN_BLOCK) === 0;
  let position = isFirst ? member.start : member.start - blockDistance(payloadOf(member));
  for (;;) {
    const fragment = fragmentIn(group, position, geometry);
    const block = collector.add(fragment);
    if (block !== undefined) return block;
    position = fragment.lsn;
  }
}

/** The fragment behind `lsn`. Its payload is a copy: a sealed one is opened in place. */
function fragmentIn(group: Group, lsn: number, geometry: Geometry): Fragment {
  const start = geometry.startAfter(lsn);
  const header = readBufferedHeader(group, start, geometry);
  assert(header !== undefined, "a record begins at this position");
  const from = start - group.start + FRAGMENT_HEADER_BYTES;
  const bytes = group.bytes.slice(from, from + header.length);
  const end = start + FRAGMENT_HEADER_BYTES + header.length;
  const { kind, flags, epoch, syncedDistance } = header;
  const payload = { bytes, from: 0, to: bytes.length };
  return { type: "fragment", start, lsn: end, kind, flags, epoch, syncedDistance, ...payload };
}
