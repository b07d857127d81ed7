import assert from "node:assert/strict";
import { type Collection, type Database, type KeyValue } from "@kvs/protocol";
import { type ConformanceCase } from "../conformance-case.ts";
import { expectError } from "../expect-error.ts";

interface Person {
  readonly _id?: string;
  readonly name?: string;
  readonly born?: number;
  readonly filter?: object;
}

const PEOPLE: readonly Person[] = [
  { _id: "a", name: "Ada", born: 1815 },
  { _id: "b", name: "alan", born: 1912 },
  { _id: "c", name: "Grace", born: 1906 },
];

async function peopleOf(database: Database): Promise<Collection<Person>> {
  const people = database.collection<Person>("people");
  await people.insertMany(PEOPLE);
  return people;
}

/** Calls that fail: at once, in a later turn, in a cursor, and deep in the encoder. */
function failingCalls(database: Database): Record<string, () => Promise<unknown>> {
  const people = database.collection<Person>("people");
  const indexed = database.collection<Person>("people", { indexes: [{ key: { name: 1 } }] });
  const deep = { a: { b: { c: { d: { e: { f: new Set() } } } } } };
  const wrong = { filter: { $nor: 1 } };
  return {
    insert: () => people.insert({ _id: "a" }),
    insertOne: () => indexed.insertOne({ _id: "a" }),
    insertDeep: () => people.insert(deep as Person),
    update: () => people.update("a", {}, { ifVersion: 7 }),
    updateOne: () => people.updateOne({}, { $inc: { name: 1 } }),
    updateDeep: () => people.updateOne({}, { $set: deep }),
    findOneAndUpdate: () => people.findOneAndUpdate({}, { $inc: { name: 1 } }),
    bulkWrite: () => people.bulkWrite([{ insertOne: { document: { _id: "a" } } }]),
    delete: () => people.delete("a", { ifVersion: 7 }),
    toArray: () => people.find(wrong).toArray(),
    findOne: () => people.findOne(wrong.filter),
    count: () => people.count(wrong.filter),
    aggregate: () => people.aggregate([{ $match: wrong.filter }]).toArray(),
    put: () => database.kv.put("a", 1, { ifVersion: 7 }),
    putDeep: () => database.kv.put("a", deep),
    deleteKey: () => database.kv.delete("a", { ifVersion: 7 }),
    renameCollection: () => database.renameCollection("absent", "other"),
    transaction: () => database.transaction((tx) => tx.collection("people").insert({ _id: "a" })),
  };
}

async function functionOfTheApplication(call: () => Promise<unknown>): Promise<void> {
  await call();
}

/** The calls that people try first, and what they learn of their mistakes. */
export const FIRST_CALL_CASES: readonly ConformanceCase[] = [
  {
    name: "insertOne stores a document and gives its insertedId",
    async run(database) {
      const people = database.collection<Person>("people");
      await people.setSchema({ required: ["name"] });

      const { insertedId } = await people.insertOne({ name: "Ada" });
      const bypassed = await people.insertOne({ _id: "x" }, { bypassValidation: true });

      assert.equal((await people.get(insertedId))?.name, "Ada");
      assert.deepEqual(bypassed, { insertedId: "x" });
      await expectError("DUPLICATE_ID", () => people.insertOne({ _id: "x", name: "Bob" }));
      await expectError("SCHEMA_VIOLATION", () => people.insertOne({}));
      await expectError("BAD_OPTION", () => people.insertOne({}, { ordered: true } as object));
    },
  },
  {
    name: "the methods of a cursor set the members of its query, in any order",
    async run(database) {
      const people = await peopleOf(database);

      const paged = people.find().limit(1).project({ name: 1, _id: 0 }).skip(1).sort({ born: -1 });
      const filtered = people.find({ limit: 1 }).filter({ born: { $gt: 1900 } });
      const collated = people.find().sort("name", "desc").collation({ locale: "en" });

      assert.deepEqual(await paged.toArray(), [{ name: "Grace" }]);
      assert.equal(await filtered.limit(0).count(), 2);
      assert.equal((await collated.first())?.name, "Grace");
      await expectError("BAD_OPTION", () => paged.limit(1));
      await expectError("QUERY_BAD_OPERAND", () => people.find().filter(undefined as never));
    },
  },
  {
    name: "a scan gives all its entries or the first, and tx.kv serves code written for db.kv",
    async run(database) {
      async function addAndList(kv: KeyValue, key: string): Promise<unknown[]> {
        const { version } = await kv.put(key, 1);
        const entries = await kv.scan({ prefix: "user:" }).toArray();
        return [version > 0, ...entries.map((entry) => entry.key.slice(5))];
      }

      assert.deepEqual(await addAndList(database.kv, "user:a"), [true, "a"]);
      const tx = await database.begin();
      assert.deepEqual(await addAndList(tx.kv, "user:b"), [false, "a", "b"]);
      assert.equal((await tx.scan({ reverse: true }).first())?.key, "user:b");
      await tx.rollback();

      assert.equal(await database.kv.scan({ gt: "user:a" }).first(), undefined);
    },
  },
  {
    name: "a call that has another name here says what to write",
    async run(database) {
      const people = database.collection("people");
      for (const [owner, name, advice] of [
        [database, "put", "db.kv.put(key, value)"],
        [database.kv, "set", "put(key, value)"],
        [people, "findById", "get(id)"],
        [people.find(), "forEach", "for await"],
        [people.aggregate([]), "next", "for await"],
      ] as const) {
        const { message } = await expectError("BAD_OPTION", Reflect.get(owner, name) as () => void);

        assert.ok(message.includes(`${name} does not exist; use ${advice}`), message);
      }
    },
  },
  {
    name: "a write refuses the {filter: …} of find in the place of its filter",
    async run(database) {
      const people = await peopleOf(database);
      const wrapped = { filter: { name: "Ada" } };
      const update = { $set: { born: 1 } };

      for (const write of [
        () => people.deleteMany(wrapped),
        () => people.deleteMany({ filter: {} }, { atomic: false }),
        () => people.deleteOne({ ...wrapped, limit: 1 }),
        () => people.updateOne(wrapped, update, { upsert: true }),
        () => people.updateMany(wrapped, update),
        () => people.replaceOne(wrapped, {}),
        () => people.findOneAndDelete(wrapped),
        () =>
          people.bulkWrite([{ deleteOne: { filter: {} } }, { deleteMany: { filter: wrapped } }]),
        () => database.transaction((tx) => tx.collection("people").deleteMany(wrapped)),
      ]) {
        assert.match((await expectError("BAD_OPTION", write)).message, /takes the filter directly/);
      }

      assert.deepEqual(await people.find().toArray(), PEOPLE);
    },
  },
  {
    name: "a write finds documents that have a member named filter",
    async run(database) {
      const searches = database.collection<Person>("searches");
      const saved = { filter: { name: "Ada" } };

      const upserted = await searches.updateOne(saved, { $set: { born: 1 } }, { upsert: true });
      await searches.insert({ name: "Ada" });
      const deleted = await searches.deleteMany(saved);
      const explicit = await searches.deleteMany({ filter: { $eq: saved.filter } });

      assert.deepEqual(
        [upserted.upsertedCount, deleted.deletedCount, explicit.deletedCount],
        [1, 1, 0],
      );
      assert.equal(await searches.count(), 1);
    },
  },
  {
    name: "the stack of a failure names the function that awaited the call",
    async run(database) {
      await peopleOf(database);
      const without: string[] = [];

      for (const [name, call] of Object.entries(failingCalls(database))) {
        const { stack = "", message } = await functionOfTheApplication(call).then(
          () => assert.fail(`${name} succeeded`),
          (error: Error) => error,
        );
        if (!stack.includes("functionOfTheApplication") || !stack.includes(message))
          without.push(name);
      }

      assert.deepEqual(without, []);
    },
  },
];
