import { poolSize } from "@kvs/env/internal";
import {
  CURSORS_MAX,
  CURSOR_IDLE_MS,
  FRAME_BYTES_MAX,
  HANDSHAKE_TIMEOUT_MS,
  IDLE_TIMEOUT_MS,
  TRANSACTIONS_MAX,
} from "@kvs/protocol/internal";

/** Every limit is a positive integer. */
export interface ServerLimits {
  /** Connections at once. Default: 10,000. */
  readonly connectionsMax: number;
  /** Databases open at once. Default: 50,000, more than all connections and a gateway's cursors can keep in use. */
  readonly databasesMax: number;
  /** Bytes of one frame. Default: 64 MiB + 64 KiB, one largest batch. */
  readonly frameBytesMax: number;
  /** Requests of one connection that wait for the database; beyond it only urgent ones begin. Default: 4096. */
  readonly connectionRequestsMax: number;
  /** Bytes of such requests of one connection. Default: 64 MiB. */
  readonly connectionBytesMax: number;
  /** Requests of all connections that wait; beyond it they are refused, `OVERLOADED`. Default: 65,536. */
  readonly requestsMax: number;
  /**
   * Bytes of such requests of all connections, but for those in long frames, which wait for memory instead. Default:
   * 256 MiB, and at most an eighth of the budget of memory.
   */
  readonly bytesMax: number;
  /** Open cursors of one connection. Default: 100. */
  readonly cursorsMax: number;
  /** A cursor not stepped for so long is closed. Default: 1,800,000. */
  readonly cursorIdleMs: number;
  /** Open transactions of one connection. Default: 1000. */
  readonly transactionsMax: number;
  /** A transaction that nobody used for so long is rolled back, even if its client asked for longer. Default: 600,000. */
  readonly transactionTimeoutMsMax: number;
  /** A connection without a HELLO for so long is closed. Default: 10,000. */
  readonly handshakeTimeoutMs: number;
  /** A connection without a frame for so long is closed; clients send heartbeats. Default: 60,000. */
  readonly idleTimeoutMs: number;
  /** A connection is closed if less than 64 KiB of a long frame arrive in this time. Default: 10,000. */
  readonly frameTimeoutMs: number;
  /** A client that reads none of its pending answers for this long is disconnected. Default: 30,000. */
  readonly slowReaderMs: number;
  /** How long a client may take to hang up after the server did; then its socket is cut. Default: 5000. */
  readonly endingGraceMs: number;
  /** How long `close` waits for requests under way. Default: 10,000. */
  readonly closeGraceMs: number;
}

/** The limits where the options name none. */
export const DEFAULT_LIMITS: ServerLimits = {
  connectionsMax: 10_000,
  databasesMax: poolSize("databases"),
  frameBytesMax: FRAME_BYTES_MAX,
  connectionRequestsMax: 4096,
  connectionBytesMax: 64 << 20,
  requestsMax: 65_536,
  bytesMax: 256 << 20,
  cursorsMax: CURSORS_MAX,
  cursorIdleMs: CURSOR_IDLE_MS,
  transactionsMax: TRANSACTIONS_MAX,
  transactionTimeoutMsMax: 600_000,
  handshakeTimeoutMs: HANDSHAKE_TIMEOUT_MS,
  idleTimeoutMs: IDLE_TIMEOUT_MS,
  frameTimeoutMs: 10_000,
  slowReaderMs: 30_000,
  endingGraceMs: 5000,
  closeGraceMs: 10_000,
};
