import { BASELINE_FORMAT } from "@kvs/codec/internal";
import { KvsError } from "@kvs/env";
import { expect, test } from "vitest";
import { ReadReplica } from "../../src/nodes/read-replica.ts";
import { ReplicatedNode } from "../../src/nodes/replicated-node.ts";
import { type ReplicaWorld, withReplicas } from "../replicas/replica-world.ts";

const ALONE = { names: ["n1"] };
const LOCAL = { consistency: "local" } as const;

async function names(world: ReplicaWorld): Promise<string[]> {
  return (await world.listed()).map(({ name }) => name);
}

test("a replica copies the data, is listed on every member, and sends writes to the leader", () =>
  withReplicas({}, async (world) => {
    const leader = await world.leader();
    const app = await world.app(leader);
    await app.kv.put("a", 1);

    await world.start("r1", { location: { zone: "b" } });
    await world.until(async () => (await names(world)).includes("r1"));

    const [listed] = await world.listed();
    expect(listed).toMatchObject({ name: "r1", address: "r1:5000", zone: "b" });
    expect(listed!.lagMs).toBeLessThanOrEqual(1000);
    expect(listed!.source).not.toBe(leader);
    await world.until(() => world.node(listed!.source).status().replicas?.length === 1);
    expect(world.node(leader).raft.configuration.learners).toEqual([]);
    const copy = await world.replicated("r1");
    await app.kv.put("a", 2);
    expect(await copy.kv.get("a")).toBe(2);
    await expect(copy.kv.put("a", 3)).rejects.toMatchObject({
      code: "NOT_LEADER",
      details: { leaderName: leader },
    });
    await world.until(() => world.replica("r1").whyNotReady() === undefined);
  }));

test("idle replicas cause no commits, and a new leader changes nothing about them", () =>
  withReplicas({}, async (world) => {
    for (const host of ["r1", "r2"]) await world.start(host);
    await world.until(async () => (await names(world)).length === 2);
    await world.sleep(3000);
    const leader = world.node(await world.leader());
    const before = [leader.store.publishedTs, leader.membersVersion];

    await world.sleep(10_000);
    const next = world.node(await leader.transferLeadership(undefined));
    await world.sleep(6000);

    expect([next.store.publishedTs, next.membersVersion]).toEqual(before);
    expect(next.status().replicas).toMatchObject([{ lagMs: 0 }, { lagMs: 0 }]);
  }));

test("a removed replica gets no more data, and returns only with a new token", () =>
  withReplicas(ALONE, async (world) => {
    const token = await world.token();
    await world.start("r1", { token });
    const app = await world.app("n1");
    await app.kv.put("a", 1);
    await world.untilListed({ r1: "n1" });
    await world.caughtUp("r1");

    await world.node("n1").leaveCluster("r1");
    await app.kv.put("a", 2);
    await world.sleep(3000);

    expect(await names(world)).toEqual([]);
    expect(await (await world.replicated("r1")).kv.get("a", LOCAL)).toBe(1);
    expect(world.replica("r1").whyNotReady()).toBe("the cluster has removed this read replica");
    await expect(world.start("r1")).rejects.toThrow(
      "the read replica r1 is unknown to the cluster",
    );
    await expect(world.start("r1", { token })).rejects.toThrow(
      "used by r1, which is no longer in the cluster",
    );
    await world.start("r1", { token: await world.token() });
    await world.untilListed({ r1: "n1" });
    expect([await (await world.replicated("r1")).kv.get("a"), world.copies("r1")]).toEqual([2, 1]);
  }));

test("a replica that stops or dies leaves the list, and returns without a token", () =>
  withReplicas(ALONE, async (world) => {
    const registered = (): unknown => world.node("n1").clusterRows.get("replicas");
    for (const host of ["r1", "r2", "r3"]) await world.start(host);
    await world.untilListed({ r1: "n1", r2: "n1", r3: "n1" });

    await world.stop("r1");
    expect(await names(world)).toEqual(["r2", "r3"]);
    for (const host of ["r2", "r3"]) world.simulation.host(host).kill();
    await world.untilListed({});
    await world.sleep(60_000);
    expect(registered()).toMatchObject({ replicas: [] });
    await world.node("n1").leaveCluster("r3");

    for (const host of ["r1", "r2"]) await world.start(host);
    await expect(world.start("r3")).rejects.toThrow("BAD_JOIN_TOKEN");
    await world.untilListed({ r1: "n1", r2: "n1" });
  }));

test("a replica serves its data after a restart although no leader answers", () =>
  withReplicas(ALONE, async (world) => {
    await (await world.app(await world.leader())).kv.put("a", 1);
    await world.start("r1");
    await world.caughtUp("r1");
    world.kill("n1");

    await world.start("r1");

    expect(await (await world.replicated("r1")).kv.get("a", LOCAL)).toBe(1);
    expect(world.replica("r1").whyNotReady()).toMatch(/^the leader is unreachable/);
    await expect(world.start("r2", { token: "" })).rejects.toThrow("cannot reach a leader");
  }));

test("a replica looks its seeds up again until they resolve, and says so if they never do", () =>
  withReplicas(ALONE, async (world) => {
    const unknown = new KvsError("NET_UNREACHABLE", "db is no known name", { outcome: "none" });
    let failuresLeft = 3;
    const seeds = async (): Promise<string[]> => {
      if (failuresLeft-- > 0) throw unknown;
      return ["n1:5000"];
    };

    await world.start("r1", { seeds });
    failuresLeft = Infinity;

    await world.untilListed({ r1: "n1" });
    await expect(world.start("r2", { seeds })).rejects.toThrow("(db is no known name)");
  }));

test("a replica that has not registered yet shows the token that it has now", () =>
  withReplicas(ALONE, async (world) => {
    const renewed = await world.token();
    let current = "00";
    const seeds = async (): Promise<string[]> => {
      current = renewed;
      return ["n1:5000"];
    };

    await world.start("r1", { seeds, token: () => current });

    await world.untilListed({ r1: "n1" });
  }));

test("a replica is refused with a bad token, or the name or address of a node at work", () =>
  withReplicas(ALONE, async (world) => {
    const used = await world.token();
    await world.start("r1", { token: used });
    const token = await world.token();
    const named = await world.node("n1").addNode({ name: "other" });

    for (const [setup, cause] of [
      [{ token: "" }, "BAD_JOIN_TOKEN"],
      [{ token: "00" }, "BAD_JOIN_TOKEN"],
      [{ token: used }, "JOIN_TOKEN_USED"],
      [{ token: named.token }, "the join token was issued for other"],
      [{ token, name: "r1" }, "NODE_EXISTS"],
      [{ token, name: "n1" }, "NODE_EXISTS"],
      [{ token, address: "r1:5000" }, "NODE_EXISTS"],
      [{ token, address: "n1:5000" }, /NODE_EXISTS.* its own --port/],
      [{ token, address: "nowhere" }, "invalid address"],
    ] as const) {
      await expect(world.start("r2", setup)).rejects.toThrow(cause);
    }

    const request = { token, name: "r1", address: "x:1", attempt: "1", version: 1 };
    await expect(world.node("n1").joinCluster(request)).rejects.toThrow("NODE_EXISTS");
    world.simulation.host("r1").kill();
    await world.sleep(4000);
    await world.start("r2", { token, name: "r1" });
    await world.until(async () => (await world.listed())[0]?.address === "r2:5000");
  }));

test("a replica of the previous release holds the format back while it runs, and not once it is dead", () => {
  const newer = new Set<string>();
  return withReplicas({ ...ALONE, newer }, async (world) => {
    await world.start("r1");
    await world.untilListed({ r1: "n1" });
    newer.add("n1");
    world.kill("n1");
    await world.restart("n1");

    await world.sleep(30_000);
    expect(world.node("n1").store.format).toBe(BASELINE_FORMAT);
    world.simulation.host("r1").kill();
    await world.until(() => world.node("n1").store.format === BASELINE_FORMAT + 1);

    await expect(world.start("r1")).rejects.toThrow("CLUSTER_VERSION");
  });
});

test("a recovered cluster lists none of the replicas that came with its data", () =>
  withReplicas({}, async (world) => {
    await world.start("r1");
    await world.until(() => world.node("n1").status().replicas?.length === 1);
    await world.sleep(1000);
    for (const name of ["n1", "n2", "n3"]) world.crash(name);

    await world.recover("n1", false);
    await world.restart("n1");

    expect(await names(world)).toEqual([]);
    await world.until(() => /has removed/.test(world.replica("r1").whyNotReady() ?? ""));
  }));

test("a member's directory does not open as a replica's, nor the other way round", () =>
  withReplicas(ALONE, async (world) => {
    const { environment } = world;
    const cluster = { nodeName: "m", nodes: [{ name: "m", host: "m", port: 1 }] };
    const joining = { name: "r", address: "r:1", seeds: ["n1:5000"], token: await world.token() };
    await (await ReplicatedNode.open(environment, { cluster, store: { path: "m" } })).close();
    await (await ReadReplica.open(environment, { ...joining, store: { path: "r" } })).close();

    await expect(
      ReadReplica.open(environment, { ...joining, store: { path: "m" } }),
    ).rejects.toThrow("does not belong to a read replica");
    await expect(
      ReplicatedNode.open(environment, { cluster, store: { path: "r" } }),
    ).rejects.toThrow("start it with --read-replica");
  }));
