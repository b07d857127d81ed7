import { type Metrics } from "../base/metrics.ts";
import {
  IDLE_SERVICE,
  type ReplicationStatus,
  type Service,
  type ServiceHealth,
} from "../base/service.ts";
import type { FollowerStatus } from "../follow/stream-follower.ts";
import { type NodeRole, followerStatusOf } from "../nodes/node-role.ts";

/** A follower that is further behind cannot keep up, or its source is cut off. */
const LAG_WARN_MS = 10_000;

/** A standby node or a read replica in `GET /health`. */
export interface FollowerHealth {
  readonly state: FollowerStatus["state"];
  readonly source?: string | undefined;
  /** Of the newest commit here, and of the newest that the source has named. */
  readonly version: number;
  readonly source_version: number;
  /** How old the data may be. Absent while there are none. */
  readonly lag_seconds?: number | undefined;
  /** If `diverged`: the last commit that the source has too, or 0 if none is known. */
  readonly fork_version?: number | undefined;
  /** The code of the failure. */
  readonly error?: string | undefined;
  /** What an administrator must do about `diverged` and `outdated`. Other causes are in the log. */
  readonly cause?: string | undefined;
}

/** Shows in health and metrics how a standby node or a read replica follows its source. */
export function followerService(role: NodeRole): Service {
  const status = followerStatusOf(role);
  if (status === undefined) return IDLE_SERVICE;
  return {
    ...IDLE_SERVICE,
    addMetrics: (registry) => addFollowerMetrics(registry, status),
    health: () => reportFollower(status()),
  };
}

/** The check never fails, because a follower without a source still serves relaxed reads. */
function reportFollower(
  status: FollowerStatus,
): ServiceHealth & { readonly details: FollowerHealth } {
  const { state, source, version, lagMs, error } = status;
  const replication = replicationOf(status);
  return {
    name: "follower",
    check: replication === "healthy" ? "ok" : "warn",
    replication,
    details: {
      state,
      source,
      version,
      source_version: status.sourceVersion,
      lag_seconds: lagMs === undefined ? undefined : lagMs / 1000,
      fork_version: status.forkTs,
      error: error?.code,
      cause: state === "diverged" || state === "outdated" ? error?.message : undefined,
    },
  };
}

function replicationOf(status: FollowerStatus): ReplicationStatus {
  const { state, error, lagMs = 0, canConfirm, version, sourceVersion } = status;
  if (state === "copying") return "lagging";
  if (state !== "following" || error !== undefined) return "broken";
  // A backup target cannot tell an idle primary from a lost one, so old data alone are no fault there.
  const mayBeIdle = !canConfirm && version >= sourceVersion;
  return lagMs > LAG_WARN_MS && !mayBeIdle ? "lagging" : "healthy";
}

function addFollowerMetrics(registry: Metrics, status: () => FollowerStatus): void {
  registry.gauge("kvs_follower_failing", () => Number(replicationOf(status()) !== "healthy"));
  registry.gauge("kvs_follower_lag_seconds", () => (status().lagMs ?? NaN) / 1000);
  registry.gauge("kvs_follower_version", () => status().version);
  registry.gauge("kvs_follower_source_version", () => status().sourceVersion);
}
