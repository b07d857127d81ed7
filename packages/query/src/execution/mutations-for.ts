import { NEW_VALUES, SHORT_DOCUMENT_BYTES, usesNewTypes, usesNewTypesInTurns } from "@kvs/codec";
import { assert } from "@kvs/env";
import { type DependentWrite, type Evaluation, type Mutation } from "@kvs/txn";
import { replacedMark } from "../rows/change-log-rows.ts";
import { type Catalog, type Catalogs, newCatalogsOf } from "../indexes/catalog.ts";
import { IndexChanges } from "../indexes/index-changes.ts";
import { PendingWrites } from "../indexes/packed/pending-writes.ts";
import { REPLACEMENT_NOTE } from "../language/update/update-trace.ts";
import { type RowAccess } from "../rows/row-access.ts";
import { decodeDocumentRow } from "../rows/rows.ts";
import { type PartSize, type DocumentChange } from "../rows/write-parts.ts";
import { OrderedWrite } from "./ordered-writes.ts";

/** A collection that is written. */
export interface CollectionRows {
  readonly space: number;
  readonly rows: RowAccess;
  readonly catalogs: Catalogs;
  /** Throws `COLLECTION_MOVED` if the name no longer stands for what the write has found. Absent for work that uses no name. */
  readonly requireNamed?: () => void;
  readonly bypassesValidation?: boolean;
  /** Whether the documents are known not to need `NEW_VALUES`. */
  readonly hasOnlyOldTypes?: boolean;
  /** Whether the change log is to tell the new documents as replacements. */
  readonly marksReplaced?: boolean;
  /** As `InsertRequest.sequences`, if the changes are those of an insert. */
  readonly sequences?: readonly number[] | undefined;
  /** Counts the changes, if they are a part of a longer write. */
  readonly part?: PartSize | undefined;
}

/** More documents are looked through over several turns. */
const AT_ONCE_MAX = 1024;

/**
 * All rows that change with some documents: what `evaluate` of `RowAccess.write` returns. Every write of a document ends
 * here, so indexes cannot disagree with the documents, and no write escapes the schema.
 *
 * @param changes Of documents whose keys the write has locked.
 * @returns No promise where the collection has no index or schema, and nothing has to be turned on.
 * @throws {KvsError} `CLUSTER_VERSION`, `SCHEMA_VIOLATION`, `COLLECTION_MOVED`; as `IndexChanges` and `PendingWrites`.
 */
export function mutationsFor(
  target: CollectionRows,
  changes: readonly DocumentChange[],
): Evaluation | Promise<Evaluation> {
  if (changes.length === 0) {
    target.requireNamed?.();
    return changes;
  }
  const enabling = target.hasOnlyOldTypes === true ? undefined : enableValues(target.rows, changes);
  if (enabling !== undefined) return enabling.then(() => withCatalog(target, changes));
  return withCatalog(target, changes);
}

/** The catalog that a write of this collection has to follow. */
export function catalogForWrite({
  rows,
  catalogs,
  space,
}: CollectionRows): Catalog | Promise<Catalog> {
  return newCatalogsOf(rows)?.catalogOf(space) ?? catalogs.current(space);
}

function withCatalog(
  target: CollectionRows,
  changes: readonly DocumentChange[],
): Evaluation | Promise<Evaluation> {
  const catalog = catalogForWrite(target);
  if (catalog instanceof Promise) return catalog.then(() => withCatalog(target, changes));
  target.requireNamed?.();
  assert(catalog.series === undefined, "a time series has no rows of documents");
  const derive = (): Evaluation | Promise<Evaluation> =>
    catalog.order === undefined
      ? withEntries(target, catalog, changes)
      : withOrder(target, catalog, changes);
  if (catalog.rules.length === 0 || target.bypassesValidation === true) return derive();
  return enforce(target, catalog, changes).then(derive);
}

function withEntries(
  target: CollectionRows,
  catalog: Catalog,
  changes: readonly DocumentChange[],
): DependentWrite | Promise<DependentWrite> {
  return catalog.maintained.length === 0
    ? withoutIndexes(target, catalog, changes)
    : withIndexes(target, catalog, changes);
}

async function withOrder(
  target: CollectionRows,
  catalog: Catalog,
  changes: readonly DocumentChange[],
): Promise<DependentWrite> {
  const { rows, space, catalogs, part } = target;
  const order = catalog.order!;
  const write = new OrderedWrite(rows, space, order);
  if (order.cap === undefined) {
    const counter = await catalogs.sequences.counterOf(space, order);
    const derive = (all: readonly DocumentChange[]): DependentWrite | Promise<DependentWrite> =>
      withEntries(target, catalog, all);
    return write.uncapped(changes, counter, derive, target.sequences);
  }
  // Evictions do not count for a part: a shorter one might need as many.
  if (part !== undefined) for (const change of changes) part.addDocument(change);
  return write.capped(changes, (all) => withEntries({ ...target, part: undefined }, catalog, all));
}

async function enforce(
  { rows, catalogs }: CollectionRows,
  { rules }: Catalog,
  changes: readonly DocumentChange[],
): Promise<void> {
  for (const each of rules) await each.enforce(changes, rows, catalogs.trace);
}

function withoutIndexes(
  target: CollectionRows,
  catalog: Catalog,
  changes: readonly DocumentChange[],
): DependentWrite {
  if (target.part !== undefined) for (const change of changes) target.part.addDocument(change);
  return { catalog, mutations: marked(target, changes) };
}

async function withIndexes(
  target: CollectionRows,
  catalog: Catalog,
  changes: readonly DocumentChange[],
): Promise<DependentWrite> {
  if (catalog.packed.length > 0) return withPackedIndexes(target, catalog, changes);
  const secondary = new IndexChanges(target.rows, catalog.unpacked, catalog.members);
  await secondary.find(changes, target.part);
  return {
    catalog,
    mutations: marked(target, changes),
    secondary: secondary.keys.length === 0 ? undefined : secondary,
  };
}

async function withPackedIndexes(
  target: CollectionRows,
  catalog: Catalog,
  changes: readonly DocumentChange[],
): Promise<DependentWrite> {
  const { rows, catalogs, part } = target;
  const { unpacked, members } = catalog;
  const entries = unpacked.length === 0 ? undefined : new IndexChanges(rows, unpacked, members);
  if (entries !== undefined) await entries.find(changes, part);
  else if (part !== undefined) for (const change of changes) part.addDocument(change);
  const secondary = new PendingWrites(rows, catalogs.backlogs, entries);
  for (const index of catalog.packed) await secondary.list(index, changes);
  return {
    catalog,
    mutations: marked(target, changes),
    secondary: secondary.keys.length === 0 ? undefined : secondary,
  };
}

function marked(target: CollectionRows, changes: readonly DocumentChange[]): readonly Mutation[] {
  if (target.marksReplaced !== true) return changes;
  const replaced = changes.filter(({ type, before }) => type === "put" && before !== undefined);
  const noted = changes.map((change) => ({ ...change, note: REPLACEMENT_NOTE }));
  return [...noted, ...replaced.map(({ key }) => replacedMark(key))];
}

/** Turns `NEW_VALUES` on if a document needs it. */
function enableValues(
  rows: RowAccess,
  changes: readonly DocumentChange[],
): Promise<void> | undefined {
  if (rows.isEnabled(NEW_VALUES)) return undefined;
  if (changes.length > AT_ONCE_MAX) return enableInTurns(rows, changes);
  for (const change of changes) {
    if (change.type !== "put") continue;
    if (change.value.length > SHORT_DOCUMENT_BYTES) return enableInTurns(rows, changes);
    const { hasId, data } = decodeDocumentRow(change.value);
    if (hasId || usesNewTypes(data)) return rows.enable(NEW_VALUES);
  }
  return undefined;
}

async function enableInTurns(rows: RowAccess, changes: readonly DocumentChange[]): Promise<void> {
  for (const [at, change] of changes.entries()) {
    if (change.type !== "put") continue;
    if (at % 64 === 0) await rows.budget.wait();
    const { hasId, data } = decodeDocumentRow(change.value);
    const isShort = data.length <= SHORT_DOCUMENT_BYTES;
    if (hasId || (isShort ? usesNewTypes(data) : await usesNewTypesInTurns(data, rows.budget))) {
      return rows.enable(NEW_VALUES);
    }
  }
  return undefined;
}
