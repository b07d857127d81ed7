/**
 * What a server runs on. `ClusterControl` is the interface for programs, and most of its members are optional. `roleOf` looks
 * at them once, and the rest of the package works with the union `NodeRole`.
 *
 * | role | the package's class | what marks it |
 * |---|---|---|
 * | `read-replica` | `ReadReplica` | `replicaAddress`, `gatewayListens` or `unlist` |
 * | `standby` | `FollowerNode` | `followerStatus` |
 * | `member` | `ReplicatedNode` | `raftFigures` |
 * | `sole` | `SoleNode` | none of these: the node runs no Raft, and follows nobody |
 *
 * The role follows from the members and not from the class, because a program may wrap a node or write its own control.
 */
import {
  type BackupOverview,
  type ClusterStatus,
  type DataRequest,
  type DatabaseExecutor,
  type RequestContext,
  protocolError,
} from "@kvs/protocol/internal";
import { type NodeBackupStatus } from "../backup/node-backup.ts";
import { type FollowerStatus } from "../follow/stream-follower.ts";
import { type SiteControl, answerStandby, isStandbyRequest } from "../standby/site-control.ts";
import { type Verifier } from "../verify/verifier.ts";
import {
  type ClusterControl,
  type RaftFigures,
  type StorageFigures,
  noCluster,
} from "./cluster-control.ts";

export type NodeRole = AnyRole & (Sole | Member | Standby | Replica);

interface Sole {
  readonly type: "sole";
}

interface Member {
  readonly type: "member";
  readonly raftFigures: () => RaftFigures;
}

interface Standby {
  readonly type: "standby";
  readonly followerStatus: () => FollowerStatus;
}

interface Replica {
  readonly type: "read-replica";
  /** `undefined` if the replica is a program's own, which gets its data in another way. */
  readonly followerStatus: (() => FollowerStatus) | undefined;
  /** Host and port of the replica, which the list of members lacks. */
  readonly address: () => string | undefined;
  readonly gatewayListens: (protocol: string, address: string) => void;
  readonly unlist: () => void;
}

export function roleOf(control: ClusterControl, serverVersion?: string): NodeRole {
  return Object.assign(new AnyRole(control, serverVersion), partOfRole(control));
}

function partOfRole(control: ClusterControl): Sole | Member | Standby | Replica {
  const followerStatus = control.followerStatus?.bind(control);
  if (
    control.replicaAddress !== undefined ||
    control.gatewayListens !== undefined ||
    control.unlist !== undefined
  ) {
    return {
      type: "read-replica",
      followerStatus,
      address: () => control.replicaAddress,
      gatewayListens: (protocol, address) => control.gatewayListens?.(protocol, address),
      unlist: () => control.unlist?.(),
    };
  }
  if (followerStatus !== undefined) return { type: "standby", followerStatus };
  const raftFigures = control.raftFigures?.bind(control);
  return raftFigures === undefined ? { type: "sole" } : { type: "member", raftFigures };
}

/** Reads the state of a node that follows a stream of commits; `undefined` for a node that does not. */
export function followerStatusOf(role: NodeRole): (() => FollowerStatus) | undefined {
  return role.type === "standby" || role.type === "read-replica" ? role.followerStatus : undefined;
}

/** What a node answers in every role. Each member stands for that of `ClusterControl`, with its default filled in. */
class AnyRole {
  /** `undefined` if the node has no store. */
  readonly storageFigures: (() => StorageFigures) | undefined;
  readonly #control: ClusterControl;
  /** Added only to the status that clients request, and not to that of `GET /cluster`, which nodes poll. */
  readonly #program: Pick<ClusterStatus, "serverVersion">;

  constructor(control: ClusterControl, serverVersion: string | undefined) {
    this.#control = control;
    this.#program = serverVersion === undefined ? {} : { serverVersion };
    this.storageFigures = control.storageFigures?.bind(control);
  }

  status(): ClusterStatus {
    return this.#control.status();
  }

  get membersVersion(): number {
    return this.#control.membersVersion ?? 0;
  }

  get isLeading(): boolean {
    return this.#control.isLeading ?? this.status().role === "leader";
  }

  /** `undefined` unless a `SiteNode` has opened the node. */
  get site(): SiteControl | undefined {
    return this.#control.site;
  }

  get verifier(): Verifier | undefined {
    return this.#control.verifier;
  }

  /** Why the node serves no data; `undefined` unless it is quarantined, or too damaged to apply commits. */
  get whyWithdrawn(): string | undefined {
    return this.#control.integrity?.whyWithdrawn;
  }

  get isClaimed(): boolean {
    return this.#control.isClaimed === true;
  }

  onLeadership(listener: () => void): () => void {
    return this.#control.onLeadership?.(listener) ?? (() => undefined);
  }

  noteQuery(query: string): void {
    this.#control.noteQuery?.(query);
  }

  /** `undefined` without a continuous backup. */
  backupStatus(): NodeBackupStatus | undefined {
    return this.#control.backupStatus?.();
  }

  /** `undefined` without a continuous backup. */
  backupOverview(): Promise<Omit<BackupOverview, "node">> | undefined {
    return this.#control.backupOverview?.();
  }

  /** Why the node should get no requests; `undefined` if it may. */
  async whyNotReady(): Promise<string | undefined> {
    const control = this.#control;
    if (this.whyWithdrawn !== undefined) return this.whyWithdrawn;
    if (control.whyNotReady !== undefined) return control.whyNotReady();
    const follower = control.followerStatus?.();
    if (follower !== undefined)
      return follower.version > 0 ? undefined : "the node has no data yet";
    if (control.status().leaderName === undefined) return "the cluster has no leader";
    return (await control.isCaughtUp?.()) === false ? "the node has not caught up" : undefined;
  }

  /** An executor that answers the requests about the cluster, and passes all others on to `database`. */
  inFrontOf(database: DatabaseExecutor): DatabaseExecutor {
    const cluster = this.#control;
    const executeOther = (request: DataRequest, context: RequestContext): unknown => {
      const { type } = request;
      if (type === "verify" && cluster.verifier) return cluster.verifier.verify(request);
      if (type === "repairNode") return verifierOf(cluster).repair(request.name);
      if (type === "verifyReport")
        return verifierOf(cluster).takeReport(request, context.principal);
      if (!isStandbyRequest(request)) return database.execute(request, context);
      return answerStandby(cluster.site, request, context.signal);
    };
    const execute = (request: DataRequest, context: RequestContext): unknown => {
      const { type } = request;
      if (type === "clusterStatus") return { ...cluster.status(), ...this.#program };
      if (type === "follow") return feedOf(cluster).follow(request, context.principal);
      if (type === "followHead") return feedOf(cluster).head(request, context.principal);
      if (type === "transferLeadership") return cluster.transferLeadership(request.to);
      if (type === "addNode") return cluster.addNode({ name: request.name, ttlMs: request.ttlMs });
      if (type === "joinCluster") return cluster.joinCluster(request.node);
      if (type === "leaveCluster") return cluster.leaveCluster(request.name);
      if (type === "takeBackup") return cluster.takeBackup?.() ?? Promise.reject(noBackup());
      return executeOther(request, context);
    };
    return {
      execute: execute as DatabaseExecutor["execute"],
      begin: (options) => database.begin(options),
    };
  }
}

function verifierOf({ verifier }: ClusterControl): Verifier {
  if (verifier === undefined) throw noCluster();
  return verifier;
}

function feedOf({ feed }: ClusterControl): NonNullable<ClusterControl["feed"]> {
  if (feed === undefined) throw noCluster();
  return feed;
}

function noBackup(): Error {
  const message = "continuous backup is not configured; start every node with --backup-to";
  return protocolError("BAD_OPTION", message);
}
