/**
 * Answers the requests `watch`, `watchKeys` and `watchAll`.
 *
 *   locate the token ─▶ read a step of the log ─▶ tell what the reader wants ─▶ answer
 *                          ▲                            │ nothing
 *                          └────── wait for a commit ◀──┘
 *
 * A step reads published rows at one snapshot, which it closes before it tells anything or waits. Readers read
 * one at a time: a commit wakes them all, and together they would hold up the event loop, each with a copy of it.
 */
import { type CancelSignal, KvsError, Mutex } from "@kvs/env";
import {
  CHANGES_WAIT_MS,
  CURSOR_BATCH_BYTES,
  CURSOR_BATCH_MAX,
  type RawChange,
  type RawChanges,
  type RequestContext,
  type WatchRequest,
} from "@kvs/protocol/internal";
import { type Timestamp } from "@kvs/txn";
import { PipelineRun } from "../../execution/aggregate/pipeline-run.ts";
import { DocumentRows } from "../../execution/document-rows.ts";
import { pollEndMs } from "../../rows/long-poll.ts";
import { type RowSource, type RowStore } from "../../rows/row-store.ts";
import { type SpaceList } from "../../indexes/space-list.ts";
import { type Place, changesAfter, locate } from "./log-reader.ts";
import { type LoggedChange, type Position, positionOf } from "../../rows/change-log-rows.ts";
import { type EventEncoder, encoderOf } from "./event-encoders.ts";
import { type Found, hiderOf } from "./hidden-changes.ts";

/** What a step passes of the log, and what it keeps while memory is short. */
const PASSED_BYTES_MAX: number = 4 << 20;
/** Of a change while it is told: as read, as told, and in the answer. */
const COPIES = 3;
const SHORT_STEP_BYTES: number = 16 << 10;
/** About what a change takes beside its values. */
const CHANGE_BYTES = 200;

interface Step {
  readonly changes: readonly RawChange[];
  readonly place: Place;
  /** Whether the log had no more. */
  readonly isAll: boolean;
  /** Whether it began within a commit. */
  readonly beganWithin: boolean;
}

/** What a step has read: the changes from `start` to `place` that the reader wants, and their bytes. */
interface Read extends Pick<Step, "place" | "isAll"> {
  readonly start: Place;
  readonly found: readonly Found[];
  readonly heldBytes: number;
}

export class Watchers {
  readonly #rows: RowStore;
  readonly #spaces: SpaceList;
  readonly #source: RowSource;
  readonly #waiting = new Set<() => void>();
  readonly #reading = new Mutex();
  #isClosed = false;

  constructor(rows: RowStore, spaces: SpaceList, source: RowSource) {
    this.#rows = rows;
    this.#spaces = spaces;
    this.#source = source;
  }

  /** Those who wait get an empty answer. Their next request goes to another engine, or fails. */
  close(): void {
    this.#isClosed = true;
    for (const wake of this.#waiting) wake();
  }

  async watch(
    database: string,
    request: WatchRequest,
    context: RequestContext,
  ): Promise<RawChanges> {
    if (this.#isClosed)
      throw new KvsError("TXN_CLOSED", "the store is closed", { outcome: "none" });
    const documentsOf = (name: string): DocumentRows =>
      new DocumentRows({ database: name, rows: this.#rows, spaces: this.#spaces });
    const run = new PipelineRun(documentsOf(database), context);
    try {
      const hide = context.claims && hiderOf(documentsOf(database), request, context);
      await hide?.([]); // it refuses a collection without rules before anything else can fail
      const encoder = await encoderOf(request, run, documentsOf, hide);
      encoder.afterVersion = context.afterVersion ?? 0;
      const { changes, place } = await this.#untilChanges(request, context, encoder);
      const { version, ordinal, count, phase } = place;
      return {
        changes,
        token: encoder.tokenOf(place),
        version,
        isPartial: ordinal < count,
        isEnd: phase === 2,
      };
    } finally {
      await run.close();
    }
  }

  async #untilChanges(
    request: WatchRequest,
    context: RequestContext,
    encoder: EventEncoder,
  ): Promise<Step> {
    const { clock } = this.#rows;
    const { signal } = context;
    let endMs = pollEndMs(clock.monotonicMs(), Math.min(request.waitMs, CHANGES_WAIT_MS), context);
    let from = request.from === undefined ? undefined : encoder.resume(positionOf(request.from));
    const itemsMax = from === undefined ? 0 : Math.min(request.itemsMax, CURSOR_BATCH_MAX);
    const isOver = (): boolean => this.#isClosed || signal?.aborted === true;
    for (;;) {
      const seenTs = this.#rows.publishedTs;
      const step = await this.#step(from, itemsMax, encoder);
      const { place, isAll } = step;
      if (itemsMax === 0 || step.changes.length > 0 || place.phase === 2) return step;
      // A reader that has a part of a commit learns at once that this was all of it.
      if (step.beganWithin) endMs = -Infinity;
      if (clock.monotonicMs() >= endMs) return step;
      if (isAll) await this.#untilCommit(seenTs, endMs, signal);
      if (isOver()) return step;
      from = place;
    }
  }

  async #step(from: Position | undefined, itemsMax: number, encoder: EventEncoder): Promise<Step> {
    const read = await this.#reading.run(() => this.#read(from, itemsMax, encoder));
    const { start, found, place, isAll, heldBytes } = read;
    const step = { changes: [], place, isAll, beganWithin: start.ordinal < start.count };
    const held = this.#rows.sortSpace.memory.charge(COPIES * heldBytes);
    try {
      const shown = found.length > 0 && encoder.hide ? await encoder.hide(found) : found;
      if (itemsMax === 0 || start.phase !== 1)
        return { ...step, ...(await tellAll(start, shown, encoder)) };
      const end = { ...start, phase: 2 };
      return { ...step, changes: await encoder.invalidate(end), place: end };
    } finally {
      held.release();
    }
  }

  async #read(from: Position | undefined, itemsMax: number, encoder: EventEncoder): Promise<Read> {
    await this.#rows.budget.wait();
    const { memory } = this.#rows.sortSpace;
    const bytesMax =
      memory.usedBytes > memory.limitBytes / 2 ? SHORT_STEP_BYTES : CURSOR_BATCH_BYTES;
    const found: Found[] = [];
    let [heldBytes, passedBytes] = [0, 0];
    const view = this.#rows.view();
    try {
      const start = await locate(view, from, encoder.fromVersion);
      let [place, isAll] = [start, true];
      if (itemsMax === 0 || start.phase === 1) return { start, found, place, isAll, heldBytes };
      for await (const [after, change] of changesAfter(view, start)) {
        const bytes = bytesOf(change);
        place = after;
        const wanted = change && encoder.wanted(change, after);
        if (wanted !== undefined) {
          found.push([after, wanted]);
          heldBytes += bytes;
        }
        passedBytes += bytes;
        isAll = found.length < itemsMax && heldBytes < bytesMax && passedBytes < PASSED_BYTES_MAX;
        if (!isAll) break;
      }
      return { start, found, place, isAll, heldBytes };
    } finally {
      view.close();
    }
  }

  #untilCommit(seenTs: Timestamp, endMs: number, signal: CancelSignal | undefined): Promise<void> {
    const { clock, publishedTs } = this.#rows;
    if (publishedTs > seenTs || this.#isClosed || signal?.aborted === true)
      return Promise.resolve();
    return new Promise((resolve) => {
      const wake = (): void => {
        timer.cancel();
        ignore?.();
        signal?.removeEventListener("abort", wake);
        this.#waiting.delete(wake);
        resolve();
      };
      const timer = clock.schedule(Math.max(1, Math.ceil(endMs - clock.monotonicMs())), wake);
      const ignore = this.#source.onPublished?.(wake);
      signal?.addEventListener("abort", wake);
      this.#waiting.add(wake);
    });
  }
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
      if (changes.length > 0 && bytes > CURSOR_BATCH_BYTES)
        return { changes, place: before, isAll: false };
      changes.push(...told);
    }
    if (place.phase !== 0) return { changes, place, isAll: false };
    before = place;
  }
  return { changes };
}

function bytesOf(change: LoggedChange | RawChange | undefined): number {
  return CHANGE_BYTES + (change?.value?.length ?? 0) + (change?.previous?.length ?? 0);
}
