/**
 * Executes the numbered writes of clients once, in a store that has no cluster's log.
 *
 * A cluster learns from its log which writes were executed. Here each batch of a numbered write gets one more row, its
 * receipt (`StoredAnswers`), and the next process that opens the store reads those that a client may still ask for.
 *
 * 1. A receipt is in the batch of its write, so a crash keeps both or neither.
 * 2. That a write had no effect, and must have none, holds at once in memory, for the copies that arrive at this process.
 *    A closure in the store, ahead of all later batches, tells the next process.
 * 3. A session is a random number. Opening one writes nothing, and every number is a valid session.
 */
import { ByteReader, ByteWriter } from "@kvs/codec";
import { type Environment, KvsError, isKvsError, randomId, withoutCode } from "@kvs/env/internal";
import {
  type DataRequest,
  type DatabaseExecutor,
  type DatabaseProvider,
  ExecutorDatabase,
  type HostedDatabase,
  type HostedReplica,
  type NumberedWrite,
  type RequestContext,
} from "@kvs/protocol";
import { type DatabaseEngine } from "@kvs/query/engine";
import {
  type Commit,
  type LocalCommitLog,
  type Mutation,
  type Timestamp,
  appendAndWait,
  encodeBatch,
} from "@kvs/txn/internal";
import { shuttingDown } from "../connection/shutdown.ts";
import { NoEffectWrites } from "../replication/sessions/no-effect-writes.ts";
import {
  type SessionLog,
  failWrite,
  outcomeOf,
  executeRetry,
} from "../replication/sessions/execute-retry.ts";
import { resultRulesOf } from "../replication/replicated-executor.ts";
import { NO_EFFECT } from "../replication/sessions/session-table.ts";
import { belowFloorError, duplicateWriteError } from "../replication/sessions/write-claims.ts";

/** A session is forgotten after this time without a write, as its receipts are. */
const IDLE_MS = 3_600_000;

/** A copy of a write that the store has been given. */
interface Proposal {
  /** Resolves when the store has answered. If the proposal is still there then, the outcome is unknown. */
  readonly answered: Promise<void>;
  /** The version that it has once the store's log is durable. */
  doubtfulVersion?: Timestamp;
}

interface Session {
  floor: number;
  usedMs: number;
  /** By sequence, from the floor on: the version, `NO_EFFECT`, or the copy that is under way. */
  readonly writes: Map<number, Timestamp | Proposal>;
  /** The highest sequence that this process has proposed. */
  highest: number;
}

export class EmbeddedSessions {
  readonly #environment: Environment;
  readonly #sessions = new Map<number, Session>();
  readonly #scratch = new ByteWriter({ initialBytes: 64 });
  readonly #noEffectWrites: NoEffectWrites;
  readonly #numbering: SessionLog;
  #log: LocalCommitLog | undefined;
  #engine: DatabaseEngine | undefined;

  constructor(environment: Environment) {
    this.#environment = environment;
    this.#noEffectWrites = new NoEffectWrites(environment.clock, {
      canPropose: (write) => this.#canPropose(write),
      hasLater: ({ session, sequence }) => (this.#sessions.get(session)?.highest ?? 0) > sequence,
      cancel: (write) => this.#close(write),
    });
    this.#numbering = {
      noEffectWrites: this.#noEffectWrites,
      claims: {
        find: (write) => {
          const known = this.#sessionOf(write).writes.get(write.sequence);
          return typeof known === "number" ? known : undefined;
        },
        isClaimed: (write) => this.#sessionOf(write).writes.has(write.sequence),
      },
      untilDecided: (write) => this.#settle(write),
      cancel: (write) => this.#settle(write, true),
    };
  }

  /** The commit log for the engine. Commits without a number pass unchanged. */
  wrapLog(log: LocalCommitLog): LocalCommitLog {
    this.#log = log;
    return {
      ...log,
      append: (commit) =>
        commit.number === undefined ? log.append(commit) : this.#append(commit, commit.number),
      requireNew: (write) => void this.#requireNew(write),
      admit: (write, lockKeys) => this.#noEffectWrites.admit(write, lockKeys),
      passOver: (write, lockKeys, isRefused) =>
        this.#noEffectWrites.passOver(write, lockKeys, isRefused),
    };
  }

  /** Reads the receipts, and gives the engine's databases for a `Server`. @throws {KvsError} errors of the disk. */
  async serve(engine: DatabaseEngine): Promise<DatabaseProvider> {
    this.#engine = engine;
    for (const { version, ...number } of await engine.answers.receipts())
      this.#sessionOf({ ...number, isRepeated: false }).writes.set(
        number.sequence,
        version ?? NO_EFFECT,
      );
    return {
      open: async (name) => this.#database(engine, name),
      lockWaits: () => engine.lockWaits(),
      replica: engine.replica,
    };
  }

  #database(engine: DatabaseEngine, name: string): HostedDatabase {
    const { clock, random } = this.#environment;
    const inner = engine.database(name).executor;
    const execute = (request: DataRequest, context: RequestContext): unknown =>
      context.write === undefined
        ? inner.execute(request, context)
        : this.#write(inner, request, context);
    const executor = { execute, begin: inner.begin.bind(inner) } as DatabaseExecutor;
    const database = new ExecutorDatabase(name, { clock, random, executor, close: async () => {} });
    const replica: HostedReplica = {
      get version() {
        return engine.replica.version;
      },
      openSession: async () => this.#openSession(),
      outcomeOf: (write) => outcomeOf(this.#numbering, write),
      relaxed: () => database,
    };
    return Object.assign(database, { replica });
  }

  #write(inner: DatabaseExecutor, request: DataRequest, context: RequestContext): unknown {
    const { isProof, recall } = resultRulesOf(request, (executedAt) =>
      inner.execute(request, { ...context, executedAt }),
    );
    if (recall === undefined) return inner.execute(request, context);
    const [log, write] = [this.#numbering, context.write!];
    const evaluate = async (): Promise<unknown> => inner.execute(request, context);
    if (write.isRepeated) return executeRetry(log, write, evaluate, { isProof, recall });
    return evaluate().then(
      (answer) => {
        if (!isProof(answer)) log.noEffectWrites.end(write);
        return answer;
      },
      (error: unknown) => failWrite(log, write, error),
    );
  }

  #canPropose({ session, sequence }: NumberedWrite): boolean {
    const known = this.#sessions.get(session);
    return known === undefined || (sequence >= known.floor && !known.writes.has(sequence));
  }

  /** Nobody waits for the closure. A store that refuses it is full or has failed, and then takes few later writes. */
  #close(write: NumberedWrite): void {
    this.#sessionOf(write).writes.set(write.sequence, NO_EFFECT);
    encodeBatch(this.#scratch, [this.#engine!.answers.closure(write)]);
    appendAndWait(this.#log!, this.#scratch.toBytes()).catch((error: unknown) => {
      if (!isKvsError(error)) throw error;
    });
  }

  #openSession(): number {
    const { clock, random } = this.#environment;
    for (const [id, { usedMs }] of this.#sessions)
      if (clock.monotonicMs() - usedMs > IDLE_MS) this.#sessions.delete(id);
    return randomId(random);
  }

  /** @throws {KvsError} `SESSION_EXPIRED` for a late copy of a write that the client no longer waits for. */
  #sessionOf(write: NumberedWrite): Session {
    let session = this.#sessions.get(write.session);
    if (session === undefined) {
      session = { floor: 0, usedMs: 0, writes: new Map(), highest: 0 };
      this.#sessions.set(write.session, session);
    }
    if (write.sequence < session.floor) throw belowFloorError(write);
    session.usedMs = this.#environment.clock.monotonicMs();
    if (write.floor <= session.floor) return session;
    session.floor = write.floor;
    for (const sequence of session.writes.keys())
      if (sequence < write.floor) session.writes.delete(sequence);
    return session;
  }

  #requireNew(write: NumberedWrite): Session {
    const session = this.#sessionOf(write);
    if (session.writes.has(write.sequence)) throw duplicateWriteError(write);
    return session;
  }

  #append(commit: Commit, write: NumberedWrite): void {
    const { listener } = commit;
    let session: Session;
    try {
      session = this.#requireNew(write);
    } catch (error) {
      return listener.onFailed(error);
    }
    this.#noEffectWrites.overtake(write, commit.keys.lockKeys);
    session.highest = Math.max(session.highest, write.sequence);
    const { writes } = session;
    const { promise: answered, resolve } = Promise.withResolvers<void>();
    const proposal: Proposal = { answered };
    writes.set(write.sequence, proposal);
    this.#log!.append({
      ...commit,
      batch: this.#withRow(commit.batch, this.#engine!.answers.receipt(write)),
      listener: {
        onApplied: (version) => listener.onApplied(version),
        onProposed: (version) => listener.onProposed(version),
        onCommitted: (version) => listener.onCommitted(version),
        onPublished(version) {
          writes.set(write.sequence, version);
          resolve();
          listener.onPublished(version);
        },
        onFailed(error) {
          const version = isKvsError(error) ? error.details["version"] : undefined;
          if (isKvsError(error) && error.outcome === "none") writes.delete(write.sequence);
          else if (typeof version === "number") proposal.doubtfulVersion = version;
          resolve();
          listener.onFailed(error);
        },
      },
    });
  }

  /** A batch is a count and its mutations. */
  #withRow(batch: Uint8Array, row: Mutation): Uint8Array {
    encodeBatch(this.#scratch, [row]);
    const added = this.#scratch.view(1);
    const reader = new ByteReader(batch);
    const writer = new ByteWriter({ initialBytes: batch.length + added.length + 8 });
    writer.varint(reader.varint() + 1);
    writer.bytes(batch.subarray(reader.position));
    writer.bytes(added);
    return writer.view();
  }

  /**
   * Waits until no copy of a write is under way.
   *
   * @param closes Whether it is closed then, unless a copy took effect.
   * @throws {KvsError} with the outcome `unknown` while the store cannot tell whether a copy is durable.
   */
  async #settle(write: NumberedWrite, closes = false): Promise<void> {
    const { writes } = this.#sessionOf(write);
    const { sequence } = write;
    for (let copy = writes.get(sequence); typeof copy === "object"; copy = writes.get(sequence)) {
      await copy.answered;
      if (writes.get(sequence) !== copy) continue;
      if (copy.doubtfulVersion === undefined) throw inDoubt(shuttingDown()); // the store has failed
      await this.#log!.sync()?.catch((error: unknown) => Promise.reject(inDoubt(error)));
      writes.set(sequence, copy.doubtfulVersion);
    }
    if (closes && this.#canPropose(write)) this.#close(write);
  }
}

function inDoubt(cause: unknown): unknown {
  if (!isKvsError(cause)) return cause;
  return new KvsError(cause.code, withoutCode(cause), {
    outcome: "unknown",
    retryable: true,
    cause,
  });
}
