/** How the headers of a request show whether it has passed through an HTTP proxy. */

type Headers = ReadonlyMap<string, string>;

/**
 * Nodes add this option to the `Connection` header of their requests to other nodes. A proxy must not forward that
 * header (RFC 9110, 7.6.1), so the option shows a direct connection even if the proxy adds no header of its own.
 */
export const DIRECT_OPTION = "kvs-direct";

const PROXY_HEADERS: readonly string[] = [
  "forwarded",
  "via",
  "x-forwarded-for",
  "x-forwarded-host",
  "x-forwarded-prefix",
  "x-forwarded-proto",
  "x-real-ip",
];

/** Whether a request has one of the headers that proxies add. */
export function hasProxyHeader(headers: Headers): boolean {
  return PROXY_HEADERS.some((name) => headers.has(name));
}

export function hasDirectOption(headers: Headers): boolean {
  const options = headers.get("connection")?.split(",") ?? [];
  return options.some((option) => option.trim() === DIRECT_OPTION);
}
