/** What the server's own port and the ports of gateways share when they close. */
import { type KvsError } from "@kvs/env";
import { protocolError } from "@kvs/protocol/internal";

/** How often a closing port checks whether its requests in flight have ended. */
export const DRAIN_POLL_MS = 5;
/** A closing port waits for a client that reads a cursor, unless the client pauses this long. */
export const CURSOR_PAUSE_MS = 500;

/** The `SHUTTING_DOWN` error, with which a closing server refuses new requests. */
export function shuttingDown(): KvsError {
  const message = "the server is shutting down; try again later, or use another node";
  return protocolError("SHUTTING_DOWN", message);
}
