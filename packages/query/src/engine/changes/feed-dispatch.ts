/**
 * Finds the topics that a change can concern, without a look at the others. A *topic* is what some
 * feeds watch: a key, a prefix, a collection with its filter, a database or the whole store.
 *
 * The dispatch may find a topic in vain, but misses none. Each feed's `EventEncoder` then decides.
 */
import { type Turns, compareBytes, successorOf } from "@kvs/codec/internal";
import { type RequestOf } from "@kvs/protocol/internal";
import { type LoggedChange } from "../../rows/change-log-rows.ts";
import { keyOfRow, storedDocument } from "../../rows/rows.ts";
import { type DispatchedPlan, QueryDispatch, textOfBytes } from "../live/query-dispatch.ts";

/** A longer key is cut to a prefix, and a longer filter is left out. Both only widen the topic. */
const NAME_BYTES_MAX = 256;
/** About what a topic takes, and what one byte of its filter may take as a value of an `$in`. */
const TOPIC_BYTES = 1024;
const FILTER_BYTE_COST = 64;
const ANY_DOCUMENT: DispatchedPlan = { filter: { type: "and", filters: [] }, collation: undefined };

/** The first character of a topic's name. */
const Kind = { ALL: "a", COLLECTIONS: "s", COLLECTION: "c", KEY: "k", PREFIX: "p" } as const;

export interface Topic {
  /** `undefined` for all databases. */
  readonly database: string | undefined;
  /** Identifies the topic within its database. */
  readonly name: string;
  readonly collection?: string;
  /** An estimate of the memory that the topic takes in the dispatch. */
  readonly bytes: number;
}

interface DatabaseTopics<T> {
  readonly byName: Map<string, T>;
  /** The number of prefixes of each length. */
  readonly prefixCounts: Map<number, number>;
  readonly collections: Map<string, { readonly all: Set<T>; readonly byFilter: QueryDispatch<T> }>;
}

/** Holds one `T` for each topic. */
export class FeedDispatch<T> {
  readonly #databases = new Map<string | undefined, DatabaseTopics<T>>();

  get({ database, name }: Topic): T | undefined {
    return this.#databases.get(database)?.byName.get(name);
  }

  /** @param plan The filter of a collection's topic, if it has one. */
  add({ database, name, collection }: Topic, value: T, plan: DispatchedPlan = ANY_DOCUMENT): void {
    const topics = this.#databases.getOrInsertComputed(database, () => ({
      byName: new Map(),
      prefixCounts: new Map(),
      collections: new Map(),
    }));
    topics.byName.set(name, value);
    countPrefix(topics.prefixCounts, name, 1);
    if (collection === undefined) return;
    const { all, byFilter } = topics.collections.getOrInsertComputed(collection, () => ({
      all: new Set(),
      byFilter: new QueryDispatch(),
    }));
    all.add(value);
    byFilter.add(value, plan);
  }

  delete({ database, name, collection }: Topic): void {
    const { byName, prefixCounts, collections } = this.#databases.get(database)!;
    const value = byName.get(name)!;
    byName.delete(name);
    if (byName.size === 0) this.#databases.delete(database);
    countPrefix(prefixCounts, name, -1);
    if (collection === undefined) return;
    const { all, byFilter } = collections.get(collection)!;
    all.delete(value);
    byFilter.delete(value);
    if (all.size === 0) collections.delete(collection);
  }

  /** Returns a promise only if the change is that of a document in a watched collection. */
  find(change: LoggedChange, turns: Turns, found: Set<T>): Promise<void> | undefined {
    const topics = this.#databases.get(change.database);
    const add = (value: T | undefined): void => void (value === undefined || found.add(value));
    const { collection, key } = change;
    add(topics?.byName.get(Kind.ALL));
    if (collection === "" && key !== undefined) return topics && findKey(topics, key, add);
    add(this.#databases.get(undefined)?.byName.get(Kind.COLLECTIONS));
    if (topics === undefined) return undefined;
    add(topics.byName.get(Kind.COLLECTIONS));
    if (key === undefined) return findCollections(topics, change, add);
    const byFilter = topics.collections.get(collection)?.byFilter;
    return byFilter && findDocument(byFilter, change, turns, add);
  }
}

function findKey<T>(
  { byName, prefixCounts }: DatabaseTopics<T>,
  row: Uint8Array,
  add: (value: T | undefined) => void,
): undefined {
  const text = textOfBytes(keyOfRow(row).subarray(0, NAME_BYTES_MAX));
  add(byName.get(Kind.KEY + text));
  for (const length of prefixCounts.keys()) add(byName.get(Kind.PREFIX + text.slice(0, length)));
}

/** A change of a whole collection or database concerns its feeds whatever their filters are. */
function findCollections<T>(
  { collections }: DatabaseTopics<T>,
  { type, collection, to = collection }: LoggedChange,
  add: (value: T) => void,
): undefined {
  const names = type === "dropDatabase" ? collections.keys() : [collection, to];
  for (const name of names) collections.get(name)?.all.forEach(add);
}

/** A document concerns the filters that it matches now, and those that it matched before. */
async function findDocument<T>(
  byFilter: QueryDispatch<T>,
  { key, value, previous }: LoggedChange,
  turns: Turns,
  add: (value: T) => void,
): Promise<void> {
  for (const row of [value, previous])
    await byFilter.find("", row && storedDocument(key!, row), turns, add);
}

function countPrefix(counts: Map<number, number>, name: string, difference: number): void {
  if (!name.startsWith(Kind.PREFIX)) return;
  const length = name.length - Kind.PREFIX.length;
  const count = (counts.get(length) ?? 0) + difference;
  if (count === 0) counts.delete(length);
  else counts.set(length, count);
}

/** The topic of all collections of a database, or of all databases. */
export function databaseTopic(database: string | undefined, withKeys: boolean): Topic {
  return { database, name: withKeys ? Kind.ALL : Kind.COLLECTIONS, bytes: TOPIC_BYTES };
}

/** The topic of a whole collection. */
export function collectionTopic(database: string, collection: string): Topic {
  return { database, name: Kind.COLLECTION + collection, collection, bytes: TOPIC_BYTES };
}

/** Narrows a collection's topic to an encoded filter; `undefined` if the filter is too long. */
export function filterTopic(
  topic: Topic,
  filter: Uint8Array,
  isCollated: boolean,
): Topic | undefined {
  if (filter.length > NAME_BYTES_MAX) return undefined;
  // No name of a collection has the character `$`.
  const name = `${topic.name}$${Number(isCollated)}${textOfBytes(filter)}`;
  return { ...topic, name, bytes: TOPIC_BYTES + FILTER_BYTE_COST * filter.length };
}

/** The topic of the only key in a range, or else of a prefix that all keys in the range have. */
export function keysTopic(database: string, range: RequestOf<"watchKeys">["range"]): Topic {
  return { database, name: nameOfRange(range), bytes: TOPIC_BYTES };
}

function nameOfRange({ from, to }: RequestOf<"watchKeys">["range"]): string {
  if (from === undefined || to === undefined) return Kind.PREFIX;
  const text = textOfBytes(from.subarray(0, NAME_BYTES_MAX));
  let common = 0;
  while (common < from.length && from[common] === to[common]) common++;
  const isOneKey = common === from.length && to.length === common + 1 && to[common] === 0;
  if (isOneKey) return Kind.KEY + text;
  const isPrefix = compareBytes(successorOf(from), to) === 0;
  return Kind.PREFIX + (isPrefix ? text : text.slice(0, common));
}
