/**
 * `npm test`: every check of the repository and every test, in one command. With `--quick`, only the unit tests.
 *
 * Prints one line per step, the full output of failing steps only, and ends with
 * `N passed, N failed`, which counts checks and single tests.
 */
import { fileURLToPath } from "node:url";
import { runSteps } from "./run-steps.ts";
import { listQuickSteps, listSteps } from "./steps.ts";

const root = fileURLToPath(new URL("../../..", import.meta.url));
const stop = new AbortController();
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
  process.on(signal, () => stop.abort());
}

const list = process.argv.includes("--quick") ? listQuickSteps : listSteps;
const isGreen = await runSteps(await list(root, stop.signal), {
  print: (text) => console.log(text),
  stop: stop.signal,
});
process.exitCode = isGreen ? 0 : 1;
