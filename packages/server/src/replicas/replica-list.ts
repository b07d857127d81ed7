/** The read replicas as the cluster stores them. Format: docs/formats/read-replicas.md. */
import { type ReadReplicaStatus } from "@kvs/protocol";
import { type ClusterRows } from "../replication/cluster-rows.ts";
import { type History } from "../timelines/history.ts";

/** The list's row in the cluster's database. */
export const REPLICAS_KEY = "replicas";

/** What a replica says of itself, and what stays the same while it runs. */
export interface ReplicaRecord extends Omit<ReadReplicaStatus, "source" | "lagMs"> {
  /** The random id of its data directory. It tells the replica from another one of the same name. */
  readonly attempt: string;
  /** The newest format of data that its program knows. */
  readonly newestFormat: number;
}

export interface ReplicaEntry extends ReplicaRecord {
  /** The name of the member or replica whose commit stream it reads, or "" while it may read none. */
  readonly source: string;
  /** Whether clients are told of it. */
  readonly isReady: boolean;
}

export interface ReplicaList {
  /** The timeline on which the replicas have registered. A promoted or restored cluster has the row, but not the replicas. */
  readonly timeline: string;
  /** Grows with each change, and is comparable with the version of the member list. */
  readonly version: number;
  /** In the order of their names. */
  readonly replicas: readonly ReplicaEntry[];
}

const NONE: ReplicaList = { timeline: "", version: 0, replicas: [] };

/** The replicas of the current timeline, as far as a node has applied them. */
export function replicaListOf(rows: ClusterRows, history: () => History): ReplicaList {
  const list = rows.get(REPLICAS_KEY) as ReplicaList | undefined;
  return list !== undefined && list.timeline === history().at(-1)?.id ? list : NONE;
}

/**
 * Whether a node is a registered replica that may read a commit stream.
 *
 * @param secret The node's `attempt`, or `undefined` if its certificate has proven its name.
 */
export function listsReplica(list: ReplicaList, name: string, secret: string | undefined): boolean {
  const entry = list.replicas.find((each) => each.name === name);
  if (entry === undefined || entry.source === "") return false;
  return secret === undefined || secret === entry.attempt;
}

export function statusOfReplica(
  entry: ReplicaRecord & Pick<ReplicaEntry, "source">,
  lagMs: number | undefined,
): ReadReplicaStatus {
  const { name, address, source, region, zone, gateways } = entry;
  return {
    name,
    address,
    source,
    ...(region !== undefined && { region }),
    ...(zone !== undefined && { zone }),
    ...(lagMs !== undefined && { lagMs }),
    ...(gateways !== undefined && { gateways }),
  };
}
