/** How much one database stores, for quotas and bills. */
import { compareBytes } from "@kvs/codec";
import { type Random } from "@kvs/env";
import { type KeyInterval } from "@kvs/txn";
import { type CatalogEntry, catalogKey } from "../../indexes/catalog.ts";
import { measureSpace } from "../../indexes/collection-sizes.ts";
import { type SpaceList } from "../../indexes/space-list.ts";
import { marksOf } from "../../rows/answer-owners.ts";
import { type RowView } from "../../rows/row-access.ts";
import { type RowStore } from "../../rows/row-store.ts";
import { answerSizesIn } from "../../rows/stored-answers.ts";

/** So much of an owner's stored answers is read. The rest is estimated. */
const EXACT_ROWS = 2000;
const EXACT_BYTES: number = 4 << 20;
/** Rows that are drawn from the rest. With long rows there are fewer, but at least `DRAWS_MIN`. */
const DRAWS_MAX = 1000;
const DRAWS_MIN = 16;
const DRAWN_BYTES_MAX: number = 16 << 20;
/** Stands for the name of a collection, so that an empty one counts too. */
const COLLECTION_BYTES = 100;

interface Source {
  readonly rows: RowStore;
  readonly spaces: SpaceList;
  readonly random: Random;
}

/** Returns the size of the answer that a mark stands for. */
type SizeOf = (key: Uint8Array) => Promise<number>;

/**
 * Bytes of the keys, documents, catalogs and index entries of a database, before compression, with those of the collections that
 * `$out` is filling. It is 0 only if the database has no key and no collection. Only the size of many stored answers is an
 * estimate.
 *
 * @param answerOwner Whose stored answers count too.
 */
export async function storageBytesOf(
  source: Source,
  database: string,
  answerOwner: string | undefined,
): Promise<number> {
  const { rows, spaces } = source;
  const keys = await spaces.find(database, "kv", "");
  const collections = await spaces.describeCollections(database, undefined);
  const view = rows.view();
  try {
    let bytes = keys === undefined ? 0 : await bytesOfSpace(source, view, keys);
    for (const { id } of collections) {
      const catalogBytes = (await view.read(catalogKey(id)))?.value.length ?? 0;
      const entry = await spaces.catalogs.entryIn(view, id);
      bytes += COLLECTION_BYTES + catalogBytes + (await bytesOfCollection(source, view, id, entry));
    }
    for (const { space, entry } of spaces.catalogs.heldFor(database)) {
      const isNamed = collections.some(({ id }) => id === space);
      if (!isNamed) bytes += await bytesOfCollection(source, view, space, entry);
    }
    if (answerOwner !== undefined) bytes += await bytesOfAnswers(source, view, answerOwner);
    return Math.round(bytes);
  } finally {
    view.close();
  }
}

async function bytesOfCollection(
  source: Source,
  view: RowView,
  id: number,
  { indexes }: CatalogEntry,
): Promise<number> {
  let bytes = await bytesOfSpace(source, view, id);
  for (const { state, space } of indexes) {
    if (state !== "dropping") bytes += await bytesOfSpace(source, view, space);
  }
  return bytes;
}

async function bytesOfSpace({ rows }: Source, view: RowView, space: number): Promise<number> {
  const { keyBytes, valueBytes } = await measureSpace({ rows, signal: undefined }, view, space);
  return keyBytes + valueBytes;
}

/** The answers of all owners share their spaces, so the store has no count for one owner. */
async function bytesOfAnswers(source: Source, view: RowView, owner: string): Promise<number> {
  const range = marksOf(owner);
  const sizeOf = answerSizesIn(view);
  let [count, bytes] = [0, 0];
  let rest: KeyInterval | undefined;
  for await (const batch of view.scan(range)) {
    for (let at = 0; at < batch.count && rest === undefined; at++) {
      const isFull = view.drawKey !== undefined && (++count > EXACT_ROWS || bytes > EXACT_BYTES);
      if (isFull) rest = { gte: batch.key(at).slice(), lt: range.lt };
      else bytes += await sizeOf(batch.key(at).slice());
    }
    if (rest !== undefined) break;
    await source.rows.budget.wait();
  }
  return rest === undefined ? bytes : bytes + (await estimateBytes(source, view, rest, sizeOf));
}

/**
 * Weighs each drawn row by the odds against drawing it, which gives the right sum on average (Hansen and Hurwitz, 1943).
 * Extrapolating from the first rows would let a tenant hide any amount behind a few short ones.
 */
async function estimateBytes(
  { rows, random }: Source,
  view: RowView,
  range: KeyInterval,
  sizeOf: SizeOf,
): Promise<number> {
  let [draws, drawnBytes, weighed] = [0, 0, 0];
  for (; draws < (drawnBytes < DRAWN_BYTES_MAX ? DRAWS_MAX : DRAWS_MIN); draws++) {
    await rows.budget.wait();
    const { key, odds } = await view.drawKey!(range, random);
    if (key === undefined || compareBytes(key, range.gte) < 0 || compareBytes(key, range.lt) >= 0)
      continue;
    if ((await view.read(key)) === undefined) continue;
    const bytes = await sizeOf(key);
    drawnBytes += bytes;
    weighed += bytes * odds;
  }
  return weighed / draws;
}
