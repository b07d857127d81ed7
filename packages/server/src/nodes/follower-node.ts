import { type Environment } from "@kvs/env";
import {
  type ClusterStatus,
  type DatabaseProvider,
  type HostedDatabase,
  type LocalReplica,
  type LiveFigures,
  type TransactionFigures,
  checkDatabaseName,
  protocolError,
} from "@kvs/protocol/internal";
import { type Store } from "@kvs/txn";
import { copyStatus } from "../base/copy-status.ts";
import { type Accounts } from "../accounts/account-view.ts";
import { CommitStreamServer } from "../follow/commit-stream-server.ts";
import { NodeIntegrity } from "../follow/node-integrity.ts";
import {
  StreamReaderReplica,
  type StreamReaderReplicaOptions,
} from "../follow/stream-reader-replica.ts";
import { type StreamReaderCheck } from "../follow/member-origin.ts";
import {
  type FollowerStatus,
  StreamFollower,
  type StreamFollowerOptions,
} from "../follow/stream-follower.ts";
import { CLUSTER_DATABASE } from "../replication/membership/membership-store.ts";
import { ReplicatedDatabase } from "../replication/replicated-database.ts";
import { type SiteControl } from "../standby/site-control.ts";
import { LAGGING_MS, type ReplicaRole, type StandbyRole } from "../verify/verified-node.ts";
import { Verifier } from "../verify/verifier.ts";
import { type ClusterControl, type StorageFigures } from "./cluster-control.ts";

export interface FollowerNodeOptions extends StreamFollowerOptions, StreamReaderReplicaOptions {
  readonly name: string;
  /** What clients are told of the cluster. `own` has this node as a learner and the only member, and no leader. */
  readonly status?: ((own: ClusterStatus) => ClusterStatus) | undefined;
  /** As `ClusterControl.membersVersion`. */
  readonly membersVersion?: (() => number) | undefined;
  /** Which nodes may follow this one. It is asked before each page. Default: none; users and keys go by their rights. */
  readonly admitsFollower?: StreamReaderCheck | undefined;
  /** How the node reports in verifications. `ReadReplica` and `SiteNode` set it. Default: it takes no part. */
  readonly verifiedAs?: ReplicaRole | StandbyRole | undefined;
}

/**
 * Serves a `StreamFollower` to a `Server`, as `ReplicatedNode` serves a member of a cluster: reads, `watch`, logins and roles.
 *
 * @example
 * ```ts
 * const node = await FollowerNode.open(environment, { name: "r1", store: { path: "data" }, sources });
 * const server = await Server.start(environment, { databases: node, clusterControl: node, nodeId: node.name });
 * ```
 */
export class FollowerNode implements DatabaseProvider, ClusterControl, AsyncDisposable {
  readonly follower: StreamFollower;
  readonly feed: CommitStreamServer;
  /** Quarantines and repairs this node. */
  readonly integrity: NodeIntegrity;
  readonly verifier: Verifier | undefined;
  readonly isLeading = false;
  /** Set by `SiteNode` on a node of a standby. */
  site: SiteControl | undefined;
  readonly #environment: Environment;
  readonly #options: FollowerNodeOptions;
  readonly #replica: StreamReaderReplica;
  #address = "";

  private constructor(
    environment: Environment,
    follower: StreamFollower,
    options: FollowerNodeOptions,
  ) {
    this.follower = follower;
    this.#environment = environment;
    this.#options = options;
    this.#replica = new StreamReaderReplica(follower, options);
    const isStandby = options.verifiedAs?.type === "standby";
    follower.accounts.attachReplica(
      isStandby ? new LocalAccounts(follower, options) : this.#replica,
    );
    const admits: StreamReaderCheck = (name, secret) =>
      options.admitsFollower?.(name, secret) === true;
    this.feed = new CommitStreamServer(environment, follower.origin(admits));
    const repaired = follower.repaired();
    this.integrity = new NodeIntegrity(environment, () => options.name, repaired);
    this.verifier =
      options.verifiedAs &&
      new Verifier({
        environment,
        file: follower.file,
        state: repaired.state,
        accounts: follower.accounts,
        integrity: this.integrity,
        role: options.verifiedAs,
        name: () => options.name,
        history: () => follower.history,
        isLagging: () => (follower.status().lagMs ?? Infinity) > LAGGING_MS,
        copiedBytes: () => follower.copyProgress?.copiedBytes ?? 0,
        feedsStandby: () => this.feed.feedsStandby,
      });
  }

  /** @throws {KvsError} as `StreamFollower.open`. */
  static async open(environment: Environment, options: FollowerNodeOptions): Promise<FollowerNode> {
    return new FollowerNode(environment, await StreamFollower.open(environment, options), options);
  }

  get name(): string {
    return this.#options.name;
  }

  /** Tells where this node is reached, once it is known: host and port. */
  listensAt(address: string): void {
    this.#address = address;
  }

  get store(): Store {
    return this.follower.store;
  }

  storageFigures(): StorageFigures {
    return { store: this.store.stats() };
  }

  get statePath(): string {
    return this.follower.statePath;
  }

  /** The primary's users, roles and API keys. A server that is given this node enforces them. */
  get accounts(): Accounts {
    return this.follower.accounts;
  }

  get replica(): LocalReplica {
    return this.#replica;
  }

  get membersVersion(): number {
    return this.#options.membersVersion?.() ?? 0;
  }

  /** @throws {KvsError} `BAD_DATABASE_NAME`. */
  async open(name: string): Promise<HostedDatabase> {
    checkDatabaseName(name);
    if (name === CLUSTER_DATABASE)
      throw protocolError(
        "BAD_DATABASE_NAME",
        `the database name ${name} is reserved for the cluster; choose another name`,
      );
    const { clock, random } = this.#environment;
    const replica = this.#replica;
    return new ReplicatedDatabase(name, {
      clock,
      random,
      replica,
      executorOf: (local, turns) => replica.executorOf(local, turns),
    });
  }

  liveFigures(): LiveFigures {
    return this.follower.engine.liveFigures();
  }

  transactionFigures(): TransactionFigures {
    return this.follower.engine.transactionFigures();
  }

  followerStatus(): FollowerStatus {
    return this.follower.status();
  }

  status(): ClusterStatus {
    const { name } = this;
    const unknown = { matchIndex: undefined, isActive: undefined };
    const self = { id: 1, name, address: this.#address, isLeader: false, hasJoined: true };
    const own: ClusterStatus = {
      clusterId: 0,
      nodeName: name,
      role: "learner",
      term: 0,
      leaderName: undefined,
      commitIndex: 0,
      appliedIndex: 0,
      nextId: 0,
      storeId: this.follower.accounts.storeId,
      timelineStart: this.follower.history.at(-1)?.forkTs,
      members: [{ ...self, role: "learner", ...unknown }],
      ...copyStatus(this.follower.copyProgress),
    };
    return this.#options.status?.(own) ?? own;
  }

  transferLeadership(): Promise<never> {
    return this.#replica.write();
  }

  takeBackup(): Promise<never> {
    return this.#replica.write();
  }

  addNode(): Promise<never> {
    return this.#replica.write();
  }

  joinCluster(): Promise<never> {
    return this.#replica.write();
  }

  leaveCluster(): Promise<never> {
    return this.#replica.write();
  }

  /** Call it before shutting down: sends this node's followers to their other sources. */
  async handOver(): Promise<void> {
    this.feed.close();
  }

  async close(): Promise<void> {
    this.feed.close();
    await this.verifier?.close();
    await this.integrity.close();
    return this.follower.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/**
 * A standby judges logins and rights by its own copy of the accounts. It is needed most while its
 * primary is gone, and a backup target can never confirm them.
 */
class LocalAccounts extends StreamReaderReplica {
  override confirm(): Promise<void> {
    return super.confirm({ maxStalenessMs: Infinity, minVersion: 0 });
  }
}
