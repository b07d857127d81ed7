import { AssertionFailure, type KvsError, LONG_FRAME_BYTES, assert } from "@kvs/env/internal";
import {
  type FeedMessage,
  type FrameWriter,
  type ItemWriter,
  type LiveAnswer,
  NO_REQUEST,
  REQUEST_KINDS,
  type RequestKind,
  isPoll,
  protocolError,
  toKvsError,
  writeError,
} from "@kvs/protocol/internal";
import type { ClientRequest, ExchangeDependencies } from "./exchange.ts";
import { type InFlight } from "./in-flight-list.ts";
import { type RequestGate, isAutocommitWrite, timeoutError } from "./request-gate.ts";

/** Writes the fields of a response. */
export interface ResponseWriter<T> {
  /** The number of fields that `write` writes. */
  readonly fields: number;
  write(frame: FrameWriter, value: T): void;
  /** The format of the items in a cursor's step, which decides whether they may be compressed. */
  itemsOf?(value: T): ItemWriter;
  /** The message of the commit stream with which the response ends. */
  messageOf?(value: T): FeedMessage | undefined;
}

/** Executes a `live` or `liveAll` request. */
export type Poll = () => Promise<LiveAnswer | readonly LiveAnswer[]>;

/** A read whose result was dropped, and that `reread` executes again. */
interface PostponedRead {
  readonly request: InFlight;
  readonly writer: ResponseWriter<unknown>;
  readonly reread: () => unknown;
}

const NO_COUNTS: readonly number[] = Array.from({ length: 128 }, () => 0);

/**
 * Writes the responses of one connection to its outbox, at once or when their promises settle.
 *
 * Thousands of reads may begin before the first long value shows that the client does not keep up.
 * Their responses would fill the memory budget, and the long reads of all other clients would wait.
 * Such reads are postponed: their results are dropped, and read again one by one as the client
 * takes its responses.
 *
 * 1. A postponed read of a value sees no write that the connection has begun after the read. So a
 *    read is not postponed once such a write has begun, and no request begins while `isCatchingUp`.
 * 2. A request that has timed out stays in flight until its promise settles, but gets no second
 *    response.
 */
export class Responder {
  /** The number of requests that have been given to one of the `respond` methods. */
  acceptedCount = 0;
  readonly #deps: ExchangeDependencies;
  readonly #gate: RequestGate;
  /** The number of writes that the connection has begun. */
  #writeCount = 0;
  readonly #postponed: PostponedRead[] = [];
  #isRereading = false;
  #isAbandoned = false;
  /** By request code: the requests of the current slice, and those with an immediate result. */
  readonly #begunCounts: number[] = NO_COUNTS.slice();
  readonly #immediateCounts: number[] = NO_COUNTS.slice();

  constructor(deps: ExchangeDependencies, gate: RequestGate) {
    this.#deps = deps;
    this.#gate = gate;
  }

  /** Whether any postponed read still lacks its response. */
  get isCatchingUp(): boolean {
    return this.#isRereading || this.#postponed.length > 0;
  }

  /** Call it for each request that the gate has admitted, before its handler runs. */
  noteBegin(kind: RequestKind): void {
    assert(!this.isCatchingUp, "no request begins while a read is postponed");
    if (kind.isWrite) this.#writeCount++;
    this.#begunCounts[kind.code]!++;
  }

  /** Responds at once. */
  respond<T>({ header }: ClientRequest, value: T, writer: ResponseWriter<T>): void {
    this.#write(header.id, header.kind, value, writer);
    this.#immediateCounts[header.kind.code]!++;
    this.acceptedCount++;
  }

  /** Responds when the promise settles. `cancel` stops the work if nobody waits for it any more. */
  respondLater<T>(
    request: ClientRequest,
    promise: Promise<T>,
    writer: ResponseWriter<T>,
    cancel?: () => void,
  ): void {
    const inFlight = this.#enter(request, cancel);
    promise.then(
      (value) => this.#succeed(inFlight, value, writer),
      (error: unknown) => this.#fail(inFlight, error),
    );
  }

  /** As `respondLater`, for a read of one value, which may be postponed. */
  respondToRead<T>(
    request: ClientRequest,
    promise: Promise<T>,
    writer: ResponseWriter<T>,
    reread: () => T | Promise<T>,
  ): void {
    const inFlight = this.#enter(request, undefined);
    const writeCount = this.#writeCount;
    promise.then(
      (value) => {
        const mayWait = this.#deps.outbox.isOverfull && writeCount === this.#writeCount;
        if (mayWait && !this.#isAbandoned && this.#isLong(value, writer)) {
          this.#postponed.push({ request: inFlight, writer, reread });
        } else this.#succeed(inFlight, value, writer);
      },
      (error: unknown) => this.#fail(inFlight, error),
    );
  }

  /** Executes the poll of a live query, which may be postponed, and responds when it settles. */
  respondToPoll(
    request: ClientRequest,
    poll: Poll,
    writer: ResponseWriter<unknown>,
    cancel: () => void,
  ): void {
    const promise = poll();
    const inFlight = this.#enter(request, cancel);
    const { throttle } = this.#gate;
    promise.then(
      (value) => {
        const results = "steps" in value ? [value] : value;
        if (!results.some(({ isWhole }) => isWhole)) throttle?.refundRequest();
        // Many subscribers on one connection may need the same long result at once.
        const mayWait =
          results.some(({ steps }) => steps.length > 0) && this.#deps.outbox.isOverfull;
        if (mayWait && !this.#isAbandoned && this.#isLong(value, writer)) {
          this.#postponed.push({ request: inFlight, writer, reread: poll });
        } else this.#succeed(inFlight, value, writer);
      },
      (error: unknown) => this.#fail(inFlight, error),
    );
  }

  /** Responds with an error. `sequence` is `ClientRequest.sequence`. */
  refuse(id: number, error: KvsError, sequence = 0): void {
    if (sequence !== 0) this.#gate.retryOrder.noteRefusal(sequence, error);
    this.#deps.metrics.error(error.code);
    writeError(this.#deps.outbox.writer(), id, error);
  }

  /** Copies what outlasts the request's beginning, so that nothing here keeps its frame alive. */
  #enter(request: ClientRequest, cancel: (() => void) | undefined): InFlight {
    const { header, frame } = request;
    const inFlight: InFlight = {
      id: header.id,
      kind: header.kind,
      sequence: request.sequence,
      bytes: frame.reader.messageBytes,
      arrivedMs: frame.arrivedMs,
      deadlineMs: frame.arrivedMs + header.timeoutMs,
      transaction: request.transaction,
      reservation: frame.reservation?.hold(),
      cancel,
      isTimedOut: false,
      previous: undefined,
      next: undefined,
    };
    this.#gate.enter(inFlight);
    this.acceptedCount++;
    return inFlight;
  }

  #leave(request: InFlight): void {
    const nowMs = this.#deps.clock.monotonicMs();
    this.#gate.leave(request, nowMs);
    request.reservation?.release();
    this.#deps.metrics.took(request.kind, nowMs - request.arrivedMs, 1);
  }

  #succeed<T>(request: InFlight, value: T, writer: ResponseWriter<T>): void {
    this.#leave(request);
    if (isAutocommitWrite(request.kind)) this.#gate.margin.noteSuccess();
    if (!request.isTimedOut) {
      try {
        this.#write(request.id, request.kind, value, writer);
      } catch (error) {
        this.#deps.outbox.abort();
        if (error instanceof AssertionFailure) this.#deps.crash(error);
        else this.refuse(request.id, encodingError(request.kind, error));
      }
    }
    // One commit may end thousands of polls, whose responses are sent at the end of the turn.
    this.#deps.settled(isPoll(request.kind));
  }

  #fail(request: InFlight, error: unknown): void {
    this.#leave(request);
    if (error instanceof AssertionFailure) {
      this.#deps.crash(error);
      return;
    }
    const known = toKvsError(error, request.kind.isWrite ? "unknown" : "none");
    if (!request.isTimedOut) this.refuse(request.id, known, request.sequence);
    this.#deps.settled();
  }

  #write<T>(id: number, kind: RequestKind, value: T, writer: ResponseWriter<T>): void {
    const frame = this.#deps.outbox.writer();
    frame.beginResponse(writer.fields, id);
    writer.write(frame, value);
    frame.end();
    const { compression } = this.#deps.outbox;
    compression?.noteAnswer(frame, writer.itemsOf?.(value) ?? writer, writer.messageOf?.(value));
    this.#gate.chargeResponse(kind, frame.sizeBytes - frame.messageFrom);
  }

  /** Measures a response by writing it, and then takes it back. */
  #isLong<T>(value: T, writer: ResponseWriter<T>): boolean {
    const frame = this.#deps.outbox.writer();
    const before = frame.sizeBytes;
    try {
      frame.beginResponse(writer.fields, NO_REQUEST);
      writer.write(frame, value);
      return frame.sizeBytes - before > LONG_FRAME_BYTES;
    } catch {
      return false; // `#succeed` meets the same error, and reports it
    } finally {
      frame.abort();
    }
  }

  /** Executes the next postponed read, if the client has taken its earlier responses. */
  catchUp(): void {
    const { outbox } = this.#deps;
    if (this.#isRereading || outbox.isBlocked || outbox.isBeyondShare()) return;
    const next = this.#postponed.shift();
    if (next === undefined) return;
    this.#isRereading = true;
    void this.#reread(next);
  }

  async #reread({ request, writer, reread }: PostponedRead): Promise<void> {
    try {
      await this.#deps.budget.wait();
      // A synchronous result is a view of a page, so it must be written before any `await`.
      const found = request.isTimedOut ? undefined : reread();
      const value: unknown = found instanceof Promise ? await found : found;
      this.#isRereading = false;
      this.#succeed(request, value, writer);
    } catch (error) {
      this.#isRereading = false;
      this.#fail(request, error);
    }
    this.#deps.outbox.flush(); // only sending shows whether the client keeps up
    this.catchUp();
  }

  /** Responds with `DEADLINE_EXCEEDED` to the requests in flight whose client has timed out. */
  failExpired(nowMs: number): void {
    for (const request of this.#gate.inFlight.toArray()) {
      if (request.isTimedOut || nowMs < request.deadlineMs) continue;
      request.isTimedOut = true;
      this.refuse(request.id, timeoutError(request.kind.isWrite ? "unknown" : "none"));
      request.cancel?.();
      // The client could no longer know what the transaction has written.
      request.transaction?.rollback().catch(() => undefined);
    }
  }

  /** Drops the postponed reads, and postpones no more, because the connection has ended. */
  abandon(): void {
    this.#isAbandoned = true;
    for (const { request } of this.#postponed.splice(0)) this.#leave(request);
  }

  /** Adds the requests of a slice to the metrics together, which saves a clock reading for each. */
  recordSlice(arrivedMs: number): void {
    const { metrics, clock } = this.#deps;
    const tookMs = clock.monotonicMs() - arrivedMs;
    for (const kind of REQUEST_KINDS) {
      const begun = this.#begunCounts[kind.code]!;
      if (begun === 0) continue;
      metrics.requests(kind, begun);
      const immediate = this.#immediateCounts[kind.code]!;
      if (immediate > 0) metrics.took(kind, tookMs, immediate);
      this.#begunCounts[kind.code] = 0;
      this.#immediateCounts[kind.code] = 0;
    }
  }
}

/** The error for a request that was executed, but whose response cannot be encoded. */
function encodingError(kind: RequestKind, cause: unknown): KvsError {
  const message = `the response to the request "${kind.name}" could not be encoded`;
  return protocolError("INTERNAL", message, { outcome: kind.isWrite ? "applied" : "none", cause });
}
