import { expect, test } from "vitest";

import { Stage } from "./stage.ts";

/** n1 leads, and has just confirmed a read by the answers of these nodes alone. */
function afterRead(nodes: number, prompt: readonly number[]): Stage {
  const stage = new Stage(`nodes=${nodes}`);
  stage.elect(1);
  stage.do("read n1");
  for (const id of prompt) answer(stage, id);
  stage.do("drop");
  expect(waitingReads(stage)).toBe(0);
  return stage;
}

function answer(stage: Stage, id: number): void {
  stage.do(`deliver to=n${id} type=heartbeat-request`, `deliver from=n${id}`);
}

function asked(stage: Stage): number[] {
  return stage.messages("heartbeat-request").map(({ to }) => to);
}

function waitingReads(stage: Stage): number | undefined {
  return stage.core(1).state.leading?.pendingReads.length;
}

test("later reads of a tick ask only those who answered first, and wait for all of them", () => {
  const stage = afterRead(5, [5, 3]);

  stage.do("read n1");

  expect(asked(stage)).toEqual([3, 5]);
  answer(stage, 3);
  expect(waitingReads(stage)).toBe(1);
  answer(stage, 5);
  expect(waitingReads(stage)).toBe(0);
});

test("if a prompt voter fails, the next tick asks all, and another one takes its place", () => {
  const stage = afterRead(3, [3]);
  stage.do("read n1", "drop");

  stage.do("tick n1");

  expect(asked(stage)).toEqual([2, 3]);
  answer(stage, 2);
  expect(waitingReads(stage)).toBe(0);
  stage.do("drop", "read n1");
  expect(asked(stage)).toEqual([2]);
});

test("the first read of each tick asks all", () => {
  const stage = afterRead(3, [3]);

  stage.do("tick n1", "drop", "read n1");

  expect(asked(stage)).toEqual([2, 3]);
});
