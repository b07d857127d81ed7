import { type DocumentValue, entriesOf, memberOf } from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import type { Database } from "@kvs/protocol";
import { confirmDeletion } from "../ask-person.ts";
import {
  type Documents,
  deleteById,
  documentsOf,
  filterOf,
  hasId,
  optionsOf,
  replaceById,
  resolveId,
} from "../document-ids.ts";
import {
  CUT_OFF_CODES,
  CommandFailure,
  EXIT_INTERRUPTED,
  type Invocation,
  missingCollection,
} from "../invocation.ts";
import { withSource } from "../with-source.ts";
import { parseObject } from "../json-arguments.ts";
import { counted } from "../output.ts";

/** Documents deleted at once: enough to keep the log busy, and little to do again if others are in the way. */
const BATCH_DOCUMENTS = 256;

export interface ReplaceFlags {
  readonly upsert?: boolean;
}

/** Puts a document in the place of the one with this id; exit code 1 if there is none. */
export function replace(
  invocation: Invocation,
  target: { readonly collection: string; readonly id: string },
  document: string,
  { upsert = false }: ReplaceFlags,
): Promise<void> {
  const { collection, id } = target;
  const replacement = parseObject(document, 'a document such as {"name":"Ada"}');
  return withSource(invocation, async (database) => {
    const documents = documentsOf(database, collection);
    const isDone = await replaceById(
      documents,
      await resolveId(documents, id),
      replacement,
      upsert,
    );
    await reportById(invocation, isDone, { ...target, done: "replaced" });
  });
}

export async function reportById(
  { output }: Invocation,
  isDone: boolean,
  {
    collection,
    id,
    done,
  }: { readonly collection: string; readonly id: string; readonly done: string },
): Promise<void> {
  if (!isDone) process.exitCode = 1;
  if (output.isJson) await output.value({ [done]: isDone });
  else await output.say(isDone ? `${done} ${id}` : `document ${id} not found in ${collection}`);
}

export interface DeleteFlags {
  readonly filter?: string;
  /** Asks nothing. */
  readonly yes?: boolean;
}

/** Deletes documents by their ids, exit code 1 if one is absent; or all that a filter finds. */
export function deleteDocuments(
  invocation: Invocation,
  collection: string,
  ids: readonly string[],
  flags: DeleteFlags,
): Promise<void> {
  if (flags.filter !== undefined && ids.length === 0) {
    const filter = parseFilter(flags.filter);
    return withSource(invocation, async (database) => {
      await deleteFound(invocation, database, { collection, filter }, flags);
    });
  }
  if (flags.filter !== undefined || ids.length === 0) {
    throw new CommandFailure(
      'specify either document ids or a filter, such as --filter \'{"age":{"$lt":3}}\'',
    );
  }
  return withSource(invocation, async (database) => {
    const documents = documentsOf(database, collection);
    const named = await Promise.all(ids.map((word) => resolveId(documents, word)));
    for (const id of named) {
      if (typeof id !== "string" || !id.startsWith("{") || (await hasId(documents, id))) continue;
      throw new CommandFailure(
        `no document has the id ${id}; to delete by a filter, pass it with --filter`,
      );
    }
    const results = await Promise.all(named.map((id) => deleteById(documents, id)));
    const missing = ids.filter((_id, at) => results[at] === false);
    if (missing.length > 0) process.exitCode = 1;
    if (missing.length > 0 && !invocation.output.isJson)
      process.stderr.write(`kvsctl: not found in ${collection}: ${missing.join(", ")}\n`);
    await sayDeleted(invocation, ids.length - missing.length);
  });
}

export function parseFilter(text: string): object {
  const filter = parseObject(text, 'a filter such as {"age":{"$lt":3}}');
  if (entriesOf(filter).length !== 1 || memberOf(filter, "filter") === undefined) return filter;
  throw new CommandFailure(
    'pass the conditions directly, without a "filter" wrapper: --filter \'{"age":3}\'',
  );
}

/** Deletes all documents of a collection. */
export function empty(
  invocation: Invocation,
  collection: string,
  flags: DeleteFlags,
): Promise<void> {
  return withSource(invocation, async (database) => {
    await deleteFound(invocation, database, { collection, filter: undefined }, flags);
  });
}

/** Drops a collection, in one commit where the server can: a backup then has it whole at the version before. */
export function drop(
  invocation: Invocation,
  collection: string,
  flags: DeleteFlags,
): Promise<void> {
  return withSource(invocation, async (database) => {
    const found = { collection, filter: undefined };
    if (!(await isConfirmed(database, found, flags))) return;
    const count = await database.collection(collection).count();
    await database.collection(collection).drop();
    await sayDeleted(invocation, count);
    await invocation.output.say(`dropped ${collection}`);
  });
}

interface Found {
  readonly collection: string;
  /** `undefined`: all documents. */
  readonly filter: object | undefined;
}

async function deleteFound(
  invocation: Invocation,
  database: Database,
  found: Found,
  flags: DeleteFlags,
): Promise<void> {
  if (!(await isConfirmed(database, found, flags))) return;
  const { collection, filter = {} } = found;
  if ((await optionsOf(database, collection)).timeseries === undefined) {
    await deleteConfirmed(invocation, database, found);
    return;
  }
  // The points of a time series cannot be deleted by id.
  const deleted = await database.collection(collection).deleteMany(filter, { atomic: false });
  await sayDeleted(invocation, deleted.deletedCount);
}

async function isConfirmed(
  database: Database,
  found: Found,
  { yes = false }: DeleteFlags,
): Promise<boolean> {
  const problem = await missingCollection(database, found.collection);
  if (problem !== undefined) throw new CommandFailure(`${problem}; nothing was deleted`);
  return yes || (await isWanted(database, found));
}

async function deleteConfirmed(
  invocation: Invocation,
  database: Database,
  found: Found,
): Promise<void> {
  const deletion = new Deletion(database, found);
  const stop = (): void => deletion.stop();
  process.on("SIGINT", stop);
  try {
    await deletion.run();
  } catch (error) {
    if (deletion.count > 0) process.stderr.write(`kvsctl: ${howFar(deletion)}\n`);
    throw error;
  } finally {
    process.off("SIGINT", stop);
  }
  await sayDeleted(invocation, deletion.count);
  if (!deletion.isStopped) return;
  process.stderr.write(`kvsctl: stopped; ${howFar(deletion)}\n`);
  process.exitCode = EXIT_INTERRUPTED;
}

function howFar({ count }: Deletion): string {
  return `${counted(count, "document")} deleted so far; run the same command again to continue`;
}

/** Says how many documents it is about, and asks. @throws {CommandFailure} if nobody can answer. */
async function isWanted(database: Database, found: Found): Promise<boolean> {
  let count = 0;
  for await (const _id of idsOf(database, found)) count++;
  if (count === 0) return true; // it says so at its end
  return confirmDeletion(`${counted(count, "document")} from ${found.collection}`);
}

/** The ids of what a filter finds, as of one moment. */
async function* idsOf(
  database: Database,
  { collection, filter }: Found,
): AsyncGenerator<DocumentValue, void, undefined> {
  const query = { ...(filter === undefined ? {} : { filter }), projection: { _id: 1 } } as const;
  for await (const found of database.collection(collection).find(query, { exact: true }))
    yield memberOf(found, "_id")!;
}

/**
 * Deletes what a filter finds, some documents at a time, each only if it still matches when it goes. Memory: the ids of
 * one step. Interrupted at any moment, the same deletion finds what is left.
 */
class Deletion {
  readonly #database: Database;
  readonly #found: Found;
  count = 0;
  isStopped = false;

  constructor(database: Database, found: Found) {
    this.#database = database;
    this.#found = found;
  }

  /** Ends after the documents that are being deleted. */
  stop(): void {
    this.isStopped = true;
  }

  async run(): Promise<void> {
    for (;;) {
      const before = this.count;
      try {
        await this.#walk();
        return;
      } catch (error) {
        // What was deleted is not found any more.
        const isGone = isKvsError(error, ...CUT_OFF_CODES);
        if (!isGone || error.outcome === "unknown" || this.count === before) throw error;
      }
    }
  }

  async #walk(): Promise<void> {
    let batch: DocumentValue[] = [];
    for await (const id of idsOf(this.#database, this.#found)) {
      batch.push(id);
      if (batch.length < BATCH_DOCUMENTS) continue;
      await this.#delete(batch);
      batch = [];
      if (this.isStopped) return;
    }
    await this.#delete(batch);
  }

  async #delete(ids: readonly DocumentValue[]): Promise<void> {
    const { collection, filter } = this.#found;
    if (filter === undefined) {
      // One commit for the batch, because the log of a backup does not list deletions of single documents.
      this.count += await this.#database
        .transaction((tx) => deleteAll(documentsOf(tx, collection), ids), {
          isolation: "read-committed",
        })
        .catch((error: unknown) => {
          if (!isKvsError(error, "TXN_TOO_LARGE", "TXN_BATCH_TOO_LARGE")) throw error;
          return deleteAll(documentsOf(this.#database, collection), ids);
        });
      return;
    }
    this.count += await this.#database.transaction(async (tx) => {
      const documents = documentsOf(tx, collection);
      // Others may have changed some since the walk began.
      const matches = await Promise.all(
        ids.map((id) => documents.count({ ...filterOf(id), $and: [filter] })),
      );
      return deleteAll(
        documents,
        ids.filter((_id, at) => matches[at] === 1),
      );
    });
  }
}

/** Returns how many of them were there. */
async function deleteAll(documents: Documents, ids: readonly DocumentValue[]): Promise<number> {
  const results = await Promise.all(ids.map((id) => deleteById(documents, id)));
  return results.filter(Boolean).length;
}

async function sayDeleted({ output }: Invocation, count: number): Promise<void> {
  if (output.isJson) await output.value({ deleted: count });
  else await output.say(`deleted ${counted(count, "document")}`);
}
