/**
 * The tables of TPC-C 5.11 (clause 1.3) as documents. An order contains its lines, and every other table is a collection.
 *
 * An id joins the numbers of the primary key, each with a fixed width, so that ids sort as the keys do: `003.07.00003001`
 * is order 3001 of district 7 of warehouse 3. Money is in cents, rates are in hundredths of a percent, and times are in
 * milliseconds since 1970.
 */
import { type Collection } from "../system.ts";

export interface TpccSize {
  readonly warehouses: number;
  readonly items: number;
  /** Of each district, which also begins with as many orders. */
  readonly customers: number;
}

export const DISTRICTS_PER_WAREHOUSE = 10;

export interface Address {
  readonly street1: string;
  readonly street2: string;
  readonly city: string;
  readonly state: string;
  readonly zip: string;
}

export interface Warehouse {
  readonly _id: string;
  readonly name: string;
  readonly address: Address;
  readonly tax: number;
  /** The payments of the year to date. */
  readonly ytd: number;
}

export interface District extends Warehouse {
  readonly nextOrder: number;
}

export interface Customer {
  readonly _id: string;
  readonly first: string;
  readonly middle: string;
  readonly last: string;
  /** The district's id and the last name, by which customers are looked up. */
  readonly family: string;
  readonly address: Address;
  readonly phone: string;
  readonly since: number;
  readonly credit: "GC" | "BC";
  readonly creditLimit: number;
  readonly discount: number;
  readonly balance: number;
  readonly ytdPayment: number;
  readonly paymentCount: number;
  readonly deliveryCount: number;
  readonly data: string;
}

/** A row of the table HISTORY. */
export interface Payment {
  readonly _id: string;
  readonly customer: string;
  /** Where it was paid, which need not be the customer's district. */
  readonly district: string;
  readonly paidAt: number;
  readonly amount: number;
  readonly data: string;
}

export interface Order {
  readonly _id: string;
  readonly customer: string;
  readonly enteredAt: number;
  readonly carrier: number | null;
  readonly lineCount: number;
  readonly isAllLocal: boolean;
  readonly lines: readonly OrderLine[];
}

export interface OrderLine {
  readonly item: string;
  readonly supplier: string;
  readonly deliveredAt: number | null;
  readonly quantity: number;
  readonly amount: number;
  readonly districtInfo: string;
}

export interface Item {
  readonly _id: string;
  readonly image: number;
  readonly name: string;
  readonly price: number;
  readonly data: string;
}

export interface Stock {
  readonly _id: string;
  readonly quantity: number;
  /** One text for each district. */
  readonly districtInfos: readonly string[];
  readonly ytd: number;
  readonly orderCount: number;
  readonly remoteCount: number;
  readonly data: string;
}

export const WAREHOUSES: Collection<Warehouse> = { name: "warehouses" };
export const DISTRICTS: Collection<District> = { name: "districts" };
export const CUSTOMERS: Collection<Customer> = {
  name: "customers",
  index: { equal: "family", order: "first" },
};
export const HISTORY: Collection<Payment> = { name: "history" };
export const ORDERS: Collection<Order> = {
  name: "orders",
  index: { equal: "customer", order: "_id" },
};
/** The ids of the orders that are not delivered yet. */
export const NEW_ORDERS: Collection<{ readonly _id: string }> = { name: "new_orders" };
export const ITEMS: Collection<Item> = { name: "items" };
export const STOCKS: Collection<Stock> = { name: "stocks" };

export function warehouseId(number: number): string {
  return digits(number, 3);
}

export function districtId(warehouse: string, number: number): string {
  return `${warehouse}.${digits(number, 2)}`;
}

export function districtsOf(warehouse: string): string[] {
  return Array.from({ length: DISTRICTS_PER_WAREHOUSE }, (_, at) => districtId(warehouse, at + 1));
}

export function customerId(district: string, number: number): string {
  return `${district}.${digits(number, 4)}`;
}

export function orderId(district: string, number: number): string {
  return `${district}.${digits(number, 8)}`;
}

/** The table HISTORY has no key, so its rows are numbered. */
export function paymentId(number: number): string {
  return digits(number, 10);
}

export function itemId(number: number): string {
  return digits(number, 6);
}

export function stockId(warehouse: string, item: string): string {
  return `${warehouse}.${item}`;
}

/** The warehouse of a district, or the district of a customer or an order. */
export function parentOf(id: string): string {
  return id.slice(0, id.lastIndexOf("."));
}

/** The last number of an id. */
export function numberOf(id: string): number {
  return Number(id.slice(id.lastIndexOf(".") + 1));
}

const SYLLABLES = ["BAR", "OUGHT", "ABLE", "PRI", "PRES", "ESE", "ANTI", "CALLY", "ATION", "EING"];

/** One syllable for each digit of a number from 0 to 999 (clause 4.3.2.3). */
export function lastNameOf(number: number): string {
  return digits(number, 3).replaceAll(/\d/g, (digit) => SYLLABLES[Number(digit)]!);
}

export function familyOf(district: string, lastName: string): string {
  return `${district}.${lastName}`;
}

/** How many last names a district has: 1,000 at the standard size. */
export function lastNamesOf({ customers }: TpccSize): number {
  return Math.ceil(customers / 3);
}

/** How many orders of a district are delivered from the start: 2,100 at the standard size. */
export function deliveredOrdersOf({ customers }: TpccSize): number {
  return Math.round(customers * 0.7);
}

/** How many orders, and how many payments, there are at the start. */
export function allCustomersOf({ warehouses, customers }: TpccSize): number {
  return warehouses * DISTRICTS_PER_WAREHOUSE * customers;
}

function digits(number: number, width: number): string {
  return String(number).padStart(width, "0");
}
