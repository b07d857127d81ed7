/**
 * Runs drawn changes against test files, and decides which failures they caused.
 *
 * 1. A file notices a change only if it passes without the change, and fails again when it runs
 *    alone with it. So a broken test never counts, and neither does a single flaky failure.
 * 2. A test hangs only if it takes far longer than any test of its file does without the change.
 * 3. A change is `unseen` only if every file has passed it.
 */
import { type Change } from "./change.ts";
import { isDeep } from "./test-files.ts";
import { type Verdict, tryChanges } from "./trial.ts";
import { type Outcome } from "./try-all.ts";

/** How tests run. The times are counted as `runLimited` does, for each test by itself. */
export interface TrialSettings {
  /** The value of `TEST_SEEDS`. */
  readonly seedFactor: number;
  /** After this time, a test is stopped and its file is measured without changes. */
  readonly suspectMs: number;
  /** After this time, a test of the unchanged sources hangs. */
  readonly baselineLimitMs: number;
}

export const USUAL_TIERS: TrialSettings = {
  seedFactor: 1,
  suspectMs: 20_000,
  baselineLimitMs: 600_000,
};
/** Changes that reach the deep tier rarely hang, and measuring one of its files is expensive. */
const DEEP_TIER: TrialSettings = {
  seedFactor: 10,
  suspectMs: 900_000,
  baselineLimitMs: 3_600_000,
};

/** Node.js never unloads a test file, so one process cannot run all files of a large package. */
const BATCH_FILES = 30;
/** A test with a change may take this many times as long as the slowest test of its file without. */
const SLOWDOWN_MAX = 3;

export class DrawnTrials {
  readonly #settings: TrialSettings;
  /** The results without changes, of the files that have failed with some. */
  readonly #baselines: Map<string, Promise<Verdict>> = new Map();
  /** The limit of each test in the files that have passed without changes. */
  readonly #limitsMs: Map<string, number> = new Map();

  constructor(settings: TrialSettings) {
    this.#settings = settings;
  }

  /** Runs the files with one change, until one of them notices it. */
  async tryAlone(change: Change, files: readonly string[]): Promise<Outcome> {
    const [outcome] = await Array.fromAsync(this.tryTogether([change], files));
    return outcome!;
  }

  /**
   * Runs the files once with all changes, and yields the outcome of each change as soon as it is
   * known. A change that is noticed is left out of the remaining files.
   */
  async *tryTogether(
    changes: readonly Change[],
    files: readonly string[],
  ): AsyncGenerator<Outcome> {
    const left = new Set(changes);
    const broken: string[] = [];
    for (let next = 0; next < files.length && left.size > 0;) {
      const batch = files.slice(next, next + BATCH_FILES);
      const limitsMs = batch.map((file) => this.#limitsMs.get(file) ?? 0);
      const verdict = await this.#run(
        [...left],
        batch,
        Math.max(this.#settings.suspectMs, ...limitsMs),
      );
      if (verdict.type === "unseen") {
        next += batch.length;
        continue;
      }
      const file = verdict.failedFile ?? batch[0]!;
      next += batch.indexOf(file) + 1;
      if (!(await this.#passesUnchanged(file))) {
        broken.push(file);
        continue;
      }
      for await (const outcome of this.#bisect([...left], file)) {
        left.delete(outcome.change);
        yield outcome;
      }
    }
    for (const change of left) {
      yield broken.length === 0
        ? { change, type: "unseen", reason: `${files.length} test files pass` }
        : {
            change,
            type: "unfit",
            reason: `the unchanged sources fail in ${broken.join(", ")}; all other files pass`,
          };
    }
  }

  /** Yields the changes with which a file fails. */
  async *#bisect(changes: readonly Change[], file: string): AsyncGenerator<Outcome> {
    const { type, reason } = await this.#run(changes, [file], this.#limitsMs.get(file)!);
    if (type === "unseen") return;
    if (changes.length === 1) {
      yield { change: changes[0]!, type, reason: `${file}: ${reason}`, failedFile: file };
      return;
    }
    const middle = changes.length >> 1;
    yield* this.#bisect(changes.slice(0, middle), file);
    yield* this.#bisect(changes.slice(middle), file);
  }

  /** Runs a file without changes, at most once, and derives the limit of its tests. */
  async #passesUnchanged(file: string): Promise<boolean> {
    const { suspectMs, baselineLimitMs } = this.#settings;
    const { type, longestTestMs = 0 } = await this.#baselines.getOrInsertComputed(file, () =>
      this.#run([], [file], baselineLimitMs),
    );
    if (type !== "unseen") return false;
    this.#limitsMs.set(file, SLOWDOWN_MAX * longestTestMs + suspectMs / 2);
    return true;
  }

  #run(changes: readonly Change[], files: readonly string[], limitMs: number): Promise<Verdict> {
    const { seedFactor } = this.#settings;
    return tryChanges(changes, { type: "tests", files, name: "", seedFactor, limitMs });
  }
}

/** The test files that survivors run against. */
interface FurtherTests {
  /** These run first, with their usual seeds. */
  readonly usual: readonly string[];
  /** Lists the files that run in the deep tier, for the changed sources. */
  readonly listDeep: (sources: readonly string[]) => readonly string[];
}

/**
 * Runs survivors against the deep tier, and yields one outcome for each. Survivors in different
 * files run together, because most of them pass again and the deep tier takes hours.
 */
export async function* tryDeepTier(
  survivors: readonly Change[],
  tests: FurtherTests,
): AsyncGenerator<Outcome> {
  const usual = new DrawnTrials(USUAL_TIERS);
  const deep = new DrawnTrials(DEEP_TIER);
  for (const group of groupAcrossFiles(survivors)) {
    const left: Change[] = [];
    for await (const outcome of usual.tryTogether(group, tests.usual)) {
      if (outcome.failedFile === undefined) left.push(outcome.change);
      else yield outcome;
    }
    const files = tests.listDeep(left.map(({ file }) => file));
    for await (const outcome of deep.tryTogether(left, files)) {
      if (outcome.type !== "noticed") {
        yield outcome;
        continue;
      }
      // The file may belong to another survivor's package, and so be new to this change.
      const { change, failedFile, reason } = outcome;
      const again = await usual.tryAlone(change, isDeep(failedFile!) ? [] : [failedFile!]);
      yield again.type === "noticed"
        ? again
        : { change, type: "deep", reason: `only the deep tier notices it: ${reason}` };
    }
  }
}

/** Splits changes into groups with at most one for each file, in which one could hide another. */
function groupAcrossFiles(changes: readonly Change[]): Change[][] {
  const groups: Change[][] = [];
  for (const inFile of Map.groupBy(changes, ({ file }) => file).values()) {
    for (const [index, change] of inFile.entries()) (groups[index] ??= []).push(change);
  }
  return groups;
}
