import { ApiError, errorOfAnswer } from "./api-error.ts";
import { type ServerEvent, readEvents } from "./server-events.ts";

type Method = "GET" | "PUT" | "POST" | "PATCH" | "DELETE" | "OPTIONS";

export interface CallOptions<T = unknown> {
  /** Members that are `undefined` are left out. */
  readonly query?: Readonly<Record<string, string | number | boolean | undefined>>;
  /** A string is JSON already, such as `toJson` of `@kvs/codec` makes. Anything else goes through `JSON.stringify`. */
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal | undefined;
  /** Parses the answer. Default: `JSON.parse`, which is not fit for stored values: it loses their types and their order. */
  readonly read?: (text: string) => T;
}

export interface Answer<T> {
  readonly status: number;
  /** `undefined` if the answer has no body. */
  readonly value: T;
  /** The `ETag`, for `If-Match`. */
  readonly tag: string | undefined;
  /** The version with which that tag begins. */
  readonly version: number | undefined;
  readonly headers: Headers;
}

export interface Page<T> {
  readonly items: readonly T[];
  readonly cursor: string | null;
}

export interface ApiOptions {
  /** The URL of `/v1`, without a slash at its end. */
  readonly base: string;
  /** A login token, an API key or a JWT. It is read for each request. */
  readonly bearer?: string | undefined;
  /** Called when the server no longer accepts the credentials. */
  readonly onLoggedOut?: (error: ApiError) => void;
}

/**
 * The client of the HTTP API. Paths begin after `/v1`. Each method throws an `ApiError`, or the reason of its signal.
 *
 * @example
 * ```ts
 * const api = useApi();
 * await api.post(path`/databases/${database}/collections/${collection}/count`, { body: { filter }, signal });
 * ```
 */
export class Api {
  readonly #options: ApiOptions;

  constructor(options: ApiOptions) {
    this.#options = options;
  }

  async get<T>(to: string, options?: CallOptions<T>): Promise<T> {
    return (await this.call("GET", to, options)).value;
  }

  async post<T = void>(to: string, options?: CallOptions<T>): Promise<T> {
    return (await this.call("POST", to, options)).value;
  }

  async put<T = void>(to: string, options?: CallOptions<T>): Promise<T> {
    return (await this.call("PUT", to, options)).value;
  }

  async patch<T = void>(to: string, options?: CallOptions<T>): Promise<T> {
    return (await this.call("PATCH", to, options)).value;
  }

  async delete<T = void>(to: string, options?: CallOptions<T>): Promise<T> {
    return (await this.call("DELETE", to, options)).value;
  }

  /** As the methods above, with the status and the version. */
  async call<T>(method: Method, to: string, options: CallOptions<T> = {}): Promise<Answer<T>> {
    const response = await this.#fetch(method, to, options);
    const text = await response.text().catch(() => failConnection(method, options.signal));
    // A proxy that compresses an answer may mark its tag as weak, or append the name of its method.
    const [tag, version] =
      /(\d+)(?:-[\da-z]+-[\da-z]+)?/.exec(response.headers.get("etag") ?? "") ?? [];
    const value = (text === "" ? undefined : (options.read ?? JSON.parse)(text)) as T;
    return {
      status: response.status,
      headers: response.headers,
      value,
      tag: tag && `"${tag}"`,
      version: tag === undefined ? tag : Number(version),
    };
  }

  /** The pages of a long answer. Each is asked for when the reader wants it. A reader that stops early closes the cursor. */
  async *pages<T>(
    method: "GET" | "POST",
    to: string,
    options: CallOptions<Page<T>> = {},
  ): AsyncGenerator<Page<T>> {
    const { signal, read = JSON.parse } = options;
    let page = (await this.call(method, to, options)).value;
    try {
      yield page;
      while (page.cursor !== null) {
        page = await this.post<Page<T>>(path`/cursors/${page.cursor}`, { signal, read });
        yield page;
      }
    } finally {
      // If this fails, the cursor expires.
      if (page.cursor !== null) this.delete(path`/cursors/${page.cursor}`).catch(() => undefined);
    }
  }

  /**
   * The events of a stream, until the server or the signal ends it. The event `failure` is thrown. `EventSource` is not used,
   * because it cannot send credentials. To resume, give the last id as the header `Last-Event-ID`.
   */
  async *events(to: string, options: CallOptions = {}): AsyncGenerator<ServerEvent> {
    const { body } = await this.#fetch("GET", to, options);
    for await (const event of readEvents(textOf(body!, options.signal))) {
      if (event.type === "failure") throw errorOfAnswer(200, event.data);
      yield event;
    }
  }

  async #fetch(method: Method, to: string, options: CallOptions): Promise<Response> {
    const { base, bearer, onLoggedOut } = this.#options;
    const { body, signal } = options;
    // The server demands the first two headers of web pages (docs/http.md).
    const headers = {
      "content-type": "application/json",
      "x-requested-with": "console",
      ...(bearer !== undefined && { authorization: `Bearer ${bearer}` }),
      ...options.headers,
    };
    const response = await fetch(base + to + queryOf(options.query), {
      method,
      headers,
      signal: signal ?? null,
      ...(body !== undefined && { body: typeof body === "string" ? body : JSON.stringify(body) }),
    }).catch(() => failConnection(method, signal));
    if (response.ok) return response;
    const text = await response.text().catch(() => "");
    const error = errorOfAnswer(response.status, text, mayWrite(method));
    if (error.status === 401 && !error.retryable) onLoggedOut?.(error);
    throw error;
  }
}

/** The headers with which a write fails with `VERSION_MISMATCH` unless the tag is current. `undefined`: unless nothing is stored. */
export function ifUnchanged(tag: string | undefined): Record<string, string> {
  return tag === undefined ? { "if-none-match": "*" } : { "if-match": tag };
}

/**
 * A path whose inserted names are percent-encoded: path`/users/${name}`.
 *
 * @throws {Error} for the names "." and "..", which a browser would resolve to another route however they are encoded.
 */
export function path(texts: TemplateStringsArray, ...names: readonly (string | number)[]): string {
  const dots = names.find((name) => name === "." || name === "..");
  if (dots !== undefined)
    throw new Error(`the name "${dots}" cannot be used in a URL; use kvsctl instead`);
  return String.raw({ raw: texts }, ...names.map((name) => encodeURIComponent(name)));
}

function queryOf(query: CallOptions["query"] = {}): string {
  const pairs = Object.entries(query).flatMap(([name, value]) =>
    value === undefined ? [] : [`${name}=${encodeURIComponent(value)}`],
  );
  return pairs.length === 0 ? "" : `?${pairs.join("&")}`;
}

/** Safari cannot iterate over a stream. */
async function* textOf(
  body: ReadableStream<Uint8Array>,
  signal?: AbortSignal,
): AsyncGenerator<string> {
  const [reader, decoder] = [body.getReader(), new TextDecoder()];
  try {
    for (;;) {
      const { done, value } = await reader.read().catch(() => failConnection("GET", signal));
      if (done) return;
      yield decoder.decode(value, { stream: true });
    }
  } finally {
    reader.cancel().catch(() => undefined);
  }
}

function mayWrite(method: Method): boolean {
  return method !== "GET" && method !== "OPTIONS";
}

function failConnection(method: Method, signal: AbortSignal | undefined): never {
  signal?.throwIfAborted();
  throw new ApiError(0, {
    code: "UNREACHABLE",
    message: "the server is unreachable; check that it is running",
    outcome: mayWrite(method) ? "unknown" : "none",
    retryable: true,
  });
}
