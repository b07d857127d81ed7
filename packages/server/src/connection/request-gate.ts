import { type KvsError } from "@kvs/env";
import { RequestCode, type RequestKind, isPoll, protocolError } from "@kvs/protocol/internal";
import { type Admission } from "../limits/admission.ts";
import { type Asked, type Throttle } from "../limits/throttle.ts";
import { type Pace } from "./cursor-table.ts";
import type { ClientRequest, ExchangeDependencies, ReceivedFrame } from "./exchange.ts";
import { type InFlight, InFlightList } from "./in-flight-list.ts";
import { type RequestHeader } from "./request-header.ts";
import { shuttingDown } from "./shutdown.ts";
import { type TransactionTable } from "./transaction-table.ts";
import { RetryOrder } from "./retry-order.ts";
import { WriteMargin } from "./write-margin.ts";

/** The bytes of a request that is never limited count towards the rate only beyond this size. */
export const FREE_BYTES = 1024;
/** The writes of a connection count as stuck if none has ended for this long. */
const STUCK_MS = 500;

/** Requests that a full server still accepts: they are cheap, or free what others wait for. */
const FREES_CAPACITY: ReadonlySet<RequestCode> = new Set([
  RequestCode.PING,
  RequestCode.CLUSTER_STATUS,
  RequestCode.FOLLOW_NEXT,
  RequestCode.CURSOR_CLOSE,
  RequestCode.COMMIT,
  RequestCode.ROLLBACK,
]);

/** Requests that no rate limit delays: those above, and the others that may release locks. */
const NEVER_LIMITED: ReadonlySet<RequestCode> = new Set([
  ...FREES_CAPACITY,
  RequestCode.PREPARE,
  RequestCode.ROLLBACK_TO,
]);

/** Requests that end the transaction whose number is their first field. */
const ENDS_TRANSACTION: ReadonlySet<RequestCode> = new Set([
  RequestCode.COMMIT,
  RequestCode.PREPARE,
  RequestCode.ROLLBACK,
]);

/** Requests that a closing server still accepts, so that clients can finish their cursors. */
const ALLOWED_WHILE_CLOSING: ReadonlySet<RequestCode> = new Set([
  RequestCode.PING,
  RequestCode.CURSOR_NEXT,
  RequestCode.CURSOR_CLOSE,
]);

/**
 * Decides whether a request of one connection may begin, and counts the requests in flight towards
 * the limits of the connection and the server. A request that it refuses has had no effect.
 */
export class RequestGate {
  readonly inFlight: InFlightList = new InFlightList();
  readonly retryOrder: RetryOrder = new RetryOrder();
  readonly margin: WriteMargin = new WriteMargin();
  /** When the current slice of requests began. They all share this reading of the clock. */
  nowMs = 0;
  /** The caller's throttle, if it had a rate limit or a meter when the current slice began. */
  throttle: Throttle | undefined;
  /** Whether requests that are not urgent are refused with `OVERLOADED`, instead of waiting. */
  isShedding = false;
  readonly #deps: ExchangeDependencies;
  readonly #transactions: TransactionTable;
  /** The server's admission, or the part of it that belongs to the caller's owner. */
  readonly #admission: Admission;
  /** The requests in flight and their bytes, without polls, which would hold up writes for long. */
  #count = 0;
  #bytes = 0;
  /** When a write outside a transaction last ended. */
  #writeEndedMs = -Infinity;
  /** Shared by the requests that expire before they begin: a stack trace costs more than a put. */
  #lateError: KvsError | undefined;

  constructor(deps: ExchangeDependencies, transactions: TransactionTable) {
    this.#deps = deps;
    this.#transactions = transactions;
    this.#admission = deps.throttle?.owner?.admission ?? deps.admission;
  }

  /** Reads the clock and the caller's current limits. Call it before each slice of requests. */
  refresh(): void {
    const { clock, throttle } = this.#deps;
    this.nowMs = clock.monotonicMs();
    throttle?.refresh();
    this.throttle = throttle?.isActive === true ? throttle : undefined;
  }

  /**
   * Returns when the work on a new request must stop, which for a write is earlier than the
   * client's timeout. Call it once for each request, since it also tracks the backlog.
   */
  stopMsOf({ kind, write, timeoutMs }: RequestHeader, frame: ReceivedFrame): number {
    const { arrivedMs } = frame;
    if (frame.isUrgent !== true) this.margin.noteBegin(this.#count, arrivedMs, this.nowMs);
    // A retry has no margin: stopping it says nothing about the outcome of the earlier attempts.
    if (!isAutocommitWrite(kind) || write?.isRepeated === true) return arrivedMs + timeoutMs;
    return arrivedMs + timeoutMs - this.margin.marginMs(timeoutMs, arrivedMs, this.nowMs);
  }

  /**
   * Charges a new request to the caller's rate limits. A request of a transaction or a cursor is
   * not refused here: it pays, and waits if it must, when its handler calls the returned function.
   *
   * @throws {KvsError} `RATE_LIMITED`.
   */
  chargeRates(header: RequestHeader, { reader, arrivedMs }: ReceivedFrame): Pace | undefined {
    const { throttle } = this;
    // The client of a closing server should go to another node, and not wait.
    if (throttle === undefined || this.#deps.isClosing()) return undefined;
    const { id, kind, serial, timeoutMs } = header;
    const asked = { id, kind, bytes: reader.wholeBytes, deadlineMs: arrivedMs + timeoutMs };
    if (this.#isNeverLimited(kind)) {
      throttle.payBytes(Math.max(0, asked.bytes - FREE_BYTES));
      return undefined;
    }
    let pace: Pace | undefined;
    if (kind.code === RequestCode.OPEN_SESSION) throttle.admitSession(this.nowMs);
    else if (serial !== undefined) throttle.admitNow(asked, this.nowMs);
    else if (kind.isBound) pace = paceOf(throttle, asked);
    else throttle.admit(asked, this.nowMs);
    throttle.meter?.countRequest(asked.bytes);
    return pace;
  }

  /** Charges the bytes of a successful response to the caller's rate limit. */
  chargeResponse(kind: RequestKind, bytes: number): void {
    if (this.throttle === undefined || this.#isNeverLimited(kind)) return;
    this.throttle.meter?.countAnswer(bytes);
    this.throttle.payBytes(bytes);
  }

  /** A node that has logged in has no throttle. Without logins, a joining node is anonymous. */
  #isNeverLimited({ code }: RequestKind): boolean {
    if (code === RequestCode.CLUSTER_JOIN) return this.#deps.principal.type === "anonymous";
    return NEVER_LIMITED.has(code);
  }

  /** @throws {KvsError} as `RetryOrder.admit` and `requireCapacity`; `MEMORY_LIMIT`. */
  admit(request: ClientRequest): void {
    const { header, frame, sequence } = request;
    if (sequence !== 0) this.retryOrder.admit(header.write!);
    this.requireCapacity(request);
    if (sequence !== 0) this.retryOrder.closeExpired(header.write!, this.#deps.replica!);
    frame.reservation?.requireFit(frame.reader);
  }

  /**
   * Checks that the server is open and has capacity, and that the request has time left.
   *
   * A client forgets a transaction once it has asked to end it. Refusing that request therefore
   * rolls the transaction back, which would otherwise keep its locks until its idle timeout. A
   * closing server has already rolled it back.
   *
   * @throws {KvsError} `SHUTTING_DOWN`, `OVERLOADED` or `DEADLINE_EXCEEDED`.
   */
  requireCapacity({ header, frame, context, sequence }: ClientRequest): void {
    const { kind } = header;
    if (this.#deps.isClosing() && !ALLOWED_WHILE_CLOSING.has(kind.code)) throw shuttingDown();
    const admission = this.#admissionOf(kind);
    const isLate = this.nowMs > context.deadlineMs!;
    const isShed = this.isShedding && frame.isUrgent !== true;
    if (!isLate && ((admission.hasCapacity && !isShed) || FREES_CAPACITY.has(kind.code))) return;
    if (ENDS_TRANSACTION.has(kind.code)) this.#transactions.discard(frame.reader.uint());
    if (!isLate) throw overloaded(admission);
    if (sequence !== 0)
      this.retryOrder.noteExpired(header.write!, frame.arrivedMs + header.timeoutMs);
    throw (this.#lateError ??= timeoutError("none"));
  }

  #admissionOf(kind: RequestKind): Admission {
    return isPoll(kind) ? this.#admission.polls : this.#admission;
  }

  /** Whether the requests in flight have reached this multiple of the connection's limits. */
  hasReached(limitsFactor: number): boolean {
    const { connectionRequestsMax, connectionBytesMax } = this.#deps.limits;
    if (this.#count >= limitsFactor * connectionRequestsMax) return true;
    return this.#bytes >= limitsFactor * connectionBytesMax;
  }

  /** Counts a request as in flight, until `leave`. */
  enter(request: InFlight): void {
    this.inFlight.add(request);
    if (countsInServer(request)) this.#admissionOf(request.kind).enter(shortBytes(request));
    if (isPoll(request.kind)) return;
    this.#count++;
    this.#bytes += request.bytes;
  }

  leave(request: InFlight, nowMs: number): void {
    this.inFlight.delete(request);
    if (countsInServer(request)) this.#admissionOf(request.kind).leave(shortBytes(request));
    if (isPoll(request.kind)) return;
    this.#count--;
    this.#bytes -= request.bytes;
    if (!isAutocommitWrite(request.kind)) return;
    this.#writeEndedMs = nowMs;
    this.isShedding = false;
  }

  /** Starts shedding if writes outside transactions are in flight, and none of them ends. */
  shedIfStuck(nowMs: number): void {
    const oldest = this.inFlight.toArray().find(({ kind }) => isAutocommitWrite(kind));
    if (oldest === undefined) return;
    this.isShedding = nowMs - Math.max(oldest.arrivedMs, this.#writeEndedMs) >= STUCK_MS;
  }
}

/** Whether a request writes outside a transaction. */
export function isAutocommitWrite({ isWrite, isBound }: RequestKind): boolean {
  return isWrite && !isBound;
}

function paceOf(throttle: Throttle, asked: Asked): Pace {
  return (transaction) => {
    if (transaction === undefined)
      return throttle.wait(asked, "the cursor was closed, so run the query again");
    transaction.pace(() => throttle.wait(asked, "the transaction was rolled back, so retry it"));
    return undefined;
  };
}

/**
 * A reader of the commit stream always has requests that wait for the next commit. If they counted,
 * the server would never seem idle, and would send no response before the end of a turn.
 */
function countsInServer({ kind }: InFlight): boolean {
  return kind.code !== RequestCode.FOLLOW_NEXT;
}

/** The bytes that count towards the server's limit. A long frame has its own reservation. */
function shortBytes({ reservation, bytes }: InFlight): number {
  return reservation === undefined ? bytes : 0;
}

export function timeoutError(outcome: "none" | "unknown"): KvsError {
  const what =
    outcome === "none"
      ? "the request had no effect"
      : "it is unknown whether the request took effect";
  const message = `the request timed out on the server; ${what}`;
  return protocolError("DEADLINE_EXCEEDED", message, { outcome });
}

export function overloaded({ requests, bytes, fullOwner }: Admission): Error {
  const [who, most] =
    fullOwner === undefined
      ? ["the server", "which is its limit"]
      : [fullOwner, "which is all of its share"];
  return protocolError(
    "OVERLOADED",
    `${who} has ${requests} requests (${bytes} bytes) in progress, ${most}; try again later`,
    { details: { requests, bytes } },
  );
}
