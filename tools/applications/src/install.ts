import { spawnSync } from "node:child_process";
import { cpSync, existsSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const PROGRAMS: string = join(import.meta.dirname, "..", "programs");
const INSTALLED: string = join(import.meta.dirname, "..", "node_modules", ".cache", "programs");

/** The folders of `programs`, each with a manifest and a `script.mjs`. */
export function applicationNames(): string[] {
  const entries = readdirSync(PROGRAMS, { withFileTypes: true });
  return entries.filter((entry) => entry.isDirectory()).map(({ name }) => name);
}

/**
 * Copies an application's script to where its packages are, and installs those unless its manifest is unchanged.
 * Their install scripts do not run: none is needed, and some report to their makers.
 *
 * @returns the folder.
 */
export function install(name: string): string {
  const folder = join(INSTALLED, name);
  cpSync(join(PROGRAMS, name), folder, { recursive: true });
  cpSync(join(PROGRAMS, "steps.mjs"), join(INSTALLED, "steps.mjs"));
  const manifest = readFileSync(join(folder, "package.json"), "utf8");
  const stamp = join(folder, "installed.json");
  if (existsSync(stamp) && readFileSync(stamp, "utf8") === manifest) return folder;
  console.log(`${name}: installing`);
  const flags = ["--ignore-scripts", "--no-audit", "--no-fund", "--loglevel", "error"];
  const { status } = spawnSync("npm", ["install", ...flags], { cwd: folder, stdio: "inherit" });
  if (status !== 0) throw new Error(`npm could not install the packages of ${name}`);
  writeFileSync(stamp, manifest);
  return folder;
}
