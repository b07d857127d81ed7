import {
  type Clock,
  type KvsError,
  ManyFields,
  type Span,
  isKvsError,
  yieldTurn,
} from "@kvs/env/internal";
import type {
  Commit,
  CommitLog,
  WriteNumber,
  LockKeySet,
  WrittenKeys,
} from "../store/commit-log.ts";
import { ChainLink, type LinkedOwner } from "./chain-link.ts";
import type { ChainPrefix } from "./commit-chain.ts";
import type { LockHolder, TreeKey } from "./evaluation.ts";
import { SEPARATE_LOCKS_MAX, lockKeyIn } from "../isolation/lock-key.ts";
import type { LockOwner, LockTable } from "../isolation/lock-table.ts";
import type { CallSite, Requester } from "../isolation/lock-wait.ts";
import type { ProposedRows } from "./proposed-rows.ts";
import { LOCK_TIMEOUT_MS_DEFAULT } from "../isolation/transaction-options.ts";
import type { QueuePosition, RankedWrite, WriteOrder } from "./write-order.ts";

/**
 * Tracks a write from the moment it is called, for writes that must look something up before their
 * keys are known.
 */
export interface WriteCall {
  /** Whether `InFlightWrites.begin` counted this write as in progress. */
  readonly isCounted: boolean;
  /**
   * The write's position in the queue that keeps writes in call order, or `undefined` if it is not
   * ordered with other writes.
   */
  readonly place: QueuePosition | undefined;
  /**
   * The lock keys (rows' trees and keys as strings) of all rows that the write uses, if they were
   * computed in advance. See `Transactions.withLockKeys`.
   */
  readonly nameSet?: ReadonlySet<string>;
}

/**
 * Internal to KVS.
 * The `WriteCall` for an internal write: one that no caller requested, or one that a caller's write
 * depends on. Other writes do not queue behind it.
 */
export const UNORDERED: WriteCall = { isCounted: false, place: undefined };

/** What an autocommit write uses of the `CommitPipelineDependencies`. */
export interface AutocommitWriteDependencies {
  readonly clock: Clock;
  readonly log: Pick<CommitLog, "admit" | "passOver">;
  readonly queue: WriteOrder | undefined;
  readonly locks: LockTable;
  readonly proposed: ProposedRows;
  readonly callSite: (() => CallSite) | undefined;
  readonly readsNewest: boolean;
  readonly nextAge: () => number;
}

/** The arguments of an autocommit write. `Transactions.write` describes them. */
export interface AutocommitRequest {
  readonly keys: readonly TreeKey[];
  readonly number?: WriteNumber | undefined;
  readonly call?: WriteCall | undefined;
  readonly requester?: Requester | undefined;
  /** Whether the write reads nothing. It may then follow an undecided write without `readsNewest`. */
  readonly readsNothing?: boolean;
}

/**
 * A write that belongs to no transaction. The [commit pipeline](./commit-pipeline.ts) takes it through its stages. This
 * class holds its state, and is the owner of its locks.
 */
export class AutocommitWrite extends ManyFields implements LinkedOwner, LockHolder, RankedWrite {
  readonly isAutocommit = true;
  readonly age: number;
  readonly number: WriteNumber | undefined;
  readonly requester: Requester | undefined;
  /** See `InFlightWrites.begin`. */
  isCounted = false;
  readonly link: ChainLink;
  readonly mayLead: boolean;
  /** The keys that it reads and writes, each once. */
  readonly lockKeys: readonly string[];
  readonly lockKeySet: LockKeySet | undefined;
  /** The keys that its batch may write: those above, and those of its secondary writes. */
  written: WrittenKeys = this;
  /** `undefined` if it has not had to wait, or keeps no order. */
  position: QueuePosition | undefined = undefined;
  rank = 0;
  /** See `LockOwner`. */
  heldKeys: string[] | undefined = undefined;
  waitsForTurn = false;
  canBeFollowed = false;
  isDecided = false;
  endsByItself: boolean;
  history: Commit["history"] = undefined;
  /** While it waits for locks: called when it has asked again. */
  onAsked: (() => void) | undefined = undefined;
  readonly #deps: AutocommitWriteDependencies;
  readonly #readsNothing: boolean;
  /** `undefined` if it keeps no order. */
  readonly #order: WriteOrder | undefined;

  constructor(deps: AutocommitWriteDependencies, request: AutocommitRequest) {
    super();
    const { keys, call } = request;
    const distinct =
      call?.nameSet ?? (keys.length === 1 ? undefined : new Set(keys.map(lockKeyIn)));
    this.#deps = deps;
    this.#order = call === UNORDERED ? undefined : deps.queue;
    this.#readsNothing = request.readsNothing === true;
    this.age = deps.nextAge();
    this.number = request.number;
    this.requester = request.requester;
    this.link = new ChainLink(deps.proposed);
    this.mayLead = call !== UNORDERED;
    this.lockKeys = distinct === undefined ? [lockKeyIn(keys[0]!)] : [...distinct];
    this.lockKeySet = this.lockKeys.length > SEPARATE_LOCKS_MAX ? distinct : undefined;
    // An ordered write may have to wait for its turn, and a set for keys that it has not looked at yet.
    this.endsByItself = this.#order === undefined && this.lockKeySet === undefined;
  }

  get id(): string {
    return `write ${this.age}`;
  }

  get span(): Span | undefined {
    return this.requester?.span;
  }

  get shareOwner(): string | undefined {
    return this.requester?.memoryQuota?.shareOwner;
  }

  /** Following takes an entry for each key. A large write waits for the disk instead. */
  mayFollow(): boolean {
    return (this.#deps.readsNewest || this.#readsNothing) && this.lockKeySet === undefined;
  }

  onVictim(error: KvsError): void {
    this.passOver(error);
    this.#order?.hasLostLocks(this);
    this.#deps.locks.releaseAll(this, () => error);
  }

  follow(key: string, holder: LockOwner): void {
    this.link.follow(key, holder);
  }

  followedOn(key: string): LockOwner | undefined {
    return this.link.followedOn(key);
  }

  /** Call it once the write has its locks. @throws {KvsError} as `CommitLog.admit`. */
  admit(): void {
    const { number } = this;
    if (number !== undefined) this.#deps.log.admit?.(number, this.lockKeys);
  }

  /** Call it before the write gives up its locks without a commit: see `CommitLog.passOver`. */
  passOver(error: unknown): void {
    const { number } = this;
    if (number === undefined || this.requester?.triesOtherKeys === true) return;
    // After a full disk no client tries again, and the delete that makes room must not wait for that.
    const isRefused = isKvsError(error) && error.retryable && error.code !== "DISK_FULL";
    this.#deps.log.passOver?.(number, this.lockKeys, isRefused);
  }

  async untilFollowed(): Promise<void> {
    await this.link.untilFollowed();
  }

  dependOn(prefix: ChainPrefix | undefined): void {
    this.link.readPrefix = prefix;
  }

  /** It is over, and keeps nobody in memory. */
  end(): void {
    this.isDecided = true;
    this.history = undefined;
    this.#order?.forgetVictim(this);
    this.#deps.locks.releaseAll(this);
    this.link.end();
  }

  /**
   * Asks for all its keys, in one turn.
   *
   * @returns `undefined` if they are held now; else a promise of that, which rejects as `LockTable.acquire`.
   */
  lock(): Promise<void> | undefined {
    this.rank ||= this.#order?.nextRank() ?? 0;
    const waits = this.#acquire();
    return waits === undefined && this.#keepsLocks() ? undefined : this.#wait(waits ?? []);
  }

  /** Locks one more key. @returns As `LockTable.acquire`. */
  lockSecondary(key: string): Promise<void> | undefined {
    const { locks, callSite: site } = this.#deps;
    const timeoutMs = LOCK_TIMEOUT_MS_DEFAULT;
    return locks.acquire({ owner: this, key, timeoutMs, retriesOnTimeout: true, site });
  }

  /** Releases its locks after a wait has failed. The victim of a deadlock tries again: it keeps its age, so it wins at last. */
  mayTryAgain(error: unknown): boolean {
    this.#deps.locks.releaseAll(this, isKvsError(error) ? () => error : undefined);
    return isKvsError(error, "TXN_DEADLOCK");
  }

  #acquire(): Promise<void>[] | undefined {
    const { locks, callSite } = this.#deps;
    const { lockKeys, lockKeySet } = this;
    const site = lockKeys.length > 1 ? once(callSite) : callSite;
    let waits: Promise<void>[] | undefined;
    const timeoutMs = LOCK_TIMEOUT_MS_DEFAULT;
    if (
      lockKeySet !== undefined &&
      (locks.takesSet(lockKeySet.size) || locks.areManyTaken(lockKeys))
    ) {
      const request = { owner: this, timeoutMs, retriesOnTimeout: true, site, isAtOnce: true };
      return [locks.acquireSet(request, lockKeySet, () => this.onAsked?.())];
    }
    for (const key of lockKeys) {
      const request = { owner: this, key, timeoutMs, retriesOnTimeout: true, site, isAtOnce: true };
      const waiting = locks.acquire(request);
      if (waiting !== undefined) (waits ??= []).push(waiting);
    }
    return waits;
  }

  async #wait(first: readonly Promise<void>[]): Promise<void> {
    for (let waits = first; ;) {
      try {
        await Promise.all(waits);
        if (this.#keepsLocks()) return;
        this.#order!.hasLostLocks(this);
        this.#deps.locks.releaseAll(this);
        await yieldTurn(this.#deps.clock); // a victim with many keys may need a turn to ask again
      } catch (error) {
        if (!this.mayTryAgain(error)) throw error;
      }
      const next = this.#acquire();
      this.onAsked?.();
      if (next === undefined && this.#keepsLocks()) return;
      waits = next ?? [];
    }
  }

  /** Call it once the write has all its locks. False if it would pass the victim of a deadlock with them. */
  #keepsLocks(): boolean {
    if (this.#order?.passesVictim(this) === true) return false;
    this.#order?.forgetVictim(this);
    return true;
  }
}

/** Noting a call site takes some microseconds, and all keys of a write have the same. */
function once(callSite: (() => CallSite) | undefined): () => CallSite {
  let found: { readonly site: CallSite } | undefined;
  return () => (found ??= { site: callSite?.() }).site;
}

/** Counts the write calls in progress, so that you can wait for them to finish. */
export class InFlightWrites {
  /** None are counted once somebody waits: later ones must not keep them waiting. */
  #count = 0;
  #idle: { readonly promise: Promise<void>; readonly resolve: () => void } | undefined;

  /**
   * Registers a call. Do this before the call's first `await`.
   *
   * @returns The value to pass to `end` when the call finishes, whether it succeeds or fails.
   */
  begin(): boolean {
    if (this.#idle !== undefined) return false;
    this.#count++;
    return true;
  }

  end(isCounted: boolean): void {
    if (isCounted && --this.#count === 0) this.#idle?.resolve();
  }

  /** Waits until the calls that have already begun are finished. */
  idle(): Promise<void> {
    if (this.#idle === undefined) {
      this.#idle = Promise.withResolvers<void>();
      if (this.#count === 0) this.#idle.resolve();
    }
    return this.#idle.promise;
  }
}
