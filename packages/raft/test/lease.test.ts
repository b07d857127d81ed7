import { expect, test } from "vitest";

import { type Replica } from "./replica.ts";
import { Stage } from "./stage.ts";

test("a lease ends with the time in which no follower would vote", () => {
  const stage = new Stage("nodes=3 lease=10");
  stage.do("tick n2 n3 count=11");
  stage.elect(1);
  for (let at = 0; at < 3; at++) stage.node(1).act((core) => core.tick(1000));
  stage.do("settle");
  const core = stage.core(1);
  // Nine whole ticks of 10 ms, less one in a hundred.
  const endMs = 1000 + 9 * 10 * 0.99;

  expect(core.leaseRead(1000)).toEqual({ term: 1, index: 1 });
  expect(core.leaseRead(endMs - 0.01)).toBeDefined();
  expect(core.leaseRead(endMs)).toBeUndefined();
  expect(core.leaseRead(999)).toBeUndefined(); // a clock that went back tells nothing
  const read = core.leaseRead(1001)!;
  expect(core.confirmsLeaseRead(read, 1002)).toBe(true);
  expect(core.confirmsLeaseRead(read, endMs)).toBe(false);
});

test("after an attempt to pass leadership on, a term has no lease any more", () => {
  const stage = new Stage("nodes=3 lease=10");
  stage.do("tick n2 n3 count=11");
  stage.elect(1);
  stage.do("run count=3");
  expect(stage.core(1).leaseRead(0)).toBeDefined();
  stage.do("transfer n1 to=n2", "drop", "run count=25");

  expect(stage.core(1).role).toBe("leader");
  expect(stage.core(1).leaseRead(0)).toBeUndefined();
});

test("a restarted node gives no vote while an earlier life may have promised a lease", () => {
  const stage = new Stage("nodes=3 lease=10 preVote=off");
  stage.do("campaign n1", "settle");
  expect(stage.core(1).role).toBe("candidate");
  stage.do("tick n2 n3 count=11", "campaign n1", "settle");
  expect(stage.core(1).role).toBe("leader");
});

test("the promise of a lease outlives a change of the term", () => {
  const stage = new Stage("nodes=3 lease=10");
  stage.do("tick n2 n3 count=11");
  stage.elect(1);
  stage.do("run count=3");
  // A late answer to a question of long ago raises the term of n3, and n2 asks for its vote.
  const { lastIndex } = stage.core(2);
  const envelope = { group: 1, from: 2, to: 3, term: 7, lastIndex, lastTerm: 1 } as const;
  stage.hand({ ...envelope, type: "vote-response", isPreVote: true, granted: false });
  expect(stage.core(3).term).toBe(7);
  stage.hand({ ...envelope, type: "vote-request", isPreVote: false, isTransfer: false });

  expect(stage.core(3).state.votedFor).toBe(0);
  stage.do("tick n3 count=10", "drop");
  stage.hand({ ...envelope, type: "vote-request", isPreVote: false, isTransfer: false });
  expect(stage.core(3).state.votedFor).toBe(0);
  stage.do("tick n3 count=1", "drop");
  stage.hand({ ...envelope, type: "vote-request", isPreVote: false, isTransfer: false });
  expect(stage.core(3).state.votedFor).toBe(2);
});

test("a node that has promised to wait for its leader does not vote for itself either", () => {
  const stage = new Stage("nodes=3 lease=10 electionTicksMax=11");
  stage.do("tick n2 n3 count=11");
  stage.elect(1);
  stage.do("run count=3");
  const { core } = stage.node(2);
  const { voteBarrierTick } = core.state;
  while (core.state.ticks < voteBarrierTick) {
    expect(core.role).toBe("follower");
    core.tick();
  }
  while (core.role === "follower") core.tick();
});

test("ticks that a node makes up for do not shorten a wait that has just begun", () => {
  const stage = new Stage("nodes=3");
  stage.elect(1);
  stage.do("run count=3");
  const { core } = stage.node(2);
  core.tick();
  const { electionElapsed } = core.state;
  core.tick(0, 8);
  expect(core.state.electionElapsed).toBe(electionElapsed + 8);
  stage.do("tick n1 count=3", "deliver to=n2");
  core.tick(0, 8);

  expect(core.state.electionElapsed).toBe(1);
});

test("a leader that is heard after a stall was not silent in it", () => {
  const stage = new Stage("nodes=3");
  stage.elect(1);
  stage.do("run count=3", "tick n2", "tick n1 count=3", "deliver to=n2");
  const { core } = stage.node(2);
  core.stalled(50);
  expect(core.state.electionElapsed).toBe(0);
  stage.do("tick n2");
  core.stalled(50);

  expect(core.state.electionElapsed).toBe(51);
});

test("after a stall a node waits anew before it campaigns", () => {
  const stage = new Stage("nodes=3");
  stage.elect(1);
  stage.do("run count=3");
  const { core } = stage.node(2);
  const { electionTimeout } = core.state;
  for (let at = 1; at < electionTimeout; at++) core.tick();
  core.stalled();
  core.tick();

  expect(core.role).toBe("follower");
});

/** n1 leads with a lease from a round that was sent at 20 ms. */
function leaseStage(): Stage {
  const stage = beatingStage();
  stage.do("settle");
  return stage;
}

/** Node 1 has sent heartbeats that would give it a lease. */
function beatingStage(): Stage {
  const stage = new Stage("nodes=3 lease=10");
  stage.do("tick n2 n3 count=11"); // in an earlier life they may have promised a lease
  stage.elect(1);
  const leader: Replica = stage.node(1);
  for (let at = 0; at < 4; at++) leader.act((core) => core.tick(20));
  return stage;
}

test("a lease rests on followers that have promised to wait", () => {
  const stage = beatingStage();
  stage.do("deliver to=n2", "deliver to=n3");
  const answers = stage.messages("heartbeat-response");
  stage.do("drop");
  // Leases were switched on at this node first.
  for (const answer of answers) stage.hand({ ...answer, patienceTicks: 0 });

  expect(answers).not.toEqual([]);
  expect(stage.core(1).leaseRead(30)).toBeUndefined();
});

test("a promise lasts for its whole time from when it was made", () => {
  const stage = beatingStage();
  // n2 stood still for eight ticks, and reads the heartbeat before it makes up for them.
  stage.do("deliver to=n2");
  stage.node(2).act((core) => core.tick(100, 8));
  stage.do("tick n2 count=9", "drop", "campaign n3", "deliver to=n2");
  expect(stage.messages("vote-response", { from: 2 }).filter((m) => m.granted)).toEqual([]);
  stage.do("tick n2", "drop", "campaign n3", "deliver to=n2");

  expect(stage.messages("vote-response", { from: 2 })).toMatchObject([{ granted: true }]);
});

test("no lease counts across a stall", () => {
  const stage = leaseStage();
  const read = stage.core(1).leaseRead(30);
  stage.core(1).stalled();

  expect(read).toBeDefined();
  expect(stage.core(1).confirmsLeaseRead(read!, 31)).toBe(false);
});

test("hibernation does not bring back the lease that a transfer has ended", () => {
  const stage = new Stage("nodes=3 lease=10 quietAfterTicks=6");
  stage.do("tick n2 n3 count=11");
  stage.elect(1);
  const core = stage.core(1);
  stage.node(1).act(() => core.transferLeadership(2));
  stage.do("drop", "run count=40"); // the request to campaign may still arrive
  core.hibernate();

  stage.do("propose n1 a", "run count=3");

  expect(core.leaseRead(core.state.nowMs)).toBeUndefined();
});
