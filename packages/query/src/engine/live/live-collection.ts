import { isKvsError, quote, throwIfCanceled } from "@kvs/env/internal";
import { type MemoryLimits, protocolError } from "@kvs/protocol/internal";
import { type Timestamp } from "@kvs/txn";
import { DocumentRows } from "../../execution/document-rows.ts";
import {
  type Listed,
  type SpaceList,
  isView,
  listKey,
  readListed,
} from "../../indexes/space-list.ts";
import { CollectionView, type DocumentSource } from "../../plans/collection-view.ts";
import { rowKeyOfId } from "../../rows/document-id.ts";
import { type RowView } from "../../rows/row-access.ts";
import { type RowStore } from "../../rows/row-store.ts";
import { keyOfRow, sequenceOf, storedDocument } from "../../rows/rows.ts";
import type { CollectionCommit, CommitFeed, Subscriber, WrittenRow } from "./commit-feed.ts";
import type { LiveQuery } from "./live-query.ts";
import type { RowDocument } from "./live-result.ts";
import { QueryDispatch, textOfBytes } from "./query-dispatch.ts";

export interface LiveCollectionDependencies {
  readonly rows: RowStore;
  readonly spaces: SpaceList;
  readonly feed: CommitFeed;
}

/** A collection at one version, for a run of a query. Close `view`. */
export interface Moment {
  readonly view: RowView;
  readonly space: number | undefined;
  readonly collation: object | undefined;
  /** It reads through `view`. */
  readonly source: DocumentSource;
}

/** A row of a commit, as live queries take it. */
export interface DocumentChange {
  readonly key: string;
  /** `undefined` if it is deleted. */
  readonly document: RowDocument | undefined;
}

/** The live queries on one name of a collection. It gives each commit to those that it can affect. */
export class LiveCollection implements Subscriber {
  /** Its database and name, as one text. */
  readonly key: string;
  readonly listKey: Uint8Array;
  readonly owner: string | undefined;
  readonly queries: Set<LiveQuery> = new Set();
  /** Those that run. They get every commit, since nobody knows yet which documents they will hold. */
  readonly running: Set<LiveQuery> = new Set();
  /** Of those that follow the commits. */
  readonly dispatch: QueryDispatch<LiveQuery> = new QueryDispatch();
  readonly #deps: LiveCollectionDependencies;
  readonly #name: string;
  readonly #documents: DocumentRows;
  /** The space whose rows the feed delivers, and the version at which the name had it. */
  #space: number | undefined;
  #spaceTs: Timestamp = 0;
  /** The queries that the row under way may affect. */
  readonly #candidates = new Set<LiveQuery>();

  constructor(
    deps: LiveCollectionDependencies,
    { key, database, name }: Readonly<Record<"key" | "database" | "name", string>>,
    owner: string | undefined,
  ) {
    this.owner = owner;
    this.key = key;
    this.#deps = deps;
    this.#name = name;
    this.#documents = new DocumentRows({ database, rows: deps.rows, spaces: deps.spaces });
    this.listKey = listKey(database, "collection", name);
  }

  /** For what tests documents and reads none. */
  source(limits: MemoryLimits): DocumentSource {
    return this.#documents.source(this.#name, limits);
  }

  /**
   * The collection as it is now. The feed delivers every later commit to it.
   *
   * @throws {KvsError} `COLLECTION_IS_VIEW`, `BAD_OPTION` for a time series; errors of reading.
   */
  async open(source: DocumentSource): Promise<Moment> {
    for (;;) {
      throwIfCanceled(source.kill);
      const followed = this.#space;
      const view = this.#deps.rows.view();
      try {
        const listed = readListed(await view.read(this.listKey));
        this.#requireDocuments(listed);
        if (listed.space === followed) return this.#momentOf(view, listed, source);
        this.#follow(listed.space, view.timestamp!);
      } catch (error) {
        view.close();
        throw error;
      }
      view.close(); // commits to the new space may have passed unheard while the name was read
    }
  }

  /** The collection as a view has it, for a run that follows no commits. @throws {KvsError} as `open`. */
  async at(view: RowView, source: DocumentSource): Promise<Moment> {
    const listed = readListed(await view.read(this.listKey));
    this.#requireDocuments(listed);
    return this.#momentOf(view, listed, source);
  }

  receive(commit: CollectionCommit): Promise<void> | undefined {
    if (this.running.size > 0) for (const query of this.running) query.postpone(commit);
    if (commit.rows === undefined) return this.#passGap(commit);
    // A row that is no document: the name has become that of a time series. The runs tell what it is by now.
    const passOver = (error: unknown): Promise<void> => {
      if (!isKvsError(error)) throw error;
      this.#candidates.clear();
      return this.#passGap(commit);
    };
    try {
      // Most commits write one document that affects no query, and cost no promise.
      const first = changeOf(commit.rows[0]!);
      const finding = this.#find(first);
      const isOver =
        commit.rows.length === 1 && finding === undefined && this.#candidates.size === 0;
      return isOver ? undefined : this.#apply(commit, first, finding).catch(passOver);
    } catch (error) {
      return passOver(error);
    }
  }

  async #apply(
    commit: CollectionCommit,
    first: DocumentChange,
    finding: Promise<void> | undefined,
  ): Promise<void> {
    const { budget } = this.#deps.rows;
    const affected = new Set<LiveQuery>();
    for (const [at, row] of commit.rows!.entries()) {
      const change = at === 0 ? first : changeOf(row);
      await (at === 0 ? finding : this.#find(change));
      for (const query of this.#candidates) {
        await query.applyChange(commit, change);
        affected.add(query);
        await budget.wait();
      }
      this.#candidates.clear();
      await budget.wait();
    }
    for (const query of affected) {
      query.endCommit(commit);
      await budget.wait();
    }
  }

  #find({ key, document }: DocumentChange): Promise<void> | undefined {
    const stored = document?.stored;
    return this.dispatch.find(key, stored, this.#deps.rows.budget, (query) => {
      if (query.mayChange(key, stored)) this.#candidates.add(query);
    });
  }

  async #passGap(gap: CollectionCommit): Promise<void> {
    for (const query of this.queries) {
      query.passGap(gap);
      await this.#deps.rows.budget.wait();
    }
  }

  /** A run that began earlier may come later, with a space that the name has lost since. */
  #follow(space: number | undefined, timestamp: Timestamp): void {
    if (timestamp < this.#spaceTs || this.queries.size === 0) return;
    this.#space = space;
    this.#spaceTs = timestamp;
    this.#deps.feed.setSpace(this, space);
  }

  #requireDocuments(listed: Listed): void {
    if (listed.isView === true) throw isView(this.#name);
    if (listed.isSeries !== true) return;
    const message =
      `live queries are not supported on the time series ${quote(this.#name)}; ` +
      "use watch, or run the query periodically";
    throw protocolError("BAD_OPTION", message);
  }

  #momentOf(view: RowView, { space, collation }: Listed, source: DocumentSource): Moment {
    const kept = { ...view, close: () => undefined };
    const documents =
      space === undefined ? undefined : new CollectionView(space, kept, this.#deps.spaces.catalogs);
    const pinned: DocumentSource = {
      ...source,
      collation: () => collation,
      open: async () => documents,
      byId: async (id) => {
        const key = space === undefined ? undefined : rowKeyOfId(space, id);
        return key && documents!.documentAt(key);
      },
    };
    return { view, space, collation, source: pinned };
  }
}

export function changeOf(row: WrittenRow): DocumentChange {
  const key = textOfBytes(keyOfRow(row.key));
  const { value } = row;
  return {
    key,
    document: value && { key, sequence: sequenceOf(value), stored: storedDocument(row.key, value) },
  };
}
