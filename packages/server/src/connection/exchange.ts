import { type DocumentObject } from "@kvs/codec";
import {
  AssertionFailure,
  type Clock,
  type KvsError,
  LONG_FRAME_BYTES,
  ManyFields,
  type TestHooks,
  type TurnBudget,
  assert,
} from "@kvs/env/internal";
import {
  CURSOR_BATCH_BYTES,
  CURSOR_BATCH_MAX,
  type Claims,
  type FrameReader,
  type DatabaseExecutor,
  type Executor,
  type HostedReplica,
  NO_REQUEST,
  type NumberedWrite,
  type Principal,
  REQUEST_KINDS,
  type ReadConsistency,
  RequestCode,
  type RequestContext,
  type RequestKind,
  decodeClaims,
  protocolError,
  requestFormat,
  requestKind,
  toKvsError,
  writeError,
  isPoll,
} from "@kvs/protocol/internal";
import { type ServerLimits } from "../base/server-limits.ts";
import { type Admission } from "../limits/admission.ts";
import { type IdleCursors } from "../limits/idle-cursors.ts";
import { type Asked, type Throttle } from "../limits/throttle.ts";
import { type ServerMetrics } from "../observe/server-metrics.ts";
import { type CallerTraces } from "./caller-traces.ts";
import { type ClientTransaction } from "./client-transaction.ts";
import { CursorTable } from "./cursor-table.ts";
import { type FrameReservation } from "./frame-reservation.ts";
import { type AnswerWriter, type HandledRequest, type Poll, handlerOf } from "./handlers.ts";
import { type InFlight, InFlightList } from "./in-flight-list.ts";
import { type Outbox } from "./outbox.ts";
import { readFenced } from "./read-fenced.ts";
import {
  ENDS_SOON,
  ENDS_TRANSACTION,
  FREES_CAPACITY,
  NEVER_LIMITED,
  isAutocommitWrite,
} from "./request-classes.ts";
import { TransactionTable } from "./transaction-table.ts";
import { type Lane } from "./urgent-lane.ts";
import { WriteFence } from "./write-fence.ts";
import { WriteMargin } from "./write-margin.ts";

/** Requests begun in one turn, a few milliseconds of work. The rest of the frame follows in the next turn. */
const SLICE_REQUESTS = 1024;
/** The same bound in bytes: a batch of 256 small documents takes about 5 ms. */
const SLICE_BYTES: number = 32 << 10;
/** Gets between two looks at the clock, each of which takes 3 % of a get. */
const UNTIMED_GETS = 8;
/** What a request that is never limited may weigh without counting against the rate of bytes. */
export const FREE_BYTES = 1024;
/** How often a closing port looks whether requests under way are done. */
export const DRAIN_POLL_MS = 5;
/** A closing port waits for a client that steps its cursor, unless it pauses for this long. */
export const CURSOR_PAUSE_MS = 500;
/** The writes of a connection count as stuck if none has ended for this long. */
const STUCK_MS = 500;

export interface ReceivedFrame {
  readonly reader: FrameReader;
  /** Deadlines count from this time. */
  readonly arrivedMs: number;
  /** The memory that was taken for the frame, if it is long. */
  readonly reservation?: FrameReservation | undefined;
  /** Whether its request overtakes others on a full connection. */
  readonly isUrgent?: boolean;
  /** The requests that have already begun, by their value of `FrameReader.remaining`. */
  readonly overtaken?: ReadonlySet<number> | undefined;
}

/** A read of one value, which can be repeated in place of keeping its answer. */
interface Repeatable<T> {
  readonly request: InFlight;
  readonly writer: AnswerWriter<T>;
  readonly again: () => T | Promise<T>;
}

export interface ExchangeDependencies {
  readonly executor: DatabaseExecutor;
  readonly replica: HostedReplica | undefined;
  readonly principal: Principal;
  readonly transactionPrefix?: string | undefined;
  readonly clock: Clock;
  /** The share of a turn for all connections together. Each handles at least one request. */
  readonly budget: TurnBudget;
  readonly hooks: TestHooks;
  readonly limits: ServerLimits;
  readonly admission: Admission;
  readonly metrics: ServerMetrics;
  readonly outbox: Outbox;
  /** Absent where no limit of a caller or an address can apply. */
  readonly throttle?: Throttle | undefined;
  readonly idleCursors?: IdleCursors | undefined;
  /** Absent unless the server traces. */
  readonly traces?: CallerTraces | undefined;
  /** Whether the server refuses new requests. */
  readonly isClosing: () => boolean;
  /** Answers a further HELLO, if it renews a login. */
  readonly renew: (hello: Uint8Array) => Promise<DocumentObject> | undefined;
  /** A request that waited is done: there may be capacity for others. `isOneOfMany`: more answers follow in this turn. */
  readonly settled: (isOneOfMany?: boolean) => void;
  /** A bug: ends the process. */
  readonly crash: (error: unknown) => void;
}

/**
 * The requests of one connection, from the wire to the database and back.
 *
 * 1. Every request gets exactly one answer, unless its connection closes first.
 * 2. A request begins only after the one before it began, unless it is urgent (inbox.ts). They may end in any order.
 * 3. An error with outcome `none` means that the database was not asked, or said so itself.
 * 4. Thousands of reads may begin before the first long value shows that the client does not keep up. Their answers
 *    would fill the memory budget, and the long reads of all other clients would wait. They are dropped instead, and read
 *    again one by one as the client takes them; unless it has begun a write since, which they must not see.
 * 5. No numbered write begins behind one that was refused and will be repeated (write-fence.ts).
 */
export class Exchange extends ManyFields implements HandledRequest {
  readonly executor: DatabaseExecutor;
  readonly replica: HostedReplica | undefined;
  readonly cursors: CursorTable;
  readonly transactions: TransactionTable;
  readonly itemsMax: number;
  afterWrites: number | undefined;
  serial: number | undefined;
  readonly #deps: ExchangeDependencies;
  readonly #inFlight = new InFlightList();
  readonly #fence = new WriteFence();
  readonly #margin = new WriteMargin();
  #inFlightBytes = 0;
  /** Whether a request has not fully begun yet. Later ones wait for it. */
  #isHeld = false;
  /** Continues the request that is read over several turns. */
  #resume: (() => void) | undefined;
  #nowMs = 0;
  /** The throttle, while it has a rate. */
  #throttle: Throttle | undefined;
  /** The request being handled, if it waits for its rate in a transaction or a cursor. */
  #asked: Asked | undefined;
  #isShedding = false;
  /** When a write outside a transaction last ended. */
  #writeEndedMs = -Infinity;
  #writeCount = 0;
  /** Shared by the requests that expire before they begin, because a stack trace costs more than a put. */
  #lateError: KvsError | undefined;
  /** Reads whose answers were dropped, and whether one of them is being repeated. */
  readonly #putOff: Repeatable<unknown>[] = [];
  #isRepeating = false;
  #isAbandoned = false;
  /** The polls among the requests in flight. They count towards no limit of the connection, whose writes they would hold up. */
  #pollCount = 0;
  /** The frame being read, and the request in it being handled. */
  #reader: FrameReader | undefined;
  #reservation: FrameReservation | undefined;
  #kind: RequestKind = REQUEST_KINDS[0]!;
  #transaction: ClientTransaction | undefined;
  #consistency: ReadConsistency | undefined;
  #at: number | undefined;
  #claims: Claims | undefined;
  #lease: RequestContext["lease"];
  #number: NumberedWrite | undefined;
  #traceparent: string | undefined;
  #arrivedMs = 0;
  #isUrgent = false;
  /** When the client gives up, and when the work stops. */
  #deadlineMs = 0;
  #stopMs = 0;
  /** Requests of this frame, and those of them answered in their turn, by code. */
  readonly #begun: number[] = countsByCode();
  readonly #answeredAtOnce: number[] = countsByCode();

  constructor(deps: ExchangeDependencies) {
    super();
    const { limits, hooks } = deps;
    const admission = deps.throttle?.owner?.admission;
    this.#deps = admission === undefined ? deps : { ...deps, admission };
    this.executor = deps.executor;
    this.replica = deps.replica;
    this.itemsMax = hooks.buggify("server.small-cursor-steps") ? 3 : CURSOR_BATCH_MAX;
    this.cursors = new CursorTable({
      cursorsMax: limits.cursorsMax,
      idleMs: limits.cursorIdleMs,
      clock: deps.clock,
      newCharge: () => deps.idleCursors?.newCharge(deps.throttle?.owner?.name),
    });
    this.transactions = new TransactionTable({
      clock: deps.clock,
      transactionsMax: limits.transactionsMax,
      prefix: deps.transactionPrefix,
      timeoutMsMax: limits.transactionTimeoutMsMax,
    });
  }

  get target(): Executor {
    return this.#transaction ?? this.executor;
  }

  get context(): RequestContext {
    return {
      principal: this.#deps.principal,
      deadlineMs: this.#stopMs,
      consistency: this.#consistency,
      at: this.#at,
      afterWrites: this.afterWrites,
      claims: this.#claims,
      lease: this.#lease,
      write: this.#number,
      memoryBytes: this.#deps.throttle?.queryMemoryBytes,
      hold: this.#hold,
      traceparent: this.#traceparent,
    };
  }

  relax(consistency: ReadConsistency): void {
    this.#consistency = consistency;
  }

  readAt(version: number): void {
    this.#at = version;
  }

  /** AS claims, code, field … → as the request with this code. A transaction keeps the claims of its BEGIN. */
  readAs(reader: FrameReader): RequestKind {
    this.#claims = decodeClaims(reader.bytes());
    const code = reader.uint();
    const isAboutData = code === RequestCode.AT || requestFormat(code)?.scope === "data";
    if (isAboutData || code === RequestCode.BEGIN) return requestKind(code)!;
    throw reader.badField(`request code ${code} cannot be used with claims`);
  }

  enter(transaction: number): ClientTransaction {
    this.#transaction = this.transactions.get(transaction);
    if (this.#asked !== undefined) void this.#pace(this.#transaction);
    return this.#transaction;
  }

  get transaction(): ClientTransaction | undefined {
    return this.#transaction;
  }

  get stepBytes(): number {
    return this.#throttle?.stepBytes ?? CURSOR_BATCH_BYTES;
  }

  get paceStep(): HandledRequest["paceStep"] {
    return this.#asked === undefined ? undefined : (transaction) => this.#pace(transaction);
  }

  /** Makes the current request wait for its rate: in the queue of its transaction, or else for the result. */
  #pace(transaction: ClientTransaction | undefined): Promise<void> | undefined {
    const [throttle, asked] = [this.#throttle!, this.#asked!];
    if (transaction === undefined)
      return throttle.wait(asked, "the cursor was closed, so run the query again");
    transaction.pace(() => throttle.wait(asked, "the transaction was rolled back, so retry it"));
    return undefined;
  }

  get nowMs(): number {
    return this.#nowMs;
  }

  get inFlightCount(): number {
    return this.#inFlight.size;
  }

  /** Whether a request of a long frame waits for the database. Cost: looks at all that do. */
  get hasLongInFlight(): boolean {
    for (const { reservation } of this.#inFlight.toArray())
      if (reservation !== undefined) return true;
    return false;
  }

  /** Whether no request at all may begin. The connection then waits for `settled` or for drainage. */
  get isBlocked(): boolean {
    const { outbox } = this.#deps;
    if (this.#isHeld || outbox.isBlocked || outbox.isBeyondShare()) return true;
    return this.#isRepeating || this.#putOff.length > 0;
  }

  /** Whether the connection has reached its limit of requests in flight, or of their bytes. */
  get isFull(): boolean {
    return this.#isShedding || this.#hasReached(1);
  }

  /** Whether requests that are not urgent are refused with `OVERLOADED`, instead of waiting. */
  get isShedding(): boolean {
    return this.#isShedding;
  }

  /**
   * Call it while the connection cannot be read. Its writes may wait for one of its own transactions, whose commit is
   * then behind unread requests. Those are refused until a write ends, so that the server reaches the commit.
   */
  shedIfStuck(nowMs: number): void {
    if (this.#resume !== undefined || !this.transactions.isAwaited) return;
    const oldest = this.#inFlight.toArray().find(({ kind }) => isAutocommitWrite(kind));
    if (oldest === undefined) return;
    this.#isShedding = nowMs - Math.max(oldest.arrivedMs, this.#writeEndedMs) >= STUCK_MS;
  }

  #hasReached(limitsFactor: number): boolean {
    const { connectionRequestsMax, connectionBytesMax } = this.#deps.limits;
    if (this.#inFlight.size - this.#pollCount >= limitsFactor * connectionRequestsMax) return true;
    return this.#inFlightBytes >= limitsFactor * connectionBytesMax;
  }

  canBegin({ isUrgent }: ReceivedFrame): boolean {
    return !this.isBlocked && (!this.isFull || isUrgent === true || this.isShedding);
  }

  /**
   * Whether the first request of a lane may begin on a full connection. Urgent requests have a reserve as large as the
   * limits. Beyond it, each open transaction may still have one request, because the reserve may wait for its locks.
   */
  mayOvertake(lane: Lane, code: number): boolean {
    if (lane === "control") return !this.#hasReached(2) || code === RequestCode.PING;
    const transaction = this.transactions.find(lane);
    if (transaction === undefined) return false; // its BEGIN_AHEAD may still be queued
    return !this.#hasReached(2) || transaction.isIdle || code === RequestCode.ROLLBACK;
  }

  isTurnSpent(): boolean {
    return this.#deps.budget.isSpent();
  }

  /**
   * Handles the messages of a frame for as long as `canBegin`, and as many as one turn may take.
   *
   * @returns Whether it is read to its end.
   * @throws {KvsError} `PROTOCOL_MALFORMED` for an id that no answer could have.
   */
  handle(frame: ReceivedFrame): boolean {
    const { reader, arrivedMs, reservation } = frame;
    this.#isUrgent = frame.isUrgent === true;
    this.#reader = reader;
    this.#reservation = reservation;
    this.#arrivedMs = arrivedMs;
    this.#nowMs = this.#deps.clock.monotonicMs();
    const { throttle } = this.#deps;
    throttle?.refresh();
    this.#throttle = throttle?.isActive === true ? throttle : undefined;
    let isEnd = false;
    let bytes = 0;
    for (let left = SLICE_REQUESTS; left > 0 && bytes < SLICE_BYTES && !isEnd; left--) {
      if (!this.canBegin(frame) || (bytes > 0 && this.#endsSlice(left))) break;
      isEnd = !this.#step(frame);
      if (this.#resume !== undefined) break;
      bytes += reader.messageBytes;
    }
    this.#reader = undefined;
    this.#reservation = undefined;
    this.#count();
    return isEnd;
  }

  /** Continues the paused request, or begins the next. False at the end of the frame. */
  #step({ reader, overtaken }: ReceivedFrame): boolean {
    const resume = this.#resume;
    if (resume === undefined && !reader.next()) return false;
    if (overtaken?.has(reader.remaining) === true) return true;
    if (!isRequestId(reader.id)) {
      if (reader.id !== NO_REQUEST || this.#deps.traces === undefined) throw badId(reader.id);
      this.#deps.traces.read(reader);
      return true;
    }
    try {
      if (resume === undefined) this.#begin(reader);
      else {
        this.#resume = undefined;
        this.#checkAdmission(this.#kind, reader);
        resume();
      }
    } catch (error) {
      this.#deps.outbox.abort();
      if (error instanceof AssertionFailure) throw error;
      this.#refuse(reader.id, toKvsError(error, "none"), this.#sequence);
    }
    return true;
  }

  /** As `InFlight.sequence`, of the request being handled. */
  get #sequence(): number {
    return this.#kind.isBound || this.#isUrgent ? 0 : (this.#number?.sequence ?? 0);
  }

  pause(resume: () => void): void {
    this.#resume = resume;
  }

  #endsSlice(requestsLeft: number): boolean {
    const isDue = this.#kind.code !== RequestCode.GET || requestsLeft % UNTIMED_GETS === 0;
    return isDue && this.#deps.budget.isSpent();
  }

  answer<T>(value: T, writer: AnswerWriter<T>): void {
    this.#write(this.#reader!.id, this.#kind, value, writer);
    this.#answeredAtOnce[this.#kind.code]!++;
  }

  later<T>(promise: Promise<T>, writer: AnswerWriter<T>, cancel?: () => void): void {
    const request = this.#enter(cancel);
    promise.then(
      (value) => this.#succeed(request, value, writer),
      (error: unknown) => this.#fail(request, error),
    );
  }

  laterOrAgain<T>(promise: Promise<T>, writer: AnswerWriter<T>, again: () => T | Promise<T>): void {
    const request = this.#enter(undefined);
    const writeCount = this.#writeCount;
    promise.then(
      (value) => {
        const mayWait = this.#deps.outbox.isOverfull && writeCount === this.#writeCount;
        if (mayWait && !this.#isAbandoned && this.#isLong(value, writer)) {
          this.#putOff.push({ request, writer, again });
        } else this.#succeed(request, value, writer);
      },
      (error: unknown) => this.#fail(request, error),
    );
  }

  laterPoll(poll: Poll, writer: AnswerWriter<unknown>): void {
    const request = this.#enter(poll.cancel);
    const throttle = this.#throttle;
    poll.answer.then(
      (answer) => {
        const answers = "steps" in answer ? [answer] : answer;
        if (!answers.some(({ isWhole }) => isWhole)) throttle?.refundRequest();
        // Many readers of one connection may need the same long result at once.
        const mayWait =
          answers.some(({ steps }) => steps.length > 0) && this.#deps.outbox.isOverfull;
        if (mayWait && !this.#isAbandoned && this.#isLong(answer, writer)) {
          this.#putOff.push({ request, writer, again: poll.again });
        } else this.#succeed(request, answer, writer);
      },
      (error: unknown) => this.#fail(request, error),
    );
  }

  /** Whether an answer is long. It is written to learn that, and taken back. */
  #isLong<T>(value: T, writer: AnswerWriter<T>): boolean {
    const frame = this.#deps.outbox.writer();
    const before = frame.sizeBytes;
    try {
      frame.beginResponse(writer.fields, NO_REQUEST);
      writer.write(frame, value);
      return frame.sizeBytes - before > LONG_FRAME_BYTES;
    } catch {
      return false; // it fails again when it is written, and is answered then
    } finally {
      frame.abort();
    }
  }

  /** Repeats the next read that was put off, if the client has taken its earlier answers. */
  catchUp(): void {
    const { outbox } = this.#deps;
    if (this.#isRepeating || outbox.isBlocked || outbox.isBeyondShare()) return;
    const next = this.#putOff.shift();
    if (next === undefined) return;
    this.#isRepeating = true;
    void this.#repeat(next);
  }

  async #repeat({ request, writer, again }: Repeatable<unknown>): Promise<void> {
    try {
      await this.#deps.budget.wait();
      const found = request.isAnswered ? undefined : again(); // a view, unless it is a promise
      const value = found instanceof Promise ? await found : found;
      this.#isRepeating = false;
      this.#succeed(request, value, writer);
    } catch (error) {
      this.#isRepeating = false;
      this.#fail(request, error);
    }
    this.#deps.outbox.flush(); // so that it is known whether the client keeps up
    this.catchUp();
  }

  #enter(cancel: (() => void) | undefined): InFlight {
    const reader = this.#reader!;
    const request: InFlight = {
      id: reader.id,
      kind: this.#kind,
      sequence: this.#sequence,
      bytes: reader.messageBytes,
      arrivedMs: this.#arrivedMs,
      deadlineMs: this.#deadlineMs,
      transaction: this.#transaction,
      reservation: this.#reservation?.hold(),
      cancel,
      isAnswered: false,
      before: undefined,
      next: undefined,
    };
    this.#inFlight.add(request);
    if (isPoll(request.kind)) this.#pollCount++;
    else this.#inFlightBytes += request.bytes;
    this.#admissionOf(request.kind)?.enter(shortBytes(request));
    return request;
  }

  #write<T>(id: number, kind: RequestKind, value: T, writer: AnswerWriter<T>): void {
    const frame = this.#deps.outbox.writer();
    frame.beginResponse(writer.fields, id);
    writer.write(frame, value);
    frame.end();
    const { compression } = this.#deps.outbox;
    compression?.noteAnswer(frame, writer.itemsOf?.(value) ?? writer, writer.messageOf?.(value));
    if (this.#throttle === undefined || this.#isNeverLimited(kind)) return;
    this.#throttle.meter?.countAnswer(frame.sizeBytes - frame.messageFrom);
    this.#throttle.payBytes(frame.sizeBytes - frame.messageFrom);
  }

  /**
   * Holds back the connection's later requests until the returned function is called or the connection ends. It works
   * only for the request being handled, because the successors of earlier ones have already begun.
   */
  readonly #hold = (): (() => void) => {
    if (this.#reader === undefined) return nothing;
    assert(!this.#isHeld, "one request at a time takes several turns to begin");
    this.#isHeld = true;
    let isOver = false;
    return () => {
      if (isOver) return;
      isOver = true;
      this.#isHeld = false;
      const isHandling = this.#reader !== undefined; // then the frame goes on by itself
      if (!isHandling) this.#deps.settled();
    };
  };

  /** Closes idle cursors, and answers requests whose deadline has passed. */
  sweep(nowMs: number): void {
    this.#deps.metrics.expiredCursors.add(this.cursors.expire(nowMs));
    this.#fence.sweep(nowMs);
    for (const request of this.#inFlight.toArray()) {
      if (request.isAnswered || nowMs < request.deadlineMs) continue;
      request.isAnswered = true;
      this.#refuse(request.id, deadlineExceeded(request.kind.isWrite ? "unknown" : "none"));
      request.cancel?.();
      // The client could no longer know what the transaction has written.
      request.transaction?.rollback().catch(() => undefined);
    }
  }

  /** Its connection is over: ends reads, and closes what it had open. */
  abandon(): void {
    this.#resume = undefined;
    this.#isAbandoned = true;
    for (const { request } of this.#putOff.splice(0)) this.#leave(request);
    this.#deps.throttle?.abandon();
    this.cursors.closeAll();
    for (const request of this.#inFlight.toArray()) request.cancel?.();
    this.transactions.abandon();
  }

  #begin(reader: FrameReader): void {
    this.#transaction = undefined;
    this.#consistency = undefined;
    this.#at = undefined;
    this.afterWrites = undefined;
    this.serial = undefined;
    this.#claims = undefined;
    this.#lease = undefined;
    this.#number = undefined;
    this.#traceparent = this.#deps.traces?.take(reader.id);
    let kind = requestKind(reader.code);
    if (kind === undefined) throw unknownCode(reader.code);
    const remainingMs = reader.uint();
    kind = this.#unwrap(kind, reader);
    this.#kind = kind;
    this.#deadlineMs = this.#arrivedMs + remainingMs;
    if (!this.#isUrgent)
      this.#margin.noteBegin(this.#inFlight.size - this.#pollCount, this.#arrivedMs, this.#nowMs);
    this.#stopMs = this.#deadlineMs - this.#marginMs(remainingMs);
    this.#asked = undefined;
    if (this.#throttle !== undefined) this.#checkRates(this.#throttle, kind, reader);
    if (this.#sequence !== 0) this.#fence.admit(this.#number!);
    this.#checkAdmission(kind, reader);
    if (this.#sequence !== 0) this.#fence.closeExpired(this.#number!, this.replica!);
    if (kind.isWrite) this.#writeCount++;
    this.#reservation?.requireFit(reader);
    this.#begun[kind.code]!++;
    const handler = handlerOf(kind.code);
    if (handler === undefined) this.#renew(reader);
    else handler(this, reader);
  }

  /** A resent write has no margin: stopping this copy says nothing about the earlier ones. */
  #marginMs(remainingMs: number): number {
    if (!isAutocommitWrite(this.#kind) || this.#number?.isRepeated === true) return 0;
    return this.#margin.marginMs(remainingMs, this.#arrivedMs, this.#nowMs);
  }

  /** BEGIN_AHEAD serial, claims?, options → as BEGIN. */
  #unwrap(kind: RequestKind, reader: FrameReader): RequestKind {
    if (kind.code === RequestCode.ONCE) return this.#readOnce(reader);
    if (kind.code === RequestCode.AS) return this.readAs(reader);
    if (kind.code === RequestCode.FENCED) return this.#readFenced(reader);
    if (kind.code !== RequestCode.BEGIN_AHEAD) return kind;
    this.serial = reader.uint();
    const claims = reader.bytesIfAny();
    this.#claims = claims && decodeClaims(claims);
    return requestKind(RequestCode.BEGIN)!;
  }

  #readFenced(reader: FrameReader): RequestKind {
    const { lease, kind } = readFenced(this, reader);
    this.#lease = lease;
    return kind;
  }

  #renew(reader: FrameReader): void {
    const welcome = this.#deps.renew(reader.bytes());
    if (welcome === undefined) throw secondHello();
    this.later(welcome, { fields: 1, write: (frame, document) => frame.message(document) });
  }

  /** @throws {KvsError} `RATE_LIMITED`; nothing was written. */
  #checkRates(throttle: Throttle, kind: RequestKind, reader: FrameReader): void {
    if (this.#deps.isClosing()) return; // the client is to go elsewhere, not to wait
    const asked = { id: reader.id, kind, bytes: reader.wholeBytes, deadlineMs: this.#deadlineMs };
    if (this.#isNeverLimited(kind)) throttle.payBytes(Math.max(0, asked.bytes - FREE_BYTES));
    else if (kind.code === RequestCode.OPEN_SESSION) throttle.admitSession(this.#nowMs);
    else if (this.serial !== undefined) throttle.admitNow(asked, this.#nowMs);
    else if (kind.isBound) this.#asked = asked;
    else throttle.admit(asked, this.#nowMs);
    if (!this.#isNeverLimited(kind)) throttle.meter?.countRequest(asked.bytes);
  }

  /** A node that is known as one has no throttle. Where no login is needed, one that joins is anonymous. */
  #isNeverLimited({ code }: RequestKind): boolean {
    if (code === RequestCode.CLUSTER_JOIN) return this.#deps.principal.type === "anonymous";
    return NEVER_LIMITED.has(code);
  }

  /** ONCE isRepeated, session, sequence, floor, code, field … → as the request with this code. */
  #readOnce(reader: FrameReader): RequestKind {
    this.#number = readNumber(reader);
    if (this.replica === undefined)
      throw reader.badField("this server does not support numbered writes");
    const code = reader.uint();
    if (code === RequestCode.FENCED) return this.#readFenced(reader);
    const kind = code === RequestCode.AS ? this.readAs(reader) : requestKind(code);
    if (kind?.isWrite === true && code !== RequestCode.ONCE) return kind;
    throw reader.badField(`a request with code ${kind?.code ?? code} is no write`);
  }

  /**
   * A client forgets a transaction once it has asked to end it. Refusing that request therefore rolls the transaction
   * back; it would otherwise keep its locks until its idle timeout. A closing server has already done so.
   *
   * @throws {KvsError} `SHUTTING_DOWN`, `OVERLOADED`, `DEADLINE_EXCEEDED`; nothing was written.
   */
  #checkAdmission(kind: RequestKind, reader: FrameReader): void {
    const { isClosing } = this.#deps;
    const admission = this.#admissionOf(kind) ?? this.#deps.admission;
    if (isClosing() && !ENDS_SOON.has(kind.code)) throw shuttingDown();
    const isLate = this.#nowMs > this.#stopMs;
    if (!isLate && ((admission.hasCapacity && !this.#isShed) || FREES_CAPACITY.has(kind.code)))
      return;
    if (ENDS_TRANSACTION.has(kind.code)) this.transactions.discard(reader.uint());
    if (!isLate) throw overloaded(admission);
    if (this.#sequence !== 0) this.#fence.expired(this.#number!, this.#deadlineMs);
    throw (this.#lateError ??= deadlineExceeded("none"));
  }

  get #isShed(): boolean {
    return this.#isShedding && !this.#isUrgent;
  }

  /**
   * Where a request counts while it waits. A follower always has steps open, which wait for the next commit. With them a
   * server would never seem idle, and would send no answer before the end of its turn.
   */
  #admissionOf(kind: RequestKind): Admission | undefined {
    if (kind.code === RequestCode.FOLLOW_NEXT) return undefined;
    return isPoll(kind) ? this.#deps.admission.polls : this.#deps.admission;
  }

  #succeed<T>(request: InFlight, value: T, writer: AnswerWriter<T>): void {
    this.#leave(request);
    if (isAutocommitWrite(request.kind)) this.#margin.noteSuccess();
    if (!request.isAnswered) {
      try {
        this.#write(request.id, request.kind, value, writer);
      } catch (error) {
        this.#deps.outbox.abort();
        if (error instanceof AssertionFailure) this.#deps.crash(error);
        else this.#refuse(request.id, unwritable(request.kind, error));
      }
    }
    // One commit may answer thousands of polls, which are sent together at the end of the turn.
    this.#deps.settled(isPoll(request.kind));
  }

  #fail(request: InFlight, error: unknown): void {
    this.#leave(request);
    if (error instanceof AssertionFailure) {
      this.#deps.crash(error);
      return;
    }
    const known = toKvsError(error, request.kind.isWrite ? "unknown" : "none");
    if (!request.isAnswered) this.#refuse(request.id, known, request.sequence);
    this.#deps.settled();
  }

  #leave(request: InFlight): void {
    const { metrics, clock } = this.#deps;
    this.#inFlight.delete(request);
    if (isPoll(request.kind)) this.#pollCount--;
    else this.#inFlightBytes -= request.bytes;
    this.#admissionOf(request.kind)?.leave(shortBytes(request));
    request.reservation?.release();
    const nowMs = clock.monotonicMs();
    metrics.took(request.kind, nowMs - request.arrivedMs, 1);
    if (!isAutocommitWrite(request.kind)) return;
    this.#writeEndedMs = nowMs;
    this.#isShedding = false;
  }

  #refuse(id: number, error: KvsError, sequence = 0): void {
    if (sequence !== 0) this.#fence.refused(sequence, error);
    this.#deps.metrics.error(error.code);
    writeError(this.#deps.outbox.writer(), id, error);
  }

  #count(): void {
    const { metrics, clock } = this.#deps;
    const tookMs = clock.monotonicMs() - this.#arrivedMs;
    for (const kind of REQUEST_KINDS) {
      const begun = this.#begun[kind.code]!;
      if (begun === 0) continue;
      metrics.requests(kind, begun);
      const atOnce = this.#answeredAtOnce[kind.code]!;
      if (atOnce > 0) metrics.took(kind, tookMs, atOnce);
      this.#begun[kind.code] = 0;
      this.#answeredAtOnce[kind.code] = 0;
    }
  }
}

/** The number of a write: isRepeated, session, sequence, floor. */
function readNumber(reader: FrameReader): NumberedWrite {
  const isRepeated = reader.uint() !== 0;
  const session = reader.uint();
  const sequence = reader.uint();
  const floor = reader.uint();
  if (session === 0 || sequence === 0 || floor > sequence) {
    throw reader.badField("the write has an invalid session or sequence number");
  }
  return { session, sequence, floor, isRepeated };
}

function nothing(): void {}

/** The bytes that count against the limit of short requests. A long frame has its own reservation. */
function shortBytes({ reservation, bytes }: InFlight): number {
  return reservation === undefined ? bytes : 0;
}

const NO_COUNTS: readonly number[] = Array.from({ length: 128 }, () => 0);

function countsByCode(): number[] {
  return NO_COUNTS.slice();
}

/** Ids of answers are 32 bits wide, and 0 stands for none. */
function isRequestId(id: number): boolean {
  return id !== NO_REQUEST && id <= 0xffff_ffff;
}

function badId(id: number): Error {
  const message = `a request id must be from 1 to 2^32 - 1, but got ${id}`;
  return protocolError("PROTOCOL_MALFORMED", message, { details: { id } });
}

function unknownCode(code: number): Error {
  const message = `the server does not support the request with code ${code}; upgrade the server`;
  return protocolError("PROTOCOL_UNKNOWN_CODE", message, { details: { code } });
}

function secondHello(): Error {
  return protocolError(
    "PROTOCOL_BAD_REQUEST",
    "HELLO must be sent only once, at the start of a connection",
  );
}

/** `SHUTTING_DOWN`: the server begins nothing new. */
export function shuttingDown(): KvsError {
  const message = "the server is shutting down; try again later, or use another node";
  return protocolError("SHUTTING_DOWN", message);
}

function deadlineExceeded(outcome: "none" | "unknown"): KvsError {
  const what =
    outcome === "none"
      ? "the request had no effect"
      : "it is unknown whether the request took effect";
  const message = `the request timed out on the server; ${what}`;
  return protocolError("DEADLINE_EXCEEDED", message, { outcome });
}

/** The request was executed, but its answer cannot be encoded. */
function unwritable(kind: RequestKind, cause: unknown): KvsError {
  const message = `the response to the request "${kind.name}" could not be encoded`;
  return protocolError("INTERNAL", message, { outcome: kind.isWrite ? "applied" : "none", cause });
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
