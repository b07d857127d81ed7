import { type Environment, type Timer, TurnBudget, assert, isKvsError } from "@kvs/env/internal";
import {
  DatabaseEngine,
  type EngineDependencies,
  engineDependenciesOf,
} from "@kvs/query/engine/internal";
import {
  type Freshness,
  type LocalReplica,
  type NumberedWrite,
  type RawEntry,
  notLeader,
} from "@kvs/protocol/internal";
import { type RaftNode, readByLease } from "@kvs/raft";
import { type Timestamp, dateOfVersion } from "@kvs/txn/internal";
import { type DiskSpace } from "./disk-space.ts";
import { type Fence, fencedError } from "./fence.ts";
import { type PeerClocks } from "./peer-clocks.ts";
import { type PeerGate } from "./membership/founding.ts";
import { type Get, GetRounds } from "./get-rounds.ts";
import { Leadership } from "./leadership.ts";
import { CLUSTER_DATABASE } from "./membership/membership-store.ts";
import { ReadIndexPacer } from "./read-index-pacer.ts";
import {
  type SessionLog,
  type ResultRules,
  failWrite,
  isFinalRefusal,
  executeRetry,
} from "./sessions/execute-retry.ts";
import { type Replica } from "./replica.ts";
import { type ReplicaState } from "./replica-state.ts";
import { toClientError } from "./replication-error.ts";
import { type Roster } from "./membership/roster.ts";
import { type StoreCondition } from "./store-condition.ts";
import { type StoreMachine } from "./store-machine.ts";
import { type Timelines } from "./timelines.ts";

/**
 * How long a follower may take to catch up for a read before the client is sent to another node. A removed node never
 * catches up: it receives neither entries nor notice of its removal.
 */
const CATCH_UP_MS = 2000;
/**
 * How often a node asks for a read index in the background, so that it can still serve reads with
 * bounded staleness just after it is cut off.
 */
const CONTACT_MS = 1000;
/** A member is ready while its data are this fresh. Read replicas have the same limit. */
const READY: Freshness = { minVersion: 0, maxStalenessMs: 5000 };
/** How long a readiness check waits for the leader. Kubernetes gives a probe a second. */
const READY_WAIT_MS = 500;

export interface ReplicaAccessDependencies {
  readonly environment: Environment;
  readonly node: RaftNode;
  readonly machine: StoreMachine;
  readonly diskSpace: DiskSpace;
  readonly state: ReplicaState;
  readonly roster: Roster;
  readonly timelines: Timelines;
  /** While the fence is raised, another site may have newer data, so `confirm` fails. */
  readonly fence: Fence;
  /** Compacts the node's files, not only those of its store. */
  readonly compact: NonNullable<EngineDependencies["compact"]>;
  readonly acrossPeers?: EngineDependencies["acrossPeers"];
  readonly clocks: Pick<PeerClocks, "errorMs">;
  /** Opens once the node is a member. Until then its empty store says nothing about the cluster. */
  readonly gate: Pick<PeerGate, "isOpen">;
}

/**
 * Gives databases access to this node's replica: an engine for reads on every node, and an engine
 * for writes on the leader. Reads `confirm` that the data is fresh enough, with Raft's ReadIndex:
 * the leader checks with a majority that it still leads, and the node applies the log up to the
 * leader's commit index.
 */
export class ReplicaAccess implements LocalReplica, Replica {
  readonly leadership: Leadership;
  readonly condition: StoreCondition;
  /** As `FormatGate.raise`. `openMembers` sets it before any client connects. */
  raiseFormat: (format: number) => Promise<void> = () => Promise.reject(notLeader(undefined));
  readonly #deps: ReplicaAccessDependencies;
  readonly #pacer: ReadIndexPacer;
  readonly #gets: GetRounds;
  #confirming: Promise<number> | undefined;
  /** When the latest successful ReadIndex was sent. All writes acknowledged by then are applied. */
  #confirmed = { monotonicMs: -Infinity, wallMs: -Infinity };
  /** One callback per waiting ReadIndex. It rejects with `NOT_LEADER`, unless this node leads. */
  readonly #redirects = new Set<() => void>();
  #isRetired = false;
  #contactTimer: Timer | undefined;
  #reader: DatabaseEngine;

  private constructor(deps: ReplicaAccessDependencies, reader: DatabaseEngine) {
    this.#deps = deps;
    this.#reader = reader;
    const { environment, node, machine, diskSpace, state, timelines } = deps;
    this.#pacer = new ReadIndexPacer(environment.clock, () => this.#readIndex());
    this.#gets = new GetRounds({
      budget: TurnBudget.of(environment.clock),
      currentIndex: () =>
        node.appliedIndex < node.core.commitIndex ? undefined : node.appliedIndex,
      translateError: (error) => this.translateError(error),
    });
    this.leadership = new Leadership({
      environment,
      node,
      machine,
      diskSpace,
      fence: deps.fence,
      timelineCount: () => timelines.history.length,
      engineParts: async (log) => {
        await timelines.recordFork();
        const parts = await partsOf(deps);
        // A fenced cluster issues no versions, and would refuse the commit.
        if (!deps.fence.isRaised) await timelines.raiseVersions(log);
        return {
          ...parts,
          unloggedDatabase: CLUSTER_DATABASE,
          timeline: timelines.forEngine(() => this.leadership.engine),
          acrossPeers: deps.acrossPeers,
          clockErrorMs: () => deps.clocks.errorMs(),
        };
      },
      prepare: (engine) => timelines.commitRecorded(engine),
      leader: () => this.#leaderHint,
      stall: (error) => state.condition.stall(error),
    });
    this.condition = state.condition;
    state.condition.onChange(() => this.leadership.followRole());
    state.onReplaced = () => this.#reopenReader();
    this.#keepContact();
  }

  static async open(deps: ReplicaAccessDependencies): Promise<ReplicaAccess> {
    return new ReplicaAccess(deps, await openReader(deps));
  }

  /** The engine for writes on the leader, and the read-only engine on other nodes. */
  get engine(): DatabaseEngine {
    return this.leadership.engine ?? this.#reader;
  }

  /** The version of the newest data that reads see here. */
  get version(): Timestamp {
    return this.#deps.state.store.publishedTs;
  }

  /** The version that responses report. A read that demands it also sees unapplied puts. */
  get reportedVersion(): Timestamp {
    return Math.max(this.version, this.#deps.machine.acknowledgedTs);
  }

  /** Whether this node has acknowledged a put that it has not applied yet. `confirm` waits for it. */
  get hasUnappliedAcks(): boolean {
    return this.version < this.#deps.machine.acknowledgedTs;
  }

  /** Whether this node has had all acknowledged writes at some moment since it started. */
  get hasCaughtUp(): boolean {
    return this.#confirmed.monotonicMs > -Infinity;
  }

  /**
   * The last wall-clock time at which the data here are known to have been current. A node that has had no confirmation
   * since its start can only use the time of its newest commit.
   */
  get currentAtMs(): number {
    if (this.#isAlone) return this.#deps.environment.clock.wallMs();
    if (this.hasCaughtUp) return this.#confirmed.wallMs;
    return dateOfVersion(this.engine.leads.known, this.version);
  }

  get history(): LocalReplica["history"] {
    return this.engine.replica.history;
  }

  get slowQueryMs(): number | undefined {
    return this.engine.replica.slowQueryMs;
  }

  knowsCollection(database: string, collection: string): boolean {
    return this.engine.replica.knowsCollection(database, collection);
  }

  async expectWatch(): Promise<void> {
    await this.leadership.engine?.replica.expectWatch();
  }

  async noteWatch(): Promise<void> {
    await this.leadership.engine?.replica.noteWatch();
  }

  /**
   * Whether this node's data is fresh enough for a read, without asking another node.
   *
   * The age of the data counts from the moment when this node asked for its latest confirmed read
   * index. The arrival of a heartbeat would prove nothing, because it may have been delayed, and
   * the leader's time would need clocks that agree.
   *
   * @param freshness `undefined` for a linearizable read.
   */
  isFresh(freshness: Freshness | undefined): boolean {
    if (!this.#deps.gate.isOpen) return false;
    if (this.#isAlone) return !this.hasUnappliedAcks;
    if (freshness === undefined || this.version < freshness.minVersion) return false;
    const { maxStalenessMs } = freshness;
    if (maxStalenessMs === Infinity) return true;
    // The monotonic clock stops while the machine sleeps, and the wall clock may be set back.
    const { clock } = this.#deps.environment;
    const { monotonicMs, wallMs } = this.#confirmed;
    const ageMs = Math.max(clock.monotonicMs() - monotonicMs, clock.wallMs() - wallMs);
    return ageMs <= maxStalenessMs;
  }

  /**
   * Waits until this node's data is fresh enough for a read. Unless `isFresh` already holds, the
   * data then has every write that was acknowledged before this call.
   *
   * @throws {KvsError} `NOT_LEADER`, `OVERLOADED`, `SHUTTING_DOWN` (retryable).
   */
  confirm(freshness?: Freshness): Promise<void> {
    if (this.isFresh(freshness)) return Promise.resolve();
    const { node, roster } = this.#deps;
    if (node.role !== "leader") return this.#pacer.join(roster.members.length - 1);
    return this.#confirmAsLeader().then(() => undefined);
  }

  /**
   * Like `confirm`, but it also succeeds while the fence is raised. It proves only that the state has all commits of this
   * cluster, so it must not serve a client's read.
   */
  async confirmBehindFence(): Promise<void> {
    await this.#catchUp().catch((error: unknown) => {
      throw this.translateError(error);
    });
  }

  /** Whether the data here are at most a few seconds old. If that is not known, it asks the leader, and waits briefly. */
  async isCaughtUp(): Promise<boolean> {
    if (this.isFresh(READY)) return true;
    const { promise: late, resolve } = Promise.withResolvers<void>();
    const timer = this.#deps.environment.clock.schedule(READY_WAIT_MS, resolve);
    const asked = this.confirm(READY).catch((error: unknown) => {
      if (!isKvsError(error)) throw error;
    });
    await Promise.race([asked, late]);
    timer.cancel();
    return this.isFresh(READY);
  }

  /** Confirms with a majority that this node still leads, and returns the read index. */
  #confirmAsLeader(): Promise<number> {
    if (this.#confirming === undefined) {
      this.#confirming = this.#readIndex();
      // Reads that ask before the next microtask share this confirmation; later ones need their own.
      void Promise.resolve().then(() => (this.#confirming = undefined));
    }
    return this.#confirming;
  }

  /**
   * Like `read`, for a body that can run twice: it runs at once while this node holds the lease, and again if the lease
   * expired meanwhile.
   */
  readWithLease<T>(freshness: Freshness | undefined, body: () => T | Promise<T>): Promise<T> {
    const { node, environment } = this.#deps;
    const { lease } = node.core.state.settings;
    if (lease === undefined || freshness !== undefined) return this.read(freshness, body);
    const unlessFenced = (): T | Promise<T> => {
      if (this.#deps.fence.isRaised) throw fencedError();
      return body();
    };
    return readByLease(environment, node, unlessFenced).catch((error: unknown) => {
      throw this.translateError(error);
    });
  }

  /**
   * Like `readWithLease`, for a get on a node that is not fresh. A leader without a lease reads ahead, as `GetRounds`
   * explains.
   */
  get(freshness: Freshness | undefined, get: Get): Promise<RawEntry | undefined> {
    const { node } = this.#deps;
    const asksQuorum = node.role === "leader" && node.core.state.settings.lease === undefined;
    return asksQuorum
      ? this.#gets.add(this.#confirmAsLeader(), get)
      : this.readWithLease(freshness, get);
  }

  /** Runs `body` once the data is fresh enough. @throws {KvsError} as `confirm`, and `body`. */
  async read<T>(freshness: Freshness | undefined, body: () => T | Promise<T>): Promise<T> {
    await this.confirm(freshness);
    try {
      const found = body();
      return found instanceof Promise ? await found : found;
    } catch (error) {
      throw this.translateError(error);
    }
  }

  /**
   * Executes a write on the leader, and returns its result. A committed write proves that this node
   * led. A write that changes nothing amounts to a read, so its result or final error is returned
   * only after the node has confirmed that it still leads.
   *
   * @param body Evaluates and commits the write. It must use `engine` in the turn of its call.
   * @param write The write's number, if the client may retry it.
   */
  write<T>(body: () => Promise<T>, rules: ResultRules<T>, write?: NumberedWrite): Promise<T> {
    const { isProof, recall } = rules;
    const { engine } = this.leadership;
    let answered: Promise<T>;
    let log: SessionLog;
    try {
      log = this.leadership.require();
      const isRepeated = write?.isRepeated === true && recall !== undefined;
      answered = isRepeated ? executeRetry(log, write, body, { isProof, recall }) : body();
    } catch (error) {
      return this.#rejectWrite(error, engine);
    }
    assert(engine !== undefined, "only the leader's engine evaluates a write");
    return answered.then(
      (answer) => {
        if (isProof(answer)) return answer;
        if (write !== undefined) log.noEffectWrites.end(write);
        // A request without `recall` may have taken effect even though its result proves nothing.
        // So it must not fail when another node leads, because the client would then retry it
        // there.
        return (recall ? this.#confirmLeading(engine) : this.confirm()).then(() => answer);
      },
      (error: unknown) =>
        (write === undefined ? Promise.reject(error) : failWrite(log, write, error)).catch(
          (failure: unknown) => this.#rejectWrite(failure, engine),
        ),
    );
  }

  /**
   * Prepares for shutdown. A follower sends waiting reads to other nodes, because the entries that they wait for may
   * never arrive here.
   */
  retire(): void {
    if (this.leadership.engine !== undefined) return;
    this.#isRetired = true;
    for (const redirect of this.#redirects) redirect();
  }

  /** Translates an error for the client, and records any damage to the store that it reveals. */
  translateError(error: unknown): unknown {
    this.condition.noteDamage(error);
    return toClientError(error, this.#leaderHint);
  }

  /** The error with which a withdrawn node sends a client to the leader. */
  withdrawnError(): Error {
    return this.condition.refusal(this.#leaderHint);
  }

  async close(): Promise<void> {
    this.#isRetired = true;
    this.#contactTimer?.cancel();
    await this.leadership.close();
    await this.#reader.close();
  }

  /** Whether this node leads a cluster of one: nobody else could have newer data. */
  get #isAlone(): boolean {
    const { incoming, outgoing } = this.#deps.node.configuration;
    if (this.#deps.fence.isRaised) return false;
    return incoming.length === 1 && outgoing.length === 0 && this.leadership.engine !== undefined;
  }

  /**
   * Asks for a read index every `CONTACT_MS`, so that a node that is suddenly cut off knows a recent bound on the age
   * of its data.
   */
  #keepContact(): void {
    const { environment, node, roster } = this.#deps;
    this.#contactTimer = environment.clock.schedule(CONTACT_MS, () => {
      this.condition.poll(this.#deps.state.store);
      const needsContact = !this.#isAlone && !node.configuration.witnesses.includes(roster.self);
      const asked = needsContact ? this.#readIndex() : Promise.resolve();
      void asked
        .catch((error: unknown) => {
          if (!isKvsError(error)) throw error; // otherwise nobody leads, or this node is cut off
        })
        .then(() => {
          if (!this.#isRetired) this.#keepContact();
        });
    });
  }

  async #readIndex(): Promise<number> {
    const { clock } = this.#deps.environment;
    const asked = { monotonicMs: clock.monotonicMs(), wallMs: clock.wallMs() };
    try {
      const index = await this.#catchUp();
      if (this.#deps.fence.isRaised) throw fencedError();
      assert(this.#deps.node.appliedIndex >= index, "a read waits until its index is applied");
      if (asked.monotonicMs > this.#confirmed.monotonicMs) this.#confirmed = asked;
      return index;
    } catch (error) {
      throw this.translateError(error);
    }
  }

  /** Waits until all that is committed now is applied here, and returns the read index. */
  #catchUp(): Promise<number> {
    const { environment, node, roster, machine } = this.#deps;
    // Raft would hold each ReadIndex request until the repair is over.
    if (machine.isAwaitingRepair) return Promise.reject(this.withdrawnError());
    const { promise, resolve, reject } = Promise.withResolvers<number>();
    const redirect = (): void => {
      const isTakingOver = node.leader === roster.self; // the hint would name this node
      if (this.leadership.engine === undefined) {
        reject(notLeader(isTakingOver ? undefined : this.#leaderHint));
      }
    };
    const timer = environment.clock.schedule(CATCH_UP_MS, redirect);
    this.#redirects.add(redirect);
    node.readIndex().then(resolve, reject);
    if (this.#isRetired) redirect();
    return promise.finally(() => {
      timer.cancel();
      this.#redirects.delete(redirect);
    });
  }

  get #leaderHint(): ReturnType<Roster["hint"]> {
    const { node, roster } = this.#deps;
    return node.isWithdrawn && node.leader === roster.self ? undefined : roster.hint(node.leader);
  }

  async #rejectWrite(error: unknown, engine: DatabaseEngine | undefined): Promise<never> {
    if (isFinalRefusal(error)) await this.#confirmLeading(engine);
    throw this.translateError(error);
  }

  /**
   * Confirms that this node still leads with the same engine. `confirm` alone is not enough. Say this node is deposed
   * without knowing it, and evaluates a conditional write against stale data. It then becomes a follower and catches
   * up, so `confirm` succeeds, but the result is still based on the stale data.
   */
  async #confirmLeading(engine: DatabaseEngine | undefined): Promise<void> {
    await this.confirm();
    if (this.leadership.engine === engine) return;
    const { node, roster } = this.#deps;
    throw notLeader(node.leader === roster.self ? undefined : this.#leaderHint);
  }

  async #reopenReader(): Promise<void> {
    const before = this.#reader;
    this.#reader = await openReader(this.#deps);
    await before.close();
  }
}

type EngineSource = Pick<ReplicaAccessDependencies, "environment" | "state"> &
  Partial<Pick<ReplicaAccessDependencies, "compact">>;

/** Opens a read-only engine on the current store. */
export async function openReader(deps: EngineSource): Promise<DatabaseEngine> {
  const { preparedTree: _prepared, ...engineParts } = await partsOf(deps);
  return DatabaseEngine.open(deps.environment, { ...engineParts, isReadOnly: true });
}

async function partsOf({ environment, state, compact }: EngineSource): Promise<EngineDependencies> {
  const parts = await engineDependenciesOf(environment, state.store, state.path);
  return compact === undefined ? parts : { ...parts, compact };
}
