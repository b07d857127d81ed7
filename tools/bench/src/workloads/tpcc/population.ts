/** TPC-C's initial database (clause 4.3.3.1). It is the same in every run. */
import { type Random, createRandom, shuffle } from "@kvs/env/internal";
import { type Skew, between, nonUniform, textOf } from "../distributions.ts";
import { type System, load } from "../system.ts";
import {
  type Address,
  CUSTOMERS,
  type Customer,
  DISTRICTS,
  DISTRICTS_PER_WAREHOUSE,
  HISTORY,
  ITEMS,
  type Item,
  NEW_ORDERS,
  ORDERS,
  type Order,
  type Payment,
  STOCKS,
  type Stock,
  type TpccSize,
  WAREHOUSES,
  type Warehouse,
  customerId,
  deliveredOrdersOf,
  districtsOf,
  familyOf,
  itemId,
  lastNameOf,
  lastNamesOf,
  orderId,
  parentOf,
  paymentId,
  stockId,
  warehouseId,
} from "./schema.ts";

/** The shift differs from that of the run, as clause 2.1.6.1 demands. */
const LAST_NAME_SKEW: Skew = { mask: 255, shift: 40 };
/** What each customer has paid. */
const FIRST_PAYMENT = 1000;
const LOADED_AT = Date.UTC(2020, 0, 1);

export async function populate(system: System, size: TpccSize): Promise<void> {
  const random = createRandom(1);
  const warehouses = numbersTo(size.warehouses).map(warehouseId);
  const districts = warehouses.flatMap(districtsOf);
  const districtYtd = FIRST_PAYMENT * size.customers;
  const undelivered = numbersTo(size.customers).slice(deliveredOrdersOf(size));
  await load(
    system,
    ITEMS,
    numbersTo(size.items).map((number) => itemOf(random, number)),
  );
  await load(
    system,
    WAREHOUSES,
    warehouses.map((id) => siteOf(random, id, districtYtd * DISTRICTS_PER_WAREHOUSE)),
  );
  await load(system, STOCKS, stocksOf(random, warehouses, size));
  await load(
    system,
    DISTRICTS,
    districts.map((id) => ({ ...siteOf(random, id, districtYtd), nextOrder: size.customers + 1 })),
  );
  await load(system, CUSTOMERS, customersOf(random, districts, size));
  await load(system, HISTORY, paymentsOf(random, districts, size));
  await load(system, ORDERS, ordersOf(random, districts, size));
  await load(
    system,
    NEW_ORDERS,
    districts.flatMap((id) => undelivered.map((number) => ({ _id: orderId(id, number) }))),
  );
}

function itemOf(random: Random, number: number): Item {
  return {
    _id: itemId(number),
    image: between(random, 1, 10_000),
    name: text(random, 14, 24),
    price: between(random, 100, 10_000),
    data: brandData(random),
  };
}

/** A warehouse, or what a district has in common with one. */
function siteOf(random: Random, _id: string, ytd: number): Warehouse {
  const name = text(random, 6, 10);
  return { _id, name, address: addressOf(random), tax: between(random, 0, 2000), ytd };
}

function* stocksOf(random: Random, warehouses: string[], size: TpccSize): Generator<Stock> {
  for (const warehouse of warehouses) {
    for (const number of numbersTo(size.items)) {
      yield {
        _id: stockId(warehouse, itemId(number)),
        quantity: between(random, 10, 100),
        districtInfos: numbersTo(DISTRICTS_PER_WAREHOUSE).map(() => textOf(random, 24)),
        ytd: 0,
        orderCount: 0,
        remoteCount: 0,
        data: brandData(random),
      };
    }
  }
}

function* customersOf(random: Random, districts: string[], size: TpccSize): Generator<Customer> {
  const names = lastNamesOf(size);
  for (const district of districts) {
    for (const number of numbersTo(size.customers)) {
      const last = lastNameOf(
        number <= names ? number - 1 : nonUniform(random, LAST_NAME_SKEW, 0, names - 1),
      );
      yield {
        _id: customerId(district, number),
        first: text(random, 8, 16),
        middle: "OE",
        last,
        family: familyOf(district, last),
        address: addressOf(random),
        phone: numeral(random, 8) + numeral(random, 8),
        since: LOADED_AT,
        credit: random.chance(0.1) ? "BC" : "GC",
        creditLimit: 5_000_000,
        discount: between(random, 0, 5000),
        balance: -FIRST_PAYMENT,
        ytdPayment: FIRST_PAYMENT,
        paymentCount: 1,
        deliveryCount: 0,
        data: text(random, 300, 500),
      };
    }
  }
}

function* paymentsOf(random: Random, districts: string[], size: TpccSize): Generator<Payment> {
  let count = 0;
  for (const district of districts) {
    for (const number of numbersTo(size.customers)) {
      yield {
        _id: paymentId(count++),
        customer: customerId(district, number),
        district,
        paidAt: LOADED_AT,
        amount: FIRST_PAYMENT,
        data: text(random, 12, 24),
      };
    }
  }
}

function* ordersOf(random: Random, districts: string[], size: TpccSize): Generator<Order> {
  for (const district of districts) {
    for (const [at, customer] of shuffle(random, numbersTo(size.customers)).entries()) {
      const isDelivered = at < deliveredOrdersOf(size);
      const lines = numbersTo(between(random, 5, 15)).map(() => ({
        item: itemId(between(random, 1, size.items)),
        supplier: parentOf(district),
        deliveredAt: isDelivered ? LOADED_AT : null,
        quantity: 5,
        amount: isDelivered ? 0 : between(random, 1, 999_999),
        districtInfo: textOf(random, 24),
      }));
      yield {
        _id: orderId(district, at + 1),
        customer: customerId(district, customer),
        enteredAt: LOADED_AT,
        carrier: isDelivered ? between(random, 1, 10) : null,
        lineCount: lines.length,
        isAllLocal: true,
        lines,
      };
    }
  }
}

function addressOf(random: Random): Address {
  return {
    street1: text(random, 10, 20),
    street2: text(random, 10, 20),
    city: text(random, 10, 20),
    state: textOf(random, 2),
    zip: `${numeral(random, 4)}11111`,
  };
}

/** One in ten has the word `ORIGINAL` somewhere. */
function brandData(random: Random): string {
  const data = text(random, 26, 50);
  if (!random.chance(0.1)) return data;
  const at = between(random, 0, data.length - 8);
  return `${data.slice(0, at)}ORIGINAL${data.slice(at + 8)}`;
}

function text(random: Random, shortest: number, longest: number): string {
  return textOf(random, between(random, shortest, longest));
}

function numeral(random: Random, length: number): string {
  return String(random.below(10 ** length)).padStart(length, "0");
}

function numbersTo(last: number): number[] {
  return Array.from({ length: last }, (_, at) => at + 1);
}
