/** The options `timeseries` and `expireAfterSeconds` of a collection. */
import { entriesOf, isDocument, toPlain } from "@kvs/codec/internal";
import { quote } from "@kvs/env/internal";
import {
  type CollectionChanges,
  type CreateCollectionOptions,
  type GatewayCollectionOptions,
  type TimeSeriesOptions,
  protocolError,
} from "@kvs/protocol/internal";
import type { IndexKind, NamedDefinition } from "../index-kind.ts";

type Options = CreateCollectionOptions & GatewayCollectionOptions;
type SeriesOptions = Pick<Options, "timeseries" | "expireAfterSeconds">;

/** As in MongoDB: the longest time that a bucket covers, in seconds. */
const SPANS: ReadonlyMap<unknown, number> = new Map([
  ["seconds", 3600],
  ["minutes", 86_400],
  ["hours", 2_592_000],
]);
const SPAN_SECONDS_MAX = 31_536_000;
const SPAN_NAMES = ["granularity", "bucketMaxSpanSeconds", "bucketRoundingSeconds"];
const NAMES = ["timeField", "metaField", ...SPAN_NAMES];

/** The options in the one form in which they are stored, which is how MongoDB lists them. @throws {KvsError} `BAD_OPTION`. */
export function storedSeriesOptions(options: Options): SeriesOptions {
  const { timeseries, expireAfterSeconds } = options;
  if (timeseries === undefined) {
    if (expireAfterSeconds === undefined) return {};
    const message =
      'only a time series accepts "expireAfterSeconds" as a collection option; ' +
      "for other collections, set it on an index";
    throw seriesError(message, 72);
  }
  refuseOthers(options);
  const given = membersOf(timeseries, NAMES);
  if (given.timeField === undefined)
    throw seriesError(
      '"timeseries" requires "timeField", the name of the field that holds the date',
      40_414,
    );
  const timeField = checkedField("timeField", given.timeField);
  const metaField =
    given.metaField === undefined ? undefined : checkedField("metaField", given.metaField);
  if (metaField === timeField || metaField === "_id")
    throw seriesError('"metaField" must not be _id or the same as "timeField"', 72);
  return {
    timeseries: { timeField, ...(metaField !== undefined && { metaField }), ...checkedSpan(given) },
    ...(expireAfterSeconds !== undefined && {
      expireAfterSeconds: checkedExpiry(expireAfterSeconds),
    }),
  };
}

function refuseOthers(options: Options): void {
  const { capped, validator, viewOn, clusteredName, insertionOrder } = options;
  const others = { capped, validator, viewOn, clusteredIndex: clusteredName, insertionOrder };
  for (const [name, value] of Object.entries(others)) {
    const isEmpty = isDocument(value) && entriesOf(value).length === 0;
    if (value !== undefined && value !== false && !isEmpty)
      throw seriesError(`a time series does not support the option "${name}"`, 72);
  }
}

/** What `changeCollection` makes of these two options. @throws {KvsError} `BAD_OPTION`. */
export function changedSeriesOptions(
  own: SeriesOptions | undefined,
  { timeseries, expireAfterSeconds = own?.expireAfterSeconds }: CollectionChanges,
): SeriesOptions {
  const before = own?.timeseries;
  if (before === undefined) {
    if ((timeseries ?? expireAfterSeconds) === undefined) return {};
    const message =
      'the collection is not a time series; set "expireAfterSeconds" on an index instead';
    throw seriesError(
      timeseries ? "an existing collection cannot be converted to a time series" : message,
      72,
    );
  }
  const { timeField, metaField } = before;
  const span = checkedSpan(timeseries === undefined ? before : membersOf(timeseries, SPAN_NAMES));
  if (span.bucketMaxSpanSeconds! < before.bucketMaxSpanSeconds!)
    throw seriesError("the granularity of a time series can only be changed to a coarser one", 72);
  return {
    timeseries: { timeField, metaField, ...span },
    expireAfterSeconds: expireAfterSeconds === "off" ? undefined : expireAfterSeconds,
  } as SeriesOptions;
}

/** An index of a time series has no rows of its own, so it must not promise anything. @throws {KvsError} `BAD_OPTION`. */
export function checkSeriesIndex(definition: NamedDefinition, kind: IndexKind): void {
  if (definition.unique === true) throw seriesError("a time series cannot have a unique index", 72);
  if (definition.expireAfterSeconds !== undefined)
    throw seriesError(
      'an index on a time series does not support "expireAfterSeconds"; set it on the collection instead',
      72,
    );
  if (kind.isPacked === true || kind.name === "text")
    throw seriesError(`a time series cannot have a ${kind.name} index; use another collection`, 72);
}

function membersOf(given: unknown, names: readonly string[]): Partial<TimeSeriesOptions> {
  if (!isDocument(given))
    throw seriesError('"timeseries" must be an object, such as {timeField: "at"}', 14);
  const members = toPlain(given) as Partial<TimeSeriesOptions>;
  const unknown = Object.keys(members).find((name) => !names.includes(name));
  if (unknown === undefined) return members;
  throw seriesError(
    `unknown option ${quote(unknown)} in "timeseries"; expected one of ${names.join(", ")}`,
    40_415,
  );
}

function checkedField(option: string, name: unknown): string {
  if (typeof name !== "string") throw seriesError(`"${option}" must be a field name`, 14);
  if (name !== "" && !name.includes(".") && !name.startsWith("$")) return name;
  const message = `"${option}" must be the name of a top-level field, with no dot and no leading $`;
  throw seriesError(message, name.startsWith("$") ? 2 : 72);
}

function checkedSpan(given: Partial<TimeSeriesOptions>): Partial<TimeSeriesOptions> {
  const [span, rounding] = (["bucketMaxSpanSeconds", "bucketRoundingSeconds"] as const).map(
    (name) =>
      given[name] === undefined ? undefined : integer(name, given[name], 1, SPAN_SECONDS_MAX),
  );
  if (given.granularity === undefined && span !== undefined && span === rounding)
    return { bucketRoundingSeconds: span, bucketMaxSpanSeconds: span };
  const { granularity = "seconds" } = given;
  const usual = SPANS.get(granularity);
  if (usual === undefined)
    throw seriesError('"granularity" must be "seconds", "minutes" or "hours"', 2);
  if (rounding === undefined && (span ?? usual) === usual)
    return { granularity, bucketMaxSpanSeconds: usual };
  const message =
    'specify either "granularity", or both "bucketMaxSpanSeconds" and "bucketRoundingSeconds" with the same value';
  throw seriesError(message, 72);
}

function checkedExpiry(given: unknown): number {
  const seconds = typeof given === "string" ? Number.NaN : Math.trunc(Number(given ?? Number.NaN));
  if (seconds >= 0 && seconds <= Number.MAX_SAFE_INTEGER) return seconds;
  throw seriesError('"expireAfterSeconds" must be a non-negative number', 72);
}

function integer(name: string, given: unknown, lowest: number, highest: number): number {
  const isNumber = typeof given !== "string" && typeof given !== "boolean" && given !== null;
  const number = isNumber ? Number(given) : Number.NaN;
  if (Number.isInteger(number) && number >= lowest && number <= highest) return number;
  throw seriesError(`"${name}" must be an integer from ${lowest} to ${highest}`, isNumber ? 2 : 14);
}

/** Refuses an option or a request that does not fit a time series. */
export function seriesError(message: string, mongoCode: number): Error {
  return protocolError("BAD_OPTION", message, { details: { mongoCode } });
}
