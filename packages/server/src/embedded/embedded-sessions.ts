/**
 * Executes the numbered writes of clients once, in a store that has no cluster's log.
 *
 * A cluster learns from its log which writes were executed. Here each batch of a numbered write gets one more row, its
 * receipt (`StoredAnswers`), and the next process that opens the store reads those that a client may still ask for.
 *
 * 1. A receipt is in the batch of its write, so a crash keeps both or neither.
 * 2. That a write had no effect, and must have none, is known in memory at first. This is enough for its other copies, which
 *    can only arrive on connections to this process. The next batch of the session stores it, so that the next process
 *    does not make the write behind that batch.
 * 3. A session is a random number. Opening one writes nothing, and every number is a valid session.
 */
import { ByteReader, ByteWriter } from "@kvs/codec";
import { type Environment, KvsError, isKvsError, withoutCode } from "@kvs/env";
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
  encodeBatch,
} from "@kvs/txn";
import { shuttingDown } from "../connection/exchange.ts";
import { PassedWrites } from "../replication/passed-writes.ts";
import {
  type NumberingLog,
  failWrite,
  outcomeOf,
  repeatWrite,
} from "../replication/repeat-write.ts";
import { answersOf } from "../replication/replicated-executor.ts";
import { NO_EFFECT } from "../replication/session-table.ts";
import { answeredBefore, writeKnown } from "../replication/write-claims.ts";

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
  /** The sequences of closed writes that no batch has stored yet. */
  unstored: number[];
}

export class EmbeddedSessions {
  readonly #environment: Environment;
  readonly #sessions = new Map<number, Session>();
  readonly #scratch = new ByteWriter({ initialBytes: 64 });
  readonly #passed = new PassedWrites({
    isUndecided: ({ session, sequence }) => {
      const known = this.#sessions.get(session);
      return known === undefined || (sequence >= known.floor && !known.writes.has(sequence));
    },
    hasLater: ({ session, sequence }) => (this.#sessions.get(session)?.highest ?? 0) > sequence,
    close: (write) => this.#closePassed(write),
  });
  readonly #numbering: NumberingLog = {
    passed: this.#passed,
    claims: {
      find: (write) => {
        const known = this.#sessionOf(write).writes.get(write.sequence);
        return typeof known === "number" ? known : undefined;
      },
      isClaimed: (write) => this.#sessionOf(write).writes.has(write.sequence),
      release: () => undefined, // a proposal that fails removes itself
    },
    settle: (write) => this.#settle(write),
    close: (write) => this.#settle(write, NO_EFFECT),
  };
  #log: LocalCommitLog | undefined;
  #engine: DatabaseEngine | undefined;

  constructor(environment: Environment) {
    this.#environment = environment;
  }

  /** The commit log for the engine. Commits without a number pass unchanged. */
  wrapLog(log: LocalCommitLog): LocalCommitLog {
    this.#log = log;
    return {
      ...log,
      append: (commit) =>
        commit.number === undefined ? log.append(commit) : this.#append(commit, commit.number),
      requireNew: (write) => void this.#requireNew(write),
      passOver: (write, lockKeys, isRefused) => this.#passed.pass(write, lockKeys, isRefused),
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
    const { isProof, recall } = answersOf(request, (executedAt) =>
      inner.execute(request, { ...context, executedAt }),
    );
    if (recall === undefined) return inner.execute(request, context);
    const [log, write] = [this.#numbering, context.write!];
    const evaluate = async (): Promise<unknown> => inner.execute(request, context);
    if (write.isRepeated) return repeatWrite(log, write, evaluate, { isProof, recall });
    return evaluate().then(
      (answer) => {
        if (!isProof(answer)) log.passed.end(write);
        return answer;
      },
      (error: unknown) => failWrite(log, write, error),
    );
  }

  #closePassed(write: NumberedWrite): void {
    if (write.sequence < (this.#sessions.get(write.session)?.floor ?? 0)) return;
    const session = this.#sessionOf(write);
    session.writes.set(write.sequence, NO_EFFECT);
    session.unstored.push(write.sequence);
  }

  #openSession(): number {
    const { clock, random } = this.#environment;
    for (const [id, { usedMs }] of this.#sessions)
      if (clock.monotonicMs() - usedMs > IDLE_MS) this.#sessions.delete(id);
    return (1 + random.below(2 ** 20)) * 2 ** 32 + random.nextUint32();
  }

  /** @throws {KvsError} `SESSION_EXPIRED` for a late copy of a write that the client no longer waits for. */
  #sessionOf(write: NumberedWrite): Session {
    let session = this.#sessions.get(write.session);
    if (session === undefined) {
      session = { floor: 0, usedMs: 0, writes: new Map(), highest: 0, unstored: [] };
      this.#sessions.set(write.session, session);
    }
    if (write.sequence < session.floor) throw answeredBefore(write);
    session.usedMs = this.#environment.clock.monotonicMs();
    if (write.floor <= session.floor) return session;
    session.floor = write.floor;
    for (const sequence of session.writes.keys())
      if (sequence < write.floor) session.writes.delete(sequence);
    return session;
  }

  #requireNew(write: NumberedWrite): Session {
    const session = this.#sessionOf(write);
    if (session.writes.has(write.sequence)) throw writeKnown(write);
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
    this.#passed.overtake(write, commit.keys.lockKeys);
    session.highest = Math.max(session.highest, write.sequence);
    const { writes } = session;
    const { answers } = this.#engine!;
    const closed = session.unstored.splice(0).filter((sequence) => sequence >= session.floor);
    const rows = closed.map((sequence) => answers.closure({ ...write, sequence }));
    const { promise: answered, resolve } = Promise.withResolvers<void>();
    const proposal: Proposal = { answered };
    writes.set(write.sequence, proposal);
    this.#log!.append({
      ...commit,
      batch: this.#withRows(commit.batch, [...rows, answers.receipt(write)]),
      listener: {
        onApplied: () => listener.onApplied(),
        onProposed: (version) => listener.onProposed(version),
        onCommitted: (version) => listener.onCommitted(version),
        onPublished(version) {
          writes.set(write.sequence, version);
          resolve();
          listener.onPublished(version);
        },
        onFailed(error) {
          const version = isKvsError(error) ? error.details["version"] : undefined;
          session.unstored = [...closed, ...session.unstored];
          if (isKvsError(error) && error.outcome === "none") writes.delete(write.sequence);
          else if (typeof version === "number") proposal.doubtfulVersion = version;
          resolve();
          listener.onFailed(error);
        },
      },
    });
  }

  /** A batch is a count and its mutations. */
  #withRows(batch: Uint8Array, rows: readonly Mutation[]): Uint8Array {
    encodeBatch(this.#scratch, rows);
    const encoded = new ByteReader(this.#scratch.view());
    const count = encoded.varint();
    const added = this.#scratch.view(encoded.position);
    const reader = new ByteReader(batch);
    const writer = new ByteWriter({ initialBytes: batch.length + added.length + 8 });
    writer.varint(reader.varint() + count);
    writer.bytes(batch.subarray(reader.position));
    writer.bytes(added);
    return writer.view();
  }

  /**
   * Waits until no copy of a write is under way.
   *
   * @param otherwise Its outcome from then on, unless a copy took effect.
   * @throws {KvsError} with the outcome `unknown` while the store cannot tell whether a copy is durable.
   */
  async #settle(write: NumberedWrite, otherwise?: Timestamp): Promise<void> {
    const { writes } = this.#sessionOf(write);
    const { sequence } = write;
    for (let copy = writes.get(sequence); typeof copy === "object"; copy = writes.get(sequence)) {
      await copy.answered;
      if (writes.get(sequence) !== copy) continue;
      if (copy.doubtfulVersion === undefined) throw inDoubt(shuttingDown()); // the store has failed
      await this.#log!.sync()?.catch((error: unknown) => Promise.reject(inDoubt(error)));
      writes.set(sequence, copy.doubtfulVersion);
    }
    if (otherwise !== undefined && !writes.has(sequence)) writes.set(sequence, otherwise);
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
