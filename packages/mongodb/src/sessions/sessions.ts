/**
 * Runs each command in the session that it names: alone, as a write that may be repeated, or within a transaction.
 *
 * A session needs no beginning. What it has written last is a row of the store, which the engine keeps with the write
 * (see `RequestContext.retryable`). Only transactions, snapshots and cursors take memory here.
 */
import { type Timestamp, UUID } from "@kvs/codec";
import { CancelSource, type Environment, type Soon, TurnBudget, isKvsError } from "@kvs/env";
import {
  type DataRequest,
  type Executor,
  type GatewayCluster,
  REQUEST_FORMATS,
  type RequestContext,
  clusterTimeOfVersion,
  executorAt,
  protocolError,
} from "@kvs/protocol/internal";
import type { Command, Reply, Scope } from "../command.ts";
import { SESSION_IDLE_MINUTES } from "../commands/cursor-lifetimes.ts";
import { mongoError, unsupported } from "../commands/errors.ts";
import type { HandlerEntry, Handlers } from "../commands/handlers.ts";
import { membersOf } from "../commands/members.ts";
import { asKilled } from "../commands/operations.ts";
import { type ReadConcern, consistencyOf, readConcernOf } from "./concerns.ts";
import { type Numbering, failure, numberingOf, sessionOf } from "./numbering.ts";
import { versionOf } from "./cluster-times.ts";
import { isOfHistory, presentVersion } from "./past-reads.ts";
import { Snapshots, withClusterTime } from "./snapshots.ts";
import { type Isolation, Transactions } from "./transactions.ts";
import { awaitWriteConcern, writeConcernOf } from "./write-concern.ts";

/** As in MongoDB, and the longest delay of a timer. */
const TIME_MS_MAX: number = 2 ** 31 - 1;

const ENDS: ReadonlySet<string> = new Set(["commitTransaction", "abortTransaction"]);
const OF_SESSIONS: ReadonlySet<string> = new Set(
  "startSession refreshSessions endSessions killSessions killAllSessions".split(" "),
);
/** The commands that have no handler, because `Sessions` answers them itself. */
export const SESSION_COMMANDS: readonly string[] = [...ENDS, ...OF_SESSIONS];
/** They go to the node that has the cursor, and name no read preference. */
const OF_CURSORS: ReadonlySet<string> = new Set(["getMore", "killCursors"]);
const OF_SNAPSHOTS: ReadonlySet<string> = new Set(["find", "aggregate", "distinct"]);

/** A reply, with the time of the command's last commit if it has written. */
type TimedReply = Reply & { readonly operationTime?: Timestamp };

/** As in `GatewayConfig`. */
interface SessionsOptions {
  readonly isolation?: Isolation | undefined;
  readonly insertionOrder?: boolean | undefined;
}

export class Sessions {
  readonly #environment: Environment;
  readonly #handlers: Handlers;
  readonly #cluster: () => GatewayCluster;
  readonly #transactions: Transactions;
  readonly #snapshots: Snapshots;
  readonly #insertionOrder: boolean | undefined;
  readonly #isClosing = (): boolean =>
    this.#cluster().isClosing || this.#cluster().isDraining === true;

  /** @param cluster Is asked for each command. It is at least as new as the last answer to `hello`. */
  constructor(
    environment: Environment,
    handlers: Handlers,
    cluster: () => GatewayCluster,
    { isolation, insertionOrder }: SessionsOptions = {},
  ) {
    this.#environment = environment;
    this.#handlers = handlers;
    this.#cluster = cluster;
    this.#insertionOrder = insertionOrder;
    this.#transactions = new Transactions(environment.clock, handlers.parameters, isolation);
    this.#snapshots = new Snapshots(environment);
  }

  /** The whole answer, with `ok`. It rejects only for a bug. */
  async run(command: Command): Promise<Reply> {
    const { cursors, times, progress } = this.#handlers;
    const { clock } = this.#environment;
    const hasSession = command.body.names.includes("lsid");
    cursors.lifetimes.noteCommand(command);
    try {
      const concern = writeConcernOf(command, clock);
      let result = await this.#dispatch(command);
      if (concern !== undefined) {
        const deps = { clock, cluster: this.#cluster, progress };
        result = { ...result, ...(await awaitWriteConcern(deps, command, concern)) };
      }
      if (!hasSession) return { ...result, ok: 1, operationTime: undefined };
      const operationTime = result.operationTime ?? times.now().operationTime;
      const $clusterTime = times.clusterTimeAfter(operationTime);
      return { ...result, ok: 1, $clusterTime, operationTime };
    } catch (error) {
      if (!isKvsError(error)) throw error;
      const reply = failure(command, asKilled(command, error));
      return hasSession ? { ...reply, ...times.now() } : reply;
    }
  }

  /** Aborts the open transactions, and waits for commits under way. */
  async close(): Promise<void> {
    await Promise.all([this.#transactions.abortAll(), this.#snapshots.close()]);
  }

  #dispatch(command: Command): Soon<TimedReply> {
    const { name } = command;
    if (OF_SESSIONS.has(name)) return this.#aboutSessions(command);
    const numbering = numberingOf(command);
    if (ENDS.has(name)) return this.#endTransaction(command, numbering);
    const entry = this.#handlers.find(name);
    if (entry === undefined)
      throw mongoError("CommandNotFound", `no such command: '${name.slice(0, 100)}'`);
    const limitMs = membersOf(command).integer("maxTimeMS") ?? 0;
    if (limitMs > TIME_MS_MAX)
      throw mongoError("BadValue", `maxTimeMS must be at most ${TIME_MS_MAX}`);
    if (limitMs === 0 || this.#handlers.awaitsChanges(command))
      return this.#runHandler(command, entry, numbering);
    return this.#withinTime(command, limitMs, (limited) =>
      this.#runHandler(limited, entry, numbering),
    );
  }

  #runHandler(
    command: Command,
    entry: HandlerEntry,
    numbering: Numbering | undefined,
  ): Promise<Reply> {
    if (numbering !== undefined && numbering.type !== "write")
      return this.#runInTransaction(command, entry, numbering);
    const concern = readConcernOf(command, numbering);
    // Drivers repeat it in the commands of a cursor, which has its snapshot already.
    return concern?.level === "snapshot" && !OF_CURSORS.has(command.name)
      ? this.#runInSnapshot(command, entry, concern)
      : this.#runAlone(command, entry, numbering, concern);
  }

  async #runAlone(
    command: Command,
    { handler, access, isRetryable }: HandlerEntry,
    retryable: Numbering | undefined,
    concern: ReadConcern | undefined,
  ): Promise<TimedReply> {
    if (retryable !== undefined && !isRetryable) {
      const message = `${command.name} is not a retryable write, so it can have a txnNumber only in a transaction`;
      throw mongoError("NotARetryableWriteCommand", message);
    }
    const isRead = access === "read" && !OF_CURSORS.has(command.name);
    const consistency = isRead ? consistencyOf(command, concern, this.#cluster()) : undefined;
    if (consistency !== undefined) await this.#handlers.times.untilAfter(concern, command.signal);
    if (retryable !== undefined) this.#transactions.noteWrite(retryable);
    const opening = command.open(access === "none" ? "admin" : command.database);
    const use = opening instanceof Promise ? await opening : opening;
    let holders = 1;
    const release = (): void => {
      if (--holders === 0) use.release();
    };
    const mayWrite = mayWriteWith(access, command);
    let written = 0;
    const scope: Scope = {
      executor: mayWrite ? retryingLockTimeouts(use.executor) : use.executor,
      context: {
        signal: command.signal,
        kill: command.kill,
        deadlineMs: access === "write" ? command.deadlineMs : undefined,
        consistency,
        retryable,
        insertionOrder: this.#insertionOrder,
        onCommit: mayWrite ? (version) => void (written = Math.max(written, version)) : undefined,
      },
      isInTransaction: false,
      isClosing: this.#isClosing,
      within: async (database, work) => {
        const other = await command.open(database);
        return work(retryingLockTimeouts(other.executor)).finally(() => other.release());
      },
      keep: () => {
        holders++;
        return release;
      },
    };
    try {
      const reply = await handler(command, scope);
      return withTime(reply, written);
    } finally {
      release();
    }
  }

  #runInSnapshot(command: Command, entry: HandlerEntry, concern: ReadConcern): Promise<Reply> {
    if (!OF_SNAPSHOTS.has(command.name) || command.body.names.includes("txnNumber"))
      throw mongoError(
        "InvalidOptions",
        'the read concern level "snapshot" is supported only for find, aggregate, distinct and transactions',
      );
    const cluster = this.#cluster();
    consistencyOf(command, concern, cluster);
    if (isOfHistory(this.#handlers.times.replica, concern.at, command.caller.isRuled === true))
      return this.#runInPast(command, entry, concern.at);
    if (!cluster.isLeading)
      throw unsupported("snapshot reads on a secondary", "read from the primary");
    return this.#snapshots.read(command, concern.at, entry.handler);
  }

  async #runInPast(
    command: Command,
    entry: HandlerEntry,
    at: Timestamp | undefined,
  ): Promise<Reply> {
    const { replica } = this.#handlers.times;
    const version = at ? versionOf(at) : await presentVersion(this.#environment.clock, replica!);
    const handler: HandlerEntry["handler"] = (_command, { executor, ...scope }) =>
      entry.handler(command, {
        ...scope,
        executor: executorAt(executor, Math.min(version, Number.MAX_SAFE_INTEGER)),
        isInTransaction: true, // it refuses what a snapshot cannot answer, such as a change stream
      });
    const reply = await this.#runAlone(command, { ...entry, handler }, undefined, undefined);
    return withClusterTime(reply, at ?? clusterTimeOfVersion(version));
  }

  /** As in MongoDB, the refusals here leave the transaction open. */
  #runInTransaction(command: Command, entry: HandlerEntry, numbering: Numbering): Promise<Reply> {
    if (!entry.isAllowedInTransaction) {
      const message = `Cannot run '${command.name}' in a multi-document transaction`;
      throw mongoError("OperationNotSupportedInTransaction", message);
    }
    if (command.body.names.includes("writeConcern"))
      throw mongoError(
        "InvalidOptions",
        "in a transaction, only commitTransaction and abortTransaction can specify a writeConcern",
      );
    readConcernOf(command, numbering);
    const context = {
      signal: command.signal,
      kill: command.kill,
      insertionOrder: this.#insertionOrder,
    };
    return this.#transactions.run(this.#snapshots.yieldingTo(command), numbering, async (scope) =>
      entry.handler(command, { ...scope, context }),
    );
  }

  async #endTransaction(command: Command, numbering: Numbering | undefined): Promise<TimedReply> {
    const { name, database } = command;
    if (database !== "admin")
      throw mongoError("Unauthorized", `${name} may only be run against the admin database`);
    if (numbering?.type !== "continue")
      throw mongoError(
        "InvalidOptions",
        `${name} requires the lsid and txnNumber of a transaction`,
      );
    if (name === "commitTransaction")
      return withTime({}, await this.#transactions.commit(command, numbering));
    await this.#transactions.abort(numbering);
    return {};
  }

  /** Rows stay until they expire: a late copy of a write must still be known. */
  async #aboutSessions({ name, body, owner }: Command): Promise<Reply> {
    const { random, clock } = this.#environment;
    if (name === "startSession") {
      const id = new UUID(random.fill(new Uint8Array(16)));
      return { id: { id }, timeoutMinutes: SESSION_IDLE_MINUTES };
    }
    const named = body.list(name);
    if (named === undefined)
      throw mongoError("TypeMismatch", `the value of ${name} must be an array`);
    if (name === "killAllSessions" && named.length > 0)
      throw unsupported(
        "killAllSessions for named users",
        "pass an empty array to kill your own sessions",
      );
    const { lifetimes } = this.#handlers.cursors;
    if (name.startsWith("kill") && named.length === 0)
      await Promise.all([this.#transactions.abortAll(owner), lifetimes.endSessionsOf(owner)]);
    for (const lsid of named) {
      const session = sessionOf(lsid, owner);
      if (name === "refreshSessions") lifetimes.refreshSession(session);
      else
        await Promise.all([this.#transactions.endSession(session), lifetimes.endSession(session)]);
      await TurnBudget.of(clock).wait();
    }
    return {};
  }

  /** Cancels a command when its time is over. A write that is proposed goes on, so its answer stays true. */
  async #withinTime(
    command: Command,
    limitMs: number,
    run: (limited: Command) => Promise<Reply>,
  ): Promise<Reply> {
    const source = new CancelSource();
    const cancel = (): void => source.cancel();
    const timer = this.#environment.clock.schedule(limitMs, cancel);
    command.signal.addEventListener("abort", cancel);
    try {
      const deadlineMs = this.#environment.clock.monotonicMs() + limitMs;
      return await run({ ...command, signal: source.signal, deadlineMs });
    } catch (error) {
      const isStopped = isKvsError(error, "CANCELED", "TXN_LOCK_TIMEOUT", "MONGODB_REFUSED");
      if (!isStopped || !source.signal.aborted) throw error;
      const message = `operation exceeded time limit of ${limitMs} ms`;
      throw protocolError("DEADLINE_EXCEEDED", message, { outcome: error.outcome });
    } finally {
      timer.cancel();
      command.signal.removeEventListener("abort", cancel);
    }
  }
}

function mayWriteWith(access: HandlerEntry["access"], { name }: Command): boolean {
  return access === "write" || access === "admin" || name === "aggregate";
}

/** @param version Of the command's last commit; 0 if it has made none. */
function withTime(reply: Reply, version: number): TimedReply {
  return version === 0 ? reply : { ...reply, operationTime: clusterTimeOfVersion(version) };
}

/**
 * Applications expect no `WriteConflict` outside a transaction: a write waits until the holder of its lock has ended, or
 * its caller has left.
 */
function retryingLockTimeouts(executor: Executor): Executor {
  const write = async (request: DataRequest, context: RequestContext): Promise<unknown> => {
    for (;;) {
      try {
        return await executor.execute(request, context);
      } catch (error) {
        const hasWaited = isKvsError(error, "TXN_LOCK_TIMEOUT") && error.outcome === "none";
        if (!hasWaited || context.signal?.aborted === true) throw error;
      }
    }
  };
  const execute = (request: DataRequest, context: RequestContext): unknown =>
    REQUEST_FORMATS[request.type].kind.isWrite
      ? write(request, context)
      : executor.execute(request, context);
  return { execute: execute as Executor["execute"] };
}
