/** Tells from the mutations of a batch what it changes. */
import { decodeKey, decodeUtf8 } from "@kvs/codec";
import { type TurnBudget } from "@kvs/env";
import {
  BatchReader,
  MAIN_TREE,
  MUTATION_DELETE,
  type Mutation,
  type Transactions,
} from "@kvs/txn";
import { type RowSource } from "../database/row-store.ts";
import {
  SPACE_BYTES,
  SPACE_CHANGES,
  SPACE_LIST,
  decodeDocumentRow,
  keyOfRow,
  rowRange,
  spaceOfRow,
} from "../database/rows.ts";
import { MOVED_NOW, readListed } from "../database/space-list.ts";
import { type LoggedChange, Tag } from "./log-rows.ts";

/** Mutations between two looks at the clock. */
const SLICE_MUTATIONS = 256;

/** A row of the list of spaces. */
interface Name {
  readonly database: string;
  /** Empty for the keys of the database. */
  readonly collection: string;
  readonly space: number | undefined;
  readonly isDropped: boolean;
  /** Whether the batch that writes the row gives the name another space. */
  readonly isMoved: boolean;
}

export interface ReadBatch {
  /** All but the marks, in their order. */
  readonly mutations: readonly Mutation[];
  readonly bytes: number;
  readonly names: readonly Name[];
  /** The keys of the rows that are marked as replaced, and the databases that are marked as dropped. */
  readonly replaced: ReadonlySet<string>;
  readonly dropped: readonly string[];
}

export async function readBatch(batch: Uint8Array, turns: TurnBudget): Promise<ReadBatch> {
  const mutations: Mutation[] = [];
  const names: Name[] = [];
  const replaced = new Set<string>();
  const dropped: string[] = [];
  for (const reader = new BatchReader().reset(batch); reader.next();) {
    if (reader.remaining % SLICE_MUTATIONS === 1) await turns.wait();
    const { tree } = reader;
    const key = batch.subarray(reader.keyFrom, reader.keyTo);
    const value = batch.subarray(reader.valueFrom, reader.valueTo);
    const space = tree === MAIN_TREE ? spaceOfRow(key) : undefined;
    const tag = space === SPACE_CHANGES ? key[SPACE_BYTES] : undefined;
    if (tag === Tag.REPLACED) replaced.add(key.subarray(SPACE_BYTES + 1).join());
    else if (tag === Tag.DROPPED) dropped.push(decodeUtf8(key.subarray(SPACE_BYTES + 1)));
    else if (reader.type === MUTATION_DELETE) mutations.push({ type: "delete", tree, key });
    else {
      mutations.push({ type: "put", tree, key, value });
      if (space === SPACE_LIST) names.push(...namesIn(key, value));
    }
  }
  return { mutations, bytes: batch.length, names, replaced, dropped };
}

/** None in the row of the counter. */
function namesIn(key: Uint8Array, value: Uint8Array): Name[] {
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

  /** The writer of the batch holds the locks of its rows, so their newest values are those that it replaces. */
  async *changesIn(batch: ReadBatch): AsyncGenerator<LoggedChange, void, undefined> {
    for (const mutation of batch.mutations) {
      const { tree, key } = mutation;
      const name = tree === MAIN_TREE ? this.#bySpace.get(spaceOfRow(key)) : undefined;
      if (name === undefined) continue;
      await this.#turns.wait();
      const previous = (await this.#readNewest(key))?.value;
      const value = mutation.type === "put" ? mutation.value : undefined;
      if ((value ?? previous) === undefined) continue;
      const { database, collection } = name;
      const change = { database, collection, key, value, previous };
      yield { type: typeOf(change, batch.replaced), ...change };
    }
    yield* this.#dropsAndRenames(batch.names);
    yield* this.#replacements(batch.names);
    for (const database of batch.dropped) yield { type: "dropDatabase", database, collection: "" };
  }

  /** `$out` gives its target a space that had no name. Readers see a rename, as those of MongoDB do. */
  *#replacements(names: readonly Name[]): Iterable<LoggedChange> {
    for (const { database, collection: to, space, isMoved } of names) {
      if (!isMoved || space === undefined || database === this.#unlogged) continue;
      if (!this.#bySpace.has(space))
        yield { type: "rename", database, collection: `tmp.agg_out.${space}`, to };
    }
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

function labelOf({ database, collection }: Name): string {
  return `${database}/${collection}`;
}

function typeOf(
  { collection, key, value, previous }: Omit<LoggedChange, "type">,
  replaced: ReadonlySet<string>,
): LoggedChange["type"] {
  if (value === undefined) return "delete";
  if (collection === "") return "put";
  if (previous === undefined) return "insert";
  // A transaction that deletes and inserts begins to count again.
  const isNew = decodeDocumentRow(value).version <= decodeDocumentRow(previous).version;
  return isNew || (replaced.size > 0 && replaced.has(key!.join())) ? "replace" : "update";
}
