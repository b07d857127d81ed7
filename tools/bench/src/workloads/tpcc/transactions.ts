/**
 * TPC-C's five transactions (clauses 2.4 to 2.8), each written once for all systems. Each returns what its terminal shows.
 *
 * The specification leaves the order of the steps open. A transaction here first writes the document that others want too,
 * so that it waits or fails before it has done other work. All write in the same order of collections and ids, which
 * rules out deadlocks. Each read asks for the fields that its clause retrieves.
 */
import { assert } from "@kvs/env/internal";
import {
  AFTER_IDS,
  type Change,
  type Collection,
  type Document,
  type Operations,
  type Transaction,
  type Writes,
  only,
} from "../system.ts";
import {
  CUSTOMERS,
  DISTRICTS,
  HISTORY,
  ITEMS,
  NEW_ORDERS,
  ORDERS,
  type Order,
  type OrderLine,
  STOCKS,
  type Stock,
  WAREHOUSES,
  districtsOf,
  numberOf,
  orderId,
  parentOf,
  stockId,
} from "./schema.ts";

/** Rolls back an order that names an item which does not exist. */
export class UnusedItem extends Error {
  override readonly name = "UnusedItem";
}

export interface NewOrderInput {
  readonly customer: string;
  readonly lines: readonly Pick<OrderLine, "item" | "supplier" | "quantity">[];
}

export type CustomerChoice = { readonly id: string } | { readonly family: string };

export interface PaymentInput {
  readonly id: string;
  readonly district: string;
  readonly customer: CustomerChoice;
  readonly amount: number;
}

/** No district has more customers than this. */
const FAMILY_MAX = 3000;
const CUSTOMER_DATA_MAX = 500;
const RECENT_ORDERS = 20;

const FOR_NEW_ORDER = {
  warehouses: only(WAREHOUSES, ["tax"]),
  districts: only(DISTRICTS, ["tax", "nextOrder"]),
  customers: only(CUSTOMERS, ["discount", "last", "credit"]),
  items: only(ITEMS, ["price", "name", "data"]),
  stocks: only(STOCKS, ["quantity", "districtInfos", "data"]),
};
const FOR_PAYMENT = {
  warehouses: only(WAREHOUSES, ["name", "address"]),
  districts: only(DISTRICTS, ["name", "address"]),
  customers: only(CUSTOMERS, [
    "first",
    "middle",
    "last",
    "address",
    "phone",
    "since",
    "credit",
    "creditLimit",
    "discount",
    "balance",
  ]),
  badCredits: only(CUSTOMERS, ["data"]),
};
const FOR_ORDER_STATUS = {
  customers: only(CUSTOMERS, ["balance", "first", "middle", "last"]),
  orders: only(ORDERS, ["enteredAt", "carrier", "lines"]),
};
const FOR_DELIVERY = { orders: only(ORDERS, ["customer", "lines"]) };
const FOR_STOCK_LEVEL = {
  districts: only(DISTRICTS, ["nextOrder"]),
  orders: only(ORDERS, ["lines"]),
};

/**
 * Enters an order, and returns its total and which of its lines are of a brand.
 *
 * @throws UnusedItem after all the work for the other lines, which clause 2.4.2.3 forbids to skip.
 */
export async function newOrder(
  tx: Transaction,
  input: NewOrderInput,
): Promise<{ readonly total: number; readonly areBrands: readonly boolean[] }> {
  const districtId = parentOf(input.customer);
  const byStock = Map.groupBy(input.lines, ({ supplier, item }) => stockId(supplier, item));
  const [district, warehouse, customer, items, stocks] = await tx.all([
    () => tx.updateAndGet(FOR_NEW_ORDER.districts, { id: districtId, add: { nextOrder: 1 } }),
    async () => (await tx.get(FOR_NEW_ORDER.warehouses, parentOf(districtId)))!,
    async () => (await tx.get(FOR_NEW_ORDER.customers, input.customer))!,
    () => tx.getMany(FOR_NEW_ORDER.items, distinct(input.lines.map(({ item }) => item))).then(byId),
    () => tx.getMany(FOR_NEW_ORDER.stocks, [...byStock.keys()]).then(byId),
  ]);
  const wanted = input.lines.filter(({ item }) => items.has(item));
  const stockIds = [...stocks.keys()].toSorted();
  const isValid = wanted.length === input.lines.length;
  // An order that is rolled back never reaches its commit, and has to make its writes all the same.
  const writes: Writes<unknown> = isValid ? tx.atCommit : tx;
  await writes.updateEach(
    STOCKS,
    stockIds.map((id) => withdrawal(stocks.get(id)!, byStock.get(id)!, warehouse._id)),
  );

  const stockOf = ({
    supplier,
    item,
  }: (typeof wanted)[number]): Pick<Stock, "districtInfos" | "data"> =>
    stocks.get(stockId(supplier, item))!;
  const lines = wanted.map((line): OrderLine => ({
    item: line.item,
    supplier: line.supplier,
    deliveredAt: null,
    quantity: line.quantity,
    amount: line.quantity * items.get(line.item)!.price,
    districtInfo: stockOf(line).districtInfos[numberOf(district._id) - 1]!,
  }));
  const order: Order = {
    _id: orderId(district._id, district.nextOrder - 1),
    customer: customer._id,
    enteredAt: Date.now(),
    carrier: null,
    lineCount: input.lines.length,
    isAllLocal: input.lines.every(({ supplier }) => supplier === warehouse._id),
    lines,
  };
  await writes.insert(ORDERS, [order]);
  await writes.insert(NEW_ORDERS, [{ _id: order._id }]);
  if (!isValid) throw new UnusedItem("an item number is not valid");

  const factor = (1 - customer.discount / 10_000) * (1 + (warehouse.tax + district.tax) / 10_000);
  return {
    total: Math.round(amountOf(order) * factor),
    areBrands: lines.map((line) =>
      [items.get(line.item)!, stockOf(line)].every(({ data }) => data.includes("ORIGINAL")),
    ),
  };
}

/** Takes the quantities of these lines from their stock, which is refilled when fewer than ten would remain. */
function withdrawal(
  stock: Pick<Stock, "_id" | "quantity">,
  lines: NewOrderInput["lines"],
  home: string,
): Change<Stock> {
  let { quantity } = stock;
  let ytd = 0;
  for (const line of lines) {
    quantity -= line.quantity;
    if (quantity < 10) quantity += 91;
    ytd += line.quantity;
  }
  const remoteCount = lines.filter(({ supplier }) => supplier !== home).length;
  return { id: stock._id, set: { quantity }, add: { ytd, orderCount: lines.length, remoteCount } };
}

/** Books a payment, and returns the customer's new balance. */
export async function payment(tx: Transaction, input: PaymentInput): Promise<number> {
  const { amount } = input;
  const add = { ytd: amount };
  const [warehouse, district, customer] = await tx.all([
    () => tx.updateAndGet(FOR_PAYMENT.warehouses, { id: parentOf(input.district), add }),
    () => tx.updateAndGet(FOR_PAYMENT.districts, { id: input.district, add }),
    () => findCustomer(tx, FOR_PAYMENT.customers, input.customer),
  ]);
  const bad =
    customer.credit === "BC" ? await tx.get(FOR_PAYMENT.badCredits, customer._id) : undefined;
  const data = bad && `${customer._id} ${district._id} ${amount} ${bad.data}`;
  tx.atCommit.update(CUSTOMERS, {
    id: customer._id,
    add: { balance: -amount, ytdPayment: amount, paymentCount: 1 },
    ...(data !== undefined && { set: { data: data.slice(0, CUSTOMER_DATA_MAX) } }),
  });
  tx.atCommit.insert(HISTORY, [
    {
      _id: input.id,
      customer: customer._id,
      district: district._id,
      paidAt: Date.now(),
      amount,
      data: `${warehouse.name}    ${district.name}`,
    },
  ]);
  return customer.balance - amount;
}

/** Returns a customer's latest order. */
export async function orderStatus(tx: Operations, choice: CustomerChoice): Promise<Partial<Order>> {
  const customer = await findCustomer(tx, FOR_ORDER_STATUS.customers, choice);
  const [order] = await tx.lookUp(FOR_ORDER_STATUS.orders, {
    value: customer._id,
    direction: -1,
    limit: 1,
  });
  assert(order !== undefined, "every customer has an order");
  return order;
}

/** Delivers the oldest new order of each district that has one, and returns the ids of these orders. */
export async function delivery(
  tx: Transaction,
  warehouse: string,
  carrier: number,
): Promise<string[]> {
  const oldest = await tx.all(
    districtsOf(warehouse).map(
      (from) => () => tx.range(NEW_ORDERS, { from, to: from + AFTER_IDS, limit: 1 }),
    ),
  );
  const ids = oldest.flat().map(({ _id }) => _id);
  if (ids.length === 0) return ids;
  const [, found] = await tx.all([
    () => tx.delete(NEW_ORDERS, ids),
    () => tx.getMany(FOR_DELIVERY.orders, ids).then(byId),
  ]);
  const orders = ids.map((id) => found.get(id)!);
  const deliveredAt = Date.now();
  tx.atCommit.updateEach(
    ORDERS,
    orders.map(({ _id, lines }) => ({
      id: _id,
      set: { carrier, lines: lines.map((line) => ({ ...line, deliveredAt })) },
    })),
  );
  tx.atCommit.updateEach(
    CUSTOMERS,
    orders.map((order) => ({
      id: order.customer,
      add: { balance: amountOf(order), deliveryCount: 1 },
    })),
  );
  return ids;
}

/** Counts the items of a district's last 20 orders whose stock is below the threshold. */
export async function stockLevel(
  tx: Operations,
  district: string,
  threshold: number,
): Promise<number> {
  const { nextOrder } = (await tx.get(FOR_STOCK_LEVEL.districts, district))!;
  const orders = await tx.range(FOR_STOCK_LEVEL.orders, {
    from: orderId(district, nextOrder - RECENT_ORDERS),
    to: orderId(district, nextOrder),
    limit: RECENT_ORDERS,
  });
  assert(orders.length === RECENT_ORDERS, "the recent orders of a district are all there");
  const items = distinct(orders.flatMap(({ lines }) => lines.map(({ item }) => item)));
  const ids = items.map((item) => stockId(parentOf(district), item));
  return tx.countBelow(STOCKS, ids, "quantity", threshold);
}

/** Of the customers with one last name, it is the middle one in the order of first names. */
async function findCustomer<T extends Document>(
  tx: Operations,
  customers: Collection<T>,
  choice: CustomerChoice,
): Promise<T> {
  if ("id" in choice) return (await tx.get(customers, choice.id))!;
  const all = await tx.lookUp(customers, { value: choice.family, direction: 1, limit: FAMILY_MAX });
  assert(all.length > 0, "every last name has a customer");
  return all[Math.ceil(all.length / 2) - 1]!;
}

function amountOf({ lines }: Pick<Order, "lines">): number {
  return lines.reduce((sum, { amount }) => sum + amount, 0);
}

function byId<T extends { readonly _id: string }>(documents: readonly T[]): Map<string, T> {
  return new Map(documents.map((document) => [document._id, document]));
}

function distinct(ids: readonly string[]): string[] {
  return [...new Set(ids)];
}
