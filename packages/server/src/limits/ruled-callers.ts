/**
 * Holds ruled callers to their limits of time, size, live queries and transactions. The `Limiter` keeps their rates.
 *
 * 1. Only the requests that run under their caller's own claims pass here. Those of `db.as` come from a trusted program.
 * 2. What is counted, is counted over all connections and protocols of a caller.
 * 3. Times are checked at the server's sweep, which spares each request a timer.
 * 4. The run of a live query outlasts the poll that began it, so the engine keeps its time limit.
 * 5. A subject runs only a few queries at once, and its others wait. Taking turns is not enough: work
 *    that has waited for a page or a lock may get another's owner, and then queues behind all its tasks.
 */
import { encodeBase64 } from "@kvs/codec/internal";
import {
  type CancelSignal,
  CancelSource,
  type Clock,
  FreshSet,
  KvsError,
  Semaphore,
  eitherSignal,
  isKvsError,
  throwIfCanceled,
} from "@kvs/env/internal";
import {
  type Batches,
  type BeginOptions,
  type DataRequest,
  type DatabaseExecutor,
  Encoded,
  type Executor,
  LIVE_WAIT_MS,
  OpenBatches,
  PassedTransaction,
  type PolledQuery,
  type Principal,
  REQUEST_FORMATS,
  type RequestContext,
  type RequestOf,
  type TransactionExecutor,
  isLive,
  polledQueries,
  protocolError,
} from "@kvs/protocol/internal";
import { useOf } from "../accounts/tenancy.ts";
import { type Guard } from "../base/guard.ts";
import { Operation } from "../operations/operation.ts";
import { type RuledLimits } from "./ruled-limits.ts";
import { WriteBudgets, type Writer } from "./write-budgets.ts";

/** What one caller has open. */
interface Held {
  /** Each running query outside a transaction holds a slot. Absent unless the caller is a subject. */
  readonly running: Semaphore | undefined;
  guardCount: number;
  pollCount: number;
  /** The number of polls of each live query. A client that changes a group leaves its earlier poll waiting. */
  readonly queries: Map<unknown, number>;
  readonly transactions: Set<Place>;
}

/** The place of a transaction, which is taken before it begins. */
interface Place {
  transaction?: TransactionExecutor;
}

interface Alarm {
  readonly dueMs: number;
  readonly ring: () => void;
}

export class RuledCallers {
  readonly limits: RuledLimits;
  readonly #writeBudgets: WriteBudgets;
  readonly #clock: Clock;
  readonly #held = new Map<string, Held>();
  readonly #alarms = new FreshSet<Alarm>();
  /** When each command of a gateway made its first request. The command's own `beganMs` lies before its wait for the rates. */
  readonly #commandStartsMs = new WeakMap<Operation, number>();

  /** @param accountRateOf The byte rate that is set on a caller's account, if one is. */
  constructor(
    clock: Clock,
    limits: RuledLimits,
    accountRateOf: (principal: Principal) => number | undefined = () => undefined,
  ) {
    this.#clock = clock;
    this.#writeBudgets = new WriteBudgets(clock, limits, accountRateOf);
    this.limits = limits;
  }

  readonly guard: Guard = (inner, caller) => {
    const { type, name, keyId = name, claims } = caller.principal;
    const key = `${type} ${keyId}`;
    const held: Held = this.#held.get(key) ?? {
      running: claims === undefined ? undefined : new Semaphore("subjectQueries"),
      guardCount: 0,
      pollCount: 0,
      queries: new Map(),
      transactions: new Set(),
    };
    this.#held.set(key, held);
    held.guardCount++;
    caller.onEnd(() => {
      if (--held.guardCount === 0) this.#held.delete(key);
    });
    const writer: Writer = { key, principal: caller.principal };
    const charged = this.#chargingWrites(inner, writer);
    const execute = (request: DataRequest, context: RequestContext): unknown =>
      isLive(request) || request.type === "watch"
        ? this.#poll(held, inner, request, context)
        : this.#pass(charged, request, context, held.running);
    return {
      execute: execute as Executor["execute"],
      begin: (options) => this.#begin(held, charged, options),
    };
  };

  /** Ends what has lasted too long. Called a few times a second. */
  sweep(nowMs: number): void {
    for (const alarm of [...this.#alarms].filter(({ dueMs }) => dueMs <= nowMs)) {
      this.#alarms.delete(alarm);
      alarm.ring();
    }
    this.#writeBudgets.sweep(nowMs);
  }

  /** The same executor, whose commits are charged to the writer's budget. */
  #chargingWrites(inner: DatabaseExecutor, writer: Writer): DatabaseExecutor {
    const withCharge = (context: RequestContext, isGrowing: boolean): RequestContext => ({
      ...context,
      chargeCommit: (bytes, commit) =>
        this.#writeBudgets.charge(writer, { bytes, isGrowing, kill: context.kill }, commit),
    });
    const begin = async (options: BeginOptions): Promise<TransactionExecutor> => {
      const transaction = await inner.begin(options);
      let isGrowing = false;
      const execute = (request: DataRequest, context: RequestContext): unknown => {
        if (request.type === "commit")
          return transaction.execute(request, withCharge(context, isGrowing));
        isGrowing ||= mayGrow(request);
        return transaction.execute(request, context);
      };
      return new PassedTransaction(transaction, execute as Executor["execute"]);
    };
    return {
      execute: (request, context) => {
        const { isWrite } = REQUEST_FORMATS[request.type].kind;
        return inner.execute(request, isWrite ? withCharge(context, mayGrow(request)) : context);
      },
      begin,
    };
  }

  /** @returns What cancels the alarm. */
  #after(limitMs: number, ring: () => void, extraMs = 0): () => void {
    const alarm = { dueMs: this.#clock.monotonicMs() + limitMs + extraMs, ring };
    if (limitMs > 0) this.#alarms.add(alarm);
    return () => void this.#alarms.delete(alarm);
  }

  /** @param running As `Held.running`. Writes and the requests of a transaction run one at a time anyway. */
  #pass(
    executor: Executor,
    request: DataRequest,
    context: RequestContext,
    running?: Semaphore,
  ): unknown {
    const { scope, answer, kind, isOneValue } = REQUEST_FORMATS[request.type];
    if (scope !== "data") return executor.execute(request, context);
    if (answer.type === "batches") {
      const batches = new OpenBatches(executor.execute(request, context) as Batches<unknown>);
      return this.#cursor(batches, running);
    }
    if (running === undefined || kind.isWrite || isOneValue === true)
      return this.#timed(executor, request, context, 0);
    const execute = (query: DataRequest, timed: RequestContext): unknown =>
      whenFewRun(running, timed.kill, async () => executor.execute(query, timed));
    return this.#timed({ execute: execute as Executor["execute"] }, request, context, 0);
  }

  /** Kills a request that takes too long, as an administrator would. A write whose commit has begun goes on. */
  async #timed(
    executor: Executor,
    request: DataRequest,
    context: RequestContext,
    waitMs: number,
  ): Promise<unknown> {
    const { queryMs, writeBytes } = this.limits;
    // The command of a gateway is its own signal, by which the list of operations knows its requests.
    const command = context.kill instanceof Operation ? context.kill : undefined;
    const late = new CancelSource();
    const kill = command ?? eitherSignal(late.signal, context.kill);
    const stop = (): void =>
      command ? command.kill(tooSlow(queryMs)) : late.cancel(tooSlow(queryMs));
    const cancel = this.#after(queryMs, stop, waitMs - (command ? this.#usedMs(command) : 0));
    try {
      return await executor.execute(request, {
        ...context,
        kill,
        writeBytesMax: writeBytes || undefined,
        liveRunMsMax: queryMs || undefined,
      });
    } finally {
      cancel();
    }
  }

  /** A gateway cuts a long write into many requests, which have one query time together. */
  #usedMs(command: Operation): number {
    const nowMs = this.#clock.monotonicMs();
    if (!this.#commandStartsMs.has(command)) this.#commandStartsMs.set(command, nowMs);
    return nowMs - this.#commandStartsMs.get(command)!;
  }

  #cursor(batches: Batches<unknown>, running: Semaphore | undefined): Batches<unknown> {
    const { queryMs, lifetimeMs } = this.limits;
    const ended = new CancelSource();
    const end = (reason: KvsError): void => {
      ended.cancel(reason);
      close().catch(() => undefined); // a step under way reports its own failure
    };
    const forget = this.#after(lifetimeMs, () =>
      end(protocolError("CURSOR_EXPIRED", tooOld("cursor", lifetimeMs))),
    );
    const close = (): Promise<void> => {
      forget();
      return batches.close();
    };
    const next: Batches<unknown>["next"] = async (itemsMax, bytesMax) => {
      throwIfCanceled(ended.signal);
      const cancel = this.#after(queryMs, () => end(tooSlow(queryMs)));
      try {
        const step = (): ReturnType<typeof next> => batches.next(itemsMax, bytesMax);
        const batch = await (running ? whenFewRun(running, ended.signal, step) : step());
        throwIfCanceled(ended.signal); // a closed cursor says that it is at its end
        if (batch.isEnd) forget();
        return batch;
      } catch (error) {
        forget();
        if (isKvsError(error)) throwIfCanceled(ended.signal);
        throw error;
      } finally {
        cancel();
      }
    };
    return { next, close };
  }

  async #poll(
    held: Held,
    executor: Executor,
    request: RequestOf<"live" | "liveAll" | "watch">,
    context: RequestContext,
  ): Promise<unknown> {
    const max = this.limits.liveQueries;
    const keys = isLive(request) ? polledQueries(request).map(keyOf) : [];
    countPoll(held, keys, 1);
    try {
      if (max > 0 && Math.max(held.pollCount, held.queries.size) > max)
        throw protocolError(
          "TOO_MANY_CURSORS",
          tooMany(max, "live queries and feeds", "live_queries"),
        );
      return await this.#timed(executor, request, context, Math.min(request.waitMs, LIVE_WAIT_MS));
    } finally {
      countPoll(held, keys, -1);
    }
  }

  async #begin(
    { transactions: places }: Held,
    database: DatabaseExecutor,
    options: BeginOptions,
  ): Promise<TransactionExecutor> {
    const { transactions: max, writeBytes } = this.limits;
    for (const each of places) if (each.transaction?.isOpen === false) places.delete(each);
    if (max > 0 && places.size >= max)
      throw protocolError(
        "TOO_MANY_TRANSACTIONS",
        tooMany(max, "open transactions", "transactions"),
      );
    const place: Place = {};
    if (max > 0) places.add(place);
    try {
      place.transaction = await database.begin({
        ...options,
        writeBytesMax: writeBytes || undefined,
      });
    } catch (error) {
      places.delete(place);
      throw error;
    }
    return this.#withLifetime(place.transaction);
  }

  #withLifetime(transaction: TransactionExecutor): TransactionExecutor {
    const { lifetimeMs } = this.limits;
    let isExpired = false;
    const forget = this.#after(lifetimeMs, () => {
      if (!transaction.isOpen) return;
      isExpired = true;
      const ended = Promise.resolve(transaction.execute({ type: "rollback" }, {}));
      ended.catch(() => undefined); // what failed has ended, too
    });
    const execute = (request: DataRequest, context: RequestContext): unknown => {
      const { type } = request;
      if (isExpired && type !== "rollback")
        throw new KvsError("TXN_TIMEOUT", tooOld("transaction", lifetimeMs), {
          outcome: "none",
          retryable: true,
        });
      if (type === "commit" || type === "rollback") forget();
      return this.#pass(transaction, request, context);
    };
    return new PassedTransaction(transaction, execute as Executor["execute"]);
  }
}

/** Rule 5. @throws {KvsError} the signal's reason, if it ends the wait. */
async function whenFewRun<T>(
  running: Semaphore,
  signal: CancelSignal | undefined,
  query: () => Promise<T>,
): Promise<T> {
  const slot = running.tryTake() ?? (await running.take(signal));
  try {
    return await query();
  } finally {
    slot.release();
  }
}

/** Whether a request may store more. Deletes are allowed beyond a quota. */
function mayGrow(request: DataRequest): boolean {
  return useOf(request) === "belowQuota";
}

/** A query that is not encoded is that of one stream of HTTP. */
function keyOf({ collection, query }: PolledQuery): unknown {
  return query instanceof Encoded ? `${encodeBase64(query.bytes)} ${collection}` : query;
}

function countPoll(held: Held, keys: readonly unknown[], change: 1 | -1): void {
  held.pollCount += change;
  for (const key of keys) {
    const count = (held.queries.get(key) ?? 0) + change;
    if (count === 0) held.queries.delete(key);
    else held.queries.set(key, count);
  }
}

function tooSlow(limitMs: number): KvsError {
  const message =
    `the request exceeded the time limit of ${limitMs} ms for callers subject to rules; ` +
    "add an index, request less data, or raise limits.ruled.query_time";
  return protocolError("OPERATION_KILLED", message);
}

function tooOld(what: string, limitMs: number): string {
  return (
    `the ${what} exceeded the maximum lifetime of ${limitMs} ms for callers subject to rules; ` +
    "start a new one, or raise limits.ruled.lifetime"
  );
}

function tooMany(max: number, what: string, setting: string): string {
  return `a caller subject to rules can have at most ${max} ${what}; close some, or raise limits.ruled.${setting}`;
}
