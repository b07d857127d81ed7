import { checkDocumentSoon, compareBytes } from "@kvs/codec";
import { type CancelSignal, type Shortcut, isKvsError, throwIfCanceled } from "@kvs/env";
import { type Answers, protocolError } from "@kvs/protocol";
import { type Entry, type Store } from "@kvs/txn";
import { type DocumentSource } from "../plans/collection-view.ts";
import { type RowView } from "../rows/row-access.ts";
import { describeIdOf } from "../rows/document-id.ts";
import { SPACE_CATALOG, keyOfRow, rowRange, spaceOfRow, storedDocument } from "../rows/rows.ts";
import { showValue } from "../language/show-value.ts";
import { Catalog } from "../indexes/catalog.ts";
import { flagKeys } from "../indexes/index-changes.ts";
import type { Index } from "../indexes/index-kind.ts";
import { IndexKeys, PAUSE } from "../indexes/index-keys.ts";
import { FIRST_ENTRY } from "../indexes/index-rows.ts";
import { indexedMembers, namesOf } from "../indexes/indexed-members.ts";
import { checkOrder } from "../indexes/natural/check-order.ts";
import { checkSeries } from "../indexes/series/check-series.ts";
import { PackedSnapshot } from "../indexes/packed/packed-snapshot.ts";
import type { PackedIndex } from "../indexes/packed/packed-view.ts";

/**
 * Compares each index that is ready with the documents of its collection, as of one moment. Writes may go on.
 *
 * Cost: a scan of the collection for each of its indexes, and a look-up for each entry.
 *
 * @returns A sentence for each index that disagrees with its documents.
 * @throws {KvsError} errors of reading.
 */
export async function checkIndexes(store: Store): Promise<string[]> {
  const snapshot = store.snapshot();
  const rows: CheckedRows["rows"] = {
    read: (key) => store.getEntry(key, { snapshot }),
    scan: (range) => store.scanBatches({ ...range, snapshot }),
    readFirst: (range, limit) => store.readFirst(range, limit, { snapshot }),
  };
  try {
    const problems: string[] = [];
    const catalogs = rowRange(SPACE_CATALOG, undefined, undefined);
    for await (const row of store.scan({ ...catalogs, snapshot })) {
      const { ready, space, order, series } = new Catalog(spaceOfRow(keyOfRow(row.key)), row);
      for (const index of ready) {
        const { problem } = await checkIndex({ rows, pause: () => undefined }, space, index);
        if (problem !== undefined) problems.push(`the index ${showValue(index.name)} ${problem}`);
      }
      const problem = order && (await checkOrder(rows, space, order, { wait: () => undefined }));
      if (problem !== undefined) problems.push(`the order of insertion ${problem}`);
      const points = series && (await checkSeries(rows, series, { wait: () => undefined }));
      if (points?.problem !== undefined) problems.push(`a time series ${points.problem}`);
    }
    return problems;
  } finally {
    snapshot.close();
  }
}

/**
 * Decodes each document of a collection, and compares each index that is ready with them, as of one moment.
 *
 * @throws {KvsError} `COLLECTION_NOT_FOUND`; the reason of the signal; errors of reading.
 */
export async function validateCollection(
  source: DocumentSource,
  signal: CancelSignal | undefined,
): Promise<Answers["validate"]> {
  const view = await source.open();
  if (view === undefined) {
    const message = `there is no collection ${showValue(source.collection)} to validate; collections() lists them`;
    throw protocolError("COLLECTION_NOT_FOUND", message, { details: { mongoCode: 26 } });
  }
  const pause = (): Promise<void> | undefined => {
    throwIfCanceled(signal);
    return source.turns.wait();
  };
  try {
    const { rows, space } = view;
    const checked = { rows, pause, shortDocument: source.turns.shortDocument };
    const { series } = await view.catalog();
    if (series !== undefined) {
      const { pointCount, damagedRowCount } = await checkSeries(rows, series, { wait: pause });
      return { documentCount: pointCount, damagedCount: damagedRowCount, indexes: [] };
    }
    let [documentCount, damagedCount] = [0, 0];
    for await (const some of rows.walk(rowRange(space, undefined, undefined))) {
      throwIfCanceled(signal);
      documentCount += some.length;
      for (const row of some) if (await isDamaged(row, source)) damagedCount++;
    }
    const indexes: Answers["validate"]["indexes"][number][] = [];
    for (const index of damagedCount > 0 ? [] : (await view.catalog()).ready)
      indexes.push({ name: index.name, ...(await checkIndex(checked, space, index)) });
    const order = damagedCount > 0 ? undefined : (await view.catalog()).order;
    const problem = order && (await checkOrder(rows, space, order, { wait: pause }));
    if (problem !== undefined)
      indexes.push({ name: "$natural", entryCount: documentCount, problem });
    return { documentCount, damagedCount, indexes };
  } finally {
    view.close();
  }
}

async function isDamaged({ key, value }: Entry, { turns }: DocumentSource): Promise<boolean> {
  try {
    const { data } = storedDocument(key, value);
    await checkDocumentSoon(data, turns);
    return false;
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return true;
  }
}

/** Rows as of one moment, and what is called between two steps of the work. */
interface CheckedRows {
  readonly rows: Pick<RowView, "read" | "scan" | "readFirst">;
  readonly pause: () => Promise<void> | undefined;
  readonly shortDocument?: Shortcut | undefined;
}

async function checkIndex(
  checked: CheckedRows,
  space: number,
  index: Index,
): Promise<{ readonly entryCount: number; readonly problem: string | undefined }> {
  if (index.packed !== undefined) {
    const turns = { wait: checked.pause, shortDocument: checked.shortDocument };
    return new PackedSnapshot(checked.rows, space, index as PackedIndex, turns).check();
  }
  let entryCount = 0;
  for await (const { count } of checked.rows.scan(rowRange(index.space, FIRST_ENTRY, undefined))) {
    entryCount += count;
    await checked.pause();
  }
  return { entryCount, problem: await firstProblem(checked, space, index, entryCount) };
}

/** An entry names its document, so no two documents count the same one: equal counts leave no room for others. */
async function firstProblem(
  { rows, pause }: CheckedRows,
  space: number,
  index: Index,
  entryCount: number,
): Promise<string | undefined> {
  const [keys, names] = [new IndexKeys(), namesOf([index])];
  const flags = { arrays: 0, isCut: false };
  let surplus = entryCount;
  for await (const batch of rows.scan(rowRange(space, undefined, undefined))) {
    for (let at = 0; at < batch.count; at++) {
      const row = batch.key(at);
      const document = storedDocument(row, batch.value(at));
      const members = indexedMembers(document, names);
      const distinct = new Set<string>();
      for (const { key, value } of keys.entries(index, members, keyOfRow(row), flags)) {
        await pause();
        if (key === PAUSE.key) continue;
        const reading = rows.read(key); // a view of its page, unless it is a promise
        const stored = reading instanceof Promise ? await reading : reading;
        if (stored === undefined || compareBytes(stored.value, value) !== 0) {
          return `lacks an entry of the document ${describeIdOf(document)}`;
        }
        distinct.add(key.join());
      }
      surplus -= distinct.size;
    }
    await pause();
  }
  if (surplus > 0) return `has ${surplus} entries of no document`;
  for (const key of flagKeys(index, flags)) {
    if ((await rows.read(key)) === undefined) return "lacks a flag";
  }
  return undefined;
}
