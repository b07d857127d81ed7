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
  type Clock,
  eitherSignal,
  endable,
  isKvsError,
  sleep,
  throwIfCanceled,
} from "@kvs/env/internal";
import { badArgument, describeGiven } from "../base/arguments.ts";
import type { LiveReaders } from "./live/live-query.ts";
import { withCallerStack } from "./caller-stack.ts";
import {
  CHANGES_WAIT_MS,
  type RawChange,
  type RawChanges,
  type WatchFields,
  type WatchQuery,
  type WatchRequest,
  readChanges,
} from "../requests/change-requests.ts";
import { LIVE_WAIT_MS, isOutage } from "../requests/live-requests.ts";
import type { Stored } from "./collections/collection.ts";
import { Encoded, objectOf } from "../data/encoded.ts";
import type { Executor } from "../executors/executor.ts";
import { KnownOptions } from "../base/known-options.ts";
import { protocolError } from "../base/protocol-error.ts";
import { CURSOR_BATCH_DEFAULT } from "../base/limits.ts";
import { QUERY_LIMITS, checkMember } from "../requests/query-document.ts";
import { checkFlag } from "./collections/write-options.ts";

/**
 * Yields commits as they happen. Each commit is delivered whole, once and in order. The loop ends
 * on `break`, on its iterator's `return`, on `close`, or when the database is closed. Once the
 * feed has a token, the loop waits out lost connections, restarts and failovers, however long they
 * take.
 *
 * @throws {KvsError} `HISTORY_LOST`, whose `details.oldestToken` is the oldest usable token;
 *   `CHANGES_OFF`; `QUERY_…` for a bad filter.
 */
export interface ChangeFeed<C> extends AsyncIterable<Commit<C>>, AsyncDisposable {
  /**
   * False while the loop waits out an outage: from the first request that fails, at the latest
   * after `timeoutMs`, until a node responds again.
   */
  readonly isConnected: boolean;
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
  /** True if the changes are a snapshot. Clear your copy of the data before you apply them. */
  readonly isSnapshot?: true;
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
  /**
   * Delivers a new snapshot in place of `HISTORY_LOST`, a `drop` or a `rename`. It needs
   * `snapshot`. Default: false.
   */
  readonly startOver?: boolean | undefined;
  /** Ends the loop when it is aborted. The loop throws the signal's reason. */
  readonly signal?: CancelSignal | undefined;
}

const WATCH_OPTIONS: KnownOptions<WatchOptions> = new KnownOptions("watch", {
  from: true,
  snapshot: true,
  startOver: true,
  signal: true,
});

/** The pause before a feed tries again. The client has already backed off within the failed request. */
const RETRY_MS = 500;

/** What a feed takes from its database handle. A feed without a clock does not try again. */
export type FeedReaders = Partial<
  Pick<LiveReaders, "clock" | "loginEnd" | "longsOf" | "feedPolls">
>;

/** The collection of a feed. */
interface Watched {
  readonly name: string;
  readonly filter: object | undefined;
  /** The documents that match now. */
  readonly find: () => AsyncIterable<{ readonly _id: unknown }>;
}

/** What a feed watches: a database, a collection or some keys. */
export interface FeedSubject<C> {
  /** Subjects with the same name make the same requests. */
  readonly name: string;
  /** @param afterVersion Where a request without a token begins. Default: now. */
  request(fields: WatchFields, afterVersion: number | undefined): WatchRequest;
  changeOf(raw: RawChange): C;
  /** Yields the changes that would create all that exists now. Absent if the subject has no snapshot. */
  readonly current?: (() => AsyncIterable<C>) | undefined;
  /**
   * Returns a unique name for what a change concerns, and the change that stands for it in a
   * snapshot, unless it was deleted. Returns `undefined` if the change voids the whole snapshot.
   */
  inSnapshot(change: C): readonly [name: string, kept: C | undefined] | undefined;
  /**
   * Returns the commit with which a feed starts if the log does not reach back to its version.
   * Absent if a feed cannot start from a version.
   */
  catchUp?(version: number, takeSnapshot: () => Promise<Commit<C>>): Promise<Commit<C>>;
}

/** Implements `ChangeFeed` over an executor. */
export class CommitFeed<C> implements ChangeFeed<C> {
  isConnected = true;
  readonly #executor: Executor;
  readonly #clock: Clock | undefined;
  readonly #polls: LiveReaders["feedPolls"];
  readonly #subject: FeedSubject<C>;
  readonly #signal: CancelSignal | undefined;
  readonly #afterVersion: number | undefined;
  readonly #closing = new CancelSource();
  readonly #startsOver: boolean;
  #needsSnapshot: boolean;
  #token: string | undefined;

  /** @throws {KvsError} `BAD_OPTION`. */
  constructor(
    executor: Executor,
    subject: FeedSubject<C>,
    options: Omit<WatchOptions, "from"> & { readonly from?: string | number | undefined },
    { clock, loginEnd, feedPolls = new Map() }: FeedReaders,
  ) {
    const { from, snapshot = false, startOver = false, signal } = options;
    checkSnapshot(snapshot, startOver, from === undefined && subject.current !== undefined);
    const takesVersion = subject.catchUp !== undefined;
    if (typeof from === "number" && takesVersion) this.#afterVersion = from;
    else if (from === undefined || typeof from === "string") this.#token = from;
    else {
      const wanted = `a change token (a string)${takesVersion ? " or a version" : ""}`;
      throw badArgument("from", `"from" must be ${wanted}, but got ${describeGiven(from)}`);
    }
    this.#executor = executor;
    this.#clock = clock;
    this.#polls = feedPolls;
    this.#subject = subject;
    this.#startsOver = startOver;
    this.#signal = loginEnd ? eitherSignal(loginEnd(), signal) : signal;
    this.#needsSnapshot = snapshot;
  }

  async token(): Promise<string> {
    if (this.#token !== undefined) return this.#token;
    const { token, changes } = await this.#start();
    if (changes.length === 0) return (this.#token ??= token);
    const message =
      "the change log does not reach back to the version of this feed, " +
      "so the feed has no token until it has delivered its first commit";
    throw protocolError("HISTORY_LOST", message);
  }

  [Symbol.asyncIterator](): AsyncGenerator<Commit<C>, void, undefined> {
    return endable((ended) => this.#loop(eitherSignal(this.#closing.signal, ended)));
  }

  /** @param ended Ends this loop without an error. */
  async *#loop(ended: CancelSignal): AsyncGenerator<Commit<C>, void, undefined> {
    do {
      try {
        for await (const commit of this.#commits(ended)) {
          if (this.#isOver(ended)) return;
          this.#needsSnapshot = this.#voidsSnapshot(commit);
          if (this.#needsSnapshot) break;
          this.#token = commit.token;
          yield commit;
        }
      } catch (error) {
        if (this.#token !== undefined && isKvsError(error, "TXN_CLOSED", "CLIENT_CLOSED")) return;
        await this.#recover(error, ended);
      }
    } while (!this.#isOver(ended));
  }

  /** Whether the feed starts over in place of delivering a commit. */
  #voidsSnapshot({ changes, isSnapshot }: Commit<C>): boolean {
    if (!this.#startsOver || isSnapshot === true) return false;
    return changes.some((change) => !this.#subject.inSnapshot(change));
  }

  /** Prepares the next attempt of a loop, or throws the error that ends it. */
  async #recover(error: unknown, ended: CancelSignal): Promise<void> {
    if (this.#clock === undefined) throw withCallerStack(error);
    if (this.#startsOver && isKvsError(error, "HISTORY_LOST")) {
      const isRepeated = this.#needsSnapshot;
      this.#needsSnapshot = true;
      if (!isRepeated) return;
    } else {
      // Without a token, the feed would start after the outage, and miss the commits in between.
      const waits = this.#token !== undefined && !isKvsError(error, "TOO_MANY_CURSORS");
      if (!waits || !isOutage(error)) throw withCallerStack(error);
      this.isConnected = false;
    }
    await sleep(this.#clock, RETRY_MS, eitherSignal(ended, this.#signal)).catch(() => undefined);
  }

  async close(): Promise<void> {
    this.#closing.cancel();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Yields the commit with which the feed starts, if it has one, and then those of the log. */
  async *#commits(ended: CancelSignal): AsyncGenerator<Commit<C>, void, undefined> {
    if (this.#needsSnapshot) yield { ...(await this.#snapshot()), isSnapshot: true };
    if (this.#token === undefined) {
      const start = await this.#start();
      if (start.changes.length > 0) yield start;
      this.#token ??= start.token;
    }
    yield* this.#commitsAfter(this.#token, ended);
  }

  /** Puts together the commits that come in several answers. */
  async *#commitsAfter(
    first: string,
    ended: CancelSignal,
  ): AsyncGenerator<Commit<C>, void, undefined> {
    const open: (Commit<C> & { readonly changes: C[] })[] = [];
    // A short wait at first moves the token soon, and a feed that closes soon leaves no long poll.
    let waitMs = CHANGES_WAIT_MS;
    for (let from = first; !this.#isOver(ended);) {
      const answer = await this.#askUnlessOver(from, this.isConnected ? waitMs : 0, ended);
      if (answer === undefined) continue;
      this.isConnected = true;
      if (answer.changes.length === 0) waitMs = LIVE_WAIT_MS;
      for (const raw of answer.changes) {
        const { token, version } = raw;
        if (open.at(-1)?.token !== token) open.push({ token, version, changes: [] });
        open.at(-1)!.changes.push(this.#subject.changeOf(raw));
      }
      from = answer.token;
      const goesOn = answer.isPartial && open.at(-1)?.version === answer.version;
      yield* open.splice(0, goesOn ? open.length - 1 : open.length);
      if (!answer.isPartial) this.#token = from;
    }
  }

  /** Finds the first token. The result has changes only if they stand in for commits that the log lacks. */
  async #start(): Promise<Commit<C>> {
    const afterVersion = this.#afterVersion;
    try {
      const { token, version } = await this.#ask(afterVersion, 0);
      return { token, version, changes: [] };
    } catch (error) {
      if (afterVersion === undefined || !isKvsError(error, "HISTORY_LOST")) throw error;
      return this.#subject.catchUp!(afterVersion, () => this.#snapshot());
    }
  }

  /** A read sees some moment between two tokens. With the changes between them, its result is that of the second. */
  async #snapshot(): Promise<Commit<C>> {
    const subject = this.#subject;
    const changes = new Map<string, C>();
    const add = (change: C): boolean => {
      const [name, kept] = subject.inSnapshot(change) ?? [];
      if (name === undefined) return false;
      if (kept === undefined) changes.delete(name);
      else changes.set(name, kept);
      return true;
    };
    let answer = await this.#ask(undefined, 0);
    for await (const change of subject.current!()) add(change);
    const end = (await this.#ask(undefined, 0)).token;
    while (answer.token < end || answer.isPartial) {
      answer = await this.#ask(answer.token, 0);
      if (!answer.changes.every((raw) => add(subject.changeOf(raw)))) return this.#snapshot();
    }
    this.isConnected = true;
    return { token: answer.token, version: answer.version, changes: [...changes.values()] };
  }

  #isOver(ended: CancelSignal): boolean {
    throwIfCanceled(this.#signal);
    return ended.aborted;
  }

  /** A server is not told: its answer comes within `waitMs`, and is dropped. */
  async #askUnlessOver(
    from: string,
    waitMs: number,
    ended: CancelSignal,
  ): Promise<RawChanges | undefined> {
    const { promise: over, resolve } = Promise.withResolvers<undefined>();
    const asking = new CancelSource();
    const end = (): void => {
      resolve(undefined);
      asking.cancel();
    };
    const signals = [ended, this.#signal];
    for (const signal of signals) signal?.addEventListener("abort", end);
    try {
      return await Promise.race([over, this.#poll(from, waitMs, asking.signal)]);
    } finally {
      for (const signal of signals) signal?.removeEventListener("abort", end);
    }
  }

  /**
   * Shares one request among the feeds of a handle that have the same subject and token.
   *
   * @returns `undefined` if the feed that has sent the request has ended.
   */
  #poll(from: string, waitMs: number, signal: CancelSignal): Promise<RawChanges | undefined> {
    const key = from + this.#subject.name;
    let poll = this.#polls.get(key);
    if (poll === undefined) {
      poll = this.#ask(from, waitMs, signal)
        .catch((error: unknown) => (signal.aborted ? undefined : Promise.reject(error)))
        .finally(() => this.#polls.delete(key));
      this.#polls.set(key, poll);
    }
    return poll;
  }

  /** @param after A token, or a version. */
  #ask(
    after: string | number | undefined,
    waitMs: number,
    signal?: CancelSignal,
  ): Promise<RawChanges> {
    const from = typeof after === "string" ? after : undefined;
    const fields = { from, waitMs, itemsMax: CURSOR_BATCH_DEFAULT, selection: undefined };
    const request = this.#subject.request(fields, typeof after === "number" ? after : undefined);
    return readChanges(this.#executor, request, signal);
  }
}

/** @param isPossible Whether the feed can start with a snapshot. @throws {KvsError} `BAD_OPTION`. */
function checkSnapshot(snapshot: boolean, startOver: boolean, isPossible: boolean): void {
  checkFlag("snapshot", snapshot);
  checkFlag("startOver", startOver);
  if (snapshot && !isPossible)
    throw badArgument(
      "snapshot",
      'the option "snapshot" works only on a collection or on db.kv, and cannot be combined with "from"',
    );
  if (startOver && !snapshot)
    throw badArgument("startOver", 'the option "startOver" must be combined with "snapshot"');
}

/** The feed of a collection, or of a whole database. */
export class ExecutorFeed<C> extends CommitFeed<C> {
  /** @throws {KvsError} `BAD_OPTION`, `QUERY_…`, `CODEC_…`. */
  constructor(
    executor: Executor,
    options: WatchOptions | undefined,
    watched?: Watched,
    readers: FeedReaders = {},
  ) {
    const given = WATCH_OPTIONS.read(options);
    super(executor, subjectOf(watched, readers.longsOf) as FeedSubject<C>, given, readers);
  }
}

type AnyDocumentChange = DocumentChange<object, unknown>;

function subjectOf(
  watched: Watched | undefined,
  longsOf: LiveReaders["longsOf"] | undefined,
): FeedSubject<AnyDocumentChange> {
  const collection = watched?.name;
  const withKeys = collection === undefined;
  const filter = watched?.filter;
  if (filter !== undefined) checkMember("filter", filter);
  const selection = filter === undefined ? filter : encodeWatch({ pipeline: [{ $match: filter }] });
  const insertOf = (value: { readonly _id: unknown }): AnyDocumentChange => ({
    type: "insert",
    collection: collection!,
    id: value._id,
    value,
  });
  async function* current(): AsyncGenerator<AnyDocumentChange> {
    for await (const value of watched!.find()) yield insertOf(value);
  }
  return {
    name: JSON.stringify([collection, selection?.bytes.join()]),
    request: (fields) => ({ type: "watch", collection, withKeys, ...fields, selection }),
    changeOf: (raw) => changeOf(raw, longsOf) as AnyDocumentChange,
    current: watched && current,
    inSnapshot(change) {
      if (!("id" in change)) return undefined; // the collection was dropped or renamed
      return [nameOf(change.id), change.type === "delete" ? undefined : insertOf(change.value)];
    },
  };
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
