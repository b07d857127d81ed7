/**
 * Fills the defaults of a declared collection into the documents that a write stores.
 *
 * During a migration, a document gets the next schema's defaults only if it has that schema's shape
 * already. A migration that fails thus leaves no new field in the running program's documents.
 */
import {
  type DocumentValue,
  documentOf,
  encodeDocument,
  entriesIn,
  isShortDocument,
} from "@kvs/codec/internal";
import type { Soon } from "@kvs/env";
import type { Catalog } from "../indexes/catalog.ts";
import { isAccepted, testStored } from "../indexes/collection-schema.ts";
import type { Defaults } from "../language/schema/defaults.ts";
import { idOf } from "../rows/document-id.ts";
import { documentRow } from "../rows/document-input.ts";
import { decodeDocumentRow, storedDocument } from "../rows/rows.ts";
import type { DocumentChange } from "../rows/write-parts.ts";
import type { CollectionRows } from "./mutations-for.ts";

type Put = Extract<DocumentChange, { readonly type: "put" }>;

/** Returns `changes` itself, and at once, if the catalog has no defaults or a single short document has them all. */
export function withDefaults(
  target: CollectionRows,
  catalog: Catalog,
  changes: readonly DocumentChange[],
): Soon<readonly DocumentChange[]> {
  const { defaults, next } = catalog;
  if ((defaults ?? next?.defaults) === undefined || target.bypassesValidation === true)
    return changes;
  const [only] = changes;
  const isComplete = changes.length === 1 && !next && isSurelyComplete(target, defaults!, only!);
  return isComplete ? changes : fillAll(target, catalog, changes);
}

async function fillAll(
  target: CollectionRows,
  { defaults, schemas, next }: Catalog,
  changes: readonly DocumentChange[],
): Promise<DocumentChange[]> {
  const { rows } = target;
  const filled = [...changes];
  for (const [at, change] of changes.entries()) {
    if (change.type !== "put") continue;
    const pause = rows.budget.wait();
    if (pause !== undefined) await pause;
    if (next === undefined && isSurelyComplete(target, defaults!, change)) continue;
    const { key, before } = change;
    const current = (filled[at] = await fill(target, defaults, change));
    const migrated = await fill(target, next?.defaults, change);
    if (migrated === change || !(await isAccepted(next!.schemas, key, migrated.value, rows)))
      continue;
    const wasMigrated = before && (await isAccepted(next!.schemas, key, before, rows));
    if (wasMigrated === true || !(await isAccepted(schemas, key, current.value, rows)))
      filled[at] = migrated;
  }
  return filled;
}

function isSurelyComplete(
  { rows }: CollectionRows,
  defaults: Defaults,
  change: DocumentChange,
): boolean {
  if (change.type !== "put") return true;
  const { data } = decodeDocumentRow(change.value);
  return isShortDocument(data.length, rows.budget) && defaults.isSurelyComplete(data);
}

async function fill(
  { rows, catalogs, update }: CollectionRows,
  defaults: Defaults | undefined,
  change: Put,
): Promise<Put> {
  if (defaults === undefined) return change;
  const { key, value, before } = change;
  const decoded = <T>(row: Uint8Array, use: (document: DocumentValue) => T): Soon<T> =>
    testStored(storedDocument(key, row), rows, use);
  const lacking = await decoded(value, (document) => defaults.isLackingIn(document) && document);
  if (lacking === false) return change;
  const stored = before && (await decoded(before, (document) => document));
  const whole = defaults.fill(lacking, stored, update?.mayRemoveFields === true);
  const rest = encodeDocument(documentOf(entriesIn(whole).filter(([name]) => name !== "_id")));
  const id = idOf(storedDocument(key, value));
  const { version } = decodeDocumentRow(value);
  const row = documentRow(version, id, rest, { memory: catalogs.scratch.memory, rows });
  // Without the update's note, a change stream compares the documents, and so reports the defaults too.
  return { type: "put", key, value: row, before };
}
