import { expect, test } from "vitest";
import { RIGHT, prepare } from "../repair/repair-world.ts";
import { rotPage, spoilRow } from "../repair/spoil.ts";
import { withReplicas } from "../replicas/replica-world.ts";
import { type ClusterWorld, withNodes } from "../replication/cluster-world.ts";
import { SMALL, put, summary, verify } from "./verify-world.ts";

const SHORT_LOG = { raft: { snapshotEntries: 60, keptEntries: 30 } };
const UNDECIDED = ["failed", "n1 undecided", "n2 undecided", "n3 undecided"];

/** Keeps a follower down until it needs a snapshot, and waits until it has installed one. */
async function copyLeaderTo(world: ClusterWorld, name: string): Promise<void> {
  const { statePath, raft } = world.node(name);
  const leader = world.node(await world.leader());
  world.kill(name);
  await world.until(async () => {
    await put(world);
    return leader.raft.core.state.log.baseIndex > raft.core.lastIndex;
  });
  await world.restart(name);
  await world.until(() => world.node(name).statePath !== statePath);
}

async function spoil(world: ClusterWorld, name: string): Promise<void> {
  await spoilRow(world.node(name), "alter", RIGHT, () => put(world));
}

async function restartAll(world: ClusterWorld): Promise<void> {
  for (const name of ["n1", "n2", "n3"]) {
    world.kill(name);
    await world.restart(name);
  }
}

test("a wrong leader and its fresh copy do not outvote the third node, even after restarts", () =>
  withNodes(SHORT_LOG, async (world) => {
    const { leader, odd: copied, other: correct } = await prepare(world);
    await copyLeaderTo(world, copied);
    expect(summary(await verify(world))).toEqual(["ok"]);
    await spoil(world, leader);
    await copyLeaderTo(world, copied);

    const report = await verify(world);
    await restartAll(world);
    const repair = await verify(world, { repair: correct });

    expect(summary(report)).toEqual(UNDECIDED);
    expect(report.advice).toEqual([expect.stringContaining(`fresh copies (${copied})`)]);
    expect(summary(repair)).toEqual(UNDECIDED);
    expect(repair.advice[0]).toContain(`${correct} was not repaired`);
  }));

test("a copy stays fresh after a run that has compared it only with its source", () =>
  withNodes(SHORT_LOG, async (world) => {
    const { leader, odd: copied, other: correct } = await prepare(world);
    await spoil(world, leader);
    await copyLeaderTo(world, copied);
    world.kill(correct);

    expect(summary(await verify(world))).toEqual(["incomplete", `${correct} not-compared`]);
    await world.restart(correct);

    expect(summary(await verify(world))).toEqual(UNDECIDED);
  }));

test("a copy that a run has confirmed outvotes a wrong node, even after restarts", () =>
  withNodes(SHORT_LOG, async (world) => {
    const { odd: copied, other } = await prepare(world);
    await copyLeaderTo(world, copied);
    await verify(world);
    await restartAll(world);

    await spoil(world, other);

    expect(summary(await verify(world))).toEqual(["failed", `${other} differs quarantined`]);
  }));

test("a node that was repaired from a wrong source does not outvote the third node", () =>
  withNodes({}, async (world) => {
    const { odd: repaired, other: source, order } = await prepare(world);
    await spoil(world, source);

    await world.node(repaired).integrity.repair(order);

    const { copies } = await verify(world);
    expect(copies.map(({ state }) => state)).toEqual(["undecided", "undecided", "undecided"]);
  }));

test("two original nodes outvote a wrong fresh copy", () =>
  withNodes(SHORT_LOG, async (world) => {
    const { odd: copied } = await prepare(world);
    await copyLeaderTo(world, copied);

    await spoil(world, copied);

    expect(summary(await verify(world))).toEqual(["failed", `${copied} differs quarantined`]);
  }));

test("the report advises saving a damaged node's files if only a node and its fresh copy remain", () =>
  withNodes(SHORT_LOG, async (world) => {
    const { odd: copied, other } = await prepare(world);
    await copyLeaderTo(world, copied);

    await rotPage(world.node(other), world.simulation.host(other).storage, RIGHT);

    expect((await verify(world)).advice).toEqual([
      expect.stringContaining(`copy the data directory of ${other} to a safe place`),
    ]);
  }));

test("a read replica that was rebuilt under its old name is a fresh copy again", () =>
  withReplicas({ ...SMALL, names: ["n1"] }, async (world) => {
    const hosts = ["n1"];
    await put(world, "m", RIGHT);
    for (const name of ["r1", "r2"]) await world.start(name);
    await world.sleep(2000);
    expect(summary(await verify(world, { hosts }))).toEqual(["ok"]);
    await spoil(world, "n1");

    world.loseDisk("r2");
    await world.node("n1").leaveCluster("r2");
    await world.start("r2", { token: await world.token() });
    await world.sleep(2000);

    expect(summary(await verify(world, { hosts }))).toEqual([
      "failed",
      "n1 undecided",
      "r1 undecided",
      "r2 undecided",
    ]);
  }));
