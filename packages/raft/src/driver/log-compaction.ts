/**
 * Duty 10: cuts the log where the state no longer needs it, after a snapshot was made if there must be one,
 * and gives the space back. A witness has no state: it keeps what voters with data may lack.
 */
import { isKvsError } from "@kvs/env";

import { type LogIndex } from "../core/ids.ts";
import { type RaftCore } from "../core/raft-core.ts";
import { type GroupOptions, KEPT_ENTRIES, SNAPSHOT_ENTRIES } from "./group-options.ts";
import type { Snapshots } from "./snapshots.ts";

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
    if (index - cutIndex < snapshotEntries) return;
    this.#triedIndex = index;
    void this.#shorten();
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

  async #shorten(): Promise<void> {
    const { options } = this.#owner;
    const isInMemory = this.#snapshots !== undefined && options.machine?.durablePoint === undefined;
    if (isInMemory) await this.#owner.makeSnapshot();
    if (!this.#owner.isStopped) this.#compact();
  }

  #compact(limit: LogIndex = this.#keptFrom): void {
    const { core, options } = this.#owner;
    const { durableIndex, floor } = this.#snapshots ?? {
      durableIndex: core.appliedIndex,
      floor: Infinity,
    };
    const until = Math.min(durableIndex, floor, limit, options.truncationLimit?.() ?? Infinity);
    if (until > 0) core.compact(until);
    this.#owner.wake();
  }

  get #keptFrom(): LogIndex {
    const { core, options } = this.#owner;
    return core.appliedIndex - (options.keptEntries ?? KEPT_ENTRIES);
  }
}
