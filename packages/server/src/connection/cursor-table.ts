import { type Clock, FreshMap, assert } from "@kvs/env/internal";
import {
  type Batch,
  type Batches,
  type CursorCharge,
  type ItemWriter,
  protocolError,
} from "@kvs/protocol/internal";
import { MESSAGE_BYTES, STEPS_AHEAD } from "../follow/stream-messages.ts";
import { type ClientTransaction } from "./client-transaction.ts";

/**
 * A cursor that is idle for this long may have been abandoned. It is closed if its connection needs
 * its slot or its memory, so that abandoned cursors do not block new queries until they expire.
 */
const ABANDONED_MS = 60_000;
/** A full table whose newest cursor is younger than this has a burst of queries, which end soon. */
const BURST_MS = 1000;

/** The result that a cursor reads, and how its items are written. */
export interface CursorSource {
  readonly batches: Batches<never>;
  readonly format: ItemWriter;
  /** The transaction in whose queue its steps wait. */
  readonly transaction?: ClientTransaction | undefined;
  /** Whether the store keeps its log for the cursor, which then expires after `ABANDONED_MS`. */
  readonly holdsLog?: boolean;
  /** Whether the cursor sends the commit stream, whose reader pipelines its requests. */
  readonly isFeed?: boolean;
  readonly charge?: CursorCharge | undefined;
}

export interface CursorStep extends Batch<never> {
  readonly id: number;
  readonly format: ItemWriter;
}

interface OpenCursor {
  readonly source: CursorSource;
  /** Whether a step is running. */
  isBusy: boolean;
  /** Whether its first step has ended. Most queries end with that step. */
  hasBegun: boolean;
  lastUsedMs: number;
  /** The pipelined steps of a feed that have not ended: their number, and the last of them. */
  queue?: { count: number; last: Promise<unknown> };
}

export interface CursorTableOptions {
  readonly cursorsMax: number;
  /** How long a cursor stays open after the end of its last step. */
  readonly idleMs: number;
  readonly clock: Pick<Clock, "monotonicMs">;
}

/**
 * The open cursors of one connection. Ids count from 1, and none is used twice. A *step* reads the
 * next batch of a cursor's items. A cursor is removed when it reaches its end, fails, is closed, or
 * stays idle for too long. A later step fails with `CURSOR_EXPIRED`.
 */
export class CursorTable {
  readonly #options: CursorTableOptions;
  readonly #cursors = new FreshMap<number, OpenCursor>();
  #lastId = 0;
  #lastOpenedMs = -Infinity;

  constructor(options: CursorTableOptions) {
    this.#options = options;
  }

  get count(): number {
    return this.#cursors.size;
  }

  /** Whether any cursor is running a step, or has been used since that time. */
  isReadSince(sinceMs: number): boolean {
    return [...this.#cursors.values()].some((each) => each.isBusy || each.lastUsedMs >= sinceMs);
  }

  /**
   * Frees a slot if necessary, by closing an abandoned cursor. Call it before executing the query.
   *
   * @throws {KvsError} `TOO_MANY_CURSORS`.
   */
  makeRoom(nowMs: number): void {
    const { cursorsMax } = this.#options;
    if (this.#cursors.size < cursorsMax) return;
    if (this.#closeAbandoned(nowMs, "slot")) return;
    const isBurst =
      nowMs - this.#lastOpenedMs < BURST_MS ||
      [...this.#cursors.values()].some(({ hasBegun }) => !hasBegun);
    throw protocolError(
      "TOO_MANY_CURSORS",
      `this connection has reached its limit of ${cursorsMax} open cursors; ` +
        "read some to the end, or break out of their loops",
      { details: { cursorsMax, isBurst } },
    );
  }

  /** Closes the longest-abandoned cursor that frees what is needed. False if there is none. */
  #closeAbandoned(nowMs: number, needed: "slot" | "memory"): boolean {
    const [oldest] = [...this.#cursors]
      .filter(([, { source }]) => needed === "slot" || source.charge !== undefined)
      .filter(([, { isBusy, lastUsedMs }]) => !isBusy && nowMs - lastUsedMs >= ABANDONED_MS)
      .toSorted(([, left], [, right]) => left.lastUsedMs - right.lastUsedMs);
    if (oldest !== undefined) this.close(oldest[0]);
    return oldest !== undefined;
  }

  /** Charges a cursor's memory. Beyond the share, it closes abandoned cursors, or throws. */
  #chargeMemory(charge: CursorCharge, heldBytes: number): void {
    charge.hold(heldBytes);
    for (let refusal; (refusal = charge.refusal()) !== undefined;) {
      if (!this.#closeAbandoned(this.#options.clock.monotonicMs(), "memory")) throw refusal;
    }
  }

  /** Adds a cursor and returns its id. */
  open(source: CursorSource, nowMs: number): number {
    assert(this.#cursors.size < this.#options.cursorsMax, "there was room for the cursor");
    this.#lastId++;
    this.#lastOpenedMs = nowMs;
    this.#cursors.set(this.#lastId, { source, isBusy: false, hasBegun: false, lastUsedMs: nowMs });
    return this.#lastId;
  }

  /**
   * Reads the next batch of a cursor, and closes the cursor after its last batch or a failure.
   *
   * @throws {KvsError} `CURSOR_EXPIRED`; `MEMORY_LIMIT` beyond the share of the cursor's owner;
   *   `PROTOCOL_BAD_REQUEST` if another step of the cursor is running.
   */
  async step(id: number, bounds: StepBounds): Promise<CursorStep> {
    const cursor = this.#cursors.get(id);
    if (cursor === undefined) throw expiredError(id);
    if (cursor.isBusy) {
      const message = `cursor ${id} received a request while its previous request was still running`;
      throw protocolError("PROTOCOL_BAD_REQUEST", message, { details: { cursor: id } });
    }
    cursor.isBusy = true;
    try {
      const { batches, format, transaction, charge } = cursor.source;
      const waiting = bounds.pace?.(transaction);
      if (waiting !== undefined) {
        await waiting;
        if (!this.#cursors.has(id)) throw expiredError(id);
      }
      const { items, isEnd, heldBytes = 0 } = await batches.next(bounds.itemsMax, bounds.bytesMax);
      if (isEnd) this.close(id);
      else if (charge !== undefined) this.#chargeMemory(charge, heldBytes);
      return { id, items, isEnd, format };
    } catch (error) {
      this.close(id);
      throw error;
    } finally {
      cursor.isBusy = false;
      cursor.hasBegun = true;
      cursor.lastUsedMs = this.#options.clock.monotonicMs();
    }
  }

  /** Runs a feed's step after its earlier ones. At most `STEPS_AHEAD` may be queued or running. */
  queueStep(id: number): Promise<CursorStep> {
    const cursor = this.#cursors.get(id);
    if (cursor === undefined) throw expiredError(id);
    const queue = (cursor.queue ??= { count: 0, last: Promise.resolve() });
    if (cursor.source.isFeed !== true || queue.count >= STEPS_AHEAD) {
      const message = `only a FOLLOW cursor accepts pipelined requests, and at most ${STEPS_AHEAD} at a time`;
      throw protocolError("PROTOCOL_BAD_REQUEST", message, { details: { cursor: id } });
    }
    queue.count++;
    const step = queue.last.then(() => this.step(id, { itemsMax: 1, bytesMax: MESSAGE_BYTES }));
    const leave = (): number => queue.count--;
    queue.last = step.then(leave, leave);
    return step;
  }

  /** Closes a cursor, if it is open. */
  close(id: number): void {
    const cursor = this.#cursors.get(id);
    if (cursor === undefined) return;
    this.#cursors.delete(id);
    cursor.source.charge?.release();
    cursor.source.batches.close().catch(() => undefined); // a running step reports its own failure
  }

  /** Closes the cursors that have been idle for too long, and returns their number. */
  expire(nowMs: number): number {
    let count = 0;
    for (const [id, cursor] of this.#cursors) {
      const idleMs = Math.min(
        this.#options.idleMs,
        cursor.source.holdsLog ? ABANDONED_MS : Infinity,
      );
      if (cursor.isBusy || nowMs - cursor.lastUsedMs < idleMs) continue;
      this.close(id);
      count++;
    }
    return count;
  }

  closeAll(): void {
    for (const id of this.#cursors.keys()) this.close(id);
  }
}

export interface StepBounds {
  readonly itemsMax: number;
  readonly bytesMax: number;
  readonly pace?: Pace | undefined;
}

/**
 * Makes a request wait for its caller's rate limits. In a transaction, the wait joins the
 * transaction's queue. Otherwise it returns a promise if the request must wait.
 */
export type Pace = (transaction: ClientTransaction | undefined) => Promise<void> | undefined;

function expiredError(id: number): Error {
  return protocolError(
    "CURSOR_EXPIRED",
    `cursor ${id} is not open: it was closed, or was idle for too long; run the query again`,
    { details: { cursor: id } },
  );
}
