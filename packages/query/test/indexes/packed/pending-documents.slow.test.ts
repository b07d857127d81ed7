import { queryObjects } from "node:v8";
import { type Environment, IndexCaches, MemoryBudget, sleep } from "@kvs/env";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { type DatabaseEngine } from "../../../src/engine/database-engine.ts";
import { openEngine } from "../../../src/engine/open/open-database.ts";
import { PendingCache } from "../../../src/indexes/packed/pending-documents.ts";
import { newStorage } from "../../fixture.ts";
import { type Things } from "../fixture.ts";
import { search, tagged } from "./fixture.ts";
import { useTagKind } from "./tag-kind.ts";

const probe = useTagKind();

test("a search derives from its transaction's writes at most half of a server's memory for requests", () =>
  new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (given) => {
    const memory = new MemoryBudget(150 << 20);
    const { engine } = await openEngine(Object.assign(given, { memory }), { path: "data" });
    const database = engine.database("default");
    await database.collection("things").createIndex({ tag: 1 });
    const things: Things = (await database.begin()).collection("things");

    await things.insertMany(tagged(1, "large"));
    expect(await search(things, "large")).toEqual([0]);
    await things.insertMany(tagged(1, "large", 1));

    await expect(search(things, "large")).rejects.toThrow(
      `exceeds the memory limit of ${75 << 20} bytes`,
    );
    await sleep(given.clock, 31_000);
    expect(memory.usedBytes).toBe(0);
  }));

test("a large set stays in the cache, as memory of requests, until a request waits for that", () =>
  new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (given) => {
    const memory = new MemoryBudget(150 << 20);
    const things = await writtenIn(await engineWith(given, { memory }), "default", "large");

    await search(things, "large");
    await sleep(given.clock, 1000);
    expect(memory.usedBytes >> 20).toBe(50);

    (await memory.take(memory.limitBytes)).release();
    expect(await search(things, "large")).toEqual([0]);
  }));

test.each([
  { othersMiB: 60, derived: 1 },
  { othersMiB: 65, derived: 2 },
])("a large set is dropped when most memory of requests is in use: $othersMiB MiB", (sizes) =>
  new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (given) => {
    const memory = new MemoryBudget(150 << 20);
    const things = await writtenIn(await engineWith(given, { memory }), "default", "large");
    await search(things, "large");

    memory.charge(sizes.othersMiB << 20);
    await sleep(given.clock, 1000);
    await search(things, "large");

    expect(probe.derived).toBe(sizes.derived);
  }),
);

test.each([
  { tag: "medium", othersMiB: 0, heldMiB: 2 },
  { tag: "medium", othersMiB: 29, heldMiB: 1 },
  { tag: "medium", othersMiB: 31, heldMiB: 0 },
  { tag: "small", othersMiB: 0, heldMiB: 0 },
])(
  "searches that share a $tag set beside $othersMiB of 40 MiB hold $heldMiB MiB until the last ends",
  ({ tag, othersMiB, heldMiB }) =>
    new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (given) => {
      const memory = new MemoryBudget(40 << 20);
      const things = await writtenIn(await engineWith(given, { memory }), "default", tag);
      const releases: (() => void)[] = [];
      probe.query = { onEnd: (release) => releases.push(release) };
      memory.charge(othersMiB << 20);
      const beforeBytes = memory.usedBytes;
      const held = (): number => Math.round((memory.usedBytes - beforeBytes) / 2 ** 20);

      for (const count of [2, 1]) {
        for (let left = count; left > 0; left--) await search(things, tag);
        for (const release of releases.splice(0)) {
          expect(held()).toBe(heldMiB);
          release();
        }
        expect(memory.usedBytes).toBe(beforeBytes);
      }
    }),
);

test.each([
  { shareOwner: undefined, subject: "this server", admitted: 5, limitBytes: 12 << 20 },
  { shareOwner: "ada", subject: "ada", admitted: 2, limitBytes: 4 << 20 },
])("$subject may search again once an open search has given its set back", (owner) =>
  new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (given) => {
    const { shareOwner, subject, admitted, limitBytes } = owner;
    const engine = await engineWith(given, { memory: new MemoryBudget(12 << 20) });
    const things = await writtenIn(engine, "default", "small");
    await things.insert({ _id: 1, tag: "medium" });
    const releases: (() => void)[] = [];
    probe.query = { shareOwner, onEnd: (release) => releases.push(release) };
    const searchNewSet = () => things.insert({ tag: "small" }).then(() => search(things, "medium"));
    for (let left = admitted; left > 0; left--) await searchNewSet();

    await expect(searchNewSet()).rejects.toMatchObject({
      code: "MEMORY_LIMIT",
      outcome: "none",
      details: { limitBytes },
      message: expect.stringContaining(`the open searches of ${subject} would hold more than`),
    });
    releases[0]!();

    expect(await searchNewSet()).toEqual([1]);
  }),
);

test("the sets of one database do not push out those of another", () =>
  new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (given) => {
    const engine = await engineWith(given, { indexCaches: new IndexCaches(60_000) });
    const derivedBy = async (things: Things): Promise<number> => {
      const before = probe.derived;
      await search(things, "small");
      return probe.derived - before;
    };
    const all = [await writtenIn(engine, "quiet", "small")];
    for (let at = 0; at < 8; at++) all.push(await writtenIn(engine, "loud", "small", `c${at}`));

    for (const things of all) expect(await derivedBy(things)).toBe(1);

    expect([await derivedBy(all[0]!), await derivedBy(all[1]!)]).toEqual([0, 1]);
  }));

test("a cached set does not keep its moment of the past in memory", { tags: "deep" }, () =>
  new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (environment) => {
    const { engine } = await openEngine(environment, { path: "data", historyMs: 60_000 });
    const database = engine.database("default");
    await database.collection("things").createIndex({ tag: 1 });
    const searchMoments = async (): Promise<number> => {
      for (let left = 12; left > 0; left--) {
        const { version } = await database.kv.put("moment", left);
        await search(database.at(version).collection("things"), "small");
      }
      return queryObjects(PendingCache, { format: "count" });
    };
    const before = await searchMoments();

    expect(await searchMoments()).toBeLessThan(before + 6);
  }),
);

async function engineWith(
  given: Environment,
  parts: Partial<Environment>,
): Promise<DatabaseEngine> {
  return (await openEngine(Object.assign(given, parts), { path: "data" })).engine;
}

/** A collection with an index, in a transaction that has written one document. */
async function writtenIn(
  engine: DatabaseEngine,
  name: string,
  tag: string,
  collection = "things",
): Promise<Things> {
  const database = engine.database(name);
  await database.collection(collection).createIndex({ tag: 1 });
  const things: Things = (await database.begin()).collection(collection);
  await things.insertMany(tagged(1, tag));
  return things;
}
