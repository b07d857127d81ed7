/**
 * Atlas's commands for search indexes, which are KVS's indexes of the kinds `search` and `vector`.
 *
 * Atlas answers before it builds an index. These commands answer afterwards, so a program that polls for `queryable` finds it
 * set, and one that does not wait at all finds its documents.
 */
import {
  type DocumentObject,
  type DocumentValue,
  compareValues,
  crc32,
  encodeDocument,
  entriesIn,
  isDocument,
} from "@kvs/codec";
import { isKvsError, quote } from "@kvs/env";
import { Encoded, type IndexDescription, type RequestOf } from "@kvs/protocol";
import type { Command, Reply, Scope } from "../command.ts";
import { memberOf } from "../hello.ts";
import { type Cursors, batchesOf } from "./cursors.ts";
import { mongoError } from "./errors.ts";
import { type SearchType, afterEffect, noCollection, searchTypeOf, untilBuilt } from "./indexes.ts";
import { Members, collectionOf, membersOf } from "./members.ts";
import { optionsOfStage } from "./query.ts";

const OF_INDEX: ReadonlySet<string> = new Set(["name", "type", "definition"]);
const OF_STAGE: ReadonlySet<string> = new Set(["id", "name"]);

/** An index as `$listSearchIndexes` shows it. */
interface Listing extends DocumentObject {
  readonly id: string;
  readonly name: string;
  readonly type: SearchType;
}

/** Creates one index after the other. An index that exists with the same definition is no error. */
export async function createSearchIndexes(command: Command, scope: Scope): Promise<Reply> {
  const members = membersOf(command);
  const collection = collectionOf(command);
  if (members.array("indexes") === undefined) members.missing("indexes");
  const wanted = command.body.list("indexes")!.map((bytes) => {
    const index = Members.within(bytes, "createSearchIndexes.indexes").only(OF_INDEX);
    const name = index.text("name") ?? "default";
    const definition = definitionOf(name, index.text("type") ?? "search", index);
    return { name, definition, given: index.value("definition") };
  });
  for (const [at, { name, definition, given }] of wanted.entries()) {
    try {
      await build({ type: "createIndex", collection, definition }, scope);
    } catch (error) {
      if (!isKvsError(error, "INDEX_CONFLICT")) throw at === 0 ? error : afterEffect(error);
      if (await hasDefinition(collection, scope, name, given)) continue;
      const message = `the collection has another index named ${quote(name)}; change a search index with updateSearchIndex, or choose another name`;
      throw mongoError("IndexAlreadyExists", message);
    }
  }
  return { indexesCreated: wanted.map(({ name }) => ({ id: idOf(command, name), name })) };
}

/** The old definition answers queries until the new one is built, and stays if that fails. */
export async function updateSearchIndex(command: Command, scope: Scope): Promise<Reply> {
  const members = membersOf(command);
  if (members.document("definition") === undefined) members.missing("definition");
  const { name, type } = await namedIn(command, scope);
  const definition = definitionOf(name, type, members);
  await build({ type: "replaceIndex", collection: collectionOf(command), definition }, scope);
  return {};
}

export async function dropSearchIndex(command: Command, scope: Scope): Promise<Reply> {
  const { name } = await namedIn(command, scope);
  const collection = collectionOf(command);
  await scope.executor.execute({ type: "dropIndex", collection, name }, scope.context);
  return {};
}

export async function listSearchIndexes(
  command: Command,
  scope: Scope,
  cursors: Cursors,
): Promise<Reply> {
  const listed = await listingOf(command, scope, membersOf(command));
  const items = listed.map((index) => ({ data: encodeDocument(index) }));
  const namespace = `${command.database}.${collectionOf(command)}`;
  return cursors.start(command, scope, { namespace }, () => batchesOf(items));
}

/** The documents of the `$listSearchIndexes` with which a pipeline begins. */
export function listingOfStage(command: Command, scope: Scope): Promise<DocumentObject[]> {
  return listingOf(command, scope, optionsOfStage(command, "$listSearchIndexes").only(OF_STAGE));
}

/** While an index is being replaced, its name is there twice: the old index comes first. */
export async function searchIndexesOf(
  collection: string,
  { executor, context }: Scope,
): Promise<IndexDescription[]> {
  const all = await executor.execute({ type: "indexes", collection }, context);
  return all.filter((index) => searchTypeOf(index) !== undefined);
}

/** The order of members does not count, because a program in Go sends those of a map in another order each time. */
async function hasDefinition(
  collection: string,
  scope: Scope,
  name: string,
  given: DocumentValue | undefined,
): Promise<boolean> {
  const latest = (await searchIndexesOf(collection, scope)).findLast((each) => each.name === name);
  const stored = latest?.definition as DocumentValue | undefined;
  return compareValues(withSortedMembers(stored), withSortedMembers(given)) === 0;
}

function withSortedMembers(value: DocumentValue | undefined): DocumentValue {
  if (Array.isArray(value)) return value.map(withSortedMembers);
  if (!isDocument(value)) return value ?? null;
  const members = entriesIn(value).toSorted(([left], [right]) => (left < right ? -1 : 1));
  return new Map(members.map(([name, member]) => [name, withSortedMembers(member)]));
}

async function build(
  request: RequestOf<"createIndex" | "replaceIndex">,
  scope: Scope,
): Promise<void> {
  const { id } = await scope.executor.execute(request, scope.context);
  if (id === undefined) return;
  try {
    await untilBuilt({ type: "awaitIndex", collection: request.collection, id }, scope);
  } catch (error) {
    throw afterEffect(error);
  }
}

/** KVS's index for the member `definition`, whose content the database checks. */
function definitionOf(name: string, type: string, members: Members): Encoded {
  if (members.document("definition") === undefined) members.missing("definition");
  const definition = members.value("definition")!;
  if (type !== "search" && type !== "vectorSearch") {
    const message = `the type of a search index is "search" or "vectorSearch", not ${quote(type)}`;
    throw mongoError("BadValue", message);
  }
  const key = type === "search" ? searchKeyOf(definition) : vectorKeyOf(definition);
  return new Encoded(encodeDocument({ key, name, definition }));
}

function searchKeyOf(definition: DocumentValue): string[][] {
  if (entriesIn(definition).some(([name]) => name === "mappings")) return [["$**", "search"]];
  // The drivers' specification names the first words.
  const advice = 'give {mappings: {dynamic: true}}, or for vectors the type "vectorSearch"';
  throw mongoError("BadValue", `Attribute mappings missing: ${advice}`);
}

function vectorKeyOf(definition: DocumentValue): DocumentValue[][] {
  const fields = [memberOf(definition, "fields")].flat();
  const vectors = fields.filter((field) => memberOf(field, "type") === "vector");
  const paths = vectors.map((field) => memberOf(field, "path"));
  if (paths.length > 0 && paths.every((path) => typeof path === "string"))
    return paths.map((path) => [path, "vector"]);
  const example =
    '{fields: [{type: "vector", path: "embedding", numDimensions: 384, similarity: "cosine"}]}';
  throw mongoError("BadValue", `a vector index needs a field of the type "vector": ${example}`);
}

/** @param choice May have the `id` or the `name` of the only index to list. */
async function listingOf(command: Command, scope: Scope, choice: Members): Promise<Listing[]> {
  const [id, name] = [choice.text("id"), choice.text("name")];
  if (id !== undefined && name !== undefined)
    throw mongoError("InvalidOptions", "give the id or the name of a search index, not both");
  const indexes = await searchIndexesOf(collectionOf(command), scope);
  const latestByName = new Map(indexes.map((index) => [index.name, index]));
  return Array.from(latestByName.values(), (latest): Listing => ({
    id: idOf(command, latest.name),
    name: latest.name,
    type: searchTypeOf(latest)!,
    status: latest.state === "ready" ? "READY" : "BUILDING",
    queryable: indexes.some((each) => each.name === latest.name && isQueryable(each)),
    latestDefinition: latest.definition as DocumentObject,
  })).filter((index) => index.id === (id ?? index.id) && index.name === (name ?? index.name));
}

function isQueryable({ state, hidden }: IndexDescription): boolean {
  return state === "ready" && hidden !== true;
}

/** The search index whose `id` or `name` a command has. */
async function namedIn(command: Command, scope: Scope): Promise<Listing> {
  const members = membersOf(command);
  const named = members.text("name") ?? members.text("id") ?? members.missing("name");
  const [index] = await listingOf(command, scope, members);
  if (index !== undefined) return index;
  const request = { type: "collections", name: collectionOf(command) } as const;
  const collections = await scope.executor.execute(request, scope.context);
  // A driver that drops an index of a missing collection relies on this error, and hides it.
  if (collections.length === 0) throw noCollection(command);
  const message = `${quote(request.name)} has no search index ${quote(named)}; listSearchIndexes shows those that it has`;
  throw mongoError("IndexNotFound", message);
}

/** 24 hexadecimal digits, as in Atlas. They follow from the names, so an update keeps them, and all nodes agree. */
function idOf(command: Command, index: string): string {
  const names = [command.database, collectionOf(command), index];
  return names.map((name) => crc32(encodeDocument(name)).toString(16).padStart(8, "0")).join("");
}
