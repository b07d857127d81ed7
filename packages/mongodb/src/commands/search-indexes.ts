/**
 * Atlas's commands for search indexes, which are KVS's indexes of the kinds `search` and `vector`.
 *
 * Atlas answers before it builds an index. These commands answer afterwards, so a program that polls for `queryable` finds it
 * set, and one that does not wait at all finds its documents.
 *
 * A search index with vectors is two indexes: see vector-part.ts. Every command changes the vector part first. So a search index
 * that is listed has its vectors, and a command that was cut off can be repeated. A part without its search index is listed by itself.
 */
import {
  type DocumentObject,
  type DocumentValue,
  compareValues,
  crc32,
  encodeDocument,
  entriesIn,
  isDocument,
} from "@kvs/codec/internal";
import { isKvsError, quote } from "@kvs/env/internal";
import {
  Encoded,
  type IndexDescription,
  type RequestOf,
  vectorPartNames,
} from "@kvs/protocol/internal";
import type { Command, Reply, Scope } from "../command.ts";
import { memberOf } from "../hello.ts";
import { type Cursors, batchesOf } from "./cursors.ts";
import { mongoError } from "./errors.ts";
import { type SearchType, afterEffect, noCollection, searchTypeOf, untilBuilt } from "./indexes.ts";
import { Members, collectionOf, membersOf } from "./members.ts";
import { optionsOfStage } from "./query.ts";
import {
  type SplitDefinition,
  type VectorPart,
  joinDefinition,
  splitDefinition,
} from "./vector-part.ts";

const OF_INDEX: ReadonlySet<string> = new Set(["name", "type", "definition"]);
const OF_STAGE: ReadonlySet<string> = new Set(["id", "name"]);

/** An index as `$listSearchIndexes` shows it. */
interface Listing extends DocumentObject {
  readonly id: string;
  readonly name: string;
  readonly type: SearchType;
}

/** What a command asks for. */
interface Wanted extends SplitDefinition {
  readonly collection: string;
  readonly name: string;
  /** KVS's index for `definition`. */
  readonly index: Encoded;
}

/** Creates one index after the other. An index that exists with the same definition is no error. */
export async function createSearchIndexes(command: Command, scope: Scope): Promise<Reply> {
  const members = membersOf(command);
  if (members.array("indexes") === undefined) members.missing("indexes");
  const all = command.body.list("indexes")!.map((bytes) => {
    const index = Members.within(bytes, "createSearchIndexes.indexes").only(OF_INDEX);
    return wantedOf(
      command,
      index.text("name") ?? "default",
      index.text("type") ?? "search",
      index,
    );
  });
  for (const [at, wanted] of all.entries()) {
    try {
      await create(wanted, scope);
    } catch (error) {
      if (!isKvsError(error, "INDEX_CONFLICT")) throw at === 0 ? error : afterEffect(error);
      if (!isAsWanted(await searchIndexesOf(wanted.collection, scope), wanted))
        throw nameTaken(wanted);
    }
  }
  return { indexesCreated: all.map(({ name }) => ({ id: idOf(command, name), name })) };
}

async function create(wanted: Wanted, scope: Scope): Promise<void> {
  const { collection, name, index, part } = wanted;
  const request = { type: "createIndex", collection, definition: index } as const;
  if (part === undefined) return build(request, scope);
  const indexes = await scope.executor.execute({ type: "indexes", collection }, scope.context);
  if (indexes.some((each) => each.name === name) && !isAsWanted(indexes, wanted))
    throw nameTaken(wanted);
  await buildAfterPart(request, wanted, scope);
}

function nameTaken({ name }: Wanted): Error {
  const message =
    `a different index named ${quote(name)} already exists; ` +
    "use updateSearchIndex to change a search index, or choose another name";
  return mongoError("IndexAlreadyExists", message);
}

/** The old definition answers queries until the new one is built, and stays if that fails. */
export async function updateSearchIndex(command: Command, scope: Scope): Promise<Reply> {
  const members = membersOf(command);
  if (members.document("definition") === undefined) members.missing("definition");
  const { name, type } = await namedIn(command, scope);
  const wanted = wantedOf(command, name, type, members);
  const { collection, index: definition } = wanted;
  const request = { type: "replaceIndex", collection, definition } as const;
  await (type === "search" ? buildAfterPart(request, wanted, scope) : build(request, scope));
  return {};
}

export async function dropSearchIndex(command: Command, scope: Scope): Promise<Reply> {
  const { name, type } = await namedIn(command, scope);
  const collection = collectionOf(command);
  const before =
    type === "search" ? await setPart({ collection, name, part: undefined }, scope) : undefined;
  try {
    await scope.executor.execute({ type: "dropIndex", collection, name }, scope.context);
  } catch (error) {
    throw before === undefined ? error : afterEffect(error);
  }
  return {};
}

/** Builds a search index after its vector part. If the database refuses the search index, the earlier part comes back. */
async function buildAfterPart(request: BuildRequest, wanted: Wanted, scope: Scope): Promise<void> {
  const before = await setPart(wanted, scope);
  try {
    await build(request, scope);
  } catch (error) {
    if (before === undefined && wanted.part === undefined) throw error;
    if (isKvsError(error, "INDEX_BAD_DEFINITION", "INDEX_BAD_DOCUMENT"))
      await setPart({ ...wanted, part: before }, scope);
    throw afterEffect(error);
  }
}

/** Gives a search index this vector part, or none. @returns The part that it had. */
async function setPart(
  { collection, name, part }: Pick<Wanted, "collection" | "name" | "part">,
  scope: Scope,
): Promise<VectorPart | undefined> {
  const existing = partsIn(await searchIndexesOf(collection, scope), name);
  if (part !== undefined) {
    const own = existing.find((each) => each.name === part.name);
    // To create a part that exists only waits until it is built.
    const isKept = own !== undefined && areEqual(own.definition, part.definition);
    const type = own === undefined || isKept ? "createIndex" : "replaceIndex";
    const definition = indexOf(part.name, "vectorSearch", (isKept ? own : part).definition);
    await build({ type, collection, definition }, scope);
  }
  for (const other of existing.filter((each) => each.name !== part?.name)) {
    try {
      await scope.executor.execute(
        { type: "dropIndex", collection, name: other.name },
        scope.context,
      );
    } catch (error) {
      throw part === undefined ? error : afterEffect(error);
    }
  }
  return existing[0];
}

/** The latest definitions of the vector parts of a search index. It has two only while an update changes the type of its vectors. */
function partsIn(indexes: readonly IndexDescription[], name: string): VectorPart[] {
  return [...vectorPartNames(name).values()].flatMap((partName) => {
    const latest = indexes.findLast((each) => each.name === partName);
    if (latest === undefined || searchTypeOf(latest) !== "vectorSearch") return [];
    return [{ name: partName, definition: latest.definition as DocumentValue }];
  });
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

function isAsWanted(indexes: readonly IndexDescription[], wanted: Wanted): boolean {
  const { name, definition, part } = wanted;
  const stored = indexes.findLast((each) => each.name === name)?.definition;
  const [own] = partsIn(indexes, name);
  const hasPart = own?.name === part?.name && areEqual(own?.definition, part?.definition);
  return hasPart && areEqual(stored as DocumentValue | undefined, definition);
}

/** The order of members does not count, because a program in Go sends those of a map in another order each time. */
function areEqual(one: DocumentValue | undefined, other: DocumentValue | undefined): boolean {
  return compareValues(withSortedMembers(one), withSortedMembers(other)) === 0;
}

function withSortedMembers(value: DocumentValue | undefined): DocumentValue {
  if (Array.isArray(value)) return value.map(withSortedMembers);
  if (!isDocument(value)) return value ?? null;
  const members = entriesIn(value).toSorted(([left], [right]) => (left < right ? -1 : 1));
  return new Map(members.map(([name, member]) => [name, withSortedMembers(member)]));
}

type BuildRequest = RequestOf<"createIndex" | "replaceIndex">;

async function build(request: BuildRequest, scope: Scope): Promise<void> {
  const { id } = await scope.executor.execute(request, scope.context);
  if (id === undefined) return;
  try {
    await untilBuilt({ type: "awaitIndex", collection: request.collection, id }, scope);
  } catch (error) {
    throw afterEffect(error);
  }
}

/** Reads the member `definition`, whose content the database checks. */
function wantedOf(command: Command, name: string, type: string, members: Members): Wanted {
  if (members.document("definition") === undefined) members.missing("definition");
  const given = members.value("definition")!;
  if (type !== "search" && type !== "vectorSearch") {
    const message = `the type of a search index must be "search" or "vectorSearch", but got ${quote(type)}`;
    throw mongoError("BadValue", message);
  }
  const { definition, part } =
    type === "search" ? splitDefinition(name, given) : { definition: given, part: undefined };
  const index = indexOf(name, type, definition);
  return { collection: collectionOf(command), name, definition, part, index };
}

function indexOf(name: string, type: SearchType, definition: DocumentValue): Encoded {
  const key = type === "search" ? searchKeyOf(definition) : vectorKeyOf(definition);
  return new Encoded(encodeDocument({ key, name, definition }));
}

function searchKeyOf(definition: DocumentValue): string[][] {
  if (entriesIn(definition).some(([name]) => name === "mappings")) return [["$**", "search"]];
  // The drivers' specification names the first words.
  const advice =
    'use {mappings: {dynamic: true}}, or set the type to "vectorSearch" for a vector index';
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
  throw mongoError(
    "BadValue",
    `a vector index must have a field of type "vector", as in ${example}`,
  );
}

/** @param choice May have the `id` or the `name` of the only index to list. */
async function listingOf(command: Command, scope: Scope, choice: Members): Promise<Listing[]> {
  const [id, name] = [choice.text("id"), choice.text("name")];
  if (id !== undefined && name !== undefined)
    throw mongoError(
      "InvalidOptions",
      "specify either the id or the name of a search index, not both",
    );
  const indexes = await searchIndexesOf(collectionOf(command), scope);
  const latestByName = new Map(indexes.map((index) => [index.name, index]));
  const partsOf = (index: IndexDescription): VectorPart[] =>
    searchTypeOf(index) === "search" ? partsIn(indexes, index.name) : [];
  const partNames = new Set(indexes.flatMap(partsOf).map((part) => part.name));
  const listed = [...latestByName.values()].filter((latest) => !partNames.has(latest.name));
  return listed
    .map((latest): Listing => {
      const [definition, [part]] = [latest.definition as DocumentValue, partsOf(latest)];
      const names = [latest.name, ...(part === undefined ? [] : [part.name])];
      const isReady = names.every((each) => latestByName.get(each)!.state === "ready");
      return {
        id: idOf(command, latest.name),
        name: latest.name,
        type: searchTypeOf(latest)!,
        status: isReady ? "READY" : "BUILDING",
        queryable: names.every((own) =>
          indexes.some((each) => each.name === own && isQueryable(each)),
        ),
        latestDefinition: joinDefinition(latest.name, { definition, part }),
      };
    })
    .filter((index) => index.id === (id ?? index.id) && index.name === (name ?? index.name));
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
  const message =
    `${quote(request.name)} has no search index ${quote(named)}; ` +
    "use listSearchIndexes to see its search indexes";
  throw mongoError("IndexNotFound", message);
}

/** 24 hexadecimal digits, as in Atlas. They follow from the names, so an update keeps them, and all nodes agree. */
function idOf(command: Command, index: string): string {
  const names = [command.database, collectionOf(command), index];
  return names.map((name) => crc32(encodeDocument(name)).toString(16).padStart(8, "0")).join("");
}
