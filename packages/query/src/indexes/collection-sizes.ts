/** How much a collection and its indexes store. Nothing keeps these figures up, so they cost writes nothing. */
import { compareBytes } from "@kvs/codec";
import { type CancelSignal, type Random, createRandom, throwIfCanceled } from "@kvs/env/internal";
import type { CollectionDescription, CollectionSizes } from "@kvs/protocol";
import type { KeyInterval } from "@kvs/txn";
import { type Catalogs, describeIndexes } from "./catalog.ts";
import { ID_INDEX } from "./index-definition.ts";
import { pointCountOf } from "./series/check-series.ts";
import type { RowAccess, RowView } from "../rows/row-access.ts";
import { rowRange } from "../rows/rows.ts";

/** So much of a space is read from its start. Rows are drawn from the rest, and as many bytes of them are read at most. */
const SAMPLE_ROWS = 1000;
const SAMPLE_BYTES: number = 16 << 20;
/** Rows are drawn until the standard error of their count is this share of it, within these bounds. */
const STANDARD_ERROR = 0.03;
const DRAWS_MIN = 64;
const DRAWS_MAX = 1000;

const OF_VIEW: CollectionSizes = { documentCount: 0, documentBytes: 0, indexBytes: new Map() };

export interface SizeSource {
  readonly rows: RowAccess;
  readonly catalogs: Catalogs;
  /** Whether the documents of a large collection are counted. An estimate is usually within a tenth. */
  readonly isCounted: boolean;
  readonly signal: CancelSignal | undefined;
}

/** The descriptions with their `sizes`. @throws {KvsError} the reason of the signal. */
export async function withSizes(
  source: SizeSource,
  collections: readonly CollectionDescription[],
): Promise<CollectionDescription[]> {
  const view = await source.rows.view();
  try {
    const measured: CollectionDescription[] = [];
    for (const collection of collections) {
      const isView = collection.options.viewOn !== undefined;
      const measuring = collection.options.timeseries === undefined ? sizesOf : seriesSizesOf;
      const sizes = isView ? OF_VIEW : await measuring(source, view, collection.id);
      measured.push({ ...collection, sizes });
    }
    return measured;
  } finally {
    view.close();
  }
}

async function sizesOf(source: SizeSource, view: RowView, space: number): Promise<CollectionSizes> {
  const documents = await measure(source, view, space);
  const indexBytes = new Map([[ID_INDEX.name, documents.keyBytes]]);
  for (const index of (await source.catalogs.entryIn(view, space)).indexes) {
    if (index.state === "dropping") continue;
    // Only the bytes of an index are reported, and those are extrapolated in any case.
    const entries = await measure({ ...source, isCounted: false }, view, index.space);
    // A collection with a collation has a real index of `_id`, beside the keys of its documents.
    const { name } = index.definition;
    indexBytes.set(name, (indexBytes.get(name) ?? 0) + entries.keyBytes + entries.valueBytes);
  }
  return { documentCount: documents.count, documentBytes: documents.valueBytes, indexBytes };
}

/** Rows hold very different numbers of points, so all are read: a thousandth of what counting documents reads. */
async function seriesSizesOf(
  { rows, catalogs, signal }: SizeSource,
  view: RowView,
  space: number,
): Promise<CollectionSizes> {
  let [documentCount, documentBytes] = [0, 0];
  for await (const batch of view.scan(rowRange(space, undefined, undefined))) {
    for (let at = 0; at < batch.count; at++) {
      const [key, value] = [batch.key(at), batch.value(at)];
      documentCount += pointCountOf(key, value);
      documentBytes += key.length + value.length;
    }
    await rows.budget.wait();
    throwIfCanceled(signal);
  }
  const names = describeIndexes(await catalogs.entryIn(view, space)).map(({ name }) => name);
  return { documentCount, documentBytes, indexBytes: new Map(names.map((name) => [name, 0])) };
}

interface SpaceSizes {
  readonly count: number;
  readonly keyBytes: number;
  readonly valueBytes: number;
}

/** Exact if the sample holds all rows of the space. */
async function measure(source: SizeSource, view: RowView, space: number): Promise<SpaceSizes> {
  const range = rowRange(space, undefined, undefined);
  let [count, keyBytes, valueBytes] = [0, 0, 0];
  let rest: KeyInterval | undefined;
  for await (const batch of view.scan({ ...range, limit: SAMPLE_ROWS + 1 })) {
    for (let at = 0; at < batch.count && rest === undefined; at++) {
      if (count === SAMPLE_ROWS || valueBytes >= SAMPLE_BYTES) {
        rest = { gte: batch.key(at).slice(), lt: range.lt };
      } else {
        count++;
        keyBytes += batch.key(at).length;
        valueBytes += batch.value(at).length;
      }
    }
    if (rest !== undefined) break;
    await source.rows.budget.wait();
  }
  await source.rows.budget.wait();
  throwIfCanceled(source.signal);
  const first = { count, keyBytes, valueBytes };
  if (rest === undefined) return first;
  // The same data give the same figures, so a list that is shown again does not flicker.
  const drawn = await drawRows(source, view, rest, createRandom(space));
  const restCount =
    source.isCounted || drawn === undefined
      ? await countRows(view, rest, source.signal)
      : Math.max(1, Math.round(drawn.count));
  const like = drawn !== undefined && drawn.read.count > 0 ? drawn.read : first;
  return {
    count: count + restCount,
    keyBytes: keyBytes + Math.round((like.keyBytes * restCount) / like.count),
    valueBytes: valueBytes + Math.round((like.valueBytes * restCount) / like.count),
  };
}

interface DrawnRows {
  /** The estimate for the range. */
  readonly count: number;
  /** Weighted sums of the rows whose values were read. Only their ratios have a meaning. */
  readonly read: SpaceSizes;
}

/**
 * Weighs each drawn row by the odds against drawing it, which gives the right sum on average (Hansen and Hurwitz, 1943).
 * The planner's `estimate` is cheaper, but looks at few pages, and counts deleted rows and old versions too.
 *
 * @returns `undefined` if the view cannot draw, as within a transaction.
 */
async function drawRows(
  { rows, signal }: SizeSource,
  view: RowView,
  range: KeyInterval,
  random: Random,
): Promise<DrawnRows | undefined> {
  if (view.drawKey === undefined) return undefined;
  const read = { count: 0, keyBytes: 0, valueBytes: 0 };
  let [draws, sum, squares, readBytes] = [0, 0, 0, 0];
  // The square of the relative standard error is squares / sum² − 1 / draws.
  const isSure = (): boolean =>
    draws >= DRAWS_MIN && sum > 0 && squares / sum ** 2 - 1 / draws <= STANDARD_ERROR ** 2;
  for (; draws < DRAWS_MAX && !isSure(); draws++) {
    await rows.budget.wait();
    throwIfCanceled(signal);
    const { key, odds } = await view.drawKey(range, random);
    if (key === undefined || compareBytes(key, range.gte) < 0 || compareBytes(key, range.lt) >= 0)
      continue;
    if (readBytes < SAMPLE_BYTES) {
      const row = await view.read(key);
      if (row === undefined) continue;
      readBytes += row.value.length;
      read.count += odds;
      read.keyBytes += odds * key.length;
      read.valueBytes += odds * row.value.length;
    } else if ((await countRows(view, { gte: key, lt: Uint8Array.of(...key, 0) }, signal)) === 0) {
      continue;
    }
    sum += odds;
    squares += odds ** 2;
  }
  return { count: sum / draws, read };
}

/** Counts the rows in their pages. The scan returns rows only once the signal is set, and those that a transaction wrote. */
async function countRows(
  view: RowView,
  range: KeyInterval,
  signal: CancelSignal | undefined,
): Promise<number> {
  let count = 0;
  const counts = (rows: number): boolean => {
    if (signal?.aborted === true || view.hasWrites) return false;
    count += rows;
    return true;
  };
  for await (const batch of view.scan({ ...range, counts, keeps: () => !counts(1) })) {
    throwIfCanceled(signal);
    count += batch.count;
  }
  return count;
}
