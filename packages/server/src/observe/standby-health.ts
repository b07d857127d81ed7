import { type StandbyStatus } from "@kvs/protocol";
import { type CheckStatus } from "../base/check-status.ts";
import { type Metrics } from "../base/metrics.ts";

/** The site's role in `GET /health`. The lag of a standby is in `FollowerHealth`. */
export interface StandbyHealth extends Pick<StandbyStatus, "role" | "state" | "cause"> {
  /** The last commit that a diverged node shares with the primary. */
  readonly fork_version?: number | undefined;
}

export interface StandbyReport {
  /** Never `fail`: the node still serves reads, and a restart would not help. */
  readonly check: CheckStatus;
  readonly health: StandbyHealth;
}

/** `undefined` for a primary that knows no other site. */
export function reportStandby(status: StandbyStatus | undefined): StandbyReport | undefined {
  if (status === undefined || (status.role === "primary" && status.otherSite === undefined)) {
    return undefined;
  }
  const { role, state, cause, forkVersion } = status;
  return {
    check: state === "active" || state === "following" ? "ok" : "warn",
    health: { role, state, cause, fork_version: forkVersion },
  };
}

export function addStandbyMetrics(registry: Metrics, status: () => StandbyStatus): void {
  registry.gauge(
    "kvs_standby_role",
    "Role of this node's site: 0 primary, 1 fenced, 2 standby.",
    () => ["primary", "fenced", "standby"].indexOf(status().role),
  );
  registry.gauge("kvs_standby_failing", "Whether the check standby of health warns: 1 or 0.", () =>
    Number(reportStandby(status())?.check === "warn"),
  );
}
