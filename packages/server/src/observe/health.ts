import { type ClusterStatus, type Survival } from "@kvs/protocol";
import { type CheckStatus } from "../base/check-status.ts";
import { type ReplicationStatus, type ServiceHealth } from "../base/service.ts";
import type { BacklogHealth } from "./backlog-health.ts";
import type { BackupHealth } from "./backup-health.ts";
import type { ClockHealth } from "./clock-health.ts";
import type { FollowerHealth } from "./follower-health.ts";
import type { IndexHealth } from "./index-health.ts";
import type { StandbyHealth } from "./standby-health.ts";
import { checkSurvival } from "./survival-health.ts";
import type { VerifyHealth } from "./verify-health.ts";

/** Checks one resource. It may wait briefly; an exception counts as `fail`. */
export type HealthProbe = () => CheckStatus | Promise<CheckStatus>;

/** Checks that only the hosting program can make. A missing probe reports `unknown`. */
export interface HealthProbes {
  /** Whether the files can be written and synced. */
  readonly storage?: HealthProbe;
  readonly memory?: HealthProbe;
  readonly diskSpace?: HealthProbe;
}

/** The body of `GET /health`. */
export interface HealthReport {
  /** `unhealthy` if a check fails, `degraded` if one warns or the server is closing. */
  readonly status: "healthy" | "degraded" | "unhealthy";
  readonly node_id: string;
  /** A server without a cluster leads itself. */
  readonly role: ClusterStatus["role"];
  readonly cluster_size: number;
  /**
   * `single` while there is nobody to replicate to, `broken` while nobody is known to lead, `lagging` if a
   * node is far behind or, as the leader knows, does not answer.
   */
  readonly replication_status: ReplicationStatus;
  readonly checks: {
    readonly storage: CheckStatus;
    readonly memory: CheckStatus;
    readonly disk_space: CheckStatus;
    readonly network: CheckStatus;
    /** Only on a member of a cluster or a single server: it warns while the syncs of the log are slow. */
    readonly disk_speed?: CheckStatus;
    /** On the same nodes: it warns while the node applies writes slower than they arrive. */
    readonly backlog?: CheckStatus;
    /** Only with TLS: it warns before the server's certificate expires. */
    readonly certificate?: CheckStatus;
    /** Only with an audit log: whether it can be written, and has lost nothing lately. */
    readonly audit?: CheckStatus;
    /** Only with a continuous backup: it warns on the leader while the backup fails, lags or has a gap. */
    readonly backup?: CheckStatus;
    /** Only on the leader of a cluster with regions or zones: it warns while the cluster survives less than it could. */
    readonly survival?: CheckStatus;
    /** Only on a standby node or a read replica: it warns while the node lags or gets no commits. */
    readonly follower?: CheckStatus;
    /** Only with a standby: it warns unless this node takes part in a primary, or follows one. */
    readonly standby?: CheckStatus;
    /** It warns unless the last verification was `ok`, and while this node is quarantined or damaged. */
    readonly verify?: CheckStatus;
    /** Only on a leader with outdated geospatial indexes: it warns while the latest rebuild of one has failed. */
    readonly indexes?: CheckStatus;
    /** Only while the system clock is behind the newest commit: it warns for the first hour. */
    readonly clock?: CheckStatus;
    /** Only on a single server that another cluster lists as a member: it warns. */
    readonly membership?: CheckStatus;
  };
  /** The effective election timeout, and how long the latest syncs of the log took. */
  readonly timing?: { readonly election_timeout_ms: number; readonly sync_ms: number };
  /** Only while the node receives a copy of the data. */
  readonly copy?: { readonly copied_bytes: number; readonly total_bytes?: number | undefined };
  readonly backlog?: BacklogHealth;
  readonly follower?: FollowerHealth;
  readonly backup?: BackupHealth;
  readonly survival?: Survival;
  readonly standby?: StandbyHealth;
  readonly verify?: VerifyHealth;
  readonly indexes?: IndexHealth;
  readonly clock?: ClockHealth;
  /** Only with an audit log: the records that it has lost since the start. */
  readonly audit_lost_records?: number;
  /** What is open to other machines; absent if nothing is. */
  readonly insecure?: readonly string[];
}

/** A node that lacks more entries than this lags. */
const LAG_ENTRIES = 10_000;

/** What the server knows by itself. */
export interface HealthFacts {
  readonly nodeId: string;
  readonly cluster: ClusterStatus;
  readonly isClosing: boolean;
  /** Whether connections or requests are at their limit. */
  readonly isAtLimit: boolean;
  /** Whether another cluster lists this single server as a member. */
  readonly isClaimed?: boolean;
  /** Absent without TLS. */
  readonly certificate?: CheckStatus | undefined;
  readonly insecure?: readonly string[];
  /** Absent without an audit log. */
  readonly audit?: { readonly status: CheckStatus; readonly lostCount: number } | undefined;
  /** What the services of the server report. */
  readonly services?: readonly ServiceHealth[];
}

/** Runs all checks. */
export async function reportHealth(
  facts: HealthFacts,
  probes: HealthProbes,
): Promise<HealthReport> {
  const [storage, memory, diskSpace] = await Promise.all([
    probe(probes.storage),
    probe(probes.memory),
    probe(probes.diskSpace),
  ]);
  const network: CheckStatus = facts.isAtLimit || facts.isClosing ? "warn" : "ok";
  const { audit, services = [], insecure = [] } = facts;
  const replication = services.find((each) => each.replication !== undefined)?.replication;
  const { survival, timing, copy } = facts.cluster;
  const checks = {
    storage,
    memory,
    disk_space: diskSpace,
    network,
    ...optionalChecks(facts),
  };
  return {
    status: overall(Object.values(checks)),
    node_id: facts.nodeId,
    role: facts.cluster.role,
    cluster_size: facts.cluster.members.length,
    replication_status: replication ?? replicationOf(facts.cluster),
    checks,
    ...(timing && {
      timing: { election_timeout_ms: timing.electionTimeoutMs, sync_ms: timing.syncMs },
    }),
    ...(copy && { copy: { copied_bytes: copy.copiedBytes, total_bytes: copy.totalBytes } }),
    ...(audit && { audit_lost_records: audit.lostCount }),
    ...Object.fromEntries(services.map(({ name, details }) => [name, details])),
    ...(survival && { survival }),
    ...(insecure.length > 0 && { insecure }),
  };
}

function optionalChecks(facts: HealthFacts): Partial<HealthReport["checks"]> {
  const { certificate, audit, services = [] } = facts;
  const { survival, timing } = facts.cluster;
  return {
    ...(timing && { disk_speed: timing.isDiskSlow ? "warn" : "ok" }),
    ...(facts.isClaimed === true && { membership: "warn" }),
    ...(certificate && { certificate }),
    ...(audit && { audit: audit.status }),
    ...Object.fromEntries(services.map(({ name, check }) => [name, check])),
    ...(survival && { survival: checkSurvival(survival) }),
  };
}

/** As this node sees it: only the leader knows of the others. */
function replicationOf(cluster: ClusterStatus): ReplicationStatus {
  const { members, leaderName, commitIndex, appliedIndex } = cluster;
  if (leaderName === undefined) return "broken";
  if (members.length === 1) return "single";
  const isBehind = members.some(({ isActive, copy, matchIndex = commitIndex }) => {
    return isActive === false || copy !== undefined || commitIndex - matchIndex > LAG_ENTRIES;
  });
  return isBehind || commitIndex - appliedIndex > LAG_ENTRIES ? "lagging" : "healthy";
}

async function probe(look: HealthProbe | undefined): Promise<CheckStatus> {
  if (look === undefined) return "unknown";
  try {
    return await look();
  } catch {
    return "fail";
  }
}

function overall(checks: readonly CheckStatus[]): HealthReport["status"] {
  if (checks.includes("fail")) return "unhealthy";
  return checks.includes("warn") ? "degraded" : "healthy";
}
