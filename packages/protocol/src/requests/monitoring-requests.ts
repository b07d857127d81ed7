/**
 * The requests with which monitors watch the node that is asked: docs/operating/metrics.md. A node answers them without a
 * leader. They show no data and are repeated every few seconds, so the audit log records only their refusals.
 */
import { documentAnswer } from "./operation-requests.ts";
import { writeTextIfAny } from "./request-fields.ts";
import type { RequestRows } from "./request-row.ts";

export type MonitoringRequest =
  | { readonly type: "health" }
  /** `after` is the `next` of an earlier answer. */
  | { readonly type: "history"; readonly after: string | undefined }
  | { readonly type: "diagnostics" }
  | { readonly type: "backups" };

export interface MonitoringAnswers {
  /** The body of `GET /health`, and the program's `version`. */
  readonly health: object;
  readonly history: NodeHistory;
  readonly backups: BackupOverview;
  /** `metrics` is the body of `GET /metrics`. */
  readonly diagnostics: Partial<ProgramDiagnostics> & { readonly metrics: string };
}

/** What only the program of a server knows for a bug report: docs/operating/diagnose.md. It has no data and no secrets. */
export interface ProgramDiagnostics {
  readonly versions: object;
  readonly settings: object;
  /** The latest lines, the oldest first. */
  readonly log: readonly object[];
}

/** What a node remembers of the last hour. Times are milliseconds since 1970 on its clock. */
export interface NodeHistory {
  readonly node: string;
  readonly nowMs: number;
  /** The time between two samples. */
  readonly intervalMs: number;
  /** Both lists have the oldest item first. */
  readonly samples: readonly NodeSample[];
  readonly events: readonly NodeEvent[];
  /** Give it as `after` to get only what is newer. A node that has restarted since then answers with all that it has. */
  readonly next: string;
}

/** The work of a node in the interval that ends at `atMs`, and its state then. A figure that is unknown is absent. */
export interface NodeSample {
  readonly atMs: number;
  /** Requests for keys and documents, in all protocols. A batch counts once. */
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
  readonly errorsPerSecond: number;
  /** Of those reads and writes, estimated from a histogram. */
  readonly latencyP50Ms?: number | undefined;
  readonly latencyP99Ms?: number | undefined;
  readonly connections: number;
  /** Committed entries that the node has not applied; on the leader, those that the member furthest behind lacks. */
  readonly lagEntries?: number | undefined;
  /** On a standby node or a read replica: how old its data may be. */
  readonly lagMs?: number | undefined;
  /** 100 is one core. */
  readonly processorPercent?: number | undefined;
  readonly memoryBytes?: number | undefined;
  readonly diskBytes?: number | undefined;
  readonly cacheHitPercent?: number | undefined;
}

/** A change of the cluster that a node has seen. Only the leader sees that a member falls silent or answers again. */
export interface NodeEvent {
  readonly atMs: number;
  readonly type:
    | "started"
    | "leaderLost"
    | "electionStarted"
    | "leaderElected"
    | "memberAdded"
    | "memberRemoved"
    | "memberChanged"
    | "memberSilent"
    | "memberAnswers";
  /** The node that the event is about. */
  readonly member: string;
  /** Of `leaderLost`, the term that the leader had. Otherwise the term at that moment. */
  readonly term: number;
  /** Of `memberAdded` and `memberChanged`: the member's role, or `replica`. */
  readonly role?: string | undefined;
}

/** The continuous backup as a node knows it. Only the leader knows more than the state and the target. */
export interface BackupOverview {
  readonly node: string;
  /** `off`: the node has no target. `following`: it does not lead. `starting`: there is no full backup yet. */
  readonly state: "off" | "following" | "starting" | "ok" | "failing";
  /** The URL, without credentials. */
  readonly target?: string | undefined;
  readonly isEncrypted?: boolean | undefined;
  /** How long the oldest commit that is not in the target has waited. */
  readonly lagMs?: number | undefined;
  /** When a restore last matched the source, in milliseconds since 1970. */
  readonly lastProofMs?: number | undefined;
  readonly error?: BackupFailure | undefined;
  /** Absent until the target has been listed. */
  readonly window?: BackupWindow | undefined;
  /** Why the last listing failed. */
  readonly windowError?: BackupFailure | undefined;
}

interface BackupFailure {
  readonly code: string;
  readonly message: string;
}

/** What `kvsctl backup list` shows, as of a listing at `listedMs`. The newest range ends with the newest upload. */
interface BackupWindow {
  readonly listedMs: number;
  readonly ranges: readonly {
    readonly timeline: number;
    readonly fromMs: number;
    readonly toMs: number;
    readonly isNewest: boolean;
  }[];
  readonly fullBackups: readonly {
    readonly timeline: number;
    readonly completedMs: number;
    readonly bytes: number;
    readonly storedBytes: number;
  }[];
  readonly problems: readonly BackupFailure[];
}

const OF_NODE = { access: "admin", scope: "cluster", audit: { recorded: "ifDenied" } } as const;

export const MONITORING_ROWS: RequestRows<{
  health: 45;
  history: 46;
  backups: 47;
  diagnostics: 48;
}> = {
  health: {
    code: 45,
    ...OF_NODE,
    targets: [{ scope: "server" }],
    fields: 0,
    write: () => undefined,
    read: () => ({ type: "health" }),
    answer: documentAnswer(),
  },
  history: {
    code: 46,
    ...OF_NODE,
    targets: [{ scope: "server", operation: "metrics" }],
    fields: 1,
    write: (frame, { after }) => writeTextIfAny(frame, after),
    read: (reader) => ({ type: "history", after: reader.textIfAny() }),
    answer: documentAnswer(),
  },
  backups: {
    code: 47,
    ...OF_NODE,
    targets: [{ scope: "server" }],
    fields: 0,
    write: () => undefined,
    read: () => ({ type: "backups" }),
    answer: documentAnswer(),
  },
  diagnostics: {
    code: 48,
    ...OF_NODE,
    // The right of a scraper, `metrics`, must not cover settings, or a log that names collections and fields.
    targets: [{ scope: "server" }],
    fields: 0,
    write: () => undefined,
    read: () => ({ type: "diagnostics" }),
    answer: documentAnswer(),
  },
};
