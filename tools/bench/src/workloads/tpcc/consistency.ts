/**
 * TPC-C's twelve consistency conditions (clause 3.3.2). The client reads the documents and adds them up, so no system
 * checks itself. A warehouse's, district's or customer's sums are kept under its id.
 *
 * As written, condition 11 holds only until the first delivery. Here the deliveries that customers have counted are added
 * to its constant.
 */
import { AFTER_IDS, type Collection, type Document, type Operations } from "../system.ts";
import {
  CUSTOMERS,
  DISTRICTS,
  HISTORY,
  NEW_ORDERS,
  ORDERS,
  type TpccSize,
  WAREHOUSES,
  allCustomersOf,
  deliveredOrdersOf,
  numberOf,
  parentOf,
} from "./schema.ts";

/** How many transactions of these types the system has acknowledged since it was loaded. */
export interface Committed {
  readonly newOrders: number;
  readonly payments: number;
  /** Of single orders. */
  readonly deliveries: number;
}

const CONDITIONS = {
  1: "a warehouse's payments are the sum of its districts'",
  2: "a district's next order follows its last order and its last new order",
  3: "a district's new orders have no gap",
  4: "a district has as many order lines as its orders count",
  5: "an order has no carrier exactly if it is a new order",
  6: "an order has as many lines as it counts",
  7: "a line has no time of delivery exactly if its order has no carrier",
  8: "a warehouse's payments are the sum of its history",
  9: "a district's payments are the sum of its history",
  10: "a customer's balance is the delivered lines less the history",
  11: "a district's orders are its new orders and its delivered ones",
  12: "a customer's balance and payments add up to the delivered lines",
  // Without this one, a system that loses whole transactions would pass.
  committed: "the database has the acknowledged transactions and no others",
} as const;

const PAGE = 1000;

type Check = (condition: keyof typeof CONDITIONS, id: string, holds: boolean) => void;

/** Returns a sentence for each condition that is violated, with the first place. Nobody may write meanwhile. */
export async function violationsOf(
  system: Operations,
  size: TpccSize,
  committed: Committed,
): Promise<string[]> {
  const violations = new Map<string | number, string>();
  const check: Check = (condition, id, holds) => {
    if (holds || violations.has(condition)) return;
    violations.set(condition, `condition ${condition} fails for ${id}: ${CONDITIONS[condition]}`);
  };
  const orders = await readOrders(system, check);
  const history = await readHistory(system);

  const deliveries = new Sums();
  for await (const { _id, balance, ytdPayment, deliveryCount } of all(system, CUSTOMERS)) {
    check(10, _id, balance === orders.delivered.of(_id) - history.paid.of(_id));
    check(12, _id, balance + ytdPayment === orders.delivered.of(_id));
    deliveries.add(parentOf(_id), deliveryCount);
  }
  const districtsYtd = new Sums();
  for await (const { _id, ytd, nextOrder } of all(system, DISTRICTS)) {
    const waiting = orders.waiting.get(_id) ?? [];
    const [first, last] = [waiting[0], waiting.at(-1)];
    check(
      2,
      _id,
      orders.last.get(_id) === nextOrder - 1 && (last ?? nextOrder - 1) === nextOrder - 1,
    );
    check(3, _id, first === undefined || last! - first + 1 === waiting.length);
    check(4, _id, orders.missingLines.of(_id) === 0);
    check(9, _id, ytd === history.paid.of(_id));
    const delivered = deliveredOrdersOf(size) + deliveries.of(_id);
    check(11, _id, orders.counts.of(_id) - waiting.length === delivered);
    districtsYtd.add(parentOf(_id), ytd);
  }
  for await (const { _id, ytd } of all(system, WAREHOUSES)) {
    check(1, _id, ytd === districtsYtd.of(_id));
    check(8, _id, ytd === history.paid.of(_id));
  }
  const initial = allCustomersOf(size);
  check("committed", "new orders", orders.counts.total === initial + committed.newOrders);
  check("committed", "payments", history.count === initial + committed.payments);
  check("committed", "deliveries", deliveries.total === committed.deliveries);
  return [...violations.values()];
}

interface OrderSums {
  /** The numbers of each district's new orders, ascending. */
  readonly waiting: Map<string, number[]>;
  /** The number of each district's last order. */
  readonly last: Map<string, number>;
  readonly counts: Sums;
  /** Each district's counted lines, less those that exist. */
  readonly missingLines: Sums;
  /** The amount of each customer's delivered lines. */
  readonly delivered: Sums;
}

/** Checks the conditions of single orders on the way. */
async function readOrders(system: Operations, check: Check): Promise<OrderSums> {
  const newOrders = new Set<string>();
  const waiting = new Map<string, number[]>();
  for await (const { _id } of all(system, NEW_ORDERS)) {
    newOrders.add(_id);
    if (!waiting.has(parentOf(_id))) waiting.set(parentOf(_id), []);
    waiting.get(parentOf(_id))!.push(numberOf(_id));
  }
  const last = new Map<string, number>();
  const [counts, missingLines, delivered] = [new Sums(), new Sums(), new Sums()];
  for await (const { _id, customer, carrier, lineCount, lines } of all(system, ORDERS)) {
    check(5, _id, (carrier === null) === newOrders.delete(_id));
    check(6, _id, lineCount === lines.length);
    for (const { deliveredAt, amount } of lines) {
      check(7, _id, (deliveredAt === null) === (carrier === null));
      if (deliveredAt !== null) delivered.add(customer, amount);
    }
    last.set(parentOf(_id), numberOf(_id));
    counts.add(parentOf(_id), 1);
    missingLines.add(parentOf(_id), lineCount - lines.length);
  }
  for (const withoutOrder of newOrders) check(5, withoutOrder, false);
  return { waiting, last, counts, missingLines, delivered };
}

async function readHistory(system: Operations): Promise<{ paid: Sums; count: number }> {
  const paid = new Sums();
  let count = 0;
  for await (const { customer, district, amount } of all(system, HISTORY)) {
    for (const id of [customer, district, parentOf(district)]) paid.add(id, amount);
    count++;
  }
  return { paid, count };
}

/** The documents of a collection, in the order of their ids. */
async function* all<T extends Document>(
  system: Operations,
  collection: Collection<T>,
): AsyncGenerator<T> {
  for (let from = ""; ;) {
    const page = await system.range(collection, { from, to: AFTER_IDS, limit: PAGE + 1 });
    yield* page.slice(0, PAGE);
    if (page.length <= PAGE) return;
    from = page[PAGE]!._id;
  }
}

class Sums {
  total = 0;
  readonly #byId = new Map<string, number>();

  add(id: string, amount: number): void {
    this.#byId.set(id, this.of(id) + amount);
    this.total += amount;
  }

  of(id: string): number {
    return this.#byId.get(id) ?? 0;
  }
}
