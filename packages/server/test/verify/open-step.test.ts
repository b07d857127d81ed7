import { expect, test } from "vitest";
import { OpenStep } from "../../src/verify/open-step.ts";
import { type NodeReport, type Task } from "../../src/verify/verify-messages.ts";
import { REPORT } from "./runs.ts";

const PAGES = { type: "pages", from: 0, count: 1 } as const;
const REPAIR = { type: "repair", runId: "run" } as const;

/** A committed step of the node n1 and the standby node s1. */
function stepOf(task: Task, copies = ["n1", "s1"]): OpenStep {
  const open = new OpenStep({ id: "now", task, copies, bytesPerSecond: 0 }, 4000, ["s1"]);
  open.isCommitted = true;
  return open;
}

test("a step waits for the copies that make progress, and takes no outcome of another step", () => {
  const copies = ["slow", "lagging", "hung", "replaying", "dead"];
  const open = new OpenStep(
    { id: "now", task: { type: "indexes", from: 0, bytesMax: 1 }, copies, bytesPerSecond: 0 },
    4000,
  );
  open.isCommitted = true;

  for (let second = 0; second < 60; second++) {
    open.take("slow", { ...REPORT, stepId: "now", doneBytes: second });
    open.take("lagging", { ...REPORT, advance: second });
    open.take("hung", { ...REPORT, stepId: "now", advance: second });
    open.take("replaying", {
      ...REPORT,
      stepId: "old",
      outcome: { type: "indexes", findings: [], bytes: 0 },
    });
    open.age(1000);
  }

  expect(copies.map((id) => open.outcomes.get(id)?.type)).toEqual([
    undefined,
    undefined,
    "failed",
    "failed",
    "failed",
  ]);
});

test("a standby node that reports progress for ever gets four times the cluster's time, and ten minutes", () => {
  const task = { type: "pages", from: 0, count: 1 } as const;
  const open = new OpenStep({ id: "now", task, copies: ["n1", "s1"], bytesPerSecond: 0 }, 4000, [
    "s1",
  ]);
  open.isCommitted = true;
  let second = 0;

  for (; open.awaits("s1") && second < 5000; second++) {
    const report = { ...REPORT, stepId: "now", doneBytes: second };
    open.take("n1", { ...report, isStalled: second === 700 });
    open.take("s1", report);
    open.age(1000);
  }

  expect(second).toBe(4 * 700 + 601);
});

const PART = { last: { tree: 1, key: "ff" }, rowCount: 1, bytes: 1, hash: "00" };

test.each([
  { type: "rows", parts: [PART, PART], isEnd: false },
  { type: "failed", reason: "\0".repeat(16_384) },
] as const)("a standby node's outcome $type is refused if it is too large", (outcome) => {
  const task = { type: "rows", partBytes: 1, partsMax: 1 } as const;
  const open = new OpenStep({ id: "now", task, copies: ["s1"], bytesPerSecond: 0 }, 4000, ["s1"]);

  open.take("s1", { ...REPORT, stepId: "now", outcome });

  expect(JSON.stringify(open.outcomes.get("s1")).slice(0, 100)).toMatch(/failed.*larger than/);
});

test("a node of the cluster may report a long text, and as many parts as it was asked for", () => {
  const open = stepOf({ type: "rows", partBytes: 1, partsMax: 1 });
  const long = { type: "failed", reason: "\0".repeat(16_384) } as const;
  const rows = {
    type: "rows",
    parts: [{ ...PART, hash: "00".repeat(20_000) }],
    isEnd: false,
  } as const;

  open.take("n1", { ...REPORT, stepId: "now", outcome: long });
  open.take("s1", { ...REPORT, stepId: "now", outcome: rows });

  expect([...open.outcomes.values()]).toEqual([long, rows]);
});

test.for<
  [string, Task, string, (second: number) => Partial<NodeReport> | undefined, number, string]
>([
  ["is silent", PAGES, "n1", () => undefined, 5, "did not respond"],
  ["stands still before the step", PAGES, "n1", () => ({}), 5, "no progress"],
  ["stands still within the step", PAGES, "n1", () => ({ stepId: "now" }), 5, "no progress"],
  [
    "reaches the step late",
    PAGES,
    "n1",
    (at) => (at < 3 ? {} : { stepId: "now" }),
    8,
    "no progress",
  ],
  ["never stops catching up", PAGES, "n1", (advance) => ({ advance }), 604, "lagging"],
  ["copies nothing", REPAIR, "n1", () => ({ stepId: "now" }), 604, "no progress"],
  [
    "stops copying",
    REPAIR,
    "s1",
    (at) => ({ stepId: "now", doneBytes: Math.min(at, 700) }),
    1304,
    "no progress",
  ],
])("a copy that %s is given up in time", ([, task, id, reportAt, seconds, reason]) => {
  const open = stepOf(task, [id]);
  let second = 0;

  for (; open.awaits(id) && second < 5000; second++) {
    const report = reportAt(second);
    if (report !== undefined) open.take(id, { ...REPORT, ...report });
    open.age(1000);
  }

  expect([second, open.outcomes.get(id)]).toEqual([
    seconds,
    { type: "failed", reason: expect.stringContaining(reason) },
  ]);
});

test("no time counts before the step is committed", () => {
  const open = stepOf(PAGES);
  open.isCommitted = false;

  open.age(1_000_000);

  expect(open.outcomes.size).toBe(0);
});

test("a copy keeps its first outcome, and one that takes no part gets none", async () => {
  const open = stepOf({ type: "release" });
  const done = { ...REPORT, stepId: "now", outcome: { type: "release" }, isStalled: true } as const;

  open.take("n1", { ...done, outcome: { type: "quarantine" } });
  for (const id of ["n1", "other"]) open.take(id, done);
  open.take("n1", { ...done, outcome: { type: "failed", reason: "late" } });
  for (const id of ["n1", "other", "s1"]) open.forget(id);
  open.age(5000);

  await open.ended;
  expect([...open.outcomes]).toEqual([
    ["n1", done.outcome],
    ["s1", { type: "failed", reason: "its standby was removed" }],
  ]);
});

test("the progress of a step is that of its slowest copy that has reached it", () => {
  const open = stepOf(PAGES, ["n1", "n2", "n3"]);
  open.take("n1", { ...REPORT, stepId: "old", doneBytes: 1 });
  expect(open.doneBytes).toBe(0);

  open.take("n2", { ...REPORT, stepId: "now", doneBytes: 7 });
  open.take("n3", { ...REPORT, stepId: "now", doneBytes: 5 });

  expect(open.doneBytes).toBe(5);
});
