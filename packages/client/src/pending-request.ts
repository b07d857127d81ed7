import { type Span } from "@kvs/env";
import { type FrameReader, type RequestKind } from "@kvs/protocol/internal";
import { type Channel } from "./channel.ts";
import type { RequestFrames } from "./request-frames.ts";

/** Decodes a successful response that arrived over `channel`. */
export type ResponseReader<T> = (reader: FrameReader, channel: Channel) => T;

/**
 * A request from the call to its response. In any state, it fails at its deadline.
 *
 *   written ──▶ queued ──▶ sent ──(response)──▶ settled
 *      ▲                    │
 *      └──────(retry)───────┘
 */
export class PendingRequest<T = unknown> {
  readonly kind: RequestKind;
  /** Unique among the pending requests. Ids grow in call order, until they wrap at 2^32. */
  readonly id: number;
  deadlineMs: number;
  readonly read: ResponseReader<T>;
  readonly resolve: (value: T) => void;
  readonly reject: (error: unknown) => void;
  /** The queue in which it waits to be sent or resent. */
  readonly lane: RequestFrames;
  /** Its number among the client's writes, which makes it safe to resend; 0 if it has none. */
  sequence = 0;
  /** Whether an earlier copy may have been executed, or may still be. Only numbered writes. */
  isInDoubt = false;
  /** An unbound request's bytes are [from, to) of this frame. Unset while that is being filled. */
  frame: Uint8Array | undefined = undefined;
  from = 0;
  to = 0;
  /** The channel on which it awaits its response; `undefined` while it waits to be sent. */
  channel: Channel | undefined = undefined;
  /** When it was sent, on the monotonic clock. */
  sentMs = 0;
  /** The id of its transaction, if any. */
  transaction: string | undefined = undefined;
  /** The span of its call, if that is traced. */
  span: Span | undefined = undefined;
  /** The error responses that count towards the limit in retry-policy.ts. */
  attempts = 0;
  /** The error of the last attempt. */
  lastError: unknown = undefined;
  isSettled = false;

  constructor(
    parts: Pick<
      PendingRequest<T>,
      "kind" | "id" | "deadlineMs" | "read" | "resolve" | "reject" | "lane"
    >,
  ) {
    this.kind = parts.kind;
    this.id = parts.id;
    this.deadlineMs = parts.deadlineMs;
    this.read = parts.read;
    this.resolve = parts.resolve;
    this.reject = parts.reject;
    this.lane = parts.lane;
  }

  get isNumbered(): boolean {
    return this.sequence !== 0;
  }

  get sizeBytes(): number {
    return this.to - this.from;
  }
}

export function byCallOrder(left: PendingRequest, right: PendingRequest): number {
  return left.id - right.id;
}
