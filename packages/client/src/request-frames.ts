import { assert, isKvsError } from "@kvs/env/internal";
import {
  FRAME_TARGET_BYTES,
  FrameWriter,
  RequestCode,
  type RequestKind,
} from "@kvs/protocol/internal";
import { type PendingRequest, byCallOrder } from "./pending-request.ts";
import { type WriteSession } from "./write-session.ts";

/** A frame that was queued for this long is rewritten with its requests' remaining timeouts. */
const STALE_MS = 50;
/** A numbered write is wrapped in a ONCE request, which puts this many fields before its own. */
export const ONCE_FIELDS = 5;

export interface RequestFrame {
  readonly bytes: Uint8Array;
  readonly requests: readonly PendingRequest[];
  readonly startedMs: number;
  /** The session id in its numbered writes: 0 if unset or mixed, `undefined` without any. */
  readonly session: number | undefined;
}

/**
 * A lane: it packs requests into frames, and queues the frames in order until dispatcher.ts takes
 * them for a channel.
 *
 *   begin, end, add ──▶ the frame being filled ──(finishFrame)──▶ queue ──(take)──▶ dispatcher.ts
 *
 * A request that fails before its frame is sent is removed from the frame. It must not execute
 * after its caller was told that it had no effect.
 */
export class RequestFrames {
  readonly #writer = new FrameWriter();
  readonly #session: WriteSession;
  /** Whether the request between `begin` and `add` is a numbered write. */
  #isNumbered = false;
  /** The requests in `#writer`, and when the first of them was added. */
  #filling: PendingRequest[] = [];
  #startedMs = 0;
  /** The `RequestFrame.session` of the frame being filled. */
  #fillingSession: number | undefined;
  #queue: RequestFrame[] = [];

  constructor(session: WriteSession) {
    this.#session = session;
  }

  /** Whether a frame is queued. Drops leading frames whose requests no longer need sending. */
  hasQueued(nowMs: number): boolean {
    const queued = this.#queue;
    while (queued.length > 0) {
      if (queued[0]!.requests.some((request) => needsSending(request, nowMs))) break;
      queued.shift();
    }
    return queued.length > 0;
  }

  /** Whether the oldest frame has numbered writes. Call `hasQueued` first. */
  get needsSession(): boolean {
    return this.#queue[0]?.session !== undefined;
  }

  get isFilling(): boolean {
    return this.#filling.length > 0;
  }

  /** The number of requests in the frame being filled. */
  get count(): number {
    return this.#filling.length;
  }

  /** Whether the frame being filled is worth sending before the turn ends. */
  get isLarge(): boolean {
    return this.#writer.sizeBytes >= FRAME_TARGET_BYTES;
  }

  /** When the first request was added to the frame being filled. */
  get startedMs(): number {
    return this.#startedMs;
  }

  /** Begins a request, numbered by write-session.ts if asked. Call `end` or `abort` next. */
  begin(
    kind: RequestKind,
    fields: number,
    { id, timeoutMs, isNumbered }: { id: number; timeoutMs: number; isNumbered: boolean },
  ): FrameWriter {
    if (this.#writer.isFull) this.finishFrame();
    this.#isNumbered = isNumbered;
    if (isNumbered) {
      this.#writer.beginRequest(fields + ONCE_FIELDS, id, RequestCode.ONCE, timeoutMs);
      this.#session.writeNumber(this.#writer, kind.code);
    } else {
      this.#writer.beginRequest(fields, id, kind.code, timeoutMs);
    }
    return this.#writer;
  }

  /** Discards the unfinished request, if any. Returns whether to retry it in a new frame. */
  abort(error?: unknown): boolean {
    this.#writer.abort();
    if (!isKvsError(error, "CODEC_TOO_LARGE") || !this.isFilling) return false;
    this.finishFrame();
    return true;
  }

  /** Ends the request that was begun. Call `add` next. */
  end(): void {
    this.#writer.end();
  }

  /** Registers the request that was just written. */
  add(request: PendingRequest, nowMs: number): void {
    if (this.#isNumbered) this.#session.track(request);
    this.#place(request, nowMs);
  }

  #place(request: PendingRequest, nowMs: number): void {
    if (this.#filling.length === 0) this.#startedMs = nowMs;
    request.frame = undefined;
    request.from = this.#writer.messageFrom;
    request.to = this.#writer.sizeBytes;
    this.#filling.push(request);
    if (!request.isNumbered) return;
    const { id } = this.#session;
    this.#fillingSession = (this.#fillingSession ?? id) === id ? id : 0;
  }

  /** Copies a request from its previous frame into the frame being filled. */
  addRetry(request: PendingRequest, nowMs: number): void {
    const { frame, from, to } = request;
    assert(frame !== undefined, "only what was in a frame is written again");
    if (this.#writer.isFull) this.finishFrame();
    const leftMs = Math.ceil(request.deadlineMs - nowMs);
    this.#writer.copyRequest(frame, from, to, leftMs);
    renumber(this.#writer, request, this.#session);
    this.#place(request, nowMs);
  }

  /** Merges retries with the queued requests, and packs them all into new frames in call order. */
  insertInOrder(requests: readonly PendingRequest[], nowMs: number): void {
    this.finishFrame();
    const queued = this.#queue.splice(0).flatMap((frame) => frame.requests);
    for (const request of [...requests, ...queued].toSorted(byCallOrder)) {
      if (!needsSending(request, nowMs)) continue;
      if (this.isLarge || request.sizeBytes >= FRAME_TARGET_BYTES) this.finishFrame();
      this.addRetry(request, nowMs);
    }
    this.finishFrame();
  }

  /** Moves the frame being filled to the queue, unless it is empty. */
  finishFrame(): void {
    if (this.#filling.length === 0) return;
    const bytes = this.#writer.take();
    const requests = this.#filling;
    this.#filling = [];
    for (const request of requests) request.frame = bytes;
    this.#queue.push({
      bytes,
      requests,
      startedMs: this.#startedMs,
      session: this.#fillingSession,
    });
    this.#fillingSession = undefined;
  }

  /** Whether the oldest frame has the poll of a live query. Call `hasQueued` first. */
  get hasPoll(): boolean {
    return this.#queue[0]!.requests.some(
      ({ kind }) => kind.code === RequestCode.LIVE || kind.code === RequestCode.LIVE_ALL,
    );
  }

  /** Dequeues the oldest frame. Call `hasQueued` first, with the same `nowMs`. */
  take(nowMs: number): RequestFrame {
    const frame = this.#queue.shift();
    assert(frame !== undefined, "a frame is taken that waits");
    return refresh(frame, nowMs, this.#session);
  }
}

/** Drops a frame's settled and overdue requests, and updates the timeouts and session ids. */
function refresh(frame: RequestFrame, nowMs: number, session: WriteSession): RequestFrame {
  const isOfSession = frame.session === undefined || frame.session === session.id;
  const isFresh = isOfSession && nowMs - frame.startedMs < STALE_MS;
  if (isFresh && frame.requests.every((request) => !request.isSettled)) return frame;
  const writer = new FrameWriter();
  const requests = frame.requests.filter((request) => needsSending(request, nowMs));
  for (const request of requests) {
    const leftMs = Math.ceil(request.deadlineMs - nowMs);
    writer.copyRequest(frame.bytes, request.from, request.to, leftMs);
    renumber(writer, request, session);
    request.from = writer.messageFrom;
    request.to = writer.sizeBytes;
  }
  const bytes = writer.take();
  for (const request of requests) request.frame = bytes;
  return { bytes, requests, startedMs: nowMs, session: frame.session && session.id };
}

/** Whether a request must still be sent. The sweep timer rejects overdue ones. */
export function needsSending({ isSettled, deadlineMs }: PendingRequest, nowMs: number): boolean {
  return !isSettled && deadlineMs > nowMs;
}

/**
 * Gives a copied write its current session id, unless it is in doubt: only the session in which it
 * was sent knows its outcome.
 */
function renumber(writer: FrameWriter, request: PendingRequest, session: WriteSession): void {
  const { isNumbered, isInDoubt, sequence } = request;
  assert(isNumbered || !isInDoubt, "only a numbered write is resent in doubt");
  if (isNumbered) writer.renumber(isInDoubt, isInDoubt ? undefined : session.idOf(sequence));
}
