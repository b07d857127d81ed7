import { type Soon, andThen, assert } from "@kvs/env/internal";
import { type RowWitness } from "@kvs/protocol";
import { type DependentWrite, type Evaluation, type Mutation } from "@kvs/txn";
import { replacedMark } from "../rows/change-log-rows.ts";
import { type Catalog, type Catalogs, newCatalogsOf } from "../indexes/catalog.ts";
import { IndexChanges } from "../indexes/index-changes.ts";
import { PendingWrites } from "../indexes/packed/pending-writes.ts";
import { REPLACEMENT_NOTE } from "../language/update/update-trace.ts";
import { type RowAccess } from "../rows/row-access.ts";
import { type PartSize, type DocumentChange } from "../rows/write-parts.ts";
import { rowRange } from "../rows/rows.ts";
import type { CreatingRow } from "../indexes/space-list.ts";
import { isAccepted } from "../indexes/collection-schema.ts";
import { withDefaults } from "./declared-defaults.ts";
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
  /** As `SpaceList.creatingRow`. Absent for work that uses no name. */
  readonly creatingRow?: () => CreatingRow | undefined;
  readonly bypassesValidation?: boolean;
  /** Tells whether an update may remove fields on purpose, which their defaults must not undo. */
  readonly update?: { readonly mayRemoveFields: boolean } | undefined;
  /** Present for a ruled caller. */
  readonly ruled?: RuledCollection | undefined;
  /** Whether the change log is to report these changes as replacements rather than as updates. */
  readonly marksReplaced?: boolean;
  /** As `InsertRequest.sequences`, if the changes are those of an insert. */
  readonly sequences?: readonly number[] | undefined;
  /** Learns the version of an inserted document. */
  readonly witness?: RowWitness | undefined;
  /** Counts the changes, if they are a part of a longer write. */
  readonly part?: PartSize | undefined;
}

/**
 * All rows that change with some documents: what `evaluate` of `RowAccess.write` returns. Every write of a document ends
 * here, so indexes cannot disagree with the documents, and no write escapes the schema or the rules.
 *
 * @param changes The write must hold the locks of their keys.
 * @returns The mutations at once if the collection has no index or schema.
 * @throws {KvsError} `FORBIDDEN`, `SCHEMA_VIOLATION`, `COLLECTION_MOVED`; as `IndexChanges` and `PendingWrites`.
 */
export function mutationsFor(
  target: CollectionRows,
  changes: readonly DocumentChange[],
): Evaluation | Promise<Evaluation> {
  if (changes.length === 0) {
    target.requireNamed?.();
    return changes;
  }
  const catalog = catalogForWrite(target);
  if (catalog instanceof Promise) return catalog.then(() => mutationsFor(target, changes));
  const filled = withDefaults(target, catalog, changes);
  return filled instanceof Promise
    ? filled.then((all) => ifAllowed(target, catalog, all))
    : ifAllowed(target, catalog, filled);
}

/** A change as `mutationsFor` will store it, for a write that returns its document. */
export function asStored(target: CollectionRows, change: DocumentChange): Soon<DocumentChange> {
  const filling = andThen(catalogForWrite(target), (catalog) =>
    withDefaults(target, catalog, [change]),
  );
  return andThen(filling, ([filled]) => filled!);
}

/** The rules see the documents with their defaults. */
function ifAllowed(
  target: CollectionRows,
  catalog: Catalog,
  changes: readonly DocumentChange[],
): Evaluation | Promise<Evaluation> {
  if (target.ruled === undefined) return withCatalog(target, catalog, changes);
  return target.ruled.requireAllowed(changes).then(() => withCatalog(target, catalog, changes));
}

/** The catalog that a write of this collection has to follow. */
function catalogForWrite({ rows, catalogs, space }: CollectionRows): Catalog | Promise<Catalog> {
  return newCatalogsOf(rows)?.catalogOf(space) ?? catalogs.current(space);
}

function withCatalog(
  target: CollectionRows,
  catalog: Catalog,
  changes: readonly DocumentChange[],
): Evaluation | Promise<Evaluation> {
  target.requireNamed?.();
  assert(catalog.series === undefined, "a time series has no rows of documents");
  const creating = target.creatingRow?.();
  const derive = (): Evaluation | Promise<Evaluation> => {
    const deriving =
      catalog.order === undefined
        ? withEntries(target, catalog, changes)
        : withOrder(target, catalog, changes);
    if (creating === undefined || changes.every(({ type }) => type === "delete")) return deriving;
    return andThen(deriving, (write) => withCreation(target, write, creating));
  };
  if (catalog.schemas.length === 0 || target.bypassesValidation === true) return derive();
  return enforce(target, catalog, changes).then(derive);
}

/** Makes the commit of a write create its collection. */
function withCreation(
  { rows, space }: CollectionRows,
  write: DependentWrite,
  row: CreatingRow,
): DependentWrite {
  if (rows.type === "store") return { ...write, mutations: [row, ...write.mutations] };
  rows.writer.putUnlocked(row.key, row.value, rowRange(space, undefined, undefined));
  return write;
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
  { schemas, entry, next }: Catalog,
  changes: readonly DocumentChange[],
): Promise<void> {
  // A running application must be able to update the documents that a migration has not reached yet. A ruled caller could
  // put anything into them, and so make the migration fail.
  const isModerate = entry.declared?.isMigrating === true && ruled === undefined;
  const checked = next ? await withoutMigrated(next.schemas, changes, rows) : changes;
  for (const each of schemas) await each.enforce(checked, rows, catalogs.trace, isModerate);
}

/** The changes whose documents do not match the schemas that a migration leads to. */
async function withoutMigrated(
  schemas: Catalog["schemas"],
  changes: readonly DocumentChange[],
  rows: RowAccess,
): Promise<DocumentChange[]> {
  const others: DocumentChange[] = [];
  for (const change of changes) {
    await rows.budget.wait();
    if (change.type === "put" && !(await isAccepted(schemas, change.key, change.value, rows)))
      others.push(change);
  }
  return others;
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
