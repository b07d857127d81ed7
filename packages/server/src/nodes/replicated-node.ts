import { type Feature } from "@kvs/codec";
import {
  type CompressionMethod,
  type Connection,
  type Environment,
  type MemoryBudget,
  assert,
  isKvsError,
} from "@kvs/env";
import {
  type AcrossParty,
  type ClusterStatus,
  type CompactionResult,
  type DatabaseProvider,
  type HostedDatabase,
  type Invitation,
  type JoinRequest,
  type JoinToken,
  type LocalReplica,
  type NodeRecord,
  type NodeLocation,
  type HostedLockWait,
  type LiveFigures,
  type TakenBackup,
  type TransactionFigures,
  checkDatabaseName,
  notLeader,
  protocolError,
} from "@kvs/protocol";
import { LongWorkSteps, noteStandalone, removeStandaloneNote } from "@kvs/query/engine";
import {
  DiskSnapshotStore,
  type GroupOptions,
  MultiRaft,
  NetworkTransport,
  type PeerCompression,
  type RaftNode,
  type RaftSettings,
} from "@kvs/raft";
import { type WalGroupLog, WalLogStore } from "@kvs/raft/wal";
import {
  BATCH_BYTES_MAX,
  SEGMENT_BYTES_DEFAULT,
  type Store,
  type StoreOptions,
  smallestSegmentBytes,
  storePaths,
} from "@kvs/txn";
import { type Accounts } from "../accounts/account-view.ts";
import { readPosition } from "../backup/backup-rows.ts";
import type { NodeBackup, NodeBackupStatus, StartBackup } from "../backup/node-backup.ts";
import { type JoinGuard } from "../base/peer-listener.ts";
import { REPLICA_PATH } from "../calls/node-calls.ts";
import { CommitStreamServer } from "../follow/commit-stream-server.ts";
import { type StreamHold } from "../follow/stream-hold.ts";
import { type StreamReaderCheck, MemberOrigin, openHold } from "../follow/member-origin.ts";
import { listsReplica } from "../replicas/replica-list.ts";
import { type ReplicaService, serveReplicas } from "../replicas/replica-service.ts";
import { type ClusterOptions } from "../replication/cluster-options.ts";
import { type ClusterRows } from "../replication/cluster-rows.ts";
import { COMMAND_HEAD_BYTES_MAX } from "../replication/command.ts";
import { isCompressibleCommand } from "../replication/compressible-command.ts";
import {
  DATA_GROUP,
  dropApplied,
  hasOwnData,
  logKeys,
  noteCommitted,
  openLog,
} from "../replication/data-log.ts";
import { DiskSpace } from "../replication/disk-space.ts";
import { Fence } from "../replication/fence.ts";
import { Founding, PeerGate, originOf } from "../replication/founding.ts";
import { type JoinOptions, hasData, identify } from "../replication/identify.ts";
import { type CurrentZone, checkLocation, locationNow } from "../replication/location.ts";
import { type MemberService, openMembers } from "../replication/member-service.ts";
import { type AddNodeOptions } from "../replication/membership.ts";
import { type MembershipSettings } from "../replication/membership-settings.ts";
import { CLUSTER_DATABASE } from "../replication/membership-store.ts";
import { NodeCompactor } from "../replication/node-compactor.ts";
import { NodeFile, type NodeIdentity } from "../replication/node-file.ts";
import { ReplicaAccess } from "../replication/replica-access.ts";
import { ReplicaState } from "../replication/replica-state.ts";
import { ReplicatedAccounts } from "../replication/replicated-accounts.ts";
import { ReplicatedDatabase } from "../replication/replicated-database.ts";
import { dataDiffer } from "../replication/replication-error.ts";
import { PEER_PATH, Roster } from "../replication/roster.ts";
import { SessionFile } from "../replication/session-table.ts";
import { StoreMachine } from "../replication/store-machine.ts";
import { Timelines } from "../replication/timelines.ts";
import { raftSettingsAt, transportOptionsAt } from "../replication/wide-area.ts";
import type { PrimaryParts } from "../standby/primary-site.ts";
import { type SiteControl } from "../standby/site-control.ts";
import { type History } from "../timelines/history.ts";
import { type NetworkTls } from "../tls/network-tls.ts";
import { amongNodes } from "../tls/node-network.ts";
import { type ClusterControl, type RaftFigures, type StorageFigures } from "./cluster-control.ts";

/** A follower applies so many in about a millisecond, during which it acknowledges nothing. */
const FOLLOWER_LAG_ENTRIES = 256;

export interface ReplicatedNodeOptions {
  /** The founders of a new cluster: this node alone, or a list that all of them are given. */
  readonly cluster: ClusterOptions;
  /** Lets a new node join a cluster instead; one that is a member already only asks whether it still is. */
  readonly join?: JoinOptions | undefined;
  /**
   * Whether a cluster that this node founds takes the newest format of data as soon as it has several members, unless one of them
   * is too old. Default: false; then a feature's first use raises the format, and needs every member to answer.
   */
  readonly foundsWithNewestFormat?: boolean;
  /**
   * The region and zone of this node, and the region that it prefers for the leader. With a region, the default timing fits
   * links of 80 ms. Default: none.
   */
  readonly location?: NodeLocation | undefined;
  /** Overrides the zone of `location`. The cluster learns of a change within seconds. */
  readonly currentZone?: CurrentZone | undefined;
  readonly membership?: Partial<MembershipSettings>;
  /** The same as the server's. Default: nothing is encrypted. */
  readonly tls?: NetworkTls | undefined;
  /** How the long writes of clients are compressed for other nodes that compress too. Default: they are not. */
  readonly compression?: CompressionMethod | undefined;
  /** The node's store; `path` is its data directory. */
  readonly store: Omit<StoreOptions, "isReplicated" | "onFailure">;
  /** When the cluster's log is truncated. */
  readonly raft?: Pick<GroupOptions, "snapshotEntries" | "keptEntries" | "observer">;
  /** The cluster's log is also truncated when it holds more bytes than this. Default: 256 MiB. */
  readonly logBytesMax?: number;
  /**
   * Election and heartbeat timing, the same on all nodes; whether the leader reads by a lease, and how far it may be ahead
   * of a majority.
   */
  readonly timing?: Partial<
    Pick<
      RaftSettings,
      "electionTicksMin" | "electionTicksMax" | "heartbeatTicks" | "lease" | "uncommittedMaxBytes"
    >
  >;
  /** Backs the cluster up continuously while this node leads: see `clusterBackup` of `@kvs/server/backup`. Default: it does not. */
  readonly backup?: StartBackup | undefined;
  /** The most log that a node keeps for followers. Default: 1 GiB. */
  readonly followerHoldBytes?: number | undefined;
  /** The nodes of other clusters that the leader asks about transactions across stores, such as `NodeSource`s. Default: none. */
  readonly acrossPeers?: readonly AcrossParty[] | undefined;
  /** Set by `SiteNode`. */
  readonly site?: {
    readonly start: (parts: PrimaryParts) => SiteControl;
    /** If it has forked from this node's history, the node takes no write. */
    readonly otherHistory: History | undefined;
  };
  /** The replica stopped for good: its disk failed, or a bug. The process should end. */
  readonly onFailure?: (error: unknown) => void;
}

interface NodeDependencies {
  readonly environment: Environment;
  readonly file: NodeFile;
  readonly roster: Roster;
  readonly state: ReplicaState;
  readonly log: WalLogStore;
  readonly groupLog: WalGroupLog;
  readonly machine: StoreMachine;
  readonly diskSpace: DiskSpace;
  readonly compactor: NodeCompactor;
  readonly raft: MultiRaft;
  readonly transport: NetworkTransport;
  readonly node: RaftNode;
  readonly replica: ReplicaAccess;
  readonly members: MemberService;
  readonly founding: Founding;
  readonly accounts: ReplicatedAccounts;
  readonly timelines: Timelines;
  readonly hold: StreamHold;
  readonly fence: Fence;
  readonly isWitness: boolean;
  readonly tls: NetworkTls | undefined;
  readonly backup: NodeBackup | undefined;
}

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
    this.#replicas = serveReplicas(deps, () => ({
      ...deps.roster.status(deps.node),
      ...(deps.fence.isRaised && { isStandby: true }),
    }));
    this.site = site?.start(deps);
  }

  /**
   * Opens or creates a node's data, and contacts the other members. Their connections come through `acceptPeer`.
   *
   * @throws {KvsError} `SERVER_OTHER_NODE`, `SERVER_HAS_DATA`, `SERVER_DAMAGED_NODE`, `SERVER_BAD_CERTIFICATE`; as `Store.open`
   *   and `WalLogStore.open`; what `join` throws. Nothing is left open.
   */
  static async open(
    environment: Environment,
    options: ReplicatedNodeOptions,
  ): Promise<ReplicatedNode> {
    const opened: Closable[] = [];
    try {
      return new ReplicatedNode(
        await openParts(amongNodes(environment, options.tls), options, opened),
        options,
      );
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
    return this.#deps.backup?.status();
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
    const { environment, replica, isWitness, roster, node } = this.#deps;
    const { clock, random } = environment;
    if (name === CLUSTER_DATABASE) {
      const message = `${name} is the cluster's own; choose another name`;
      return Promise.reject(protocolError("BAD_DATABASE_NAME", message));
    }
    if (isWitness) return Promise.reject(notLeader(roster.hint(node.leader)));
    return Promise.resolve(new ReplicatedDatabase(name, { clock, random, replica }));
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

  pendingDocuments(): number {
    return this.#deps.replica.engine.pendingDocuments();
  }

  storageFigures(): StorageFigures {
    return { store: this.store.stats(), raftLog: this.#deps.log.stats() };
  }

  raftFigures(): RaftFigures {
    const { node, roster, transport } = this.#deps;
    const unreachablePeers = roster.members.filter(({ id }) => !transport.reaches(id)).length;
    return { waitingProposals: node.stats().waitingProposals, unreachablePeers };
  }

  lockWaits(): readonly HostedLockWait[] {
    return this.#deps.replica.engine.lockWaits();
  }

  status(): ClusterStatus {
    const { roster, node, founding, members, diskSpace } = this.#deps;
    const record = founding.record;
    const survival = members.quorum.survival();
    const isPreferable = roster.location.region !== undefined;
    const timelineStart = this.history.at(-1)?.forkTs;
    return {
      ...roster.status(node),
      ...this.#replicas.status(),
      ...(record !== undefined && { founding: record }),
      ...(survival !== undefined && { survival }),
      ...(isPreferable &&
        (this.#isRetiring || diskSpace.isStillFull) && { declinesLeadership: true }),
      ...(timelineStart !== undefined && { timelineStart }),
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
          ? "there is no other node to hand leadership to"
          : `no node is called ${to}; the nodes are ${roster.members.map(({ name }) => name).join(", ")}`;
      throw protocolError("BAD_OPTION", message);
    }
    if (target !== roster.self) {
      try {
        await replica.leadership.transfer(target);
      } catch (error) {
        throw replica.explain(error);
      }
    }
    return roster.node(target)!.name;
  }

  /**
   * Turns a feature on in the whole cluster, for good; at once if it is on.
   *
   * @throws {KvsError} `CLUSTER_VERSION` if a node is too old for it; `NOT_LEADER`; errors of the disk.
   */
  async enable(feature: Feature): Promise<void> {
    const { replica } = this.#deps;
    replica.leadership.require();
    await replica.engine.enable(feature);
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
    void this.#origin.close();
    if (backup !== undefined) await backup.close();
    machine.stop();
    this.#deps.diskSpace.close();
    this.#deps.compactor.close();
    await founding.close();
    const kept = Promise.all([members.close(), this.#replicas.close()]);
    const closed = replica.close();
    await raft.close();
    await closed;
    await machine.close();
    await kept;
    if (node.failure === undefined) {
      await noteCommitted(groupLog, node.core.commitIndex);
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
        "programs cannot write in the data directory until the server has stopped again";
      environment.trace.event("warn", "server.cluster", message, { code: error.code });
    }
  }
}

interface Closable {
  close(): Promise<void>;
}

/** Opens everything, from the file of the node to its replica; what is open is noted in `opened`. */
async function openParts(
  environment: Environment,
  options: ReplicatedNodeOptions,
  opened: Closable[],
): Promise<NodeDependencies> {
  const { path, ...storeOptions } = options.store;
  const { cluster, join, tls } = options;
  const location = checkLocation(options.location);
  const file = await NodeFile.open(environment, path);
  if (file.isFounding) await endOldFounding(environment, file, options.store);
  const { identity, members: known } = await identify(environment, { file, cluster, join, path });
  const roster = new Roster(identity.nodeId, identity.clusterId, known, () =>
    locationNow(location, options.currentZone),
  );
  if (known.length > 1 && roster.node(roster.self) !== undefined) tls?.checkNode(roster.name);
  let node: RaftNode | undefined;
  const onFailure = (error: unknown): void =>
    node === undefined ? options.onFailure?.(error) : node.fail(error);
  const accounts = new ReplicatedAccounts(environment, { ...identity, isInvited: file.isInvited });
  const rows = accounts.clusterRows;
  const stateParts = { environment, options: { ...storeOptions, onFailure }, file, copy: accounts };
  const state = await ReplicaState.open(stateParts);
  opened.push(state);
  await removeStandaloneNote(environment, path);
  if (file.identity === undefined) await found(file, { identity, known, state, options });
  assert(file.identity !== undefined, "a node claims its directory before it opens the log");
  const log = await openLogStore(environment, file, options.store);
  opened.push(log);
  const machine = await StoreMachine.open(environment, state, new SessionFile(environment, path));
  const groupLog = await openLog(log, { store: state.store, machine }, file, known);
  const { isWitness, nodeId: self } = identity;
  let members: MemberService | undefined;
  const greeted: MemberService["greeted"] = (from, address) => members?.greeted(from, address);
  let replica: ReplicaAccess | undefined;
  const peers = { file, roster, greeted, tls, compression: compressionOf(options, () => replica) };
  const { transport, gate } = makeTransport(environment, peers, options);
  const onRole = (): void => replica?.leadership.look();
  const later = { store: () => state.store, node: () => node, handOver: () => members?.handOver() };
  const diskSpace = await DiskSpace.open({ environment, path, log, ...later });
  const entries = entryLimits(environment.memory, diskSpace);
  const raft = new MultiRaft(environment, { self, transport: gate, onRole, ...entries });
  opened.push(raft);
  let backup: NodeBackup | undefined;
  let hold: StreamHold | undefined;
  node = await raft.open({
    ...groupOptions(options, () => ({ backup, hold })),
    log: groupLog,
    ...(!isWitness && { machine }),
    snapshots: new DiskSnapshotStore(environment, file.snapshotPath),
  });
  const histories = openHistory({ environment, file, state }, accounts, options);
  const own = { environment, node, machine, state, roster, ...histories, log, groupLog };
  hold = openHold({ ...own, diskSpace, holdBytes: options.followerHoldBytes }, rows);
  const deps = { ...own, hold };
  const compact = (): Promise<CompactionResult> => compactor.compact();
  const { acrossPeers } = options;
  replica = await ReplicaAccess.open({ ...deps, diskSpace, gate, compact, acrossPeers });
  accounts.serveBy(replica);
  replica.leadership.look();
  if (node.core.state.isSoleVoter) await replica.leadership.untilReady();
  members = openMembers({ ...deps, replica, file, options, transport });
  const logs = { ...deps, logBytesMax: options.logBytesMax };
  backup = options.backup?.({ ...logs, path, clusterId: roster.clusterId, replica, diskSpace });
  const compactor = new NodeCompactor({ ...logs, book: members.book, backup });
  const ends = { founded: () => gate.open(), failed: onFailure };
  const founding = new Founding({ environment, file, roster, path, ...ends });
  const base = { ...logs, diskSpace, raft, transport, backup, tls };
  return { ...base, file, compactor, replica, members, founding, accounts, isWitness };
}

/** The timelines of a node's data, and the fence that ends the newest one. */
function openHistory(
  parts: Pick<NodeDependencies, "environment" | "file" | "state">,
  accounts: ReplicatedAccounts,
  { site }: ReplicatedNodeOptions,
): Pick<NodeDependencies, "timelines" | "fence"> {
  const rows = accounts.clusterRows;
  const timelines = new Timelines({ ...parts, rows });
  const fence = new Fence({
    rows,
    history: () => timelines.history,
    keysIn: (batch) => accounts.keysIn(batch),
    otherHistory: site?.otherHistory,
  });
  return { timelines, fence };
}

/** Claims a directory for a founder. */
async function found(
  file: NodeFile,
  founder: {
    readonly identity: NodeIdentity;
    readonly known: readonly NodeRecord[];
    readonly state: ReplicaState;
    readonly options: ReplicatedNodeOptions;
  },
): Promise<void> {
  const { identity, known, state, options } = founder;
  const hasStore = hasOwnData(state.store);
  if (known.length > 1 && hasStore) throw hasData(options.store.path);
  await file.found(identity, known, hasStore, options.foundsWithNewestFormat);
}

/**
 * A release without disk ids makes a waiting founder a member at once, and leaves `node.json` unchanged. A term in the
 * log reveals this. Such a node must neither wait for the founders nor claim to have no data.
 */
async function endOldFounding(
  environment: Environment,
  file: NodeFile,
  store: ReplicatedNodeOptions["store"],
): Promise<void> {
  const lock = await environment.disk.lock(storePaths(file.statePath).lock);
  try {
    const log = await openLogStore(environment, file, store);
    try {
      const incoming = file.members.map(({ id }) => id);
      const { hardState } = (await log.group(DATA_GROUP, { incoming })).image();
      if (hardState.term > 0) await file.setFounders(undefined);
    } finally {
      await log.close();
    }
  } finally {
    await lock.release();
  }
}

/** The transport to the other nodes. Its gate stays closed while this node waits for the other founders. */
function makeTransport(
  environment: Environment,
  {
    file,
    roster,
    greeted,
    tls,
    compression,
  }: {
    readonly file: NodeFile;
    readonly roster: Roster;
    readonly greeted: MemberService["greeted"];
    readonly tls: NetworkTls | undefined;
    readonly compression: PeerCompression | undefined;
  },
  { timing }: ReplicatedNodeOptions,
): { readonly transport: NetworkTransport; readonly gate: PeerGate } {
  const { self, clusterId: cluster } = roster;
  const transport = new NetworkTransport(environment, {
    self,
    cluster,
    addressOf: (id) => roster.peerUrl(id),
    ownAddress: () => roster.node(self)?.address,
    origin: () => originOf(file.founders),
    greeted,
    compression,
    ...transportOptionsAt(roster.location, timing),
    ...(tls && { isPeer: (id, connection) => tls.isMember(connection, roster.peer(id)?.name) }),
  });
  return { transport, gate: new PeerGate(transport, !file.isFounding) };
}

function compressionOf(
  { compression: method }: ReplicatedNodeOptions,
  replica: () => ReplicaAccess | undefined,
): PeerCompression | undefined {
  const mayCompress = (command: Uint8Array): boolean =>
    isCompressibleCommand(command, replica()?.leadership.engine);
  return method && { method, mayCompress };
}

async function openLogStore(
  environment: Environment,
  file: NodeFile,
  store: ReplicatedNodeOptions["store"],
): Promise<WalLogStore> {
  const keys = await logKeys(environment, file, store);
  const { segmentBytes = SEGMENT_BYTES_DEFAULT } = store;
  return WalLogStore.open(environment, {
    path: file.logPath,
    segmentBytes,
    smallestSegmentBytes: smallestSegmentBytes(segmentBytes),
    ...keys,
  });
}

/**
 * Entries that wait in memory, say for a slow disk, no longer count as requests. They get half the request budget at
 * most.
 */
function entryLimits(
  memory: MemoryBudget | undefined,
  diskSpace: DiskSpace,
): { readonly hasRoom: (bytes: number) => boolean; readonly memoryMaxBytes?: number } {
  const hasRoom = (bytes: number): boolean => diskSpace.hasSpaceForEntries(bytes);
  return {
    hasRoom,
    ...(memory !== undefined && { memoryMaxBytes: Math.ceil(memory.limitBytes / 2) }),
  };
}

/** What a node's options say about its group. */
function groupOptions(
  { timing, location, raft, onFailure, store, backup: startBackup }: ReplicatedNodeOptions,
  readers: () => { readonly backup: NodeBackup | undefined; readonly hold: StreamHold | undefined },
): Omit<GroupOptions, "log" | "machine" | "snapshots"> {
  return {
    group: DATA_GROUP,
    settings: {
      proposalMaxBytes: BATCH_BYTES_MAX + COMMAND_HEAD_BYTES_MAX,
      followerLagEntries: FOLLOWER_LAG_ENTRIES,
      ...raftSettingsAt(location),
      ...timing,
    },
    // A write keeps its locks until it is decided or the term ends: the next one would be evaluated without it.
    proposalTimeoutTicks: Infinity,
    ...(onFailure !== undefined && {
      onFailure: (error) =>
        onFailure(isKvsError(error, "RAFT_LOG_DIFFERS") ? dataDiffer(store.path, error) : error),
    }),
    truncationLimit: () => {
      const { backup, hold } = readers();
      // The node applies entries, and could truncate them, before its backup has started.
      const ofBackup = startBackup === undefined ? Infinity : (backup?.truncationLimit() ?? 0);
      return Math.min(ofBackup, hold?.truncationLimit() ?? 0);
    },
    ...raft,
  };
}
