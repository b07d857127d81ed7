/**
 * `pnpm release --dry-run` builds, packs and checks all that a release consists of:
 *
 *     release/kvsdb-0.1.0.tgz                 for the registry
 *     release/kvsdb-memory-server-0.1.0.tgz   for the registry
 *     release/kvs-wal-0.1.0.tgz …             the layers, as files: on the registry their scope belongs to others
 *
 * `--versions` also installs the last commit from git, with several versions of npm and Node.js: that takes minutes.
 * Without `--dry-run` it publishes the first two then. `--into FOLDER` takes the place of `release`.
 */
import { spawnSync } from "node:child_process";
import {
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
import { tryVersions } from "./try-versions.ts";

/** Libraries whose types those of ours name. */
const TYPED_LIBRARIES = ["@types", "abstract-level"];
/** These can be packed as the layers are, but a release has them only inside `kvsdb`. */
const UNRELEASED_APPS = ["apps/kvsctl", "apps/server"];

const root = join(import.meta.dirname, "..", "..", "..");
const { values: options } = parseArgs({
  options: {
    "dry-run": { type: "boolean", default: false },
    into: { type: "string" },
    versions: { type: "boolean", default: false },
  },
});
const into = resolve(options.into ?? join(root, "release"));
const unpacked = join(into, "unpacked");
const { version } = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as {
  version: string;
};

rmSync(into, { recursive: true, force: true });
mkdirSync(unpacked, { recursive: true });
process.env["TURBO_TELEMETRY_DISABLED"] = "1";
run("turbo", "run", "build", "--output-logs=errors-only");
run("pnpm", "--silent", "--filter", "./packages/*", "-r", "pack", "--pack-destination", into);
run("npm", "pack", "--silent", "--pack-destination", into);
const memoryServer = join(unpacked, "memory-server");
run("node", "apps/kvsdb/build-memory-server.mjs", memoryServer);
run("npm", "pack", memoryServer, "--silent", "--pack-destination", into);

const findings: string[] = [];
const packages = readdirSync(into).filter((file) => file.endsWith(".tgz"));
const entries = packages.flatMap((file) => {
  const name = file.replace(`-${version}.tgz`, "").replace(/^kvs-/, "@kvs/");
  const folder = unpack(file, name);
  findings.push(...checkPacked(folder, { name, version }));
  const kilobytes = Math.ceil(statSync(join(into, file)).size / 1000);
  console.log(`${name.padEnd(19)} ${version} ${String(kilobytes).padStart(5)} kB  ${file}`);
  return entriesOf(folder).map((entry) => `${name}${entry.slice(1)}`);
});
checkTypes(entries);
for (const layer of readdirSync(join(unpacked, "node_modules", "@kvs"))) {
  findings.push(...(await lintPackage(join(unpacked, "node_modules", "@kvs", layer), false)));
}
for (const app of UNRELEASED_APPS) findings.push(...(await lintPackage(join(root, app), "pnpm")));
if (options.versions) {
  findings.push(...tryVersions(root, join(into, `kvsdb-${version}.tgz`), unpacked));
}
rmSync(unpacked, { recursive: true });
if (findings.length > 0) {
  console.error(findings.join("\n"));
  process.exit(1);
}
for (const name of options["dry-run"] ? [] : ["kvsdb", "kvsdb-memory-server"]) {
  run("npm", "publish", join(into, `${name}-${version}.tgz`));
}

/** Puts it where it lies once it is installed, so that the check finds what a program would find. */
function unpack(file: string, name: string): string {
  const folder = join(unpacked, "node_modules", name);
  mkdirSync(dirname(folder), { recursive: true });
  run("tar", "-xzf", join(into, file), "-C", unpacked);
  if (name.startsWith("@kvs/")) {
    forgetLayers(join(unpacked, "package", "package.json"));
    run("tar", "-czf", join(into, file), "-C", unpacked, "package");
  }
  renameSync(join(unpacked, "package"), folder);
  return folder;
}

/**
 * On the public registry the scope `@kvs` belongs to others, so no installation may ask for a package of ours there. npm
 * asks for each name of a manifest that is not installed yet, optional peers included. So a packed layer names libraries
 * of others only, and finds the layers below it where they were installed together.
 */
function forgetLayers(file: string): void {
  const manifest = JSON.parse(readFileSync(file, "utf8")) as Record<string, unknown>;
  const { scripts: _scripts, devDependencies: _tools, dependencies, ...packed } = manifest;
  const libraries = Object.entries(dependencies ?? {}).filter(
    ([name]) => !name.startsWith("@kvs/"),
  );
  const text = JSON.stringify(
    { ...packed, dependencies: Object.fromEntries(libraries) },
    undefined,
    2,
  );
  writeFileSync(file, `${text}\n`);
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
  console.error(
    `${program} ${programArguments.join(" ")}: ${error?.message ?? `ended with ${status}`}`,
  );
  process.exit(1);
}
