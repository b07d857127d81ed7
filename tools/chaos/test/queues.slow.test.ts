import { expect, test } from "vitest";
import { judgeJobs } from "../src/queues/judge-jobs.ts";
import { queuesScenario } from "../src/scenarios/queues.ts";
import { runOneRound } from "./one-round.ts";

test("while workers and leaders are killed and frozen, each committed job has one result and no other job runs", async () => {
  const result = await runOneRound(queuesScenario("short"));

  expect(result).toMatchObject({ rounds: 1, acknowledged: 300, violations: [] });
  expect(result.counts["rolled-back jobs"]).toBeGreaterThan(0);
  expect(result.counts["starts"]).toBeGreaterThan(result.counts["results"]!);
});

/** Job 1 ran twice. Of the two commits without an answer, only that of order 2 took effect. */
const SOUND = {
  committed: [1],
  unknown: [2, 3],
  stored: [1, 2],
  started: [1, 1, 2],
  results: [1, 2],
};

test.for([
  ["committed orders that are lost: 1, such as 1", { stored: [2] }],
  ["rolled-back orders that are stored: 1, such as 4", { stored: [1, 2, 4] }],
  ["rolled-back jobs that ran: 2, such as 3", { started: [1, 2, 3, 4] }],
  ["jobs without a result: 2, such as 1", { results: [] }],
  ["jobs with several results: 1, such as 2", { results: [1, 2, 2] }],
  ["results without a recorded start: 1, such as 2", { started: [1] }],
] as const)("the judge reports %s", ([violation, changes]) => {
  expect(judgeJobs({ ...SOUND, ...changes })).toEqual([violation]);
});
