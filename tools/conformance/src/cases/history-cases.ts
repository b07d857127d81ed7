import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { type Database } from "@kvs/protocol";
import { type ConformanceCase } from "../conformance-case.ts";
import { expectError } from "../expect-error.ts";

/** A version that has all writes so far. */
async function mark(database: Database): Promise<number> {
  return (await database.kv.put("mark", 0)).version;
}

/** A date after all writes so far, and before all that follow. */
async function between(): Promise<Date> {
  await sleep(5);
  const date = new Date();
  await sleep(5);
  return date;
}

export const HISTORY_CASES: readonly ConformanceCase[] = [
  {
    name: "keys are read as they were at a version and at a date",
    needs: "history",
    async run(database) {
      const { kv } = database;
      await kv.put("a", 1);
      const { version } = await kv.put("b", 1);
      await kv.put("a", 2);
      const date = await between();
      await kv.batch([
        { type: "delete", key: "b" },
        { type: "put", key: "c", value: 3 },
      ]);
      const all = async (moment: Date | number): Promise<string[]> => {
        const entries = await database.at(moment).kv.scan<number>().toArray();
        return entries.map(({ key, value }) => `${key as string}${value}`);
      };

      assert.deepEqual(await database.at(version).kv.getEntry("b"), { value: 1, version });
      assert.equal(await database.at(version - 1).kv.get("b"), undefined);
      assert.deepEqual(await all(version), ["a1", "b1"]);
      assert.deepEqual(await all(date), ["a2", "b1"]);
      assert.deepEqual(await all(await between()), ["a2", "c3"]);
    },
  },
  {
    name: "the pages of a past moment show that moment",
    needs: "history",
    async run(database) {
      await database.collection("items").insertMany([{ _id: "a" }, { _id: "b" }]);
      const then = database.at(await mark(database)).collection("items");
      const { next: after } = await then.find({ limit: 1 }).page();
      await database.collection("items").deleteMany({});

      assert.deepEqual(await then.find({ after }).page(), {
        documents: [{ _id: "b" }],
        next: undefined,
      });
    },
  },
  {
    name: "a value expires by the time of the moment that is read",
    needs: "history",
    async run(database) {
      const { version } = await database.kv.put("session", 1, { ttlMs: 50 });
      while ((await database.kv.get("session")) !== undefined) await sleep(10);

      assert.equal(await database.at(version).kv.get("session"), 1);
      assert.deepEqual(await database.at(version).kv.getMany(["session", "none"]), [1, undefined]);
      assert.equal((await database.at(version).kv.scan().toArray()).length, 1);
      assert.equal(await database.at(await between()).kv.get("session"), undefined);
    },
  },
  {
    name: "queries, pipelines and searches of the past use the documents and indexes of that moment",
    needs: "history",
    async run(database) {
      const [orders, people] = [database.collection("orders"), database.collection("people")];
      await people.insert({ _id: "ada", city: "London" });
      await orders.insertMany([
        { _id: "1", by: "ada", total: 5, note: "green tea" },
        { _id: "2", by: "ada", total: 7, note: "black coffee" },
      ]);
      const index = await orders.createIndex({ total: 1 });
      await orders.createIndex({ note: "search" });
      const then = database.at(await mark(database)).collection("orders");
      await orders.dropIndex(index);
      await orders.updateMany({}, { $set: { total: 0, note: "water" } });
      await people.update("ada", { city: "Paris" });
      await orders.createIndex({ by: 1 });
      const large = then.find({ filter: { total: { $gt: 6 } }, hint: index });
      const joined = then.aggregate([
        { $lookup: { from: "people", localField: "by", foreignField: "_id", as: "person" } },
        { $group: { _id: { $first: "$person.city" }, total: { $sum: "$total" } } },
      ]);

      assert.deepEqual(await large.project({ total: 1 }).toArray(), [{ _id: "2", total: 7 }]);
      assert.deepEqual(await joined.toArray(), [{ _id: "London", total: 12 }]);
      assert.deepEqual(await then.distinct("total"), [5, 7]);
      assert.equal(await then.find({ filter: { by: "ada" } }).count(), 2);
      assert.equal((await then.search("tea")).hits.length, 1);
      assert.equal((await orders.search("tea")).hits.length, 0);
      assert.ok((await then.indexes()).every(({ key }) => !("by" in key)));
    },
  },
  {
    name: "a collection that was dropped or renamed is read under the name that it had",
    needs: "history",
    async run(database) {
      await database.collection("dropped").insert({ _id: "d" });
      await database.collection("old").insert({ _id: "o" });
      const then = database.at(await mark(database));
      await database.collection("dropped").drop();
      await database.renameCollection("old", "new");
      await database.collection("old").insert({ _id: "other" });
      await database.compact();
      const names = (await then.collections()).map(({ name }) => name);

      assert.deepEqual(names, ["dropped", "old"]);
      assert.deepEqual(await then.collection("dropped").find().toArray(), [{ _id: "d" }]);
      assert.deepEqual(await then.collection("old").find().toArray(), [{ _id: "o" }]);
      assert.equal(await then.collection("new").get("o"), undefined);
      await database.dropDatabase();
      assert.ok((await then.databases()).includes(database.name));
    },
  },
  {
    name: "a moment outside the window is refused with the oldest one, and the past takes no writes",
    needs: "history",
    async run(database) {
      const things = database.at(await mark(database)).collection("things");
      const get = (moment: Date | number) => () => database.at(moment).kv.get("mark");

      const old = await expectError("MOMENT_TOO_OLD", get(new Date(Date.now() - 2 * 3_600_000)));
      const { history } = await database.stats();
      assert.equal(history?.windowMs, 3_600_000);
      assert.ok(old.message.includes(new Date(old.details["oldestMs"] as number).toISOString()));
      assert.match((await expectError("MOMENT_TOO_OLD", get(Date.now()))).message, /pass a Date/);
      await expectError("MOMENT_TOO_OLD", () => database.at(new Date(0)).kv.scan().toArray());
      await expectError("MOMENT_IN_FUTURE", get(new Date(Date.now() + 3_600_000)));
      await expectError("MOMENT_IN_FUTURE", get(new Date(8e15)));
      for (const wrong of [new Date(Number.NaN), -1, 1.5, "yesterday", undefined])
        await expectError("BAD_OPTION", get(wrong as number));
      await expectError("BAD_OPTION", () => things.insert({}));
      await expectError("BAD_OPTION", () => things.deleteMany({}));
      await expectError("BAD_OPTION", () => things.aggregate([{ $out: "copy" }]).toArray());
      await expectError("BAD_OPTION", () => things.find().live()[Symbol.asyncIterator]().next());
      await expectError("BAD_OPTION", () => things.watch()[Symbol.asyncIterator]().next());
      assert.deepEqual(await database.collections(), []);
    },
  },
];
