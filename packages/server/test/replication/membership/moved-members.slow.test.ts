import { type SimStorage } from "@kvs/sim";
import { expect, test } from "vitest";
import { type ClusterWorld, withNodes } from "../cluster-world.ts";
import { grow, join, roleOf } from "../growth.ts";

const NAMES = ["n1", "n2", "n3"];

test("nodes that all come back at new addresses find each other, and the list says so from then on", async () => {
  await withNodes({}, async (world) => {
    await moveAll(world);
    const { leader, app, node, until, restart, crash } = world;
    const first = await leader();
    expect(await (await app(first)).kv.get("a")).toBe(1);
    await until(() =>
      NAMES.every((name) => addressesOf(world, name) === "n1:5001 n2:5002 n3:5003"),
    );

    for (const name of NAMES) crash(name);
    for (const name of NAMES) await restart(name);
    await leader();
    await until(() => NAMES.every((name) => node(name).raft.leader !== undefined));
  });
});

test("a node of another cluster whose nodes have the same names is not taken for a member", async () => {
  for (const port of [5000, 6000]) {
    let foreign: SimStorage | undefined;
    await withNodes({ seed: 2 }, async ({ leader, app, loseDisk }) => {
      await (await app(await leader())).kv.put("theirs", 1);
      foreign = loseDisk("n2");
    });
    await withNodes({}, async (world) => {
      const { leader, app, node, restart, crash, ports, simulation, sleep } = world;
      await (await app(await leader())).kv.put("ours", 1);
      for (const name of NAMES) crash(name);
      simulation.host("n2").replaceStorage(foreign!); // the other cluster was given this address
      ports.set("n2", port);
      for (const name of ["n1", "n2"]) await restart(name);
      await sleep(5000);
      expect(["n1", "n2"].map((name) => node(name).raft.leader)).toEqual([undefined, undefined]);
      expect(addressesOf(world, "n1")).toBe("n1:5000 n2:5000 n3:5000");

      await restart("n3");
      const database = await app(await leader());
      expect(await database.kv.get("ours")).toBe(1);
      expect(node("n2").raft.leader).toBeUndefined();
    });
  }
});

test("a node that moves alone is found by those that were told nothing", async () => {
  await withNodes({}, async (world) => {
    const { leader, app, node, until, restart, crash, ports } = world;
    const first = await leader();
    await (await app(first)).kv.put("a", 1);
    const moved = NAMES.find((name) => name !== first)!;
    crash(moved);
    ports.set(moved, 6000);
    await restart(moved);
    await until(() => node(moved).raft.leader !== undefined);
    await until(() => NAMES.every((name) => addressesOf(world, name).includes(`${moved}:6000`)));
  });
});

test("a learner that moves is found, although it never campaigns", async () => {
  await withNodes({ spares: ["n4"] }, async (world) => {
    const { node, until, restart, crash, ports, sleep } = world;
    await join(world, "n4");
    await until(() => roleOf(world, "n4", "n4") === "learner");
    await sleep(500);

    crash("n4");
    ports.set("n4", 6000);
    await restart("n4");
    node("n4").listensAt("n4:6000");

    await until(() => node("n4").raft.leader !== undefined);
    await until(() => addressesOf(world, "n1").includes("n4:6000"));
  });
});

test("a node that comes back follows a leader that joined while it was down", async () => {
  await withNodes({ spares: ["n4"], membership: { replicationFactor: 5 } }, async (world) => {
    const { leader, app, node, until, restart, kill } = world;
    const first = await leader();
    const away = NAMES.find((name) => name !== first)!;
    kill(away);
    await join(world, "n4");
    await until(() => node(first).raft.configuration.incoming.length === 4);
    await until(() => node(first).raft.configuration.outgoing.length === 0);
    await node(first).transferLeadership("n4");
    const { version } = await (await app(await leader())).kv.put("a", 1);

    await restart(away);

    await until(() => node(away).store.publishedTs >= version);
  });
});

test("a member that is told one address of another one finds all", async () => {
  await withNodes({ names: ["n1"], spares: ["n2", "n3"] }, async (world) => {
    const { leader, node, until, restart, crash, ports } = world;
    await grow(world, "n2", "n3");
    for (const name of NAMES) crash(name);
    ports.set("n2", 5002);
    ports.set("n3", 5003);
    for (const name of NAMES) {
      await restart(name);
      node(name).listensAt(`${name}:${ports.get(name)!}`); // as kvs-server does without a list
    }
    await leader();
    await until(() =>
      NAMES.every((name) => addressesOf(world, name) === "n1:5000 n2:5002 n3:5003"),
    );
  });
});

/** All nodes get other ports, and are told the new list. */
async function moveAll({ leader, app, crash, ports, restart }: ClusterWorld): Promise<void> {
  await (await app(await leader())).kv.put("a", 1);
  for (const name of NAMES) crash(name);
  for (const [at, name] of NAMES.entries()) ports.set(name, 5001 + at);
  for (const name of NAMES) await restart(name);
}

function addressesOf({ node }: ClusterWorld, name: string): string {
  return node(name)
    .status()
    .members.map(({ address }) => address)
    .join(" ");
}
