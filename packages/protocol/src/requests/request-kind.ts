/**
 * The second field of a request: what is asked. A number never changes its meaning.
 *
 *    0– 9  connection and database      10–15  keys             16–19  cursors
 *   20–29  collections                  30–39  transactions     40–49  the cluster
 *   50–59  requests that may be sent again, and reads that may be behind                 60–69  more of collections
 *   70–79  accounts                     80–89  collections and databases as a whole                              90–99  changes
 */
export const RequestCode = {
  HELLO: 0,
  PING: 1,
  STATS: 2,
  CHECKPOINT: 3,
  COPY: 4,
  COMPACT: 5,
  GET: 10,
  PUT: 11,
  DELETE: 12,
  BATCH: 13,
  SCAN: 14,
  CURSOR_NEXT: 16,
  CURSOR_CLOSE: 17,
  INSERT: 20,
  FETCH: 21,
  FETCH_ENVELOPE: 22,
  UPDATE: 23,
  REMOVE: 24,
  FIND: 25,
  COUNT: 26,
  DROP: 27,
  DISTINCT: 28,
  EXPLAIN: 29,
  BEGIN: 30,
  WITHIN: 31,
  GET_FOR_UPDATE: 32,
  SAVEPOINT: 33,
  ROLLBACK_TO: 34,
  COMMIT: 35,
  ROLLBACK: 36,
  PREPARE: 37,
  DECIDE_PREPARED: 38,
  IN_DOUBT: 39,
  CLUSTER_STATUS: 40,
  CLUSTER_TRANSFER: 41,
  CLUSTER_ADD: 42,
  CLUSTER_JOIN: 43,
  CLUSTER_REMOVE: 44,
  OPEN_SESSION: 50,
  ONCE: 51,
  OUTCOME: 52,
  RELAXED: 53,
  MODIFY: 60,
  CREATE_INDEX: 61,
  AWAIT_INDEX: 62,
  DROP_INDEX: 63,
  INDEXES: 64,
  SET_SCHEMA: 65,
  SCHEMA: 66,
  AGGREGATE: 67,
  AGGREGATE_INTO: 68,
  CHECK_SCHEMA: 69,
  ACCOUNTS: 70,
  CHANGE_ACCOUNTS: 71,
  CREATE_COLLECTION: 80,
  COLLECTIONS: 81,
  RENAME_COLLECTION: 82,
  CHANGE_COLLECTION: 83,
  DROP_DATABASE: 84,
  DATABASES: 85,
  WATCH: 90,
  WATCH_ALL: 91,
  START_CHANGES: 92,
  CHANGE_RETENTION: 93,
  SET_CHANGE_RETENTION: 94,
} as const;

export type RequestCode = (typeof RequestCode)[keyof typeof RequestCode];

/** What is known of one kind of request. */
export interface RequestKind {
  readonly code: RequestCode;
  /** Its name in metrics and messages. */
  readonly name: string;
  /** Whether it changes data: then its outcome matters, and it is repeated only if it is `none`. */
  readonly isWrite: boolean;
  /** Whether it is valid on one connection only, and so is never retried on another. */
  readonly isBound: boolean;
}

/** Messages that carry a request of the table or its context, or maintain a connection and its cursors. */
export const CONNECTION_KINDS: readonly RequestKind[] = [
  kind(RequestCode.HELLO, "hello", "bound"),
  kind(RequestCode.PING, "ping"),
  kind(RequestCode.CURSOR_NEXT, "cursor-next", "bound"),
  kind(RequestCode.CURSOR_CLOSE, "cursor-close", "bound"),
  kind(RequestCode.BEGIN, "begin"),
  kind(RequestCode.WITHIN, "within", "bound"),
  kind(RequestCode.OPEN_SESSION, "open-session", "bound"),
  kind(RequestCode.ONCE, "once", "write"),
  kind(RequestCode.OUTCOME, "outcome"),
  kind(RequestCode.RELAXED, "relaxed"),
];

export function kind(
  code: RequestCode,
  name: string,
  ...traits: ("write" | "bound")[]
): RequestKind {
  return { code, name, isWrite: traits.includes("write"), isBound: traits.includes("bound") };
}
