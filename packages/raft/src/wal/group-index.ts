/**
 * Where in the shared log each entry of one group stands. The same rules for records that are written
 * and for those that are found when the log is opened.
 *
 * A log that was pruned begins in the middle of a group's history, and may hold bases that were replaced
 * since, without the entries behind them, and entries without those before them, which come later, for
 * they were moved. What is known on the way is at most what was there; at the end the last base and the
 * entries behind it are known, for neither was pruned. `image` checks that.
 *
 * Memory: about 100 bytes for each record of entries behind the base.
 */
import { assert } from "@kvs/env/internal";

import { decodeConfiguration } from "../core/configuration.ts";
import { type EntryKind, payloadAt, type Payloads } from "../core/entry.ts";
import { type LogIndex, type Term } from "../core/ids.ts";
import {
  type ConfigurationAt,
  type DamagedRange,
  type HardState,
  lastStartAt,
  type LoadedLog,
  type LogPoint,
  type TermSpan,
} from "../core/log.ts";
import { type NewBase } from "../core/ready.ts";
import { logDamaged } from "./log-error.ts";

/** A batch of entries, and where it stands. */
export interface Placement {
  readonly kind: EntryKind;
  readonly term: Term;
  readonly firstIndex: LogIndex;
  readonly lastIndex: LogIndex;
  /** The first entry of the record, some of which may be void. */
  readonly recordIndex: LogIndex;
  /** Where its identity begins: what must be kept. */
  readonly position: number;
  /** Where its payloads begin: what is read. Meaningless if they are inline. */
  readonly payloadsStart: number;
  readonly payloadsBytes: number;
  readonly inline: Payloads | undefined;
  readonly isDamaged: boolean;
}

/** The identity of a batch, and what frames its two records. */
const BATCH_HEAD_BYTES = 64;
const NO_MEMBERS = { incoming: [], outgoing: [], learners: [], witnesses: [] } as const;

export class GroupIndex {
  #hardState: HardState | undefined;
  #hasBase = false;
  #base: LogPoint = { index: 0, term: 0, configuration: NO_MEMBERS };
  #lastIndex: LogIndex = 0;
  /** Whether nothing but a hard state was met. */
  #isFresh = true;
  #placements: Placement[] = [];
  /** Whether entries may stand later than their neighbours. */
  #isShuffled = false;
  #hardStatePosition = 0;
  #basePosition = 0;

  get base(): LogPoint {
    return this.#base;
  }

  get lastIndex(): LogIndex {
    return this.#lastIndex;
  }

  get hardState(): HardState | undefined {
    return this.#hardState;
  }

  /**
   * Whether a crash interrupted the creation of the group, so that no caller was told that it
   * exists.
   */
  get isUnborn(): boolean {
    return this.#isFresh && this.#hardState?.term === 0;
  }

  setHardState(hardState: HardState, position: number): void {
    this.#hardState = hardState;
    this.#hardStatePosition = position;
  }

  /**
   * Adds a batch after the last entry.
   *
   * A gap before the batch means that the entries in between were pruned. Those entries were either
   * compacted away, as a later record shows, or moved to a later position in the shared log.
   *
   * @throws {KvsError} `RAFT_LOG_DAMAGED` if the index already has these entries.
   */
  append(placement: Placement): void {
    const { firstIndex, lastIndex } = placement;
    if (firstIndex <= this.#lastIndex) {
      throw logDamaged(
        `the Raft log is out of order: entry ${firstIndex} follows entry ${this.#lastIndex}`,
      );
    }
    const before = this.#placements.at(-1);
    if (before !== undefined && placement.term < before.term) {
      throw logDamaged("an entry in the Raft log has a lower term than the previous entry");
    }
    this.#isFresh = false;
    this.#placements.push(placement);
    this.#lastIndex = lastIndex;
  }

  /**
   * Records a new location for entries that are already indexed, or whose old location was pruned.
   *
   * @throws {KvsError} `RAFT_LOG_DAMAGED` if entries with another term have the same indices.
   */
  replace(placement: Placement): void {
    const { firstIndex, lastIndex } = placement;
    const placements = this.#placements;
    let from = Math.max(0, lastStartAt(placements, firstIndex));
    if ((placements[from]?.lastIndex ?? Infinity) < firstIndex) from++;
    let to = from;
    const parts: Placement[] = [placement];
    for (; to < placements.length && placements[to]!.firstIndex <= lastIndex; to++) {
      const old = placements[to]!;
      if (old.term !== placement.term)
        throw logDamaged("the Raft log has entries with different terms at the same index");
      if (old.firstIndex < firstIndex) parts.unshift({ ...old, lastIndex: firstIndex - 1 });
      if (old.lastIndex > lastIndex) parts.push({ ...old, firstIndex: lastIndex + 1 });
    }
    placements.splice(from, to - from, ...parts);
    this.#isShuffled = true;
    this.#isFresh = false;
    this.#lastIndex = Math.max(this.#lastIndex, lastIndex);
  }

  /** Removes the entry at `from` and all later entries. */
  cut(from: LogIndex): void {
    while (this.#placements.length > 0 && this.#placements.at(-1)!.lastIndex >= from) {
      const last = this.#placements.pop()!;
      if (last.firstIndex < from) this.#placements.push({ ...last, lastIndex: from - 1 });
    }
    this.#isFresh = false;
    this.#lastIndex = Math.min(this.#lastIndex, from - 1);
  }

  rebase({ point, keepsSuffix }: NewBase, position: number): void {
    if (!keepsSuffix) this.#placements = [];
    const kept = this.#placements.filter(({ lastIndex }) => lastIndex > point.index);
    const [first] = kept;
    if (first !== undefined && first.firstIndex <= point.index) {
      kept[0] = { ...first, firstIndex: point.index + 1 };
    }
    this.#placements = kept;
    this.#base = point;
    this.#basePosition = position;
    this.#hasBase = true;
    this.#isFresh = false;
    this.#lastIndex = kept.at(-1)?.lastIndex ?? point.index;
  }

  /** The earliest position in the shared log that this group still needs. */
  get neededFrom(): number {
    return Math.min(this.#hardStatePosition, this.#basePosition, this.entriesFrom);
  }

  /**
   * The earliest position of this group's entries in the shared log, or `Infinity` if it has none.
   */
  get entriesFrom(): number {
    if (!this.#isShuffled) return this.#placements[0]?.position ?? Infinity;
    let least = Infinity;
    for (const { position } of this.#placements) least = Math.min(least, position);
    return least;
  }

  /**
   * The approximate number of bytes that this group's uncompacted entries use in the shared log.
   */
  get liveBytes(): number {
    let bytes = 0;
    for (const { payloadsBytes } of this.#placements) bytes += payloadsBytes + BATCH_HEAD_BYTES;
    return bytes;
  }

  /** Returns the batches that start before `position` in the shared log, ordered by log index. */
  before(position: number): Placement[] {
    if (this.#isShuffled) return this.#placements.filter((each) => each.position < position);
    const end = this.#placements.findIndex((each) => each.position >= position);
    return this.#placements.slice(0, end === -1 ? undefined : end);
  }

  /** Returns whether `placement` is still the current location of its batch. */
  isPlace(placement: Placement): boolean {
    return this.find(placement.firstIndex) === placement;
  }

  /** Returns the batch that contains the entry at `index`. */
  find(index: LogIndex): Placement | undefined {
    return this.#placements[lastStartAt(this.#placements, index)];
  }

  /** Returns the number of batches from the one that contains `index` to the end of the log. */
  countFrom(index: LogIndex): number {
    return this.#placements.length - lastStartAt(this.#placements, index);
  }

  /** Returns the batch that follows `placement`, or `undefined` if there is none. */
  after(placement: Placement): Placement | undefined {
    return placement.lastIndex < this.#lastIndex ? this.find(placement.lastIndex + 1) : undefined;
  }

  /** Releases the unused capacity of the index, to save memory. */
  pack(): void {
    this.#placements = this.#placements.slice();
  }

  /**
   * Returns the stored state from which to create a `RaftCore`.
   *
   * @throws {KvsError} `RAFT_LOG_DAMAGED`
   */
  image(): LoadedLog {
    const hardState = this.#hardState;
    if (hardState === undefined || !this.#hasBase) {
      throw logDamaged("a group's vote or the start of its Raft log is missing");
    }
    let next = this.#base.index + 1;
    for (const { firstIndex, lastIndex } of this.#placements) {
      if (firstIndex !== next)
        throw logDamaged(`the Raft log is missing entries, starting at ${next}`);
      next = lastIndex + 1;
    }
    const spans: TermSpan[] = [];
    const configurations: ConfigurationAt[] = [];
    const damaged: DamagedRange[] = [];
    for (const placement of this.#placements) {
      const { term, firstIndex, lastIndex, kind, inline } = placement;
      if (spans.at(-1)?.term !== term) spans.push({ firstIndex, term });
      if (placement.isDamaged) damaged.push({ from: firstIndex, to: lastIndex });
      if (kind !== "configuration") continue;
      assert(inline !== undefined, "configurations stand in their identity");
      const payload = payloadAt({ kind, term, firstIndex, ...inline }, firstIndex);
      const configuration = decodeConfiguration(payload);
      if (configuration === undefined)
        throw logDamaged("the Raft log contains an invalid membership");
      configurations.push({ index: firstIndex, configuration });
    }
    const base = this.#base;
    return { hardState, base, runs: spans, lastIndex: this.#lastIndex, configurations, damaged };
  }
}
