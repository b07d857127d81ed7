import type { KvsError } from "@kvs/env";
import type { Timestamp } from "../base/timestamp.ts";
import type { LockOwner } from "../isolation/lock-table.ts";
import type { CommitDependency } from "../store/commit-log.ts";
import type { ChainPrefix } from "./commit-chain.ts";
import type { Proposal, ProposedRows } from "./proposed-rows.ts";

/**
 * What an autocommit write or a transaction needs in order to follow undecided commits, and to be
 * followed: fast path B of the [commit pipeline](./commit-pipeline.ts).
 */
export class ChainLink implements CommitDependency, Proposal {
  /** The batch, from its proposal until `end`. */
  batch: Uint8Array | undefined = undefined;
  /** The version that the log has promised the batch, if others may follow it. Otherwise 0. */
  version: Timestamp = 0;
  shownLockKeys: string[] | undefined = undefined;
  refusal: KvsError | undefined = undefined;
  /** Settles when the batch is published or has failed. */
  decided: Promise<Timestamp> | undefined = undefined;
  /** The chain up to and including this commit. Set once a transaction has needed it. */
  ownPrefix: ChainPrefix | undefined = undefined;
  /** The undecided commits that were part of the snapshot from which this commit was computed. */
  readPrefix: ChainPrefix | undefined = undefined;
  readonly #proposed: ProposedRows;
  /** By lock key: the owner from which the lock was taken, if that owner was undecided then. */
  #followed: Map<string, LinkedOwner> | undefined = undefined;

  constructor(proposed: ProposedRows) {
    this.#proposed = proposed;
  }

  /** Whether a lock was taken from an undecided commit. */
  get hasFollowed(): boolean {
    return this.#followed !== undefined;
  }

  get after(): readonly CommitDependency[] | undefined {
    const { readPrefix } = this;
    if (this.#followed === undefined) return readPrefix && [readPrefix];
    const links: CommitDependency[] = this.#followedLinks();
    if (readPrefix !== undefined) links.push(readPrefix);
    return links;
  }

  /** Notes that a lock was taken from `holder`. Only an owner with a link can be followed. */
  follow(lockKey: string, holder: LockOwner): void {
    const linked = holder as LinkedOwner;
    (this.#followed ??= new Map()).set(lockKey, linked);
    this.#proposed.show(linked.link);
  }

  followedOn(lockKey: string): LockOwner | undefined {
    return this.#followed?.get(lockKey);
  }

  /**
   * Waits until all commits that this one depends on are durable.
   *
   * @returns `undefined` if it depends on none.
   * @throws {KvsError} The error of a commit that has failed, or `TXN_CONFLICT`.
   */
  untilFollowed(): Promise<unknown> | undefined {
    const read = this.readPrefix?.untilDurable();
    if (this.#followed === undefined) return read;
    return Promise.all([...this.#followedLinks().map(async ({ decided }) => decided), read]);
  }

  /**
   * Waits until the commits whose locks were taken are decided, however. A commit that fails before
   * them keeps its locks for so long, because its own followers would give the locks back to nobody.
   */
  untilLast(): Promise<unknown> | undefined {
    if (this.#followed === undefined || this.version === 0) return undefined;
    return Promise.allSettled(this.#followedLinks().map(async ({ decided }) => decided));
  }

  /** Drops the references to the batch and to other commits. Call it after releasing the locks. */
  end(): void {
    this.batch = undefined;
    this.#followed = undefined;
  }

  #followedLinks(): ChainLink[] {
    return Array.from(this.#followed!.values(), ({ link }) => link);
  }
}

/** An autocommit write or a transaction. */
export interface LinkedOwner extends LockOwner {
  readonly link: ChainLink;
  /**
   * Whether others may read its rows while its commit can still fail. That is not so if the engine
   * reads these rows without locks or caches them, as it does with names and catalogs.
   */
  readonly mayLead: boolean;
  canBeFollowed: boolean;
  /** Called when the log has promised its batch a version, if others may read the batch from now on. */
  noteOrdered?(): void;
}
