/**
 * Duty 10: cuts the log where the state no longer needs it, after a snapshot was made if there must be one,
 * and gives the space back. A witness has no state: it keeps what voters with data may lack.
 */
import { badArgument, isKvsError } from "@kvs/env/internal";

import { type EntryBatch, lastIndexOf, weightOf } from "../core/entry.ts";
import { type LogIndex } from "../core/ids.ts";
import { type RaftCore } from "../core/raft-core.ts";
import { type GroupOptions, KEPT_ENTRIES, SNAPSHOT_ENTRIES } from "./group-options.ts";
import type { Snapshots } from "./snapshots.ts";

/** The part of `snapshotBytes` that stays in the log, so that a peer that lags a little needs no snapshot. */
const KEPT_SHARE = 0.25;

/** Whose log it is. */
interface ShortenerOwner {
  readonly core: RaftCore;
  readonly options: GroupOptions;
  readonly isStopped: boolean;
  makeSnapshot(): Promise<void>;
  wake(): void;
  fail(error: unknown): void;
}

export class LogCompaction {
  readonly #owner: ShortenerOwner;
  readonly #snapshots: Snapshots | undefined;
  /** What was applied when cutting was tried last. */
  #triedIndex: LogIndex = 0;
  /** The weight of the entries that were applied since then. */
  #appliedBytes = 0;
  /** The last of those entries that a cut by size drops. */
  #droppedBySize: LogIndex = 0;

  /** @param snapshots Absent on witnesses. */
  constructor(owner: ShortenerOwner, snapshots: Snapshots | undefined) {
    this.#owner = owner;
    this.#snapshots = snapshots;
  }

  /** Entries up to `index` are applied; cuts the log now and then. */
  applied(index: LogIndex): void {
    const { core, options } = this.#owner;
    const { snapshotEntries = SNAPSHOT_ENTRIES, keptEntries = KEPT_ENTRIES } = options;
    const cutIndex = Math.max(this.#triedIndex, core.state.log.baseIndex + keptEntries);
    if (index - cutIndex >= snapshotEntries) void this.#shorten(0);
  }

  /** As `applied`, and also cuts the log by its size. */
  appliedBatches(batches: readonly EntryBatch[]): void {
    const { snapshotBytes } = this.#owner.options;
    if (snapshotBytes !== undefined) {
      // Saving a large state after every few entries would multiply what is written.
      const stateBytes = this.#isInMemory ? this.#snapshots!.savedBytes : 0;
      const limit = Math.max(snapshotBytes, stateBytes);
      if (this.#appliedBytes <= limit - KEPT_SHARE * snapshotBytes)
        this.#droppedBySize = batches[0]!.firstIndex - 1;
      this.#appliedBytes += weightOf(batches);
      if (this.#appliedBytes >= limit) return void this.#shorten(this.#droppedBySize);
    }
    this.applied(lastIndexOf(batches.at(-1)!));
  }

  /**
   * Saves the state if it lacks `index` after a crash, and cuts the log down to what responding peers lack.
   *
   * @returns Whether the state has `index` now. It does not while another snapshot is made or sent, or the disk is full.
   */
  async cutOnRequest(index: LogIndex): Promise<boolean> {
    const isSaved = (): boolean => !this.#isInMemory || this.#snapshots!.durableIndex >= index;
    if (!isSaved()) await this.#owner.makeSnapshot();
    if (this.#owner.isStopped || !isSaved()) return false;
    const peers = this.#owner.core.state.leading?.others ?? [];
    const responding = peers.filter(({ isActive, wasActive }) => isActive || wasActive);
    this.#compact(Math.min(index, ...responding.map(({ matchIndex }) => matchIndex)));
    return true;
  }

  /** The disk is full: cuts what the state has and no peer lacks, whatever `keptEntries` says. */
  free(): void {
    const { core } = this.#owner;
    const others = core.state.leading?.others ?? [];
    this.#compact(Math.min(core.appliedIndex, ...others.map(({ matchIndex }) => matchIndex)));
  }

  /** Cuts what the state has, up to `index`, whatever peers lack. */
  freeUpTo(index: LogIndex): void {
    this.#compact(index);
  }

  /** A base became durable: what lies before it is not needed any more. */
  async prune(): Promise<void> {
    try {
      await this.#owner.options.log.prune?.();
    } catch (error) {
      // A full disk: the next base tries again.
      if (!isKvsError(error) || !error.retryable) this.#owner.fail(error);
    }
  }

  /** @param droppedIndex Entries up to here are dropped even if fewer than `keptEntries` remain. */
  async #shorten(droppedIndex: LogIndex): Promise<void> {
    this.#triedIndex = this.#owner.core.appliedIndex;
    this.#appliedBytes = 0;
    if (this.#isInMemory) await this.#owner.makeSnapshot();
    if (!this.#owner.isStopped) this.#compact(Math.max(droppedIndex, this.#keptFrom));
  }

  get #isInMemory(): boolean {
    return this.#snapshots !== undefined && this.#owner.options.machine?.durablePoint === undefined;
  }

  #compact(limit: LogIndex): void {
    const { core, options } = this.#owner;
    const { durableIndex, floor } = this.#snapshots ?? {
      durableIndex: core.appliedIndex,
      floor: Infinity,
    };
    const held = options.truncationLimit?.() ?? Infinity;
    if (typeof held !== "number" || Number.isNaN(held))
      return this.#owner.fail(badArgument("the result of truncationLimit()", "a number", held));
    const until = Math.min(durableIndex, floor, limit, held);
    if (until > 0) core.compact(Math.floor(until));
    this.#owner.wake();
  }

  get #keptFrom(): LogIndex {
    const { core, options } = this.#owner;
    return core.appliedIndex - (options.keptEntries ?? KEPT_ENTRIES);
  }
}
