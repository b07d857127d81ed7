/**
 * A collection is a table with the document as JSON text, and every statement is prepared. The tables have rowids:
 * without them, a document of 1 kB would not fit in its page.
 */
import { join } from "node:path";
import { DatabaseSync, type SQLInputValue, type StatementSync } from "node:sqlite";
import { Mutex } from "@kvs/env";
import { inNewFolder } from "../documents/document-stores.ts";
import {
  CACHE_MB,
  type Change,
  type Collection,
  type Document,
  type OpenSystem,
  type Operations,
} from "./system.ts";

const IN_LIST = "id in (select value from json_each(?))";

export const openSqlite: OpenSystem = inNewFolder(async (folder) => {
  const database = new DatabaseSync(join(folder, "sqlite.db"));
  database.exec(
    `pragma journal_mode = wal; pragma synchronous = full; pragma cache_size = -${CACHE_MB * 1024}`,
  );
  const statements = new Map<string, StatementSync>();
  const prepared = (text: string): StatementSync => {
    if (!statements.has(text)) statements.set(text, database.prepare(text));
    return statements.get(text)!;
  };
  const operations = operationsOn(prepared);
  // SQLite has one writer at a time, and its calls block, so further connections in this thread would gain nothing.
  const connection = new Mutex();
  return {
    ...operations,
    note: "SQLite serves its callers one after the other, and syncs each commit by itself",
    create: async ({ name, index }) => {
      database.exec(`create table ${name} (id text primary key, doc text not null)`);
      if (index === undefined) return;
      database.exec(
        `create index ${name}_index on ${name} (${member(index.equal)}, ${member(index.order)})`,
      );
    },
    settle: async () => database.exec("analyze; pragma wal_checkpoint(truncate)"),
    transaction: (access, body) =>
      connection.run(async () => {
        prepared(access === "read" ? "begin" : "begin immediate").run();
        try {
          const result = await body(operations);
          prepared("commit").run();
          return result;
        } catch (error) {
          prepared("rollback").run();
          throw error;
        }
      }),
    close: async () => database.close(),
  };
});

function operationsOn(prepared: (text: string) => StatementSync): Operations {
  const documents = <T>(text: string, ...values: SQLInputValue[]): T[] =>
    prepared(text)
      .all(...values)
      .map(({ doc }) => JSON.parse(doc as string) as T);
  const update = <T>(name: string, change: Change<T>): boolean =>
    prepared(updateOf(name, change)).run(...valuesOf(change)).changes === 1;
  return {
    get: async <T extends Document>({ name }: Collection<T>, id: string) =>
      documents<T>(`select doc from ${name} where id = ?`, id)[0],
    getMany: async ({ name }, ids) =>
      documents(`select doc from ${name} where ${IN_LIST}`, JSON.stringify(ids)),
    range: async ({ name }, { from, to, limit }) =>
      documents(
        `select doc from ${name} where id >= ? and id < ? order by id limit ?`,
        from,
        to,
        limit,
      ),
    lookUp: async ({ name, index }, { value, direction, limit }) => {
      const order = `${member(index!.order)} ${direction === 1 ? "asc" : "desc"}`;
      const text = `select doc from ${name} where ${member(index!.equal)} = ? order by ${order} limit ?`;
      return documents(text, value, limit);
    },
    countBelow: async ({ name }, ids, field, bound) => {
      const text = `select count(*) as n from ${name} where ${IN_LIST} and ${member(field)} < ?`;
      return Number(prepared(text).get(JSON.stringify(ids), bound)!["n"]);
    },
    insert: async ({ name }, list) => {
      const insert = prepared(`insert into ${name} values (?, ?)`);
      // A savepoint is a transaction if there is none around it.
      if (list.length > 1) prepared("savepoint batch").run();
      for (const document of list) insert.run(document._id, JSON.stringify(document));
      if (list.length > 1) prepared("release batch").run();
    },
    update: async ({ name }, change) => update(name, change),
    updateAndGet: async <T extends Document>({ name }: Collection<T>, change: Change<T>) =>
      documents<T>(`${updateOf(name, change)} returning doc`, ...valuesOf(change))[0]!,
    updateEach: async ({ name }, changes) => {
      for (const change of changes) update(name, change);
    },
    delete: async ({ name }, ids) =>
      prepared(`delete from ${name} where ${IN_LIST}`).run(JSON.stringify(ids)),
  };
}

function member(field: string): string {
  return `doc ->> '$.${field}'`;
}

function updateOf<T>(table: string, { set = {}, add = {} }: Change<T>): string {
  const assignments = [
    ...Object.keys(set).map((field) => `'$.${field}', json(?)`),
    ...Object.keys(add).map((field) => `'$.${field}', (${member(field)}) + cast(? as integer)`),
  ];
  return `update ${table} set doc = json_set(doc, ${assignments.join(", ")}) where id = ?`;
}

/** The parameters of {@link updateOf}. */
function valuesOf<T>({ id, set = {}, add = {} }: Change<T>): SQLInputValue[] {
  const texts = Object.values(set).map((value) => JSON.stringify(value));
  return [...texts, ...(Object.values(add) as number[]), id];
}
