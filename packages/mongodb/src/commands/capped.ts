/** The options of capped collections, as MongoDB's commands spell them. */
import type { CollectionChanges, CreateCollectionOptions } from "@kvs/protocol";
import { mongoError } from "./errors.ts";
import type { Members } from "./members.ts";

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

function limitsOf(members: Members, sizeName: string, maxName: string): CollectionChanges {
  const [size, max] = [members.integer(sizeName, 1), members.integer(maxName, -Infinity)];
  return {
    ...(size !== undefined && { size }),
    ...(max !== undefined && { max: max > 0 ? max : NO_MAX }),
  };
}
