/**
 * Long answers, in pages. Each page has a cursor of its own, which works once. A caller who repeats a request after a lost
 * answer is therefore refused, and never skips a page without knowing.
 */
import {
  type DocumentValue,
  type ExtendedJson,
  decodeExact,
  decodeExactInto,
} from "@kvs/codec/internal";
import {
  BufferPool,
  type CancelSignal,
  type Environment,
  Semaphore,
  isKvsError,
  throwIfCanceled,
} from "@kvs/env/internal";
import {
  type Batch,
  type Batches,
  CURSORS_MAX,
  CURSOR_BATCH_BYTES,
  CURSOR_BATCH_DEFAULT,
  CURSOR_BATCH_MAX,
  type CursorCharge,
  FOUND_LIMITS,
  type FoundDocument,
  type GatewayCursorContext,
  type GatewayUse,
  type HttpCaller,
  OpenBatches,
  type ResultSink,
  protocolError,
  tooLateForHttp,
} from "@kvs/protocol/internal";
import type { Asked, Call } from "./call.ts";
import { type Held, Holdings } from "./holdings.ts";
import { JsonPage } from "./json-body.ts";
import { type Reply } from "./reply.ts";
import { type Fields, type Schema, described, listOf, output } from "./schema.ts";

/** A cursor keeps a snapshot, and no connection tells that its caller has gone. */
const IDLE_MS = 300_000;
/** A page is answered with what it has, so long before the deadline of its request. */
const LAST_STEP_MS = 10_000;

export const PAGE_SIZE: Fields = {
  pageSize: {
    type: "integer",
    minimum: 1,
    maximum: CURSOR_BATCH_MAX,
    description: `The maximum number of items per page. Default: ${CURSOR_BATCH_DEFAULT}.`,
  },
};

export function pageOf(item: Schema): Schema {
  const cursor = described(
    { type: ["string", "null"] },
    "Pass this to POST /v1/cursors/{cursor} to get the next page; null after the last page.",
  );
  return output({ items: listOf(item), cursor });
}

export function exactDocument({ id, data }: FoundDocument): DocumentValue {
  return id === undefined ? decodeExact(data, FOUND_LIMITS) : decodeExactInto(data, { _id: id });
}

/** Adds an item to a page. */
type Show<T> = (item: T, page: JsonPage) => void;

interface OpenCursor {
  readonly caller: HttpCaller;
  readonly use: GatewayUse;
  readonly batches: Batches<unknown>;
  readonly charge: CursorCharge | undefined;
  readonly show: Show<never>;
  readonly form: ExtendedJson;
  readonly pageSize: number;
  /** Holds the page that is being filled, which is the sink of the cursor's results. */
  readonly filling: { page: JsonPage | undefined };
}

interface WaitingCursor extends Held {
  /** Gives the cursor back, for its next page. */
  resume(): OpenCursor;
}

export class Cursors {
  readonly #environment: Environment;
  /** Each cursor that waits holds a slot. */
  readonly #slots = new Semaphore("httpCursors");
  readonly held: Holdings<WaitingCursor>;
  readonly buffers: BufferPool;

  constructor(environment: Environment) {
    this.#environment = environment;
    this.held = new Holdings(environment.random);
    this.buffers = new BufferPool(environment.memory?.limitBytes);
  }

  /** Answers with the first page of what `open` gives. */
  async first<T>(
    call: Call,
    open: (context: GatewayCursorContext) => Batches<T> | Promise<Batches<T>>,
    show: Show<T>,
  ): Promise<Reply> {
    const { caller, query, exchange } = call.asked;
    const pageSize = (query["pageSize"] ??
      call.body()["pageSize"] ??
      CURSOR_BATCH_DEFAULT) as number;
    const use = await caller.open(call.databaseName);
    const charge = exchange.newCursorCharge?.();
    const filling: OpenCursor["filling"] = { page: undefined };
    const results: ResultSink = {
      take: (bytes, from, to, id) => filling.page!.take(bytes, from, to, id),
    };
    let batches: Batches<T>;
    try {
      batches = new OpenBatches(open({ results, onCursorClosed: () => charge?.release() }));
    } catch (error) {
      use.release();
      throw error;
    }
    const cursor = { caller, use, batches, charge, show, form: call.form, pageSize, filling };
    return this.#page(call.asked, cursor, true);
  }

  /** @throws {KvsError} `CURSOR_EXPIRED`. */
  async next(asked: Asked, id: string): Promise<Reply> {
    if (this.held.find(asked.caller, id) === undefined) throw cursorGone();
    const cursor = this.held.take(asked.caller, id)!.resume();
    const { format: form = cursor.form, pageSize = cursor.pageSize } = asked.query;
    return this.#page(asked, { ...cursor, form, pageSize } as OpenCursor, false);
  }

  async #page({ exchange }: Asked, cursor: OpenCursor, isNew: boolean): Promise<Reply> {
    const { batches, show, form, pageSize, filling } = cursor;
    const { clock } = this.#environment;
    const page = new JsonPage(form, this.buffers);
    filling.page = page;
    let id: string | null = null;
    try {
      for (;;) {
        const leftBytes = CURSOR_BATCH_BYTES - page.byteLength;
        const batch = await nextInTime(batches, exchange.signal, pageSize - page.length, leftBytes);
        for (const item of batch.items) show(item as never, page);
        if (batch.isEnd) break;
        const isLate = clock.monotonicMs() + LAST_STEP_MS >= exchange.deadlineMs;
        if (page.length < pageSize && page.byteLength < CURSOR_BATCH_BYTES && !isLate) continue;
        await this.#hold(cursor, batch.heldBytes ?? 0);
        if (isNew) this.#makeRoom(cursor.caller, exchange.shareOwner);
        id = this.held.add(this.#waiting(cursor, exchange.shareOwner), exchange.nodeName);
        break;
      }
    } finally {
      filling.page = undefined;
      if (id === null) await close(cursor);
    }
    return page.finish({ cursor: id });
  }

  /** Many callers read a first page and never close its cursor. Refusing them would stop all their queries for minutes. */
  #makeRoom(caller: HttpCaller, owner: string | undefined): void {
    const ids = this.held.idsOf(caller);
    if (ids.length < CURSORS_MAX && this.#slots.hasRoom(owner)) return;
    if (ids.length === 0) {
      const { isShare, limit } = this.#slots.reachedLimit(owner);
      const problem = `${isShare ? owner! : "this node"} has reached its limit of ${limit}`;
      throw protocolError("TOO_MANY_CURSORS", `${problem} open HTTP cursors; try again later`);
    }
    void this.held.take(caller, ids[0]!)!.release();
  }

  /** Counts what a cursor keeps. Beyond the share, the caller's oldest give way. @throws {KvsError} `MEMORY_LIMIT`. */
  async #hold({ caller, charge }: OpenCursor, heldBytes: number): Promise<void> {
    charge?.hold(heldBytes);
    for (let refusal; (refusal = charge?.refusal()) !== undefined;) {
      const [oldest] = this.held.idsOf(caller);
      if (oldest === undefined) throw refusal;
      await this.held.take(caller, oldest)!.release();
    }
  }

  #waiting(cursor: OpenCursor, owner: string | undefined): WaitingCursor {
    const untilMs = this.#environment.clock.monotonicMs() + IDLE_MS;
    const slot = this.#slots.charge(owner);
    const resume = (): OpenCursor => {
      slot.release();
      return cursor;
    };
    const isOver = (nowMs: number): boolean => nowMs >= untilMs;
    return { caller: cursor.caller, isOver, resume, release: () => close(resume()) };
  }
}

/** One step may be all of a query, such as a sort. It ends with `HttpExchange.signal`. */
export async function nextInTime<T>(
  batches: Batches<T>,
  signal: CancelSignal,
  itemsMax: number,
  bytesMax: number,
): Promise<Batch<T>> {
  const end = (): void => void batches.close().catch(() => undefined);
  signal.addEventListener("abort", end);
  try {
    throwIfCanceled(signal);
    const batch = await batches.next(itemsMax, bytesMax);
    throwIfCanceled(signal); // a step that was closed may look like the last one
    return batch;
  } catch (error) {
    if (!signal.aborted || !isKvsError(error)) throw error;
    throw isKvsError(signal.reason, "CANCELED") ? signal.reason : tooLateForHttp();
  } finally {
    signal.removeEventListener("abort", end);
  }
}

async function close({ batches, use, charge }: OpenCursor): Promise<void> {
  charge?.release();
  await batches.close().catch(() => undefined); // what cannot be closed has ended with its store
  use.release();
}

export function cursorGone(): Error {
  const message =
    "cursor not found for this caller: it was already used, was idle for 5 minutes, was evicted by newer cursors, " +
    "or its node has stopped; run the query again";
  return protocolError("CURSOR_EXPIRED", message);
}
