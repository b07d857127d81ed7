import { expect, test, vi } from "vitest";
import { seeds } from "../../../../../tools/toolchain/seeds.ts";
import { ReplicatedNode } from "../../../src/nodes/replicated-node.ts";
import { type ClusterWorld, rolesAtChanges, withNodes } from "../cluster-world.ts";
import { Writer, codeOf, grow, idsOf, join, roleOf } from "../growth.ts";

const ALONE = { names: ["n1"], spares: ["n2", "n3", "n4"] };

test("a server alone grows to three nodes while it takes writes, and loses none", async () => {
  for (const seed of seeds(1)) {
    await withNodes({ ...ALONE, seed }, async (world) => {
      const { app, leader, crash, node } = world;
      const writer = new Writer(world);
      await writer.write(20);
      const writing = writer.write(300);
      await grow(world, "n2", "n3");
      await writing;
      const { members } = node("n1").status();
      expect(members.map(({ id, name, role }) => [id, name, role])).toEqual([
        [1, "n1", "voter"],
        [2, "n2", "voter"],
        [3, "n3", "voter"],
      ]);

      const first = await leader();
      crash(first);
      const there = await app(await leader(first));
      await writer.check(there);
    });
  }
});

test("a cluster survives the loss of its leader as soon as the status shows three voters", async () => {
  for (const seed of seeds(4)) {
    await withNodes({ ...ALONE, seed }, async (world) => {
      await grow(world, "n2");
      const joining = join(world, "n3");
      while (roleOf(world, "n1", "n3") !== "voter") await world.sleep(1);
      world.kill("n1");
      await joining;

      const database = await world.app(await world.leader("n1"));
      await database.kv.put("elected", true);
      expect(await database.kv.get("elected")).toBe(true);
    });
  }
});

test("a node that listens elsewhere says so from then on, whatever the cluster knew", async () => {
  await withNodes(ALONE, async ({ leader, node, sleep }) => {
    await leader();
    node("n1").listensAt("n1:7000");
    for (let look = 0; look < 100; look++) {
      expect(node("n1").status().members[0]!.address).toBe("n1:7000");
      await sleep(10);
    }
  });
});

test("data from before the cluster reach a node that joins", async () => {
  await withNodes(ALONE, async (world) => {
    const { node, app, leader } = world;
    await leader();
    const database = await app("n1");
    for (let at = 0; at < 50; at++) await database.kv.put(`key ${at}`, at);
    await grow(world, "n2");

    const there = await app("n2");
    for (let at = 0; at < 50; at++) expect(await there.kv.get(`key ${at}`)).toBe(at);
    expect(node("n2").status().leaderName).toBe("n1");
  });
});

test("nodes beyond the replication factor hold the data, serve reads, and take a voter's place", async () => {
  await withNodes({ spares: ["n4"] }, async (world) => {
    const { leader, app, node, until, crash, sleep } = world;
    const first = await leader();
    await join(world, "n4");
    await until(() => roleOf(world, first, "n4") === "learner");
    await sleep(2000);
    expect(roleOf(world, first, "n4")).toBe("learner");
    await (await app(first)).kv.put("a", 1);
    expect(await (await app("n4")).kv.get("a")).toBe(1);

    const lost = ["n1", "n2", "n3"].find((name) => name !== first)!;
    crash(lost);
    await until(() =>
      node(first)
        .status()
        .members.some(({ isActive }) => isActive === false),
    );
    await node(first).leaveCluster(lost);
    await until(() => roleOf(world, first, "n4") === "voter");
    expect(node(first).status().members).toHaveLength(3);
  });
});

test("a voter that is silent for long gives its vote to a learner that answers, and comes back as a learner", async () => {
  await withNodes({ spares: ["n4", "n5"] }, async (world) => {
    const { leader, app, until, crash, restart, sleep } = world;
    const first = await leader();
    const [lost, other] = ["n1", "n2", "n3"].filter((name) => name !== first);
    for (const name of ["n4", "n5"]) await join(world, name);
    await sleep(1000);

    crash("n4");
    crash(lost!);
    await (await app(first)).kv.put("a", 1);
    await until(() => roleOf(world, first, lost!) === "learner");
    crash(other!);

    await (await app(first)).kv.put("a", 2);
    expect(["n4", "n5"].map((name) => roleOf(world, first, name))).toEqual(["learner", "voter"]);
    await restart(lost!);
    await until(() => roleOf(world, lost!, lost!) === "learner");
  });
});

test("nodes that join at once become learners by one change of members", async () => {
  const spares = ["n4", "n5", "n6"];
  await withNodes({ spares }, async (world) => {
    const { raft } = world.node(await world.leader());
    const change = vi.spyOn(raft, "changeMembership");

    await Promise.all(spares.map((name) => join(world, name)));
    await world.until(() => raft.configuration.learners.length === spares.length);

    expect(change.mock.calls.length).toBeLessThan(spares.length);
  });
});

test("a node that lost its disk comes back as a new member, in the place of what it was", async () => {
  await withNodes({ spares: ["m3"] }, async (world) => {
    const { leader, app, crash, node, until } = world;
    let first = await leader();
    if (first === "n3") first = await node("n3").transferLeadership("n1");
    await (await app(first)).kv.put("a", 1);
    crash("n3");
    await until(() => isSilent(world, first, "n3"));
    await join(world, "m3", { nodeName: "n3" });
    await until(() => idsOf(world, first).join() === "1,2,4");

    expect(roleOf(world, first, "n3")).toBe("voter");
    expect(await (await app("m3")).kv.get("a")).toBe(1);
  });
});

test("a founder that lost its disk is refused as what it was", async () => {
  await withNodes({}, async (world) => {
    const { leader, app, node, until, sleep, crash, simulation } = world;
    const first = await leader();
    await (await app(first)).kv.put("a", 1);
    const other = ["n1", "n2", "n3"].find((name) => name !== first)!;
    await until(() =>
      node(first)
        .status()
        .members.every(({ hasJoined }) => hasJoined),
    );
    crash(other);
    await sleep(500);
    let refusal: unknown;
    simulation.host(other).restart(async (environment) => {
      const store = { path: "fresh", memoryBytes: 1 << 20, segmentBytes: 1 << 20 };
      const nodes = ["n1", "n2", "n3"].map((name) => ({ name, host: name, port: 5000 }));
      const cluster = { nodeName: other, nodes };
      refusal = await ReplicatedNode.open(environment, { cluster, store }).catch(codeOf);
    });
    await until(() => refusal !== undefined);

    expect(refusal).toBe("SERVER_LOST_DATA");
  });
});

test("the leader can be taken out: another one leads, and it is gone", async () => {
  await withNodes({}, async (world) => {
    const { leader, app, node, until } = world;
    const first = await leader();
    const writer = new Writer(world);
    await writer.write(20);
    const roles = rolesAtChanges(node(first));
    await node(first).leaveCluster(first);
    const second = await leader(first);
    expect(roles[0]).toBe("leader");
    await until(() => node(second).status().members.length === 2);

    await writer.write(20);
    await writer.check(await app(second));
    expect(
      node(second)
        .status()
        .members.map(({ name }) => name),
    ).not.toContain(first);
  });
});

test("a leader that was just elected lets a node take the place of its dead predecessor, and of no other", async () => {
  const timing = { electionTicksMin: 400, electionTicksMax: 500 }; // the wait lasts as long as these make it
  await withNodes({ timing }, async ({ leader, node, crash }) => {
    const first = await leader();
    const names = ["n1", "n2", "n3"];
    const tokens = await Promise.all(names.map(() => node(first).addNode({})));
    crash(first);
    const second = node(await leader(first));

    const asked = names.map((name, at) => {
      const request = {
        name,
        address: `${name}:5000`,
        attempt: name,
        version: 1,
        newestFormat: 25,
      };
      return second.joinCluster({ ...request, token: tokens[at]!.token }).then(() => "in", codeOf);
    });

    const wanted = names.map((name) => (name === first ? "in" : "NODE_EXISTS"));
    expect(await Promise.all(asked)).toEqual(wanted);
  });
});

test("a leader that was just elected does not count on its dead predecessor to take a voter out", async () => {
  await withNodes({}, async ({ leader, node, crash }) => {
    const first = await leader();
    crash(first);
    const second = await leader(first);
    const third = ["n1", "n2", "n3"].find((name) => name !== first && name !== second)!;

    await expect(node(second).leaveCluster(third)).rejects.toMatchObject({ code: "NODE_NEEDED" });
  });
});

test("a voter that the others cannot do without is not taken out, nor two at once", async () => {
  await withNodes({}, async (world) => {
    const { leader, node, crash, until } = world;
    const first = await leader();
    const [lost, other] = ["n1", "n2", "n3"].filter((name) => name !== first);
    crash(lost!);
    await until(() => isSilent(world, first, lost!));
    await expect(node(first).leaveCluster(other!)).rejects.toMatchObject({ code: "NODE_NEEDED" });
    await expect(node(first).leaveCluster("n9")).rejects.toMatchObject({ code: "BAD_OPTION" });
    await expect(node(other!).leaveCluster(lost!)).rejects.toMatchObject({ code: "NOT_LEADER" });
    const both = [node(first).leaveCluster(lost!), node(first).leaveCluster(first)];
    const outcomes = await Promise.all(both.map((each) => each.catch(codeOf)));
    expect(outcomes).toEqual([undefined, "CLUSTER_CHANGING"]);
    await until(() => node(first).status().members.length === 2);
  });
  await withNodes({ names: ["n1"] }, async ({ node, leader }) => {
    await leader();
    await expect(node("n1").leaveCluster("n1")).rejects.toMatchObject({ code: "NODE_NEEDED" });
  });
});

test("two nodes that hold the data get a witness, which votes and holds none", async () => {
  const membership = { replicationFactor: 2 };
  await withNodes({ ...ALONE, membership }, async (world) => {
    const { app, leader, crash, node, until } = world;
    await grow(world, "n2");
    await join(world, "n3");
    await until(() => roleOf(world, "n1", "n3") === "witness");
    await until(() =>
      node("n1")
        .status()
        .members.every(({ hasJoined }) => hasJoined),
    ); // else it gives no vote
    await (await app("n1")).kv.put("a", 1);
    await expect(app("n3")).rejects.toMatchObject({ code: "NOT_LEADER" });
    crash("n1");

    expect(await leader("n1")).toBe("n2");
    expect(await (await app("n2")).kv.get("a")).toBe(1);
    expect(node("n3").store.publishedTs).toBeLessThan(100);
  });
});

test("a node that is silent for too long is taken out, if that is wanted", async () => {
  const membership = { removeAfterMs: 5000 };
  await withNodes({ membership }, async (world) => {
    const { leader, crash, node, until, sleep } = world;
    const first = await leader();
    const lost = ["n1", "n2", "n3"].find((name) => name !== first)!;
    crash(lost);
    await sleep(4000);
    expect(node(first).status().members).toHaveLength(3);
    await until(() => node(first).status().members.length === 2);
  });
});

test("two nodes cannot join with one token", async () => {
  await withNodes({ names: ["n1"] }, async ({ node, leader }) => {
    await leader();
    const { token } = await node("n1").addNode({});
    const one = {
      token,
      name: "n2",
      address: "n2:5000",
      attempt: "1",
      version: 1,
      newestFormat: 25,
    };
    const two = {
      token,
      name: "n3",
      address: "n3:5000",
      attempt: "2",
      version: 1,
      newestFormat: 25,
    };
    await node("n1").joinCluster(one);
    const second = await node("n1").joinCluster(two).catch(codeOf);

    expect(second).toBe("JOIN_TOKEN_USED");
  });
});

test("a new node does not get the number of one that is gone", async () => {
  await withNodes({ names: ["n1"], spares: ["n2", "n3"] }, async (world) => {
    const { node, until } = world;
    await grow(world, "n2");
    await node(await world.leader()).leaveCluster("n2");
    await until(() => node("n1").status().members.length === 1);
    await grow(world, "n3");

    expect(idsOf(world, "n1")).toEqual([1, 3]);
  });
});

test("a node does not vote before it has caught up", async () => {
  const options = { names: ["n1", "n2"], spares: ["n3"] };
  await withNodes(options, async (world) => {
    const { app, leader, node, sleep, simulation } = world;
    const first = await leader();
    const database = await app(first);
    for (let at = 0; at < 50; at++) await database.kv.put(`key ${at}`, at);
    await join(world, "n3");
    while (roleOf(world, first, "n3") !== "learner") await sleep(0.1); // nothing reached it yet
    simulation.network.partition([["n1", "n2"], ["n3"]]);
    await sleep(2000);

    expect(node(first).raft.configuration.incoming).not.toContain(3);
  });
});

test("after the loss of a majority one node is made a cluster of its own, and the rest cannot join", async () => {
  await withNodes({ spares: ["n4"] }, async (world) => {
    const { leader, app, crash, restart, node, until } = world;
    const first = await leader();
    const writer = new Writer(world);
    await writer.write(50);
    const [other, lost] = ["n1", "n2", "n3"].filter((name) => name !== first);
    for (const name of [first, other!, lost!]) crash(name);
    const before = await world.recover(first, true);
    expect(before).toMatchObject({ nodeName: first, others: [{ name: other }, { name: lost }] });
    await world.recover(first, false);

    await restart(first);
    expect(await leader()).toBe(first);
    await writer.check(await app(first));
    await world.sleep(1000); // what the book of the old cluster says does not come back
    expect(idsOf(world, first)).toEqual([node(first).raft.core.self]);
    await restart(other!);
    await join(world, "n4");
    await until(() => roleOf(world, first, "n4") === "voter");
    expect(idsOf(world, first)).toEqual([node(first).raft.core.self, 4]);
    expect(node(other!).status().leaderName).toBeUndefined();
    expect(node(other!).status().clusterId).not.toBe(node(first).status().clusterId);
  });
});

function isSilent({ node }: ClusterWorld, at: string, name: string): boolean {
  return (
    node(at)
      .status()
      .members.find((member) => member.name === name)?.isActive === false
  );
}
