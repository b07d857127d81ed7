import { type DocumentObject, decodeExact, decodeUtf8, encodeDocument } from "@kvs/codec/internal";
import { checkIndexes } from "@kvs/query/engine/internal";
import { expect, test } from "vitest";
import type { HealthReport } from "../../src/observe/health.ts";
import { type ClusterWorld, withNodes } from "./cluster-world.ts";

const NAMES = ["n1", "n2", "n3"];
/** An outdated index stores this point at [5, 12]. */
const MISPLACED = { accuracy: 5, speed: 12, type: "Point", coordinates: [40, 40] };
const NEAR = { at: { $nearSphere: [40, 40], $maxDistance: 0.001 } };

test("a cluster rebuilds an outdated index after its upgrade, and a new leader finishes the build", async () => {
  const older = new Map(NAMES.map((name) => [name, 1]));
  await withNodes({ older }, async (world) => {
    const first = await createOutdatedIndex(world);
    const others = Array.from({ length: 5000 }, (_, n) => ({ _id: n, at: [n / 100, 0] }));
    const places = (await world.app(first)).collection("places");
    await places.insertMany([{ _id: "misplaced", at: MISPLACED }, ...others] as never);
    await world.sleep(15_000);
    expect(await statesOn(world, first)).toEqual(["outdated ready"]);

    await upgrade(world, older);
    // The build begins at once, and would be over before `world.leader` returns.
    const findLeader = () => NAMES.find((name) => world.node(name).status().role === "leader");
    while (findLeader() === undefined) await world.sleep(1);
    const leader = findLeader()!;
    while ((await statesOn(world, leader)).length === 1) await world.sleep(1);
    expect(await statesOn(world, leader)).toEqual(["outdated ready", "building"]);
    world.crash(leader);

    expect(await nearIds(world, await world.leader(leader))).toEqual(["misplaced"]);
    await world.restart(leader);
    for (const name of NAMES) {
      await world.until(async () => (await statesOn(world, name)).join() === "ready");
      expect(await nearIds(world, name)).toEqual(["misplaced"]);
      expect(await checkIndexes(world.node(name).store)).toEqual([]);
    }
  });
});

test("each leader's health names the document that fails a rebuild, until it is corrected", async () => {
  const older = new Map(NAMES.map((name) => [name, 1]));
  await withNodes({ older }, async (world) => {
    const first = await createOutdatedIndex(world);
    const invalid = { _id: "bad", at: { ...MISPLACED, coordinates: [400, 400] } };
    await (await world.app(first)).collection("places").insert(invalid);
    await world.sleep(100);
    expect(await healthOf(world, first)).toMatchObject({
      checks: { indexes: "ok" },
      indexes: { outdated: 1, failures: [] },
    });
    const names = { database: "app", collection: "places", index: "at" };
    const degraded = {
      status: "degraded",
      checks: { indexes: "warn" },
      indexes: { failures: [{ ...names, code: "INDEX_BAD_DOCUMENT", document: '"bad"' }] },
    };

    await upgrade(world, older);
    const leader = await world.leader();
    await world.until(async () => (await healthOf(world, leader)).checks.indexes === "warn");
    expect(await healthOf(world, leader)).toMatchObject(degraded);
    world.crash(leader);
    const next = await world.leader(leader);
    await world.sleep(1000);
    expect(await healthOf(world, next)).toMatchObject(degraded);

    await (await world.app(next)).collection("places").update("bad", { at: MISPLACED });
    await world.until(async () => (await healthOf(world, next)).indexes === undefined);
    expect(await nearIds(world, next)).toEqual(["bad"]);
  });
});

/** Stores an index as a release before format 19 did. @returns The leader. */
async function createOutdatedIndex(world: ClusterWorld): Promise<string> {
  const leader = await world.leader();
  const app = await world.app(leader);
  await app.collection("places").createIndex({ at: "2dsphere" }, { name: "at", hidden: true });
  const { key, entry } = await catalogOn(world, leader);
  const indexes = entry.indexes.map(({ space, state, definition }) => ({
    space,
    state,
    definition,
  }));
  const transaction = world.node(leader).accounts.leaderEngine().transactions.begin();
  await transaction.put(key, encodeDocument({ ...entry, indexes }));
  await transaction.commit();
  // Any change makes the leader read the catalog again.
  await app.changeCollection("places", { index: { name: "at", hidden: false } });
  return leader;
}

async function upgrade(world: ClusterWorld, older: Map<string, number>): Promise<void> {
  older.clear();
  for (const name of NAMES) world.kill(name);
  await Promise.all(NAMES.map((name) => world.restart(name)));
}

/** The first row of space 2 that mentions the index is the catalog of `places`. */
async function catalogOn(world: ClusterWorld, name: string) {
  const range = { gte: Uint8Array.of(0, 0, 0, 2), lt: Uint8Array.of(0, 0, 0, 3) };
  for await (const { key, value } of world.node(name).store.scan(range)) {
    if (!Buffer.from(value).includes("2dsphere")) continue;
    return { key, entry: decodeExact(value) as { indexes: DocumentObject[] } };
  }
  throw new Error(`${name} has no geospatial index`);
}

async function statesOn(world: ClusterWorld, name: string): Promise<string[]> {
  const { entry } = await catalogOn(world, name);
  return entry.indexes.map(
    ({ state, readsGeoJsonFirst }) => `${readsGeoJsonFirst ? "" : "outdated "}${state as string}`,
  );
}

async function nearIds(world: ClusterWorld, name: string): Promise<unknown[]> {
  const places = (await world.app(name)).collection("places");
  return (await places.find({ filter: NEAR }).toArray()).map(({ _id }) => _id);
}

async function healthOf({ environment }: ClusterWorld, name: string): Promise<HealthReport> {
  const { body } = await environment.network.request(`http://${name}:5000/health`);
  return JSON.parse(decodeUtf8(body!)) as HealthReport;
}
