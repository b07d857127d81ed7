import { type VerifyReport, type VerifyStatus } from "@kvs/protocol";
import { type Metrics } from "../base/metrics.ts";
import { IDLE_SERVICE, type Service } from "../base/service.ts";
import { type NodeRole } from "../nodes/node-role.ts";
import { withoutNames } from "../verify/run-report.ts";
import { VERIFY_DEFAULTS, type VerifySchedule } from "../verify/schedule.ts";
import { type Verifier } from "../verify/verifier.ts";

/** Verifications in `GET /health`. It names no key and no collection. */
export interface VerifyHealth {
  /** Both are of the last run, and absent before the first. */
  readonly verdict?: VerifyReport["verdict"];
  readonly ended_ms?: number | undefined;
  readonly running: boolean;
  /** Both are about this node. */
  readonly quarantined: boolean;
  readonly damaged: boolean;
}

/** Drives the node's verifier, and shows it in health and metrics. The check never fails, because a restart cures nothing. */
export function verifyService(
  { verifier }: NodeRole,
  settings: VerifySchedule | undefined,
): Service {
  if (verifier === undefined) return IDLE_SERVICE;
  verifier.settings = {
    intervalMs: settings?.intervalMs ?? VERIFY_DEFAULTS.intervalMs,
    bytesPerSecond: settings?.bytesPerSecond ?? VERIFY_DEFAULTS.bytesPerSecond,
  };
  return {
    ...IDLE_SERVICE,
    addMetrics: (registry) => addVerifyMetrics(registry, verifier),
    sweep: (nowMs) => verifier.sweep(nowMs),
    health: () => {
      const details = healthOf(verifier);
      const { verdict = "ok", quarantined, damaged } = details;
      return {
        name: "verify",
        check: verdict !== "ok" || quarantined || damaged ? "warn" : "ok",
        details,
      };
    },
  };
}

/** The answer to `verifyStatus`. Only a caller who may start a run sees its keys. */
export function verifyStatusOf({ verifier }: NodeRole, mayVerify: boolean): VerifyStatus {
  const status = verifier?.status() ?? {};
  if (mayVerify) return status;
  const { running, last } = status;
  return {
    ...(running && { running: withoutNames(running) }),
    ...(last && { last: withoutNames(last) }),
  };
}

function healthOf(verifier: Verifier): VerifyHealth {
  const { running, last } = verifier.status();
  return {
    ...(last && { verdict: last.verdict, ended_ms: last.endedMs }),
    running: running !== undefined,
    quarantined: verifier.isQuarantined,
    damaged: verifier.isDamaged,
  };
}

function addVerifyMetrics(registry: Metrics, verifier: Verifier): void {
  registry.gauges("kvs_verify_verdict", () =>
    ["ok", "failed", "incomplete"].map((verdict) => [
      { verdict },
      Number(healthOf(verifier).verdict === verdict),
    ]),
  );
  registry.gauge(
    "kvs_verify_last_timestamp_seconds",
    () => (healthOf(verifier).ended_ms ?? 0) / 1000,
  );
  registry.gauge("kvs_verify_interval_seconds", () => verifier.settings.intervalMs / 1000);
  registry.gauge("kvs_verify_running", () => Number(healthOf(verifier).running));
  registry.gauge("kvs_node_quarantined", () => Number(verifier.isQuarantined));
  registry.gauge("kvs_node_damaged", () => Number(verifier.isDamaged));
}
