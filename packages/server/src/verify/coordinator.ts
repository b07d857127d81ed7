/**
 * Drives verifications for one term of a leader. run-plan.ts decides what comes next.
 *
 *   leader:  commits the run and a step ─────────────▶ collects the reports ──▶ judges ──▶ commits the next step
 *   copies:        meet that batch ──▶ snapshot ──▶ read ──▶ report ──┘
 *
 * 1. The run is committed with each step, so the next leader repeats at most that step, under a new id.
 * 2. A caller learns of a run, and a node of an action, only after it is committed. A leader may be the node that it stops.
 * 3. The server's sweep is the only clock. Time in which the leader stood still counts against no node.
 */
import { toHex } from "@kvs/codec/internal";
import { type KvsError, Mutex, isKvsError, within } from "@kvs/env/internal";
import {
  type Answers,
  type RequestOf,
  type VerifyReport,
  notLeader,
  protocolError,
} from "@kvs/protocol/internal";
import { type DatabaseEngine } from "@kvs/query/engine";
import { type Ledger, type RowChanges } from "./ledger.ts";
import { OpenStep } from "./open-step.ts";
import { type Order, newPass, nextOrder, takeStep } from "./run-plan.ts";
import { type ReportFacts, finalReport, runningReport, wrongLeadersIn } from "./run-report.ts";
import { Schedule, type VerifySettings } from "./schedule.ts";
import { type KnownCopy, type MemberRole, type VerifiedNode } from "./verified-node.ts";
import {
  type LeaderReply,
  type NodeReport,
  type Run,
  type Site,
  copyId,
  isAction,
  listsSite,
  reportedNames,
} from "./verify-messages.ts";
import { type Worker } from "./worker.ts";

const PART_BYTES: number = 256 << 10;
/** A node that shows no progress for this long is left out. A simulation may lower it to a few reports. */
const SILENCE_MS = 15_000;
const SILENCE_MS_MIN = 4000;
/** How often a step is ordered again for the nodes that have missed it. */
const MISSES_MAX = 3;
/** The pause after a failed commit, and the most that one sweep adds to the age of a step. */
const PAUSE_MS = 1000;
/** Anybody with the role `backup` can introduce a standby, so their number has a bound. */
const SITES_MAX = 8;
const STANDBY_NODES_MAX = 100;
/** How long a run waits for a standby that has never reported. It allows for one report that times out. */
const INTRODUCTION_MS = 5000;

export interface CoordinatorDependencies {
  readonly node: VerifiedNode;
  readonly role: MemberRole;
  readonly engine: DatabaseEngine;
  readonly ledger: Ledger;
  readonly worker: Worker;
  readonly settings: () => VerifySettings;
}

export class Coordinator {
  readonly #deps: CoordinatorDependencies;
  readonly #schedule: Schedule;
  /** Held while the run changes, and while rows are written. It is not held while a step is awaited. */
  readonly #changing = new Mutex();
  #run: Run | undefined;
  #open: OpenStep | undefined;
  #working: Promise<void> | undefined;
  /** Why the last commit failed, and when to try again. */
  #failure: { readonly error: KvsError; readonly untilMs: number } | undefined;
  /** The callers of this run may not have fetched its verdict when the next run ends. */
  #previous: VerifyReport | undefined;
  /** The run that has waited for an unknown standby, or still does, and what ends that wait. */
  #introduction: { readonly run: Run; readonly end: () => void } | undefined;
  #sweptMs = Infinity;
  #isClosed = false;

  constructor(deps: CoordinatorDependencies) {
    this.#deps = deps;
    this.#schedule = new Schedule(deps.node.environment.clock);
    const stored = deps.ledger.get("verifyRun");
    this.#run = stored && (JSON.parse(JSON.stringify(stored)) as Run);
  }

  get engine(): DatabaseEngine {
    return this.#deps.engine;
  }

  get running(): VerifyReport | undefined {
    return this.#run && runningReport(this.#run, this.#facts());
  }

  async verify({ runId, waitMs }: RequestOf<"verify">): Promise<Answers["verify"]> {
    const { node, ledger } = this.#deps;
    if (runId !== undefined && runId === this.#run?.id) {
      await within(node.environment.clock, waitMs, this.#work());
      if (this.#isClosed) throw notLeader(undefined);
      if (this.#failure !== undefined) throw this.#failure.error;
    }
    const reports = [ledger.get("verifyLast"), this.#previous, this.running];
    const report = reports.find((each) => each !== undefined && each.id === runId);
    return report ? { report, isPoll: true } : { report: await this.#join(), isPoll: false };
  }

  async repair(name: string): Promise<VerifyReport> {
    const known = this.#known();
    const copy = known.find((each) => each.name === name);
    if (known.length === 1)
      throw protocolError(
        "BAD_OPTION",
        "a single server has no other copy of its data; restore a backup instead",
      );
    if (copy !== undefined) return this.#join(copy.id);
    const names = known.map((each) => each.name).join(", ");
    throw protocolError(
      "BAD_OPTION",
      `no node that holds data is named ${name.slice(0, 100)}; the nodes with data are ${names}`,
    );
  }

  isOpenStep(stepId: string | undefined): boolean {
    return stepId !== undefined && stepId === this.#open?.step.id;
  }

  /** Takes the report of a node whose name is proven. */
  async take(report: NodeReport): Promise<LeaderReply> {
    const { name, site, timeline } = report;
    if (site !== undefined) {
      // A diverged standby, or that of another cluster, gets no order.
      if (timeline !== this.#deps.node.history().at(-1)?.id)
        return { isAwaited: false, isHurried: false };
      await this.#introduce(site);
    }
    const [id, open] = [copyId(name, site), this.#open];
    open?.take(id, report);
    if (open?.awaits(id) !== true) return { isAwaited: false, isHurried: false };
    return {
      isAwaited: this.isOpenStep(report.stepId),
      isHurried: this.#run?.isHurried === true,
      step: open.isCommitted && isAction(open.step.task) ? open.step : undefined,
    };
  }

  /** Forgets the standby that has a node of this name. @returns Whether there was one. */
  async forget(name: string): Promise<boolean> {
    const id = this.#known().find((each) => each.name === name && each.kind === "standby")?.id;
    if (id === undefined) return false;
    const stays = (site: Site): boolean => site.names.every((each) => copyId(each, site) !== id);
    const gone = this.#sites.find((site) => !stays(site))!;
    await this.#changing.run(() => this.#commit({ verifySites: this.#sites.filter(stays) }));
    for (const each of gone.names) this.#open?.forget(copyId(each, gone));
    return true;
  }

  sweep(nowMs: number): void {
    this.#open?.age(Math.max(0, Math.min(nowMs - this.#sweptMs, PAUSE_MS)));
    this.#sweptMs = nowMs;
    if (nowMs < (this.#failure?.untilMs ?? 0)) return;
    if (this.#run !== undefined || this.#deps.ledger.hasPermit || this.#due()) void this.#work();
  }

  /** A commit may wait for a majority until the node closes, so only the file of a single server is waited for. */
  close(): Promise<void> | undefined {
    this.#isClosed = true;
    this.#open?.abandon();
    this.#introduction?.end();
    return this.#isAlone ? this.#working : undefined;
  }

  /** Starts a run or joins the running one, at full speed. A repair begins the comparison anew, under the same id. */
  async #join(repaired?: string): Promise<VerifyReport> {
    const report = await this.#changing.run(async () => {
      const run = this.#run;
      if (repaired !== undefined && run?.repair?.id !== repaired) {
        if (run?.repair !== undefined)
          throw protocolError(
            "CLUSTER_CHANGING",
            "another node is being repaired; wait for that repair with: kvsctl cluster verify",
          );
        const repair = { id: repaired, secret: this.#draw(16) };
        await this.#begin({
          ...this.#newRun(false),
          ...(run && { id: run.id, wrongLeaders: run.wrongLeaders, doubted: run.doubted }),
          repair,
        });
      } else if (run === undefined) await this.#begin(this.#newRun(false));
      else if (!run.isHurried) {
        run.isHurried = true;
        await this.#save({ verifyRun: run });
      }
      return this.running!;
    });
    void this.#work();
    return report;
  }

  #newRun(isScheduled: boolean): Run {
    const { node, ledger } = this.#deps;
    const last = ledger.get("verifyLast");
    const pass = newPass(this.#known(), (this.#run?.pass ?? last)?.copies ?? []);
    pass.confirmed = this.#run?.pass.confirmed ?? ledger.get("verifyConfirmed");
    const startedMs = node.environment.clock.wallMs();
    return {
      id: this.#draw(8),
      isScheduled,
      startedMs,
      isHurried: !isScheduled,
      pass,
      repeatCount: 0,
      wrongLeaders: last ? wrongLeadersIn(last) : [],
    };
  }

  async #begin(run: Run): Promise<void> {
    await this.#save({ verifyRun: run });
    this.#run = run;
    this.#open?.abandon();
    this.#log("info", "a verification has started", { run: run.id, scheduled: run.isScheduled });
  }

  #work(): Promise<void> {
    this.#working ??= this.#drive()
      .catch((error: unknown) => {
        if (!isKvsError(error)) throw error;
        this.#failure = {
          error,
          untilMs: this.#deps.node.environment.clock.monotonicMs() + PAUSE_MS,
        };
      })
      .finally(() => (this.#working = this.#open = undefined));
    return this.#working;
  }

  async #drive(): Promise<void> {
    await this.#changing.run(() => this.#keepSchedule());
    const partBytes = this.#threshold("partBytes", PART_BYTES);
    for (let missCount = 0; ;) {
      await this.#awaitIntroduction();
      const run = await this.#changing.run(() => this.#advance(partBytes));
      if (run === undefined) return;
      const open = this.#open!;
      await open.ended;
      if (this.#isClosed) return;
      this.#open = undefined;
      if (run === this.#run)
        missCount = takeStep(run, open, this.#known(), missCount < MISSES_MAX) ? 0 : missCount + 1;
    }
  }

  /** A short run could end before a new standby's first report, as after a switch of sites. */
  async #awaitIntroduction(): Promise<void> {
    const run = this.#run;
    if (run === undefined || run === this.#introduction?.run) return;
    if (this.#isClosed || hasStandby(run.pass.copies) || !this.#hasUnknownStandby(run)) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#introduction = { run, end: resolve };
    await within(this.#deps.node.environment.clock, INTRODUCTION_MS, promise);
  }

  #hasUnknownStandby({ pass }: Run): boolean {
    const isExpected = pass.feedsStandby === true || this.#deps.role.namesStandby();
    return isExpected && !hasStandby(this.#known());
  }

  async #keepSchedule(): Promise<void> {
    const { node, ledger } = this.#deps;
    if (this.#run !== undefined) return;
    if (ledger.hasPermit) await this.#commit({ verifyStep: undefined });
    const due = this.#due();
    if (due === "run") await this.#begin(this.#newRun(true));
    if (due === "mark") await this.#save({ verifySince: node.environment.clock.wallMs() });
  }

  #due(): ReturnType<Schedule["due"]> {
    const { ledger, settings } = this.#deps;
    return this.#schedule.due(
      settings().intervalMs,
      ledger.get("verifySince"),
      ledger.get("verifyLast"),
    );
  }

  /** Orders the next step, or ends the run. @returns The run, if it goes on. */
  async #advance(partBytes: number): Promise<Run | undefined> {
    const run = this.#run;
    if (run === undefined) return undefined;
    const order = nextOrder(run, {
      known: this.#known(),
      leader: this.#deps.node.name(),
      partBytes,
    });
    await (order === undefined ? this.#finish(run) : this.#order(run, order));
    return order && run;
  }

  async #order(run: Run, { task, copies }: Order): Promise<void> {
    const { worker, settings } = this.#deps;
    const bytesPerSecond = run.isHurried ? 0 : Math.ceil(settings().bytesPerSecond);
    const step = { id: this.#draw(16), task, copies: copies.map(({ id }) => id), bytesPerSecond };
    const open = new OpenStep(
      step,
      Math.max(SILENCE_MS_MIN, this.#threshold("silenceMs", SILENCE_MS)),
      copies.filter(({ kind }) => kind === "standby").map(({ id }) => id),
    );
    const isAlone = this.#isAlone;
    this.#open = open;
    // A batch of two rows is never applied together with others, so a snapshot behind it is exact.
    await this.#save({ verifyRun: run, verifyStep: step });
    open.isCommitted = true;
    if (isAlone && !this.#isClosed) worker.takeAlone(step);
    if (!isAction(task)) return;
    const nodes = copies.map(({ name }) => name).join();
    this.#log(task.type === "release" ? "info" : "warn", `a node ${task.type} was requested`, {
      run: run.id,
      nodes,
    });
  }

  async #finish(run: Run): Promise<void> {
    const { node, ledger } = this.#deps;
    const endedMs = node.environment.clock.wallMs();
    const report = finalReport(run, {
      ...this.#facts(),
      endedMs,
      known: this.#known(),
      hasUnknownStandby: this.#hasUnknownStandby(run),
    });
    this.#previous = ledger.get("verifyLast");
    await this.#save({
      verifyRun: undefined,
      verifyStep: undefined,
      verifyLast: report,
      verifySince: endedMs,
      verifyConfirmed: run.pass.confirmed,
    });
    this.#run = undefined;
    this.#schedule.noteRun();
    const verdict = report.verdict!;
    const nodes = report.copies
      .filter(({ state }) => state !== "agrees")
      .map(({ name, state }) => `${name}: ${state}`)
      .join(", ");
    for (const name of run.wrongLeaders)
      this.#log("error", "a node was the leader while its data was wrong", {
        run: run.id,
        nodes: name,
      });
    for (const name of run.doubted ?? [])
      this.#log("warn", "a node's data differed in a row that could not be identified", {
        run: run.id,
        nodes: name,
      });
    const level = ({ ok: "info", incomplete: "warn", failed: "error" } as const)[verdict];
    this.#log(level, "a verification has ended", { run: run.id, verdict, nodes });
  }

  async #introduce(site: Site): Promise<void> {
    if (listsSite(this.#sites, site)) return;
    await this.#changing.run(async () => {
      const others = this.#sites.filter(({ id }) => id !== site.id);
      const nodeCount = [site, ...others].flatMap(({ names }) => names).length;
      if (others.length >= SITES_MAX || nodeCount > STANDBY_NODES_MAX)
        throw protocolError(
          "BAD_OPTION",
          `a primary can verify at most ${SITES_MAX} standbys with ${STANDBY_NODES_MAX} ` +
            "nodes in total; remove a standby with: kvsctl cluster remove",
        );
      if (!listsSite(this.#sites, site)) await this.#commit({ verifySites: [...others, site] });
    });
    this.#introduction?.end();
  }

  get #sites(): readonly Site[] {
    return this.#deps.ledger.get("verifySites") ?? [];
  }

  /** All copies, under distinct names. */
  #known(): KnownCopy[] {
    const { node, role } = this.#deps;
    const known = new Map(role.copies().map((copy) => [copy.name, copy]));
    const isFree = (name: string): boolean =>
      !known.has(name) && node.file.members.every((each) => each.name !== name);
    for (const site of this.#sites) {
      for (const own of new Set(site.names)) {
        const id = copyId(own, site);
        const name = reportedNames(own, site).find(isFree) ?? id;
        known.set(name, { id, name, kind: "standby" });
      }
    }
    return [...known.values()];
  }

  get #isAlone(): boolean {
    return this.#known().length === 1 && (this.#run?.pass.copies.length ?? 1) === 1;
  }

  async #save(changes: RowChanges): Promise<void> {
    if (this.#isClosed) throw notLeader(undefined);
    await (this.#isAlone ? this.#deps.ledger.keep(changes) : this.#commit(changes));
    this.#failure = undefined;
  }

  /** Every request here may be repeated, so a commit with an unknown outcome sends its caller to the next leader. */
  async #commit(changes: RowChanges): Promise<void> {
    const { ledger, engine, role } = this.#deps;
    try {
      await ledger.commit(engine, changes);
    } catch (error) {
      const hasMoved =
        isKvsError(error) && (error.outcome === "unknown" || role.engine() !== engine);
      throw hasMoved ? notLeader(undefined) : role.explain(error);
    }
  }

  #facts(): ReportFacts {
    const { node, role } = this.#deps;
    return {
      leader: node.name(),
      dataBytes: node.state.store.stats().dataBytes,
      stepBytes: this.#open?.doneBytes,
      backup: role.backup(),
    };
  }

  #threshold(name: string, usual: number): number {
    return this.#deps.node.environment.hooks.threshold?.(`verify.${name}`, usual) ?? usual;
  }

  #draw(byteCount: number): string {
    return toHex(this.#deps.node.environment.random.fill(new Uint8Array(byteCount)));
  }

  #log(
    level: "info" | "warn" | "error",
    message: string,
    fields: Record<string, string | boolean>,
  ): void {
    this.#deps.node.environment.trace.event(level, "server.verify", message, fields);
  }
}

function hasStandby(copies: readonly KnownCopy[]): boolean {
  return copies.some(({ kind }) => kind === "standby");
}
