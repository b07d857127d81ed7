import { isKvsError } from "@kvs/env";
import { expect, test } from "vitest";
import { expectSound, others, started } from "./started-world.ts";

test("three processes elect a leader, and what is proposed reaches all of them", async () => {
  const world = await started();
  for (let at = 0; at < 100; at++) world.propose(`item ${at}`);
  await world.runUntil("all acknowledged", () => world.acked.size === 100);
  await world.runUntil("all applied", () =>
    [...world.members.values()].every(({ machine }) => machine.items.length === 100),
  );
  expectSound(world);
});

test("a follower refuses proposals and names the leader; a stopped replica refuses all", async () => {
  const world = await started();
  await world.run(200);
  const leader = world.leader!;
  const follower = [...world.members.values()].find(({ id }) => id !== leader.id)!;

  const refused = await follower.node.propose(new Uint8Array(1)).catch((error: unknown) => error);
  await follower.node.close();
  const stopped = await follower.node.propose(new Uint8Array(1)).catch((error: unknown) => error);

  expect(isKvsError(refused, "RAFT_NOT_LEADER") && refused.details["leader"]).toBe(leader.id);
  expect(isKvsError(stopped, "RAFT_STOPPED")).toBe(true);
  await expect(follower.node.readIndex()).rejects.toThrow("RAFT_STOPPED");
});

test("more than may wait to be committed is refused at once, and taken again later", async () => {
  const world = await started({ settings: { uncommittedMaxBytes: 10_000 } });
  const { node } = world.leader!;
  world.simulation.network.partition([[`n${world.leader!.id}`], others(world)]);
  const outcomes: string[] = [];
  for (let at = 0; at < 30; at++) {
    node.propose(new Uint8Array(1000)).then(
      () => outcomes.push("applied"),
      (error: unknown) => outcomes.push(isKvsError(error) ? error.code : "?"),
    );
    await world.run(1);
  }
  expect(outcomes).toContain("RAFT_OVERLOADED");
  expect(outcomes.length).toBeLessThan(30);
  world.simulation.network.heal();
  await world.runUntil("it is taken again", () => {
    world.propose(`again ${world.acked.size}`);
    return world.acked.size > 0;
  });
});

test("a proposal that another leader's entry replaced is dropped, and says so", async () => {
  // A leader that checks its quorum has told its callers by then that nobody knows.
  const world = await started({ settings: { checkQuorum: false } });
  await world.run(200);
  const old = world.leader!;
  world.simulation.network.partition([[`n${old.id}`], others(world)]);
  const outcome = old.node.propose(new Uint8Array(1)).catch((error: unknown) => error);
  await world.runUntil("another leader", () => world.leader!.id !== old.id);
  world.propose("newer");
  await world.runUntil("newer", () => world.acked.has("newer"));
  world.simulation.network.heal();
  await world.runUntil("it applied", () => old.machine.items.includes("newer"));

  const error = await outcome;
  expect(isKvsError(error, "RAFT_DROPPED") && error.outcome).toBe("none");
  expectSound(world);
});

test("a proposal that is not decided in time has an unknown outcome", async () => {
  const world = await started({ settings: { checkQuorum: false } });
  const old = world.leader!;
  world.simulation.network.partition([[`n${old.id}`], others(world)]);
  let outcome: unknown;
  old.node.propose(new Uint8Array(1)).catch((error: unknown) => {
    outcome = error;
  });
  await world.run(11_000);
  expect(isKvsError(outcome, "RAFT_UNDECIDED") && outcome.outcome).toBe("unknown");
});

test("a read sees all that was acknowledged before it, on whatever node", async () => {
  const world = await started();
  for (let round = 0; round < 30; round++) {
    world.propose(`item ${round}`);
    await world.runUntil("acknowledged", () => world.acked.has(`item ${round}`));
    for (const { node, machine } of world.members.values()) {
      let isRead = false;
      void node.readIndex().then(() => {
        isRead = machine.items.includes(`item ${round}`);
      });
      await world.runUntil("the read sees it", () => isRead, 1000);
    }
  }
});

test("leadership passes to the node that was asked for", async () => {
  const world = await started();
  await world.run(300);
  const old = world.leader!;
  const target = (old.id % 3) + 1;
  let isDone = false;
  void old.node.transferLeadership(target).then(() => {
    isDone = true;
  });
  await world.runUntil("the transfer", () => isDone);
  expect(world.leader!.id).toBe(target);
  await expect(old.node.transferLeadership(target)).rejects.toThrow("RAFT_NOT_LEADER");
});

test("leadership that nobody takes is told of, though nobody leads afterwards", async () => {
  const world = await started();
  await world.run(300);
  const old = world.leader!;
  const outcome = old.node.transferLeadership((old.id % 3) + 1).then(
    () => "passed",
    (error: unknown) => String(error),
  );
  let told = "";
  void outcome.then((answer) => (told = answer));
  for (const host of world.hosts) if (host.name !== `n${old.id}`) host.kill();
  await world.runUntil("the end of the transfer", () => told !== "", 5000);

  expect(told).toContain("RAFT_TRANSFER_FAILED");
});

test("members come and go while entries are proposed", async () => {
  const world = await started({ nodes: 5, founders: { incoming: [1, 2, 3] } });
  let step = 0;
  const leader = world.leader!;
  const changes = leader.node
    .changeMembership([
      { type: "add-learner", node: 4 },
      { type: "add-learner", node: 5 },
    ])
    .then(() => (step = 1));
  for (let at = 0; at < 50; at++) world.propose(`item ${at}`);
  await world.runUntil("learners", () => step === 1);
  await changes;
  await world.runUntil("they caught up", () => world.members.get(5)!.machine.items.length >= 50);
  void leader.node
    .changeMembership([
      { type: "add-voter", node: 4 },
      { type: "add-voter", node: 5 },
      { type: "remove", node: (leader.id % 3) + 1 },
    ])
    .then(() => (step = 2));
  await world.runUntil("voters", () => step === 2);
  expect(world.leader!.node.configuration.incoming).toHaveLength(4);
  expect(world.leader!.node.configuration.outgoing).toEqual([]);
  expectSound(world);
});

test("a replica that was away for long is brought up by an image", async () => {
  const world = await started({ snapshotEntries: 50 });
  await world.run(300);
  const away = others(world)[0]!;
  const id = Number(away.slice(1));
  world.crash(id);
  for (let at = 0; at < 400; at++) {
    world.propose(`item ${at}`);
    if (at % 10 === 0) await world.run(5);
  }
  await world.runUntil("acknowledged", () => world.acked.size === 400);
  expect(world.leader!.node.core.state.log.baseIndex).toBeGreaterThan(300);
  world.restart(id);
  await world.runUntil("it caught up", () => world.members.get(id)?.machine.items.length === 400);
  expectSound(world);
});

test("a leader whose sync hangs longer than an election timeout steps down", async () => {
  const world = await started();
  await world.run(300);
  const old = world.leader!;
  world.host(old.id).configureDisk({ latencyMinMicros: 60_000_000 });
  world.propose("hangs", old);
  await world.runUntil("another leader", () => world.leader!.id !== old.id, 3000);
  world.propose("goes on");
  await world.runUntil("it goes on", () => world.acked.has("goes on"), 3000);
  expect(old.node.role).not.toBe("leader");
});

test("a follower that stood still does not depose a healthy leader when it wakes", async () => {
  for (const first of ["timers", "input"] as const) {
    // Each pause begins at another moment between two heartbeats, and in a new group, because a pause raises the timeout.
    for (const calmMs of [200, 217, 234]) {
      // Without pre-vote a campaign of its own would be enough to do it.
      const world = await started({ settings: { preVote: false } });
      await world.run(calmMs);
      const { id, node } = world.leader!;
      const { term } = node.core;

      world.host((id % 3) + 1).pause(400, { first });
      await world.run(700);

      expect([node.role, node.core.term]).toEqual(["leader", term]);
    }
  }
});
