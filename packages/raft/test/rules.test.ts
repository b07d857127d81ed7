import { expect, test } from "vitest";

import { packPayloads } from "../src/core/entry.ts";
import { type AppendResponse } from "../src/core/message.ts";
import { Stage } from "./stage.ts";

const PAPER = "preVote=off checkQuorum=off";

/** Three nodes led by n1 in term 1, all caught up. */
function ledByOne(settings = ""): Stage {
  const stage = new Stage(`nodes=3 ${settings}`);
  stage.elect(1);
  stage.do("tick n1 count=3", "settle");
  return stage;
}

test("a vote is durable before it is answered", () => {
  const stage = new Stage(`nodes=3 ${PAPER}`);
  stage.do("slow n2", "campaign n1", "deliver to=n2 type=vote-request");
  expect(stage.messages("vote-response", { from: 2 })).toEqual([]);
  stage.do("persist n2");
  expect(stage.messages("vote-response", { from: 2 })).toHaveLength(1);
});

test("entries are acknowledged once they are durable", () => {
  const stage = ledByOne();
  stage.do("slow n2", "propose n1 a", "deliver to=n2 type=append-request");
  expect(stage.messages("append-response", { from: 2 })).toEqual([]);
  stage.do("persist n2");
  expect(stage.messages("append-response", { from: 2 })).toHaveLength(1);
});

test("the leader counts itself after its own disk", () => {
  const stage = ledByOne();
  const before = stage.core(1).commitIndex;
  stage.do("slow n1", "propose n1 a", "settle except=(n3)");
  expect(stage.core(1).commitIndex).toBe(before);
  stage.do("persist n1");

  expect(stage.core(1).commitIndex).toBe(before + 1);
});

test("a late append erases nothing that matches", () => {
  const stage = ledByOne();
  stage.do("slow n1", "propose n1 a");
  const [late] = stage.messages("append-request", { to: 2 });
  stage.do("settle except=(n3)", "propose n1 b", "settle except=(n3)");
  const { lastIndex } = stage.core(2);
  stage.hand(late!);

  expect(stage.core(2).lastIndex).toBe(lastIndex);
});

test("an entry of an earlier term is not committed by counting (figure 8)", () => {
  const stage = new Stage(`nodes=5 ${PAPER} messageMaxBytes=1`);
  stage.do(
    "node n1 term=3 log=(1,2)",
    "node n2 term=3 log=(1,2)",
    "node n3 term=3 log=(1)",
    "node n4 term=3 log=(1)",
    "node n5 term=3 log=(1,3)",
    "crash n5",
  );
  stage.do("campaign n1", "deliver to=n2", "deliver to=n4", "deliver from=n2", "deliver from=n4");
  // n2 takes the entry of the new term; n3 gets the one of term 2, and then nothing more.
  stage.do("deliver to=n2 type=append-request", "deliver from=n2");
  for (let at = 0; at < 4 && stage.core(3).lastIndex < 2; at++) {
    stage.do("deliver to=n3 type=append-request", "deliver from=n3");
  }

  expect(stage.core(1).role).toBe("leader");
  expect(stage.core(3).lastIndex).toBe(2);
  expect(stage.core(1).commitIndex).toBeLessThan(2);
});

test("a follower commits no further than what it compared", () => {
  const stage = new Stage(`nodes=3 ${PAPER} messageMaxBytes=1`);
  stage.do(
    "node n1 term=3 log=(1,1,2)",
    "node n2 term=3 log=(1,1,2)",
    "node n3 term=3 log=(1,1,1)",
  );
  stage.do("campaign n1", "settle except=(n3)");
  // A message that ends before the entry in which n3 differs, with news of a later commit.
  const { term, commitIndex, state } = stage.core(1);
  const entries = state.log.read(2, 2, 1)!;
  const envelope = { type: "append-request", group: 1, from: 1, to: 3, term } as const;
  stage.hand({ ...envelope, prevIndex: 1, prevTerm: 1, entries, commitIndex, stableIndex: 0 });

  expect(commitIndex).toBeGreaterThanOrEqual(3);
  expect(stage.core(3).commitIndex).toBe(2);
});

test("a late acknowledgement takes nothing back", () => {
  const stage = ledByOne();
  stage.do("propose n1 a", "deliver to=n2 type=append-request");
  const [late] = stage.messages("append-response", { from: 2 });
  stage.do("settle", "propose n1 b", "settle");
  stage.hand(late!);
  const match = stage.core(1).state.leading!.peers.get(2)!.matchIndex;

  expect(match).toBe(stage.core(1).lastIndex);
});

test("appends that arrive in one turn get one acknowledgement", () => {
  const stage = ledByOne();
  stage.do("propose n1 a", "propose n1 b");
  const appends = stage.messages("append-request", { to: 2 });

  for (const append of appends) stage.core(2).step(append);

  expect(appends).toHaveLength(2);
  expect(stage.core(2).ready()?.afterPersist).toMatchObject([{ matchIndex: 3 }]);
});

test("a rejection never takes the leader back behind what was acknowledged", () => {
  const stage = ledByOne();
  stage.do("propose n1 a b c", "settle");
  const { term, lastIndex } = stage.core(1);
  stage.do("propose n1 d", "propose n1 e", "drop");
  const envelope = { type: "append-response", group: 1, from: 2, to: 1, term } as const;
  const rejection = { ...envelope, accepted: false, matchIndex: 0, hintIndex: 0, hintTerm: 0 };

  stage.hand({ ...rejection, rejectedIndex: lastIndex + 1 });
  stage.hand({ ...rejection, rejectedIndex: lastIndex }); // a late one

  const sent = stage.messages("append-request", { to: 2 });
  expect(Math.min(...sent.map(({ prevIndex }) => prevIndex))).toBe(lastIndex);
});

test("a repaired follower acknowledges all that matches, also after a late append", () => {
  const stage = ledByOne();
  stage.do("propose n1 a", "settle", "crash n2", "damage n2 from=2 to=2", "restart n2");
  stage.do("propose n1 b", "propose n1 c");
  const [first, second] = stage.messages("append-request", { to: 2 });
  for (const append of [first!, second!, first!]) stage.hand(append);

  stage.do("drop", "tick n2 count=3", "deliver type=fetch-request", "deliver type=fetch-response");

  expect(stage.messages("append-response", { from: 2 })).toMatchObject([{ matchIndex: 4 }]);
});

test("a leader of an earlier term is not followed", () => {
  const stage = ledByOne(PAPER);
  stage.do("propose n1 a");
  const [late] = stage.messages("append-request", { to: 3 });
  stage.do("drop", "campaign n2", "settle except=(n1)");
  const { term } = stage.core(3);
  stage.hand(late!);

  expect([stage.core(3).term, stage.core(3).leader]).toEqual([term, 2]);
});

test("a node votes once in a term", () => {
  const stage = new Stage(`nodes=3 ${PAPER}`);
  stage.do("campaign n1", "campaign n2", "deliver from=n1 to=n3", "deliver from=n2 to=n3");

  expect(stage.messages("vote-response", { from: 3 }).filter((m) => m.granted)).toHaveLength(1);
});

test("the promise of a vote is no vote", () => {
  const stage = new Stage("nodes=5");
  stage.do("campaign n1");
  for (const id of [2, 3, 4]) stage.do(`deliver to=n${id}`);
  const promises = stage.messages("vote-response");
  stage.do("deliver from=n2", "deliver from=n3");
  expect(stage.core(1).role).toBe("candidate");
  stage.do("drop");
  for (const promise of promises.slice(0, 3)) stage.hand({ ...promise, term: 1 });

  expect(stage.core(1).role).toBe("candidate");
});

test("a repeated vote is one vote", () => {
  const stage = new Stage(`nodes=5 ${PAPER}`);
  stage.do("campaign n1", "deliver to=n2");
  const [vote] = stage.messages("vote-response", { from: 2 });
  stage.hand(vote!);
  stage.hand(vote!);

  expect(stage.core(1).role).toBe("candidate");
});

test("the later last term wins, not the longer log", () => {
  const stage = new Stage(`nodes=3 ${PAPER}`);
  stage.do("node n1 term=3 log=(1,1,1,1)", "node n2 term=3 log=(1,3)", "node n3 term=3 log=(1,3)");
  stage.do("campaign n1", "settle");

  expect(stage.core(1).role).not.toBe("leader");
});

test("a new leader reads after it committed an entry of its term", () => {
  const stage = new Stage(`nodes=3 ${PAPER}`);
  stage.do("node n1 term=1 log=(1,1)", "node n2 term=1 log=(1,1)", "node n3 term=1 log=(1,1)");
  stage.do("campaign n1", "deliver to=n2", "deliver from=n2", "drop");
  stage.do("read n1", "settle");

  expect(stage.printed.join()).not.toContain("may read at 0");
});

test("a read is confirmed by heartbeats that were sent after it", () => {
  const stage = ledByOne(PAPER);
  stage.do("tick n1 count=3", "deliver to=n2", "deliver to=n3");
  // The answers to an earlier round are on their way when the read is asked for.
  const answers = stage.messages("heartbeat-response");
  stage.do("drop", "read n1", "drop");
  for (const answer of answers) stage.hand(answer);

  expect(answers).toHaveLength(2);
  expect(stage.printed.join()).not.toContain("may read");
});

test("an answer to an earlier attempt confirms no later one", () => {
  const stage = ledByOne(PAPER);
  stage.do("read n2", "settle except=(n2)", "tick n2 count=3");
  stage.do("read n3");
  const [request] = stage.messages("read-request");
  stage.do("drop");
  stage.do("read n3");
  const { context, group, from, to, term } = request!;
  const answer = { type: "read-response", group, from: to, to: from, term, index: 0 } as const;
  stage.hand({ ...answer, context: context - 1 });

  expect(stage.printed.join()).not.toContain("n3 may read at 0");
});

test("of two that campaign in the same moment one is elected at once", () => {
  const stage = new Stage("nodes=3");
  stage.do("crash n1", "campaign n2", "campaign n3", "settle");

  expect([stage.core(2).role, stage.core(3).leader]).toEqual(["leader", 2]);
});

test("a node that stands still again and again campaigns in the end", () => {
  const stage = ledByOne();
  const { core } = stage.node(2);
  for (let round = 0; round < 5 && core.role === "follower"; round++) {
    core.stalled(9);
    for (let tick = 0; tick < 7; tick++) core.tick();
  }

  expect(core.role).toBe("pre-candidate");
});

test("a leader that stands still again and again, and hears nobody, steps down in the end", () => {
  const { core } = ledByOne().node(1);
  for (let round = 0; round < 10 && core.role === "leader"; round++) {
    core.stalled(9);
    for (let tick = 0; tick < 7; tick++) core.tick();
  }

  expect(core.role).not.toBe("leader");
});

test("ticks that a node makes up for do not count towards a wait that began after them", () => {
  const stage = new Stage(`nodes=3 ${PAPER}`);
  stage.do("tick n2");
  const core = stage.core(2);

  core.tick(0, 100); // five election timeouts or more

  expect([core.role, core.term]).toEqual(["candidate", 1]);
});

test("a configuration goes with its entry", () => {
  const stage = ledByOne();
  stage.do("join n4", "change n1 add-learner=(n4)", "drop", "campaign n2");
  stage.do("tick n3 count=12", "settle except=(n1)");
  if (stage.core(2).role !== "leader") stage.do("campaign n2", "settle except=(n1)");
  stage.do("tick n2 count=3", "settle");

  expect(stage.core(2).role).toBe("leader");
  expect(stage.core(1).configuration.learners).toEqual([]);
});

test("a new leader changes members after it committed an entry of its term", () => {
  const stage = new Stage(`nodes=3 ${PAPER}`);
  stage.do("node n1 term=1 log=(1)", "node n2 term=1 log=(1)", "node n3 term=1 log=(1)");
  stage.do("campaign n1", "deliver to=n2", "deliver from=n2", "drop");

  expect(stage.do("change n1 remove=(n3)")).toContain("RAFT_CHANGE_PENDING");
});

test("while joint, both halves decide", () => {
  const stage = ledByOne();
  const before = stage.core(1).commitIndex;
  stage.do("change n1 remove=(n2,n3)", "drop");

  expect(stage.core(1).commitIndex).toBe(before);
});

test("a learner's acknowledgement commits nothing", () => {
  const stage = new Stage(`nodes=5 learners=(n3,n4,n5) ${PAPER}`);
  stage.do("campaign n1", "settle", "propose n1 a", "settle except=(n2)");

  expect(stage.core(1).commitIndex).toBeLessThan(stage.core(1).lastIndex);
});

test("a leader that is removed leaves office", () => {
  const stage = ledByOne();
  stage.do("change n1 remove=(n1)", "settle");

  expect(stage.core(1).role).not.toBe("leader");
});

test("a node that was removed does not disturb a leader that is heard", () => {
  const stage = ledByOne("preVote=off");
  stage.do("campaign n3", "settle");

  expect([stage.core(1).role, stage.core(1).term]).toEqual(["leader", 1]);
});

test("quiet followers that are woken do not depose a leader that sleeps", () => {
  const stage = ledByOne("quietAfterTicks=6");
  stage.do("tick n1 count=3", "settle");
  expect([1, 2, 3].filter((id) => stage.core(id).isHibernating)).toEqual([1, 2, 3]);
  stage.do("lost n2 peer=n3", "lost n3 peer=n2", "settle");
  // What goes to the leader is a little slower than the rest.
  for (let tick = 0; tick < 80; tick++) {
    stage.do("tick n1 n2 n3", "deliver to=n3", "deliver to=n2", "deliver to=n3", "settle");
  }

  expect([stage.core(1).role, stage.core(1).term]).toEqual(["leader", 1]);
});

test("a refused request for votes does not keep an idle group awake", () => {
  const stage = ledByOne("preVote=off quietAfterTicks=6");
  const other = ledByOne("preVote=off");
  other.do("campaign n3");

  stage.hand(other.messages("vote-request", { to: 1 })[0]!);
  stage.do("tick n1 count=3", "settle");

  expect(stage.core(1).isHibernating).toBe(true);
});

test("a leader that hears no quorum steps down", () => {
  const stage = ledByOne();
  for (let at = 0; at < 25; at++) stage.do("tick n1", "drop");

  expect(stage.core(1).role).not.toBe("leader");
});

test("leadership passes to a node that has all entries", () => {
  const stage = ledByOne();
  stage.do("propose n1 a", "settle except=(n3)", "transfer n1 to=n3");
  expect(stage.messages("timeout-now")).toEqual([]);
  stage.do("deliver to=n3 type=timeout-now");

  expect(stage.core(3).role).toBe("follower");
});

test("a snapshot older than the log changes nothing", () => {
  const stage = ledByOne();
  stage.do("propose n1 a b c", "settle", "tick n1 count=3", "settle");
  const { term, configuration } = stage.core(2);
  const before = stage.node(2).app;
  const snapshot = { index: 2, term, configuration, sizeBytes: 0, checksum: 0 };
  const envelope = { type: "snapshot-request", group: 1, from: 1, to: 2, term } as const;
  stage.hand({ ...envelope, snapshot, offset: 0, data: new Uint8Array(0), checksum: 0 });

  expect(stage.node(2).app).toBe(before);
});

test("what is applied is durable here", () => {
  const stage = ledByOne();
  stage.do("slow n1", "propose n1 a", "settle");

  expect(stage.core(1).appliedIndex).toBeLessThanOrEqual(stage.node(1).store.lastIndex);
});

test("a leader whose disk hangs makes way", () => {
  const stage = ledByOne("diskStallTicks=20");
  stage.do("slow n1", "propose n1 a", "settle");
  for (let at = 0; at < 25; at++) stage.do("tick n1", "settle");

  expect([stage.core(1).role, stage.core(2).role]).toEqual(["follower", "leader"]);
});

test("a leader whose disk hangs stays while no other disk is faster, but not for ever", () => {
  const stage = ledByOne(`${PAPER} diskStallTicks=20`);
  stage.do("slow n1", "slow n2", "slow n3", "propose n1 a", "settle");

  stage.core(1).tick(0, 1999);
  expect(stage.core(1).role).toBe("leader");
  stage.core(1).tick();
  expect(stage.core(1).role).toBe("follower");
});

test("a node that lost entries neither votes nor campaigns", () => {
  const stage = new Stage(`nodes=3 ${PAPER}`);
  stage.do("node n1 term=1 log=(1,1,1)", "node n2 term=1 log=(1,1)", "node n3 term=1 log=(1,1,1)");
  stage.do("crash n3", "damage n3 from=3 to=3", "restart n3", "campaign n3");
  expect(stage.messages("vote-request", { from: 3 })).toEqual([]);
  stage.do("campaign n1", "deliver to=n3");

  expect(stage.messages("vote-response", { from: 3 })).toMatchObject([{ granted: false }]);
});

test("a long write, and those behind it, get more time before the disk counts as hung", () => {
  const stage = ledByOne(`${PAPER} diskStallTicks=20`);
  const [core, follower] = [stage.core(1), stage.core(2)];
  const [long] = [10 << 20, 1].map((bytes) => {
    core.propose(packPayloads([new Uint8Array(bytes)]));
    return core.ready()!;
  });
  for (const message of long!.messages) if (message.to === 2) follower.step(message);
  const [response] = follower.ready()!.afterPersist;
  core.step({ ...response, matchIndex: core.lastIndex } as AppendResponse);

  core.tick(0, 50);
  core.persisted(long!.number);
  core.tick(0, 9);

  expect(core.role).toBe("leader");
  core.tick();
  expect(core.role).toBe("follower");
});

test("a long entry is sent once to a peer that is probed again and again", () => {
  const stage = ledByOne();
  const [leader, follower] = [stage.core(1), stage.core(2)];
  const { lastIndex } = leader.propose(packPayloads([new Uint8Array(3 << 20)]));
  leader.ready(); // lost
  let copies = 0;

  // The follower's disk never finishes.
  for (let tick = 0; tick < 20; tick++) {
    leader.tick();
    for (const message of leader.ready()?.messages.filter(({ to }) => to === 2) ?? []) {
      if (message.type === "append-request") copies += message.entries.length;
      follower.step(message);
    }
    for (const message of follower.ready()?.messages ?? []) leader.step(message);
  }

  expect([copies, follower.lastIndex]).toEqual([1, lastIndex]);
});

test("a leader that stood still sends the heartbeats that it missed, unless it hibernates", () => {
  const [awake, idle] = [ledByOne(), ledByOne("quietAfterTicks=6")];
  idle.do("run count=15");

  for (const stage of [awake, idle]) stage.node(1).act((core) => core.stalled(9));

  expect(awake.messages("heartbeat-request")).toHaveLength(2);
  expect(idle.messages("heartbeat-request")).toEqual([]);
});
