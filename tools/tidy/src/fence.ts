import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { type Finding } from "./finding.ts";
import { LAYERS } from "./layers.ts";
import { listProjects, type Project } from "./project.ts";
import { runCommand } from "./run-command.ts";
import { type SourceTree } from "./source-tree.ts";

/**
 * Lines that the compiler or the linter must reject in a pure package: each reaches the outside
 * world around the environment.
 */
const POISON_LIST = "tools/tidy/poison.txt";

/** Compiles everywhere: shows that the compiler ran and read the file. */
const CONTROL = `export const control: number = [1, 2].map((each) => each + 1).length;`;

const CACHE_FOLDER = join("node_modules", ".cache", "tidy", "fence");
const POISON_FILE = "poison.ts";
const LINT_CONFIG = ".oxlintrc.json";

/**
 * The determinism fence holds: in each pure package's own TypeScript project, together with its
 * sources, every poison line is a compile error. The language's own library has clocks too, such as
 * `Date`, and the linter must ban those lines instead.
 */
export async function checkFence(tree: SourceTree, root: string): Promise<Finding[]> {
  const poison = tree.read(POISON_LIST).trimEnd().split("\n");
  const pure = listProjects(tree).filter(
    ({ kind, name }) => kind === "package" && LAYERS[name]?.isPure !== false,
  );
  const banned = await findBannedLines(tree, pure, poison);
  const findings: Finding[] = [];
  for (const alike of Map.groupBy(pure, ({ folder }) =>
    tree.read(`${folder}/tsconfig.json`),
  ).values()) {
    // What does not compile beside the sources of all does not beside those of one.
    if ((await probe(alike, poison, banned, root)).length === 0) continue;
    for (const project of alike) findings.push(...(await probe([project], poison, banned, root)));
  }
  return findings;
}

/** Lints the poison as a source of each project. Returns `FILE:LINE` for each use of a banned name. */
async function findBannedLines(
  tree: SourceTree,
  projects: readonly Project[],
  poison: readonly string[],
): Promise<Set<string>> {
  if (!tree.has(LINT_CONFIG)) return new Set();
  // The linter skips `node_modules`, and chooses its rules by the path from its configuration.
  const folder = await mkdtemp(join(tmpdir(), "kvs-fence-"));
  try {
    await writeFile(join(folder, LINT_CONFIG), tree.read(LINT_CONFIG));
    for (const project of projects) {
      await mkdir(join(folder, project.folder, "src"), { recursive: true });
      await writeFile(join(folder, project.folder, "src", POISON_FILE), poison.join("\n"));
    }
    const { output } = await runCommand("oxlint", ["--format", "unix"], { cwd: folder });
    const bans = output.matchAll(
      /^(\S+?:\d+):\d+: .*\(no-restricted-(?:globals|properties)\)\]$/gm,
    );
    return new Set(Array.from(bans, ([, place]) => place!));
  } finally {
    await rm(folder, { recursive: true });
  }
}

/** @param projects They have the same settings. */
async function probe(
  projects: readonly Project[],
  poison: readonly string[],
  banned: ReadonlySet<string>,
  root: string,
): Promise<Finding[]> {
  const project = projects[0]!;
  const file = `${project.folder}/tsconfig.json`;
  const folder = join(root, CACHE_FOLDER, project.name);
  await rm(folder, { recursive: true, force: true });
  await mkdir(folder, { recursive: true });
  const packageFolder = relative(folder, join(root, project.folder));
  const config = {
    extends: `${packageFolder}/tsconfig.json`,
    compilerOptions: { noEmit: true, composite: false, incremental: false },
    files: [POISON_FILE],
    include: projects.map((each) => relative(folder, join(root, each.folder, "src"))),
  };
  await writeFile(join(folder, "tsconfig.json"), JSON.stringify(config));
  await writeFile(join(folder, POISON_FILE), [...poison, CONTROL, ""].join("\n"));
  const { output } = await runCommand("tsc", ["-p", ".", "--pretty", "false"], { cwd: folder });
  const rejected = findRejectedLines(output);
  if (rejected.has(poison.length + 1) || rejected.size === 0) {
    return [{ file, line: 1, message: `the fence could not be tried: ${output.trim()}` }];
  }
  const isBanned = (line: number): boolean =>
    projects.every((each) => banned.has(`${each.folder}/src/${POISON_FILE}:${line}`));
  return poison
    .filter((_, index) => !rejected.has(index + 1) && !isBanned(index + 1))
    .map((line) => ({
      file,
      line: 1,
      message: `the fence leaks: "${line}" compiles in ${project.name}`,
    }));
}

/** 1-based lines of the poison file that the compiler complains of. */
export function findRejectedLines(output: string): Set<number> {
  const rejected = new Set<number>();
  for (const match of output.matchAll(/^poison\.ts\((\d+),\d+\): error TS/gm)) {
    rejected.add(Number(match[1]));
  }
  return rejected;
}
