import { checkDocumentSoon, compareBytes } from "@kvs/codec/internal";
import {
  type CancelSignal,
  type Environment,
  type KvsError,
  type Shortcut,
  TurnBudget,
  isKvsError,
  quote,
  throwIfCanceled,
} from "@kvs/env/internal";
import { type Answers, type IndexFinding, protocolError } from "@kvs/protocol/internal";
import { type Entry, RowBytes, type Snapshot, type Store, isStoreDamage } from "@kvs/txn/internal";
import { type DocumentSource } from "../../plans/collection-view.ts";
import { type RowView } from "../../rows/row-access.ts";
import { describeIdOf } from "../../rows/document-id.ts";
import {
  SPACE_CATALOG,
  hasTrueLengths,
  keyOfRow,
  rowKey,
  rowRange,
  sequenceOf,
  spaceOfRow,
  storedDocument,
} from "../../rows/rows.ts";
import { showValue } from "../../language/show-value.ts";
import { Catalog } from "../../indexes/catalog.ts";
import { flagKeys } from "../../indexes/index-changes.ts";
import type { Index } from "../../indexes/index-kind.ts";
import { type FoundFlags, IndexKeys, PAUSE } from "../../indexes/index-keys.ts";
import { FIRST_ENTRY } from "../../indexes/index-rows.ts";
import { indexedMembers, namesOf } from "../../indexes/indexed-members.ts";
import { checkCappedState, checkOrder } from "../../indexes/natural/check-order.ts";
import { type OrderIndex, orderEntry } from "../../indexes/natural/order-index.ts";
import { checkSeries } from "../../indexes/series/check-series.ts";
import { PackedSnapshot } from "../../indexes/packed/packed-snapshot.ts";
import type { PackedIndex } from "../../indexes/packed/packed-view.ts";
import type { SpaceList } from "../../indexes/space-list.ts";
import { ownerOfSpace } from "./describe-position.ts";
import { EntryDigest } from "./entry-digest.ts";
import { openIfExists } from "./open-existing.ts";

/**
 * Compares each index that is ready with the documents of its collection, as of one moment. Writes may go on.
 *
 * Cost: a scan of the collection and of each index. Only a wrong index costs a look-up for each entry.
 *
 * @returns A sentence for each index that disagrees with its documents.
 * @throws {KvsError} errors of reading.
 */
export async function checkIndexes(store: Store): Promise<string[]> {
  const snapshot = store.snapshot();
  const checked = { rows: rowsAt(store, snapshot, () => undefined), pause: () => undefined };
  try {
    const problems: string[] = [];
    const catalogs = rowRange(SPACE_CATALOG, undefined, undefined);
    for await (const row of store.scan({ ...catalogs, snapshot }))
      for (const { problem } of await findingsOf(checked, row)) problems.push(problem);
    return problems;
  } finally {
    snapshot.close();
  }
}

/** A step ends once it has so many findings. */
const FINDINGS_MAX = 100;
/** The caller's `pause` is called after about so many bytes, and not for each entry. */
const PAUSE_BYTES: number = 64 << 10;

export interface IndexCheckOptions {
  /** 0, or the `next` of the step before. It is the number of a space, which all nodes share and a rename keeps. */
  readonly from: number;
  /** The step ends with the collection by which it has read so many bytes. A collection is always checked whole. */
  readonly bytesMax: number;
  /** Is told the bytes that were read since its last call. It may wait, or cancel by throwing from then on. */
  readonly pause: (bytes: number) => Promise<void> | undefined;
}

export interface CheckedIndexes {
  readonly findings: readonly IndexFinding[];
  readonly bytes: number;
  /** Where to go on; `undefined` behind the last collection. */
  readonly next: number | undefined;
}

/**
 * As `checkIndexes`, for some collections of all databases, under a snapshot of its own and in short turns. It needs no engine
 * and writes nothing. A row that cannot be decoded is a finding.
 *
 * @throws {KvsError} errors of reading, such as a damaged page; what `pause` throws.
 */
export async function checkSomeIndexes(
  environment: Environment,
  store: Store,
  { from, bytesMax, pause }: IndexCheckOptions,
): Promise<CheckedIndexes> {
  const turns = TurnBudget.of(environment.clock);
  let [bytes, reportedBytes] = [0, 0];
  const report = async (): Promise<void> => {
    const newBytes = bytes - reportedBytes;
    reportedBytes = bytes;
    await pause(newBytes);
    await turns.wait();
  };
  const snapshot = store.snapshot();
  const checked: CheckedRows = {
    rows: rowsAt(store, snapshot, (count) => void (bytes += count)),
    pause: () => (bytes - reportedBytes < PAUSE_BYTES ? turns.wait() : report()),
  };
  try {
    const findings: IndexFinding[] = [];
    const catalogs = rowRange(SPACE_CATALOG, rowKey(from, new Uint8Array(0)), undefined);
    for await (const row of store.scan({ ...catalogs, snapshot })) {
      const space = spaceOfRow(keyOfRow(row.key));
      const found = await findingsOf(checked, row).catch(undecodable);
      bytes += row.value.length;
      await report();
      if (found.length > 0) {
        const owner = await ownerOfSpace({ store, snapshot, turns }, space);
        for (const finding of found) findings.push({ ...owner?.names, ...finding });
      }
      if (bytes >= bytesMax || findings.length >= FINDINGS_MAX)
        return { findings, bytes, next: space + 1 };
    }
    return { findings, bytes, next: undefined };
  } finally {
    snapshot.close();
  }
}

/** A sentence that says what to do about a finding. */
export function indexAdvice({ database = "?", collection = "?", index }: IndexFinding): string {
  const place = `collection ${quote(collection)} of database ${quote(database)}`;
  return index === undefined
    ? `Restore ${place} from a backup, or copy its documents into a new collection.`
    : `Drop the index ${quote(index)} of ${place}, and create it again.`;
}

/** The message of a decoder may quote a value, so a finding has only its code. */
function undecodable(error: unknown): IndexFinding[] {
  if (!isUndecodable(error)) throw error;
  return [
    {
      problem: `a row of the collection or of one of its indexes cannot be decoded (${error.code})`,
    },
  ];
}

function isUndecodable(error: unknown): error is KvsError {
  return isKvsError(error) && !isStoreDamage(error) && /^CODEC_|_DAMAGED/.test(error.code);
}

/** What is wrong with the collection that has this row among the catalogs. */
async function findingsOf(checked: CheckedRows, row: Entry): Promise<IndexFinding[]> {
  const catalog = new Catalog(spaceOfRow(keyOfRow(row.key)), row);
  if (catalog.entry.isDropped === true) return []; // its rows are being freed, in any order
  const { series, ready } = catalog;
  const findings: IndexFinding[] = [];
  for (const [at, { name, problem }] of (await checkCatalog(checked, catalog, 0)).entries()) {
    if (problem === undefined) continue;
    if (at === ready.length) findings.push({ problem: `the insertion order index ${problem}` });
    else findings.push({ index: name, problem: `the index ${showValue(name)} ${problem}` });
  }
  const points = series && (await checkSeries(checked.rows, series, { wait: checked.pause }));
  if (points?.problem !== undefined)
    findings.push({ problem: `the time series ${points.problem}` });
  return findings;
}

/** A result for each index that is ready, and then one for the order of insertion if that is wrong. */
async function checkCatalog(
  checked: CheckedRows,
  { ready, space, order }: Catalog,
  documentCount: number,
): Promise<Answers["validate"]["indexes"]> {
  const indexes: Answers["validate"]["indexes"][number][] = [];
  const unpacked = ready.filter(({ packed }) => packed === undefined);
  const implied = await impliedEntries(checked, space, unpacked, order).catch((error: unknown) => {
    if (!isUndecodable(error) && !isKvsError(error, "INDEX_BAD_DOCUMENT")) throw error;
    return undefined; // `firstProblem` meets the same error, unless it finds something before
  });
  for (const index of ready) {
    const result = await checkIndex(checked, space, index, implied?.get(index));
    indexes.push({ name: index.name, ...result });
  }
  const problem = order && (await orderProblem(checked, space, order, implied?.get(order)));
  if (problem !== undefined) indexes.push({ name: "$natural", entryCount: documentCount, problem });
  return indexes;
}

/** @param onRead Is told the bytes of look-ups and scans. */
function rowsAt(
  store: Store,
  snapshot: Snapshot,
  onRead: (bytes: number) => void,
): CheckedRows["rows"] {
  const row = new RowBytes();
  return {
    async read(key) {
      const found = await store.read(key, { snapshot });
      onRead(key.length + (found?.value.length ?? 0));
      return found;
    },
    async *scan(range) {
      for await (const batch of store.scanBatches({ ...range, snapshot })) {
        for (let at = 0; at < batch.count; at++) onRead(batch.point(at, row).length);
        yield batch;
      }
    },
    readFirst: (range, limit) => store.readFirst(range, limit, { snapshot }),
  };
}

/**
 * Decodes each document of a collection, and compares each index that is ready with them, as of one moment.
 *
 * @throws {KvsError} `COLLECTION_NOT_FOUND`; the reason of the signal; errors of reading.
 */
export async function validateCollection(
  source: DocumentSource,
  spaces: SpaceList,
  signal: CancelSignal | undefined,
): Promise<Answers["validate"]> {
  const view = await openIfExists(source, spaces);
  if (view === undefined) {
    const message =
      `cannot validate collection ${showValue(source.collection)} because it does not exist; ` +
      "collections() lists the existing ones";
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
    const indexes =
      damagedCount > 0 ? [] : await checkCatalog(checked, await view.catalog(), documentCount);
    return { documentCount, damagedCount, indexes };
  } finally {
    view.close();
  }
}

async function isDamaged({ key, value }: Entry, { turns }: DocumentSource): Promise<boolean> {
  try {
    const { data } = storedDocument(key, value);
    await checkDocumentSoon(data, turns);
    return !hasTrueLengths(value);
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
  implied: ImpliedEntries | undefined,
): Promise<{ readonly entryCount: number; readonly problem: string | undefined }> {
  if (index.packed !== undefined) {
    const turns = { wait: checked.pause, shortDocument: checked.shortDocument };
    return new PackedSnapshot(checked.rows, space, index as PackedIndex, turns).check();
  }
  const stored = await storedEntries(checked, index.space);
  const entryCount = stored.count;
  const problem =
    implied?.digest.equals(stored) === true
      ? await flagProblem(checked.rows, index, implied.flags)
      : await firstProblem(checked, space, index, entryCount);
  return { entryCount, problem };
}

async function orderProblem(
  checked: CheckedRows,
  space: number,
  order: OrderIndex,
  implied: ImpliedEntries | undefined,
): Promise<string | undefined> {
  const turns = { wait: checked.pause };
  const isEqual = implied?.digest.equals(await storedEntries(checked, order.space)) === true;
  const problem = isEqual ? undefined : await checkOrder(checked.rows, space, order, turns);
  return problem ?? (order.cap && checkCappedState(checked.rows, space, order, turns));
}

async function storedEntries({ rows, pause }: CheckedRows, space: number): Promise<EntryDigest> {
  const stored = new EntryDigest();
  const row = new RowBytes();
  for await (const batch of rows.scan(rowRange(space, FIRST_ENTRY, undefined))) {
    for (let at = 0; at < batch.count; at++) stored.add(batch.point(at, row));
    await pause();
  }
  return stored;
}

/** What the documents require of an index. */
interface ImpliedEntries {
  readonly digest: EntryDigest;
  readonly flags: FoundFlags;
}

/**
 * Reads a collection once for all these indexes and its order of insertion. It decodes, so it also
 * checks the writers' fast path.
 */
async function impliedEntries(
  { rows, pause }: CheckedRows,
  space: number,
  indexes: readonly Index[],
  order: OrderIndex | undefined,
): Promise<Map<Index | OrderIndex, ImpliedEntries>> {
  const implied = new Map<Index | OrderIndex, ImpliedEntries>();
  for (const index of order === undefined ? indexes : [...indexes, order])
    implied.set(index, { digest: new EntryDigest(), flags: { arrays: 0, isCut: false } });
  if (implied.size === 0) return implied;
  const keys = new IndexKeys();
  const names = namesOf(indexes);
  for await (const batch of rows.scan(rowRange(space, undefined, undefined))) {
    for (let at = 0; at < batch.count; at++) {
      const row = batch.key(at);
      const value = batch.value(at);
      if (order !== undefined) {
        const { digest } = implied.get(order)!;
        digest.beginDocument();
        digest.addOnce(orderEntry(order, sequenceOf(value), row));
      }
      const idKey = keyOfRow(row);
      const members = indexedMembers(storedDocument(row, value), names);
      for (const index of indexes) {
        const { digest, flags } = implied.get(index)!;
        digest.beginDocument();
        for (const entry of keys.entries(index, members, idKey, flags)) {
          if (entry !== PAUSE) digest.addOnce(entry);
          const pausing = pause();
          if (pausing !== undefined) await pausing;
        }
      }
    }
    await pause();
  }
  return implied;
}

/**
 * Looks up each entry of each document. An entry names its document, so no two documents count the
 * same one: equal counts leave no room for others.
 */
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
          return `is missing an entry for the document ${describeIdOf(document)}`;
        }
        distinct.add(key.join());
      }
      surplus -= distinct.size;
    }
    await pause();
  }
  if (surplus > 0) return `has ${surplus} entries that do not belong to any document`;
  return flagProblem(rows, index, flags);
}

async function flagProblem(
  rows: CheckedRows["rows"],
  index: Index,
  flags: FoundFlags,
): Promise<string | undefined> {
  for (const key of flagKeys(index, flags)) {
    if ((await rows.read(key)) === undefined) return "is missing an internal flag";
  }
  return undefined;
}
