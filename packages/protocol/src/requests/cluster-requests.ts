/** The requests about the members of a cluster, its leader and its backup. */
import { decodeDocument } from "@kvs/codec";
import type { Batches, Executor, CallerContext } from "../executors/executor.ts";
import { INVITATION, NOTHING, STATUS, TEXT, TOKEN } from "./answer-formats.ts";
import type { ClusterStatus } from "../wire/cluster-status.ts";
import {
  type Invitation,
  type JoinRequest,
  type JoinToken,
  joinRequestDocument,
  readJoinRequest,
} from "../wire/join-messages.ts";
import { writeTextIfAny } from "./request-fields.ts";
import type { RequestRows } from "./request-row.ts";
import { resultOf } from "./store-requests.ts";
import { WITHOUT_ROLES } from "./targets.ts";

export type ClusterRequest =
  | { readonly type: "clusterStatus" }
  | { readonly type: "transferLeadership"; readonly to: string | undefined }
  | { readonly type: "addNode"; readonly name: string | undefined; readonly ttlMs: number }
  | { readonly type: "joinCluster"; readonly node: JoinRequest }
  | { readonly type: "leaveCluster"; readonly name: string }
  | { readonly type: "takeBackup" };

/** A full backup that was written to the continuous backup target. */
export interface TakenBackup {
  readonly timeline: number;
  /**
   * The version of the earliest commit that can be restored from this backup. Any later moment can
   * be restored too.
   */
  readonly version: number;
  /** When the backup was completed, in milliseconds since 1970. */
  readonly completedMs: number;
  /** The size of the backup before compression. `storedBytes` is its size in the target. */
  readonly bytes: number;
  readonly storedBytes: number;
}

/** The names in `RequestCode` of the requests whose rows state a name. */
export interface ClusterCodeNames {
  readonly transferLeadership: "CLUSTER_TRANSFER";
  readonly addNode: "CLUSTER_ADD";
  readonly joinCluster: "CLUSTER_JOIN";
  readonly leaveCluster: "CLUSTER_REMOVE";
}

export interface ClusterAnswers {
  readonly clusterStatus: ClusterStatus;
  /** The name of the new leader. */
  readonly transferLeadership: string;
  readonly addNode: JoinToken;
  readonly joinCluster: Invitation;
  readonly leaveCluster: undefined;
  /** Steps without an item while the backup is taken, then one item. */
  readonly takeBackup: Batches<TakenBackup>;
}

export const CLUSTER_ROWS: RequestRows<{
  clusterStatus: 40;
  transferLeadership: 41;
  addNode: 42;
  joinCluster: 43;
  leaveCluster: 44;
  takeBackup: 49;
}> = {
  clusterStatus: {
    code: 40,
    forTenants: "always",
    access: "read",
    scope: "cluster",
    // Every client needs it to find the leader.
    targets: [{ scope: "server", checkedBy: WITHOUT_ROLES }],
    audit: { recorded: "ifDenied" },
    fields: 0,
    write: () => undefined,
    read: () => ({ type: "clusterStatus" }),
    answer: STATUS,
  },
  transferLeadership: {
    code: 41,
    name: "cluster-transfer",
    access: "admin",
    scope: "cluster",
    targets: [{ scope: "server" }],
    audit: { facts: ({ to }) => ({ member: to }) },
    fields: 1,
    write: (frame, { to }) => writeTextIfAny(frame, to),
    read: (reader) => ({ type: "transferLeadership", to: reader.textIfAny() }),
    answer: TEXT,
  },
  addNode: {
    code: 42,
    name: "cluster-add",
    isWrite: true,
    access: "admin",
    scope: "cluster",
    targets: [{ scope: "server" }],
    audit: { facts: ({ name }) => ({ member: name }) },
    fields: 2,
    write(frame, { name, ttlMs }) {
      writeTextIfAny(frame, name);
      frame.uint(ttlMs);
    },
    read: (reader) => ({ type: "addNode", name: reader.textIfAny(), ttlMs: reader.uint() }),
    answer: TOKEN,
  },
  joinCluster: {
    code: 43,
    name: "cluster-join",
    isWrite: true,
    access: "admin",
    scope: "cluster",
    targets: [{ scope: "server" }],
    audit: { facts: ({ node }) => ({ member: node.name, memberAddress: node.address }) },
    fields: 1,
    write: (frame, { node }) => frame.message(joinRequestDocument(node)),
    read: (reader) => ({ type: "joinCluster", node: readJoinRequest(reader.bytes()) }),
    answer: INVITATION,
  },
  leaveCluster: {
    code: 44,
    name: "cluster-remove",
    isWrite: true,
    access: "admin",
    scope: "cluster",
    targets: [{ scope: "server" }],
    audit: { facts: ({ name }) => ({ member: name }) },
    fields: 1,
    write: (frame, { name }) => frame.text(name),
    read: (reader) => ({ type: "leaveCluster", name: reader.text() }),
    answer: NOTHING,
  },
  takeBackup: {
    code: 49,
    access: "admin",
    scope: "cluster",
    targets: [{ scope: "server" }],
    fields: 0,
    write: () => undefined,
    read: () => ({ type: "takeBackup" }),
    answer: {
      type: "batches",
      elements: 1,
      write: (frame, backup) => frame.message(backup),
      read: (reader) => decodeDocument(reader.bytes().slice()) as unknown as TakenBackup,
    },
  },
};

/** Has the leader take a full backup, and waits for its end. If the context is canceled, the backup goes on. */
export async function takeFullBackup(
  executor: Executor,
  context: CallerContext,
): Promise<TakenBackup> {
  return resultOf(await executor.execute({ type: "takeBackup" }, context), context, "backup");
}
