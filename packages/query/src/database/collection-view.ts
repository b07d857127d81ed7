import { type DocumentValue, type Turns } from "@kvs/codec";
import { type Clock } from "@kvs/env";
import { type ExpressionScope } from "../expression/compile-expression.ts";
import { type Catalog, type Catalogs } from "../indexes/catalog.ts";
import { type SlowQueryLog } from "../plan/query-meter.ts";
import { type SortSpace } from "../sort/external-sorter.ts";
import { type StoredDocument } from "../sort/sorted-runs.ts";
import { type RowView } from "./row-access.ts";
import { rowRange, storedDocument } from "./rows.ts";

/** Where a query finds its documents. */
export interface DocumentSource {
  /** For the log of slow queries. */
  readonly database: string;
  readonly collection: string;
  readonly slowQueries: SlowQueryLog | undefined;
  readonly clock: Clock;
  readonly turns: Turns;
  readonly sortSpace: SortSpace;
  /** What `$$NOW`, `$rand` and names of time zones need. */
  expressionScope(): ExpressionScope;
  /** The collection's own collation, which a query without one takes. */
  collation?(): object | undefined | Promise<object | undefined>;
  byId(id: DocumentValue): Promise<StoredDocument | undefined>;
  /** The collection as it is now; `undefined` if nothing was ever written into it. */
  open(): Promise<CollectionView | undefined>;
}

/** The documents and indexes of a collection, as of one moment. Close it. */
export class CollectionView {
  readonly space: number;
  readonly rows: RowView;
  readonly #catalogs: Catalogs;

  constructor(space: number, rows: RowView, catalogs: Catalogs) {
    this.space = space;
    this.rows = rows;
    this.#catalogs = catalogs;
  }

  /** The same object for as long as the catalog does not change. */
  catalog(): Catalog | Promise<Catalog> {
    return this.#catalogs.seenBy(this.rows, this.space);
  }

  /** @param key That of its row. */
  documentAt(key: Uint8Array): StoredDocument | undefined | Promise<StoredDocument | undefined> {
    const found = this.rows.read(key);
    if (!(found instanceof Promise)) return found && storedDocument(key, found.value);
    return found.then((row) => row && storedDocument(key, row.value));
  }

  /** Every document, in the order of their ids, some at a time. */
  async *walk(): AsyncGenerator<readonly StoredDocument[], void, undefined> {
    for await (const rows of this.rows.walk(rowRange(this.space, undefined, undefined))) {
      yield rows.map(({ key, value }) => storedDocument(key, value));
    }
  }

  close(): void {
    this.rows.close();
  }
}
