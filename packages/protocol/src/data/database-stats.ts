/** Statistics of a database. Counts may lag behind by the writes under way. */
export interface DatabaseStats {
  readonly name: string;
  /** Names of the collections, sorted. */
  readonly collections: readonly string[];
  /** The newest version that readers see. */
  readonly version: number;
  /** Bytes of all files, log included; for a database in memory, of its virtual files. */
  readonly diskBytes: number;
  /** Bytes of the page cache in use. */
  readonly memoryBytes: number;
  /** Bytes of log that recovery would read. */
  readonly logBytes: number;
  readonly openCursors: number;
  /** Covers all databases of the same store. */
  readonly transactions: TransactionFigures;
  /** Absent if history is off. */
  readonly history?: HistoryStatus;
}

/** Statistics of a store's transactions. Counters start when the store opens. */
export interface TransactionFigures {
  readonly open: number;
  /** Milliseconds since the oldest open one began; 0 if there is none. */
  readonly oldestMs: number;
  /** Keys that are locked, and calls that wait for one. */
  readonly locks: number;
  readonly waits: number;
  readonly committed: number;
  readonly rolledBack: number;
  readonly conflicts: number;
  readonly deadlocks: number;
  /** Prepared transactions that wait for a decision. */
  readonly inDoubt: number;
  /** Milliseconds since the oldest of them was prepared; 0 if there is none. */
  readonly inDoubtOldestMs: number;
  /** Memory that the writes of open transactions take, where it is counted. */
  readonly writeBytes?: number;
}

/** The past that a node can read. */
export interface HistoryStatus {
  /** The setting `history`, in milliseconds. */
  readonly windowMs: number;
  /** The oldest moment that is kept, as a version and in milliseconds since 1970. */
  readonly oldestVersion: number;
  readonly oldestMs: number;
  /** Whether the limit in bytes has removed a part of the window. Only `stats` has this and the next two, and not for a tenant. */
  readonly isShortened?: boolean;
  /** What the old versions took on the disk when they were last counted. Absent before the first count. */
  readonly bytes?: number;
  /** What they may take. Absent without a limit, and while a store of less than 64 MiB has the default one. */
  readonly maxBytes?: number;
}
