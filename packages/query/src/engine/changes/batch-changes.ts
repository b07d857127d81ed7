/** Finds what a batch changes, from its mutations and from the writes that have led to them. */
import { decodeKey, decodeUtf8 } from "@kvs/codec/internal";
import { type TurnBudget } from "@kvs/env";
import {
  BatchReader,
  type Commit,
  MAIN_TREE,
  MUTATION_DELETE,
  type Mutation,
  type PastWrite,
  type Transactions,
} from "@kvs/txn/internal";
import { type RowSource } from "../../rows/row-store.ts";
import {
  SPACE_BYTES,
  SPACE_CATALOG,
  SPACE_CHANGES,
  SPACE_LIST,
  SPACE_SESSIONS,
  decodeDocumentRow,
  keyOfRow,
  rowRange,
  spaceOfRow,
} from "../../rows/rows.ts";
import { type SessionTransaction, committedBy } from "../../rows/session-rows.ts";
import { catalogKey, entryOf } from "../../indexes/catalog.ts";
import { MOVED_NOW, readListed } from "../../indexes/space-list.ts";
import { changesOfRow, rowOfPoint } from "../../indexes/series/points.ts";
import { isNewlyAppended, isSeriesKey } from "../../indexes/series/series-rows.ts";
import { REPLACEMENT_NOTE } from "../../language/update/update-trace.ts";
import { type LoggedChange, Tag } from "../../rows/change-log-rows.ts";
import { catalogChanges } from "./catalog-changes.ts";

/** Mutations between two looks at the clock. */
const SLICE_MUTATIONS = 256;

/** A row of the list of spaces. */
export interface Name {
  readonly database: string;
  /** Empty for the keys of the database. */
  readonly collection: string;
  readonly space: number | undefined;
  readonly isDropped: boolean;
  /** Whether the batch that writes the row gives the name another space. */
  readonly isMoved: boolean;
}

export interface ReadBatch {
  readonly bytes: Uint8Array;
  /** How many mutations it has besides the marks. */
  readonly count: number;
  readonly hasPuts: boolean;
  readonly names: readonly Name[];
  /** The rows of catalogs that it writes, by the spaces of their collections. */
  readonly catalogs: ReadonlyMap<number, Uint8Array>;
  /** The keys of the rows that are marked as replaced, and the databases that are marked as dropped. */
  readonly replaced: ReadonlySet<string>;
  readonly dropped: readonly string[];
  readonly transaction: SessionTransaction | undefined;
}

export async function readBatch(bytes: Uint8Array, turns: TurnBudget): Promise<ReadBatch> {
  const names: Name[] = [];
  const catalogs = new Map<number, Uint8Array>();
  const replaced = new Set<string>();
  const dropped: string[] = [];
  let [seen, count, hasPuts] = [0, 0, false];
  let transaction: SessionTransaction | undefined;
  for (const mutation of mutationsAndMarks(bytes)) {
    if (++seen % SLICE_MUTATIONS === 0) await turns.wait();
    const { key } = mutation;
    const mark = markOf(mutation);
    if (mark === Tag.REPLACED) replaced.add(key.subarray(SPACE_BYTES + 1).join());
    else if (mark === Tag.DROPPED) dropped.push(decodeUtf8(key.subarray(SPACE_BYTES + 1)));
    else count++;
    if (mutation.type !== "put") continue;
    hasPuts = true;
    const space = spaceOf(mutation);
    if (space === SPACE_LIST) names.push(...namesIn(key, mutation.value));
    if (space === SPACE_CATALOG) catalogs.set(spaceOfRow(keyOfRow(key)), mutation.value);
    if (space === SPACE_SESSIONS) transaction ??= committedBy(key, mutation.value);
  }
  return { bytes, count, hasPuts, names, catalogs, replaced, dropped, transaction };
}

/** All but the marks, in their order. They are not kept: objects for many short ones take ten times their bytes. */
export function* mutationsIn({ bytes }: ReadBatch): Iterable<Mutation> {
  for (const mutation of mutationsAndMarks(bytes))
    if (markOf(mutation) === undefined) yield mutation;
}

export function* mutationsAndMarks(batch: Uint8Array): Iterable<Mutation> {
  for (const reader = new BatchReader().reset(batch); reader.next();) {
    const { tree } = reader;
    const key = batch.subarray(reader.keyFrom, reader.keyTo);
    if (reader.type === MUTATION_DELETE) yield { type: "delete", tree, key };
    else yield { type: "put", tree, key, value: batch.subarray(reader.valueFrom, reader.valueTo) };
  }
}

export function spaceOf({ tree = MAIN_TREE, key }: PastWrite): number | undefined {
  return tree === MAIN_TREE ? spaceOfRow(key) : undefined;
}

function markOf(mutation: Mutation): number | undefined {
  const tag = spaceOf(mutation) === SPACE_CHANGES ? mutation.key[SPACE_BYTES] : undefined;
  return tag === Tag.REPLACED || tag === Tag.DROPPED ? tag : undefined;
}

/** None in the row of the counter. */
export function namesIn(key: Uint8Array, value: Uint8Array): Name[] {
  const parts = decodeKey(keyOfRow(key)) as [string, string, string] | null;
  if (parts === null) return [];
  const { space, isDropped = false, movedAt } = readListed({ value, version: MOVED_NOW });
  const isMoved = movedAt === MOVED_NOW;
  return [{ database: parts[0], collection: parts[2], space, isDropped, isMoved }];
}

/**
 * The names of all spaces, as of the last batch that was proposed. `SpaceList` will not do: it knows only the names that
 * were asked for, and forgets one while writes under it are still on their way. A space without a name is an index, or
 * what a drop has left.
 */
export class BatchChanges {
  readonly #readNewest: Transactions["readNewest"];
  readonly #turns: TurnBudget;
  readonly #unlogged: string | undefined;
  readonly #bySpace = new Map<number, Name>();
  readonly #byName = new Map<string, Name>();

  constructor(
    readNewest: Transactions["readNewest"],
    turns: TurnBudget,
    unlogged: string | undefined,
  ) {
    this.#readNewest = readNewest;
    this.#turns = turns;
    this.#unlogged = unlogged;
  }

  /** Reads the list of spaces. No change of it may be under way. */
  async load(source: RowSource): Promise<this> {
    for await (const { key, value } of source.scan(rowRange(SPACE_LIST, undefined, undefined))) {
      this.follow(namesIn(key, value));
      await this.#turns.wait();
    }
    return this;
  }

  /** Whether `follow` would change nothing. Several first writes of a collection may each store its name. */
  knows(names: readonly Name[]): boolean {
    return names.every((name) => {
      const known = this.#byName.get(labelOf(name));
      return (
        known !== undefined && known.space === name.space && known.isDropped === name.isDropped
      );
    });
  }

  /** Takes the names of a batch that was committed. */
  follow(names: readonly Name[]): void {
    for (const name of names) this.#bySpace.delete(this.#byName.get(labelOf(name))?.space ?? -1);
    for (const name of names) {
      const isLogged = name.space !== undefined && name.database !== this.#unlogged;
      if (!isLogged) this.#byName.delete(labelOf(name));
      else {
        this.#byName.set(labelOf(name), name);
        this.#bySpace.set(name.space, name);
      }
    }
  }

  /**
   * The writer of the batch holds the locks of its rows, so their newest values are those that it replaces.
   *
   * @param history Gives the order of the documents, and each write of them. Without it there are only net effects.
   * @param stepBytesMax If the writes that are overwritten would take more, they are left out. So are longer descriptions of catalogs.
   */
  async *changesIn(
    batch: ReadBatch,
    history: Commit["history"],
    stepBytesMax: number,
  ): AsyncGenerator<LoggedChange, void, undefined> {
    if (batch.names.length + batch.catalogs.size > 0) yield* this.#ofCatalogs(batch, stepBytesMax);
    for await (const [write, name] of this.#named(mutationsIn(batch))) {
      if (history !== undefined && name.collection !== "") continue;
      if (isOfSeries(write, name)) yield* this.#ofPoints(batch, write, name);
      else yield* await this.#net(batch, write, name);
    }
    if (history !== undefined) {
      const hasSteps = (await this.#stepBytes(history())) <= stepBytesMax;
      for await (const [write, name] of this.#named(history())) {
        if (isOfSeries(write, name)) yield* this.#ofPoints(batch, write, name);
        else if (name.collection !== "")
          yield* await this.#ofDocument(batch, write, name, hasSteps);
      }
    }
    yield* this.#dropsAndRenames(batch.names);
    yield* this.#replacements(batch.names);
    for (const database of batch.dropped) yield { type: "dropDatabase", database, collection: "" };
  }

  /** The collections that a batch creates, and the indexes and options that it changes. They precede its documents. */
  async *#ofCatalogs(
    { names, catalogs }: ReadBatch,
    bytesMax: number,
  ): AsyncGenerator<LoggedChange, void, undefined> {
    const created = new Map(
      names.filter((name) => this.#isCreated(name)).map((name) => [name.space!, name]),
    );
    const spaces = new Set([...created.keys(), ...catalogs.keys()]);
    for (const space of spaces) {
      await this.#turns.wait();
      const [name, value] = [created.get(space) ?? this.#bySpace.get(space), catalogs.get(space)];
      const after = entryOf(value && { value, version: 0 });
      if (name === undefined || after.isDropped === true) continue;
      const before = created.has(space)
        ? undefined
        : entryOf(await this.#readNewest(catalogKey(space)));
      yield* catalogChanges(name, before, after, bytesMax / spaces.size);
    }
  }

  /** A name that a rename or an `$out` gives a space is no new collection, and neither is one that is only reserved. */
  #isCreated(name: Name): boolean {
    const { database, collection, space, isDropped, isMoved } = name;
    if (collection === "" || space === undefined || database === this.#unlogged) return false;
    return !isDropped && !isMoved && this.#byName.get(labelOf(name))?.isDropped !== false;
  }

  /** `$out` gives its target a space that had no name. Readers see a rename, as those of MongoDB do. */
  *#replacements(names: readonly Name[]): Iterable<LoggedChange> {
    for (const { database, collection: to, space, isMoved } of names) {
      if (!isMoved || space === undefined || database === this.#unlogged) continue;
      if (!this.#bySpace.has(space))
        yield { type: "rename", database, collection: `tmp.agg_out.${space}`, to };
    }
  }

  /** The writes of keys and documents, each with the name of its space. */
  async *#named(writes: Iterable<PastWrite>): AsyncGenerator<readonly [PastWrite, Name]> {
    let seen = 0;
    for (const write of writes) {
      const name = this.#bySpace.get(spaceOf(write) ?? -1);
      if (name !== undefined || ++seen % SLICE_MUTATIONS === 0) await this.#turns.wait();
      if (name !== undefined) yield [write, name];
    }
  }

  /** About what the log takes for the single writes of the documents that are written several times. */
  async #stepBytes(history: Iterable<PastWrite>): Promise<number> {
    let bytes = 0;
    for await (const [write, name] of this.#named(history)) {
      if (name.collection === "" || isOfSeries(write, name) || !isOneOfSeveral(write)) continue;
      const { key, value, earlier = write, note = "" } = write;
      bytes += key.length + note.length + (value?.length ?? 0) + (earlier.value?.length ?? 0);
    }
    return bytes;
  }

  /** The net effect of a key's last write: none if the key was absent, and is. */
  async #net(batch: ReadBatch, write: PastWrite, name: Name): Promise<LoggedChange[]> {
    const previous = (await this.#readNewest(write.key))?.value;
    const isReplaced = batch.replaced.size > 0 && batch.replaced.has(write.key.join());
    const transaction = batch.transaction;
    return changeOf(name, write, previous, isReplaced).map((each) => ({ ...each, transaction }));
  }

  /** Only the first write of an appended row changes a time series: rule 4 of series-rows.ts. */
  async *#ofPoints(
    { transaction }: ReadBatch,
    { key, value, earlier }: PastWrite,
    { database, collection }: Name,
  ): AsyncGenerator<LoggedChange, void, undefined> {
    if (value === undefined || earlier !== undefined || !isNewlyAppended(key, value)) return;
    for (const { type, before, after } of changesOfRow(value)) {
      const rows = { value: after && rowOfPoint(after), previous: before && rowOfPoint(before) };
      yield { type, database, collection, key, ...rows, transaction };
      await this.#turns.wait();
    }
  }

  async #ofDocument(
    batch: ReadBatch,
    write: PastWrite,
    name: Name,
    hasSteps: boolean,
  ): Promise<LoggedChange[]> {
    const { key, earlier, isOverwritten = false } = write;
    const isReplaced = write.note === REPLACEMENT_NOTE;
    const note = isReplaced ? undefined : write.note;
    const net = isOverwritten ? [] : await this.#net(batch, write, name);
    if (!isOneOfSeveral(write)) return net.map((each) => ({ ...each, note }));
    if (!hasSteps) return net;
    const previous = (earlier ?? (await this.#readNewest(key)))?.value;
    const step = { onlyFor: "streams", note, transaction: batch.transaction } as const;
    return [
      ...changeOf(name, write, previous, isReplaced).map((each) => ({ ...each, ...step })),
      ...net.map((each) => ({ ...each, onlyFor: "feeds" as const })),
    ];
  }

  *#dropsAndRenames(names: readonly Name[]): Iterable<LoggedChange> {
    for (const name of names) {
      const { database, collection, space, isDropped } = name;
      const before = this.#byName.get(labelOf(name));
      const isEmptied = isDropped && before?.isDropped === false;
      if (before === undefined || (space !== undefined && !isEmptied)) continue;
      const to = names.find((other) => other !== name && other.space === before.space)?.collection;
      yield { type: to === undefined ? "drop" : "rename", database, collection, to };
    }
  }
}

export function labelOf({ database, collection }: Name): string {
  return `${database}/${collection}`;
}

function isOfSeries({ key }: PastWrite, { collection }: Name): boolean {
  return collection !== "" && isSeriesKey(key);
}

function isOneOfSeveral({ earlier, isOverwritten }: PastWrite): boolean {
  return earlier !== undefined || isOverwritten === true;
}

function changeOf(
  { database, collection }: Name,
  { key, value }: PastWrite,
  previous: Uint8Array | undefined,
  isReplaced: boolean,
): LoggedChange[] {
  const change = { database, collection, key, value, previous };
  if (value === undefined) return previous === undefined ? [] : [{ type: "delete", ...change }];
  if (collection === "") return [{ type: "put", ...change }];
  if (previous === undefined) return [{ type: "insert", ...change }];
  // A delete and insert in a transaction has no mark if release 0.2.0 prepared it, but its version starts again.
  const isNew = decodeDocumentRow(value).version <= decodeDocumentRow(previous).version;
  return [{ type: isNew || isReplaced ? "replace" : "update", ...change }];
}
