/**
 * The latest transaction of each session.
 *
 *   open ──commit──▶ committing ──▶ committed
 *     │                   ├───────▶ in doubt     the outcome is unknown here
 *     └───────────────────┴───────▶ aborted      an error, an abort, a higher number, the end of its time or session
 *
 * 1. The commands of a transaction run one after the other, from any connection of its owner. An abort goes first.
 * 2. A driver runs a transaction again if its commit is answered `NoSuchTransaction`. So that answer comes only from
 *    the state `aborted`, or from the session's row in the store, which keeps a commit from taking effect later.
 * 3. Hence this table may forget any transaction that has ended, and a new leader needs none of it.
 */
import { encodeBase64 } from "@kvs/codec/internal";
import {
  AssertionFailure,
  CancelSource,
  type Clock,
  FreshSet,
  KvsError,
  Mutex,
  Semaphore,
  type Slot,
  type Timer,
  isKvsError,
  scheduleUpkeep,
  withoutCode,
} from "@kvs/env/internal";
import type { BeginOptions, Executor, RetryableWrite, TransactionExecutor } from "@kvs/protocol";
import type { Command, DatabaseUse, Reply, Scope } from "../command.ts";
import { mongoError } from "../commands/errors.ts";
import type { ServerParameters } from "../parameters.ts";
import type { Numbering } from "./numbering.ts";
import { TransactionDependencies } from "./transaction-parts.ts";

/** One account cannot take all slots, even on a server without shares. */
const OWNER_OPEN_MAX = 1000;
/** Sessions that are remembered, each in some 500 bytes. */
const SESSIONS_MAX = 10_000;
/** MongoDB fails the second writer of a document at once. A short wait often spares the driver a second try. */
const WAITS = { lockTimeoutMs: 500, waitMsMax: 500 } as const;

/** The database to which these commands are sent need not be one of the transaction. */
const NAME_NO_DATA: ReadonlySet<string> = new Set(["bulkWrite", "getMore", "killCursors"]);
const NOWHERE: Executor = {
  execute: () => {
    throw new AssertionFailure("a command that names no data executes nothing in its database");
  },
};

export type Isolation = "snapshot" | "serializable";

/** Runs the handler of one command. */
type Execute = (scope: Omit<Scope, "context">) => Promise<Reply>;

export class Transactions {
  readonly #clock: Clock;
  readonly #options: BeginOptions;
  readonly #parameters: ServerParameters;
  /** By session, the oldest first. */
  readonly #latest = new Map<string, Transaction>();
  /** Those that have not released their database. */
  readonly #open = new FreshSet<Transaction>();
  readonly #slots = new Semaphore("mongoTransactions");

  constructor(clock: Clock, parameters: ServerParameters, isolation: Isolation = "serializable") {
    this.#parameters = parameters;
    this.#clock = clock;
    // In MongoDB an update that matches nothing, or changes nothing, is no write.
    const ofStore = { ...WAITS, locksOnlyChanges: isolation === "snapshot" };
    this.#options = { ...ofStore, isolation };
  }

  /** Runs a command within the transaction that it names. */
  run(command: Command, numbering: Numbering, execute: Execute): Promise<Reply> {
    const known = this.#find(numbering);
    const transaction = numbering.type === "start" ? this.#start(command, numbering, known) : known;
    if (transaction === undefined) throw noSuchTransaction(numbering.number);
    return transaction.run(command, execute);
  }

  /** Resolves if the transaction is committed, by this call or by an earlier one on any node. @returns As `Transaction.commit`. */
  async commit(command: Command, numbering: Numbering): Promise<number> {
    const known = await this.#find(numbering)?.commit();
    if (known !== undefined) return known;
    const version = await committedVersion(command, numbering);
    if (version === 0) throw noSuchTransaction(numbering.number);
    return version;
  }

  async abort(numbering: Numbering): Promise<void> {
    const transaction = this.#find(numbering);
    if (transaction === undefined) throw noSuchTransaction(numbering.number);
    const isAborted = transaction.abort("it was aborted");
    await transaction.idle();
    if (!isAborted) throw transaction.refusal();
  }

  /** A session goes on with an autocommit write. */
  noteWrite(write: RetryableWrite): void {
    if (this.#latest.size === 0 || this.#find(write) === undefined) return;
    const message = `txnNumber ${write.number} is already used by a transaction`;
    throw mongoError("IncompleteTransactionHistory", message);
  }

  async endSession(session: Uint8Array): Promise<void> {
    const name = encodeBase64(session);
    const transaction = this.#latest.get(name);
    this.#latest.delete(name);
    if (transaction?.abort("its session has ended") === true) await transaction.idle();
  }

  /** Aborts the transactions of an owner, or all, and waits for their commits under way. */
  async abortAll(owner?: string): Promise<void> {
    const all = [...this.#open].filter((each) => owner === undefined || each.owner === owner);
    for (const transaction of all) transaction.abort("its session was killed");
    await Promise.all(all.map((transaction) => transaction.idle()));
  }

  /** The transaction of this number. One of a lower number is aborted. @throws {KvsError} `TransactionTooOld`. */
  #find({ session, number }: RetryableWrite): Transaction | undefined {
    const latest = this.#latest.get(encodeBase64(session));
    if (latest === undefined || latest.number === number) return latest;
    if (latest.number > number) {
      const message = `txnNumber ${number} is too old: its session has already started txnNumber ${latest.number}`;
      throw mongoError("TransactionTooOld", message);
    }
    latest.abort(`its session has started the newer txnNumber ${number}`);
    return undefined;
  }

  #start(command: Command, numbering: Numbering, known: Transaction | undefined): Transaction {
    if (known !== undefined && !known.mayStartAgain) {
      const message = `transaction ${numbering.number} has already started`;
      throw mongoError("ConflictingOperationInProgress", message);
    }
    const slot = this.#takeSlot(command.owner, command.caller.shareOwner);
    const name = encodeBase64(numbering.session);
    // A driver does not say that it retries, but it does so in the same session.
    const retryOf = this.#latest.get(name)?.abortedId;
    const lifetimeMs = this.#parameters.transactionLifetimeMs;
    const connectionPool = `${command.owner} ${command.caller.remote?.host}`;
    const options = { ...this.#options, timeoutMs: lifetimeMs, connectionPool };
    const transaction = new Transaction(this.#clock, {
      lifetimeMs,
      owner: command.owner,
      retryable: numbering,
      options: retryOf === undefined ? options : { ...options, retryOf },
      released: () => {
        this.#open.delete(transaction);
        slot.release();
      },
    });
    this.#latest.delete(name);
    this.#latest.set(name, transaction);
    this.#open.add(transaction);
    for (const [oldest, each] of this.#latest) {
      if (this.#latest.size <= SESSIONS_MAX) break;
      if (!this.#open.has(each)) this.#latest.delete(oldest);
    }
    return transaction;
  }

  #takeSlot(owner: string, shareOwner: string | undefined): Slot {
    const isAtLimit =
      this.#open.size >= OWNER_OPEN_MAX &&
      [...this.#open].filter((each) => each.owner === owner).length >= OWNER_OPEN_MAX;
    const slot = isAtLimit ? undefined : this.#slots.tryTake(shareOwner);
    if (slot !== undefined) return slot;
    const problem =
      isAtLimit || shareOwner === undefined
        ? "too many transactions are open"
        : `${shareOwner} has reached its limit of ${this.#slots.shareOf(shareOwner)} open transactions`;
    const message = `${problem}; commit or abort some, and try again`;
    throw mongoError("TooManyLogicalSessions", message);
  }
}

/** Asks the session's row. Its answer is final: a transaction that was not committed by then never will be, and has the version 0. */
async function committedVersion(command: Command, retryable: RetryableWrite): Promise<number> {
  let use: DatabaseUse | undefined;
  try {
    use = await command.open(command.database); // any database of the store has the row
    return await use.executor.execute({ type: "commit" }, { retryable });
  } catch (error) {
    if (!isKvsError(error) || error.code === "WRITE_SUPERSEDED") throw error;
    // That the question had no effect says nothing of the commit.
    throw new KvsError(error.code, withoutCode(error), { outcome: "unknown", cause: error });
  } finally {
    use?.release();
  }
}

/** Applications that were written for MongoDB do not expect a conflict of reads, and often do not retry. */
function withIsolationAdvice(error: unknown): unknown {
  if (!isKvsError(error, "TXN_CONFLICT") || error.details["conflictOf"] !== "read") return error;
  const message =
    `${withoutCode(error)}. The transaction only read the conflicting data, ` +
    "but transactions are serializable on this server; " +
    "with --mongodb-isolation snapshot, only writes conflict, as in MongoDB";
  const { outcome, retryable, details } = error;
  return new KvsError(error.code, message, { outcome, retryable, details, cause: error });
}

interface TransactionStart {
  readonly lifetimeMs: number;
  readonly owner: string;
  readonly retryable: RetryableWrite;
  readonly options: BeginOptions;
  /** Called when it has released its databases. */
  readonly released: () => void;
}

class Transaction {
  readonly owner: string;
  readonly number: number;
  readonly #retryable: RetryableWrite;
  readonly #deps: TransactionDependencies;
  readonly #commands = new Mutex();
  readonly #end = new CancelSource();
  readonly #lifetime: Timer;
  readonly #released: () => void;
  #state: "open" | "committing" | "committed" | "in doubt" | "aborted" = "open";
  #reason = "its commit failed";
  #hasAnswered = false;
  /** Of its commit, in the state `committed`. */
  #version: number | undefined;

  constructor(clock: Clock, { lifetimeMs, owner, retryable, options, released }: TransactionStart) {
    this.owner = owner;
    this.#deps = new TransactionDependencies(options);
    this.number = retryable.number;
    this.#retryable = retryable;
    this.#released = released;
    this.#lifetime = scheduleUpkeep(clock, lifetimeMs, () => {
      this.abort(`it was open for more than ${lifetimeMs / 1000} s`);
    });
  }

  /** Its id in the store, if it has begun there and was aborted. */
  get abortedId(): string | undefined {
    return this.#state === "aborted" ? this.#deps.id : undefined;
  }

  /** A driver sends the first command again if the server was too busy for it. */
  get mayStartAgain(): boolean {
    return this.#state === "aborted" && !this.#hasAnswered;
  }

  run(command: Command, execute: Execute): Promise<Reply> {
    return this.#commands.run(async () => {
      if (this.#state !== "open") throw this.refusal();
      try {
        const reply = await execute({
          executor: NAME_NO_DATA.has(command.name)
            ? NOWHERE
            : await this.#executorFor(command, command.database),
          within: async (database, work) => work(await this.#executorFor(command, database)),
          isInTransaction: true,
          transactionEnd: this.#end.signal,
          keep: () => () => undefined, // cursors end with the transaction
        });
        this.#hasAnswered = true;
        if (reply["writeErrors"] !== undefined || Number(reply["nErrors"]) > 0)
          this.abort("one of its writes failed");
        return reply;
      } catch (error) {
        const wasOpen = this.abort("one of its commands failed");
        throw wasOpen || !isKvsError(error) ? withIsolationAdvice(error) : this.refusal();
      }
    });
  }

  /** @returns The version of its commit, or of what it has only read; 0 if it has done neither; `undefined` if only the session's row can tell. */
  commit(): Promise<number | undefined> {
    return this.#commands.run(async () => {
      if (this.mayStartAgain) return undefined; // it may have started again on another node
      if (this.#state === "aborted") throw this.refusal();
      if (this.#state !== "open") return this.#version;
      this.#state = "committing";
      try {
        this.#version = await this.#deps.commit(this.#retryable);
        this.#state = "committed";
        return this.#version;
      } catch (error) {
        const isSuperseded = isKvsError(error, "WRITE_SUPERSEDED");
        const hasFailed = isKvsError(error) && error.outcome === "none" && !isSuperseded;
        this.#state = hasFailed ? "aborted" : "in doubt";
        if (isSuperseded) return undefined;
        throw withIsolationAdvice(error);
      } finally {
        await this.#release();
      }
    });
  }

  /** Rolls it back, unless its commit has begun. @returns Whether it was open. */
  abort(reason: string): boolean {
    if (this.#state !== "open") return false;
    this.#state = "aborted";
    this.#reason = reason;
    const rolledBack = this.#deps.rollBack(); // at once: a command may wait for a lock
    void this.#commands.run(() => rolledBack.then(() => this.#release()));
    return true;
  }

  /** Waits for the commands and the rollback that were asked for. */
  idle(): Promise<void> {
    return this.#commands.run(() => undefined);
  }

  /** Why it takes no further command. */
  refusal(): KvsError {
    if (this.#state === "aborted") return noSuchTransaction(this.number, this.#reason);
    if (this.#state === "committed")
      return mongoError("TransactionCommitted", `transaction ${this.number} has been committed`);
    const message = `transaction ${this.number} may have been committed; send commitTransaction again`;
    return mongoError("ConflictingOperationInProgress", message);
  }

  async #executorFor(command: Command, database: string): Promise<TransactionExecutor> {
    if (this.#state !== "open") throw this.refusal();
    const executor = await this.#deps.in(command, database);
    if (this.#state !== "open") throw this.refusal();
    return executor;
  }

  async #release(): Promise<void> {
    this.#lifetime.cancel();
    this.#end.cancel();
    await this.#deps.release(); // a part may have begun while it was aborted
    this.#released();
  }
}

function noSuchTransaction(number: number, reason = "it was not started on this leader"): KvsError {
  const message = `transaction ${number} is not in progress: ${reason}; retry the whole transaction`;
  return mongoError("NoSuchTransaction", message);
}
