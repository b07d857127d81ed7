/** The checks of a user's arguments: for `openStore`, its store, and the transactions of that store. */
import { newestFormat, utf8Length } from "@kvs/codec/internal";
import {
  type CallChecks,
  type Check,
  type Checks,
  type Environment,
  KvsError,
  aBoolean,
  aPositiveNumber,
  aString,
  aSynchronousFunction,
  anIterable,
  argumentError,
  badArgument,
  integerFrom,
  numberFrom,
  objectWith,
  optional,
  optionsOf,
  requireArray,
  requireBytes,
  requireFunction,
  requireObject,
  requirePath,
  satisfying,
  secretObjectWith,
  withChecks,
} from "@kvs/env/internal";
import { type Mutation, requireMutation } from "../base/batch-format.ts";
import { HISTORY_MS_MAX } from "../trees/history.ts";
import { Snapshot } from "../trees/snapshots.ts";
import { type Store } from "../store/store.ts";
import { TIMESTAMP_MAX } from "../base/timestamp.ts";
import { UNORDERED } from "../commit/autocommit-write.ts";
import type { CatalogDependency, Evaluation, TreeKey } from "../commit/evaluation.ts";
import { lockKeyIn } from "../isolation/lock-key.ts";
import type { OpenedStore } from "./opened-store.ts";
import { Transaction } from "./transaction.ts";
import { Transactions } from "./transactions.ts";
import { NAME_BYTES_MAX } from "../apply/tree-maker.ts";

const UINT32_MAX: number = 2 ** 32 - 1;

const aTree = optional(integerFrom(0, UINT32_MAX));
const anInterval = objectWith({ gte: requireBytes, lt: requireBytes });
const anError = satisfying("a KvsError", (value) => value instanceof KvsError);
const streamOptions = objectWith({ holdBytes: numberFrom(0) });
const copyOptions = optionsOf({ bytesPerSecond: aPositiveNumber });

/** A lone surrogate would be stored as U+FFFD, and the tree would have another name after a restart. */
const aTreeName = satisfying(
  `a well-formed string of 1 to ${NAME_BYTES_MAX} bytes`,
  (value) =>
    typeof value === "string" &&
    value !== "" &&
    value.isWellFormed() &&
    utf8Length(value) <= NAME_BYTES_MAX,
);

const RANGE_OPTIONS: Checks = {
  gt: requireBytes,
  gte: requireBytes,
  lt: requireBytes,
  lte: requireBytes,
  prefix: requireBytes,
  reverse: aBoolean,
  limit: numberFrom(0),
  firstBatch: numberFrom(1),
  keeps: aSynchronousFunction,
  keepsParts: aSynchronousFunction,
  counts: aSynchronousFunction,
  roomFor: aSynchronousFunction,
};

/** A scan would ignore these bounds of other stores, and return the whole tree. */
const RANGE_CONFUSIONS = {
  start: ["gte", "gt"],
  from: ["gte", "gt"],
  end: ["lt", "lte"],
  to: ["lt", "lte"],
};

export const checkOpenOptions: Check = optionsOf({
  readOnly: aBoolean,
  temporaryPath: aString,
  memoryBytes: numberFrom(4 * 4096),
  segmentBytes: integerFrom(1),
  checkpointLogBytes: numberFrom(0),
  checkpointIntervalMs: numberFrom(0),
  historyMs: integerFrom(0, HISTORY_MS_MAX),
  historyBytes: (name, value) => value === "auto" || aPositiveNumber(name, value),
  encryption: secretObjectWith({
    provider: secretObjectWith({ wrap: requireFunction, unwrap: requireFunction }),
  }),
  archive: objectWith({ seal: requireFunction, from: optional(numberFrom(0)) }),
  commitStream: (name, value) => value === false || streamOptions(name, value),
  compression: optionsOf({ values: aBoolean, log: aBoolean }),
  mayBlock: aBoolean,
  startPosition: integerFrom(0),
  startTimestamp: integerFrom(0, TIMESTAMP_MAX),
  onProgress: requireFunction,
  onFailure: requireFunction,
});

export function storeChecks(
  store: Store,
  hooks: Environment["hooks"],
  requireOpen: () => void,
): CallChecks<Store> {
  const reading = {
    tree: aTree,
    snapshot: snapshotOf(store),
    isNewest: aBoolean,
    holdsLocks: aBoolean,
    memoryFor: aSynchronousFunction,
  };
  const options = notSnapshot(optionsOf(reading));
  const read = { key: requireBytes, options };
  const scanning = { ...RANGE_OPTIONS, ...reading, isLent: aBoolean };
  const scan = { options: notSnapshot(optionsOf(scanning, RANGE_CONFUSIONS)) };
  return {
    requireOpen,
    throwing: {
      read,
      getSync: read,
      getView: read,
      scan,
      scanBatches: scan,
      readFirst: { range: anInterval, limit: numberFrom(0), options },
      estimateRows: { range: anInterval, options },
      rowCount: { prefix: integerFrom(0, UINT32_MAX), snapshot: optional(snapshotOf(store)) },
      snapshotAt: { timestamp: numberFrom(0) },
      onPublished: { listener: requireFunction },
      onBatch: { listener: requireFunction },
      hotCopy: { options: copyOptions },
    },
    rejecting: {
      get: read,
      getEntry: read,
      drawKey: { range: anInterval, random: objectWith({ nextUint32: requireFunction }) },
      batch: { mutations: requireMutations, tree: refuseTreeOfBatch },
      propose: { batch: requireBytes },
      load: { entries: anIterable, tree: aTree },
      openTree: { name: aTreeName },
      sync: {},
      checkpoint: { options: optionsOf({ dropsSpares: aBoolean }) },
      raiseFormat: { format: integerFrom(0, newestFormat(hooks)) },
      upgrade: { format: optional(integerFrom(0, newestFormat(hooks))) },
      scrub: { fromPage: integerFrom(0, UINT32_MAX), countMax: numberFrom(1) },
      copyTo: { path: (_, path) => requirePath(path), options: copyOptions },
    },
  };
}

/** Makes a store's transactions check their arguments, and the results of their callbacks. */
export function checkTransactions(
  transactions: Transactions,
  store: Store,
  requireOpen: () => void,
): void {
  const plain = {
    begin: transactions.begin.bind(transactions),
    write: transactions.write.bind(transactions),
  };
  const checkedTransaction = withChecks(Transaction.prototype, transactionChecks(store));
  const overrides: Pick<Transactions, "begin" | "write"> = {
    begin: (options) => Object.setPrototypeOf(plain.begin(options), checkedTransaction),
    write(keys, evaluate, ...rest) {
      // The caller may reuse its array as soon as the call has returned.
      const listed = rest[1] === UNORDERED ? undefined : new Set(keys.map(lockKeyIn));
      const check = (result: Evaluation): Evaluation => checkEvaluation(result, listed);
      const checked = (): Evaluation | Promise<Evaluation> => {
        const result = evaluate();
        return result instanceof Promise ? result.then(check) : check(result);
      };
      return plain.write(keys, checked, ...rest);
    },
  };
  const base = Object.assign(Object.create(Transactions.prototype) as Transactions, overrides);
  const open = withChecks(base, {
    requireOpen,
    throwing: { begin: { options: checkBeginOptions } },
    rejecting: {
      write: { keys: requireTreeKeys, evaluate: requireFunction, number: aWriteNumber },
    },
  });
  const always = withChecks(open, {
    throwing: { isLocked: { key: requireBytes }, close: { reason: optional(anError) } },
    rejecting: {},
  });
  Object.setPrototypeOf(transactions, always);
}

const aWriteNumber = optional(objectWith({ session: numberFrom(0), sequence: numberFrom(0) }));

const transactionOptions = optionsOf(
  {
    isolation: aString,
    mode: aString,
    readOnly: aBoolean,
    timeoutMs: numberFrom(0),
    lockTimeoutMs: numberFrom(0),
    connectionPool: aString,
    locksOnlyChanges: aBoolean,
    retryOf: aString,
    id: aString,
    joins: aString,
    database: aString,
    shareOwner: aString,
    writeBytesMax: numberFrom(0),
  },
  { isolationLevel: ["isolation"], level: ["isolation"] },
);

const retryOptions = optionsOf({ attempts: integerFrom(1), deadlineMs: numberFrom(0) });
const writeOptions = optionsOf({ tree: aTree });

/** The checks of the methods that only a store from `openStore` has. */
export const OPENED_CHECKS: CallChecks<Pick<OpenedStore, "put" | "delete" | "transaction">> = {
  throwing: {},
  rejecting: {
    put: { key: requireBytes, value: requireBytes, options: writeOptions },
    delete: { key: requireBytes, options: writeOptions },
    // `begin` checks the other options.
    transaction: { body: requireFunction, options: retryOptions },
  },
};

function checkBeginOptions(name: string, options: unknown): void {
  if (typeof options !== "string") transactionOptions(name, options);
}

function transactionChecks(store: Store): CallChecks<Transaction> {
  const snapshot = optional(snapshotOf(store));
  const row = { key: requireBytes, tree: aTree };
  const scanning = {
    ...RANGE_OPTIONS,
    tree: aTree,
    snapshot,
    mark: integerFrom(0),
    query: requireObject,
  };
  const scan = { options: optionsOf(scanning, RANGE_CONFUSIONS) };
  return {
    throwing: {
      read: { ...row, snapshot },
      lock: row,
      write: { key: requireBytes, value: optional(requireBytes), tree: aTree },
      scan,
      scanBatches: scan,
      readFirst: { range: anInterval, limit: numberFrom(0), snapshot },
      rollbackTo: { savepoint: objectWith({ transaction: aString, mark: integerFrom(0) }) },
      abort: { error: satisfying("an Error", (value) => value instanceof Error) },
    },
    // `get`, `put` and their like are asynchronous functions that call the methods above.
    rejecting: { commit: { number: aWriteNumber } },
  };
}

/** The timestamp of another store's snapshot would show an arbitrary moment of this store. */
function snapshotOf(store: Store): Check {
  const own = store.snapshot();
  own.close();
  return satisfying(
    "a snapshot of this store",
    (value) => value instanceof Snapshot && value.hasSameStore(own),
  );
}

/** `get(key, snapshot)` would read the newest value. */
function notSnapshot(check: Check): Check {
  return (name, value) => {
    if (value instanceof Snapshot) throw badArgument(name, "an object such as { snapshot }", value);
    check(name, value);
  };
}

/** `batch(mutations, { tree })` would write to the main tree. */
function refuseTreeOfBatch(name: string, options: unknown): void {
  if (typeof options === "object" && options !== null && "tree" in options)
    throw argumentError(
      name,
      `${name} must be a property of each mutation, not an option of the batch`,
    );
}

const treeProperty = optionsOf({ tree: aTree }, { treeId: ["tree"] });

function requireTreeKeys(name: string, keys: unknown): void {
  requireArray(name, keys);
  for (const each of keys as readonly TreeKey[]) {
    requireObject("each key", each);
    requireBytes("key", each.key);
    aTree("tree", each.tree);
  }
}

function requireMutations(name: string, mutations: unknown): void {
  requireArray(name, mutations);
  for (const mutation of mutations as readonly Mutation[]) {
    requireObject("each mutation", mutation);
    requireMutation(mutation);
    const usualCount = mutation.type === "put" ? 3 : 2;
    if (mutation.tree !== undefined) aTree("tree", mutation.tree);
    else if (Object.keys(mutation).length > usualCount) treeProperty("options", mutation);
  }
}

const NO_CATALOG: CatalogDependency = { key: new Uint8Array(0), version: 0, isCurrent: true };

/**
 * Checks the result of `evaluate`. Mutations of keys that the write has not listed would go past the
 * locks and the conflict window, so their keys become secondary keys, which are locked now.
 *
 * @param listed The lock keys of the write. Undefined if it cannot have secondary keys.
 */
function checkEvaluation(result: Evaluation, listed: ReadonlySet<string> | undefined): Evaluation {
  const name = "the result of evaluate";
  if (typeof result === "object" && result !== null && "mutations" in result) {
    requireObject(`${name}.catalog`, result.catalog);
    requireMutations(`${name}.mutations`, result.mutations);
    return result;
  }
  requireMutations(name, result);
  if (listed === undefined) return result;
  const unlisted = new Map<string, Mutation>();
  for (const mutation of result) {
    const lockKey = lockKeyIn(mutation);
    if (!listed.has(lockKey)) unlisted.set(lockKey, mutation);
  }
  if (unlisted.size === 0) return result;
  // Each key gets a view of its own, because one array may be the key of mutations in several trees.
  const trees = new Map(Array.from(unlisted.values(), ({ key, tree }) => [key.subarray(), tree]));
  const secondary = {
    keys: [...trees.keys()],
    treeOf: (key: Uint8Array) => trees.get(key),
    mutations: () => result,
  };
  return { catalog: NO_CATALOG, mutations: [], secondary };
}
