/** A list of writes by `_id` takes effect in the order of the calls, also if nobody awaits it. */
import { type Random, createRandom, isKvsError, pick } from "@kvs/env/internal";
import { type BulkOperation, BulkWriteError, type Database } from "@kvs/protocol";
import { openDatabase } from "@kvs/query/engine";
import { describe, expect, test } from "vitest";
import { fixtureSize, seeds } from "../../../tools/toolchain/seeds.ts";
import { type ReplicatedWorld, withReplicas } from "./replicated-world.ts";

type Call = (db: Database, name: string) => Promise<unknown>;

const IDS = ["a", "b", "c", 4];

const SETUPS: Readonly<Record<string, Call>> = {
  "a new collection": async () => undefined,
  "a collection with an index": (db, name) => db.collection(name).createIndex({ steps: 1 }),
  "a capped collection": (db, name) => db.createCollection(name, { capped: true, size: 1 << 20 }),
};

describe.each(["embedded", "cluster"] as const)("%s", (form) => {
  function withDatabase(
    body: (db: Database, world: ReplicatedWorld) => Promise<void>,
    seed = 1,
  ): Promise<void> {
    return withReplicas({ seed, knobs: { buggify: false } }, async (world) => {
      await world.leader();
      await using db = await (form === "embedded"
        ? openDatabase(world.environment, "data")
        : world.connect({ timeoutMs: 60_000 }));
      await body(db, world);
    });
  }

  describe.each(Object.entries(SETUPS))("in %s", (_, setUp) => {
    test.each(seeds(fixtureSize(1, 2)))(
      "calls made at once end as if each had been awaited (seed %i)",
      (seed) =>
        withDatabase(async (db) => {
          const random = createRandom(seed);
          const calls = Array.from({ length: 60 }, (__, step) => drawCall(random, step));
          await setUp(db, "awaited");
          await setUp(db, "hurried");
          const expected: unknown[] = [];
          for (const call of calls) expected.push(await outcomeOf(call(db, "awaited")));

          const outcomes = await Promise.all(calls.map((call) => outcomeOf(call(db, "hurried"))));

          expect(outcomes).toEqual(expected);
          expect(await documentsOf(db, "hurried")).toEqual(await documentsOf(db, "awaited"));
        }, seed),
    );
  });

  test("of sixteen lists that want one unique value, one gets it, and all make their other writes", () =>
    withDatabase(async (db) => {
      const people = db.collection<object, unknown>("people");
      await people.createIndex({ name: 1 }, { unique: true, sparse: true });

      const calls = Array.from({ length: 16 }, (_, n) => {
        const other =
          n % 2 === 0
            ? { insertOne: { document: { _id: n } } }
            : { replaceOne: { filter: { _id: n }, replacement: {}, upsert: true } };
        const list = [{ insertOne: { document: { name: "Ada" } } }, other];
        return [people.bulkWrite(list, { ordered: false }), people.delete(n)] as const;
      });

      const lists = await Promise.allSettled(calls.map(([list]) => list));
      expect(lists.filter(({ status }) => status === "fulfilled")).toHaveLength(1);
      expect(await Promise.all(calls.map(([, deleted]) => deleted))).not.toContain(false);
      expect(await people.count()).toBe(1);
    }));

  test("a long list with a failure comes before a later write of its last id", () =>
    withDatabase(async (db) => {
      const things = db.collection<object, number>("things");
      await things.insert({ _id: 7 });
      const documents = Array.from({ length: 5000 }, (_, _id) => ({ _id }));

      const [, isDeleted] = await Promise.all([
        outcomeOf(things.insertMany(documents, { ordered: false })),
        things.delete(4999),
      ]);

      expect([isDeleted, await things.count()]).toEqual([true, 4999]);
    }));

  test("a list keeps its place if it names an id that is too long for any document", () =>
    withDatabase(async (db) => {
      const things = db.collection<object, unknown>("things");
      await things.insert({ _id: "a" });

      const [, isDeleted] = await Promise.all([
        things.bulkWrite([
          { deleteOne: { filter: { _id: "x".repeat(5000) } } },
          { insertOne: { document: { _id: "b" } } },
        ]),
        things.delete("b"),
      ]);

      expect(isDeleted).toBe(true);
    }));

  test.each<[string, Call]>([
    ["dropped", (db, name) => db.collection(name).drop()],
    ["renamed", (db, name) => db.renameCollection(name, "others")],
  ])("writes that wait while their collection is %s come before later ones", (_, move) =>
    withDatabase(async (db, world) => {
      const things = db.collection<object, unknown>("things");
      await things.createIndex({ steps: 1 });
      const holder = await db.begin();
      await holder.collection<object>("things").insert({ _id: "a" });
      const [filter, upsert] = [{ _id: "a" }, true];
      const calls: Promise<unknown>[] = [
        things.insertMany([filter], { bypassValidation: true }),
        things.update("a", { steps: [] }),
      ];
      const steps = Array.from({ length: 30 }, (__, step) => step);

      for (const step of steps) {
        calls.push(
          step % 2 === 0
            ? things.bulkWrite([{ updateOne: { filter, update: push(step), upsert } }])
            : things.updateOne(filter, push(step), { upsert }),
        );
        if (step === 5) calls.push(move(db, "things"));
        await world.sleep(step);
      }
      await holder.rollback();
      await Promise.all(calls);

      expect(await documentsOf(db, "things")).toEqual([{ _id: "a", steps }]);
    }),
  );

  test("a list with a search that waits while its collection is dropped begins again", () =>
    withDatabase(async (db, world) => {
      const things = db.collection<object, unknown>("things");
      await things.createIndex({ steps: 1 });
      const holder = await db.begin();
      await holder.collection<object>("things").insert({ _id: "a" });
      const search = { deleteOne: { filter: { steps: 1 } } };
      const list = outcomeOf(things.bulkWrite([search, { insertOne: { document: { _id: "a" } } }]));
      await world.sleep(200);

      await things.drop();
      await holder.rollback();

      expect(await list).toMatchObject({ insertedCount: 1 });
      expect(await documentsOf(db, "things")).toEqual([{ _id: "a" }]);
    }));

  test("a list that waits for a transaction keeps its place at its other ids", () =>
    withDatabase(async (db, world) => {
      const things = db.collection<object, unknown>("things");
      await things.insertMany([{ _id: "a" }, { _id: "b" }]);
      const holder = await db.begin();
      await holder.collection<object>("things").updateOne({ _id: "a" }, push(0));

      const calls = Promise.all([
        things.bulkWrite(
          ["a", "b"].map((_id) => ({ updateOne: { filter: { _id }, update: push(1) } })),
        ),
        things.updateOne({ _id: "b" }, push(2)),
      ]);
      await world.sleep(1000);
      await holder.commit();
      await calls;

      expect(await documentsOf(db, "things")).toEqual([
        { _id: "a", steps: [0, 1] },
        { _id: "b", steps: [1, 2] },
      ]);
    }));
});

test("lists take effect once and in order across a failover", () =>
  withReplicas({ knobs: { buggify: false } }, async (world) => {
    const leader = await world.leader();
    await using db = await world.connect({ timeoutMs: 60_000 });
    const things = db.collection<object, unknown>("things");
    await things.insertMany([{ _id: "a" }, { _id: "b" }]);
    const steps = Array.from({ length: 20 }, (_, step) => step);

    const calls = steps.map((step) =>
      things.bulkWrite(
        ["a", "b"].map((_id) => ({ updateOne: { filter: { _id }, update: push(step) } })),
      ),
    );
    await calls[3];
    world.kill(leader);
    await Promise.all(calls);

    expect(await documentsOf(db, "things")).toEqual(["a", "b"].map((_id) => ({ _id, steps })));
  }));

function drawCall(random: Random, step: number): Call {
  const id = (): { _id: unknown } => ({ _id: pick(random, IDS) });
  const operation = (): BulkOperation<object> =>
    pick<BulkOperation<object>>(random, [
      { insertOne: { document: { ...id(), steps: [step] } } },
      { updateOne: { filter: id(), update: push(step), upsert: random.chance(0.5) } },
      { updateOne: { filter: id(), update: { $inc: { steps: 1 } } } },
      { replaceOne: { filter: id(), replacement: { steps: [step] } } },
      { deleteOne: { filter: id() } },
    ]);
  const [one, two, list] = [id(), id(), [operation(), operation(), operation()]];
  const options = { ordered: random.chance(0.5) };
  const kind = pick(random, ["list", "list", "inserts", "all", "update", "delete"]);
  return (db, name) => {
    const things = db.collection<object, unknown>(name);
    if (kind === "list") return things.bulkWrite(list, options);
    if (kind === "inserts") return things.insertMany([one, two], options);
    if (kind === "all") return things.insertMany([one, two], { bypassValidation: true });
    return kind === "update" ? things.updateOne(one, push(step)) : things.deleteOne(one);
  };
}

function push(step: number): object {
  return { $push: { steps: step } };
}

function documentsOf(db: Database, name: string): Promise<unknown[]> {
  return db
    .collection(name)
    .find({ sort: { _id: 1 } })
    .toArray();
}

function outcomeOf(call: Promise<unknown>): Promise<unknown> {
  return call.catch((error: unknown) => {
    if (error instanceof BulkWriteError)
      return [error.result, error.writeErrors.map(({ index, code }) => [index, code])];
    if (isKvsError(error)) return error.code;
    throw error;
  });
}
