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
import { join } from "node:path";
import process from "node:process";
import { inspect } from "node:util";
import { connect } from "@kvs/client";
import { open } from "@kvs/query";
import { type Subject, casesOf } from "./subject.ts";

/** Only a server that does not answer at all is a failure. */
const PATIENCE = { timeoutMs: 300_000, connectTimeoutMs: 300_000 };

const [target, text = ""] = process.argv.slice(2);
if (target === undefined) {
  console.error("Give :memory:, an empty folder, or the URL of a server.");
  process.exit(2);
}

const cases = casesOf(subjectOf(target)).filter(({ name }) => name.includes(text));
let failed = 0;
for (const { name, run } of cases) {
  try {
    await run();
    console.log(`ok ${name}`);
  } catch (error) {
    failed++;
    console.log(`FAILED ${name}\n${inspect(error)}`);
  }
}
console.log(`${cases.length - failed} passed, ${failed} failed`);
process.exitCode = failed === 0 && cases.length > 0 ? 0 : 1;

function subjectOf(place: string): Subject {
  if (/^kvss?:\/\//.test(place)) {
    return {
      offers: ["reopen", "connect"],
      newStore: async (caseNumber) => ({
        database: `case-${caseNumber}`,
        open: (database) => connect(`${place}/${database}`, PATIENCE),
      }),
    };
  }
  const isInMemory = place === ":memory:";
  return {
    offers: isInMemory ? [] : ["reopen"],
    newStore: async (caseNumber) => ({
      database: "default",
      open: (database) =>
        isInMemory
          ? open(place)
          : open(join(place, String(caseNumber)), { database, segmentBytes: 1 << 20 }),
    }),
  };
}
