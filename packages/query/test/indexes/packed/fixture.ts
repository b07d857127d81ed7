import { sleep } from "@kvs/env";
import type { Store } from "@kvs/txn";
import { expect } from "vitest";
import { checkIndexes } from "../../../src/engine/inspect/check-indexes.ts";
import { Catalog } from "../../../src/indexes/catalog.ts";
import { pendingRange } from "../../../src/indexes/packed/pending-rows.ts";
import { SPACE_CATALOG, keyOfRow, rowRange, spaceOfRow } from "../../../src/rows/rows.ts";
import { collect } from "../../fixture.ts";
import type { Opened, Things } from "../fixture.ts";

export function tagged(count: number, tag: string, first = 0): { _id: number; tag: string }[] {
  return Array.from({ length: count }, (_, at) => ({ _id: first + at, tag }));
}

/** The ids that the index gives for a tag. */
export async function search(things: Pick<Things, "find">, tag: string): Promise<unknown[]> {
  const found = await things.find({ filter: { $text: { $search: tag } } }).toArray();
  return found.map(({ _id }) => _id);
}

/** Of all packed indexes of the store. */
export async function pendingRowCount(store: Store): Promise<number> {
  let count = 0;
  for (const row of await collect(store.scan(rowRange(SPACE_CATALOG, undefined, undefined)))) {
    for (const { space } of new Catalog(spaceOfRow(keyOfRow(row.key)), row).packed)
      count += (await collect(store.scan(pendingRange(space)))).length;
  }
  return count;
}

/** Waits until nothing is pending, and expects all indexes to agree with their documents. */
export async function untilPacked({ store, environment }: Opened): Promise<void> {
  while ((await pendingRowCount(store)) > 0) await sleep(environment.clock, 50);
  expect(await checkIndexes(store)).toEqual([]);
}
