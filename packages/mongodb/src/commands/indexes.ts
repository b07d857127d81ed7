/** The commands about indexes. As in MongoDB, they do not see search indexes, which have commands of their own. */
import {
  type AnyDocument,
  type DocumentValue,
  compareValues,
  encodeDocument,
  entriesOf,
  isDocument,
} from "@kvs/codec/internal";
import { KvsError, isKvsError, quote, withoutCode } from "@kvs/env/internal";
import {
  Encoded,
  INDEX_SYNTAX,
  type IndexDescription,
  type IndexSyntax,
  type RequestOf,
  SEARCH_INDEX_TYPES,
  listedIndex,
} from "@kvs/protocol/internal";
import type { Command, Reply, Scope } from "../command.ts";
import { type Cursors, batchesOf } from "./cursors.ts";
import { inNamespace, mongoError, unsupported } from "./errors.ts";
import { Members, collectionOf, membersOf, numberIn, batchSizeOf } from "./members.ts";

export type SearchType = "search" | "vectorSearch";

/** The kinds that `createIndexes` makes. */
const KINDS: readonly IndexSyntax[] = Object.values(INDEX_SYNTAX).filter(
  ({ orders }) => !orders.some((order) => SEARCH_INDEX_TYPES.has(order)),
);
/** The options of particular kinds of indexes. They are passed on, and the database checks them. */
const KIND_OPTIONS = KINDS.flatMap(({ options }) => Object.entries(options));
const KIND_VERSIONS = KINDS.flatMap(({ version }) => version ?? []);

/** The levels only tune how MongoDB covers shapes, and the last four have no effect there either. */
const SPECIFIED: ReadonlySet<string> = new Set([
  ..."key name unique sparse partialFilterExpression expireAfterSeconds collation".split(" "),
  ...KIND_OPTIONS.map(([name]) => name),
  ...KIND_VERSIONS.map(({ option }) => option),
  ..."finestIndexedLevel coarsestIndexedLevel".split(" "),
  ..."hidden prepareUnique storageEngine background v ns".split(" "),
]);

const OF_CLUSTERED: ReadonlySet<string> = new Set(["key", "unique", "name", "v"]);

/** Creates one index after the other, and answers when all are built. */
export async function createIndexes(command: Command, scope: Scope): Promise<Reply> {
  const { executor, context } = scope;
  const members = membersOf(command);
  const collection = collectionOf(command);
  if (members.array("indexes") === undefined) members.missing("indexes");
  const isLenient = members.flag("ignoreUnknownIndexOptions") === true;
  const definitions = command.body.list("indexes")!.map((each) => definitionOf(each, isLenient));
  if (definitions.length === 0)
    throw mongoError("BadValue", "createIndexes must specify at least one index");
  const before = await indexesOf(collection, scope);
  let hasBegun = false;
  try {
    for (const definition of definitions) {
      const { id } = await executor.execute(
        { type: "createIndex", collection, definition },
        context,
      );
      hasBegun = !scope.isInTransaction; // an abort takes all of them back
      if (id !== undefined) await untilBuilt({ type: "awaitIndex", collection, id }, scope);
    }
    const numIndexesAfter = await indexCountOf(collection, scope);
    const isSame = numIndexesAfter === before?.length;
    return {
      numIndexesBefore: before?.length ?? 1,
      numIndexesAfter,
      createdCollectionAutomatically: isSame ? undefined : before === undefined,
      note: isSame ? "all indexes already exist" : undefined,
    };
  } catch (error) {
    throw inNamespace(hasBegun ? afterEffect(error) : error, `${command.database}.${collection}`);
  }
}

async function indexCountOf(collection: string, scope: Scope): Promise<number> {
  return (await indexesOf(collection, scope))?.length ?? 0;
}

export async function untilBuilt(
  request: RequestOf<"awaitIndex">,
  { executor, context }: Scope,
): Promise<void> {
  while (!(await executor.execute(request, context))) {
    // After a kill, the next request drops the index.
    if (context.signal?.aborted === true && context.kill?.aborted !== true)
      throw new KvsError("CANCELED", "the request was canceled, but the index build continues", {
        outcome: "applied",
      });
  }
}

/** An error that invites a repetition would tell the driver that nothing has happened. */
export function afterEffect(error: unknown): unknown {
  if (!isKvsError(error) || !error.retryable || error.outcome !== "none") return error;
  return new KvsError(error.code, withoutCode(error), {
    outcome: "applied",
    details: error.details,
  });
}

function definitionOf(specification: Uint8Array, isLenient: boolean): Encoded {
  const members = Members.within(specification, "createIndexes.indexes");
  if (members.document("key") === undefined) members.missing("key");
  const key = keyOf(members.value("key") as AnyDocument);
  refuseUnsupported(key, members);
  const other = members.names.find((name) => !SPECIFIED.has(name));
  if (other !== undefined && !isLenient) {
    const message = `unknown index option ${quote(other)}`;
    throw mongoError("InvalidIndexSpecificationOption", message);
  }
  const seconds = members.value("expireAfterSeconds");
  const definition = {
    key,
    name: members.text("name"),
    unique: members.flag("unique"),
    sparse: members.flag("sparse"),
    hidden: members.flag("hidden"),
    partialFilter:
      members.document("partialFilterExpression") && members.value("partialFilterExpression"),
    expireAfterSeconds: seconds === undefined ? undefined : (numberIn(seconds) ?? seconds),
    collation: members.value("collation"),
    ...Object.fromEntries(
      KIND_OPTIONS.map(([name, type]) => [
        name,
        type === "text" ? members.text(name) : members.value(name),
      ]),
    ),
  };
  return new Encoded(encodeDocument(definition));
}

function refuseUnsupported(key: readonly [string, DocumentValue][], members: Members): void {
  for (const [path, order] of key) {
    if (SEARCH_INDEX_TYPES.has(order)) {
      const message = `createIndexes does not support the index type ${quote(order as string)}; use createSearchIndex`;
      throw mongoError("CannotCreateIndex", message);
    }
    if (typeof order === "string" && !KINDS.some(({ hasField }) => hasField(path, order)))
      throw unsupported(`${quote(order)} indexes`);
  }
  members.refuse("prepareUnique");
  for (const { option, number } of KIND_VERSIONS) {
    const version = members.integer(option, 1) ?? number;
    if (version > number) throw unsupported(`${option} ${version}`);
  }
}

/** Of a number, only the sign counts. */
function keyOf(pattern: AnyDocument): [string, DocumentValue][] {
  return entriesOf(pattern).map(([path, order]) => {
    const number = numberIn(order);
    return [path, number === undefined ? order : Math.sign(number)];
  });
}

/** The name that a `create` gives its clustered index. Nothing else changes: every collection is stored in the order of its ids. */
export function clusteredNameOf(create: Members): string | undefined {
  if (create.stored("clusteredIndex") === undefined || create.value("clusteredIndex") === false)
    return undefined;
  const index = Members.within(create.document("clusteredIndex")!, "create.clusteredIndex");
  const key = index.only(OF_CLUSTERED).document("key") ? index.value("key")! : index.missing("key");
  const isUnique = index.flag("unique") ?? index.missing("unique");
  if (compareValues(key, { _id: 1 }) !== 0 || !isUnique || (index.integer("v") ?? 2) !== 2)
    throw mongoError(
      "InvalidIndexSpecificationOption",
      "a clustered index must be {key: {_id: 1}, unique: true}",
    );
  if (create.stored("idIndex") ?? create.stored("viewOn"))
    throw mongoError("InvalidOptions", "clusteredIndex cannot be combined with idIndex or viewOn");
  return index.text("name") ?? "_id_";
}

export async function listIndexes(
  command: Command,
  scope: Scope,
  cursors: Cursors,
): Promise<Reply> {
  const indexes = await existingIndexes(command, scope);
  const items = indexes.map((index) => ({ data: encodeDocument(listedIndex(index)) }));
  const options = {
    namespace: `${command.database}.${collectionOf(command)}`,
    batchSize: batchSizeOf(membersOf(command)),
  };
  return cursors.start(command, scope, options, () => batchesOf(items));
}

/** An index that is not there is no error, as in MongoDB 8.3. */
export async function dropIndexes(command: Command, scope: Scope): Promise<Reply> {
  const members = membersOf(command);
  const collection = collectionOf(command);
  const wanted = members.value("index") ?? members.missing("index");
  const all = await existingIndexes(command, scope);
  const chosen =
    wanted === "*"
      ? all.filter((index) => !isOfId(index))
      : [wanted].flat().flatMap((each) => oneOf(all, each) ?? []);
  if (chosen.some(isOfId)) throw mongoError("InvalidOptions", "cannot drop _id index");
  for (const [at, { name }] of chosen.entries()) {
    try {
      await scope.executor.execute({ type: "dropIndex", collection, name }, scope.context);
    } catch (error) {
      throw at === 0 ? error : afterEffect(error);
    }
  }
  return { nIndexesWas: all.length };
}

function isOfId(index: IndexDescription): boolean {
  return index.name === "_id_" || "clustered" in index;
}

/** The index of the command's collection with this name, or these fields. */
export async function namedIndex(
  command: Command,
  scope: Scope,
  wanted: DocumentValue,
): Promise<IndexDescription | undefined> {
  return oneOf(await existingIndexes(command, scope), wanted);
}

function oneOf(
  all: readonly IndexDescription[],
  wanted: DocumentValue,
): IndexDescription | undefined {
  if (typeof wanted === "string") return all.find(({ name }) => name === wanted);
  if (!isDocument(wanted))
    throw mongoError(
      "TypeMismatch",
      "an index must be specified by its name (a string) or its key pattern (a document)",
    );
  const [only, other] = all.filter(({ key }) => compareValues(entriesOf(key), keyOf(wanted)) === 0);
  if (other === undefined) return only;
  throw mongoError(
    "AmbiguousIndexKeyPattern",
    "several indexes have this key pattern; specify the index by name",
  );
}

async function existingIndexes(
  command: Command,
  scope: Scope,
): Promise<readonly IndexDescription[]> {
  const indexes = await indexesOf(collectionOf(command), scope);
  if (indexes === undefined) throw noCollection(command);
  return indexes;
}

export function noCollection(command: Command): KvsError {
  // Older programs look for the one wording or the other.
  const message = `ns does not exist: ${command.database}.${collectionOf(command)} (ns not found)`;
  return mongoError("NamespaceNotFound", message);
}

/** `undefined` for an index that is no search index. */
export function searchTypeOf({ key }: IndexDescription): SearchType | undefined {
  return SEARCH_INDEX_TYPES.get(Object.values(key).find((order) => SEARCH_INDEX_TYPES.has(order)));
}

export async function ordinaryIndexes(
  collection: string,
  { executor, context }: Scope,
): Promise<IndexDescription[]> {
  const all = await executor.execute({ type: "indexes", collection }, context);
  return all.filter((index) => searchTypeOf(index) === undefined);
}

/** That of `_id` first, which a time series lacks; `undefined` if there is no such collection. */
export async function indexesOf(
  collection: string,
  scope: Scope,
): Promise<readonly IndexDescription[] | undefined> {
  const { executor, context } = scope;
  const indexes = await ordinaryIndexes(collection, scope);
  const [found] = await executor.execute({ type: "collections", name: collection }, context);
  if (found?.options.timeseries !== undefined) return indexes.filter((index) => !isOfId(index));
  const name = found?.options.clusteredName;
  if (name === undefined) return found && indexes;
  const clustered = { ...indexes[0]!, name, unique: true, clustered: true };
  return indexes.with(0, clustered);
}
