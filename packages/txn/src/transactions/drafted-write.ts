/**
 * Evaluates an autocommit write in a transaction that never commits itself: its *draft*.
 *
 * A list of operations needs a transaction, because each operation sees those before it and can fail alone. But a
 * transaction has no place in the order of the calls, and loses its locks when it is repeated. So the locks and the place
 * belong to an autocommit write, and the draft only works out that write's mutations.
 *
 * 1. A draft reads a snapshot. It takes no lock, and notes the keys that it would have locked.
 * 2. The write locks these as its secondary keys. If one was written since the snapshot, it makes a new draft.
 * 3. The write keeps all its locks meanwhile, so no key outdates two of its drafts.
 * 4. A new draft also reads undecided commits (commit-chain.ts), and the write then depends on them.
 *
 * For example, a list inserts a unique name whose holder is being deleted. The first draft finds the name taken. The write
 * then waits for the lock of that index entry, and sees that it has changed. The second draft finds the name free.
 */
import { type Reservation, type Soon, andThen, isKvsError } from "@kvs/env/internal";
import type { Mutation } from "../base/batch-format.ts";
import {
  type DependentWrite,
  type Evaluation,
  type Evaluator,
  type LockHolder,
  outdatedCatalog,
} from "../commit/evaluation.ts";
import { SLICE_KEYS, keyOfLockKey } from "../isolation/lock-key.ts";
import type { Transaction } from "./transaction.ts";
import type { TransactionContext } from "./transaction-context.ts";
import type { CommittingTransaction } from "../commit/committing-transaction.ts";

/**
 * The drafts of one write, after which it fails with a conflict. By rule 3, only a catalog that keeps changing, or a conflict
 * window that keeps overflowing, can take so many.
 */
const DRAFTS_MAX = 32;
const NO_KEY = new Uint8Array(0);

export interface DraftedWriteDependencies {
  readonly context: TransactionContext;
  /** Begins a pessimistic transaction with `snapshot` isolation. */
  readonly begin: () => Transaction;
  /**
   * Waits until no write has an unknown outcome, and rejects if that cannot be resolved. Such a
   * write holds no lock, but makes the result of every `DraftedWrite` evaluation invalid.
   */
  readonly settleDoubts: () => Promise<unknown>;
}

/**
 * Internal to KVS.
 * An autocommit write whose mutations are computed by running a function in a *draft*: a temporary
 * transaction that collects writes, but takes no locks and never commits. Pass `evaluate`, or the
 * result of `asFallbackOf`, to `Transactions.write`. Call `end` afterwards, whether the write
 * succeeds or fails.
 */
export class DraftedWrite {
  readonly #deps: DraftedWriteDependencies;
  readonly #body: (draft: Transaction) => Promise<void>;
  #draft: Transaction | undefined;
  #draftCount = 0;
  /** The memory for the copies that a commit makes of long writes. */
  #commitMemory: Reservation | undefined;

  /**
   * Creates a write that is evaluated by running `body` in a temporary transaction, which only
   * collects the writes.
   *
   * @param body Must write only the main tree, and lock each key that its result depends on. It may
   *   be called more than once.
   */
  constructor(deps: DraftedWriteDependencies, body: (draft: Transaction) => Promise<void>) {
    this.#deps = deps;
    this.#body = body;
  }

  readonly evaluate = async (): Promise<DependentWrite> => {
    for (;;) {
      this.end(false);
      if (this.#deps.context.isInDoubt()) await this.#deps.settleDoubts();
      const draft = (this.#draft = this.#deps.begin());
      const lockKeys = (draft.draftedKeys = new Set());
      draft.isAutocommit = draft.isCommitDue = true;
      if (++this.#draftCount > 1) draft.startFollowing("from-start");
      try {
        await this.#body(draft).catch((error: unknown) => draft.throwWhenDurable(error));
        return await this.#writeOf(draft.beginCommit(), lockKeys);
      } catch (error) {
        if (!isKvsError(error, "TXN_CONFLICT") || this.#draftCount >= DRAFTS_MAX) throw error;
      }
    }
  };

  /**
   * Returns an evaluator that calls `plain` first. Once `plain` throws an error for which
   * `needsDraft` returns true, the evaluator calls this object's `evaluate` instead.
   */
  asFallbackOf(plain: Evaluator, needsDraft: (error: unknown) => boolean): Evaluator {
    let hasFailed = false;
    const tried = async <T>(step: () => Soon<T>): Promise<T | undefined> => {
      try {
        return await step();
      } catch (error) {
        if (!needsDraft(error)) throw error;
        hasFailed = true;
        return undefined;
      }
    };
    const guarded = (result: Evaluation): Evaluation => {
      if (!("catalog" in result) || result.secondary === undefined) return result;
      const { catalog, mutations, secondary } = result;
      return {
        catalog: currentWhile(() => !hasFailed && catalog.isCurrent),
        mutations,
        secondary: {
          keys: secondary.keys,
          mutations: async () => (await tried(() => secondary.mutations())) ?? [],
        },
      };
    };
    return async () =>
      (hasFailed ? undefined : await tried(() => andThen(plain(), guarded))) ?? this.evaluate();
  }

  /**
   * Ends the temporary transaction in which the write was last evaluated, and releases its snapshot
   * and memory.
   */
  end(isCommitted: boolean): void {
    this.#draft?.endCommit(isCommitted);
    this.#commitMemory?.release();
    this.#draft = this.#commitMemory = undefined;
  }

  async #writeOf(
    draft: CommittingTransaction<Transaction>,
    lockKeys: Set<string>,
  ): Promise<DependentWrite> {
    const { owner, writes, unchecked, catalogs } = draft;
    for (const lockKey of unchecked ?? []) lockKeys.add(lockKey);
    const keys: Uint8Array[] = [];
    await this.#forEach(lockKeys, (lockKey) => keys.push(keyOfLockKey(lockKey)));
    let isOutdated = false;
    const mutations = async (holder?: LockHolder): Promise<Mutation[]> => {
      const changed = await this.#findChanges(owner, lockKeys);
      isOutdated = changed !== undefined;
      holder?.dependOn(isOutdated ? undefined : owner.link.readPrefix);
      if (changed === undefined) return this.#mutationsOf(draft);
      // The next snapshot must hold what the earlier holders of the locks have written.
      if (!this.#areInChain(changed)) await holder?.untilFollowed();
      return [];
    };
    return {
      catalog: currentWhile(() => !isOutdated && outdatedCatalog(catalogs) === undefined),
      mutations: [],
      secondary: { keys, mutations },
      history: () => writes.pastWrites(),
    };
  }

  /**
   * Rule 2. The keys are locked, so the answer holds until the write is proposed.
   *
   * @returns `undefined` if the draft is valid, or else those keys that are known to have changed.
   */
  async #findChanges(
    draft: Transaction,
    lockKeys: ReadonlySet<string>,
  ): Promise<string[] | undefined> {
    const { context } = this.#deps;
    const timestamp = draft.readTimestamp;
    if (timestamp === undefined) return undefined;
    const changed: string[] = [];
    await this.#forEach(lockKeys, (lockKey) => {
      if (context.window.isWrittenAfter(lockKey, timestamp)) changed.push(lockKey);
    });
    const isLost = draft.link.readPrefix?.isLost === true;
    if (changed.length === 0 && timestamp >= context.window.floor && !isLost) return undefined;
    if (this.#draftCount >= DRAFTS_MAX) throw context.conflict(draft, { lockKey: changed[0] });
    return changed;
  }

  /** Whether a snapshot at the end of the chain has the latest writes of these keys. */
  #areInChain(lockKeys: readonly string[]): boolean {
    const { chain, window } = this.#deps.context;
    const timestamp = lockKeys.length > SLICE_KEYS ? undefined : chain.longest()?.timestamp;
    return (
      timestamp !== undefined && !lockKeys.some((key) => window.isWrittenAfter(key, timestamp))
    );
  }

  async #mutationsOf(draft: CommittingTransaction): Promise<Mutation[]> {
    const { writes, unlocked, holdsMemory } = draft;
    // Later writes wait behind this one, and may hold the memory that it asks for.
    const owner = { isAwaited: true };
    if (holdsMemory)
      this.#commitMemory = await this.#deps.context.writeMemory!.take(owner, writes.sizeBytes);
    const mutations: Mutation[] = [];
    await this.#forEach(writes.mutations(unlocked), (mutation) => mutations.push(mutation));
    return mutations;
  }

  async #forEach<T>(items: Iterable<T>, visit: (item: T) => unknown): Promise<void> {
    let count = 0;
    for (const item of items) {
      if (++count % SLICE_KEYS === 0) await this.#deps.context.turns.wait();
      visit(item);
    }
  }
}

/** A dependency on no row. The pipeline evaluates its write again when the test fails. */
function currentWhile(isCurrent: () => boolean): DependentWrite["catalog"] {
  return {
    key: NO_KEY,
    version: 0,
    get isCurrent() {
      return isCurrent();
    },
  };
}
