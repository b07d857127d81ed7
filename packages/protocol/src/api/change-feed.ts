import {
  type DocumentObject,
  type DocumentValue,
  type Key,
  decodeDocument,
  decodeKey,
  encodeDocument,
  encodeValueKey,
  toExact,
} from "@kvs/codec/internal";
import {
  type CancelSignal,
  CancelSource,
  eitherSignal,
  endable,
  isKvsError,
  throwIfCanceled,
} from "@kvs/env/internal";
import { badArgument, describeGiven } from "../base/arguments.ts";
import type { LiveReaders } from "./live/live-query.ts";
import { withCallerStack } from "./caller-stack.ts";
import {
  CHANGES_WAIT_MS,
  type RawChange,
  type RawChanges,
  type WatchQuery,
  readChanges,
} from "../requests/change-requests.ts";
import type { Stored } from "./collections/collection.ts";
import { Encoded, objectOf } from "../data/encoded.ts";
import type { Executor } from "../executors/executor.ts";
import { KnownOptions } from "../base/known-options.ts";
import { CURSOR_BATCH_DEFAULT } from "../base/limits.ts";
import { QUERY_LIMITS, checkMember } from "../requests/query-document.ts";
import { checkFlag } from "./collections/write-options.ts";

/**
 * Yields commits as they happen. Each commit is delivered whole, once and in order. The loop ends
 * on `break`, on its iterator's `return`, on `close`, or when the database is closed. After a
 * connection error, you can loop over the feed again.
 *
 * @throws {KvsError} `HISTORY_LOST`, whose `details.oldestToken` is the oldest usable token;
 *   `CHANGES_OFF`; `QUERY_…` for a bad filter.
 */
export interface ChangeFeed<C> extends AsyncIterable<Commit<C>>, AsyncDisposable {
  /**
   * Returns a token that you can pass as `from` to resume after the commits delivered so far. The
   * token also advances past commits that do not concern this feed. A feed without `from` starts at
   * its first iteration or at this call, whichever comes first.
   */
  token(): Promise<string>;
  /** Closes the feed, which ends its loop. */
  close(): Promise<void>;
}

/** One commit in a change feed. */
export interface Commit<C> {
  /**
   * The position of this commit. Pass it as `from` to resume after the commit, on any node. Later
   * tokens compare as greater strings.
   */
  readonly token: string;
  /** The version of the commit. */
  readonly version: number;
  /** The changes, one for each key or document that the commit changed. */
  readonly changes: readonly C[];
}

/** One commit in a collection's change feed. */
export type DocumentCommit<T, Id = string> = Commit<DocumentChange<T, Id>>;

/** A change to a document, or the drop or rename of its collection. */
export type DocumentChange<T, Id = string> = { readonly collection: string } & (
  | { readonly type: "insert"; readonly id: Id; readonly value: Stored<T, Id> }
  | {
      readonly type: "update" | "replace";
      readonly id: Id;
      readonly value: Stored<T, Id>;
      readonly previous: Stored<T, Id>;
    }
  | { readonly type: "delete"; readonly id: Id; readonly previous: Stored<T, Id> }
  | { readonly type: "drop" }
  /** The collection was renamed to `to`, replacing any collection that had that name. */
  | { readonly type: "rename"; readonly to: string }
);

/** A change to a key, a document, a collection or the whole database. */
export type DatabaseChange =
  | DocumentChange<Record<string, unknown>, unknown>
  | {
      readonly type: "put";
      readonly key: Key;
      readonly value: unknown;
      readonly previous?: unknown;
    }
  | { readonly type: "delete"; readonly key: Key; readonly previous: unknown }
  /** The database was dropped. This change follows the drops of its collections. */
  | { readonly type: "dropDatabase" };

export interface WatchOptions {
  /** Starts after the commit with this token. Default: the moment when the feed starts. */
  readonly from?: string | undefined;
  /**
   * Starts with one commit that inserts all matching documents. It works only for a collection, and
   * cannot be combined with `from`. Default: false.
   */
  readonly snapshot?: boolean | undefined;
  /** Ends the loop when it is aborted. The loop throws the signal's reason. */
  readonly signal?: CancelSignal | undefined;
}

const WATCH_OPTIONS: KnownOptions<WatchOptions> = new KnownOptions("watch", {
  from: true,
  snapshot: true,
  signal: true,
});

interface OpenCommit extends Commit<object> {
  readonly changes: object[];
}

/** The collection of a feed. */
interface Watched {
  readonly name: string;
  readonly filter: object | undefined;
  /** The documents that match now. */
  readonly find: () => AsyncIterable<{ readonly _id: unknown }>;
}

/** Implements `ChangeFeed` over an executor. */
export class ExecutorFeed<C> implements ChangeFeed<C> {
  readonly #executor: Executor;
  readonly #watched: Watched | undefined;
  readonly #query: Encoded | undefined;
  readonly #signal: CancelSignal | undefined;
  readonly #longsOf: LiveReaders["longsOf"] | undefined;
  readonly #closing = new CancelSource();
  #needsSnapshot: boolean;
  #token: string | undefined;

  /** @throws {KvsError} `BAD_OPTION`, `QUERY_…`, `CODEC_…`. */
  constructor(
    executor: Executor,
    options: WatchOptions | undefined,
    watched?: Watched,
    readers: Partial<Pick<LiveReaders, "loginEnd" | "longsOf">> = {},
  ) {
    const { from, snapshot = false, signal } = WATCH_OPTIONS.read(options);
    checkFlag("snapshot", snapshot);
    if (from !== undefined && typeof from !== "string")
      throw badArgument(
        "from",
        `"from" must be a change token (a string), but got ${describeGiven(from)}`,
      );
    if (snapshot && (from !== undefined || watched === undefined))
      throw badArgument(
        "snapshot",
        'the option "snapshot" works only on a collection, and cannot be combined with "from"',
      );
    const filter = watched?.filter;
    if (filter !== undefined) checkMember("filter", filter);
    this.#query = filter === undefined ? filter : encodeWatch({ pipeline: [{ $match: filter }] });
    this.#executor = executor;
    this.#watched = watched;
    this.#longsOf = readers.longsOf;
    this.#signal = withLoginEnd(signal, readers);
    this.#needsSnapshot = snapshot;
    this.#token = from;
  }

  async token(): Promise<string> {
    if (this.#token !== undefined) return this.#token;
    const { token } = await this.#ask(undefined, 0);
    return (this.#token ??= token);
  }

  [Symbol.asyncIterator](): AsyncGenerator<Commit<C>, void, undefined> {
    return endable((ended) => this.#loop(eitherSignal(this.#closing.signal, ended)));
  }

  /** @param ended Ends this loop without an error. */
  async *#loop(ended: CancelSignal): AsyncGenerator<Commit<C>, void, undefined> {
    try {
      for await (const commit of this.#commits(ended)) {
        if (this.#isOver(ended)) return;
        this.#needsSnapshot = false;
        this.#token = commit.token;
        yield commit as Commit<C>;
      }
    } catch (error) {
      if (this.#token === undefined || !isKvsError(error, "TXN_CLOSED", "CLIENT_CLOSED"))
        throw withCallerStack(error);
    }
  }

  async close(): Promise<void> {
    this.#closing.cancel();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Puts together the commits that come in several answers. */
  async *#commits(ended: CancelSignal): AsyncGenerator<Commit<object>, void, undefined> {
    if (this.#needsSnapshot) yield await this.#snapshot(this.#watched!);
    const open: OpenCommit[] = [];
    for (let from = await this.token(); !this.#isOver(ended);) {
      const answer = await this.#askUnlessOver(from, ended);
      if (answer === undefined) continue;
      for (const raw of answer.changes) {
        const { token, version } = raw;
        if (open.at(-1)?.token !== token) open.push({ token, version, changes: [] });
        open.at(-1)!.changes.push(changeOf(raw, this.#longsOf));
      }
      from = answer.token;
      const goesOn = answer.isPartial && open.at(-1)?.version === answer.version;
      yield* open.splice(0, goesOn ? open.length - 1 : open.length);
      if (!answer.isPartial) this.#token = from;
    }
  }

  /** A find sees some moment between two tokens. With the changes between them, its result is that of the second. */
  async #snapshot(watched: Watched): Promise<Commit<object>> {
    const values = new Map<string, { readonly _id: unknown }>();
    let answer = await this.#ask(undefined, 0);
    for await (const value of watched.find()) values.set(nameOf(value._id), value);
    const end = (await this.#ask(undefined, 0)).token;
    while (answer.token < end || answer.isPartial) {
      answer = await this.#ask(answer.token, 0);
      for (const raw of answer.changes) {
        const change = changeOf(raw, this.#longsOf) as DocumentChange<object, unknown>;
        if (!("id" in change)) return this.#snapshot(watched); // it was dropped or renamed
        if (change.type === "delete") values.delete(nameOf(change.id));
        else values.set(nameOf(change.id), change.value);
      }
    }
    const inserted = { type: "insert", collection: watched.name };
    const changes = Array.from(values.values(), (value) => ({ ...inserted, id: value._id, value }));
    return { token: answer.token, version: answer.version, changes };
  }

  #isOver(ended: CancelSignal): boolean {
    throwIfCanceled(this.#signal);
    return ended.aborted;
  }

  /** A server is not told: its answer comes within `CHANGES_WAIT_MS`, and is dropped. */
  async #askUnlessOver(from: string, ended: CancelSignal): Promise<RawChanges | undefined> {
    const { promise: over, resolve } = Promise.withResolvers<undefined>();
    const asking = new CancelSource();
    const end = (): void => {
      resolve(undefined);
      asking.cancel();
    };
    const signals = [ended, this.#signal];
    for (const signal of signals) signal?.addEventListener("abort", end);
    try {
      return await Promise.race([over, this.#ask(from, CHANGES_WAIT_MS, asking.signal)]);
    } finally {
      for (const signal of signals) signal?.removeEventListener("abort", end);
    }
  }

  #ask(from: string | undefined, waitMs: number, signal?: CancelSignal): Promise<RawChanges> {
    const collection = this.#watched?.name;
    const fields = { from, waitMs, itemsMax: CURSOR_BATCH_DEFAULT, selection: this.#query };
    const withKeys = collection === undefined;
    const request = { type: "watch", collection, withKeys, ...fields } as const;
    return readChanges(this.#executor, request, signal);
  }
}

function withLoginEnd(
  signal: CancelSignal | undefined,
  { loginEnd }: Pick<LiveReaders, "loginEnd">,
): CancelSignal | undefined {
  return loginEnd ? eitherSignal(loginEnd(), signal) : signal;
}

/** @throws {KvsError} `CODEC_…`. */
export function encodeWatch(query: WatchQuery): Encoded {
  return new Encoded(encodeDocument(query as never, QUERY_LIMITS));
}

function changeOf(
  { type, collection, to, key, value, previous }: RawChange,
  longsOf: LiveReaders["longsOf"] | undefined,
): object {
  const decode = (data: Uint8Array): DocumentValue => {
    if (key !== undefined) return decodeDocument(data);
    const document = objectOf({ data });
    return longsOf?.(collection!)?.(document) ?? document;
  };
  const values = {
    ...(value && { value: decode(value) }),
    ...(previous && { previous: decode(previous) }),
  };
  if (key !== undefined) return { type, key: decodeKey(key), ...values };
  const document = (values.value ?? values.previous) as DocumentObject | undefined;
  if (document !== undefined) return { type, collection, id: document["_id"], ...values };
  return { type, ...(collection && { collection }), ...(to && { to }) };
}

function nameOf(id: unknown): string {
  return encodeValueKey(toExact(id)).join();
}
