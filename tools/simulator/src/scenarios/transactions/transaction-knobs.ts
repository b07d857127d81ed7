import { type Random, pick } from "@kvs/env/internal";
import { type Isolation, type StoreOptions } from "@kvs/txn";

const LEVELS: readonly Isolation[] = ["read-committed", "snapshot", "serializable"];

/** What differs between the runs of two seeds. */
export interface TransactionKnobs {
  /** The weakest level that anybody uses: by it the histories are judged. */
  readonly isolation: Isolation;
  /** Share of the transactions that use a stronger one. */
  readonly strongerShare: number;
  readonly optimisticShare: number;
  readonly readOnlyShare: number;
  readonly storeNames: readonly string[];
  readonly store: Omit<StoreOptions, "path">;
  readonly clients: number;
  /** Registers that everybody reads and writes. */
  readonly registers: number;
  /** Longest pause between two steps of a transaction. */
  readonly pauseMs: number;
  /** Transactions of all lives together, and of one life until it ends in good order. */
  readonly transactions: number;
  readonly transactionsPerLife: number;
  /** Of the conflict window; `undefined`: as large as it is. */
  readonly windowKeysMax: number | undefined;
  readonly snapshotAgeMsMax: number;
  readonly lockTimeoutMs: number;
  readonly crashShare: number;
  /** How long a coordinator's calls are under way at most: to its log, and to participants. */
  readonly farMs: number;
  /** Whether autocommit writes read what is not durable yet. */
  readonly readsNewest: boolean;
  /** Share of the transactions that may read what is not durable yet. Only serializable ones do. */
  readonly followingShare: number;
}

/** @param hasChains Whether transactions follow each other's commits. */
export function drawTransactionKnobs(random: Random, hasChains: boolean): TransactionKnobs {
  const isolation = hasChains || random.chance(0.25) ? "serializable" : pick(random, LEVELS);
  return {
    isolation,
    strongerShare: random.chance(0.3) ? 0.3 : 0,
    optimisticShare: pick(random, [0, 0, 0.5, 1]),
    readOnlyShare: pick(random, [0.1, 0.3]),
    storeNames: random.chance(0.5) ? ["a"] : ["a", "b"],
    store: {
      memoryBytes: 4096 * pick(random, [16, 64, 256]),
      segmentBytes: pick(random, [16_384, 65_536, 1 << 20]),
      checkpointLogBytes: pick(random, [65_536, 1 << 20]),
      checkpointIntervalMs: pick(random, [500, 60_000]),
    },
    clients: 2 + random.below(9),
    registers: 2 + random.below(6),
    pauseMs: pick(random, [0.05, 0.3, 2]),
    transactions: 1500,
    transactionsPerLife: pick(random, [150, 300, 1000]),
    windowKeysMax: random.chance(0.3) ? pick(random, [5, 20, 60]) : undefined,
    snapshotAgeMsMax: random.chance(0.25) ? 200 : 600_000,
    lockTimeoutMs: pick(random, [20, 500, 5000]),
    crashShare: random.chance(0.2) ? 0 : 0.5,
    farMs: pick(random, [0, 0.3, 3]),
    readsNewest: random.chance(0.5),
    followingShare: hasChains ? pick(random, [0.5, 0.9, 1]) : 0,
  };
}
