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
  /** The unique id of the cluster; 0 for a server without one. */
  readonly clusterId: number;
  /** The node that was asked. */
  readonly nodeName: string;
  /** Its member id. Older servers omit it. */
  readonly nodeId?: number;
  readonly role: NodeRole;
  readonly term: number;
  /** The leader as this node knows it; `undefined` if it knows none. */
  readonly leaderName: string | undefined;
  /** The newest entry of the log that it knows to be on a majority. */
  readonly commitIndex: number;
  /** The newest entry that it has applied. */
  readonly appliedIndex: number;
  /** The id that the next node will get. This node knows no member with that id or a higher one. 0 if unknown. */
  readonly nextId: number;
  /** Every member, in the order of their names. */
  readonly members: readonly ClusterMember[];
  /** The read replicas that serve reads, in the order of their names. Absent if there is none. */
  readonly replicas?: readonly ReadReplicaStatus[];
  /** The region in which the leader should be: the one that most members prefer. Absent if none has a preference. */
  readonly preferredRegion?: string;
  /** Which losses the cluster survives at the moment. Only the leader of a cluster with regions or zones reports it. */
  readonly survival?: Survival;
  /** The delays that this node observes. Absent on older servers, read replicas and standby nodes. */
  readonly timing?: NodeTiming;
  /** True while this node does not want leadership for its region, because it shuts down or its disk is full. */
  readonly declinesLeadership?: boolean;
  /** How the cluster was founded, or is being founded. Absent on nodes that joined later. */
  readonly founding?: FoundingRecord;
  /** Host and port of this node's gateways, by their protocol. Only `GET /cluster` has it. */
  readonly gateways?: Readonly<Record<string, string>>;
  /** Whether change streams read from this follower. Only `GET /cluster` has it. */
  readonly isWatched?: boolean;
}

export type NodeTiming = {
  /** The effective election timeout. It grows from `cluster.election_timeout` with observed delays, and shrinks again. */
  readonly electionTimeoutMs: number;
  /** How long the latest syncs of the log took, or the one under way if that is longer. */
  readonly syncMs: number;
  /** Whether the syncs keep taking 100 ms or more. */
  readonly isDiskSlow: boolean;
};

/** By these a client tells a primary from its standby, and from a primary that a promotion has replaced. */
export interface SiteState {
  /** True on the nodes of a standby, and of a primary that is fenced. */
  readonly isStandby?: boolean | undefined;
  /** The version at which the node's timeline began. Each promotion gives a greater one. Absent if the node has no timelines. */
  readonly timelineStart?: number | undefined;
}

/** A node that copies the cluster's data and serves reads. It is no member: it never votes, and no write waits for it. */
export interface ReadReplicaStatus extends Pick<NodeLocation, "region" | "zone"> {
  readonly name: string;
  /** Host and port. */
  readonly address: string;
  /** The name of the member or replica from which it takes the commits. */
  readonly source: string;
  /** How far its data are behind, in milliseconds. Known to the leader and to the replica itself. */
  readonly lagMs?: number;
  /** Host and port of its gateways, by their protocol. */
  readonly gateways?: Readonly<Record<string, string>>;
}

/** What a cluster can lose at once. */
export type LossUnit = (typeof LOSS_UNITS)[number];

/** The losses after which a majority of the voters would still answer. */
export type Survival = {
  /** The largest unit of which the cluster can lose any one. */
  readonly largest: LossUnit;
  /** The same if all members were up, and the voters were chosen best. */
  readonly possible: LossUnit;
  /** How many more nodes can fail, whichever they are. */
  readonly nodes: number;
  /** The zones of which one can fail, each as `zone` or `region/zone`. */
  readonly zones: readonly string[];
  /** The regions of which one can fail. */
  readonly regions: readonly string[];
};

/** What a founder knows of the others: the cluster begins once all of them are known to hold no data. */
export type FoundingRecord = {
  /** Identifies the node's data directory: an empty disk in its place gets another one. */
  readonly diskId: string;
  /** The founders it knows of, itself among them. Once `isDone`, those with which the cluster began. */
  readonly founders: readonly Founder[];
  /** Whether the cluster has begun, as far as this node knows. The record never changes after that. */
  readonly isDone: boolean;
};

export type Founder = {
  readonly id: number;
  /** Empty for a node of an older release, which has no disk id. */
  readonly diskId: string;
};

/** Where a node is, and where it wants the leader to be. A field is absent unless the node was started with it. */
export interface NodeLocation {
  readonly region?: string;
  /** Zones of the same name in two regions are different zones. */
  readonly zone?: string;
  readonly preferredRegion?: string;
}

export interface ClusterMember extends NodeLocation {
  /** The node's number, which no other node of the cluster ever had or will have. */
  readonly id: number;
  readonly name: string;
  /** Host and port, for clients and for the other nodes. */
  readonly address: string;
  readonly role: MemberRole;
  readonly isLeader: boolean;
  /** Whether it has ever held log entries. If so, it cannot return under its id with an empty disk. */
  readonly hasJoined: boolean;
  /** The newest entry that it is known to hold. Known to the leader only. */
  readonly matchIndex: number | undefined;
  /** Whether it answers. Known to the leader only. */
  readonly isActive: boolean | undefined;
  /** Set while `isActive` is only assumed: a leader gives each member two election timeouts for its first answer. */
  readonly isPresumed?: boolean;
}

/** The document of an answer to CLUSTER_STATUS. Unknown values are omitted. */
export function clusterStatusDocument(status: ClusterStatus): DocumentObject {
  const { leaderName, founding, members, replicas, isStandby, timelineStart, ...known } = status;
  return {
    ...known,
    ...(leaderName === undefined ? {} : { leaderName }),
    ...(isStandby === true ? { isStandby } : {}),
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

const FOUNDING = objectSchema<FoundingRecord>({
  diskId: z.string(),
  isDone: z.boolean(),
  founders: z.array(objectSchema<Founder>({ id: countSchema, diskId: z.string() })),
});

const SURVIVAL = objectSchema<Survival>({
  largest: z.enum(LOSS_UNITS),
  possible: z.enum(LOSS_UNITS),
  nodes: countSchema,
  zones: z.array(z.string()),
  regions: z.array(z.string()),
});

const TIMING = objectSchema<NodeTiming>({
  electionTimeoutMs: countSchema,
  syncMs: countSchema,
  isDiskSlow: z.boolean(),
});

const MEMBER = objectSchema<ClusterMember>({
  id: countSchema,
  name: z.string(),
  address: z.string(),
  role: z.enum(MEMBER_ROLES),
  isLeader: z.boolean(),
  hasJoined: z.boolean(),
  matchIndex: z.optional(countSchema),
  isActive: z.optional(z.boolean()),
  isPresumed: z.optional(z.boolean()),
  region: z.optional(z.string()),
  zone: z.optional(z.string()),
  preferredRegion: z.optional(z.string()),
});

const REPLICA = objectSchema<ReadReplicaStatus>({
  name: z.string(),
  address: z.string(),
  source: z.string(),
  region: z.optional(z.string()),
  zone: z.optional(z.string()),
  lagMs: z.optional(countSchema),
  gateways: z.optional(z.record(z.string(), z.string())),
});

const STATUS = new MessageSchema<ClusterStatus>(
  "the status of a cluster",
  { maxBytes: MEMBERS_BYTES_MAX },
  {
    clusterId: countSchema,
    nodeName: z.string(),
    nodeId: z.optional(countSchema),
    role: z.enum(NODE_ROLES),
    term: countSchema,
    leaderName: z.optional(z.string()),
    commitIndex: countSchema,
    appliedIndex: countSchema,
    nextId: countSchema,
    members: z.array(MEMBER),
    replicas: z.optional(z.array(REPLICA)),
    isStandby: z.optional(z.boolean()),
    timelineStart: z.optional(countSchema),
    preferredRegion: z.optional(z.string()),
    survival: z.optional(SURVIVAL),
    timing: z.optional(TIMING),
    declinesLeadership: z.optional(z.boolean()),
    founding: z.optional(FOUNDING),
    gateways: z.optional(z.record(z.string(), z.string())),
    isWatched: z.optional(z.boolean()),
  },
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
