/** Registers the requests, cursors and transactions of one caller, and gives each the signal by which it is killed. */
import {
  type CancelSignal,
  type KvsError,
  eitherSignal,
  isKvsError,
  throwIfCanceled,
} from "@kvs/env/internal";
import {
  type Batch,
  type Batches,
  type BeginOptions,
  type DataRequest,
  type DatabaseExecutor,
  type Executor,
  type GatewayCursorContext,
  OpenBatches,
  PassedTransaction,
  REQUEST_FORMATS,
  type RequestContext,
  type RequestOf,
  type RequestType,
  type TransactionExecutor,
  type UsageKind,
  isPoll,
} from "@kvs/protocol/internal";
import { type Caller } from "../base/guard.ts";
import { Operation, type OperationFacts, type Subject } from "./operation.ts";
import { type OperationRegistry } from "./operation-registry.ts";
import { textOfRequest } from "./request-text.ts";
import { ScanTicket } from "./scan-queue.ts";
import { usageKindOf } from "./usage-table.ts";

/** Answers a request about the node's operations; `undefined` for any other request. */
export type OwnRequests = (request: DataRequest, caller: Caller) => unknown;

/** The requests whose scans wait for admission. Live queries and feeds outlast their requests, and are exempt. */
const SCANNING: ReadonlySet<RequestType> = new Set([
  "find",
  "page",
  "count",
  "distinct",
  "explain",
  "aggregate",
  "aggregateInto",
  "modify",
]);

/** A request on its way to the database or to a transaction. */
interface Passing {
  readonly executor: Executor;
  readonly request: DataRequest;
  readonly context: GatewayCursorContext;
  readonly transaction: Operation | undefined;
}

export class TrackedExecutor implements DatabaseExecutor {
  readonly #registry: OperationRegistry;
  readonly #inner: DatabaseExecutor;
  readonly #caller: Caller;
  readonly #answerOwn: OwnRequests;

  constructor(
    registry: OperationRegistry,
    inner: DatabaseExecutor,
    caller: Caller,
    answerOwn: OwnRequests,
  ) {
    this.#registry = registry;
    this.#inner = inner;
    this.#caller = caller;
    this.#answerOwn = answerOwn;
  }

  execute(request: DataRequest, context: RequestContext): never {
    const executor = this.#inner;
    const { type } = request;
    if (type === "put") this.#registry.deadlines.sweepBy(context.deadlineMs);
    if (type === "get" || type === "put") return executor.execute(request, context) as never;
    // The members of a cluster and its followers have a status of their own.
    if (REQUEST_FORMATS[type].scope === "cluster" || type === "follow" || type === "followHead")
      return (this.#answerOwn(request, this.#caller) ??
        executor.execute(request, context)) as never;
    return this.#pass({ executor, request, context, transaction: undefined }) as never;
  }

  async begin(options: BeginOptions): Promise<TransactionExecutor> {
    const executor = await this.#inner.begin(options);
    const transaction = this.#begin("transaction", { type: "transaction", executor });
    transaction.idleSinceMs = transaction.beganMs;
    transaction.addEventListener("abort", () => {
      if (!executor.isOpen) return; // its commit has begun
      const ended = Promise.resolve(executor.execute({ type: "rollback" }, {}));
      ended.catch(() => undefined); // what failed has ended, too
    });
    const execute = (request: DataRequest, context: RequestContext): unknown => {
      const { callerGone } = context;
      if (callerGone === undefined || !mayLock(request))
        return this.#within(executor, request, context, transaction);
      const run = (): unknown => this.#within(executor, request, context, transaction);
      return whileCallerWaits(transaction, callerGone, run);
    };
    return new PassedTransaction(executor, execute as Executor["execute"]);
  }

  #within(
    executor: TransactionExecutor,
    request: DataRequest,
    context: RequestContext,
    transaction: Operation,
  ): unknown {
    const { type } = request;
    if (type === "rollback") {
      transaction.end();
      return executor.execute(request, context);
    }
    throwIfCanceled(transaction);
    const isEnd = REQUEST_FORMATS[type].endsTransaction === true;
    if (!isEnd && type !== "get" && type !== "put")
      return this.#pass({ executor, request, context, transaction });
    const answer = executor.execute(request, context);
    if (!(answer instanceof Promise)) return answer;
    const explained = answer.catch((error: unknown) => fail(transaction, error));
    if (!isEnd) return explained;
    transaction.idleSinceMs = undefined;
    return explained.finally(() => transaction.end());
  }

  #pass(passing: Passing): unknown {
    const { request, context, transaction } = passing;
    const command = context.kill instanceof Operation ? context.kill : undefined;
    if (command !== undefined) command.transaction ??= transaction;
    if (REQUEST_FORMATS[request.type].answer.type === "batches")
      return this.#open(passing, command);
    // What a gateway asks for on its own, such as the next changes of a stream, is part of a command that is listed.
    if (command !== undefined || this.#caller.origin?.hasCommands === true)
      return this.#run(passing, command, false);
    if (request.type === "awaitIndex") return this.#awaitBuild(passing, request);
    const operation = this.#begin("request", { type: "request", request });
    operation.transaction = transaction;
    // The node that has forwarded a write kills it by a signal of its own.
    const { kill } = context;
    kill?.addEventListener("abort", () => operation.kill(kill.reason as KvsError));
    return this.#run(passing, operation, true);
  }

  /** @param isOwn Whether the operation ends with this request. */
  #run(passing: Passing, operation: Operation | undefined, isOwn: boolean): unknown {
    const { executor, request, context } = passing;
    const beganMs = isOwn ? operation!.beganMs : this.#registry.clock.monotonicMs();
    const scans = this.#ticketFor(passing);
    if (operation !== undefined && passing.transaction === undefined)
      this.#watchWrite(passing, operation);
    let answer: unknown;
    try {
      answer = executor.execute(request, contextFor(passing, operation, scans));
    } finally {
      if (!(answer instanceof Promise))
        this.#leave(request, beganMs, isOwn ? operation : undefined);
    }
    if (!(answer instanceof Promise)) return answer;
    return answer.then(
      (value: unknown) => {
        scans?.settle();
        this.#leave(request, beganMs, isOwn ? operation : undefined);
        // A watch, or a part of a check, answers in spite of the signal, and its client would ask for the next.
        const { scope, kind } = REQUEST_FORMATS[request.type];
        if (scope === "data" && !kind.isWrite) throwIfCanceled(operation);
        return value;
      },
      (error: unknown) => {
        scans?.settle(error);
        this.#leave(request, beganMs, isOwn ? operation : undefined);
        // An error that only asks for another try says nothing of the earlier copies, and a kill is final.
        if (context.write?.isRepeated === true) throw error;
        return fail(operation, error);
      },
    );
  }

  #watchWrite({ request, context }: Passing, operation: Operation): void {
    this.#registry.deadlines.watch(operation, request, context.deadlineMs);
    if (context.callerGone !== undefined && operation.deadlineMs !== undefined)
      operation.watchCaller(context.callerGone);
  }

  /** The scans of an open transaction never wait, because others may wait for its locks. */
  #ticketFor({ request, context, transaction }: Passing): ScanTicket | undefined {
    if (transaction !== undefined || !SCANNING.has(request.type)) return undefined;
    return new ScanTicket(this.#registry.scans, context);
  }

  #leave(request: DataRequest, beganMs: number, ended: Operation | undefined): void {
    ended?.end();
    // A poll spends its time waiting for writes.
    if (!isPoll(REQUEST_FORMATS[request.type].kind))
      this.#count(collectionOf(request), usageKindOf(request), beganMs);
  }

  #count(collection: string | undefined, kind: UsageKind, beganMs: number): void {
    const { usage, clock } = this.#registry;
    if (collection === undefined || collection === "") return;
    usage.add(this.#caller.database, collection, kind, clock.monotonicMs() - beganMs);
  }

  /** A client asks about a build once a second. All those requests of one account are one operation, so that its id lasts. */
  async #awaitBuild(passing: Passing, request: RequestOf<"awaitIndex">): Promise<unknown> {
    const { builds, clock } = this.#registry;
    const { database, principal } = this.#caller;
    const { type, name, keyId } = principal;
    const key = JSON.stringify([database, request.id, request.collection, type, name, keyId]);
    const known = builds.get(key);
    const text = { ...textOfRequest(request), name: "createIndex" };
    const build =
      known?.hasEnded === false ? known : this.#begin("indexBuild", { type: "text", text });
    builds.set(key, build);
    build.idleSinceMs = undefined;
    let isOver = true;
    try {
      isOver = (await this.#run(passing, build, false)) === true;
      return isOver;
    } finally {
      if (isOver) build.end();
      else build.idleSinceMs = clock.monotonicMs();
    }
  }

  #open(passing: Passing, command: Operation | undefined): Batches<unknown> {
    const { executor, request, context, transaction } = passing;
    const scans = this.#ticketFor(passing);
    const batches = new OpenBatches(
      executor.execute(request, { ...context, scans }) as Batches<unknown>,
    );
    const cursor = this.#begin("cursor", { type: "request", request });
    cursor.transaction = transaction;
    cursor.command = command;
    const collection = collectionOf(request);
    const count = (kind: UsageKind, beganMs: number): void =>
      this.#count(collection, kind, beganMs);
    return new TrackedCursor(this.#registry, {
      batches,
      cursor,
      scans,
      kind: usageKindOf(request),
      count,
      onClosed: context.onCursorClosed,
      keepsLastStep: context.keepsLastStep,
    });
  }

  #begin(type: OperationFacts["type"], subject: Subject): Operation {
    const asker = this.#caller;
    const beganMs = this.#registry.clock.monotonicMs();
    return this.#registry.begin({ type, asker, database: asker.database, subject, beganMs });
  }
}

interface CursorParts {
  readonly batches: Batches<unknown>;
  readonly cursor: Operation;
  readonly scans: ScanTicket | undefined;
  /** What its first step counts as. */
  readonly kind: UsageKind;
  readonly count: (kind: UsageKind, beganMs: number) => void;
  readonly onClosed: GatewayCursorContext["onCursorClosed"];
  readonly keepsLastStep: GatewayCursorContext["keepsLastStep"];
}

/** A cursor that is killed gives its snapshot and memory back at once, and its client learns of it at the next step. */
class TrackedCursor implements Batches<unknown> {
  readonly #registry: OperationRegistry;
  readonly #parts: CursorParts;
  #kind: UsageKind;
  #isRead = false;

  constructor(registry: OperationRegistry, parts: CursorParts) {
    this.#registry = registry;
    this.#parts = parts;
    this.#kind = parts.kind;
    parts.cursor.addEventListener("abort", this.#stop);
    parts.cursor.command?.addEventListener("abort", this.#stopWithCommand);
  }

  async next(itemsMax: number, bytesMax: number): Promise<Batch<unknown>> {
    const { batches, cursor, scans, count, keepsLastStep } = this.#parts;
    const { clock } = this.#registry;
    throwIfCanceled(cursor);
    const beganMs = clock.monotonicMs();
    cursor.idleSinceMs = undefined;
    try {
      const batch = await batches.next(itemsMax, bytesMax);
      throwIfCanceled(cursor); // a closed cursor says that it is at its end
      scans?.settle(); // a slow reader holds no slot
      this.#isRead = batch.isEnd;
      if (batch.isEnd && keepsLastStep?.(batch, () => cursor.end()) !== true) cursor.end();
      else this.#rest();
      return batch;
    } catch (error) {
      scans?.settle(error);
      cursor.end();
      return fail(cursor, error);
    } finally {
      count(this.#kind, beganMs);
      this.#kind = "steps";
    }
  }

  close(): Promise<void> {
    const { cursor, batches, scans, onClosed } = this.#parts;
    scans?.cancel();
    const wasOpen = !cursor.hasEnded && (!this.#isRead || cursor.aborted);
    cursor.end();
    if (wasOpen) onClosed?.(cursor.reason);
    return batches.close();
  }

  /** The bytes of the request are valid only until its first answer. */
  #rest(): void {
    const { cursor } = this.#parts;
    cursor.idleSinceMs = this.#registry.clock.monotonicMs();
    if (cursor.subject?.type === "request")
      cursor.subject = { type: "text", text: textOfRequest(cursor.subject.request) };
  }

  readonly #stop = (): void => void this.close().catch(() => undefined); // a step under way reports its own failure

  readonly #stopWithCommand = (): void => {
    const { cursor } = this.#parts;
    cursor.kill(cursor.command!.reason!);
  };
}

/** Whether a request of a transaction may wait for a lock. A commit ends its own waits. */
function mayLock({ type }: DataRequest): boolean {
  const { scope, kind } = REQUEST_FORMATS[type];
  return type === "getForUpdate" || (scope === "data" && kind.isWrite);
}

/** Kills a transaction if the caller goes during a request, because the caller cannot know what that has written. */
function whileCallerWaits(
  transaction: Operation,
  callerGone: CancelSignal,
  run: () => unknown,
): unknown {
  const stop = (): void => transaction.kill(callerGone.reason as KvsError);
  if (callerGone.aborted) stop();
  const answer = run();
  if (!(answer instanceof Promise)) return answer;
  callerGone.addEventListener("abort", stop);
  return answer
    .catch((error: unknown) => fail(transaction, error))
    .finally(() => callerGone.removeEventListener("abort", stop));
}

/** A read of one value is over before anybody could kill it, and keeps its context. */
function contextFor(
  { request, context }: Passing,
  kill: Operation | undefined,
  scans: ScanTicket | undefined,
): RequestContext {
  const { kind, isOneValue } = REQUEST_FORMATS[request.type];
  if (kill === undefined || isOneValue === true) return context;
  if (kind.isWrite) return { ...context, kill, scans, onPart: () => (kill.deadlineMs = undefined) };
  const signal = kill === context.kill ? context.signal : eitherSignal(kill, context.signal);
  return { ...context, kill, scans, signal };
}

function collectionOf(request: DataRequest): string | undefined {
  return (request as { readonly collection?: string }).collection;
}

/** Work that was killed may fail because it was canceled, or because its transaction has ended. Its caller is told the cause. */
function fail(operation: Operation | undefined, error: unknown): never {
  const reason: KvsError | undefined = operation?.reason;
  throw reason !== undefined && isKvsError(error) && error.outcome === "none" ? reason : error;
}
