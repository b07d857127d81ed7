/**
 * Takes the rows of watched collections out of the store's batches, as they are published.
 *
 *   published batch ─▶ copy the rows of watched spaces ─▶ queue ─▶ at the end of the turn: deliver, one commit at a time
 *
 * 1. A commit pays only for a walk through its batch and for those copies. No query is evaluated before it is answered.
 * 2. The queue is bounded. Where it has no room, it notes a *gap* for the collection, after which its queries run again.
 *    A change of the collection's name or catalog is a gap too, and so is a batch whose bytes are not known.
 * 3. While a gap waits in the queue, later commits of its collection only extend it.
 * 4. Each tenant or account has a queue of its own, and a share of the bytes that may wait. The queues are delivered side by side,
 *    and take turns. A collection is in the queue of the owner whose query was its first.
 */
import { ByteSlabs, SHORT_LIVED_SLAB_BYTES } from "@kvs/codec/internal";
import { MemoryBudget, type Reservation, TurnBudget, yieldTurn } from "@kvs/env/internal";
import { BatchReader, MAIN_TREE, MUTATION_DELETE, type Timestamp } from "@kvs/txn/internal";
import { type RowSource, type RowStore } from "../../rows/row-store.ts";
import { SPACE_BYTES, SPACE_CATALOG, SPACE_LIST, spaceAt } from "../../rows/rows.ts";
import { textOfBytes } from "./query-dispatch.ts";

/** About what a row takes beside its bytes. */
const ROW_BYTES = 300;

/** What one commit has done to one collection. */
export interface CollectionCommit {
  /** The commit before it, of whatever collection. */
  readonly beforeTs: Timestamp;
  /** Of a gap: the last commit that it stands for. */
  timestamp: Timestamp;
  /** `undefined` for a gap. */
  rows: WrittenRow[] | undefined;
  bytes: number;
}

interface QueuedCommit extends CollectionCommit {
  /** The memory of `rows` until they are delivered. */
  readonly queued: Reservation;
}

export interface WrittenRow {
  readonly key: Uint8Array;
  /** `undefined` if the row is deleted. */
  readonly value: Uint8Array | undefined;
}

/** Follows one name of a collection. */
export interface Subscriber {
  /** The row of that name in the list of spaces. */
  readonly listKey: Uint8Array;
  /** Whose queue its commits wait in, as `MemoryBudget` takes it. */
  readonly owner: string | undefined;
  /** The next commit follows once a promise has resolved. */
  receive(commit: CollectionCommit): Promise<void> | undefined;
}

interface Subscription {
  readonly subscriber: Subscriber;
  space: number | undefined;
  /** Its latest commit that is still in the queue. */
  last: QueuedCommit | undefined;
}

/** The commits that wait for the collections of one owner. It exists only while there are some. */
interface Queue {
  commits: (readonly [Subscription, QueuedCommit])[];
  deliveredTs: Timestamp;
  /** Who waits for the commits up to a timestamp, in ascending order. */
  readonly waiting: { readonly timestamp: Timestamp; readonly resolve: () => void }[];
}

const NONE: readonly Subscription[] = [];

export class CommitFeed {
  readonly #rows: RowStore;
  readonly #source: RowSource;
  readonly #reader = new BatchReader();
  readonly #copies = new ByteSlabs(SHORT_LIVED_SLAB_BYTES);
  readonly #byName = new Map<string, Subscription>();
  /** After a rename, two names have the same space until the old one has noticed. */
  readonly #bySpace = new Map<number, readonly Subscription[]>();
  readonly #queues = new Map<string | undefined, Queue>();
  /** The rows in the queues. */
  readonly #queued: MemoryBudget;
  #heardTs: Timestamp = 0;
  #stopListening: (() => void) | undefined;

  constructor(rows: RowStore, source: RowSource) {
    this.#rows = rows;
    this.#source = source;
    this.#queued = new MemoryBudget("liveCommits", rows.thresholds.liveWaitingBytes);
  }

  /** The subscriber has received every commit up to this one. */
  deliveredTs({ owner }: Subscriber): Timestamp {
    return this.#queues.get(owner)?.deliveredTs ?? this.#rows.publishedTs;
  }

  /** Calls back once a commit that is published has been delivered to the subscriber; never if that has happened already. */
  whenDelivered({ owner }: Subscriber, version: Timestamp, resolve: () => void): void {
    const queue = this.#queues.get(owner);
    // The newest commit in its place keeps the list in order.
    if (queue !== undefined && queue.deliveredTs < version)
      queue.waiting.push({ timestamp: this.#rows.publishedTs, resolve });
  }

  /** The subscriber hears of the name at once, and of documents after `setSpace`. */
  subscribe(subscriber: Subscriber): void {
    if (this.#byName.size === 0) {
      this.#heardTs = this.#rows.publishedTs;
      this.#stopListening = this.#source.onBatch!(this.#hear);
    }
    const subscription = { subscriber, space: undefined, last: undefined };
    this.#byName.set(textOfBytes(subscriber.listKey), subscription);
  }

  unsubscribe(subscriber: Subscriber): void {
    this.setSpace(subscriber, undefined);
    this.#byName.delete(textOfBytes(subscriber.listKey));
    if (this.#byName.size === 0) this.#stopListening!();
  }

  /** Names the space whose rows the subscriber receives from the next commit on. */
  setSpace(subscriber: Subscriber, space: number | undefined): void {
    const subscription = this.#byName.get(textOfBytes(subscriber.listKey))!;
    const before = subscription.space;
    subscription.space = space;
    if (before !== undefined) {
      const others = this.#bySpace.get(before)!.filter((other) => other !== subscription);
      if (others.length === 0) this.#bySpace.delete(before);
      else this.#bySpace.set(before, others);
    }
    if (space !== undefined)
      this.#bySpace.set(space, [...(this.#bySpace.get(space) ?? NONE), subscription]);
  }

  readonly #hear = (batch: Uint8Array | undefined, timestamp: Timestamp): void => {
    if (batch !== undefined) this.#read(batch, timestamp);
    else for (const subscription of this.#byName.values()) this.#noteGap(subscription, timestamp);
    this.#heardTs = timestamp;
  };

  #read(batch: Uint8Array, timestamp: Timestamp): void {
    const reader = this.#reader.reset(batch);
    while (reader.next()) {
      if (reader.tree !== MAIN_TREE) continue;
      const space = spaceAt(batch, reader.keyFrom);
      if (space === SPACE_LIST) {
        const named = this.#byName.get(textOfBytes(batch.subarray(reader.keyFrom, reader.keyTo)));
        if (named !== undefined) this.#noteGap(named, timestamp);
      } else if (space === SPACE_CATALOG) {
        const described = spaceAt(batch, reader.keyFrom + SPACE_BYTES);
        for (const each of this.#bySpace.get(described) ?? NONE) this.#noteGap(each, timestamp);
      } else for (const each of this.#bySpace.get(space) ?? NONE) this.#noteRow(each, timestamp);
    }
    reader.release();
  }

  #noteRow(subscription: Subscription, timestamp: Timestamp): void {
    const commit = this.#commitOf(subscription, timestamp);
    if (commit.rows === undefined) return;
    const { bytes: batch, keyFrom, keyTo, valueFrom, valueTo, type } = this.#reader;
    const bytes = ROW_BYTES + valueTo - keyFrom;
    if (!commit.queued.tryAdd(bytes)) return this.#noteGap(subscription, timestamp);
    const key = this.#copies.copy(batch, keyFrom, keyTo);
    const value =
      type === MUTATION_DELETE ? undefined : this.#copies.copy(batch, valueFrom, valueTo);
    commit.rows.push({ key, value });
    commit.bytes += bytes;
  }

  #noteGap(subscription: Subscription, timestamp: Timestamp): void {
    const commit = this.#commitOf(subscription, timestamp);
    commit.queued.release();
    commit.bytes = 0;
    commit.rows = undefined;
  }

  #commitOf(subscription: Subscription, timestamp: Timestamp): QueuedCommit {
    const { last } = subscription;
    if (last !== undefined && (last.rows === undefined || last.timestamp === timestamp)) {
      last.timestamp = timestamp;
      return last;
    }
    const { owner } = subscription.subscriber;
    const queued = this.#queued.charge(0, owner);
    const commit = { beforeTs: this.#heardTs, timestamp, rows: [], bytes: 0, queued };
    subscription.last = commit;
    let queue = this.#queues.get(owner);
    if (queue === undefined) {
      queue = { commits: [], deliveredTs: commit.beforeTs, waiting: [] };
      this.#queues.set(owner, queue);
      void this.#deliver(owner, queue, TurnBudget.of(this.#rows.clock));
    }
    queue.commits.push([subscription, commit]);
    return commit;
  }

  async #deliver(owner: string | undefined, queue: Queue, turns: TurnBudget): Promise<void> {
    await yieldTurn(this.#rows.clock);
    // Otherwise it would share its turns with the long work of the tenant that was served last.
    if (owner !== undefined) turns.owner = queue;
    while (queue.commits.length > 0) {
      const { commits } = queue;
      queue.commits = [];
      for (const [at, [subscription, commit]] of commits.entries()) {
        reach(queue, commit.beforeTs);
        const pause = at % COMMITS_AT_ONCE === 0 ? turns.wait() : undefined;
        if (pause !== undefined) await pause;
        if (subscription.last === commit) subscription.last = undefined;
        const receiving = subscription.subscriber.receive(commit);
        if (receiving !== undefined) await receiving;
        commit.queued.release();
      }
    }
    this.#queues.delete(owner);
    reach(queue, Infinity);
  }
}

function reach(queue: Queue, timestamp: Timestamp): void {
  queue.deliveredTs = timestamp;
  const { waiting } = queue;
  while (waiting.length > 0 && waiting[0]!.timestamp <= timestamp) waiting.shift()!.resolve();
}

/** Commits that are delivered between two looks at the clock. One that affects a query looks by itself. */
const COMMITS_AT_ONCE = 8;
