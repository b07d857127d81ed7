/**
 * Runs a command of this repository with the pinned tools:
 *
 *     node tools/toolchain/run.mjs COMMAND [ARGUMENTS…]
 *
 * 1. Installs what the lockfile names, with the pinned pnpm, unless nothing changed since last time.
 * 2. Puts `node_modules/.bin` (turbo, vitest, …) and pnpm first on PATH.
 * 3. Runs the command's entry in this process.
 *
 * This file is plain JavaScript without dependencies. It runs before anything is installed, and an
 * older Node.js must be able to load it in order to reach `check-node.mjs`.
 */
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { installToolchain, toolchainEnvironment } from "./install.mjs";

/** The entry of each command, relative to the root, and its first arguments. */
const COMMANDS = {
  fast: ["tools/tidy/src/verify.ts", "fast"],
  slow: ["tools/tidy/src/verify.ts", "slow"],
  deep: ["tools/tidy/src/verify.ts", "deep"],
  coverage: ["tools/tidy/src/verify.ts", "coverage"],
  fuzz: ["tools/simulator/src/fuzz.ts"],
  rigs: ["node_modules/vitest/vitest.mjs", "run", "--config", "tools/toolchain/rigs.config.ts"],
};

const root = fileURLToPath(new URL("../..", import.meta.url));
const [command = "", ...commandArguments] = process.argv.slice(2);
if (!Object.hasOwn(COMMANDS, command)) {
  const known = Object.keys(COMMANDS).join(", ");
  console.error(`Unknown command "${command}". Known commands: ${known}.`);
  process.exit(2);
}

try {
  Object.assign(process.env, toolchainEnvironment(root, await installToolchain(root)));
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exit(1);
}

const [entry, ...entryArguments] = COMMANDS[command];
const entryPath = join(root, entry);
process.chdir(root);
process.argv = [process.execPath, entryPath, ...entryArguments, ...commandArguments];
await import(pathToFileURL(entryPath).href);
