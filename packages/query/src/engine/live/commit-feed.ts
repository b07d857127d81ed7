/**
 * Takes the rows of watched collections out of the store's batches, as they are published.
 *
 *   published batch ─▶ copy the rows of watched spaces ─▶ queue ─▶ at the end of the turn: deliver, one commit at a time
 *
 * 1. A commit pays only for a walk through its batch and for those copies. No query is evaluated before it is answered.
 * 2. The queue is bounded. Where it has no room, it notes a *gap* for the collection, after which its queries run again.
 *    A change of the collection's name or catalog is a gap too, and so is a batch whose bytes are not known.
 * 3. While a gap waits in the queue, later commits of its collection only extend it.
 */
import { ByteSlabs, SHORT_LIVED_SLAB_BYTES } from "@kvs/codec";
import { type TurnBudget, yieldTurn } from "@kvs/env";
import { BatchReader, MAIN_TREE, MUTATION_DELETE, type Timestamp } from "@kvs/txn";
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

export interface WrittenRow {
  readonly key: Uint8Array;
  /** `undefined` if the row is deleted. */
  readonly value: Uint8Array | undefined;
}

/** Follows one name of a collection. */
export interface Subscriber {
  /** The row of that name in the list of spaces. */
  readonly listKey: Uint8Array;
  /** The next commit follows once a promise has resolved. */
  receive(commit: CollectionCommit): Promise<void> | undefined;
}

interface Subscription {
  readonly subscriber: Subscriber;
  space: number | undefined;
  /** Its latest commit that is still in the queue. */
  last: CollectionCommit | undefined;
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
  #queue: (readonly [Subscription, CollectionCommit])[] = [];
  /** Who waits for the commits up to a timestamp, in ascending order. */
  readonly #waiting: { readonly timestamp: Timestamp; readonly resolve: () => void }[] = [];
  #queuedBytes = 0;
  #heardTs: Timestamp = 0;
  /** `undefined` while every commit is delivered. */
  #deliveredTs: Timestamp | undefined;
  #stopListening: (() => void) | undefined;

  constructor(rows: RowStore, source: RowSource) {
    this.#rows = rows;
    this.#source = source;
  }

  /** Subscribers have received every commit up to this one. */
  get deliveredTs(): Timestamp {
    return this.#deliveredTs ?? this.#rows.publishedTs;
  }

  /** Calls back once a commit that is published has been delivered; never if that has happened already. */
  whenDelivered(version: Timestamp, resolve: () => void): void {
    // The newest commit in its place keeps the list in order.
    if (this.deliveredTs < version)
      this.#waiting.push({ timestamp: this.#rows.publishedTs, resolve });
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
    if (this.#queuedBytes + bytes > this.#rows.thresholds.liveWaitingBytes)
      return this.#noteGap(subscription, timestamp);
    const key = this.#copies.copy(batch, keyFrom, keyTo);
    const value =
      type === MUTATION_DELETE ? undefined : this.#copies.copy(batch, valueFrom, valueTo);
    commit.rows.push({ key, value });
    commit.bytes += bytes;
    this.#queuedBytes += bytes;
  }

  #noteGap(subscription: Subscription, timestamp: Timestamp): void {
    const commit = this.#commitOf(subscription, timestamp);
    this.#queuedBytes -= commit.bytes;
    commit.bytes = 0;
    commit.rows = undefined;
  }

  #commitOf(subscription: Subscription, timestamp: Timestamp): CollectionCommit {
    const { last } = subscription;
    if (last !== undefined && (last.rows === undefined || last.timestamp === timestamp)) {
      last.timestamp = timestamp;
      return last;
    }
    const commit = { beforeTs: this.#heardTs, timestamp, rows: [], bytes: 0 };
    subscription.last = commit;
    this.#queue.push([subscription, commit]);
    if (this.#deliveredTs === undefined) {
      this.#deliveredTs = commit.beforeTs;
      void this.#deliver(this.#rows.budget);
    }
    return commit;
  }

  async #deliver(turns: TurnBudget): Promise<void> {
    await yieldTurn(this.#rows.clock);
    while (this.#queue.length > 0) {
      const queue = this.#queue;
      this.#queue = [];
      for (const [at, [subscription, commit]] of queue.entries()) {
        this.#reach(commit.beforeTs);
        const pause = at % COMMITS_AT_ONCE === 0 ? turns.wait() : undefined;
        if (pause !== undefined) await pause;
        if (subscription.last === commit) subscription.last = undefined;
        const receiving = subscription.subscriber.receive(commit);
        if (receiving !== undefined) await receiving;
        this.#queuedBytes -= commit.bytes;
      }
    }
    this.#reach(Infinity);
    this.#deliveredTs = undefined;
  }

  #reach(timestamp: Timestamp): void {
    this.#deliveredTs = timestamp;
    const waiting = this.#waiting;
    while (waiting.length > 0 && waiting[0]!.timestamp <= timestamp) waiting.shift()!.resolve();
  }
}

/** Commits that are delivered between two looks at the clock. One that affects a query looks by itself. */
const COMMITS_AT_ONCE = 8;
