import { type Random, shuffle, unreachable } from "@kvs/env/internal";
import { type Skew, between, nonUniform } from "../distributions.ts";
import {
  DISTRICTS_PER_WAREHOUSE,
  type TpccSize,
  customerId,
  districtId,
  familyOf,
  itemId,
  lastNameOf,
  lastNamesOf,
  warehouseId,
} from "./schema.ts";
import { type CustomerChoice, type NewOrderInput, type PaymentInput } from "./transactions.ts";

export type TransactionInput =
  | ({ readonly type: "new-order" } & NewOrderInput)
  | ({ readonly type: "payment" } & Omit<PaymentInput, "id">)
  | { readonly type: "order-status"; readonly customer: CustomerChoice }
  | { readonly type: "delivery"; readonly warehouse: string; readonly carrier: number }
  | { readonly type: "stock-level"; readonly district: string; readonly threshold: number };

type TransactionType = TransactionInput["type"];

/** Of each hundred transactions: the least shares of clause 5.2.3, and new orders for the rest. */
const MIX: readonly (readonly [TransactionType, number])[] = [
  ["new-order", 45],
  ["payment", 43],
  ["order-status", 4],
  ["delivery", 4],
  ["stock-level", 4],
];

const LAST_NAME_SKEW: Skew = { mask: 255, shift: 123 };
const CUSTOMER_SKEW: Skew = { mask: 1023, shift: 517 };
const ITEM_SKEW: Skew = { mask: 8191, shift: 3301 };

/** The types of transactions without end, from a deck of a hundred that is shuffled for each pass. */
export function* mixOf(random: Random): Generator<TransactionType, never> {
  const deck = MIX.flatMap(([type, count]) => Array.from({ length: count }, () => type));
  for (;;) yield* shuffle(random, deck);
}

/** Makes up what a user of one warehouse enters (clauses 2.4.1 to 2.8.1). */
export class Terminal {
  readonly #random: Random;
  readonly #size: TpccSize;
  readonly #homeNumber: number;
  readonly #home: string;
  /** The one whose stock level it asks for. */
  readonly #ownDistrict: string;

  /** @param number From 0. Terminals are dealt out to the warehouses in turn. */
  constructor(random: Random, size: TpccSize, number: number) {
    this.#random = random;
    this.#size = size;
    this.#homeNumber = (number % size.warehouses) + 1;
    this.#home = warehouseId(this.#homeNumber);
    this.#ownDistrict = districtId(this.#home, (number % DISTRICTS_PER_WAREHOUSE) + 1);
  }

  inputOf(type: TransactionType): TransactionInput {
    const random = this.#random;
    switch (type) {
      case "new-order":
        return { type, customer: this.#customerId(this.#district()), lines: this.#lines() };
      case "payment": {
        const district = this.#district();
        const isRemote = this.#size.warehouses > 1 && random.chance(0.15);
        const customer = this.#customer(isRemote ? this.#district(this.#remote()) : district);
        return { type, district, customer, amount: between(random, 100, 500_000) };
      }
      case "order-status":
        return { type, customer: this.#customer(this.#district()) };
      case "delivery":
        return { type, warehouse: this.#home, carrier: between(random, 1, 10) };
      case "stock-level":
        return { type, district: this.#ownDistrict, threshold: between(random, 10, 20) };
      default:
        return unreachable(type);
    }
  }

  /** One order in a hundred ends with an item that does not exist. One line in a hundred has another supplier. */
  #lines(): NewOrderInput["lines"] {
    const random = this.#random;
    const { items, warehouses } = this.#size;
    const length = between(random, 5, 15);
    const unusedAt = random.chance(0.01) ? length - 1 : undefined;
    return Array.from({ length }, (_, at) => ({
      item: itemId(at === unusedAt ? items + 1 : nonUniform(random, ITEM_SKEW, 1, items)),
      supplier: warehouses > 1 && random.chance(0.01) ? this.#remote() : this.#home,
      quantity: between(random, 1, 10),
    }));
  }

  #customer(district: string): CustomerChoice {
    if (!this.#random.chance(0.6)) return { id: this.#customerId(district) };
    const name = nonUniform(this.#random, LAST_NAME_SKEW, 0, lastNamesOf(this.#size) - 1);
    return { family: familyOf(district, lastNameOf(name)) };
  }

  #customerId(district: string): string {
    return customerId(district, nonUniform(this.#random, CUSTOMER_SKEW, 1, this.#size.customers));
  }

  #district(warehouse = this.#home): string {
    return districtId(warehouse, between(this.#random, 1, DISTRICTS_PER_WAREHOUSE));
  }

  /** Any warehouse but its own. */
  #remote(): string {
    const number = between(this.#random, 1, this.#size.warehouses - 1);
    return warehouseId(number < this.#homeNumber ? number : number + 1);
  }
}
