import { type Database, type LiveResult } from "@kvs/protocol";
import { expect, test } from "vitest";
import { codeOf } from "./access/access-world.ts";
import { NODES, withReplicas } from "./replicated-world.ts";

type Results = AsyncGenerator<LiveResult<{ _id: string }>, void>;

/** The ids in the collection `c`, which has "a" at first. The first result has been read. */
async function followIds(writer: Database, reader: Database = writer): Promise<Results> {
  await writer.collection("c").insert({ _id: "a" });
  const results = reader
    .collection("c")
    .find({ sort: { _id: 1 } })
    .live();
  while ((await results.next()).value!.documents.length === 0);
  return results;
}

async function nextChanges(results: Results): Promise<string[]> {
  const { changes } = (await results.next()).value!;
  return changes.map(({ type, document }) => `${type} ${document._id}`);
}

test("a live query goes on after a failover, and after all nodes were down for many timeouts", () =>
  withReplicas({}, async (world) => {
    const leader = await world.leader();
    const [writer, reader] = [await world.connect(), await world.connect({ timeoutMs: 2000 })];
    const results = await followIds(writer, reader);

    const afterFailover = nextChanges(results);
    world.kill(leader);
    await writer.collection("c").insert({ _id: "b" });
    expect(await afterFailover).toEqual(["entered b"]);

    const afterOutage = nextChanges(results);
    for (const name of NODES) if (name !== leader) world.kill(name);
    await world.sleep(8000);
    await Promise.all(NODES.map((name) => world.restart(name)));
    await writer.collection("c").delete("a");
    expect(await afterOutage).toEqual(["left a"]);
  }));

test("a reader that is cut off gets what it has missed as one difference", () =>
  withReplicas({}, async (world) => {
    const leader = await world.leader();
    const writer = await world.node(leader).open("app");
    const results = await followIds(writer, await world.connect());
    const missed = nextChanges(results);

    world.simulation.network.partition([["client"], [...NODES]]);
    await world.sleep(25_000);
    for (const _id of ["b", "c"]) await writer.collection("c").insert({ _id });
    for (const id of ["a", "b"]) await writer.collection("c").delete(id);
    world.simulation.heal();

    expect(await missed).toEqual(["left a", "entered c"]);
  }));

test("a follower alone answers a live query that allows old data", () =>
  withReplicas({}, async (world) => {
    const leader = await world.leader();
    const db = await world.connect({ consistency: "local", timeoutMs: 3000 });
    await db.collection("c").insert({ _id: "a" });
    await world.sleep(1500); // all nodes have it
    const last = NODES.find((name) => name !== leader)!;
    for (const name of NODES) if (name !== last) world.kill(name);

    const local = db.collection("c").find().live();
    const strict = db.collection("c").find({}, { consistency: "linearizable" }).live();

    expect(await nextChanges(local)).toEqual(["entered a"]);
    expect(await codeOf(strict.next())).toBe("DEADLINE_EXCEEDED");
  }));

test("a live query that any node may answer stays with one of them", () =>
  withReplicas({}, async (world) => {
    await world.leader();
    const db = await world.connect({ consistency: "local" });
    const waiting = nextChanges(await followIds(db));

    await world.sleep(22_000); // the nodes that it has left have closed the query

    const counts = NODES.map((name) => world.node(name).liveFigures().queries);
    expect(counts.filter((count) => count > 0)).toEqual([1]);
    await db.collection("c").insert({ _id: "b" });
    expect(await waiting).toEqual(["entered b"]);
  }));

test("close does not wait for a poll, and ends the query", () =>
  withReplicas({}, async (world) => {
    await world.leader();
    const db = await world.connect();
    const waiting = (await followIds(db)).next();
    await world.sleep(100);
    const { clock } = world.environment;
    const startMs = clock.monotonicMs();

    await db.close();

    expect((await waiting).done).toBe(true);
    expect(clock.monotonicMs() - startMs).toBeLessThan(100);
  }));
