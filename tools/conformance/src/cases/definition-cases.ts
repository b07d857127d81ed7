import assert from "node:assert/strict";
import { defineDatabase } from "@kvs/protocol";
import * as z from "zod";
import { type ConformanceCase } from "../conformance-case.ts";
import { expectError } from "../expect-error.ts";

/** A transform whose result shows how often it has run. */
const doubled = z
  .number()
  .transform((n) => 2 * n)
  .pipe(z.number());
const Order = z.strictObject({ n: doubled, state: z.string().default("new") });
const app = defineDatabase({
  collections: { orders: { schema: Order, indexes: [{ key: { n: 1 } }] }, notes: {} },
  queues: { mail: { schema: Order } },
});
const PARSED = { n: 2, state: "new" };
const Customer = z.object({
  email: z.email().toLowerCase(),
  name: z.string().trim().min(1).default("unknown"),
  token: z.string().default(() => "made"),
  n: doubled.refine((n) => n !== 13).optional(),
});
const shop = defineDatabase({ collections: { customers: { schema: Customer } } });

export const DEFINITION_CASES: readonly ConformanceCase[] = [
  {
    name: "every update of a typed handle runs the checks and normalizers of its fields, and no transform",
    async run(database) {
      const db = database.with(shop);
      const customers = db.collection("customers");
      const filter = { _id: await customers.insert({ email: "a@x.de" }) };
      type Change = { $set: { email: string; name: string; n: number } };
      const writes: ((update: Change) => Promise<unknown>)[] = [
        (update) => customers.update(filter._id, update),
        (update) => customers.updateOne(filter, update),
        (update) => customers.updateMany(filter, update),
        (update) => customers.findOneAndUpdate(filter, update),
        (update) => customers.bulkWrite([{ updateOne: { filter, update } }]),
        (update) => db.transaction((tx) => tx.collection("customers").updateOne(filter, update)),
        (update) =>
          db.transaction(async (tx) =>
            tx.atCommit.collection("customers").updateOne(filter, update),
          ),
        ({ $set }) => customers.update(filter._id, { ...$set, token: "made" }),
        ({ $set }) => customers.findOneAndReplace(filter, { ...$set, token: "made" }),
      ];

      for (const [n, write] of writes.entries()) {
        const $set = { email: `C${n}@X.DE`, name: " Cy ", n };
        await write({ $set });
        await expectError("SCHEMA_VIOLATION", () => write({ $set: { ...$set, name: " " } }));
        await expectError("SCHEMA_VIOLATION", () => write({ $set: { ...$set, n: 13 } }));
        const stored = { ...filter, email: `c${n}@x.de`, name: "Cy", token: "made", n };
        assert.deepEqual(await customers.findOne(filter), stored);
      }
    },
  },
  {
    name: "an upsert of a typed handle inserts defaults and the normalized values of its filter",
    async run(database) {
      const customers = database.with(shop).collection("customers");
      const options = { upsert: true, returnDocument: "after", projection: { _id: 0 } } as const;
      const upsert = (n: number): Promise<unknown> =>
        customers.findOneAndUpdate({ email: "C@X.DE" }, { $set: { n } }, options);
      const inserted = { email: "c@x.de", name: "unknown", token: "made", n: 1 };

      assert.deepEqual(await upsert(1), inserted);
      await customers.updateMany({}, { $set: { name: "Cy" } });

      assert.deepEqual(await upsert(2), { ...inserted, name: "Cy", n: 2 });
      assert.equal(await customers.count(), 1);
    },
  },
  {
    name: "every insert of a typed handle applies defaults and transforms once, also within transactions",
    async run(database) {
      const db = database.with(app);
      const insertFive = async (source: Pick<typeof db, "collection">): Promise<void> => {
        const [orders, document] = [source.collection("orders"), Object.freeze({ n: 1 })];
        await orders.insert(document);
        await orders.insertOne(document);
        await orders.insertMany([document]);
        await orders.insertMany([document], { ordered: false });
        await orders.bulkWrite([{ insertOne: { document } }]);
      };

      await insertFive(db);
      await insertFive(db.with(app));
      await db.transaction(insertFive);
      await using tx = await db.begin();
      await insertFive(tx);
      await tx.commit();
      await using lease = await db.lease("one");
      await lease.transaction(insertFive);
      await using tried = await db.tryLease("other");
      await tried!.transaction(insertFive);

      assert.equal(await db.collection("orders").count(PARSED), 30);
    },
  },
  {
    name: "a typed handle keeps a given _id, and transforms no replacement",
    async run(database) {
      const orders = database.with(app).collection("orders");

      assert.equal(await orders.insert({ _id: "a", n: 1 }), "a");
      await orders.update("a", (await orders.get("a"))!);
      await orders.bulkWrite([{ replaceOne: { filter: { _id: "a" }, replacement: PARSED } }]);
      await database.collection("orders").insert({ _id: "b", n: 1, state: "plain" });

      assert.deepEqual(await orders.find().toArray(), [
        { _id: "a", ...PARSED },
        { _id: "b", n: 1, state: "plain" },
      ]);
    },
  },
  {
    name: "a typed handle writes nothing of a list in which its schema refuses a document",
    async run(database) {
      const orders = database.with(app).collection("orders");

      const { message, details } = await expectError("SCHEMA_VIOLATION", () =>
        orders.insertMany([{ n: 1 }, { n: "2" as never }], { ordered: false }),
      );

      assert.match(message, /collection "orders" rejected the item at index 1: n: .*number/u);
      assert.deepEqual([details["path"], details["index"]], ["n", 1]);
      assert.equal(await orders.count(), 0);
    },
  },
  {
    name: "a typed handle parses a job's data once, and the inserts that finish the job",
    async run(database) {
      const db = database.with(app);
      const mail = db.queue("mail");
      await expectError("SCHEMA_VIOLATION", () =>
        mail.addMany([{ data: { n: 1 } }, { data: {} as never }]),
      );
      await mail.add({ n: 1 });
      await mail.addMany([{ data: { n: 1 } }]);
      await db.transaction((tx) => tx.queue("mail").add({ n: 1 }));
      const seen: unknown[] = [];
      const { promise: allSeen, resolve } = Promise.withResolvers<void>();

      await using worker = mail.work({ concurrency: 2 }, async ({ data, finish }) => {
        await finish((tx) => tx.collection("orders").insert({ n: 1 }));
        if (seen.push(data) === 3) resolve();
      });
      await Promise.race([allSeen, worker.closed]);
      await worker.close();

      assert.deepEqual(seen, [PARSED, PARSED, PARSED]);
      assert.equal(await db.collection("orders").count(PARSED), 3);
      assert.equal((await mail.stats()).ready, 0);
    },
  },
  {
    name: "a typed queue parses the data of a schedule once, and finds and cancels jobs",
    async run(database) {
      const db = database.with(app);
      const mail = db.queue("mail");
      const cron = "@yearly";
      await expectError("SCHEMA_VIOLATION", () => mail.schedule("a", { cron, data: {} as never }));

      await mail.schedule("a", { cron, data: { n: 1 } });
      await mail.add({ n: 1 }, { key: "k", attempts: 1 });

      const states: string[] = (await mail.schedules()).map(({ data }) => data.state);
      assert.deepEqual([states, (await mail.schedules())[0]?.data], [["new"], PARSED]);
      assert.deepEqual((await mail.get("k"))?.data, PARSED);
      assert.equal(await db.transaction((tx) => tx.queue("mail").cancel("k")), true);
      assert.equal(await mail.get("k"), undefined);
    },
  },
  {
    name: "the feed of a typed handle has the keys and the collections of its definition, and no others",
    async run(database) {
      const db = database.with(app);
      await using feed = db.watch();
      await feed.token();

      await database.collection("others").insert({ n: 1 });
      await db.kv.put("key", 1);
      await database.renameCollection("others", "notes");
      await db.collection("orders").insert({ n: 1 });

      const seen: string[] = [];
      for await (const { changes } of feed) {
        seen.push(changes.map(({ type }) => type).join());
        if (changes[0]?.collection === "orders") break;
      }
      assert.deepEqual(seen, ["put", "rename", "insert"]);

      const commits = feed[Symbol.asyncIterator]();
      const waiting = commits.next();
      await database.collection("others").insert({ n: 2 });
      await commits.return!();
      assert.equal((await waiting).done, true);
    },
  },
];
