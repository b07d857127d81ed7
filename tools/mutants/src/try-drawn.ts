/** Runs a drawn change against the test files that execute it, until one fails or the time is up. */
import { type Change } from "./change.ts";
import { type TestFile } from "./test-map.ts";
import { type Trial, type Verdict, tryChanges } from "./trial.ts";
import { type Outcome } from "./try-all.ts";

/** Most changes fail the first few tests. A short first batch also ends an endless loop early. */
const FIRST_BATCH_MS = 3000;
const BATCH_GROWTH = 3;
/** A batch may take twice its recorded time, and this much to start. */
const STARTUP_MS = 15_000;
/** The time to load a test file, which its recorded duration leaves out. */
const LOAD_MS = 200;

export class DrawnTrials {
  /** Whether each list of test files passes without a change. */
  readonly #baselines: Map<string, Promise<boolean>> = new Map();
  readonly #budgetMs: number;

  /** @param budgetMs Limits the recorded time of the tests that one change is run against. */
  constructor(budgetMs: number) {
    this.#budgetMs = budgetMs;
  }

  /** @param tests The most promising first. */
  async run(change: Change, tests: readonly TestFile[]): Promise<Outcome> {
    if (tests.length === 0) {
      return { change, type: "unseen", reason: "no test executes it in its own process" };
    }
    const batches = planBatches(tests, this.#budgetMs);
    for (const batch of batches) {
      const verdict = await this.#runBatch(change, batch);
      if (verdict.type !== "unseen") return { change, ...verdict };
    }
    const reason = `${batches.flat().length} of ${tests.length} test files ran, and passed`;
    return { change, type: "unseen", reason };
  }

  async #runBatch(change: Change, batch: readonly TestFile[]): Promise<Verdict> {
    const verdict = await tryChanges([change], trialOf(batch));
    if (verdict.type !== "noticed") return verdict;
    // A test that also fails or hangs without the change would seem to notice every change.
    const failed = batch.filter(({ file }) => (verdict.failedFile ?? file) === file);
    const place = failed.map(({ file }) => file).join(", ");
    if (!this.#baselines.has(place)) {
      const baseline = tryChanges([], trialOf(failed)).then(({ type }) => type === "unseen");
      this.#baselines.set(place, baseline);
    }
    return (await this.#baselines.get(place))
      ? { type: "noticed", reason: `${verdict.failedFile ?? "a batch"}: ${verdict.reason}` }
      : { type: "unfit", reason: `the unchanged sources also fail in ${place}` };
  }
}

/** Splits the tests that fit into `budgetMs` into batches of growing length. The first test always runs. */
export function planBatches(tests: readonly TestFile[], budgetMs: number): TestFile[][] {
  const batches: TestFile[][] = [];
  let totalMs = 0;
  let batchEndMs = 0;
  for (const test of tests) {
    const endMs = totalMs + test.durationMs + LOAD_MS;
    if (batches.length > 0 && endMs > budgetMs) continue;
    if (endMs > batchEndMs) {
      batches.push([]);
      batchEndMs = Math.max(endMs, FIRST_BATCH_MS, batchEndMs * BATCH_GROWTH);
    }
    batches.at(-1)!.push(test);
    totalMs = endMs;
  }
  return batches;
}

function trialOf(batch: readonly TestFile[]): Trial {
  const recordedMs = batch.reduce((sum, { durationMs }) => sum + durationMs + LOAD_MS, 0);
  const files = batch.map(({ file }) => file);
  return { type: "tests", files, name: "", seedFactor: 1, limitMs: 2 * recordedMs + STARTUP_MS };
}
