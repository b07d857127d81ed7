import { expect, test } from "vitest";

import { LEARNER_RATION } from "../src/core/leadership.ts";
import { Stage } from "./stage.ts";

/** Three voters led by n1, and so many learners, all caught up. */
function withLearners(count: number): Stage {
  const learners = Array.from({ length: count }, (_, at) => `n${at + 4}`);
  const stage = new Stage(`nodes=${count + 3} learners=(${learners.join()})`);
  stage.elect(1);
  stage.do("run count=8");
  return stage;
}

test("a read on a learner costs a round of heartbeats among the voters alone", () => {
  const stage = withLearners(3);

  stage.do("read n6", "deliver type=read-request");

  expect(stage.messages("heartbeat-request").map(({ to }) => to)).toEqual([2, 3]);
});

test("reads in every tick do not keep heartbeats from learners", () => {
  const stage = withLearners(1);

  for (let tick = 0; tick < 40; tick++) stage.do("read n1", "run count=1");

  expect(stage.core(4).leader).toBe(1);
});

test("a leader serves a ration of learners in a tick, and all of them in turn", () => {
  const stage = withLearners(LEARNER_RATION + 5);
  const learners = stage.core(1).configuration.learners.map((id) => stage.core(id));
  const before = stage.core(1).lastIndex;
  const served = (): number => learners.filter(({ lastIndex }) => lastIndex > before).length;

  stage.do("propose n1 a", "settle", "propose n1 b", "settle");
  expect([served(), stage.core(2).commitIndex]).toEqual([LEARNER_RATION, before + 2]);

  stage.do("tick n1", "settle");
  expect(served()).toBe(learners.length);
});

test("a learner on which a read waits is served beyond the ration", () => {
  const stage = withLearners(LEARNER_RATION + 5);
  stage.do("propose n1 a", "settle");
  const { lastIndex, configuration } = stage.core(1);
  const behind = configuration.learners.find((id) => stage.core(id).lastIndex < lastIndex)!;

  stage.do(`read n${behind}`, "settle");

  expect(stage.core(behind).appliedIndex).toBe(lastIndex);
});

test("a learner that had caught up and then fell silent does not become a voter", () => {
  const stage = withLearners(1);
  stage.do("propose n1 a", "run count=40 except=(n4)");

  expect(() => stage.core(1).changeMembership([{ type: "add-voter", node: 4 }])).toThrow(
    expect.objectContaining({ code: "RAFT_LEARNER_BEHIND" }),
  );
});
