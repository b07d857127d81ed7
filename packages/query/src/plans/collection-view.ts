import { type DocumentValue, type Turns } from "@kvs/codec";
import { type CancelSignal, type Clock, type Shortcuts, type Soon } from "@kvs/env";
import { type QueryObserver, type RequestContext } from "@kvs/protocol";
import { type RowTest } from "@kvs/txn";
import { type ExpressionScope } from "../language/expression/compile-expression.ts";
import { type Catalog, type Catalogs, newCatalogsOf } from "../indexes/catalog.ts";
import { type SortSpace } from "../language/sort/external-sorter.ts";
import { type StoredDocument } from "../language/sort/sorted-runs.ts";
import { type Plans, isScan } from "./index-plan.ts";
import type { QueryPlan } from "./query-plan.ts";
import { type RowView, type StoreAccess } from "../rows/row-access.ts";
import { type SlowQueryTable } from "../rows/slow-query-table.ts";
import { type ReadFields } from "./read-fields.ts";
import { rowFilterOf } from "./row-filter.ts";
import { storedDocument } from "../rows/rows.ts";

/** What a read by `_id` finds in a time series, whose points are not stored under their ids. A query then reads a view instead. */
export const NO_ID_INDEX = "no-id-index";

/** Where a query finds its documents. */
export interface DocumentSource {
  /** For the log of slow queries. */
  readonly database: string;
  readonly collection: string;
  readonly transactionId?: string | undefined;
  readonly traceId?: string | undefined;
  readonly slowQueries: SlowQueryTable | undefined;
  /** As `RequestContext.queries`. */
  readonly observer?: QueryObserver | undefined;
  /** As `RequestContext.kill`: the query fails with its reason at the next pause. */
  readonly kill?: CancelSignal | undefined;
  readonly scans?: RequestContext["scans"];
  /** Whether the caller is a MongoDB driver, for which the hint `{$natural: -1}` means the newest first. */
  readonly isForDriver?: boolean;
  readonly clock: Clock;
  readonly turns: Turns;
  readonly sortSpace: SortSpace;
  readonly shortcuts: Shortcuts;
  /** What `$$NOW`, `$rand` and names of time zones need. */
  expressionScope(): ExpressionScope;
  /** The collection's own collation, which a query without one takes. */
  collation?(): object | undefined | Promise<object | undefined>;
  /** Whether the collection is a time series. */
  isSeries?(): boolean | Promise<boolean>;
  /** As `StoreAccess.untilCommit`. Absent within a transaction. */
  readonly untilCommit?: StoreAccess["untilCommit"] | undefined;
  /** @param test As for `RowAccess.read`. */
  byId(id: DocumentValue, test?: RowTest): Soon<StoredDocument | undefined | typeof NO_ID_INDEX>;
  /** For a ruled caller: what it may read. `byId` applies it. */
  readonly rule?: QueryPlan | undefined;
  /**
   * The collection as it is now; `undefined` if nothing was ever written into it. The view has hidden documents too.
   *
   * @param obeyed Must be `rule`, so that code which does not know of rules fails.
   */
  open(obeyed?: QueryPlan): Promise<CollectionView | undefined>;
}

/** Whether a source reads within a transaction, which sees no later commit. */
export function isInTransaction(source: DocumentSource): boolean {
  return source.untilCommit === undefined;
}

/** The catalog of a source, for a caller that has no view of it. `undefined` if the collection does not exist. */
export async function catalogOfSource(source: DocumentSource): Promise<Catalog | undefined> {
  const view = await source.open(source.rule);
  try {
    return await view?.catalog();
  } finally {
    view?.close();
  }
}

/** The documents and indexes of a collection, as of one moment. Close it. */
export class CollectionView {
  readonly space: number;
  readonly rows: RowView;
  readonly catalogs: Catalogs;
  /** Where the catalog is read: a change of it is a conflict whatever a filter matches. */
  readonly #unfiltered: RowView;

  constructor(space: number, rows: RowView, catalogs: Catalogs, unfiltered: RowView = rows) {
    this.#unfiltered = unfiltered;
    this.space = space;
    this.rows = rows;
    this.catalogs = catalogs;
  }

  /**
   * The view for a query whose answer depends only on the documents that its filter matches. In a serializable transaction,
   * what is read through it conflicts only with writes of such documents, and with `fields` only if they change those.
   */
  filteredBy(plan: QueryPlan, fields?: ReadFields): CollectionView {
    const { rows, space } = this;
    const filter = rows.noteFilter && rowFilterOf(plan, space, fields);
    const query = filter && rows.noteFilter(filter);
    if (query === undefined) return this;
    const filtered: RowView = {
      ...rows,
      read: (row) => rows.read(row, query),
      walk: (range) => rows.walk({ ...range, query }),
      scan: (range) => rows.scan({ ...range, query }),
      readFirst: (range, limit) => rows.readFirst(range, limit, query),
    };
    return new CollectionView(space, filtered, this.catalogs, rows);
  }

  /** The same object for as long as the catalog does not change. */
  catalog(): Catalog | Promise<Catalog> {
    const own = newCatalogsOf(this.rows)?.catalogOf(this.space);
    return own ?? this.catalogs.seenBy(this.#unfiltered, this.space);
  }

  /** Counts a query for the indexes that it reads. Plans on one index follow each other as a rule. */
  noteReads(plans: Plans): void {
    let last: number | undefined;
    for (const plan of plans) {
      if (plan.index.space !== last && !isScan(plan)) this.catalogs.reads.add(plan.index.space);
      last = plan.index.space;
    }
  }

  /** @param key That of its row. @param test As for `RowAccess.read`. */
  documentAt(
    key: Uint8Array,
    test?: RowTest,
  ): StoredDocument | undefined | Promise<StoredDocument | undefined> {
    const found = this.rows.read(key, test);
    if (!(found instanceof Promise)) return found && storedDocument(key, found.value);
    return found.then((row) => row && storedDocument(key, row.value));
  }

  close(): void {
    this.rows.close();
  }
}
