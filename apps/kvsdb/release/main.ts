/**
 * `pnpm release --dry-run` builds, packs and checks all that a release consists of:
 *
 *     release/kvsdb-VERSION.tgz                 for the registry
 *     release/kvsdb-memory-server-VERSION.tgz   for the registry
 *     release/kvs-wal-VERSION.tgz …             the layers, as files: on the registry their scope belongs to others
 *
 * `--versions` also installs the last commit from git, with several versions of npm and Node.js: that takes minutes.
 * Without `--dry-run` it publishes the first two then. `--into FOLDER` takes the place of `release`.
 *
 * `pnpm release --scope @NAME` packs and checks only the layers, as `@NAME/wal` and so on, ready for a registry. It never
 * publishes, with or without `--dry-run`.
 */
import { spawnSync } from "node:child_process";
import {
  globSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { type Options, publint } from "publint";
import { formatMessage } from "publint/utils";
import { checkPacked, entriesOf } from "./check-packed.ts";
import { findScopeProblem, moveToScope } from "./own-scope.ts";
import { tryVersions } from "./try-versions.ts";

/** Libraries whose types those of ours name. */
const TYPED_LIBRARIES = ["@types", "abstract-level", "jose"];
/** These can be packed as the layers are, but a release has them only inside `kvsdb`. */
const UNRELEASED_APPS = ["apps/kvsctl", "apps/server"];

const root = join(import.meta.dirname, "..", "..", "..");
const { values: options } = parseArgs({
  options: {
    "dry-run": { type: "boolean", default: false },
    into: { type: "string" },
    scope: { type: "string" },
    versions: { type: "boolean", default: false },
  },
});
const { scope } = options;
const into = resolve(options.into ?? join(root, "release"));
const unpacked = join(into, "unpacked");
const { version } = readManifest(root);

if (scope !== undefined) {
  const problem = findScopeProblem(scope);
  if (problem !== undefined) fail(`--scope: ${problem}`);
  if (options.versions) fail("--versions tries the package kvsdb, which --scope does not pack");
}
rmSync(into, { recursive: true, force: true });
mkdirSync(unpacked, { recursive: true });
process.env["TURBO_TELEMETRY_DISABLED"] = "1";
// The compiler leaves the output of a source that was moved or deleted, and that output would be packed.
for (const layer of readdirSync(join(root, "packages"))) {
  rmSync(join(root, "packages", layer, "dist"), { recursive: true, force: true });
}
run("turbo", "run", "build", "--output-logs=errors-only");
run("pnpm", "--silent", "--filter", "./packages/*", "-r", "pack", "--pack-destination", into);
if (scope === undefined) packBundles();

const findings: string[] = [];
const packages = readdirSync(into).filter((file) => file.endsWith(".tgz"));
const entries = packages.flatMap((packed) => {
  const name = packed.replace(`-${version}.tgz`, "").replace(/^kvs-/, `${scope ?? "@kvs"}/`);
  const { folder, file } = unpack(packed, name);
  findings.push(...checkPacked(folder, { name, version }));
  const kilobytes = Math.ceil(statSync(join(into, file)).size / 1000);
  console.log(`${name.padEnd(19)} ${version} ${String(kilobytes).padStart(5)} kB  ${file}`);
  return entriesOf(folder).map((entry) => `${name}${entry.slice(1)}`);
});
checkTypes(entries);
const layers = join(unpacked, "node_modules", scope ?? "@kvs");
for (const layer of readdirSync(layers)) {
  findings.push(...(await lintPackage(join(layers, layer), false)));
}
for (const app of scope === undefined ? UNRELEASED_APPS : []) {
  findings.push(...(await lintPackage(join(root, app), "pnpm")));
}
if (options.versions) {
  findings.push(...tryVersions(root, join(into, `kvsdb-${version}.tgz`), unpacked));
}
rmSync(unpacked, { recursive: true });
if (findings.length > 0) fail(findings.join("\n"));
if (scope !== undefined) {
  adviseOnPublishing();
} else if (!options["dry-run"]) {
  for (const name of ["kvsdb", "kvsdb-memory-server"])
    run("npm", "publish", join(into, `${name}-${version}.tgz`));
}

function packBundles(): void {
  run("npm", "pack", "--silent", "--pack-destination", into);
  const memoryServer = join(unpacked, "memory-server");
  run("node", "apps/kvsdb/build-memory-server.mjs", memoryServer);
  run("npm", "pack", memoryServer, "--silent", "--pack-destination", into);
}

/**
 * Puts a package where it lies once it is installed, so that the check finds what a program would find. A layer is first
 * finished and packed again, into `file`.
 */
function unpack(packed: string, name: string): { folder: string; file: string } {
  const folder = join(unpacked, "node_modules", name);
  const file = `${name.replace("@", "").replace("/", "-")}-${version}.tgz`;
  mkdirSync(dirname(folder), { recursive: true });
  run("tar", "-xzf", join(into, packed), "-C", unpacked);
  if (name.startsWith("@")) {
    if (scope !== undefined) moveToScope(join(unpacked, "package"), scope);
    trimManifest(join(unpacked, "package"));
    referToDisposables(join(unpacked, "package"));
    rmSync(join(into, packed));
    run("tar", "-czf", join(into, file), "-C", unpacked, "package");
  }
  renameSync(join(unpacked, "package"), folder);
  return { folder, file };
}

/**
 * Removes what only contributors need from the manifest of a layer, and its dependencies in the scope `@kvs`.
 *
 * On the public registry that scope belongs to others, so no installation may ask for a package of ours there. npm asks
 * for each name of a manifest that is not installed yet, optional peers included. So a layer that keeps the scope names
 * libraries of others only, and finds the layers below it where they were installed together.
 */
function trimManifest(folder: string): void {
  const { scripts: _scripts, devDependencies: _tools, ...packed } = readManifest(folder);
  const kept = Object.entries(packed.dependencies ?? {}).filter(
    ([name]) => !name.startsWith("@kvs/"),
  );
  const text = JSON.stringify({ ...packed, dependencies: Object.fromEntries(kept) }, undefined, 2);
  writeFileSync(join(folder, "package.json"), `${text}\n`);
}

/** A program for ES2022 does not know `AsyncDisposable`, so each declaration that needs it asks the compiler for it. */
function referToDisposables(folder: string): void {
  for (const name of globSync("dist/**/*.d.ts", { cwd: folder })) {
    const text = readFileSync(join(folder, name), "utf8");
    if (!/Disposable\b|Symbol\.(?:asyncD|d)ispose/.test(text)) continue;
    writeFileSync(join(folder, name), `/// <reference lib="esnext.disposable" />\n${text}`);
  }
}

interface Manifest {
  readonly version: string;
  readonly scripts?: object;
  readonly dependencies?: object;
  readonly devDependencies?: object;
}

function readManifest(folder: string): Manifest {
  return JSON.parse(readFileSync(join(folder, "package.json"), "utf8")) as Manifest;
}

function adviseOnPublishing(): void {
  const { length } = readdirSync(join(root, ".changeset")).filter(
    (file) => file.endsWith(".md") && file !== "README.md",
  );
  if (length > 0) {
    console.error(
      `\nChangesets that are in no version or changelog yet: ${length}. To include them, run "pnpm changeset version" and pack again.`,
    );
  }
  console.error(
    `\nNothing was published. To publish:\n  for file in "${into}"/*.tgz; do npm publish "$file"; done`,
  );
}

/**
 * What publint finds in a package, such as an entry that some loaders cannot resolve.
 *
 * @param pack The program that packs the folder first, or `false` if the folder is an unpacked archive.
 */
async function lintPackage(folder: string, pack: NonNullable<Options["pack"]>): Promise<string[]> {
  const { messages, pkg } = await publint({ pkgDir: folder, pack, strict: true, level: "error" });
  return messages.map((message) => `${pkg["name"]}: ${formatMessage(message, pkg)}`);
}

/** Compiles a program that imports everything, and all declarations with it. */
function checkTypes(specifiers: readonly string[]): void {
  for (const library of TYPED_LIBRARIES) {
    symlinkSync(join(root, "node_modules", library), join(unpacked, "node_modules", library));
  }
  const lines = specifiers.map((specifier, at) => `export * as e${at} from "${specifier}";\n`);
  writeFileSync(join(unpacked, "all.mts"), lines.join(""));
  const flags = ["--noEmit", "--strict", "--target", "es2024", "--lib", "es2024,esnext.disposable"];
  run("tsc", ...flags, "--module", "nodenext", "--types", "node", join(unpacked, "all.mts"));
}

function run(program: string, ...programArguments: string[]): void {
  const { status, error } = spawnSync(program, programArguments, {
    cwd: root,
    // What it prints is worth reading if it fails; the table has standard output to itself.
    stdio: ["ignore", 2, 2],
  });
  if (status === 0) return;
  fail(`${program} ${programArguments.join(" ")}: ${error?.message ?? `ended with ${status}`}`);
}

function fail(message: string): never {
  console.error(message);
  process.exit(1);
}
