/**
 * Direct writes: the batches and loads of a store that also has transactions. They read nothing, but
 * a transaction may have read what they write, so they cannot simply go to the store.
 *
 * 1. A batch is an autocommit write. While there is no transaction, lock or queued write, it is a
 *    blind write, and gets its locks only if somebody comes who could tell (blind-writes.ts).
 * 2. The keys of a load are not known beforehand, so a load locks its whole tree, and conflicts with
 *    every transaction that has used the tree at an earlier snapshot.
 * 3. A load begins when the earlier direct writes have ended, and later batches wait for it without a
 *    timeout.
 */
import { type Clock, assert, isKvsError, sleep } from "@kvs/env/internal";
import { BatchReader, MUTATION_DELETE, type Mutation } from "../base/batch-format.ts";
import { WAITING_BATCH_BYTES, WAITING_BYTES_MAX, overloadedError } from "../apply/batch-queue.ts";
import type { CommitPipeline } from "./commit-pipeline.ts";
import type { Timestamp } from "../base/timestamp.ts";
import type { LoadResult } from "../apply/tree-loader.ts";
import type { ConflictWindow } from "../isolation/conflict-window.ts";
import { lockTimeoutError } from "../isolation/lock-error.ts";
import { treeOfLockKey } from "../isolation/lock-key.ts";
import type { LockOwner, LockTable } from "../isolation/lock-table.ts";
import { describeLockKey } from "../isolation/transaction-error.ts";
import { LOCK_TIMEOUT_MS_DEFAULT } from "../isolation/transaction-options.ts";
import type { WriteOrder } from "./write-order.ts";

/** How often a load looks whether the locks in its tree have been released. */
const LOAD_POLL_MS = 2;

export interface DirectWritesDependencies {
  readonly clock: Clock;
  readonly source: { readonly publishedTs: Timestamp };
  readonly pipeline: CommitPipeline;
  readonly locks: LockTable;
  readonly window: ConflictWindow;
  readonly order: WriteOrder | undefined;
  readonly nextAge: () => number;
  /** Whether no transaction, watch or change log could notice a write without locks. */
  readonly isUnobserved: () => boolean;
}

export class DirectWrites {
  readonly #deps: DirectWritesDependencies;
  /** The writes that may not have reached the store's log yet. These promises never reject. */
  readonly #waiting = new Set<Promise<void>>();
  /** Resolves when the latest load has ended. Undefined if no load is in progress. */
  #loading: Promise<void> | undefined;
  #bytesBehindLoad = 0;

  constructor(deps: DirectWritesDependencies) {
    this.#deps = deps;
  }

  /**
   * Commits a batch.
   *
   * @param batch Must have passed `checkBatch`, and must stay unchanged until the promise settles.
   * @throws {KvsError} `TXN_OVERLOADED`, which is retryable, or any error of `Transactions.write`.
   */
  batch(batch: Uint8Array): Promise<Timestamp> {
    if (this.#loading === undefined) return this.#commit(batch);
    const heldBytes = batch.length + WAITING_BATCH_BYTES;
    if (this.#bytesBehindLoad + heldBytes > WAITING_BYTES_MAX)
      return Promise.reject(overloadedError());
    this.#bytesBehindLoad += heldBytes;
    const committed = this.#loading.then(() => {
      this.#bytesBehindLoad -= heldBytes;
      return this.#commit(batch);
    });
    void this.#track(committed);
    return committed;
  }

  /**
   * Runs a bulk load of a tree, and prevents others from locking keys of that tree meanwhile.
   *
   * @throws {KvsError} `TXN_LOCK_TIMEOUT` (retryable) if a transaction does not release its lock on
   *   such a key; whatever `load` throws.
   */
  load(tree: number, load: () => Promise<LoadResult>): Promise<LoadResult> {
    const start = (): Promise<LoadResult> => this.#loadLocked(tree, load);
    const loaded = this.idle()?.then(start) ?? start();
    const loading = this.#track(loaded);
    this.#loading = loading;
    void loading.then(() => {
      if (this.#loading === loading) this.#loading = undefined;
      return undefined;
    });
    return loaded;
  }

  /**
   * Waits until all earlier writes have reached the store's log or have failed. Returns `undefined`
   * if there is nothing to wait for.
   */
  idle(): Promise<unknown> | undefined {
    return this.#waiting.size === 0 ? undefined : Promise.all(this.#waiting);
  }

  #track(write: Promise<unknown>): Promise<void> {
    const forget = (): void => void this.#waiting.delete(ended);
    const ended = write.then(forget, forget);
    this.#waiting.add(ended);
    return ended;
  }

  #commit(batch: Uint8Array): Promise<Timestamp> {
    const { pipeline, locks, order, isUnobserved } = this.#deps;
    if (order?.isEmpty === true && locks.isEmpty && isUnobserved())
      return pipeline.commitBlind(batch);
    const mutations = mutationsOf(batch);
    const committed = pipeline.write({ keys: mutations, readsNothing: true }, () => mutations);
    void this.#track(committed);
    return committed.then((version) => version ?? this.#deps.source.publishedTs);
  }

  async #loadLocked(tree: number, load: () => Promise<LoadResult>): Promise<LoadResult> {
    const { clock, source, pipeline, locks, window, order, nextAge } = this.#deps;
    const owner = loadOwner(nextAge());
    const keys = { points: [], covers: (lockKey: string) => treeOfLockKey(lockKey) === tree };
    const timeoutMs = LOCK_TIMEOUT_MS_DEFAULT;
    const endMs = clock.monotonicMs() + timeoutMs;
    // The guard comes after the wait. Otherwise a holder that needs another key would wait for the load in turn.
    for (;;) {
      pipeline.lockBlindWrites();
      const held = locks.heldByOthers(owner, keys);
      if (held === undefined) break;
      if (clock.monotonicMs() >= endMs) {
        const holder = locks.holderOf(held)!.id;
        throw lockTimeoutError({
          transaction: owner.id,
          key: describeLockKey(held),
          holder,
          timeoutMs,
        });
      }
      await sleep(clock, LOAD_POLL_MS);
    }
    locks.guard(owner, keys);
    order?.lookAgain();
    let loadedTs = window.noteLoad(tree, Infinity);
    try {
      const result = await load();
      loadedTs = result.version;
      return result;
    } catch (error) {
      if (isKvsError(error) && error.outcome !== "none") {
        const { version } = error.details; // the load may still take effect under this timestamp
        loadedTs = typeof version === "number" ? version : source.publishedTs;
      }
      throw error;
    } finally {
      window.noteLoad(tree, loadedTs);
      locks.releaseAll(owner);
    }
  }
}

function loadOwner(age: number): LockOwner {
  return {
    id: `load ${age}`,
    age,
    isAutocommit: true,
    onVictim: () => assert(false, "a load waits for no lock, so it is in no deadlock"),
  };
}

/** Keys and values are views of the batch. */
function mutationsOf(batch: Uint8Array): Mutation[] {
  const mutations: Mutation[] = [];
  for (const reader = new BatchReader().reset(batch); reader.next();) {
    const { tree } = reader;
    const key = batch.subarray(reader.keyFrom, reader.keyTo);
    mutations.push(
      reader.type === MUTATION_DELETE
        ? { type: "delete", tree, key }
        : { type: "put", tree, key, value: batch.subarray(reader.valueFrom, reader.valueTo) },
    );
  }
  return mutations;
}
