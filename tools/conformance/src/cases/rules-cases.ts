import assert from "node:assert/strict";
import { type Database, type RuledDatabase } from "@kvs/protocol";
import { type ConformanceCase } from "../conformance-case.ts";
import { expectError } from "../expect-error.ts";

/** Ada sees the tasks "a" and "b" of her team, and may write "a". The task "c" is hidden from her. */
async function asAda(database: Database): Promise<RuledDatabase> {
  await database.collection("members").insert({ _id: "ada", team: "red" });
  await database.collection("tasks").insertMany([
    { _id: "a", team: "red", owner: "ada" },
    { _id: "b", team: "red", owner: "bob" },
    { _id: "c", team: "blue", owner: "bob" },
  ]);
  await database.collection("tasks").setRules({
    let: { teams: { from: "members", match: { _id: "$$user.sub" }, field: "team" } },
    read: { team: { $in: "$$teams" } },
    write: { team: { $in: "$$teams" }, owner: "$$user.sub" },
    past: true,
  });
  return database.as({ sub: "ada" });
}

export const RULES_CASES: readonly ConformanceCase[] = [
  {
    name: "each of several callers on one handle reads only what the rules show it",
    async run(database) {
      const ada = await asAda(database);
      const tasks = ada.collection("tasks");
      const callers = [ada, database, database.as({ sub: "eve" })];

      const counts = await Promise.all(callers.map((each) => each.collection("tasks").count()));

      assert.deepEqual(counts, [2, 3, 0]);
      assert.equal(await tasks.count({}, { consistency: "local" }), 2);
      assert.equal(await tasks.get("c"), undefined);
      assert.deepEqual(await tasks.distinct("team"), ["red"]);
      assert.equal((await tasks.find().toArray()).length, 2);
      assert.deepEqual(await tasks.aggregate([{ $count: "n" }]).toArray(), [{ n: 2 }]);
      await expectError("FORBIDDEN", () => ada.collection("members").count());
      await expectError("FORBIDDEN", () => tasks.dropRules());
    },
  },
  {
    name: "a ruled caller writes only what the rules allow, in the order of its calls",
    async run(database) {
      const tasks = (await asAda(database)).collection("tasks");

      const [, { modifiedCount }, wasDeleted] = await Promise.all([
        tasks.insert({ _id: "d", team: "red", owner: "ada" }),
        tasks.updateMany({ owner: "ada" }, { $set: { done: true } }),
        tasks.delete("c"),
      ]);

      assert.deepEqual([modifiedCount, wasDeleted], [2, false]);
      await expectError("FORBIDDEN", () => tasks.delete("b"));
      await expectError("FORBIDDEN", () => tasks.insert({ team: "blue", owner: "ada" }));
      assert.equal(await database.collection("tasks").count(), 4);
    },
  },
  {
    name: "a ruled transaction obeys the rules, and does not commit after its caller's removal",
    async run(database) {
      const ada = await asAda(database);
      await ada.transaction((tx) =>
        tx.collection("tasks").updateOne({ _id: "a" }, { $set: { n: 1 } }),
      );
      const late = await ada.begin();
      assert.equal(await late.collection("tasks").count(), 2);
      await late.collection("tasks").delete("a");

      await database.collection("members").delete("ada");

      await expectError("TXN_CONFLICT", () => late.commit());
      assert.equal(await database.collection("tasks").count({ n: 1 }), 1);
    },
  },
  {
    name: "each operation obeys its own rule, and a rule compares with the time",
    async run(database) {
      const current = { end: { $gt: "$$NOW" } };
      await database.collection("tasks").insert({ _id: "old", end: new Date(0) });
      await database.collection("tasks").setRules({ read: current, write: current, delete: false });
      const tasks = database.as({ sub: "ada" }).collection("tasks");

      await tasks.insert({ _id: "new", end: new Date("2999-01-01") });

      await expectError("FORBIDDEN", () => tasks.update("new", { $set: { end: new Date(0) } }));
      await expectError("FORBIDDEN", () => tasks.delete("new"));
      assert.deepEqual(await tasks.distinct("_id"), ["new"]);
    },
  },
  {
    name: "a request that names its team works with a lookup of more than a thousand values",
    async run(database) {
      const tasks = (await asAda(database)).collection("tasks");
      const team = ["red", ...Array.from({ length: 1000 }, (_, at) => `team ${at}`)];
      await database.collection("members").update("ada", { team });

      await tasks.insert({ _id: "d", team: "red", owner: "ada" });
      await tasks.updateMany({ team: "red", owner: "ada" }, { $set: { done: true } });

      assert.equal(await tasks.count({ team: { $in: ["red", "blue"] } }), 3);
      assert.equal(await tasks.count({ _id: { $in: ["a", "b", "c", "d"] }, done: true }), 2);
      await expectError("FORBIDDEN", () => tasks.insert({ team: "blue", owner: "ada" }));
      await expectError("QUERY_TOO_LARGE", () => tasks.count());
    },
  },
  {
    name: "a ruled caller reads the past under the present rules",
    needs: "history",
    async run(database) {
      const ada = await asAda(database);
      const { version } = await database.kv.put("mark", 0);

      await database.collection("tasks").deleteMany({});

      for (const consistency of ["linearizable", "local"] as const)
        assert.equal(await ada.at(version).collection("tasks").count({}, { consistency }), 2);
    },
  },
];
