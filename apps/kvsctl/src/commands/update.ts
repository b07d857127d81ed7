import type { ConnectedDatabase } from "@kvs/client";
import { type AnyDocument, entriesOf } from "@kvs/codec/internal";
import { KvsError, isKvsError } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import type { Database, UpdateResult } from "@kvs/protocol";
import type { DataFolder } from "../data-folder.ts";
import { documentsOf, filterOf, idAsText, resolveId } from "../document-ids.ts";
import { type Guard, guardedDatabase } from "../guarded-database.ts";
import {
  CommandFailure,
  EXIT_INTERRUPTED,
  type Invocation,
  noteIfMissing,
  requireName,
} from "../invocation.ts";
import { withSource } from "../with-source.ts";
import { parseList, parseObjectOrList } from "../json-arguments.ts";
import { counted } from "../output.ts";
import { killOwnOperations, uniqueClientName } from "../own-operations.ts";
import { parseFilter, reportById } from "./change-documents.ts";
import { type QueryFlags, queryOptionsOf } from "./queries.ts";

export interface UpdateFlags extends QueryFlags {
  readonly filter?: string;
  readonly many?: boolean;
  readonly inParts?: boolean;
  readonly upsert?: boolean;
  readonly arrayFilters?: string;
}

type Change = AnyDocument | AnyDocument[];

/**
 * Applies operators or a pipeline to the document with an id, or to what `--filter` finds. Exit code 1 if there is no such
 * document, except with `--many`. Ctrl-C stops the update.
 */
export function update(
  invocation: Invocation,
  { collection, id }: { readonly collection: string; readonly id?: string | undefined },
  text: string,
  flags: UpdateFlags = {},
): Promise<void> {
  requireName(collection);
  const change = parseChange(text);
  const filter = flags.filter === undefined ? undefined : parseFilter(flags.filter);
  const options = {
    ...queryOptionsOf(flags),
    ...(flags.upsert === true && { upsert: true }),
    ...(flags.arrayFilters !== undefined && {
      arrayFilters: parseList(flags.arrayFilters, 'filters such as [{"item.count":{"$gt":5}}]'),
    }),
  };
  return withKillableDatabase(invocation, async (database) => {
    const documents = documentsOf(database, collection);
    if (filter !== undefined) {
      const result = await (flags.many === true
        ? documents.updateMany(filter, change, { ...options, atomic: flags.inParts !== true })
        : documents.updateOne(filter, change, options));
      const isNone = result.matchedCount + result.upsertedCount === 0;
      if (isNone) await noteIfMissing(database, collection);
      if (isNone && flags.many !== true) process.exitCode = 1;
      return reportCounts(invocation, result);
    }
    const named = await resolveId(documents, id!);
    const result = await documents.updateOne(filterOf(named), change, options);
    const done = result.upsertedCount > 0 ? "inserted" : "updated";
    const isDone = result.matchedCount + result.upsertedCount > 0;
    return reportById(invocation, isDone, { collection, id: id!, done });
  });
}

/**
 * After Ctrl-C, waits for the response, which says whether the update took effect. A second Ctrl-C
 * does not wait. The owner of a shared folder cannot be asked to stop the update.
 */
function withKillableDatabase(
  invocation: Invocation,
  body: (database: Database) => Promise<void>,
): Promise<void> {
  const name = uniqueClientName("update");
  const run = async (database: Database, folder?: DataFolder): Promise<void> => {
    const killer = new AbortController();
    const kill = killer.signal;
    let killing: Promise<unknown> | undefined;
    const stop = (): void => {
      const doing = folder?.isShared === true ? "waiting for" : "stopping";
      process.stderr.write(
        `kvsctl: ${doing} the update; press Ctrl-C again to exit without waiting\n`,
      );
      killer.abort(new KvsError("OPERATION_KILLED", "stopped by Ctrl-C", { outcome: "none" }));
      if (folder === undefined) killing = killOwnOperations(database as ConnectedDatabase, name);
    };
    const killable: Guard = (request, context, inner) =>
      inner.execute(request, { ...context, kill });
    process.once("SIGINT", stop);
    try {
      await body(folder ? guardedDatabase(createNodeEnvironment(), database, killable) : database);
    } catch (error) {
      if (!kill.aborted || !isKvsError(error, "OPERATION_KILLED")) throw error;
      const written = Number(error.details["written"] ?? 0);
      const effect = written === 0 ? "nothing was" : `${counted(written, "document")} had been`;
      process.stderr.write(`kvsctl: stopped; ${effect} changed\n`);
      process.exitCode = EXIT_INTERRUPTED;
    } finally {
      process.off("SIGINT", stop);
      await killing;
    }
  };
  return withSource(invocation, run, { connection: { name } });
}

function parseChange(text: string): Change {
  const change = parseObjectOrList(text, 'a change such as {"$set":{"age":37}}');
  if (Array.isArray(change)) return change;
  const names = entriesOf(change).map(([name]) => name);
  if (names.length > 0 && names.every((name) => name.startsWith("$"))) return change;
  const advice = "to replace the whole document, use kvsctl replace";
  throw new CommandFailure(`an update must use operators, such as {"$set":{"age":37}}; ${advice}`);
}

async function reportCounts({ output }: Invocation, result: UpdateResult<unknown>): Promise<void> {
  if (output.isJson) return output.value(result);
  const { matchedCount, modifiedCount, upsertedCount, upsertedId } = result;
  if (upsertedCount > 0) return output.say(`inserted ${idAsText(upsertedId as never)}`);
  return output.say(`matched ${counted(matchedCount, "document")}, changed ${modifiedCount}`);
}
