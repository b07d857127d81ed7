import { KvsError } from "@kvs/env";
import { InstantWorld } from "@kvs/sim";
import { Store } from "@kvs/txn";
import { expect, test } from "vitest";
import { DatabaseEngine, engineDependenciesOf } from "../../src/index.ts";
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
