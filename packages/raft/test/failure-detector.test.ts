import { expect, test } from "vitest";

import { type RaftCore } from "../src/index.ts";
import { Stage } from "./stage.ts";

/** n1 leads. The configured timeout is 10 to 20 ticks, and a heartbeat comes every 3. */
function ledByOne(settings = ""): Stage {
  const stage = new Stage(`nodes=3 ${settings}`.trim());
  stage.elect(1);
  stage.do("run count=3");
  return stage;
}

/** Raises the timeout of n2 to about 300 ticks. */
function pauseTwice(stage: Stage): RaftCore {
  for (let count = 0; count < 2; count++) {
    stage.core(2).stalled(100);
    stage.do("run count=6");
  }
  expect(stage.core(2).state.detector.timeoutTicks).toBeGreaterThan(290);
  return stage.core(2);
}

function preVotesOf(stage: Stage, from: number): number {
  return stage.messages("vote-request", { from, to: 3 }).length;
}

test("one pause triples the timeout at most, and very long ones do not count", () => {
  const stage = ledByOne();

  stage.core(2).stalled(100);
  for (let count = 0; count < 3; count++) {
    stage.core(3).stalled(600);
    stage.do("run count=6");
  }

  expect([2, 3].map((id) => stage.core(id).state.detector.timeoutTicks)).toEqual([30, 10]);
});

test("a raised timeout does not delay the retries of a pre-vote", () => {
  const stage = ledByOne();
  pauseTwice(stage);

  stage.do("crash n1", "lost n2 peer=n1", "tick n2 count=41");

  expect(preVotesOf(stage, 2)).toBeGreaterThan(1);
});

test("a raised timeout does not delay the only node that can win", () => {
  const stage = ledByOne();
  const core = pauseTwice(stage);
  stage.do("propose n1 a", "settle except=(n3)", "drop", "crash n1");

  stage.do("run count=50");

  expect(core.role).toBe("leader");
});

test("a successor that lacks entries does not wait out a raised timeout", () => {
  const stage = ledByOne();
  const core = pauseTwice(stage);
  stage.do("propose n1 a", "drop");

  stage.node(1).act((leader) => leader.setWithdrawn(true));
  stage.do("deliver to=n2", "tick n2 count=21");

  expect(core.role).toBe("pre-candidate");
  expect(core.state.electionCause).toEqual({ type: "handed-over", leader: 1 });
});

test("failed elections get more and more time, until one succeeds", () => {
  const stage = new Stage("nodes=3");
  const { state } = stage.core(1);

  const extraTicks = [1, 2, 3].map(() => {
    stage.do("campaign n1", "deliver to=n2", "deliver to=n1", "drop"); // only the pre-vote succeeds
    return state.voteTicks;
  });
  stage.do("campaign n1", "settle");

  expect(extraTicks).toEqual([0, 10, 30]);
  expect([state.role, state.voteTicks]).toEqual(["leader", 0]);
});

test("a node whose vote is being synced supports no further election", () => {
  const stage = new Stage("nodes=3");
  stage.do("campaign n1", "deliver to=n2", "deliver from=n2", "slow n2");
  stage.do("deliver to=n2", "deliver to=n3", "drop");
  expect(stage.core(2).state.votedFor).toBe(1);

  stage.do("campaign n3", "deliver to=n2", "fast n2");

  expect(stage.messages("vote-response", { from: 2 })).toMatchObject([{ to: 1, granted: true }]);
});

test("a withdrawn node that pauses again and again campaigns in the end", () => {
  const core = ledByOne().core(2);
  core.setWithdrawn(true);

  for (let round = 0; round < 20 && core.role === "follower"; round++) {
    core.stalled(9);
    core.tick(0, 7);
  }

  expect(core.role).toBe("pre-candidate");
});

test("a group forgets its delays when it hibernates", () => {
  const stage = ledByOne("quietAfterTicks=30");
  const core = pauseTwice(stage);

  stage.do("run count=30");
  core.hibernate();

  expect(core.state.detector.timeoutTicks).toBe(10);
});
