import { expect, test } from "vitest";
import { fillUp, giveBack } from "../ballast.ts";
import { type ClusterWorld } from "../cluster-world.ts";
import { Writer } from "../growth.ts";
import { getPage, lead, votersAt, withLocations } from "../located-world.ts";

function untilSurvives({ until, node }: ClusterWorld, leader: string, unit: string): Promise<void> {
  return until(() => {
    const { configuration, state, commitIndex } = node(leader).raft.core;
    const committed = state.membership.at(commitIndex);
    const isSettled = configuration.outgoing.length === 0 && committed.outgoing.length === 0;
    return isSettled && node(leader).status().survival?.largest === unit;
  });
}

test("founders in one zone give votes to the zones that join, and then survive the loss of theirs", async () => {
  await withLocations({ places: ["/a", "/a", "/a", "/b", "/c"] }, async (world) => {
    const first = await world.leader();
    const { term } = world.node(first).status();
    const writer = new Writer(world);
    await writer.write(20);

    await untilSurvives(world, first, "zone");

    expect(votersAt(world, first)).toEqual([first, "n4", "n5"]);
    expect(world.node(first).status().term).toBe(term);
    for (const name of ["n1", "n2", "n3"]) world.crash(name);
    await writer.write(5);
    await writer.check(await world.app(await world.leader()));
  });
});

test("a zone that was cut off gets its vote back, later each time, and health and metrics warn meanwhile", async () => {
  await withLocations({ places: ["/a", "/b", "/c", "/a"] }, async (world) => {
    const { simulation, sleep, until } = world;
    await lead(world, "n1");
    await untilSurvives(world, "n1", "zone");
    const health = async (): Promise<unknown> => JSON.parse(await getPage(world, "n1", "/health"));
    expect(await health()).toMatchObject({ status: "healthy", checks: { survival: "ok" } });
    const cutOff = async (): Promise<void> => {
      const fault = simulation.network.partition([["n3"], ["n1", "n2", "n4"]]);
      await untilSurvives(world, "n1", "none");
      await untilSurvives(world, "n1", "node");
      expect(votersAt(world, "n1")).toEqual(["n1", "n2", "n4"]);
      fault.heal();
    };

    await cutOff();
    const survival = { largest: "node", possible: "zone", nodes: 1, zones: ["b", "c"] };
    expect(await health()).toMatchObject({
      status: "degraded",
      checks: { survival: "warn" },
      survival,
    });
    const metrics = await getPage(world, "n1", "/metrics");
    expect(metrics.match(/^kvs_cluster_surviv.*/gm)).toEqual([
      "kvs_cluster_survival_reduced 1",
      "kvs_cluster_survives_nodes 1",
      'kvs_cluster_survives_zone{zone="a"} 0',
      'kvs_cluster_survives_zone{zone="b"} 1',
      'kvs_cluster_survives_zone{zone="c"} 1',
    ]);
    expect(await getPage(world, "n2", "/metrics")).not.toContain("surviv");
    await until(() => votersAt(world, "n1").includes("n3"));
    await untilSurvives(world, "n1", "zone");

    await cutOff();
    await sleep(30_000);
    expect(votersAt(world, "n1")).toEqual(["n1", "n2", "n4"]);
    await untilSurvives(world, "n1", "zone");
  });
});

test("a leader that shares its zone with the witness gives up its vote", async () => {
  const options = {
    places: ["/a", "/b", "/a", "/c"],
    founders: 2,
    membership: { replicationFactor: 2 },
  };
  await withLocations(options, async (world) => {
    await lead(world, "n1");
    const writer = new Writer(world);
    await writer.write(5);

    await world.until(() => votersAt(world, "n2").join() === "n2,n3,n4");

    const next = await world.leader("n1");
    await untilSurvives(world, next, "zone");
    await writer.write(5);
    await writer.check(await world.app("n1"));
  });
});

test("leadership moves to the region that most nodes prefer, stays, and returns after a transfer", async () => {
  const options = { places: ["eu", "us", "ap"], preferred: ["us", "eu", "eu"] };
  await withLocations(options, async (world) => {
    const { node, until, sleep } = world;
    await lead(world, "n3");

    await until(() => node("n1").isLeading);
    const { term } = node("n1").status();
    await sleep(25_000);
    expect(node("n1").status()).toMatchObject({ term, preferredRegion: "eu" });

    await lead(world, "n2");
    await sleep(5000);
    expect(node("n2").isLeading).toBe(true);
    await until(() => node("n1").isLeading);
  });
});

test("the preferred region gets a second voter, which leads after a shutdown; a node that shuts down is passed over", async () => {
  const options = { places: ["us/a", "us/b", "eu/a", "eu/b"], preferred: ["eu"] };
  await withLocations(options, async (world) => {
    const { node, until, sleep, leader } = world;
    await until(() => votersAt(world, "n3").includes("n4"));
    await until(() => node("n3").isLeading || node("n4").isLeading);
    const first = await leader();
    await sleep(500);

    await node(first).handOver();
    const second = await leader(first);
    expect([first, second].toSorted()).toEqual(["n3", "n4"]);
    await node(second).handOver();
    await lead(world, votersAt(world, second)[0]!);

    const { term } = node(first).status();
    await sleep(25_000);
    expect(node(first).status().term).toBe(term);
  });
});

test("leadership that left the preferred region for a full disk returns only when there is space", async () => {
  const options = {
    places: ["eu", "us", "ap"],
    preferred: ["eu"],
    knobs: { storage: { totalBytes: 24 << 20 } },
  };
  await withLocations(options, async (world) => {
    const { node, until, sleep, app, leader } = world;
    await lead(world, "n1");
    fillUp(world, "n1");
    await sleep(500);
    await expect((await app("n1")).kv.put("large", "x".repeat(2 << 20))).rejects.toThrow(
      "NOT_LEADER",
    );
    const next = await leader("n1");
    const { term } = node(next).status();

    await sleep(25_000);
    expect(node(next).status().term).toBe(term);
    giveBack(world, "n1");

    await until(() => node("n1").isLeading);
  });
});
