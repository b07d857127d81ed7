import { type Clock, FairCache, IndexCaches, sleep } from "@kvs/env";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { type DatabaseEngine } from "../../src/engine/database-engine.ts";
import { type LocalDatabase } from "../../src/engine/local-database.ts";
import { openEngine } from "../../src/engine/open/open-database.ts";
import { newStorage } from "../fixture.ts";
import { type Things } from "./fixture.ts";
import { defined, search } from "./search/fixture.ts";

const KINDS = ["plans", "searchPages", "pendingDocuments"] as const;

interface Opened {
  readonly engine: DatabaseEngine;
  readonly database: LocalDatabase;
  readonly clock: Clock;
  /** The bytes in each of `KINDS`. */
  readonly used: () => number[];
}

test("dropping a collection frees its cache entries, and keeps those of other collections", () =>
  withCollections(async ({ database, used }) => {
    await fillCaches(database.collection("kept"));
    const kept = used();
    await fillCaches(database.collection("dropped"));
    for (const [at, bytes] of used().entries()) expect(bytes).toBeGreaterThan(kept[at]!);

    await database.collection("dropped").drop();

    expect(used()).toEqual(kept);
  }));

test("what an older snapshot reads after a drop is freed within a minute", () =>
  withCollections(async ({ database, clock, used }) => {
    const older = await database.begin({ readOnly: true });
    await fillCaches(older.collection("kept"));
    const kept = used();
    await database.collection("dropped").drop();
    await sleep(clock, 1000);
    await fillCaches(older.collection("dropped"));
    await older.commit();

    await sleep(clock, 60_000);

    expect(used()).toEqual(kept);
  }));

test("closing an engine frees its cache entries, including those of past versions", () =>
  withCollections(async ({ engine, database, used }) => {
    const { version } = await database.kv.put("count", 0);
    await fillCaches(database.collection("kept"));
    await fillCaches(database.at(version).collection("kept"));
    expect(used()).not.toContain(0);

    await engine.close();

    expect(used()).toEqual([0, 0, 0]);
  }));

test("only the past versions that were read last keep cache entries", () =>
  withCollections(async ({ database, used }) => {
    const readVersions = async (): Promise<number[]> => {
      for (let count = 0; count < 6; count++) {
        const { version } = await database.kv.put("count", count);
        await fillCaches(database.at(version).collection("kept"));
      }
      return used();
    };
    const before = await readVersions();

    expect(await readVersions()).toEqual(before);
  }));

function withCollections(body: (opened: Opened) => Promise<void>): Promise<void> {
  return new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (given) => {
    const indexCaches = new IndexCaches();
    const environment = Object.assign(given, { indexCaches });
    const { engine } = await openEngine(environment, { path: "data", historyMs: 60_000 });
    const database = engine.database("default");
    for (const name of ["kept", "dropped"]) {
      const things: Things = database.collection(name);
      await things.insertMany(Array.from({ length: 20 }, (_, n) => ({ a: n, b: n, text: "word" })));
      for (const key of [{ a: 1 }, { b: 1 }] as const) await things.createIndex(key);
      await things.createIndex(...defined({ mappings: { fields: { text: { type: "string" } } } }));
    }
    await sleep(environment.clock, 1000);
    const used = (): number[] =>
      KINDS.map((kind) => indexCaches.of(kind, (bytes) => new FairCache(bytes)).usedBytes);
    await body({ engine, database, clock: environment.clock, used });
  });
}

async function fillCaches(things: Pick<Things, "aggregate" | "find">): Promise<void> {
  expect(await things.find({ filter: { a: { $gt: 17 }, b: { $gt: 0 } } }).toArray()).toHaveLength(
    2,
  );
  expect(await search(things, { text: { query: "word", path: "text" } })).toHaveLength(20);
}
