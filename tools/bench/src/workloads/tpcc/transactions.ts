/**
 * TPC-C's five transactions (clauses 2.4 to 2.8), each written once for all systems. Each returns what its terminal shows.
 *
 * The specification leaves the order of the steps open. A transaction here first writes the document that others want too,
 * so that it waits or fails before it has done other work. All write in the same order of collections and ids, which
 * rules out deadlocks.
 */
import { assert } from "@kvs/env";
import { AFTER_IDS, type Change, type Operations } from "../system.ts";
import {
  CUSTOMERS,
  type Customer,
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

/**
 * Enters an order, and returns its total and which of its lines are of a brand.
 *
 * @throws UnusedItem after all the work for the other lines, which clause 2.4.2.3 forbids to skip.
 */
export async function newOrder(
  tx: Operations,
  input: NewOrderInput,
): Promise<{ readonly total: number; readonly areBrands: readonly boolean[] }> {
  const district = await tx.updateAndGet(DISTRICTS, {
    id: parentOf(input.customer),
    add: { nextOrder: 1 },
  });
  const warehouse = (await tx.get(WAREHOUSES, parentOf(district._id)))!;
  const customer = (await tx.get(CUSTOMERS, input.customer))!;
  const items = byId(await tx.getMany(ITEMS, distinct(input.lines.map(({ item }) => item))));
  const wanted = input.lines.filter(({ item }) => items.has(item));
  const byStock = Map.groupBy(wanted, ({ supplier, item }) => stockId(supplier, item));
  const stockIds = [...byStock.keys()].toSorted();
  const stocks = byId(await tx.getMany(STOCKS, stockIds));
  await tx.updateEach(
    STOCKS,
    stockIds.map((id) => withdrawal(stocks.get(id)!, byStock.get(id)!, warehouse._id)),
  );

  const stockOf = ({ supplier, item }: (typeof wanted)[number]): Stock =>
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
  await tx.insert(ORDERS, [order]);
  await tx.insert(NEW_ORDERS, [{ _id: order._id }]);
  if (lines.length < input.lines.length) throw new UnusedItem("an item number is not valid");

  const factor = (1 - customer.discount / 10_000) * (1 + (warehouse.tax + district.tax) / 10_000);
  return {
    total: Math.round(amountOf(order) * factor),
    areBrands: lines.map((line) =>
      [items.get(line.item)!, stockOf(line)].every(({ data }) => data.includes("ORIGINAL")),
    ),
  };
}

/** Takes the quantities of these lines from their stock, which is refilled when fewer than ten would remain. */
function withdrawal(stock: Stock, lines: NewOrderInput["lines"], home: string): Change<Stock> {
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
export async function payment(tx: Operations, input: PaymentInput): Promise<number> {
  const { amount } = input;
  const add = { ytd: amount };
  const warehouse = await tx.updateAndGet(WAREHOUSES, { id: parentOf(input.district), add });
  const district = await tx.updateAndGet(DISTRICTS, { id: input.district, add });
  const customer = await findCustomer(tx, input.customer);
  const data = `${customer._id} ${district._id} ${amount} ${customer.data}`;
  await tx.update(CUSTOMERS, {
    id: customer._id,
    add: { balance: -amount, ytdPayment: amount, paymentCount: 1 },
    ...(customer.credit === "BC" && { set: { data: data.slice(0, CUSTOMER_DATA_MAX) } }),
  });
  await tx.insert(HISTORY, [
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
export async function orderStatus(tx: Operations, choice: CustomerChoice): Promise<Order> {
  const customer = await findCustomer(tx, choice);
  const [order] = await tx.lookUp(ORDERS, { value: customer._id, direction: -1, limit: 1 });
  assert(order?.customer === customer._id, "every customer has an order");
  return order;
}

/** Delivers the oldest new order of each district that has one, and returns the ids of these orders. */
export async function delivery(
  tx: Operations,
  warehouse: string,
  carrier: number,
): Promise<string[]> {
  const ids: string[] = [];
  for (const from of districtsOf(warehouse)) {
    const [oldest] = await tx.range(NEW_ORDERS, { from, to: from + AFTER_IDS, limit: 1 });
    if (oldest !== undefined) ids.push(oldest._id);
  }
  if (ids.length === 0) return ids;
  await tx.delete(NEW_ORDERS, ids);
  const found = byId(await tx.getMany(ORDERS, ids));
  const orders = ids.map((id) => found.get(id)!);
  const deliveredAt = Date.now();
  await tx.updateEach(
    ORDERS,
    orders.map(({ _id, lines }) => ({
      id: _id,
      set: { carrier, lines: lines.map((line) => ({ ...line, deliveredAt })) },
    })),
  );
  await tx.updateEach(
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
  const { nextOrder } = (await tx.get(DISTRICTS, district))!;
  const orders = await tx.range(ORDERS, {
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
async function findCustomer(tx: Operations, choice: CustomerChoice): Promise<Customer> {
  if ("id" in choice) return (await tx.get(CUSTOMERS, choice.id))!;
  const all = await tx.lookUp(CUSTOMERS, { value: choice.family, direction: 1, limit: FAMILY_MAX });
  assert(all.length > 0, "every last name has a customer");
  return all[Math.ceil(all.length / 2) - 1]!;
}

function amountOf({ lines }: Order): number {
  return lines.reduce((sum, { amount }) => sum + amount, 0);
}

function byId<T extends { readonly _id: string }>(documents: readonly T[]): Map<string, T> {
  return new Map(documents.map((document) => [document._id, document]));
}

function distinct(ids: readonly string[]): string[] {
  return [...new Set(ids)];
}
