/** MongoDB's drivers have 100 connections by default. A retry gets more room, so that it does not starve. */
const WAITS_MAX = { first: 64, retry: 80 } as const;

/** Counts the waits for locks and turns of each `TransactionOptions.connectionPool`. */
export class PoolWaits {
  readonly #counts = new Map<string, number>();

  isFull(pool: string | undefined, isRetry: boolean): boolean {
    if (pool === undefined) return false;
    return (this.#counts.get(pool) ?? 0) >= (isRetry ? WAITS_MAX.retry : WAITS_MAX.first);
  }

  add(pool: string | undefined, difference: 1 | -1): void {
    if (pool === undefined) return;
    const count = (this.#counts.get(pool) ?? 0) + difference;
    if (count === 0) this.#counts.delete(pool);
    else this.#counts.set(pool, count);
  }
}
