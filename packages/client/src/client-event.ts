import { type HostAddress, describeHost } from "./connection-url.ts";

/**
 * A change in a client's connections, for logging and status displays.
 *
 * - `connected`: a connection to the node at `address` was established.
 * - `disconnected`: a connection was lost or could not be established. `reason` says why.
 * - `leader-changed`: the node at `address` is now known to be the leader, and requests go there.
 */
export type ClientEvent =
  | { readonly type: "connected"; readonly address: string }
  /** @member reason Why the connection is gone, or could not be made. */
  | { readonly type: "disconnected"; readonly address: string; readonly reason: string }
  /** This node is now known to lead: requests go there. */
  | { readonly type: "leader-changed"; readonly address: string };

/** Reports an event to the listener, if there is one. */
export type ClientNotifier = (
  type: ClientEvent["type"],
  address: HostAddress,
  reason?: string,
) => void;

/** Reports each event in a separate turn, so that a listener cannot interrupt a connection's work or throw into it. */
export function createNotifier(
  defer: (call: () => void) => void,
  listener: ((event: ClientEvent) => void) | undefined,
): ClientNotifier {
  if (listener === undefined) return () => undefined;
  return (type, host, reason = "") => {
    const address = describeHost(host);
    defer(() => listener(type === "disconnected" ? { type, address, reason } : { type, address }));
  };
}
