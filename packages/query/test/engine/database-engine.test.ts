import { KvsError, sleep } from "@kvs/env";
import { InstantWorld } from "@kvs/sim/internal";
import { Store } from "@kvs/txn";
import { expect, test } from "vitest";
import { DatabaseEngine } from "../../src/index.ts";
import { engineDependenciesOf } from "../../src/engine/open/open-database.ts";
import { SMALL, newStorage } from "../fixture.ts";

test("what transactions ask for after their engine was closed gets the reason, even if the store is closed", async () => {
  const reason = new KvsError("NOT_LEADER", "another node leads", { outcome: "none" });
  const world = new InstantWorld(newStorage());
  await world.run(async (environment) => {
    const store = await Store.open(environment, { path: "data", ...SMALL });
    const parts = await engineDependenciesOf(environment, store, "data");
    const engine = await DatabaseEngine.open(environment, parts);
    const database = engine.database("app");
    const transactions = await Promise.all([1, 2, 3, 4].map(() => database.begin()));
    const [first, second, third, fourth] = transactions;
    const underWay = first!.put("new", 1);
    const closed = engine.close(reason);
    await expect(underWay).rejects.toBe(reason);
    await closed;
    await store.close();

    // Each further caller gets a copy with its own stack.
    await expect(second!.put("new", 1)).rejects.toStrictEqual(reason);
    await expect(third!.get("new")).rejects.toStrictEqual(reason);
    await expect(fourth!.collection("new").insert({})).rejects.toStrictEqual(reason);
  });
});

test("a collection name that was just used in one database names another collection in the next", async () => {
  await new InstantWorld(newStorage()).run(async (environment) => {
    const store = await Store.open(environment, { path: "data", ...SMALL });
    const parts = await engineDependenciesOf(environment, store, "data");
    const engine = await DatabaseEngine.open(environment, parts);
    const app = engine.database("app").collection("c");
    const other = engine.database("other").collection("c");
    await app.insert({});

    expect([await app.count(), await app.count(), await other.count()]).toEqual([1, 1, 0]);
  });
});

test("a following engine frees dropped and renamed collections without being asked for them again", async () => {
  await new InstantWorld(newStorage()).run(async (environment) => {
    const store = await Store.open(environment, { path: "data", ...SMALL });
    const parts = await engineDependenciesOf(environment, store, "data");
    const leader = await DatabaseEngine.open(environment, parts);
    const follower = await DatabaseEngine.open(environment, { ...parts, isReadOnly: true });
    const names = [
      ["app", "kept"],
      ["app", "dropped"],
      ["app", "renamed"],
      ["other", "things"],
    ] as const;
    const cached = (): string[] =>
      names
        .filter(([database, name]) => follower.replica.knowsCollection(database, name))
        .map(([, name]) => name);
    for (const [database, name] of names) {
      await leader.database(database).collection(name).createIndex({ n: 1 });
      await follower.database(database).collection(name).count({ n: 1 });
    }
    expect(cached()).toHaveLength(4);

    await leader.database("app").collection("dropped").drop();
    await leader.database("app").renameCollection("renamed", "new");
    await leader.database("other").dropDatabase();
    await sleep(environment.clock, 31_000);

    expect(cached()).toEqual(["kept"]);
  });
});
