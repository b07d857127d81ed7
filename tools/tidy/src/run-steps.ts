/**
 * Runs the steps of `npm test` so that every core is busy and none is crowded.
 *
 * Each core has a lane for steps that compute, and one further lane takes the steps that mostly wait for disks and timers. More
 * lanes would finish no sooner, and would starve real clusters into elections. A lane takes the longest step that is ready, so
 * the run ends with short ones.
 */
import { childrenProcessorMs, processorMs } from "./processor-time.ts";

/** What a step found. */
export interface StepResult {
  readonly passed: number;
  readonly failed: number;
  /** A few words for the step's line: "412 tests". */
  readonly note?: string;
  /** Shown in full if anything failed. */
  readonly output: string;
  /** The tests that ran. */
  readonly tests?: readonly TestTime[];
}

/** The processor time of one test, with its hooks and the programs that it started. */
export interface TestTime {
  /** Relative to the root. */
  readonly file: string;
  readonly name: string;
  readonly processorMs: number;
}

/** One check, or the tests of one project. */
export interface Step {
  readonly name: string;
  /** Says what it found; throwing counts as one failure. */
  readonly run: () => StepResult | Promise<StepResult>;
  /** The name of a step that must have passed before this one starts. If that one fails, so does this one. */
  readonly after?: string;
}

/** How long a step took. */
export interface StepTime {
  readonly wallMs: number;
  /** That of the programs that the step started. */
  readonly processorMs: number;
}

export interface EndedStep extends StepResult, StepTime {
  readonly name: string;
}

export interface RunOptions {
  readonly print: (text: string) => void;
  readonly cores: number;
  /** The times of an earlier run, by the names of its steps. A step without one starts late. */
  readonly expected: ReadonlyMap<string, StepTime>;
  /** Once aborted, no further step starts. */
  readonly stop?: AbortSignal;
}

const NAME_COLUMNS = 22;
const LONGEST_TESTS = 30;
/**
 * A step that uses less than this share of a core is one that mostly waits. Times are recorded with three lanes on two cores,
 * where a step that never waits gets only a half to two thirds of a core.
 */
const COMPUTING_SHARE = 0.45;

/**
 * Runs the steps, each whatever the others found. Prints a line as each ends, then the longest tests, and the closing line last.
 *
 * @returns the steps that ran, and whether nothing failed and nothing was left out.
 */
export async function runSteps(
  steps: readonly Step[],
  options: RunOptions,
): Promise<{ readonly isGreen: boolean; readonly ended: readonly EndedStep[] }> {
  const { print } = options;
  const startMs = performance.now();
  print(`     ${"step".padEnd(NAME_COLUMNS)}    wall processor`);
  const ended = await new Lanes(steps, options).run();
  const isWhole = ended.length === steps.length;
  if (!isWhole) print("Stopped before the end.");
  for (const line of describeLongestTests(ended)) print(line);
  const failures = ended.filter(({ failed }) => failed > 0);
  if (failures.length > 0) print(`FAIL ${failures.map(({ name }) => name).join(", ")}: see above`);
  print(
    `${minutes(performance.now() - startMs)} minutes, ${minutes(processorMs())} processor minutes`,
  );
  const passed = ended.reduce((sum, step) => sum + step.passed, 0);
  const failed = ended.reduce((sum, step) => sum + step.failed, isWhole ? 0 : 1);
  print(`${passed} passed, ${failed} failed`);
  return { isGreen: failed === 0, ended };
}

class Lanes {
  readonly #options: RunOptions;
  /** The steps that have not started: first those that others wait for, then the longest. */
  readonly #left: Step[];
  readonly #running = new Set<Promise<void>>();
  readonly #ended: EndedStep[] = [];
  /** The children's processor time that has been charged to steps. */
  #chargedMs = childrenProcessorMs();

  constructor(steps: readonly Step[], options: RunOptions) {
    const awaited = new Set(steps.map(({ after }) => after));
    const rankOf = ({ name }: Step): number =>
      awaited.has(name) ? Number.MAX_SAFE_INTEGER : (options.expected.get(name)?.wallMs ?? 0);
    this.#options = options;
    this.#left = steps.toSorted((a, b) => rankOf(b) - rankOf(a));
  }

  async run(): Promise<EndedStep[]> {
    const computing = Array.from({ length: this.#options.cores }, () => this.#runLane(false));
    await Promise.all([...computing, this.#runLane(true)]);
    return this.#ended;
  }

  /** A lane prefers its own kind of steps, and helps with the other kind when none of its own is ready. */
  async #runLane(prefersWaiting: boolean): Promise<void> {
    while (this.#options.stop?.aborted !== true) {
      const ready = this.#left.filter(
        ({ after }) => after === undefined || this.#ended.some(({ name }) => name === after),
      );
      const step = ready.find((each) => this.#mostlyWaits(each) === prefersWaiting) ?? ready[0];
      if (step === undefined) {
        if (this.#left.length === 0 || this.#running.size === 0) return;
        await Promise.race(this.#running);
        continue;
      }
      this.#left.splice(this.#left.indexOf(step), 1);
      const running = this.#runStep(step).finally(() => this.#running.delete(running));
      this.#running.add(running);
      await running;
    }
  }

  #mostlyWaits({ name }: Step): boolean {
    const time = this.#options.expected.get(name);
    return time !== undefined && time.processorMs < COMPUTING_SHARE * time.wallMs;
  }

  async #runStep({ name, run, after }: Step): Promise<void> {
    const startMs = performance.now();
    // A failed build leaves old programs behind, and tests of those would be remembered as passed.
    const result = this.#ended.some((step) => step.name === after && step.failed > 0)
      ? { passed: 0, failed: 1, output: `It did not run, because ${after} failed.` }
      : await tryStep(run);
    // The system adds a child's time at the moment at which it ends, so what is new belongs to the step that just ended.
    const usedMs = childrenProcessorMs() - this.#chargedMs;
    this.#chargedMs += usedMs;
    const ended = { ...result, name, wallMs: performance.now() - startMs, processorMs: usedMs };
    this.#ended.push(ended);
    this.#options.print(describeStep(ended));
    if (result.failed > 0) this.#options.print(indent(result.output));
  }
}

async function tryStep(run: Step["run"]): Promise<StepResult> {
  try {
    return await run();
  } catch (error) {
    const output = error instanceof Error ? (error.stack ?? error.message) : String(error);
    return { passed: 0, failed: 1, output };
  }
}

function describeStep(step: EndedStep): string {
  const verdict = step.failed === 0 ? "ok  " : "FAIL";
  const times = `${seconds(step.wallMs)}  ${seconds(step.processorMs)}`;
  const note = step.note === undefined ? "" : `  ${step.note}`;
  return `${verdict} ${step.name.padEnd(NAME_COLUMNS)}${times}${note}`;
}

function describeLongestTests(steps: readonly EndedStep[]): string[] {
  const lines = steps
    .flatMap(({ tests = [] }) => tests)
    .toSorted((a, b) => b.processorMs - a.processorMs)
    .slice(0, LONGEST_TESTS)
    .map((test) => `${seconds(test.processorMs)}  ${test.file}: ${test.name}`);
  return lines.length === 0 ? [] : ["The longest tests, by processor time:", ...lines];
}

function seconds(durationMs: number): string {
  return `${(durationMs / 1000).toFixed(1)} s`.padStart(8);
}

function minutes(durationMs: number): string {
  return (durationMs / 60_000).toFixed(1);
}

function indent(output: string): string {
  return output.trimEnd().replaceAll(/^(?=.)/gm, "     ");
}
