import { assert, isKvsError, withoutCode } from "@kvs/env/internal";
import { txnError } from "../base/txn-error.ts";

/**
 * Keeps a failed change of pages from reaching the disk. Between `enter` and `leave`, pages are
 * half changed, so an error there *poisons* the store: it accepts no more writes, and writes no
 * more pages to disk. The next open recovers from the log.
 */
export class MutationGuard {
  readonly #listeners: ((cause: unknown) => void)[] = [];
  #isMutating = false;
  #cause: unknown = undefined;
  #isPoisoned = false;

  get isPoisoned(): boolean {
    return this.#isPoisoned;
  }

  get isMutating(): boolean {
    return this.#isMutating;
  }

  /** Calls `listener` once, when the store is poisoned. */
  onPoisoned(listener: (cause: unknown) => void): void {
    this.#listeners.push(listener);
  }

  enter(): void {
    assert(!this.#isMutating, "mutations do not nest");
    this.requireSound();
    this.#isMutating = true;
  }

  leave(): void {
    assert(this.#isMutating, "only what was entered is left");
    this.#isMutating = false;
  }

  /** Runs `body` and rethrows its error. An error inside a mutation also poisons the store. */
  run<T>(body: () => T): T {
    try {
      return body();
    } catch (error) {
      if (this.#isMutating) {
        this.#isMutating = false; // so that later writes get `TXN_POISONED`
        this.poison(error);
      }
      throw error;
    }
  }

  /** Stops all writes until the store is reopened. Only the first cause is kept. */
  poison(cause: unknown): void {
    if (this.#isPoisoned) return;
    this.#isPoisoned = true;
    this.#cause = cause;
    for (const listener of this.#listeners) listener(cause);
  }

  /** @throws {KvsError} `TXN_POISONED`, with the first cause, if the store is poisoned. */
  requireSound(): void {
    if (this.#isPoisoned) throw this.error();
  }

  /** Returns the error for a write to a poisoned store. */
  error(outcome: "none" | "unknown" = "none"): Error {
    const advice =
      lostLockIn(this.#cause) ?? "close it and open it again, so that it recovers from its log";
    const message = `the store no longer accepts writes, because an earlier failure left its state uncertain; ${advice}`;
    return txnError("TXN_POISONED", message, { outcome, cause: this.#cause });
  }
}

/** Finds a lost lock among the causes. If the folder is gone, reopening gives an empty store. */
function lostLockIn(error: unknown): string | undefined {
  if (!isKvsError(error)) return undefined;
  return error.code === "DISK_LOCK_LOST" ? withoutCode(error) : lostLockIn(error.cause);
}
