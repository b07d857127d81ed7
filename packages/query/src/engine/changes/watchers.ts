/**
 * Answers the requests `watch`, `watchKeys` and `watchAll`.
 *
 *   locate the token ─▶ take a step of changes ─▶ tell what the reader wants ─▶ answer
 *                          ▲                            │ nothing
 *                          └── wait for its topic ◀─────┘
 *
 * A step takes the changes that log-tail.ts has read for all feeds. Only a feed that is further
 * behind reads the log, at one snapshot, which it closes before it tells anything or waits. Such
 * feeds read one at a time: together they would hold up the event loop, each with a copy of a commit.
 */
import { type CancelSignal, KvsError, Mutex } from "@kvs/env";
import {
  CHANGES_WAIT_MS,
  CURSOR_BATCH_BYTES,
  CURSOR_BATCH_MAX,
  LIVE_WAIT_MS,
  type RawChange,
  type RawChanges,
  type RequestContext,
  type WatchRequest,
} from "@kvs/protocol/internal";
import { PipelineRun } from "../../execution/aggregate/pipeline-run.ts";
import { DocumentRows } from "../../execution/document-rows.ts";
import { pollEndMs } from "../../rows/long-poll.ts";
import { type RowSource, type RowStore } from "../../rows/row-store.ts";
import { type SpaceList } from "../../indexes/space-list.ts";
import {
  PASSED_BYTES_MAX,
  type Place,
  bytesOf,
  changesAfter,
  isBefore,
  locate,
} from "./log-reader.ts";
import { LogTail, type Subscription, type Wake, indexAfter } from "./log-tail.ts";
import { type LoggedChange, type Position, positionOf } from "../../rows/change-log-rows.ts";
import { type EventEncoder, encoderOf } from "./event-encoders.ts";
import { type Found, hiderOf } from "./hidden-changes.ts";

/** Of a change while it is told: as read, as told, and in the answer. */
const COPIES = 3;
/** What a step keeps while memory is short. */
const SHORT_STEP_BYTES: number = 16 << 10;
/** With so many other feeds waiting to read the log, the tail reads it for all of them. */
const LAGGING_CROWD = 3;

/** One request, while it is answered. */
interface Poll {
  readonly encoder: EventEncoder;
  readonly subscription: Subscription;
  readonly itemsMax: number;
  /** When it stops waiting for changes. */
  readonly endMs: number;
  /** When it stops waiting for its turn to read the log, so that its answer still arrives in time. */
  readonly lateMs: number;
  readonly signal: CancelSignal | undefined;
}

interface Step {
  readonly changes: readonly RawChange[];
  readonly place: Place;
  /** Whether the step has ended early, because the request's filter must be compiled again. */
  readonly isOutdated?: boolean;
}

export class Watchers {
  readonly #rows: RowStore;
  readonly #spaces: SpaceList;
  readonly #tail: LogTail;
  readonly #reading = new Mutex();
  #laggingCount = 0;
  #isClosed = false;

  constructor(rows: RowStore, spaces: SpaceList, source: RowSource) {
    this.#rows = rows;
    this.#spaces = spaces;
    this.#tail = new LogTail(rows, source);
  }

  /** Those who wait get an empty answer. Their next request goes to another engine, or fails. */
  close(): void {
    this.#isClosed = true;
    this.#tail.close();
  }

  async watch(
    database: string,
    request: WatchRequest,
    context: RequestContext,
  ): Promise<RawChanges> {
    this.#requireOpen();
    const rows = this.#rows;
    const documentsOf = this.#documentsOf;
    const run = request.selection && new PipelineRun(documentsOf(database), context);
    try {
      const hide = context.claims && hiderOf(documentsOf(database), request, context);
      await hide?.([]); // it refuses a collection without rules before anything else can fail
      const encoder = await encoderOf(request, { database, run, rows, documentsOf, hide });
      encoder.afterVersion = context.afterVersion ?? 0;
      const { changes, place, isOutdated } = await this.#poll(request, context, encoder);
      const { version, ordinal, count, phase } = place;
      const token = encoder.tokenOf(place);
      const isPartial = ordinal < count;
      if (isOutdated === true && changes.length === 0)
        return this.watch(database, { ...request, from: token }, context);
      return { changes, token, version, isPartial, isEnd: phase === 2 };
    } finally {
      await run?.close();
    }
  }

  readonly #documentsOf = (database: string): DocumentRows =>
    new DocumentRows({ database, rows: this.#rows, spaces: this.#spaces });

  #requireOpen(): void {
    if (this.#isClosed)
      throw new KvsError("TXN_CLOSED", "the store is closed", { outcome: "none" });
  }

  async #poll(
    request: WatchRequest,
    context: RequestContext,
    encoder: EventEncoder,
  ): Promise<Step> {
    const nowMs = this.#rows.clock.monotonicMs();
    const endMs = pollEndMs(nowMs, Math.min(request.waitMs, LIVE_WAIT_MS), context);
    const lateMs = pollEndMs(nowMs, Infinity, context);
    const from = request.from === undefined ? undefined : encoder.resume(positionOf(request.from));
    const itemsMax = from === undefined ? 0 : Math.min(request.itemsMax, CURSOR_BATCH_MAX);
    this.#requireOpen();
    // A request for a token subscribes too, so that the feed's next request finds its changes kept.
    const subscription = this.#tail.subscribe(encoder.scope.topic, encoder.scope.planOf);
    try {
      // The answer to a request that hardly waits must include the commits that are published now.
      const mayLag = from !== undefined && request.waitMs >= CHANGES_WAIT_MS;
      const known = mayLag ? this.#recognize(from, subscription) : undefined;
      const start = known ?? (await this.#locate(from, encoder.fromVersion));
      if (itemsMax === 0) return { changes: [], place: start };
      if (start.phase === 1) {
        const end = { ...start, phase: 2 };
        return { changes: await encoder.invalidate(end), place: end };
      }
      const poll = { encoder, subscription, itemsMax, endMs, lateMs, signal: context.signal };
      // A reader that has a part of a commit learns at once that this was all of it.
      const isWithin = start.ordinal < start.count;
      const step = await (isWithin ? this.#step(start, poll) : this.#untilChanges(start, poll));
      subscription.answered = step.place;
      return step;
    } finally {
      this.#tail.release(subscription);
    }
  }

  /** The place of a token that needs no check against the log, because it ends a recent commit. */
  #recognize(from: Position, { answered, since }: Subscription): Place | undefined {
    const known = isSame(from, answered) ? answered : this.#tail.end;
    if (!isSame(from, known) || isBefore(from, since)) return undefined;
    return from.ordinal === known!.count ? { ...from, count: from.ordinal } : undefined;
  }

  async #locate(from: Position | undefined, fromVersion: number | undefined): Promise<Place> {
    await this.#tail.catchUp();
    const view = this.#rows.view();
    try {
      return await locate(view, from, fromVersion);
    } finally {
      view.close();
    }
  }

  async #untilChanges(start: Place, poll: Poll): Promise<Step> {
    for (let place = start; ;) {
      const step = await this.#step(place, poll);
      const hasNews = step.changes.length > 0 || step.isOutdated === true || step.place.phase !== 0;
      if (hasNews || this.#isOver(poll)) return step;
      place = await this.#untilWoken(step.place, poll);
      if (this.#isClosed || poll.signal?.aborted === true) return { changes: [], place };
      if (this.#isOver(poll)) await this.#rows.budget.wait(); // many polls may time out together
    }
  }

  #isOver({ endMs, signal }: Poll): boolean {
    return this.#isClosed || signal?.aborted === true || this.#rows.clock.monotonicMs() >= endMs;
  }

  async #step(start: Place, poll: Poll): Promise<Step> {
    const { encoder, subscription } = poll;
    const { found, place, heldBytes, isOutdated } = isBefore(start, subscription.since)
      ? await this.#stepBehind(start, poll)
      : this.#addKept(new StepChanges(start, poll, this.#rows), poll);
    if (found.length === 0) return { changes: [], place, isOutdated };
    const held = this.#rows.sortSpace.memory.charge(COPIES * heldBytes);
    try {
      if (found.length > 1) await this.#rows.budget.wait(); // the tail has paced a single change
      const { hide } = encoder.scope;
      const shown = hide === undefined ? found : await hide(found);
      return { place, isOutdated, ...(await tellAll(start, shown, encoder)) };
    } finally {
      held.release();
    }
  }

  /** Adds the changes that the subscription keeps. The step must have reached its `since`. */
  #addKept(step: StepChanges, { subscription }: Poll): StepChanges {
    const { changes } = subscription;
    for (let at = indexAfter(subscription, step.place); at < changes.length; at++)
      if (!step.add(...changes[at]!)) return step;
    step.place = later(step.place, this.#tail.end);
    return step;
  }

  /** Takes the step of a feed that is behind the changes that its subscription keeps. */
  async #stepBehind(start: Place, poll: Poll): Promise<StepChanges> {
    const isBehind = (): boolean => isBefore(start, poll.subscription.since);
    await this.#tail.catchUp(); // it starts again if it has failed
    this.#laggingCount++;
    return this.#reading.run(async () => {
      this.#laggingCount--;
      await this.#rows.budget.wait();
      const step = new StepChanges(start, poll, this.#rows);
      if (this.#rows.clock.monotonicMs() >= poll.lateMs) return step;
      if (this.#laggingCount >= LAGGING_CROWD && isBehind()) await this.#tail.rewind(start);
      return isBehind() ? this.#addLogged(step, poll) : this.#addKept(step, poll);
    });
  }

  /** Adds changes from the log, and from the subscription once the step has reached its `since`. */
  async #addLogged(step: StepChanges, poll: Poll): Promise<StepChanges> {
    const view = this.#rows.view();
    try {
      for await (const [place, change] of changesAfter(view, await locate(view, step.place))) {
        if (!step.add(place, change)) break;
        if (!isBefore(place, poll.subscription.since)) return this.#addKept(step, poll);
      }
      return step;
    } finally {
      view.close();
    }
  }

  /** Waits unless the feed has more to read. @returns The place from which the feed goes on. */
  #untilWoken(place: Place, poll: Poll): Place | Promise<Place> {
    const { subscription, endMs, signal } = poll;
    const { clock } = this.#rows;
    const hasMore = (): boolean =>
      isBefore(place, subscription.since) ||
      indexAfter(subscription, place) < subscription.changes.length;
    if (hasMore() || this.#isOver(poll)) return place;
    return new Promise((resolve) => {
      const wake: Wake = (quietUntil) => {
        timer.cancel();
        signal?.removeEventListener("abort", stop);
        subscription.waiting.delete(wake);
        resolve(later(place, hasMore() ? quietUntil : this.#tail.end));
      };
      const stop = (): void => wake(undefined);
      const timer = clock.schedule(Math.max(1, Math.ceil(endMs - clock.monotonicMs())), stop);
      signal?.addEventListener("abort", stop);
      subscription.waiting.add(wake);
    });
  }
}

/** Collects the changes of one step that the reader wants. */
class StepChanges {
  readonly found: Found[] = [];
  /** The place after the last change that the step has passed. */
  place: Place;
  heldBytes = 0;
  isOutdated = false;
  readonly #poll: Poll;
  readonly #bytesMax: number;
  #passedBytes = 0;

  constructor(start: Place, poll: Poll, { sortSpace: { memory } }: RowStore) {
    this.place = start;
    this.#poll = poll;
    const isShort = memory.usedBytes > memory.limitBytes / 2;
    this.#bytesMax = isShort ? SHORT_STEP_BYTES : CURSOR_BATCH_BYTES;
  }

  /** @returns Whether the step takes further changes. */
  add(place: Place, change?: LoggedChange): boolean {
    const { encoder, itemsMax } = this.#poll;
    const bytes = bytesOf(change);
    const wanted = change && encoder.wanted(change, place);
    if (wanted !== undefined) {
      this.found.push([place, wanted]);
      this.heldBytes += bytes;
    }
    this.place = place;
    this.#passedBytes += bytes;
    this.isOutdated = change !== undefined && encoder.isOutdatedBy(change);
    const hasRoom = this.found.length < itemsMax && this.heldBytes < this.#bytesMax;
    return hasRoom && this.#passedBytes < PASSED_BYTES_MAX && !this.isOutdated;
  }
}

function isSame(left: Position, right: Position | undefined): boolean {
  const isSameCommit = left.offset === right?.offset && left.version === right.version;
  return isSameCommit && left.ordinal === right.ordinal;
}

function later(place: Place, other: Place | undefined): Place {
  return other !== undefined && isBefore(place, other) ? other : place;
}

/** @returns The changes, and their place if it has stopped before the last. */
async function tellAll(
  start: Place,
  found: readonly Found[],
  encoder: EventEncoder,
): Promise<Pick<Step, "changes"> & Partial<Step>> {
  const changes: RawChange[] = [];
  let [before, bytes] = [start, 0];
  for (const [after, change] of found) {
    const place = encoder.isLast(change) ? { ...after, phase: 1 } : after;
    const told = await encoder.tell(change, place);
    if (told.length > 0) {
      for (const each of told) bytes += bytesOf(each);
      if (changes.length > 0 && bytes > CURSOR_BATCH_BYTES) return { changes, place: before };
      changes.push(...told);
    }
    if (place.phase !== 0) return { changes, place };
    before = place;
  }
  return { changes };
}
