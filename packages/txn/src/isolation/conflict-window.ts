import { FreshMap, ManyFields, assert, fairLevel } from "@kvs/env/internal";
import { type Timestamp } from "../base/timestamp.ts";
import { ForgottenWrites, type KeySpaces, NO_SPACES } from "./forgotten-writes.ts";
import { type LockKeyRange, isInRange, spaceOfLockKey, treeOfLockKey } from "./lock-key.ts";
import type { ReadSet } from "./read-set.ts";
import { type WriteSet } from "./write-set.ts";
import type { CommitDependency, LockKeySet } from "../store/commit-log.ts";

/** Keys that the window holds at most: some 100 bytes each. Beyond it, only the groups of some keys are remembered. */
const WINDOW_KEYS_MAX = 200_000;
/** Keys that wait to be indexed at most: the first look-up takes a few milliseconds for them. */
const UNINDEXED_KEYS_MAX = 8192;
/** A batch may begin with rows of the store itself, so its owner is looked for among so many keys. */
const OWNER_KEYS_MAX = 4;

/** The keys of one batch, and when it took effect. */
export interface WindowEntry {
  readonly lockKeys: readonly string[];
  /** `Infinity` while it is under way, unless `promise` has set it. */
  timestamp: Timestamp;
  /** Its place among all batches that were noted, from 1. */
  readonly sequence: number;
  /** The batch while it is under way, when its values cannot be read from the store yet. A blind write has none. */
  batch: Uint8Array | undefined;
  /** The commit's link while the batch is under way, from the moment when others may read it. */
  link: CommitDependency | undefined;
}

/**
 * What was written since the oldest open transaction began: against it a commit is validated. Batches
 * that are under way are in it, so that two commits that overlap in time cannot miss each other.
 *
 * A full window forgets the oldest batches of the owners that have written most, and keeps only the groups of their keys. Every
 * key of such a group counts as written. So the writes of one owner do not fail the transactions of another, which uses other groups.
 *
 * Cost: a look-up for each key that was read; for each range the keys written since.
 * Source: Kung & Robinson, "On Optimistic Methods for Concurrency Control" (1981), backward
 * validation; with the ranges it also covers phantoms.
 */
export class ConflictWindow extends ManyFields {
  readonly #keysMax: number;
  readonly #spaces: KeySpaces;
  readonly #forgotten: ForgottenWrites;
  /** It shrinks beyond so many keys. Batches that are under way can keep it above `#keysMax`, and it must not try at each write then. */
  #shrinksAbove: number;
  /** In the order in which the batches were proposed, which is that of their timestamps. */
  #entries: WindowEntry[] = [];
  /** The latest batch that wrote a key. Call `#index` before a look-up. */
  readonly #latest = new FreshMap<string, WindowEntry>();
  /**
   * The batches behind this sequence are not in `#latest` yet; and how many keys they have. While no transaction is open,
   * a batch leaves the window without a look-up. Its keys are then never hashed.
   */
  #indexedSequence = 0;
  #unindexedKeys = 0;
  /** Batches that came with a set of their keys. These keys are not in `#latest`. */
  readonly #sets = new Map<WindowEntry, LockKeySet>();
  /** Keys of prepared transactions, and how many of these write each: under way for long. */
  readonly #pinned = new Map<string, number>();
  /** Those of large prepared transactions. */
  readonly #pinnedSets = new Set<LockKeySet>();
  /** By tree: the timestamp of its load, which counts as a write of all its keys. Undefined until the first load. */
  #loads: Map<number, Timestamp> | undefined;
  #keyCount = 0;
  #sequence = 0;
  /** Whoever reads below it cannot be validated any more. */
  #floor: Timestamp = 0;

  constructor(keysMax: number = WINDOW_KEYS_MAX, spaces: KeySpaces = NO_SPACES) {
    super();
    this.#keysMax = keysMax;
    this.#shrinksAbove = keysMax;
    this.#spaces = spaces;
    this.#forgotten = new ForgottenWrites(spaces);
  }

  /** Keys in the window. */
  get size(): number {
    return this.#keyCount;
  }

  /** The lowest read timestamp that can be validated. */
  get floor(): Timestamp {
    return Math.max(this.#floor, this.#forgotten.floor);
  }

  /** The writes of which only the groups are known. `nextEntry` does not give their batches. */
  get forgotten(): Pick<ForgottenWrites, "latestTs" | "covers" | "keyInRange"> {
    return this.#forgotten;
  }

  /**
   * Notes a batch that is about to be proposed.
   *
   * @param lockKeySet The same keys, of a large batch: it is then noted and forgotten in constant time.
   */
  note(lockKeys: readonly string[], lockKeySet?: LockKeySet, batch?: Uint8Array): WindowEntry {
    const entry = {
      lockKeys,
      timestamp: Number.POSITIVE_INFINITY,
      sequence: ++this.#sequence,
      batch,
      link: undefined,
    };
    this.#entries.push(entry);
    if (lockKeySet === undefined) this.#unindexedKeys += lockKeys.length;
    else this.#sets.set(entry, lockKeySet);
    if (this.#unindexedKeys > UNINDEXED_KEYS_MAX) this.#index();
    this.#keyCount += lockKeys.length;
    if (this.#keyCount > this.#shrinksAbove) this.#shrink();
    return entry;
  }

  /**
   * Gives a batch that is under way the timestamp that the log has promised it. It is then no
   * conflict for a transaction whose snapshot includes it.
   */
  promise(entry: WindowEntry, timestamp: Timestamp): void {
    entry.timestamp = timestamp;
  }

  /** The batch took effect. */
  settle(entry: WindowEntry, timestamp: Timestamp): void {
    entry.timestamp = timestamp;
    entry.batch = entry.link = undefined;
  }

  /** The batch certainly has no effect. */
  remove(entry: WindowEntry): void {
    const at = this.#entries.indexOf(entry);
    if (at < 0) return; // it has left the window already
    this.#index();
    this.#entries.splice(at, 1);
    this.#keyCount -= entry.lockKeys.length;
    if (this.#sets.delete(entry)) return;
    const left = new Set(entry.lockKeys.filter((lockKey) => this.#latest.get(lockKey) === entry));
    for (const lockKey of left) this.#latest.delete(lockKey);
    for (let older = at - 1; older >= 0 && left.size > 0; older--) {
      const before = this.#entries[older]!;
      if (this.#sets.has(before)) continue;
      for (const lockKey of before.lockKeys)
        if (left.delete(lockKey)) this.#latest.set(lockKey, before);
    }
  }

  /**
   * Notes that a tree was loaded at a timestamp, which is `Infinity` while the load is in progress.
   *
   * @returns The timestamp that was noted before, or 0.
   */
  noteLoad(tree: number, timestamp: Timestamp): Timestamp {
    const before = this.#loads?.get(tree) ?? 0;
    (this.#loads ??= new Map()).set(tree, timestamp);
    return before;
  }

  /** Keys that may be written at any time, until `unpin`: of a transaction that waits for a decision. */
  pin(lockKeys: readonly string[], lockKeySet?: LockKeySet): void {
    if (lockKeySet !== undefined) this.#pinnedSets.add(lockKeySet);
    else
      for (const lockKey of lockKeys)
        this.#pinned.set(lockKey, (this.#pinned.get(lockKey) ?? 0) + 1);
  }

  unpin(lockKeys: readonly string[], lockKeySet?: LockKeySet): void {
    if (lockKeySet !== undefined && this.#pinnedSets.delete(lockKeySet)) return;
    for (const lockKey of lockKeys) {
      const count = this.#pinned.get(lockKey);
      assert(count !== undefined, "only what was pinned is unpinned");
      if (count === 1) this.#pinned.delete(lockKey);
      else this.#pinned.set(lockKey, count - 1);
    }
  }

  /** Whether the key was written after this timestamp, or is being written. */
  isWrittenAfter(lockKey: string, timestamp: Timestamp): boolean {
    if (this.#pinned.size > 0 && this.#pinned.has(lockKey)) return true;
    if (this.#forgotten.covers(lockKey, timestamp)) return true;
    if (this.#isLoadedAfter(lockKey, timestamp)) return true;
    if (this.#sets.size + this.#pinnedSets.size > 0) {
      for (const lockKeys of this.#pinnedSets) if (lockKeys.has(lockKey)) return true;
      for (const [large, lockKeys] of this.#sets) {
        if (large.timestamp > timestamp && lockKeys.has(lockKey)) return true;
      }
    }
    this.#index();
    const entry = this.#latest.get(lockKey);
    return entry !== undefined && entry.timestamp > timestamp;
  }

  /** A key of the range that was written after this timestamp, `undefined` if there is none. */
  writtenInRange(range: LockKeyRange, timestamp: Timestamp): string | undefined {
    if ((this.#loads?.get(range.tree) ?? 0) > timestamp) return range.from;
    for (const pinned of [this.#pinned, ...this.#pinnedSets]) {
      for (const lockKey of pinned.keys()) if (isInRange(lockKey, range)) return lockKey;
    }
    for (let at = this.#entries.length - 1; at >= 0; at--) {
      const entry = this.#entries[at]!;
      if (entry.timestamp <= timestamp) break; // so are all before it
      const found = entry.lockKeys.find((lockKey) => isInRange(lockKey, range));
      if (found !== undefined) return found;
    }
    return this.#forgotten.keyInRange(range, timestamp);
  }

  /** The first batch behind the one with this `sequence` that was written after the timestamp, or is under way. */
  nextEntry(sequence: number, timestamp: Timestamp): WindowEntry | undefined {
    const entries = this.#entries;
    let low = 0;
    for (let high = entries.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (entries[middle]!.sequence <= sequence) low = middle + 1;
      else high = middle;
    }
    while (low < entries.length && entries[low]!.timestamp <= timestamp) low++;
    return entries[low];
  }

  /** The `sequence` of the latest batch that has this key; 0 if the window has none. */
  latestSequenceOf(lockKey: string): number {
    this.#index();
    let sequence = this.#latest.get(lockKey)?.sequence ?? 0;
    for (const [large, lockKeys] of this.#sets)
      if (lockKeys.has(lockKey)) sequence = Math.max(sequence, large.sequence);
    return sequence;
  }

  /** The batches with this key that `nextEntry` would give. It looks through all of those, so the timestamp should be recent. */
  entriesWith(lockKey: string, sequence: number, timestamp: Timestamp): WindowEntry[] {
    const found: WindowEntry[] = [];
    for (let at = this.#entries.length - 1; at >= 0; at--) {
      const entry = this.#entries[at]!;
      if (entry.timestamp <= timestamp || entry.sequence <= sequence) break;
      if (this.#sets.get(entry)?.has(lockKey) ?? entry.lockKeys.includes(lockKey))
        found.push(entry);
    }
    return found;
  }

  /** Whether a later batch than this one is known to have written the key, and is decided. */
  isSuperseded(lockKey: string, { sequence }: WindowEntry): boolean {
    this.#index();
    const latest = this.#latest.get(lockKey);
    return latest !== undefined && latest.sequence > sequence && !isUnderWay(latest);
  }

  /** Forgets what nobody needs who reads at this timestamp or above. */
  trim(timestamp: Timestamp): void {
    assert(timestamp >= this.#floor, "the oldest reader only gets newer");
    let count = 0;
    while (count < this.#entries.length && this.#entries[count]!.timestamp <= timestamp) count++;
    for (let at = 0; at < count; at++) this.#unlist(this.#entries[at]!);
    if (count > 0) this.#entries = this.#entries.slice(count);
    this.#floor = timestamp;
    this.#forgotten.trim(timestamp);
    this.#shrinksAbove = Math.min(this.#shrinksAbove, this.#nextLimit);
  }

  #isLoadedAfter(lockKey: string, timestamp: Timestamp): boolean {
    return this.#loads !== undefined && (this.#loads.get(treeOfLockKey(lockKey)) ?? 0) > timestamp;
  }

  #index(): void {
    if (this.#unindexedKeys === 0) return;
    const entries = this.#entries;
    let at = entries.length;
    while (at > 0 && entries[at - 1]!.sequence > this.#indexedSequence) at--;
    for (; at < entries.length; at++) {
      const entry = entries[at]!;
      if (this.#sets.has(entry)) continue;
      for (const lockKey of entry.lockKeys) this.#latest.set(lockKey, entry);
    }
    this.#indexedSequence = this.#sequence;
    this.#unindexedKeys = 0;
  }

  /** Forgets half of the keys, as far as they are decided. Each owner keeps its newest ones, up to the same number. */
  #shrink(): void {
    const entries = this.#entries;
    const owners = entries.map((entry) => this.#ownerOf(entry));
    const counts = new Map<string | undefined, number>();
    for (const [at, owner] of owners.entries())
      counts.set(owner, (counts.get(owner) ?? 0) + entries[at]!.lockKeys.length);
    const level = fairLevel(counts.values(), this.#keyCount / 2);
    this.#entries = [];
    for (const [at, entry] of entries.entries()) {
      const { lockKeys, timestamp } = entry;
      const count = counts.get(owners[at])!;
      if (isUnderWay(entry) || (count <= level && lockKeys.length > 0)) {
        this.#entries.push(entry);
        continue;
      }
      counts.set(owners[at], count - lockKeys.length);
      this.#forgotten.add(lockKeys, timestamp);
      this.#unlist(entry);
    }
    this.#shrinksAbove = this.#nextLimit;
  }

  get #nextLimit(): number {
    return Math.max(this.#keysMax, this.#keyCount + this.#keysMax / 4);
  }

  #ownerOf({ lockKeys }: WindowEntry): string | undefined {
    for (let at = 0; at < Math.min(lockKeys.length, OWNER_KEYS_MAX); at++) {
      const owner = this.#spaces.ownerOf(spaceOfLockKey(lockKeys[at]!));
      if (owner !== undefined) return owner;
    }
    return undefined;
  }

  /** Takes a batch out of everything but `#entries`. */
  #unlist(entry: WindowEntry): void {
    this.#keyCount -= entry.lockKeys.length;
    if (this.#sets.size > 0 && this.#sets.delete(entry)) return;
    if (entry.sequence > this.#indexedSequence) {
      this.#unindexedKeys -= entry.lockKeys.length;
      return;
    }
    for (const lockKey of entry.lockKeys) {
      if (this.#latest.get(lockKey) === entry) this.#latest.delete(lockKey);
    }
  }
}

function isUnderWay({ timestamp, link }: WindowEntry): boolean {
  return timestamp === Infinity || link !== undefined;
}

/** What others changed: a key, or nobody can tell any more. */
export interface FoundConflict {
  readonly lockKey: string | undefined;
  /** True if the transaction has only read the key, so that `snapshot` would have let it commit. */
  readonly isOfRead?: boolean;
}

/**
 * Whether others have written, since a transaction's read timestamp, what it writes or has read.
 *
 * @param writes `undefined`: they are not looked at. So with `reads`.
 * @returns The first that is found, `undefined` if there is none.
 */
// oxlint-disable-next-line eslint/max-params -- both sets, and against what and since when
export function findConflict(
  window: ConflictWindow,
  timestamp: Timestamp,
  writes: Pick<WriteSet, "lockKeys"> | undefined,
  reads: ReadSet | undefined,
): FoundConflict | undefined {
  if (timestamp < window.floor) return { lockKey: undefined };
  if (writes !== undefined) {
    for (const lockKey of writes.lockKeys())
      if (window.isWrittenAfter(lockKey, timestamp)) return { lockKey };
  }
  const lockKey = reads?.firstChange(window, timestamp);
  return lockKey === undefined ? undefined : { lockKey, isOfRead: true };
}
