import { type HostAddress, describeHost } from "./connection-url.ts";

/** A change of a client's connections, for logs and displays. */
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
