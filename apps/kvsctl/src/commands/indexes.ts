import { entriesOf, toJson, toPlain } from "@kvs/codec/internal";
import { formatSize, isKvsError } from "@kvs/env/internal";
import type { Database, IndexDescription, IndexFields, IndexOptions } from "@kvs/protocol";
import { listWithSizes } from "../collection-sizes.ts";
import { CommandFailure, type Invocation, noteIfMissing, requireName } from "../invocation.ts";
import { withSource } from "../with-source.ts";
import { parseObject } from "../json-arguments.ts";

export interface IndexFlags {
  readonly name?: string;
  readonly unique?: boolean;
  readonly sparse?: boolean;
  readonly filter?: string;
  /** Seconds. */
  readonly expireAfter?: number;
  readonly collation?: string;
  readonly search?: boolean;
  readonly language?: string;
  /** The number of dimensions. */
  readonly vector?: number;
  readonly similarity?: IndexOptions["similarity"];
  /** JSON, for the options that have no flag, such as those of one kind of index. A flag wins. */
  readonly options?: string;
}

/** Creates an index, and waits until it is built. @param fields One path, or JSON; with `--search`, paths between commas. */
export function createIndex(
  invocation: Invocation,
  collection: string,
  fields: string,
  flags: IndexFlags,
): Promise<void> {
  requireName(collection);
  const { filter, expireAfter, collation, name, unique, sparse } = flags;
  const { language, vector, similarity } = flags;
  const key = parseFields(fields, flags);
  const options = {
    ...(flags.options !== undefined && parseOptions(flags.options)),
    ...(name !== undefined && { name }),
    ...(unique === true && { unique }),
    ...(sparse === true && { sparse }),
    ...(language !== undefined && { language }),
    ...(vector !== undefined && { dimensions: vector }),
    ...(similarity !== undefined && { similarity }),
    ...(filter !== undefined && {
      partialFilter: parseObject(filter, 'a filter such as {"active":true}'),
    }),
    ...(expireAfter !== undefined && { expireAfterSeconds: expireAfter }),
    ...(collation !== undefined && {
      collation: parseObject(collation, 'a collation such as {"locale":"en","strength":2}'),
    }),
  };
  const { output } = invocation;
  return withSource(invocation, async (database) => {
    const made = await database.collection(collection).createIndex(key, options);
    await (output.isJson ? output.value({ name: made }) : output.say(`index ${made} is ready`));
  });
}

function parseOptions(text: string): IndexOptions {
  const options = parseObject(text, 'options such as {"weights":{"title":10}}');
  return Object.fromEntries(entriesOf(options));
}

/** As pairs, which keep the order of names that are integers. */
function parseFields(text: string, { search, vector }: IndexFlags): IndexFields {
  if (!/^\s*[[{]/u.test(text)) {
    if (search === true) return text.split(",").map((path) => [path.trim(), "search"] as const);
    return vector === undefined ? text : [[text, "vector"]];
  }
  const fields = parseObject(text, 'fields such as {"country":1,"size":-1}');
  return entriesOf(fields).map(([path, order]) => [path, toPlain(order)]) as IndexFields;
}

export function listIndexes(invocation: Invocation, collection: string): Promise<void> {
  const { output } = invocation;
  return withSource(invocation, async (database) => {
    const indexes = await database.collection(collection).indexes();
    if (indexes.length === 1) await noteIfMissing(database, collection);
    const sizes = await indexSizesOf(database, collection);
    if (!output.isJson) {
      const rows = indexes.map((index) => rowOf(index, sizes?.get(index.name)));
      return output.table(["name", "fields", "options", "state", "size"], rows);
    }
    for (const index of indexes) {
      const bytes = sizes?.get(index.name);
      await output.value({ ...index, ...(bytes !== undefined && { bytes }) });
    }
  });
}

/** Returns `undefined` if the caller may list the indexes, but not see their sizes. */
async function indexSizesOf(
  database: Database,
  collection: string,
): Promise<ReadonlyMap<string, number> | undefined> {
  try {
    return (await listWithSizes(database, collection))[0]?.sizes?.indexBytes;
  } catch (error) {
    if (isKvsError(error, "FORBIDDEN")) return undefined;
    throw error;
  }
}

function rowOf(index: IndexDescription, bytes: number | undefined): string[] {
  const { name, key, state, definition, analyzerVersion: _version, ...options } = index;
  const words = Object.entries(briefly(options, definition)).map(([option, value]) =>
    value === true ? option : `${option} ${toJson(value)}`,
  );
  return [name, toJson(key), words.join(", "), state, bytes === undefined ? "" : formatSize(bytes)];
}

/** The definition of a search or vector index is long, and the table cuts its cells. So what tells most comes first. */
function briefly(options: object, definition: object = {}): object {
  const { fields = [], ...rest } = definition as { fields?: Readonly<Record<string, unknown>>[] };
  const vector = [fields].flat().find(({ type }) => type === "vector");
  const ofVector = vector && {
    dimensions: vector["numDimensions"],
    similarity: vector["similarity"],
  };
  return { ...ofVector, ...options, ...rest };
}

export interface IndexChangeFlags {
  readonly hide?: boolean;
  readonly unhide?: boolean;
  /** Seconds. */
  readonly expireAfter?: number;
}

export function changeIndex(
  invocation: Invocation,
  collection: string,
  name: string,
  { hide, unhide, expireAfter }: IndexChangeFlags,
): Promise<void> {
  if ((hide ?? unhide ?? expireAfter) === undefined)
    throw new CommandFailure("nothing to change; pass --hide, --unhide or --expire-after");
  const index = {
    name,
    ...((hide ?? unhide) !== undefined && { hidden: hide === true }),
    ...(expireAfter !== undefined && { expireAfterSeconds: expireAfter }),
  };
  const { output } = invocation;
  return withSource(invocation, async (database) => {
    const changed = await database.changeCollection(collection, { index });
    if (output.isJson) await output.value({ name, changed });
    else await output.say(`index ${name} ${changed ? "was changed" : "already has these options"}`);
  });
}

export function dropIndex(invocation: Invocation, collection: string, name: string): Promise<void> {
  const { output } = invocation;
  return withSource(invocation, async (database) => {
    if (!(await database.collection(collection).dropIndex(name))) {
      throw new CommandFailure(
        `${collection} has no index ${name}; list its indexes with: kvsctl index list ${collection}`,
      );
    }
    await (output.isJson
      ? output.value({ name, dropped: true })
      : output.say(`dropped index ${name}`));
  });
}
