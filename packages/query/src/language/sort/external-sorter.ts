import {
  type AnyDocument,
  ByteReader,
  ByteWriter,
  type DocumentObject,
  type DocumentValue,
  Double,
  ListedObject,
  type Turns,
  chunksOf,
  compareRanges,
  decodeExactAt,
  encodeDocument,
  entriesOf,
  isDate,
} from "@kvs/codec/internal";
import {
  type Environment,
  type KvsError,
  ManyFields,
  type MemoryBudget,
  type Reservation,
  type TurnBudget,
} from "@kvs/env";
import { type MemoryLimits, type OwnedQuota } from "@kvs/protocol/internal";
import { type TemporaryFile } from "@kvs/txn";
import { DecodingMemory } from "../decoding-memory.ts";
import { type DocumentMeta, metaOf, withMeta } from "../document-meta.ts";
import { queryError } from "../query-error.ts";
import { readsStoredBytes } from "../stored/work-limit.ts";
import { type BufferCursor, EntryBuffer, NUMBERS_BYTES } from "./entry-buffer.ts";
import { type SortKey } from "./sort-key.ts";
import { SortKeyWriter } from "./sort-key-writer.ts";
import { type SortSpec } from "./sort-spec.ts";
import {
  type PieceSize,
  type RunCursor,
  type StoredDocument,
  mergedPieces,
} from "./sorted-runs.ts";
import { BLOCK_BYTES, MERGE_BYTES, type SpilledRun, SpilledRuns } from "./spilled-runs.ts";
import { type FilterMemory } from "../filter-memory.ts";

/** What sorts may use. */
export interface SortSpace {
  /** What all requests of the process share. A query reserves it with `chargeQuery`. */
  readonly memory: MemoryBudget;
  /** Bounds decoded values; absent where the process has no limit of memory. */
  readonly decoding?: DecodingMemory | undefined;
  /** Bounds compiled filters; absent where the process has no limit of memory. */
  readonly filters?: FilterMemory | undefined;
  /** Tells work that cannot pause when the turn is spent. */
  readonly budget?: TurnBudget | undefined;
  /** Where what has no room in memory goes; without it, a larger sort is refused. */
  readonly temporaryFile: (() => Promise<TemporaryFile>) | undefined;
  /** Gives back what a walk holds that was left in its middle, without a word. */
  readonly whenLost?: Environment["whenLost"];
  /** The limit of this query, if its caller has one. */
  readonly queryBytes?: number | undefined;
  /** What the query shares with others of its caller. */
  readonly quota?: OwnedQuota | undefined;
}

/** The memory of all requests; `undefined` where the process has no limit of memory. */
export function requestMemoryOf({ memory, decoding }: SortSpace): MemoryBudget | undefined {
  return decoding === undefined ? undefined : memory;
}

/** The space of a query whose caller has limits of memory. */
export function limitedSpace(space: SortSpace, limits: MemoryLimits): SortSpace {
  const { memoryBytes: queryBytes, memoryQuota: quota } = limits;
  if (queryBytes === undefined && quota === undefined) return space;
  const decoding = (space.decoding ?? new DecodingMemory(space.memory)).within(
    queryBytes ?? Infinity,
    quota,
  );
  return { ...space, decoding, queryBytes, quota };
}

/** Reserves `bytes` unconditionally, in the memory of the process and in the query's quota. */
export function chargeQuery({ memory, quota }: SortSpace, bytes: number): Reservation {
  return memory.charge(bytes, undefined, quota);
}

/** What one sort may put on the disk: who has more than that wants an order that is kept. */
const SORT_DISK_BYTES_MAX: number = 16 * 2 ** 30;

/** One sort takes at most this part of the memory of all requests. */
const SHARE = 0.5;
/** All sorts together leave the rest to values that are read and written meanwhile, which would wait for it. */
const SHARE_OF_ALL = 0.75;
/** A sort takes memory in steps. It takes the first when there is no room, too: each document would be a run of its own. */
const STEP_BYTES: number = 1 << 20;
/** The same under a quota, which refuses a sort if the first step does not fit. Most sorts are small. */
const QUOTA_STEP_BYTES: number = 128 << 10;
/** A merge takes at most this part of the memory of its sort, which decides how many runs it reads. */
const MERGE_SHARE = 1 / 4;
const MERGED_RUNS_MIN = 4;
/** A buffer is sorted with few pauses, so it is bounded. Between these bounds, buffers grow with the sort. */
const BUFFER_BYTES = { min: 256 << 10, max: 4 << 20 };
/** Pruning has a fixed cost, so a sort with a small limit waits until it holds this much. */
const PRUNED_MIN = { entries: 64, bytes: 256 << 10 };
/** When memory is full, pruning must remove this part of the limit. Otherwise the sort spills. */
const PRUNED_SHARE_MIN = 1 / 8;
/** The documents that are given out at once. */
const BATCH: PieceSize = { entries: 256, bytes: 256 << 10 };

export interface ExternalSorterOptions {
  readonly sort: SortSpec;
  readonly skip: number;
  /** `Infinity`: all. */
  readonly limit: number;
  readonly space: SortSpace;
  readonly turns: Turns;
}

/**
 * Sorts documents that come one by one, in as much memory as there is; the rest goes to a temporary file.
 *
 *   entry   key (sort-key-writer.ts), string id (varString), `DocumentMeta` (varBytes), document
 *
 * 1. Entries are copied into buffers, and are ordered by the bytes of their keys alone. Buffers and
 *    runs stay in the order of arrival, so the sort is stable.
 * 2. When memory is full, all buffers are merged into one run of the file. The runs are merged
 *    while they are read. If they are too many, groups of them are first merged into a new file.
 * 3. With a limit, the buffers are pruned to the first `skip + limit` entries whenever they hold
 *    twice as many. The last key that stays is the cutoff for the documents that follow.
 * 4. `close` gives everything back, at any moment.
 *
 * Sorting only the keys would cost a random read for each document, and the keys of a large collection do not fit in memory
 * either. The file is deleted as soon as it is open, so a killed process leaves no gigabytes behind.
 */
export class ExternalSorter extends ManyFields {
  readonly #options: ExternalSorterOptions;
  readonly #key: SortKeyWriter;
  readonly #countMax: number;
  readonly #shareBytes: number;
  readonly #stepBytes: number;
  #buffers: EntryBuffer[] = [];
  /** The entries in the buffers, and in the file. */
  #heldCount = 0;
  #spilledCount = 0;
  /** The memory of the buffers, and what the last buffer can still take. */
  #heldBytes = 0;
  #roomBytes = 0;
  #spilled: SpilledRuns | undefined;
  #cutoff: Uint8Array | undefined;
  /** Taken of the budget. */
  readonly #taken: Reservation;
  #fileBytes = 0;

  /** @throws {KvsError} `MEMORY_LIMIT` if the quota has no room for another sort. */
  constructor(options: ExternalSorterOptions) {
    super();
    const { sort, skip, limit, space } = options;
    this.#options = options;
    this.#key = new SortKeyWriter(sort);
    // More than can be counted is no limit.
    this.#countMax = Number.isSafeInteger(skip + limit) ? skip + limit : Infinity;
    this.#shareBytes = Math.min(space.memory.limitBytes * SHARE, space.queryBytes ?? Infinity);
    this.#stepBytes = space.quota === undefined ? STEP_BYTES : QUOTA_STEP_BYTES;
    space.quota?.require(this.#stepBytes);
    this.#taken = chargeQuery(space, this.#stepBytes);
  }

  /** Whether it has a cutoff, so that `isTooLate` may be true. */
  get isFull(): boolean {
    return this.#cutoff !== undefined;
  }

  /**
   * Whether a document is known not to be among those that are asked for.
   *
   * @param key Its key, or the first values of that.
   */
  isTooLate(key: SortKey): boolean {
    if (this.#cutoff === undefined) return false;
    this.#key.write(key);
    const order = this.#compareWith(this.#cutoff);
    return order > 0 || (order === 0 && key.length === this.#options.sort.length);
  }

  /** Tries to take the key for the next `add` from the bytes of a document. Returns whether it has. */
  readKey(document: StoredDocument): boolean {
    return readsStoredBytes(this.#options.turns) && this.#key.tryWriteStored(document);
  }

  /**
   * Takes a copy of one document.
   *
   * @param key Absent right after `readKey` has returned true.
   * @returns What to wait for before the next one, if anything.
   * @throws {KvsError} `QUERY_SORT_TOO_LARGE`; errors of the disk.
   */
  add(document: StoredDocument, key?: SortKey): Promise<void> | undefined {
    if (key !== undefined) this.#key.write(key);
    if (this.#cutoff !== undefined && this.#compareWith(this.#cutoff) >= 0) return undefined;
    const { id = "", data } = document;
    const meta = metaOf(document);
    const metaBytes = meta === undefined ? NO_BYTES : encodeDocument(meta);
    const { buffer: keyBytes, position: keyLength } = this.#key.bytes;
    const mostBytes = keyLength + LENGTHS_BYTES + 3 * id.length + metaBytes.length + data.length;
    const buffer = this.#bufferFor(mostBytes);
    const { writer } = buffer;
    const start = writer.position;
    writer.bytesOf(keyBytes, 0, keyLength);
    if (id === "") writer.u8(0);
    else writer.varString(id);
    if (meta === undefined) writer.u8(0);
    else writer.varBytes(metaBytes);
    writer.bytes(data);
    this.#endEntry(buffer, start, keyLength);
    if (!this.#reserveMemory()) return this.#makeRoom();
    const isWorthIt = this.#heldCount >= PRUNED_MIN.entries || this.#heldBytes >= PRUNED_MIN.bytes;
    return isWorthIt && this.#heldCount >= 2 * this.#countMax ? this.#prune() : undefined;
  }

  /**
   * The documents in order, without those to skip. Nothing is added any more. It is closed before the last of them
   * are given: who has all that it wants may leave the walk as it is.
   */
  async *sorted(): AsyncGenerator<readonly StoredDocument[], void, undefined> {
    const { skip, turns } = this.#options;
    const range = {
      from: skip,
      to: Math.min(this.#countMax, this.#heldCount + this.#spilledCount),
    };
    let left = range.to - range.from;
    if (left <= 0) return;
    const cursors = await (this.#spilled === undefined ? this.#sortBuffers() : this.#openRuns());
    const writer = new ByteWriter({ initialBytes: Math.min(this.#heldBytes, BATCH.bytes) + 1 });
    for await (const { bounds } of mergedPieces(cursors, BATCH, writer, range)) {
      left -= bounds.length / 3;
      if (left <= 0) await this.close();
      if (bounds.length > 0) yield documentsIn(writer.take(), bounds);
      await turns.wait();
    }
  }

  /** Gives memory and file back. A second call does nothing. */
  async close(): Promise<void> {
    this.#dropBuffers();
    this.#taken.release();
    this.#chargeFile(0);
    const spilled = this.#spilled;
    this.#spilled = undefined;
    await spilled?.close();
  }

  /** Compares the latest key with as much of another. No key of a field is the beginning of another. */
  #compareWith(other: Uint8Array): number {
    const { buffer, position } = this.#key.bytes;
    return compareRanges(buffer, 0, position, other, 0, Math.min(position, other.length));
  }

  /** Returns a buffer with room for an entry of this length. Only the first buffer grows by copying. */
  #bufferFor(entryBytes: number): EntryBuffer {
    const neededBytes = entryBytes + NUMBERS_BYTES;
    if (neededBytes > this.#roomBytes) {
      const { min, max } = BUFFER_BYTES;
      const usualBytes = Math.max(min, Math.min(Math.floor(this.#heldBytes / 2), max));
      // Long entries get buffers of their own, because they would leave much of a usual one unused.
      const bytes = neededBytes > usualBytes / 8 ? neededBytes : usualBytes;
      this.#heldBytes += this.#roomBytes;
      this.#roomBytes = bytes;
      const grows = this.#buffers.length === 0 && bytes === usualBytes;
      this.#buffers.push(new EntryBuffer(grows ? undefined : bytes));
    }
    return this.#buffers.at(-1)!;
  }

  #endEntry(buffer: EntryBuffer, start: number, keyBytes: number): void {
    const bytes = buffer.writer.position - start + NUMBERS_BYTES;
    buffer.endEntry(start + keyBytes);
    this.#heldCount++;
    this.#heldBytes += bytes;
    this.#roomBytes -= bytes;
  }

  #dropBuffers(): void {
    this.#buffers = [];
    this.#heldCount = 0;
    this.#heldBytes = 0;
    this.#roomBytes = 0;
  }

  #reserveMemory(): boolean {
    const neededBytes = this.#heldBytes - this.#taken.bytes;
    if (neededBytes <= 0) return true;
    if (this.#taken.bytes + neededBytes > this.#shareBytes) return false;
    const bytes = Math.ceil(neededBytes / this.#stepBytes) * this.#stepBytes;
    const { memory } = this.#options.space;
    if (memory.usedBytes + bytes > memory.limitBytes * SHARE_OF_ALL) return false;
    return this.#taken.tryAdd(bytes);
  }

  async #makeRoom(): Promise<void> {
    const excess = this.#heldCount - this.#countMax;
    if (excess >= 0) await this.#prune();
    if (excess < this.#countMax * PRUNED_SHARE_MIN || !this.#reserveMemory()) await this.#spill();
  }

  async #sortBuffers(): Promise<BufferCursor[]> {
    const buffers = this.#buffers;
    for (const buffer of buffers) await buffer.sortKeys(this.#options.turns);
    return buffers.map((buffer) => buffer.cursor());
  }

  /** Rule 3. Each buffer is released once its first entries are copied, so pruning needs little memory. */
  async #prune(): Promise<void> {
    const { turns } = this.#options;
    const buffers = this.#buffers;
    const counts = await this.#findCutoff();
    this.#dropBuffers();
    for (const count of counts) {
      const cursor = buffers.shift()!.cursor();
      while (cursor.next() && cursor.passed < count) {
        const { bytes, keyFrom, keyTo, valueTo } = cursor;
        const buffer = this.#bufferFor(valueTo - keyFrom);
        const start = buffer.writer.position;
        buffer.writer.bytesOf(bytes, keyFrom, valueTo);
        this.#endEntry(buffer, start, keyTo - keyFrom);
      }
      await turns.wait();
    }
  }

  /** Sets the cutoff. Returns how many entries of each buffer are among those that are asked for. */
  async #findCutoff(): Promise<number[]> {
    const cursors = await this.#sortBuffers();
    const last = { from: this.#countMax - 1, to: this.#countMax };
    for await (const { bytes, bounds } of mergedPieces(cursors, BATCH, undefined, last)) {
      if (bounds.length > 0) this.#cutoff = bytes.slice(bounds[0], bounds[1]);
      await this.#options.turns.wait();
    }
    return cursors.map(({ passed }) => passed);
  }

  /** Writes what is in memory as one run. */
  async #spill(): Promise<void> {
    const spilled = (this.#spilled ??= await this.#newFile());
    await spilled.add(await this.#sortBuffers(), this.#options.turns);
    this.#requireDisk(spilled.sizeBytes);
    this.#spilledCount += this.#heldCount;
    this.#dropBuffers();
    this.#taken.resize(this.#stepBytes);
  }

  async #newFile(): Promise<SpilledRuns> {
    const { space } = this.#options;
    if (space.temporaryFile === undefined) throw tooLarge(this.#shareBytes, "memory");
    return new SpilledRuns(await space.temporaryFile(), chargeQuery(space, 0));
  }

  /** Rule 2. The last run is spilled too, so that the sort holds little memory while it is read. */
  async #openRuns(): Promise<RunCursor[]> {
    const mergeBytes = Math.min(MERGE_BYTES, this.#shareBytes * MERGE_SHARE);
    let spilled = this.#spilled!;
    if (this.#heldCount > 0) await this.#spill();
    this.#taken.release();
    for (;;) {
      await spilled.complete();
      const groups = groupsToMerge(spilled.runs, mergeBytes);
      if (groups.length === 1) return spilled.cursors(spilled.runs, mergeBytes);
      const merged = await this.#newFile();
      this.#spilled = merged;
      try {
        for (const runs of groups)
          await merged.add(spilled.cursors(runs, mergeBytes), this.#options.turns);
      } finally {
        await spilled.close();
      }
      spilled = merged;
    }
  }

  /** @throws {KvsError} `QUERY_SORT_TOO_LARGE` unless the file may have this length. */
  #requireDisk(bytes: number): void {
    if (bytes > SORT_DISK_BYTES_MAX) throw tooLarge(SORT_DISK_BYTES_MAX, "disk");
    this.#chargeFile(bytes);
    const files = this.#options.space.quota?.files;
    if (files !== undefined && files.usedBytes > files.limitBytes)
      throw filesTooLarge(files.limitBytes);
  }

  /** Tells the caller's quota that the file has this length now. */
  #chargeFile(bytes: number): void {
    const files = this.#options.space.quota?.files;
    if (files !== undefined) files.usedBytes += bytes - this.#fileBytes;
    this.#fileBytes = bytes;
  }
}

const NO_BYTES = new Uint8Array(0);
/** The lengths of an id and of a `DocumentMeta` take at most so many bytes. */
const LENGTHS_BYTES = 8;

/**
 * Divides runs into groups of neighbors whose blocks fit in `memoryBytes`, and whose keys do too.
 * A group may exceed that to reach the smallest size that makes progress.
 */
function groupsToMerge(runs: readonly SpilledRun[], memoryBytes: number): SpilledRun[][] {
  const runsMax = Math.max(MERGED_RUNS_MIN, Math.floor(memoryBytes / BLOCK_BYTES));
  const groups: SpilledRun[][] = [[]];
  let keyBytes = 0;
  for (const run of runs) {
    const { length } = groups.at(-1)!;
    keyBytes += run.keyBytes;
    if (length >= runsMax || (length >= 2 && keyBytes > memoryBytes)) {
      groups.push([]);
      keyBytes = run.keyBytes;
    }
    groups.at(-1)!.push(run);
  }
  return groups;
}

/** The documents of some entries. They share `bytes`. */
function documentsIn(bytes: Uint8Array, bounds: readonly number[]): StoredDocument[] {
  const { buffer, byteOffset } = bytes;
  const reader = new ByteReader(bytes);
  const documents: StoredDocument[] = [];
  for (let at = 0; at < bounds.length; at += 3) {
    reader.skip(bounds[at + 1]! - reader.position);
    const id = reader.varString();
    const metaBytes = reader.varint();
    const meta = metaBytes === 0 ? undefined : decodeMeta(reader.bytes(metaBytes));
    const { position } = reader;
    const data = new Uint8Array(buffer, byteOffset + position, bounds[at + 2]! - position);
    documents.push(withMeta({ id: id === "" ? undefined : id, data }, meta));
  }
  return documents;
}

/** Scores and distances are plain numbers, also those that an exact decoding wraps. */
function decodeMeta(bytes: Uint8Array): DocumentMeta {
  const members = entriesOf(decodeExactAt(bytes, 0) as AnyDocument);
  return Object.fromEntries(
    members.map(([name, value]) => [name, value instanceof Double ? value.value : value]),
  );
}

/** About what a value takes on the heap, without the slot that holds it. */
export function sizeOf(value: DocumentValue | SortKey): number {
  if (typeof value === "string") return value.length;
  if (typeof value !== "object" || value === null) return 0;
  if (value.constructor === Object) return sizeOfMembers(value as DocumentObject);
  if (value instanceof Uint8Array) return 100 + value.length;
  if (Array.isArray(value)) return 56 + sizeOfAll(value);
  if (isDate(value)) return 56;
  const lists = ListedObject.listsOf(value);
  if (lists !== undefined)
    return 64 * lists.names.length + sizeOfAll(lists.names) + sizeOfAll(lists.values);
  if (!(value instanceof Map)) return sizeOfMembers(value as DocumentObject);
  let bytes = 56;
  for (const [name, member] of value) bytes += 80 + name.length + sizeOf(member);
  return bytes;
}

/** `Object.entries` takes several times as long as this loop. */
function sizeOfMembers(object: DocumentObject): number {
  let bytes = 56;
  for (const name in object) bytes += 80 + name.length + sizeOf(object[name]!);
  return bytes;
}

function sizeOfAll(values: readonly DocumentValue[]): number {
  let bytes = 8 * values.length;
  for (const chunk of chunksOf(values)) {
    for (let at = 0; at < chunk.length; at++) {
      const value = chunk[at]!;
      if (typeof value !== "number") bytes += sizeOf(value);
    }
  }
  return bytes;
}

function filesTooLarge(maxBytes: number): KvsError {
  const message =
    `this tenant's sorts need more than the ${maxBytes} bytes of temporary files that its storage quota allows; ` +
    "run fewer sorts at once, set a limit, or use a narrower filter";
  return queryError("QUERY_SORT_TOO_LARGE", message, { maxBytes });
}

function tooLarge(maxBytes: number, where: "memory" | "disk"): KvsError {
  return queryError(
    "QUERY_SORT_TOO_LARGE",
    `the sort exceeds its ${where} limit of ${maxBytes} bytes; ` +
      "set a limit, use a narrower filter, or sort by _id, the order in which documents are stored",
    { maxBytes },
  );
}
