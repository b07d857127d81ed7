import { assert } from "@kvs/env";

import { bytesOf, type EntryBatch, limitBatch, type Payloads, sliceBatch } from "../core/entry.ts";
import { type GroupId, type LogIndex } from "../core/ids.ts";
import { type LoadedLog } from "../core/log.ts";
import { type GroupLog, type LogWrite } from "../store/group-log.ts";
import { type GroupIndex, type Placement } from "./group-index.ts";

/** What the log of one group needs of the log of all. */
export interface SharedLog {
  write(group: GroupId, index: GroupIndex, write: LogWrite): void;
  sync(mayBlock?: boolean): Promise<void>;
  prune(): Promise<void>;
  /** Payloads that are in memory. */
  cached(placement: Placement): Payloads | undefined;
  /** Reads them from the disk, into memory: of the first at least, of the others as many as have room there. */
  load(placements: readonly Placement[]): Promise<void>;
}

/** Loaded at a time for one call of `read`: a few messages. */
const READ_AHEAD_BYTES: number = 1 << 20;

/** The log of one group in a log of many. Made by `WalLogStore.group`. */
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

  /** The last entry that was dropped, as far as that is written. */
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

  /** Gives back the space of what no group needs, if the log has grown enough for that. */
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
   * As `read`, for a reader other than the core: it waits for the disk, and a failure goes to the caller alone.
   *
   * @returns No entries if the first is damaged, or has been dropped.
   * @throws {KvsError} as `Wal.readAll`.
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

  /** Where the entries after this one begin in the shared log, if there are any, and how many records they take. */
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
