import { type Collection, type Database, type Transaction } from "@kvs/protocol";
import { type ClusterClient, type Workload } from "@kvs/simulator-tool";

const CUSTOMERS = 40;
const ORDERS_PER_STEP = 8;
/** The joins scan the orders until there are so many, and can then probe an index. */
const INDEXED_ORDERS_MIN = 40;

interface Customer {
  readonly _id: number;
  /** The sum of the customer's orders. */
  readonly cents: number;
}

interface Order {
  readonly customer: number;
  readonly cents: number;
}

/** What each join returns for a customer. */
interface Balance {
  readonly _id: number;
  readonly stored: number;
  readonly joined: number;
}

const SUM = { $project: { stored: "$cents", joined: { $sum: "$orders.cents" } } };
const BY_FIELDS = { from: "orders", localField: "_id", foreignField: "customer", as: "orders" };
const BY_EXPRESSION = {
  from: "orders",
  let: { id: "$_id" },
  pipeline: [{ $match: { $expr: { $eq: ["$customer", "$$id"] } } }],
  as: "orders",
};
const TO_CUSTOMER = { from: "customers", localField: "customer", foreignField: "_id", as: "owner" };

/** By name: the collection that a join begins with, and its stages. */
const JOINS = {
  "by fields": ["customers", [{ $lookup: BY_FIELDS }, SUM]],
  "by an expression": ["customers", [{ $lookup: BY_EXPRESSION }, SUM]],
  "of one customer": ["customers", [{ $sample: { size: 1 } }, { $lookup: BY_FIELDS }, SUM]],
  "from the orders": [
    "orders",
    [
      { $lookup: TO_CUSTOMER },
      { $unwind: { path: "$owner", preserveNullAndEmptyArrays: true } },
      {
        $group: { _id: "$customer", stored: { $max: "$owner.cents" }, joined: { $sum: "$cents" } },
      },
    ],
  ],
} as const;

/**
 * Transactions add orders together with their customers' totals. A join reads both collections at
 * one snapshot, so it must find that each total is the sum of its orders.
 */
export class Joins implements Workload {
  readonly weight = 1;
  #orderCount = 0;

  async step(client: ClusterClient): Promise<void> {
    if (client.random.chance(0.5)) return this.#addOrders(client);
    for (const problem of await findImbalances(client.database))
      client.notes.broke("a join reads one snapshot", problem);
  }

  async audit({ database }: ClusterClient): Promise<string[]> {
    const problems = await findImbalances(database);
    const count = await ordersOf(database).count();
    if (count < this.#orderCount) problems.push(`${count} of ${this.#orderCount} orders are left`);
    return problems;
  }

  async #addOrders({ database, random, knobs }: ClusterClient): Promise<void> {
    if (this.#orderCount >= INDEXED_ORDERS_MIN)
      await ordersOf(database).createIndex({ customer: 1 });
    const orders = Array.from({ length: ORDERS_PER_STEP }, () => ({
      customer: random.below(CUSTOMERS),
      cents: 1 + random.below(1000),
    }));
    const add = async (tx: Transaction): Promise<void> => {
      await ordersOf(tx).insertMany(orders);
      const customers = tx.collection<Customer, number>("customers");
      for (const { customer, cents } of orders)
        await customers.updateOne({ _id: customer }, { $inc: { cents } }, { upsert: true });
    };
    await database.transaction(add, { deadlineMs: knobs.timeoutMs });
    this.#orderCount += orders.length;
  }
}

async function findImbalances(database: Database): Promise<string[]> {
  const problems: string[] = [];
  for (const [name, [first, stages]] of Object.entries(JOINS)) {
    for await (const { _id, stored, joined } of database
      .collection(first)
      .aggregate<Balance>(stages)) {
      if (stored !== joined)
        problems.push(`the join ${name} finds ${joined} for customer ${_id}, who has ${stored}`);
    }
  }
  return problems;
}

function ordersOf(place: Database | Transaction): Collection<Order> {
  return place.collection("orders");
}
