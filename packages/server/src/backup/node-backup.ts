/** What the rest of the server knows of backups. The code behind it is `@kvs/server/backup`, which is loaded on demand. */
import type { Environment, KvsError } from "@kvs/env";
import type { BackupOverview, TakenBackup } from "@kvs/protocol";
import type { LogIndex, RaftNode } from "@kvs/raft";
import type { WalGroupLog, WalLogStore } from "@kvs/raft/wal";
import type { DiskSpace } from "../replication/disk-space.ts";
import type { Fence } from "../replication/fence.ts";
import type { ReplicaAccess } from "../replication/replica-access.ts";
import type { ReplicaState } from "../replication/replica-state.ts";
import type { Timelines } from "../replication/timelines.ts";

/** Starts a node's part of the continuous backup. `clusterBackup` makes one. */
export interface StartBackup {
  (deps: NodeBackupDependencies): NodeBackup;
  /**
   * Call it before a founder or a single server opens its store.
   *
   * @throws {KvsError} `ARCHIVE_TARGET_IN_USE` if the store would be new, and the target has backups.
   */
  readonly check?: (environment: Environment, path: string, isAlone: boolean) => Promise<void>;
}

export interface NodeBackupDependencies {
  readonly environment: Environment;
  /** The data directory. */
  readonly path: string;
  readonly clusterId: number;
  readonly node: RaftNode;
  readonly log: WalLogStore;
  readonly groupLog: WalGroupLog;
  readonly state: ReplicaState;
  readonly replica: ReplicaAccess;
  readonly diskSpace: DiskSpace;
  readonly timelines: Timelines;
  readonly fence: Fence;
}

export interface NodeBackup {
  /** The log may be truncated up to this entry. */
  truncationLimit(): LogIndex;
  /** Whether a long part of the log waits for the target, so that shrinking the log would gain little. */
  holdsLongLog(): boolean;
  status(): NodeBackupStatus;
  /** The status with the target, and on the leader with the restore window. It waits briefly for the target at most. */
  overview(): Promise<Omit<BackupOverview, "node">>;
  /** On the leader: takes a full backup now. @throws {KvsError} `NOT_LEADER`; errors of the target. */
  takeFull(): Promise<TakenBackup>;
  /** On the leader: waits for a short time until all commits are in the target. It does not throw. */
  catchUp(): Promise<void>;
  /** On the leader, uploads what is left, for a bounded time. Call it while the node can still commit. It does not throw. */
  close(): Promise<void>;
}

/** What a node knows of the backup. Only the leader knows more than `heldBytes`. Times are milliseconds since 1970. */
export interface NodeBackupStatus {
  /**
   * `following`: this node does not lead, so it only keeps its log. `starting`: the newest commits wait for a full backup.
   * `failing`: see `error`.
   */
  readonly state: "following" | "starting" | "ok" | "failing";
  /** The length of the log that this node keeps for the target. */
  readonly heldBytes: number;
  readonly timeline?: number | undefined;
  /** The newest commit in the target. */
  readonly archivedVersion?: number | undefined;
  /** How long the oldest commit that is not in the target has waited; 0 if there is none. */
  readonly lagMs?: number | undefined;
  /** A lag of this length is intended: the option `uploadIntervalMs`, if it was given. */
  readonly uploadIntervalMs?: number | undefined;
  readonly lastFullBackupMs?: number | undefined;
  readonly lastProofMs?: number | undefined;
  /** When this leader last found that commits were lost to the backup. */
  readonly lastGapMs?: number | undefined;
  readonly error?: KvsError | undefined;
}
