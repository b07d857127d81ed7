/**
 * The files of a log: which there are, and how their names change. Nothing here looks into records.
 *
 *            ┌─ dropBefore: unlink, or rename to a spare ◀──────────────┐
 *     head │ … │ begun │ tail │ spare │ spare │       segment.new ──▶ spare (prepare)
 *
 * 1. Bases are contiguous from head to the last spare, at every moment and after every crash:
 *    names change one at a time, each followed by `syncDirectory`, and the head goes first. So a
 *    missing base in between is damage (see find-segments.ts for names that do not last).
 * 2. A `.wal` file has its full length from the moment it gets that name.
 * 3. A segment is prepared without a header: fresh ones are zeros, recycled ones keep their stale
 *    bytes, which no reader takes for records of their new place (see log-cursor.ts).
 * 4. One change of names at a time (`#changes`).
 * 5. A segment is marked as continued only while a later segment holds the end of a durable record.
 */
import {
  type Environment,
  type File,
  Mutex,
  assert,
  isKvsError,
  syncParents,
  readFullyAt,
} from "@kvs/env/internal";

import { type FoundSegment, findSegments, repairNames } from "./find-segments.ts";
import { Geometry } from "./geometry.ts";
import {
  CONTINUED_MARK,
  LOG_ID_BYTES,
  type LogIdentity,
  MARK,
  MARK_OFFSET,
  NEW_SEGMENT_NAME,
  SEGMENT_HEADER_BYTES,
  decodeSegmentHeader,
  emptyDroppedHeader,
  encodeSegmentHeader,
  isContinued,
  pathIn,
  segmentName,
  toIdentity,
} from "./segment-format.ts";
import { damaged, truncated } from "./wal-error.ts";

export interface NewLog {
  readonly segmentBytes: number;
  readonly startPosition: number;
}

export class SegmentSet {
  readonly geometry: Geometry;
  readonly identity: LogIdentity;
  readonly directory: string;
  readonly #environment: Environment;
  readonly #changes: Mutex = new Mutex();
  /** In order of their bases. */
  readonly #segments: FoundSegment[];
  readonly #isReadOnly: boolean;
  /** How long a `segment.new` may be that a failed attempt has left. */
  #leftoverBytes = 0;
  /** The segments before this position are marked as continued, or wait for their mark. */
  #continuedTo: number;
  /** The files of the segments before this position are never recycled. */
  #retiredTo = 0;
  #isClosed = false;

  private constructor(
    environment: Environment,
    directory: string,
    found: readonly FoundSegment[],
    isReadOnly: boolean,
  ) {
    const header = found[0]?.header;
    assert(header !== undefined, "a log's first segment has begun");
    this.#environment = environment;
    this.directory = directory;
    this.#segments = [...found];
    this.#isReadOnly = isReadOnly;
    this.#continuedTo = (found.find((each) => each.wasContinued !== true) ?? found.at(-1)!).base;
    this.identity = toIdentity(header.logId);
    this.geometry = new Geometry(header.base, header.segmentBytes);
    this.geometry.plan(found.map(({ base, bytes }) => ({ base, segmentBytes: bytes })));
  }

  /**
   * Opens the files of an existing log.
   *
   * @returns `undefined` if the directory holds no segment.
   * @throws {KvsError} `WAL_DAMAGED` if files are missing, of a wrong length, or of several logs;
   *   `WAL_UNSUPPORTED`; errors of the disk.
   */
  static async open(
    environment: Environment,
    directory: string,
    readOnly: boolean,
  ): Promise<SegmentSet | undefined> {
    const found = await findSegments(environment, directory, readOnly);
    if (found === undefined) return undefined;
    if (readOnly) return new SegmentSet(environment, directory, found.segments, readOnly);
    try {
      const named = await repairNames(environment, directory, found);
      return new SegmentSet(environment, directory, named, readOnly);
    } catch (error) {
      for (const { file } of found.segments) await file.close();
      throw error;
    }
  }

  /**
   * Makes an empty log, durable when this returns. A crash before leaves no segment: the first one
   * gets its name when it is whole.
   */
  static async create(
    environment: Environment,
    directory: string,
    options: NewLog,
  ): Promise<SegmentSet> {
    const { disk } = environment;
    const { startPosition: base, segmentBytes } = options;
    await disk.makeDirectory(directory);
    await syncParents(environment.disk, directory);
    const logId = environment.random.fill(new Uint8Array(LOG_ID_BYTES));
    const previousLsn = base + SEGMENT_HEADER_BYTES;
    const bytes = new Uint8Array(SEGMENT_HEADER_BYTES);
    encodeSegmentHeader(bytes, 0, { segmentBytes, logId, base, previousLsn, epoch: 1 });
    const newPath = pathIn(directory, NEW_SEGMENT_NAME);
    const file = await disk.open(newPath, { create: true });
    try {
      await file.truncate(0); // an earlier attempt may have wanted longer segments
      await file.allocate(0, segmentBytes);
      await file.writeDurableAt(bytes, 0);
      await disk.rename(newPath, pathIn(directory, segmentName(base)));
      await disk.syncDirectory(directory);
    } catch (error) {
      await file.close();
      throw error;
    }
    const header = decodeSegmentHeader(bytes)!;
    const path = pathIn(directory, segmentName(base));
    const first = { base, bytes: segmentBytes, path, file, header };
    return new SegmentSet(environment, directory, [first], false);
  }

  /** Base of the oldest segment. */
  get headBase(): number {
    return this.#segments[0]!.base;
  }

  /** Base of the last segment, spare ones included. */
  get lastBase(): number {
    return this.#segments.at(-1)!.base;
  }

  /** Where the last segment ends. */
  get preparedEnd(): number {
    const { base, bytes } = this.#segments.at(-1)!;
    return base + bytes;
  }

  get count(): number {
    return this.#segments.length;
  }

  has(base: number): boolean {
    return base >= this.headBase && base <= this.lastBase;
  }

  /** The newest segment that had begun when the log was opened. */
  lastBegunBase(): number {
    const begun = this.#segments.findLast(({ header }) => header !== undefined);
    assert(begun !== undefined, "a log has a segment that has begun");
    return begun.base;
  }

  /** Path of the segment at `base`, for messages. */
  pathOf(base: number): string {
    const segment = this.has(base) ? this.#segments[this.#indexOf(base)] : undefined;
    return segment?.path ?? pathIn(this.directory, segmentName(base));
  }

  /** The file of a segment that is there. Stays open until the segment is dropped. */
  fileOf(base: number): File {
    return this.#segments[this.#indexOf(base)]!.file;
  }

  /**
   * Reads from a segment until `target` is full.
   *
   * @returns Bytes read; 0 if there is no such segment above the head.
   * @throws {KvsError} `WAL_TRUNCATED` if the segment was dropped, before or meanwhile.
   */
  async read(base: number, target: Uint8Array, offset: number): Promise<number> {
    if (base < this.headBase) throw truncated(base, this.headBase);
    if (base > this.lastBase) return 0;
    const count = await readFullyAt(this.fileOf(base), target, offset);
    // The file may have become another segment while it was read.
    if (base < this.headBase) throw truncated(base, this.headBase);
    return count;
  }

  /**
   * Writes a stretch of the log to its place, durably. Where it goes over several segments, which are all
   * there, each part is durable before the next begins: a segment's header never is before what it follows.
   */
  async write(position: number, bytes: Uint8Array, mayBlock: boolean = false): Promise<void> {
    for (let done = 0; done < bytes.length;) {
      const base = this.geometry.baseOf(position + done);
      const offset = position + done - base;
      const part = bytes.subarray(done, done + this.geometry.bytesAt(base) - offset);
      await this.fileOf(base).writeDurableAt(part, offset, mayBlock);
      done += part.length;
    }
  }

  /** End of the last fragment before the segment at `base`, which has begun. */
  async previousLsnOf(base: number): Promise<number> {
    const bytes = new Uint8Array(SEGMENT_HEADER_BYTES);
    await this.read(base, bytes, 0);
    const header = decodeSegmentHeader(bytes);
    if (header === undefined || header.base !== base) {
      const path = this.pathOf(base);
      throw damaged(`the segment ${path} has no valid header`, { path, offset: 0 });
    }
    return header.previousLsn;
  }

  /**
   * Makes sure that there are segments for all positions before `end`.
   *
   * @throws {KvsError} `DISK_FULL`, `DISK_TOO_MANY_FILES`: nothing changed. Others are final.
   */
  async prepareTo(end: number): Promise<void> {
    // Nobody may be waiting for this any more. After `close` the directory is no longer ours to change.
    while (this.preparedEnd < end && !this.#isClosed)
      await this.#changes.run(() => this.#prepareNext(end));
  }

  /**
   * Drops the segments below `base`, oldest first; keeps up to `sparesMax` of them, under new
   * names, behind the last one, as long as no more than that many lie behind `tailBase`.
   * `base` is asked before each one, because a reader may claim the log meanwhile.
   *
   * @throws {KvsError} `DISK_FULL`: what is left of them stays. Others are final.
   */
  async dropBefore(base: () => number, tailBase: number, sparesMax: number): Promise<void> {
    assert(base() <= tailBase, "the segment that is written to stays");
    await this.#changes.run(async () => {
      while (this.headBase < base()) await this.#dropHead(tailBase, sparesMax);
    });
  }

  /** Removes every segment behind `base`, the last one first. */
  async dropAfter(base: number): Promise<void> {
    this.#continuedTo = Math.min(this.#continuedTo, base);
    await this.#changes.run(async () => {
      if (!(await isContinued(this, base))) return;
      await this.fileOf(base).writeDurableAt(new Uint8Array(CONTINUED_MARK.length), MARK_OFFSET);
    });
    await this.dropBehind(() => base + 1);
  }

  /**
   * Marks the segments before the one that holds `durableLsn` as continued, so that an open notices
   * if the later files are missing. Nothing waits for a mark: a log without it is merely unchecked.
   *
   * @returns `undefined` if there is nothing to mark, which is usual.
   * @throws {KvsError} `DISK_FULL`: some segments stay unmarked. Others are final.
   */
  markContinued(durableLsn: number): Promise<void> | undefined {
    const from = Math.max(this.#continuedTo, this.headBase);
    const to = this.geometry.baseBefore(durableLsn);
    if (to <= from || this.#isClosed) return undefined;
    this.#continuedTo = to;
    return this.#changes.run(async () => {
      for (let base = Math.max(from, this.headBase); base < to; base = this.geometry.endOf(base)) {
        await this.fileOf(base).writeDurableAt(CONTINUED_MARK, MARK_OFFSET);
      }
    });
  }

  /**
   * As `dropBehind`, and keeps the remaining files from being recycled when they are dropped.
   *
   * @returns The position from which all files will be new.
   */
  retireFiles(end: () => number): Promise<number> {
    return this.changeAfter(end, () => (this.#retiredTo = this.preparedEnd));
  }

  /**
   * Removes the segments that begin at `end` or later. The log may go on meanwhile: `end` is asked before each one.
   *
   * @throws {KvsError} `DISK_FULL`: what is left of them stays. Others are final.
   */
  dropBehind(end: () => number): Promise<void> {
    return this.changeAfter(end, () => undefined);
  }

  /** As `dropBehind`, and then calls `change` while no segment is being made: it may plan other lengths. */
  changeAfter<T>(end: () => number, change: () => T): Promise<T> {
    return this.#changes.run(async () => {
      while (this.lastBase >= end()) await this.#dropLast();
      return change();
    });
  }

  /** Closes every file. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#changes.run(async () => {
      for (const { file } of this.#segments) await file?.close();
    });
  }

  #indexOf(base: number): number {
    const segments = this.#segments;
    let low = 0;
    for (let high = segments.length - 1; low < high;) {
      const middle = (low + high) >>> 1;
      if (segments[middle]!.base < base) low = middle + 1;
      else high = middle;
    }
    assert(segments[low]!.base === base, "a segment of this log is there");
    return low;
  }

  async #prepareNext(end: number): Promise<void> {
    const base = this.preparedEnd;
    const bytes = this.geometry.bytesAt(base);
    if (base >= end) return; // someone else made it while we waited
    assert(!this.#isReadOnly, "a log opened for reading makes no segments");
    const { disk } = this.#environment;
    const newPath = pathIn(this.directory, NEW_SEGMENT_NAME);
    const file = await disk.open(newPath, { create: true });
    try {
      if (this.#leftoverBytes > bytes) await file.truncate(0);
      this.#leftoverBytes = bytes;
      await file.allocate(0, bytes);
      await disk.rename(newPath, this.pathOf(base));
      this.#leftoverBytes = 0;
    } catch (error) {
      await file.close();
      // Give the space back: it may be all there was. What is left is overwritten by the next try.
      await disk.unlink(newPath).catch(() => undefined);
      throw error;
    }
    await disk.syncDirectory(this.directory);
    this.#segments.push({ base, bytes, path: this.pathOf(base), file, header: undefined });
  }

  async #dropHead(tailBase: number, sparesMax: number): Promise<void> {
    const { disk } = this.#environment;
    const spares =
      this.#segments.length - 1 - this.#segments.findLastIndex((each) => each.base <= tailBase);
    // Readers are refused from here on; a failure below closes the log anyway.
    const dropped = this.#segments.shift()!;
    const { path, bytes } = dropped;
    const base = this.preparedEnd;
    const fits = bytes === this.geometry.bytesAt(base);
    const isReused = spares < sparesMax && fits && dropped.base >= this.#retiredTo;
    try {
      await this.#mark(dropped);
      if (isReused) await disk.rename(path, this.pathOf(base));
    } catch (error) {
      if (isKvsError(error, "DISK_FULL")) this.#segments.unshift(dropped);
      throw error;
    }
    if (isReused) {
      await disk.syncDirectory(this.directory);
      const { file } = dropped;
      this.#segments.push({ base, bytes, path: this.pathOf(base), file, header: undefined });
    } else {
      try {
        await disk.unlink(path);
      } catch (error) {
        if (!isKvsError(error, "DISK_DENIED")) throw error;
        await dropped.file.close(); // Windows may keep a file while it is open
        await disk.unlink(path);
      }
      await disk.syncDirectory(this.directory);
      await dropped.file.close();
    }
  }

  async #dropLast(): Promise<void> {
    // From here on nobody counts on it: a writer that needs one waits until it can be made anew.
    const last = this.#segments.pop()!;
    try {
      await this.#mark(last);
    } catch (error) {
      if (isKvsError(error, "DISK_FULL")) this.#segments.push(last);
      throw error;
    }
    await last.file.close();
    await this.#environment.disk.unlink(last.path);
    await this.#environment.disk.syncDirectory(this.directory);
  }

  /**
   * Writes into the file that it is no segment any more, before its name says so: should the name
   * come back, nobody takes it for one. A file that has not begun loses the header of its old place,
   * so that it is not taken for a spare that was just recycled.
   */
  async #mark({ base, file }: FoundSegment): Promise<void> {
    const bytes = new Uint8Array(SEGMENT_HEADER_BYTES);
    await readFullyAt(file, bytes, 0);
    if (decodeSegmentHeader(bytes)?.base === base) {
      await file.writeDurableAt(MARK, MARK_OFFSET);
      return;
    }
    await file.writeDurableAt(emptyDroppedHeader(), 0);
  }
}
