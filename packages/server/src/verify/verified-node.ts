import { type Environment } from "@kvs/env";
import { type VerifyReport } from "@kvs/protocol";
import { type DatabaseEngine } from "@kvs/query/engine";
import { type NodeIntegrity } from "../follow/node-integrity.ts";
import { type NodeFile } from "../replication/membership/node-file.ts";
import { type ReplicaState } from "../replication/replica-state.ts";
import { type ReplicatedAccounts } from "../replication/replicated-accounts.ts";
import { type SiteSource } from "../standby/other-site.ts";
import { type History } from "../timelines/history.ts";
import { type RunCopy, type Site } from "./verify-messages.ts";

/** A node whose data are older than this sends signs of life while it catches up. */
export const LAGGING_MS = 3000;

/** What a verification needs from a node of any kind. */
export interface VerifiedNode {
  /** The environment in which this node connects to other nodes. */
  readonly environment: Environment;
  readonly file: NodeFile;
  readonly state: Pick<ReplicaState, "store" | "path">;
  readonly accounts: ReplicatedAccounts;
  readonly integrity: NodeIntegrity;
  readonly role: MemberRole | ReplicaRole | StandbyRole;
  name(): string;
  history(): History;
  /** Whether the node lags by seconds, so that a step may be on its way to it. */
  isLagging(): boolean;
  /** Changes while the node receives or installs a copy. */
  copiedBytes(): number;
  feedsStandby(): boolean;
}

export interface MemberRole {
  readonly type: "member";
  readonly clusterId: number;
  leader(): { readonly name: string; readonly address: string } | undefined;
  /** The engine of this node's term; `undefined` unless it leads a cluster that is not fenced. */
  engine(): DatabaseEngine | undefined;
  /** Why there is no such engine. */
  refusal(): Error;
  explain(error: unknown): unknown;
  /** The members with data, and the read replicas. */
  copies(): readonly KnownCopy[];
  /** Whether the node's settings name another cluster as its other site. */
  namesStandby(): boolean;
  backup(): VerifyReport["backup"];
}

export interface ReplicaRole extends Pick<MemberRole, "leader"> {
  readonly type: "read-replica";
}

export interface StandbyRole {
  readonly type: "standby";
  readonly site: Site;
  /** The ways to the primary. The verification closes them. */
  readonly sources: readonly SiteSource[];
}

export interface KnownCopy extends Pick<RunCopy, "id" | "name" | "kind"> {
  /** Absent for a standby node. */
  readonly address?: string;
  /** Whether a member has told Raft's leader that it serves no data. */
  readonly isWithdrawn?: boolean;
}
