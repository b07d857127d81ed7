import assert from "node:assert/strict";
import { type Collection, type Database } from "@kvs/protocol";
import { type ConformanceCase } from "../conformance-case.ts";
import { outcomeOf } from "./predicate-cases.ts";

type Shops = Pick<Collection<object>, "find" | "findOne" | "count" | "distinct" | "aggregate">;
type Read = (shops: Shops) => Promise<unknown>;

const projection = { tax: 1 } as const;
const finding =
  (query: object): Read =>
  (shops) =>
    shops.find({ projection, ...query }).toArray();
const byId = (given: object): Read => finding({ filter: { _id: 1 }, projection: given });
const piping =
  (...stages: object[]): Read =>
  (shops) =>
    shops.aggregate(stages).toArray();

/** Each of them reads `tax` of shop 1, and not `sales`. */
const READS: Readonly<Record<string, Read>> = {
  "one id": (shops) => shops.findOne({ _id: 1 }, { projection }),
  "a list of ids": finding({ filter: { _id: { $in: [1, 2] } } }),
  "a range of ids": finding({ filter: { _id: { $gte: 1, $lt: 3 } } }),
  "an index": finding({ filter: { town: 1 } }),
  "a sorted and limited index": finding({ sort: { town: 1 }, limit: 2 }),
  "a scan": finding({}),
  "a filter": finding({ filter: { tax: { $gt: 0 } }, projection: { town: 1 } }),
  "a filter beside the id": finding({
    filter: { _id: 1, tax: { $gt: 0 } },
    projection: { town: 1 },
  }),
  "a sort": finding({ sort: { tax: 1 }, projection: { town: 1 } }),
  "an exclusion": byId({ sales: 0 }),
  "an expression": byId({ twice: { $multiply: ["$tax", 2] } }),
  "a count": (shops) => shops.count({ tax: { $gt: 0 } }),
  "distinct values": (shops) => shops.distinct("tax"),
  "a $project": piping({ $match: { _id: 1 } }, { $project: { tax: 1, town: 1 } }),
  "a $group": piping({ $group: { _id: "$town", all: { $sum: "$tax" } } }),
};

const WHOLE_READS: Readonly<Record<string, Read>> = {
  "no projection": (shops) => shops.findOne({ _id: 1 }),
  $$ROOT: byId({ all: "$$ROOT" }),
  $slice: byId({ tags: { $slice: 1 } }),
  $jsonSchema: finding({ filter: { $jsonSchema: { minProperties: 1 } } }),
};

/** What a serializable transaction's projections conflict with. */
export const FIELD_CASES: readonly ConformanceCase[] = [
  {
    name: "a serializable read with a projection conflicts only with writes of the fields that it read",
    async run(database) {
      await addShops(database);
      for (const [name, read] of Object.entries(READS)) {
        assert.equal(await outcomeAfter(database, read, "sales"), "committed", name);
        assert.equal(await outcomeAfter(database, read, "tax"), "TXN_CONFLICT", name);
      }
      for (const [name, read] of Object.entries(WHOLE_READS))
        assert.equal(await outcomeAfter(database, read, "sales"), "TXN_CONFLICT", name);
    },
  },
  {
    name: "an update of a document that was read by a projection keeps what others wrote to its other fields",
    async run(database) {
      const shops = await addShops(database);
      const outcome = await outcomeOf(database, async (tx) => {
        await byId(projection)(tx.collection<object>("shops"));
        await shops.updateOne({ _id: 1 }, { $inc: { sales: 1 } });
        await tx.collection<object>("shops").updateOne({ _id: 1 }, { $inc: { tax: 1 } });
      });
      assert.equal(outcome, "committed");
      assert.deepEqual(await shops.findOne({ _id: 1 }), { _id: 1, town: 1, tax: 6, sales: 1 });
    },
  },
];

async function addShops(database: Database): Promise<Collection<object>> {
  const shops = database.collection<object>("shops");
  await shops.createIndex("town");
  await shops.insertMany([1, 2, 3].map((_id) => ({ _id, town: _id, tax: 5, sales: 0 })));
  return shops;
}

/** How a transaction ends if a field of shop 1 changes after its read. */
function outcomeAfter(database: Database, read: Read, field: string): Promise<string> {
  return outcomeOf(database, async (tx) => {
    await read(tx.collection<object>("shops"));
    await database.collection<object>("shops").updateOne({ _id: 1 }, { $inc: { [field]: 1 } });
  });
}
