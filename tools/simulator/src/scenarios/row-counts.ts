import { type Entry, type Snapshot, type Store } from "@kvs/txn";

/**
 * Describes the first stored row count that differs from the given rows of the main tree. Counts
 * that the store does not know yet are left out.
 *
 * @param formerKeys Keys whose prefixes are compared even if no row has them any more.
 */
export function findMiscount(
  store: Store,
  rows: readonly Pick<Entry, "key" | "value">[],
  formerKeys: readonly Uint8Array[],
  snapshot?: Snapshot,
): string | undefined {
  const byPrefix = Map.groupBy(rows, ({ key }) => prefixOf(key));
  for (const prefix of new Set([...byPrefix.keys(), ...formerKeys.map(prefixOf)])) {
    const stored = store.rowCount(prefix, snapshot);
    if (stored === undefined) continue;
    const own = byPrefix.get(prefix) ?? [];
    const keyBytes = own.reduce((sum, { key }) => sum + key.length, 0);
    const valueBytes = own.reduce((sum, { value }) => sum + value.length, 0);
    const found = [stored.rows, stored.keyBytes, stored.valueBytes].join("/");
    const expected = [own.length, keyBytes, valueBytes].join("/");
    if (found !== expected) return `the prefix ${prefix} has the count ${found}, not ${expected}`;
  }
  return undefined;
}

function prefixOf(key: Uint8Array): number {
  return [0, 1, 2, 3].reduce((prefix, at) => prefix * 256 + (key[at] ?? 0), 0);
}
