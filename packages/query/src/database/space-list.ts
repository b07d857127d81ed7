import {
  type DocumentObject,
  type Key,
  decodeDocument,
  decodeKey,
  encodeDocument,
  encodeKey,
  keyPrefixRange,
  readValueKey,
} from "@kvs/codec";
import { KvsError } from "@kvs/env";
import { type NumberedWrite } from "@kvs/protocol";
import { type Mutation, UNORDERED } from "@kvs/txn";
import { Catalogs } from "../indexes/catalog.ts";
import { showValue } from "../show-value.ts";
import { type RowAccess } from "./row-access.ts";
import { type RowStore } from "./row-store.ts";
import {
  FIRST_SPACE,
  SPACE_CATALOG,
  SPACE_LIST,
  keyOfRow,
  rowKey,
  rowRange,
  spaceOfRow,
} from "./rows.ts";

/** What a space holds. */
export type SpaceKind = "kv" | "collection";

/** The counter of spaces: a row of the list that sorts before all others. */
const COUNTER_ROW: Uint8Array = rowKey(SPACE_LIST, encodeKey(null));

/**
 * The spaces of a store: one for the keys of each database, one for each of its collections. A space
 * is made by the first write into it; its number is never given out again.
 */
export class SpaceList {
  readonly catalogs: Catalogs;
  readonly #rows: RowStore;
  readonly #known = new Map<string, number>();
  /** What people call the spaces that are known. */
  readonly #titles = new Map<number, string>();
  readonly #owners = new Map<number, string>();
  readonly #making = new Map<string, Promise<number>>();
  #closedFor: KvsError | undefined;

  constructor(rows: RowStore) {
    this.#rows = rows;
    this.catalogs = new Catalogs(rows);
  }

  /** From now on who asks in vain is told this, rather than what became of the store. */
  close(reason: KvsError | undefined): void {
    this.#closedFor = reason;
  }

  /**
   * The space, `undefined` if nothing was ever written into it. At once if it is known. Waits for one
   * that is being made, so that a write never overtakes the first one.
   */
  find(
    database: string,
    kind: SpaceKind,
    name: string,
  ): number | undefined | Promise<number | undefined> {
    const label = lockKey(database, kind, name);
    const known = this.#known.get(label) ?? this.#making.get(label);
    return known ?? this.#look(database, kind, name).catch(this.#explain);
  }

  /**
   * As `find`, for a read. Where there is no space yet, a transaction that relies on that must notice
   * when others write into it.
   */
  findFor(
    rows: RowAccess,
    database: string,
    kind: SpaceKind,
    name: string,
  ): number | undefined | Promise<number | undefined> {
    const found = this.find(database, kind, name);
    if (typeof found === "number" || rows.noteAbsentSpace === undefined) return found;
    return this.#noteAbsent(found, () =>
      rows.noteAbsentSpace!(
        COUNTER_ROW,
        () => this.ensure(database, kind, name),
        () => this.find(database, kind, name),
      ),
    );
  }

  /** The space, made if there is none. */
  ensure(database: string, kind: SpaceKind, name: string): number | Promise<number> {
    const label = lockKey(database, kind, name);
    const known = this.#known.get(label);
    if (known !== undefined) return known;
    const making = this.#making.get(label);
    if (making !== undefined) return making;
    const made = this.#make(database, kind, name)
      .catch(this.#explain)
      .finally(() => this.#making.delete(label));
    this.#making.set(label, made);
    return made;
  }

  /** The number of a space that is not listed here: a catalog names it. */
  async takeNumber(): Promise<number> {
    let space = FIRST_SPACE;
    const evaluate = async (): Promise<readonly Mutation[]> => {
      space = await this.#nextNumber();
      return [{ type: "put", key: COUNTER_ROW, value: encodeDocument({ space }) }];
    };
    await this.#rows.write([COUNTER_ROW], evaluate, undefined, UNORDERED);
    return space;
  }

  async #nextNumber(): Promise<number> {
    const counter = await this.#rows.readForWrite(COUNTER_ROW);
    return counter === undefined ? FIRST_SPACE : readSpace(counter.value) + 1;
  }

  /** Names of a database's collections, sorted: without those that were dropped and have no document or index since. */
  async collections(database: string): Promise<string[]> {
    const { from, to } = keyPrefixRange([database, "collection"]);
    const names: string[] = [];
    for await (const { parts, value } of this.#entries(from, to)) {
      if (!isDropped(value) || (await this.#hasContent(readSpace(value)))) names.push(parts[2]);
    }
    return names;
  }

  /**
   * Notes that a collection was dropped. It keeps its space: other nodes, and writes under way, know it by that, and
   * would go on writing where nobody reads.
   *
   * @param hadDocuments Whether there were some until now: then it was there, though it may have been dropped before.
   * @param number As of `RowAccess.write`.
   * @returns Whether it was there.
   */
  async dropCollection(
    { database, name }: { readonly database: string; readonly name: string },
    hadDocuments: boolean,
    number?: NumberedWrite,
  ): Promise<boolean> {
    const key = listKey(database, "collection", name);
    const evaluate = async (): Promise<readonly Mutation[]> => {
      const entry = await this.#rows.readForWrite(key);
      if (entry === undefined || (isDropped(entry.value) && !hadDocuments)) return [];
      const value = encodeDocument({ space: readSpace(entry.value), isDropped: true });
      return [{ type: "put", key, value }];
    };
    return (await this.#rows.write([key], evaluate, number)) !== undefined;
  }

  async #hasContent(space: number): Promise<boolean> {
    const { maintained, entry } = await this.catalogs.seenBy(this.#rows, space);
    if (maintained.length > 0 || entry.schema !== undefined) return true;
    for await (const rows of this.#rows.walk(rowRange(space, undefined, undefined))) {
      if (rows.length > 0) return true;
    }
    return false;
  }

  /** Names of the databases that something was written into, sorted. */
  async databases(): Promise<string[]> {
    const names = new Set<string>();
    for await (const { parts } of this.#entries(undefined, undefined)) names.add(parts[0]);
    return [...names];
  }

  /** Database, kind and name of each space in a part of the list, in order, and what stands there. */
  async *#entries(
    from: Uint8Array | undefined,
    to: Uint8Array | undefined,
  ): AsyncGenerator<ListEntry, void, undefined> {
    for await (const rows of this.#rows.walk(rowRange(SPACE_LIST, from, to))) {
      for (const { key, value } of rows) {
        const parts = decodeKey(keyOfRow(key));
        if (Array.isArray(parts)) yield { parts: parts as ListEntry["parts"], value };
      }
    }
  }

  /** The database of a key or document; `undefined` for other rows, and in a space that nobody has asked for. */
  databaseOf(row: Uint8Array): string | undefined {
    return this.#owners.get(spaceOfRow(row));
  }

  /** A row for people, such as `key "a" of database app`; `undefined` for what is not theirs. */
  describe(row: Uint8Array): string | undefined {
    try {
      const space = spaceOfRow(row);
      if (space === SPACE_CATALOG) {
        return this.#titles.get(spaceOfRow(keyOfRow(row)))?.replace("document …", "the catalog");
      }
      const title = this.#titles.get(space);
      if (title === undefined) return this.catalogs.describeIndex(space);
      const key = keyOfRow(row);
      return title.replace("…", () =>
        title.startsWith("key") ? describeKey(decodeKey(key)) : describeIdKey(key),
      );
    } catch {
      return undefined; // a bound of a range is not always a key
    }
  }

  #know(
    space: number,
    place: { readonly database: string; readonly kind: SpaceKind; readonly name: string },
  ): void {
    const { database, kind, name } = place;
    this.#known.set(lockKey(database, kind, name), space);
    this.#owners.set(space, database);
    const title = kind === "kv" ? "key …" : `document … of collection ${name}`;
    this.#titles.set(space, `${title} of database ${database}`);
  }

  readonly #explain = (error: unknown): never => {
    throw this.#closedFor ?? error;
  };

  async #noteAbsent(
    found: number | undefined | Promise<number | undefined>,
    note: () => Promise<number | undefined>,
  ): Promise<number | undefined> {
    return (await found) ?? (await note());
  }

  async #look(database: string, kind: SpaceKind, name: string): Promise<number | undefined> {
    const entry = await this.#rows.read(listKey(database, kind, name));
    if (entry === undefined) return undefined;
    const space = readSpace(entry.value);
    this.#know(space, { database, kind, name });
    return space;
  }

  async #make(database: string, kind: SpaceKind, name: string): Promise<number> {
    const key = listKey(database, kind, name);
    let space = FIRST_SPACE;
    const evaluate = async (): Promise<readonly Mutation[]> => {
      const existing = await this.#rows.readForWrite(key);
      if (existing !== undefined) {
        space = readSpace(existing.value);
        return [];
      }
      space = await this.#nextNumber();
      const value = encodeDocument({ space });
      return [
        { type: "put", key: COUNTER_ROW, value },
        { type: "put", key, value },
      ];
    };
    // The write that needs the space waits for it: it must not wait for that one.
    await this.#rows.write([COUNTER_ROW, key], evaluate, undefined, UNORDERED);
    this.#know(space, { database, kind, name });
    return space;
  }
}

/** The row of a space in the list. */
export function listKey(database: string, kind: SpaceKind, name: string): Uint8Array {
  return rowKey(SPACE_LIST, encodeKey([database, kind, name]));
}

function lockKey(database: string, kind: SpaceKind, name: string): string {
  return `${database}/${kind}/${name}`;
}

interface ListEntry {
  readonly parts: [database: string, kind: string, name: string];
  readonly value: Uint8Array;
}

function isDropped(value: Uint8Array): boolean {
  return (decodeDocument(value) as DocumentObject)["isDropped"] === true;
}

/** The number of a space, from its row in the list. @throws {KvsError} `QUERY_DAMAGED_ROW`. */
export function readSpace(value: Uint8Array): number {
  const { space } = decodeDocument(value) as DocumentObject;
  if (typeof space === "number" && Number.isInteger(space) && space >= FIRST_SPACE) return space;
  const message = "the list of databases and collections is damaged; restore it from a copy";
  throw new KvsError("QUERY_DAMAGED_ROW", message, { outcome: "none" });
}

const SHOWN_MAX = 100;

function describeKey(key: Key): string {
  const shown = JSON.stringify(key, (_name, value: unknown) =>
    value instanceof Uint8Array ? `${value.length} bytes` : value,
  );
  return shown.length > SHOWN_MAX ? `${shown.slice(0, SHOWN_MAX)}…` : shown;
}

function describeIdKey(key: Uint8Array): string {
  const { value } = readValueKey(key, 0, false);
  return typeof value === "string" ? describeKey(value) : showValue(value);
}
