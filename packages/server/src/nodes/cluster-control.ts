import {
  type BackupOverview,
  type Batches,
  type ClusterStatus,
  type Invitation,
  type JoinRequest,
  type JoinToken,
  type TakenBackup,
  protocolError,
} from "@kvs/protocol/internal";
import { type StoreStats } from "@kvs/txn";
import type { NodeBackupStatus } from "../backup/node-backup.ts";
import type { CommitStreamServer } from "../follow/commit-stream-server.ts";
import type { NodeIntegrity } from "../follow/node-integrity.ts";
import type { FollowerStatus } from "../follow/stream-follower.ts";
import { type AddNodeOptions } from "../replication/membership/membership.ts";
import { type SiteControl } from "../standby/site-control.ts";
import type { Verifier } from "../verify/verifier.ts";

/** What a node keeps on its disk. */
export interface StorageFigures {
  readonly store: StoreStats;
  /** The cluster's log. A standby node and a read replica have none. */
  readonly raftLog?: LogFigures;
}

export type LogFigures = Pick<
  StoreStats["wal"],
  "fileBytes" | "groupCount" | "writingMs" | "writtenBytes"
>;

/** What a member knows beyond its status. */
export interface RaftFigures {
  /** Writes that wait for a majority. */
  readonly waitingProposals: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** How long the oldest write has been waiting to enter this leader's log. */
  readonly admissionWaitMs: number;
  /** Members to which this node has lost its connection. A follower may have none to other followers. */
  readonly unreachablePeers: number;
}

/**
 * What clients may ask of the cluster, and of the node itself as a part of it. A program may give `Server.start` an
 * implementation of its own. The optional members that it has tell the server which role the node plays.
 */
export interface ClusterControl {
  /** What this node knows now. */
  status(): ClusterStatus;
  /** Takes the query of a `GET /cluster`, by which another node asks this one to call back. */
  noteQuery?(query: string): void;
  /** Grows whenever the members change, so that clients ask who they are. Absent: they never do. */
  readonly membersVersion?: number;
  /** Whether this node takes writes. Absent: whenever its role is `leader`. */
  readonly isLeading?: boolean;
  /** Serves followers. Absent: the node has none. */
  readonly feed?: Pick<CommitStreamServer, "head" | "follow">;
  /** Quarantines and repairs the node. Absent: it has no other copy to be compared with. */
  readonly integrity?: NodeIntegrity;
  /** Compares the copies. Absent: the databases answer `verify` themselves. */
  readonly verifier?: Verifier | undefined;
  /** Host and port of a read replica, which is not among the members. Absent on other nodes. */
  readonly replicaAddress?: string;
  /** Tells a read replica where one of its gateways listens, so that the other nodes can name it to drivers. */
  gatewayListens?(protocol: string, address: string): void;
  /** Takes a read replica off the clients' lists for good. It goes on getting commits. */
  unlist?(): void;
  /** Why the node should get no requests; `undefined` if it may. Absent: it is ready while it knows a leader. */
  whyNotReady?(): string | undefined;
  /** Whether a member has nearly all that its leader has committed. It may ask the leader. Absent: it has. */
  isCaughtUp?(): Promise<boolean>;
  /** For health: whether another cluster lists this single server as one of its members. */
  readonly isClaimed?: boolean;
  /** For health and metrics; absent unless the node is a follower. */
  followerStatus?(): FollowerStatus;
  /** For health and metrics; absent or `undefined` without a continuous backup. */
  backupStatus?(): NodeBackupStatus | undefined;
  /** For the request `backups`; absent or `undefined` without a continuous backup. */
  backupOverview?(): Promise<Omit<BackupOverview, "node">> | undefined;
  /** For the request `takeBackup`. Absent or `undefined` on a leader without a continuous backup. @throws {KvsError} `NOT_LEADER`. */
  takeBackup?(): Batches<TakenBackup> | Promise<never> | undefined;
  /** For metrics; absent if the node has no store. */
  storageFigures?(): StorageFigures;
  /** For metrics; absent unless the node runs Raft, which a follower does not. */
  raftFigures?(): RaftFigures;
  /** The role of the node's site. Absent unless a `SiteNode` has opened the node. */
  readonly site?: SiteControl | undefined;
  /** Calls `listener` soon after `isLeading` has changed, until the returned function is called. */
  onLeadership?(listener: () => void): () => void;
  /**
   * Hands leadership over; asked of the leader.
   *
   * @param to The name of a node; `undefined`: the one with the longest log.
   * @returns The name of the node that leads then.
   * @throws {KvsError} `NOT_LEADER`; `BAD_OPTION` if there is no such node, or it cannot lead.
   */
  transferLeadership(to: string | undefined): Promise<string>;
  /**
   * Gives out a token with which one node may join; asked of the leader, as all below.
   *
   * @throws {KvsError} `NOT_LEADER`, `BAD_OPTION`.
   */
  addNode(options: AddNodeOptions): Promise<JoinToken>;
  /**
   * Admits a node, which receives the data as soon as it answers at its address. A request that repeats an attempt gets
   * the same answer.
   *
   * @throws {KvsError} `BAD_JOIN_TOKEN`, `JOIN_TOKEN_EXPIRED`, `JOIN_TOKEN_USED`, `CLUSTER_FULL`,
   *   `CLUSTER_VERSION`, `NODE_EXISTS`, `BAD_OPTION`, `NOT_LEADER`: nothing happened.
   */
  joinCluster(request: JoinRequest): Promise<Invitation>;
  /**
   * Starts removing a node. The removal is complete when the status no longer lists it.
   *
   * @throws {KvsError} `NODE_NEEDED`, `CLUSTER_CHANGING`, `BAD_OPTION`, `NOT_LEADER`: nothing happened.
   */
  leaveCluster(name: string): Promise<void>;
}

/** A server without a cluster: it is the leader of a cluster of one. */
export class SoleNode implements ClusterControl {
  readonly isLeading = true;
  readonly #name: string;
  readonly #address: () => string;

  /** @param address Returns the current host and port. */
  constructor(name: string, address: () => string) {
    this.#name = name;
    this.#address = address;
  }

  status(): ClusterStatus {
    const name = this.#name;
    return {
      clusterId: 0,
      nodeName: name,
      role: "leader",
      term: 1,
      leaderName: name,
      commitIndex: 0,
      appliedIndex: 0,
      nextId: 0,
      members: [
        {
          id: 1,
          name,
          address: this.#address(),
          role: "voter",
          isLeader: true,
          hasJoined: true,
          matchIndex: 0,
          isActive: true,
        },
      ],
    };
  }

  transferLeadership(): Promise<string> {
    return Promise.reject(noCluster());
  }

  addNode(): Promise<JoinToken> {
    return Promise.reject(noCluster());
  }

  joinCluster(): Promise<Invitation> {
    return Promise.reject(noCluster());
  }

  leaveCluster(): Promise<void> {
    return Promise.reject(noCluster());
  }
}

/** The refusal of a request that needs a cluster. */
export function noCluster(): Error {
  const message = "this request requires a cluster, but this server is not a cluster node";
  return protocolError("BAD_OPTION", message);
}
