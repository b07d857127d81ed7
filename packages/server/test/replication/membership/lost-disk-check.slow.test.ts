import { type Environment } from "@kvs/env";
import { openEngine } from "@kvs/query/engine/internal";
import { expect, test } from "vitest";
import { ReplicatedNode } from "../../../src/nodes/replicated-node.ts";
import { recoverCluster } from "../../../src/replication/membership/recover-cluster.ts";
import { Server } from "../../../src/server/server.ts";
import { type NetworkTls } from "../../../src/tls/network-tls.ts";
import { tlsOf } from "../../standby/sites-world.ts";
import { type ClusterWorld, type ClusterWorldOptions, withNodes } from "../cluster-world.ts";
import { grow } from "../growth.ts";

const MEMBERS = ["n2", "n3"];
const STORE = { path: "empty", memoryBytes: 1 << 20, segmentBytes: 1 << 20 };
const LOST = { code: "SERVER_LOST_DATA" };

/** A single server at the address of n1, which the cluster has lost. */
interface Impostor {
  readonly node: ReplicatedNode;
  readonly server: Server;
  readonly failures: unknown[];
  readonly close: () => Promise<void>;
}

function openAlone(
  environment: Environment,
  failures: unknown[] = [],
  tls?: NetworkTls,
): Promise<ReplicatedNode> {
  return ReplicatedNode.open(environment, {
    tls,
    cluster: { nodeName: "n1", nodes: [{ name: "n1", host: "n1", port: 5000 }] },
    store: STORE,
    onFailure: (error) => failures.push(error),
  });
}

async function startAlone(
  environment: Environment,
  tls?: NetworkTls,
  needsLogin = true,
): Promise<Impostor> {
  const failures: unknown[] = [];
  const node = await openAlone(environment, failures, tls);
  const parts = { databases: node, clusterControl: node, peers: node, tls };
  const server = await Server.start(environment, { ...parts, host: "n1", insecure: true });
  node.waitForMembers(() => needsLogin);
  return { node, server, failures, close: () => server.close().then(() => node.close()) };
}

/** Grows n1 to three nodes, and then runs the body in the place of n1's program. */
async function withLostFirstNode(
  body: (environment: Environment, world: ClusterWorld, errors: string[]) => Promise<void>,
  options: ClusterWorldOptions = {},
): Promise<void> {
  const errors: string[] = [];
  const onTrace = ({ message }: { message: string }): void => {
    if (message.includes("lists it as a member (n1,")) errors.push(message);
  };
  await withNodes({ names: ["n1"], spares: MEMBERS, onTrace, ...options }, async (world) => {
    await grow(world, ...MEMBERS);
    const hasJoined = (name: string): boolean => {
      const { members } = world.node(name).status();
      return members.filter((each) => each.hasJoined && each.role === "voter").length === 3;
    };
    await world.until(() => MEMBERS.every(hasJoined));
    world.loseDisk("n1");
    await world.leader("n1");
    let isDone = false;
    world.simulation.host("n1").restart(async (environment) => {
      await body(environment, world, errors);
      isDone = true;
    });
    await world.until(() => isDone);
  });
}

function isolate({ simulation }: ClusterWorld): void {
  simulation.network.partition([["n1"], MEMBERS]);
}

test("a first node that restarts with an empty disk serves nothing, and stays stopped until it is recovered", () =>
  withLostFirstNode(async (environment, world) => {
    const { node, failures, close } = await startAlone(environment);

    await expect(node.open("app")).rejects.toMatchObject({ code: "SHUTTING_DOWN" });
    expect(failures).toMatchObject([LOST]);

    await close();
    isolate(world);
    await expect(openAlone(environment)).rejects.toMatchObject(LOST);
    await recoverCluster(environment, { path: "empty", isDryRun: false });
    await using recovered = await openAlone(environment);
    expect(recovered.status().isStandalone).toBeUndefined();
  }));

test("an emptied first node that nobody has written to stops when the members reach it later", () =>
  withLostFirstNode(async (environment, world) => {
    isolate(world);
    const { node, failures } = await startAlone(environment);
    await node.open("app");
    expect(node.status().isStandalone).toBe(true);

    world.simulation.network.heal();
    await world.until(() => failures.length > 0);

    expect(failures).toMatchObject([LOST]);
  }));

test("an emptied first node without logins that has taken writes stops when the members return", () =>
  withLostFirstNode(async (environment, world) => {
    isolate(world);
    const { node, failures } = await startAlone(environment, undefined, false);
    await (await node.open("app")).kv.put("a", 1);

    world.simulation.network.heal();
    await world.until(() => failures.length > 0);

    expect(failures).toMatchObject([LOST]);
  }));

test("an unauthenticated claim only degrades a single server that has data and needs a login", () =>
  withLostFirstNode(async (environment, world, errors) => {
    isolate(world);
    const { node, server, failures } = await startAlone(environment);
    const { kv } = await node.open("app");
    await kv.put("a", 1);

    world.simulation.network.heal();
    await world.until(() => errors.length > 0);
    await world.sleep(3000);

    expect([await kv.get("a"), failures, errors.length]).toEqual([1, [], 1]);
    expect(await server.health()).toMatchObject({
      status: "degraded",
      checks: { membership: "warn" },
    });
    isolate(world);
    await world.until(async () => (await server.health()).status === "healthy");
  }));

test("a claim with a node certificate stops an emptied first node that has taken writes", () =>
  withLostFirstNode(
    async (environment, world) => {
      isolate(world);
      const { node, failures } = await startAlone(environment, tlsOf(environment, "n1"));
      await (await node.open("app")).kv.put("a", 1);

      world.simulation.network.heal();
      await world.until(() => failures.length > 0);

      expect(failures).toMatchObject([LOST]);
    },
    { tls: (host, environment) => tlsOf(environment, host) },
  ));

/** Fills the new directory, as a restore does. */
async function restore(environment: Environment): Promise<void> {
  const opened = await openEngine(environment, STORE);
  await opened.engine.database("app").kv.put("restored", 1);
  await opened.close();
}

test("a first node that restores a backup stops beside a cluster that has a leader", () =>
  withLostFirstNode(async (environment) => {
    await restore(environment);

    const { node, failures } = await startAlone(environment);

    await expect(node.open("app")).rejects.toMatchObject({ code: "SHUTTING_DOWN" });
    expect(failures).toMatchObject([LOST]);
  }));

test("a restored node serves its data beside a member that has lost its majority", () =>
  withLostFirstNode(async (environment, world, errors) => {
    world.crash("n3");
    await world.until(() => world.node("n2").raft.leader === undefined);
    await restore(environment);

    const { node, failures } = await startAlone(environment);
    await world.until(() => errors.length > 0);

    expect([await (await node.open("app")).kv.get("restored"), failures]).toEqual([1, []]);
  }));
