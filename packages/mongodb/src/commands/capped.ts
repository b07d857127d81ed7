/** The options of capped collections, as MongoDB's commands spell them, and the command that copies a collection into one. */
import { quote } from "@kvs/env/internal";
import {
  type CollectionChanges,
  type CreateCollectionOptions,
  aggregateRequest,
  encodeCatalogOptions,
} from "@kvs/protocol/internal";
import type { Command, Reply, Scope } from "../command.ts";
import { mongoError } from "./errors.ts";
import { afterEffect, noCollection } from "./indexes.ts";
import { type Members, collectionOf, membersOf } from "./members.ts";

/** What MongoDB stores for a `max` that is not positive. */
const NO_MAX: number = 2 ** 31 - 1;

/** Of `create`. The database checks the limits. */
export function cappedOptions(members: Members): CreateCollectionOptions {
  const limits = limitsOf(members, "size", "max");
  if (members.flag("capped") !== true) return limits;
  if (members.stored("clusteredIndex") !== undefined)
    throw mongoError("InvalidOptions", "a clustered collection cannot be capped");
  return { capped: true, ...limits };
}

/** Of `collMod`. */
export function cappedChanges(members: Members): CollectionChanges {
  return limitsOf(members, "cappedSize", "cappedMax");
}

/** As in MongoDB, the copy has the options of its source, also its `max`, and only the index of `_id`. It stays empty if copying fails. */
export async function cloneCollectionAsCapped(
  command: Command,
  { executor, context }: Scope,
): Promise<Reply> {
  const members = membersOf(command);
  const name = collectionOf(command);
  const collection = members.text("toCollection") ?? members.missing("toCollection");
  const [source] = await executor.execute({ type: "collections", name }, context);
  if (source === undefined) throw noCollection(command);
  const { uuid: _uuid, clusteredName: _name, size: _size, ...kept } = source.options;
  if ((kept.viewOn ?? kept.timeseries) !== undefined)
    throw mongoError(
      "CommandNotSupportedOnView",
      `${quote(name)} is a view or a time series, so it cannot be converted to a capped collection`,
    );
  const options = encodeCatalogOptions({
    ...kept,
    capped: true,
    ...limitsOf(members, "size", "max"),
  });
  const made = await executor.execute({ type: "createCollection", collection, options }, context);
  if (made !== "created")
    throw mongoError(
      "NamespaceExists",
      `collection ${quote(collection)} already exists; choose a different name for "toCollection"`,
    );
  // The copy has the validator, which older documents may not meet.
  const copy = aggregateRequest(name, { pipeline: [{ $out: collection }], bypassValidation: true });
  try {
    await executor.execute(copy, context);
  } catch (error) {
    throw afterEffect(error);
  }
  return {};
}

function limitsOf(
  members: Members,
  sizeName: string,
  maxName: string,
): Pick<CollectionChanges, "size" | "max"> {
  const [size, max] = [members.integer(sizeName, 1), members.integer(maxName, -Infinity)];
  return {
    ...(size !== undefined && { size }),
    ...(max !== undefined && { max: max > 0 ? max : NO_MAX }),
  };
}
