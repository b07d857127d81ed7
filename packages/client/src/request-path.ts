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

/** Where requests go: to a database, or within a transaction. */
export interface RequestPath {
  /** The path for requests that are bound to one connection. */
  readonly pinned: ChannelPath;
  /** Makes the ids of new documents; `undefined`: the server does. */
  readonly ids: UuidSource | undefined;
  /** Whether reads may restart on another connection. False in a transaction. */
  readonly isRepeatable: boolean;
  /**
   * Begins a request: the caller writes its fields into what this returns, and then calls `submit`,
   * or `abort` if one cannot be written.
   *
   * @throws {KvsError} `CLIENT_CLOSED`, `OVERLOADED`, `TXN_ENDED`.
   */
  begin(kind: RequestKind, fields: number): FrameWriter;
  /**
   * Discards the unfinished request, if any.
   *
   * @param error Why it could not be written.
   * @returns Whether to write it once more: it did not fit behind others, and a new frame has begun.
   */
  abort(error: unknown): boolean;
  /** Ends the request that was begun, and resolves with its answer as decoded by `read`. The server continues the trace of `span`. */
  submit<T>(kind: RequestKind, read: ResponseReader<T>, span?: Span): Promise<T>;
}

/** The path for requests that are valid on one connection only. They never move to another. */
export interface ChannelPath {
  /** Fires with `LOGIN_CHANGED` when the login of these connections is replaced. */
  readonly loginEnd: CancelSignal;
  /** As `begin`; then `submitOn`, or `abortOn`. @throws {KvsError} `CLIENT_CLOSED`, `OVERLOADED`. */
  beginOn(channel: Channel, kind: RequestKind, fields: number): FrameWriter;
  abortOn(channel: Channel): void;
  /** Resolves at the end of this turn, when its requests have left. */
  endOfTurn(): Promise<void>;
  /**
   * As `submit`, for what `beginOn` began.
   *
   * @param transaction The id of the transaction that it belongs to.
   */
  submitOn<T>(
    channel: Channel,
    kind: RequestKind,
    read: ResponseReader<T>,
    transaction?: string,
  ): Promise<T>;
}

/** The same path, for the requests of a call that may be traced. */
export function pathWithSpan(path: RequestPath, span: Span | undefined): RequestPath {
  return span === undefined ? path : tracedPath(path, span);
}

function tracedPath(path: RequestPath, span: Span): RequestPath {
  return { ...copyPath(path), submit: (kind, read) => path.submit(kind, read, span) };
}

/** The same path, for reads as of a version. A server that does not know AT refuses it, where it might ignore a further field. */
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

/** The same path, for requests that obey the rules for these claims. A server that does not know AS refuses it. */
export function pathWithClaims(path: RequestPath, claims: Claims): RequestPath {
  return {
    ...copyPath(path),
    begin(kind, fields) {
      // A write stays one, so that it gets its number.
      const frame = path.begin({ ...kind, code: RequestCode.AS }, fields + 2);
      frame.document(claims);
      frame.uint(kind.code);
      return frame;
    },
  };
}

/** The same path, for writes under a lease. The fields form one array, because a request has room for only 12. */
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
 * Sends one request.
 *
 * @param write Writes the fields. If it throws, the promise rejects with that error and nothing is sent.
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
