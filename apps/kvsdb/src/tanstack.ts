/**
 * What `import … from "kvsdb/tanstack"` gives. It imports neither the database nor TanStack DB, so it serves every kind of handle.
 *
 * TanStack DB drops an optimistic row when the handler of its mutation resolves. Each handler therefore waits until the live query
 * has caught up. It does not wait for a change, since a write may change nothing that the query sees.
 */
import type { CancelSignal } from "@kvs/env";
import type { BulkOperation, Database, FindQuery, JoiningCursor } from "@kvs/protocol/internal";
import { type Fields, markInstances, withInstances } from "./tanstack/draft-values.ts";
import { updateOf } from "./tanstack/row-update.ts";
import { WriteQueue } from "./tanstack/write-queue.ts";
import { isAway, retryWhileAway } from "./while-away.ts";

/**
 * Returns the options for a TanStack DB collection that follows the result of a query, and writes
 * its mutations to the database.
 *
 * @param db A database handle, which may also come from `db.as` or `db.with`.
 * @param name The name of the collection in the database.
 * @param query Selects the documents. Each needs an `_id` that is a string or a number. Default:
 *   all documents.
 *
 * @example
 * ```ts
 * const tasks = createCollection(kvsCollectionOptions<Task>(db, "tasks", { filter: { team } }));
 * ```
 */
export function kvsCollectionOptions<T extends Row>(
  db: Handle,
  name: string,
  query: Omit<FindQuery, "projection" | "after"> = {},
): KvsCollectionOptions<T> {
  const database = db as Database;
  const collection = database.collection<object>(name);
  let following: Following | undefined;
  const caughtUp = async (): Promise<void> => following?.caughtUp();
  const write = (operations: readonly BulkOperation<object>[]): Promise<unknown> =>
    operations.length === 1
      ? collection.bulkWrite(operations)
      : database.transaction((tx) => tx.collection<object>(name).bulkWrite(operations));
  const find = (): JoiningCursor<T> => collection.find(query) as never;
  // Each login has a queue of its own, so that a waiting mutation is never written as the next user.
  let writes:
    | { readonly loginEnd: CancelSignal | undefined; readonly queue: WriteQueue }
    | undefined;
  const queueOfLogin = (): WriteQueue => {
    if (writes !== undefined && writes.loginEnd?.aborted !== true) return writes.queue;
    const loginEnd = find()["~loginEnd"]?.();
    const writeAsUser: typeof write = (operations) =>
      loginEnd?.aborted === true ? Promise.reject(loginEnd.reason) : write(operations);
    writes = { loginEnd, queue: new WriteQueue({ write: writeAsUser, caughtUp }) };
    return writes.queue;
  };
  const persist: Handler<T> = async ({ transaction }) => {
    // The next edit may start from one of these rows before it is stored.
    for (const { changes } of transaction.mutations) markInstances(changes);
    await queueOfLogin().add(transaction.mutations.map(operationOf));
  };
  const sync = (target: SyncTarget<T>): (() => void) => {
    const rows = new SyncedRows(target);
    let stop: () => void;
    const start = (): void => {
      const ending = new AbortController();
      const loginEnd = find()["~loginEnd"]?.();
      loginEnd?.addEventListener("abort", restart);
      following = follow(find, rows, ending.signal);
      stop = () => {
        ending.abort();
        loginEnd?.removeEventListener("abort", restart);
      };
    };
    const restart = (): void => {
      stop();
      start();
      rows.clear();
    };
    start();
    return () => stop();
  };
  return {
    getKey: keyOf,
    sync: { sync, rowUpdateMode: "full" },
    onInsert: persist,
    onUpdate: persist,
    onDelete: persist,
    utils: { caughtUp },
  };
}

/** The options for TanStack DB's `createCollection`. Spread them to add your own options. */
export interface KvsCollectionOptions<T extends Row> {
  readonly getKey: (row: T) => T["_id"];
  readonly sync: {
    readonly sync: (target: SyncTarget<T>) => () => void;
    readonly rowUpdateMode: "full";
  };
  readonly onInsert: Handler<T>;
  readonly onUpdate: Handler<T>;
  readonly onDelete: Handler<T>;
  readonly utils: {
    /**
     * Resolves once the collection has received all acknowledged writes of its database handle.
     * Await it at the end of your own `mutationFn`.
     */
    readonly caughtUp: () => Promise<void>;
  };
}

interface Row {
  readonly _id: string | number;
}

/** A database handle, which may also come from `db.as` or `db.with`. */
interface Handle {
  collection(name: never): unknown;
  transaction(body: never): Promise<unknown>;
}

/** The part of TanStack DB's `SyncConfig` that is used here. */
interface SyncTarget<T extends Row> {
  begin(): void;
  write(change: { type: "insert" | "update"; value: T } | { type: "delete"; key: T["_id"] }): void;
  commit(): unknown;
  markReady(): void;
  markError(error: unknown): void;
}

interface Mutation<T> {
  readonly type: "insert" | "update" | "delete";
  readonly original?: object;
  readonly modified: T;
  readonly changes: object;
}

type Handler<T> = (call: {
  readonly transaction: { readonly mutations: readonly Mutation<T>[] };
}) => Promise<void>;

interface Following {
  caughtUp(): Promise<void>;
}

/**
 * Follows a query in the group of its handle. A query that fails there is tried alone, since a server may refuse only the group
 * as a whole. `caughtUp` waits across these attempts. It never rejects: a write that has committed must not count as failed
 * because its query has.
 */
function follow<T extends Row>(
  find: () => JoiningCursor<T>,
  rows: SyncedRows<T>,
  signal: AbortSignal,
): Following {
  /** The group of the attempt under way, or else of the next one. It is `undefined` if the query has ended for good. */
  let joined: Promise<Following | undefined>;
  let settle: (group: typeof joined | undefined) => void;
  const expectAttempt = (): void => {
    joined = new Promise((resolve) => void (settle = resolve));
  };
  const attempt = (isAlone: boolean): Promise<void> =>
    new Promise((resolve, reject) => {
      const end = (error?: unknown): undefined => {
        expectAttempt();
        if (error === undefined) resolve();
        else reject(error);
      };
      const joining = find()["~join"]({ show: (all) => rows.show(all), end }, signal, isAlone);
      settle(joining.catch(end));
    });
  expectAttempt();
  void retryWhileAway(
    () =>
      attempt(false).catch((error: unknown) =>
        isAway(error) ? Promise.reject(error) : attempt(true),
      ),
    signal,
    (error) => (isAway(error) ? undefined : rows.fail(error)),
  ).finally(() => settle(undefined));
  const caughtUp = async (): Promise<void> => {
    for (;;) {
      const asked = joined;
      await (await asked)?.caughtUp();
      if (asked === joined) return;
    }
  };
  return { caughtUp };
}

/** The rows that TanStack DB has been given. */
class SyncedRows<T extends Row> {
  readonly #target: SyncTarget<T>;
  #rows: ReadonlyMap<T["_id"], T> | undefined;
  #isReady = false;

  constructor(target: SyncTarget<T>) {
    this.#target = target;
  }

  show(entries: readonly { readonly document: T }[]): void {
    this.#write(entries);
    if (!this.#isReady) this.#target.markReady();
    this.#isReady = true;
  }

  clear(): void {
    if (this.#rows !== undefined) this.#write([]);
  }

  #write(entries: readonly { readonly document: T }[]): void {
    const [target, before] = [this.#target, this.#rows];
    const rows = new Map(entries.map(({ document }) => [keyOf(document), document]));
    this.#rows = rows;
    target.begin();
    for (const key of before?.keys() ?? [])
      if (!rows.has(key)) target.write({ type: "delete", key });
    for (const [key, value] of rows) {
      const old = before?.get(key);
      if (old === value) continue;
      markInstances(value);
      target.write({ type: old === undefined ? "insert" : "update", value });
    }
    // Its receipt waits for the mutations under way, and those wait for this result.
    target.commit();
  }

  /** The rows go, because the user may have lost the right to see them. */
  fail(error: Error): void {
    this.clear();
    this.#isReady = false;
    this.#target.markError(error);
  }
}

function keyOf<T extends Row>({ _id }: T): T["_id"] {
  if (typeof _id === "string" || typeof _id === "number") return _id;
  throw new TypeError(
    "a TanStack DB row must have an _id that is a string or a number; " +
      "for a new row, use a value such as crypto.randomUUID()",
  );
}

function operationOf({ type, original, modified, changes }: Mutation<Row>): BulkOperation<object> {
  const filter = { _id: modified._id };
  if (type === "delete") return { deleteOne: { filter } };
  if (type === "insert")
    return { insertOne: { document: withInstances(fieldsOf(modified)) as object } };
  return { updateOne: { filter, update: updateOf(fieldsOf(original ?? {}), fieldsOf(changes)) } };
}

/** TanStack DB adds members such as `$key` to its rows, which a copy of a row then has too. */
function fieldsOf(row: object): Fields {
  return Object.fromEntries(Object.entries(row).filter(([name]) => !name.startsWith("$")));
}
