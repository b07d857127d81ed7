/**
 * The second field of a request is its code, which says what is asked. A code never changes its meaning.
 *
 *    0– 6  connection and database       7–15  keys             16–19  cursors
 *   20–29  collections                  30–39  transactions     40–49  the cluster
 *   50–59  requests that may be sent again, and reads that may be behind                 60–69  more of collections
 *   70–79  accounts and tenants         80–89  collections and databases as a whole                              90–99  changes
 *
 * A new request whose range is full may take any free code below 128.
 */
import type { RequestCode } from "./requests.ts";

/** What is known of one kind of request. */
export interface RequestKind {
  readonly code: RequestCode;
  /** Its name in metrics and messages. */
  readonly name: string;
  /** Whether it changes data. A write is resent only if it had no effect, or if it is numbered. */
  readonly isWrite: boolean;
  /** Whether it is valid on one connection only, and so is never retried on another. */
  readonly isBound: boolean;
}

/** The members of `RequestCode` for `CONNECTION_KINDS`. */
export interface ConnectionCodes {
  readonly HELLO: 0;
  readonly PING: 1;
  readonly CURSOR_NEXT: 16;
  readonly CURSOR_CLOSE: 17;
  readonly FOLLOW_NEXT: 18;
  readonly BEGIN_AHEAD: 19;
  readonly BEGIN: 30;
  readonly WITHIN: 31;
  readonly OPEN_SESSION: 50;
  readonly ONCE: 51;
  readonly OUTCOME: 52;
  readonly RELAXED: 53;
  readonly AT: 54;
  readonly AS: 77;
  readonly FENCED: 78;
  readonly AT_COMMIT: 109;
}

/** Messages that carry a request of the table or its context, or maintain a connection and its cursors. */
export const CONNECTION_KINDS: readonly RequestKind[] = [
  kind(0, "hello", "bound"),
  kind(1, "ping"),
  kind(16, "cursor-next", "bound"),
  kind(17, "cursor-close", "bound"),
  kind(18, "follow-next", "bound"),
  kind(19, "begin-ahead", "bound"),
  kind(30, "begin"),
  kind(31, "within", "bound"),
  kind(50, "open-session", "bound"),
  kind(51, "once", "write"),
  kind(52, "outcome"),
  kind(53, "relaxed"),
  kind(54, "at"),
  kind(77, "as"),
  kind(78, "fenced"),
  kind(109, "at-commit", "bound"),
];

function kind(code: RequestCode, name: string, trait?: "write" | "bound"): RequestKind {
  return { code, name, isWrite: trait === "write", isBound: trait === "bound" };
}
