import { join } from "node:path";
import { type CheckContext, CHECKS } from "./checks.ts";
import { describeFindings } from "./finding.ts";
import { type Project, listProjects } from "./project.ts";
import { runCommand } from "./run-command.ts";
import { type Step } from "./run-steps.ts";
import { hashTests, testStep } from "./test-steps.ts";

/** The step that builds and packs everything, once. */
const RELEASE = "release";

/**
 * The steps of `npm test`.
 *
 * @param runsAll Whether tests run that have passed before and are unchanged.
 */
export async function listSteps(context: CheckContext, runsAll: boolean): Promise<Step[]> {
  const { tree, root, stop } = context;
  const script = (name: string, ...flags: string[]): Step => ({
    name,
    run: async () => {
      const words = ["--silent", "run", name, ...flags];
      const { exitCode, output } = await runCommand("pnpm", words, { cwd: root, stop });
      return exitCode === 0 ? { passed: 1, failed: 0, output } : { passed: 0, failed: 1, output };
    },
  });
  const built = { BUNDLE_DIR: join(root, "dist"), RELEASE_DIR: join(root, "release") };
  const hashes = runsAll ? new Map() : await hashTests(root, stop);
  return [
    script(RELEASE, "--dry-run"),
    ...["format", "types", "lint", "unused"].map((name) => script(name)),
    ...CHECKS.map(({ name, check }) => ({
      name,
      run: async () => describeFindings(await check(context)),
    })),
    ...listProjects(tree).map((project) =>
      startsPrograms(project)
        ? { ...testStep(project, { root, stop, hashes, variables: built }), after: RELEASE }
        : testStep(project, { root, stop, hashes, variables: {} }),
    ),
  ];
}

/** The steps of `npm run test:quick`: the tests of the packages, without their slow files. */
export function listQuickSteps(
  { tree, root, stop }: CheckContext,
  slowFiles: readonly string[],
): Step[] {
  const run = { root, stop, hashes: new Map(), variables: {} };
  return listProjects(tree).flatMap((project) => {
    const prefix = `${project.folder}/`;
    const files = tree.files.filter((file) => file.startsWith(prefix) && file.endsWith(".test.ts"));
    const slow = files.filter((file) => slowFiles.includes(file));
    if (project.kind !== "package" || slow.length === files.length) return [];
    return testStep(
      project,
      run,
      slow.map((file) => file.slice(prefix.length)),
    );
  });
}

/** Whether the tests of a project start or install what the release has built: it is an app, or it depends on one. */
function startsPrograms({ kind, manifest }: Project): boolean {
  const names = Object.keys({ ...manifest.dependencies, ...manifest.devDependencies });
  return kind === "app" || names.some((name) => /^@kvs\/.*-app$/.test(name));
}
