import { newestFormat } from "@kvs/codec/internal";
import { type Environment, type KvsError, assert, sleep } from "@kvs/env/internal";
import {
  type ClusterStatus,
  type DatabaseProvider,
  type HostedDatabase,
  type LeaderHint,
  type LocalReplica,
  type NodeLocation,
  type LiveFigures,
  type TransactionFigures,
  checkNodeName,
  protocolError,
} from "@kvs/protocol/internal";
import { type Store, storePaths } from "@kvs/txn/internal";
import { copyStatus } from "../base/copy-status.ts";
import { type Accounts } from "../accounts/account-view.ts";
import { serverError } from "../base/server-error.ts";
import { type CommitStreamServer } from "../follow/commit-stream-server.ts";
import { type NodeIntegrity } from "../follow/node-integrity.ts";
import { NodeSource } from "../follow/node-source.ts";
import { type FollowerStatus, type StreamFollowerOptions } from "../follow/stream-follower.ts";
import { LeaderLink } from "../replicas/leader-link.ts";
import {
  type ReplicaRecord,
  listsReplica,
  replicaListOf,
  statusOfReplica,
} from "../replicas/replica-list.ts";
import { type AssignedSource, type ReplicaReport } from "../replicas/replica-messages.ts";
import {
  type CurrentZone,
  checkLocation,
  locationNow,
  locationOf,
  withLocation,
} from "../replication/membership/location.ts";
import { MEMBERS_KEY, type MemberList } from "../replication/membership/membership-store.ts";
import { NodeFile } from "../replication/membership/node-file.ts";
import { type NetworkTls } from "../tls/network-tls.ts";
import { amongNodes } from "../tls/node-network.ts";
import { type Verifier } from "../verify/verifier.ts";
import { type ClusterControl, type StorageFigures } from "./cluster-control.ts";
import { FollowerNode } from "./follower-node.ts";

/** How long a replica without data waits for a leader to register it. */
const JOIN_MS = 30_000;
/** A replica with data waits only so long, to learn whether it was removed. It can serve old data without a leader. */
const REJOIN_MS = 3000;
/** Between two looks whether the leader has answered. */
const POLL_MS = 20;

export interface ReadReplicaOptions extends Pick<
  StreamFollowerOptions,
  "store" | "tailBytes" | "onFailure"
> {
  readonly name: string;
  /** Host and port at which clients and other replicas reach it. */
  readonly address: string;
  /** Members of the cluster, as host and port. A function is called again while no leader answers, and may throw a `KvsError`. */
  readonly seeds: readonly string[] | (() => Promise<readonly string[]>);
  /** From `addNode`. It is needed only while the cluster does not know the replica. A function is called for each attempt. */
  readonly token?: string | (() => string) | undefined;
  readonly location?: Pick<NodeLocation, "region" | "zone"> | undefined;
  /** Overrides the zone of `location`. The leader learns of a change with the next report. */
  readonly currentZone?: CurrentZone | undefined;
  /** The same as the server's. Default: nothing is encrypted. */
  readonly tls?: NetworkTls | undefined;
}

/**
 * A node that copies a cluster's data and serves reads. It has no vote, and no write waits for it. The leader tells it where
 * to take the commits from; see choose-sources.ts.
 *
 * @example
 * ```ts
 * const options = { name: "r1", address: "r1:5000", seeds: ["n1:5000"], token, store: { path: "data" } };
 * const replica = await ReadReplica.open(environment, options);
 * const server = await Server.start(environment, { databases: replica, clusterControl: replica, nodeId: replica.name });
 * ```
 */
export class ReadReplica implements DatabaseProvider, ClusterControl, AsyncDisposable {
  readonly isLeading = false;
  readonly #environment: Environment;
  readonly #options: ReadReplicaOptions;
  /** Both are set by `open`. */
  #node!: FollowerNode;
  #link!: LeaderLink;
  #record: ReplicaRecord;
  #token: string | (() => string);
  #source: AssignedSource | undefined;
  #refusal: KvsError | undefined;
  #isUnlisted = false;
  #isLeaving = false;

  private constructor(environment: Environment, options: ReadReplicaOptions, attempt: string) {
    const { name, address, token = "", location } = options;
    const { region, zone } = checkLocation(location);
    this.#environment = environment;
    this.#options = options;
    this.#token = token;
    this.#record = {
      name,
      address,
      attempt,
      newestFormat: newestFormat(environment.hooks),
      ...(region !== undefined && { region }),
      ...(zone !== undefined && { zone }),
    };
  }

  /**
   * Opens or creates the data, and registers with the leader. It does not wait for the data.
   *
   * @throws {KvsError} `SERVER_OTHER_NODE`, `SERVER_BAD_CERTIFICATE`; `NOT_LEADER` if it has no data and no leader answers; as
   *   `ClusterControl.joinCluster` and `Store.open`. Nothing is left open.
   */
  static async open(environment: Environment, options: ReadReplicaOptions): Promise<ReadReplica> {
    checkNodeName(options.name);
    options.tls?.checkNode(options.name);
    const file = await claim(environment, options.store.path);
    const attempt = await file.joinAttempt();
    const replica = new ReadReplica(amongNodes(environment, options.tls), options, attempt);
    await replica.#start(file);
    try {
      await replica.#untilRegistered();
    } catch (error) {
      await replica.close().catch(() => undefined); // the first error is the one to report
      throw error;
    }
    return replica;
  }

  get name(): string {
    return this.#options.name;
  }

  get replicaAddress(): string {
    return this.#options.address;
  }

  get store(): Store {
    return this.#node.store;
  }

  storageFigures(): StorageFigures {
    return { store: this.store.stats() };
  }

  /** The directory of the store: the data directory, or one below it. */
  get statePath(): string {
    return this.#node.statePath;
  }

  /** The cluster's users, roles and API keys. A server that is given this node enforces them. */
  get accounts(): Accounts {
    return this.#node.accounts;
  }

  get replica(): LocalReplica {
    return this.#node.replica;
  }

  get feed(): CommitStreamServer {
    return this.#node.feed;
  }

  /** Quarantines and repairs this node. */
  get integrity(): NodeIntegrity {
    return this.#node.integrity;
  }

  get verifier(): Verifier | undefined {
    return this.#node.verifier;
  }

  get membersVersion(): number {
    return this.#link.cluster?.version ?? 0;
  }

  open(name: string): Promise<HostedDatabase> {
    return this.#node.open(name);
  }

  liveFigures(): LiveFigures {
    return this.#node.liveFigures();
  }

  transactionFigures(): TransactionFigures {
    return this.#node.transactionFigures();
  }

  followerStatus(): FollowerStatus {
    return this.#node.followerStatus();
  }

  /**
   * The cluster as the leader last told it. A client that ignores read replicas takes this node for a
   * learner that has left the members, and goes on to the leader.
   */
  status(): ClusterStatus {
    const { name } = this;
    const { history } = this.#node.follower;
    const told = this.#link.cluster?.status ?? { ...this.#node.status(), members: [] };
    const { lagMs } = this.followerStatus();
    const own = statusOfReplica({ ...this.#record, source: this.#source?.name ?? "" }, lagMs);
    const isUntold = this.#link.cluster === undefined && lagMs !== undefined;
    const listed = told.replicas?.map((each) => (each.name === name ? own : each));
    const hasLeader = this.#link.problem === undefined;
    return {
      ...told,
      ...copyStatus(this.#node.follower.copyProgress),
      nodeName: name,
      role: "learner",
      leaderName: hasLeader ? told.leaderName : undefined,
      members: told.members.map((each) => ({ ...each, isLeader: hasLeader && each.isLeader })),
      replicas: isUntold ? [own] : (listed ?? []),
      storeId: this.#node.follower.accounts.storeId,
      timelineStart: history.at(-1)?.forkTs,
    };
  }

  /** A replica is ready while clients are told of it. A fenced leader can no longer take it off their list. */
  whyNotReady(): string | undefined {
    const { problem, cluster } = this.#link;
    if (this.#refusal !== undefined) return "the cluster has removed this read replica";
    if (problem !== undefined) return `the leader is unreachable (${problem})`;
    const { isStandby, replicas = [] } = cluster!.status;
    if (isStandby === true)
      return "this read replica's cluster is no longer the primary; join the replica to the new primary";
    if (replicas.some(({ name }) => name === this.name)) return undefined;
    return `this read replica is not up to date: ${this.followerStatus().state}`;
  }

  gatewayListens(protocol: string, address: string): void {
    this.#record = { ...this.#record, gateways: { ...this.#record.gateways, [protocol]: address } };
    this.#link.reportSoon();
  }

  unlist(): void {
    this.#isUnlisted = true;
    this.#link.reportSoon();
  }

  takeBackup(): Promise<never> {
    return this.#node.takeBackup();
  }

  transferLeadership(): Promise<never> {
    return this.#node.transferLeadership();
  }

  addNode(): Promise<never> {
    return this.#node.addNode();
  }

  joinCluster(): Promise<never> {
    return this.#node.joinCluster();
  }

  leaveCluster(): Promise<never> {
    return this.#node.leaveCluster();
  }

  /** Call it before shutting down: the leader stops telling clients of this replica, and chooses another relay. */
  async handOver(): Promise<void> {
    this.#isLeaving = true;
    this.#node.follower.setSources([]); // its source would refuse it, which the log would show as a fault
    await this.#link.end();
    await this.#node.handOver();
  }

  /** A second call waits for the first. */
  async close(): Promise<void> {
    await this.handOver();
    await this.#node.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #start(file: NodeFile): Promise<void> {
    // A follower may replace the whole store by a copy from its source.
    assert(file.isReadReplica, "a read replica follows only into a directory that it has claimed");
    const { name, store, tailBytes, onFailure, seeds } = this.#options;
    this.#node = await FollowerNode.open(this.#environment, {
      name,
      store,
      file,
      tailBytes,
      onFailure,
      sources: [],
      leader: () => this.#leader(),
      verifiedAs: { type: "read-replica", leader: () => this.#leader() },
      admitsFollower: (follower, secret) => this.#admits(follower, secret),
    });
    const { follower } = this.#node;
    this.#link = new LeaderLink({
      environment: this.#environment,
      seeds: typeof seeds === "function" ? seeds : () => Promise.resolve(seeds),
      storedMembers: () => {
        const stored = follower.clusterRows.get(MEMBERS_KEY) as MemberList | undefined;
        return stored?.members.map(({ address }) => address) ?? [];
      },
      report: () => this.#report(),
      registered: (source) => {
        this.#token = "";
        if (source !== undefined) this.#follow(source);
      },
      refused: (error) => {
        this.#refusal = error;
        this.#follow(undefined);
      },
    });
    let { isWithdrawn } = follower.condition;
    follower.condition.onChange(() => {
      if (follower.condition.isWithdrawn !== isWithdrawn) this.#link.reportSoon();
      ({ isWithdrawn } = follower.condition);
    });
    let { state } = follower.status();
    follower.onChange(() => {
      const before = state;
      ({ state } = follower.status());
      if (state === "following" && before !== state) this.#link.reportSoon();
    });
  }

  async #untilRegistered(): Promise<void> {
    const { clock, trace } = this.#environment;
    const hasData = this.#node.follower.version > 0;
    const endMs = clock.monotonicMs() + (hasData ? REJOIN_MS : JOIN_MS);
    while (this.#link.problem !== undefined && clock.monotonicMs() < endMs) {
      if (this.#refusal !== undefined) throw this.#refusal;
      await sleep(clock, POLL_MS);
    }
    const { problem } = this.#link;
    if (problem === undefined) return;
    const message = `this read replica cannot reach a leader (${problem})`;
    if (!hasData) throw protocolError("NOT_LEADER", `${message}; check --join and the cluster`);
    trace.event("warn", "server.replicas", `${message}; serving its existing data`, {});
  }

  #report(): ReplicaReport {
    const { state, lagMs } = this.followerStatus();
    const { currentZone } = this.#options;
    const { isWithdrawn } = this.#node.follower.condition;
    this.#record = withLocation(this.#record, locationNow(locationOf(this.#record), currentZone));
    return {
      replica: this.#record,
      token: typeof this.#token === "function" ? this.#token() : this.#token,
      state: this.#isLeaving ? "leaving" : this.#isUnlisted || isWithdrawn ? "draining" : state,
      source: this.#source?.name ?? "",
      hasData: lagMs !== undefined,
      lagMs: lagMs ?? 0,
      ...(isWithdrawn && { isWithdrawn }),
    };
  }

  #follow(source: AssignedSource | undefined): void {
    const isSame = source?.address === this.#source?.address;
    const hadSource = this.#source !== undefined;
    this.#source = source;
    if (isSame || this.#isLeaving) return;
    const login = { node: this.name, secret: this.#record.attempt };
    const address = source?.address;
    const sources =
      address === undefined ? [] : [new NodeSource(this.#environment, { address, login })];
    this.#node.follower.setSources(sources);
    if (source !== undefined || !hadSource) return;
    const message = "this read replica no longer receives data; stop it";
    const fields = { reason: this.#refusal!.message };
    this.#environment.trace.event("error", "server.replicas", message, fields);
  }

  /** Only a replica that a member feeds is a relay. While it has no data it has no list either, and nothing to give away. */
  #admits(name: string, secret: string | undefined): boolean {
    if (this.#source?.isMember !== true) return false;
    const { follower } = this.#node;
    const list = replicaListOf(follower.clusterRows, () => follower.history);
    return follower.version === 0 || listsReplica(list, name, secret);
  }

  #leader(): LeaderHint | undefined {
    const { problem, cluster } = this.#link;
    return problem === undefined
      ? cluster?.status.members.find(({ isLeader }) => isLeader)
      : undefined;
  }
}

/** Marks a new directory as that of a read replica. @throws {KvsError} `SERVER_OTHER_NODE` if it holds anything else. */
async function claim(environment: Environment, path: string): Promise<NodeFile> {
  const file = await NodeFile.open(environment, path);
  if (file.isReadReplica) return file;
  const hasStore = (await environment.disk.stat(storePaths(file.statePath).pages)) !== undefined;
  if (hasStore || file.identity !== undefined) {
    const message = `the data in ${path} does not belong to a read replica; start the replica with an empty directory`;
    throw serverError("SERVER_OTHER_NODE", message, { details: { path } });
  }
  await file.becomeReadReplica();
  return file;
}
