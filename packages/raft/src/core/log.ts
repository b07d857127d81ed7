/**
 * The log as the core sees it: identities of all entries, payloads of the recent ones.
 *
 *   base        handed to Ready    last
 *     |  compacted  |                |
 *   ──┴─────────────┴────────────────┴─▶ index
 *        persistedIndex somewhere between base and "handed to Ready"
 *
 * 1. Terms of all entries in (base, last] are in memory; payloads from `firstCachedIndex` on.
 * 2. What was not handed to a Ready, or is not persisted, is never evicted. What is not applied is
 *    evicted only on a withdrawn node.
 * 3. `persistedIndex` never exceeds what is durable, even if entries were cut off and replaced
 *    while a write was under way.
 * 4. A damaged entry has an identity, but is never read or acknowledged.
 */
import { assert } from "@kvs/env/internal";

import type { Configuration } from "./configuration.ts";
import { bytesOf, type EntryBatch, lastIndexOf, limitBatch, sliceBatch } from "./entry.ts";
import { type LogIndex, type NodeId, type Term } from "./ids.ts";

export class RaftLog {
  readonly #spans: TermSpans;
  readonly #reader: EntryReader;
  /** Contiguous, the last one ends at `lastIndex`; `#cache[#head]` is the oldest one held. */
  #cache: EntryBatch[] = [];
  #head = 0;
  #cacheBytes = 0;
  #persistedIndex: LogIndex;
  /** The first entry that no Ready has carried yet. */
  #unhandedFrom: LogIndex;
  /** Entries from here on were carried by a Ready and cut off afterwards; 0: none. */
  #cutFrom: LogIndex = 0;
  #damaged: readonly DamagedRange[];

  constructor(loaded: LoadedLog, reader: EntryReader) {
    this.#spans = new TermSpans(loaded.base.index, loaded.base.term);
    this.#reader = reader;
    for (const [at, span] of loaded.runs.entries()) {
      assert(
        span.firstIndex === this.#spans.lastIndex + 1,
        "the spans of a loaded log are contiguous",
      );
      const end = (loaded.runs[at + 1]?.firstIndex ?? loaded.lastIndex + 1) - 1;
      this.#spans.append(end, span.term);
    }
    assert(
      this.#spans.lastIndex === loaded.lastIndex,
      "the spans of a loaded log reach its last entry",
    );
    this.#persistedIndex = loaded.lastIndex;
    this.#unhandedFrom = loaded.lastIndex + 1;
    this.#damaged = loaded.damaged;
  }

  get baseIndex(): LogIndex {
    return this.#spans.baseIndex;
  }

  get baseTerm(): Term {
    return this.#spans.baseTerm;
  }

  get lastIndex(): LogIndex {
    return this.#spans.lastIndex;
  }

  get lastTerm(): Term {
    return this.#spans.lastTerm;
  }

  /** The last entry that a crash would leave, together with all before it. */
  get persistedIndex(): LogIndex {
    return this.#persistedIndex;
  }

  get damaged(): readonly DamagedRange[] {
    return this.#damaged;
  }

  /** The term of an entry or of the base; `UNKNOWN_TERM` outside of the log. */
  termAt(index: LogIndex): Term {
    return this.#spans.termAt(index);
  }

  /** Whether the log holds this very entry; by log matching, then all before it too. */
  matches(index: LogIndex, term: Term): boolean {
    return this.#spans.termAt(index) === term && term !== UNKNOWN_TERM;
  }

  /** Where to look next for the last common entry with a log that has `term` at `index`. */
  lastIndexAtOrBelow(index: LogIndex, term: Term): LogIndex {
    return this.#spans.lastIndexAtOrBelow(index, term);
  }

  /** The first entry of `batch` that this log lacks or has with another term; `undefined`: none. */
  firstDifference(batch: EntryBatch): LogIndex | undefined {
    const end = lastIndexOf(batch);
    let at = Math.max(batch.firstIndex, this.baseIndex + 1);
    while (at <= end) {
      if (at > this.lastIndex || this.#spans.termAt(at) !== batch.term) return at;
      at = this.#spans.endOfSpan(at) + 1;
    }
    return undefined;
  }

  append(batch: EntryBatch): void {
    assert(batch.firstIndex === this.lastIndex + 1, "entries are appended without a gap");
    this.#spans.append(lastIndexOf(batch), batch.term);
    this.#cache.push(batch);
    this.#cacheBytes += bytesOf(batch);
  }

  /** Cuts off the entries from `index` on. The caller knows that none of them is committed. */
  truncate(index: LogIndex): void {
    this.#spans.truncate(index);
    this.#persistedIndex = Math.min(this.#persistedIndex, index - 1);
    if (index < this.#unhandedFrom) {
      this.#cutFrom = this.#cutFrom === 0 ? index : Math.min(this.#cutFrom, index);
      this.#unhandedFrom = index;
    }
    while (this.#cache.length > this.#head && lastIndexOf(this.#cache.at(-1)!) >= index) {
      const batch = this.#cache.pop()!;
      this.#cacheBytes -= bytesOf(batch);
      if (batch.firstIndex < index) {
        const kept = sliceBatch(batch, batch.firstIndex, index);
        this.#cache.push(kept);
        this.#cacheBytes += bytesOf(kept);
      }
    }
    this.#clipDamage(0, index - 1);
  }

  /** Drops the entries up to `index`. */
  compact(index: LogIndex): void {
    assert(index <= this.#persistedIndex, "only durable entries are compacted");
    this.#spans.compact(index);
    while (this.#head < this.#cache.length && lastIndexOf(this.#cache[this.#head]!) <= index) {
      this.#dropHead();
    }
    this.#clipDamage(index + 1, this.lastIndex);
  }

  /** Replaces the whole log by an empty one behind `index`. The new base is durable already. */
  reset(index: LogIndex, term: Term): void {
    this.#spans.reset(index, term);
    this.#cache = [];
    this.#head = 0;
    this.#cacheBytes = 0;
    this.#persistedIndex = index;
    this.#unhandedFrom = index + 1;
    this.#cutFrom = 0;
    this.#damaged = [];
  }

  /**
   * Entries from `from` to `to`, both inclusive, as many from the start as weigh `maxBytes`, but at
   * least one; none from the first damaged one on.
   *
   * @returns `undefined` while the store loads them.
   */
  read(from: LogIndex, to: LogIndex, maxBytes: number): readonly EntryBatch[] | undefined {
    assert(from > this.baseIndex && to <= this.lastIndex, "what is read is in the log");
    const end = Math.min(to, this.readableTo(from));
    if (from > end) return [];
    const position = this.#find(from);
    if (position === -1) {
      return this.#reader.read(from, Math.min(end, this.firstCachedIndex - 1), maxBytes);
    }
    return this.#collect(position, from, { end, maxBytes });
  }

  /** The last entry that can be read without meeting damage, reading from `from` on. */
  readableTo(from: LogIndex): LogIndex {
    for (const range of this.#damaged) if (range.to >= from) return range.from - 1;
    return this.lastIndex;
  }

  /** The damage up to an index, which acknowledgements must not exceed: just before the first. */
  soundTo(index: LogIndex): LogIndex {
    const first = this.#damaged[0];
    return first === undefined ? index : Math.min(index, first.from - 1);
  }

  /** Removes the entries of [from, to] from the damaged ones: they are durable again. */
  repaired(from: LogIndex, to: LogIndex): void {
    const left: DamagedRange[] = [];
    for (const range of this.#damaged) {
      if (range.from < from) left.push({ from: range.from, to: Math.min(range.to, from - 1) });
      if (range.to > to) left.push({ from: Math.max(range.from, to + 1), to: range.to });
    }
    this.#damaged = left;
  }

  /** What has to be written since the last call: where to cut first, and what to append. */
  takeUnhanded(): { readonly cutFrom: LogIndex; readonly entries: readonly EntryBatch[] } {
    const cutFrom = this.#cutFrom;
    this.#cutFrom = 0;
    if (this.#unhandedFrom > this.lastIndex) return { cutFrom, entries: [] };
    const position = this.#find(this.#unhandedFrom);
    assert(position !== -1, "entries that were never written are in memory");
    const limits = { end: this.lastIndex, maxBytes: Number.POSITIVE_INFINITY };
    const entries = this.#collect(position, this.#unhandedFrom, limits);
    this.#unhandedFrom = this.lastIndex + 1;
    return { cutFrom, entries };
  }

  get hasUnhanded(): boolean {
    return this.#cutFrom !== 0 || this.#unhandedFrom <= this.lastIndex;
  }

  /** Notes that the entries up to `index` are durable, and were not cut off meanwhile. */
  persisted(index: LogIndex): void {
    assert(index < this.#unhandedFrom, "only what a Ready carried can be durable");
    if (index > this.#persistedIndex) this.#persistedIndex = index;
  }

  /** Frees memory above `maxBytes`, oldest first. Keeps what is not durable or not applied. */
  evict(maxBytes: number, appliedIndex: LogIndex): void {
    const bound = Math.min(this.#persistedIndex, appliedIndex, this.#unhandedFrom - 1);
    while (this.#cacheBytes > maxBytes && this.#head < this.#cache.length) {
      if (lastIndexOf(this.#cache[this.#head]!) > bound) return;
      this.#dropHead();
    }
  }

  /** Gives back room for more. */
  pack(): void {
    this.#cache = this.#cache.slice(this.#head);
    this.#head = 0;
    this.#spans.pack();
  }

  /** The payloads from this entry on are in memory. */
  get firstCachedIndex(): LogIndex {
    return this.#cache[this.#head]?.firstIndex ?? this.lastIndex + 1;
  }

  get cacheBytes(): number {
    return this.#cacheBytes;
  }

  #dropHead(): void {
    this.#cacheBytes -= bytesOf(this.#cache[this.#head]!);
    this.#cache[this.#head] = DROPPED; // the place stays for a while, what stood there must not
    this.#head++;
    if (this.#head < CACHE_HOLES_MAX || this.#head * 2 < this.#cache.length) return;
    this.#cache = this.#cache.slice(this.#head);
    this.#head = 0;
  }

  /** The position of the cached batch with this entry, or -1. */
  #find(index: LogIndex): number {
    const cache = this.#cache;
    const low = this.#head;
    const high = cache.length - 1;
    if (low > high || cache[low]!.firstIndex > index || index > this.lastIndex) return -1;
    if (cache[high]!.firstIndex <= index) return high; // the newest batch, nearly always
    return lastStartAt(cache, index, low);
  }

  #collect(
    position: number,
    from: LogIndex,
    limits: { readonly end: LogIndex; readonly maxBytes: number },
  ): EntryBatch[] {
    const collected: EntryBatch[] = [];
    let leftBytes = limits.maxBytes;
    let index = from;
    for (let at = position; index <= limits.end; at++) {
      const batch = this.#cache[at]!;
      const last = Math.min(lastIndexOf(batch), limits.end);
      const wanted = sliceBatch(batch, index, last + 1);
      const bytes = bytesOf(wanted);
      if (bytes > leftBytes) {
        if (collected.length === 0 || leftBytes > 0) {
          const limited = limitBatch(wanted, leftBytes);
          if (collected.length === 0 || bytesOf(limited) <= leftBytes) collected.push(limited);
        }
        break;
      }
      collected.push(wanted);
      leftBytes -= bytes;
      index = last + 1;
    }
    return collected;
  }

  #clipDamage(from: LogIndex, to: LogIndex): void {
    if (this.#damaged.length === 0) return;
    this.#damaged = this.#damaged
      .map((range) => ({ from: Math.max(range.from, from), to: Math.min(range.to, to) }))
      .filter((range) => range.from <= range.to);
  }
}

const DROPPED: EntryBatch = {
  kind: "empty",
  term: 0,
  firstIndex: 0,
  data: new Uint8Array(0),
  offsets: new Uint32Array(1),
};

/** Dropped heads of the cache array that are tolerated before it is copied. */
const CACHE_HOLES_MAX = 1024;

/**
 * The position, from `low` on, of the last item that starts at or before `index`. Items ascend. `low` if
 * there is none: the caller knows that there is one, or checks.
 */
export function lastStartAt(
  items: readonly { readonly firstIndex: LogIndex }[],
  index: LogIndex,
  low = 0,
): number {
  let first = low;
  let last = items.length - 1;
  while (first < last) {
    const middle = (first + last + 1) >>> 1;
    if (items[middle]!.firstIndex <= index) first = middle;
    else last = middle - 1;
  }
  return first;
}

/**
 * The term of every entry of a log, as spans of equal terms: a log has few of them, so all fit in
 * memory although its payloads do not. Terms ascend with the index (Raft paper §5.3).
 */
export class TermSpans {
  /** First index and term of each span, one after the other. */
  #spans: number[] = [];
  #baseIndex: LogIndex;
  #baseTerm: Term;
  #lastIndex: LogIndex;

  constructor(baseIndex: LogIndex, baseTerm: Term) {
    this.#baseIndex = baseIndex;
    this.#baseTerm = baseTerm;
    this.#lastIndex = baseIndex;
  }

  /** The entry before the first of the log: the last one compacted, or index 0. */
  get baseIndex(): LogIndex {
    return this.#baseIndex;
  }

  get baseTerm(): Term {
    return this.#baseTerm;
  }

  get lastIndex(): LogIndex {
    return this.#lastIndex;
  }

  get lastTerm(): Term {
    return this.#spans.at(-1) ?? this.#baseTerm;
  }

  /** The term of an entry or of the base; `UNKNOWN_TERM` outside of the log. */
  termAt(index: LogIndex): Term {
    if (index === this.#lastIndex) return this.lastTerm;
    if (index === this.#baseIndex) return this.#baseTerm;
    if (index < this.#baseIndex || index > this.#lastIndex) return UNKNOWN_TERM;
    return this.#spans[this.#spanOf(index) + 1]!;
  }

  /** Adds entries of one term behind the last. */
  append(lastIndex: LogIndex, term: Term): void {
    assert(lastIndex > this.#lastIndex, "an append adds entries");
    assert(term >= this.lastTerm, "terms ascend along the log");
    if (this.#spans.length === 0 || term !== this.lastTerm) {
      this.#spans.push(this.#lastIndex + 1, term);
    }
    this.#lastIndex = lastIndex;
  }

  /** Forgets the entries from `index` on. */
  truncate(index: LogIndex): void {
    assert(index > this.#baseIndex && index <= this.#lastIndex, "only entries are cut off");
    const spans = this.#spans;
    while (spans.length > 0 && spans.at(-2)! >= index) spans.length -= 2;
    this.#lastIndex = index - 1;
  }

  /** Forgets the entries up to `index`, of which only index and term stay, as the base. */
  compact(index: LogIndex): void {
    assert(index >= this.#baseIndex && index <= this.#lastIndex, "only entries are compacted");
    this.#baseTerm = this.termAt(index);
    this.#baseIndex = index;
    const spans = this.#spans;
    let dropped = 0;
    while (dropped + 2 < spans.length && spans[dropped + 2]! <= index + 1) dropped += 2;
    if (index === this.#lastIndex) dropped = spans.length;
    spans.splice(0, dropped);
    if (spans.length > 0) spans[0] = Math.max(spans[0]!, index + 1);
  }

  /** Forgets everything: the log is empty behind a new base. */
  reset(baseIndex: LogIndex, baseTerm: Term): void {
    this.#spans.length = 0;
    this.#baseIndex = baseIndex;
    this.#baseTerm = baseTerm;
    this.#lastIndex = baseIndex;
  }

  /** The largest index up to `index` whose term is at most `term`; never below the base. */
  lastIndexAtOrBelow(index: LogIndex, term: Term): LogIndex {
    let at = Math.min(index, this.#lastIndex);
    while (at > this.#baseIndex && this.termAt(at) > term) at = this.#spans[this.#spanOf(at)]! - 1;
    return Math.max(at, this.#baseIndex);
  }

  /** The last entry of the span to which `index` belongs. */
  endOfSpan(index: LogIndex): LogIndex {
    assert(index > this.#baseIndex && index <= this.#lastIndex, "the entry is in the log");
    return (this.#spans[this.#spanOf(index) + 2] ?? this.#lastIndex + 1) - 1;
  }

  /** Gives back room for more. */
  pack(): void {
    this.#spans = this.#spans.slice();
  }

  /** Where the last span stands that starts at or before `index`. */
  #spanOf(index: LogIndex): number {
    let low = 0;
    let high = this.#spans.length / 2 - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (this.#spans[2 * middle]! <= index) low = middle;
      else high = middle - 1;
    }
    return 2 * low;
  }
}

/** A run of log entries with the same term, from `firstIndex` up to the start of the next span. */
export interface TermSpan {
  readonly firstIndex: LogIndex;
  readonly term: Term;
}

/** What `termAt` answers for an index that the log does not know. Equal to no term. */
export const UNKNOWN_TERM = -1;

/* What a log store gives to the core. */

/**
 * The metadata that a log store found when it was opened. It includes no payloads.
 *
 * The store has verified the index, term and checksum of every record, and has removed any partly
 * written records at the end. An entry with intact metadata but a corrupt payload is listed in
 * `damaged`. The node may not vote or campaign until it has fetched that entry again (see
 * `RaftCore.isEligible`).
 */
export interface LoadedLog {
  readonly hardState: HardState;
  /**
   * The point just before the log's first entry: the last compacted entry, or index 0 with the
   * initial members.
   */
  readonly base: LogPoint;
  /**
   * The terms of the entries, as spans in ascending order from `base.index + 1`. Empty if the log
   * has no entries.
   */
  readonly runs: readonly TermSpan[];
  readonly lastIndex: LogIndex;
  /** All configuration entries after `base`, in ascending order. */
  readonly configurations: readonly ConfigurationAt[];
  /** The ranges of entries whose payloads are lost, in ascending order and without overlaps. */
  readonly damaged: readonly DamagedRange[];
}

/**
 * The state that a node must store durably, so that it cannot vote twice in one term (Raft paper
 * §5.1, figure 2).
 */
export interface HardState {
  readonly term: Term;
  /** The node that this node voted for in `term`, or `NOBODY` if it has not voted. */
  readonly votedFor: NodeId;
  /**
   * A lower bound on the commit index, which lets a restarted node apply entries sooner. It may lag
   * behind the actual commit index.
   */
  readonly commitIndex: LogIndex;
}

/**
 * The index and term of a log entry, with the membership at that entry. It marks the base of a log,
 * or the last entry that a state includes.
 */
export interface LogPoint {
  readonly index: LogIndex;
  readonly term: Term;
  /** The membership in effect at `index`. */
  readonly configuration: Configuration;
}

/** A configuration entry of the log. */
export interface ConfigurationAt {
  readonly index: LogIndex;
  readonly configuration: Configuration;
}

/** An inclusive range of entries whose index and term are known, but whose payloads are lost. */
export interface DamagedRange {
  readonly from: LogIndex;
  readonly to: LogIndex;
}

/** Reads the log entries that the core does not hold in memory. */
export interface EntryReader {
  /**
   * Returns the entries from `from` to `to`, inclusive. It stops early at `maxBytes`, but returns
   * at least one entry. The core requests only entries from an earlier `Ready` or from the loaded
   * log.
   *
   * @returns `undefined` if the entries must be loaded first. The store then starts loading them,
   *   and its owner calls `RaftCore.entriesLoaded` once a retry would succeed.
   */
  read(from: LogIndex, to: LogIndex, maxBytes: number): readonly EntryBatch[] | undefined;
}
