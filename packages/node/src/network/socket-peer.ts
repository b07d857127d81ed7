/** The one place that reads a peer's address and identity from a socket. */
import { type Arrival } from "@kvs/env";
import { type Socket } from "node:net";
import { identityOf, isTlsSocket } from "../tls/peer-identity.ts";
import { certificateProblemOf } from "../tls/tls-problem.ts";

export type SocketPeer = Omit<Arrival, "type" | "path">;

/** The peer of a Unix socket or a named pipe, which is a process on this machine. */
export const LOCAL_PEER: SocketPeer = {
  remote: { host: "127.0.0.1", port: 0 },
  isEncrypted: false,
  identity: undefined,
  certificateProblem: undefined,
};

/** A socket caches its peer under this key, because verifying a signature takes 0.1 ms. */
const PEER: unique symbol = Symbol("peer");

/**
 * Returns the peer of a connected TCP or TLS socket. Once it has returned a peer, it always returns
 * the same one.
 *
 * @returns `undefined` if the socket has no address, as after a reset. Do not serve such a socket:
 *   limits, logins and the audit log all depend on the address.
 */
export function peerOf(socket: Socket & { [PEER]?: SocketPeer }): SocketPeer | undefined {
  if (socket[PEER] !== undefined) return socket[PEER];
  const { remoteAddress: host, remotePort: port } = socket;
  if (host === undefined || port === undefined) return undefined;
  socket[PEER] = {
    remote: { host, port },
    isEncrypted: isTlsSocket(socket),
    identity: identityOf(socket),
    certificateProblem: certificateProblemOf(socket),
  };
  return socket[PEER];
}
