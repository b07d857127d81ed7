/**
 * Blind writes are puts that read nothing. They cannot conflict with each other, and the commit log
 * keeps their order, so they take no lock and no entry in the conflict window. When another write
 * or a transaction begins, `lockAll` gives them both. The batches of direct-writes.ts and of
 * `Transactions.writeWhileIdle` are blind writes of several keys.
 *
 *   proposed ─────────────────────▶ committed: answered ──────────────────▶ published
 *       └── another asks for a lock, proposes, begins or watches ──▶ locked ──┘
 *
 * `KeyRows` of `@kvs/query` offers each numbered put of up to 2 KiB that has no condition and no
 * time to live. `CommitPipeline.writeBlind` accepts it if invariant 1 holds, the change log is off,
 * and the commit log needs no wait. Raft reports the commit before the apply, unless applying lags.
 *
 * 1. A blind write begins only while no transaction is open or prepared, no `WriteWatch` is open,
 *    and nobody holds or guards its key. `writeWhileIdle` allows watches, which may then miss it.
 * 2. `lockAll` comes before every request for a lock, and every new entry or reader of the window.
 *    So the keys are still free then, the window stays in the order of the proposals, and all
 *    others find what they would have found had these writes locked from the start.
 * 3. A key stays locked until every blind write of it is published, or has failed.
 * 4. A blind write is answered before it is published only while no transaction is open, because a
 *    transaction could miss it.
 */
import { type KvsError, assert } from "@kvs/env/internal";
import { BatchReader, MAIN_TREE } from "../base/batch-format.ts";
import type { CommitListener } from "../store/commit-log.ts";
import type { CommitPipeline } from "./commit-pipeline.ts";
import type { Timestamp } from "../base/timestamp.ts";
import type { ConflictWindow, WindowEntry } from "../isolation/conflict-window.ts";
import { lockKeyOf } from "../isolation/lock-key.ts";
import type { LockOwner, LockTable } from "../isolation/lock-table.ts";

export interface BlindWritesDependencies {
  readonly locks: LockTable;
  readonly window: ConflictWindow;
  readonly nextAge: () => number;
}

/** The blind writes in flight. */
export class BlindWrites {
  readonly #deps: BlindWritesDependencies;
  /** In the order of their proposals. `#endedCount` of them are over. */
  #unlocked: BlindWrite[] = [];
  #endedCount = 0;

  constructor(deps: BlindWritesDependencies) {
    this.#deps = deps;
  }

  add(write: BlindWrite): void {
    this.#unlocked.push(write);
  }

  /** Gives the writes in flight their locks and their entries in the window. */
  lockAll(): void {
    if (this.#unlocked.length === 0) return;
    const writes = this.#unlocked;
    this.#unlocked = []; // first: asking for a lock calls this again
    this.#endedCount = 0;
    const holders = new Map<string, KeyHolder>();
    for (const write of writes) {
      if (write.isEnded) continue;
      const { keys } = write;
      const lockKeys = typeof keys === "function" ? keys() : [lockKeyOf(MAIN_TREE, keys)];
      const own = lockKeys.map((lockKey) => this.#hold(lockKey, holders));
      write.locked = { holders: own, entry: this.#deps.window.note(lockKeys) };
    }
  }

  /** Counts one more write of a key, and locks the key for the first. */
  #hold(lockKey: string, holders: Map<string, KeyHolder>): KeyHolder {
    const { locks, nextAge } = this.#deps;
    let holder = holders.get(lockKey);
    if (holder === undefined) {
      holders.set(lockKey, (holder = new KeyHolder(nextAge())));
      const waiting = locks.acquire({ owner: holder, key: lockKey, timeoutMs: 0 });
      assert(waiting === undefined, "the key of a blind write is free until it is locked");
    }
    holder.writeCount++;
    return holder;
  }

  /** Forgets a write that is published or has failed, and unlocks its key if it was the last write of that key. */
  remove(write: BlindWrite): void {
    const { locks } = this.#deps;
    const { locked } = write;
    write.isEnded = true;
    if (locked !== undefined) {
      for (const holder of locked.holders) if (--holder.writeCount === 0) locks.releaseAll(holder);
    } else if (2 * ++this.#endedCount > this.#unlocked.length) {
      this.#unlocked = this.#unlocked.filter(isInFlight);
      this.#endedCount = 0;
    }
  }
}

/** One blind write. It is the listener of its commit, which saves two promises. */
export class BlindWrite implements CommitListener {
  readonly #answer = Promise.withResolvers<Timestamp>();
  readonly answer: Promise<Timestamp> = this.#answer.promise;
  /** Its key in the main tree, or a function that computes the lock keys of its batch. */
  readonly keys: Uint8Array | (() => readonly string[]);
  /** See `InFlightWrites.begin`. */
  readonly isCounted: boolean;
  locked: { readonly holders: readonly KeyHolder[]; readonly entry: WindowEntry } | undefined =
    undefined;
  isEnded = false;
  readonly #pipeline: CommitPipeline;
  /** Node.js reports a promise that is settled twice, which costs more than the first time. */
  #isAnswered = false;

  constructor(pipeline: CommitPipeline, keys: BlindWrite["keys"], isCounted: boolean) {
    this.#pipeline = pipeline;
    this.keys = keys;
    this.isCounted = isCounted;
  }

  /** Nobody follows a blind write. */
  onApplied(): void {}

  onProposed(): void {}

  onCommitted(version: Timestamp): boolean {
    if (!this.#pipeline.mayAnswerEarly) return false;
    this.#isAnswered = true;
    this.#answer.resolve(version);
    return true;
  }

  onPublished(version: Timestamp): void {
    this.#pipeline.endBlind(this, version);
    if (!this.#isAnswered) this.#answer.resolve(version);
  }

  onFailed(error: unknown): void {
    this.#pipeline.endBlind(this, undefined, error);
    if (!this.#isAnswered) this.#answer.reject(error);
  }
}

/** The lock keys of the rows of a batch. */
export function lockKeysOf(batch: Uint8Array): string[] {
  const lockKeys: string[] = [];
  for (const row = new BatchReader().reset(batch); row.next();)
    lockKeys.push(lockKeyOf(row.tree, batch.subarray(row.keyFrom, row.keyTo)));
  return lockKeys;
}

function isInFlight({ isEnded }: BlindWrite): boolean {
  return !isEnded;
}

/** Holds one key for its blind writes. */
class KeyHolder implements LockOwner {
  readonly isAutocommit = true;
  readonly endsByItself = true;
  readonly age: number;
  heldKeys: string[] | undefined = undefined;
  /** Those that are not decided. */
  writeCount = 0;

  constructor(age: number) {
    this.age = age;
  }

  get id(): string {
    return `write ${this.age}`;
  }

  onVictim(_error: KvsError): void {
    assert(false, "an owner that waits for nobody is in no deadlock");
  }
}
