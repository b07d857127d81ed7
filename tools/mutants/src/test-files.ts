/** Chooses and orders the test files for a drawn mutant. All paths are relative to the root. */
import { existsSync, globSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { ROOT } from "./change.ts";

/** The CPU time of test files in milliseconds, as far as it is known. */
export type Costs = ReadonlyMap<string, number>;

const CONFORMANCE = "tools/conformance";
const SIMULATOR = "tools/simulator";
/**
 * The conformance subjects for the projects that a database in memory does not execute, or executes
 * only in part. Each name is the beginning of the names of test files.
 */
export const SUBJECTS: Readonly<Record<string, readonly string[]>> = {
  "apps/server": ["server", "cluster"],
  "packages/client": ["server", "tenant", "cluster"],
  "packages/node": ["embedded-disk", "server", "cluster"],
  "packages/protocol": ["server", "tenant", "cluster"],
  "packages/raft": ["cluster"],
  "packages/server": ["server", "tenant", "cluster"],
  "packages/sharing": ["shared-folder"],
};

/** The assumed CPU times of files that `test-report.json` does not list. */
const FAST_FILE_MS = 500;
const SLOW_FILE_MS = 3000;

/**
 * Returns all fast and slow tests of a source's project, and then the conformance suite. The files
 * that most likely notice a change come first, and the cheaper one of two that are equally likely.
 */
export function listUsualTests(source: string, costs: Costs): string[] {
  const project = projectOf(source);
  const ranked = sortByCost(findTests(project), costs)
    .map((file) => ({ file, distance: distanceBetween(file, source) }))
    .toSorted((a, b) => a.distance - b.distance)
    .map(({ file }) => file);
  return [...ranked, ...listConformanceTests(project)].filter((file) => !isDeep(file));
}

/** Returns the simulator's fast and slow tests, the cheapest first. */
export function listSimulatorTests(costs: Costs): string[] {
  return sortByCost(findTests(SIMULATOR), costs).filter((file) => !isDeep(file));
}

/**
 * Returns the tests that do more in the deep tier than in the others: those of the sources'
 * projects, then their conformance subjects, and then the simulator's.
 */
export function listDeepTests(sources: readonly string[], costs: Costs): string[] {
  const projects = [...new Set(sources.map(projectOf))];
  const files = new Set([
    ...sortByCost(projects.flatMap(findTests), costs),
    ...projects.flatMap(listConformanceTests),
    ...sortByCost(findTests(SIMULATOR), costs),
  ]);
  return [...files].filter((file) => isDeep(file) || scalesWithSeeds(file));
}

/** Reads the report that the last run of a tier has left, if there is one. */
export function readCosts(): Costs {
  if (!existsSync(join(ROOT, "test-report.json"))) return new Map();
  const { files = [] } = JSON.parse(read("test-report.json")) as {
    readonly files?: readonly { readonly file: string; readonly cpuMs: number }[];
  };
  return new Map(files.map(({ file, cpuMs }) => [file, cpuMs]));
}

export function isDeep(file: string): boolean {
  return file.endsWith(".deep.test.ts");
}

function listConformanceTests(project: string): string[] {
  const files = findTests(CONFORMANCE);
  return ["embedded-memory", ...(SUBJECTS[project] ?? [])].flatMap((subject) =>
    files.filter((file) => posix.basename(file).startsWith(subject)),
  );
}

/** Ranks a test: the source's own, one that imports it, one of its folder, or any other. */
function distanceBetween(test: string, source: string): number {
  const nameOf = (file: string): string => posix.basename(file).split(".")[0]!;
  if (nameOf(test) === nameOf(source)) return 0;
  if (listImports(test).includes(source)) return 1;
  const folder = posix.dirname(source).replace(/\/src(?=\/|$)/u, "/test");
  return test.startsWith(`${folder}/`) ? 2 : 3;
}

/** Whether `TEST_SEEDS` reaches a test, directly or through the files that it imports. */
function scalesWithSeeds(test: string): boolean {
  // The iteration of a set includes the members that are added during it.
  const files = new Set([test]);
  for (const file of files) {
    if (/TEST_SEEDS|"fast-check"|tags.*"deep"/u.test(read(file))) return true;
    for (const imported of listImports(file)) files.add(imported);
  }
  return false;
}

/** Returns the TypeScript files that a file names by a relative path. */
function listImports(file: string): string[] {
  return Array.from(read(file).matchAll(/"(\.\.?\/[^"\n]+\.ts)"/gu), ([, path]) =>
    posix.join(posix.dirname(file), path!),
  ).filter((path) => existsSync(join(ROOT, path)));
}

function sortByCost(files: readonly string[], costs: Costs): string[] {
  const costOf = (file: string): number =>
    costs.get(file) ?? (/\.(?:slow|deep)\.test\.ts$/u.test(file) ? SLOW_FILE_MS : FAST_FILE_MS);
  return files.toSorted((a, b) => costOf(a) - costOf(b));
}

function findTests(project: string): string[] {
  return globSync(`${project}/test/**/*.test.ts`, { cwd: ROOT, exclude: ["**/fixtures/**"] })
    .map((file) => file.replaceAll("\\", "/"))
    .toSorted();
}

function projectOf(source: string): string {
  return source.split("/", 2).join("/");
}

function read(file: string): string {
  return readFileSync(join(ROOT, file), "utf8");
}
