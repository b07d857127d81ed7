/**
 * The order of insertion. Documents stay keyed by their ids. Each also has a sequence number in its row (rows.ts), and a
 * hidden index leads from the numbers to the ids:
 *
 *   entry   key    01 number (6, big-endian), then the id as in index-rows.ts; in a capped collection without the id
 *           value  as in index-rows.ts
 *   state   key    00 04, in a capped collection: capped-state.ts
 *
 * 1. An insert draws a number when it is evaluated, unless it is a copy and brings that of its original. Updates and
 *    replacements keep it.
 * 2. The leader counts in memory, so inserts do not wait for each other. It starts from the highest number that is stored
 *    or held by a prepared transaction. A copy may bring a number that is in use; the id in the key keeps both entries apart.
 * 3. A capped collection takes its numbers from its state row instead, under the lock of that row.
 *
 * The catalog stores the index under the name `_id_`, which no user sees or drops. Format: docs/formats/insertion-order.md.
 */
import { ByteWriter, readUnsigned } from "@kvs/codec/internal";
import { type Soon } from "@kvs/env";
import type { Entry, Transactions } from "@kvs/txn";
import { parsePath } from "../../language/document-path.ts";
import type { RowView } from "../../rows/row-access.ts";
import { SPACE_BYTES, keyOfRow, rowKey, rowRange } from "../../rows/rows.ts";
import type { IndexField, NamedDefinition } from "../index-kind.ts";
import { FIRST_ENTRY, type IndexEntry, endEntry } from "../index-rows.ts";

const NATURAL = "$natural";
const NUMBER_BYTES = 6;
const NUMBER_AT: number = SPACE_BYTES + FIRST_ENTRY.length;

export const ORDER_DEFINITION: NamedDefinition = { name: "_id_", key: [[NATURAL, 1]] };
export const ORDER_FIELDS: readonly IndexField[] = [{ path: parsePath(NATURAL), order: 1 }];

/** The hidden index of one collection. */
export interface OrderIndex {
  readonly space: number;
  /** Present if the collection is capped. */
  readonly cap: Cap | undefined;
}

export interface Cap {
  /** Of the documents, as BSON. */
  readonly bytesMax: number;
  readonly countMax: number;
}

export function isOrderDefinition({ key }: NamedDefinition): boolean {
  return key[0]![0] === NATURAL;
}

/** @param row The row key of the document. */
export function orderEntry(order: OrderIndex, number: number, row: Uint8Array): IndexEntry {
  const writer = new ByteWriter({ initialBytes: NUMBER_BYTES + row.length + 1 });
  writer.bytes(orderKey(order, number));
  const value = endEntry(writer, { isUnique: order.cap !== undefined }, keyOfRow(row), false);
  return { key: writer.toBytes(), value };
}

/** What the keys of the entries with this number begin with. In a capped collection it is the whole key. */
export function orderKey({ space }: Pick<OrderIndex, "space">, number: number): Uint8Array {
  const key = new Uint8Array(FIRST_ENTRY.length + NUMBER_BYTES);
  key.set(FIRST_ENTRY);
  for (let at = key.length - 1, rest = number; rest > 0; at--, rest = Math.floor(rest / 0x100))
    key[at] = rest % 0x100;
  return rowKey(space, key);
}

export function numberOfEntry({ key }: Pick<Entry, "key">): number {
  return numberOfKey(key, 0);
}

/** Returns the number in the key of an entry, which begins at `from`. */
export function numberOfKey(bytes: Uint8Array, from: number): number {
  return readUnsigned(bytes, from + NUMBER_AT, NUMBER_BYTES);
}

/** The row keys of the entries whose numbers are above `number`. */
export function entriesAfter(order: OrderIndex, number: number): ReturnType<typeof rowRange> {
  return rowRange(order.space, keyOfRow(orderKey(order, number + 1)), undefined);
}

type Walker = Pick<RowView, "walk">;

/** The lowest number above `number`, or with `reverse` the highest; `undefined` if there is none. */
export async function findNumber(
  rows: Walker,
  order: OrderIndex,
  number: number,
  reverse = false,
): Promise<number | undefined> {
  for await (const [entry] of rows.walk({ ...entriesAfter(order, number), reverse, limit: 1 })) {
    if (entry !== undefined) return numberOfEntry(entry);
  }
  return undefined;
}

type CountedRows = Walker & { readonly transactions: Pick<Transactions, "lastPreparedIn"> };

/** Rule 2: the counters of the engine that evaluates writes. */
export class Sequences {
  readonly #rows: CountedRows;
  /** By the space of the collection. */
  readonly #counters = new Map<number, Counter>();

  constructor(rows: CountedRows) {
    this.#rows = rows;
  }

  counterOf(space: number, order: OrderIndex): Soon<Counter> {
    return this.#counters.get(space) ?? this.#load(space, order);
  }

  forget(space: number): void {
    this.#counters.delete(space);
  }

  /** No insert draws a number before the first load has ended, and that one counts. */
  async #load(space: number, order: OrderIndex): Promise<Counter> {
    // Prepared transactions come first, so that one which commits meanwhile is seen in at least one of the two places.
    const key = this.#rows.transactions.lastPreparedIn(entriesAfter(order, 0));
    const stored = (await findNumber(this.#rows, order, 0, true)) ?? 0;
    const last = Math.max(stored, key === undefined ? 0 : numberOfEntry({ key }));
    if (!this.#counters.has(space)) this.#counters.set(space, { last });
    return this.#counters.get(space)!;
  }
}

export interface Counter {
  /** The highest number that was drawn. */
  last: number;
}
