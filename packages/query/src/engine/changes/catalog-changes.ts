/** What a change of a collection's catalog is to a stream with `showExpandedEvents`. The descriptions are those of MongoDB's events. */
import {
  type DocumentObject,
  type DocumentValue,
  compareValues,
  encodeDocument,
} from "@kvs/codec/internal";
import {
  type IndexDescription,
  QUERY_LIMITS,
  SEARCH_INDEX_TYPES,
  listedCollection,
  listedIndex,
} from "@kvs/protocol/internal";
import { type CatalogEntry, describeIndexes, living } from "../../indexes/catalog.ts";
import { type LoggedChange } from "../../rows/change-log-rows.ts";

/** An event without its collection: its type, and its own members. */
type CatalogEvent = readonly [type: LoggedChange["type"], members: DocumentObject];

/** A validator may nest as deep as a query, and an event has it three levels down. */
const EVENT_LIMITS = { depthMax: QUERY_LIMITS.depthMax! + 3 };
/** The options that `collMod` calls otherwise. */
const NAMES_IN_COLL_MOD: ReadonlyMap<string, string> = new Map([
  ["size", "cappedSize"],
  ["max", "cappedMax"],
]);
/** What `collMod` takes to remove an option. */
const REMOVALS: DocumentObject = {
  validator: {},
  expireAfterSeconds: "off",
  changeStreamPreAndPostImages: { enabled: false },
};

/**
 * The changes that lead from one entry of a collection to the next. An index counts from the commit that makes it ready.
 *
 * @param before `undefined` if the commit creates the collection.
 * @param bytesMax Longer descriptions are left out: a commit that exceeds the log would turn it off for all readers.
 */
export function catalogChanges(
  { database, collection }: Pick<LoggedChange, "database" | "collection">,
  before: CatalogEntry | undefined,
  after: CatalogEntry,
  bytesMax: number,
): LoggedChange[] {
  const events = before === undefined ? [creation(after)] : optionEvents(before, after);
  events.push(...indexEvents(before ?? { indexes: [] }, after));
  return events.map(([type, members]) => {
    const bytes = encodeDocument(members, EVENT_LIMITS);
    const value = bytes.length * events.length <= bytesMax ? bytes : undefined;
    return { type, database, collection, value, onlyFor: "expanded" };
  });
}

function creation(entry: CatalogEntry): CatalogEvent {
  const { type: nsType, options, idIndex } = listingOf(entry);
  return ["create", { operationDescription: { ...options, idIndex }, nsType }];
}

function optionEvents(before: CatalogEntry, after: CatalogEntry): CatalogEvent[] {
  const collectionOptions = listingOf(before).options;
  const changed = differences(collectionOptions, listingOf(after).options, REMOVALS);
  if (changed.length === 0) return [];
  const operationDescription = new Map(
    changed.map(([name, value]) => [NAMES_IN_COLL_MOD.get(name) ?? name, value]),
  );
  return [["modify", { operationDescription, stateBeforeChange: { collectionOptions } }]];
}

function indexEvents(before: CatalogEntry, after: CatalogEntry): CatalogEvent[] {
  const [old, now] = [readyIndexes(before), readyIndexes(after)];
  const events: CatalogEvent[] = [];
  for (const [space, index] of old) {
    if (!now.has(space))
      events.push(["dropIndexes", { operationDescription: { indexes: [index] } }]);
  }
  for (const [space, index] of now) {
    const was = old.get(space);
    if (was === undefined)
      events.push(["createIndexes", { operationDescription: { indexes: [index] } }]);
    else events.push(...indexModification(was, index, before));
  }
  return events;
}

function indexModification(
  was: DocumentObject,
  index: DocumentObject,
  before: CatalogEntry,
): CatalogEvent[] {
  const changed = Object.fromEntries(differences(was, index, { hidden: false }));
  if (Object.keys(changed).length === 0) return [];
  const indexOptions = Object.fromEntries(differences(index, was, { hidden: false }));
  const stateBeforeChange = { collectionOptions: listingOf(before).options, indexOptions };
  const operationDescription = { index: { name: index["name"], ...changed } };
  return [["modify", { operationDescription, stateBeforeChange }]];
}

/** The members that differ, with their later values. @param absent Stands for a member that `after` lacks. */
function differences(
  before: DocumentObject,
  after: DocumentObject,
  absent: DocumentObject,
): [string, DocumentValue][] {
  return Object.keys({ ...after, ...before }).flatMap((name): [string, DocumentValue][] => {
    const value = after[name] ?? absent[name];
    const isSame = compareValues(before[name] ?? null, after[name] ?? null) === 0;
    return isSame || value === undefined ? [] : [[name, value]];
  });
}

function listingOf({ options = {} }: CatalogEntry): ReturnType<typeof listedCollection> {
  return listedCollection({ name: "", options });
}

/** Those that `listIndexes` shows, by their spaces. */
function readyIndexes(entry: CatalogEntry): Map<number, DocumentObject> {
  const [, ...described] = describeIndexes(entry); // the first is that of `_id`
  return new Map(
    living(entry).flatMap(({ space }, at) =>
      isShown(described[at]!) ? [[space, listedIndex(described[at]!)] as const] : [],
    ),
  );
}

function isShown({ state, key }: IndexDescription): boolean {
  return state === "ready" && !Object.values(key).some((order) => SEARCH_INDEX_TYPES.has(order));
}
