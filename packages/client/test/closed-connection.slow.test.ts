/** Writes that wait for a lock when their client's connection closes. */
import { describe, expect, test } from "vitest";
import { type ConnectedDatabase, connectWith } from "../src/connect-with.ts";
import { type ReplicatedWorld, withReplicas } from "./replicated-world.ts";

const WRITES: Readonly<Record<string, (db: ConnectedDatabase) => Promise<unknown>>> = {
  put: (db) => db.kv.put("n", 2),
  increment: (db) => db.kv.increment("n"),
  updateMany: (db) => db.collection("c").updateMany({ n: { $gt: 0 } }, { $inc: { n: 1 } }),
};

/** Locks a key and a document that both hold 1. @returns A function that unlocks them, and later reads their sum. */
async function lock(world: ReplicatedWorld): Promise<() => Promise<number>> {
  await world.leader();
  const db = await world.connect();
  await db.kv.put("n", 1);
  await db.collection("c").insert({ _id: "n", n: 1 });
  const transaction = await db.begin({ mode: "pessimistic" });
  await transaction.kv.put("n", 9);
  await transaction.collection("c").updateOne({ _id: "n" }, { $set: { n: 9 } });
  return async () => {
    await transaction.rollback();
    await world.sleep(1000);
    const document = await db.collection<{ n: number }>("c").findOne({ _id: "n" });
    return Number(await db.kv.get("n")) + document!.n;
  };
}

describe.each(Object.entries(WRITES))("a waiting %s", (_name, write) => {
  test("has no effect if its client's process ends", () =>
    withReplicas({}, async (world) => {
      const unlock = await lock(world);
      const leader = await world.leader();
      let isSent = false;
      const host = world.simulation.addHost("caller", {
        main: async (environment) => {
          const db = await connectWith(environment, `kvs://${leader}/app`, {});
          isSent = true;
          await write(db);
        },
      });
      await world.sleep(1000);
      expect(isSent).toBe(true);

      host.kill();
      await world.sleep(100);

      expect(await unlock()).toBe(2);
    }));

  test("is executed once if its client resends it on a new connection", () =>
    withReplicas({}, async (world) => {
      const unlock = await lock(world);
      const leader = await world.leader();
      const written = Promise.withResolvers<unknown>();
      world.simulation.addHost("caller", {
        main: async (environment) => {
          const db = await connectWith(environment, `kvs://${leader}/app`, {});
          written.resolve(Promise.all([write(db), write(db), db.kv.put("other", 1)]));
        },
      });
      await world.sleep(1000);

      world.simulation.network.resetConnections("caller", leader);
      await world.sleep(1000);

      expect(await unlock()).toBe(write === WRITES["put"] ? 3 : 4);
      await written.promise;
    }));
});
