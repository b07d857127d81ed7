import { compareBytes, valueKeyEnd } from "@kvs/codec/internal";
import { type Entry, type EntryBatch, type KeyInterval, type ScanRange } from "@kvs/txn";
import { FIELDS_BYTES_MAX } from "../indexes/index-rows.ts";
import { type RowView } from "../rows/row-access.ts";
import { SPACE_BYTES } from "../rows/rows.ts";
import { type IndexPlan, type PageStart, isIdIndex, productOf, rangeAt } from "./index-plan.ts";
import { ALL, holds, mirrored, placeAmong, stringOf } from "./intervals.ts";
import { edgeOf } from "./page-start.ts";

/** Some rows, perhaps none; `undefined` at the end. */
export type Rows = readonly Entry[] | undefined;

/** Gives the rows within the ranges of a plan, in its order. Each step is short. */
export interface RowReader {
  /** Whether it is known that `next` finds the end. */
  readonly isAtEnd?: boolean;
  /** Of the values that it has read and not given. */
  readonly heldBytes?: number;
  next(): Rows | Promise<Rows>;
  close(): Promise<unknown> | undefined;
}

export interface ReaderOptions {
  /** Rows of the first step at most. Steps double. */
  readonly firstRows: number;
  /** May leave out rows. */
  readonly inPage?: InPage | undefined;
}

export interface InPage extends Pick<ScanRange, "keeps" | "keepsParts" | "counts" | "consumer"> {
  /** Called after each batch. Returns true if the test has examined enough rows for one step, however few it has kept. */
  readonly endsStep?: () => boolean;
  /** True if it only saves copies, which does not pay for a scan of a short range. */
  readonly isOptional?: boolean;
}

/** A step ends with so many rows, ranges or bytes. */
const STEP_ROWS = 512;
const STEP_BYTES: number = 256 << 10;
/** What is read of a range without a scan; a reverse range is worth a try only if it is very short. */
const FIRST_ROWS_MAX = 128;
const REVERSE_ROWS_MAX = 8;
/** Of one step: committed rows, a transaction's own behind them, and the end. */
const BATCHES_MAX = 3;
/** A seek costs about as much as reading so many entries. So a reader seeks only once it has read as many in vain. */
const SEEK_ROWS = 8;

export function readerOf(rows: RowView, plan: IndexPlan, options: ReaderOptions): RowReader {
  const streams = productOf(plan.bounds, plan.mergedFields);
  if (streams <= 1) return new RangeReader(rows, plan, options, [0, plan.rangeCount]);
  const each = plan.rangeCount / streams;
  const own = { ...options, firstRows: Math.ceil(options.firstRows / streams) };
  const readers = Array.from(
    { length: streams },
    (_, at) => new RangeReader(rows, plan, own, [at * each, (at + 1) * each]),
  );
  const keyOf = ({ key }: Entry): Uint8Array =>
    key.subarray(fieldsEnd(key, plan, plan.mergedFields));
  return new MergingReader(readers, { keyOf, isReverse: plan.isReverse }, options.firstRows);
}

/**
 * Reads ranges one after the other. Where the plan tests keys, it seeks past long runs of entries that fail the test.
 *
 * A transaction has not read what a seek has passed. No entry there is within the bounds, so no write there adds a match.
 */
class RangeReader implements RowReader {
  readonly #rows: RowView;
  readonly #plan: IndexPlan;
  readonly #inPage: InPage | undefined;
  readonly #end: number;
  #next: number;
  #stepRows: number;
  /** What is left of a range that needs a scan, and that scan once it has begun. */
  #rest: KeyInterval | undefined;
  #scan: AsyncGenerator<EntryBatch, void, undefined> | undefined;
  /** What is left of a range after a seek, until reading begins there. */
  #sought: KeyInterval | undefined;
  /** The row key at which a later page begins. */
  #edge: Uint8Array | undefined;

  /** @param numbers Those of its ranges: [first, end). */
  constructor(
    rows: RowView,
    plan: IndexPlan,
    options: ReaderOptions,
    numbers: readonly [number, number],
  ) {
    this.#rows = rows;
    this.#plan = plan;
    this.#inPage = options.inPage;
    this.#stepRows = options.firstRows;
    this.#next = numbers[0];
    this.#end = numbers[1];
    if (plan.start !== undefined && plan.isSorted && plan.rangeCount > 0) this.#startAt(plan.start);
  }

  get isAtEnd(): boolean {
    return this.#next === this.#end && (this.#rest ?? this.#sought) === undefined;
  }

  next(): Rows | Promise<Rows> {
    const rows = this.#read();
    if (!this.#plan.testsKeys) return rows;
    return rows instanceof Promise ? rows.then((late) => this.#seek(late)) : this.#seek(rows);
  }

  close(): Promise<unknown> | undefined {
    return this.#scan?.return();
  }

  /** Passes over the ranges that lie wholly before a page. */
  #startAt(start: PageStart): void {
    const plan = this.#plan;
    const { gte } = rangeAt(plan, this.#next);
    this.#edge = edgeOf(
      plan,
      start,
      stringOf(gte, SPACE_BYTES, fieldsEnd(gte, plan, plan.mergedFields)),
    );
    for (let high = this.#end; this.#next < high;) {
      const middle = (this.#next + high) >>> 1;
      if (this.#rangeAt(middle) === undefined) this.#next = middle + 1;
      else high = middle;
    }
  }

  /** What the start of the page leaves of a range. */
  #rangeAt(number: number): KeyInterval | undefined {
    const range = rangeAt(this.#plan, number);
    return this.#edge === undefined
      ? range
      : parted(range, this.#edge)[this.#plan.isReverse ? 0 : 1];
  }

  #read(): Rows | Promise<Rows> {
    if (this.#rest !== undefined) return this.#scanned(this.#rest);
    const sought = this.#sought;
    this.#sought = undefined;
    if (sought !== undefined) return this.#firstOf(sought, SEEK_ROWS);
    if (this.#next === this.#end) return undefined;
    const count = this.#stepRows;
    this.#stepRows = Math.min(2 * count, STEP_ROWS);
    return this.#plan.isLookup ? this.#lookedUp(count) : this.#firstOfRanges(count);
  }

  /** Seeks to the end of a gap in the bounds, if the last of these rows all lie in it. @returns The rows. */
  #seek(rows: Rows): Rows | Promise<Rows> {
    const [rest, scan, { isReverse }] = [this.#rest, this.#scan, this.#plan];
    const first = rows?.at(-SEEK_ROWS);
    const end = rest && first && gapEnd(first.key, this.#plan);
    if (end === undefined || compareBytes(rows!.at(-1)!.key, end) < 0 === isReverse) return rows;
    this.#sought = parted(rest!, end)[isReverse ? 0 : 1];
    this.#rest = undefined;
    this.#scan = undefined;
    this.#stepRows = SEEK_ROWS;
    return scan === undefined ? rows : scan.return().then(() => rows);
  }

  #lookedUp(count: number): Rows | Promise<Rows> {
    const found: Entry[] = [];
    const end = Math.min(this.#end, this.#next + count);
    for (let bytes = 0; this.#next < end && bytes < STEP_BYTES;) {
      const key = rangeAt(this.#plan, this.#next++).gte;
      const row = this.#rows.read(key);
      if (row instanceof Promise) {
        this.#rows.readAhead(this.#upcomingStarts());
        return row.then((late) => (late ? [...found, { key, ...late }] : found));
      }
      if (row !== undefined) found.push({ key, value: row.value, version: row.version });
      bytes += row?.value.length ?? 0;
    }
    return found;
  }

  /** The first keys of the next ranges, as many as the next step may read. */
  *#upcomingStarts(): Iterable<Uint8Array> {
    const end = Math.min(this.#end, this.#next + this.#stepRows);
    for (let number = this.#next; number < end; number++) yield rangeAt(this.#plan, number).gte;
  }

  /** Ranges that are short, and the beginning of the first that is not. */
  #firstOfRanges(count: number): Rows | Promise<Rows> {
    const found: Entry[] = [];
    const end = Math.min(this.#end, this.#next + count);
    while (this.#next < end && found.length < count && this.#rest === undefined) {
      const first = this.#firstOf(this.#rangeAt(this.#next++)!, count - found.length);
      if (this.#next === this.#end && found.length === 0 && first.length > 0) return first;
      for (const entry of first) found.push(entry);
    }
    if (found.length > 0 || this.#rest === undefined) return found;
    this.#stepRows = count;
    return this.#scanned(this.#rest);
  }

  #firstOf(range: KeyInterval, count: number): readonly Entry[] {
    const { isReverse } = this.#plan;
    const limit = isReverse ? REVERSE_ROWS_MAX : Math.min(count, FIRST_ROWS_MAX);
    // Only a scan can drop documents in their pages. And a transaction that asks for the last documents must not read the
    // first ones, because it would conflict with their writers.
    const drops = this.#inPage !== undefined && this.#inPage.isOptional !== true;
    const needsScan = isIdIndex(this.#plan.index) && (isReverse || drops);
    const first = needsScan ? undefined : this.#rows.readFirst(range, limit);
    if (first !== undefined && first.length < limit) return isReverse ? first.toReversed() : first;
    const isBegun = first !== undefined && !isReverse;
    this.#rest = isBegun ? { gte: behindKey(first.at(-1)!.key), lt: range.lt } : range;
    return isBegun ? first : [];
  }

  async #scanned({ gte, lt }: KeyInterval): Promise<Rows> {
    const reverse = this.#plan.isReverse;
    this.#scan ??= this.#rows.scan({
      gte,
      lt,
      reverse,
      firstBatch: this.#stepRows,
      keeps: this.#inPage?.keeps,
      keepsParts: this.#inPage?.keepsParts,
      consumer: this.#inPage?.consumer,
      counts: this.#inPage?.counts,
    });
    let found: Entry[] = [];
    // A short answer finds its end in its first step: its transaction may commit right after that.
    for (let batches = 0; batches < BATCHES_MAX && isFew(found, this.#stepRows); batches++) {
      const step = await this.#scan.next();
      if (step.done === true) {
        this.#rest = undefined;
        this.#scan = undefined;
        this.#rows.readAhead(this.#upcomingStarts());
        break;
      }
      found = found.concat(entriesOf(step.value));
      if (this.#inPage?.endsStep?.() === true) break;
    }
    return found;
  }
}

/** The entries of one of the ranges that are merged. */
interface Stream {
  readonly reader: RowReader;
  entries: readonly Entry[];
  at: number;
  /** What `MergeOrder.keyOf` gives for the entry at `at`. */
  key: Uint8Array;
}

/** The order in which each of the merged readers gives its entries. */
interface MergeOrder {
  readonly keyOf: (entry: Entry) => Uint8Array;
  readonly isReverse: boolean;
}

/** Merges ranges that differ in their first fields, or the branches of a union. */
export class MergingReader implements RowReader {
  readonly #readers: readonly RowReader[];
  readonly #order: MergeOrder;
  /** Streams that have an entry, the one that comes first at the end; and those that have to read. */
  readonly #ready: Stream[] = [];
  readonly #empty: Stream[];
  #stepRows: number;

  constructor(readers: readonly RowReader[], order: MergeOrder, firstRows: number) {
    this.#readers = readers;
    this.#order = order;
    this.#stepRows = firstRows;
    this.#empty = readers.map((reader) => ({
      reader,
      entries: [],
      at: 0,
      key: new Uint8Array(0),
    }));
  }

  get heldBytes(): number {
    let bytes = 0;
    for (const { entries } of this.#ready) for (const { value } of entries) bytes += value.length;
    return bytes;
  }

  async next(): Promise<Rows> {
    for (const stream of this.#empty.splice(0, STREAMS_AT_ONCE)) {
      const entries = await stream.reader.next();
      if (entries !== undefined) this.#enter(Object.assign(stream, { entries, at: 0 }));
    }
    if (this.#empty.length === 0 && this.#ready.length === 0) return undefined;
    const found: Entry[] = [];
    while (this.#empty.length === 0 && found.length < this.#stepRows) {
      const stream = this.#ready.pop()!;
      found.push(stream.entries[stream.at++]!);
      this.#enter(stream);
    }
    if (found.length === this.#stepRows) this.#stepRows = Math.min(2 * this.#stepRows, STEP_ROWS);
    return found;
  }

  close(): Promise<unknown> {
    return Promise.all(this.#readers.map(async (reader) => reader.close()));
  }

  #enter(stream: Stream): void {
    const entry = stream.entries[stream.at];
    if (entry === undefined) {
      this.#empty.push(stream);
      return;
    }
    const { keyOf, isReverse } = this.#order;
    stream.key = keyOf(entry);
    let low = 0;
    for (let high = this.#ready.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (compareBytes(this.#ready[middle]!.key, stream.key) > 0 === isReverse) high = middle;
      else low = middle + 1;
    }
    this.#ready.splice(low, 0, stream);
  }
}

/** Streams that read in one step. */
const STREAMS_AT_ONCE = 16;

/** Where the first fields of an entry's key end. */
export function fieldsEnd(key: Uint8Array, { index }: IndexPlan, count: number): number {
  let at = SPACE_BYTES;
  for (let field = 0; field < count; field++)
    at = valueKeyEnd(key, at, index.fields[field]!.order === -1);
  return at;
}

/** Whether the fields behind those of the ranges are within their bounds. */
export function isWithin(key: Uint8Array, plan: IndexPlan): boolean {
  return fieldOutside(key, plan) < 0;
}

/** The first of the tested fields that is outside its bounds, or -1. */
export function fieldOutside(key: Uint8Array, { index, bounds, rangeFields }: IndexPlan): number {
  for (let field = 0, at = SPACE_BYTES; field < bounds.length; field++) {
    const descends = index.fields[field]!.order === -1;
    const end = valueKeyEnd(key, at, descends);
    const isTested = field >= rangeFields && bounds[field] !== ALL;
    if (isTested && !holds(bounds[field]!, stringOf(key, at, end, descends ? 0xff : 0)))
      return field;
    at = end;
  }
  return -1;
}

/**
 * For a key outside the bounds, the place up to which all keys are outside, in the direction of reading. That is the next
 * interval of the field that fails. After its last interval, it is the next value of the fields before it.
 */
function gapEnd(key: Uint8Array, plan: IndexPlan): Uint8Array | undefined {
  const field = fieldOutside(key, plan);
  if (field < 0) return undefined;
  const { isReverse, index, bounds } = plan;
  const descends = index.fields[field]!.order === -1;
  const before = key.slice(0, fieldsEnd(key, plan, field));
  const value = stringOf(key, before.length, fieldsEnd(key, plan, field + 1), descends ? 0xff : 0);
  const below = placeAmong(bounds[field]!, value);
  const next = bounds[field]![descends === isReverse ? below : below - 1];
  if (next === undefined) return isReverse ? before : behindKey(before, 0xff);
  const { from, to } = descends ? mirrored(next) : next;
  const edge = Array.from(isReverse ? to : from, (byte) => byte.charCodeAt(0));
  // The store takes no key that is much longer than an entry's.
  const fits = before.length + edge.length <= SPACE_BYTES + FIELDS_BYTES_MAX;
  return fits ? Uint8Array.of(...before, ...edge) : undefined;
}

/** The keys of a range that are below this one, and the others; `undefined` where there are none. */
export function parted(
  { gte, lt }: KeyInterval,
  key: Uint8Array,
): [KeyInterval | undefined, KeyInterval | undefined] {
  if (compareBytes(key, gte) <= 0) return [undefined, { gte, lt }];
  if (compareBytes(key, lt) >= 0) return [{ gte, lt }, undefined];
  return [
    { gte, lt: key },
    { gte: key, lt },
  ];
}

/** The next key. With ff: a key behind all whose fields begin with these, since no value key begins with ff. */
export function behindKey(key: Uint8Array, last = 0): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  next[key.length] = last;
  return next;
}

function isFew(entries: readonly Entry[], count: number): boolean {
  return (
    entries.length < count &&
    entries.reduce((bytes, { value }) => bytes + value.length, 0) < STEP_BYTES
  );
}

export function entriesOf(batch: EntryBatch): Entry[] {
  const entries: Entry[] = [];
  for (let at = 0; at < batch.count; at++)
    entries.push({ key: batch.key(at), value: batch.value(at), version: 0 });
  return entries;
}
