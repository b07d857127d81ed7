import { Mutex, isKvsError } from "@kvs/env";
import { type RequestContext } from "@kvs/protocol";
import { type RowAccess } from "./row-access.ts";
import type { RowStore } from "./row-store.ts";
import { rowRange } from "./rows.ts";
import { TransactionRows } from "./transaction-rows.ts";

/** Tries beside other writers, and in all. The later ones fail only for prepared or idle transactions. */
const TRIES_SHARED = 2;
const TRIES_MAX = 8;

/**
 * Serializable transactions that the database begins itself, for one request whose reads and writes belong together.
 *
 * Repeating after a conflict is not enough: an update of many documents on a busy collection would conflict every time.
 * So after two conflicts the request keeps other writers out of the collection while it runs.
 */
export class OwnTransactions {
  readonly #rows: RowStore;
  /** By the space of a collection. */
  readonly #favoured = new Map<number, Mutex>();

  constructor(rows: RowStore) {
    this.#rows = rows;
  }

  /** As `RowAccess.atomically`. */
  async run<T>(
    space: number,
    context: RequestContext,
    body: (rows: RowAccess) => Promise<T>,
  ): Promise<T> {
    const rows = this.#rows;
    const call = rows.begin(false);
    try {
      for (let tries = 1; ; tries++) {
        try {
          if (tries <= TRIES_SHARED) return await this.#runOnce(context, body);
          const mutex = this.#favoured.get(space) ?? new Mutex();
          this.#favoured.set(space, mutex);
          return await mutex.run(() => this.#runOnce(context, body, space));
        } catch (error) {
          const isOver =
            tries === TRIES_MAX || rows.clock.monotonicMs() > (context.deadlineMs ?? Infinity);
          if (isOver || !isKvsError(error, "TXN_CONFLICT", "TXN_DEADLOCK")) throw error;
        }
      }
    } finally {
      rows.end(call);
    }
  }

  async #runOnce<T>(
    { write }: RequestContext,
    body: (rows: RowAccess) => Promise<T>,
    favoured?: number,
  ): Promise<T> {
    const rows = this.#rows;
    const transaction = rows.transactions.begin();
    transaction.isCommitDue = true; // closing the database waits for it, as for every write that has begun
    try {
      if (favoured !== undefined)
        await rows.transactions.favour(transaction, rowRange(favoured, undefined, undefined));
      const result = await body(new TransactionRows(rows, transaction));
      await transaction.commit(rows.viaOf(write));
      return result;
    } finally {
      await transaction.rollback();
    }
  }
}
