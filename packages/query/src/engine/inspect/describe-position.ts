/**
 * Says where a row belongs, without showing a value. Many keys of rows hold values: those of index entries have fields, those
 * of search indexes have terms, and those of time series have the meta field. So only keys of `db.kv` and ids are shown.
 */
import { compareBytes, decodeKey } from "@kvs/codec";
import { type Turns, isKvsError, quote } from "@kvs/env/internal";
import { type RowPlace } from "@kvs/protocol";
import {
  type Entry,
  MAIN_TREE,
  type RowPosition,
  type Snapshot,
  type Store,
} from "@kvs/txn/internal";
import { Catalog, entryOf } from "../../indexes/catalog.ts";
import { FIRST_ENTRY, idKeyOfEntry } from "../../indexes/index-rows.ts";
import {
  type SpaceKind,
  describeIdKey,
  describeKey,
  readListed,
} from "../../indexes/space-list.ts";
import { HISTORY_ROW } from "../../indexes/stored-timelines.ts";
import {
  FIRST_SPACE,
  SPACE_ANSWERS,
  SPACE_ANSWER_OWNERS,
  SPACE_CATALOG,
  SPACE_CHANGES,
  SPACE_DECISIONS,
  SPACE_EXPIRY,
  SPACE_LEADS,
  SPACE_LIST,
  SPACE_SESSIONS,
  SPACE_VERSIONS,
  keyOfRow,
  rowKey,
  rowRange,
  spaceOfRow,
} from "../../rows/rows.ts";
import { COUNTER_ROW } from "../../rows/space-counter.ts";

const INTERNAL_SPACES: ReadonlyMap<number, string> = new Map([
  [SPACE_LIST, "the list of databases and collections"],
  [SPACE_EXPIRY, "the list of keys that expire"],
  [SPACE_CATALOG, "the collection catalogs"],
  [SPACE_ANSWERS, "the stored results of writes"],
  [SPACE_SESSIONS, "the gateway sessions"],
  [SPACE_CHANGES, "the change log"],
  [SPACE_ANSWER_OWNERS, "the owners of stored write results"],
  [SPACE_DECISIONS, "the commit decisions of transactions across stores"],
  [SPACE_VERSIONS, "the bounds of document versions"],
  [SPACE_LEADS, "the dates of versions"],
]);

/** A store as of one moment. */
export interface StoreMoment {
  readonly store: Store;
  readonly snapshot: Snapshot;
  readonly turns: Turns;
}

/**
 * Describes a position, whether or not this store has a row there. The document of an index entry is named only by a store that
 * has both. What cannot be read or decoded gets a vaguer description, and no error.
 *
 * Cost: a scan of the list of collections; for a row of an index, also one of the catalogs.
 */
export async function describePosition(
  moment: StoreMoment,
  { tree, key }: RowPosition,
): Promise<RowPlace> {
  if (tree !== MAIN_TREE) {
    const name = [...moment.store.trees()].find(([, number]) => number === tree)?.[0];
    return internal(`the tree ${name === undefined ? tree : quote(name)}`);
  }
  return (await unlessUnreadable(() => describeRow(moment, key))) ?? internal("the main tree");
}

async function describeRow(moment: StoreMoment, row: Uint8Array): Promise<RowPlace> {
  const space = spaceOfRow(row);
  if (space === SPACE_CATALOG) {
    const owner = await ownerOfSpace(moment, spaceOfRow(keyOfRow(row)));
    if (owner !== undefined) return { ...internal(`the catalog of ${owner.text}`), ...owner.names };
  }
  if (space < FIRST_SPACE) return internal(INTERNAL_SPACES.get(space) ?? `space ${space}`);
  const owner = await ownerOfSpace(moment, space);
  if (owner === undefined)
    return (await describeIndexRow(moment, row)) ?? internal(`space ${space}, which has no name`);
  return describeOwnedRow(owner, row);
}

async function describeOwnedRow(
  { names, text, isSeries }: SpaceOwner,
  row: Uint8Array,
): Promise<RowPlace> {
  if (names.database === HISTORY_ROW.database) {
    // The first part of such a key names a table. The others may name an account, an API key or a token.
    const [table] = [decodeKey(keyOfRow(row))].flat();
    const isName = typeof table === "string" && /^[a-z-]{1,24}$/.test(table);
    return { ...internal(`the server's own data${isName ? ` (${table})` : ""}`), ...names };
  }
  const isKey = names.collection === undefined;
  const show = (): string =>
    isKey ? describeKey(decodeKey(keyOfRow(row))) : describeIdKey(keyOfRow(row));
  const key = isSeries ? undefined : await unlessUnreadable(show);
  const place = { space: isKey ? "keys" : "documents", ...names } as const;
  if (key === undefined) return { ...place, description: `a row of ${text}` };
  return { ...place, key, description: `${isKey ? "key" : "document"} ${key} of ${text}` };
}

async function describeIndexRow(
  moment: StoreMoment,
  row: Uint8Array,
): Promise<RowPlace | undefined> {
  const space = spaceOfRow(row);
  const isIt = (index: { readonly space: number }): boolean => index.space === space;
  const found = await findRow(moment, SPACE_CATALOG, (each) => entryOf(each).indexes.some(isIt));
  if (found === undefined) return undefined;
  const catalog = new Catalog(spaceOfRow(keyOfRow(found.key)), found);
  const owner = await ownerOfSpace(moment, catalog.space);
  if (owner === undefined) return undefined;
  const { name, packed } = catalog.indexes.find(isIt)!;
  const isEntry = packed === undefined && compareBytes(keyOfRow(row), FIRST_ENTRY) >= 0;
  const key = isEntry ? await unlessUnreadable(() => idOfEntry(moment, catalog, row)) : undefined;
  const place = { space: "index", ...owner.names, index: name } as const;
  const text = `index ${quote(name)} of ${owner.text}`;
  if (key === undefined) return { ...place, description: `a row of ${text}` };
  return { ...place, key, description: `the entry of document ${key} in ${text}` };
}

/** An altered entry may pass off its fields as the id, so an id counts only if a document has it. */
async function idOfEntry(
  { store, snapshot }: StoreMoment,
  { space }: Catalog,
  key: Uint8Array,
): Promise<string | undefined> {
  const value = await store.get(key, { snapshot });
  if (value === undefined || value.length < 2) return undefined;
  const idKey = idKeyOfEntry({ key, value });
  return (await store.get(rowKey(space, idKey), { snapshot })) && describeIdKey(idKey);
}

interface SpaceOwner {
  readonly names: { readonly database: string; readonly collection?: string };
  readonly text: string;
  readonly isSeries: boolean;
}

/** The collection, or the keys of a database, to which the list gives this space. */
export async function ownerOfSpace(
  moment: StoreMoment,
  space: number,
): Promise<SpaceOwner | undefined> {
  const row = await findRow(
    moment,
    SPACE_LIST,
    (each) => compareBytes(each.key, COUNTER_ROW) !== 0 && readListed(each).space === space,
  );
  if (row === undefined) return undefined;
  const [database, kind, collection] = decodeKey(keyOfRow(row.key)) as [string, SpaceKind, string];
  const text = `database ${quote(database)}`;
  if (kind === "kv") return { names: { database }, text, isSeries: false };
  return {
    names: { database, collection },
    text: `collection ${quote(collection)} of ${text}`,
    isSeries: readListed(row).isSeries === true,
  };
}

async function findRow(
  { store, snapshot, turns }: StoreMoment,
  space: number,
  isWanted: (row: Entry) => boolean,
): Promise<Entry | undefined> {
  for await (const row of store.scan({ ...rowRange(space, undefined, undefined), snapshot })) {
    if ((await unlessUnreadable(() => isWanted(row))) === true) return row;
    await turns.wait();
  }
  return undefined;
}

function internal(what: string): RowPlace {
  return { space: "internal", description: `a row of ${what}` };
}

async function unlessUnreadable<T>(read: () => T | Promise<T>): Promise<T | undefined> {
  try {
    return await read();
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return undefined;
  }
}
