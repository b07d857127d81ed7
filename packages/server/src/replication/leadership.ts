import { type Environment, type KvsError, isKvsError, sleep } from "@kvs/env";
import { DatabaseEngine, type EngineDependencies } from "@kvs/query/engine";
import { notLeader } from "@kvs/protocol/internal";
import { type NodeId, type Term } from "@kvs/raft";
import { type Fence } from "./fence.ts";
import { RaftCommitLog, type RaftCommitLogDependencies } from "./raft-commit-log.ts";
import { leaderChangedError } from "./replication-error.ts";

/** The pause after a failed attempt to open the leader's engine. */
const RETRY_MS = 20;

export interface LeadershipDependencies extends Omit<RaftCommitLogDependencies, "clock" | "term"> {
  readonly environment: Environment;
  readonly fence: Fence;
  /** Returns the dependencies for an engine on the current store, which writes to this log. */
  readonly engineParts: (log: RaftCommitLog) => Promise<EngineDependencies>;
  /** Makes the first writes of a term, before anybody else gets the engine. */
  readonly prepare: (engine: DatabaseEngine) => Promise<void>;
  /** As `StoreCondition.stall`. */
  readonly stall: (error: KvsError) => boolean;
}

/** A term that this node leads. `engine` and `log` are set together, once the engine is open. */
interface LeaderTerm {
  readonly term: Term;
  engine: DatabaseEngine | undefined;
  log: RaftCommitLog | undefined;
}

/**
 * Opens a new engine for writes in each term that this node leads, and gives it that term's
 * `RaftCommitLog`. This is how a commit in `@kvs/txn` reaches Raft. The engine opens once the
 * term's first entry is applied, so it sees every acknowledged write, and rebuilds the locks of
 * prepared transactions. It closes when the term ends, which ends its open transactions.
 *
 * If the store cannot be opened for writes, the replica stops, because such a leader could serve no
 * client. If damage is the cause, the node withdraws instead. A withdrawn node opens no engine,
 * even while Raft needs it as the leader.
 */
export class Leadership {
  readonly #deps: LeadershipDependencies;
  #leading: LeaderTerm | undefined;
  readonly #closingEngines = new Set<Promise<void>>();
  readonly #listeners = new Set<() => void>();
  #readyWaiters: PromiseWithResolvers<void>[] = [];
  #isClosed = false;

  constructor(deps: LeadershipDependencies) {
    this.#deps = deps;
    deps.fence.onChange = () => this.#notify();
  }

  /** The engine for writes. `undefined` unless this node leads and has finished opening it. */
  get engine(): DatabaseEngine | undefined {
    return this.#leading?.engine;
  }

  /** How long the oldest write has been waiting to enter the log; 0 unless this node leads. */
  get admissionWaitMs(): number {
    return this.#leading?.log?.admission.longestWaitMs ?? 0;
  }

  /**
   * Whether a write would be accepted now. An open engine does not prove that: it stays open during
   * a leadership transfer, and until the end of the turn in which this node is deposed.
   */
  get takesWrites(): boolean {
    const { term, state } = this.#deps.node.core;
    if (this.#deps.fence.isRaised) return false;
    if (this.#leading?.engine === undefined || this.#leading.term !== term) return false;
    return state.leading !== undefined && state.leading.transfer === undefined;
  }

  /**
   * Transfers leadership, if `to` is given. @throws {KvsError} as `RaftNode.transferLeadership`.
   */
  async transfer(to: NodeId | undefined): Promise<void> {
    if (to === undefined) return;
    this.#notify();
    await this.#deps.node.transferLeadership(to).finally(() => this.#notify());
  }

  /** The commit log of the current term. @throws {KvsError} `NOT_LEADER`. */
  require(): RaftCommitLog {
    const log = this.#leading?.log;
    if (log !== undefined) return log;
    const isTakingOver = this.#leading !== undefined; // the hint would name this node
    throw notLeader(isTakingOver ? undefined : this.#deps.leader());
  }

  /** Opens or closes the engine to match Raft's role. Call it when the role or term has changed. */
  followRole(): void {
    const { node } = this.#deps;
    const { role } = node;
    const { term } = node.core;
    if (this.#leading !== undefined && (role !== "leader" || this.#leading.term !== term))
      this.#endTerm();
    if (role !== "leader" || this.#leading !== undefined || this.#isClosed || node.isWithdrawn)
      return;
    this.#leading = { term, engine: undefined, log: undefined };
    void this.#beginTerm(this.#leading);
  }

  /** Calls `listener` when `takesWrites` may have changed, until the returned function is called. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Waits until the engine for writes is open. Rejects if opening it has failed permanently. */
  async untilReady(): Promise<void> {
    if (this.engine !== undefined) return;
    const ready = Promise.withResolvers<void>();
    this.#readyWaiters.push(ready);
    await ready.promise;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    if (this.#leading !== undefined) this.#endTerm();
    await Promise.all(this.#closingEngines);
  }

  async #beginTerm(leading: LeaderTerm): Promise<void> {
    const { environment } = this.#deps;
    while (this.#leading === leading) {
      try {
        const log = await this.#openLog(leading.term);
        const engine = await this.#openEngine(log);
        if (this.#leading !== leading) {
          await engine.close(leaderChangedError());
          return;
        }
        leading.engine = engine;
        leading.log = log;
        environment.trace.event("info", "server.cluster", "this node is now the leader", {
          term: leading.term,
        });
        for (const ready of this.#readyWaiters.splice(0)) ready.resolve();
        return this.#notify();
      } catch (error) {
        if (!isKvsError(error)) throw error;
        if (this.#leading === leading && !error.retryable) return this.#stopReplica(error);
        await sleep(environment.clock, RETRY_MS);
      }
    }
  }

  #stopReplica(error: KvsError): void {
    const { node } = this.#deps;
    if (!this.#deps.stall(error)) node.fail(error);
    for (const ready of this.#readyWaiters.splice(0)) ready.reject(node.failure ?? error);
  }

  async #openLog(term: Term): Promise<RaftCommitLog> {
    const { environment, node } = this.#deps;
    // Raft grants a read index only after an entry of the leader's term is committed and applied.
    await node.readIndex();
    const { clock, hooks } = environment;
    return new RaftCommitLog({ ...this.#deps, clock, threshold: hooks.threshold, term });
  }

  async #openEngine(log: RaftCommitLog): Promise<DatabaseEngine> {
    const { environment, engineParts, prepare } = this.#deps;
    const engine = await DatabaseEngine.open(environment, { ...(await engineParts(log)), log });
    try {
      await prepare(engine);
    } catch (error) {
      await engine.close(leaderChangedError());
      throw error;
    }
    return engine;
  }

  /** Calls the listeners at the end of the turn, because the role changes in the middle of a step of Raft. */
  #notify(): void {
    for (const listener of this.#listeners) this.#deps.environment.clock.defer(listener);
  }

  #endTerm(): void {
    const { engine, term } = this.#leading!;
    this.#leading = undefined;
    const { trace } = this.#deps.environment;
    trace.event("info", "server.cluster", "this node is no longer the leader", { term });
    if (engine === undefined) return;
    this.#notify();
    const ended = engine.close(leaderChangedError()).catch(() => undefined);
    this.#closingEngines.add(ended);
    void ended.then(() => this.#closingEngines.delete(ended));
  }
}
