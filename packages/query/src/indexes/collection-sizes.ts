/** How much a collection and its indexes store. Nothing keeps these figures up, so they cost writes nothing. */
import { type CancelSignal, throwIfCanceled } from "@kvs/env";
import type { CollectionDescription, CollectionSizes } from "@kvs/protocol";
import type { KeyInterval } from "@kvs/txn";
import { type Catalogs, describeIndexes } from "./catalog.ts";
import { ID_INDEX } from "./index-definition.ts";
import { pointCountOf } from "./series/check-series.ts";
import type { RowAccess, RowView } from "../rows/row-access.ts";
import { rowRange } from "../rows/rows.ts";

/** What is read of a space to learn the size of its rows. One long document must not stand for all. */
const SAMPLE_ROWS = 1000;
const SAMPLE_BYTES: number = 16 << 20;

const OF_VIEW: CollectionSizes = { documentCount: 0, documentBytes: 0, indexBytes: new Map() };

export interface SizeSource {
  readonly rows: RowAccess;
  readonly catalogs: Catalogs;
  /** Whether the documents and entries of a large collection are counted. An estimate can be off by a factor of two. */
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
    const entries = await measure(source, view, index.space);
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
  let [sampled, keyBytes, valueBytes] = [0, 0, 0];
  const isFull = (): boolean => sampled === SAMPLE_ROWS || valueBytes >= SAMPLE_BYTES;
  for await (const batch of view.scan({ ...range, limit: SAMPLE_ROWS })) {
    for (let at = 0; at < batch.count; at++, sampled++) {
      keyBytes += batch.key(at).length;
      valueBytes += batch.value(at).length;
    }
    if (isFull()) break;
    await source.rows.budget.wait();
  }
  await source.rows.budget.wait();
  throwIfCanceled(source.signal);
  if (!isFull()) return { count: sampled, keyBytes, valueBytes };
  const count = source.isCounted
    ? await countRows(view, range, source.signal)
    : Math.max(sampled, Math.round(await view.estimate(range)));
  const extrapolate = (bytes: number): number => Math.round((bytes * count) / sampled);
  return { count, keyBytes: extrapolate(keyBytes), valueBytes: extrapolate(valueBytes) };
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
