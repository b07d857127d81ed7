/** Calls that a node answers without a leader never fail with `NOT_LEADER`, which would move the client. */
import { expect, test } from "vitest";
import { type ConnectedDatabase, connectWith } from "../src/connect-with.ts";
import { NODES, type NodeName, type ReplicatedWorld, withReplicas } from "./replicated-world.ts";

/** Connects a client to the leader, and then cuts the leader off from its peers until they have elected another. */
async function cutOffLeader(
  world: ReplicatedWorld,
  urlOf: (leader: NodeName) => string,
  directConnection = false,
): Promise<{ db: ConnectedDatabase; former: NodeName; next: NodeName }> {
  const former = await world.leader();
  const others = NODES.filter((name) => name !== former);
  const db = await connectWith(world.environment, urlOf(former), { directConnection });
  await world.sleep(3000);
  world.simulation.network.partition([[former], others]);
  const leading = (): NodeName[] => NODES.filter((name) => world.node(name).isLeading);
  while (leading().length !== 1 || leading()[0] === former) await world.sleep(100);
  return { db, former, next: leading()[0]! };
}

test("getClusterStatus returns the new leader's status if the URL has several hosts", () =>
  withReplicas({}, async (world) => {
    const { db, next } = await cutOffLeader(world, () => "kvs://n1,n2,n3/app");

    expect(await db.cluster().getClusterStatus()).toMatchObject({ nodeName: next, role: "leader" });
    await db.close();
  }));

test.each([
  ["getClusterStatus", (db: ConnectedDatabase) => db.cluster().getClusterStatus()],
  ["stats", (db: ConnectedDatabase) => db.stats()],
  ["operations().list", (db: ConnectedDatabase) => db.operations().list()],
])("a client with one host that only calls %s moves to the new leader", (_name, call) =>
  withReplicas({}, async (world) => {
    const { db, next } = await cutOffLeader(world, (leader) => `kvs://${leader}/app`);

    await call(db);
    await world.sleep(3000);

    expect((await db.cluster().getClusterStatus()).nodeName).toBe(next);
    await db.close();
  }),
);

test("a client with directConnection keeps the view of a node that is cut off", () =>
  withReplicas({}, async (world) => {
    const { db, former } = await cutOffLeader(world, (leader) => `kvs://${leader}/app`, true);

    await db.cluster().getClusterStatus();
    await world.sleep(3000);

    const { nodeName, leaderName } = await db.cluster().getClusterStatus();
    expect([nodeName, leaderName]).toEqual([former, undefined]);
    await db.close();
  }));

test("getClusterStatus responds while the other nodes are unreachable", () =>
  withReplicas({}, async (world) => {
    const { db, former } = await cutOffLeader(world, () => "kvs://n1,n2,n3/app");
    world.simulation.network.partition([["client"], NODES.filter((name) => name !== former)]);

    const { nodeName, leaderName } = await db.cluster().getClusterStatus();

    expect([nodeName, leaderName]).toEqual([former, undefined]);
    await db.close();
  }));
