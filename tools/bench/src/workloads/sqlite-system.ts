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
  type Writes,
  oneByOne,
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
  const writes = writesOn(prepared);
  const operations = operationsOn(prepared, writes);
  // There is no round trip to save, so the last writes of a transaction are made at once.
  const transaction = { ...operations, atCommit: writes, all: oneByOne };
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
          const result = await body(transaction);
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

function writesOn(prepared: (text: string) => StatementSync): Writes<unknown> {
  const update = <T extends Document>({ name }: Collection<T>, change: Change<T>): boolean =>
    prepared(updateOf(name, change)).run(...valuesOf(change)).changes === 1;
  return {
    insert: ({ name }, list) => {
      const insert = prepared(`insert into ${name} values (?, ?)`);
      // A savepoint is a transaction if there is none around it.
      if (list.length > 1) prepared("savepoint batch").run();
      for (const document of list) insert.run(document._id, JSON.stringify(document));
      if (list.length > 1) prepared("release batch").run();
    },
    update,
    updateEach: (collection, changes) => {
      for (const change of changes) update(collection, change);
    },
  };
}

function operationsOn(
  prepared: (text: string) => StatementSync,
  writes: Writes<unknown>,
): Operations {
  const documents = <T extends Document>(
    collection: Collection<T>,
    text: string,
    values: SQLInputValue[],
  ): T[] =>
    prepared(text)
      .all(...values)
      .map(({ doc }) => documentOf(collection, doc as string));
  const select = <T extends Document>(
    collection: Collection<T>,
    rest: string,
    ...values: SQLInputValue[]
  ): T[] =>
    documents(collection, `select ${resultOf(collection)} from ${collection.name} ${rest}`, values);
  return {
    get: async (collection, id) => select(collection, "where id = ?", id)[0],
    getMany: async (collection, ids) => select(collection, `where ${IN_LIST}`, JSON.stringify(ids)),
    range: async (collection, { from, to, limit }) =>
      select(collection, "where id >= ? and id < ? order by id limit ?", from, to, limit),
    lookUp: async (collection, { value, direction, limit }) => {
      const { equal, order } = collection.index!;
      const sorted = `order by ${member(order)} ${direction === 1 ? "asc" : "desc"}`;
      return select(collection, `where ${member(equal)} = ? ${sorted} limit ?`, value, limit);
    },
    countBelow: async ({ name }, ids, field, bound) => {
      const text = `select count(*) as n from ${name} where ${IN_LIST} and ${member(field)} < ?`;
      return Number(prepared(text).get(JSON.stringify(ids), bound)!["n"]);
    },
    insert: async (collection, list) => writes.insert(collection, list),
    update: async (collection, change) => writes.update(collection, change) === true,
    updateAndGet: async (collection, change) => {
      const text = `${updateOf(collection.name, change)} returning ${resultOf(collection)}`;
      return documents(collection, text, valuesOf(change))[0]!;
    },
    updateEach: async (collection, changes) => writes.updateEach(collection, changes),
    delete: async ({ name }, ids) =>
      prepared(`delete from ${name} where ${IN_LIST}`).run(JSON.stringify(ids)),
  };
}

/** Given several paths, `json_extract` parses the document once, and returns their values as one array. */
function resultOf({ fields }: Collection<Document>): string {
  return fields === undefined
    ? "doc"
    : `json_extract(doc, '$._id', '$.${fields.join("', '$.")}') as doc`;
}

function documentOf<T extends Document>({ fields }: Collection<T>, result: string): T {
  if (fields === undefined) return JSON.parse(result) as T;
  const values = JSON.parse(result) as unknown[];
  const document: Record<string, unknown> = { _id: values[0] };
  for (let at = 0; at < fields.length; at++) document[fields[at]!] = values[at + 1];
  return document as T;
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
