import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { type CheckContext, CHECKS } from "./checks.ts";
import { describeFindings } from "./finding.ts";
import { type Project, listProjects } from "./project.ts";
import { type CommandResult, runCommand } from "./run-command.ts";
import { type Step, type StepResult } from "./run-steps.ts";
import { readSourceTree } from "./source-tree.ts";
import { removeTestReports, sumTestReports } from "./test-reports.ts";
import { runTurbo } from "./turbo.ts";

/** Root scripts of this prefix are further steps: `verify:sim` runs simulations. */
const SCRIPT_PREFIX = "verify:";

/** The steps of `npm test`, cheap ones first. */
export async function listSteps(root: string, stop: AbortSignal): Promise<Step[]> {
  const tree = await readSourceTree(root);
  const context: CheckContext = { tree, root, stop };
  const command = (name: string, program: string, ...programArguments: string[]): Step => ({
    name,
    run: async () => asCheck(await runCommand(program, programArguments, { cwd: root, stop })),
  });
  const task = (name: string, turboTask: string): Step => ({
    name,
    run: async () => asCheck(await runTurbo([turboTask], root, stop)),
  });
  return [
    command("format", "oxfmt", "--check"),
    // The linter does not check declarations. Each further checker would repeat a part of the work.
    command("types", "tsc", "-p", "tsconfig.sources.json", "--checkers", "1"),
    ...CHECKS.map(({ name, check }) => ({
      name,
      run: async () => describeFindings(await check(context)),
    })),
    command("unused", "knip", "--no-progress", "--no-config-hints"),
    task("packages", "package"),
    command("bundle", "node", "apps/kvsdb/build.mjs"),
    // The linter has the types of every project anyway, those of tests and pure packages too, and reports their errors.
    // It keeps one core busy for a minute, and ends before tests put files of their own into the tree.
    {
      ...command("lint", "oxlint", "--type-aware", "--type-check", "--deny-warnings"),
      startsEarly: true,
    },
    // Alone, the simulations would leave a core idle. Their own step finds the result in turbo's cache.
    testStep(context, listProjects(tree), ["test", "simulate"], {
      BUNDLE_DIR: join(root, "dist"),
      TEST_QUICK: "0",
    }),
    ...(await listScriptSteps(root, stop)),
  ];
}

/** The step of `npm run test:quick`: the tests of the packages, without those that vitest.config.ts lists as slow. */
export async function listQuickSteps(root: string, stop: AbortSignal): Promise<Step[]> {
  const tree = await readSourceTree(root);
  const packages = listProjects(tree).filter(({ kind }) => kind === "package");
  return [
    testStep({ tree, root, stop }, packages, ["test", "--filter=./packages/*"], {
      TEST_QUICK: "1",
    }),
  ];
}

function asCheck({ exitCode, output }: CommandResult): StepResult {
  return exitCode === 0 ? { passed: 1, failed: 0, output } : { passed: 0, failed: 1, output };
}

/** @param words What turbo is to run, which includes the tests of `projects`. */
function testStep(
  { root, stop }: CheckContext,
  projects: readonly Project[],
  words: readonly string[],
  variables: Readonly<Record<string, string>>,
): Step {
  const folders = projects
    .filter((project) => project.manifest.scripts?.["test"] !== undefined)
    .map(({ folder }) => folder);
  const run = async (): Promise<StepResult> => {
    await removeTestReports(root, folders);
    const { exitCode, output } = await runTurbo(words, root, stop, variables);
    const sum = await sumTestReports(root, folders);
    // Turbo may fail before or beside any test; its failure must not be lost.
    const failed = sum.failed === 0 && exitCode !== 0 ? 1 : sum.failed;
    // What failed comes first: the rest is long, and may be cut where it is read.
    return { ...sum, failed, output: `${sum.output}\n${output}`.trimStart() };
  };
  return { name: "tests", run };
}

async function listScriptSteps(root: string, stop: AbortSignal): Promise<Step[]> {
  const manifest = JSON.parse(await readFile(join(root, "package.json"), "utf8")) as {
    readonly scripts?: Readonly<Record<string, string>>;
  };
  const names = Object.keys(manifest.scripts ?? {}).filter((name) =>
    name.startsWith(SCRIPT_PREFIX),
  );
  return names.map((name) => ({
    name: name.slice(SCRIPT_PREFIX.length),
    run: () => runScript(name, root, stop),
  }));
}

async function runScript(name: string, cwd: string, stop: AbortSignal): Promise<StepResult> {
  return judgeScript(await runCommand("pnpm", ["--silent", "run", name], { cwd, stop }));
}

/** A script's last line is its note; `N passed, N failed` there is counted as such. */
export function judgeScript({ exitCode, output }: CommandResult): StepResult {
  const note = output.trimEnd().split("\n").at(-1) ?? "";
  const counts = /^(\d+) passed, (\d+) failed$/.exec(note);
  const isGreen = exitCode === 0;
  const passed = counts === null ? Number(isGreen) : Number(counts[1]);
  const failed = counts === null ? 0 : Number(counts[2]);
  return { passed, failed: isGreen ? failed : Math.max(failed, 1), note, output };
}
