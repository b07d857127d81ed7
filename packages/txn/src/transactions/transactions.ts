import { ByteSlabs, ByteWriter } from "@kvs/codec";
import {
  type Environment,
  FreshMap,
  type KvsError,
  ManyFields,
  type Timer,
  TurnBudget,
  isKvsError,
  scheduleUpkeep,
  sleep,
} from "@kvs/env";
import { encodeBatch } from "../batch-format.ts";
import { type BatchWriter, type CommitPipe, pipeVia } from "../commit-log.ts";
import { type GuardedKeys } from "./lock-guards.ts";
import { LockTable } from "./lock-table.ts";
import { type ReadOptions, type VersionedValue } from "../store-reads.ts";
import { type Timestamp } from "../timestamp.ts";
import {
  InFlightWrites,
  type AutocommitWrite,
  AutocommitWrites,
  type WriteCall,
} from "./autocommit-write.ts";
import { type Evaluate, type TreeKey } from "./evaluation.ts";
import { BlindWrites } from "./blind-writes.ts";
import { ConflictWindow, type WindowEntry } from "./conflict-window.ts";
import {
  type LockKeySet,
  isInRange,
  keyOfLockKey,
  lockKeyRangeOf,
  treeOfLockKey,
} from "./lock-key.ts";
import { PreparedTransactions } from "./prepared-transactions.ts";
import { ProposedRows } from "./proposed-rows.ts";
import { type Attempts, Retries } from "./retries.ts";
import { RewriteMemory } from "./rewrite-memory.ts";
import { Transaction } from "./transaction.ts";
import { type TransactionContext, type TransactionSource } from "./transaction-context.ts";
import {
  type Isolation,
  type TransactionOptions,
  resolveTransactionOptions,
} from "./transaction-options.ts";
import {
  conflictError,
  describeLockKey,
  endedError,
  tooOldToValidate,
  transactionError,
} from "./transaction-error.ts";
import { WriteOrder } from "./write-order.ts";
import { FREE_BYTES, WriteMemory } from "./write-set.ts";

/** A longer batch is handed over as it was encoded, and not copied. */
const LONG_BATCH_BYTES: number = 1 << 20;
/** Open transactions at most. */
const OPEN_MAX = 10_000;
/** Memory that the writes of one transaction take at most: less than a batch has. */
const WRITE_BYTES_MAX: number = 60 << 20;
/** How often forgotten transactions are looked for. */
const SWEEP_MS = 1000;
/** A transaction that reads the past for longer keeps too many versions. */
const SNAPSHOT_AGE_MS_MAX = 600_000;
/** Ends of transactions after which the window is trimmed. */
const ENDS_PER_TRIM = 32;
/** How long a transaction with priority waits for the holders of locks: they may be waiting for it. */
const PRIORITY_WAIT_MS = 200;

/** Keys of the main tree. */
interface KeyRange {
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
}

/** A batch on its way into the pipe. */
interface Proposal {
  readonly pipe: CommitPipe;
  readonly lockKeySet: LockKeySet | undefined;
  readonly writer?: BatchWriter | undefined;
  /** Whose locks are released once it is decided. */
  readonly write?: AutocommitWrite;
}

export interface TransactionsOptions {
  readonly source: TransactionSource;
  readonly pipe: CommitPipe;
  /** Where in the user's code a call was made, for messages; called only when it has to wait. */
  readonly callSite?: () => string | undefined;
  /** What a key is to people, for messages; `undefined`: as text or bytes. */
  readonly describeKey?: (key: Uint8Array, tree: number) => string | undefined;
  /** The tree for prepared transactions; without it there are none. */
  readonly preparedTree?: number;
  /**
   * Whether all that is given to `write` reads its keys with `readNewest`. Then writes of one key do not wait for the
   * disk in between. Default: false; it would miss what is not durable yet.
   */
  readonly readsNewest?: boolean;
  readonly openMax?: number;
  /** Prepared transactions that wait for a decision at most. */
  readonly preparedMax?: number;
  readonly writeBytesMax?: number;
  readonly snapshotAgeMsMax?: number;
  /** Keys of the conflict window; beyond it the oldest transactions cannot commit. */
  readonly windowKeysMax?: number;
}

/**
 * Begins transactions, and keeps them and all autocommit writes out of each other's way. Every write to
 * the store goes through it.
 *
 * How: writes lock their keys from before they are evaluated until they are published; commits are
 * validated against the window of what was written since, in the turn in which they are proposed.
 */
export class Transactions extends ManyFields {
  /** Autocommit writes, and what their callers do before and after. */
  readonly inFlight: InFlightWrites = new InFlightWrites();
  readonly #environment: Environment;
  readonly #options: TransactionsOptions;
  readonly #locks: LockTable;
  readonly #order: WriteOrder | undefined;
  readonly #window: ConflictWindow;
  readonly #proposed = new ProposedRows();
  readonly #retries: Retries;
  /** By number. */
  readonly #open = new FreshMap<number, Transaction>();
  readonly #encoder = new ByteWriter({ initialBytes: 4096 });
  /** An open transaction keeps two slabs in memory at most, which no budget counts. */
  readonly #copies = new ByteSlabs(FREE_BYTES / 2);
  readonly #writeMemory: WriteMemory | undefined;
  readonly #rewriteMemory: RewriteMemory | undefined;
  readonly #newest: ReadOptions = {
    isNewest: true,
    memoryFor: (key, valueBytes) => this.#rewriteMemory?.memoryFor(key, valueBytes),
  };
  readonly #context: TransactionContext;
  readonly #autocommitWrites: AutocommitWrites;
  readonly #blindWrites: BlindWrites;
  readonly #prepared: PreparedTransactions | undefined;
  /** Where the calls of `watching` began. */
  readonly #watches = new Set<{ readonly timestamp: Timestamp }>();
  readonly #epoch: string;
  #lastAge = 0;
  /** Up to here a crash may take back what is applied, though nobody waits for it any more. */
  #doubtfulTs: Timestamp = 0;
  #endsSinceTrim = 0;
  #sweep: Timer | undefined;
  #conflicts = 0;
  #committed = 0;
  #rolledBack = 0;
  #isClosed = false;

  constructor(environment: Environment, options: TransactionsOptions) {
    super();
    const { clock, random } = environment;
    this.#environment = environment;
    this.#options = options;
    this.#window = new ConflictWindow(options.windowKeysMax);
    this.#epoch = random.nextUint32().toString(36);
    this.#locks = new LockTable({
      clock,
      describeKey: (name) => this.#describe(name),
      beforeAsking: () => this.#blindWrites.lockAll(),
    });
    this.#blindWrites = this.#makeBlindWrites();
    this.#retries = this.#makeRetries();
    this.#order = options.pipe.tellsPlaces === true ? new WriteOrder() : undefined;
    const { memory } = environment;
    this.#writeMemory =
      memory === undefined ? undefined : new WriteMemory(memory, environment.clock);
    // Writes in order wait for earlier ones, which must not wait for their memory.
    this.#rewriteMemory =
      memory === undefined || this.#order !== undefined
        ? undefined
        : new RewriteMemory(memory, clock, this.#locks);
    this.#context = this.#makeContext();
    this.#autocommitWrites = new AutocommitWrites({
      clock,
      locks: this.#locks,
      proposed: this.#proposed,
      order: this.#order,
      callSite: options.callSite,
      nextAge: () => ++this.#lastAge,
      inFlight: this.inFlight,
      encode: (mutations) => this.#encode((writer) => encodeBatch(writer, mutations)),
      submit: (write, batch, pipe) => this.#submitAutocommit(write, batch, pipe),
      end: (write) => this.#endWrite(write),
      readsNewest: options.readsNewest === true,
      untilCertain: () => this.#untilCertain(),
    });
    const { preparedTree: tree, source } = options;
    this.#prepared =
      tree === undefined
        ? undefined
        : new PreparedTransactions({
            source,
            clock,
            locks: this.#locks,
            window: this.#window,
            tree,
            countMax: options.preparedMax,
            nextAge: () => ++this.#lastAge,
            propose: (names, batch, lockKeySet) =>
              this.#submit(names, batch, { pipe: options.pipe, lockKeySet }),
          });
  }

  /**
   * Opens the transactions of a store, and takes up the transactions that were prepared before a restart.
   * Begin nothing before it has answered.
   */
  static async open(environment: Environment, options: TransactionsOptions): Promise<Transactions> {
    const transactions = new Transactions(environment, options);
    await transactions.#prepared?.load();
    return transactions;
  }

  /** Prepared transactions. @throws {KvsError} `TXN_PREPARE_UNSUPPORTED`. */
  get prepared(): PreparedTransactions {
    if (this.#prepared !== undefined) return this.#prepared;
    const message = "this store has no place for prepared transactions; commit at once";
    throw transactionError("TXN_PREPARE_UNSUPPORTED", message);
  }

  /**
   * Begins a transaction. It reads as of its first read.
   *
   * @param options With `joins`, an id, it gives that transaction: see `Transaction.join`.
   * @throws {KvsError} `TXN_TOO_MANY` (retryable); `TXN_ENDED` if there is none to join.
   */
  begin(options?: (TransactionOptions & { readonly joins?: string }) | Isolation): Transaction {
    if (typeof options === "object" && options.joins !== undefined)
      return this.#join(options.joins);
    const openMax = this.#options.openMax ?? OPEN_MAX;
    if (this.#open.size >= openMax) {
      const message = `${openMax} transactions are open already; begin this one again later`;
      throw transactionError("TXN_TOO_MANY", message, { open: this.#open.size });
    }
    this.#blindWrites.lockAll();
    const transaction = new Transaction(
      this.#context,
      resolveTransactionOptions(options),
      this.#attemptsBefore(options),
    );
    this.#open.set(transaction.number, transaction);
    this.#scheduleSweep();
    return transaction;
  }

  #attemptsBefore(options: TransactionOptions | Isolation | undefined): Attempts | undefined {
    if (typeof options !== "object" || options.retryOf === undefined) return undefined;
    return this.#retries.take(options.retryOf, options.database);
  }

  /**
   * Has a retry that has just begun reserve what its earlier attempts conflicted on: see retries.ts. Make no call of the
   * transaction meanwhile.
   *
   * @returns `undefined` if there is nothing to reserve.
   */
  reserve(transaction: Transaction): Promise<void> | undefined {
    return this.#retries.reserve(transaction);
  }

  #join(id: string): Transaction {
    const transaction = this.#open.get(Number(id.slice(id.lastIndexOf("-") + 1)));
    if (transaction?.id !== id) throw endedError(id, "has ended");
    transaction.join();
    return transaction;
  }

  /**
   * Evaluates and commits one write that belongs to no transaction.
   *
   * @param keys What it reads and writes. Nobody else writes them meanwhile.
   * @param evaluate Reads what it needs, and returns the mutations; none: nothing is committed.
   * @param via Its own way in, over the pipe of all: see `pipeVia`.
   * @param call As of `beginCall`, if its keys were not known when it was called for.
   * @returns The commit timestamp, or `undefined` if there was nothing to commit.
   * @throws {KvsError} `TXN_LOCK_TIMEOUT`, `TXN_TOO_MANY_WAITS`, `TXN_DEADLOCK` (retryable, outcome
   *   none); as `CommitPipe.propose`; what `evaluate` throws.
   */
  write(
    keys: readonly TreeKey[],
    evaluate: Evaluate,
    via?: CommitPipe | object,
    call?: WriteCall,
  ): Promise<Timestamp | undefined> {
    return this.#autocommitWrites.run(keys, evaluate, pipeVia(this.#options.pipe, via), call);
  }

  /** A row of the main tree as the write before has left it, durable or not: for a write that holds its lock. */
  readNewest(key: Uint8Array): VersionedValue | undefined | Promise<VersionedValue | undefined> {
    const { source } = this.#options;
    const row = this.#proposed.find(key);
    // A batch is applied a moment before its writer hears of it, and by then a later one may be applied, too.
    if (row === undefined || row.version <= source.publishedTs)
      return source.read(key, this.#newest);
    const { value, version } = row;
    if (value === undefined) return undefined;
    const memory = this.#rewriteMemory?.memoryFor(key, value.length);
    if (memory === undefined || memory.tryTake(value.length)) return { value, version };
    return this.#readWithMemory(key, memory.take(value.length));
  }

  /** A function of its own, so that the row is not kept meanwhile. */
  async #readWithMemory(
    key: Uint8Array,
    taken: Promise<void>,
  ): Promise<VersionedValue | undefined> {
    await taken;
    return this.readNewest(key);
  }

  /**
   * Commits a put that has read nothing on the fast path, if it can: see blind-writes.ts. Others see no difference to `write`.
   *
   * @param key In the main tree; must stay unchanged until the promise settles.
   * @param batch Writes that key alone.
   * @param origin For `CommitPipe.proposeBlind`.
   * @returns The commit timestamp, perhaps as early as `BlindWriter.onCommitted`. `undefined`: nothing happened, call `write`.
   * @throws {KvsError} as `CommitPipe.propose`, through the promise.
   */
  writeBlind(key: Uint8Array, batch: Uint8Array, origin: object): Promise<Timestamp> | undefined {
    return this.#blindWrites.run(key, batch, origin);
  }

  /**
   * Notes that a caller's write begins, before its first wait: it keeps its place among all, and whoever closes
   * the store waits for it. Give it to `write`, and to `endCall` however it ends.
   *
   * @param isOrdered Whether it has a place: not if it only belongs to a transaction.
   */
  beginCall(isOrdered = true): WriteCall {
    const place = isOrdered ? this.#order?.come() : undefined;
    return { isCounted: this.inFlight.begin(), place };
  }

  /**
   * Computes the lock keys of very many keys of the main tree over several turns, which `write` would do in one. Nothing is locked yet.
   *
   * @returns The call to give to `write`, with the same keys.
   */
  withLockKeys(call: WriteCall, keys: readonly Uint8Array[]): Promise<WriteCall> {
    return this.#autocommitWrites.withLockKeys(call, keys);
  }

  endCall({ isCounted, place }: WriteCall): void {
    if (place !== undefined) this.#order!.leave(place);
    this.inFlight.end(isCounted);
  }

  /**
   * Gives a transaction priority by range locks: others cannot lock keys of the ranges until it ends. The call waits a
   * short while for those who hold such keys.
   * It is for a transaction that would otherwise conflict again and again; what it reads is validated as always. Call
   * it before the transaction's first read, and for one transaction of a range at a time.
   */
  prioritize(transaction: Transaction, ...ranges: readonly KeyRange[]): Promise<void> {
    const all = ranges.map((range) => lockKeyRangeOf(range));
    const covers = (name: string): boolean => all.some((names) => isInRange(name, names));
    return this.#guard(transaction, { points: [], covers });
  }

  async #guard(transaction: Transaction, keys: GuardedKeys): Promise<void> {
    const { clock } = this.#environment;
    this.#locks.guard(transaction, keys);
    this.#order?.lookAgain(); // its commit must not wait for a write that now waits for it
    const endMs = clock.monotonicMs() + PRIORITY_WAIT_MS;
    while (
      this.#locks.heldByOthers(transaction, keys) !== undefined &&
      clock.monotonicMs() < endMs
    ) {
      await sleep(clock, 1);
    }
  }

  /**
   * Runs work that reads without locks, and writes only if what it has read is unchanged. A transaction would do the
   * same, but names and notes each key that it writes.
   *
   * @param body Gets a test of whether a range is certainly as it was at this call: no key of it was written since, is
   *   being written, or is in a prepared transaction. The answer holds for the turn.
   */
  async watching<T>(body: (isUnwritten: (range: KeyRange) => boolean) => Promise<T>): Promise<T> {
    const window = this.#window;
    const watch = { timestamp: this.#options.source.publishedTs };
    this.#blindWrites.lockAll();
    this.#watches.add(watch);
    try {
      return await body(
        (range) =>
          !this.#isInDoubt &&
          watch.timestamp >= window.floor &&
          window.writtenInRange(lockKeyRangeOf(range), watch.timestamp) === undefined,
      );
    } finally {
      this.#watches.delete(watch);
    }
  }

  /** A key of the range that a prepared transaction has read or may write at any time, as people call it; else `undefined`. */
  preparedIn(range: KeyRange): string | undefined {
    const names = lockKeyRangeOf(range);
    const name = this.#window.writtenInRange(names, Infinity) ?? this.#prepared?.readIn(names);
    return name && this.#describe(name);
  }

  stats(): TransactionStats {
    const nowMs = this.#environment.clock.monotonicMs();
    let oldestMs = 0;
    for (const { beganMs } of this.#open.values()) oldestMs = Math.max(oldestMs, nowMs - beganMs);
    return {
      open: this.#open.size,
      oldestMs,
      locks: this.#locks.heldCount,
      waits: this.#locks.waitCount,
      deadlocks: this.#locks.deadlockCount,
      conflicts: this.#conflicts,
      committed: this.#committed,
      rolledBack: this.#rolledBack,
      inDoubt: this.#prepared?.count ?? 0,
      inDoubtOldestMs: this.#prepared?.oldestMs ?? 0,
      writeBytes: this.#writeMemory?.heldBytes ?? 0,
    };
  }

  /**
   * Rolls back every open transaction.
   *
   * @param reason What their callers are told. Default: `TXN_ENDED`, the store is closed.
   */
  close(reason?: KvsError): void {
    this.#isClosed = true;
    this.#sweep?.cancel();
    const message = "the store is closed; what was not committed is rolled back";
    for (const transaction of this.#open.values()) {
      const error = reason ?? transactionError("TXN_ENDED", message);
      if (!transaction.isCommitting && !transaction.isCommitDue) transaction.abort(error);
    }
  }

  /** @deprecated Use `inFlight`. */
  get underWay(): InFlightWrites {
    return this.inFlight;
  }

  /** @deprecated Use `withLockKeys`. */
  nameKeys(call: WriteCall, keys: readonly Uint8Array[]): Promise<WriteCall> {
    return this.withLockKeys(call, keys);
  }

  /** @deprecated Use `prioritize`. */
  favour(transaction: Transaction, ...ranges: readonly KeyRange[]): Promise<void> {
    return this.prioritize(transaction, ...ranges);
  }

  #makeBlindWrites(): BlindWrites {
    return new BlindWrites({
      pipe: this.#options.pipe,
      locks: this.#locks,
      window: this.#window,
      inFlight: this.inFlight,
      nextAge: () => ++this.#lastAge,
      isUnobserved: () => this.#open.size + this.#watches.size + (this.#prepared?.count ?? 0) === 0,
      settleFailed: (entry, error) => this.#settleFailed(entry, error),
      settled: () => this.#trimSometimes(),
    });
  }

  #makeRetries(): Retries {
    return new Retries({
      clock: this.#environment.clock,
      locks: this.#locks,
      window: this.#window,
      guard: (transaction, keys) => this.#guard(transaction, keys),
    });
  }

  #makeContext(): TransactionContext {
    const { source, callSite: site } = this.#options;
    const { clock } = this.#environment;
    return {
      source,
      window: this.#window,
      turns: TurnBudget.of(clock),
      inFlight: this.inFlight,
      order: this.#order,
      isStuck: (owner) => this.#locks.isStuck(owner),
      isAwaited: (owner) => this.#locks.isAwaited(owner),
      passToFollowers: (owner) => this.#locks.passToFollowers(owner),
      copies: this.#copies,
      writeBytesMax: this.#options.writeBytesMax ?? WRITE_BYTES_MAX,
      writeMemory: this.#writeMemory,
      nextAge: () => ++this.#lastAge,
      nameOf: (number) => `t-${this.#epoch}-${number}`,
      nowMs: () => clock.monotonicMs(),
      publishedTs: () => source.publishedTs,
      isInDoubt: () => this.#isInDoubt,
      acquire: (owner, key) => {
        const timeoutMs = owner.options.lockTimeoutMs;
        return this.#locks.acquire({
          owner,
          key,
          timeoutMs,
          retriesOnTimeout: owner.isAutocommit,
          site,
        });
      },
      acquireSet: (owner, names, onWait) => {
        if (!this.#locks.takesSet(names.size)) return undefined;
        const request = { owner, timeoutMs: owner.options.lockTimeoutMs, site };
        return this.#locks.acquireSet(request, names, onWait);
      },
      releaseLocks: (owner, error) => this.#locks.releaseAll(owner, error),
      conflict: (transaction, { name, isOfRead }) => {
        this.#conflicts++;
        this.#retries.noteConflict(transaction, name);
        if (name === undefined) return tooOldToValidate(transaction.id);
        return conflictError(transaction.id, this.#describe(name), isOfRead);
      },
      propose: (writer, writes, batch, via) => {
        const pipe = pipeVia(this.#options.pipe, via);
        return this.#submit([...writes.names()], batch, {
          pipe,
          writer,
          lockKeySet: writes.lockKeySet,
        });
      },
      ended: (owner, isCommitted) => this.#noteEnd(owner as Transaction, isCommitted),
    };
  }

  #describe(name: string): string {
    const described = this.#options.describeKey?.(keyOfLockKey(name), treeOfLockKey(name));
    return described ?? describeLockKey(name);
  }

  #submitAutocommit(
    write: AutocommitWrite,
    batch: Uint8Array,
    pipe: CommitPipe,
  ): Promise<Timestamp> {
    write.endsByItself = true;
    write.batch = batch;
    const { names, lockKeySet } = write.written;
    const decided = this.#submit(names, batch, { pipe, lockKeySet, writer: write, write });
    write.decided = decided;
    return decided;
  }

  #encode(encode: (writer: ByteWriter) => void): Uint8Array {
    encode(this.#encoder);
    const { position } = this.#encoder;
    if (position > LONG_BATCH_BYTES) return this.#encoder.take();
    return this.#copies.copy(this.#encoder.buffer, 0, position);
  }

  #submit(
    names: readonly string[],
    given: Uint8Array | ((writer: ByteWriter) => void),
    { pipe, lockKeySet, writer, write }: Proposal,
  ): Promise<Timestamp> {
    const batch = typeof given === "function" ? this.#encode(given) : given;
    this.#blindWrites.lockAll();
    const entry = this.#window.note(names, lockKeySet, batch);
    const proposed = pipe.propose(batch, undefined, writer);
    return proposed.then(
      ({ version }) => {
        this.#window.settle(entry, version);
        if (write !== undefined) this.#endWrite(write);
        return version;
      },
      async (error: unknown) => {
        this.#settleFailed(entry, error);
        const isLast = write?.untilLast();
        if (isLast !== undefined) await isLast;
        if (write !== undefined) this.#endWrite(write);
        throw error;
      },
    );
  }

  #settleFailed(entry: WindowEntry, error: unknown): void {
    if (isKvsError(error) && error.outcome !== "none") {
      const { version } = error.details; // if it still may take effect, then there
      const { publishedTs } = this.#options.source;
      this.#window.settle(entry, typeof version === "number" ? version : publishedTs);
      this.#doubtfulTs = Math.max(
        this.#doubtfulTs,
        typeof version === "number" ? version : Infinity,
      );
    } else this.#window.remove(entry);
  }

  get #isInDoubt(): boolean {
    return this.#options.source.publishedTs < this.#doubtfulTs;
  }

  /** `undefined` if all that can be read is durable, or somebody waits for it. */
  #untilCertain(): Promise<void> | undefined {
    return this.#isInDoubt ? this.#options.pipe.sync?.() : undefined;
  }

  #endWrite(write: AutocommitWrite): void {
    write.end();
    this.#rewriteMemory?.release(write);
    this.inFlight.end(write.isCounted);
    this.#trimSometimes();
  }

  #noteEnd(transaction: Transaction, isCommitted: boolean): void {
    if (isCommitted) this.#committed++;
    else this.#rolledBack++;
    this.#open.delete(transaction.number);
    this.#retries.noteEnd(transaction, !isCommitted && !transaction.isAbandoned);
    this.#trimSometimes();
  }

  #trimSometimes(): void {
    if (++this.#endsSinceTrim < ENDS_PER_TRIM && this.#open.size > 0) return;
    this.#endsSinceTrim = 0;
    let oldest = this.#options.source.publishedTs;
    for (const { readTimestamp } of this.#open.values()) {
      if (readTimestamp !== undefined && readTimestamp < oldest) oldest = readTimestamp;
    }
    for (const { timestamp } of this.#watches) oldest = Math.min(oldest, timestamp);
    if (oldest > this.#window.floor) this.#window.trim(oldest);
  }

  #scheduleSweep(): void {
    if (this.#sweep !== undefined || this.#isClosed) return;
    this.#sweep = scheduleUpkeep(this.#environment.clock, SWEEP_MS, () => {
      this.#sweep = undefined;
      this.#abortForgotten();
      if (this.#open.size > 0) this.#scheduleSweep();
    });
  }

  #abortForgotten(): void {
    const nowMs = this.#environment.clock.monotonicMs();
    const ageMsMax = this.#options.snapshotAgeMsMax ?? SNAPSHOT_AGE_MS_MAX;
    for (const transaction of this.#open.values()) {
      if (transaction.isCommitting) continue;
      const { id, options, lastUseMs, beganMs, readTimestamp } = transaction;
      if (nowMs - lastUseMs > options.timeoutMs) {
        const message = `transaction ${id} was idle for ${options.timeoutMs} ms; it is rolled back`;
        transaction.abort(transactionError("TXN_TIMEOUT", message, { transaction: id }));
      } else if (readTimestamp !== undefined && nowMs - beganMs > ageMsMax) {
        const message = `transaction ${id} is open for more than ${ageMsMax} ms; it is aborted, because its snapshot keeps too many old versions`;
        transaction.abort(transactionError("TXN_SNAPSHOT_TOO_OLD", message, { transaction: id }));
      }
    }
  }
}

/** What transactions are doing. Counters begin when they are opened. */
export interface TransactionStats {
  readonly open: number;
  /** Milliseconds since the oldest open one began. */
  readonly oldestMs: number;
  readonly locks: number;
  readonly waits: number;
  readonly deadlocks: number;
  readonly conflicts: number;
  /** Transactions that were committed, and those that ended otherwise. */
  readonly committed: number;
  readonly rolledBack: number;
  /** Prepared transactions that wait for a decision. */
  readonly inDoubt: number;
  /** Milliseconds since the oldest of them was prepared. */
  readonly inDoubtOldestMs: number;
  /** Memory that the writes of open ones take, where it is counted. */
  readonly writeBytes: number;
}
