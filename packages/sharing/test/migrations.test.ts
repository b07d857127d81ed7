import { type DatabaseDefinition, type MigrationStep, migrate } from "@kvs/protocol";
import { expect, test } from "vitest";
import { Machine } from "./machine.ts";

function appOf(visit?: (id: number) => Promise<void>): DatabaseDefinition {
  const change = async ({ _id }: { _id: number }): Promise<object> => {
    await visit?.(_id);
    return { $inc: { runs: 1 } };
  };
  const run = (step: MigrationStep): Promise<void> => step.walk("things", change, { batchSize: 2 });
  return {
    collections: { things: { schema: { required: ["runs"] } } },
    migrations: [{ name: "count", run }],
  };
}

test("when the owner of a folder is killed in its migration, one of the other processes finishes it", async () => {
  const machine = new Machine();
  const [owner, ...others] = [
    await machine.open(machine.a),
    await machine.open(machine.b),
    await machine.open(machine.c),
  ];
  const things = others[0].collection<object, number>("things");
  await machine.until(things.insertMany(Array.from({ length: 9 }, (_, _id) => ({ _id }))));
  const halfWay = Promise.withResolvers<void>();
  const stall = async (id: number): Promise<void> =>
    id < 5 ? undefined : new Promise(() => halfWay.resolve());
  void migrate(owner, appOf(stall), { ttlMs: 500 });
  await machine.until(halfWay.promise);
  const waiting = Promise.all(others.map((each) => migrate(each, appOf())));
  expect(await machine.until(things.count({ runs: 1 }))).toBe(4);

  machine.a.kill();

  expect((await machine.until(waiting)).flatMap(({ applied }) => applied)).toEqual(["count"]);
  expect(await machine.until(things.count({ runs: 1 }))).toBe(9);
  await expect(machine.until(things.dropSchema())).rejects.toThrow("COLLECTION_DECLARED");
});
