import { createRandom, unreachable } from "@kvs/env/internal";
import { runCallers } from "../../load.ts";
import { type Sample } from "../../sample.ts";
import { type System } from "../system.ts";
import { violationsOf } from "./consistency.ts";
import { populate } from "./population.ts";
import { type TpccSize, allCustomersOf, paymentId } from "./schema.ts";
import { Terminal, type TransactionInput, mixOf } from "./terminal.ts";
import {
  UnusedItem,
  delivery,
  newOrder,
  orderStatus,
  payment,
  stockLevel,
} from "./transactions.ts";

/** What the specification has for one warehouse. More warehouses get no more, so that the callers are the same in all rows. */
const TERMINALS = 10;

/** TPC-C in one system, without keying and think times: each terminal begins a transaction when its last one has ended. */
export class Tpcc {
  readonly #system: System;
  readonly #size: TpccSize;
  readonly #mix = mixOf(createRandom(1).split("mix"));
  readonly #idleTerminals: Terminal[];
  readonly #committed = { newOrders: 0, payments: 0, deliveries: 0 };
  #nextPayment: number;

  private constructor(system: System, size: TpccSize) {
    this.#system = system;
    this.#size = size;
    this.#idleTerminals = Array.from(
      { length: TERMINALS },
      (_, number) => new Terminal(createRandom(1).split(`terminal ${number}`), size, number),
    );
    this.#nextPayment = allCustomersOf(size);
  }

  static async load(system: System, size: TpccSize): Promise<Tpcc> {
    await populate(system, size);
    return new Tpcc(system, size);
  }

  /** The rate of transactions of all types. An order that is rolled back counts, and a repeat after a conflict does not. */
  run(transactions: number): Promise<Sample> {
    const operate = async (): Promise<void> => {
      const terminal = this.#idleTerminals.pop()!;
      await this.execute(terminal.inputOf(this.#mix.next().value));
      this.#idleTerminals.push(terminal);
    };
    return runCallers(TERMINALS, transactions, operate, this.#system.pid);
  }

  /** Returns what the terminal shows. */
  async execute(input: TransactionInput): Promise<unknown> {
    const system = this.#system;
    switch (input.type) {
      case "new-order":
        try {
          const shown = await system.transaction("write", (tx) => newOrder(tx, input));
          this.#committed.newOrders++;
          return shown;
        } catch (error) {
          if (!(error instanceof UnusedItem)) throw error;
          return error.message;
        }
      case "payment": {
        const id = paymentId(this.#nextPayment++);
        const balance = await system.transaction("write", (tx) => payment(tx, { ...input, id }));
        this.#committed.payments++;
        return balance;
      }
      case "order-status":
        return system.transaction("read", (tx) => orderStatus(tx, input.customer));
      case "delivery": {
        const { warehouse, carrier } = input;
        const orders = await system.transaction("write", (tx) => delivery(tx, warehouse, carrier));
        this.#committed.deliveries += orders.length;
        return orders;
      }
      case "stock-level":
        return system.transaction("read", (tx) => stockLevel(tx, input.district, input.threshold));
      default:
        return unreachable(input);
    }
  }

  /** @throws Error if a consistency condition is violated. */
  async check(): Promise<void> {
    const violations = await violationsOf(this.#system, this.#size, this.#committed);
    if (violations.length > 0) {
      throw new Error(`TPC-C's database is not consistent:\n${violations.join("\n")}`);
    }
  }
}
