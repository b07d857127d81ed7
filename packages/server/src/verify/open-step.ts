import {
  type Failure,
  type NodeReport,
  type Outcome,
  type Step,
  isAction,
} from "./verify-messages.ts";

/** How long a node may take to reach a step, and how long a repair may go without copying, as it does while the new store opens. */
const PATIENCE_MS = 600_000;
/** Anybody with the role `backup` can report progress for ever. So a standby gets this many times what the cluster needs, and an allowance. */
export const STANDBY_FACTOR = 4;
export const FORGOTTEN: Failure = { type: "failed", reason: "its standby was removed" };
const SILENT: Failure = {
  type: "failed",
  reason: "it did not respond: it is down, is unreachable, or runs a version without verification",
};
const STUCK: Failure = {
  type: "failed",
  reason: "it is lagging too far behind, or is making no progress",
};
const TOO_LARGE: Failure = {
  type: "failed",
  reason: "its verification report is larger than the limit",
};
/** The texts of outcomes are stored with the run, which must fit into one row with those of all standby nodes. */
const STANDBY_TEXTS_MAX = 32_768;

/** A step whose reports the leader is collecting. Every copy gets exactly one outcome. */
export class OpenStep {
  readonly step: Step;
  readonly outcomes: Map<string, Outcome> = new Map();
  /** The latest report of each copy, up to the one that brought its outcome. */
  readonly reports: Map<string, NodeReport> = new Map();
  /** No action is handed out before the step is committed, and no time counts. */
  isCommitted = false;
  readonly #ended = Promise.withResolvers<void>();
  readonly #silenceMs: number;
  readonly #aliveMs = new Map<string, number>();
  #workedMs = 0;
  #ageMs = 0;
  readonly #standbyIds: ReadonlySet<string>;
  /** For how long the step has waited for nodes of the cluster itself. */
  #clusterMs = 0;

  constructor(step: Step, silenceMs: number, standbyIds: readonly string[] = []) {
    this.#standbyIds = new Set(standbyIds);
    this.step = step;
    this.#silenceMs = silenceMs;
  }

  get ended(): Promise<void> {
    return this.#ended.promise;
  }

  /** The bytes that the slowest of the reporting copies has done. */
  get doneBytes(): number {
    const working = [...this.reports.values()].filter(({ stepId }) => stepId === this.step.id);
    return working.length === 0 ? 0 : Math.min(...working.map(({ doneBytes }) => doneBytes));
  }

  awaits(id: string): boolean {
    return this.step.copies.includes(id) && !this.outcomes.has(id);
  }

  take(id: string, report: NodeReport): void {
    if (!this.awaits(id)) return;
    const { task } = this.step;
    const before = this.reports.get(id);
    this.reports.set(id, report);
    if (report.isStalled && !isAction(task)) {
      this.#settle(id, {
        type: "damaged",
        reason: `it cannot apply commits because its store is damaged (${report.damage})`,
      });
    } else if (report.stepId !== this.step.id || report.outcome === undefined) {
      if (this.#notesProgress(report, before)) this.#aliveMs.set(id, this.#ageMs);
    } else if ("reason" in report.outcome || report.outcome.type === task.type)
      this.#settle(id, this.#isTooLarge(id, report.outcome) ? TOO_LARGE : report.outcome);
  }

  /** Lets time pass, and gives up on the copies that show no progress. */
  age(elapsedMs: number): void {
    if (!this.isCommitted) return;
    this.#ageMs += elapsedMs;
    const { copies, task } = this.step;
    if (copies.some((id) => !this.outcomes.has(id) && !this.#standbyIds.has(id)))
      this.#clusterMs = this.#ageMs;
    const isOverdue =
      task.type !== "repair" && this.#ageMs > STANDBY_FACTOR * this.#clusterMs + PATIENCE_MS;
    for (const id of copies) {
      const isLate = isOverdue || this.#ageMs - (this.#aliveMs.get(id) ?? 0) > this.#silenceMs;
      if (isLate && !this.outcomes.has(id)) this.#settle(id, this.reports.has(id) ? STUCK : SILENT);
    }
  }

  forget(id: string): void {
    if (this.awaits(id)) this.#settle(id, FORGOTTEN);
  }

  abandon(): void {
    this.#ended.resolve();
  }

  /** A part beyond the ordered ones would move the run past rows that no other copy has read. */
  #isTooLarge(id: string, outcome: Outcome): boolean {
    const { task } = this.step;
    if (task.type === "rows" && outcome.type === "rows" && outcome.parts.length > task.partsMax)
      return true;
    return (
      this.#standbyIds.has(id) &&
      JSON.stringify({ ...outcome, parts: undefined }).length > STANDBY_TEXTS_MAX
    );
  }

  #notesProgress(report: NodeReport, before: NodeReport | undefined): boolean {
    if (report.stepId !== this.step.id)
      return report.advance !== before?.advance && this.#ageMs < PATIENCE_MS;
    const hasWorked = report.stepId !== before?.stepId || report.doneBytes !== before.doneBytes;
    if (hasWorked) this.#workedMs = this.#ageMs;
    return (
      hasWorked || (this.step.task.type === "repair" && this.#ageMs - this.#workedMs < PATIENCE_MS)
    );
  }

  #settle(id: string, outcome: Outcome): void {
    this.outcomes.set(id, outcome);
    if (this.outcomes.size === this.step.copies.length) this.#ended.resolve();
  }
}
