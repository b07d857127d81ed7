/**
 * The writes that a transaction puts off until its commit.
 *
 * 1. A write is the call of an ordinary handle, whose request is kept. It later passes every layer as any request does.
 * 2. If the executor `takesAtCommit`, writes and commit are sent without waiting. Each says how many writes must have
 *    succeeded before it, so a write that is refused anywhere on its way stops the rest. Other executors get them one by one.
 * 3. Calls that follow the commit wait for it, so none comes between the writes. So does the `close` of the database.
 * 4. The writes may read commits that are not durable yet. So a write's error is thrown only once those are durable.
 */
import type { Key } from "@kvs/codec";
import { KvsError, isKvsError, quote, withoutCode } from "@kvs/env/internal";
import { batchTooLarge } from "../../base/arguments.ts";
import { BATCH_OPERATIONS_MAX } from "../../base/limits.ts";
import { checkCollectionName } from "../../base/names.ts";
import {
  type Executor,
  PLAIN,
  type CallerContext,
  type TransactionExecutor,
} from "../../executors/executor.ts";
import { type AnswerTo, type DataRequest, REQUEST_FORMATS } from "../../requests/requests.ts";
import { detached } from "../collections/collection-setup.ts";
import { type Collection, ExecutorCollection } from "../collections/collection.ts";
import {
  ExecutorKeyValue,
  type IncrementOptions,
  type KeyOperation,
  type PutOptions,
  type VersionCondition,
} from "../key-value.ts";

/**
 * Writes that run in order when the transaction commits, and reach a server together with the commit. The transaction's
 * reads do not see them. If one fails, the transaction is rolled back, and the commit throws that error.
 */
export interface AtCommit {
  /** Returns a collection's write methods, which run at the commit and return nothing. */
  collection<T extends object = object, Id = string>(
    name: string,
  ): WritesAtCommit<Collection<T, Id>>;
  /** Stores a value under a key when the transaction commits. */
  put(key: Key, value: unknown, options?: PutOptions): void;
  /** Adds an integer to a key's value when the transaction commits. */
  increment(key: Key, amount?: number, options?: IncrementOptions): void;
  /** Changes a key's expiry when the transaction commits. */
  expire(key: Key, ttlMs: number | null, options?: VersionCondition): void;
  /** Removes a key when the transaction commits. */
  delete(key: Key, options?: VersionCondition): void;
  /** Applies puts and deletes when the transaction commits. */
  batch(operations: readonly KeyOperation[]): void;
}

/** The write methods of a collection, without their results. */
export type WritesAtCommit<Of> = {
  readonly [Name in (typeof WRITES)[number] & keyof Of]: Of[Name] extends (
    ...given: infer Given
  ) => unknown
    ? (...given: Given) => void
    : never;
};

const WRITES = [
  "insert",
  "insertOne",
  "insertMany",
  "update",
  "updateOne",
  "updateMany",
  "replaceOne",
  "delete",
  "deleteOne",
  "deleteMany",
  "bulkWrite",
] as const;

/** The writes that are sent at a time. They share one deadline, and count among the requests that a server admits. */
const UNANSWERED_MAX = 256;

const AT_COMMIT: CallerContext = { isAtCommit: true };
/** The context of a rollback that confirms the transaction's reads. */
export const CONFIRMING: CallerContext = { confirmsReads: true };

/** Implements `AtCommit`. */
export class NotingWrites implements AtCommit {
  readonly #writes: NotedWrites;

  constructor(writes: NotedWrites) {
    this.#writes = writes;
  }

  collection<T extends object, Id>(name: string): WritesAtCommit<Collection<T, Id>> {
    return this.collectionThrough(name, (plain) => plain) as never;
  }

  /** @param overlay Changes the collection that gets the calls. */
  collectionThrough(
    name: string,
    overlay: (plain: Collection<object>) => Collection<object>,
  ): object {
    checkCollectionName(name);
    const methods: Record<string, unknown> = {};
    for (const method of WRITES) {
      methods[method] = (...given: [never, never]): void =>
        this.#writes.note(method, name, (executor) =>
          overlay(new ExecutorCollection(executor, name, true))[method](...given),
        );
    }
    return methods;
  }

  put(key: Key, value: unknown, options?: PutOptions): void {
    this.#writes.note("put", undefined, (to) => new ExecutorKeyValue(to).put(key, value, options));
  }

  increment(key: Key, amount?: number, options?: IncrementOptions): void {
    this.#writes.note("increment", undefined, (to) =>
      new ExecutorKeyValue(to).increment(key, amount, options),
    );
  }

  expire(key: Key, ttlMs: number | null, options?: VersionCondition): void {
    this.#writes.note("expire", undefined, (to) =>
      new ExecutorKeyValue(to).expire(key, ttlMs, options),
    );
  }

  delete(key: Key, options?: VersionCondition): void {
    this.#writes.note("delete", undefined, (to) => new ExecutorKeyValue(to).delete(key, options));
  }

  batch(operations: readonly KeyOperation[]): void {
    this.#writes.note("batch", undefined, (to) => new ExecutorKeyValue(to).batch(operations));
  }
}

/** The commits and prepares of a database that take several steps. A closing executor would refuse the later steps. */
export type RunningCommits = Set<Promise<unknown>>;

/** Passes on the requests of a transaction, and puts the noted writes before its commit or prepare. */
export class NotedWrites implements Executor {
  /** The writes that were ever noted, including those that were dropped. */
  count = 0;
  /** Whether each write awaits the one before it. */
  sendsSingly = false;
  readonly #inner: TransactionExecutor;
  readonly #commits: RunningCommits;
  #writes: NotedWrite[] = [];
  #isClosed = false;
  /** Settles when each `rollbackTo` has dropped its writes, or has failed. */
  #undoing: Promise<unknown> | undefined;
  /** Rule 3. */
  #ending: Promise<unknown> | undefined;

  constructor(inner: TransactionExecutor, commits: RunningCommits) {
    this.#commits = commits;
    this.#inner = inner;
  }

  /** @throws {KvsError} `TXN_ENDED`, `BATCH_TOO_LARGE`. */
  note(method: string, collection: string | undefined, call: Call): void {
    if (this.#isClosed) {
      const transaction = this.#inner.id;
      const message = `transaction ${transaction} has ended; start a new transaction`;
      throw new KvsError("TXN_ENDED", message, { outcome: "none", details: { transaction } });
    }
    if (this.#writes.length === BATCH_OPERATIONS_MAX) throw batchTooLarge(BATCH_OPERATIONS_MAX + 1);
    this.#writes.push(new NotedWrite(this.count++, method, collection, call));
  }

  /** Drops the writes from this `count` up to the present one, if `undone` succeeds. */
  dropSince(from: number, undone: unknown): void {
    const to = this.count;
    if (from === to) return;
    const drop = (): unknown =>
      (this.#writes = this.#writes.filter(({ index }) => index < from || index >= to));
    this.#undoing = Promise.allSettled([this.#undoing, Promise.resolve(undone).then(drop)]);
  }

  execute<R extends DataRequest>(
    request: R,
    context: CallerContext,
  ): AnswerTo<R> | Promise<AnswerTo<R>> {
    if (this.#ending !== undefined)
      return this.#ending.then<AnswerTo<R>>(() => this.#inner.execute(request, context));
    const { type } = request;
    if (type === "commit" || type === "prepare" || type === "rollback") {
      this.#isClosed = true;
      if (type === "rollback") this.#writes = [];
      else if (this.#writes.length > 0) return this.delayClose(this.finish(request, context));
      else if (this.#inner.isBeginning === true)
        return this.delayClose(attempt(this.#inner, request, context));
    }
    return this.#inner.execute(request, context);
  }

  /** Makes the database's `close` wait until this commit has settled. */
  async delayClose<T>(commit: Promise<unknown>): Promise<T> {
    this.#commits.add(commit);
    try {
      return (await commit) as T;
    } finally {
      this.#commits.delete(commit);
    }
  }

  /** Runs the writes, and then the request if there is one. After a failure the transaction is rolled back. */
  async finish(end?: DataRequest, context: CallerContext = PLAIN): Promise<unknown> {
    this.#isClosed = true;
    let ended!: () => void;
    this.#ending = new Promise<void>((resolve) => (ended = resolve));
    try {
      if (this.#undoing !== undefined) await this.#undoing;
      return await this.#send(this.#writes.splice(0), end, context);
    } catch (error) {
      const isFinal = isKvsError(error) && error.outcome === "none" && !error.retryable;
      const confirms = isFinal && error.code !== "DEADLINE_EXCEEDED";
      await attempt(this.#inner, { type: "rollback" }, confirms ? CONFIRMING : PLAIN).catch(
        (doubt: unknown) => {
          if (confirms && isKvsError(doubt) && doubt.retryable) throw doubt; // rule 4
        },
      );
      throw error;
    } finally {
      ended();
    }
  }

  #canSendTogether(writes: readonly NotedWrite[]): boolean {
    return (
      this.#inner.takesAtCommit === true &&
      !this.sendsSingly &&
      writes.every(({ isKept }) => isKept)
    );
  }

  async #send(
    writes: readonly NotedWrite[],
    end: DataRequest | undefined,
    context: CallerContext,
  ): Promise<unknown> {
    const inner = this.#inner;
    const isTogether = this.#canSendTogether(writes);
    const unanswered: Promise<unknown>[] = [];
    for (const [afterWrites, write] of writes.entries()) {
      const unansweredMax = isTogether && inner.isCongested !== true ? UNANSWERED_MAX : 1;
      if (unanswered.length >= unansweredMax) await requireSuccess(unanswered);
      const answer = write.run(inner, isTogether ? { afterWrites } : AT_COMMIT);
      answer.catch(() => undefined); // only the first failure is reported
      unanswered.push(answer);
    }
    if (!isTogether || end?.type !== "commit") {
      await requireSuccess(unanswered);
      return end && (await inner.execute(end, context));
    }
    try {
      return await inner.execute(end, { ...context, afterWrites: writes.length });
    } catch (error) {
      throw isRolledBack(error) ? await causeOf(error, unanswered) : error;
    }
  }
}

/** Empties the list. It throws the failure of the earliest write, which has caused those of the others. */
async function requireSuccess(answers: Promise<unknown>[]): Promise<void> {
  for (const answer of answers.splice(0)) await answer;
}

/** Returns why a commit was rolled back. A write that the rollback itself has ended is not the cause. */
function causeOf(commitError: unknown, answers: Promise<unknown>[]): Promise<unknown> {
  return requireSuccess(answers).then(
    () => commitError,
    (error: unknown) => (isKvsError(error, "TXN_ENDED") ? commitError : error),
  );
}

/** Of the error of a commit. A write whose answer was lost always says that it is rolled back, which only the commit can know. */
function isRolledBack(error: unknown): boolean {
  return isKvsError(error) && error.outcome === "none";
}

type Call = (executor: Executor) => Promise<unknown>;

/** One call, stopped at its first request. */
class NotedWrite implements Executor {
  readonly index: number;
  readonly #method: string;
  readonly #collection: string | undefined;
  readonly #called: Promise<unknown>;
  #request: DataRequest | undefined;
  /** Of a call that reads first, to check a filter of the form `{filter: …}`. It goes on when it gets its transaction. */
  #target: Promise<Executor> | undefined;
  #resume: ((target: Executor) => void) | undefined;

  constructor(index: number, method: string, collection: string | undefined, call: Call) {
    this.index = index;
    this.#method = method;
    this.#collection = collection;
    this.#called = call(this);
    this.#called.catch(() => undefined); // `run` reports it
  }

  /** Whether the call consists of one request, which is ready to be sent. */
  get isKept(): boolean {
    return this.#request !== undefined;
  }

  execute<R extends DataRequest>(given: R, context: CallerContext): Promise<AnswerTo<R>> {
    const request = kept(given) as R;
    if (this.#target === undefined && REQUEST_FORMATS[request.type].kind.isWrite) {
      this.#request = request;
      return new Promise(() => undefined); // nobody takes the result
    }
    this.#target ??= new Promise((resolve) => (this.#resume = resolve));
    return this.#target.then<AnswerTo<R>>((target) => target.execute(request, context));
  }

  async run(target: Executor, context: CallerContext): Promise<void> {
    try {
      this.#resume?.(target);
      await (this.#request === undefined ? this.#called : attempt(target, this.#request, context));
    } catch (error) {
      if (!isKvsError(error)) throw error;
      const { code, retryable } = error;
      const place = this.#collection === undefined ? "" : ` in ${quote(this.#collection)}`;
      const message =
        `write ${this.index} of atCommit (${this.#method}${place}) failed, ` +
        `so nothing was committed: ${withoutCode(error)}`;
      const details = { ...error.details, atCommit: this.index };
      throw new KvsError(code, message, { outcome: "none", retryable, details, cause: error });
    }
  }
}

/** The request without its caller's objects. A list fails as a whole, since nobody would see the errors in its answer. */
function kept(request: DataRequest): DataRequest {
  return detached(request.type === "modify" ? { ...request, onError: "undo" } : request);
}

/** Turns an error that is thrown at once into a rejection. */
async function attempt(
  target: Executor,
  request: DataRequest,
  context: CallerContext,
): Promise<unknown> {
  return target.execute(request, context);
}
