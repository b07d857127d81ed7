import { type StandbyStatus } from "@kvs/protocol";
import { type Metrics } from "../base/metrics.ts";
import { IDLE_SERVICE, type Service, type ServiceHealth } from "../base/service.ts";
import { type NodeRole } from "../nodes/node-role.ts";

/** The site's role in `GET /health`. The lag of a standby is in `FollowerHealth`. */
export interface StandbyHealth extends Pick<StandbyStatus, "role" | "state" | "cause"> {
  /** The last commit that a diverged node shares with the primary. */
  readonly fork_version?: number | undefined;
}

/** Shows the role of the node's site in health and metrics, and passes the calls of the site's other nodes on. */
export function standbyService(role: NodeRole): Service {
  const health = (): ServiceHealth | undefined => reportStandby(role.site?.status());
  return {
    ...IDLE_SERVICE,
    addMetrics: (registry) => {
      if (health() !== undefined) addStandbyMetrics(registry, () => role.site!.status());
    },
    health,
    answerNode: (request) => role.site?.answerPeer(request),
  };
}

/**
 * `undefined` for a primary that knows no other site. The check never fails, because the node still serves reads, and a
 * restart would not help.
 */
function reportStandby(
  status: StandbyStatus | undefined,
): (ServiceHealth & { readonly details: StandbyHealth }) | undefined {
  if (status === undefined || (status.role === "primary" && status.otherSite === undefined)) {
    return undefined;
  }
  const { role, state, cause, forkVersion } = status;
  return {
    name: "standby",
    check: state === "active" || state === "following" ? "ok" : "warn",
    details: { role, state, cause, fork_version: forkVersion },
  };
}

function addStandbyMetrics(registry: Metrics, status: () => StandbyStatus): void {
  registry.gauge("kvs_standby_role", () => ["primary", "fenced", "standby"].indexOf(status().role));
  registry.gauge("kvs_standby_failing", () => Number(reportStandby(status())?.check === "warn"));
}
