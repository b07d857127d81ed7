import { type CancelSignal, type Span } from "@kvs/env";
import {
  type Claims,
  type FrameWriter,
  RequestCode,
  type CallerContext,
  type RequestKind,
  type UuidSource,
  requestKind,
} from "@kvs/protocol/internal";
import { type Channel } from "./channel.ts";
import { type ResponseReader } from "./pending-request.ts";

/**
 * Where a request is written: the leader's lane (dispatcher.ts), the lane for any node
 * (read-paths.ts), or a transaction (remote-transaction.ts). The functions below wrap a path.
 */
export interface RequestPath {
  /** The path for requests that are bound to one connection. */
  readonly pinned: ChannelPath;
  /** Generates the ids of new documents; `undefined` if the server generates them. */
  readonly ids: UuidSource | undefined;
  /** Whether reads may restart on another connection. False in a transaction. */
  readonly isRepeatable: boolean;
  /**
   * Begins a request. The caller writes the fields into the returned frame, and then, without an
   * `await` in between, calls `submit`, or `abort` if a field cannot be written.
   *
   * @throws {KvsError} `CLIENT_CLOSED`, `OVERLOADED`, `TXN_ENDED`.
   */
  begin(kind: RequestKind, fields: number): FrameWriter;
  /**
   * Discards the unfinished request, if any, after `error` was thrown while it was written.
   *
   * @returns Whether to write it again, because it did not fit and a new frame has begun.
   */
  abort(error: unknown): boolean;
  /** Ends the request, and resolves with its response. The server continues `span`'s trace. */
  submit<T>(kind: RequestKind, read: ResponseReader<T>, span?: Span): Promise<T>;
}

/** The path for requests that are valid on one connection only, and are never retried. */
export interface ChannelPath {
  /** Fires with `LOGIN_CHANGED` when the login of these connections is replaced. */
  readonly loginEnd: CancelSignal;
  /** Like `begin`, on this channel. @throws {KvsError} `CLIENT_CLOSED`, `OVERLOADED`. */
  beginOn(channel: Channel, kind: RequestKind, fields: number): FrameWriter;
  abortOn(channel: Channel): void;
  /** The monotonic clock. */
  nowMs(): number;
  /** Resolves at the end of this turn, when the turn's requests have been sent. */
  endOfTurn(): Promise<void>;
  /** Like `submit`, after `beginOn`. @param transaction The id of the request's transaction. */
  submitOn<T>(
    channel: Channel,
    kind: RequestKind,
    read: ResponseReader<T>,
    transaction?: string,
  ): Promise<T>;
}

/** Wraps a path so that its requests belong to `span`, if the call is traced. */
export function pathWithSpan(path: RequestPath, span: Span | undefined): RequestPath {
  return span === undefined ? path : tracedPath(path, span);
}

function tracedPath(path: RequestPath, span: Span): RequestPath {
  return { ...copyPath(path), submit: (kind, read) => path.submit(kind, read, span) };
}

/** Wraps each read in an AT. An older server rejects that, but might ignore an extra field. */
export function pathAtVersion(path: RequestPath, at: number): RequestPath {
  return {
    ...copyPath(path),
    begin(kind, fields) {
      const frame = path.begin(requestKind(RequestCode.AT)!, fields + 2);
      frame.uint(at);
      frame.uint(kind.code);
      return frame;
    },
  };
}

/** Wraps each request in an AS, to apply the rules for `claims`. An older server rejects it. */
export function pathWithClaims(path: RequestPath, claims: Claims): RequestPath {
  return {
    ...copyPath(path),
    begin(kind, fields) {
      // The kind keeps `isWrite`, so that a wrapped write is still numbered.
      const frame = path.begin({ ...kind, code: RequestCode.AS }, fields + 2);
      frame.document(claims);
      frame.uint(kind.code);
      return frame;
    },
  };
}

/** Wraps each write in a FENCED. The fields form one array, because a request has at most 12. */
export function pathWithLease(
  path: RequestPath,
  lease: NonNullable<CallerContext["lease"]>,
): RequestPath {
  return {
    ...copyPath(path),
    begin(kind, fields) {
      const frame = path.begin({ ...kind, code: RequestCode.FENCED }, 1);
      frame.array(fields + 3);
      frame.text(lease.name);
      frame.text(lease.holder);
      frame.uint(kind.code);
      return frame;
    },
  };
}

export function copyPath(path: RequestPath): RequestPath {
  return {
    pinned: path.pinned,
    ids: path.ids,
    isRepeatable: path.isRepeatable,
    begin: (kind, fields) => path.begin(kind, fields),
    abort: (error) => path.abort(error),
    submit: (kind, read, span) => path.submit(kind, read, span),
  };
}

/**
 * Sends a request whose fields the caller encodes.
 *
 * @param write Writes the fields. If it throws, the promise rejects and nothing is sent.
 */
// oxlint-disable-next-line eslint/max-params -- one call for each kind of request, side by side
export function sendRaw<T>(
  path: RequestPath,
  kind: RequestKind,
  fields: number,
  read: ResponseReader<T>,
  write: (frame: FrameWriter) => void,
): Promise<T> {
  for (;;) {
    try {
      write(path.begin(kind, fields));
      break;
    } catch (error) {
      if (!path.abort(error)) return Promise.reject(error);
    }
  }
  return path.submit(kind, read);
}
