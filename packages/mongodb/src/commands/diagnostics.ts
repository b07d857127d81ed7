/** `validate` and `$indexStats`. Each is about the node that is asked. */
import { type DocumentObject, toDate } from "@kvs/codec/internal";
import { type RequestOf, listedIndex } from "@kvs/protocol/internal";
import type { Command, Reply, Scope } from "../command.ts";
import { mongoError } from "./errors.ts";
import { ordinaryIndexes } from "./indexes.ts";
import { collectionOf, membersOf } from "./members.ts";
import { optionsOfStage, requestOver, withoutUndefined } from "./query.ts";

export async function validate(command: Command, { executor, context }: Scope): Promise<Reply> {
  membersOf(command).refuse("repair", "fixMultikey");
  const collection = collectionOf(command);
  const found = await executor.execute({ type: "validate", collection }, context);
  const { documentCount, damagedCount } = found;
  const indexes = [
    { name: "_id_", entryCount: documentCount, problem: undefined },
    ...found.indexes,
  ];
  const errors = indexes.flatMap(({ name, problem }) =>
    problem === undefined ? [] : [`the index ${name} ${problem}; drop it, and create it again`],
  );
  if (damagedCount > 0) errors.push(`${damagedCount} documents are damaged; restore a backup`);
  return {
    valid: errors.length === 0,
    repaired: false,
    ns: `${command.database}.${collection}`,
    warnings: [],
    errors,
    extraIndexEntries: [],
    missingIndexEntries: [],
    nInvalidDocuments: damagedCount,
    nrecords: documentCount,
    corruptRecords: [],
    nIndexes: indexes.length,
    keysPerIndex: new Map(indexes.map(({ name, entryCount }) => [name, entryCount])),
    indexDetails: new Map(
      indexes.map(({ name, problem }) => [name, { valid: problem === undefined }]),
    ),
  };
}

/** The request for a pipeline that begins with `$indexStats`. */
export async function indexStatsRequest(
  command: Command,
  scope: Scope,
): Promise<RequestOf<"aggregate">> {
  const { executor, context, isInTransaction } = scope;
  if (isInTransaction)
    throw mongoError(
      "OperationNotSupportedInTransaction",
      "$indexStats cannot be used in a transaction",
    );
  if (optionsOfStage(command, "$indexStats", "Location28803").names.length > 0)
    throw mongoError("Location28803", "the value of $indexStats must be an empty document");
  const collection = collectionOf(command);
  const { sinceMs, indexes } = await executor.execute({ type: "indexUsage", collection }, context);
  if (indexes.length === 0) return requestOver(command, []);
  const { nodeName: host } = await executor.execute({ type: "clusterStatus" }, context);
  const described = await ordinaryIndexes(collection, scope);
  const stats = described.map((index): DocumentObject => {
    const count = indexes.find(({ name }) => name === index.name)?.count ?? 0;
    const spec = withoutUndefined(listedIndex(index));
    const accesses = { ops: BigInt(count), since: toDate(Math.floor(sinceMs)) };
    const building = index.state === "building" || undefined;
    return withoutUndefined({ name: index.name, key: spec["key"], host, accesses, spec, building });
  });
  return requestOver(command, stats);
}
