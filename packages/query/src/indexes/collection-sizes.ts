/** How much a collection and its indexes store. */
import { type CancelSignal, throwIfCanceled } from "@kvs/env/internal";
import type { CollectionDescription, CollectionSizes } from "@kvs/protocol";
import type { RowCount } from "@kvs/txn/internal";
import { type Catalogs, describeIndexes } from "./catalog.ts";
import { ID_INDEX } from "./index-definition.ts";
import { pointCountOf } from "./series/check-series.ts";
import type { RowAccess, RowView } from "../rows/row-access.ts";
import { rowRange } from "../rows/rows.ts";

const OF_VIEW: CollectionSizes = { documentCount: 0, documentBytes: 0, indexBytes: new Map() };

export interface SizeSource {
  readonly rows: RowAccess;
  readonly catalogs: Catalogs;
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

/** Returns the store's count of a space, or scans the space if the view has no such count. */
export async function measureSpace(
  source: Pick<SizeSource, "rows" | "signal">,
  view: RowView,
  space: number,
): Promise<RowCount> {
  await source.rows.budget.wait();
  throwIfCanceled(source.signal);
  return view.rowCount?.(space) ?? scanSpace(source, view, space, () => 1);
}

async function sizesOf(source: SizeSource, view: RowView, space: number): Promise<CollectionSizes> {
  const documents = await measureSpace(source, view, space);
  const indexBytes = new Map([[ID_INDEX.name, documents.keyBytes]]);
  for (const index of (await source.catalogs.entryIn(view, space)).indexes) {
    if (index.state === "dropping") continue;
    const entries = await measureSpace(source, view, index.space);
    // A collection with a collation has a real index of `_id`, beside the keys of its documents.
    const { name } = index.definition;
    indexBytes.set(name, (indexBytes.get(name) ?? 0) + entries.keyBytes + entries.valueBytes);
  }
  return { documentCount: documents.rows, documentBytes: documents.valueBytes, indexBytes };
}

/** Rows hold very different numbers of points, so all are read: about one for a thousand points. */
async function seriesSizesOf(
  source: SizeSource,
  view: RowView,
  space: number,
): Promise<CollectionSizes> {
  const { rows, keyBytes, valueBytes } = await scanSpace(source, view, space, pointCountOf);
  const names = describeIndexes(await source.catalogs.entryIn(view, space)).map(({ name }) => name);
  const indexBytes = new Map(names.map((name) => [name, 0]));
  return { documentCount: rows, documentBytes: keyBytes + valueBytes, indexBytes };
}

/** @param weightOf Returns the number of rows that a row counts as. */
async function scanSpace(
  { rows, signal }: Pick<SizeSource, "rows" | "signal">,
  view: RowView,
  space: number,
  weightOf: (key: Uint8Array, value: Uint8Array) => number,
): Promise<RowCount> {
  const count = { rows: 0, keyBytes: 0, valueBytes: 0 };
  for await (const batch of view.scan(rowRange(space, undefined, undefined))) {
    for (let at = 0; at < batch.count; at++) {
      const key = batch.key(at);
      const value = batch.value(at);
      count.rows += weightOf(key, value);
      count.keyBytes += key.length;
      count.valueBytes += value.length;
    }
    await rows.budget.wait();
    throwIfCanceled(signal);
  }
  return count;
}
