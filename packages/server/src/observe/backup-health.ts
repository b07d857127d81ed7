import { type Clock } from "@kvs/env";
import type { NodeBackupStatus } from "../backup/node-backup.ts";
import { type CheckStatus } from "../base/check-status.ts";
import { type MetricName } from "../base/metric-table.ts";
import { type Metrics } from "../base/metrics.ts";
import { IDLE_SERVICE, type Service } from "../base/service.ts";
import { type NodeRole } from "../nodes/node-role.ts";

/** Commits that wait this much longer than the upload interval mean that the target hangs or is too slow, even if no request has failed yet. */
const LAG_WARN_MS = 10_000;

/** The continuous backup in `GET /health`. Only the leader has more than `state` and `held_bytes`. */
export interface BackupHealth {
  readonly state: NodeBackupStatus["state"];
  readonly held_bytes: number;
  readonly timeline?: number | undefined;
  /** How long the oldest commit that is not in the target has waited. */
  readonly lag_seconds?: number | undefined;
  /** Absent while there is none. */
  readonly full_backup_age_seconds?: number | undefined;
  readonly proof_age_seconds?: number | undefined;
  /** The code of the failure. Its message names the target, so it is only in the log. */
  readonly error?: string | undefined;
}

export interface BackupReport {
  /** Never `fail`: a node whose backup fails still serves its clients. */
  readonly check: CheckStatus;
  readonly health: BackupHealth;
}

/** Shows the continuous backup in health and metrics. The node itself runs the backup, and closes it. */
export function backupService(role: NodeRole, clock: Clock): Service {
  return {
    ...IDLE_SERVICE,
    addMetrics: (registry) => addBackupMetrics(registry, clock, role),
    health: () => {
      const status = role.backupStatus();
      if (status === undefined) return undefined;
      const { check, health } = reportBackup(status, clock.wallMs());
      return { name: "backup", check, details: health };
    },
  };
}

export function reportBackup(status: NodeBackupStatus, nowMs: number): BackupReport {
  const { state, lagMs, lastGapMs, uploadIntervalMs = 0 } = status;
  const ageOf = (atMs: number | undefined): number | undefined =>
    atMs === undefined ? undefined : secondsOf(Math.max(0, nowMs - atMs));
  const isInGap = state === "starting" && lastGapMs !== undefined;
  return {
    check:
      state === "failing" || isInGap || (lagMs ?? 0) > uploadIntervalMs + LAG_WARN_MS
        ? "warn"
        : "ok",
    health: {
      state,
      held_bytes: status.heldBytes,
      timeline: status.timeline,
      lag_seconds: lagMs === undefined ? undefined : secondsOf(lagMs),
      full_backup_age_seconds: ageOf(status.lastFullBackupMs),
      proof_age_seconds: ageOf(status.lastProofMs),
      error: status.error?.code,
    },
  };
}

function addBackupMetrics(registry: Metrics, clock: Clock, role: NodeRole): void {
  const gauge = (name: MetricName, read: (report: BackupReport) => number | undefined): void =>
    registry.gauges(name, () => {
      const status = role.backupStatus();
      return status === undefined ? [] : [[{}, read(reportBackup(status, clock.wallMs())) ?? NaN]];
    });
  gauge("kvs_backup_failing", ({ check }) => Number(check !== "ok"));
  gauge("kvs_backup_held_bytes", ({ health }) => health.held_bytes);
  gauge("kvs_backup_lag_seconds", ({ health }) => health.lag_seconds);
  gauge("kvs_backup_full_age_seconds", ({ health }) => health.full_backup_age_seconds);
  gauge("kvs_backup_proof_age_seconds", ({ health }) => health.proof_age_seconds);
}

function secondsOf(ms: number): number {
  return Math.round(ms) / 1000;
}
