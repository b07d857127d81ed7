import assert from "node:assert/strict";
import {
  type Collection,
  type Database,
  type TypedDatabase,
  defineDatabase,
  migrate,
} from "@kvs/protocol";
import * as z from "zod";
import { type ConformanceCase } from "../conformance-case.ts";
import { expectError } from "../expect-error.ts";

const Customer = z.object({ name: z.string(), credit: z.bigint(), code: z.string().nullish() });
const Order = z.object({
  number: z.int(),
  customerId: z.string().nullish(),
  code: z.string().nullish(),
  cents: z.bigint(),
  lines: z.array(z.object({ tag: z.string().optional() })),
});
const app = defineDatabase({
  collections: {
    customers: {
      schema: Customer,
      relations: { orders: { many: "orders", foreignField: "customerId" } },
    },
    orders: {
      schema: Order,
      indexes: [{ key: { customerId: 1 } }],
      relations: {
        customer: { one: "customers", localField: "customerId" },
        sameCode: { many: "customers", localField: "code", foreignField: "code" },
        tags: { many: "tags", localField: "lines.tag" },
      },
    },
    tags: { relations: { orders: { many: "orders", foreignField: "lines.tag" } } },
  },
});
const ADA = { _id: "ada", name: "Ada", credit: 5n, code: "x" };
const BOB = { _id: "bob", name: "Bob", credit: 0n, code: null };
const NUMBER = { _id: 0, number: 1 } as const;

async function shopIn(database: Database): Promise<TypedDatabase<typeof app>> {
  const db = database.with(app);
  await db.collection("customers").insertMany([ADA, BOB, { _id: "cy", name: "Cy", credit: 0n }]);
  await db.collection("tags").insertMany([{ _id: "a" }, { _id: "b" }]);
  await db.collection("orders").insertMany([
    { number: 1, customerId: "ada", code: "x", cents: 10n, lines: [{ tag: "b" }, { tag: "a" }] },
    { number: 2, customerId: "ada", code: null, cents: 20n, lines: [{ tag: "a" }, {}] },
    { number: 3, customerId: "bob", cents: 30n, lines: [] },
    { number: 4, customerId: "deleted", cents: 40n, lines: [{}] },
    { number: 5, cents: 50n, lines: [] },
    { number: 6, customerId: "ada", code: "x", cents: 60n, lines: [] },
  ]);
  return db;
}

export const RELATION_CASES: readonly ConformanceCase[] = [
  {
    name: "a relation to one adds the related document with its declared longs, or undefined",
    async run(database) {
      const orders = (await shopIn(database)).collection("orders");

      const found = await orders
        .find({ with: { customer: true, tags: false } })
        .sort({ number: 1 })
        .project({ _id: 0, cents: 1 })
        .toArray();

      assert.deepEqual(found, [
        { cents: 10n, customer: ADA },
        { cents: 20n, customer: ADA },
        { cents: 30n, customer: BOB },
        { cents: 40n, customer: undefined },
        { cents: 50n, customer: undefined },
        { cents: 60n, customer: ADA },
      ]);
    },
  },
  {
    name: "a relation to many has its own filter, sort, skip, limit, projection and relations",
    async run(database) {
      const customers = (await shopIn(database)).collection("customers");

      const found = await customers.findOne(
        { name: /^ada$/iu },
        {
          projection: { _id: 0, credit: 0, code: 0 },
          with: {
            orders: {
              filter: { cents: { $gt: 5 } },
              sort: [["number", "desc"]],
              skip: 1,
              limit: 1,
              projection: { _id: 0, cents: 1, lines: { $slice: 1 } },
              with: { customer: { projection: ["credit"] } },
            },
          },
        },
      );

      const order = { cents: 20n, lines: [{ tag: "a" }], customer: { _id: "ada", credit: 5n } };
      assert.deepEqual(found, { name: "Ada", orders: [order] });
    },
  },
  {
    name: "a relation matches each element of an array, and never a null or missing key",
    async run(database) {
      const db = await shopIn(database);

      const orders = await db
        .collection("orders")
        .find({ sort: { number: 1 }, with: { sameCode: true, tags: { sort: { _id: 1 } } } })
        .toArray();
      const tags = await db
        .collection("tags")
        .find({ sort: "_id", with: { orders: { sort: "number", projection: NUMBER } } })
        .toArray();

      assert.deepEqual(
        orders.map((order) => [...order.sameCode, ...order.tags].map(({ _id }) => _id).join()),
        ["ada,a,b", "a", "", "", "", "ada"],
      );
      assert.deepEqual(tags, [
        { _id: "a", orders: [{ number: 1 }, { number: 2 }] },
        { _id: "b", orders: [{ number: 1 }] },
      ]);
    },
  },
  {
    name: "pages with relations have the documents and the tokens of pages without",
    async run(database) {
      const orders = (await shopIn(database)).collection("orders");
      const query = { sort: { cents: -1 }, limit: 3, projection: NUMBER } as const;

      const plain = await orders.find(query).page();
      const first = await orders.find({ ...query, with: { customer: true } }).page();
      const last = await orders
        .find({ ...query, after: plain.next, with: { customer: true } })
        .page();

      assert.deepEqual(first.documents, [
        { number: 6, customer: ADA },
        { number: 5, customer: undefined },
        { number: 4, customer: undefined },
      ]);
      assert.deepEqual(
        last.documents.map(({ number, customer }) => `${number} ${customer?.name}`),
        ["3 Bob", "2 Ada", "1 Ada"],
      );
      assert.equal(last.next, undefined);
      assert.equal(await orders.find({ ...query, after: first.next }).count(), 3);
    },
  },
  {
    name: "relations in a transaction see its writes, and conflict with a change of a related document",
    async run(database) {
      const db = await shopIn(database);
      await using tx = await db.begin();
      await tx.collection("orders").updateOne({ number: 5 }, { $set: { customerId: "bob" } });

      const order = await tx
        .collection("orders")
        .findOne({ number: 5 }, { with: { customer: true } });
      await db.collection("customers").update("bob", { $set: { name: "Rob" } });

      assert.deepEqual(order?.customer, BOB);
      await expectError("TXN_CONFLICT", () => tx.commit());
    },
  },
  {
    name: "relations obey the rules of each collection, and are refused where a collection has none",
    async run(database) {
      const db = await shopIn(database);
      await db.collection("orders").setRules({ read: { number: { $lte: 3 } } });
      await db.collection("customers").setRules({ read: { _id: "$$user.sub" } });
      const orders = db.as({ sub: "bob" }).collection("orders");

      const page = await orders.find({ sort: "number", with: { customer: true } }).page();

      assert.deepEqual(
        page.documents.map(({ customer }) => customer),
        [undefined, undefined, BOB],
      );
      await expectError("FORBIDDEN", () => orders.findOne({}, { with: { tags: true } }));
    },
  },
  {
    name: "relations of a past moment read the related documents of that moment",
    needs: "history",
    async run(database) {
      const db = await shopIn(database);
      const { version } = await db.kv.put("mark", 1);
      await db.collection("customers").delete("bob");

      const orders = db.at(version).collection("orders");

      const order = await orders.findOne({ number: 3 }, { with: { customer: true } });
      assert.deepEqual(order?.customer, BOB);
    },
  },
  {
    name: "each collection of a query with relations is read with its own collation",
    async run(database) {
      const definition = defineDatabase({
        collections: {
          folded: {
            collation: { locale: "en", strength: 2 },
            relations: { others: { many: "plain", localField: "key", foreignField: "key" } },
          },
          plain: {
            relations: { others: { many: "folded", localField: "key", foreignField: "key" } },
          },
        },
      });
      const db = database.with(definition);
      await db.collection("folded").insertMany([{ key: "a" }, { key: "A" }]);
      await db.collection("plain").insertMany([{ key: "a" }, { key: "A" }]);
      const query = { filter: { key: "a" }, with: { others: true } } as const;

      const counts = async (name: "folded" | "plain"): Promise<number[]> =>
        (await db.collection(name).find(query).toArray()).map(({ others }) => others.length);

      assert.deepEqual([await counts("folded"), await counts("plain")], [[1, 1], [2]]);
    },
  },
  {
    name: "a new relation needs no migration, and may replace the field that has its key",
    async run(database) {
      const schema = z.object({ parent: z.string().optional() });
      const relations = { parent: { one: "nodes", localField: "parent" } } as const;
      const definition = defineDatabase({ collections: { nodes: { schema, relations } } });
      await migrate(database, defineDatabase({ collections: { nodes: { schema } } }));

      await migrate(database, definition);

      const nodes = database.with(definition).collection("nodes");
      await nodes.insertMany([{ _id: "a" }, { _id: "b", parent: "a" }]);
      const found = await nodes.findOne({ parent: "a" }, { with: { parent: true }, exact: true });
      assert.deepEqual(found, { _id: "b", parent: { _id: "a" } });
    },
  },
  {
    name: "a filter, sort or projection with a path into a relation is refused",
    async run(database) {
      const db = await shopIn(database);
      const queries: [object, RegExp][] = [
        [{ projection: { "customer.credit": 0 } }, /projection .* "customer\.credit"/u],
        [{ projection: { customer: { credit: 0 } } }, /projection .* "customer"/u],
        [{ projection: { customer: 0 } }, /projection .* "customer"/u],
        [{ projection: ["customer.name"] }, /projection .* "customer\.name"/u],
        [{ filter: { $or: [{ "customer.name": "Ada" }] } }, /filter .* "customer\.name"/u],
        [{ filter: { $expr: { $eq: ["$customer.name", "Ada"] } } }, /filter .* "customer\.name"/u],
        [{ sort: { "customer.name": 1 } }, /sort .* "customer\.name"/u],
      ];
      const find = (name: "orders" | "customers", query: object): Promise<unknown[]> =>
        (db.collection(name) as unknown as Collection<object>).find(query).toArray();

      for (const [query, cause] of queries) {
        const related = { ...query, with: { customer: true } };
        for (const call of [
          async () => find("orders", related),
          async () => find("customers", { with: { orders: related } }),
        ])
          assert.match((await expectError("BAD_OPTION", call)).message, cause);
      }

      const plain = { filter: { customerId: "bob" }, projection: { _id: 0, customer: 1 } };
      const found = await find("orders", { ...plain, with: { customer: true } });
      assert.deepEqual(found, [{ customer: BOB }]);
    },
  },
  {
    name: "a mistake in a relation or in the option with is refused with its cause",
    async run(database) {
      const orders = database.with(app).collection("orders");
      const find = (given: unknown) => () => orders.findOne({}, { with: given as never });
      const define = (relations: unknown) => async () =>
        database.with({ collections: { a: { relations: relations as never } } });
      const refusals: [() => Promise<unknown>, RegExp][] = [
        [find({ custmer: true }), /no relation "custmer"; did you mean customer/u],
        [find(["customer"]), /"with" must be an object/u],
        [find({ customer: { name: "Ada" } }), /has no option "name"/u],
        [
          () =>
            orders
              .find({ with: { customer: true } })
              .live()
              .next(),
          /live queries/u,
        ],
        [() => database.collection("orders").findOne({}, { with: {} } as never), /db\.with/u],
        [define({ b: { many: "a", foreignKey: "x" } }), /relation "b" has no option "foreignKey"/u],
        [define({ b: "a" }), /"relations" must be an object/u],
        [define({ b: { one: "a" } }), /must have .* "localField" or "foreignField"/u],
        [define({ b: { one: "c", localField: "x" } }), /must name a collection/u],
        [define({ "b.c": { one: "a", localField: "x" } }), /top-level field/u],
        [
          define({ b: { one: "a", localField: "c.d" }, c: { one: "a", localField: "x" } }),
          /no other relation may have that name/u,
        ],
      ];

      for (const [call, cause] of refusals)
        assert.match((await expectError("BAD_OPTION", async () => call())).message, cause);
      await expectError("QUERY_BAD_OPERAND", find({ customer: { filter: { name: undefined } } }));
    },
  },
];
