/** Opens the parts of a `ReplicatedNode`, each after those that it needs. */
import {
  type CompressionMethod,
  type Environment,
  type MemoryBudget,
  assert,
  isKvsError,
} from "@kvs/env/internal";
import {
  type AcrossParty,
  type CompactionResult,
  type NodeRecord,
  type NodeLocation,
} from "@kvs/protocol";
import { removeStandaloneNote } from "@kvs/query/engine/internal";
import {
  DiskSnapshotStore,
  type GroupOptions,
  MultiRaft,
  type MultiRaftOptions,
  NetworkTransport,
  type NodeId,
  type PeerCompression,
  type RaftNode,
  type RaftTransport,
  type RaftSettings,
} from "@kvs/raft";
import { type WalGroupLog, type WalLogStore } from "@kvs/raft/wal";
import { BATCH_BYTES_MAX, type StoreOptions, storePaths } from "@kvs/txn/internal";
import { MissingTarget } from "../backup/missing-target.ts";
import type { NodeBackup, NodeBackupDependencies, StartBackup } from "../backup/node-backup.ts";
import { type StreamHold } from "../follow/stream-hold.ts";
import { openHold } from "../follow/member-origin.ts";
import { type ClusterOptions } from "../replication/cluster-options.ts";
import { COMMAND_HEAD_BYTES_MAX } from "../replication/command.ts";
import { isCompressibleCommand } from "../replication/compressible-command.ts";
import { DATA_GROUP, hasOwnData, openLog, openLogStore } from "../replication/data-log.ts";
import { DiskSpace } from "../replication/disk-space.ts";
import { Fence } from "../replication/fence.ts";
import { Founding, PeerGate, originOf } from "../replication/membership/founding.ts";
import {
  type Identified,
  type JoinOptions,
  hasData,
  identify,
} from "../replication/membership/identify.ts";
import {
  type CurrentZone,
  checkLocation,
  locationNow,
} from "../replication/membership/location.ts";
import { type MemberService, openMembers } from "../replication/membership/member-service.ts";
import { type MembershipSettings } from "../replication/membership/membership-settings.ts";
import { NodeCompactor } from "../replication/node-compactor.ts";
import { NodeFile, type NodeIdentity } from "../replication/membership/node-file.ts";
import { refuseOlderMembers } from "../replication/membership/older-releases.ts";
import { ReplicaAccess } from "../replication/replica-access.ts";
import { ReplicaState } from "../replication/replica-state.ts";
import { ReplicatedAccounts } from "../replication/replicated-accounts.ts";
import { dataDiffersError } from "../replication/replication-error.ts";
import { Roster } from "../replication/membership/roster.ts";
import { SessionFile } from "../replication/sessions/session-table.ts";
import { StoreMachine } from "../replication/store-machine.ts";
import { Timelines } from "../replication/timelines.ts";
import { PeerClocks } from "../replication/peer-clocks.ts";
import { raftSettingsAt, transportOptionsAt } from "../replication/membership/wide-area.ts";
import type { PrimaryParts } from "../standby/primary-site.ts";
import { type SiteControl } from "../standby/site-control.ts";
import { type History } from "../timelines/history.ts";
import { type NetworkTls } from "../tls/network-tls.ts";
import { TimingMonitor } from "./timing-monitor.ts";

/** A follower applies so many in about a millisecond, during which it acknowledges nothing. */
const FOLLOWER_LAG_ENTRIES = 256;

export interface ReplicatedNodeOptions {
  /** The founders of a new cluster: this node alone, or a list that all of them are given. */
  readonly cluster: ClusterOptions;
  /** Lets a new node join a cluster instead; one that is a member already only asks whether it still is. */
  readonly join?: JoinOptions | undefined;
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
      | "electionTicksMin"
      | "electionTicksMax"
      | "heartbeatTicks"
      | "lease"
      | "uncommittedMaxBytes"
      | "snapshotChunkBytes"
    >
  >;
  /**
   * Backs the cluster up continuously while this node leads: see `clusterBackup` of `@kvs/server/backup`. Without it, a node
   * of a cluster that has been backed up keeps its log for the next upload, unless this is `"off"`.
   */
  readonly backup?: StartBackup | "off" | undefined;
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

export interface NodeDependencies {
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
  readonly clocks: PeerClocks;
  readonly node: RaftNode;
  readonly monitor: TimingMonitor;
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
  readonly missingTarget: MissingTarget | undefined;
}

export interface Closable {
  close(): Promise<void>;
}

/** Opens everything, from the file of the node to its replica; what is open is noted in `opened`. */
export async function openParts(
  environment: Environment,
  options: ReplicatedNodeOptions,
  opened: Closable[],
): Promise<NodeDependencies> {
  const { path, ...storeOptions } = options.store;
  const { tls, acrossPeers } = options;
  const location = checkLocation(options.location);
  const file = await openNodeFile(environment, options);
  const { identity, members: known } = await identifyNode(environment, options, file);
  const { isWitness, nodeId: self } = identity;
  const locate = (): NodeLocation => locationNow(location, options.currentZone);
  const roster = new Roster(self, identity.clusterId, known, locate);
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
  let members: MemberService | undefined;
  const greeted: MemberService["greeted"] = (from, address) => members?.greeted(from, address);
  let replica: ReplicaAccess | undefined;
  const peers = { file, roster, greeted, tls, compression: compressionOf(options, () => replica) };
  const { transport, gate, clocks, forRaft } = makeTransport(environment, peers, options);
  let monitor: TimingMonitor | undefined;
  const onRole = (): void => tellRole(monitor, replica);
  const handOver = (among: readonly NodeId[]) => members?.handOver(among);
  const later = { store: () => state.store, node: () => node, handOver };
  const diskSpace = await DiskSpace.open({ environment, path, log, roster, ...later });
  const entries = entryLimits(environment.memory, diskSpace);
  const raft = new MultiRaft(environment, { self, transport: forRaft, onRole, ...entries });
  opened.push(raft);
  let backups: BackupParts | undefined;
  let hold: StreamHold | undefined;
  node = await raft.open({
    ...groupOptions(options, () => ({ backups, hold })),
    log: groupLog,
    ...(!isWitness && { machine, checksOwnState: true }),
    snapshots: new DiskSnapshotStore(environment, file.snapshotPath),
  });
  monitor = new TimingMonitor({ environment, node, log, roster });
  withdrawWith(state, node);
  const histories = openHistory({ environment, file, state }, accounts, options);
  const own = { environment, node, machine, state, roster, ...histories, log, groupLog };
  hold = openHold({ ...own, diskSpace, holdBytes: options.followerHoldBytes }, rows);
  const deps = { ...own, hold, clocks };
  const compact = (): Promise<CompactionResult> => compactor.compact();
  replica = await ReplicaAccess.open({ ...deps, diskSpace, gate, compact, acrossPeers });
  accounts.attachReplica(replica);
  replica.leadership.followRole();
  if (node.core.state.isSoleVoter && !node.isWithdrawn) await replica.leadership.untilReady();
  members = openMembers({ ...deps, replica, file, options, transport });
  const logs = { ...deps, logBytesMax: options.logBytesMax };
  backups = await openBackup(options, roster, { ...logs, path, replica, diskSpace });
  const compactor = new NodeCompactor({ ...logs, ...members, backup: logReaderOf(backups) });
  const ends = { founded: () => gate.open(), failed: onFailure };
  const founding = new Founding({ environment, file, roster, path, ...ends });
  const base = { ...logs, ...backups, diskSpace, raft, transport, tls, monitor };
  return { ...base, file, compactor, replica, members, founding, accounts, isWitness };
}

/** Reads `node.json`, and refuses to go on among older members. Nothing in the directory may change before that. */
async function openNodeFile(
  environment: Environment,
  { store, cluster, join }: ReplicatedNodeOptions,
): Promise<NodeFile> {
  const file = await NodeFile.open(environment, store.path);
  await refuseOlderMembers(environment, { file, cluster, seeds: join?.seeds });
  if (file.isFounding) await endOldFounding(environment, file, store);
  return file;
}

/** As `identify`. It also keeps a new cluster from taking the place of the one whose backups are in its target. */
async function identifyNode(
  environment: Environment,
  { cluster, join, backup, store: { path } }: ReplicatedNodeOptions,
  file: NodeFile,
): Promise<Identified> {
  const identified = await identify(environment, { file, cluster, join, path });
  const isAlone = identified.members.length === 1;
  // A single server asks again at each start, if the target did not answer at the first.
  const mayBeNew =
    file.identity === undefined || (isAlone && file.isFoundedEmpty && file.isStateAtRoot);
  if (mayBeNew && backup !== "off") await backup?.check?.(environment, path, isAlone);
  return identified;
}

function tellRole(monitor: TimingMonitor | undefined, replica: ReplicaAccess | undefined): void {
  monitor?.roleChanged();
  replica?.leadership.followRole();
}

/** Keeps Raft informed of the store's condition. Call it before others listen, so that they find the node's new role. */
function withdrawWith({ condition }: ReplicaState, node: RaftNode): void {
  const tell = (): void => node.setWithdrawn(condition.isWithdrawn);
  condition.onChange(tell);
  tell();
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
  await file.found(identity, known, hasStore);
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
): Pick<NodeDependencies, "transport" | "clocks"> & {
  readonly gate: PeerGate;
  readonly forRaft: RaftTransport;
} {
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
  const gate = new PeerGate(transport, !file.isFounding);
  const clocks = new PeerClocks(environment.clock);
  return { transport, gate, clocks, forRaft: clocks.attach(gate) };
}

function compressionOf(
  { compression: method }: ReplicatedNodeOptions,
  replica: () => ReplicaAccess | undefined,
): PeerCompression | undefined {
  const mayCompress = (command: Uint8Array): boolean =>
    isCompressibleCommand(command, replica()?.leadership.engine);
  return method && { method, mayCompress };
}

/**
 * Entries that wait in memory, say for a slow disk, no longer count as requests. They get half the request budget at
 * most.
 */
function entryLimits(
  memory: MemoryBudget | undefined,
  diskSpace: DiskSpace,
): Pick<MultiRaftOptions, "hasRoom" | "roomBytes" | "memoryMaxBytes"> {
  return {
    hasRoom: (bytes, entries) => diskSpace.hasSpaceForEntries(bytes, entries),
    roomBytes: () => diskSpace.spaceForEntries(),
    ...(memory !== undefined && { memoryMaxBytes: Math.ceil(memory.limitBytes / 2) }),
  };
}

type BackupParts = Pick<NodeDependencies, "backup" | "missingTarget">;

async function openBackup(
  { backup: start }: ReplicatedNodeOptions,
  { clusterId }: Roster,
  parts: Omit<NodeBackupDependencies, "clusterId">,
): Promise<BackupParts> {
  const deps = { ...parts, clusterId };
  return {
    backup: typeof start === "function" ? start(deps) : undefined,
    missingTarget: start === undefined ? await MissingTarget.open(deps) : undefined,
  };
}

function logReaderOf(parts: BackupParts): NodeBackup | MissingTarget | undefined {
  return parts.backup ?? parts.missingTarget;
}

/** What a node's options say about its group. */
function groupOptions(
  { timing, location, raft, onFailure, store }: ReplicatedNodeOptions,
  readers: () => {
    readonly backups: BackupParts | undefined;
    readonly hold: StreamHold | undefined;
  },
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
        onFailure(
          isKvsError(error, "RAFT_LOG_DIFFERS") ? dataDiffersError(store.path, error) : error,
        ),
    }),
    truncationLimit: () => {
      const { backups, hold } = readers();
      // The node applies entries, and could truncate them, before its backup has started.
      const ofBackup =
        backups === undefined ? 0 : (logReaderOf(backups)?.truncationLimit() ?? Infinity);
      return Math.min(ofBackup, hold?.truncationLimit() ?? 0);
    },
    ...raft,
  };
}
