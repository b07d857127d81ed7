import type { DocumentObject } from "@kvs/codec";
import {
  type CancelSignal,
  endable,
  isKvsError,
  orCanceled,
  throwIfCanceled,
} from "@kvs/env/internal";
import { refuseCallback } from "../../base/arguments.ts";
import { withCallerStack } from "../caller-stack.ts";
import { type FoundDocument, objectOf } from "../../data/encoded.ts";
import {
  type Batches,
  type Executor,
  OpenBatches,
  type CallerContext,
} from "../../executors/executor.ts";
import type { Explanation } from "../../data/explanation.ts";
import { CURSOR_BATCH_BYTES, CURSOR_BATCH_DEFAULT } from "../../base/limits.ts";
import { withEncodedQuery } from "./collection-writes.ts";
import {
  type GroupedSource,
  type LiveGroup,
  type LiveListener,
  joinGroup,
} from "../live/live-group.ts";
import {
  type LiveOptions,
  type LiveReaders,
  type LiveResult,
  liveResults,
} from "../live/live-query.ts";
import { adviseOnMisnamedCalls } from "../misnamed-calls.ts";
import { protocolError } from "../../base/protocol-error.ts";
import { liveInTransaction } from "../../requests/live-requests.ts";
import { TAIL_WAIT_MS } from "../../requests/query-requests.ts";
import { noFilter } from "../../requests/query-document.ts";
import {
  type CollationOptions,
  type ProjectionSpec,
  type Sort,
  type SortDirection,
  type FindQuery,
  type Hint,
  FIND_QUERY,
} from "../../data/query-spelling.ts";
import type { Projected } from "../typed/typed-collection.ts";

/**
 * The results of a query. A cursor runs its query when you first use it, and reads a snapshot taken
 * then. Use it once, with `for await` or one of its methods. A second use throws `BAD_OPTION`.
 *
 * On a server, a cursor fails with `CURSOR_EXPIRED` after 30 idle minutes, and with
 * `CONNECTION_LOST` if its connection breaks. Leaving the loop releases its resources.
 */
export interface Cursor<T> extends AsyncIterable<T> {
  /** Returns all documents in an array. */
  toArray(): Promise<T[]>;
  /** Returns the first document, or `undefined` if none matches. */
  first(): Promise<T | undefined>;
  /**
   * Returns one page of results, and the token for the next page. `limit` sets the page size, which
   * defaults to 100. To get the next page, run the query again with `after: next`.
   *
   * Paging neither skips nor repeats an unchanged document. The database keeps no state between
   * pages.
   *
   * @throws {KvsError} `BAD_OPTION` for a token that is damaged or belongs to another collection,
   *   sort or collation, and for `skip`, `$near` and a time series.
   *
   * @example
   * ```ts
   * const { documents, next } = await posts.find({ sort: { at: -1 }, limit: 20, after }).page();
   * ```
   */
  page(): Promise<Page<T>>;
  /** Counts the results, after `skip` and `limit`. */
  count(): Promise<number>;
  /**
   * Runs the query, discards its results, and returns its plan and the work that it did.
   *
   * @example
   * ```ts
   * const { plan, documentsExamined } = await people.find({ filter: { born: 1906 } }).explain();
   * ```
   */
  explain(): Promise<Explanation>;
  /**
   * Yields the matching documents of a capped collection in insertion order, and then waits for new
   * ones. It continues after a failover. The loop ends when you leave it, or within a second after
   * the signal is aborted.
   *
   * @throws {KvsError} `HISTORY_LOST` if documents were evicted before the cursor reached them, or
   *   if a forced promotion or a restore has lost documents that it has read;
   *   `COLLECTION_NOT_FOUND`; `BAD_OPTION` for a collection that is not capped, for a sort, skip or
   *   limit, and within a transaction.
   *
   * @example
   * ```ts
   * for await (const line of log.find({ filter: { level: "error" } }).tail()) console.log(line);
   * ```
   */
  tail(options?: {
    readonly signal?: { readonly aborted: boolean };
  }): AsyncGenerator<T, void, undefined>;
  /**
   * Yields the query's result, and then a new result for each commit that changes it. The loop ends
   * when you leave it, when the signal is aborted, or when the database is closed.
   *
   * After its first result, the loop survives any loss of the connection or the leader. It then
   * yields one result for all the commits that it missed.
   *
   * @throws {KvsError} The errors of `find`; `FORBIDDEN` once the permission to read is revoked;
   *   `BAD_OPTION` within a transaction.
   *
   * @example
   * ```ts
   * const best = scores.find({ sort: { points: -1 }, limit: 10 });
   * for await (const { documents } of best.live()) draw(documents);
   * ```
   */
  live(options?: LiveOptions): AsyncGenerator<LiveResult<T>, void, undefined>;
  /**
   * Sets the query's filter. Like the other chained methods, it replaces the earlier setting, and
   * must be called before you use the cursor.
   *
   * @example
   * ```ts
   * await people.find().filter({ born: { $gte: 1900 } }).sort({ born: -1 }).limit(10).toArray();
   * ```
   */
  filter(filter: object): this;
  /** Sets the order of the results, as in `sort({ born: -1 })`. */
  sort(sort: Sort): this;
  /** Sorts the results by one field, as in `sort("born", -1)`. */
  sort(field: string, direction: SortDirection): this;
  /** Skips this many results. */
  skip(count: number): this;
  /** Returns at most this many results. A limit of 0 means no limit. */
  limit(count: number): this;
  /** Selects the fields to return, and narrows the type of the results to match. */
  project<Found, const Given extends ProjectionSpec>(
    this: AsyncIterable<Found>,
    projection: Given,
  ): Cursor<Projected<Found, Given>>;
  /** Selects the fields to return, and gives the results the type `Result`. */
  project<Result extends object>(projection: ProjectionSpec): Cursor<Result>;
  /** Sets how the filter and the sort compare strings. */
  collation(collation: CollationOptions): this;
  /** Selects the index to use, by its name or its fields. */
  hint(hint: Hint): this;
  /** Makes the query fail with `QUERY_TIME_LIMIT` after this many milliseconds of work. */
  maxTimeMS(maxTimeMS: number): this;
  /** Sets a comment that identifies the query in the slow query log. */
  comment(comment: unknown): this;
}

/** One page of results from `Cursor.page`. */
export interface Page<T> {
  readonly documents: T[];
  /**
   * The token to pass as `after` for the next page, or `undefined` on the last page. It needs no
   * escaping in a URL.
   */
  readonly next: string | undefined;
}

/** How often a read restarts on another node while its caller has seen no results. */
const RESTARTS_MAX = 5;
/** The errors of a lost cursor. */
const IS_CURSOR_GONE: ReadonlySet<string> = new Set(["CONNECTION_LOST", "SHUTTING_DOWN"]);

interface CursorSource {
  readonly collection: string;
  readonly readers: LiveReaders | undefined;
  /** Whether the cursor's executor adds related documents. */
  readonly hasRelations?: boolean;
}

/** Implements `Cursor` over an executor. */
export class ExecutorCursor<T> implements Cursor<T> {
  readonly #executor: Executor;
  readonly #collection: string;
  readonly #context: CallerContext;
  readonly #readers: LiveReaders | undefined;
  readonly #hasRelations: boolean;
  #query: FindQuery;
  #isUsed = false;

  static {
    adviseOnMisnamedCalls(this.prototype, "cursor");
  }

  constructor(
    executor: Executor,
    { collection, readers, hasRelations = false }: CursorSource,
    query: FindQuery,
    context: CallerContext,
  ) {
    this.#executor = executor;
    this.#readers = readers;
    this.#hasRelations = hasRelations;
    this.#collection = collection;
    this.#query = query;
    this.#context = context;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<T, void, undefined> {
    this.#use();
    for await (const documents of stepsOf(this.#find(this.#query))) {
      yield* documents as Iterable<T>;
    }
  }

  async toArray(callback?: unknown): Promise<T[]> {
    refuseCallback("toArray", callback);
    this.#use();
    return (await readAll(() => this.#find(this.#query))) as T[];
  }

  async first(callback?: unknown): Promise<T | undefined> {
    refuseCallback("first", callback);
    this.#use();
    const { limit = 1 } = FIND_QUERY.read(this.#query);
    // The database refuses an invalid limit, so it is passed on unchanged.
    const isEnough = Number.isSafeInteger(limit);
    const query = isEnough ? { ...this.#query, limit: 1 } : this.#query;
    return (await readFirst(this.#find(query))) as T | undefined;
  }

  async page(): Promise<Page<T>> {
    this.#use();
    const request = {
      type: "page",
      collection: this.#collection,
      query: this.#query,
      bytesMax: 0,
    } as const;
    const documents = await readAll(
      () => new OpenBatches(this.#executor.execute(request, this.#context)),
    );
    const { next } = documents.pop()!;
    return { documents, next } as Page<T>;
  }

  async count(callback?: unknown): Promise<number> {
    refuseCallback("count", callback);
    this.#use();
    const request = { type: "count", collection: this.#collection, query: this.#query } as const;
    return this.#executor.execute(request, this.#context);
  }

  async explain(): Promise<Explanation> {
    this.#use();
    const request = { type: "explain", collection: this.#collection, query: this.#query } as const;
    return this.#executor.execute(request, this.#context);
  }

  tail(options?: Parameters<Cursor<T>["tail"]>[0]): AsyncGenerator<T, void, undefined> {
    return endable((ended) => this.#tail(ended, options?.signal));
  }

  async *#tail(
    ended: CancelSignal,
    signal: { readonly aborted: boolean } | undefined,
  ): AsyncGenerator<T, void, undefined> {
    this.#useToFollow();
    const [collection, query] = [this.#collection, this.#query];
    const request = {
      type: "tail",
      collection,
      query,
      id: 0,
      after: 0,
      waitMs: TAIL_WAIT_MS,
    } as const;
    const step = (): Batches<FoundDocument> =>
      new OpenBatches(this.#executor.execute({ ...request }, this.#context));
    const loginEnd = this["~loginEnd"]();
    for (;;) {
      if (signal?.aborted === true) return;
      throwIfCanceled(loginEnd);
      const found = await orCanceled(readAll(step), ended).catch((error: unknown) => {
        if (!ended.aborted) throw error;
      });
      if (found === undefined) return;
      const [position, ...documents] = found;
      // The new position may have no proof, and must not inherit the last one.
      Object.assign(request, { proof: undefined }, position);
      yield* untilLoginEnd(documents, loginEnd) as Iterable<T>;
    }
  }

  live(options?: LiveOptions): AsyncGenerator<LiveResult<T>, void, undefined> {
    this.#useToFollow();
    const fields = { collection: this.#collection, query: this.#query };
    const [executor, context, readers] = [this.#executor, this.#context, this.#readers];
    return liveResults({ executor, fields, context, readers }, options) as never;
  }

  /** Gives the query to a group. It has a name in place of a symbol, since a program may have two copies of this package. */
  "~source"(): GroupedSource {
    this.#useToFollow();
    const [executor, context, readers] = [this.#executor, this.#context, this.#readers];
    if (readers === undefined) throw liveInTransaction();
    const fields = withEncodedQuery({ collection: this.#collection, query: this.#query });
    return { executor, fields, context, readers };
  }

  /** See `JoiningCursor`. */
  "~loginEnd"(): CancelSignal | undefined {
    return this.#readers?.loginEnd?.();
  }

  /** See `JoiningCursor`. */
  async "~join"(
    listener: LiveListener<DocumentObject>,
    signal: CancelSignal,
    isAlone = false,
  ): Promise<LiveGroup> {
    const source = this["~source"]();
    this.#isUsed = false;
    return joinGroup(source, listener, signal, isAlone);
  }

  filter(filter: object): this {
    // A forgotten variable must not stand for all documents.
    if (filter === undefined) throw noFilter("filter", filter);
    return this.#set({ filter });
  }

  sort(sort: Sort, direction?: SortDirection): this {
    return this.#set({ sort: direction === undefined ? sort : [[sort as string, direction]] });
  }

  skip(skip: number): this {
    return this.#set({ skip });
  }

  limit(limit: number): this {
    return this.#set({ limit });
  }

  project<Result>(projection: ProjectionSpec): Cursor<Result> {
    return this.#set({ projection }) as unknown as Cursor<Result>;
  }

  collation(collation: CollationOptions): this {
    return this.#set({ collation });
  }

  hint(hint: Hint): this {
    return this.#set({ hint });
  }

  maxTimeMS(maxTimeMS: number): this {
    return this.#set({ maxTimeMS });
  }

  comment(comment: unknown): this {
    return this.#set({ comment });
  }

  #set(options: FindQuery): this {
    this.#requireUnused();
    this.#query = { ...FIND_QUERY.read(this.#query), ...options };
    return this;
  }

  /** @throws {KvsError} `BAD_OPTION` the second time. */
  #use(): void {
    this.#requireUnused();
    this.#isUsed = true;
  }

  /** As `#use`, for a call that follows the changes of the cursor's collection alone. */
  #useToFollow(): void {
    if (this.#hasRelations) {
      const message =
        'live queries and tail cannot read relations; remove the option "with", and follow each collection separately';
      throw protocolError("BAD_OPTION", message);
    }
    this.#use();
  }

  #requireUnused(): void {
    if (this.#isUsed)
      throw protocolError("BAD_OPTION", "a cursor can be used only once; call find again");
  }

  /** Returns at once: after an `await`, later calls would be sent before the first step. */
  #find(query: FindQuery): Batches<FoundDocument> {
    const request = { type: "find", collection: this.#collection, query } as const;
    return new OpenBatches(this.#executor.execute(request, this.#context));
  }
}

/** Items of a later step, where all are read: short documents take a fifth less time than in steps of 500. */
const READ_ALL_ITEMS = 2000;

/** All documents of a long answer. Restarts if the node goes away, since the caller has seen no results yet. */
export async function readAll(open: () => Batches<FoundDocument>): Promise<DocumentObject[]> {
  for (let restarts = 0; ; restarts++) {
    const all: DocumentObject[] = [];
    const found = open();
    try {
      for (let itemsMax = CURSOR_BATCH_DEFAULT; ; itemsMax = READ_ALL_ITEMS) {
        const { items, isEnd } = await found.next(itemsMax, CURSOR_BATCH_BYTES);
        if (!isEnd) await found.readAhead?.(READ_ALL_ITEMS);
        for (const item of items) all.push(objectOf(item));
        if (isEnd) return all;
      }
    } catch (error) {
      const isGone = isKvsError(error) && IS_CURSOR_GONE.has(error.code);
      if (!isGone || found.isRepeatable !== true || restarts === RESTARTS_MAX)
        throw withCallerStack(error);
    } finally {
      await found.close();
    }
  }
}

/** The first result of a query. It does not use `stepsOf`, because Bun's stack of a failure ends at a generator. */
export async function readFirst(
  found: Batches<FoundDocument>,
): Promise<DocumentObject | undefined> {
  try {
    for (;;) {
      const { items, isEnd } = await found.next(CURSOR_BATCH_DEFAULT, CURSOR_BATCH_BYTES);
      if (items.length > 0) return objectOf(items[0]!);
      if (isEnd) return undefined;
    }
  } catch (error) {
    throw withCallerStack(error);
  } finally {
    await found.close();
  }
}

/** Gives fetched documents for as long as their login lasts. @throws {KvsError} `LOGIN_CHANGED`. */
function* untilLoginEnd<T>(
  documents: readonly T[],
  loginEnd: CancelSignal | undefined,
): Generator<T> {
  for (const document of documents) {
    throwIfCanceled(loginEnd);
    yield document;
  }
}

/** The results of a query, in batches of at least one document. */
export async function* stepsOf(
  found: Batches<FoundDocument>,
): AsyncGenerator<Iterable<DocumentObject>, void, undefined> {
  try {
    for (let isEnd = false; !isEnd;) {
      const batch = await found.next(CURSOR_BATCH_DEFAULT, CURSOR_BATCH_BYTES);
      if (batch.items.length > 0) yield untilLoginEnd(batch.items.map(objectOf), batch.loginEnd);
      isEnd = batch.isEnd;
    }
  } catch (error) {
    throw withCallerStack(error);
  } finally {
    await found.close();
  }
}
