import {
  CallerStackExecutor,
  type ClusterMember,
  type ClusterStatus,
  type Executor,
  type FenceRequest,
  type Invitation,
  type JoinRequest,
  type JoinToken,
  KnownOptions,
  type PromotionResult,
  REQUEST_FORMATS,
  type StandbyStatus,
  type TakenBackup,
  type VerifyOptions,
  type VerifyReport,
  type VerifyStatus,
  badArgument,
  checkInteger,
  checkNodeName,
  runVerification,
  takeFullBackup,
} from "@kvs/protocol/internal";
import { type Dispatcher } from "./dispatcher.ts";
import { sendRaw } from "./request-path.ts";
import { RemoteExecutor } from "./remote-executor.ts";

/** The default lifetime of a join token. */
const TOKEN_MS = 3_600_000;
/** The most nodes to ask while following their hints to the leader. */
const LEADERS_MAX = 4;

/** The options of `cluster.addNode`. */
export interface AddNodeOptions {
  /** The name of the node. Default: the name that the node requests. */
  readonly name?: string;
  /** The lifetime of the join token in milliseconds, up to 30 days. Default: an hour. */
  readonly ttlMs?: number;
}

const ADD_OPTIONS: KnownOptions<AddNodeOptions> = new KnownOptions("addNode", {
  name: true,
  ttlMs: true,
});

/** Options for promoting a standby. */
export interface PromoteOptions {
  /**
   * Promotes the standby even if the primary cannot be fenced (stopped from accepting writes).
   * Writes that the standby has not received are then lost. Default: false.
   */
  readonly force?: boolean;
}

const PROMOTE_OPTIONS: KnownOptions<PromoteOptions> = new KnownOptions("promote", { force: true });

/** Inspects and manages the nodes of a cluster. A single server is a cluster of one. */
export interface Cluster {
  /**
   * Returns the cluster's status as seen by the responding node, which is normally the leader. If
   * that node knows no leader and the URL has several hosts, the client asks the other nodes too.
   *
   * @example
   * ```ts
   * const { leaderName, members } = await db.cluster().getClusterStatus();
   * ```
   */
  getClusterStatus(): Promise<ClusterStatus>;
  /** Returns the member that is the leader, or `undefined` while there is none. */
  getLeader(): Promise<ClusterMember | undefined>;
  /**
   * Returns the members that respond to the leader, whichever node you ask. The list is empty while
   * there is no leader.
   */
  getActiveNodes(): Promise<ClusterMember[]>;
  /**
   * Hands leadership to another node.
   *
   * @param to The name of the node. Default: the node with the newest log.
   * @returns The name of the new leader.
   * @throws {KvsError} `BAD_OPTION` if the node does not exist or cannot become the leader.
   */
  transferLeadership(to?: string): Promise<string>;
  /**
   * Creates a token that lets one new node join, with `kvs-server --join HOST:PORT --join-token
   * TOKEN`.
   *
   * @throws {KvsError} `BAD_OPTION`.
   */
  addNode(options?: AddNodeOptions): Promise<JoinToken>;
  /**
   * Joins a node to the cluster. `kvs-server --join` makes this call for you, so you need it only
   * to implement another kind of node.
   *
   * @throws {KvsError} `BAD_JOIN_TOKEN`, `JOIN_TOKEN_EXPIRED`, `JOIN_TOKEN_USED`, `CLUSTER_FULL`,
   *   `CLUSTER_VERSION`, `NODE_EXISTS`, `BAD_OPTION`. If the outcome is `unknown`, retry with the
   *   same value of `attempt`.
   */
  joinCluster(request: JoinRequest): Promise<Invitation>;
  /**
   * Starts the removal of a node. Stop the node once the status no longer lists it.
   *
   * @throws {KvsError} `NODE_NEEDED`, `CLUSTER_CHANGING` (retryable), `BAD_OPTION`.
   */
  leaveCluster(name: string): Promise<void>;
  /**
   * Writes a full backup to the leader's continuous backup target, and waits until it is complete.
   *
   * @throws {KvsError} `BAD_OPTION` if the leader has no target; errors of the target, after which
   *   the leader keeps retrying; `NOT_LEADER` or `CONNECTION_LOST` if the leader changes meanwhile.
   */
  takeBackup(): Promise<TakenBackup>;
  /**
   * Returns the reports of the running verification and of the last finished one. It does not start
   * a verification: `db.verify` does that.
   */
  verifyStatus(): Promise<VerifyStatus>;
  /**
   * Replaces a node's data with a copy from a node that agrees with the majority, and then verifies
   * all copies.
   *
   * @throws {KvsError} The errors of `db.verify`; `BAD_OPTION`.
   */
  repair(name: string, options?: VerifyOptions): Promise<VerifyReport>;
  /**
   * Returns whether the connected node belongs to a primary or a standby, and how far it is behind.
   */
  standbyStatus(): Promise<StandbyStatus>;
  /**
   * Makes the connected standby the primary, or lets a fenced cluster accept writes again. List
   * only that site's hosts in the URL. The call resolves once the promotion is decided, and is safe
   * to retry.
   *
   * @throws {KvsError} `PROMOTION_REFUSED`, `PROMOTION_UNFINISHED`.
   */
  promote(options?: PromoteOptions): Promise<PromotionResult>;
  /**
   * Stops the connected primary from accepting writes, so that a standby can be promoted. You need
   * this call only if the standby cannot reach the primary. Otherwise, `promote` does it for you.
   *
   * @returns The version at which the primary stopped. The standby must catch up to it.
   * @throws {KvsError} `PROMOTION_REFUSED`.
   */
  fence(standby: FenceRequest): Promise<number>;
  /**
   * Discards the commits that the connected site has and the primary lacks, and starts following
   * the primary.
   *
   * @returns Whether there were any such commits.
   * @throws {KvsError} `PROMOTION_REFUSED`.
   */
  discardDiverged(): Promise<boolean>;
}

export class RemoteCluster implements Cluster {
  readonly #dispatcher: Dispatcher;
  readonly #calls: Executor;

  constructor(dispatcher: Dispatcher) {
    this.#dispatcher = dispatcher;
    this.#calls = new CallerStackExecutor(new RemoteExecutor(dispatcher));
  }

  async getClusterStatus(): Promise<ClusterStatus> {
    return this.#dispatcher.preferLeader(await this.#calls.execute({ type: "clusterStatus" }, {}));
  }

  async getLeader(): Promise<ClusterMember | undefined> {
    const { members } = await this.getClusterStatus();
    return members.find(({ isLeader }) => isLeader);
  }

  async getActiveNodes(): Promise<ClusterMember[]> {
    const { kind, answer } = REQUEST_FORMATS.clusterStatus;
    for (let left = LEADERS_MAX; ; left--) {
      // Only the leader knows which members are active. Each response points the dispatcher to it.
      const status = await sendRaw(
        this.#dispatcher,
        kind,
        0,
        (reader, channel) => this.#dispatcher.updateTopology(answer.read(reader), channel),
        () => undefined,
      );
      const isLeading = status.role === "leader" || status.leaderName === undefined;
      if (!isLeading && left > 1) continue;
      this.#dispatcher.noteLocalRequest();
      const { members } = await this.#dispatcher.preferLeader(status);
      return members.filter(({ isActive }) => isActive === true);
    }
  }

  async transferLeadership(to?: string): Promise<string> {
    if (to !== undefined) checkNodeName(to);
    return this.#calls.execute({ type: "transferLeadership", to }, {});
  }

  async addNode(options?: AddNodeOptions): Promise<JoinToken> {
    const { name, ttlMs = TOKEN_MS } = ADD_OPTIONS.read(options);
    checkInteger("ttlMs", ttlMs, 1);
    if (name !== undefined) checkNodeName(name);
    return this.#calls.execute({ type: "addNode", name, ttlMs }, {});
  }

  async joinCluster(node: JoinRequest): Promise<Invitation> {
    return this.#calls.execute({ type: "joinCluster", node }, {});
  }

  async leaveCluster(name: string): Promise<void> {
    checkNodeName(name);
    await this.#calls.execute({ type: "leaveCluster", name }, {});
  }

  takeBackup(): Promise<TakenBackup> {
    return takeFullBackup(this.#calls, {});
  }

  async verifyStatus(): Promise<VerifyStatus> {
    return this.#calls.execute({ type: "verifyStatus" }, {});
  }

  async repair(name: string, options?: VerifyOptions): Promise<VerifyReport> {
    checkNodeName(name);
    return runVerification(this.#calls, options, name);
  }

  async standbyStatus(): Promise<StandbyStatus> {
    return this.#calls.execute({ type: "standbyStatus" }, {});
  }

  async promote(options?: PromoteOptions): Promise<PromotionResult> {
    const { force: isForced = false } = PROMOTE_OPTIONS.read(options);
    if (typeof isForced !== "boolean") throw badArgument("force", '"force" must be true or false');
    const isBack = (await this.standbyStatus()).role === "fenced";
    return this.#calls.execute({ type: "promote", isForced, isBack }, {});
  }

  async fence(standby: FenceRequest): Promise<number> {
    return this.#calls.execute({ type: "fence", standby }, {});
  }

  async discardDiverged(): Promise<boolean> {
    return this.#calls.execute({ type: "discardDiverged" }, {});
  }
}
