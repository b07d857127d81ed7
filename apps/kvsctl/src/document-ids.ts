import {
  type DocumentValue,
  ObjectId,
  UnfitValue,
  isDocument,
  fromJsonOrText,
  toPlain,
} from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import type { Collection, CollectionDescription, Database, FindQuery } from "@kvs/protocol";
import type { ImportTarget } from "@kvs/transfer/internal";

export { idAsText } from "@kvs/transfer/internal";

/** A collection whose ids may be of any type. */
export type Documents = Collection<object, DocumentValue>;

export function documentsOf(source: Pick<Database, "collection">, name: string): Documents {
  return source.collection(name);
}

/**
 * The `_id` that a word of the command line names: that text, if a document has it. Otherwise the value that the word is as JSON,
 * or as the digits of an ObjectId, if a document has that. If neither exists it is the text, unless it is Extended JSON.
 */
export async function resolveId(documents: Documents, word: string): Promise<DocumentValue> {
  const value = valueOfWord(word);
  if (value === undefined || (await hasId(documents, word))) return word;
  const isExplicit = word.startsWith("{") && !isDocument(value);
  return isExplicit || (await hasId(documents, value)) ? value : word;
}

function valueOfWord(word: string): DocumentValue | undefined {
  if (/^[\da-f]{24}$/i.test(word)) return new ObjectId(word);
  try {
    const value = fromJsonOrText(word);
    return typeof value === "string" || Array.isArray(value) ? undefined : value;
  } catch (error) {
    if (error instanceof UnfitValue) return undefined;
    throw error;
  }
}

export async function hasId(documents: Documents, id: DocumentValue): Promise<boolean> {
  return (await documents.count(filterOf(id))) > 0;
}

/** Finds the document with this id, also if the id looks like a condition. */
export function filterOf(id: DocumentValue): object {
  return { _id: typeof id === "string" ? id : { $eq: id } };
}

/** Whether the methods that take an id take this one. They refuse what is mostly a mistake there, and a filter takes it. */
function isArgument(id: DocumentValue): boolean {
  return id !== null && id !== "" && !Number.isNaN(toPlain(id)) && !isDocument(id);
}

/** The exact document. */
function getById(documents: Documents, id: DocumentValue): Promise<object | undefined> {
  return isArgument(id)
    ? documents.get(id, { exact: true })
    : documents.findOne(filterOf(id), { exact: true });
}

/** Returns whether there was such a document, or `upsert` made it. */
export async function replaceById(
  documents: Documents,
  id: DocumentValue,
  replacement: object,
  upsert: boolean,
): Promise<boolean> {
  if (isArgument(id)) return documents.update(id, replacement, { upsert });
  const result = await documents.replaceOne(filterOf(id), replacement, { upsert });
  return result.matchedCount + result.upsertedCount > 0;
}

/** Returns whether there was such a document. */
export async function deleteById(documents: Documents, id: DocumentValue): Promise<boolean> {
  if (isArgument(id)) return documents.delete(id);
  return (await documents.deleteOne(filterOf(id))).deletedCount > 0;
}

/** `undefined` if the collection does not exist, or the caller lacks the right to list it. */
export async function descriptionOf(
  database: Database,
  name: string,
): Promise<CollectionDescription | undefined> {
  const [description] = await database.collections(name).catch((error: unknown) => {
    if (!isKvsError(error) || error.retryable) throw error;
    return [];
  });
  return description;
}

export async function optionsOf(
  database: Database,
  name: string,
): Promise<CollectionDescription["options"]> {
  return (await descriptionOf(database, name))?.options ?? {};
}

/** A collection as an import writes to it. */
export async function importTargetOf(database: Database, name: string): Promise<ImportTarget> {
  const documents = documentsOf(database, name);
  return {
    options: await optionsOf(database, name),
    insertMany: (batch) => documents.insertMany(batch),
    has: (id) => hasId(documents, id),
    get: (id) => getById(documents, id),
    put: (id, document) => replaceById(documents, id, document, true),
    find: (query) => documents.find(query as FindQuery, { exact: true }).toArray(),
    aggregate: (pipeline) => documents.aggregate(pipeline).toArray(),
    replaceOne: (filter, document) => documents.replaceOne(filter, document),
  };
}
