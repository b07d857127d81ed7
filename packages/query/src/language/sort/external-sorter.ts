import {
  ByteSlabs,
  type DocumentValue,
  ListedObject,
  type Turns,
  chunksOf,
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
import { queryError } from "../query-error.ts";
import { RUN_ITEMS, sortInTurns } from "./sort-in-turns.ts";
import { type SortKey, compareSortKeys, compareSortValues } from "./sort-key.ts";
import { type SortSpec } from "./sort-spec.ts";
import {
  type EntrySource,
  MemoryRun,
  type SortEntry,
  type SortPlace,
  SortedRuns,
  type StoredDocument,
  mergeRuns,
} from "./sorted-runs.ts";
import { type Comparator, TopK } from "./top-k.ts";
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
/** Runs that are merged at once: each has 32 KiB in memory. */
const RUNS_MAX = 128;
/**
 * What the heap holds of a document beside its bytes: entry, key, id, and the object of its bytes. Measured
 * over 100,000 documents sorted by one text: 349 bytes.
 */
const ENTRY_BYTES = 360;

export interface ExternalSorterOptions {
  readonly sort: SortSpec;
  readonly skip: number;
  /** `Infinity`: all. */
  readonly limit: number;
  readonly space: SortSpace;
  readonly turns: Turns;
  readonly runsMax?: number;
  /**
   * Whether the source has more documents than are added. Documents share memory with their neighbours there, so
   * one that is held by itself would keep much more than its own bytes.
   */
  readonly isSelective?: boolean;
}

/**
 * Sorts documents that come one by one, in as much memory as there is; the rest goes to a temporary file.
 *
 * 1. Documents are held as they are stored: decoded they take up to fifty times as much.
 * 2. What has no room is sorted and written as a run. The runs, and what is in memory at the end, are merged
 *    while they are read.
 * 3. With a limit only the first `skip + limit` are kept, in memory and in each run.
 * 4. `close` gives everything back, at any moment.
 *
 * Sorting only the keys would cost a random read for each document, and the keys of a large collection do not fit in memory
 * either. The file is deleted as soon as it is open, so a killed process leaves no gigabytes behind.
 *
 * Source: Knuth, The Art of Computer Programming, volume 3, 5.4.
 */
export class ExternalSorter extends ManyFields {
  readonly #options: ExternalSorterOptions;
  readonly #compare: Comparator<SortPlace>;
  readonly #countMax: number;
  readonly #shareBytes: number;
  readonly #stepBytes: number;
  readonly #slabs = new ByteSlabs();
  #first: TopK<HeldEntry> | undefined;
  /** The latest entries of `#first`, whose documents all lie in one buffer of their source. */
  readonly #uncopied: HeldEntry[] = [];
  #all: HeldEntry[] = [];
  #runs: SortedRuns | undefined;
  /** Whatever comes after it is not among those that are asked for. */
  #cutoff: SortEntry | undefined;
  #sequence = 0;
  #heldBytes = 0;
  /** The largest key in memory, and that of each run: a merge holds one key of each run decoded. */
  #keyBytes = 0;
  #runKeyBytes: number[] = [];
  /** Taken of the budget. */
  readonly #taken: Reservation;
  #fileBytes = 0;

  /** @throws {KvsError} `MEMORY_LIMIT` if the quota has no room for another sort. */
  constructor(options: ExternalSorterOptions) {
    super();
    const { sort, skip, limit, space } = options;
    this.#options = options;
    this.#compare = placeComparator(sort);
    // More than can be counted is no limit.
    this.#countMax = Number.isSafeInteger(skip + limit) ? skip + limit : Infinity;
    this.#shareBytes = Math.min(space.memory.limitBytes * SHARE, space.queryBytes ?? Infinity);
    this.#first = this.#newFirst();
    this.#stepBytes = space.quota === undefined ? STEP_BYTES : QUOTA_STEP_BYTES;
    space.quota?.require(this.#stepBytes);
    this.#taken = chargeQuery(space, this.#stepBytes);
  }

  /** Whether it holds as many documents as are asked for, so that `isTooLate` may be true. */
  get isFull(): boolean {
    return (this.#first?.last ?? this.#cutoff) !== undefined;
  }

  /**
   * Whether a document would not be among those that are asked for.
   *
   * @param key Its key, or the first values of that.
   */
  isTooLate(key: SortKey): boolean {
    const last = this.#first?.last ?? this.#cutoff;
    if (last === undefined) return false;
    const { sort } = this.#options;
    for (let at = 0; at < key.length; at++) {
      const order = compareSortValues(key[at], last.key[at]) * sort[at]!.direction;
      if (order !== 0) return order > 0;
    }
    return key.length === sort.length;
  }

  /**
   * Takes one document; its bytes stay as they are.
   *
   * @returns What to wait for before the next one, if anything.
   * @throws {KvsError} `QUERY_SORT_TOO_LARGE`; errors of the disk.
   */
  add(document: StoredDocument, key: SortKey): Promise<void> | undefined {
    const keyBytes = sizeOf(key);
    this.#keyBytes = Math.max(this.#keyBytes, keyBytes);
    const bytes = document.data.length + ENTRY_BYTES + keyBytes;
    const entry = {
      key,
      first: key[0],
      sequence: this.#sequence++,
      document,
      bytes,
      isDropped: false,
    };
    if (this.#cutoff !== undefined && this.#compare(entry, this.#cutoff) > 0) return undefined;
    if (this.#first === undefined) {
      if (this.#options.isSelective) entry.document = this.#copyOf(document);
      this.#all.push(entry);
    } else {
      const last = this.#first.push(entry);
      if (last !== undefined) last.isDropped = true;
      if (last !== entry) this.#copyLater(entry);
      this.#heldBytes -= last?.bytes ?? 0;
    }
    this.#heldBytes += bytes;
    return this.#reserveMemory() ? undefined : this.#spill();
  }

  /**
   * The documents in order, without those to skip. Nothing is added any more. It is closed before the last of them
   * are given: who has all that it wants may leave the walk as it is.
   */
  async *sorted(): AsyncGenerator<readonly StoredDocument[], void, undefined> {
    const { skip, limit, turns } = this.#options;
    const entries = await this.#takeSorted();
    if (this.#runs === undefined) {
      const to = Math.min(skip + limit, entries.length);
      for (let at = skip; at < to; at += BATCH_DOCUMENTS) {
        if (at + BATCH_DOCUMENTS >= to) await this.close();
        yield entries.slice(at, Math.min(at + BATCH_DOCUMENTS, to)).map(({ document }) => document);
        await turns.wait(); // decoding them takes the caller longer than the sort took
      }
      return;
    }
    const sources: EntrySource[] = [...(await this.#readRuns()), new MemoryRun(entries)];
    let batch: StoredDocument[] = [];
    let bytes = 0;
    let left = limit;
    for await (const { document } of mergeRuns(sources, this.#compare, { skip, turns })) {
      if (left-- <= 0) break;
      batch.push(document);
      bytes += document.data.length;
      if (batch.length < BATCH_DOCUMENTS && bytes < BATCH_BYTES) continue;
      yield batch;
      batch = [];
      bytes = 0;
    }
    await this.close();
    yield batch;
  }

  /** Gives memory and file back. A second call does nothing. */
  async close(): Promise<void> {
    this.#all = [];
    this.#first = undefined;
    this.#uncopied.length = 0;
    this.#taken.release();
    this.#chargeFile(0);
    const runs = this.#runs;
    this.#runs = undefined;
    await runs?.close();
  }

  #newFirst(): TopK<HeldEntry> | undefined {
    return this.#countMax === Infinity
      ? undefined
      : new TopK<HeldEntry>(this.#compare, this.#countMax);
  }

  #copyOf(document: StoredDocument): StoredDocument {
    return { ...document, data: this.#slabs.copy(document.data, 0, document.data.length) };
  }

  /**
   * A kept document must not hold on to the memory of its neighbors. It is copied once the documents come from other
   * memory, because most are dropped before that if they arrive in the opposite order, as the newest of a collection do.
   */
  #copyLater(entry: HeldEntry): void {
    const first = this.#uncopied[0]?.document.data.buffer;
    if (first !== entry.document.data.buffer || this.#uncopied.length >= UNCOPIED_MAX)
      this.#copyKept();
    this.#uncopied.push(entry);
  }

  #copyKept(): void {
    for (const entry of this.#uncopied) {
      const { document } = entry;
      if (!entry.isDropped) entry.document = { ...document, data: document.data.slice() };
    }
    this.#uncopied.length = 0;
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

  /** Writes what is in memory as one run. */
  async #spill(): Promise<void> {
    const { space, turns, runsMax = RUNS_MAX } = this.#options;
    if (space.temporaryFile === undefined) throw tooLarge(this.#shareBytes, "memory");
    const entries = await this.#takeSorted();
    if (this.#runs !== undefined && this.#runs.count >= runsMax) await this.#mergeAll();
    this.#noteRunKey();
    this.#runs ??= new SortedRuns(await space.temporaryFile());
    await this.#runs.add(entries, turns);
    this.#requireDisk(this.#runs.sizeBytes);
    if (entries.length === this.#countMax) this.#cutoff = entries.at(-1);
    this.#heldBytes = 0;
    this.#taken.resize(this.#stepBytes);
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

  /** @throws {KvsError} `QUERY_SORT_TOO_LARGE` if the runs could not be merged with one more. */
  #noteRunKey(): void {
    this.#runKeyBytes.push(this.#keyBytes);
    this.#keyBytes = 0;
    const maxBytes = this.#options.space.decoding?.maxBytes ?? Infinity;
    if (this.#runKeyBytes.reduce((sum, bytes) => sum + bytes) <= maxBytes) return;
    const message = `the sort keys need more than ${maxBytes} bytes of memory at once; sort by a shorter field`;
    throw queryError("QUERY_SORT_TOO_LARGE", message, { maxBytes });
  }

  /** Makes one run of all, in a file of its own. */
  async #mergeAll(): Promise<void> {
    const before = this.#runs!;
    const merged = new SortedRuns(await this.#options.space.temporaryFile!());
    try {
      const { turns } = this.#options;
      const sources = await this.#readRuns();
      await merged.add(mergeRuns(sources, this.#compare, { skip: 0, turns }), turns);
    } catch (error) {
      await merged.close();
      throw error;
    }
    this.#runs = merged;
    this.#runKeyBytes = [Math.max(...this.#runKeyBytes)];
    await before.close();
  }

  async #readRuns(): Promise<EntrySource[]> {
    const readers = await this.#runs!.readers(this.#options.turns);
    for (const reader of readers) await reader.begin();
    return readers;
  }

  async #takeSorted(): Promise<SortEntry[]> {
    this.#copyKept();
    const held = this.#first?.toArray() ?? this.#all;
    this.#all = [];
    this.#first = this.#newFirst();
    const runItems = Math.min(RUN_ITEMS, Math.ceil(PAUSE_KEY_BYTES / this.#keyBytes));
    return sortInTurns(held, this.#compare, this.#options.turns, runItems);
  }
}

/** Bytes of keys, by `sizeOf`, that are sorted between two pauses: keys that begin alike are compared to their ends. */
const PAUSE_KEY_BYTES: number = 512 << 10;

/** Documents given at once, and bytes of them. */
const BATCH_DOCUMENTS = 256;
const BATCH_BYTES: number = 256 << 10;

interface HeldEntry extends SortEntry {
  document: StoredDocument;
  readonly bytes: number;
  /** True once a sort with a limit has given it up for an earlier one. */
  isDropped: boolean;
}

/** Dropped entries are not counted as memory, so few of them may wait. */
const UNCOPIED_MAX = 512;

/** About what a value takes on the heap, numbers and short texts left out: they are in `ENTRY_BYTES`. */
export function sizeOf(value: DocumentValue | SortKey): number {
  if (typeof value === "string") return value.length;
  if (typeof value !== "object" || value === null) return 0;
  if (value instanceof Uint8Array) return 100 + value.length;
  if (Array.isArray(value)) return 56 + sizeOfAll(value);
  if (isDate(value)) return 56;
  const lists = ListedObject.listsOf(value);
  if (lists !== undefined)
    return 64 * lists.names.length + sizeOfAll(lists.names) + sizeOfAll(lists.values);
  const members = value instanceof Map ? value : Object.entries(value);
  let bytes = 56;
  for (const [name, member] of members as Iterable<[string, DocumentValue]>) {
    bytes += 80 + name.length + sizeOf(member);
  }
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

/** Orders documents by their places; no two are equal. */
function placeComparator(sort: SortSpec): Comparator<SortPlace> {
  const direction = sort[0]?.direction ?? 1;
  const hasMore = sort.length > 1;
  return (left, right) => {
    const order = compareSortValues(left.first, right.first);
    if (order !== 0) return order * direction;
    return (
      (hasMore && compareSortKeys(left.key, right.key, sort)) || left.sequence - right.sequence
    );
  };
}
