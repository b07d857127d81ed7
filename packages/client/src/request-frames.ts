import { assert, isKvsError } from "@kvs/env/internal";
import {
  FRAME_TARGET_BYTES,
  FrameWriter,
  RequestCode,
  type RequestKind,
} from "@kvs/protocol/internal";
import { type PendingRequest, byCall } from "./pending-request.ts";
import { type WriteSession } from "./write-session.ts";

/** A frame that waited longer than this for a connection gets new deadlines. */
const STALE_MS = 50;
/** The fields of a ONCE that precede those of its request. */
export const ONCE_FIELDS = 5;

/** A frame, and the requests in it. */
export interface RequestFrame {
  readonly bytes: Uint8Array;
  readonly requests: readonly PendingRequest[];
  readonly madeMs: number;
  /** The session that its writes were numbered for; `undefined` if it has none with a number. */
  readonly session: number | undefined;
}

/**
 * Packs requests into frames, and queues the frames in order until a connection is ready.
 *
 * A request that fails before its frame is sent is removed from the frame. It must not execute after its caller was
 * told that it had no effect.
 */
export class RequestFrames {
  readonly #writer = new FrameWriter();
  readonly #session: WriteSession;
  #isNumbered = false;
  /** Requests of the frame being filled, and when the first of them came. */
  #written: PendingRequest[] = [];
  #writtenMs = 0;
  /** The session of its numbered writes; 0 if they belong to different sessions. */
  #writtenSession: number | undefined;
  #waiting: RequestFrame[] = [];

  constructor(session: WriteSession) {
    this.#session = session;
  }

  /** Whether a frame waits for a connection; drops frames whose requests are all settled or overdue. */
  isWaiting(nowMs: number): boolean {
    const waiting = this.#waiting;
    while (waiting.length > 0) {
      if (waiting[0]!.requests.some((request) => isDue(request, nowMs))) break;
      waiting.shift();
    }
    return waiting.length > 0;
  }

  /** Whether the next frame has writes with numbers. */
  get needsSession(): boolean {
    return this.#waiting[0]?.session !== undefined;
  }

  /** Whether the frame being filled holds requests. */
  get isFilling(): boolean {
    return this.#written.length > 0;
  }

  /** The requests in the frame being filled. */
  get count(): number {
    return this.#written.length;
  }

  /** Whether the frame being filled is worth sending before the turn ends. */
  get isLarge(): boolean {
    return this.#writer.sizeBytes >= FRAME_TARGET_BYTES;
  }

  /** When the first request of the frame being filled came. */
  get writtenMs(): number {
    return this.#writtenMs;
  }

  /** Begins a request; its fields follow, then `end` and `add`, or `abort`. */
  begin(
    kind: RequestKind,
    fields: number,
    { id, timeoutMs, isNumbered }: { id: number; timeoutMs: number; isNumbered: boolean },
  ): FrameWriter {
    if (this.#writer.isFull) this.cut();
    this.#isNumbered = isNumbered;
    if (isNumbered) {
      this.#writer.beginRequest(fields + ONCE_FIELDS, id, RequestCode.ONCE, timeoutMs);
      this.#session.writeNext(this.#writer, kind.code);
    } else {
      this.#writer.beginRequest(fields, id, kind.code, timeoutMs);
    }
    return this.#writer;
  }

  /** Discards the unfinished request, if any. Returns whether to retry it in a new frame. */
  abort(error?: unknown): boolean {
    this.#writer.abort();
    if (!isKvsError(error, "CODEC_TOO_LARGE") || !this.isFilling) return false;
    this.cut();
    return true;
  }

  /** Ends the request that was begun. */
  end(): void {
    this.#writer.end();
  }

  /** Registers the request that was just written. */
  add(request: PendingRequest, nowMs: number): void {
    if (this.#isNumbered) this.#session.note(request);
    this.#place(request, nowMs);
  }

  #place(request: PendingRequest, nowMs: number): void {
    if (this.#written.length === 0) this.#writtenMs = nowMs;
    request.frame = undefined;
    request.from = this.#writer.messageFrom;
    request.to = this.#writer.sizeBytes;
    this.#written.push(request);
    if (!request.isNumbered) return;
    const { id } = this.#session;
    this.#writtenSession = (this.#writtenSession ?? id) === id ? id : 0;
  }

  /** Writes a request once more. */
  addAgain(request: PendingRequest, nowMs: number): void {
    const { frame, from, to } = request;
    assert(frame !== undefined, "only what was in a frame is written again");
    if (this.#writer.isFull) this.cut();
    const leftMs = Math.ceil(request.deadlineMs - nowMs);
    this.#writer.copyRequest(frame, from, to, leftMs);
    renumber(this.#writer, request, this.#session);
    this.#place(request, nowMs);
  }

  /** Writes requests once more, and sorts them among those that wait, in the order of the calls. */
  insert(requests: readonly PendingRequest[], nowMs: number): void {
    this.cut();
    const waiting = this.#waiting.splice(0).flatMap((frame) => frame.requests);
    for (const request of [...requests, ...waiting].toSorted(byCall)) {
      if (!isDue(request, nowMs)) continue;
      if (this.isLarge || request.sizeBytes >= FRAME_TARGET_BYTES) this.cut();
      this.addAgain(request, nowMs);
    }
    this.cut();
  }

  /** Ends the current frame and queues it. */
  cut(): void {
    if (this.#written.length === 0) return;
    const bytes = this.#writer.take();
    const requests = this.#written;
    this.#written = [];
    for (const request of requests) request.frame = bytes;
    this.#waiting.push({
      bytes,
      requests,
      madeMs: this.#writtenMs,
      session: this.#writtenSession,
    });
    this.#writtenSession = undefined;
  }

  /** Whether the oldest frame has the poll of a live query. Call `isWaiting` first. */
  get hasPoll(): boolean {
    return this.#waiting[0]!.requests.some(
      ({ kind }) => kind.code === RequestCode.LIVE || kind.code === RequestCode.LIVE_ALL,
    );
  }

  /** Dequeues the oldest frame. Call `isWaiting` first, with the same `nowMs`. */
  take(nowMs: number): RequestFrame {
    const frame = this.#waiting.shift();
    assert(frame !== undefined, "a frame is taken that waits");
    return refresh(frame, nowMs, this.#session);
  }
}

/** The frame without settled or overdue requests, and with updated timeouts. */
function refresh(frame: RequestFrame, nowMs: number, session: WriteSession): RequestFrame {
  const isOfSession = frame.session === undefined || frame.session === session.id;
  const isFresh = isOfSession && nowMs - frame.madeMs < STALE_MS;
  if (isFresh && frame.requests.every((request) => !request.isSettled)) return frame;
  const writer = new FrameWriter();
  const requests = frame.requests.filter((request) => isDue(request, nowMs));
  for (const request of requests) {
    const leftMs = Math.ceil(request.deadlineMs - nowMs);
    writer.copyRequest(frame.bytes, request.from, request.to, leftMs);
    renumber(writer, request, session);
    request.from = writer.messageFrom;
    request.to = writer.sizeBytes;
  }
  const bytes = writer.take();
  for (const request of requests) request.frame = bytes;
  return { bytes, requests, madeMs: nowMs, session: frame.session && session.id };
}

/** Whether a request must still be sent. The sweep timer rejects overdue ones. */
function isDue({ isSettled, deadlineMs }: PendingRequest, nowMs: number): boolean {
  return !isSettled && deadlineMs > nowMs;
}

/** Moves a copied write out of an expired session, unless it is in doubt: only its own session knows its outcome. */
function renumber(writer: FrameWriter, request: PendingRequest, session: WriteSession): void {
  if (!request.isNumbered) return;
  writer.renumber(
    request.isInDoubt,
    request.isInDoubt ? undefined : session.idOf(request.sequence),
  );
}
