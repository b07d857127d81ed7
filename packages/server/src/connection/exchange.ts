/**
 * The requests of one open connection, from their frame to the executor and back. A put takes
 * these steps:
 *
 *   ClientConnection      checks the frame, and queues it in the Inbox, which calls `handle`
 *   readRequestHeader     reads the id, the timeout and the number of the write
 *   RequestGate           refuses the put if a limit is reached or its time is up
 *   handlers.ts           reads the key and the value, and calls `executor.execute`
 *   Responder             keeps the put in flight until the promise settles, and then writes the
 *                         response to the Outbox, which sends it by the end of the turn
 *
 * 1. Every request gets exactly one response, unless its connection closes first.
 * 2. A request begins only after the one before it has begun, unless it is urgent (inbox.ts).
 *    Requests may end in any order.
 * 3. An error with the outcome `none` means that the request has not reached the database, or that
 *    the database has reported this outcome.
 * 4. Each request has its own immutable `ClientRequest`. The connection keeps no claims, lease or
 *    current transaction that a later request could inherit.
 */
import { type DocumentObject } from "@kvs/codec";
import {
  AssertionFailure,
  CancelSource,
  type Clock,
  KvsError,
  type TestHooks,
  assert,
} from "@kvs/env/internal";
import {
  CURSOR_BATCH_MAX,
  type DatabaseExecutor,
  type FrameReader,
  type HostedReplica,
  NO_REQUEST,
  type Principal,
  RequestCode,
  type RequestContext,
  protocolError,
  toKvsError,
} from "@kvs/protocol/internal";
import { type Throttle } from "../limits/throttle.ts";
import { type CallerTraces } from "./caller-traces.ts";
import type { ConnectionHost } from "./client-connection.ts";
import { type ClientTransaction } from "./client-transaction.ts";
import { CursorTable, type Pace } from "./cursor-table.ts";
import { type FrameReservation } from "./frame-reservation.ts";
import { handleRequest } from "./handlers.ts";
import { type Outbox } from "./outbox.ts";
import { RequestGate } from "./request-gate.ts";
import { type RequestHeader, readRequestHeader } from "./request-header.ts";
import { Responder } from "./responder.ts";
import { TransactionTable } from "./transaction-table.ts";
import { type Lane } from "./urgent-lane.ts";

/** The most requests that one call of `handle` begins, which is a few milliseconds of work. */
const SLICE_REQUESTS = 1024;
/** The same bound in bytes: a batch of 256 small documents takes about 5 ms. */
const SLICE_BYTES: number = 32 << 10;
/** The number of gets between two readings of the clock, each of which takes 3 % of a get. */
const UNTIMED_GETS = 8;

export interface ReceivedFrame {
  readonly reader: FrameReader;
  /** The timeouts of the frame's requests count from this time. */
  readonly arrivedMs: number;
  /** The memory that was reserved for the frame, if it is long. */
  readonly reservation?: FrameReservation | undefined;
  /** Whether the frame holds a single request that overtakes others on a full connection. */
  readonly isUrgent?: boolean;
  /** The requests that have already begun as urgent, by their value of `FrameReader.remaining`. */
  readonly overtaken?: ReadonlySet<number> | undefined;
}

/** One request, until it has begun. The handler of an envelope passes on a changed copy. */
export interface ClientRequest {
  readonly header: RequestHeader;
  /** The frame's reader is at this request only until the request has begun. */
  readonly frame: ReceivedFrame;
  /** What the executor gets: the caller's wishes from the header, and the server's scope. */
  readonly context: RequestContext;
  /** The sequence number of a write that the `RetryOrder` orders, and 0 for other requests. */
  readonly sequence: number;
  /** Undefined unless the request waits for the caller's rate limits instead of being refused. */
  readonly pace: Pace | undefined;
  /** The transaction in which the request is executed. */
  readonly transaction: ClientTransaction | undefined;
}

export interface ExchangeDependencies extends Pick<
  ConnectionHost,
  "limits" | "admission" | "metrics" | "budget" | "idleCursors" | "isClosing" | "crash"
> {
  /** The connection's database, behind the guards for its caller. */
  readonly executor: DatabaseExecutor;
  /** Keeps the sessions of numbered writes. Undefined if the database does not support them. */
  readonly replica: HostedReplica | undefined;
  readonly principal: Principal;
  readonly transactionPrefix?: string | undefined;
  readonly clock: Clock;
  readonly hooks: TestHooks;
  readonly outbox: Outbox;
  /** Absent if no limit of a caller or an address can apply. */
  readonly throttle?: Throttle | undefined;
  /** Absent unless the server records traces. */
  readonly traces?: CallerTraces | undefined;
  /** Renews the login with a further HELLO. Returns undefined if the HELLO has no credentials. */
  readonly renew: (hello: Uint8Array) => Promise<DocumentObject> | undefined;
  /**
   * Called when a request has ended or released its hold, so that queued requests may begin.
   * `isOneOfMany` says that more responses may follow in this turn.
   */
  readonly settled: (isOneOfMany?: boolean) => void;
}

export class Exchange {
  readonly deps: ExchangeDependencies;
  readonly cursors: CursorTable;
  readonly transactions: TransactionTable;
  readonly gate: RequestGate;
  readonly responder: Responder;
  /** The most items in one step of a cursor. */
  readonly itemsMax: number;
  readonly #gone = new CancelSource();
  /** Whether `handle` is running. */
  #isHandling = false;
  /** Whether the executor takes several turns to begin a request. Later requests wait for it. */
  #isHeld = false;
  /** The request whose fields are read over several turns. Later requests wait for it. */
  #paused: { readonly request: ClientRequest; readonly resume: () => void } | undefined;
  #wasLastGet = false;

  constructor(deps: ExchangeDependencies) {
    const { limits, hooks } = deps;
    this.deps = deps;
    this.itemsMax = hooks.buggify("server.small-cursor-steps") ? 3 : CURSOR_BATCH_MAX;
    this.cursors = new CursorTable({
      cursorsMax: limits.cursorsMax,
      idleMs: limits.cursorIdleMs,
      clock: deps.clock,
    });
    this.transactions = new TransactionTable({
      clock: deps.clock,
      transactionsMax: limits.transactionsMax,
      prefix: deps.transactionPrefix,
      timeoutMsMax: limits.transactionTimeoutMsMax,
    });
    this.gate = new RequestGate(deps, this.transactions);
    this.responder = new Responder(deps, this.gate);
  }

  /**
   * Begins the requests of a frame for as long as `canBegin`, up to the limits of one slice.
   *
   * @returns Whether the frame has been read to its end.
   * @throws {KvsError} `PROTOCOL_MALFORMED` for an id that no response could have.
   */
  handle(frame: ReceivedFrame): boolean {
    this.#isHandling = true;
    this.gate.refresh();
    // Connections take turns at the CPU, unless a guard names a tenant or an account instead.
    this.deps.budget.owner = this;
    let isEnd = false;
    let bytes = 0;
    for (let left = SLICE_REQUESTS; left > 0 && bytes < SLICE_BYTES && !isEnd; left--) {
      if (!this.canBegin(frame) || (bytes > 0 && this.#endsSlice(left))) break;
      isEnd = !this.#step(frame);
      if (this.#paused !== undefined) break;
      bytes += frame.reader.messageBytes;
    }
    this.#isHandling = false;
    this.responder.recordSlice(frame.arrivedMs);
    return isEnd;
  }

  /** Continues the paused request, or begins the next one. Returns false at the frame's end. */
  #step(frame: ReceivedFrame): boolean {
    const { reader, overtaken } = frame;
    if (this.#paused === undefined && !reader.next()) return false;
    if (overtaken?.has(reader.remaining) === true) return true;
    if (isRequestId(reader.id)) this.#run(frame);
    else if (reader.id !== NO_REQUEST || this.deps.traces === undefined)
      throw badIdError(reader.id);
    else this.deps.traces.read(reader);
    return true;
  }

  /** Runs the handler of the frame's current request. What is thrown becomes the response. */
  #run(frame: ReceivedFrame): void {
    const paused = this.#paused;
    const acceptedBefore = this.responder.acceptedCount;
    let request = paused?.request;
    this.#paused = undefined;
    try {
      request ??= this.#readRequest(frame);
      if (paused === undefined) this.#begin(request);
      else {
        this.gate.requireCapacity(request);
        paused.resume();
      }
      const accepted = this.responder.acceptedCount - acceptedBefore;
      assert(accepted === 1 || this.#paused !== undefined, "a handler responds once, or pauses");
    } catch (error) {
      this.deps.outbox.abort();
      if (error instanceof AssertionFailure) throw error;
      this.responder.refuse(frame.reader.id, toKvsError(error, "none"), request?.sequence);
    }
  }

  /** @throws {KvsError} as `readRequestHeader`; `RATE_LIMITED`. */
  #readRequest(frame: ReceivedFrame): ClientRequest {
    const { principal, replica, throttle, traces } = this.deps;
    const traceparent = traces?.take(frame.reader.id);
    const header = readRequestHeader(frame.reader, replica !== undefined);
    const { kind, claims, lease, write } = header;
    this.#wasLastGet = kind.code === RequestCode.GET;
    // The members that envelopes set later are listed too, so that all contexts have one shape.
    const context: RequestContext = {
      principal,
      deadlineMs: this.gate.stopMsOf(header, frame),
      consistency: undefined,
      at: undefined,
      afterWrites: undefined,
      claims,
      lease,
      write,
      memoryBytes: throttle?.queryMemoryBytes,
      hold: this.#hold,
      callerGone: this.#gone.signal,
      traceparent,
    };
    const sequence = kind.isBound || frame.isUrgent === true ? 0 : (write?.sequence ?? 0);
    const pace = this.gate.chargeRates(header, frame);
    return { header, frame, context, sequence, pace, transaction: undefined };
  }

  #begin(request: ClientRequest): void {
    this.gate.admit(request);
    this.responder.noteBegin(request.header.kind);
    handleRequest(this, request);
  }

  /** Lets a handler continue to read its request's fields in the next slice. */
  pause(request: ClientRequest, resume: () => void): void {
    assert(this.#paused === undefined, "no request begins behind a paused one");
    this.#paused = { request, resume };
  }

  #endsSlice(requestsLeft: number): boolean {
    return (!this.#wasLastGet || requestsLeft % UNTIMED_GETS === 0) && this.isTurnSpent();
  }

  isTurnSpent(): boolean {
    return this.deps.budget.isSpent();
  }

  /**
   * Implements `RequestScope.hold`. It does nothing outside of `handle`, because the requests
   * behind the calling one may have begun by then.
   */
  readonly #hold = (): (() => void) => {
    if (!this.#isHandling) return doNothing;
    assert(!this.#isHeld, "one request at a time takes several turns to begin");
    this.#isHeld = true;
    let isReleased = false;
    return () => {
      if (isReleased) return;
      isReleased = true;
      this.#isHeld = false;
      if (!this.#isHandling) this.deps.settled(); // otherwise `handle` continues by itself
    };
  };

  /** Whether no request may begin, not even an urgent one. */
  get isBlocked(): boolean {
    const { outbox } = this.deps;
    if (this.#isHeld || outbox.isBlocked || outbox.isBeyondShare()) return true;
    return this.responder.isCatchingUp;
  }

  /** Whether the connection has reached its limit of requests in flight, or of their bytes. */
  get isFull(): boolean {
    return this.gate.isShedding || this.gate.hasReached(1);
  }

  /** Whether `handle` may take the frame's next request, if only to shed it. */
  canBegin({ isUrgent }: ReceivedFrame): boolean {
    return !this.isBlocked && (!this.isFull || isUrgent === true || this.gate.isShedding);
  }

  /**
   * Whether the first request of a lane may begin on a full connection. Urgent requests have a
   * reserve as large as the limits. Beyond the reserve, each open transaction may still have one
   * request in flight, because the requests in the reserve may wait for its locks.
   */
  mayOvertake(lane: Lane, code: number): boolean {
    const hasReserve = !this.gate.hasReached(2);
    if (lane === "control") return hasReserve || code === RequestCode.PING;
    const transaction = this.transactions.find(lane);
    if (transaction === undefined) return false; // its BEGIN_AHEAD may still be queued
    return hasReserve || transaction.isIdle || code === RequestCode.ROLLBACK;
  }

  /**
   * Call it while the connection cannot be read. The connection's writes may wait for one of its
   * own transactions, whose commit is then behind unread requests. The gate refuses those requests
   * until a write ends, so that the server reaches the commit.
   */
  shedIfStuck(nowMs: number): void {
    if (this.#paused === undefined && this.transactions.isAwaited) this.gate.shedIfStuck(nowMs);
  }

  /** Closes idle cursors, and fails the requests whose deadline has passed. */
  sweep(nowMs: number): void {
    this.deps.metrics.expiredCursors.add(this.cursors.expire(nowMs));
    this.gate.retryOrder.sweep(nowMs);
    this.responder.failExpired(nowMs);
  }

  /** Cancels reads and waiting writes, and closes cursors and transactions, because the connection has ended. */
  abandon(): void {
    this.#paused = undefined;
    this.responder.abandon();
    this.deps.throttle?.abandon();
    this.cursors.closeAll();
    const inFlight = this.gate.inFlight.toArray();
    if (inFlight.length > 0) this.#gone.cancel(connectionClosedError());
    for (const request of inFlight) request.cancel?.();
    this.transactions.abandon();
  }
}

/** It is retryable, or it would be the final result of a write that the client resends. */
function connectionClosedError(): KvsError {
  const options = { outcome: "none", retryable: true } as const;
  return new KvsError("CANCELED", "the client's connection has closed", options);
}

function doNothing(): void {}

/** The id in a response has 32 bits, and 0 marks a message that belongs to no request. */
function isRequestId(id: number): boolean {
  return id !== NO_REQUEST && id <= 0xffff_ffff;
}

function badIdError(id: number): Error {
  const message = `a request id must be from 1 to 2^32 - 1, but got ${id}`;
  return protocolError("PROTOCOL_MALFORMED", message, { details: { id } });
}
