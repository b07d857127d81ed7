/**
 * Serializable transactions that the database begins itself, for one request whose reads and writes belong together. Its
 * caller never hears of a conflict or a deadlock: the request is repeated, and takes more for itself each time.
 *
 *   shared ──two conflicts, or a deadlock──▶ alone ──conflict or deadlock──▶ alone again …
 *      ▲                                       │
 *      └───────a transaction holds a key───────┘
 *
 * 1. A shared try runs beside all other writers.
 * 2. A try that runs alone waits for the other requests of this kind in its collection, and keeps all writers out of that
 *    collection. Repeating alone would not do: an update of many documents of a busy collection would conflict every time.
 * 3. Such a try soon stops waiting for a lock of a caller's transaction, or all writers would wait for that caller, too.
 * 4. A part of a longer write keeps no plain writer out. It fails instead, and its caller cuts it into shorter parts.
 * 5. A request that is killed leaves its queue, or is rolled back, unless its commit has begun.
 * 6. An optimistic request takes nothing for itself. It is repeated after random pauses, and fails if it keeps losing.
 * 7. Any other request follows undecided commits (`Transaction.startFollowing`), so the next try need only wait until a
 *    commit has its position in the log. A request responds, also with an error, only when all that it has read is durable.
 */
import {
  KvsError,
  Mutex,
  backoffDelayMs,
  isKvsError,
  sleep,
  throwIfCanceled,
  withoutCode,
} from "@kvs/env/internal";
import { type RequestContext, protocolError } from "@kvs/protocol/internal";
import { type Transaction, UNORDERED } from "@kvs/txn/internal";
import { type RowAccess, type WriteScope } from "./row-access.ts";
import type { RowStore } from "./row-store.ts";
import { rowRange } from "./rows.ts";
import { TransactionRows } from "./transaction-rows.ts";

const SHARED_TRIES = 2;
/** How long a request waits for a caller's transaction, as any write does. */
const LOCK_WAIT_MS = 5000;
/** The same while others wait for the request: rules 3 and 4. It doubles, so that a request passes slow transactions too. */
const SHORT_LOCK_WAIT_MS = 250;
/** How long a try that is to run alone waits for the shared ones. One of them may be waiting for a caller's transaction. */
const SHARED_WAIT_MS = 200;
/** A request gives up when so many tries have failed alone, over `LOCK_WAIT_MS`: a prepared transaction is in its way. */
const ALONE_TRIES_MIN = 8;
const RETRY = { firstMs: 2, maxMs: 100 };
/** No client can name it, so none inherits the age of a request. */
const NO_DATABASE = "";

type Body<T> = (rows: RowAccess) => Promise<T>;

/** The requests under way in one collection. */
interface Writers {
  /** Held by the try that runs alone. */
  readonly mutex: Mutex;
  /** The `Try.passed` of each shared try. */
  readonly shared: Set<Promise<unknown>>;
  requestCount: number;
}

interface Request<T> {
  readonly scope: WriteScope;
  readonly context: RequestContext;
  readonly body: Body<T>;
  readonly writers: Writers;
  /** The id of its latest try. The next one keeps that one's age, which decides a deadlock. */
  lastTry?: string;
}

/** One run of a request's body, with its commit. */
interface Try<T> {
  readonly result: Promise<T>;
  /** Resolves when the try has ended, or earlier if the next one can read its writes: rule 7. */
  readonly passed: Promise<void>;
}

export class ImplicitTransactions {
  readonly #rows: RowStore;
  /** By the space of a collection. */
  readonly #writers = new Map<number, Writers>();

  constructor(rows: RowStore) {
    this.#rows = rows;
  }

  /** As `RowAccess.atomically`. */
  async run<T>(scope: WriteScope, context: RequestContext, body: Body<T>): Promise<T> {
    const writers = this.#writers.get(scope.space) ?? {
      mutex: new Mutex(),
      shared: new Set(),
      requestCount: 0,
    };
    this.#writers.set(scope.space, writers);
    writers.requestCount++;
    const call = this.#rows.begin(false);
    try {
      return await this.#repeat({ scope, context, body, writers });
    } finally {
      this.#rows.end(call);
      if (--writers.requestCount === 0) this.#writers.delete(scope.space);
    }
  }

  /** Rule 6. The caller keeps the database from closing meanwhile. */
  async runOptimistic<T>(context: RequestContext, body: Body<T>): Promise<T> {
    const { clock, random } = this.#rows;
    const endMs = clock.monotonicMs() + LOCK_WAIT_MS;
    for (let tries = 1; ; tries++) {
      try {
        return await this.#runOnce({ context, body }, LOCK_WAIT_MS, "optimistic", () => {});
      } catch (error) {
        await this.#requireRepeatable(error, context);
        if (clock.monotonicMs() > endMs) throw error;
        await sleep(clock, backoffDelayMs(RETRY, tries) * random.nextFloat());
      }
    }
  }

  async #repeat<T>(request: Request<T>): Promise<T> {
    for (let lockWaitMs = SHORT_LOCK_WAIT_MS; ; lockWaitMs *= 2) {
      for (let tries = 0; tries < SHARED_TRIES; tries++) {
        try {
          return await this.#runShared(request);
        } catch (error) {
          await this.#requireRepeatable(error, request.context);
          if (isKvsError(error, "TXN_DEADLOCK")) break;
        }
      }
      if (request.scope.isPart === true) return this.#runAlone(request, lockWaitMs);
      const done = await this.#repeatAlone(request, lockWaitMs);
      if (done !== undefined) return done.result;
    }
  }

  /** @returns `undefined` if a caller's transaction holds a key: rule 3. */
  async #repeatAlone<T>(
    request: Request<T>,
    lockWaitMs: number,
  ): Promise<{ readonly result: T } | undefined> {
    const { clock } = this.#rows;
    const endMs = clock.monotonicMs() + LOCK_WAIT_MS;
    for (let tries = 1; ; tries++) {
      try {
        return { result: await this.#runAlone(request, lockWaitMs) };
      } catch (error) {
        if (isKvsError(error, "TXN_LOCK_TIMEOUT") && lockWaitMs < LOCK_WAIT_MS) return undefined;
        await this.#requireRepeatable(error, request.context);
        if (tries >= ALONE_TRIES_MIN && clock.monotonicMs() > endMs) throw stillHeld(error);
        await sleep(clock, backoffDelayMs(RETRY, tries));
      }
    }
  }

  /** Throws unless another try may succeed where one has failed with this error. */
  async #requireRepeatable(error: unknown, { deadlineMs }: RequestContext): Promise<void> {
    if (!isKvsError(error, "TXN_CONFLICT", "TXN_DEADLOCK")) throw error;
    // A write that a full disk has left in doubt conflicts with every try. This ends when it is durable, or says why not.
    await this.#rows.write([], () => [], undefined, UNORDERED);
    if (this.#rows.clock.monotonicMs() <= (deadlineMs ?? Infinity)) return;
    const message = "the request timed out because of conflicting writes; nothing was changed";
    throw protocolError("DEADLINE_EXCEEDED", message, { outcome: "none" });
  }

  async #runShared<T>(request: Request<T>): Promise<T> {
    const { mutex, shared } = request.writers;
    const lockWaitMs = request.scope.isPart === true ? SHORT_LOCK_WAIT_MS : LOCK_WAIT_MS;
    const start = (): Try<T> => {
      const started = this.#start(request, lockWaitMs, "shared");
      shared.add(started.passed);
      return started;
    };
    const { result, passed } = mutex.isHeld ? await inTurn(request, start) : start();
    try {
      return await result;
    } finally {
      shared.delete(passed);
    }
  }

  async #runAlone<T>(request: Request<T>, lockWaitMs: number): Promise<T> {
    const { shared } = request.writers;
    const { result } = await inTurn(request, async () => {
      const { promise: waited, resolve } = Promise.withResolvers<void>();
      const timer = this.#rows.clock.schedule(SHARED_WAIT_MS, resolve);
      await Promise.race([Promise.all(shared), waited]);
      timer.cancel();
      const manner = request.scope.isPart === true ? "shared" : request.scope;
      const started = this.#start(request, lockWaitMs, manner);
      await started.passed;
      return started;
    });
    return result;
  }

  #start<T>(request: Request<T>, lockWaitMs: number, manner: "shared" | WriteScope): Try<T> {
    const { promise: passed, resolve } = Promise.withResolvers<void>();
    const pass = (): void => resolve();
    const result = this.#runOnce(request, lockWaitMs, manner, pass);
    result.then(pass, pass);
    return { result, passed };
  }

  /**
   * @param manner A scope is one that all other writers are kept out of.
   * @param onPassed See `Try.passed`.
   */
  async #runOnce<T>(
    request: Pick<Request<T>, "context" | "body" | "lastTry">,
    lockTimeoutMs: number,
    manner: "shared" | "optimistic" | WriteScope,
    onPassed: () => void,
  ): Promise<T> {
    const { context, body } = request;
    const rows = this.#rows;
    const { kill } = context;
    throwIfCanceled(kill);
    const transaction = this.#begin(request, lockTimeoutMs, manner === "optimistic");
    transaction.onOrdered = onPassed;
    const abort = (): void => {
      if (transaction.isOpen) transaction.abort(kill!.reason as KvsError);
    };
    kill?.addEventListener("abort", abort);
    try {
      if (typeof manner === "object")
        await rows.transactions.prioritize(transaction, ...rangesOf(manner));
      let result: T;
      try {
        result = await body(new TransactionRows(rows, transaction));
      } catch (error) {
        await transaction.rollback(); // others need not wait for its locks meanwhile
        onPassed();
        return await transaction.throwWhenDurable(error);
      }
      if (!transaction.hasWrites) onPassed(); // its commit only waits for the commits that it has read
      await commit(transaction, context);
      return result;
    } catch (error) {
      // A scan may first notice that its snapshot is closed.
      const isKilled = kill?.aborted === true && transaction.abortReason === kill.reason;
      throw isKilled && isKvsError(error) ? kill.reason : error;
    } finally {
      kill?.removeEventListener("abort", abort);
      await transaction.rollback();
    }
  }

  #begin(
    request: Pick<Request<unknown>, "context" | "lastTry">,
    lockTimeoutMs: number,
    isOptimistic: boolean,
  ): Transaction {
    const { context, lastTry: retryOf } = request;
    const transaction = this.#rows.transactions.begin({
      lockTimeoutMs,
      timeoutMs: Infinity, // a pipeline may compute for minutes between two writes
      retryOf,
      mode: isOptimistic ? "optimistic" : "pessimistic",
      database: NO_DATABASE,
      shareOwner: context.memoryQuota?.shareOwner,
      writeBytesMax: context.writeBytesMax,
    });
    request.lastTry = transaction.id;
    transaction.isAutocommit = true;
    transaction.isCommitDue = true; // closing the database waits for it, as for every write that has begun
    transaction.requester = context;
    transaction.span = context.span;
    if (!isOptimistic)
      transaction.startFollowing(retryOf === undefined ? "from-lock" : "from-start");
    return transaction;
  }
}

async function commit(
  transaction: Transaction,
  { write, witness, onCommit, chargeCommit }: RequestContext,
): Promise<void> {
  const { hasWrites } = transaction;
  const { version } = await (hasWrites && chargeCommit !== undefined
    ? chargeCommit(transaction.writtenBytes, () => transaction.commit(write))
    : transaction.commit(write));
  witness?.committed(version);
  if (hasWrites) onCommit?.(version);
}

/** Runs `start` under the mutex of the request's collection. A request that is killed before then fails at once. */
function inTurn<T, R>({ writers, context }: Request<T>, start: () => R | Promise<R>): Promise<R> {
  const { kill } = context;
  if (kill === undefined) return writers.mutex.run(start);
  return new Promise((resolve, reject) => {
    throwIfCanceled(kill);
    const leave = (): void => reject(kill.reason);
    kill.addEventListener("abort", leave);
    const turn = writers.mutex.run(() => {
      kill.removeEventListener("abort", leave);
      throwIfCanceled(kill);
      return start();
    });
    turn.then(resolve, reject);
  });
}

function rangesOf({ space, sources = [] }: WriteScope): ReturnType<typeof rowRange>[] {
  return [space, ...sources].map((each) => rowRange(each, undefined, undefined));
}

function stillHeld(cause: unknown): KvsError {
  const message =
    `the request was blocked by other transactions for more than ${LOCK_WAIT_MS} ms; nothing was changed. ` +
    `Commit or roll back any prepared transactions, and try again. Last error: ${withoutCode(cause as KvsError)}`;
  return new KvsError("TXN_LOCK_TIMEOUT", message, { outcome: "none", retryable: true, cause });
}
