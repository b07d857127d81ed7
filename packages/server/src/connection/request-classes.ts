/** The classes of requests that the limits of a connection distinguish. */
import { RequestCode, type RequestKind } from "@kvs/protocol/internal";

/** Whether a request writes outside a transaction. */
export function isAutocommitWrite({ isWrite, isBound }: RequestKind): boolean {
  return isWrite && !isBound;
}

/** Requests that cost next to nothing, or free what others wait for. */
export const FREES_CAPACITY: ReadonlySet<RequestCode> = new Set([
  RequestCode.PING,
  RequestCode.CLUSTER_STATUS,
  RequestCode.FOLLOW_NEXT,
  RequestCode.CURSOR_CLOSE,
  RequestCode.COMMIT,
  RequestCode.ROLLBACK,
]);

/** Those, and what else releases locks. */
export const NEVER_LIMITED: ReadonlySet<RequestCode> = new Set([
  ...FREES_CAPACITY,
  RequestCode.PREPARE,
  RequestCode.ROLLBACK_TO,
]);

/** Requests that end the transaction in their first field. */
export const ENDS_TRANSACTION: ReadonlySet<RequestCode> = new Set([
  RequestCode.COMMIT,
  RequestCode.PREPARE,
  RequestCode.ROLLBACK,
]);

/** Requests that a closing server still accepts, so that clients can finish or close their cursors. */
export const ENDS_SOON: ReadonlySet<RequestCode> = new Set([
  RequestCode.PING,
  RequestCode.CURSOR_NEXT,
  RequestCode.CURSOR_CLOSE,
]);
