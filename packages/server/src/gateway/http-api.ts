/**
 * The server's side of the HTTP API. Each request takes these steps:
 *
 *   web page? ─▶ login ─▶ rates ─▶ memory ─▶ admission ─▶ the gateway ─▶ rates and memory of the answer
 *
 * 1. The credentials of every request are checked anew. Remembering a header would answer a guesser who is being throttled.
 * 2. A long answer is sent as a stream, so that its memory stays charged until its reader has taken it.
 * 3. The gateway's code is loaded at the first request.
 * 4. A long body is read only after a login, so that strangers hold none. Its request then takes all steps, the login too.
 * 5. A request is cancelled when its caller closes the connection, unless it only ends a transaction, a cursor or a login.
 */
import {
  AssertionFailure,
  type CancelSignal,
  CancelSource,
  HTTP_BODY_MAX_BYTES,
  type HttpBodyStream,
  type HttpRequest,
  type HttpResponse,
  KvsError,
  LONG_FRAME_BYTES,
  ManyFields,
  type MemoryBudget,
  type Reservation,
  Semaphore,
  type Slot,
  type Span,
  type UnreadBody,
  eitherSignal,
  endWith,
  isKvsError,
  throwIfCanceled,
} from "@kvs/env/internal";
import {
  type CursorCharge,
  type HttpCaller,
  type HttpExchange,
  type HttpGateway,
  REQUEST_TIMEOUT_MS,
  protocolError,
  tooLateForHttp,
} from "@kvs/protocol/internal";
import { type Counter } from "../base/metrics.ts";
import { type WebOrigins } from "../base/web-origins.ts";
import { FREE_BYTES, overloaded } from "../connection/request-gate.ts";
import { shuttingDown } from "../connection/shutdown.ts";
import {
  isBeyondShare,
  longestRequestBytes,
  reservedBytesFor,
  requestTooLongError,
} from "../connection/frame-reservation.ts";
import { type Admission } from "../limits/admission.ts";
import { type Limiter } from "../limits/limiter.ts";
import { type Throttle } from "../limits/throttle.ts";
import { type GatewayDependencies } from "./gateway-dependencies.ts";
import { GatewayMetrics } from "./gateway-metrics.ts";
import { HttpCallers, type SharedCaller } from "./http-callers.ts";
import { forwardRequest, isForwarded } from "./http-forwarding.ts";

/** The pool `httpRequests`, plus requests that have not logged in yet, or end a transaction or cursor. */
const ALL_EXCHANGES_MAX = 896;
/** The network hangs up after three times the time of a handshake. The error of a deadline has to leave before that. */
const DEADLINE_HANDSHAKES = 2.5;
/** The text of a body and the values that are parsed from it take about so many times the memory of a frame. */
const JSON_FACTOR = 2;
/** Answers beyond this length are streamed, in parts of this length. */
const PART_BYTES: number = 256 << 10;
/** The status with which nginx logs a request whose client has gone. Only traces show it. */
const STATUS_CANCELED = 499;

export interface HttpApiDependencies extends GatewayDependencies {
  readonly limiter: Limiter;
  readonly origins: WebOrigins;
  readonly load: () => HttpGateway | Promise<HttpGateway>;
}

/** Whether a request is one for the HTTP API. */
export function isApiRequest({ path }: HttpRequest): boolean {
  return path.startsWith("/v1/") || path === "/v1";
}

/** Has an arriving body read within the share of this owner, and gives only a status for one that was dropped. */
export function answerToUnread(
  { type }: UnreadBody,
  owner?: string,
  bytesMax: number = HTTP_BODY_MAX_BYTES,
): HttpResponse {
  if (type === "arriving") return { status: 100, bodyAllowance: { owner, bytesMax } };
  return { status: type === "too-long" ? 413 : 503 };
}

export class HttpApi {
  readonly #host: HttpApiDependencies;
  readonly #callers: HttpCallers;
  readonly #metrics: GatewayMetrics;
  readonly #canceled: Counter;
  readonly #running = new Set<Exchange>();
  /** Each exchange takes a slot after its login. */
  readonly #slots = new Semaphore("httpRequests");
  #loading: Promise<HttpGateway> | undefined;
  #gateway: HttpGateway | undefined;

  constructor(host: HttpApiDependencies) {
    this.#host = host;
    this.#metrics = new GatewayMetrics(host.metrics.registry, "http");
    this.#canceled = host.metrics.registry.counter("kvs_http_commands_canceled_total");
    this.#callers = new HttpCallers(host, this.#metrics);
  }

  /** Answers a request that `WebOrigins.mayAsk` has allowed. */
  async answer(request: HttpRequest): Promise<HttpResponse> {
    const { origins } = this.#host;
    const gateway = this.#gateway ?? (await (this.#loading ??= this.#load()));
    const problem = origins.problemOfApiRequest(request);
    const response =
      problem === undefined
        ? await this.#route(gateway, request)
        : gateway.refuse(request, protocolError("FORBIDDEN", problem));
    const forPage = origins.headersFor(request.headers);
    // The prefix is added here, since the answer may be the leader's, or the stored one of an idempotency key.
    const location = request.proxy && response.headers?.get("location");
    if (forPage.size === 0 && location === undefined) return response;
    const headers = new Map([...(response.headers ?? []), ...forPage]);
    if (location !== undefined) headers.set("location", request.proxy!.prefix + location);
    return { ...response, headers };
  }

  get hasLongMessage(): boolean {
    return [...this.#running].some(({ hasLongMessage }) => hasLongMessage);
  }

  /** Called a few times a second. */
  sweep(nowMs: number): void {
    const late = [...this.#running].filter(({ deadlineMs }) => nowMs >= deadlineMs);
    for (const exchange of late) exchange.expire();
    if (late.length > 0) {
      const { operations, limits } = this.#host;
      operations.endLateWaits(nowMs - DEADLINE_HANDSHAKES * limits.handshakeTimeoutMs);
    }
    this.#gateway?.sweep(nowMs);
    this.#callers.sweep(nowMs);
  }

  async close(): Promise<void> {
    await this.#gateway?.close();
    this.#callers.sweep(Infinity);
  }

  async #load(): Promise<HttpGateway> {
    return (this.#gateway = await this.#host.load());
  }

  #route(gateway: HttpGateway, request: HttpRequest): Promise<HttpResponse> {
    const { method, path, unreadBody } = request;
    if (unreadBody !== undefined) return this.#judgeBody(gateway, request, unreadBody);
    const ask = (): Promise<HttpResponse> => this.#exchange(gateway, request);
    // These need no login, so only their address can pay for them.
    const isPublic = method === "OPTIONS" || path === "/v1/openapi.json";
    return isPublic ? this.#host.limiter.answerHttp(request, ask) : ask();
  }

  /** Rule 4. */
  async #judgeBody(
    gateway: HttpGateway,
    request: HttpRequest,
    body: UnreadBody,
  ): Promise<HttpResponse> {
    const { bodyLimit } = gateway;
    if (body.type === "no-room")
      return gateway.refuse(request, protocolError("OVERLOADED", `${body.reason}; try again`));
    if (body.type === "too-long")
      return bodyLimit
        ? gateway.refuse(request, bodyLimit.errorFor(body.length))
        : answerToUnread(body);
    try {
      const caller = await this.#callers.enter(request);
      caller.release();
      return answerToUnread(body, caller.throttle?.owner?.name, bodyLimit?.bytesMax);
    } catch (error) {
      if (!isKvsError(error)) throw error;
      return gateway.refuse(request, error);
    }
  }

  async #exchange(gateway: HttpGateway, request: HttpRequest): Promise<HttpResponse> {
    if (this.#running.size >= ALL_EXCHANGES_MAX)
      return gateway.refuse(request, noSlotError(this.#slots));
    const exchange = new Exchange(this.#host, this.#callers, this.#slots, request);
    this.#running.add(exchange);
    let response: HttpResponse;
    try {
      response = exchange.meter(await gateway.answer(exchange));
    } catch (error) {
      response = gateway.refuse(
        request,
        isKvsError(error) ? error : this.#internal(error, exchange),
      );
    }
    this.#running.delete(exchange);
    const isCanceled = exchange.callerGone.aborted && response.status >= 400;
    if (isCanceled) this.#canceled.add();
    exchange.finish(this.#metrics, isCanceled ? STATUS_CANCELED : response.status);
    return response;
  }

  /** The log gets the name and the stack of the error, without its message, which may quote a user's value. */
  #internal(error: unknown, { span }: Exchange): KvsError {
    if (error instanceof AssertionFailure) this.#host.crash(error);
    const { name, stack = "" } = error instanceof Error ? error : new Error("no error");
    const at = stack.split("\n").find((line) => /^ +at /.test(line)) ?? "";
    const fields = { error: name, at: at.trim(), trace_id: span?.traceId };
    this.#host.environment.trace.event(
      "error",
      "server.http",
      "an HTTP request failed unexpectedly",
      fields,
    );
    const message = "the server failed unexpectedly; see its log";
    return protocolError("INTERNAL", message, { outcome: "unknown" });
  }
}

type Kind = Parameters<HttpExchange["begin"]>[0];

class Exchange extends ManyFields implements HttpExchange {
  readonly request: HttpRequest;
  readonly deadlineMs: number;
  span: Span | undefined;
  shareOwner: string | undefined;
  readonly #host: HttpApiDependencies;
  readonly #callers: HttpCallers;
  readonly #slots: Semaphore;
  readonly #beganMs: number;
  readonly #gone = new CancelSource();
  #cancel: CancelSource | undefined;
  #caller: SharedCaller | undefined;
  #name: string | undefined;
  #reservation: Reservation | undefined;
  #slot: Slot | undefined;
  /** Whether a tenant is billed for it here: it has passed the rates, and no other node has answered it. */
  #isMetered = false;
  #admittedBytes: number | undefined;

  constructor(
    host: HttpApiDependencies,
    callers: HttpCallers,
    slots: Semaphore,
    request: HttpRequest,
  ) {
    super();
    this.#slots = slots;
    this.request = request;
    this.#host = host;
    this.#callers = callers;
    this.#beganMs = host.environment.clock.monotonicMs();
    this.deadlineMs = this.#beganMs + DEADLINE_HANDSHAKES * host.limits.handshakeTimeoutMs;
    if (request.signal?.aborted === true) this.#onCallerGone();
    else request.signal?.addEventListener("abort", this.#onCallerGone);
  }

  readonly #onCallerGone = (): void => {
    const message = "the caller closed its connection before the response was sent";
    this.#gone.cancel(new KvsError("CANCELED", message, { outcome: "none" }));
  };

  get nodeName(): string {
    return this.#host.cluster.status().nodeName;
  }

  get otherLeader(): string | undefined {
    const { cluster } = this.#host;
    if (cluster.isLeading || isForwarded(this.request)) return undefined;
    const { leaderName, nodeName } = cluster.status();
    return leaderName === nodeName ? undefined : leaderName;
  }

  get timeout(): CancelSignal {
    return (this.#cancel ??= new CancelSource()).signal;
  }

  get callerGone(): CancelSignal {
    return this.#gone.signal;
  }

  get signal(): CancelSignal {
    return eitherSignal(this.timeout, this.callerGone);
  }

  get hasLongMessage(): boolean {
    return (this.#reservation?.bytes ?? 0) > 0;
  }

  async begin(kind: Kind, name: string): Promise<HttpCaller> {
    const { length } = this.request.body;
    const isLimited = kind === "work" || kind === "step";
    this.#name = name;
    const caller = await this.#callers.enter(this.request);
    this.#caller = caller;
    this.span = this.#beginSpan(name); // after the login, so that strangers cannot have spans exported
    const { throttle } = caller;
    this.#takePlace(throttle, isLimited);
    throttle?.refresh();
    if (throttle?.isActive === true) await this.#pay(throttle, kind);
    const waiting = isLimited || length > LONG_FRAME_BYTES ? this.#reserve(length) : undefined;
    if (waiting !== undefined) await waiting;
    if (this.#host.isClosing() && kind !== "release") throw shuttingDown();
    this.#admit(isLimited);
    this.#isMetered = isLimited;
    return caller;
  }

  /** It comes before all waits, so that the requests of one owner that wait leave places to others. */
  #takePlace(throttle: Throttle | undefined, isLimited: boolean): void {
    const owner = throttle?.owner?.name;
    this.shareOwner = owner;
    if (!isLimited) return;
    this.#slot = this.#slots.tryTake(owner);
    if (this.#slot !== undefined) return;
    if (owner === undefined) throw noSlotError(this.#slots);
    const message =
      `${owner} has reached its share of ${this.#slots.shareOf(owner)} concurrent HTTP requests; ` +
      "try again";
    throw protocolError("OVERLOADED", message);
  }

  /** The path may hold a key, so the span has the name of the route in its place. */
  #beginSpan(route: string): Span | undefined {
    const { method, headers } = this.request;
    const parent = this.#host.environment.tracer?.sample(headers.get("traceparent"));
    const attributes = parent && { "http.request.method": method, "kvs.http.route": route };
    return parent?.child(`${method} ${route}`, attributes, "server");
  }

  /** A step waits for its turn, as on a connection. Other work is refused at once, with the time to wait. */
  #pay(throttle: Throttle, kind: Kind): Promise<void> | void {
    const bytes = this.request.body.length;
    if (kind === "commit" || kind === "release")
      return throttle.payBytes(Math.max(0, bytes - FREE_BYTES));
    const deadlineMs = this.#beganMs + (kind === "step" ? REQUEST_TIMEOUT_MS : 0);
    return throttle.wait({ bytes, deadlineMs }, "the request had no effect, so try again");
  }

  /** That of the caller's owner, if it has one. */
  get #admission(): Admission {
    return this.#caller?.throttle?.owner?.admission ?? this.#host.admission;
  }

  #admit(isLimited: boolean): void {
    const admission = this.#admission;
    if (isLimited) throwIfCanceled(this.callerGone);
    if (isLimited && !admission.hasCapacity) throw overloaded(admission);
    this.#admittedBytes = this.hasLongMessage ? 0 : this.request.body.length;
    admission.enter(this.#admittedBytes);
  }

  /** A short request takes nothing, but waits while the budget or its owner's share is overdrawn. */
  #reserve(length: number): Promise<void> | undefined {
    const { memory } = this.#host.environment;
    if (memory === undefined) return undefined;
    if (length > longestRequestBytes(memory)) throw requestTooLongError(length, memory);
    const bytes = length > LONG_FRAME_BYTES ? reservedBytesFor(JSON_FACTOR * length, memory) : 0;
    const owner = bytes === 0 ? this.#caller!.throttle?.owner?.answersName : this.shareOwner;
    if (bytes === 0 && memory.fits(0, owner)) return undefined;
    return memory.take(bytes, this.signal, owner).then(
      (reservation) => void (this.#reservation = reservation),
      () => Promise.reject(noMemory(memory, owner)),
    );
  }

  newCursorCharge(): CursorCharge | undefined {
    return this.#host.idleCursors?.newCharge(this.shareOwner);
  }

  forward(
    member: string,
    asked: Parameters<HttpExchange["forward"]>[1] = this.request,
  ): Promise<HttpResponse | undefined> {
    const signal = this.#slot && this.callerGone; // rule 5: only limited work has a slot
    const request = { ...this.request, ...asked, signal };
    const { principal } = this.#caller!;
    const span = this.span?.child("kvs.forward", { "kvs.forward.node": member }, "client");
    const answer = forwardRequest(this.#host, { member, principal, request, span });
    if (span !== undefined) endWith(span, answer);
    // If the answer is lost, the member may have billed the request.
    const isMetered = this.#isMetered;
    this.#isMetered = false;
    return answer.then((response) => {
      this.#isMetered = isMetered && response === undefined;
      return response;
    });
  }

  expire(): void {
    this.#cancel ??= new CancelSource();
    this.#cancel.cancel(tooLateForHttp("unknown"));
  }

  /**
   * Has the caller pay for an answer, and charges a long one to the memory.
   *
   * @throws {KvsError} `OVERLOADED` for the long answer of a read, while the budget or the owner's share is overdrawn.
   */
  meter(response: HttpResponse): HttpResponse {
    const caller = this.#caller;
    if (caller === undefined) return response;
    const { memory } = this.#host.environment;
    const { body, stream } = response;
    this.#bill(caller, body);
    const owner = caller.throttle?.owner?.answersName;
    const streamOwner = this.shareOwner;
    if (stream !== undefined)
      return { ...response, stream: metered(stream, caller, memory, owner), streamOwner };
    if (body === undefined) return response;
    const isLong = body.length > PART_BYTES && memory !== undefined;
    if (isLong && this.request.method === "GET") requireRoom(memory, caller);
    if (caller.throttle?.isActive === true) caller.throttle.payBytes(body.length);
    if (!isLong) return response;
    const headers = new Map(response.headers).set("content-length", String(body.length));
    const parts = inParts(body, memory.charge(body.length, owner), response.onSent);
    return { status: response.status, headers, stream: parts, streamOwner };
  }

  #bill({ throttle }: SharedCaller, answer: Uint8Array | undefined): void {
    if (!this.#isMetered || throttle?.meter === undefined) return;
    throttle.meter.countRequest(this.request.body.length);
    throttle.meter.countAnswer(answer?.length ?? 0);
  }

  finish(metrics: GatewayMetrics, status: number): void {
    const { environment } = this.#host;
    this.request.signal?.removeEventListener("abort", this.#onCallerGone);
    if (this.#admittedBytes !== undefined) this.#admission.leave(this.#admittedBytes);
    this.#reservation?.release();
    this.#slot?.release();
    this.#caller?.release();
    this.span?.set("http.response.status_code", status);
    this.span?.end(status >= 500 ? status : undefined);
    if (this.#name === undefined) return;
    const tookMs = environment.clock.monotonicMs() - this.#beganMs;
    metrics.command(this.#name, tookMs, status >= 400 && status !== STATUS_CANCELED);
  }
}

/** Streams a body in parts, and releases its memory when the stream is closed. */
function inParts(body: Uint8Array, reservation: Reservation, onSent?: () => void): HttpBodyStream {
  let at = 0;
  return {
    async next() {
      if (at < body.length) return body.subarray(at, (at += PART_BYTES));
      onSent?.(); // the network asks for a part only when it has sent the previous one
      return undefined;
    },
    close: () => reservation.release(),
  };
}

/** Each part of the stream is paid for, and counts as used memory until the next one is asked for. */
function metered(
  stream: HttpBodyStream,
  caller: SharedCaller,
  memory: MemoryBudget | undefined,
  owner: string | undefined,
): HttpBodyStream {
  const closing = new CancelSource();
  const held = memory?.charge(0, owner);
  let sentBytes = 0;
  const waitForTurn = async (bytes: number): Promise<void> => {
    const { throttle } = caller;
    throttle?.refresh();
    const isPaid = throttle?.isActive === true && bytes > FREE_BYTES;
    if (isPaid) await throttle.wait({ bytes, deadlineMs: Infinity }, "");
    if (memory?.fits(0, owner) === false) await memory.take(0, closing.signal, owner);
  };
  return {
    async next() {
      held?.resize(0);
      await waitForTurn(sentBytes).catch(() => undefined); // the stream has ended, and says so itself
      const part = await stream.next();
      sentBytes = part?.length ?? 0;
      caller.throttle?.meter?.countAnswer(sentBytes);
      held?.resize(sentBytes);
      return part;
    },
    close() {
      closing.cancel();
      held?.release();
      stream.close();
    },
  };
}

/** @throws {KvsError} `OVERLOADED` while the budget, or the share of the caller's unread answers, is overdrawn. */
function requireRoom(memory: MemoryBudget, { throttle }: SharedCaller): void {
  const owner = throttle?.owner;
  if (!memory.fits(0) || isBeyondShare(memory, owner)) throw noMemory(memory, owner?.answersName);
}

function noSlotError({ limit }: Semaphore): KvsError {
  const message = `this node has reached its limit of ${limit} concurrent HTTP requests; try again`;
  return protocolError("OVERLOADED", message);
}

function noMemory(memory: MemoryBudget, owner: string | undefined): KvsError {
  if (owner !== undefined && memory.heldBy(owner) > memory.shareOf(owner)) {
    const message = `${owner} has used up its share of request memory (${memory.shareOf(owner)} bytes); try again`;
    return protocolError("OVERLOADED", message);
  }
  return protocolError(
    "OVERLOADED",
    "the server does not have enough free memory for this request; try again",
  );
}
