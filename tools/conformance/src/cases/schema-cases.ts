import assert from "node:assert/strict";
import { type Collection } from "@kvs/protocol";
import { type ConformanceCase } from "../conformance-case.ts";
import { expectError } from "../expect-error.ts";

const schema = {
  required: ["n"],
  properties: { n: { bsonType: "int", minimum: 0 } },
  additionalProperties: false,
};

/** Each way to write a document refuses one that breaks the schema. The collection holds `{ _id: "a", n: 1 }`. */
async function expectRefusals(things: Collection<object>): Promise<void> {
  const [bad, less, upsert] = [{ n: -1 }, { $inc: { n: -2 } }, { upsert: true }];
  const writes = [
    () => things.insert(bad),
    () => things.insertMany([{ n: 1 }, bad]),
    () => things.update("a", bad),
    () => things.update("a", less),
    () => things.update("new", bad, upsert),
    () => things.replaceOne({ n: 1 }, bad),
    () => things.updateOne({ n: 1 }, [{ $set: bad }]),
    () => things.updateOne({ n: -1 }, { $set: bad }, upsert),
    () => things.updateMany({}, less),
    () => things.findOneAndUpdate({ _id: "new" }, less, upsert),
    () => things.findOneAndReplace({}, bad),
  ];
  for (const write of writes) {
    const { message, details } = await expectError("SCHEMA_VIOLATION", write);
    assert.match(message, /: n is -\d, and must be at least 0 \(minimum\)$/u);
    assert.equal(details["mongoCode"], 121);
  }
  const bulk = await expectError("BULK_WRITE_FAILED", () =>
    things.bulkWrite([{ insertOne: { document: bad } }]),
  );
  assert.equal(bulk.details["code"], "SCHEMA_VIOLATION");
  assert.deepEqual(await things.find().toArray(), [{ _id: "a", n: 1 }]);
}

export const SCHEMA_CASES: readonly ConformanceCase[] = [
  {
    name: "the details of an error hold no value, key or id of a document",
    async run(database) {
      await database.createCollection("people", { validator: { age: { $not: { $lt: 0 } } } });
      const people = database.collection("people");
      await people.createIndex({ email: 1 }, { unique: true });
      await people.createIndex({ a: 1, b: 1 });
      await people.insertMany(
        ["secret", "secret 2"].map((_id) => ({ _id, email: _id, kind: "secret" })),
      );
      const conflict = async (): Promise<void> => {
        await using tx = await database.begin();
        await tx.collection("people").get("secret");
        await people.update("secret", { $set: { age: 1 } });
        await tx.collection("people").update("secret", { $set: { age: 2 } });
        await tx.commit();
      };
      const failures: readonly [string, () => Promise<unknown>][] = [
        ["DUPLICATE_KEY", () => people.insert({ email: "secret" })],
        ["DUPLICATE_ID", () => people.insert({ _id: "secret" })],
        ["DUPLICATE_KEY", () => people.createIndex({ kind: 1 }, { unique: true })],
        ["SCHEMA_VIOLATION", () => people.update("secret", { $set: { age: -1 } })],
        ["INDEX_BAD_DOCUMENT", () => people.update("secret", { $set: { a: [1, 2], b: [1, 2] } })],
        ["BULK_WRITE_FAILED", () => people.insertMany([{ email: "secret" }], { ordered: false })],
        [
          "DUPLICATE_ID",
          () => people.aggregate([{ $set: { _id: "secret" } }, { $out: "copy" }]).toArray(),
        ],
        ["TXN_CONFLICT", conflict],
      ];

      for (const [code, fail] of failures) {
        const error = await expectError(code, fail);
        const { writeErrors = [] } = error as { writeErrors?: (typeof error)[] };
        const values = [error, ...writeErrors].flatMap(({ details }) => Object.values(details));
        for (const text of values.map(String))
          assert.doesNotMatch(text + Buffer.from(text, "base64").toString(), /secret/u, code);
      }
    },
  },
  {
    name: "every write keeps the schema, through any handle and within a transaction",
    async run(database) {
      await database.collection("things", { schema }).insert({ _id: "a", n: 1 });
      await expectRefusals(database.collection("things"));
      await database.transaction(async (tx) => {
        const things = tx.collection("things");
        await expectRefusals(things);
        await things.insert({ _id: "b", n: 2 });
        assert.deepEqual((await things.schema())?.schema, schema);
        await expectError("BAD_OPTION", () => things.setSchema({}));
        await expectError("BAD_OPTION", () => things.dropSchema());
      });
      assert.equal(await database.collection("things").count(), 2);
    },
  },
  {
    name: "a new schema reports the documents that break it, and its level and action say what may become of them",
    async run(database) {
      const things = database.collection<object, unknown>("things");
      await things.insertMany([{ _id: "a", n: 1 }, { _id: "b" }, { _id: 7, n: "one" }]);
      const violations = [
        {
          id: 7,
          path: "n",
          rule: "bsonType",
          message: 'n is "one", and must be of type int (bsonType)',
        },
        {
          id: "b",
          path: "n",
          rule: "required",
          message: "n is missing, and must be present (required)",
        },
      ];
      const report = { checkedCount: 3, invalidCount: 2, violations };
      assert.deepEqual(await things.checkSchema(schema), report);
      assert.equal(await things.schema(), undefined);
      await expectError("BAD_OPTION", () => things.checkSchema());

      assert.deepEqual(await things.setSchema(schema), report);
      assert.deepEqual(await things.schema(), {
        schema,
        validationLevel: "strict",
        validationAction: "error",
      });
      await expectError("SCHEMA_VIOLATION", () => things.update("b", { m: 1 }));
      assert.equal(await things.delete(7), true);

      await things.setSchema(schema, { validationLevel: "moderate" });
      assert.equal(await things.update("b", { m: 1 }), true);
      await expectError("SCHEMA_VIOLATION", () => things.update("a", { m: 1 }));
      await expectError("SCHEMA_VIOLATION", () => things.insert({ m: 1 }));

      await things.setSchema(schema, { validationAction: "warn" });
      await things.insert({ m: 1 });
      assert.equal((await things.checkSchema()).invalidCount, 2);
      assert.deepEqual([await things.dropSchema(), await things.dropSchema()], [true, false]);
    },
  },
  {
    name: "a transaction that wrote before a schema was set cannot commit",
    async run(database) {
      const things = database.collection("things");
      await things.insert({ n: 1 });
      await using tx = await database.begin();
      await tx.collection("things").insert({ n: -1 });
      await things.setSchema(schema);
      await expectError("TXN_CONFLICT", () => tx.commit());
      assert.equal(await things.count(), 1);
    },
  },
  {
    name: "a handle sets up schema and indexes before its calls, keeps their order, and writes nothing the second time",
    needsOrder: true,
    async run(database) {
      await database.collection("things").insert({ _id: "old" });
      const reports: number[] = [];
      const options = {
        schema,
        indexes: [
          { key: { n: -1 }, unique: true },
          { key: "n", name: "folded", collation: { locale: "en", strength: 2 } },
        ],
        onSchemaChange: ({ invalidCount }: { invalidCount: number }) => reports.push(invalidCount),
      } as const;
      const things = database.collection("things", options);
      const [document, filter] = [{ _id: "a", n: 1 }, { _id: "old" }];
      const calls = [
        things.insert(document),
        things.update("a", { $mul: { n: 5 } }),
        things.update("a", { $inc: { n: 1 } }),
        things.count(filter),
      ];
      [document.n, filter._id] = [-1, "other"];
      assert.deepEqual(await Promise.all(calls), ["a", true, true, 1]);
      await expectError("DUPLICATE_KEY", () => things.insert({ n: 6 }));

      // The upkeep of the store writes now and then; a declaration that writes would do so each time.
      for (let round = 0; ; round++) {
        const { version } = await database.stats();
        const indexes = await database.collection("things", options).indexes();
        assert.deepEqual(
          indexes.map(({ name }) => name),
          ["_id_", "n_-1", "folded"],
        );
        if ((await database.stats()).version === version) break;
        assert.ok(round < 5, "a repeated declaration writes nothing");
      }
      assert.deepEqual(reports, [1]);
    },
  },
  {
    name: "a setup that fails reaches the calls that waited, and the next call tries again",
    async run(database) {
      const plain = database.collection("things");
      await plain.insertMany([
        { _id: "a", n: 1 },
        { _id: "b", n: 1 },
      ]);
      const things = database.collection("things", { indexes: [{ key: "n", unique: true }] });
      await Promise.all([
        expectError("DUPLICATE_KEY", () => things.insert({ n: 2 })),
        expectError("DUPLICATE_KEY", () => things.count()),
      ]);
      await plain.delete("b");
      assert.equal(await things.count(), 1);
      assert.equal((await plain.indexes()).length, 2);

      await expectError("QUERY_BAD_OPERAND", () =>
        database.collection("things", { schema: { requires: ["n"] } }).insert({}),
      );
      for (const options of [
        { schema: "n" },
        { schema, validationLevel: "off" },
        { validationAction: "warn" },
        { indexes: [{ n: 1 }] },
      ]) {
        await expectError("BAD_OPTION", () => database.collection("things", options as never));
      }
    },
  },
  {
    name: "drop removes the schema, and a handle with options sets it again",
    async run(database) {
      const [things, plain] = [
        database.collection("things", { schema }),
        database.collection("things"),
      ];
      await things.insert({ n: 1 });
      assert.equal(await plain.drop(), true);
      assert.equal(await plain.schema(), undefined);
      await plain.insert({ n: 1 });

      const dropped = things.drop();
      await expectError("SCHEMA_VIOLATION", () => things.insert({}));
      assert.equal(await dropped, true);
      assert.equal(await plain.count(), 0);
      assert.deepEqual((await database.stats()).collections, ["things"]);
    },
  },
];
