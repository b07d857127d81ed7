/**
 * `npm test`: every check of the repository and every test, in one command. It prints one line for each step, the full output of
 * failing steps only, and ends with `N passed, N failed`, which counts checks and single tests.
 */
import { writeFile } from "node:fs/promises";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { TIMES_FILE, formatTimes, readTimes } from "./recorded-times.ts";
import { runSteps } from "./run-steps.ts";
import { readSourceTree } from "./source-tree.ts";
import { listQuickSteps, listSteps } from "./steps.ts";

/** The deep run tries so many times as many seeds, unless `TEST_SEEDS` says otherwise. */
const DEEP_SEEDS = "10";

const { values: flags, positionals: names } = parseArgs({
  allowPositionals: true,
  options: {
    /** Only the fast tests of the packages. */
    quick: { type: "boolean", default: false },
    deep: { type: "boolean", default: false },
    /** Also the tests that have passed before and are unchanged. */
    all: { type: "boolean", default: false },
    /** As `--all`, and the times are written to their file. */
    record: { type: "boolean", default: false },
  },
});
if (flags.deep) process.env["TEST_SEEDS"] ??= DEEP_SEEDS;

const root = fileURLToPath(new URL("../../..", import.meta.url));
const stop = new AbortController();
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
  process.on(signal, () => stop.abort());
}

const context = { tree: await readSourceTree(root), root, stop: stop.signal };
const times = readTimes(context.tree);
const steps = flags.quick
  ? listQuickSteps(context, times.slowFiles)
  : await listSteps(context, flags.all || flags.record);

const unknown = names.find((name) => steps.every((step) => step.name !== name));
if (unknown !== undefined) {
  console.error(
    `There is no step "${unknown}". The steps are: ${steps.map(({ name }) => name).join(", ")}.`,
  );
  process.exit(2);
}
const named = steps.filter(({ name }) => names.length === 0 || names.includes(name));
const wanted = steps.filter(
  (step) => named.includes(step) || named.some(({ after }) => after === step.name),
);

const { isGreen, ended } = await runSteps(wanted, {
  print: (text) => console.log(text),
  cores: availableParallelism(),
  expected: times.steps,
  stop: stop.signal,
});
if (flags.record && !flags.quick && ended.length === steps.length) {
  await writeFile(join(root, TIMES_FILE), formatTimes(ended));
}
process.exitCode = isGreen ? 0 : 1;
