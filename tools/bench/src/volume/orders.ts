import { createHash } from "node:crypto";
import type { Collection } from "mongodb";
import { runCallers } from "../load.ts";

export const BATCH_ORDERS = 500;
/** Customers are numbered from 0 to below this. */
export const CUSTOMERS = 100_000;

/** The second caller's batch is ready when the server has finished the first one's. */
const LOADING_CALLERS = 2;
const STATUSES = ["new", "paid", "shipped", "returned"] as const;
const FIRST_ORDER_MS = Date.UTC(2025, 0, 1);
/** With these, an order takes about 2 KB. */
const RANDOM_BYTES = 1400;

export interface Order {
  readonly _id: string;
  readonly customer: number;
  readonly reference: string;
  readonly status: string;
  readonly createdAt: Date;
  /** Has no index. */
  readonly total: number;
  readonly notes: string;
}

/** The orders of one server, which are inserted in the order of their serial numbers. */
export class Orders {
  /** The number of orders whose insert has been sent. */
  count = 0;
  readonly #collectionOf: () => Collection<Order>;

  /** @param collectionOf Returns the collection on the current connection. */
  constructor(collectionOf: () => Collection<Order>) {
    this.#collectionOf = collectionOf;
  }

  get collection(): Collection<Order> {
    return this.#collectionOf();
  }

  async createIndexes(): Promise<void> {
    await this.collection.createIndex({ customer: 1 });
    await this.collection.createIndex({ reference: 1 });
    await this.collection.createIndex({ status: 1, createdAt: 1 });
  }

  insertOne(): Promise<unknown> {
    return this.collection.insertOne(orderOf(this.count++));
  }

  insertBatch(length: number = BATCH_ORDERS): Promise<unknown> {
    return this.collection.insertMany(Array.from({ length }, () => orderOf(this.count++)));
  }

  /** Inserts batches until there are `total` orders. */
  async fillTo(total: number): Promise<void> {
    const batches = Math.ceil((total - this.count) / BATCH_ORDERS);
    await runCallers(LOADING_CALLERS, batches, async () => {
      if (this.count < total) await this.insertBatch(Math.min(BATCH_ORDERS, total - this.count));
    });
  }
}

/** All servers get the same orders. Their text is random, so that compression does not shrink it. */
function orderOf(serial: number): Order {
  const hash = createHash("shake256", { outputLength: RANDOM_BYTES });
  const bytes = hash.update(String(serial)).digest();
  return {
    _id: bytes.toString("hex", 0, 16),
    customer: bytes.readUInt32LE(16) % CUSTOMERS,
    reference: bytes.toString("hex", 20, 32),
    status: STATUSES[bytes[32]! % STATUSES.length]!,
    createdAt: new Date(FIRST_ORDER_MS + 1000 * serial),
    total: bytes.readUInt32LE(33) % 1_000_000,
    notes: bytes.toString("base64", 37),
  };
}
