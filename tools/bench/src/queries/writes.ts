/** The rows of the suite `queries` that write. Both servers sync each write before they answer. */
import type { Collection, Document } from "mongodb";
import {
  AUDIENCE_MEMBERS,
  DAY_MS,
  JOB_NAMES,
  REPORT_LINES,
  YEAR_START_MS,
  makeDocuments,
} from "./data-sets.ts";
import { type Query, type Target } from "./query.ts";

/** The rows that insert or delete use a collection of their own, with this share of the orders. */
const SCRATCH_SHARE = 0.1;
const NOW = new Date(YEAR_START_MS + DAY_MS);
const LOCK_DEADLINE = new Date(NOW.getTime() - 10 * 60 * 1000);

const ORDERS: Query[] = [
  {
    name: "insert-one",
    description: "insertOne of an order, with two indexes",
    on: "orders",
    calls: 300,
    isShort: true,
    setUp: emptyScratch,
    call: (target, serial) =>
      scratchOf(target).insertOne({
        _id: target.idAt(serial),
        ...makeDocuments("orders", 1)[0],
        customer: serial,
      }),
    check: readScratch,
  },
  {
    name: "insert-many",
    description: "insertMany of 10,000 orders, with two indexes",
    on: "orders",
    setUp: emptyScratch,
    call: fillScratch,
    check: readScratch,
  },
  {
    name: "delete-many",
    description: "deleteMany of 6,000 out of 10,000 orders, with two indexes",
    on: "orders",
    setUp: (target) => emptyScratch(target).then(() => fillScratch(target)),
    call: (target) => scratchOf(target).deleteMany({ status: { $nin: ["new", "paid"] } }),
    check: readScratch,
  },
  {
    name: "upsert-bulk",
    description: "bulkWrite of 100 upserts with $inc, of which half find a document",
    on: "orders",
    calls: 20,
    setUp: emptyScratch,
    call: (target, serial) =>
      scratchOf(target).bulkWrite(
        Array.from({ length: 100 }, (_, offset) => ({
          updateOne: {
            filter: { _id: target.idAt(serial * 50 + offset) },
            update: { $inc: { total: 1 }, $setOnInsert: { customer: offset } },
            upsert: true,
          },
        })),
      ),
    check: readScratch,
  },
  {
    name: "update-one",
    description: "updateOne of an order by _id, with $set and $push",
    on: "orders",
    calls: 300,
    isShort: true,
    call: ({ collection, idOf }, serial) =>
      collection.updateOne({ _id: idOf(serial) }, {
        $set: { "address.street": `${serial} new street` },
        $push: { tags: "changed" },
      } as Document),
    check: readFirst,
  },
  {
    name: "update-many",
    description: "updateMany with $inc of an eighth of the orders",
    on: "orders",
    call: ({ collection }) =>
      collection.updateMany({ "address.country": "FR" }, { $inc: { paid: 1 } }),
    check: ({ collection }) =>
      collection.aggregate([{ $group: { _id: null, paid: { $sum: "$paid" } } }]).toArray(),
  },
  {
    name: "claim-job",
    description: "the sorted findOneAndUpdate with which a job scheduler locks its next job",
    on: "jobs",
    calls: 200,
    isShort: true,
    setUp: ({ collection }) =>
      collection.updateMany({ lockedAt: NOW }, { $set: { lockedAt: null } }),
    call: ({ collection }, serial) =>
      collection.findOneAndUpdate(
        {
          $and: [
            { name: JOB_NAMES[serial % JOB_NAMES.length], disabled: { $ne: true } },
            {
              $or: [
                { lockedAt: { $eq: null }, nextRunAt: { $lte: NOW } },
                { lockedAt: { $lte: LOCK_DEADLINE } },
              ],
            },
          ],
        },
        { $set: { lockedAt: NOW } },
        { sort: { nextRunAt: 1, priority: -1 }, returnDocument: "after" },
      ),
  },
];

const LONG_DOCUMENTS: Query[] = [
  {
    name: "long-positional",
    description: "a positional $set in a document of 100 KB",
    on: "reports",
    calls: 100,
    call: ({ collection, idOf }, serial) =>
      collection.updateOne(
        { _id: idOf(serial), "lines.line": (serial * 37) % REPORT_LINES },
        { $set: { "lines.$.state": `state-${serial}` } },
      ),
    check: readFirst,
  },
  {
    name: "long-increment",
    description: "a nested $inc in a document of 100 KB",
    on: "reports",
    calls: 100,
    call: ({ collection, idOf }, serial) =>
      collection.updateOne({ _id: idOf(serial) }, { $inc: { "counters.views": 1 } }),
    check: readFirst,
  },
  {
    name: "push-indexed",
    description: "$push to an indexed array of 10,000 numbers",
    on: "audiences",
    calls: 10,
    call: ({ collection, idOf }, serial) =>
      collection.updateOne({ _id: idOf(serial) }, {
        $push: { members: AUDIENCE_MEMBERS * 10 + serial },
      } as Document),
    check: ({ collection }) =>
      collection.find({ members: { $gte: AUDIENCE_MEMBERS * 10 } }, { sort: { _id: 1 } }).toArray(),
  },
];

export const WRITES: readonly Query[] = [...ORDERS, ...LONG_DOCUMENTS];

function scratchOf({ database }: Target): Collection {
  return database.collection("scratch");
}

async function emptyScratch(target: Target): Promise<void> {
  const scratch = scratchOf(target);
  await scratch.drop();
  await scratch.createIndexes([{ key: { customer: 1 } }, { key: { placedAt: 1 } }]);
}

async function fillScratch(target: Target): Promise<number> {
  const orders = makeDocuments("orders", Math.ceil(target.count * SCRATCH_SHARE));
  const { insertedCount } = await scratchOf(target).insertMany(
    orders.map((order, serial) => ({ _id: target.idAt(serial), ...order })),
  );
  return insertedCount;
}

function readScratch(target: Target): Promise<Document[]> {
  return scratchOf(target)
    .find({}, { sort: { _id: 1 } })
    .toArray();
}

/** Reads the document that the row's first call changed. */
function readFirst({ collection, idOf }: Target): Promise<Document | null> {
  return collection.findOne({ _id: idOf(0) });
}
