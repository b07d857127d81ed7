/**
 * Runs the conformance suite without a test runner, for runtimes in which vitest does not run:
 *
 *     node src/main.ts :memory: [TEXT]                embedded, in memory
 *     node src/main.ts FOLDER [TEXT]                  embedded, with a store for each case below an empty folder
 *     node src/main.ts kvs://127.0.0.1:7400 [TEXT]    as a client of a server without databases
 *
 * With TEXT, it runs only the cases whose names contain it. The last line is `N passed, N failed`, and the exit code is 1 unless
 * all passed. `node bundle.mjs src/main.ts suite.mjs` makes one file of it, for a runtime that cannot load the sources.
 */
import process from "node:process";
import { runCases, suiteFor } from "./run-suite.ts";

const [target, text = ""] = process.argv.slice(2);
if (target === undefined) {
  console.error("Give :memory:, an empty folder, or the URL of a server.");
  process.exit(2);
}

const isGreen = await runCases(suiteFor(target).filter(({ name }) => name.includes(text)));
process.exitCode = isGreen ? 0 : 1;
