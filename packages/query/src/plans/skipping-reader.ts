import { hasBytesAt } from "@kvs/codec/internal";
import { type Entry, type KeyInterval } from "@kvs/txn";
import { type RowView } from "../rows/row-access.ts";
import { isCovering, orderedPrefixOf } from "../indexes/index-rows.ts";
import { type IndexPlan, rangeAt } from "./index-plan.ts";
import { type PlannedQuery } from "./plan-search.ts";
import {
  type RowReader,
  type Rows,
  behindKey,
  entriesOf,
  fieldsEnd,
  isWithin,
  parted,
} from "./range-reader.ts";

/** While values do not repeat, a read takes twice as many entries as the one before, up to this many. */
const READ_ROWS_MAX = 128;
/** A step ends once it has read so many entries, or as many ranges. */
const STEP_ROWS = 256;
const NULL_TAG = 0x10;

/**
 * Gives the first entry for each value of `skippedField`, and the last if the query wants that, and seeks past the others.
 * It may give more: its caller drops repeated values, or groups them.
 *
 * A transaction has not read what lies between the two entries of a value. No write there changes the first or the last.
 */
export class SkippingReader implements RowReader {
  readonly #rows: RowView;
  readonly #plan: IndexPlan;
  readonly #query: PlannedQuery;
  readonly #examined: { keysExamined: number };
  #next = 0;
  /** Two entries tell whether a value repeats. `distinct` expects that it does, and reads one. */
  readonly #readRowsMin: number;
  #readRows: number;
  /** What is left of the current range. */
  #rest: KeyInterval | undefined;
  /** The keys of the value whose first entry was given begin with these bytes. */
  #prefix: Uint8Array | undefined;
  /** The latest further entry of that value, and the part of the value that is searched backwards for a later one. */
  #last: Entry | undefined;
  #tail: KeyInterval | undefined;

  /** @param examined Counts the entries that are read and not given. */
  constructor(
    rows: RowView,
    plan: IndexPlan,
    query: PlannedQuery,
    examined: { keysExamined: number },
  ) {
    this.#rows = rows;
    this.#plan = plan;
    this.#query = query;
    this.#examined = examined;
    this.#readRowsMin = query.isDistinct ? 1 : 2;
    this.#readRows = this.#readRowsMin;
  }

  async next(): Promise<Rows> {
    const found: Entry[] = [];
    let [reads, entries] = [0, 0];
    for (; Math.max(reads, entries) < STEP_ROWS; reads++) {
      if (this.#tail !== undefined) entries += await this.#readTail(this.#tail);
      else if (this.#rest !== undefined) entries += await this.#readOn(this.#rest, found);
      else {
        this.#endValue(found);
        if (this.#next === this.#plan.rangeCount) break;
        this.#rest = rangeAt(this.#plan, this.#next++);
      }
    }
    this.#examined.keysExamined += entries - found.length;
    return reads === 0 && found.length === 0 ? undefined : found;
  }

  close(): undefined {}

  /** @returns How many entries it has read. */
  async #readOn(range: KeyInterval, found: Entry[]): Promise<number> {
    const [{ isReverse }, wanted] = [this.#plan, this.#readRows];
    const entries = await this.#read(range, wanted, isReverse);
    let repeats = 0;
    for (const entry of entries) repeats = this.#take(entry, found) ? repeats + 1 : 0;
    const rest =
      entries.length < wanted ? undefined : beyond(range, entries.at(-1)!.key, isReverse);
    const isWorthSeek = wanted === 1 ? this.#prefix !== undefined : 2 * repeats >= wanted;
    if (rest === undefined || !isWorthSeek) {
      this.#rest = rest;
      this.#readRows = Math.min(2 * wanted, READ_ROWS_MAX);
      return entries.length;
    }
    this.#seekPastValue(rest);
    return entries.length;
  }

  #seekPastValue(rest: KeyInterval): void {
    const { isReverse } = this.#plan;
    // No value key begins with ff, so that byte leads behind all keys of the value.
    const [below, above] = parted(rest, isReverse ? this.#prefix! : behindKey(this.#prefix!, 0xff));
    this.#rest = isReverse ? below : above;
    if (this.#query.groups?.wantsLast === true) this.#tail = isReverse ? above : below;
    this.#readRows = this.#readRowsMin;
  }

  /** @returns Whether the entry repeats the current value. */
  #take(entry: Entry, found: Entry[]): boolean {
    const plan = this.#plan;
    const isRepeat = this.#prefix !== undefined && hasBytesAt(entry.key, 0, this.#prefix);
    if (!isRepeat) this.#endValue(found);
    if (plan.testsKeys && !isWithin(entry.key, plan)) return isRepeat;
    if (isRepeat) this.#last = entry;
    else {
      found.push(entry);
      this.#prefix = this.#prefixOf(entry);
    }
    return isRepeat;
  }

  /** The bytes that the keys of an entry's value begin with; `undefined` if the entry cannot stand for the others. */
  #prefixOf(entry: Entry): Uint8Array | undefined {
    const { key, value } = entry;
    const plan = this.#plan;
    if (orderedPrefixOf(plan.index, entry) !== undefined) return undefined;
    const field = plan.skippedField!;
    const nullTag = plan.index.fields[field]!.order === -1 ? NULL_TAG ^ 0xff : NULL_TAG;
    // A missing field has the key of null, and is no value for `distinct`. So those entries are read until one shows a null.
    const mayBeMissing = key[fieldsEnd(key, plan, field)] === nullTag && !isCovering(value);
    if (mayBeMissing && this.#query.isDistinct) return undefined;
    return key.subarray(0, fieldsEnd(key, plan, field + 1));
  }

  #endValue(found: Entry[]): void {
    if (this.#last !== undefined && this.#query.groups?.wantsLast === true) found.push(this.#last);
    this.#prefix = undefined;
    this.#last = undefined;
  }

  /** @returns How many entries it has read. */
  async #readTail(range: KeyInterval): Promise<number> {
    const plan = this.#plan;
    const wanted = plan.testsKeys ? READ_ROWS_MAX : 1;
    const entries = await this.#read(range, wanted, !plan.isReverse);
    const last = entries.find(({ key }) => !plan.testsKeys || isWithin(key, plan));
    const isDone = last !== undefined || entries.length < wanted;
    this.#last = last ?? this.#last;
    this.#tail = isDone ? undefined : beyond(range, entries.at(-1)!.key, !plan.isReverse);
    return entries.length;
  }

  async #read(range: KeyInterval, limit: number, reverse: boolean): Promise<readonly Entry[]> {
    const first = reverse ? undefined : this.#rows.readFirst(range, limit);
    if (first !== undefined) return first;
    const entries: Entry[] = [];
    for await (const batch of this.#rows.scan({ ...range, limit, reverse }))
      entries.push(...entriesOf(batch));
    return entries;
  }
}

/** What a reader has left of a range after this key. */
function beyond(range: KeyInterval, key: Uint8Array, isReverse: boolean): KeyInterval | undefined {
  return isReverse ? parted(range, key)[0] : parted(range, behindKey(key))[1];
}
