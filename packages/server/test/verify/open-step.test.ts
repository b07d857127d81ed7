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
