import { type Clock, FreshMap, KvsError } from "@kvs/env/internal";
import {
  AHEAD_NUMBERS_FROM,
  type DatabaseExecutor,
  TRANSACTION_TIMEOUT_MS,
  type TransactionOptions,
  protocolError,
} from "@kvs/protocol/internal";
import { ClientTransaction } from "./client-transaction.ts";

export interface TransactionTableOptions {
  readonly clock: Clock;
  readonly transactionsMax: number;
  /** The longest idle timeout that a client may ask for. */
  readonly timeoutMsMax: number;
  /** The start of the ids of transactions that begin ahead. Without it, none may. */
  readonly prefix?: string | undefined;
}

/** A transaction that was begun, and its number on the connection. */
export interface BegunTransaction {
  readonly number: number;
  readonly id: string;
}

/**
 * The transactions of one connection, by number. BEGIN counts from 1, and BEGIN_AHEAD adds the
 * client's serial to `AHEAD_NUMBERS_FROM`. No number is used twice. A transaction that a timeout or
 * a conflict has ended is remembered, so that a late call learns the reason.
 */
export class TransactionTable {
  readonly #options: TransactionTableOptions;
  readonly #transactions = new FreshMap<number, ClientTransaction>();
  /** The latest ended transactions whose slots were needed, the oldest first. */
  readonly #ended = new Map<number, ClientTransaction>();
  /** The number of `begin` calls that hold a slot, but are not in the map yet. */
  #beginningCount = 0;
  #lastNumber = 0;
  #lastSerial = 0;
  #isClosed = false;
  /** Cached for the rest of a turn, so that a burst of begins scans a full table only once. */
  #fullError: KvsError | undefined;

  constructor(options: TransactionTableOptions) {
    this.#options = options;
  }

  /** The number of transactions that hold resources or may still take some. */
  get openCount(): number {
    let count = this.#beginningCount;
    for (const transaction of this.#transactions.values()) if (transaction.isOpen) count++;
    return count;
  }

  /** Whether others wait for a lock that any of these transactions holds. */
  get isAwaited(): boolean {
    for (const transaction of this.#transactions.values()) if (transaction.isAwaited) return true;
    return false;
  }

  /** @throws {KvsError} `TOO_MANY_TRANSACTIONS` (retryable), and as `Database.begin`. */
  async begin(database: DatabaseExecutor, options: TransactionOptions): Promise<BegunTransaction> {
    this.#ensureCapacity();
    this.#beginningCount++;
    try {
      const transaction = new ClientTransaction(
        await database.begin({ ...options, timeoutMs: this.#timeoutOf(options) }),
      );
      if (this.#isClosed) await transaction.rollback();
      const number = ++this.#lastNumber;
      this.#transactions.set(number, transaction);
      return { number, id: transaction.id };
    } finally {
      this.#beginningCount--;
    }
  }

  /** As `begin`, but requests may use the transaction at once. They wait in its queue. */
  async beginAhead(
    database: DatabaseExecutor,
    options: TransactionOptions,
    serial: number,
  ): Promise<BegunTransaction> {
    const { prefix } = this.#options;
    if (prefix === undefined || serial <= this.#lastSerial || serial >= AHEAD_NUMBERS_FROM) {
      const message =
        "BEGIN_AHEAD requires a transactionPrefix from the server, and an increasing serial number below 2^48";
      throw protocolError("PROTOCOL_BAD_REQUEST", message);
    }
    this.#lastSerial = serial;
    this.#ensureCapacity();
    const [number, id] = [AHEAD_NUMBERS_FROM + serial, `${prefix}${serial}`];
    const beginning = database.begin({ ...options, id, timeoutMs: this.#timeoutOf(options) });
    this.#transactions.set(number, ClientTransaction.ahead(id, beginning));
    if (this.#isClosed) this.discard(number);
    try {
      await beginning;
    } catch (error) {
      this.remove(number);
      throw error;
    }
    return { number, id };
  }

  #timeoutOf({ timeoutMs = TRANSACTION_TIMEOUT_MS }: TransactionOptions): number {
    return Math.min(timeoutMs, this.#options.timeoutMsMax);
  }

  find(number: number): ClientTransaction | undefined {
    return this.#transactions.get(number) ?? this.#ended.get(number);
  }

  /** @throws {KvsError} `TXN_ENDED` if there is no transaction with this number. */
  get(number: number): ClientTransaction {
    const transaction = this.find(number);
    if (transaction !== undefined) return transaction;
    // The code belongs to @kvs/txn, so `protocolError` cannot make this error.
    const message = `transaction ${number} of this connection has ended or was never started; start a new transaction`;
    throw new KvsError("TXN_ENDED", message, { outcome: "none", details: { number } });
  }

  /** Forgets a transaction, without ending it. */
  remove(number: number): void {
    if (!this.#transactions.delete(number)) this.#ended.delete(number);
  }

  /** Forgets a transaction once its commit or prepare has settled. Returns that promise. */
  removeAfter<T>(number: number, result: T | Promise<T>): Promise<T> {
    const ended = Promise.resolve(result);
    const remove = (): void => this.remove(number);
    ended.then(remove, remove);
    return ended;
  }

  /** Forgets a transaction, and starts `ClientTransaction.rollback` without waiting for it. */
  discard(number: number): void {
    const transaction = this.find(number);
    this.remove(number);
    transaction?.rollback().catch(() => undefined); // it ends even if the rollback fails
  }

  /**
   * Rolls back all transactions whose commit was not requested, and those that begin later.
   *
   * @param reason The error for calls in flight.
   */
  drain(reason: KvsError): void {
    this.#isClosed = true;
    for (const transaction of this.#transactions.values()) {
      transaction.abort(reason).catch(() => undefined); // it ends even if the rollback fails
    }
  }

  /**
   * Rolls back all transactions that are not committing now, because the connection has ended.
   * Queued calls fail. That matters most for a prepare, of which the client would never learn.
   */
  abandon(): void {
    this.#isClosed = true;
    for (const transaction of this.#transactions.values()) {
      transaction.abandon().catch(() => undefined);
    }
  }

  #ensureCapacity(): void {
    const { transactionsMax, clock } = this.#options;
    if (this.#transactions.size + this.#beginningCount < transactionsMax) return;
    if (this.#fullError !== undefined) throw this.#fullError;
    for (const [number, transaction] of this.#transactions) {
      if (transaction.isOpen) continue;
      this.#transactions.delete(number);
      this.#ended.set(number, transaction);
      if (this.#ended.size > transactionsMax) this.#ended.delete(this.#ended.keys().next().value!);
    }
    if (this.#transactions.size + this.#beginningCount < transactionsMax) return;
    this.#fullError = protocolError(
      "TOO_MANY_TRANSACTIONS",
      `this connection has reached its limit of ${transactionsMax} open ` +
        "transactions; commit or roll back some of them",
      { details: { transactionsMax } },
    );
    clock.defer(() => (this.#fullError = undefined));
    throw this.#fullError;
  }
}
