/** A collection is a table with the id as its primary key and the document as `jsonb`. Every statement is prepared. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Pool, PoolClient, QueryResult } from "pg";
import { PostgresServer } from "../servers/postgres-server.ts";
import {
  type Access,
  CACHE_MB,
  type Change,
  type Collection,
  type Document,
  type OpenSystem,
  type Operations,
  RETRY_MS,
  type Transaction,
  pipelined,
} from "./system.ts";

const SETTINGS = {
  shared_buffers: `${CACHE_MB}MB`,
  synchronous_commit: "on",
  // Checkpoints then come by time. Each makes the next write of a page log the whole page.
  max_wal_size: "8GB",
  // Every statement has one good plan, by an index. A sequential scan would take a predicate lock on its whole table.
  plan_cache_mode: "force_generic_plan",
  enable_seqscan: "off",
  random_page_cost: "1.1",
  jit: "off",
  // With the default, the 200 stocks that a transaction reads would become a lock on their table too.
  max_pred_locks_per_transaction: "1024",
  // Conflicts are usual here, and the server would log each.
  log_min_error_statement: "fatal",
};
/** One for each of YCSB's callers. */
const CONNECTIONS = 64;
/** The SQLSTATE of a serialization failure and of a deadlock. */
const CONFLICTS: ReadonlySet<unknown> = new Set(["40001", "40P01"]);

export const openPostgres: OpenSystem = async () => {
  const server = await PostgresServer.start(SETTINGS);
  if (typeof server === "string") return server;
  const { client } = server;
  const pg = await import("pg");
  const pool = new pg.Pool({
    ...server.address,
    max: CONNECTIONS,
    idleTimeoutMillis: 0,
    pipeline: true,
  });
  const names = new Map<string, string>();
  const { rows } = await client.query<{ server_version: string }>("show server_version");
  return {
    ...operationsOn(pool, names),
    note: `PostgreSQL ${rows[0]!.server_version}, jsonb, synchronous_commit = on`,
    create: (collection) => client.query(definitionOf(collection)),
    settle: () => client.query("vacuum analyze").then(() => client.query("checkpoint")),
    transaction: async (access, body) => {
      const connection = await pool.connect();
      try {
        const operations = operationsOn(connection, names);
        return await retried(() => attempt(connection, operations, access, body));
      } finally {
        connection.release();
      }
    },
    close: () => pool.end().then(() => server.stop()),
  };
};

/**
 * The indexed fields are generated columns, and pages keep some room, so that an update can stay in its page and leave
 * the indexes alone. An index on expressions of `doc` would rule that out. Long orders stay out of TOAST.
 */
function definitionOf({ name, index }: Collection<Document>): string {
  const table = (...columns: string[]): string =>
    `create table ${name} (${["id text primary key", "doc jsonb not null", ...columns].join(", ")})
      with (fillfactor = 85, toast_tuple_target = 8160)`;
  if (index === undefined) return table();
  const generated = (column: string, field: string): string =>
    `${column} text generated always as (doc ->> '${field}') stored`;
  return `${table(generated("by_equal", index.equal), generated("by_order", index.order))};
    create index on ${name} (by_equal, by_order)`;
}

/** Pauses between attempts as MongoDB's driver does. Without that, most attempts on one warehouse fail. */
async function retried<R>(transaction: () => Promise<R>): Promise<R> {
  const deadlineMs = performance.now() + RETRY_MS;
  for (let pauseMs = 5; ; pauseMs = Math.min(1.5 * pauseMs, 500)) {
    try {
      return await transaction();
    } catch (error) {
      const isConflict = CONFLICTS.has((error as { code?: unknown }).code);
      if (!isConflict || performance.now() > deadlineMs) throw error;
    }
    await sleep(Math.random() * pauseMs);
  }
}

/**
 * The driver's pipeline sends the first statement right behind `begin`, and `commit` right behind the last writes. After a
 * statement has failed, PostgreSQL refuses those that follow, and takes `commit` for a rollback.
 */
async function attempt<R>(
  connection: PoolClient,
  operations: Operations,
  access: Access,
  body: (transaction: Transaction) => Promise<R>,
): Promise<R> {
  const last: (() => Promise<unknown>)[] = [];
  const atCommit: Transaction["atCommit"] = {
    insert: (...given) => void last.push(() => operations.insert(...given)),
    update: (...given) => void last.push(() => operations.update(...given)),
    updateEach: (...given) => void last.push(() => operations.updateEach(...given)),
  };
  const mode = access === "read" ? "read only" : "read write";
  const [, result] = await Promise.all([
    connection.query(`begin isolation level serializable ${mode}`),
    body({ ...operations, atCommit, all: pipelined }),
  ]).catch(async (error: unknown) => {
    await connection.query("rollback");
    throw error;
  });
  await pipelined([...last, () => connection.query("commit")]);
  return result;
}

/** @param names The name of each statement by its text. The driver prepares a name once on each connection. */
function operationsOn(connection: Pool | PoolClient, names: Map<string, string>): Operations {
  const run = <Row extends object>(
    text: string,
    ...values: unknown[]
  ): Promise<QueryResult<Row>> => {
    if (!names.has(text)) names.set(text, `s${names.size}`);
    return connection.query<Row>({ name: names.get(text)!, text, values });
  };
  const documents = async <T>(text: string, ...values: unknown[]): Promise<T[]> =>
    (await run<{ doc: T }>(text, ...values)).rows.map(({ doc }) => doc);
  const select = <T extends Document>(
    collection: Collection<T>,
    rest: string,
    ...values: unknown[]
  ): Promise<T[]> =>
    documents(`select ${resultOf(collection)} from ${collection.name} ${rest}`, ...values);
  return {
    get: async (collection, id) => (await select(collection, "where id = $1", id))[0],
    getMany: (collection, ids) => select(collection, "where id = any($1)", ids),
    range: (collection, { from, to, limit }) =>
      select(collection, "where id >= $1 and id < $2 order by id limit $3", from, to, limit),
    lookUp: (collection, { value, direction, limit }) => {
      const sorted = `order by by_order ${direction === 1 ? "asc" : "desc"}`;
      return select(collection, `where by_equal = $1 ${sorted} limit $2`, value, limit);
    },
    countBelow: async ({ name }, ids, field, bound) => {
      const text = `select count(*)::int from ${name} where id = any($1) and (doc -> '${field}')::int < $2`;
      return (await run<{ count: number }>(text, ids, bound)).rows[0]!.count;
    },
    insert: ({ name }, list) =>
      run(
        `insert into ${name} (id, doc) select value ->> '_id', value from jsonb_array_elements($1)`,
        JSON.stringify(list),
      ),
    update: async ({ name }, change) => {
      const text = `update ${name} set doc = ${changed(change, "$2::jsonb")} where id = $1`;
      return (await run(text, change.id, JSON.stringify(change))).rowCount === 1;
    },
    updateAndGet: async <T extends Document, Whole>(
      collection: Collection<T>,
      change: Change<Whole>,
    ) => {
      const text = `update ${collection.name} set doc = ${changed(change, "$2::jsonb")} where id = $1 returning ${resultOf(collection)}`;
      return (await documents<T>(text, change.id, JSON.stringify(change)))[0]!;
    },
    updateEach: ({ name }, changes) =>
      run(
        `update ${name} set doc = ${changed(changes[0]!, "value")} from jsonb_array_elements($1) where id = value ->> 'id'`,
        JSON.stringify(changes),
      ),
    delete: ({ name }, ids) => run(`delete from ${name} where id = any($1)`, ids),
  };
}

function resultOf({ fields }: Collection<Document>): string {
  const members = fields?.map((field) => `'${field}', doc -> '${field}'`);
  return members ? `json_build_object('_id', id, ${members.join(", ")}) as doc` : "doc";
}

/** The expression for a document after a change with these fields. `source` is an expression for that change as JSON. */
function changed<T>({ set, add }: Change<T>, source: string): string {
  const sums = Object.keys(add ?? {}).map(
    (field) =>
      `'${field}', (doc -> '${field}')::bigint + (${source} -> 'add' -> '${field}')::bigint`,
  );
  const withSet = set === undefined ? "doc" : `doc || (${source} -> 'set')`;
  return add === undefined ? withSet : `${withSet} || jsonb_build_object(${sums.join(", ")})`;
}
