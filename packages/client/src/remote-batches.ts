import { ManyFields, throwIfCanceled } from "@kvs/env/internal";
import {
  type Batch,
  type Batches,
  CURSOR_BATCH_BYTES,
  CURSOR_BATCH_MAX,
  type DataRequest,
  type FrameReader,
  type FrameWriter,
  REQUEST_FORMATS,
  RequestCode,
  type RequestFormat,
  type RequestKind,
  requestKind,
} from "@kvs/protocol/internal";
import { type Channel } from "./channel.ts";
import { type ResponseReader } from "./pending-request.ts";
import { type RequestPath, sendRaw } from "./request-path.ts";

const NEXT = requestKind(RequestCode.CURSOR_NEXT)!;
const CLOSE = requestKind(RequestCode.CURSOR_CLOSE)!;

/** One batch from a cursor on the server. */
interface Step<I> {
  readonly items: readonly I[];
  /** The server's id of the cursor; 0 after the last step. */
  readonly cursor: number;
  /** Where the cursor lives. */
  readonly channel: Channel;
  /** The encoded size of the items. */
  readonly bytes: number;
}

/** Decodes the items of a step. */
export interface ItemReader<I> {
  /** The number of array elements in the response that make one item. */
  readonly elements: number;
  readonly read: (reader: FrameReader) => I;
}

/** The most bytes to prefetch when a server shuts down. Most results fit completely. */
const PREFETCH_BYTES_MAX: number = 64 << 20;
/** If the previous step was requested this long ago, the reader or the query counts as slow. */
const SLOW_STEP_MS = 1000;

/**
 * A long result that the server sends in steps.
 *
 * Each step costs a round trip. So the steps of a fast reader double, up to one batch for each
 * millisecond of the round trip, which is about the time that a batch takes to make. A slow reader
 * fetches one batch for each batch that it takes, or its cursor would expire while it works through
 * a large step. Steps do not grow in a transaction, where every item that is read can conflict.
 *
 * The cursor reads a snapshot that other nodes may not have, so it cannot continue elsewhere. When
 * its server begins to shut down, the client prefetches the rest and serves it from memory.
 */
export class RemoteBatches<I> extends ManyFields implements Batches<I> {
  readonly isRepeatable: boolean;
  readonly #path: RequestPath;
  readonly #request: DataRequest;
  readonly #items: ItemReader<I>;
  /** Where the cursor lives; unset before the first step. */
  #channel: Channel | undefined;
  /** The server's id of the cursor while it is open, and otherwise 0. A failed step closes it. */
  #cursor = 0;
  /** Batches that were fetched and not yet returned. */
  readonly #prefetched: (readonly I[])[] = [];
  /** The bytes fetched since `#prefetched` was last empty, or the server began to shut down. */
  #prefetchedBytes = 0;
  /** The number of batches in the latest step, and when that step was requested. */
  #stepBatches = 1;
  #stepMs = 0;
  /** Whether the reader has asked for fewer bytes than a step may have. */
  #wantsShortSteps = false;
  #failure: { readonly error: unknown } | undefined;
  #reading: Promise<void> | undefined;
  #isClosed = false;
  #unsubscribe: () => void = nothing;

  constructor(path: RequestPath, request: DataRequest, items: ItemReader<I>) {
    super();
    this.isRepeatable = path.isRepeatable;
    this.#path = path;
    this.#request = request;
    this.#items = items;
  }

  async next(itemsMax: number, bytesMax: number): Promise<Batch<I>> {
    this.#wantsShortSteps = bytesMax < CURSOR_BATCH_BYTES;
    if (this.#channel === undefined) await this.#open(itemsMax);
    else if (this.#cursor !== 0 && (this.#prefetched.length === 0 || this.#isSlow))
      await this.#read(itemsMax);
    const { loginEnd } = this.#path.pinned;
    throwIfCanceled(loginEnd);
    const items = this.#prefetched.shift();
    if (this.#prefetched.length === 0) this.#prefetchedBytes = 0;
    if (items === undefined && this.#failure !== undefined) throw this.#failure.error;
    const isMore = this.#prefetched.length > 0 || this.#cursor !== 0 || this.#failure !== undefined;
    return { items: items ?? [], isEnd: !isMore, loginEnd };
  }

  /** Prefetches a step. Resolves once the request is sent, which a busy caller would delay. */
  readAhead(itemsMax: number): Promise<void> | undefined {
    if (this.#cursor === 0 || this.#prefetched.length > 0) return undefined;
    void this.#read(itemsMax);
    return this.#path.pinned.endOfTurn();
  }

  /** Does not wait for the server: if the request is lost, the cursor expires. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#unsubscribe();
    if (this.#cursor === 0) return;
    const closed = this.#sendOnCursor(CLOSE, (frame) => frame.nil(), nothing);
    this.#cursor = 0;
    closed.catch(nothing);
  }

  get #isSlow(): boolean {
    return this.#path.pinned.nowMs() - this.#stepMs >= SLOW_STEP_MS;
  }

  async #open(itemsMax: number): Promise<void> {
    const format = REQUEST_FORMATS[this.#request.type] as unknown as RequestFormat;
    const { kind, write, afterItemsMax } = format;
    const fields = format.fields + 1 + (afterItemsMax?.fields ?? 0);
    const writeAll = (frame: FrameWriter): void => {
      write(frame, this.#request);
      frame.uint(itemsMax);
      afterItemsMax?.write(frame, this.#request);
    };
    const first = await sendRaw(this.#path, kind, fields, this.#readStep, writeAll);
    this.#channel = first.channel;
    this.#cursor = first.cursor;
    this.#prefetched.push(first.items);
    if (this.#isClosed) await this.close();
    else if (this.#cursor !== 0) {
      this.#stepMs = this.#path.pinned.nowMs();
      this.#unsubscribe = first.channel.onDraining(() => void this.#readRest(itemsMax));
    }
  }

  async #readRest(itemsMax: number): Promise<void> {
    this.#prefetchedBytes = 0;
    while (this.#cursor !== 0 && this.#prefetchedBytes < PREFETCH_BYTES_MAX)
      await this.#read(itemsMax);
  }

  /** Fetches one step. Concurrent callers share the request. */
  #read(itemsMax: number): Promise<void> {
    this.#reading ??= this.#readNext(itemsMax).finally(() => {
      this.#reading = undefined;
    });
    return this.#reading;
  }

  async #readNext(itemsMax: number): Promise<void> {
    const { roundTripMs } = this.#channel!;
    const mayGrow = this.isRepeatable && !this.#wantsShortSteps && !this.#isSlow;
    const batchesMax = mayGrow ? Math.max(1, Math.floor(roundTripMs)) : 1;
    this.#stepBatches = Math.min(2 * this.#stepBatches, batchesMax);
    this.#stepMs = this.#path.pinned.nowMs();
    const count = Math.min(this.#stepBatches * itemsMax, CURSOR_BATCH_MAX);
    try {
      const step = await this.#sendOnCursor(NEXT, (frame) => frame.uint(count), this.#readStep);
      for (let at = 0; at < step.items.length; at += itemsMax)
        this.#prefetched.push(step.items.slice(at, at + itemsMax));
      this.#prefetchedBytes += step.bytes;
      if (this.#cursor !== 0) this.#cursor = step.cursor; // otherwise it was closed meanwhile
    } catch (error) {
      this.#cursor = 0;
      this.#failure = { error };
    }
  }

  readonly #readStep = (reader: FrameReader, channel: Channel): Step<I> => {
    const cursor = reader.uint();
    const { elements, read } = this.#items;
    const items: I[] = [];
    for (let left = reader.array(); left >= elements; left -= elements) items.push(read(reader));
    return { cursor, channel, items, bytes: reader.messageBytes };
  };

  /** Sends a request with two fields: the cursor's id, and what `write` writes. */
  #sendOnCursor<R>(
    kind: RequestKind,
    write: (frame: FrameWriter) => void,
    read: ResponseReader<R>,
  ): Promise<R> {
    const { pinned } = this.#path;
    const channel = this.#channel!;
    try {
      const frame = pinned.beginOn(channel, kind, 2);
      frame.uint(this.#cursor);
      write(frame);
    } catch (error) {
      pinned.abortOn(channel);
      return Promise.reject(error);
    }
    return pinned.submitOn(channel, kind, read);
  }
}

function nothing(): void {}
