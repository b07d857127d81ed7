/**
 * Less wasted work at keys that some transactions read while others keep writing them.
 *
 * Validation lets the first committer win. Suppose that orders read a shop's document, and payments add to its balance. Every
 * payment then fails all open orders, and each order learns of that only at its commit. A key becomes *hot* when reads of it
 * have failed several commits in a short time. Two rules apply to the transactions that have read a hot key and have writes:
 *
 * 1. Once the key has changed, such a reader cannot commit. It fails at its next read or write.
 * 2. The commit of a transaction that writes the key lets these readers commit first. It waits no longer than it has been
 *    open itself, and within `WAIT_MS_MAX` and `RUNNING_FACTOR`. A wait in which no reader ends suspends this rule for the key.
 *    It applies only above a replicated log, and to a writer that has all its locks, so no later write of its keys overtakes it.
 *
 * For a reader of only a part of the row, both rules count only the writes that change this part.
 *
 * Neither rule changes what is validated, so every schedule is as serializable as without them. Reads and autocommit writes
 * never wait here. If TPC-C reads whole documents of one warehouse, a transaction runs about 1.15 times, and 1.5 times without
 * these rules. Rule 2 alone saves a server about a quarter of its processor time there.
 *
 * Source: rule 2 is the certify lock of two-version locking, with a time limit in place of the lock. Bernstein, Hadzilacos &
 * Goodman, "Concurrency Control and Recovery in Database Systems" (1987), §5.4.
 */
import { type Clock } from "@kvs/env";
import { type ConflictWindow } from "../isolation/conflict-window.ts";
import { type PointRead } from "../isolation/filtered-reads.ts";
import { type LockTable } from "../isolation/lock-table.ts";
import type { CommittingTransaction, TransactionOwner } from "./committing-transaction.ts";

/** More than one transaction meets before its retry has reserved all that it reads: see retries.ts. */
const CONFLICTS_MIN = 4;
/** A key's conflicts are forgotten so long after the latest. */
const REMEMBERED_MS = 2000;
const WAIT_MS_MAX = 50;
/**
 * A commit waits at most this multiple of the time since its transaction last waited for a lock. Writers in the queue of a lock
 * have all been open for long, so each of them would otherwise keep that lock for `WAIT_MS_MAX`. TPC-C repeats more with a factor of 1.
 */
const RUNNING_FACTOR = 4;
/** After a wait in vain, the writers of its keys do not wait for this multiple of its length. So they lose a tenth at most. */
const SUSPENSION_FACTOR = 9;
/** Keys whose conflicts are counted. The key whose latest conflict is the oldest makes room. */
const KEYS_MAX = 256;
/** Each commit looks through the readers, and each call of a reader through its reads. Further ones are only validated. */
const READERS_MAX = 256;
const READER_READS_MAX = 8;

interface ContendedKey {
  conflictCount: number;
  lastConflictMs: number;
  /** Until then, rule 2 does not apply to the key. */
  suspendedUntilMs: number;
}

interface HotRead {
  readonly lockKey: string;
  readonly key: ContendedKey;
  /** Absent if the whole row was read. */
  readonly part: PointRead | undefined;
}

interface Reader {
  readonly reads: HotRead[];
  /** The commits that wait for it. Each is called when the reader has proposed its batch, or has ended. */
  readonly waiters: Set<() => void>;
}

export interface HotKeysDependencies {
  readonly clock: Clock;
  readonly locks: LockTable;
  readonly window: ConflictWindow;
  /** If false, no key becomes hot, so neither rule applies. */
  readonly isOn: boolean;
}

export class HotKeys {
  readonly #deps: HotKeysDependencies;
  /** By lock key, in the order of their latest conflicts. */
  readonly #keys = new Map<string, ContendedKey>();
  readonly #readers = new Map<TransactionOwner, Reader>();

  constructor(deps: HotKeysDependencies) {
    this.#deps = deps;
  }

  /** A transaction has failed because this key, which it had read, was written. */
  noteConflict(lockKey: string): void {
    if (!this.#deps.isOn) return;
    const key = this.#recent(lockKey) ?? {
      conflictCount: 0,
      lastConflictMs: 0,
      suspendedUntilMs: 0,
    };
    key.conflictCount++;
    key.lastConflictMs = this.#deps.clock.monotonicMs();
    this.#keys.delete(lockKey);
    if (this.#keys.size === KEYS_MAX) this.#keys.delete(this.#keys.keys().next().value!);
    this.#keys.set(lockKey, key);
  }

  /** An open transaction has read this key, and its commit will be validated against that. */
  noteRead(transaction: TransactionOwner, lockKey: string, part?: PointRead): void {
    const key = this.#keys.size === 0 ? undefined : this.#recent(lockKey);
    if (key === undefined || key.conflictCount < CONFLICTS_MIN) return;
    if (this.#deps.locks.holds(transaction, lockKey)) return;
    const reader: Reader = this.#readers.get(transaction) ?? { reads: [], waiters: new Set() };
    if (reader.reads.some((read) => read.lockKey === lockKey && read.part === undefined)) return;
    if (reader.reads.length < READER_READS_MAX) reader.reads.push({ lockKey, key, part });
    if (this.#readers.size < READERS_MAX) this.#readers.set(transaction, reader);
  }

  /** Rule 1: a hot key that the transaction has read, and that another has written since. */
  changedRead(transaction: TransactionOwner): string | undefined {
    const reader = this.#readers.size === 0 ? undefined : this.#readers.get(transaction);
    if (reader === undefined) return undefined;
    const timestamp = transaction.readTimestamp ?? Infinity;
    for (const { lockKey, part } of reader.reads) {
      if (!this.#deps.window.isWrittenAfter(lockKey, timestamp)) continue;
      if (part === undefined || part.owner.hasChanged(part)) return lockKey;
    }
    return undefined;
  }

  /** Rule 2. @returns `undefined` if the commit has nobody to wait for. */
  untilReadersCommit(committing: CommittingTransaction): Promise<void> | undefined {
    const { owner, writes, locksAtCommit } = committing;
    if (this.#readers.size === 0 || owner.isAutocommit || locksAtCommit) return undefined;
    const nowMs = this.#deps.clock.monotonicMs();
    const readers = new Set<Reader>();
    const keys = new Set<ContendedKey>();
    for (const [transaction, reader] of this.#readers) {
      for (const { lockKey, key, part } of reader.reads) {
        if (!writes.has(lockKey) || nowMs < key.suspendedUntilMs) continue;
        if (!this.#mayCommitSoon(transaction)) break;
        if (!isChangedBy(writes, part)) continue;
        readers.add(reader);
        keys.add(key);
      }
    }
    if (readers.size === 0 || this.changedRead(owner) !== undefined) return undefined;
    const runningMs = nowMs - owner.runningSinceMs;
    const waitMs = Math.min(nowMs - owner.beganMs, RUNNING_FACTOR * runningMs, WAIT_MS_MAX);
    return this.#waitFor(readers, keys, waitMs);
  }

  /** The transaction has proposed its batch, or has ended. A second call does nothing. */
  release(transaction: TransactionOwner): void {
    const reader = this.#readers.size === 0 ? undefined : this.#readers.get(transaction);
    if (reader === undefined) return;
    this.#readers.delete(transaction);
    for (const waiter of reader.waiters) waiter();
  }

  /** A reader that waits for a lock may well wait for the writer. One that commits may be waiting here itself. */
  #mayCommitSoon(transaction: TransactionOwner): boolean {
    if (!transaction.isOpen || !transaction.hasWrites) return false;
    return !this.#deps.locks.isWaiting(transaction) && this.changedRead(transaction) === undefined;
  }

  async #waitFor(
    readers: ReadonlySet<Reader>,
    keys: ReadonlySet<ContendedKey>,
    waitMs: number,
  ): Promise<void> {
    const { clock } = this.#deps;
    const startMs = clock.monotonicMs();
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = clock.schedule(waitMs, resolve);
    let openCount = readers.size;
    const waiter = (): void => {
      if (--openCount === 0) resolve();
    };
    for (const { waiters } of readers) waiters.add(waiter);
    await promise;
    timer.cancel();
    for (const { waiters } of readers) waiters.delete(waiter);
    if (openCount < readers.size) return;
    // A timer takes a millisecond or more, which may be many times `waitMs`.
    const endMs = clock.monotonicMs();
    for (const key of keys) key.suspendedUntilMs = endMs + SUSPENSION_FACTOR * (endMs - startMs);
  }

  #recent(lockKey: string): ContendedKey | undefined {
    const key = this.#keys.get(lockKey);
    if (key === undefined) return undefined;
    if (this.#deps.clock.monotonicMs() - key.lastConflictMs <= REMEMBERED_MS) return key;
    this.#keys.delete(lockKey);
    return undefined;
  }
}

/** Whether writes that include a row may change what was read of it. */
function isChangedBy(
  writes: CommittingTransaction["writes"],
  part: PointRead | undefined,
): boolean {
  return part === undefined || part.owner.isChangedBy(part, writes.get(part.lockKey)!.value);
}
