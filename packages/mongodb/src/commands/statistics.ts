/** Counts of documents and indexes. Sizes are left out: all collections share the files of one store. */
import { type RequestOf, aggregateRequest } from "@kvs/protocol";
import type { Command, Reply, Scope } from "../command.ts";
import { mongoError } from "./errors.ts";
import { Members, collectionOf, firstStage, membersOf } from "./members.ts";

const STAGE_MEMBERS: ReadonlySet<string> = new Set(["count", "storageStats"]);

export async function dbStats(command: Command, scope: Scope): Promise<Reply> {
  const collections = await scope.executor.execute({ type: "collections" }, scope.context);
  let [objects, indexes] = [0, 0];
  for (const { name } of collections) {
    const { count, nindexes } = await figuresOf(name, scope);
    objects += count;
    indexes += nindexes;
  }
  return { db: command.database, collections: collections.length, views: 0, objects, indexes };
}

export async function collStats(command: Command, scope: Scope): Promise<Reply> {
  const name = collectionOf(command);
  const found = await scope.executor.execute({ type: "collections", name }, scope.context);
  const figures = found.length === 0 ? { count: 0, nindexes: 0 } : await figuresOf(name, scope);
  return { ns: `${command.database}.${name}`, ...figures, capped: false };
}

async function figuresOf(
  collection: string,
  { executor, context }: Scope,
): Promise<{ readonly count: number; readonly nindexes: number }> {
  const count = await executor.execute({ type: "count", collection, query: {} }, context);
  const indexes = await executor.execute({ type: "indexes", collection }, context);
  return { count, nindexes: indexes.length };
}

/** Whether the pipeline of an `aggregate` begins with `$collStats`, as that of the shell's `stats()` does. */
export function asksForStats(command: Command): boolean {
  return firstStage(command, "$collStats") !== undefined;
}

/** The request for such a pipeline, with the figures in the place of its first stage. */
export async function statsRequest(
  command: Command,
  scope: Scope,
): Promise<RequestOf<"aggregate">> {
  const stage = Members.within(command.body.list("pipeline")![0]!, "pipeline");
  const asked = Members.within(
    stage.document("$collStats") ?? stage.missing("$collStats"),
    "$collStats",
  );
  asked.only(STAGE_MEMBERS);
  const { ns, ...figures } = await collStats(command, scope);
  if (figures["nindexes"] === 0) throw mongoError("NamespaceNotFound", `${ns as string} not found`);
  const stats = {
    ns,
    ...(asked.document("storageStats") && { storageStats: figures }),
    ...(asked.document("count") && { count: figures["count"] }),
  };
  const rest = (membersOf(command).value("pipeline") as object[]).slice(1);
  const request = aggregateRequest("", {
    pipeline: [{ $documents: { $literal: [stats] } }, ...rest],
  });
  if (request.type === "aggregate") return request;
  throw mongoError("CommandNotSupported", "the results of $collStats cannot be written");
}
