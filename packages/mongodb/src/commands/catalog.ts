/** The commands about collections and databases as a whole. */
import {
  type DocumentObject,
  type DocumentValue,
  SHORT_DOCUMENT_BYTES,
  type Turns,
  decodeExact,
  encodeDocument,
  entriesOf,
  isDocument,
} from "@kvs/codec";
import { type KvsError, quote } from "@kvs/env";
import {
  type CollectionDescription,
  type FoundDocument,
  type RequestOf,
  aggregateRequest,
  encodeChanges,
  encodeCreateOptions,
  objectOf,
} from "@kvs/protocol";
import type { Command, Reply, Scope } from "../command.ts";
import { type Cursors, batchesOf, readWhole } from "./cursors.ts";
import { mongoError, unsupported } from "./errors.ts";
import { namedIndex, withDefaults } from "./indexes.ts";
import { Members, collectionOf, membersOf } from "./members.ts";
import { batchSizeOf } from "./reads.ts";
import { estimateSize } from "./statistics.ts";

const EXPIRY_MEMBERS: ReadonlySet<string> = new Set(["name", "keyPattern", "expireAfterSeconds"]);

export async function create(command: Command, { executor, context }: Scope): Promise<Reply> {
  const members = membersOf(command);
  const collection = collectionOf(command);
  const namespace = `${command.database}.${collection}`;
  const exists = (): KvsError =>
    mongoError("NamespaceExists", `collection ${namespace} already exists with other options`);
  try {
    members.refuse("capped", "timeseries", "viewOn", "pipeline", "clusteredIndex");
    members.refuse("expireAfterSeconds", "encryptedFields");
  } catch (error) {
    const found = await executor.execute({ type: "collections", name: collection }, context);
    throw found.length > 0 ? exists() : error;
  }
  const collation = members.filled("collation") && members.value("collation");
  const options = encodeCreateOptions({ ...validatorOf(members), ...present({ collation }) });
  const made = await executor.execute({ type: "createCollection", collection, options }, context);
  if (made === "different") throw exists();
  return {};
}

export async function collMod(command: Command, scope: Scope): Promise<Reply> {
  const members = membersOf(command);
  const collection = collectionOf(command);
  members.refuse("viewOn", "pipeline", "timeseries", "expireAfterSeconds", "dryRun");
  members.refuse("cappedSize", "cappedMax");
  const given = members.document("index");
  const index = given && Members.within(given, "collMod.index").only(EXPIRY_MEMBERS);
  const old = index && (await namedIndex(command, scope, index.value("name") ?? keyOf(index)));
  if (index !== undefined && old === undefined)
    throw mongoError("IndexNotFound", `cannot find that index of ${quote(collection)}`);
  const seconds =
    index && (index.integer("expireAfterSeconds") ?? index.missing("expireAfterSeconds"));
  const changes = encodeChanges({
    ...validatorOf(members),
    ...(old && { index: { name: old.name, expireAfterSeconds: seconds! } }),
  });
  await scope.executor.execute({ type: "changeCollection", collection, changes }, scope.context);
  const [before, after] = [old?.expireAfterSeconds, seconds].map((each) =>
    each === undefined ? undefined : BigInt(Math.trunc(each)),
  );
  return { expireAfterSeconds_old: before, expireAfterSeconds_new: after };
}

function keyOf(index: Members): DocumentValue {
  return index.value("keyPattern") ?? index.missing("keyPattern");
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
      throw mongoError("FailedToParse", '$jsonSchema has no type "integer"; use bsonType: "int"');
    if (OF_SCHEMAS.includes(name)) refuseIntegerType(member);
    if (OF_NAMED_SCHEMAS.includes(name))
      for (const [, each] of membersIn(member)) refuseIntegerType(each);
  }
}

/** Of a document, or of the documents in a list. */
function membersIn(value: DocumentValue | undefined): [string, DocumentValue][] {
  return [value].flat().flatMap((each) => (isDocument(each) ? entriesOf(each) : []));
}

function present(options: DocumentObject): object {
  return Object.fromEntries(entriesOf(options));
}

export async function drop(command: Command, { executor, context }: Scope): Promise<Reply> {
  const collection = collectionOf(command);
  const wasThere = await executor.execute({ type: "drop", collection }, context);
  return wasThere ? { ns: `${command.database}.${collection}` } : {};
}

export async function dropDatabase(_command: Command, scope: Scope): Promise<Reply> {
  await scope.executor.execute({ type: "dropDatabase" }, scope.context);
  return {};
}

/** It is sent to `admin`, and names its database in both namespaces. */
export async function renameCollection(command: Command, { context }: Scope): Promise<Reply> {
  requireAdmin(command);
  const members = membersOf(command);
  const [database, collection] = splitNamespace(collectionOf(command));
  const [target, to] = splitNamespace(members.text("to") ?? members.missing("to"));
  if (target !== database)
    throw unsupported("renaming into another database", "copy with mongodump and mongorestore");
  const dropTarget = members.flag("dropTarget") === true;
  const use = await command.open(database);
  try {
    await use.executor.execute({ type: "renameCollection", collection, to, dropTarget }, context);
    return {};
  } finally {
    use.release();
  }
}

function splitNamespace(namespace: string): [database: string, collection: string] {
  const dot = namespace.indexOf(".");
  if (dot > 0) return [namespace.slice(0, dot), namespace.slice(dot + 1)];
  throw mongoError("InvalidNamespace", `${quote(namespace)} is not database.collection`);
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
  const isShort = members.flag("nameOnly") === true;
  const name = soleText(members.filled("filter"), "name");
  const all = await scope.executor.execute({ type: "collections", name }, scope.context);
  const described = all.map(describeCollection);
  const found = name === undefined ? await matching(command, scope, described) : described;
  const items = found.map((each): FoundDocument => ({
    data: encodeDocument(isShort ? { name: each["name"], type: each["type"] } : each),
  }));
  const options = {
    namespace: `${command.database}.$cmd.listCollections`,
    batchSize: batchSizeOf(members) ?? Infinity,
  };
  return cursors.start(command, scope, options, () => batchesOf(items));
}

function describeCollection({ name, options }: CollectionDescription): DocumentObject {
  const collation = options.collation && { collation: withDefaults(options.collation) };
  return {
    name,
    type: "collection",
    options: { ...options, ...collation } as DocumentObject,
    info: { readOnly: false },
    idIndex: { v: 2, key: { _id: 1 }, name: "_id_", ...collation },
  };
}

/** All databases share the files of one store, so `sizeOnDisk` is the size of the documents. */
export async function listDatabases(command: Command, scope: Scope, turns: Turns): Promise<Reply> {
  requireAdmin(command);
  const isShort = membersOf(command).flag("nameOnly") === true;
  const names = await scope.executor.execute({ type: "databases" }, scope.context);
  const only = soleText(membersOf(command).filled("filter"), "name");
  const all: DocumentObject[] = [];
  for (const name of only === undefined ? names : names.filter((each) => each === only)) {
    const bytes = isShort ? undefined : await estimateSize(command, name, scope, turns);
    const size = bytes === undefined ? {} : { sizeOnDisk: BigInt(bytes) };
    all.push(isShort ? { name } : { name, ...size, empty: false });
  }
  const databases = await matching(command, scope, all);
  if (isShort) return { databases };
  const totalSize = databases.reduce(
    (sum, each) => sum + ((each["sizeOnDisk"] ?? 0n) as bigint),
    0n,
  );
  return { databases, totalSize, totalSizeMb: totalSize >> 20n };
}

/** The entries that match the `filter` of a command. The database evaluates all but the plainest. */
async function matching(
  command: Command,
  { executor, context }: Scope,
  entries: readonly DocumentObject[],
): Promise<readonly DocumentObject[]> {
  const members = membersOf(command);
  const filter = members.filled("filter");
  if (filter === undefined) return entries;
  for (const name of ["name", "type"]) {
    const text = soleText(filter, name);
    if (text !== undefined) return entries.filter((entry) => entry[name] === text);
  }
  const pipeline = [
    { $documents: { $literal: entries } },
    { $match: members.value("filter") },
    { $project: { name: 1 } },
  ];
  const request = aggregateRequest("", { pipeline }) as RequestOf<"aggregate">;
  const found = await readWhole(await executor.execute(request, context), command);
  const names = new Set(found.map((each) => objectOf(each)["name"]));
  return entries.filter(({ name }) => names.has(name));
}

/** The text that a filter compares one member with, if it does nothing else. */
function soleText(filter: Uint8Array | undefined, name: string): string | undefined {
  if (filter === undefined || filter.length > SHORT_DOCUMENT_BYTES) return undefined;
  const [[only, value] = [], ...more] = entriesOf(decodeExact(filter) as DocumentObject);
  return only === name && more.length === 0 && typeof value === "string" ? value : undefined;
}
