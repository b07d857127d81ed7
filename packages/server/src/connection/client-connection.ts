/**
 * One connection of a client, from its first frame to its end. This class handles the handshake,
 * the memory of long frames and the timeouts. Requests take the path `#receive` → `#accept` →
 * `Inbox` → `Exchange`, and exchange.ts tells the rest.
 *
 *     ┌──(challenge)───┐
 *     ▼                │
 *   hello ──HELLO──▶ opening ──(login, database)──▶ open ─(goodbye)─▶ ending ──▶ closed
 *     └────────(no HELLO, or a bad one)──────────────────────────────▲    ▲
 *                            (the connection closes, at any moment) ──────┘
 *
 * 1. Frames wait in the inbox. The socket is not read while the inbox has no room, the client does
 *    not read its responses, or the database is being opened.
 * 2. No request of a frame is executed unless the whole frame is well-formed.
 * 3. Before a long frame is read, it reserves memory for itself and its requests. While it waits,
 *    the connection holds no other memory, except for its inbox. If other callers wait for locks of
 *    its transactions, the frame is read beyond the budget, because they may hold the memory.
 * 4. The database is released when the connection is closed and no request is in flight.
 * 5. Until a client has logged in, no database is opened and no long frame is read for it.
 */
import { type DocumentObject, encodeUtf8, toHex } from "@kvs/codec/internal";
import {
  AssertionFailure,
  CancelSource,
  type CloseReason,
  type CompressionMethod,
  type Connection,
  type Environment,
  type KvsError,
  LONG_FRAME_BYTES,
  ManyFields,
  RELEASE,
  type Reservation,
  type TurnBudget,
  assert,
} from "@kvs/env/internal";
import {
  ExecutorDatabase,
  FrameReader,
  HELLO_BYTES_MAX,
  type ClusterStatus,
  type Hello,
  type Principal,
  RequestCode,
  type Welcome,
  chooseVersion,
  hostedExecutor,
  protocolError,
  readHello,
  requestKind,
  toKvsError,
  welcomeDocument,
  writeError,
  writeGoodbye,
} from "@kvs/protocol/internal";
import { type Access } from "../access/access.ts";
import { type Accounts } from "../accounts/account-view.ts";
import { type Caller, type Guard, guarded } from "../base/guard.ts";
import { type ServerLimits } from "../base/server-limits.ts";
import { type Admission } from "../limits/admission.ts";
import { type ConnectionSlots } from "../limits/connection-slots.ts";
import { type IdleCursors } from "../limits/idle-cursors.ts";
import { type Limiter } from "../limits/limiter.ts";
import { type Throttle } from "../limits/throttle.ts";
import { ConnectionLogin } from "../login/connection-login.ts";
import { type Logins } from "../login/logins.ts";
import { type NodeRole } from "../nodes/node-role.ts";
import { type ServerMetrics } from "../observe/server-metrics.ts";
import { type OperationRegistry } from "../operations/operation-registry.ts";
import { AnswerCompression } from "./answer-compression.ts";
import { CallerTraces } from "./caller-traces.ts";
import { Exchange } from "./exchange.ts";
import { FrameReservation, reservedBytesFor, requestTooLongError } from "./frame-reservation.ts";
import { Inbox } from "./inbox.ts";
import { type DatabaseLease, type OpenDatabases } from "./open-databases.ts";
import { type AnswerFlusher, Outbox } from "./outbox.ts";
import { shuttingDown } from "./shutdown.ts";

/** What all connections of a server share. */
export interface ConnectionHost {
  readonly environment: Environment;
  readonly nodeId: string;
  readonly cluster: NodeRole;
  readonly logins: Logins;
  /** Absent on a server whose databases are a program's own. */
  readonly accounts?: Pick<Accounts, "tenants"> | undefined;
  /** Absent during the warm-up, which checks no rights. */
  readonly access?: Pick<Access, "admit" | "replicaFor">;
  /** In the order in which a request passes them. */
  readonly guards: readonly (Guard | undefined)[];
  readonly limits: ServerLimits;
  /** Absent if the server compresses nothing. */
  readonly compression?: CompressionMethod | undefined;
  readonly databases: OpenDatabases;
  readonly admission: Admission;
  /** Absent where callers have no limits. */
  readonly limiter?: Limiter;
  /** Absent where connections are not limited. */
  readonly slots?: ConnectionSlots;
  /** Absent where the memory of cursors is not counted. */
  readonly idleCursors?: IdleCursors | undefined;
  readonly operations: OperationRegistry;
  readonly metrics: ServerMetrics;
  readonly flusher: AnswerFlusher;
  /** The time of a turn, which all connections share. Each begins at least one request. */
  readonly budget: TurnBudget;
  readonly isClosing: () => boolean;
  /** Finds another connection by its id. */
  readonly find: (connectionId: string) => ClientConnection | undefined;
  /** Called once, when a connection has closed and has released everything. */
  readonly onReleased: (client: ClientConnection) => void;
  /** Ends the process because of a bug. */
  readonly crash: (error: unknown) => void;
}

const HELLO = requestKind(RequestCode.HELLO)!;

/** A partial frame counts as stalled after this time without new bytes. */
const PART_MS = 2000;
/** In a longer frame, a single request can take milliseconds. */
const TIMED_FRAME_BYTES: number = 16 << 10;

export class ClientConnection extends ManyFields {
  /** A secret shared with the client, so that no other client can end this connection. */
  readonly connectionId: string;
  readonly #host: ConnectionHost;
  readonly #connection: Connection;
  /** `#connection` without compression, as `ConnectionSlots` knows it. */
  readonly #accepted: Connection;
  readonly #outbox: Outbox;
  readonly #login: ConnectionLogin;
  readonly #connectedMs: number;
  #state: "hello" | "opening" | "open" | "ending" | "closed" = "hello";
  #exchange: Exchange | undefined;
  #databaseLease: DatabaseLease | undefined;
  /** The callbacks of `Caller.onEnd`, which run when the connection is released. */
  readonly #releases: (() => void)[] = [];
  readonly #inbox: Inbox;
  /** Whether the client resends refused writes in their order. */
  #repeatsInOrder = false;
  /** The reservations of long frames that are still arriving, in order. */
  readonly #reservations: FrameReservation[] = [];
  /** The number of long frames that wait for memory. */
  #awaitedFrames = 0;
  /** Whether the newest frame arrived slowly, and waits for the rest of its memory. */
  #isMemoryMissing = false;
  /** Cancels the waits for memory. On an open connection, their frames then exceed the budget. */
  #memoryWaits = new CancelSource();
  #isPaused = false;
  /** Whether a call of `#continue` is scheduled. No request begins before that call. */
  #isContinuing = false;
  /** True during that call, if it has found the turn's budget spent. */
  #wasTurnSpent = false;
  #isReleased = false;
  #lastHeardMs: number;
  /** The socket's `receivedBytes` after the last whole frame, and at the last sweep. */
  #frameEndBytes = 0;
  #sweptBytes = 0;
  /** When a sweep last saw new bytes of an incomplete frame. */
  #partCameMs = -Infinity;
  /** When a long frame last made enough progress, and the bytes received by then. */
  #progressMs = 0;
  #progressBytes = 0;
  /** When the server started to close the connection. */
  #endedMs = 0;

  constructor(host: ConnectionHost, accepted: Connection) {
    super();
    const { environment, flusher, metrics, compression: method } = host;
    const { frameBytesMax } = host.limits;
    const failed = (error: KvsError): void => this.#hangUp(error);
    const compression =
      method && new AnswerCompression(environment, accepted, { method, frameBytesMax, failed });
    const connection = compression?.connection ?? accepted;
    this.#host = host;
    this.#connection = connection;
    this.#accepted = accepted;
    this.connectionId = toHex(environment.random.fill(new Uint8Array(12)));
    this.#lastHeardMs = environment.clock.monotonicMs();
    this.#connectedMs = this.#lastHeardMs;
    this.#login = new ConnectionLogin(environment, host.logins, connection, () => {
      this.#hangUp(protocolError("OVERLOADED", "too many connections are waiting to log in"));
    });
    const sendsSingly = environment.hooks.buggify("server.single-answers");
    const { clock, memory } = environment;
    this.#inbox = new Inbox(memory);
    this.#outbox = new Outbox({
      connection,
      clock,
      flusher,
      metrics,
      sendsSingly,
      memory,
      compression,
    });
    connection.start({
      frame: (bytes) => this.#receive(bytes),
      closed: (reason) => this.#closed(reason),
      drained: () => this.#drained(),
      announced: (frameBytes) => this.#announced(frameBytes),
    });
  }

  get inFlightCount(): number {
    return this.#exchange?.gate.inFlight.size ?? 0;
  }

  get cursorCount(): number {
    return this.#exchange?.cursors.count ?? 0;
  }

  /** Whether the client has read from a cursor since that time. */
  isReadSince(sinceMs: number): boolean {
    return this.#state === "open" && this.#exchange!.cursors.isReadSince(sinceMs);
  }

  /** Whether a long frame holds memory that will be freed once its requests have ended. */
  get hasLongFrame(): boolean {
    const isHeld = this.#inbox.hasLongFrame && !this.#outbox.isBlocked && !this.#isMemoryMissing;
    if (isHeld || this.#reservations.length > 0) return true;
    const inFlight = this.#exchange?.gate.inFlight.toArray() ?? [];
    return inFlight.some(({ reservation }) => reservation !== undefined);
  }

  get transactionCount(): number {
    return this.#exchange?.transactions.openCount ?? 0;
  }

  /** Tells the client to use another node, and rolls back its transactions. */
  drain(): void {
    this.#exchange?.transactions.drain(shuttingDown());
    if (this.#state === "open") writeGoodbye(this.#outbox.writer(), shuttingDown());
    else this.end(shuttingDown());
  }

  /** Sends the reason, and closes the connection. */
  end(error: KvsError): void {
    if (this.#state === "ending" || this.#state === "closed") return;
    this.#state = "ending";
    this.#inbox.clear();
    this.#host.metrics.error(error.code);
    writeGoodbye(this.#outbox.writer(), error);
    this.#outbox.flushAll();
    this.#exchange?.abandon();
    this.#endedMs = this.#host.environment.clock.monotonicMs();
    this.#connection.close();
  }

  /**
   * Whether the server is silent because a frame is queued, waits for memory or is still arriving.
   * A client cannot tell that from a dead connection, and would reconnect and resend its load.
   */
  get isHolding(): boolean {
    if (this.#awaitedFrames > 0) return true;
    const partMs = this.#host.environment.clock.monotonicMs() - this.#partCameMs;
    return partMs < PART_MS || (!this.#inbox.isEmpty && !this.#outbox.isBlocked);
  }

  /** Whether responses are still being compressed. Closing the listener would drop them. */
  get isCompressing(): boolean {
    return this.#outbox.compression?.connection.isCompressing === true;
  }

  /** Closes the socket without a goodbye, which ends its cursors and transactions at once. */
  discard(): void {
    this.#connection.close("discard");
  }

  /** Enforces the timeouts of the connection and its requests. Called a few times a second. */
  sweep(nowMs: number): void {
    const { limits, metrics } = this.#host;
    const { receivedBytes = 0 } = this.#connection;
    if (receivedBytes > Math.max(this.#sweptBytes, this.#frameEndBytes)) this.#partCameMs = nowMs;
    this.#sweptBytes = receivedBytes;
    const silentMs = nowMs - this.#lastHeardMs;
    this.#outbox.updateReservation();
    if (this.#state === "ending") {
      const isFlooding = this.#isStranger && receivedBytes > 2 * LONG_FRAME_BYTES;
      if (isFlooding || nowMs - this.#endedMs >= limits.endingGraceMs) this.discard();
    } else if (this.#outbox.isStalled(nowMs, limits.slowReaderMs)) {
      metrics.refusedConnections.add();
      this.#connection.close("discard");
    } else if (this.#state === "hello" && nowMs - this.#connectedMs >= limits.handshakeTimeoutMs) {
      metrics.silentConnections++;
      this.#hangUp(silenceError("no HELLO", limits.handshakeTimeoutMs));
    } else if (this.#state === "open") this.#sweepOpen(nowMs, silentMs);
    this.#retryShare();
    if (this.#state === "open") this.#sweepInbox(nowMs);
  }

  #sweepInbox(nowMs: number): void {
    const exchange = this.#exchange!;
    const isUnread = this.#awaitedFrames > 0 || (exchange.isFull && !this.#inbox.hasRoom);
    if (this.#repeatsInOrder && isUnread) exchange.shedIfStuck(nowMs);
    if (this.#inbox.isEmpty) return;
    this.#inbox.recheck();
    this.#continue();
  }

  /** Retries the requests that were held back because their owner had too many unread responses. */
  #retryShare(): void {
    if (!this.#outbox.wasBeyondShare || this.#state !== "open") return;
    this.#outbox.wasBeyondShare = false;
    this.#exchange!.responder.catchUp();
    this.#continue();
  }

  #sweepOpen(nowMs: number, silentMs: number): void {
    const { frameTimeoutMs, idleTimeoutMs } = this.#host.limits;
    this.#exchange!.sweep(nowMs);
    this.#reservations[0]?.shrinkIfSlow(nowMs);
    if (this.#awaitedFrames > 0 && this.#exchange!.transactions.isAwaited) {
      const waiting = this.#memoryWaits; // invariant 3
      this.#memoryWaits = new CancelSource();
      waiting.cancel();
    }
    const isReading = this.#awaitedFrames > 0 || this.#reservations.length > 0; // heartbeats queue behind the frame
    const isIdle = this.inFlightCount === 0 && !this.#isPaused && this.#inbox.isEmpty && !isReading;
    const expiry = this.#login.expiry();
    if (expiry !== undefined) this.#hangUp(expiry);
    else if (this.#isFrameStalled(nowMs)) {
      this.#hangUp(silenceError("the rest of the client's message was delayed", frameTimeoutMs));
    } else if (isIdle && silentMs >= idleTimeoutMs) {
      this.#hangUp(silenceError("no frame or heartbeat was received", idleTimeoutMs));
    }
  }

  /** Whether the client must log in, and has not done so yet. */
  get #isStranger(): boolean {
    return !this.#login.isProven && this.#host.logins.isNeeded;
  }

  /** Called before a long frame is read. Reading waits for the returned promise. */
  #announced(frameBytes: number): Promise<void> | undefined {
    if (!this.#isStranger) {
      return this.#host.environment.memory === undefined ? undefined : this.#reserve(frameBytes);
    }
    this.#hangUp(
      protocolError(
        "PROTOCOL_HANDSHAKE",
        "a large frame must not be sent before the handshake is complete",
      ),
    );
    return neverSettle(); // nothing of it is read
  }

  #reserve(frameBytes: number): Promise<void> | undefined {
    const memory = this.#host.environment.memory!;
    if (this.#state === "ending" || this.#state === "closed") return undefined;
    if (frameBytes > memory.limitBytes) {
      this.#hangUp(requestTooLongError(frameBytes, memory));
      return neverSettle(); // nothing of it is read
    }
    const owner = this.#outbox.owner?.name;
    const taken = this.#takeMemory(reservedBytesFor(frameBytes, memory), owner);
    if (taken instanceof Promise) return taken.then((each) => this.#expectFrame(frameBytes, each));
    this.#expectFrame(frameBytes, taken);
    return undefined;
  }

  /**
   * Reserves memory as soon as it is available, or beyond the budget as invariant 3 allows.
   *
   * @returns A promise only if it must wait. Its result is undefined if the connection closes.
   */
  #takeMemory(bytes: number, owner?: string): Reservation | Promise<Reservation | undefined> {
    const memory = this.#host.environment.memory!;
    const taken = memory.tryTake(bytes, owner);
    if (taken !== undefined) return taken;
    // The frame's requests are urgent, or refused at once.
    if (this.#exchange?.gate.isShedding === true) return memory.charge(bytes, owner);
    this.#awaitedFrames++;
    this.#host.metrics.framesAwaited.add();
    return memory
      .take(bytes, this.#memoryWaits.signal, owner)
      .catch(() => (this.#state === "closed" ? undefined : memory.charge(bytes, owner)))
      .finally(() => this.#awaitedFrames--);
  }

  #expectFrame(frameBytes: number, taken: Reservation | undefined): void {
    if (taken === undefined || this.#state === "closed") return taken?.release();
    const { memory, clock } = this.#host.environment;
    const nowMs = clock.monotonicMs();
    this.#reservations.push(new FrameReservation(memory!, taken, frameBytes, nowMs));
    this.#progressMs = nowMs;
    this.#progressBytes = this.#connection.receivedBytes ?? 0;
  }

  /** Takes the rest of the memory for a slow frame that has now arrived. */
  #completeReservation(reservation: FrameReservation): void {
    const { missingBytes } = reservation;
    if (missingBytes === 0) return;
    const taken = this.#takeMemory(missingBytes);
    if (!(taken instanceof Promise)) return reservation.complete(taken);
    this.#isMemoryMissing = true;
    void taken.then((missing) => {
      if (missing !== undefined) reservation.complete(missing);
      this.#isMemoryMissing = false;
      if (!this.#inbox.isEmpty) this.#continue();
    });
  }

  /** Whether the client holds a reservation for a frame that makes almost no progress. */
  #isFrameStalled(nowMs: number): boolean {
    const { receivedBytes = 0 } = this.#connection;
    const isMoving = receivedBytes - this.#progressBytes >= LONG_FRAME_BYTES;
    if (this.#reservations.length === 0 || this.#isPaused || this.#awaitedFrames > 0 || isMoving) {
      this.#progressMs = nowMs;
      this.#progressBytes = receivedBytes;
    }
    return nowMs - this.#progressMs >= this.#host.limits.frameTimeoutMs;
  }

  #receive(bytes: Uint8Array): void {
    const reservation = bytes.length > LONG_FRAME_BYTES ? this.#reservations.shift() : undefined;
    if (this.#state !== "ending" && this.#state !== "closed") this.#accept(bytes, reservation);
    reservation?.release();
  }

  #accept(bytes: Uint8Array, reservation: FrameReservation | undefined): void {
    const { metrics, environment } = this.#host;
    this.#lastHeardMs = environment.clock.monotonicMs();
    this.#frameEndBytes = this.#connection.receivedBytes ?? 0;
    this.#partCameMs = -Infinity;
    metrics.framesReceived.add();
    metrics.bytesReceived.add(bytes.length);
    // Starts the turn's budget, which would otherwise miss the frame's check and first request.
    if (bytes.length > TIMED_FRAME_BYTES) this.#host.budget.isSpent();
    try {
      const expiry = this.#login.expiry();
      if (expiry !== undefined) throw expiry;
      const reader = new FrameReader(bytes);
      if (this.#state === "hello") this.#readHello(reader, bytes.length);
      this.#inbox.add(bytes, { reader, arrivedMs: this.#lastHeardMs, reservation });
      if (reservation !== undefined) this.#completeReservation(reservation);
      this.#proceed();
    } catch (error) {
      if (error instanceof AssertionFailure) throw error;
      this.#hangUp(toKvsError(error, "none"));
    }
  }

  /** Begins the queued requests that may begin, and then pauses or resumes reading the socket. */
  #proceed(): void {
    const exchange = this.#exchange;
    if (this.#state === "open" && !this.#isContinuing) {
      assert(exchange !== undefined, "an open connection has a database");
      if (this.#inbox.feed(exchange)) this.#continueSoon();
    }
    const mustPause =
      this.#isMemoryMissing ||
      !this.#inbox.hasRoom ||
      this.#outbox.isBlocked ||
      this.#state === "opening";
    if (mustPause === this.#isPaused) return;
    this.#isPaused = mustPause;
    if (mustPause) this.#host.metrics.pauses.add();
    if (mustPause) this.#connection.pause();
    else this.#connection.resume();
  }

  /** @throws {KvsError} if the first message is not a valid HELLO. */
  #readHello(reader: FrameReader, frameBytes: number): void {
    if (!reader.next() || reader.code !== RequestCode.HELLO || frameBytes > HELLO_BYTES_MAX) {
      const message = `a connection must start with a HELLO, in a frame of at most ${HELLO_BYTES_MAX} bytes`;
      throw protocolError("PROTOCOL_HANDSHAKE", message);
    }
    const { id } = reader;
    this.#host.metrics.requests(HELLO, 1);
    reader.uint(); // the client's timeout; the server has its own for the handshake
    const hello = readHello(reader.bytes());
    const version = chooseVersion(hello);
    for (const dead of hello.replaces ?? []) this.#host.find(dead)?.discard();
    if (this.#host.isClosing()) throw shuttingDown();
    this.#state = "opening";
    void this.#logIn(id, hello, version);
  }

  async #logIn(id: number, hello: Hello, version: number): Promise<void> {
    const { nodeId } = this.#host;
    try {
      const step = this.#login.step(hello);
      const proven = step instanceof Promise ? await step : step;
      if (this.#state !== "opening") return;
      if (typeof proven === "string") this.#challenge(id, { version, nodeId, challenge: proven });
      else await this.#open(id, hello, proven.principal, { version, nodeId, login: proven.login });
    } catch (error) {
      if (error instanceof AssertionFailure) this.#host.crash(error);
      else this.#refuseHello(id, toKvsError(error, "none"));
    }
  }

  #challenge(id: number, answer: Welcome): void {
    if (this.#inbox.hasUnread) {
      throw protocolError(
        "PROTOCOL_HANDSHAKE",
        "requests must not be sent before the login is complete",
      );
    }
    this.#answerHello(id, answer);
    this.#state = "hello";
    this.#inbox.clear();
    this.#proceed();
  }

  #answerHello(id: number, answer: Welcome): void {
    const frame = this.#outbox.writer();
    frame.beginResponse(1, id);
    frame.message(welcomeDocument({ ...answer, release: RELEASE }));
    frame.end();
  }

  /** Renews the login with a later HELLO. Returns undefined if the HELLO has no credentials. */
  #renew(bytes: Uint8Array): Promise<DocumentObject> | undefined {
    const hello = readHello(bytes);
    if (hello.credentials === undefined) return undefined;
    const welcome = { version: chooseVersion(hello), nodeId: this.#host.nodeId };
    return this.#login.renew(hello.credentials).then((login) => {
      if (login !== undefined) return welcomeDocument({ ...welcome, login });
      const message =
        "the new JWT has a different subject or different roles; reconnect with the new JWT";
      const error = protocolError("UNAUTHENTICATED", message, { retryable: true });
      this.end(error);
      throw error;
    });
  }

  /** Opens the database behind its guards, and sends the welcome. Throws if either refuses. */
  async #open(id: number, hello: Hello, principal: Principal, welcome: Welcome): Promise<void> {
    assert(this.#login.isProven, "a database is opened only after the login");
    const { database: name, takesNotes, suspects = [] } = hello;
    const { databases, environment, admission, metrics, limits } = this.#host;
    const caller = this.#callerOf(principal, hello);
    const throttle = this.#enterLimits(caller, hello);
    const admitted = this.#host.access?.admit(caller);
    if (admitted !== undefined) await admitted;
    const lease = await databases.acquire(name, this.#outbox.owner?.name);
    if (this.#state !== "opening") {
      lease.release();
      return;
    }
    this.#databaseLease = lease;
    this.#host.operations.connect(caller);
    const { cluster, guards, access } = this.#host;
    const { replica: own } = lease.database;
    const replica = access === undefined ? own : access.replicaFor(principal, own);
    const executor = cluster.inFrontOf(hostedExecutor(lease.database));
    const takesTraces = environment.tracer !== undefined;
    const transactionPrefix = this.#transactionPrefix(lease);
    this.#exchange = new Exchange({
      executor: guarded(executor, guards, caller),
      replica,
      principal,
      transactionPrefix,
      limits,
      admission,
      metrics,
      clock: environment.clock,
      budget: this.#host.budget,
      hooks: environment.hooks,
      outbox: this.#outbox,
      throttle,
      idleCursors: this.#host.idleCursors,
      traces: takesTraces ? new CallerTraces(hello.isTraced === true) : undefined,
      isClosing: this.#host.isClosing,
      renew: (bytes) => this.#renew(bytes),
      settled: (isOneOfMany) => this.#settled(isOneOfMany),
      crash: this.#host.crash,
    });
    this.#state = "open";
    this.#login.note("ok");
    const { connectionId } = this;
    const hasSessions = offersSessions(replica, principal);
    const held = suspects.filter((each) => this.#host.find(each)?.isHolding === true);
    const compression = this.#outbox.compression?.choose(hello.compression);
    const hasMovedIn = isMovedIn(this.#host, name);
    const site = { ...siteOf(cluster.status(), hasSessions), hasMovedIn };
    const agreed = {
      hasSessions,
      takesTraces,
      takesAtCommit: true,
      transactionPrefix,
      compression,
    };
    this.#answerHello(id, { ...welcome, ...agreed, connectionId, held, ...site });
    if (takesNotes === true && replica !== undefined) {
      const members = (): number => cluster.membersVersion;
      this.#outbox.noteVersions({ data: () => replica.version, members });
    }
    if (compression !== undefined) {
      this.#outbox.flush();
      this.#outbox.compression!.begin();
    }
    this.#proceed();
  }

  /**
   * Other callers can see the ids of transactions, so the connection's secret is hashed. There is
   * no prefix if the program has replaced `begin`, which then makes its own ids.
   */
  #transactionPrefix({ database }: DatabaseLease): string | undefined {
    if (database.begin !== ExecutorDatabase.prototype.begin) return undefined;
    const hash = this.#host.environment.hashes?.sha256(encodeUtf8(this.connectionId));
    return hash && `t-${toHex(hash.subarray(0, 8))}-`;
  }

  /** @throws {KvsError} `RATE_LIMITED`, and as `ConnectionSlots.admit`. */
  #enterLimits(caller: Caller, { repeatsInOrder }: Hello): Throttle | undefined {
    this.#repeatsInOrder = repeatsInOrder === true;
    const { limiter, slots } = this.#host;
    slots?.admit(this.#accepted, caller);
    const reserve = (): boolean => slots?.reserve(this.#accepted, caller) === true;
    const throttle = limiter?.enter(caller, this.#repeatsInOrder, reserve);
    this.#outbox.owner = throttle?.owner;
    return throttle;
  }

  #callerOf(principal: Principal, { database, client }: Hello): Caller {
    return {
      principal,
      database,
      client,
      origin: { protocol: "kvs", port: this.#connection.remote.port },
      end: (error) => this.end(error),
      discard: () => this.discard(),
      onEnd: (release) => (this.#isReleased ? release() : void this.#releases.push(release)),
    };
  }

  #refuseHello(id: number, error: KvsError): void {
    if (this.#state !== "opening") return;
    this.#login.note(error.code);
    writeError(this.#outbox.writer(), id, error);
    this.#hangUp(error);
  }

  /** Ends a connection because of what its client did, or did not do. */
  #hangUp(error: KvsError): void {
    const { environment, metrics } = this.#host;
    metrics.refusedConnections.add();
    // A stranger must not flood the log. Refused logins have their own, rate-limited line.
    const level = this.#isStranger ? "debug" : "info";
    environment.trace.event(level, "server.session", "the server is closing a connection", {
      connection: this.#connection.id,
      code: error.code,
    });
    this.end(error);
  }

  /**
   * Continues in the next turn, so that other connections are served first. If others have spent that
   * turn, only one request begins. The connection then queues for a slice of its own, or it would get
   * one request per turn for as long as they are busy.
   */
  #continueSoon(): void {
    if (this.#isContinuing) return;
    this.#isContinuing = true;
    const { budget, environment } = this.#host;
    const resume = (): void => {
      this.#isContinuing = false;
      this.#wasTurnSpent = budget.isSpent();
      this.#continue();
      this.#wasTurnSpent = false;
    };
    const slice = this.#wasTurnSpent ? budget.begin(this) : undefined;
    if (slice === undefined) environment.clock.defer(resume);
    else slice.then(resume).catch((error: unknown) => this.#host.crash(error));
  }

  #settled(isOneOfMany = false): void {
    if (this.#state === "closed") this.#release();
    else if (!this.#inbox.isEmpty) this.#continue();
    // Nothing else is in flight, so the response need not wait for an I/O poll and a Raft step.
    else if (this.#host.admission.requests === 0 && !isOneOfMany) this.#outbox.flush();
  }

  #drained(): void {
    this.#outbox.drained();
    this.#exchange?.responder.catchUp();
    this.#continue();
  }

  /** Calls `#proceed` outside of `#receive`, where a bad frame must also end the connection. */
  #continue(): void {
    try {
      this.#proceed();
    } catch (error) {
      if (error instanceof AssertionFailure) this.#host.crash(error);
      else this.#hangUp(toKvsError(error, "none"));
    }
  }

  #closed(reason: CloseReason): void {
    this.#state = "closed";
    this.#login.close();
    this.#host.slots?.release(this.#accepted);
    this.#inbox.clear();
    for (const reservation of this.#reservations.splice(0)) reservation.release();
    this.#memoryWaits.cancel();
    this.#outbox.close();
    this.#exchange?.abandon();
    this.#host.environment.trace.event("debug", "server.session", "a connection was closed", {
      connection: this.#connection.id,
      reason,
    });
    this.#release();
  }

  /** Releases the database and the guards, once the connection is closed and no request is left. */
  #release(): void {
    if (this.#state !== "closed" || this.inFlightCount > 0 || this.#isReleased) return;
    assert(this.#inbox.isEmpty, "no request is queued when the database is released");
    this.#isReleased = true;
    this.#databaseLease?.release();
    for (const release of this.#releases.splice(0)) release();
    this.#host.onReleased(this);
  }
}

/** A promise that never settles. A shared one would keep every waiter and its socket in memory. */
function neverSettle(): Promise<void> {
  return new Promise(() => undefined);
}

function silenceError(what: string, ms: number): KvsError {
  return protocolError("DEADLINE_EXCEEDED", `${what} for ${ms} ms; reconnect`);
}

function isMovedIn({ accounts }: ConnectionHost, database: string): boolean {
  return accounts?.tenants.get(database)?.move?.phase === "arrived";
}

/** The welcome's facts about the node, so that no client mistakes a standby for the primary. */
function siteOf(status: ClusterStatus, hasSessions: boolean): Partial<Welcome> {
  const { isStandby, timelineStart, members, clusterId, isStandalone, storeId } = status;
  if (isStandby === true)
    return {
      isStandby,
      timelineStart,
      storeId,
      standbyNodes: members.map(({ address }) => address),
    };
  const isRedirected = hasSessions && status.role !== "leader";
  const leader = isRedirected ? members.find(({ name }) => name === status.leaderName) : undefined;
  return { timelineStart, storeId, clusterId, isStandalone, leaderAddress: leader?.address };
}

/** A visitor may not open a session, and its client would retry that until the write times out. */
function offersSessions(replica: object | undefined, { type }: Principal): boolean {
  return replica !== undefined && type !== "visitor";
}
