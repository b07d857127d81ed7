import { randomInt } from "node:crypto";
import { activeChanges } from "@kvs/mutants-tool";
import { type SimRequest, UsageError } from "./command-line.ts";
import { type Job, JobProcess } from "./jobs.ts";
import { type SeedTask, runSeed } from "./run-seed.ts";
import {
  CRASH_IMAGES,
  CRASH_POINTS,
  CRASH_POINTS_IN_RECOVERY,
  type Scenario,
  type SeedResult,
} from "./scenario.ts";
import { Schedule, type Turn } from "./schedule.ts";
import { type Summary, Tally } from "./tally.ts";

/** What surrounds a command. */
export interface SimContext {
  print(text: string): void;
  warn(text: string): void;
  /** The program of a job's process. It calls `serveSeeds` with the scenarios of the request. */
  readonly jobProgram: string;
  /** Ends the command early. Its running seeds are abandoned, and it prints its summary. */
  readonly stop?: AbortSignal;
}

/** Random first seeds stay below this, so that they are short enough to be read to a colleague. */
const DRAWN_SEED_MAX = 2 ** 32;
/** A seed is a complete run of at most this long, else nobody can run many. */
const SEED_MAX_MS = 10_000;
/** The failed seeds of a scenario that a search repeats in its summary. */
const SUMMARIZED_SEEDS_MAX = 5;

/**
 * The commands `pnpm sim` and `pnpm fuzz`.
 *
 * @param parse Reads the arguments of the command.
 * @returns The exit code: 0 if all seeds were well, 1 if any was not, 2 for a mistake in the call.
 */
export async function simulate(parse: () => SimRequest, context: SimContext): Promise<number> {
  try {
    const request = parse();
    const firstSeed = request.seed ?? randomInt(DRAWN_SEED_MAX);
    context.print(`${titleOf(request, firstSeed)}\n`);
    const runner = new SeedRunner(request, firstSeed, context);
    await runner.run();
    context.print(runner.describe());
    return runner.hasFailed ? 1 : 0;
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    if (error.exitCode === 0) context.print(`${error.message}\n`);
    else context.warn(`${error.message}\n`);
    return error.exitCode;
  }
}

/** Gives the seeds of a request to its jobs, and counts and reports their results. */
class SeedRunner {
  readonly #request: SimRequest;
  readonly #context: SimContext;
  readonly #schedule: Schedule;
  readonly #tallies: ReadonlyMap<Scenario, Tally>;
  readonly #startMs = performance.now();
  #hasFailed = false;
  #isOver = false;

  constructor(request: SimRequest, firstSeed: number, context: SimContext) {
    const { scenarios, seeds = Infinity } = request;
    this.#request = request;
    this.#context = context;
    this.#schedule = new Schedule(scenarios, firstSeed, seeds);
    this.#tallies = new Map(scenarios.map((each) => [each, new Tally(each.faultKinds)]));
  }

  get hasFailed(): boolean {
    return this.#hasFailed;
  }

  async run(): Promise<void> {
    const { scenarios, seeds = Infinity, minutes, isSearch } = this.#request;
    const length = Math.min(this.#request.jobs, seeds * scenarios.length);
    const jobs = Array.from({ length }, () => this.#createJob());
    const { promise: stopped, resolve: stop } = Promise.withResolvers<void>();
    // A search ends on time. A simulation lets its last seeds finish.
    const timer =
      isSearch && minutes !== undefined ? setTimeout(stop, minutes * 60_000) : undefined;
    this.#context.stop?.addEventListener("abort", () => stop());
    try {
      await Promise.race([Promise.all(jobs.map((job) => this.#feed(job))), stopped]);
    } finally {
      this.#isOver = true;
      clearTimeout(timer);
      await Promise.all(jobs.map((job) => job.close()));
    }
  }

  /** The closing lines of the command. */
  describe(): string {
    const wallSeconds = (performance.now() - this.#startMs) / 1000;
    if (this.#request.isSearch) return this.#describeSearch(wallSeconds);
    const summary = this.#tallies.get(this.#request.scenarios[0]!)!.summary(wallSeconds);
    return this.#request.isJson ? `${JSON.stringify(summary)}\n` : textOf(summary);
  }

  /** A single job runs in this process, where a debugger can reach it, unless it needs its own. */
  #createJob(): Job {
    const { scenarios, jobs, isSearch, mutant, timeoutSeconds } = this.#request;
    const needsMutant = mutant !== undefined && !activeChanges().some(({ id }) => id === mutant);
    if (jobs > 1 || isSearch || needsMutant) {
      const program = this.#context.jobProgram;
      return new JobProcess({ program, mutant: needsMutant ? mutant : undefined, timeoutSeconds });
    }
    return {
      prepare: () => Promise.resolve(),
      run: (task) => runSeed(scenarios, task),
      close: () => Promise.resolve(),
    };
  }

  /** Runs one seed after the other in a job. */
  async #feed(job: Job): Promise<void> {
    while (this.#wantsSeed()) {
      await job.prepare();
      const turn = this.#wantsSeed() ? this.#schedule.start(performance.now()) : undefined;
      if (turn === undefined) return;
      const task = taskOf(this.#request, turn);
      const result = await job.run(task);
      if (this.#isOver) return;
      this.#schedule.finish(turn, performance.now());
      this.#report(turn, task, result);
    }
  }

  #wantsSeed(): boolean {
    const { minutes = Infinity, isBailing } = this.#request;
    if (this.#isOver || this.#schedule.isExhausted || (isBailing && this.#hasFailed)) return false;
    return performance.now() - this.#startMs < minutes * 60_000;
  }

  #report({ scenario, seed, startMs }: Turn, task: SeedTask, result: SeedResult): void {
    const { isSearch, isTwice, mutant } = this.#request;
    const elapsedMs = (performance.now() - startMs) / (isTwice ? 2 : 1);
    if (elapsedMs > SEED_MAX_MS && !isSearch) {
      this.#context.warn(`seed ${seed} took ${Math.round(elapsedMs / 1000)} s\n`);
    }
    this.#tallies.get(scenario)!.addSeed(seed, result);
    if (result.violations.length === 0) return;
    this.#hasFailed = true;
    const name = isSearch ? `seed ${seed} of ${scenario.name}` : `seed ${seed}`;
    for (const violation of result.violations) {
      this.#context.print(`VIOLATION ${name}: ${violation}\n`);
    }
    this.#context.print(`replay: ${replayCommand(task, mutant)}\n`);
  }

  /** A line for each scenario, one for each seed that was abandoned, and the totals. */
  #describeSearch(wallSeconds: number): string {
    const nowMs = performance.now();
    const lines = [`${"scenario".padEnd(14)}  seeds  seconds  failed`];
    let seeds = 0;
    let failed = 0;
    for (const [scenario, tally] of this.#tallies) {
      const seconds = Math.round(this.#schedule.usedMs(scenario, nowMs) / 1000);
      const some = tally.summary(wallSeconds).failedSeeds.slice(0, SUMMARIZED_SEEDS_MAX);
      lines.push(
        scenario.name.padEnd(14) +
          String(tally.seeds).padStart(7) +
          String(seconds).padStart(9) +
          String(tally.failures).padStart(8) +
          (some.length === 0 ? "" : `  ${some.join(", ")}`) +
          (some.length < tally.failures ? ", …" : ""),
      );
      seeds += tally.seeds;
      failed += tally.failures;
    }
    for (const { scenario, seed, startMs } of this.#schedule.running) {
      const seconds = Math.round((nowMs - startMs) / 1000);
      lines.push(`seed ${seed} of ${scenario.name} was stopped unfinished after ${seconds} s`);
    }
    lines.push(
      `${seeds} ${plural("seed", seeds)} in ${Math.round(wallSeconds)} s, ${failed} failed`,
    );
    return `${lines.join("\n")}\n`;
  }
}

function taskOf(request: SimRequest, { scenario, seed }: Turn): SeedTask {
  const { isTwice, historyPath, tracePath } = request;
  const nodes = scenario.hasNodes === true ? request.nodes : undefined;
  return { scenario: scenario.name, seed, nodes, isTwice, historyPath, tracePath };
}

/** The command that runs one seed again, with what matters for its outcome. */
function replayCommand(task: SeedTask, mutant: string | undefined): string {
  return [
    `pnpm sim --scenario ${task.scenario} --seed ${task.seed}`,
    ...(task.nodes === undefined ? [] : [`--nodes ${task.nodes}`]),
    ...(mutant === undefined ? [] : [`--mutant ${mutant}`]),
    ...(task.isTwice ? ["--twice"] : []),
  ].join(" ");
}

function titleOf(request: SimRequest, firstSeed: number): string {
  const { scenarios, seeds, minutes, mutant, jobs } = request;
  const isOne = scenarios.length === 1;
  const subject = isOne ? `scenario ${scenarios[0]!.name}` : `${scenarios.length} scenarios`;
  const count =
    seeds === undefined
      ? "as many seeds as fit"
      : `${seeds} ${plural("seed", seeds)}${isOne ? "" : " each"}`;
  return [
    `${subject}, first seed ${firstSeed}, ${count}`,
    ...(minutes === undefined ? [] : [`at most ${minutes} min`]),
    ...(jobs === 1 ? [] : [`${jobs} processes`]),
    ...(mutant === undefined ? [] : [`mutant ${mutant}`]),
    `Node ${process.versions.node}`,
  ].join(", ");
}

function textOf(summary: Summary): string {
  const { seeds, violations, operations, simulatedSeconds, hash } = summary;
  const lines = [
    `${seeds} ${plural("seed", seeds)}, ${violations} ${plural("violation", violations)}, ` +
      `${operations} operations in ${simulatedSeconds} simulated seconds`,
    `trace hash ${hash}`,
    ...crashesText(summary),
    ...countsText("faults", summary.faults),
    ...countsText("probes", summary.probes),
    ...countsText("rare branches", summary.buggifySites),
    ...Object.entries(summary.figures ?? {}).map(([name, values]) => figureText(name, values)),
  ];
  return `${lines.join("\n")}\n`;
}

function crashesText({ faults, wallSeconds }: Summary): string[] {
  const points = faults[CRASH_POINTS] ?? 0;
  if (points === 0) return [];
  const perSecond = Math.round(points / Math.max(1, wallSeconds));
  return [
    `${points} crash points, ${faults[CRASH_POINTS_IN_RECOVERY]} of them in recovery, ` +
      `${faults[CRASH_IMAGES]} different images recovered; ${perSecond} crash points a second`,
  ];
}

/** @param values Ascending. */
function figureText(name: string, values: readonly number[]): string {
  if (values.length === 1) return `${name}: ${values[0]}`;
  const at = (share: number): number => values[Math.ceil(values.length * share) - 1]!;
  return `${name}: of ${values.length}, half ${at(0.5)}, 99 % ${at(0.99)}, all ${at(1)}`;
}

function countsText(title: string, counts: Readonly<Record<string, number>>): string[] {
  const entries = Object.entries(counts);
  if (entries.length === 0) return [];
  return [`${title}: ${entries.map(([name, count]) => `${name} ${count}`).join(", ")}`];
}

function plural(word: string, count: number): string {
  return count === 1 ? word : `${word}s`;
}
