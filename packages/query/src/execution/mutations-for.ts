import { NEW_VALUES, usesNewTypesSoon } from "@kvs/codec";
import { assert } from "@kvs/env";
import { type RowWitness } from "@kvs/protocol";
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
import type { RuledCollection } from "./ruled-collection.ts";
import { versionedChanges } from "./versioned-changes.ts";

/** A collection that is written. */
export interface CollectionRows {
  readonly space: number;
  readonly rows: RowAccess;
  readonly catalogs: Catalogs;
  /** Throws `COLLECTION_MOVED` if the name no longer stands for what the write has found. Absent for work that uses no name. */
  readonly requireNamed?: () => void;
  readonly bypassesValidation?: boolean;
  /** Present for a ruled caller. */
  readonly ruled?: RuledCollection | undefined;
  /** Whether the documents are known not to need `NEW_VALUES`. */
  readonly hasOnlyOldTypes?: boolean;
  /** Whether the change log is to report these changes as replacements rather than as updates. */
  readonly marksReplaced?: boolean;
  /** As `InsertRequest.sequences`, if the changes are those of an insert. */
  readonly sequences?: readonly number[] | undefined;
  /** Learns the version of an inserted document. */
  readonly witness?: RowWitness | undefined;
  /** Counts the changes, if they are a part of a longer write. */
  readonly part?: PartSize | undefined;
}

/** A write of more documents looks at the clock while it searches them for new types, once for each slice. */
const AT_ONCE_MAX = 1024;
const SLICE_DOCUMENTS = 64;

/**
 * All rows that change with some documents: what `evaluate` of `RowAccess.write` returns. Every write of a document ends
 * here, so indexes cannot disagree with the documents, and no write escapes the schema or the rules.
 *
 * @param changes The write must hold the locks of their keys.
 * @returns The mutations at once if the collection has no index or schema, and no feature has to be turned on.
 * @throws {KvsError} `FORBIDDEN`, `CLUSTER_VERSION`, `SCHEMA_VIOLATION`, `COLLECTION_MOVED`; as `IndexChanges` and `PendingWrites`.
 */
export function mutationsFor(
  target: CollectionRows,
  changes: readonly DocumentChange[],
): Evaluation | Promise<Evaluation> {
  if (changes.length === 0) {
    target.requireNamed?.();
    return changes;
  }
  return target.ruled === undefined ? withValues(target, changes) : ifAllowed(target, changes);
}

function withValues(
  target: CollectionRows,
  changes: readonly DocumentChange[],
): Evaluation | Promise<Evaluation> {
  const enabling = target.hasOnlyOldTypes === true ? undefined : enableValues(target.rows, changes);
  if (enabling !== undefined) return enabling.then(() => withCatalog(target, changes));
  return withCatalog(target, changes);
}

async function ifAllowed(
  target: CollectionRows,
  changes: readonly DocumentChange[],
): Promise<Evaluation> {
  await target.ruled!.requireAllowed(changes);
  return withValues(target, changes);
}

/** The catalog that a write of this collection has to follow. */
function catalogForWrite({ rows, catalogs, space }: CollectionRows): Catalog | Promise<Catalog> {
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
  if (catalog.schemas.length === 0 || target.bypassesValidation === true) return derive();
  return enforce(target, catalog, changes).then(derive);
}

function withEntries(
  target: CollectionRows,
  catalog: Catalog,
  changes: readonly DocumentChange[],
): DependentWrite | Promise<DependentWrite> {
  const versioned = versionedChanges(target, changes);
  return versioned instanceof Promise
    ? versioned.then((all) => withVersionedEntries(target, catalog, all))
    : withVersionedEntries(target, catalog, versioned);
}

function withVersionedEntries(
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
  { rows, catalogs, ruled }: CollectionRows,
  { schemas, entry }: Catalog,
  changes: readonly DocumentChange[],
): Promise<void> {
  // A running application must be able to update the documents that a migration has not reached yet. A ruled caller could
  // put anything into them, and so make the migration fail.
  const isModerate = entry.declared?.isMigrating === true && ruled === undefined;
  for (const each of schemas) await each.enforce(changes, rows, catalogs.trace, isModerate);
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
  const secondary = new IndexChanges(
    target.rows,
    catalog.unpacked,
    catalog.members,
    target.catalogs.scratch.indexKeys,
  );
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
  const entries =
    unpacked.length === 0
      ? undefined
      : new IndexChanges(rows, unpacked, members, catalogs.scratch.indexKeys);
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
  const { rows, marksReplaced = false } = target;
  // The net effect of a transaction that deletes a document and inserts its `_id` again is a replacement.
  const mayReinsert = rows.type === "transaction" && rows.isLogging;
  if (!marksReplaced && !mayReinsert) return changes;
  const replaced = changes.filter(
    ({ type, key, before }) =>
      type === "put" &&
      (before === undefined ? mayReinsert && rows.hasWritten(key) : marksReplaced),
  );
  const noted = marksReplaced
    ? changes.map((change) => ({ ...change, note: REPLACEMENT_NOTE }))
    : changes;
  return [...noted, ...replaced.map(({ key }) => replacedMark(key))];
}

/** Turns `NEW_VALUES` on if one of the documents from this position on needs it. Returns a promise only if it has to wait. */
function enableValues(
  rows: RowAccess,
  changes: readonly DocumentChange[],
  from = 0,
): Promise<void> | undefined {
  if (rows.isEnabled(NEW_VALUES)) return undefined;
  for (let at = from; at < changes.length; at++) {
    const change = changes[at]!;
    if (change.type !== "put") continue;
    const { hasId, data } = decodeDocumentRow(change.value);
    const isNeeded = hasId || usesNewTypesSoon(data, rows.budget);
    if (isNeeded === true) return rows.enable(NEW_VALUES);
    if (isNeeded !== false) return enableAfter(isNeeded, rows, changes, at + 1);
    const isDue = changes.length > AT_ONCE_MAX && at % SLICE_DOCUMENTS === 0;
    const pause = isDue ? rows.budget.wait() : undefined;
    if (pause !== undefined) return enableAfter(pause, rows, changes, at + 1);
  }
  return undefined;
}

/** Goes on with `enableValues` after a wait. @param waiting Resolves to true if it has found a document that needs the feature. */
async function enableAfter(
  waiting: Promise<unknown>,
  rows: RowAccess,
  changes: readonly DocumentChange[],
  from: number,
): Promise<void> {
  await ((await waiting) === true ? rows.enable(NEW_VALUES) : enableValues(rows, changes, from));
}
