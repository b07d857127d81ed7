import type { Executor, TransactionExecutor } from "./executor.ts";

/**
 * Another transaction's id and state, with an `execute` of its own: for a layer that checks or changes requests.
 *
 * An object literal with getters would do the same, at a price. V8 keeps such getters in its old space, so each
 * transaction would stay in memory until the next full collection.
 */
export class PassedTransaction implements TransactionExecutor {
  readonly execute: Executor["execute"];
  readonly #inner: InnerTransaction;

  constructor(inner: InnerTransaction, execute: Executor["execute"]) {
    this.execute = execute;
    this.#inner = inner;
  }

  get id(): string {
    return this.#inner.id;
  }

  get isOpen(): boolean {
    return this.#inner.isOpen;
  }

  get isAwaited(): boolean {
    return this.#inner.isAwaited === true;
  }

  get takesAtCommit(): boolean {
    return this.#inner.takesAtCommit === true;
  }

  get isCongested(): boolean {
    return this.#inner.isCongested === true;
  }

  get isBeginning(): boolean {
    return this.#inner.isBeginning === true;
  }
}

type InnerTransaction = Pick<TransactionExecutor, "id" | "isOpen"> & Partial<TransactionExecutor>;
