/** What the listeners for connections and for streams have in common. */
import { type ListenOptions, type Trace } from "@kvs/env";
import { type AddressInfo, type Server } from "node:net";
import { type AcceptBatches } from "./accept-batches.ts";
import { fromSocketError, networkError } from "./network-error.ts";
import { type PortGate } from "./port-gate.ts";

export const CONNECTIONS_MAX = 10_000;
/** Sockets beyond the connections: requests, and connections that are being opened. */
export const PLAIN_SOCKETS_MAX = 1024;
/**
 * Sockets that the system keeps until they are accepted, if `net.core.somaxconn` allows so many. Beyond Node.js's 511, one caller's
 * burst has the first packets of others dropped, and those are sent again only after 1, 3, 7 and 15 seconds.
 */
const ACCEPT_BACKLOG = 4096;
export const HANDSHAKE_TIMEOUT_MS = 10_000;
export const CONNECT_TIMEOUT_MS = 5000;
/** How long `close` waits for peers to finish before it destroys their sockets. */
export const CLOSE_GRACE_MS = 5000;
/**
 * A peer that was silent for 10 s is asked for a sign of life by the system, and not by its program, which may be
 * busy. After ten questions a second apart (`uv_tcp_keepalive`) it counts as gone, and what it held is free.
 */
export const SOCKET_OPTIONS = {
  noDelay: true,
  keepAlive: true,
  keepAliveInitialDelay: 10_000,
} as const;

/** What a listener needs of its network. */
export interface ListenerContext {
  readonly trace: Trace;
  /** A number for the next connection. */
  readonly nextId: () => number;
  readonly gate: PortGate;
  readonly batches: AcceptBatches;
}

type Address = Pick<ListenOptions, "host" | "port">;

/**
 * Lets a server listen, and gives its port.
 *
 * @throws {KvsError} See `Network.listen`.
 */
export async function openPort(
  server: Server,
  { host, port }: Address,
  trace: Trace,
): Promise<number> {
  const target = `${host}:${port}`;
  await new Promise<void>((resolve, reject) => {
    server.once("error", (error) => reject(fromSocketError(error, { target })));
    server.listen(port, host, ACCEPT_BACKLOG, resolve);
  });
  server.removeAllListeners("error");
  server.on("error", (error) => {
    const code = "code" in error ? String(error.code) : error.name; // EMFILE on accept, mostly
    trace.event("warn", "node.listener", "error on the listening socket", { target, code });
  });
  return (server.address() as AddressInfo).port;
}

/** @throws {KvsError} `NET_TLS` for what `use` throws. */
export function withTls<T>({ host, port }: Address, use: () => T): T {
  try {
    return use();
  } catch (cause) {
    throw networkError("NET_TLS", { target: `${host}:${port}`, cause });
  }
}
