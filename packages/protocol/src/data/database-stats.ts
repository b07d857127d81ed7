/** Statistics of a database. The counts may not include writes that are in progress. */
export interface DatabaseStats {
  /** The name of the database. */
  readonly name: string;
  /** The names of the collections, sorted. */
  readonly collections: readonly string[];
  /** The newest version that readers see. */
  readonly version: number;
  /**
   * The size of all files, including the log. For a database in memory, these are virtual files.
   */
  readonly diskBytes: number;
  /** The number of bytes in use in the page cache. */
  readonly memoryBytes: number;
  /** The number of log bytes that recovery would read. */
  readonly logBytes: number;
  /** The number of open cursors. */
  readonly openCursors: number;
  /** Statistics of transactions. They cover all databases in the same store. */
  readonly transactions: TransactionFigures;
  /** How far back this node can read. Absent if history is off. */
  readonly history?: HistoryStatus;
}

/** Statistics of a store's transactions. Counters start when the store opens. */
export interface TransactionFigures {
  /** The number of open transactions. */
  readonly open: number;
  /** The age of the oldest open transaction, or 0 if there is none. */
  readonly oldestMs: number;
  /** The number of locked keys. */
  readonly locks: number;
  /** The number of calls that are waiting for a lock. */
  readonly waits: number;
  /** The number of transactions that have committed. */
  readonly committed: number;
  /** The number of transactions that have rolled back. */
  readonly rolledBack: number;
  /** The number of conflicts that have occurred. */
  readonly conflicts: number;
  /** The number of deadlocks that have been detected. */
  readonly deadlocks: number;
  /** The number of prepared transactions that are waiting for a commit or a rollback. */
  readonly inDoubt: number;
  /** The time since the oldest in-doubt transaction was prepared, or 0 if there is none. */
  readonly inDoubtOldestMs: number;
  /** The memory used by the writes of open transactions. Absent if it is not tracked. */
  readonly writeBytes?: number;
}

/** How far into the past a node can read. */
export interface HistoryStatus {
  /** The setting `history`, in milliseconds. */
  readonly windowMs: number;
  /** The oldest version that is retained. */
  readonly oldestVersion: number;
  /** The time of the oldest retained version, in milliseconds since 1970. */
  readonly oldestMs: number;
  /**
   * Whether the history is shorter than `windowMs` because it has reached its size limit. Only
   * `stats` returns `isShortened`, `bytes` and `maxBytes`, and it omits them for a tenant.
   */
  readonly isShortened?: boolean;
  /**
   * The disk space used by old versions when last measured. Absent before the first measurement.
   */
  readonly bytes?: number;
  /**
   * The disk space that old versions may use. Absent if there is no limit, or if the store has the
   * default limit and is smaller than 64 MiB.
   */
  readonly maxBytes?: number;
}
