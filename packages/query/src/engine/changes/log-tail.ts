/**
 * Follows the end of the change log for all feeds of an engine, so that a commit is read once.
 *
 *   published commit ─▶ read the log after `end` ─▶ FeedDispatch ─▶ subscriptions ─▶ wake their feeds
 *
 * 1. A subscription has every change of its topic after its `since`, up to the tail's `end`. A feed
 *    at or after `since` takes its changes from there, and then moves to `end` without reading.
 * 2. A feed before `since` reads the log itself, up to `since`. If many feeds are a little behind,
 *    as after a failover, the tail goes back and reads once for all of them.
 * 3. The kept changes are bounded. The oldest go first, and move the `since` of their subscriptions.
 * 4. A subscription outlasts its requests by `LINGER_MS`, because a feed is away between two of
 *    them. The tail reads only while it has subscriptions.
 * 5. If a read fails, the tail forgets its changes, wakes all feeds, and starts again at the end of
 *    the log. By rule 2, each feed then finds out for itself whether its history is lost.
 */
import { ManyFields, Mutex, type Timer, isKvsError, scheduleUpkeep } from "@kvs/env/internal";
import { type LoggedChange, type Position } from "../../rows/change-log-rows.ts";
import { type RowSource, type RowStore } from "../../rows/row-store.ts";
import { type DispatchedPlan } from "../live/query-dispatch.ts";
import { FeedDispatch, type Topic } from "./feed-dispatch.ts";
import { type Found } from "./hidden-changes.ts";
import {
  PASSED_BYTES_MAX,
  type Place,
  bytesOf,
  changesAfter,
  isBefore,
  locate,
} from "./log-reader.ts";

/** A subscription without requests ends after this time at the earliest, and twice that at the latest. */
const LINGER_MS = 5000;
/** Beyond this size of all topics, a subscription ends with its last request. */
const LINGERING_BYTES_MAX: number = 64 << 20;
/** What a kept change takes for each subscription that has it. */
const REFERENCE_BYTES = 16;
/** The `since` of all subscriptions while the tail has no `end`. */
const NEVER: Place = { offset: Infinity, version: Infinity, ordinal: 0, count: 0, phase: 0 };

/** Wakes a feed. No change of its topic lies between the feed's place and `quietUntil`. */
export type Wake = (quietUntil: Place | undefined) => void;

/** What the feeds of one topic share. */
export interface Subscription {
  readonly topic: Topic;
  since: Place;
  /** In the order of the log. */
  readonly changes: Found[];
  /** The feeds that have taken all of `changes`, and wait for more. */
  readonly waiting: Set<Wake>;
  /** The place of the latest answer, with which a feed is likely to return. */
  answered: Place | undefined;
  requestCount: number;
  /** Whether a request has ended since the last sweep. */
  wasUsed: boolean;
}

interface KeptChange {
  readonly place: Place;
  readonly bytes: number;
  readonly subscriptions: readonly Subscription[];
}

export class LogTail extends ManyFields {
  readonly #rows: RowStore;
  readonly #source: RowSource;
  readonly #dispatch = new FeedDispatch<Subscription>();
  readonly #subscriptions = new Set<Subscription>();
  readonly #passes = new Mutex();
  #topicBytes = 0;
  #kept: KeptChange[] = [];
  #keptBytes = 0;
  #end: Place | undefined;
  /** The `since` of a new subscription. It is ahead of `#end` while a change is dispatched. */
  #since = NEVER;
  /** All commits up to this timestamp are dispatched. */
  #readTs = -1;
  /** The pass that is due and has not begun. */
  #nextPass: Promise<void> | undefined;
  #running: { readonly ignoreCommits: (() => void) | undefined; sweep: Timer } | undefined;

  constructor(rows: RowStore, source: RowSource) {
    super();
    this.#rows = rows;
    this.#source = source;
  }

  /** The place up to which changes are dispatched; `undefined` before `catchUp`, and after a failure. */
  get end(): Place | undefined {
    return this.#end;
  }

  /** Call `release` when the request ends. @param planOf Gives the filter of a new topic. */
  subscribe(topic: Topic, planOf: (() => DispatchedPlan) | undefined): Subscription {
    const subscription = this.#dispatch.get(topic) ?? this.#add(topic, planOf?.());
    subscription.requestCount++;
    return subscription;
  }

  release(subscription: Subscription): void {
    subscription.wasUsed = true;
    if (--subscription.requestCount === 0 && this.#topicBytes > LINGERING_BYTES_MAX)
      this.#delete(subscription);
  }

  /**
   * Dispatches the commits that are published now, or the next `PASSED_BYTES_MAX` of them. Returns
   * `undefined` if there are none.
   *
   * @throws {KvsError} `CHANGES_OFF`, and the errors of reads.
   */
  catchUp(): Promise<void> | undefined {
    if (this.#readTs === this.#rows.publishedTs) return undefined;
    return (this.#nextPass ??= this.#passes.run(() => this.#pass()));
  }

  /**
   * Dispatches the changes after `place` again, to all subscriptions that exist now. It does nothing
   * if the tail could not keep so many.
   *
   * @throws {KvsError} as `catchUp`.
   */
  async rewind(place: Place): Promise<void> {
    await this.#passes.run(() => {
      const end = this.#end;
      if (end === undefined || !isBefore(place, end)) return;
      if (end.offset - place.offset > this.#rows.thresholds.feedKeptBytes / 4) return;
      const { offset, version, ordinal, count } = place;
      this.#moveTo({ offset, version, ordinal, count, phase: 0 });
      this.#kept = this.#kept.filter((kept) => !isBefore(place, kept.place));
      this.#keptBytes = this.#kept.reduce((sum, { bytes }) => sum + bytes, 0);
      for (const subscription of this.#subscriptions) {
        subscription.changes.length = indexAfter(subscription, place);
        if (isBefore(place, subscription.since)) subscription.since = place;
      }
    });
    await this.catchUp();
  }

  /** Wakes all feeds, and stops reading. */
  close(): void {
    for (const { waiting } of this.#subscriptions) for (const wake of waiting) wake(undefined);
    this.#stop();
  }

  #add(topic: Topic, plan: DispatchedPlan | undefined): Subscription {
    const subscription: Subscription = {
      topic,
      since: this.#since,
      changes: [],
      waiting: new Set(),
      answered: undefined,
      requestCount: 0,
      wasUsed: false,
    };
    this.#dispatch.add(topic, subscription, plan);
    this.#subscriptions.add(subscription);
    this.#topicBytes += topic.bytes;
    this.#running ??= {
      ignoreCommits: this.#source.onPublished?.(this.#follow),
      sweep: scheduleUpkeep(this.#rows.clock, LINGER_MS, this.#sweep),
    };
    return subscription;
  }

  #delete(subscription: Subscription): void {
    this.#dispatch.delete(subscription.topic);
    this.#subscriptions.delete(subscription);
    this.#topicBytes -= subscription.topic.bytes;
    subscription.changes.length = 0;
  }

  readonly #sweep = (): void => {
    for (const subscription of this.#subscriptions) {
      if (subscription.requestCount === 0 && !subscription.wasUsed) this.#delete(subscription);
      subscription.wasUsed = false;
    }
    if (this.#subscriptions.size > 0 || this.#passes.isHeld)
      this.#running!.sweep = scheduleUpkeep(this.#rows.clock, LINGER_MS, this.#sweep);
    else {
      this.#stop();
      this.#restartAt(undefined);
    }
  };

  #stop(): void {
    this.#running?.ignoreCommits?.();
    this.#running?.sweep.cancel();
    this.#running = undefined;
  }

  /** Schedules a pass. If it fails, the feeds get the error from their own calls of `catchUp`. */
  readonly #follow = (): void => {
    const isFollowing = this.#end !== undefined || this.#passes.isHeld;
    if (!isFollowing || this.#nextPass !== undefined || this.#subscriptions.size === 0) return;
    this.catchUp()?.catch((error: unknown) => {
      if (!isKvsError(error)) throw error;
    });
  };

  async #pass(): Promise<void> {
    const { budget } = this.#rows;
    await budget.wait();
    this.#nextPass = undefined;
    if (this.#running === undefined || this.#readTs === this.#rows.publishedTs) return;
    const due = new Map<Subscription, Place | undefined>();
    try {
      await this.#read(due);
    } catch (error) {
      for (const subscription of this.#subscriptions) due.getOrInsert(subscription, this.#end);
      this.#restartAt(undefined);
      if (!isKvsError(error, "HISTORY_LOST")) throw error;
    } finally {
      await this.#wake(due);
    }
    if (this.#end !== undefined) this.#follow();
  }

  /** @param due Gets the subscriptions with new changes, each with the place before the first. */
  async #read(due: Map<Subscription, Place | undefined>): Promise<void> {
    const { publishedTs, budget } = this.#rows;
    const view = this.#rows.view();
    try {
      const start = await locate(view, this.#end);
      if (this.#end === undefined) this.#restartAt(start);
      let passedBytes = 0;
      for await (const [place, change] of changesAfter(view, start)) {
        const found = new Set<Subscription>();
        this.#since = place;
        await (change && this.#dispatch.find(change, budget, found));
        if (found.size > 0) this.#keep([place, change!], [...found]);
        for (const subscription of found) due.getOrInsert(subscription, this.#end);
        this.#end = place;
        passedBytes += bytesOf(change) + found.size * REFERENCE_BYTES;
        if (passedBytes >= PASSED_BYTES_MAX) return;
        await budget.wait();
      }
      this.#readTs = publishedTs;
    } finally {
      view.close();
    }
  }

  /** Wakes one feed in each microtask, so that the budget sees the time that the earlier ones took. */
  async #wake(due: Map<Subscription, Place | undefined>): Promise<void> {
    for (const [{ waiting }, quietUntil] of due) {
      // A feed that begins to wait meanwhile has seen the new changes.
      for (const wake of Array.from(waiting)) {
        wake(quietUntil);
        await this.#rows.budget.wait();
      }
    }
  }

  /** Rule 3. */
  #keep([place, change]: Found, subscriptions: readonly Subscription[]): void {
    const bytesMax = this.#rows.thresholds.feedKeptBytes;
    const bytes = bytesOf(change) + (change.key?.length ?? 0) + (change.note?.length ?? 0);
    if (bytes > bytesMax / 2) {
      for (const subscription of subscriptions) forgetUntil(subscription, place);
      return;
    }
    const found: Found = [place, copyOf(change)];
    for (const { changes } of subscriptions) changes.push(found);
    const kept = { place, bytes: bytes + subscriptions.length * REFERENCE_BYTES, subscriptions };
    this.#kept.push(kept);
    this.#keptBytes += kept.bytes;
    // Removing many at once spares each change the cost of moving the arrays.
    if (this.#keptBytes > bytesMax) this.#shrinkTo(0.75 * bytesMax);
  }

  #shrinkTo(bytesMax: number): void {
    const lastRemoved = new Map<Subscription, Place>();
    let count = 0;
    while (this.#keptBytes > bytesMax) {
      const { place, bytes, subscriptions } = this.#kept[count++]!;
      this.#keptBytes -= bytes;
      for (const subscription of subscriptions) lastRemoved.set(subscription, place);
    }
    this.#kept.splice(0, count);
    for (const [subscription, place] of lastRemoved) forgetUntil(subscription, place);
  }

  #moveTo(end: Place | undefined): void {
    this.#end = end;
    this.#since = end ?? NEVER;
    this.#readTs = -1;
  }

  #restartAt(end: Place | undefined): void {
    this.#moveTo(end);
    this.#kept = [];
    this.#keptBytes = 0;
    for (const subscription of this.#subscriptions) {
      subscription.since = this.#since;
      subscription.changes.length = 0;
    }
  }
}

/** The index of the first of a subscription's changes that follows a position. */
export function indexAfter({ changes }: Subscription, position: Position): number {
  let low = 0;
  for (let high = changes.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (isBefore(position, changes[middle]![0])) high = middle;
    else low = middle + 1;
  }
  return low;
}

function forgetUntil(subscription: Subscription, place: Place): void {
  subscription.changes.splice(0, indexAfter(subscription, place));
  if (isBefore(subscription.since, place)) subscription.since = place;
}

/** The bytes of a change are views of its whole commit, which they would keep in memory. */
function copyOf(change: LoggedChange): LoggedChange {
  const [key, value, previous] = [change.key, change.value, change.previous].map(
    (bytes) => bytes && new Uint8Array(bytes),
  );
  return { ...change, key, value, previous };
}
