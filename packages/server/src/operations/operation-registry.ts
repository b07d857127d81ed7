/**
 * The running requests, open cursors, open transactions and awaited index builds of all protocols on one node.
 *
 * 1. A get or a put is never registered, so that it allocates nothing here. A put that waits for a lock, or holds one for
 *    which others wait, is found through the database's list of waits, and gets its id then.
 * 2. A gateway registers its commands. Their requests carry that operation as `kill`, and get no entry of their own.
 * 3. A transaction and its requests and cursors are killed together: after one has failed, its client cannot know what the
 *    transaction has written.
 * 4. Ids begin at a number that depends on the node and its start. An id that is taken to another node, or kept over a
 *    restart, is then very unlikely to name another operation.
 */
import { type Clock, FreshSet, type KvsError } from "@kvs/env/internal";
import {
  type DatabaseProvider,
  type HostedLockWait,
  type Principal,
  protocolError,
} from "@kvs/protocol/internal";
import { type Caller } from "../base/guard.ts";
import { Operation, type OperationFacts } from "./operation.ts";
import { ScanQueues } from "./scan-queue.ts";
import { UsageTable } from "./usage-table.ts";
import { WriteDeadlines } from "./write-deadlines.ts";

/** MongoDB's tools take an id for a 32-bit integer. */
const ID_MAX: number = 2 ** 31 - 1;
/** A client asks about its index again as soon as it has an answer. One that is silent for so long has gone. */
const BUILD_SILENCE_MS = 5000;

export interface OpenConnection {
  readonly caller: Caller;
  readonly sinceMs: number;
}

/** A wait for a lock, with the operation that holds the lock. */
export interface Blockage {
  readonly wait: HostedLockWait;
  readonly holder: Operation | undefined;
}

export class OperationRegistry {
  readonly clock: Clock;
  readonly deadlines: WriteDeadlines;
  readonly scans: ScanQueues;
  readonly usage: UsageTable = new UsageTable();
  /** The index builds among the operations, by database, the id of the index and the account that waits. */
  readonly builds: Map<string, Operation> = new Map();
  readonly #provider: Pick<DatabaseProvider, "lockWaits">;
  readonly #listed = new FreshSet<Operation>();
  readonly #connections = new Map<Principal, OpenConnection>();
  /** Rule 1: by the object that stands for a put in the waits. */
  readonly #puts = new WeakMap<object, Operation>();
  #lastId: number;

  constructor(clock: Clock, nodeId: string, provider: Pick<DatabaseProvider, "lockWaits">) {
    this.clock = clock;
    this.#provider = provider;
    this.scans = new ScanQueues(clock);
    this.deadlines = new WriteDeadlines(clock, {
      operations: this.#listed,
      lockWaits: () => provider.lockWaits?.() ?? [],
      onStopped: (nowMs) => this.scans.sweep(nowMs),
    });
    this.#lastId = firstId(`${nodeId} ${clock.wallMs()}`);
  }

  /** Lists a connection until it ends. */
  connect(caller: Caller): void {
    this.#connections.set(caller.principal, { caller, sinceMs: this.clock.monotonicMs() });
    caller.onEnd(() => this.#connections.delete(caller.principal));
  }

  /** The oldest first. */
  connections(): OpenConnection[] {
    return [...this.#connections.values()];
  }

  /** Lists an operation until its `end`. */
  begin(facts: OperationFacts): Operation {
    const operation = this.#make(facts);
    this.#listed.add(operation);
    return operation;
  }

  /** All operations, the oldest first, each with the lock that it waits for. */
  snapshot(): Map<Operation, Blockage | undefined> {
    this.#forgetEnded(this.clock.monotonicMs());
    const all = new Set(this.#listed);
    const transactions = new Map<string | undefined, Operation>();
    for (const each of all)
      if (each.type === "transaction") transactions.set(each.transactionId, each);
    const operationOf = (party: HostedLockWait["waiter"], ms: number): Operation | undefined => {
      const found = transactions.get(party.id) ?? this.#requestOf(party, ms);
      if (found !== undefined && !found.hasEnded) all.add(found);
      return found;
    };
    // By the operation, or by the id of the transaction, whose requests wait with it.
    const blockages = new Map<Operation | string | undefined, Blockage>();
    for (const wait of this.#provider.lockWaits?.() ?? []) {
      const waiter = operationOf(wait.waiter, wait.sinceMs);
      if (waiter === undefined) continue;
      const holder = operationOf(wait.holder, wait.sinceMs);
      blockages.set(waiter.transactionId ?? waiter, { wait, holder });
    }
    const oldestFirst = [...all].toSorted((a, b) => a.beganMs - b.beganMs);
    return new Map(oldestFirst.map((each) => [each, blockages.get(each.transactionId ?? each)]));
  }

  /** Signals operations, and those that rule 3 adds. They end when their work notices it. */
  kill(operations: readonly Operation[], by: Principal): void {
    this.killFor(operations, (operation) => killedError(operation, by));
  }

  /** As `kill`, with the errors that their callers get. Each call visits all operations and lock waits, so pass many at once. */
  killFor(operations: readonly Operation[], reasonFor: (operation: Operation) => KvsError): void {
    if (operations.length === 0) return;
    // By the id of the transaction, or else by the operation.
    const reasons = new Map<Operation | string | undefined, KvsError>();
    for (const operation of operations) {
      const key = operation.transactionId ?? operation;
      if (!reasons.has(key)) reasons.set(key, reasonFor(operation));
    }
    // A killed transaction loses its id, so all reasons are looked up first.
    const doomed = [...operations, ...this.#listed].map(
      (each) => [each, reasons.get(each.transactionId ?? each)] as const,
    );
    for (const [each, reason] of doomed) if (reason !== undefined) each.kill(reason);
    this.#endWaits(reasons);
  }

  /** Signals do not end all lock waits: a put has no signal, and a commit is beyond its transaction's rollback. */
  #endWaits(reasons: ReadonlyMap<Operation | string | undefined, KvsError>): void {
    for (const wait of this.#provider.lockWaits?.() ?? []) {
      const { id, requester } = wait.waiter;
      const reason = reasons.get(id) ?? reasons.get(requester && this.#puts.get(requester));
      if (reason !== undefined) wait.end(reason);
    }
  }

  /** Fails the waits for locks of the requests over HTTP that began by this time. Their callers are owed an answer. */
  endLateWaits(beganByMs: number): void {
    for (const [{ type, asker, beganMs }, blockage] of this.snapshot()) {
      if (type !== "request" || asker.origin?.protocol !== "http" || beganMs > beganByMs) continue;
      const message =
        "the request reached the time limit for HTTP requests while waiting for a lock";
      blockage?.wait.end(protocolError("DEADLINE_EXCEEDED", message, { outcome: "none" }));
    }
  }

  /** Called a few times a second. */
  sweep(nowMs: number): void {
    this.deadlines.sweep(nowMs);
    this.scans.sweep(nowMs);
    this.#forgetEnded(nowMs);
  }

  /** Forgets what ends without a request: transactions that timed out or lost a conflict, and builds that nobody awaits. */
  #forgetEnded(nowMs: number): void {
    for (const operation of this.#listed) {
      const { subject, idleSinceMs } = operation;
      if (subject?.type === "transaction" && idleSinceMs !== undefined && !subject.executor.isOpen)
        operation.end();
    }
    for (const [key, build] of this.builds) {
      if (nowMs - (build.idleSinceMs ?? nowMs) >= BUILD_SILENCE_MS) build.end();
      if (build.hasEnded) this.builds.delete(key);
    }
  }

  #make(facts: OperationFacts): Operation {
    this.#lastId = (this.#lastId % ID_MAX) + 1;
    return new Operation(this.#lastId, facts, this.#listed);
  }

  #requestOf({ requester }: HostedLockWait["waiter"], beganMs: number): Operation | undefined {
    if (requester?.kill instanceof Operation) return requester.kill;
    const asker = requester?.principal && this.#connections.get(requester.principal)?.caller;
    if (requester === undefined || asker === undefined) return undefined;
    const subject = { type: "text", text: { name: "put" } } as const;
    const database = asker.database === "" ? undefined : asker.database;
    const put =
      this.#puts.get(requester) ??
      this.#make({ type: "request", asker, database, subject, beganMs });
    this.#puts.set(requester, put);
    return put;
  }
}

/** FNV-1a, cut to nine digits. The environment's random numbers would do, but a simulation's seeds depend on their sequence. */
function firstId(text: string): number {
  let hash = 0x81_1c_9d_c5;
  for (const character of text) hash = Math.imul(hash ^ character.codePointAt(0)!, 0x01_00_01_93);
  return (hash >>> 0) % 1e9;
}

function killedError({ id, type, transactionId }: Operation, by: Principal): KvsError {
  const who = by.name === "" ? "" : ` by ${JSON.stringify(by.name)}`;
  const effect = transactionId === undefined ? "" : ", and its transaction was rolled back";
  const what = type === "indexBuild" ? ", and its index was dropped" : effect;
  const message = `operation ${id} was killed${who}${what}; find out why before you retry it`;
  return protocolError("OPERATION_KILLED", message, { details: { operation: id } });
}
