/**
 * Answers the requests `live` and `liveAll`. The engine keeps one `LiveQuery` for each distinct query, and nothing for a reader.
 *
 *   published batches ─▶ CommitFeed ─▶ LiveCollection ─▶ LiveQuery ─▶ ResultHistory ◀─ polls
 *
 * 1. A reader whose position lies within the history of the query gets the steps behind it, or waits for the next one.
 * 2. Any other reader gets the whole result, at a version that is at least the one that was published when it asked.
 * 3. A query that nobody has polled for a while is closed. Without queries, a commit costs nothing here.
 * 4. `GroupPoll` answers groups and ruled callers. The rule is a part of what makes a query distinct.
 *
 * Why: docs/decisions/0115-nothing-kept-for-a-subscriber.md.
 */
import { encodeDocument } from "@kvs/codec";
import {
  type CancelSignal,
  type Environment,
  KvsError,
  type Random,
  Semaphore,
  type Timer,
  belongsToOwner,
  eitherSignal,
  groupOfOwner,
  scheduleUpkeep,
  throwIfCanceled,
} from "@kvs/env/internal";
import {
  Encoded,
  LIVE_WAIT_MS,
  type LiveAllRequest,
  type LiveAnswer,
  type LiveFigures,
  type LiveRequest,
  QUERY_LIMITS,
  type QueryFields,
  type RequestContext,
  checkCollectionName,
  polledQueries,
  protocolError,
  queryDocument,
  type OwnedQuota,
} from "@kvs/protocol/internal";
import { type Timestamp } from "@kvs/txn";
import { CollectionResolver } from "../../execution/collection-resolver.ts";
import { type SpaceList } from "../../indexes/space-list.ts";
import { queryError } from "../../language/query-error.ts";
import { type RowSource, type RowStore } from "../../rows/row-store.ts";
import { CommitFeed } from "./commit-feed.ts";
import { DeliveryTime } from "./delivery-time.ts";
import { GroupPoll, type GroupPollDependencies } from "./group-poll.ts";
import { LiveCollection, type LiveCollectionDependencies } from "./live-collection.ts";
import { LiveMemory } from "./live-memory.ts";
import { LiveQuery, type LiveQueryDependencies } from "./live-query.ts";
import { type LiveRule } from "./live-rules.ts";
import { textOfBytes } from "./query-dispatch.ts";
import { pollEndMs } from "../../rows/long-poll.ts";

/** A query without a poll, and a step of a history, are kept for this long, and at most twice as long. */
const KEPT_MS = 10_000;
/** Where memory is short, a query without a poll goes after this time. */
const KEPT_SHORTLY_MS = 1000;
/** Each poll brings the query again, and is looked up by all of its bytes. */
const QUERY_BYTES_MAX: number = 256 << 10;

export class LiveQueries {
  readonly #deps: LiveQueryDependencies & LiveCollectionDependencies;
  readonly #random: Random;
  readonly #canFollow: boolean;
  readonly #queries = new Map<string, LiveQuery>();
  readonly #collections = new Map<string, LiveCollection>();
  #sweep: Timer | undefined;
  #rerunCount = 0;
  #closedFor: KvsError | undefined;

  constructor(environment: Environment, rows: RowStore, spaces: SpaceList, source: RowSource) {
    this.#random = environment.random;
    this.#canFollow = source.onBatch !== undefined;
    this.#deps = {
      rows,
      spaces,
      feed: new CommitFeed(rows, source),
      memory: new LiveMemory(environment.memory, (owner) =>
        this.#forget(KEPT_SHORTLY_MS, Infinity, owner),
      ),
      runs: new Semaphore("liveRuns"),
      deliveryTime: new DeliveryTime(rows.clock),
      onRerun: () => void this.#rerunCount++,
      onClosed: (query) => this.#remove(query),
    };
  }

  figures(): LiveFigures {
    // The poll of a group waits at several queries.
    const polls = new Set<() => void>();
    for (const { waiting } of this.#queries.values()) for (const poll of waiting) polls.add(poll);
    const waitingReaders = polls.size;
    const memoryBytes = this.#deps.memory.pool.usedBytes;
    return { queries: this.#queries.size, waitingReaders, memoryBytes, reruns: this.#rerunCount };
  }

  /** Readers that wait for a difference get an empty answer, and others the reason. */
  close(reason: KvsError | undefined): void {
    this.#closedFor =
      reason ?? new KvsError("TXN_CLOSED", "the store is closed", { outcome: "none" });
    for (const query of this.#queries.values()) query.close(this.#closedFor);
  }

  /** @throws {KvsError} as a query; `BAD_OPTION`, `QUERY_TOO_LARGE`, `MEMORY_LIMIT`, `COLLECTION_IS_VIEW`. */
  async poll(database: string, request: LiveRequest, context: RequestContext): Promise<LiveAnswer> {
    if (context.claims !== undefined) return (await this.pollAll(database, request, context))[0]!;
    const { rows } = this.#deps;
    const { clock } = rows;
    const { since } = request;
    const { signal, kill } = context;
    const [startMs, askedTs] = [clock.monotonicMs(), rows.publishedTs];
    const endMs = pollEndMs(startMs, Math.min(request.waitMs, LIVE_WAIT_MS), context);
    const query = this.#queryOf(database, request, context);
    const ended = signal === undefined ? kill : eitherSignal(signal, kill);
    query.polledAtMs = startMs;
    for (;;) {
      throwIfCanceled(query.closed);
      throwIfCanceled(ended);
      const answer = query.answerTo(since, askedTs);
      const leftMs = endMs - clock.monotonicMs();
      if (answer === undefined) await this.#untilCurrent(query, askedTs, ended);
      else if (answer.steps.length > 0 || leftMs <= 0) return answer;
      else {
        await query.untilNews(ended, (wake) => clock.schedule(Math.ceil(leftMs), wake));
        // The next request goes to the engine that follows this one, or fails.
        if (this.#closedFor !== undefined) return answer;
      }
    }
  }

  /** @throws {KvsError} as `poll`, for any of the queries; `FORBIDDEN`. */
  pollAll(
    database: string,
    request: LiveRequest | LiveAllRequest,
    context: RequestContext,
  ): Promise<readonly LiveAnswer[]> {
    const { rows, spaces, feed } = this.#deps;
    const deps: GroupPollDependencies = {
      rows,
      feed,
      resolver: new CollectionResolver(database, rows, spaces),
      queryOf: (fields, rule) => this.#queryOf(database, fields, context, rule),
      closedFor: () => this.#closedFor,
    };
    return new GroupPoll(deps, polledQueries(request), context).answer(request.waitMs);
  }

  /** A query lags while commits wait to be delivered, and while it runs. */
  #untilCurrent(
    query: LiveQuery,
    version: Timestamp,
    ended: CancelSignal | undefined,
  ): Promise<void> {
    return query.untilNews(ended, (wake) => {
      this.#deps.feed.whenDelivered(query.collection, version, wake);
      return undefined;
    });
  }

  /**
   * Callers with different limits of memory or time share no query, so that each is held to its own. Accounts with equal limits do,
   * and the query counts towards the shares of the one that asked first. For subjects, see `LiveQuery.offerTo`.
   */
  #queryOf(
    database: string,
    request: QueryFields,
    { memoryBytes, memoryQuota, liveRunMsMax: runMsMax }: RequestContext,
    rule?: LiveRule,
  ): LiveQuery {
    if (this.#closedFor !== undefined) throw this.#closedFor;
    checkCollectionName(request.collection);
    const encoded = encodedQuery(request.query);
    const name = JSON.stringify([database, request.collection]);
    const quota: OwnedQuota | undefined = memoryQuota;
    const key = `${name}${limitsKey(memoryBytes, runMsMax, quota)}${rule?.key ?? ""}:${textOfBytes(encoded)}`;
    const known = this.#queries.get(key);
    known?.offerTo({ memoryBytes, memoryQuota });
    if (known !== undefined) return known;
    const owner = quota?.shareOwner;
    const collection =
      this.#collections.get(name) ??
      this.#addCollection(name, database, request.collection, groupOfOwner(owner) ?? owner);
    const token = [0, 1, 2].map(() => this.#random.nextUint32().toString(36)).join("-");
    const options = {
      key,
      token,
      collection,
      encoded: encoded.slice(),
      rule,
      limits: { memoryBytes, memoryQuota },
      runMsMax,
    };
    const query = new LiveQuery(this.#deps, options);
    this.#queries.set(key, query);
    collection.queries.add(query);
    if (this.#sweep === undefined) this.#scheduleSweep();
    query.start();
    return query;
  }

  #addCollection(
    key: string,
    database: string,
    name: string,
    owner: string | undefined,
  ): LiveCollection {
    if (!this.#canFollow)
      throw protocolError("BAD_OPTION", "the store of this database does not support live queries");
    const collection = new LiveCollection(this.#deps, { key, database, name }, owner);
    this.#collections.set(key, collection);
    this.#deps.feed.subscribe(collection);
    return collection;
  }

  #remove(query: LiveQuery): void {
    const { collection } = query;
    this.#queries.delete(query.key);
    collection.queries.delete(query);
    if (collection.queries.size > 0) return;
    this.#collections.delete(collection.key);
    this.#deps.feed.unsubscribe(collection);
    if (this.#queries.size > 0) return;
    this.#sweep?.cancel();
    this.#sweep = undefined;
  }

  #scheduleSweep(): void {
    const { clock, publishedTs } = this.#deps.rows;
    this.#sweep = scheduleUpkeep(clock, KEPT_MS, () => {
      this.#forget(KEPT_MS, publishedTs);
      this.#deps.deliveryTime.sweep();
      if (this.#queries.size > 0) this.#scheduleSweep();
    });
  }

  /** Closes the queries that have had no poll for so long. The others forget their steps up to a version. */
  #forget(idleMs: number, untilTs: Timestamp, owner?: string): void {
    const nowMs = this.#deps.rows.clock.monotonicMs();
    const group = groupOfOwner(owner);
    for (const query of this.#queries.values()) {
      // What the other subjects of a group give back also enlarges the share of this one.
      if (owner !== undefined && !belongsToOwner(query.owner, group ?? owner)) continue;
      if (query.waiting.size === 0 && nowMs - query.polledAtMs >= idleMs) query.close();
      else if (group === undefined || query.owner === owner) query.forgetSteps(untilTs);
    }
  }
}

/** The part of a query's key that differs between callers with different limits. */
function limitsKey(
  memoryBytes: number | undefined,
  runMsMax: number | undefined,
  quota: OwnedQuota | undefined,
): string {
  const hasQuota = quota !== undefined && quota.isShareOnly !== true;
  return `${memoryBytes ?? ""},${runMsMax ?? ""}${hasQuota ? ";" : ""}`;
}

function encodedQuery(query: LiveRequest["query"]): Uint8Array {
  const bytes =
    query instanceof Encoded ? query.bytes : encodeDocument(queryDocument(query), QUERY_LIMITS);
  if (bytes.length <= QUERY_BYTES_MAX) return bytes;
  const message =
    `the live query has ${bytes.length} bytes, but at most ${QUERY_BYTES_MAX} are allowed; ` +
    "use shorter arrays in it";
  throw queryError("QUERY_TOO_LARGE", message, { bytesMax: QUERY_BYTES_MAX });
}
