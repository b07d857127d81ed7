/**
 * Serializable transactions that the database begins itself, for one request whose reads and writes belong together. Its
 * caller never hears of a conflict or a deadlock: the request is repeated, and takes more for itself each time.
 *
 *   shared ──two conflicts, or a deadlock──▶ alone ──conflict or deadlock──▶ alone again …
 *      ▲                                       │
 *      └───────a transaction holds a key───────┘
 *
 * 1. A shared try runs beside all plain writers. Once tries have conflicted in a collection, its requests take turns
 *    (`ContentionQueue`), so a crowd that wants the same documents needs about one try for each commit.
 * 2. A try that runs alone has an exclusive turn, and keeps all writers out of the collection. Taking turns would not do:
 *    an update of many documents of a busy collection would conflict every time.
 * 3. Such a try soon stops waiting for a lock of a caller's transaction, or all writers would wait for that caller, too.
 * 4. A part of a longer write keeps no plain writer out. It fails instead, and its caller cuts it into shorter parts.
 * 5. A request that is killed leaves its queue, or is rolled back, unless its commit has begun.
 * 6. An optimistic request takes nothing for itself. It is repeated after random pauses, and fails if it keeps losing.
 * 7. Any other request follows undecided commits (`Transaction.startFollowing`), so the next try need only wait until a
 *    commit has its position in the log. A request responds, also with an error, only when all that it has read is durable.
 */
import {
  KvsError,
  type Ticket,
  ContentionQueue,
  backoffDelayMs,
  isKvsError,
  sleep,
  throwIfCanceled,
  withoutCode,
} from "@kvs/env/internal";
import { type RequestContext, protocolError } from "@kvs/protocol/internal";
import { type Transaction, UNORDERED, deadlineOf } from "@kvs/txn/internal";
import { type RowAccess, type WriteScope } from "./row-access.ts";
import type { RowStore } from "./row-store.ts";
import { rowRange } from "./rows.ts";
import { TransactionRows } from "./transaction-rows.ts";

const SHARED_TRIES = 2;
/** How long a request waits for a caller's transaction, as any write does. */
const LOCK_WAIT_MS = 5000;
/** The same while others wait for the request: rules 3 and 4. It doubles, so that a request passes slow transactions too. */
const SHORT_LOCK_WAIT_MS = 250;
/** How long the next try waits for the running shared ones. They may be long, or waiting for a caller's transaction. */
const STALL_MS = 200;
/** A request gives up when so many tries have failed alone, over `LOCK_WAIT_MS`: a prepared transaction is in its way. */
const ALONE_TRIES_MIN = 8;
const RETRY = { firstMs: 2, maxMs: 100 };
/** No client can name it, so none inherits the age of a request. */
const NO_DATABASE = "";

type Body<T> = (rows: RowAccess) => Promise<T>;

interface Request<T> {
  readonly context: RequestContext;
  readonly body: Body<T>;
  /** Absent if the request is optimistic. */
  readonly position?: Position;
  /** The id of its latest try. The next one keeps that one's age, which decides a deadlock. */
  lastTry?: string;
}

/** A request's collection, and its position among the requests of that collection. */
interface Position {
  readonly scope: WriteScope;
  readonly queue: ContentionQueue;
  readonly ticket: Ticket;
}

type QueuedRequest<T> = Request<T> & { readonly position: Position };

export class ImplicitTransactions {
  readonly #rows: RowStore;
  /** By the space of a collection. */
  readonly #queues = new Map<number, ContentionQueue>();

  constructor(rows: RowStore) {
    this.#rows = rows;
  }

  /** As `RowAccess.atomically`. */
  async run<T>(scope: WriteScope, context: RequestContext, body: Body<T>): Promise<T> {
    const queue = this.#queues.get(scope.space) ?? this.#addQueue(scope.space);
    const ticket = queue.arrive(deadlineOf(context), context.kill);
    const call = this.#rows.begin(false);
    try {
      return await this.#repeat({ context, body, position: { scope, queue, ticket } });
    } finally {
      this.#rows.end(call);
      queue.leave(ticket);
    }
  }

  #addQueue(space: number): ContentionQueue {
    const { clock, trace } = this.#rows;
    const onIdle = (): void => void this.#queues.delete(space);
    const subject = "this collection";
    const queue = new ContentionQueue({ clock, trace, subject, stallMs: STALL_MS, onIdle });
    this.#queues.set(space, queue);
    return queue;
  }

  /** Rule 6. The caller keeps the database from closing meanwhile. */
  async runOptimistic<T>(context: RequestContext, body: Body<T>): Promise<T> {
    const { clock, random } = this.#rows;
    const endMs = clock.monotonicMs() + LOCK_WAIT_MS;
    for (let tries = 1; ; tries++) {
      try {
        return await this.#runOnce({ context, body }, LOCK_WAIT_MS);
      } catch (error) {
        await this.#requireRepeatable(error, context);
        if (clock.monotonicMs() > endMs) throw error;
        await sleep(clock, backoffDelayMs(RETRY, tries) * random.nextFloat());
      }
    }
  }

  async #repeat<T>(request: QueuedRequest<T>): Promise<T> {
    const isPart = request.position.scope.isPart === true;
    for (let lockWaitMs = SHORT_LOCK_WAIT_MS; ; lockWaitMs *= 2) {
      for (let tries = 0; tries < SHARED_TRIES; tries++) {
        try {
          return await this.#runInTurn(request, isPart ? SHORT_LOCK_WAIT_MS : LOCK_WAIT_MS, false);
        } catch (error) {
          await this.#requireRepeatable(error, request.context);
          if (isKvsError(error, "TXN_DEADLOCK")) break;
        }
      }
      if (isPart) return this.#runInTurn(request, lockWaitMs, true);
      const done = await this.#repeatAlone(request, lockWaitMs);
      if (done !== undefined) return done.result;
    }
  }

  /** @returns `undefined` if a caller's transaction holds a key: rule 3. */
  async #repeatAlone<T>(
    request: QueuedRequest<T>,
    lockWaitMs: number,
  ): Promise<{ readonly result: T } | undefined> {
    const { clock } = this.#rows;
    const endMs = clock.monotonicMs() + LOCK_WAIT_MS;
    for (let tries = 1; ; tries++) {
      try {
        return { result: await this.#runInTurn(request, lockWaitMs, true) };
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
    if (!isConflict(error)) throw error;
    // A write that a full disk has left in doubt conflicts with every try. This ends when it is durable, or says why not.
    await this.#rows.write([], () => [], undefined, UNORDERED);
    if (this.#rows.clock.monotonicMs() <= (deadlineMs ?? Infinity)) return;
    const message = "the request timed out because of conflicting writes; nothing was changed";
    throw protocolError("DEADLINE_EXCEEDED", message, { outcome: "none" });
  }

  async #runInTurn<T>(request: QueuedRequest<T>, lockWaitMs: number, isAlone: boolean): Promise<T> {
    const { scope, queue, ticket } = request.position;
    const waiting = queue.take(ticket, isAlone);
    if (waiting !== undefined) await waiting;
    try {
      const guarded = isAlone && scope.isPart !== true ? scope : undefined;
      return await this.#runOnce(request, lockWaitMs, guarded);
    } finally {
      queue.release(ticket);
    }
  }

  /** @param guarded The scope that all other writers are kept out of. */
  async #runOnce<T>(request: Request<T>, lockTimeoutMs: number, guarded?: WriteScope): Promise<T> {
    const { context, position } = request;
    const { kill } = context;
    throwIfCanceled(kill);
    const transaction = this.#begin(request, lockTimeoutMs);
    const abort = (): void => {
      if (transaction.isOpen) transaction.abort(kill!.reason as KvsError);
    };
    kill?.addEventListener("abort", abort);
    try {
      if (guarded !== undefined)
        await this.#rows.transactions.prioritize(transaction, ...rangesOf(guarded));
      return await this.#runAndCommit(request, transaction);
    } catch (error) {
      if (isConflict(error)) position?.queue.limitTo(Math.max(1, position.queue.runningCount >> 1));
      // A scan may first notice that its snapshot is closed.
      const isKilled = kill?.aborted === true && transaction.abortReason === kill.reason;
      throw isKilled && isKvsError(error) ? kill.reason : error;
    } finally {
      kill?.removeEventListener("abort", abort);
      await transaction.rollback();
    }
  }

  async #runAndCommit<T>(request: Request<T>, transaction: Transaction): Promise<T> {
    const { context, body, position } = request;
    const passTurn = (): void => position?.queue.release(position.ticket, true); // rule 7
    transaction.onOrdered = passTurn;
    let result: T;
    try {
      result = await body(new TransactionRows(this.#rows, transaction));
    } catch (error) {
      await transaction.rollback(); // others need not wait for its locks meanwhile
      if (!isConflict(error)) passTurn();
      return await transaction.throwWhenDurable(error);
    }
    if (!transaction.hasWrites) passTurn(); // its commit only waits for the commits that it has read
    await commit(transaction, context);
    passTurn();
    return result;
  }

  #begin(request: Request<unknown>, lockTimeoutMs: number): Transaction {
    const { context, position, lastTry: retryOf } = request;
    const transaction = this.#rows.transactions.begin({
      lockTimeoutMs,
      timeoutMs: Infinity, // a pipeline may compute for minutes between two writes
      retryOf,
      mode: position === undefined ? "optimistic" : "pessimistic",
      database: NO_DATABASE,
      shareOwner: context.memoryQuota?.shareOwner,
      writeBytesMax: context.writeBytesMax,
    });
    request.lastTry = transaction.id;
    transaction.isAutocommit = true;
    transaction.isCommitDue = true; // closing the database waits for it, as for every write that has begun
    transaction.requester = context;
    transaction.span = context.span;
    if (position !== undefined)
      transaction.startFollowing(
        retryOf !== undefined || position.queue.isLimited ? "from-start" : "from-lock",
      );
    return transaction;
  }
}

function isConflict(error: unknown): boolean {
  return isKvsError(error, "TXN_CONFLICT", "TXN_DEADLOCK");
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

function rangesOf({ space, sources = [] }: WriteScope): ReturnType<typeof rowRange>[] {
  return [space, ...sources].map((each) => rowRange(each, undefined, undefined));
}

function stillHeld(cause: unknown): KvsError {
  const message =
    `the request was blocked by other transactions for more than ${LOCK_WAIT_MS} ms; nothing was changed. ` +
    `Commit or roll back any prepared transactions, and try again. Last error: ${withoutCode(cause as KvsError)}`;
  return new KvsError("TXN_LOCK_TIMEOUT", message, { outcome: "none", retryable: true, cause });
}
