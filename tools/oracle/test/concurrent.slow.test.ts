import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { fixtureSize } from "../../toolchain/seeds.ts";
import { type Outcome, compareOutcomes, runCallers } from "../src/concurrent/run-callers.ts";
import { WORKLOADS } from "../src/concurrent/workloads.ts";
import { startKvs } from "../src/servers.ts";

const ALL = Object.keys(WORKLOADS);

const LEVELS: [string, string[]][] = [
  ["snapshot", ALL],
  // Editors read what the others write, and do not repeat a transaction.
  ["serializable", ALL.filter((name) => name !== "editors")],
];

test.each(LEVELS.slice(0, fixtureSize(1, LEVELS.length)))(
  "with %s isolation, 16 callers meet only the errors that they expect, and two runs end alike",
  async (isolation, workloads) => {
    const folder = mkdtempSync(join(tmpdir(), "kvs-callers-"));
    const server = await startKvs(folder, "--mongodb-isolation", isolation);
    onTestFinished(async () => {
      await server.stop();
      rmSync(folder, { recursive: true });
    });
    const options = { seed: 1, workloads, callerCount: 16, operationCount: 10 };

    const first = await runCallers(server.uri, options);
    const second = await runCallers(server.uri, options);

    expect([...first.problems, ...second.problems]).toEqual([]);
    expect(compareOutcomes(first, second)).toEqual([]);
    expect(first.errors.get("insert: 11000")).toBeGreaterThan(0);
    expect(first.events.get("outbox delete")).toBeGreaterThan(0);
  },
);

test("other documents and a missing kind of event are differences", () => {
  const outcome = (count: number, events: [string, number][]): Outcome => ({
    errors: new Map(),
    problems: [],
    documents: new Map([["counters", [{ _id: 1, count }]]]),
    events: new Map(events),
  });

  expect(compareOutcomes(outcome(1, []), outcome(2, [["outbox insert", 3]]))).toEqual([
    "the documents of counters differ",
    "outbox insert: 0 events, and 3 on MongoDB",
  ]);
});
