import { compareBytes } from "@kvs/codec";
import { type Snapshot, type Store } from "@kvs/txn";
import { describeIdOf } from "../rows/document-id.ts";
import { SPACE_CATALOG, keyOfRow, rowRange, spaceOfRow, storedDocument } from "../rows/rows.ts";
import { showValue } from "../language/show-value.ts";
import { Catalog } from "../indexes/catalog.ts";
import { flagKeys } from "../indexes/index-changes.ts";
import { namesOf } from "../indexes/index-definition.ts";
import type { Index } from "../indexes/index-kind.ts";
import { IndexKeys, PAUSE } from "../indexes/index-keys.ts";
import { FIRST_ENTRY } from "../indexes/index-rows.ts";
import { indexedMembers } from "../indexes/indexed-members.ts";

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
  try {
    const problems: string[] = [];
    const catalogs = rowRange(SPACE_CATALOG, undefined, undefined);
    for await (const row of store.scan({ ...catalogs, snapshot })) {
      const { ready, space } = new Catalog(spaceOfRow(keyOfRow(row.key)), row);
      for (const index of ready) {
        const problem = await firstProblem(store, snapshot, space, index);
        if (problem !== undefined) problems.push(`the index ${showValue(index.name)} ${problem}`);
      }
    }
    return problems;
  } finally {
    snapshot.close();
  }
}

/** An entry names its document, so no two documents count the same one: equal counts leave no room for others. */
async function firstProblem(
  store: Store,
  snapshot: Snapshot,
  space: number,
  index: Index,
): Promise<string | undefined> {
  const [keys, names] = [new IndexKeys(), namesOf([index])];
  const flags = { arrays: 0, isCut: false };
  let surplus = 0;
  for await (const row of store.scan({ ...rowRange(space, undefined, undefined), snapshot })) {
    const document = storedDocument(row.key, row.value);
    const members = indexedMembers(document, names);
    const distinct = new Set<string>();
    for (const { key, value } of keys.entries(index, members, keyOfRow(row.key), flags)) {
      if (key === PAUSE.key) continue;
      const stored = await store.getEntry(key, { snapshot });
      if (stored === undefined || compareBytes(stored.value, value) !== 0) {
        return `lacks an entry of the document ${describeIdOf(document)}`;
      }
      distinct.add(key.join());
    }
    surplus -= distinct.size;
  }
  const entries = rowRange(index.space, FIRST_ENTRY, undefined);
  for await (const { count } of store.scanBatches({ ...entries, snapshot })) surplus += count;
  if (surplus > 0) return `has ${surplus} entries of no document`;
  for (const key of flagKeys(index, flags)) {
    if ((await store.getEntry(key, { snapshot })) === undefined) return "lacks a flag";
  }
  return undefined;
}
