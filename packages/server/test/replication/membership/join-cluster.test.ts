import { expect, test } from "vitest";
import { fixedSeeds } from "../../../../../tools/toolchain/seeds.ts";
import { withNodes } from "../cluster-world.ts";
import { Writer, codeOf, grow, join, roleOf } from "../growth.ts";

test("a token works once, in its time, in its cluster, for its name", async () => {
  await withNodes({ names: ["n1"], spares: ["n2", "n3"] }, async (world) => {
    const { node, sleep } = world;
    const refused = (host: string, token: string): Promise<unknown> =>
      world.join(host, { token, seeds: ["n1"] }).catch((error: unknown) => codeOf(error));
    await join(world, "n2");
    const { token: late } = await node("n1").addNode({ ttlMs: 1000 });
    const { token: used } = await node("n1").addNode({ name: "n9" });
    const request = {
      token: used,
      name: "x",
      address: "x:1",
      attempt: "1",
      version: 1,
      newestFormat: 25,
    };
    expect(await node("n1").joinCluster(request)).toMatchObject({ nodeName: "n9", nodeId: 3 });
    await sleep(1001);

    expect(await refused("n3", late)).toBe("JOIN_TOKEN_EXPIRED");
    expect(await refused("n3", used)).toBe("JOIN_TOKEN_USED");
    expect(await refused("n3", "00".repeat(32))).toBe("BAD_JOIN_TOKEN");
    expect(await refused("n3", "hello")).toBe("BAD_JOIN_TOKEN");
    expect(await node("n1").joinCluster(request)).toMatchObject({ nodeId: 3 }); // the same node asks again
  });
});

test("names and addresses in use, other versions and a full cluster are refused", async () => {
  const membership = { maxClusterSize: 2 };
  await withNodes({ names: ["n1"], spares: ["n2"], membership }, async (world) => {
    const { node, leader } = world;
    await leader();
    const ask = async (change: object): Promise<unknown> => {
      const { token } = await node("n1").addNode({});
      const request = {
        token,
        name: "n7",
        address: "n7:5000",
        attempt: token,
        version: 1,
        newestFormat: 25,
      };
      const asked = node("n1").joinCluster({ ...request, ...change });
      return asked.then(
        () => undefined,
        (error: unknown) => codeOf(error),
      );
    };

    expect(await ask({ name: "n1" })).toBe("NODE_EXISTS");
    expect(await ask({ address: "n1:5000" })).toBe("NODE_EXISTS");
    expect(await ask({ version: 2 })).toBe("CLUSTER_VERSION");
    expect(await ask({ address: "nowhere" })).toBe("BAD_OPTION");
    expect(await ask({ name: "n 7" })).toBe("BAD_OPTION");
    await join(world, "n2");
    expect(await ask({})).toBe("CLUSTER_FULL");
  });
});

test("a node that nobody reaches where it said gets no data, and no vote", async () => {
  await withNodes({ names: ["n1"], spares: ["n2"] }, async (world) => {
    const { node, sleep } = world;
    await join(world, "n2", { address: "elsewhere:5000" });
    await sleep(3000);

    expect(roleOf(world, "n1", "n2")).toBe("joining");
    expect(node("n1").raft.configuration).toMatchObject({ incoming: [1], learners: [] });
    await node("n1").leaveCluster("n2");
    await world.until(() => node("n1").status().members.length === 1);
  });
});

test("a joiner may die at any moment: started again it goes on as the same node", async () => {
  for (const seed of fixedSeeds(3)) {
    await withNodes({ names: ["n1"], spares: ["n2"], seed }, async (world) => {
      const { node, crash, sleep, until, restart, simulation } = world;
      await new Writer(world).write(20);
      const { token } = await node("n1").addNode({});
      world.beginJoin("n2", { token, seeds: ["n1"] });
      for (let at = 0; at < 3; at++) {
        await sleep(seed * 3 * (at + 1));
        crash("n2");
        await sleep(5);
        simulation.host("n2").restart();
      }
      await until(() => roleOf(world, "n1", "n2") === "voter");
      expect(
        node("n1")
          .status()
          .members.map(({ id }) => id),
      ).toEqual([1, 2]);
      crash("n2");
      await restart("n2");
      await until(() => node("n2").status().leaderName !== undefined);
    });
  }
});

test("a node that was taken out, or is of another cluster, is told so when it wants to join", async () => {
  await withNodes({ names: ["n1"], spares: ["n2"] }, async (world) => {
    const { node, crash, simulation, until, sleep } = world;
    await grow(world, "n2");
    await node("n1").leaveCluster("n2");
    await until(() => node("n1").status().members.length === 1);
    crash("n2");
    simulation.host("n2").restart();
    await sleep(1000);

    const { token } = await node("n1").addNode({});
    const joining = world.join("n2", { token, seeds: ["n1"] });
    await expect(joining).rejects.toMatchObject({ code: "SERVER_OTHER_NODE" });
  });
});

test("a node logs that it has joined the cluster, and does not log it again after a restart", async () => {
  const hosts: string[] = [];
  const onTrace = ({ host, message }: { host: string; message: string }): void => {
    if (message === "this node has joined the cluster") hosts.push(host);
  };

  await withNodes({ names: ["n1"], spares: ["n2"], onTrace }, async (world) => {
    await grow(world, "n2");
    world.kill("n2");
    await world.restart("n2");
  });

  expect(hosts).toEqual(["n2"]);
});
