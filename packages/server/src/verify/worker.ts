/**
 * Takes the steps of verifications on one node, and reports to the leader.
 *
 * 1. A snapshot is taken only while the store publishes the very batch that holds the step. `ClusterRows` learns of a
 *    lone batch just before the store does, so the worker listens to the store for that one batch, and puts pay nothing.
 *    A step that arrives in another way, inside a copy or from the disk at a start, is reported as missed.
 * 2. A node has one job. It ends with the next step, when the leader no longer waits for it, or when no leader answers.
 * 3. A sound node outside a run sends nothing.
 * 4. A primary knows a standby only from its reports, so a standby node reports as soon as it has data that do not list it.
 */
import { ManyFields, ignoreFailure, isKvsError, withoutCode, yieldTurn } from "@kvs/env/internal";
import { protocolError } from "@kvs/protocol/internal";
import { type RepairResult } from "../follow/node-integrity.ts";
import { Job } from "./job.ts";
import { type Ledger } from "./ledger.ts";
import { type VerifiedNode } from "./verified-node.ts";
import {
  type Action,
  type LeaderReply,
  type NodeReport,
  type Outcome,
  type Site,
  type Step,
  copyId,
  isAction,
  listsSite,
} from "./verify-messages.ts";

const REPORT_MS = 1000;
/** The pause after a final refusal. A new step ends it. */
const REFUSED_MS = 10_000;
/** A job that no leader has asked for during this time is given up, with its snapshot. */
const ORPHANED_MS = 60_000;
const MISSED: Outcome = {
  type: "missed",
  reason: "it restarted or replaced its store during the verification, or cannot apply commits",
};

export class Worker extends ManyFields {
  readonly #node: VerifiedNode;
  readonly #ledger: Ledger;
  readonly #send: (report: NodeReport) => Promise<LeaderReply>;
  readonly #unsubscribe: () => void;
  readonly #reading = new Set<Promise<void>>();
  #seenStepId: string | undefined;
  #job: Job | undefined;
  /** Set while the job waits for its batch. */
  #listening: { readonly sinceMs: number; readonly stop: () => void } | undefined;
  /** A new leader orders a repair again, and must get the result of the first order. */
  #repair: { readonly runId: string; readonly result: Promise<RepairResult> } | undefined;
  /** The folder of the store in which a step has met damage since the pages were last read from their start. */
  #damagedPath: string | undefined;
  #awaitedMs = 0;
  #dueMs = 0;
  #advance: number | undefined;
  #isSending = false;
  #isClosed = false;

  constructor(
    node: VerifiedNode,
    ledger: Ledger,
    send: (report: NodeReport) => Promise<LeaderReply>,
  ) {
    super();
    this.#node = node;
    this.#ledger = ledger;
    this.#send = send;
    this.#unsubscribe = node.accounts.clusterRows.onChange(() => this.#look());
    this.#look();
  }

  get id(): string {
    return copyId(this.#node.name(), this.#site);
  }

  get hasFoundDamage(): boolean {
    return this.#damagedPath === this.#node.state.path;
  }

  /** Takes a step that is in no batch. A single server compares with nobody, so any snapshot will do. */
  takeAlone(step: Step): void {
    if (isAction(step.task)) this.#reportNow();
    else this.#read(this.#begin(step));
  }

  sweep(nowMs: number): void {
    if (this.#listening !== undefined && nowMs - this.#listening.sinceMs > 2 * REPORT_MS) {
      this.#stopListening();
      this.#end(this.#job!, MISSED);
    }
    if (nowMs - this.#awaitedMs > ORPHANED_MS) this.#drop();
    if (nowMs < this.#dueMs) return;
    const before = this.#advance;
    this.#advance = this.#node.state.store.publishedTs + this.#node.copiedBytes();
    const isCatchingUp = before !== undefined && before !== this.#advance && this.#node.isLagging();
    const isWithdrawn = this.#node.integrity.whyWithdrawn !== undefined;
    if (this.#job !== undefined || isWithdrawn || isCatchingUp || this.#isUnknown)
      this.#reportNow();
  }

  /** Resolves when no job reads the store any more. `NodeIntegrity` ends a repair. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#unsubscribe();
    this.#drop();
    await Promise.all(this.#reading);
  }

  get #site(): Site | undefined {
    const { role } = this.#node;
    return role.type === "standby" ? role.site : undefined;
  }

  /** Whether this is a node of a standby that has yet to introduce itself. */
  get #isUnknown(): boolean {
    const site = this.#site;
    if (site === undefined || this.#node.history().length === 0) return false;
    return !listsSite(this.#ledger.get("verifySites") ?? [], site);
  }

  #introduce(): void {
    if (this.#isUnknown) this.#reportNow();
  }

  #look(): void {
    const step = this.#ledger.get("verifyStep");
    if (this.#site !== undefined) this.#node.environment.clock.defer(() => this.#introduce());
    if (step?.id === this.#seenStepId) return;
    this.#seenStepId = step?.id;
    if (step?.id === this.#job?.step.id) return;
    this.#drop();
    if (step === undefined || !step.copies.includes(this.id)) return;
    const { environment, state, accounts } = this.#node;
    const job = this.#begin(step);
    if (isAction(step.task)) return environment.clock.defer(() => this.#reportNow());
    const { store } = state;
    const stop = store.onBatch((batch) => {
      if (batch === undefined) return;
      this.#stopListening();
      const isExact =
        store === state.store &&
        accounts
          .keysIn(batch)
          ?.some(([key, text]) => key === "verifyStep" && text === accounts.clusterRows.get(key));
      if (isExact === true) this.#read(job);
      else this.#end(job, MISSED);
    });
    this.#listening = { sinceMs: environment.clock.monotonicMs(), stop };
  }

  #begin(step: Step): Job {
    const { environment } = this.#node;
    this.#drop();
    this.#awaitedMs = environment.clock.monotonicMs();
    this.#dueMs = Math.min(this.#dueMs, this.#awaitedMs + REPORT_MS);
    return (this.#job = new Job(environment, step));
  }

  /** It may run inside the store's publication of a batch, so it only opens the snapshot, and reads in a later turn. */
  #read(job: Job): void {
    const { environment, state } = this.#node;
    const [{ store }, { task }] = [state, job.step];
    const work = async (): Promise<Outcome> => {
      if (isAction(task)) return MISSED;
      const snapshot = store.snapshot();
      await yieldTurn(environment.clock);
      return job.read(task, store, snapshot);
    };
    const reading = work()
      .catch(ignoreFailure)
      .then((outcome) => {
        this.#reading.delete(reading);
        this.#end(job, store === state.store ? (outcome ?? MISSED) : MISSED);
      });
    this.#reading.add(reading);
  }

  async #act(action: Action): Promise<Outcome> {
    const { integrity } = this.#node;
    try {
      if (action.type === "quarantine")
        await integrity.quarantine("its data differs from the majority's");
      if (action.type === "release") await integrity.release();
      if (action.type !== "repair") return { type: action.type };
      const onProgress = ({ copiedBytes }: { readonly copiedBytes: number }): void => {
        if (this.#job !== undefined) this.#job.doneBytes = copiedBytes;
      };
      if (this.#repair?.runId !== action.runId)
        this.#repair = { runId: action.runId, result: integrity.repair({ ...action, onProgress }) };
      return { type: "repair", oldFilesPath: (await this.#repair.result).evidencePath };
    } catch (error) {
      if (!isKvsError(error)) throw error;
      return { type: "failed", reason: withoutCode(error).slice(0, 2000) };
    }
  }

  #end(job: Job, outcome: Outcome): void {
    const { task } = job.step;
    if (outcome.type === "damaged" || (outcome.type === "pages" && outcome.damagedCount > 0))
      this.#damagedPath = this.#node.state.path;
    else if (outcome.type === "pages" && task.type === "pages" && task.from === 0)
      this.#damagedPath = undefined;
    job.outcome = outcome;
    if (job === this.#job) this.#node.environment.clock.defer(() => this.#reportNow());
  }

  #drop(): void {
    this.#stopListening();
    this.#job?.stop.cancel(protocolError("SHUTTING_DOWN", "the verification step has ended"));
    this.#job = undefined;
  }

  #stopListening(): void {
    this.#listening?.stop();
    this.#listening = undefined;
  }

  #reportNow(): void {
    if (!this.#isSending && !this.#isClosed) void this.#report();
  }

  async #report(): Promise<void> {
    const { clock } = this.#node.environment;
    const [job, report] = [this.#job, this.#describe()];
    this.#isSending = true;
    this.#dueMs = clock.monotonicMs() + REPORT_MS;
    try {
      const reply = await this.#send(report);
      if (job === this.#job && !this.#isClosed) this.#obey(reply);
    } catch (error) {
      if (!isKvsError(error)) throw error;
      const isFinal = isKvsError(error, "PROTOCOL_UNKNOWN_CODE", "FORBIDDEN", "BAD_OPTION");
      if (isFinal && this.#job === undefined) this.#dueMs += REFUSED_MS;
    }
    this.#isSending = false;
    const outcome = this.#job?.outcome;
    if (outcome !== undefined && (outcome !== report.outcome || job !== this.#job))
      this.#reportNow();
  }

  #obey({ isAwaited, isHurried, step }: LeaderReply): void {
    if (step !== undefined && isAction(step.task)) {
      const job = this.#job?.step.id === step.id ? this.#job : this.#begin(step);
      job.acting ??= this.#act(step.task).then((outcome) => this.#end(job, outcome));
    } else if (!isAwaited) return this.#drop();
    this.#awaitedMs = this.#node.environment.clock.monotonicMs();
    if (isHurried && this.#job !== undefined) this.#job.isHurried = true;
  }

  #describe(): NodeReport {
    const [node, job] = [this.#node, this.#job];
    const { integrity, file } = node;
    const copiedAt = file.copiedAtMs === undefined ? "" : `@${file.copiedAtMs}`;
    return {
      name: node.name(),
      site: this.#site,
      timeline: node.history().at(-1)?.id,
      store: `${file.identity?.nodeId ?? 0}-${file.stateNumber}${copiedAt}`,
      isQuarantined: integrity.isQuarantined,
      isStalled: integrity.isStalled,
      damage: integrity.damage?.code,
      feedsStandby: node.feedsStandby(),
      advance: this.#advance ?? 0,
      stepId: job?.step.id,
      doneBytes: job?.doneBytes ?? 0,
      outcome: job?.outcome,
    };
  }
}
