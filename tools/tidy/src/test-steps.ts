import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { type Project } from "./project.ts";
import { runCommand } from "./run-command.ts";
import { type Step, type StepResult } from "./run-steps.ts";
import { REPORT_FILE, readTestReport } from "./test-reports.ts";

export interface TestRun {
  readonly root: string;
  readonly stop: AbortSignal;
  /** Further variables for the tests. */
  readonly variables: Readonly<Record<string, string>>;
  /** The hash of all that the tests of a project depend on, by the project's folder. A project without one always runs. */
  readonly hashes: ReadonlyMap<string, string>;
}

/** One worker for each project, because a second would load and optimize the same code again. */
const VITEST = ["run", "--config", "../../vitest.config.ts", "--maxWorkers=1"];
const PASSES_FOLDER = join("node_modules", ".cache", "passed-tests");

/** What tests inherit. A contributor's `KVS_URL`, proxy or cloud credentials would change what the programs under test do. */
const INHERITED =
  /^(?:PATH|PATHEXT|HOME|USER|SHELL|LANG|TERM|TZ|TMPDIR|TMP|TEMP|XDG_\w+|LD_LIBRARY_PATH|SYSTEMROOT|SYSTEMDRIVE|WINDIR|COMSPEC|USERPROFILE|APPDATA|LOCALAPPDATA|NODE_EXTRA_CA_CERTS|GOGC|GOMEMLIMIT|TURBO_TELEMETRY_DISABLED|TEST_\w+|WYCHEPROOF_DIR)$/i;

/**
 * Asks turbo for the hash of each project's tests, which covers the project, the sources of its dependencies and what turbo.json
 * names. Turbo does not run the tests itself, because it can neither start the longest first nor tell what a task has cost.
 *
 * @throws {Error} if turbo fails.
 */
export async function hashTests(root: string, stop: AbortSignal): Promise<Map<string, string>> {
  const { exitCode, output } = await runCommand("turbo", ["run", "test", "--dry=json"], {
    cwd: root,
    stop,
  });
  // Turbo's remarks on standard error stand before or after the object.
  const plan = /^\{$.*^\}$/ms.exec(output)?.[0];
  if (exitCode !== 0 || plan === undefined) throw new Error(`turbo failed:\n${output}`);
  const { tasks } = JSON.parse(plan) as {
    readonly tasks: readonly Readonly<Record<"task" | "directory" | "hash", string>>[];
  };
  const tests = tasks.filter(({ task }) => task === "test");
  return new Map(tests.map(({ directory, hash }) => [directory.replaceAll("\\", "/"), hash]));
}

/**
 * The tests of one project. They do not run again while their hash is the one with which they passed last.
 *
 * @param leftOut Test files, relative to the project. A run without them is not remembered.
 */
export function testStep({ folder }: Project, run: TestRun, leftOut: readonly string[] = []): Step {
  const hash = leftOut.length === 0 ? run.hashes.get(folder) : undefined;
  const passFile = join(run.root, PASSES_FOLDER, `${folder}.json`);
  return {
    name: folder,
    run: async () => {
      const pass = await readPass(passFile);
      if (pass !== undefined && pass.hash === hash) {
        return { passed: pass.passed, failed: 0, output: "", note: `unchanged: ${pass.note}` };
      }
      const result = await runTests(folder, run, leftOut);
      if (result.failed > 0) await rm(passFile, { force: true });
      if (result.failed === 0 && hash !== undefined) {
        const passed: Pass = { hash, passed: result.passed, note: result.note ?? "" };
        await mkdir(dirname(passFile), { recursive: true });
        await writeFile(passFile, JSON.stringify(passed));
      }
      return result;
    },
  };
}

async function runTests(
  folder: string,
  { root, stop, variables }: TestRun,
  leftOut: readonly string[],
): Promise<StepResult> {
  const cwd = join(root, folder);
  const reportFile = join(cwd, REPORT_FILE);
  // After a crash, the report of an earlier run would pass for this one's.
  await rm(reportFile, { force: true });
  const words = [...VITEST, ...leftOut.map((file) => `--exclude=${file}`)];
  const options = { cwd, stop, variables, inherited: INHERITED };
  const { exitCode, output } = await runCommand("vitest", words, options);
  const report = await readTestReport(root, reportFile);
  // Vitest also fails for an error outside any test, which its report does not show.
  const failed = report.failed === 0 && exitCode !== 0 ? 1 : report.failed;
  // What failed comes first: the rest is long, and may be cut where it is read.
  return { ...report, failed, output: `${report.output}\n${output}`.trimStart() };
}

/** The last run of a project's tests in which none failed. */
interface Pass {
  readonly hash: string;
  readonly passed: number;
  readonly note: string;
}

async function readPass(file: string): Promise<Pass | undefined> {
  try {
    return JSON.parse(await readFile(file, "utf8")) as Pass;
  } catch {
    return undefined;
  }
}
