/**
 * Finds the client behind a reverse proxy.
 *
 * 1. Each proxy appends the address of its own peer to `X-Forwarded-For`, after whatever the client has written there. So the
 *    header is read from its end, and the client is the first address that is not a trusted proxy.
 * 2. A request from a proxy's address without that header is the proxy's own, such as a health probe, or that of a node on the
 *    same machine.
 * 3. A proxy's certificate opens the port, but it logs nobody in. Otherwise every visitor would have the proxy's rights.
 */
import { type HttpRequest } from "@kvs/env";
import { NetworkList, isAddress } from "../base/networks.ts";

export const FORWARDED_FOR = "x-forwarded-for";

/** Each hop costs a search of the list. No real chain of proxies is this long. */
const HOPS_MAX = 16;
/** Segments of characters that mean nothing in a URL. `//host` would make a `Location` lead to another site. */
const PREFIX = /^(?:\/\w[\w.~-]*)+$/;

export class TrustedProxies {
  readonly #list: NetworkList;

  /** @throws {KvsError} `BAD_OPTION` for a malformed network. */
  constructor(entries: readonly string[]) {
    this.#list = new NetworkList("networks.proxies", entries);
  }

  get isEmpty(): boolean {
    return this.#list.isEmpty;
  }

  has(host: string): boolean {
    return this.#list.has(host);
  }

  /**
   * Rule 1, for a peer that is trusted. Where a proxy has written something else than an address, such as `unknown`, the
   * client counts as that proxy.
   */
  clientOf(peer: string, forwardedFor: string): string {
    let client = peer;
    for (const hop of forwardedFor.split(",").slice(-HOPS_MAX).toReversed()) {
      const address = withoutPort(hop.trim());
      if (!isAddress(address)) break;
      client = address;
      if (!this.has(address)) break;
    }
    return client;
  }

  /** The request of a trusted peer as its client has made it. */
  requestOfClient(request: HttpRequest): HttpRequest {
    const { headers, remote } = request;
    const forwardedFor = headers.get(FORWARDED_FOR);
    if (forwardedFor === undefined) return request;
    const prefix = headers.get("x-forwarded-prefix")?.replace(/\/$/, "") ?? "";
    return {
      ...request,
      remote: { host: this.clientOf(remote.host, forwardedFor), port: remote.port },
      identity: undefined,
      proxy: { prefix: PREFIX.test(prefix) ? prefix : "", identity: request.identity },
    };
  }
}

/** Some proxies write `192.0.2.1:4711` and `[2001:db8::1]:4711`. */
function withoutPort(hop: string): string {
  const [, ofIpv6, ofIpv4] = /^(?:\[(.*)\]|([\d.]+))(?::\d+)?$/.exec(hop) ?? [];
  return ofIpv6 ?? ofIpv4 ?? hop;
}
