/**
 * What the request `declare` does to the rules of a collection.
 *
 * 1. New rules take effect when their revision is complete. Before that, a field or a lookup that a migration fills is still
 *    empty, and a `$ne` or `$nin` would allow too much.
 * 2. A definition without rules removes those of an earlier definition, and leaves those of `setRules`.
 * 3. The rules of a complete revision never change. If somebody has dropped them to stop a leak, they stay dropped.
 */
import { compareBytes } from "@kvs/codec";
import type { Declaration } from "@kvs/protocol";
import type { CatalogEntry } from "../../indexes/catalog.ts";
import { collectionDeclared } from "../catalog/schema-requests.ts";
import { requireRuledKind } from "./rules-requests.ts";

/** The rules that a collection has after a declaration. @throws {KvsError} `COLLECTION_DECLARED`, `BAD_OPTION`. */
export function declaredRules(
  collection: string,
  entry: CatalogEntry,
  declared: Declaration,
  wanted: Uint8Array | undefined,
): Uint8Array | undefined {
  const { rules: stored, declared: before } = entry;
  if (before?.revision === declared.revision && !before.isMigrating) {
    if (differ(stored, wanted) || before.hasRules !== declared.hasRules)
      throw collectionDeclared(collection, before, "rules");
    return stored;
  }
  if (!declared.hasRules) return before?.hasRules ? undefined : stored;
  requireRuledKind(collection, entry);
  return declared.isMigrating ? stored : (wanted ?? stored);
}

function differ(stored: Uint8Array | undefined, wanted: Uint8Array | undefined): boolean {
  return stored !== undefined && wanted !== undefined && compareBytes(stored, wanted) !== 0;
}
