import { type Trace } from "@kvs/env";
import { IDLE_SERVICE, type Service } from "../base/service.ts";
import { type RaftFigures } from "../nodes/cluster-control.ts";
import { type NodeRole } from "../nodes/node-role.ts";
import { BACKLOG_MS_MAX } from "../replication/admission-queue.ts";

/** A longer delay counts as being behind. A leader that keeps up stays well below it. */
const BEHIND_MS: number = 2 * BACKLOG_MS_MAX;
/** The warning begins and ends only after this time, so that one large write does not cause it. */
const CHANGE_MS = 3000;
/** The most commit indexes that are kept. Beyond that, each new one replaces the newest. */
const MARKS_MAX = 1024;

/** A member's backlog in `GET /health`. */
export interface BacklogHealth {
  /** How long the oldest write has been waiting to be applied, or to enter the leader's log. */
  readonly seconds: number;
}

/** Reports in health, the log and a metric that a member applies writes slower than they arrive. */
export function backlogService(role: NodeRole, trace: Trace): Service {
  if (role.type !== "member") return IDLE_SERVICE;
  const monitor = new BacklogMonitor(trace);
  const seconds = (): number => Math.round(monitor.delayMs) / 1000;
  return {
    ...IDLE_SERVICE,
    sweep: (nowMs) => monitor.sample(role.raftFigures(), nowMs),
    health: () => {
      const details: BacklogHealth = { seconds: seconds() };
      return { name: "backlog", check: monitor.isWarning ? "warn" : "ok", details };
    },
    addMetrics: (registry) => {
      registry.gauge("kvs_cluster_backlog_seconds", seconds);
    },
  };
}

class BacklogMonitor {
  delayMs = 0;
  isWarning = false;
  readonly #trace: Trace;
  /** The commit indexes of earlier samples that are not applied yet, oldest first. */
  #marks: { readonly index: number; readonly atMs: number }[] = [];
  #sampledMs: number | undefined;
  /** Grows with the time spent behind, up to `CHANGE_MS`, and shrinks with any other time. */
  #behindMs = 0;

  constructor(trace: Trace) {
    this.#trace = trace;
  }

  sample({ commitIndex, appliedIndex, admissionWaitMs }: RaftFigures, nowMs: number): void {
    if (this.#marks.length >= MARKS_MAX) this.#marks.pop();
    this.#marks.push({ index: commitIndex, atMs: nowMs });
    this.#marks = this.#marks.filter(({ index }) => index > appliedIndex);
    this.delayMs = Math.max(admissionWaitMs, nowMs - (this.#marks[0]?.atMs ?? nowMs));
    // A pause of the process counts as one short interval.
    const elapsedMs = Math.min(nowMs - (this.#sampledMs ?? nowMs), BEHIND_MS);
    this.#sampledMs = nowMs;
    const changeMs = this.delayMs > BEHIND_MS ? elapsedMs : -elapsedMs;
    this.#behindMs = Math.min(Math.max(this.#behindMs + changeMs, 0), CHANGE_MS);
    if (this.#behindMs !== (this.isWarning ? 0 : CHANGE_MS)) return;
    this.isWarning = !this.isWarning;
    if (!this.isWarning)
      return this.#trace.event("info", "server.cluster", "this node has caught up with its writes");
    const message =
      "this node applies writes slower than they arrive; " +
      "check whether its volume is throttled, or it lacks memory or processor time";
    const fields = { delayMs: Math.round(this.delayMs), entries: commitIndex - appliedIndex };
    this.#trace.event("warn", "server.cluster", message, fields);
  }
}
