import { concatBytes } from "@kvs/codec/internal";
import {
  type CancelSignal,
  CancelSource,
  type HttpBodyStream,
  type HttpRequest,
  type HttpRequestOptions,
  type HttpResponse,
  HTTP_BODY_MAX_BYTES,
  type KvsError,
  type PeerIdentity,
  type Trace,
} from "@kvs/env/internal";
import { Scheduler } from "../scheduler.ts";
import { hashBytes, hashText, type TraceHash } from "../trace-hash.ts";
import { type Attempt } from "./attempt.ts";
import { networkError } from "./network-error.ts";
import { type SimListener } from "./sim-listener.ts";

/** Bytes of a request or a response besides its body, for bandwidth. */
export const HTTP_HEADER_BYTES = 300;

const KIND_HANG_UP = Scheduler.kind("network.hang-up");

const NO_HEADERS: ReadonlyMap<string, string> = new Map();
const NO_BODY = new Uint8Array(0);

/** What the server's side needs to answer. */
export interface HttpArrival {
  readonly attempt: Attempt<HttpResponse>;
  readonly options: HttpRequestOptions;
  readonly listener: SimListener;
  readonly identity: PeerIdentity | undefined;
  readonly serverIdentity: PeerIdentity | undefined;
  /** The answer in place of the handler's, if the listener refuses the request. */
  readonly refusal: HttpResponse | undefined;
  readonly remotePort: number;
  /** The listening process's trace. */
  readonly trace: Trace;
  /** Of the whole run. */
  readonly hash: TraceHash;
}

/** Answers a request that reached its listener; runs in the listening process. */
export function serveHttp(arrival: HttpArrival): void {
  const { attempt, listener } = arrival;
  arrival.hash.add(hashText(attempt.url.path));
  arrival.hash.add(hashBytes(arrival.options.body ?? NO_BODY));
  const abandon = (): void => {
    attempt.answer(HTTP_HEADER_BYTES, () => resetExchange(attempt));
  };
  // Should the process die before it answers, the operating system resets the connection.
  const forget = listener.incarnation.atDeath(abandon);
  const answer = (response: HttpResponse): void => {
    if (!listener.incarnation.isAlive) return;
    if (response.stream === undefined) {
      forget();
      sendResponse(arrival, response);
      return;
    }
    void drain(arrival, response.stream).then((body) => {
      if (!listener.incarnation.isAlive) return;
      forget();
      if (body === undefined) abandon();
      else sendResponse(arrival, { ...response, body });
    });
  };
  if (arrival.refusal === undefined) void respond(arrival, answer);
  else answer(arrival.refusal);
}

/** Fails a request that has arrived, with the error that a real connection gives for a reset. */
export function resetExchange(attempt: Attempt<HttpResponse>): void {
  const message =
    "the connection was lost before the server responded: check whether the request took effect";
  attempt.fail(networkError("NET_REFUSED", message, { host: attempt.host }, "unknown"));
}

/** Reads a stream to its end, or beyond what the caller takes; `undefined` if it fails or the caller has gone. */
async function drain(
  { attempt, options, listener }: HttpArrival,
  stream: HttpBodyStream,
): Promise<Uint8Array | undefined> {
  const parts: Uint8Array[] = [];
  let leftBytes = options.maxBodyBytes ?? HTTP_BODY_MAX_BYTES;
  try {
    while (options.method !== "HEAD" && leftBytes >= 0) {
      const part = await stream.next();
      if (attempt.isOver || !listener.isOpen) return undefined;
      if (part === undefined) break;
      parts.push(part.slice());
      leftBytes -= part.length;
    }
    return concatBytes(parts);
  } catch {
    return undefined;
  } finally {
    stream.close();
  }
}

async function respond(
  arrival: HttpArrival,
  answer: (response: HttpResponse) => void,
): Promise<void> {
  const { attempt, listener } = arrival;
  const gone = new CancelSource();
  attempt.onFailed = () => void listener.incarnation.after(0, KIND_HANG_UP, () => gone.cancel());
  const { handler, request } = prepare(arrival, gone.signal);
  if (handler === undefined) {
    answer({ status: request.body.length > HTTP_BODY_MAX_BYTES ? 413 : 404 });
    return;
  }
  try {
    const response = handler(request);
    answer(response instanceof Promise ? await response : response);
  } catch (error) {
    arrival.trace.event("error", "sim.network", "an HTTP request handler failed", {
      path: request.path,
      error: String(error),
    });
    answer({ status: 500 });
  } finally {
    attempt.onFailed = undefined;
  }
}

function prepare(
  arrival: HttpArrival,
  signal: CancelSignal,
): {
  readonly handler: ((request: HttpRequest) => HttpResponse | Promise<HttpResponse>) | undefined;
  readonly request: HttpRequest;
} {
  const { attempt, options, listener } = arrival;
  const request: HttpRequest = {
    method: options.method ?? "GET",
    path: attempt.url.path,
    query: attempt.url.query,
    headers: lowerCased(options.headers ?? NO_HEADERS),
    body: options.body?.slice() ?? NO_BODY,
    remote: { host: attempt.incarnation.host.name, port: arrival.remotePort },
    identity: arrival.identity,
    isEncrypted: attempt.url.isSecure,
    signal,
  };
  const isTooLarge = request.body.length > HTTP_BODY_MAX_BYTES;
  return { handler: isTooLarge ? undefined : listener.options.http, request };
}

function sendResponse(arrival: HttpArrival, response: HttpResponse): void {
  const { attempt, options } = arrival;
  const body = response.body?.slice() ?? NO_BODY;
  response.onSent?.();
  const headers = lowerCased(response.headers ?? NO_HEADERS);
  arrival.hash.add(response.status);
  arrival.hash.add(hashBytes(body));
  attempt.answer(HTTP_HEADER_BYTES + body.length, () => {
    if (body.length > (options.maxBodyBytes ?? HTTP_BODY_MAX_BYTES)) {
      attempt.fail(tooLarge(body.length));
    } else {
      const identity = arrival.serverIdentity;
      attempt.succeed({ status: response.status, headers, body, ...(identity && { identity }) });
    }
  });
}

function lowerCased(headers: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  return new Map([...headers].map(([name, value]) => [name.toLowerCase(), value]));
}

function tooLarge(bytes: number): KvsError {
  const message = "the response exceeds the size limit: request less data";
  return networkError("NET_TOO_LARGE", message, { bytes }, "unknown");
}
