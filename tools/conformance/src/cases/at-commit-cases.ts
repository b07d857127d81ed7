import assert from "node:assert/strict";
import { type AtCommit } from "@kvs/protocol";
import { type ConformanceCase } from "../conformance-case.ts";
import { expectError } from "../expect-error.ts";

/** More writes than a client sends at a time. */
const MANY = 600;

/** The code of an error, the call as its message names it, and a write that causes it. */
const FAILURES: readonly (readonly [string, string, (writes: AtCommit) => void])[] = [
  ["VERSION_MISMATCH", "put", (writes) => writes.put("first", 2, { ifVersion: 7 })],
  ["CODEC_UNSUPPORTED", "put", (writes) => writes.put("a", Symbol("no value"))],
  ["BAD_OPTION", "batch", (writes) => writes.batch(7 as never)],
  ["DUPLICATE_ID", 'insert in "c"', (writes) => writes.collection("c").insert({ _id: "taken" })],
  [
    "DUPLICATE_ID",
    'insertMany in "c"',
    (writes) => writes.collection("c").insertMany([{}, { _id: "taken" }], { ordered: false }),
  ],
  [
    "DUPLICATE_ID",
    'bulkWrite in "c"',
    (writes) => writes.collection("c").bulkWrite([{ insertOne: { document: { _id: "taken" } } }]),
  ],
  [
    "BAD_OPTION",
    'deleteMany in "c"',
    (writes) => writes.collection("c").deleteMany({ filter: { _id: "taken" } }),
  ],
];

/** The writes of `tx.atCommit`. */
export const AT_COMMIT_CASES: readonly ConformanceCase[] = [
  {
    name: "the writes of atCommit run in order after the body, with their arguments as they were",
    async run(database) {
      await database.transaction(async (tx) => {
        const [later, given, key] = [tx.atCommit.collection("c"), { _id: "a", n: 1 }, ["k", 1]];
        later.insert(given);
        later.updateOne(given, { $inc: { n: 1 } });
        later.insertOne({ _id: "saved", filter: { n: 1 } });
        later.deleteOne({ filter: { n: 1 } });
        later.insertMany(["b", "c", "d", "e"].map((_id) => ({ _id })));
        later.update("b", { n: 3 });
        later.replaceOne({ _id: "c" }, { n: 4 });
        later.delete("d");
        later.deleteMany({ _id: "e" });
        later.updateMany({}, { $mul: { n: 10 } });
        later.bulkWrite([{ updateOne: { filter: { _id: "a" }, update: { $inc: { n: 1 } } } }]);
        tx.atCommit.put(key, given);
        tx.atCommit.batch([{ type: "put", key: "batch", value: given }]);
        tx.atCommit.delete("gone");
        [given.n, key[1]] = [9, 9];
        await tx.put("gone", 1);
        assert.equal(await tx.collection("c").count(), 0);
      });

      assert.deepEqual(await database.collection("c").find().toArray(), [
        { _id: "a", n: 21 },
        { _id: "b", n: 30 },
        { _id: "c", n: 40 },
      ]);
      for (const key of [["k", 1], "batch"])
        assert.deepEqual(await database.kv.get(key), { _id: "a", n: 1 });
      assert.equal(await database.kv.get("gone"), undefined);
    },
  },
  {
    name: "a write of atCommit that fails rolls everything back, and the error names it",
    async run(database) {
      await database.collection("c").insert({ _id: "taken" });
      for (const [code, call, write] of FAILURES) {
        for (const isLast of [true, false]) {
          const tx = await database.begin();
          await tx.put("body", 1);
          tx.atCommit.put("first", 1);
          write(tx.atCommit);
          if (!isLast) tx.atCommit.put("last", 1);

          const error = await expectError(code, () => tx.commit());

          assert.ok(error.message.includes(`write 1 of atCommit (${call})`), error.message);
          assert.equal(error.details["atCommit"], 1);
          await expectError("TXN_ENDED", () => tx.commit());
          assert.deepEqual(await database.kv.scan().toArray(), []);
          assert.equal(await database.collection("c").count(), 1);
        }
      }
    },
  },
  {
    name: "rollbackTo drops the writes of atCommit since its savepoint, awaited or not",
    async run(database) {
      await database.transaction(async (tx) => {
        tx.atCommit.put("a", 1);
        const asked = tx.savepoint();
        tx.atCommit.put("b", 1);
        tx.atCommit.put("bad", Symbol("no value"));
        const savepoint = await asked;
        await tx.rollbackTo(savepoint);
        tx.atCommit.put("c", 1);
        void tx.rollbackTo(savepoint);
        tx.atCommit.put("d", 1);
      });

      const keys = (await database.kv.scan().toArray()).map(({ key }) => key);
      assert.deepEqual(keys, ["a", "d"]);
    },
  },
  {
    name: "no later call comes between the writes of atCommit and their commit",
    async run(database) {
      const tx = await database.begin();
      for (let at = 0; at < MANY; at++) tx.atCommit.put(at, at);

      await Promise.all([
        tx.commit(),
        expectError("TXN_ENDED", () => tx.put("late", 1)),
        expectError("TXN_ENDED", () => tx.atCommit.put("late", 1)),
        expectError("TXN_ENDED", () => tx.commit()),
        tx.rollback(),
      ]);

      assert.equal((await database.kv.scan().toArray()).length, MANY);
    },
  },
  {
    name: "atCommit writes nothing after a rollback, or in a read-only transaction",
    async run(database) {
      const [undone, reading] = [await database.begin(), await database.begin({ readOnly: true })];
      undone.atCommit.put("a", 1);
      reading.atCommit.put("a", 1);

      await undone.rollback();

      await expectError("TXN_ENDED", () => undone.atCommit.put("a", 1));
      await expectError("TXN_ENDED", () => undone.commit());
      await expectError("TXN_READ_ONLY", () => reading.commit());
      assert.equal(await database.kv.get("a"), undefined);
    },
  },
  {
    name: "a conflict of a write of atCommit is retried",
    async run(database) {
      let attempts = 0;

      await database.transaction(async (tx) => {
        tx.atCommit.put("n", ((await tx.get<number>("n")) ?? 0) + 1);
        if (++attempts === 1) await database.kv.put("n", 10);
      });

      assert.deepEqual([attempts, await database.kv.get("n")], [2, 11]);
    },
  },
];
