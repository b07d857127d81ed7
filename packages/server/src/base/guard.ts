import { type KvsError } from "@kvs/env";
import { type DatabaseExecutor, type Principal } from "@kvs/protocol";

/**
 * Wraps the executor of one connection, to watch its requests or to refuse them. If it throws, the handshake is refused
 * with that error.
 */
export type Guard = (inner: DatabaseExecutor, caller: Caller) => DatabaseExecutor;

/** A connection whose client has proven who it is. */
export interface Caller {
  readonly principal: Principal;
  readonly database: string;
  /** What the client calls its software. Any text. */
  readonly client: string;
  readonly origin?: CallerOrigin | undefined;
  /** Sends the reason and closes the connection, which ends its cursors and transactions. */
  end(error: KvsError): void;
  /** After `end`: frees what the connection still holds of requests and answers, without waiting for the client. */
  readonly discard?: (() => void) | undefined;
  /** Calls `release` once, when the connection is closed and has no request in flight, even if the handshake failed. */
  onEnd(release: () => void): void;
}

/** How a caller has come, for the lists of operations and connections. */
export interface CallerOrigin {
  readonly protocol: string;
  /** Of the other side, if the caller is one connection. */
  readonly port?: number | undefined;
  readonly appName?: string | undefined;
  /** Whether its gateway lists commands, of which its requests are parts. */
  readonly hasCommands?: boolean;
}

/** @param guards From the wire inwards, which is the order in which they see a request. They are made in reverse. */
export function guarded(
  inner: DatabaseExecutor,
  guards: readonly (Guard | undefined)[],
  caller: Caller,
): DatabaseExecutor {
  return guards.reduceRight((executor, guard) => guard?.(executor, caller) ?? executor, inner);
}
