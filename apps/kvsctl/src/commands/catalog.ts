/** Databases and collections as a whole, and the settings of the change log. */
import { toJson } from "@kvs/codec/internal";
import { durationMsOf, formatSize } from "@kvs/env/internal";
import type {
  ChangeLogStatus,
  ChangeRetention,
  CollectionChanges,
  CollectionSizes,
  CreateCollectionOptions,
  Database,
  TimeSeriesOptions,
} from "@kvs/protocol";
import { askPerson } from "../ask-person.ts";
import { listWithSizes } from "../collection-sizes.ts";
import { CommandFailure, type Invocation, requireName } from "../invocation.ts";
import { withSource } from "../with-source.ts";
import { parseObject } from "../json-arguments.ts";
import { type Output, counted } from "../output.ts";
import { queryOptionsOf } from "./queries.ts";

export interface CollectionFlags {
  readonly collation?: string;
  readonly validator?: string;
  readonly level?: "strict" | "moderate" | "off";
  readonly action?: "error" | "warn";
  readonly insertionOrder?: boolean;
  readonly capped?: boolean;
  readonly size?: number;
  readonly max?: number;
  readonly timeField?: string;
  readonly metaField?: string;
  readonly granularity?: NonNullable<TimeSeriesOptions["granularity"]>;
  /** Seconds. */
  readonly bucketSpan?: number;
  /** Seconds, a duration, or `off`. */
  readonly expireAfter?: string;
}

export interface RetentionFlags {
  readonly mode?: ChangeLogStatus["mode"];
  readonly maxAge?: string;
  readonly maxBytes?: number;
}

/** Prints one name a line. */
export function listDatabases(invocation: Invocation): Promise<void> {
  const { output } = invocation;
  const list = async (names: readonly string[]): Promise<void> => {
    for (const name of names) await (output.isJson ? output.value({ name }) : output.line(name));
    if (names.length === 0 && output.isTerminal) await output.say("no databases contain data");
  };
  return withSource(invocation, async (database) => list(await database.databases()), {
    isOfStore: true,
  });
}

/** The name must repeat that of the URL, which may come from a variable that the caller has forgotten. */
export function dropDatabase(
  invocation: Invocation,
  name: string,
  { yes = false }: { readonly yes?: boolean },
): Promise<void> {
  const { output } = invocation;
  return withSource(invocation, async (database, folder) => {
    if (name !== database.name) {
      const selection = folder ? `--database ${name}` : `--url kvs://HOST:PORT/${name}`;
      const problem = `the selected database is ${database.name}, not ${name}`;
      throw new CommandFailure(`${problem}; add ${selection}`);
    }
    if (!yes) {
      const collections = counted((await database.collections()).length, "collection");
      const question = `delete all keys and ${collections} of ${name}? (y/N) `;
      const answer = await askPerson(question, "pass --yes to delete the database", false);
      if (!/^y(?:es)?$/i.test(answer.trim())) throw new CommandFailure("nothing was deleted");
    }
    const dropped = await database.dropDatabase();
    if (!dropped) process.exitCode = 1;
    await report(output, { dropped }, dropped ? `dropped ${name}` : `${name} contains no data`);
  });
}

/** Prints a table on a terminal, and one name a line into a pipe. */
export function listCollections(invocation: Invocation): Promise<void> {
  const { output } = invocation;
  return withSource(invocation, async (database) => {
    const showsSizes = output.isJson || output.isTerminal;
    const collections = await (showsSizes ? listWithSizes(database) : database.collections());
    if (output.isJson || !output.isTerminal) {
      for (const each of collections)
        await (output.isJson ? output.value(each) : output.line(each.name));
      return;
    }
    if (collections.length === 0) return output.say(`${database.name} has no collections`);
    const rows = collections.map(({ name, options, sizes }) => [
      name,
      ...sizeCells(sizes),
      Object.entries(options)
        .map(([option, value]) => `${option} ${toJson(value)}`)
        .join(", "),
    ]);
    await output.table(["name", "documents", "data size", "index size", "options"], rows);
  });
}

/** The cells are empty if the caller may not see the sizes. */
function sizeCells(sizes: CollectionSizes | undefined): string[] {
  if (sizes === undefined) return ["", "", ""];
  const indexBytes = [...sizes.indexBytes.values()].reduce((sum, bytes) => sum + bytes, 0);
  return [String(sizes.documentCount), formatSize(sizes.documentBytes), formatSize(indexBytes)];
}

export function createCollection(
  invocation: Invocation,
  name: string,
  flags: CollectionFlags,
): Promise<void> {
  requireName(name);
  const options = createOptionsOf(flags);
  return withSource(invocation, async (database) => {
    const created = await database.createCollection(name, options);
    const text = created ? `created ${name}` : `${name} already exists with these options`;
    await report(invocation.output, { created }, text);
  });
}

export function changeCollection(
  invocation: Invocation,
  name: string,
  flags: CollectionFlags,
): Promise<void> {
  const options = changesOf(flags);
  if (Object.keys(options).length === 0)
    throw new CommandFailure(
      "nothing to change; pass --validator, --level, --action, --size, --max, --expire-after or --granularity",
    );
  return withSource(invocation, async (database) => {
    const changed = await database.changeCollection(name, options);
    const text = changed ? `changed ${name}` : `${name} already has these options`;
    await report(invocation.output, { changed }, text);
  });
}

export function renameCollection(
  invocation: Invocation,
  name: string,
  to: string,
  { dropTarget = false }: { readonly dropTarget?: boolean },
): Promise<void> {
  return withSource(invocation, async (database) => {
    await database.renameCollection(name, to, { dropTarget });
    await report(invocation.output, { renamed: true }, `renamed ${name} to ${to}`);
  });
}

function createOptionsOf(flags: CollectionFlags): CreateCollectionOptions {
  const { insertionOrder, capped, timeField, metaField } = flags;
  const { timeseries, expireAfterSeconds, ...shared } = changesOf(flags);
  if (timeField === undefined && (metaField ?? timeseries ?? expireAfterSeconds) !== undefined) {
    const problem =
      "--meta-field, --granularity, --bucket-span and --expire-after apply only to a time series";
    throw new CommandFailure(`${problem}; add --time-field`);
  }
  return {
    ...shared,
    ...queryOptionsOf(flags),
    ...(insertionOrder === true && { insertionOrder }),
    ...(capped === true && { capped }),
    ...(timeField !== undefined && {
      timeseries: { timeField, ...(metaField !== undefined && { metaField }), ...timeseries },
    }),
    ...(typeof expireAfterSeconds === "number" && { expireAfterSeconds }),
  };
}

function secondsOf(text: string): number | "off" {
  if (text === "off") return text;
  const seconds = /^\d+$/.test(text) ? Number(text) : (durationMsOf(text) ?? Number.NaN) / 1000;
  if (Number.isSafeInteger(seconds)) return seconds;
  throw new CommandFailure(
    `--expire-after must be a number of seconds, a duration such as 30d, or off, but got ${text}`,
  );
}

function changesOf(flags: CollectionFlags): CollectionChanges {
  const { validator, level, action, size, max, granularity, bucketSpan, expireAfter } = flags;
  const timeseries = {
    ...(granularity !== undefined && { granularity }),
    ...(bucketSpan !== undefined && {
      bucketMaxSpanSeconds: bucketSpan,
      bucketRoundingSeconds: bucketSpan,
    }),
  };
  return {
    ...(size !== undefined && { size }),
    ...(max !== undefined && { max }),
    ...((granularity ?? bucketSpan) !== undefined && { timeseries }),
    ...(expireAfter !== undefined && { expireAfterSeconds: secondsOf(expireAfter) }),
    ...(validator !== undefined && {
      validator: parseObject(validator, 'a filter such as {"age":{"$gte":0}}'),
    }),
    ...(level !== undefined && { validationLevel: level }),
    ...(action !== undefined && { validationAction: action }),
  };
}

export function showChangeLog(invocation: Invocation): Promise<void> {
  return withSource(
    invocation,
    async (database) => printChangeLog(invocation.output, await database.changeRetention()),
    { isOfStore: true },
  );
}

export function setChangeLog(invocation: Invocation, flags: RetentionFlags): Promise<void> {
  const maxAgeMs = flags.maxAge === undefined ? undefined : durationMsOf(flags.maxAge);
  if (flags.maxAge !== undefined && maxAgeMs === undefined)
    throw new CommandFailure(
      `--max-age must be a duration such as 12h or 7d, but got ${flags.maxAge}`,
    );
  if ((flags.mode ?? maxAgeMs ?? flags.maxBytes) === undefined)
    throw new CommandFailure("nothing to change; pass --mode, --max-age or --max-bytes");
  const set = async (database: Database): Promise<void> => {
    const { mode, maxBytes } = flags;
    await database.setChangeRetention({ mode, maxAgeMs, maxBytes } as ChangeRetention);
    await printChangeLog(invocation.output, await database.changeRetention());
  };
  return withSource(invocation, set, { isOfStore: true });
}

function printChangeLog(output: Output, status: ChangeLogStatus): Promise<void> {
  const { mode, isOn, bytes, maxBytes, maxAgeMs } = status;
  const hours = Number((maxAgeMs / 3_600_000).toPrecision(4));
  const size = `${formatSize(bytes)} of at most ${formatSize(maxBytes)}`;
  const state = `${isOn ? "on" : "off"} (mode ${mode})`;
  return report(
    output,
    status,
    `the change log is ${state}; it uses ${size}, and keeps changes for up to ${hours} h`,
  );
}

function report(output: Output, value: object, text: string): Promise<void> {
  return output.isJson ? output.value(value) : output.say(text);
}
