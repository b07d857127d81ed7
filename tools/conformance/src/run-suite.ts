import { join } from "node:path";
import { inspect } from "node:util";
import { connect } from "@kvs/client";
import { open } from "@kvs/query";
import { type Subject, type SubjectCase, casesOf } from "./subject.ts";

/** Only a server that does not answer at all is a failure. */
const PATIENCE = { timeoutMs: 300_000, connectTimeoutMs: 300_000 };

/** The cases for `:memory:`, an empty folder, or the URL of a server without databases. */
export function suiteFor(place: string): SubjectCase[] {
  return casesOf(subjectOf(place));
}

/** Prints a line for each case, and last `N passed, N failed`. Returns whether there were cases and all passed. */
export async function runCases(cases: readonly SubjectCase[]): Promise<boolean> {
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
  return failed === 0 && cases.length > 0;
}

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
