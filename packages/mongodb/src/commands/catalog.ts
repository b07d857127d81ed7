/** The commands about collections and databases as a whole. */
import {
  type DocumentObject,
  type DocumentValue,
  compareValues,
  decodeExact,
  encodeDocument,
  entriesIn,
  entriesOf,
} from "@kvs/codec/internal";
import { type KvsError, isKvsError, quote } from "@kvs/env/internal";
import {
  type CollectionDescription,
  type FoundDocument,
  type ListedOptions,
  type ViewOptions,
  encodeCatalogOptions,
  listedCollection,
} from "@kvs/protocol/internal";
import type { Command, Reply, Scope } from "../command.ts";
import { cappedChanges, cappedOptions } from "./capped.ts";
import { type Cursors, batchesOf } from "./cursors.ts";
import { mongoError, unsupported } from "./errors.ts";
import { clusteredNameOf, indexesOf, namedIndex } from "./indexes.ts";
import { Members, batchSizeOf, collectionOf, glanceAt, membersOf } from "./members.ts";
import { matching } from "./query.ts";
import { databaseBytes } from "./statistics.ts";
import { createSeriesIndex, seriesChanges, seriesOptions } from "./time-series.ts";
import { checkView, isSameCollation } from "./views.ts";

const INDEX_MEMBERS: ReadonlySet<string> = new Set(
  "name keyPattern expireAfterSeconds hidden".split(" "),
);
const IMAGES_MEMBERS: ReadonlySet<string> = new Set(["enabled"]);

/** @param uuid Is given by `applyOps`. */
export async function create(command: Command, scope: Scope, uuid?: string): Promise<Reply> {
  const { executor, context } = scope;
  const members = membersOf(command);
  const collection = collectionOf(command);
  const namespace = `${command.database}.${collection}`;
  const exists = (): KvsError =>
    mongoError("NamespaceExists", `collection ${namespace} already exists with different options`);
  const collation = members.filled("collation") && members.value("collation");
  const layout = { ...cappedOptions(members), ...seriesOptions(members) };
  const own = present({ collation, clusteredName: clusteredNameOf(members), uuid });
  const given = {
    ...validatorOf(members),
    ...viewOf(members),
    ...layout,
    ...own,
    ...listedOptionsOf(members),
  };
  checkIdIndex(members);
  try {
    members.refuse("encryptedFields");
    if (given.viewOn !== undefined) await checkView(scope, collection, given);
  } catch (error) {
    throw (await optionsOf(collection, scope)) === undefined ? error : exists();
  }
  const options = Object.keys(given).length === 0 ? undefined : encodeCatalogOptions(given);
  const made = await executor.execute({ type: "createCollection", collection, options }, context);
  if (made === "different") throw exists();
  if (made === "created" && given.timeseries !== undefined)
    await createSeriesIndex(collection, given.timeseries, scope);
  return {};
}

function listedOptionsOf(members: Members): ListedOptions {
  const [storageEngine, indexOptionDefaults] = ["storageEngine", "indexOptionDefaults"].map(
    (name) => members.filled(name) && members.value(name),
  );
  const given = members.document("changeStreamPreAndPostImages");
  const images =
    given && Members.within(given, "changeStreamPreAndPostImages").only(IMAGES_MEMBERS);
  const changeStreamPreAndPostImages = images && {
    enabled: images.boolean("enabled") ?? images.missing("enabled"),
  };
  return present({ storageEngine, indexOptionDefaults, changeStreamPreAndPostImages });
}

/** The index of `_id` is the same for all collections, apart from their collation. */
function checkIdIndex(members: Members): void {
  const given = members.document("idIndex");
  const index = given && Members.within(given, "create.idIndex");
  if (index === undefined) return;
  if (compareValues(index.value("key") ?? index.missing("key"), { _id: 1 }) !== 0)
    throw mongoError("BadValue", "the key of idIndex must be {_id: 1}");
  const [own, usual] = [index, members].map(
    (each) => each.filled("collation") && each.value("collation"),
  );
  if (own !== undefined && !isSameCollation(own as object, usual as object | undefined))
    throw mongoError("BadValue", "idIndex must have the same collation as its collection");
}

export async function collMod(command: Command, scope: Scope): Promise<Reply> {
  const members = membersOf(command);
  const collection = collectionOf(command);
  members.refuse("dryRun");
  const listed = listedOptionsOf(members);
  const view = viewOf(members);
  const old = Object.keys(view).length > 0 ? await optionsOf(collection, scope) : undefined;
  if (old?.viewOn !== undefined) await checkView(scope, collection, { ...old, ...view });
  const given = members.document("index");
  const change =
    given && (await indexChange(command, scope, Members.within(given, "collMod.index")));
  const changes = encodeCatalogOptions({
    ...validatorOf(members),
    ...view,
    ...listed,
    ...cappedChanges(members),
    ...seriesChanges(members),
    ...(change && { index: change.index }),
  });
  await scope.executor.execute({ type: "changeCollection", collection, changes }, scope.context);
  return change?.reply ?? {};
}

/** The member `index` of `CollectionChanges`, and the answer that tells of it. */
async function indexChange(
  command: Command,
  scope: Scope,
  members: Members,
): Promise<{ readonly index: object; readonly reply: Reply }> {
  members.only(INDEX_MEMBERS);
  const [name, key] = [
    members.text("name"),
    members.document("keyPattern") && members.value("keyPattern"),
  ];
  const [expireAfterSeconds, hidden] = [
    members.integer("expireAfterSeconds"),
    members.flag("hidden"),
  ];
  if ((name === undefined) === (key === undefined) || (expireAfterSeconds ?? hidden) === undefined)
    throw mongoError(
      "InvalidOptions",
      'collMod.index must have either "name" or "keyPattern", and at least one of "expireAfterSeconds" and "hidden"',
    );
  const old = await namedIndex(command, scope, name ?? key!);
  if (old === undefined)
    throw mongoError(
      "IndexNotFound",
      `cannot find the specified index in collection ${quote(collectionOf(command))}`,
    );
  if (old.name === "_id_")
    throw mongoError(
      hidden === undefined ? "InvalidOptions" : "BadValue",
      "the _id index cannot be modified",
    );
  const [before, after] = [old.expireAfterSeconds, expireAfterSeconds].map((each) =>
    each === undefined ? undefined : BigInt(Math.trunc(each)),
  );
  const reply = {
    ...(after !== undefined && { expireAfterSeconds_old: before, expireAfterSeconds_new: after }),
    ...(hidden === (old.hidden !== true) && { hidden_old: !hidden, hidden_new: hidden }),
  };
  return { index: present({ name: old.name, expireAfterSeconds, hidden }), reply };
}

async function optionsOf(
  name: string,
  { executor, context }: Scope,
): Promise<CollectionDescription["options"] | undefined> {
  return (await executor.execute({ type: "collections", name }, context))[0]?.options;
}

function viewOf(members: Members): ViewOptions {
  const pipeline = members.array("pipeline") && members.value("pipeline");
  return present({ viewOn: members.text("viewOn"), pipeline });
}

function validatorOf(members: Members): object {
  const validator = members.document("validator") && members.value("validator");
  refuseIntegers(validator);
  return present({
    validator,
    validationLevel: members.text("validationLevel"),
    validationAction: members.text("validationAction"),
  });
}

/** The keywords whose value is a schema or a list of schemas, and those whose members are schemas. */
const OF_SCHEMAS = "items additionalItems additionalProperties not allOf anyOf oneOf".split(" ");
const OF_NAMED_SCHEMAS = ["properties", "patternProperties", "dependencies"];

/** KVS's schemas take `type: "integer"`. MongoDB would refuse a validator that a test or a dump has from here. */
function refuseIntegers(filter: DocumentValue | undefined): void {
  for (const [name, member] of membersIn(filter)) {
    if (name === "$jsonSchema") refuseIntegerType(member);
    else if (/^\$(?:and|or|nor)$/u.test(name)) refuseIntegers(member);
  }
}

function refuseIntegerType(schema: DocumentValue): void {
  for (const [name, member] of membersIn(schema)) {
    if (name === "type" && [member].flat().includes("integer"))
      throw mongoError(
        "FailedToParse",
        '$jsonSchema does not support the type "integer"; use bsonType: "int"',
      );
    if (OF_SCHEMAS.includes(name)) refuseIntegerType(member);
    if (OF_NAMED_SCHEMAS.includes(name))
      for (const [, each] of membersIn(member)) refuseIntegerType(each);
  }
}

/** Of a document, or of the documents in a list. */
function membersIn(value: DocumentValue | undefined): [string, DocumentValue][] {
  return [value].flat().flatMap(entriesIn);
}

function present(options: DocumentObject): object {
  return Object.fromEntries(entriesOf(options));
}

export async function drop(command: Command, scope: Scope): Promise<Reply> {
  const collection = collectionOf(command);
  const indexes = await indexesOf(collection, scope).catch((error: unknown) => {
    if (!isKvsError(error, "COLLECTION_IS_VIEW", "FORBIDDEN")) throw error;
  });
  const wasThere = await scope.executor.execute({ type: "drop", collection }, scope.context);
  return wasThere ? { nIndexesWas: indexes?.length, ns: `${command.database}.${collection}` } : {};
}

export async function dropDatabase(command: Command, scope: Scope): Promise<Reply> {
  if (membersOf(command).integer(command.name, -Infinity) !== 1)
    throw mongoError(
      "IllegalOperation",
      "the value of dropDatabase must be 1; the command drops the database that it is run against",
    );
  await scope.executor.execute({ type: "dropDatabase" }, scope.context);
  return {};
}

/** It is sent to `admin`, and names its database in both namespaces. */
export async function renameCollection(command: Command, { context }: Scope): Promise<Reply> {
  requireAdmin(command);
  const members = membersOf(command);
  const [database, collection] = splitNamespace(
    members.text(command.name) ?? members.missing(command.name),
  );
  const [target, to] = splitNamespace(members.text("to") ?? members.missing("to"));
  if (target !== database)
    throw unsupported(
      "renaming a collection into another database",
      "copy it with mongodump and mongorestore",
    );
  const dropTarget = members.flag("dropTarget") === true;
  const use = await command.open(database);
  try {
    await use.executor.execute({ type: "renameCollection", collection, to, dropTarget }, context);
    return {};
  } finally {
    use.release();
  }
}

export function splitNamespace(namespace: string): [database: string, collection: string] {
  const dot = namespace.indexOf(".");
  if (dot > 0) return [namespace.slice(0, dot), namespace.slice(dot + 1)];
  throw mongoError(
    "InvalidNamespace",
    `invalid namespace ${quote(namespace)}: expected "database.collection"`,
  );
}

export function requireAdmin({ name, database }: Command): void {
  if (database !== "admin")
    throw mongoError("Unauthorized", `${name} may only be run against the admin database`);
}

export async function listCollections(
  command: Command,
  scope: Scope,
  cursors: Cursors,
): Promise<Reply> {
  const members = membersOf(command);
  const isShort = members.boolean("nameOnly") === true;
  members.boolean("authorizedCollections");
  const name = soleText(members.filled("filter"), "name");
  const all = await scope.executor.execute({ type: "collections", name }, scope.context);
  const described = all.map(listedCollection);
  const found = name === undefined ? await filtered(command, scope, described) : described;
  const items = found.map((each): FoundDocument => ({
    data: encodeDocument(isShort ? { name: each["name"], type: each["type"] } : each),
  }));
  const options = {
    namespace: `${command.database}.$cmd.listCollections`,
    batchSize: batchSizeOf(members) ?? Infinity,
  };
  return cursors.start(command, scope, options, () => batchesOf(items));
}

/** All databases share the files of one store, so `sizeOnDisk` is the size of the documents and their indexes. */
export async function listDatabases(command: Command, scope: Scope): Promise<Reply> {
  requireAdmin(command);
  const isShort = membersOf(command).flag("nameOnly") === true;
  const names = await scope.executor.execute({ type: "databases" }, scope.context);
  membersOf(command).boolean("authorizedDatabases");
  const only = soleText(membersOf(command).filled("filter"), "name");
  const all: DocumentObject[] = [];
  for (const name of only === undefined ? names : names.filter((each) => each === only)) {
    const bytes = isShort ? undefined : await databaseBytes(command, name, scope);
    const size = bytes === undefined ? {} : { sizeOnDisk: BigInt(bytes) };
    all.push(isShort ? { name } : { name, ...size, empty: false });
  }
  const databases = await filtered(command, scope, all);
  if (isShort) return { databases };
  const totalSize = databases.reduce(
    (sum, each) => sum + ((each["sizeOnDisk"] ?? 0n) as bigint),
    0n,
  );
  return { databases, totalSize, totalSizeMb: totalSize >> 20n };
}

/** The entries that match the `filter` of a command. The database evaluates all but the plainest. */
async function filtered(
  command: Command,
  scope: Scope,
  entries: readonly DocumentObject[],
): Promise<readonly DocumentObject[]> {
  const members = membersOf(command);
  const filter = members.filled("filter");
  if (filter === undefined) return entries;
  for (const name of ["name", "type"]) {
    const text = soleText(filter, name);
    if (text !== undefined) return entries.filter((entry) => entry[name] === text);
  }
  const found = await matching(command, scope, entries, members.value("filter"));
  const names = new Set(found.map(({ bytes }) => (decodeExact(bytes) as DocumentObject)["name"]));
  return entries.filter(({ name }) => names.has(name));
}

/** The text that a filter compares one member with, if it does nothing else. */
function soleText(filter: Uint8Array | undefined, name: string): string | undefined {
  const [[only, value] = [], ...more] = entriesIn(glanceAt(filter));
  return only === name && more.length === 0 && typeof value === "string" ? value : undefined;
}
