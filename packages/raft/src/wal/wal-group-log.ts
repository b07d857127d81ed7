import { assert } from "@kvs/env/internal";

import { bytesOf, type EntryBatch, limitBatch, type Payloads, sliceBatch } from "../core/entry.ts";
import { type GroupId, type LogIndex } from "../core/ids.ts";
import { type LoadedLog } from "../core/log.ts";
import { type GroupLog, type LogWrite } from "../store/group-log.ts";
import { type GroupIndex, type Placement } from "./group-index.ts";

/** The operations that one group's log needs from the write-ahead log that all groups share. */
export interface SharedLog {
  write(group: GroupId, index: GroupIndex, write: LogWrite): void;
  sync(mayBlock?: boolean): Promise<void>;
  prune(): Promise<void>;
  /** Returns a batch's payloads if they are cached in memory, and otherwise `undefined`. */
  cached(placement: Placement): Payloads | undefined;
  /**
   * Loads the payloads of these batches from disk into the cache. It always loads the first batch,
   * and as many of the others as fit.
   */
  load(placements: readonly Placement[]): Promise<void>;
}

/** Loaded at a time for one call of `read`: a few messages. */
const READ_AHEAD_BYTES: number = 1 << 20;

/**
 * One group's log within a write-ahead log that many groups share. `WalLogStore.group` creates it.
 */
export class WalGroupLog implements GroupLog {
  readonly group: GroupId;
  readonly #index: GroupIndex;
  readonly #shared: SharedLog;
  #listener: ((error?: unknown) => void) | undefined;
  #isLoading = false;

  constructor(group: GroupId, index: GroupIndex, shared: SharedLog) {
    this.group = group;
    this.#index = index;
    this.#shared = shared;
  }

  get lastIndex(): LogIndex {
    return this.#index.lastIndex;
  }

  /** The index of the last compacted entry, according to the writes so far. */
  get baseIndex(): LogIndex {
    return this.#index.base.index;
  }

  image(): LoadedLog {
    return this.#index.image();
  }

  write(write: LogWrite): void {
    this.#shared.write(this.group, this.#index, write);
  }

  sync(mayBlock?: boolean): Promise<void> {
    return this.#shared.sync(mayBlock);
  }

  /**
   * Frees the disk space that no group needs, if the shared log has grown enough to be worth
   * pruning.
   */
  prune(): Promise<void> {
    return this.#shared.prune();
  }

  rest(): void {
    this.#index.pack();
  }

  onLoaded(listener: (error?: unknown) => void): void {
    assert(this.#listener === undefined, "one listener is told what was loaded");
    this.#listener = listener;
  }

  read(from: LogIndex, to: LogIndex, maxBytes: number): readonly EntryBatch[] | undefined {
    assert(
      from > this.#index.base.index && to <= this.#index.lastIndex,
      "what is read was written",
    );
    assert(from <= to, "something is read");
    const found: EntryBatch[] = [];
    let leftBytes = maxBytes;
    let placement = this.#index.find(from);
    while (placement !== undefined && placement.firstIndex <= to && leftBytes > 0) {
      const batch = this.#batchOf(placement);
      if (batch === undefined) {
        if (found.length > 0) return found;
        this.#load(placement, to, maxBytes);
        return undefined;
      }
      const first = Math.max(from, placement.firstIndex);
      const wanted = sliceBatch(batch, first, Math.min(to, placement.lastIndex) + 1);
      const limited = limitBatch(wanted, leftBytes);
      if (found.length > 0 && bytesOf(limited) > leftBytes) break;
      found.push(limited);
      leftBytes -= bytesOf(limited);
      if (limited !== wanted) break;
      placement = this.#index.after(placement);
    }
    return found;
  }

  /**
   * Reads entries like `read`, but waits for the disk if necessary. It is meant for readers other
   * than the core, so a failure is reported only to the caller.
   *
   * @returns The entries, or an empty array if the first one is damaged or no longer in the log.
   * @throws {KvsError} The errors of `Wal.readAll`.
   */
  async fetch(from: LogIndex, to: LogIndex, maxBytes: number): Promise<readonly EntryBatch[]> {
    for (;;) {
      if (from <= this.baseIndex || from > this.lastIndex) return [];
      const first = this.#index.find(from)!;
      const wanted = this.#soundFrom(first, to, maxBytes);
      if (wanted.length === 0) return [];
      if (this.#batchOf(first) !== undefined) {
        return this.read(from, Math.min(to, wanted.at(-1)!.lastIndex), maxBytes)!;
      }
      await this.#shared.load(wanted.filter((each) => this.#isOnDiskOnly(each)));
    }
  }

  /**
   * Returns the position in the shared log at which the entries after `index` start, and the number
   * of records that hold them. `position` is absent if there are no such entries.
   */
  placeAfter(index: LogIndex): { readonly position?: number; readonly records: number } {
    const first = index < this.lastIndex ? this.#index.find(index + 1) : undefined;
    if (first === undefined) return { records: 0 };
    return { position: first.position, records: this.#index.countFrom(index + 1) };
  }

  /** The entries of a whole record, of which the placement is a part; `undefined` if not in memory. */
  #batchOf(placement: Placement): EntryBatch | undefined {
    assert(!placement.isDamaged, "a damaged entry is not read");
    const { kind, term, recordIndex } = placement;
    const payloads = placement.inline ?? this.#shared.cached(placement);
    return payloads === undefined
      ? undefined
      : { kind, term, firstIndex: recordIndex, ...payloads };
  }

  /** Loads what is missing from here on, one time at a time. */
  #load(first: Placement, to: LogIndex, maxBytes: number): void {
    if (this.#isLoading) return;
    this.#isLoading = true;
    const wanted = this.#soundFrom(first, to, maxBytes);
    void this.#loadAll(wanted.filter((each) => this.#isOnDiskOnly(each)));
  }

  #isOnDiskOnly(placement: Placement): boolean {
    return placement.inline === undefined && this.#shared.cached(placement) === undefined;
  }

  /** The batches that are loaded at one time: those from `first` on, up to the first damaged one. */
  #soundFrom(first: Placement, to: LogIndex, maxBytes: number): Placement[] {
    const wanted: Placement[] = [];
    let leftBytes = Math.min(maxBytes, READ_AHEAD_BYTES);
    for (
      let at: Placement | undefined = first;
      at !== undefined && at.firstIndex <= to && !at.isDamaged && leftBytes > 0;
      at = this.#index.after(at)
    ) {
      wanted.push(at);
      leftBytes -= at.payloadsBytes;
    }
    return wanted;
  }

  async #loadAll(wanted: readonly Placement[]): Promise<void> {
    let failure: { readonly error: unknown } | undefined;
    try {
      await this.#shared.load(wanted);
    } catch (error) {
      failure = { error };
    }
    this.#isLoading = false;
    this.#listener?.(failure?.error);
  }
}
