/** The options of time series, as MongoDB's commands spell them. The database checks their values. */
import { encodeDocument } from "@kvs/codec";
import { isKvsError } from "@kvs/env";
import {
  type CollectionChanges,
  type CreateCollectionOptions,
  Encoded,
  type TimeSeriesOptions,
} from "@kvs/protocol";
import type { Scope } from "../command.ts";
import { mongoError } from "./errors.ts";
import { Members } from "./members.ts";

/** With the name of a time series behind it, this names the collection in which MongoDB keeps the buckets. */
export const BUCKETS_PREFIX = "system.buckets.";

const SPANS = ["bucketMaxSpanSeconds", "bucketRoundingSeconds"];
/** The members of `create` that MongoDB refuses beside `timeseries`, and that the database would not see or not mind. */
const NOT_OF_SERIES =
  "validator validationLevel validationAction idIndex clusteredIndex changeStreamPreAndPostImages";

/** Of `create`. */
export function seriesOptions(members: Members): CreateCollectionOptions {
  const other = NOT_OF_SERIES.split(" ").find((name) => members.stored(name) !== undefined);
  if (other !== undefined && members.document("timeseries") !== undefined)
    throw mongoError("InvalidOptions", `a time series cannot have the option ${other}`);
  return { ...timeseriesOf(members), ...expiryOf(members) };
}

/** Of `collMod`. */
export function seriesChanges(members: Members): CollectionChanges {
  members.boolean("timeseriesBucketsMayHaveMixedSchemaData"); // a bucket of KVS always may
  const expireAfterSeconds = members.value("expireAfterSeconds");
  if (typeof expireAfterSeconds !== "string")
    return { ...timeseriesOf(members), ...expiryOf(members) };
  if (expireAfterSeconds === "off") return { ...timeseriesOf(members), expireAfterSeconds };
  throw mongoError("InvalidOptions", 'expireAfterSeconds must be a number or "off"');
}

/** Numbers of any type become plain ones. */
function timeseriesOf(members: Members): Pick<CreateCollectionOptions, "timeseries"> {
  const given = members.document("timeseries");
  if (given === undefined) return {};
  const options = Members.within(given, "timeseries");
  const entries = options.names
    .filter((name) => options.stored(name) !== undefined)
    .map((name) => [name, SPANS.includes(name) ? options.integer(name, 1) : options.value(name)]);
  return { timeseries: Object.fromEntries(entries) as TimeSeriesOptions };
}

function expiryOf(members: Members): Pick<CreateCollectionOptions, "expireAfterSeconds"> {
  const expireAfterSeconds = members.integer("expireAfterSeconds", -Infinity);
  if (expireAfterSeconds === undefined) return {};
  if (expireAfterSeconds >= 0) return { expireAfterSeconds };
  throw mongoError("InvalidOptions", "expireAfterSeconds cannot be less than 0");
}

/**
 * MongoDB gives a new time series an index of its series and time, which applications name in hints. The buckets are found
 * that way with or without it, so a caller who may not create indexes goes without.
 */
export async function createSeriesIndex(
  collection: string,
  { metaField, timeField }: TimeSeriesOptions,
  { executor, context }: Scope,
): Promise<void> {
  if (metaField === undefined) return;
  const key = [metaField, timeField].map((field) => [field, 1]);
  const definition = new Encoded(encodeDocument({ key }));
  try {
    await executor.execute({ type: "createIndex", collection, definition }, context);
  } catch (error) {
    if (!isKvsError(error, "FORBIDDEN")) throw error;
  }
}
