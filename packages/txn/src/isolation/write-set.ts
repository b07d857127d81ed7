import { type ByteSlabs, ByteWriter } from "@kvs/codec";
import {
  type Clock,
  MemoryBudget,
  type Reservation,
  type Soon,
  type TurnBudget,
  assert,
} from "@kvs/env/internal";
import {
  MAIN_TREE,
  type Mutation,
  encodeDistinctInTurns,
  writeMutation,
} from "../base/batch-format.ts";
import { type PastWrite, type LockKeySet, type WrittenKeys } from "../store/commit-log.ts";
import {
  type LockKeyRange,
  SEPARATE_LOCKS_MAX,
  isInRange,
  keyOfLockKey,
  treeOfLockKey,
} from "./lock-key.ts";

/** A delete, where the length of a value would be. */
const DELETED = -1;
/** Values lie in chunks of memory: the first value has its own, the next are few in most transactions. */
const SECOND_CHUNK_BYTES = 256;
const CHUNK_BYTES = 4096;
/** Numbers of a write: its chunk × 4096 + its place there, the length, the key's write before or −1. */
const ADDRESS = 0;
const LENGTH = 1;
const BEFORE = 2;
const NUMBERS = 3;
/** Writes for which there is memory at first: as many as V8 keeps on its own heap. */
const FIRST_WRITES = 4;
/** The room after that. Each further array lies outside the heap, and takes microseconds to get. */
const SECOND_WRITES = 32;
const GROWTH = 1.5;
/** What a write takes besides key and value: its places in maps and lists, and its lock. */
const WRITE_OVERHEAD_BYTES = 150;

/** What a transaction wrote to a key: a value, or `undefined` for a delete. */
export interface OwnWrite {
  readonly value: Uint8Array | undefined;
}

/**
 * What a transaction has written and not committed. Values lie one behind the other in chunks of
 * memory, so that a write costs its bytes and little more, and no object.
 */
export class WriteSet {
  /** Where each key's latest write is. */
  readonly #places = new Map<string, number>();
  readonly #chunks: Uint8Array[] = [];
  readonly #copies: ByteSlabs | undefined;
  /** How much of the last chunk is used. */
  #used = 0;
  #valueBytes = 0;
  /** By place: its numbers. */
  #entries: Int32Array | undefined;
  /** Writes, those among them that were written over. */
  #count = 0;
  #lockKeyBytes = 0;
  /** Names in order, made when a range is asked for. New ones are appended: sorting again takes linear time then. */
  #sorted: string[] | undefined;
  #hasNewKeys = false;
  /** By place. */
  #notes: Map<number, string> | undefined;

  /** @param copies Where the first two chunks come from. Default: memory of its own. */
  constructor(copies?: ByteSlabs) {
    this.#copies = copies;
  }

  /** Keys written. */
  get size(): number {
    return this.#places.size;
  }

  /** Bytes that it takes, about. */
  get sizeBytes(): number {
    return this.#valueBytes + this.#lockKeyBytes + this.#count * WRITE_OVERHEAD_BYTES;
  }

  /** Every key written, in no order. */
  lockKeys(): IterableIterator<string> {
    return this.#places.keys();
  }

  /** The same, if they are many. It does not keep the values in memory. */
  get lockKeySet(): LockKeySet | undefined {
    return this.size > SEPARATE_LOCKS_MAX ? this.#places : undefined;
  }

  writtenKeys(): WrittenKeys {
    return { lockKeys: [...this.lockKeys()], lockKeySet: this.lockKeySet };
  }

  /** Its batch, without spare bytes behind it. */
  toBatch(): Uint8Array {
    const writer = new ByteWriter();
    this.encode(writer);
    return writer.toBytes();
  }

  has(lockKey: string): boolean {
    return this.#places.has(lockKey);
  }

  /**
   * The latest write of a key; its value is a view, valid until the next write.
   *
   * @param mark Writes since `mark` told this do not count.
   */
  get(lockKey: string, mark: number = Infinity): OwnWrite | undefined {
    let place = this.#places.get(lockKey) ?? -1;
    while (place >= mark) place = this.#number(place, BEFORE);
    return place < 0 ? undefined : { value: this.#valueAt(place) };
  }

  put(lockKey: string, value: Uint8Array): void {
    if (this.#chunks.length === 0) {
      const chunk = this.#take(value.length);
      chunk.set(value); // `slice` of a Buffer does not copy
      this.#chunks.push(chunk);
    } else {
      this.#chunkFor(value.length).set(value, this.#used);
    }
    this.#add(lockKey, value.length);
    this.#used += value.length;
    this.#valueBytes += value.length;
  }

  delete(lockKey: string): void {
    this.#add(lockKey, DELETED);
  }

  /** Attaches a text to the latest write of a key. It counts towards `sizeBytes`. */
  annotate(lockKey: string, note: string): void {
    (this.#notes ??= new Map()).set(this.#places.get(lockKey)!, note);
    this.#valueBytes += note.length;
  }

  /** Every write in its order, also those that were overwritten. Nothing is written or taken back meanwhile. */
  *pastWrites(): Generator<PastWrite, void, undefined> {
    const firsts = this.#places.keys(); // a map keeps the order in which its keys were first set
    const lockKeys: string[] = [];
    for (let place = 0; place < this.#count; place++) {
      const before = this.#number(place, BEFORE);
      const lockKey = before < 0 ? firsts.next().value! : lockKeys[before]!;
      lockKeys.push(lockKey);
      yield {
        tree: treeOfLockKey(lockKey),
        key: keyOfLockKey(lockKey),
        value: this.#valueAt(place),
        note: this.#notes?.get(place),
        earlier: before < 0 ? undefined : { value: this.#valueAt(before) },
        isOverwritten: this.#places.get(lockKey) !== place,
      };
    }
  }

  /** A moment to go back to. */
  mark(): number {
    return this.#count;
  }

  /** Takes back every write since `mark` told this. Cost: looks at every key, for no place knows its own. */
  rollbackTo(mark: number): void {
    assert(mark <= this.#count, "a savepoint lies in the past");
    if (mark === this.#count) return;
    for (const [lockKey, latest] of this.#places) {
      let place = latest;
      for (; place >= mark; place = this.#number(place, BEFORE))
        this.#lockKeyBytes -= lockKey.length;
      if (place < 0) this.#places.delete(lockKey);
      else if (place !== latest) this.#places.set(lockKey, place);
    }
    while (this.#count > mark) this.#takeBack(--this.#count);
    this.#sorted = undefined;
  }

  /** Whether a key of the range is written. Unlike `namesIn`, it sorts nothing. */
  hasAnyIn(range: LockKeyRange): boolean {
    return this.#places.keys().some((lockKey) => isInRange(lockKey, range));
  }

  /** Names written in a range, in order. */
  namesIn(range: LockKeyRange): string[] {
    if (this.#sorted === undefined || this.#hasNewKeys) {
      this.#sorted = (this.#sorted ?? [...this.#places.keys()]).toSorted(compareLockKeys);
      this.#hasNewKeys = false;
    }
    const sorted = this.#sorted;
    let first = 0;
    for (let high = sorted.length; first < high;) {
      const middle = (first + high) >>> 1;
      if (sorted[middle]! < range.from) first = middle + 1;
      else high = middle;
    }
    let end = first;
    while (end < sorted.length && isInRange(sorted[end]!, range)) end++;
    return sorted.slice(first, end);
  }

  /** Encodes all of it as a batch. @param more Mutations of other keys, which are added. */
  encode(writer: ByteWriter, more: readonly Mutation[] = []): void {
    writer.reset();
    writer.varint(this.#places.size + more.length);
    for (const row of more) {
      const value = row.type === "put" ? row.value : undefined;
      writeMutation(writer, row.tree ?? MAIN_TREE, row.key, value);
    }
    for (const [lockKey, place] of this.#places) {
      writeMutation(writer, treeOfLockKey(lockKey), keyOfLockKey(lockKey), this.#valueAt(place));
    }
  }

  /** As `encode`, over as many turns as it takes. Nothing is written or taken back meanwhile. */
  encodeInTurns(turns: TurnBudget, more: readonly Mutation[] = []): Promise<Uint8Array> {
    return encodeDistinctInTurns(
      this.mutations(more),
      { count: this.size + more.length, bytes: this.sizeBytes },
      turns,
    );
  }

  /** The latest write of each key, after `more`. The values are views. */
  *mutations(more: readonly Mutation[] = []): Generator<Mutation, void, undefined> {
    yield* more;
    for (const [lockKey, place] of this.#places) {
      const [tree, key, value] = [
        treeOfLockKey(lockKey),
        keyOfLockKey(lockKey),
        this.#valueAt(place),
      ];
      yield value === undefined ? { type: "delete", tree, key } : { type: "put", tree, key, value };
    }
  }

  #valueAt(place: number): Uint8Array | undefined {
    const length = this.#number(place, LENGTH);
    if (length === DELETED) return undefined;
    const address = this.#number(place, ADDRESS);
    const from = address % CHUNK_BYTES;
    return this.#chunks[Math.floor(address / CHUNK_BYTES)]!.subarray(from, from + length);
  }

  /** The memory of the latest value is free again. */
  #takeBack(place: number): void {
    this.#valueBytes -= this.#notes?.get(place)?.length ?? 0;
    this.#notes?.delete(place);
    const length = this.#number(place, LENGTH);
    if (length === DELETED) return;
    const address = this.#number(place, ADDRESS);
    this.#chunks.length = Math.floor(address / CHUNK_BYTES) + 1;
    this.#used = address % CHUNK_BYTES;
    this.#valueBytes -= length;
  }

  #number(place: number, which: number): number {
    return this.#entries![place * NUMBERS + which]!;
  }

  #add(lockKey: string, length: number): void {
    const place = this.#count++;
    const before = this.#places.get(lockKey);
    const entries = this.#entriesFor(place);
    entries[place * NUMBERS + ADDRESS] = (this.#chunks.length - 1) * CHUNK_BYTES + this.#used;
    entries[place * NUMBERS + LENGTH] = length;
    entries[place * NUMBERS + BEFORE] = before ?? -1;
    this.#lockKeyBytes += lockKey.length;
    if (before === undefined && this.#sorted !== undefined) {
      this.#sorted.push(lockKey);
      this.#hasNewKeys = true;
    }
    this.#places.set(lockKey, place);
  }

  /** The chunk whose next bytes are free, as many as these. A value lies in one, or has its own. */
  #chunkFor(bytes: number): Uint8Array {
    const last = this.#chunks.at(-1);
    assert(last !== undefined, "the first value has a chunk of its own");
    if (this.#used < CHUNK_BYTES && this.#used + bytes <= last.length) return last;
    const usual = this.#chunks.length === 1 ? SECOND_CHUNK_BYTES : CHUNK_BYTES;
    const chunk = this.#take(Math.max(bytes, usual));
    this.#chunks.push(chunk);
    this.#used = 0;
    return chunk;
  }

  #take(bytes: number): Uint8Array {
    return this.#copies?.take(bytes) ?? new Uint8Array(bytes);
  }

  #entriesFor(place: number): Int32Array {
    const entries = (this.#entries ??= new Int32Array(FIRST_WRITES * NUMBERS));
    if ((place + 1) * NUMBERS <= entries.length) return entries;
    const grown = new Int32Array(Math.max(SECOND_WRITES, Math.ceil(place * GROWTH)) * NUMBERS);
    grown.set(entries);
    this.#entries = grown;
    return grown;
  }
}

/** Names are text of bytes: their order is that of their code units. */
function compareLockKeys(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

/** Transactions that write less are bounded by their number. */
export const FREE_BYTES: number = 64 << 10;
/** What a commit takes in the length of its writes: the batch, the command, and the log's record. */
const COPIES = 3;
/** How often a commit that waits for memory looks whether others have come to wait for its locks. */
const LOOK_MS = 100;

/**
 * Memory for the writes of open transactions.
 *
 * A transaction keeps it for as long as its client likes. If it came out of the budget of requests, a request might
 * have to wait for it, and its client might be the one who has to commit. So transactions have a part of their own, and
 * one that finds none there is refused. A commit waits for requests that end by themselves. One that waits for a
 * lock of the same transaction does not: then the commit goes on without. It waits without an owner, because the request
 * that asks for it may hold all of its owner's share.
 */
export class WriteMemory {
  /** What the writes hold until their transaction ends. */
  readonly held: MemoryBudget;
  readonly #memory: MemoryBudget;
  readonly #clock: Clock;

  constructor(memory: MemoryBudget, clock: Clock) {
    this.#memory = memory;
    this.#clock = clock;
    this.held = new MemoryBudget("transactionWrites", memory);
  }

  /** Runs the commit of so many bytes once there is memory for it, or others wait for the committer. */
  async commit<T>(
    owner: { readonly isAwaited: boolean },
    writeBytes: number,
    body: () => Promise<T>,
  ): Promise<T> {
    // Without a wait, the commit takes its queue position within this call.
    const taking = this.take(owner, writeBytes);
    const copies = taking instanceof Promise ? await taking : taking;
    try {
      return await body();
    } finally {
      copies.release();
    }
  }

  /** Takes the memory as `commit` does. */
  take(owner: { readonly isAwaited: boolean }, writeBytes: number): Soon<Reservation> {
    const bytes = Math.min(COPIES * writeBytes, this.#memory.limitBytes);
    const wait = { clock: this.#clock, lookMs: LOOK_MS, isVain: () => owner.isAwaited };
    return this.#memory.tryTake(bytes) ?? this.#memory.takeUnlessVain(bytes, wait);
  }
}
