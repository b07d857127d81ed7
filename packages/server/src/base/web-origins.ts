/**
 * Refuses web pages whose origin is not allowed.
 *
 * A browser connects to whatever address a page names, also to a server on its user's own machine,
 * which serves whoever reaches it. It tells the server which page asks, and pages cannot change that;
 * programs send nothing of the kind.
 *
 * 1. A WebSocket of a page, and each of its requests but some GET and HEAD, has an `Origin`: it is
 *    allowed, or the server's own. To be of one origin with `Host` is not enough: the owner of a name
 *    can let it stand for 127.0.0.1 once the page is loaded (DNS rebinding). So the own origin is one of
 *    an address, or of localhost, which nobody can move.
 * 2. Images and scripts of a page are asked for without `Origin`, but `Sec-Fetch-Site` tells that a page
 *    of another origin wants them. Links that people follow are no such requests.
 * 3. A page whose name was moved to this machine asks with neither: to the browser it is of one origin,
 *    and `Sec-Fetch-…` is sent only to https and to this machine's own addresses. It has a foreign name
 *    in `Host`, and `Accept-Language`, which browsers always send and pages cannot take away. Of programs
 *    those that send it, such as `fetch` of Node.js, send `Sec-Fetch-Mode`, too.
 *
 * Sources: RFC 6455, 10.2; Fetch Standard, "append a request `Origin` header" and "HTTP-network-or-cache
 * fetch"; W3C, Fetch Metadata Request Headers, 3.
 */
import { type HttpRequest, isLoopback } from "@kvs/env/internal";
import { protocolError } from "@kvs/protocol/internal";

type Headers = ReadonlyMap<string, string>;

/** Stands for every page. */
const ALL = "*";
const ORIGIN = /^([a-z][a-z0-9+.-]*):\/\/(\[[0-9a-f:.]+\]|[^\s/?#@:[\]]+)(?::(\d{1,5}))?\/?$/i;
const DEFAULT_PORTS: ReadonlyMap<string, string> = new Map([
  ["http", "80"],
  ["https", "443"],
]);

/**
 * Parses an origin as browsers write it, `https://app.example.com`, or `*`; `undefined` if the text is neither. `null`
 * is refused, because any page can give itself that origin.
 */
export function parseOrigin(text: string): string | undefined {
  if (text === ALL) return text;
  const match = ORIGIN.exec(text);
  if (match === null) return undefined;
  const scheme = match[1]!.toLowerCase();
  const port = match[3] === DEFAULT_PORTS.get(scheme) ? undefined : match[3];
  return `${scheme}://${match[2]!.toLowerCase()}${port === undefined ? "" : `:${port}`}`;
}

/** Which web pages may use a server. */
export class WebOrigins {
  readonly #allowed = new Set<string>();

  /** @throws {KvsError} `BAD_OPTION`. */
  constructor(allowed: readonly string[]) {
    for (const text of allowed) {
      const origin = parseOrigin(text);
      if (origin === undefined) {
        const message =
          "an allowed origin must be * or an origin such as https://app.example.com, " +
          `but got ${JSON.stringify(text)}`;
        throw protocolError("BAD_OPTION", message);
      }
      this.#allowed.add(origin);
    }
  }

  /** Whether a handshake with these headers comes from a program or an allowed page. */
  mayConnect(headers: Headers): boolean {
    const origin = originIn(headers);
    return origin === undefined || this.#allows(origin) || isOwn(origin, headers.get("host") ?? "");
  }

  /** The same for a plain request. */
  mayAsk({ headers, remote }: Pick<HttpRequest, "headers" | "remote">): boolean {
    if (originIn(headers) !== undefined) return this.mayConnect(headers);
    if (this.#allowed.has(ALL)) return true;
    const site = headers.get("sec-fetch-site");
    const isOfOtherPage = site === "cross-site" || site === "same-site";
    if (isOfOtherPage) return headers.get("sec-fetch-mode") === "navigate";
    const mayBeMoved = headers.has("accept-language") && !headers.has("sec-fetch-mode");
    if (!mayBeMoved || !isThisMachine(remote.host)) return true;
    const host = headers.get("host") ?? "";
    return isFixed(host) || this.#allows(`http://${host}`);
  }

  /**
   * Why a request that `mayAsk` allows may still not use the HTTP API; `undefined` if it may. The API reads and changes data,
   * so a browser has to show which page asks:
   *
   * - A page can tell from the status or the time of an answer what it cannot read. So links, images and scripts of other
   *   sites are refused, even with `*`.
   * - Over plain HTTP to another machine, a browser says nothing of the page that sends a GET. Only a page of the same origin
   *   can add a header without the server's consent, and only a fixed or allowed name proves what that origin is.
   * - A browser adds the credentials that it remembers to a form's POST, but not to JSON, for which it first asks the server.
   */
  problemOfApiRequest({
    method,
    headers,
  }: Pick<HttpRequest, "method" | "headers">): string | undefined {
    if (originIn(headers) !== undefined) {
      const isJson = /^application\/json\s*(?:;|$)/i.test(headers.get("content-type") ?? "");
      if (method !== "POST" || isJson) return undefined;
      return "a POST request from a web page must have the header Content-Type: application/json";
    }
    const site = headers.get("sec-fetch-site");
    if (site === "cross-site" || site === "same-site") {
      return (
        "the API cannot be used from a link, image or script on another site; " +
        "call fetch from a page listed in allowed_origins"
      );
    }
    const isSilent = headers.has("accept-language") && !headers.has("sec-fetch-mode");
    return isSilent ? this.#problemOfSilentBrowser(headers) : undefined;
  }

  #problemOfSilentBrowser(headers: Headers): string | undefined {
    const host = headers.get("host") ?? "";
    if (!isFixed(host) && !this.#allows(`http://${host}`)) {
      return (
        "a web page used a host name that is not in the setting allowed_origins; " +
        "a client that is not a browser must not send Accept-Language"
      );
    }
    if (headers.has("x-requested-with")) return undefined;
    return (
      "over plain HTTP, a web page must send the header X-Requested-With, with any value; " +
      "a client that is not a browser must not send Accept-Language"
    );
  }

  /** The CORS headers that let a page read the answer; none for programs. */
  headersFor(headers: Headers): ReadonlyMap<string, string> {
    const origin = originIn(headers);
    if (origin === undefined) return new Map();
    return new Map([
      ["access-control-allow-origin", origin],
      ["vary", "Origin"],
    ]);
  }

  #allows(origin: string): boolean {
    return this.#allowed.has(ALL) || this.#allowed.has(parseOrigin(origin) ?? "");
  }
}

/** The page that asks. Browsers of 2011 had another name for it in handshakes. */
export function originIn(headers: Headers): string | undefined {
  return headers.get("origin") ?? headers.get("sec-websocket-origin");
}

function isOwn(origin: string, host: string): boolean {
  return (origin === `http://${host}` || origin === `https://${host}`) && isFixed(host);
}

/** Whether a `Host` stands for the same machine whatever the owner of a name does. */
function isFixed(host: string): boolean {
  const name = host.replace(/:\d*$/, "").toLowerCase();
  const isAddress = name.startsWith("[") || /^\d+(?:\.\d+){3}$/.test(name);
  return isAddress || name === "" || /(?:^|\.)localhost\.?$/.test(name);
}

function isThisMachine(address: string): boolean {
  return isLoopback(address.replace(/^::ffff:/, ""));
}
