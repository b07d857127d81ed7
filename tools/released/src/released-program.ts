import { execFile } from "node:child_process";
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { mkdir, mkdtemp, rm, symlink } from "node:fs/promises";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

/** A commit of this repository whose data every later release opens. */
export interface Release {
  /** The first digits of its commit: the folder of its fixtures. */
  readonly name: string;
  readonly commit: string;
  /** The newest format of data that it knows. */
  readonly format: number;
}

export const RELEASES: readonly Release[] = [
  { name: "30e44e9", commit: "30e44e99bfa7431d2691f9f47b8b721d07ad608a", format: 1 },
  { name: "fabda1a8", commit: "fabda1a8fe48a7aa66b8fa17e7bfcf158e263e11", format: 2 },
  { name: "3f42e9e0", commit: "3f42e9e07183282fe6aa178c03bfb38d13db0374", format: 16 },
  { name: "4e992dc7", commit: "4e992dc7fda88695756674af5889a66d0ea2506c", format: 22 },
  { name: "44fdce95", commit: "44fdce954779cae961f64d0fed1ebce187b20d79", format: 24 },
  { name: "573ad778", commit: "573ad778fe30ce0a048b1d6887b7c8393b6d2e1b", format: 25 },
];

/** The only release whose nodes and clients work together with the current ones. */
export const PREVIOUS_RELEASE: Release = RELEASES.at(-1)!;

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));
/** What is taken of the release. A bundler reads the settings of TypeScript, which early releases keep in the root. */
const PATHS = [
  "packages",
  "apps",
  "tools/conformance",
  "package.json",
  "pnpm-workspace.yaml",
  ":(glob)tsconfig*.json",
  ":(glob)tools/toolchain/tsconfig*.json",
];

/** Why there is no program of a release here; `undefined` if there is one. */
export async function whyAbsent({ name, commit }: Release): Promise<string | undefined> {
  try {
    await git(["cat-file", "-e", `${commit}^{commit}`]);
    return undefined;
  } catch {
    return `commit ${name} is not in this clone's history (git fetch --unshallow):`;
  }
}

/**
 * The program of a release: its sources from the history, beside the libraries that are installed here. It runs
 * as it is, for Node.js takes the types out.
 */
export class ReleasedProgram {
  /** The folder in which it is. */
  readonly folder: string;

  private constructor(folder: string) {
    this.folder = folder;
  }

  /** @throws {Error} if a library that it needs is not installed in a version that fits. */
  static async unpack({ commit }: Pick<Release, "commit">): Promise<ReleasedProgram> {
    const folder = await mkdtemp(join(tmpdir(), "kvs-released-"));
    // An index of its own: that of the working tree stays as it is.
    const env = { ...process.env, GIT_INDEX_FILE: join(folder, "index") };
    await git(["read-tree", commit], env);
    const { stdout } = await git(["ls-files", "-z", "--", ...PATHS], env);
    const files = stdout.split("\0").filter((file) => file !== "" && !/\/test\//.test(file));
    await git(["checkout-index", `--prefix=${folder}/`, "--", ...files], env);
    const versions = catalogOf(join(folder, "pnpm-workspace.yaml"));
    const manifests = files.filter((file) => /^[^/]+\/[^/]+\/package\.json$/.test(file));
    for (const manifest of manifests) await install(folder, dirname(manifest), versions);
    await linkOwn(folder, manifests);
    return new ReleasedProgram(folder);
  }

  /** A file of it. */
  pathOf(file: string): string {
    return join(this.folder, file);
  }

  /** Loads one of its modules into this process, beside those of today, and past a test runner's loader. */
  load(file: string): unknown {
    return createRequire(import.meta.url)(this.pathOf(file));
  }

  async remove(): Promise<void> {
    await rm(this.folder, { recursive: true, force: true });
  }
}

interface Manifest {
  readonly name: string;
  readonly dependencies?: Readonly<Record<string, string>>;
}

/** Gives a package of the release the libraries that it names, as far as its program needs them. */
async function install(
  folder: string,
  project: string,
  versions: ReadonlyMap<string, string>,
): Promise<void> {
  const { dependencies = {} } = readManifest(join(folder, project));
  for (const [name, range] of Object.entries(dependencies)) {
    if (range === "workspace:*") continue; // those are found from the root
    const library = findLibrary(name, versions.get(name) ?? range);
    await link(library, join(folder, project, "node_modules", name));
  }
}

/** The packages of the release, for each other and for programs beside them. */
async function linkOwn(folder: string, manifests: readonly string[]): Promise<void> {
  for (const manifest of manifests) {
    const project = join(folder, dirname(manifest));
    await link(project, join(folder, "node_modules", readManifest(project).name));
  }
}

/** Where a library is installed: the version that the release had, or another one that promises the same. */
function findLibrary(name: string, version: string): string {
  const store = join(ROOT, "node_modules/.pnpm");
  const prefix = `${name.replace("/", "+")}@`;
  const major = version.split(".")[0]!;
  const found = readdirSync(store).filter((each) => each.startsWith(`${prefix}${major}.`));
  const exact = found.find((each) => each.slice(prefix.length).split("_")[0] === version);
  const entry = exact ?? found[0];
  if (entry !== undefined) return join(store, entry, "node_modules", name);
  throw new Error(
    `the release needs ${name} ${version}, and no version ${major} is installed; ` +
      "keep one as a dependency of tools/released",
  );
}

/** The versions that the release had of its libraries: lines `  name: 1.2.3`. */
function catalogOf(file: string): ReadonlyMap<string, string> {
  const lines = readFileSync(file, "utf8").matchAll(/^ {2}"?([^\s":]+)"?: (\d\S*)$/gm);
  return new Map([...lines].map(([, name, version]) => [name!, version!]));
}

function readManifest(project: string): Manifest {
  return JSON.parse(readFileSync(join(project, "package.json"), "utf8")) as Manifest;
}

async function link(target: string, path: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  if (!existsSync(path)) await symlink(target, path);
}

function git(
  command: readonly string[],
  env: NodeJS.ProcessEnv = process.env,
): Promise<{ readonly stdout: string }> {
  return promisify(execFile)("git", command, { cwd: ROOT, env, maxBuffer: 16 << 20 });
}
