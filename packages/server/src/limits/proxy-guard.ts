/**
 * Keeps a proxy from exposing what only its network was meant to reach. The proxy need not be listed as trusted.
 *
 * 1. If a login is required, a request for the routes between nodes needs a node's certificate or a direct connection.
 * 2. A server that requires no login merely because it listens on loopback does not serve the clients of a proxy.
 *
 * A proxy that copies bytes unchanged looks like a direct connection. Only TLS protects against it.
 */
import { type Arrival, type Trace } from "@kvs/env";
import { hasDirectOption, hasProxyHeader } from "../base/proxy-headers.ts";
import { FORWARDED_HEADER } from "../calls/node-calls.ts";
import { type Logins } from "../login/logins.ts";
import { nodeNameOf } from "../tls/node-identity.ts";

type Headers = ReadonlyMap<string, string>;

export const PROXY_NEEDS_LOGIN: string =
  "a server behind a proxy must require a login; start it with --login required, " +
  "or with --login optional if the proxy authenticates its clients";
const NODE_NEEDS_DIRECT =
  "a request for the routes between nodes was refused; nodes must connect directly or use TLS";

export interface ProxyGuardDependencies {
  readonly trace: Trace;
  readonly logins: Pick<Logins, "isNeeded">;
  /** Whether a setting explicitly admits clients without a login. */
  readonly isOpenBySetting: boolean;
}

export class ProxyGuard {
  readonly #deps: ProxyGuardDependencies;
  /** Each message is logged once, because anybody can cause it. */
  readonly #logged = new Set<string>();

  constructor(deps: ProxyGuardDependencies) {
    this.#deps = deps;
  }

  /** Rule 1. */
  admitsNode(
    headers: Headers,
    { identity, remote }: Pick<Arrival, "identity" | "remote">,
  ): boolean {
    if (!this.#deps.logins.isNeeded || nodeNameOf(identity) !== undefined) return true;
    if (!hasProxyHeader(headers) && hasDirectOption(headers)) return true;
    return this.#refuse(NODE_NEEDS_DIRECT, remote.host);
  }

  /** Rule 2. */
  admitsClient(headers: Headers, { remote }: Pick<Arrival, "remote">): boolean {
    const { logins, isOpenBySetting } = this.#deps;
    if (isOpenBySetting || logins.isNeeded || !hasProxyHeader(headers)) return true;
    // A node that forwards a request names its client in `X-Forwarded-For`, as a proxy does.
    if (headers.has(FORWARDED_HEADER) && hasDirectOption(headers)) return true;
    return this.#refuse(PROXY_NEEDS_LOGIN, remote.host);
  }

  #refuse(message: string, address: string): false {
    if (!this.#logged.has(message)) this.#deps.trace.event("warn", "server", message, { address });
    this.#logged.add(message);
    return false;
  }
}
