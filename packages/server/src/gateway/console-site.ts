/**
 * Serves the web console: its page at `/`, and its other files under `/console/`.
 *
 * 1. The files are the same for everybody, and hold nothing of this server. So they need no login, and are also served under a
 *    name that is not in `allowed_origins`: the page can then tell its user which origin to allow. Its requests to the API pass
 *    all checks.
 * 2. The files are read at the first visit.
 * 3. The name of each file but the page has a hash of its content, so browsers keep it.
 */
import { decodeUtf8, encodeBase64, encodeUtf8 } from "@kvs/codec/internal";
import { type Environment, type HttpRequest, type HttpResponse } from "@kvs/env";

/** `index.html`, and the other files as `NAME.gz`. */
type ConsoleFiles = ReadonlyMap<string, Uint8Array>;

const FOLDER = "/console/";
const NONCE_BYTES = 16;
const TYPES: ReadonlyMap<string, string> = new Map([
  ["js", "text/javascript; charset=utf-8"],
  ["css", "text/css; charset=utf-8"],
  ["svg", "image/svg+xml"],
]);
const HEADERS = {
  "x-content-type-options": "nosniff",
  "x-frame-options": "DENY",
  // With `no-referrer`, a browser may send the origin of a POST as `null`.
  "referrer-policy": "same-origin",
  "cross-origin-resource-policy": "same-origin",
  "content-security-policy": "default-src 'none'; frame-ancestors 'none'",
  "cache-control": "no-store",
  "content-type": "text/plain; charset=utf-8",
};

export function isConsoleRequest({ method, path }: HttpRequest): boolean {
  return (method === "GET" || method === "HEAD") && (path === "/" || path.startsWith(FOLDER));
}

export class ConsoleSite {
  readonly #environment: Environment;
  readonly #read: () => Promise<ConsoleFiles>;
  #files: Promise<ConsoleFiles | undefined> | undefined;

  constructor(environment: Environment, read: () => Promise<ConsoleFiles>) {
    this.#environment = environment;
    this.#read = read;
  }

  async answer({ path }: HttpRequest): Promise<HttpResponse> {
    const files = await (this.#files ??= this.#load());
    if (files === undefined) {
      return respond(
        500,
        encodeUtf8("the web console's files cannot be read; see the server's log\n"),
      );
    }
    if (path === "/") return this.#page(files.get("index.html")!);
    const file = files.get(`${path.slice(FOLDER.length)}.gz`);
    if (file === undefined)
      return respond(404, encodeUtf8("file not found; the web console is at /\n"));
    // Every browser accepts gzip, and only browsers have a use for these files.
    return respond(200, file, {
      "content-type":
        TYPES.get(path.slice(path.lastIndexOf(".") + 1)) ?? "application/octet-stream",
      "content-encoding": "gzip",
      "cache-control": "public, max-age=31536000, immutable",
    });
  }

  /** After a failure, the next visit tries again. */
  #load(): Promise<ConsoleFiles | undefined> {
    return this.#read().catch((error: unknown) => {
      const message = "the web console's files cannot be read";
      this.#environment.trace.event("error", "server.console", message, { error: String(error) });
      return (this.#files = undefined);
    });
  }

  /** The nonce is for the style element of the editor. Scripts come only from files, and no text can become markup. */
  #page(template: Uint8Array): HttpResponse {
    const nonce = encodeBase64(this.#environment.random.fill(new Uint8Array(NONCE_BYTES)));
    const policy = [
      "default-src 'none'",
      "script-src 'self'",
      `style-src 'self' 'nonce-${nonce}'`,
      "img-src 'self'",
      "connect-src 'self'",
      "base-uri 'none'",
      "form-action 'none'",
      "frame-ancestors 'none'",
      "require-trusted-types-for 'script'",
      "trusted-types 'none'",
    ];
    return respond(200, encodeUtf8(decodeUtf8(template).replace("NONCE", nonce)), {
      "content-type": "text/html; charset=utf-8",
      "content-security-policy": policy.join("; "),
    });
  }
}

function respond(
  status: number,
  body: Uint8Array,
  headers: Readonly<Record<string, string>> = {},
): HttpResponse {
  return { status, headers: new Map(Object.entries({ ...HEADERS, ...headers })), body };
}
