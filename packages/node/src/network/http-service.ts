/**
 * Plain HTTP requests on the port of the connections: read within bounds, handled, answered.
 *
 * The bounds hold for one listener together, so that many small senders are no better off than one
 * large one. What breaks a bound is answered with a status and then hung up on.
 */
import {
  AssertionFailure,
  type BodyAllowance,
  HTTP_BODY_MAX_BYTES,
  type HttpBodyStream,
  type HttpHandler,
  type HttpRequest,
  type HttpResponse,
  KvsError,
  type Trace,
  type UnreadBody,
  assert,
  belongsToOwner,
} from "@kvs/env/internal";
import type { IncomingMessage, ServerResponse } from "node:http";
import { type Untimed } from "./socket-bounds.ts";
import { headerMap, splitTarget } from "./http-message.ts";
import { type Answer, type Refusal } from "./port-gate.ts";
import { setImmediate } from "../real-timers.ts";
import { NO_BODY, type ReadBody, RequestBodies, arrivedBody } from "./request-bodies.ts";
import { type SocketPeer, peerOf } from "./socket-peer.ts";
import { SocketWatch } from "./socket-watch.ts";
import { printable } from "../tls/tls-problem.ts";
import { UnreadAnswers } from "./unread-answers.ts";

/** Requests being handled at once; the next is answered with status 503. One does not count while its body is read. */
const REQUESTS_MAX = 1024;
/** The same for a request behind another on its socket. Otherwise one socket could take all places, and before any login. */
const PIPELINED_REQUESTS_MAX = 768;

/** A full batch starts at once. Otherwise a thousand callers with short requests would exceed the bounds on running ones. */
const BATCH_REQUESTS_MAX = 64;

const JOINED_BYTES_MAX = 1024;

const ANY_BODY: BodyAllowance = { owner: undefined, bytesMax: HTTP_BODY_MAX_BYTES };

const STATUS_NO_CONTENT = 204;
const STATUS_NOT_MODIFIED = 304;
const STATUS_FORBIDDEN = 403;
const STATUS_NOT_FOUND = 404;
const STATUS_TOO_LARGE = 413;
const STATUS_FAILED = 500;
const STATUS_BUSY = 503;

/** What the service needs of its port. */
interface ServedPort {
  readonly asksAboutBodies: boolean;
  readonly refusalOf: (
    message: IncomingMessage,
    response: ServerResponse,
    peer: SocketPeer,
  ) => Answer<Refusal | undefined>;
  readonly untimed: Untimed;
}

/** Answers the requests of one listener. */
export class HttpService {
  readonly #handler: HttpHandler | undefined;
  readonly #trace: Trace;
  readonly #port: ServedPort;
  readonly #batch = new RequestBatch();
  readonly #bodies = new RequestBodies();
  readonly #unread = new UnreadAnswers();
  /** The requests whose long body arrives or whose answer is streamed, with their owners. */
  readonly #owners = new Map<IncomingMessage, string | undefined>();
  #requestCount = 0;

  constructor(handler: HttpHandler | undefined, trace: Trace, port: ServedPort) {
    this.#handler = handler;
    this.#trace = trace;
    this.#port = port;
  }

  /** Takes one request over. Never throws, and answers once. */
  async serve(message: IncomingMessage, response: ServerResponse): Promise<void> {
    message.on("error", () => undefined); // the peer hung up: `response` notices as well
    response.on("error", () => undefined);
    const peer = peerOf(message.socket);
    if (peer === undefined) return void message.socket.destroy();
    const handler = this.#handler;
    const requestsMax = response.socket === null ? PIPELINED_REQUESTS_MAX : REQUESTS_MAX;
    if (this.#requestCount >= requestsMax) return refuse(response, STATUS_BUSY);
    this.#requestCount++;
    try {
      // Both waits are counted, for one socket can bring any number of requests.
      const asked = this.#port.refusalOf(message, response, peer);
      const refusal = asked instanceof Promise ? await asked : asked;
      if (refusal !== undefined) return forbid(response, refusal);
      if (handler === undefined) return refuse(response, STATUS_NOT_FOUND);
      await this.#batch.join();
      if (message.socket.destroyed) return void response.destroy();
      const body = arrivedBody(message);
      if (body !== undefined)
        return await this.#answer(handler, requestOf(message, body), response);
    } finally {
      this.#requestCount--;
    }
    return this.#serveWithBody(handler, message, response);
  }

  /** As `Listener.cutHttpOf`. */
  cut(owner: string): void {
    for (const [message, name] of this.#owners)
      if (belongsToOwner(name, owner)) message.socket.destroy();
  }

  async #serveWithBody(
    handler: HttpHandler,
    message: IncomingMessage,
    response: ServerResponse,
  ): Promise<void> {
    const body = await this.#bodies.read(message, () => this.#allow(handler, message));
    this.#owners.delete(message);
    const isBusy = this.#requestCount >= REQUESTS_MAX;
    this.#requestCount++;
    try {
      if (body.type === "hung-up" || message.socket.destroyed) response.destroy();
      else if (body.type === "evicted" || isBusy) refuse(response, STATUS_BUSY);
      else if (body.type === "whole")
        await this.#answer(handler, requestOf(message, body.bytes), response);
      else await this.#refuseBody(handler, body, response);
    } finally {
      this.#requestCount--;
      if (body.type === "whole") body.release?.();
    }
  }

  /** Asks the handler whether a long body is read. */
  async #allow(
    handler: HttpHandler,
    message: IncomingMessage,
  ): Promise<BodyAllowance | HttpResponse> {
    if (!this.#port.asksAboutBodies) return ANY_BODY;
    if (this.#requestCount >= REQUESTS_MAX) return { status: STATUS_BUSY };
    const request = withoutBody(message, { type: "arriving" });
    this.#requestCount++;
    try {
      const answer = await handler(request);
      this.#owners.set(message, answer.bodyAllowance?.owner);
      return answer.bodyAllowance ?? answer;
    } catch (error) {
      return failedAnswer(this.#trace, request, error);
    } finally {
      this.#requestCount--;
    }
  }

  async #refuseBody(
    handler: HttpHandler,
    body: Extract<ReadBody, { readonly type: "refused" | UnreadBody["type"] }>,
    to: ServerResponse,
  ): Promise<void> {
    if (!this.#port.asksAboutBodies)
      return refuse(to, body.type === "too-long" ? STATUS_TOO_LARGE : STATUS_BUSY);
    if (body.type === "refused")
      return this.#answer(() => body.answer, requestOf(to.req, NO_BODY), to);
    return this.#answer(handler, withoutBody(to.req, body), to);
  }

  async #answer(handler: HttpHandler, request: HttpRequest, to: ServerResponse): Promise<void> {
    const watch = SocketWatch.of(to.req.socket);
    watch.add(to);
    try {
      const response = await handler(request);
      // A stream may last for days, so it does not count among the requests. Its handler bounds how many there are.
      if (response.stream !== undefined)
        return void this.#stream(request, response, response.stream, to);
      write(to, response);
      this.#unread.note(to);
    } catch (error) {
      const answer = failedAnswer(this.#trace, request, error);
      if (to.headersSent) to.destroy();
      else write(to, answer);
    } finally {
      watch.delete(to);
    }
  }

  async #stream(
    { method, path }: HttpRequest,
    { status, headers, streamOwner }: HttpResponse,
    stream: HttpBodyStream,
    to: ServerResponse,
  ): Promise<void> {
    // An answer that waits behind another on its socket is not told when the socket closes.
    const { socket } = to.req;
    let isOver = false;
    let wake: (() => void) | undefined;
    const end = (): void => {
      if (isOver) return;
      isOver = true;
      socket.off("close", end);
      this.#owners.delete(to.req);
      stream.close();
      wake?.();
    };
    // A loop would keep each part in its variables until the next one comes, which may take days.
    const sendNext = async (): Promise<boolean> => {
      const part = await this.#port.untimed(socket, stream.next());
      if (part === undefined || isOver) return false;
      await new Promise<void>((resolve) => to.write(part, (wake = () => resolve())));
      wake = undefined;
      return true;
    };
    socket.setMaxListeners(0).once("close", end);
    this.#owners.set(to.req, streamOwner);
    try {
      to.writeHead(status, Object.fromEntries(headers ?? []));
      for (let isMore = method !== "HEAD"; isMore && !socket.destroyed;) isMore = await sendNext();
      to.end();
    } catch (error) {
      failedAnswer(this.#trace, { method, path }, error);
      socket.destroy();
    } finally {
      end();
    }
  }
}

/**
 * Lets the requests of one turn start together, at its end. They then pass each step of their handler one after another, while its
 * code and data are in the processor's caches, and their answers leave in one burst. With 64 callers on a busy machine, this
 * halved the processor time of a get.
 */
class RequestBatch {
  #start: PromiseWithResolvers<void> | undefined;
  #count = 0;

  join(): Promise<void> {
    if (this.#start === undefined) {
      this.#start = Promise.withResolvers();
      setImmediate(() => this.#release());
    }
    const { promise } = this.#start;
    if (++this.#count === BATCH_REQUESTS_MAX) this.#release();
    return promise;
  }

  #release(): void {
    this.#start?.resolve();
    this.#start = undefined;
    this.#count = 0;
  }
}

/** The answer to a request whose handler has thrown. The trace is told. */
export function failedAnswer(
  trace: Trace,
  request: Pick<HttpRequest, "method" | "path">,
  error: unknown,
): HttpResponse {
  trace.event("error", "node.http", "an HTTP request handler failed", {
    method: request.method,
    path: request.path,
    error: describe(error),
  });
  return { status: STATUS_FAILED };
}

function requestOf(message: IncomingMessage, body: Uint8Array): HttpRequest {
  const peer = peerOf(message.socket);
  assert(peer !== undefined, "a request is served only if its socket has a peer");
  const { path, query } = splitTarget(message.url ?? "/");
  return {
    path,
    query,
    method: message.method ?? "GET",
    headers: headerMap(message.headers),
    body,
    remote: peer.remote,
    identity: peer.identity,
    isEncrypted: peer.isEncrypted,
    signal: SocketWatch.of(message.socket).signal,
  };
}

function withoutBody(message: IncomingMessage, unreadBody: UnreadBody): HttpRequest {
  return { ...requestOf(message, NO_BODY), unreadBody };
}

function write(to: ServerResponse, response: HttpResponse): void {
  const length = String(response.body?.length ?? 0);
  const headers: Record<string, string> = {};
  for (const [name, value] of response.headers ?? []) headers[name] = value;
  const hasLength =
    response.status !== STATUS_NO_CONTENT && response.status !== STATUS_NOT_MODIFIED;
  if (hasLength) headers["content-length"] = length; // RFC 9110, 8.6
  to.writeHead(response.status, headers);
  const { body, onSent } = response;
  if (onSent !== undefined) to.once("finish", onSent);
  // Node.js joins a text with the head into one write, and sends bytes as a second buffer.
  if (body === undefined || body.length > JOINED_BYTES_MAX) to.end(body);
  else to.end(String.fromCharCode.apply(undefined, body as never), "latin1");
}

function refuse(to: ServerResponse, status: number): void {
  to.writeHead(status, { "content-length": "0", connection: "close" });
  to.end();
}

function forbid(to: ServerResponse, { reason = "" }: Refusal): void {
  to.writeHead(STATUS_FORBIDDEN, { connection: "close", "content-type": "text/plain" });
  to.end(`${printable(reason)}\n`);
}

/** Names an error without what may be a user's value: an invariant is a fixed sentence. */
function describe(error: unknown): string {
  if (error instanceof AssertionFailure) return `${error.name}: ${error.message}`;
  if (error instanceof KvsError) return error.code;
  return error instanceof Error ? error.name : typeof error;
}
