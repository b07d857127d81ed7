/**
 * The table of all pools that callers share. `MemoryBudget` and `Semaphore` take the name of a row,
 * so no pool exists outside this table. Two counters on the path of every short request are not
 * pools: the server's `Admission` counts requests in flight, and Raft's `EntryMemory` its entries.
 *
 * An owner may hold `share` of what the other owners leave of a pool, and a subject may hold half
 * of what the other subjects leave of that (subjects.ts). The pools overlap: together they are
 * larger than the process, so the server evicts an owner that fills them all.
 *
 * `pnpm generate` copies each row that has a share into docs/operating/built-in-limits.md. The
 * row's doc comment is its text there: what the pool counts, and after a colon its errors and
 * exceptions. Line comments give the reasons.
 *
 * Why: docs/decisions/0120-a-share-of-what-others-leave.md.
 */

export interface Pool {
  readonly unit: "bytes" | "slots";
  /**
   * The pool that is charged together with this one. That charge has no owner, so it counts against
   * no share of the parent. It may exceed the parent's limit, and new requests then wait.
   */
  readonly parent?: "requests";
  /** The size, as a fraction of the request memory. */
  readonly fraction?: number;
  /** The upper bound of a size that `fraction` gives. */
  readonly sizeMax?: number;
  /** The size if no fraction applies, and the pool's creator gives none. Default: unlimited. */
  readonly size?: number;
  /** The setting that gives the size. */
  readonly setting?: string;
  /** Absent if reservations have no owner. Waiters then only take turns. */
  readonly share?: number;
  /** What happens to the work when the pool is full, or its share is used up. */
  readonly whenFull: "wait" | "spill" | "fail" | "drop";
}

export type MemoryPoolName =
  | "requests"
  | "transactionWrites"
  | "queries"
  | "idleCursors"
  | "filters"
  | "liveResults"
  | "liveCommits"
  | "searchedWrites"
  | "pendingSets"
  | "httpBodies"
  | "longReads"
  | "rewrites"
  | "replyBuffers"
  | "embeddedSorts";

export type SlotPoolName =
  | "connections"
  | "databases"
  | "transactions"
  | "mongoTransactions"
  | "preparedTransactions"
  | "lockWaits"
  | "liveRuns"
  | "httpRequests"
  | "httpStreams"
  | "httpCursors"
  | "subjectQueries"
  | "indexSteps"
  | "decodings";

export type PoolName = MemoryPoolName | SlotPoolName;

export const POOLS: Readonly<Record<PoolName, Pool>> = {
  /**
   * Requests over 64 KB, and unread responses, with a share each: below half of the share, one
   * request of any size is admitted. A large HTTP `GET` fails with `OVERLOADED`.
   */
  requests: {
    unit: "bytes",
    fraction: 1,
    share: 1 / 2,
    whenFull: "wait",
  },
  // It has no parent, because a request must not wait for memory that only its own client's commit
  // can free. The share also bounds a single transaction, so it is more than the usual half.
  /**
   * Writes of open and prepared transactions: `TXN_OVERLOADED`, or `TXN_TOO_LARGE` if one
   * transaction exceeds the share.
   */
  transactionWrites: {
    unit: "bytes",
    fraction: 1 / 3,
    share: 2 / 3,
    whenFull: "fail",
  },
  // This pool is the owners' `MemoryQuota`: a query's reservation in another pool also counts here.
  // One query may take half of the request memory, and must leave its owner room for others.
  /** Sorts, groups and updates: what cannot spill fails with `MEMORY_LIMIT`. */
  queries: { unit: "bytes", fraction: 1, share: 3 / 4, whenFull: "spill" },
  // `IdleCursors` charges a part of this pool to the request memory.
  /**
   * Idle cursors, plus 16 KB each: `MEMORY_LIMIT`, unless an older cursor can be closed. One cursor
   * always fits. Together with sorts, the share is 3/4.
   */
  idleCursors: { unit: "bytes", fraction: 1, share: 1 / 2, whenFull: "fail" },
  /**
   * Compiled filters over 16 KB (770 bytes per polygon vertex): `MEMORY_LIMIT`. A single filter may
   * take 7/8 of the pool.
   */
  filters: { unit: "bytes", parent: "requests", fraction: 1 / 2, share: 1 / 2, whenFull: "fail" },
  // Live queries hold their memory for long, so most of the request memory stays free for others.
  /** Live query results: `MEMORY_LIMIT`. New queries may fill only 2/3 of the pool. */
  liveResults: {
    unit: "bytes",
    parent: "requests",
    fraction: 3 / 8,
    size: 384 << 20,
    share: 1 / 2,
    whenFull: "fail",
  },
  // This is about 20,000 short documents.
  /** Commits queued for live queries: the queries run again. */
  liveCommits: { unit: "bytes", size: 8 << 20, share: 1 / 2, whenFull: "drop" },
  /** Searching a transaction's own writes: `MEMORY_LIMIT`. */
  searchedWrites: {
    unit: "bytes",
    parent: "requests",
    fraction: 1 / 2,
    sizeMax: 192 << 20,
    share: 1 / 2,
    whenFull: "fail",
  },
  // `PendingSet.recount` charges a part of this pool to the request memory.
  /**
   * Pending documents held by searches, above 1 MiB each: `MEMORY_LIMIT`. One search may exceed the
   * share.
   */
  pendingSets: { unit: "bytes", fraction: 1, share: 1 / 3, whenFull: "fail" },
  // This is four of the longest bodies.
  /** HTTP request bodies over 64 KB: `OVERLOADED`. */
  httpBodies: { unit: "bytes", size: 64 << 20, share: 1 / 2, whenFull: "fail" },
  /** Long values that are being read. A read then waits for request memory too. */
  longReads: { unit: "bytes", fraction: 1 / 4, whenFull: "wait" },
  /** Long values that autocommit writes have read. `RewriteMemory` charges request memory too. */
  rewrites: { unit: "bytes", fraction: 1 / 2, whenFull: "wait" },
  // The upper bound is one full batch of a MongoDB driver, and the shorter buffers that begin it.
  /** The idle buffers of each gateway's `BufferPool`. */
  replyBuffers: {
    unit: "bytes",
    fraction: 1 / 16,
    sizeMax: 20 << 20,
    size: 20 << 20,
    whenFull: "drop",
  },
  /** The queries of a process that has no request memory. */
  embeddedSorts: { unit: "bytes", size: 64 << 20, whenFull: "spill" },

  /** Connections per protocol: `RATE_LIMITED`. */
  connections: { unit: "slots", setting: "limits.connections", share: 1 / 2, whenFull: "fail" },
  /** Databases in use: `TOO_MANY_DATABASES`. */
  databases: { unit: "slots", size: 50_000, share: 1 / 2, whenFull: "fail" },
  /** Open transactions: `TXN_TOO_MANY`. */
  transactions: {
    unit: "slots",
    size: 10_000,
    share: 1 / 2,
    whenFull: "fail",
  },
  // This is half of `transactions`, because the server's own clients need some too.
  /** Transactions of MongoDB drivers: `TooManyLogicalSessions`. */
  mongoTransactions: { unit: "slots", size: 5000, share: 1 / 4, whenFull: "fail" },
  // Their locks and writes are held in memory.
  /** Prepared transactions: `TXN_TOO_MANY_PREPARED`. */
  preparedTransactions: { unit: "slots", size: 10_000, share: 1 / 2, whenFull: "fail" },
  // A wait takes about 300 bytes.
  /** Lock waits, one per key: `TXN_TOO_MANY_WAITS`. */
  lockWaits: {
    unit: "slots",
    size: 100_000,
    share: 1 / 2,
    whenFull: "fail",
  },
  // Each run holds a snapshot, and perhaps a sort. After a failover, all queries want to run at once.
  /** Live queries being evaluated. */
  liveRuns: { unit: "slots", size: 8, share: 1 / 2, whenFull: "wait" },
  // The network serves 1,024 requests at once. The rest are for logins, probes and other nodes.
  /** HTTP API requests in progress: `OVERLOADED`. */
  httpRequests: { unit: "slots", size: 768, share: 1 / 2, whenFull: "fail" },
  /** HTTP event streams: `HTTP_TOO_MANY_STREAMS`. */
  httpStreams: { unit: "slots", size: 1000, share: 1 / 2, whenFull: "fail" },
  /** HTTP cursors: `TOO_MANY_CURSORS`, unless the account's oldest cursor can be closed. */
  httpCursors: { unit: "slots", size: 10_000, share: 1 / 2, whenFull: "fail" },
  // With several slots, queries overlap their waits for the disk and for the cluster.
  /** Running queries outside transactions. Each subject has a pool of its own. */
  subjectQueries: { unit: "slots", size: 4, whenFull: "wait" },
  // With two, one step computes while another waits for its commit. More would share one thread.
  /** Steps that index pending documents. A small server has one slot: see `StepMemory`. */
  indexSteps: { unit: "slots", size: 2, whenFull: "wait" },
  /** Decodings of long documents. */
  decodings: { unit: "slots", size: 1, whenFull: "wait" },
};

/** Returns the size of a pool. Omit `requestBytes` in a process that has no request memory. */
export function poolSize(name: PoolName, requestBytes?: number): number {
  const { fraction, sizeMax = Infinity, size = Number.MAX_SAFE_INTEGER } = POOLS[name];
  if (fraction === undefined || requestBytes === undefined) return size;
  return Math.max(1, Math.min(sizeMax, Math.floor(fraction * requestBytes)));
}
