import { type Connection, type Environment, RELEASE, isKvsError, sleep } from "@kvs/env/internal";
import {
  type ClusterStatus,
  type DatabaseProvider,
  type HostedDatabase,
  type Invitation,
  type JoinRequest,
  type JoinToken,
  type LocalReplica,
  type HostedLockWait,
  type LiveFigures,
  type TakenBackup,
  type TransactionFigures,
  checkDatabaseName,
  notLeader,
  protocolError,
} from "@kvs/protocol/internal";
import { LongWorkSteps, noteStandalone } from "@kvs/query/engine/internal";
import { type RaftNode } from "@kvs/raft";
import { type Store } from "@kvs/txn";
import { type Accounts } from "../accounts/account-view.ts";
import { readPosition } from "../backup/backup-rows.ts";
import type { NodeBackup, NodeBackupStatus } from "../backup/node-backup.ts";
import { type JoinGuard } from "../base/peer-listener.ts";
import { REPLICA_PATH } from "../calls/node-calls.ts";
import { CommitStreamServer } from "../follow/commit-stream-server.ts";
import { type StreamReaderCheck, MemberOrigin } from "../follow/member-origin.ts";
import { NodeIntegrity } from "../follow/node-integrity.ts";
import { listsReplica } from "../replicas/replica-list.ts";
import { type ReplicaService, serveReplicas } from "../replicas/replica-service.ts";
import { type ClusterRows } from "../replication/cluster-rows.ts";
import { dropApplied, saveCommitIndex } from "../replication/data-log.ts";
import { type AddNodeOptions } from "../replication/membership/membership.ts";
import { CLUSTER_DATABASE } from "../replication/membership/membership-store.ts";
import { ReplicatedDatabase } from "../replication/replicated-database.ts";
import { PEER_PATH } from "../replication/membership/roster.ts";
import { type SiteControl } from "../standby/site-control.ts";
import { type History, continues } from "../timelines/history.ts";
import { amongNodes } from "../tls/node-network.ts";
import { type Verifier } from "../verify/verifier.ts";
import { type ClusterControl, type RaftFigures, type StorageFigures } from "./cluster-control.ts";
import { memberVerifier } from "./member-verifier.ts";
import {
  type Closable,
  type NodeDependencies,
  type ReplicatedNodeOptions,
  openParts,
} from "./open-parts.ts";

/** A single server that closes waits about a second at most for its last commits to be applied. */
const CLOSING_LOOKS_MAX = 200;
const CLOSING_LOOK_MS = 5;

export type { ReplicatedNodeOptions };

/**
 * A node of a cluster: its part of the replicated log, its replica of the databases, and what it takes to keep
 * both going. A server with one node is a cluster of one.
 *
 * 1. A write that was answered is on the disks of a majority, and is never lost or undone.
 * 2. Each node has every command, in the same order, each once.
 *
 * How it works: ARCHITECTURE.md; what it promises: docs/consistency.md.
 */
export class ReplicatedNode implements DatabaseProvider, ClusterControl, AsyncDisposable {
  readonly feed: CommitStreamServer;
  /** Quarantines and repairs this node. */
  readonly integrity: NodeIntegrity;
  readonly verifier: Verifier;
  readonly site: SiteControl | undefined;
  readonly #deps: NodeDependencies;
  readonly #origin: MemberOrigin;
  readonly #replicas: ReplicaService;
  #closing: Promise<void> | undefined;
  #isRetiring = false;

  private constructor(deps: NodeDependencies, { site }: ReplicatedNodeOptions) {
    this.#deps = deps;
    const admitsFollower: StreamReaderCheck = (name, secret) => this.admitsFollower(name, secret);
    this.#origin = new MemberOrigin({ ...deps, admitsFollower });
    this.feed = new CommitStreamServer(deps.environment, this.#origin);
    this.integrity = new NodeIntegrity(deps.environment, () => this.name, {
      state: deps.state,
      usualSources: () => [],
      // A stalled member may have missed the beginning of a timeline, even of the first one.
      isRelated: ({ history }) =>
        this.history.length === 0
          ? history.length <= 1
          : continues({ history: this.history, timestamp: this.store.publishedTs }, history),
      whilePaused: async (body) => {
        if (deps.isWitness) throw protocolError("BAD_OPTION", "a witness has no data to repair");
        return deps.machine.whilePaused(body);
      },
    });
    this.#replicas = serveReplicas(deps, () => ({
      ...deps.roster.status(deps.node),
      ...(deps.fence.isRaised && { isStandby: true }),
    }));
    this.site = site?.start(deps);
    const { integrity, feed } = this;
    this.verifier = memberVerifier({
      ...deps,
      integrity,
      feed,
      replicas: this.#replicas,
      site: this.site,
    });
  }

  /**
   * Opens or creates a node's data, and contacts the other members. Their connections come through `acceptPeer`.
   *
   * @throws {KvsError} `SERVER_OTHER_NODE`, `SERVER_HAS_DATA`, `SERVER_DAMAGED_NODE`, `SERVER_BAD_CERTIFICATE`,
   *   `CLUSTER_VERSION`; as `Store.open` and `WalLogStore.open`; what `join` throws. Nothing is left open.
   */
  static async open(
    environment: Environment,
    options: ReplicatedNodeOptions,
  ): Promise<ReplicatedNode> {
    const opened: Closable[] = [];
    try {
      const node = new ReplicatedNode(
        await openParts(amongNodes(environment, options.tls), options, opened),
        options,
      );
      await node.#deps.members.formats.raiseIfAlone();
      if (node.#deps.roster.members.length === 1) await node.verifier.load();
      return node;
    } catch (error) {
      for (const each of opened.toReversed()) await each.close().catch(() => undefined);
      throw error;
    }
  }

  /** What this node is called. */
  get name(): string {
    return this.#deps.roster.name;
  }

  /** Tells where this node is reached, once it is known: host and port. */
  listensAt(address: string): void {
    this.#deps.members.listensAt(address);
  }

  /**
   * Call it as soon as the node's port is open. A single server with a new directory then holds
   * requests back for half a second, in which a cluster that misses it as a member can stop it.
   *
   * @param needsLogin Whether the server's clients must log in at present.
   */
  waitForMembers(needsLogin: () => boolean): void {
    this.#deps.members.lostDisk.waitForMembers(needsLogin);
  }

  get isClaimed(): boolean {
    return this.#deps.members.lostDisk.isClaimed;
  }

  /** The replica's store. */
  get store(): Store {
    return this.#deps.state.store;
  }

  /** The directory of the replica's store: the data directory, or one below it. */
  get statePath(): string {
    return this.#deps.state.path;
  }

  /** The users, roles and API keys of the cluster. A server that is given this node enforces them. */
  get accounts(): Accounts {
    return this.#deps.accounts;
  }

  /** The timelines of the cluster's data; empty until it is first followed or backed up. */
  get history(): History {
    return this.#deps.timelines.history;
  }

  /** What the cluster knows of itself, as far as this node has applied it. */
  get clusterRows(): ClusterRows {
    return this.#deps.accounts.clusterRows;
  }

  /** Which nodes may follow this one; see `StreamReaderCheck`. Users and keys go by their rights. */
  admitsFollower(name: string, secret: string | undefined): boolean {
    return listsReplica(this.#replicas.list, name, secret);
  }

  /** The replica in its group. */
  get raft(): RaftNode {
    return this.#deps.node;
  }

  /** What this node knows of the continuous backup; `undefined` if it takes no part in one. */
  backupStatus(): NodeBackupStatus | undefined {
    return (this.#deps.backup ?? this.#deps.missingTarget)?.status();
  }

  /** The answer to the request `backups`; `undefined` if this node takes no part in a continuous backup. */
  backupOverview(): ReturnType<NodeBackup["overview"]> | undefined {
    return this.#deps.backup?.overview();
  }

  takeBackup(): LongWorkSteps<TakenBackup> | undefined {
    const { environment, replica, backup } = this.#deps;
    replica.leadership.require();
    return backup && new LongWorkSteps(environment.clock, () => backup.takeFull());
  }

  /** Whether a leader of this cluster has ever begun a continuous backup. False if the data cannot be read at the moment. */
  async wasBackedUp(): Promise<boolean> {
    const { replica, roster } = this.#deps;
    try {
      const database = replica.engine.database(CLUSTER_DATABASE);
      return (await readPosition(database, roster.clusterId)) !== undefined;
    } catch (error) {
      if (!isKvsError(error)) throw error;
      return false;
    }
  }

  /** Whether a connection at this path is that of another node. */
  isPeerPath(path: string): boolean {
    return path === PEER_PATH || path === REPLICA_PATH;
  }

  /** Takes a connection that another node opened, in the turn in which it was handed out. */
  acceptPeer(connection: Connection, guard?: JoinGuard): void {
    if (connection.path === REPLICA_PATH) this.#replicas.accept(connection, guard);
    else this.#deps.transport.accept(connection);
  }

  /** @throws {KvsError} `BAD_DATABASE_NAME`; `NOT_LEADER` on a witness, which has no data. */
  open(name: string): Promise<HostedDatabase> {
    checkDatabaseName(name);
    const { environment, replica, isWitness, roster, node, members } = this.#deps;
    const { clock, random } = environment;
    if (name === CLUSTER_DATABASE) {
      const message = `the database name ${name} is reserved for the cluster; choose another name`;
      return Promise.reject(protocolError("BAD_DATABASE_NAME", message));
    }
    if (isWitness) return Promise.reject(notLeader(roster.hint(node.leader)));
    return members.lostDisk.admit(() =>
      Promise.resolve(new ReplicatedDatabase(name, { clock, random, replica })),
    );
  }

  get replica(): LocalReplica {
    return this.#deps.replica;
  }

  liveFigures(): LiveFigures {
    return this.#deps.replica.engine.liveFigures();
  }

  transactionFigures(): TransactionFigures {
    return this.#deps.replica.engine.transactionFigures();
  }

  clockLeadMs(): number {
    return this.#deps.replica.engine.clockLeadMs();
  }

  clockErrorMs(): number {
    return this.#deps.clocks.errorMs();
  }

  pendingDocuments(): number {
    return this.#deps.replica.engine.pendingDocuments();
  }

  storageFigures(): StorageFigures {
    return { store: this.store.stats(), raftLog: this.#deps.log.stats() };
  }

  raftFigures(): RaftFigures {
    const { node, roster, transport, replica } = this.#deps;
    const unreachablePeers = roster.members.filter(({ id }) => !transport.reaches(id)).length;
    const { waitingProposals, commitIndex, appliedIndex } = node.stats();
    const { admissionWaitMs } = replica.leadership;
    return { waitingProposals, commitIndex, appliedIndex, admissionWaitMs, unreachablePeers };
  }

  lockWaits(): readonly HostedLockWait[] {
    return this.#deps.replica.engine.lockWaits();
  }

  status(): ClusterStatus {
    const { roster, node, founding, members, diskSpace } = this.#deps;
    const record = founding.record;
    const survival = members.quorum.survival();
    const isPreferable = roster.location.region !== undefined;
    const isUnsound = node.isWithdrawn || this.integrity.damage !== undefined;
    const timelineStart = this.history.at(-1)?.forkTs;
    return {
      ...roster.status(node),
      ...this.#replicas.status(),
      release: RELEASE,
      dataFormat: this.store.format,
      storeId: this.#deps.accounts.storeId,
      timing: this.#deps.monitor.timing,
      ...(record !== undefined && { founding: record }),
      ...(survival !== undefined && { survival }),
      ...(isPreferable &&
        (this.#isRetiring || diskSpace.isStillFull || isUnsound) && {
          declinesLeadership: true,
        }),
      ...(timelineStart !== undefined && { timelineStart }),
      ...(members.lostDisk.isStandalone && { isStandalone: true }),
      ...(this.#deps.fence.isRaised && { isStandby: true }),
    };
  }

  async isCaughtUp(): Promise<boolean> {
    const { replica, isWitness, fence } = this.#deps;
    // A witness has no data, and a fenced node confirms nothing.
    return isWitness || fence.isRaised || replica.isCaughtUp();
  }

  noteQuery(query: string): void {
    this.#deps.members.locations.noteQuery(query);
  }

  get membersVersion(): number {
    return this.#replicas.version;
  }

  get isLeading(): boolean {
    return this.#deps.replica.leadership.takesWrites;
  }

  onLeadership(listener: () => void): () => void {
    return this.#deps.replica.leadership.onChange(listener);
  }

  async transferLeadership(to: string | undefined): Promise<string> {
    const { roster, replica } = this.#deps;
    replica.leadership.require();
    const target = to === undefined ? this.#deps.members.quorum.successor() : roster.idOf(to);
    if (target === undefined) {
      const message =
        to === undefined
          ? "there is no other node to transfer leadership to"
          : `unknown node ${to}; the nodes are ${roster.members.map(({ name }) => name).join(", ")}`;
      throw protocolError("BAD_OPTION", message);
    }
    if (target !== roster.self) {
      try {
        await replica.leadership.transfer(target);
      } catch (error) {
        throw replica.translateError(error);
      }
    }
    return roster.node(target)!.name;
  }

  /**
   * Raises the whole cluster to a data format now, unless it has that format. The leader also does so by itself.
   *
   * @throws {KvsError} `CLUSTER_VERSION` if a node is too old for it; `NOT_LEADER`; errors of the disk.
   */
  async raiseFormat(format: number): Promise<void> {
    const { replica } = this.#deps;
    replica.leadership.require();
    await replica.raiseFormat(format);
  }

  addNode(options: AddNodeOptions): Promise<JoinToken> {
    return this.#deps.members.membership.addNode(options);
  }

  async joinCluster(request: JoinRequest): Promise<Invitation> {
    this.#replicas.refuseName(request.name);
    return this.#deps.members.membership.join(request);
  }

  async leaveCluster(name: string): Promise<void> {
    if (await this.#replicas.remove(name)) return;
    if (await this.verifier.forgetStandby(name)) return;
    return this.#deps.members.membership.leave(name);
  }

  /**
   * Call it before shutting down: transfers leadership if another node can take it, and sends waiting reads elsewhere.
   */
  async handOver(): Promise<void> {
    const { replica, members, backup } = this.#deps;
    this.#isRetiring = true;
    if (replica.leadership.engine !== undefined && members.quorum.successor() !== undefined) {
      if (backup !== undefined) await backup.catchUp(); // the successor may be shutting down too
      await this.transferLeadership(undefined).catch(() => undefined); // shutdown goes on without a successor
    }
    replica.retire();
    this.feed.close();
  }

  /** Closes everything; nobody uses its databases any more. A second call waits for the first. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    const { replica, machine, raft, node, log, groupLog, state, members, founding } = this.#deps;
    const { backup, hold } = this.#deps;
    this.feed.close();
    hold.close();
    this.#deps.missingTarget?.close();
    void this.#origin.close();
    await this.verifier.close();
    if (backup !== undefined) await backup.close();
    await this.integrity.close();
    // A command that gives up waiting for a repair must not count as a failure of the replica.
    const stopped = machine.isAwaitingRepair ? node.close() : undefined;
    machine.stop();
    await stopped;
    this.#deps.monitor.close();
    this.#deps.diskSpace.close();
    this.#deps.compactor.close();
    await founding.close();
    // The folder passes to a program only if the store has every commit, and the node's own upkeep may have just made one.
    for (let left = CLOSING_LOOKS_MAX; left > 0 && this.#isApplyingAlone; left--)
      await sleep(this.#deps.environment.clock, CLOSING_LOOK_MS);
    const kept = Promise.all([members.close(), this.#replicas.close()]);
    const closed = replica.close();
    await raft.close();
    await closed;
    await machine.untilSessionsSaved();
    await kept;
    if (node.failure === undefined) {
      await saveCommitIndex(groupLog, node.core.commitIndex);
      const { isSoleVoter, membership } = node.core.state;
      const isAlone = isSoleVoter && membership.current.learners.length === 0;
      // A standby may lack the last commits, and only the log can tell what they have deleted.
      const isRead = backup !== undefined || this.history.length > 0;
      if (isAlone && !isRead) await dropApplied(this.#deps);
    }
    await log.close();
    await state.close();
    if (this.#isStandalone) await this.#noteStandalone();
  }

  get #isApplyingAlone(): boolean {
    const { isStopped, core, appliedIndex } = this.#deps.node;
    return !isStopped && core.state.isSoleVoter && appliedIndex < core.commitIndex;
  }

  /** Whether the cluster never had another member, and the closed store has every committed write. */
  get #isStandalone(): boolean {
    const { node, state, file } = this.#deps;
    const { members, nextId } = this.status();
    const wasAlone =
      members.length === 1 && nextId <= 2 && node.core.state.isSoleVoter && !file.isInvited;
    const hasAll =
      node.failure === undefined &&
      !state.store.isPoisoned &&
      node.appliedIndex >= node.core.commitIndex;
    return wasAlone && hasAll && file.isStateAtRoot && !this.#deps.fence.isRaised;
  }

  /** Lets `open` write in this folder. Without the note it only reads, so a full disk is no reason to fail. */
  async #noteStandalone(): Promise<void> {
    const { environment, state, log } = this.#deps;
    try {
      await noteStandalone(environment, state.path, log.extent.end);
    } catch (error) {
      if (!isKvsError(error)) throw error;
      const message =
        "could not release the data directory for embedded use; " +
        "programs cannot write to it until the server is started and stopped again";
      environment.trace.event("warn", "server.cluster", message, { code: error.code });
    }
  }
}
