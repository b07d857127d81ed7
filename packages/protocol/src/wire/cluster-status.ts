import type { DocumentObject, DocumentValue } from "@kvs/codec";
import * as z from "zod/mini";
import { MEMBERS_BYTES_MAX } from "../base/limits.ts";
import { MessageSchema, countSchema, objectSchema } from "./message.ts";

const NODE_ROLES = ["leader", "follower", "candidate", "learner", "witness"] as const;
const MEMBER_ROLES = ["voter", "learner", "witness", "joining"] as const;
const LOSS_UNITS = ["none", "node", "zone", "region"] as const;

/** The current role of a node. A single server is its own leader. */
export type NodeRole = (typeof NODE_ROLES)[number];

/**
 * The configured role of a member. A learner holds data and does not vote; a witness votes and holds no data. A joining
 * member was invited, but the cluster has not reached it yet.
 */
export type MemberRole = (typeof MEMBER_ROLES)[number];

/** The cluster as one node sees it, which may be stale unless that node is the leader. */
export interface ClusterStatus extends SiteState {
  /** The unique id of the cluster, or 0 if the server has no cluster id. */
  readonly clusterId: number;
  /** The name of the node that responded. */
  readonly nodeName: string;
  /** The member id of this node. Absent if the server is no member of a cluster. */
  readonly nodeId?: number;
  /** The version of this node's program, such as "0.3.0". */
  readonly serverVersion?: string;
  /** The release of a member, as in its handshakes. Members of releases before 0.3.0 omit it. */
  readonly release?: string;
  /** The format of a member's data. Members of release 0.3.0 omit it. */
  readonly dataFormat?: number;
  /** The current role of this node. */
  readonly role: NodeRole;
  /** The current Raft term of this node. */
  readonly term: number;
  /** The name of the leader, or `undefined` if this node knows of no leader. */
  readonly leaderName: string | undefined;
  /** The index of the newest log entry that this node knows to be stored on a majority. */
  readonly commitIndex: number;
  /** The index of the newest log entry that this node has applied. */
  readonly appliedIndex: number;
  /**
   * The id that the next new node will get, or 0 if it is unknown. All members that this node knows
   * of have lower ids.
   */
  readonly nextId: number;
  /** All members, sorted by name. */
  readonly members: readonly ClusterMember[];
  /** The read replicas that are serving reads, sorted by name. Absent if there are none. */
  readonly replicas?: readonly ReadReplicaStatus[];
  /** The region in which the leader should be: the one that most members prefer. Absent if none has a preference. */
  readonly preferredRegion?: string;
  /** Which losses the cluster survives at the moment. Only the leader of a cluster with regions or zones reports it. */
  readonly survival?: Survival;
  /** The copy of the data that this node is receiving, if any. */
  readonly copy?: DataCopy;
  /** The delays that this node observes. Absent on read replicas and standby nodes. */
  readonly timing?: NodeTiming;
  /**
   * Whether this node currently declines to take over leadership for its region, because it is
   * shutting down or its disk is full.
   */
  readonly declinesLeadership?: boolean;
  /**
   * The record of the cluster's creation by its initial nodes, which may still be in progress.
   * Absent on nodes that joined later.
   */
  readonly founding?: FoundingRecord;
  /**
   * The host and port of each of this node's gateways, by protocol. Only `GET /cluster` returns
   * this field.
   */
  readonly gateways?: Readonly<Record<string, string>>;
  /** Whether change streams read from this follower. Only `GET /cluster` returns this field. */
  readonly isWatched?: boolean;
}

/** The progress of a copy of the data, which a node gets when it joins or has fallen far behind. */
export type DataCopy = {
  readonly copiedBytes: number;
  /** Absent while the sender still prepares the copy, or does not know its size. */
  readonly totalBytes?: number;
};

/** The delays that a node observes, and the election timeout that results from them. */
export type NodeTiming = {
  /** The effective election timeout. It grows from `cluster.election_timeout` with observed delays, and shrinks again. */
  readonly electionTimeoutMs: number;
  /** The duration of the latest log syncs, or of the sync in progress if that is longer. */
  readonly syncMs: number;
  /** Whether syncs consistently take 100 ms or more. */
  readonly isDiskSlow: boolean;
};

/**
 * The status fields that let a client distinguish a primary from its standby, and from a former
 * primary that a promotion has replaced.
 */
export interface SiteState {
  /** Whether the node belongs to a standby or to a fenced primary. */
  readonly isStandby?: boolean | undefined;
  /**
   * The version at which the node's timeline began. Each promotion increases it. Absent if the node
   * has no timelines.
   */
  readonly timelineStart?: number | undefined;
  /**
   * Whether the node is a single server that began with an empty directory. A member that has lost
   * its disk looks the same, so a client with several hosts checks it against the others.
   */
  readonly isStandalone?: boolean | undefined;
  /**
   * Identifies the node's data. The nodes of a cluster, its standby and its restored copies have the
   * same id. It is "" while the node has no data, and absent if the server reports none.
   */
  readonly storeId?: string | undefined;
  /** The unique id of the cluster. Absent or 0 if the server reports none. */
  readonly clusterId?: number | undefined;
}

/**
 * A node that copies the cluster's data and serves reads. It is not a member, so it never votes and
 * no write waits for it.
 */
export interface ReadReplicaStatus extends Pick<NodeLocation, "region" | "zone"> {
  readonly name: string;
  /** The replica's host and port. */
  readonly address: string;
  /** The name of the member or replica from which this replica receives commits. */
  readonly source: string;
  /** How far the replica's data is behind. Only the leader and the replica itself report it. */
  readonly lagMs?: number;
  /** The host and port of each of the replica's gateways, by protocol. */
  readonly gateways?: Readonly<Record<string, string>>;
}

/** A failure domain: a part of a cluster that can fail as a whole. */
export type LossUnit = (typeof LOSS_UNITS)[number];

/**
 * The failures that the cluster can survive, meaning that a majority of the voters would still be
 * available.
 */
export type Survival = {
  /**
   * The largest unit of failure that the cluster can survive. For example, `zone` means that it
   * survives the loss of any one zone.
   */
  readonly largest: LossUnit;
  /** The value that `largest` would have with all members up and the best choice of voters. */
  readonly possible: LossUnit;
  /** How many more nodes can fail, in any combination, without the cluster losing its majority. */
  readonly nodes: number;
  /**
   * The zones whose loss the cluster survives, one at a time. Each has the form `zone` or
   * `region/zone`.
   */
  readonly zones: readonly string[];
  /** The regions whose loss the cluster survives, one at a time. */
  readonly regions: readonly string[];
};

/**
 * What one of a cluster's initial nodes knows about the others. The cluster starts once all initial
 * nodes are known to hold no data.
 */
export type FoundingRecord = {
  /** The id of the node's data directory. An empty replacement disk gets a different id. */
  readonly diskId: string;
  /**
   * The initial nodes that this node knows of, including itself. Once `isDone` is true, these are
   * the nodes with which the cluster started.
   */
  readonly founders: readonly Founder[];
  /**
   * Whether the cluster has been created, as far as this node knows. The record never changes after
   * that.
   */
  readonly isDone: boolean;
};

export type Founder = {
  readonly id: number;
  /** Empty for a node whose directory an early release created without a disk id. */
  readonly diskId: string;
};

/**
 * A node's region and zone, and its preferred region for the leader. A field is absent unless the
 * node was started with that setting.
 */
export interface NodeLocation {
  readonly region?: string;
  /** The node's zone. Zones with the same name in different regions are different zones. */
  readonly zone?: string;
  readonly preferredRegion?: string;
}

/** A member of a cluster. */
export interface ClusterMember extends NodeLocation {
  /** The node's id, which the cluster never reuses. */
  readonly id: number;
  /** The name of the node. */
  readonly name: string;
  /** The host and port that clients and other nodes connect to. */
  readonly address: string;
  /** The member's configured role. */
  readonly role: MemberRole;
  /** Whether this member is the leader. */
  readonly isLeader: boolean;
  /**
   * Whether the member has ever held log entries. If so, it cannot rejoin under its id with an
   * empty disk.
   */
  readonly hasJoined: boolean;
  /**
   * The index of the newest log entry that the member is known to hold. Only the leader reports it.
   */
  readonly matchIndex: number | undefined;
  /** Whether the member is responding. Only the leader reports it. */
  readonly isActive: boolean | undefined;
  /**
   * Set while `isActive` is only assumed. A leader gives each member two election timeouts for its
   * first response.
   */
  readonly isPresumed?: boolean;
  /** The copy of the data that the member is receiving. The leader and the member report it. */
  readonly copy?: DataCopy;
}

/** The document of an answer to CLUSTER_STATUS. Unknown values are omitted. */
export function clusterStatusDocument(status: ClusterStatus): DocumentObject {
  const { leaderName, founding, members, replicas, isStandby, timelineStart, ...rest } = status;
  const { isStandalone, storeId, ...known } = rest;
  return {
    ...known,
    ...(leaderName === undefined ? {} : { leaderName }),
    ...(isStandby === true ? { isStandby } : {}),
    ...(isStandalone === true ? { isStandalone } : {}),
    ...(storeId === undefined ? {} : { storeId }),
    ...(timelineStart === undefined ? {} : { timelineStart }),
    ...(replicas === undefined ? {} : { replicas: replicas.map((each) => ({ ...each })) }),
    ...(founding === undefined ? {} : { founding: foundingDocument(founding) }),
    members: members.map(({ matchIndex, isActive, ...member }) => ({
      ...member,
      ...(matchIndex === undefined ? {} : { matchIndex }),
      ...(isActive === undefined ? {} : { isActive }),
    })),
  };
}

function foundingDocument({ diskId, founders, isDone }: FoundingRecord): DocumentObject {
  return { diskId, isDone, founders: founders.map((each) => ({ ...each })) };
}

function foundingSchema(): z.ZodMiniType<FoundingRecord> {
  return objectSchema<FoundingRecord>({
    diskId: z.string(),
    isDone: z.boolean(),
    founders: z.array(objectSchema<Founder>({ id: countSchema(), diskId: z.string() })),
  });
}

function survivalSchema(): z.ZodMiniType<Survival> {
  return objectSchema<Survival>({
    largest: z.enum(LOSS_UNITS),
    possible: z.enum(LOSS_UNITS),
    nodes: countSchema(),
    zones: z.array(z.string()),
    regions: z.array(z.string()),
  });
}

function timingSchema(): z.ZodMiniType<NodeTiming> {
  return objectSchema<NodeTiming>({
    electionTimeoutMs: countSchema(),
    syncMs: countSchema(),
    isDiskSlow: z.boolean(),
  });
}

function copySchema(): z.ZodMiniType<DataCopy> {
  return objectSchema<DataCopy>({
    copiedBytes: countSchema(),
    totalBytes: z.optional(countSchema()),
  });
}

function memberSchema(): z.ZodMiniType<ClusterMember> {
  return objectSchema<ClusterMember>({
    id: countSchema(),
    name: z.string(),
    address: z.string(),
    role: z.enum(MEMBER_ROLES),
    isLeader: z.boolean(),
    hasJoined: z.boolean(),
    matchIndex: z.optional(countSchema()),
    isActive: z.optional(z.boolean()),
    isPresumed: z.optional(z.boolean()),
    copy: z.optional(copySchema()),
    region: z.optional(z.string()),
    zone: z.optional(z.string()),
    preferredRegion: z.optional(z.string()),
  });
}

function replicaSchema(): z.ZodMiniType<ReadReplicaStatus> {
  return objectSchema<ReadReplicaStatus>({
    name: z.string(),
    address: z.string(),
    source: z.string(),
    region: z.optional(z.string()),
    zone: z.optional(z.string()),
    lagMs: z.optional(countSchema()),
    gateways: z.optional(z.record(z.string(), z.string())),
  });
}

const STATUS = new MessageSchema<ClusterStatus>(
  "the cluster status",
  { maxBytes: MEMBERS_BYTES_MAX },
  () => ({
    clusterId: countSchema(),
    nodeName: z.string(),
    nodeId: z.optional(countSchema()),
    serverVersion: z.optional(z.string()),
    release: z.optional(z.string()),
    dataFormat: z.optional(countSchema()),
    role: z.enum(NODE_ROLES),
    term: countSchema(),
    leaderName: z.optional(z.string()),
    commitIndex: countSchema(),
    appliedIndex: countSchema(),
    nextId: countSchema(),
    members: z.array(memberSchema()),
    replicas: z.optional(z.array(replicaSchema())),
    isStandby: z.optional(z.boolean()),
    isStandalone: z.optional(z.boolean()),
    storeId: z.optional(z.string()),
    timelineStart: z.optional(countSchema()),
    preferredRegion: z.optional(z.string()),
    survival: z.optional(survivalSchema()),
    copy: z.optional(copySchema()),
    timing: z.optional(timingSchema()),
    declinesLeadership: z.optional(z.boolean()),
    founding: z.optional(foundingSchema()),
    gateways: z.optional(z.record(z.string(), z.string())),
    isWatched: z.optional(z.boolean()),
  }),
);

/** The status in an answer to CLUSTER_STATUS. @throws {KvsError} as `parseClusterStatus`; `CODEC_…`. */
export function readClusterStatus(bytes: Uint8Array): ClusterStatus {
  return STATUS.read(bytes);
}

/**
 * The counterpart of `clusterStatusDocument`. Members that are unknown are ignored.
 *
 * @throws {KvsError} `PROTOCOL_MALFORMED` if the document is not a status.
 */
export function parseClusterStatus(document: DocumentValue): ClusterStatus {
  return STATUS.check(document);
}
