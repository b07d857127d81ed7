import { expect, test } from "vitest";
import { OpenStep } from "../../src/verify/open-step.ts";

const REPORT = {
  name: "",
  store: "1-0",
  isQuarantined: false,
  isStalled: false,
  feedsStandby: false,
  advance: 0,
  doneBytes: 0,
};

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
