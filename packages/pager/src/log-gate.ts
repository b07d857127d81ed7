import { type PageLsn } from "./page-id.ts";

/**
 * The pager's interface to your log. It enforces the write-ahead rule: no page reaches the disk
 * before its log records do.
 */
export interface LogGate {
  /** The position up to which all log records survive a crash. It must never decrease. */
  readonly durableLsn: number;
  /**
   * Resolves when `durableLsn` is at least `lsn`.
   *
   * @throws {KvsError} A retryable error leaves the pages dirty. Any other error stops all of the
   *   pager's writes.
   */
  makeDurable(lsn: PageLsn): Promise<void>;
}

/** A `LogGate` for page files without a log. It never delays a page write. */
export const noLog: LogGate = {
  durableLsn: Number.MAX_SAFE_INTEGER,
  makeDurable: () => Promise.resolve(),
};
