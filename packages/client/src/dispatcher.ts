/**
 * Tracks every request of a client, from the call to its response. A put takes these steps:
 *
 * - Encode. send-request.ts calls `begin`, writes the key and the value, and calls `submit`. The
 *   bytes go into the current frame of the leader's lane (request-frames.ts), behind a write number
 *   (write-session.ts). The request then waits in pending-requests.ts until it settles.
 * - Send. `#flush` queues the frame at the end of the turn. `#sendLane` takes a channel to the
 *   leader from connection-pool.ts, and first opens a session if there is none. `#send` passes the
 *   frame through node-connections.ts to channel.ts, which writes it to the socket.
 * - Receive. channel.ts passes each frame of responses to `#handleResponses`, which finds the
 *   request by its id. `#handleResult` resolves the caller's promise.
 * - Retry. After an error response (`#handleError`) or a lost connection (`#retryElsewhere`),
 *   retry-policy.ts decides whether the request fails. If not, retry-queue.ts copies it into the
 *   lane again, with the same id, write number and deadline.
 * - Time out. leader-scout.ts looks for a new leader while a response is late. At the deadline,
 *   `#sweep` has pending-requests.ts reject the request with an error from request-error.ts.
 *
 * 1. Each lane sends new requests in call order, and normally those of one turn in one frame.
 * 2. A response belongs to the request with its id, on the channel where that request was last
 *    sent. The id of a pending request is not reused.
 * 3. A request settles exactly once, at its deadline at the latest, and is never sent afterwards.
 * 4. If the cluster has sessions, a write in a lane is numbered, and is resent if its response is
 *    lost. Otherwise such a write fails with the outcome `unknown`.
 * 5. While a server refuses requests with `RATE_LIMITED`, or writes with `OVERLOADED`, the requests
 *    of its channel wait in call order (pacer.ts).
 * 6. Numbered writes keep their order when they move to another connection, leader or session.
 * 7. A dispatcher serves one login. `reauthenticate` replaces it together with its connections and
 *    its session, so no request, cursor or transaction can pass from one user to the next.
 */
import {
  type CancelSignal,
  CancelSource,
  type Clock,
  type Environment,
  type KvsError,
  ManyFields,
  type Span,
  type Timer,
  assert,
  isKvsError,
  sleep,
  throwIfCanceled,
  yieldTurn,
} from "@kvs/env/internal";
import {
  type ClusterStatus,
  type FrameReader,
  type FrameWriter,
  NO_REQUEST,
  type ReadOptions,
  RequestCode,
  type RequestKind,
  ResponseStatus,
  UuidSource,
  readClusterStatus,
  readError,
  requestKind,
  leaderAddressOf,
  retryAfterMsOf,
  isPoll,
} from "@kvs/protocol/internal";
import { type Channel, HELLO_ID } from "./channel.ts";
import { clientClosedError, leaderChangedError, loginChangedError } from "./client-error.ts";
import { type ClientLogin } from "./client-login.ts";
import { type ClientSettings, REQUESTS_MAX_DEFAULT } from "./client-options.ts";
import { NodeConnections, type NodeOptions } from "./node-connections.ts";
import { Pacer } from "./pacer.ts";
import { PendingRequest, type ResponseReader } from "./pending-request.ts";
import { PendingRequests } from "./pending-requests.ts";
import { PinnedFrames } from "./pinned-frames.ts";
import { ReadPaths } from "./read-paths.ts";
import { RetryQueue, isWriteInFlight } from "./retry-queue.ts";
import { type RequestFrame, RequestFrames } from "./request-frames.ts";
import { type ChannelPath, type RequestPath } from "./request-path.ts";
import {
  explainUnknownRequest,
  lostBoundRequestError,
  lostRequestError,
  malformedResponseError,
} from "./request-error.ts";
import {
  ATTEMPTS_MAX,
  backoffMs,
  decideAfterError,
  decideAfterLoss,
  decideAfterRateLimit,
} from "./retry-policy.ts";
import { WriteSession } from "./write-session.ts";

/** The client's own status request. It is bound, because it asks for one node's view. */
const STATUS: RequestKind = { ...requestKind(RequestCode.CLUSTER_STATUS)!, isBound: true };
/** The cause of a timeout on a standby, where a write waits for a session in vain. */
const ONLY_STANDBY_ERROR = new Error(
  "the URL lists only a standby cluster, which does not accept writes; add the hosts of the primary",
);
const OPEN_SESSION = requestKind(RequestCode.OPEN_SESSION)!;
const CURSOR_CODES: ReadonlySet<number> = new Set([
  RequestCode.CURSOR_NEXT,
  RequestCode.CURSOR_CLOSE,
]);
/**
 * Requests that an overloaded client still sends, one for each transaction or cursor. The server would otherwise keep
 * their locks and snapshots until they expire.
 */
const RELEASING_CODES: ReadonlySet<number> = new Set([
  RequestCode.ROLLBACK,
  RequestCode.CURSOR_CLOSE,
]);

/** The fraction of the timeout that a write still gets once its caller begins to shut down. */
const SHUTDOWN_TIMEOUT_PART = 0.2;

/** The fewest responses in a frame for which `#shouldSendHalf` splits the next batch. */
const SPLIT_RESPONSES_MIN = 32;
/** Higher minimums for cheap requests, where a second frame can cost a sixth of their work. */
const SPLIT_CHEAP_MIN: ReadonlyMap<number, number> = new Map([
  [RequestCode.GET, 128],
  [RequestCode.PUT, 256],
  [RequestCode.DELETE, 256],
]);

/** The errors with which a server rejects a request that only later releases know. */
const UNKNOWN_REQUEST_CODES: ReadonlySet<string> = new Set([
  "PROTOCOL_UNKNOWN_CODE",
  "PROTOCOL_BAD_REQUEST",
]);

/** Errors that all writes in flight get: the node has stopped leading, or the session ended. */
const ALL_WRITES_FAIL_CODES: ReadonlySet<string> = new Set([
  "RAFT_UNDECIDED",
  "SESSION_EXPIRED",
  "SHUTTING_DOWN",
]);

export class Dispatcher extends ManyFields implements RequestPath, ChannelPath {
  readonly pinned: ChannelPath = this;
  readonly isRepeatable = true;
  readonly login: ClientLogin;
  readonly #loginEndSource = new CancelSource();
  readonly loginEnd: CancelSignal = this.#loginEndSource.signal;
  readonly #environment: Environment;
  readonly #settings: ClientSettings;
  readonly #nodes: NodeConnections;
  readonly #sendsSingly: boolean;
  readonly #pending: PendingRequests;
  readonly session: WriteSession;
  readonly #ids: UuidSource;
  readonly #readPaths: ReadPaths;
  /** The newest data version that came with a response to a request. It never decreases. */
  #seenVersion = 0;
  /** Like `#seenVersion`, but including pings. It only serves to find nodes that lag. */
  #newestVersion = 0;
  /** A lane is a queue of frames. The second one is for reads that any node may serve. */
  readonly #leaderLane: RequestFrames;
  readonly #anyNodeLane: RequestFrames;
  /** Requests of cursors and transactions, which bypass the lanes. */
  readonly #pinned: PinnedFrames;
  readonly #retries: RetryQueue;
  /** A channel has a pacer while requests wait there after `RATE_LIMITED` or `OVERLOADED`. */
  readonly #pacers = new Map<Channel, Pacer>();
  /**
   * Channels that responded `NOT_LEADER`. Requests are not paced there, because the node may be
   * waiting for a refused write that has since gone to the new leader.
   */
  readonly #deposed = new Set<Channel>();
  /** The channel that `#pickLeader` chose last. Only set in a client with one connection. */
  #lastChannel: Channel | undefined;
  #isFlushScheduled = false;
  /** Half the number of requests that the latest frame of responses settled; 0 if too few. */
  #halfCount = 0;
  readonly #timer: SweepTimer;
  #closing: Promise<void> | undefined;
  /** Why the last attempt to connect failed. Requests that time out report it as their cause. */
  #connectError: KvsError | undefined;

  constructor(environment: Environment, options: NodeOptions) {
    super();
    this.#environment = environment;
    this.#settings = options.settings;
    this.login = options.login;
    this.#ids = new UuidSource(environment.clock, environment.random, environment.lastId);
    this.#sendsSingly = environment.hooks.buggify("client.single-requests");
    this.session = new WriteSession(environment, {
      requestSession: (channel) => this.#requestSession(channel),
      onOpened: () => this.#sendQueued(),
    });
    this.#leaderLane = new RequestFrames(this.session);
    this.#anyNodeLane = new RequestFrames(this.session);
    this.#readPaths = new ReadPaths(this, this.#anyNodeLane, options.settings);
    this.#timer = new SweepTimer(environment.clock, (nowMs) => this.#sweep(nowMs));
    this.#pending = new PendingRequests({
      settings: options.settings,
      isAwaited: ({ kind }) => kind !== STATUS,
      onAwaited: (isAwaited) => this.#timer.keepProcess(isAwaited),
    });
    this.#retries = new RetryQueue({
      clock: environment.clock,
      pending: this.#pending,
      lane: this.#leaderLane,
      isOrdered: options.settings.connections === 1,
      flushSoon: (lane) => this.#flushSoon(lane),
      abandon: (channel) => {
        if (!this.#nodes.pool.has(channel))
          this.#retryElsewhere(channel, leaderChangedError(), isWriteInFlight);
      },
    });
    this.#nodes = new NodeConnections(environment, options, {
      onOpened: () => this.#handleOpened(),
      onFailed: (error) => this.#handleConnectError(error),
      onResponses: (reader, channel) => this.#handleResponses(reader, channel),
      onWritable: () => this.#sendQueued(),
      onLost: (channel, cause) => this.#handleLostChannel(channel, cause),
      requestStatus: (channel) => this.#requestStatus(channel),
      isBusy: (channel) => this.#pending.dueSinceMs(channel) !== undefined,
      dueSinceMs: (channel) => this.#pending.dueSinceMs(channel),
      retryElsewhere: (channel, cause) => this.#retryElsewhere(channel, cause, needsOtherNode),
    });
    this.#pinned = new PinnedFrames((channel, frame) => this.#nodes.send(channel, frame));
  }

  /** Connects. @throws {KvsError} `CONNECTION_FAILED`, or the server's refusal of the HELLO. */
  async open(): Promise<void> {
    await this.#nodes.pool.open();
    if (this.#closing === undefined) this.#timer.start();
  }

  /**
   * Ends the dispatcher of the earlier login at once, and then connects. Unlike `open`, it keeps
   * trying in the background after a failure.
   *
   * @throws {KvsError} as `open`, unless the only cause is that nobody is signed in.
   */
  async replace(earlier: Dispatcher): Promise<void> {
    assert(this.login !== earlier.login, "each dispatcher has its own login");
    this.#seenVersion = earlier.#seenVersion;
    this.#nodes.pool.hasSessions = earlier.hasSessions;
    earlier.#endLogin();
    try {
      await this.open();
    } catch (error) {
      if (!isKvsError(error)) throw error;
      this.#nodes.pool.keepOpen();
      this.#handleConnectError(error);
      if (this.#closing !== undefined) return;
      this.#timer.start();
      if (error.details["isSignedOut"] !== true) throw error;
    }
  }

  #endLogin(): void {
    for (const request of this.#pending.all()) {
      const isSent = request.channel !== undefined || request.isInDoubt;
      const outcome = isSent && request.kind.isWrite ? "unknown" : "none";
      this.#pending.reject(request, loginChangedError(outcome));
    }
    void this.close();
    this.#loginEndSource.cancel(loginChangedError("none"));
  }

  /** Whether the cluster has sessions. If so, writes are numbered and can be resent safely. */
  get hasSessions(): boolean {
    return this.#nodes.pool.hasSessions;
  }

  get isOnStandby(): boolean {
    return this.#nodes.isOnStandby;
  }

  /** Generates the ids of new documents, so that a resent insert has the same ids. */
  get ids(): UuidSource | undefined {
    return this.hasSessions ? this.#ids : undefined;
  }

  /** The newest version that the client has seen or written, as reported by the servers. */
  get seenVersion(): number {
    return this.#seenVersion;
  }

  /** The longest that a node may hold the poll of a live query or a feed. */
  get pollMs(): number {
    return this.#pending.pollMs;
  }

  /** Whether a simulation drops a BEGIN_AHEAD's response, which network faults seldom hit. */
  dropsBeginResponse(): boolean {
    return this.#environment.hooks.buggify("client.begin-lost");
  }

  /** Waits for the longest retry delay, or throws when the login ends. */
  backOff(): Promise<void> {
    const { clock, random } = this.#environment;
    return sleep(clock, backoffMs(ATTEMPTS_MAX, random), this.loginEnd);
  }

  /** Updates the topology from the status of a channel's node, and switches to the leader. */
  updateTopology(status: ClusterStatus, channel: Channel): ClusterStatus {
    this.#nodes.learn(status, channel);
    return status;
  }

  /** See `NodeConnections.hasLocalRequest`. */
  noteLocalRequest(): void {
    this.#nodes.hasLocalRequest = true;
  }

  /** As `NodeConnections.preferLeader`. */
  preferLeader(status: ClusterStatus): Promise<ClusterStatus> {
    return this.#nodes.preferLeader(status);
  }

  /** The path for reads with these options. @throws {KvsError} `BAD_OPTION`. */
  readPath(options?: ReadOptions): RequestPath {
    return this.#readPaths.get(options);
  }

  begin(kind: RequestKind, fields: number): FrameWriter {
    const isNumbered = kind.isWrite && this.hasSessions;
    return this.beginIn(this.#leaderLane, kind, { fields, isNumbered });
  }

  /** Like `begin`, in the given lane. `RequestFrames.begin` writes the request's header. */
  beginIn(
    lane: RequestFrames,
    kind: RequestKind,
    { fields, isNumbered }: { readonly fields: number; readonly isNumbered: boolean },
  ): FrameWriter {
    this.checkCapacity();
    const options = { id: this.#pending.takeId(), timeoutMs: this.#settings.timeoutMs };
    return lane.begin(kind, fields, { ...options, isNumbered });
  }

  abort(error: unknown): boolean {
    return this.#leaderLane.abort(error);
  }

  submit<T>(kind: RequestKind, read: ResponseReader<T>, span?: Span): Promise<T> {
    return this.submitIn(this.#leaderLane, kind, read, span);
  }

  /** Like `submit`, after `beginIn`. The request is sent by the next `#flush`. */
  submitIn<T>(
    lane: RequestFrames,
    kind: RequestKind,
    read: ResponseReader<T>,
    span?: Span,
  ): Promise<T> {
    const id = this.#pending.lastId;
    lane.end();
    return new Promise<T>((resolve, reject) => {
      // One reading of the clock serves all requests of a frame.
      const nowMs = lane.isFilling ? lane.startedMs : this.#environment.clock.monotonicMs();
      const deadlineMs = nowMs + this.#settings.timeoutMs;
      const request = new PendingRequest<T>({ kind, id, deadlineMs, read, resolve, reject, lane });
      request.span = span;
      lane.add(request as PendingRequest, nowMs);
      this.#pending.add(request as PendingRequest);
      this.#timer.arm(deadlineMs);
      if (lane.count === this.#halfCount && this.#shouldSendHalf(lane, kind)) this.#flush();
      else this.#flushSoon(lane);
    });
  }

  /**
   * Whether to send half of a batch before the turn ends. Callers that got their responses together
   * send their next requests together, so client, server and disk would take turns to be idle. With
   * several connections, the second half could overtake the first, so no batch is split.
   */
  #shouldSendHalf(lane: RequestFrames, { code }: RequestKind): boolean {
    if (lane !== this.#leaderLane || this.#settings.connections > 1) return false;
    return this.#pending.size === lane.count && 2 * lane.count >= (SPLIT_CHEAP_MIN.get(code) ?? 0);
  }

  beginOn(channel: Channel, kind: RequestKind, fields: number): FrameWriter {
    this.admit(kind);
    return this.beginAdmittedOn(channel, kind, fields);
  }

  /** Checks that a bound request may begin. @throws {KvsError} `CLIENT_CLOSED`, `OVERLOADED`. */
  admit(kind: RequestKind): void {
    this.requireOpen();
    if (!RELEASING_CODES.has(kind.code)) this.#pending.checkCapacity();
  }

  /** A channel to the leader on which a BEGIN_AHEAD overtakes no earlier request, if any. */
  beginAheadChannel(): Channel | undefined {
    // A program that has lowered the limit to fit its own calls has no room for an extra begin.
    if (this.#settings.requestsMax < REQUESTS_MAX_DEFAULT) return undefined;
    if (this.#leaderLane.isFilling) this.#flush();
    if (this.#pacers.size > 0 || this.#leaderLane.hasQueued(this.#environment.clock.monotonicMs()))
      return undefined;
    return this.#pickLeader();
  }

  /** Like `beginOn`, for a call that was already admitted. It works while the client closes. */
  beginAdmittedOn(channel: Channel, kind: RequestKind, fields: number): FrameWriter {
    const { timeoutMs } = this.#settings;
    return this.#pinned.begin(channel, kind, { fields, id: this.#pending.takeId(), timeoutMs });
  }

  /** Adds the request that `beginOn` has just begun to the trace of `span`. */
  traceOn(channel: Channel, span: Span): void {
    channel.noteTrace(this.#pending.lastId, span);
  }

  abortOn(channel: Channel): void {
    this.#pinned.abort(channel);
    if (!channel.isAlive) this.#pinned.forget(channel);
  }

  /** Sends the requests buffered for this channel. @returns Whether there were any. */
  flushOn(channel: Channel): boolean {
    return this.#pinned.flushOn(channel);
  }

  nowMs(): number {
    return this.#environment.clock.monotonicMs();
  }

  endOfTurn(): Promise<void> {
    return yieldTurn(this.#environment.clock);
  }

  submitOn<T>(
    channel: Channel,
    kind: RequestKind,
    read: ResponseReader<T>,
    transaction?: string,
  ): Promise<T> {
    const id = this.#pending.lastId;
    const sizeBytes = this.#pinned.end(channel);
    if (!channel.isAlive) {
      this.#pinned.forget(channel);
      return Promise.reject(lostBoundRequestError(transaction)); // it was never sent
    }
    return new Promise<T>((resolve, reject) => {
      const nowMs = this.#environment.clock.monotonicMs();
      const deadlineMs = nowMs + this.#settings.timeoutMs;
      const lane = this.#leaderLane;
      const request = new PendingRequest<T>({ kind, id, deadlineMs, read, resolve, reject, lane });
      request.channel = channel;
      request.sentMs = nowMs;
      request.transaction = transaction;
      request.to = sizeBytes;
      this.#pending.add(request as PendingRequest);
      this.#timer.arm(deadlineMs);
      this.#flushSoon(lane);
    });
  }

  /**
   * Implements `CallerContext.shutdown` for the request that was submitted last. A read times out
   * at once, and so does a write that has no connection to be sent on.
   */
  expireOnShutdown<T>(response: Promise<T>, shutdown: CancelSignal): Promise<T> {
    const request = this.#pending.get(this.#pending.lastId);
    const expire = (): void => {
      if (request === undefined) return;
      const isAwaited =
        request.kind.isWrite &&
        (request.isInDoubt || (request.channel ?? this.#nodes.pool.pick()) !== undefined);
      const graceMs = isAwaited ? this.#settings.timeoutMs * SHUTDOWN_TIMEOUT_PART : 0;
      const endMs = this.#environment.clock.monotonicMs() + graceMs;
      request.deadlineMs = Math.min(request.deadlineMs, endMs);
      if (!request.isSettled) this.#timer.arm(endMs);
    };
    if (shutdown.aborted) expire();
    shutdown.addEventListener("abort", expire);
    return response.finally(() => shutdown.removeEventListener("abort", expire));
  }

  /** Refuses new requests, waits for the pending ones, then closes the connections. */
  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    this.#flush();
    for (const request of this.#pending.all()) {
      // No caller awaits a status, and a poll ends with its database.
      if (request.kind === STATUS || isPoll(request.kind))
        this.#pending.reject(request, clientClosedError());
    }
    // A commit that waits for the session is not pending yet. It resumes before this function does.
    if (this.session.opening !== undefined) await this.session.opening;
    await this.#pending.idle();
    for (const pacer of this.#pacers.values()) pacer.takeAll();
    this.#retries.close();
    this.#nodes.close();
    this.#timer.stop();
  }

  /** @throws {KvsError} `CLIENT_CLOSED`, `OVERLOADED`. */
  checkCapacity(): void {
    this.requireOpen();
    this.#pending.checkCapacity();
  }

  /** @throws {KvsError} `CLIENT_CLOSED`. */
  requireOpen(): void {
    if (this.#closing === undefined) return;
    throwIfCanceled(this.loginEnd);
    throw clientClosedError();
  }

  /** Flushes at the end of the turn, or at once if the frame is large. */
  #flushSoon(lane: RequestFrames): void {
    if (lane.isLarge || this.#sendsSingly) {
      this.#flush();
    } else if (!this.#isFlushScheduled) {
      this.#isFlushScheduled = true;
      this.#environment.clock.defer(() => {
        this.#isFlushScheduled = false;
        this.#flush();
      });
    }
  }

  #flush(): void {
    this.#pinned.flush();
    this.#leaderLane.finishFrame();
    this.#anyNodeLane.finishFrame();
    this.#sendQueued();
  }

  /** Sends the queued frames of both lanes, unless retry-queue.ts holds the leader's lane. */
  #sendQueued(): void {
    if (!this.#retries.isHolding || this.#retries.release()) {
      this.#sendLane(this.#leaderLane, () => this.#pickLeader());
    }
    this.#sendLane(this.#anyNodeLane, () => this.#nodes.members.pick(this.#anyNodeLane.hasPoll));
  }

  /**
   * The channel for the leader's next frame, if one is ready. After a change of channel, the lane
   * is first held for the writes in flight on the previous one, to keep their order.
   */
  #pickLeader(): Channel | undefined {
    if (this.#retries.isHolding) return undefined;
    const channel = this.#nodes.pool.pick();
    const before = this.#lastChannel;
    if (channel === undefined || channel === before || this.#settings.connections > 1)
      return channel;
    this.#lastChannel = channel;
    if (before === undefined) return channel;
    this.#retries.awaitWrites();
    this.#sendInOrder([], before);
    this.#flushSoon(this.#leaderLane);
    return undefined;
  }

  /** Sends a lane's frames while it can. Whatever ends the wait calls `#sendQueued` again. */
  #sendLane(lane: RequestFrames, pick: () => Channel | undefined): void {
    const nowMs = this.#environment.clock.monotonicMs();
    while (lane.hasQueued(nowMs)) {
      const channel = pick();
      if (channel === undefined) return;
      if (lane.needsSession && !this.session.isOpen) {
        // A node whose welcome has named another leader would only respond with `NOT_LEADER`.
        if (channel.leaderAddress === undefined || channel.hasSucceeded)
          void this.session.open(channel);
        else this.#nodes.pool.handleNotLeader(channel, channel.leaderAddress);
        return;
      }
      const frame = lane.take(nowMs);
      const pacer = this.#pacers.get(channel);
      if (pacer?.mustHold(frame) === true) pacer.hold(frame.requests);
      else this.#send(channel, frame, nowMs);
      if (frame.session !== undefined) this.session.rotateIfNeeded(channel);
    }
  }

  #send(channel: Channel, frame: RequestFrame, nowMs: number): void {
    assert(frame.session === undefined || this.session.isOpen, "numbered writes need a session");
    for (const request of frame.requests) {
      assert(!request.isSettled, "a settled request is never sent");
      request.channel = channel;
      request.sentMs = nowMs;
      if (request.span !== undefined) channel.noteTrace(request.id, request.span);
    }
    this.#nodes.send(channel, frame.bytes);
  }

  /** Handles a frame from channel.ts. @throws {KvsError} `PROTOCOL_…`, `CODEC_…` if malformed. */
  #handleResponses(reader: FrameReader, channel: Channel): void {
    const redirected: PendingRequest[] = [];
    const pendingBefore = this.#pending.size;
    let hasResponses = false;
    let hasPing = false;
    while (reader.next()) {
      if (reader.id === NO_REQUEST) {
        this.#handleNotice(reader, channel);
        continue;
      }
      const request = this.#findRequest(reader.id, channel);
      if (request === undefined) {
        if (reader.id !== HELLO_ID) continue; // its request has timed out or moved on
        hasPing = true;
        channel.handleOwnResponse(reader);
        continue;
      }
      hasResponses = true;
      if (reader.code === ResponseStatus.OK) this.#handleResult(request, reader, channel);
      else this.#handleError(request, reader, redirected);
    }
    if (hasResponses) this.#seenVersion = Math.max(this.#seenVersion, channel.version);
    if (hasPing) this.#nodes.members.handlePingResponse(channel);
    const settledCount = pendingBefore - this.#pending.size;
    this.#halfCount = settledCount < SPLIT_RESPONSES_MIN ? 0 : settledCount >> 1;
    if (redirected.length === 0) this.#pacers.get(channel)?.handleResponses();
    else this.#sendInOrder(redirected, channel);
    if (this.#retries.isHolding) this.#sendQueued();
  }

  /** Resends these requests and those in the channel's pacer, in call order (retry-queue.ts). */
  #sendInOrder(requests: readonly PendingRequest[], channel: Channel): void {
    this.#retries.sendInOrder([...requests, ...(this.#pacers.get(channel)?.takeAll() ?? [])]);
  }

  /** Handles a message without a request: the node's versions, or its reason for closing. */
  #handleNotice(reader: FrameReader, channel: Channel): void {
    if (reader.code !== ResponseStatus.OK) {
      channel.handleGoodbye(readError(reader));
      return;
    }
    channel.version = reader.uint();
    this.#newestVersion = Math.max(this.#newestVersion, channel.version);
    const members = reader.uintIfAny();
    if (members !== undefined) this.#nodes.noteMembersVersion(channel, members);
  }

  #findRequest(id: number, channel: Channel): PendingRequest | undefined {
    const request = this.#pending.get(id);
    return request?.channel === channel ? request : undefined;
  }

  #handleResult(request: PendingRequest, reader: FrameReader, channel: Channel): void {
    let value: unknown;
    try {
      value = request.read(reader, channel);
    } catch (cause) {
      this.#pending.reject(request, malformedResponseError(request, cause));
      throw cause;
    }
    if (request.kind !== STATUS) channel.hasSucceeded = true; // any node serves a status
    this.#pending.resolve(request, value);
  }

  /** Rejects or retries a request. The caller resends those in `redirected` after the frame. */
  #handleError(request: PendingRequest, reader: FrameReader, redirected: PendingRequest[]): void {
    const error = this.login.explain(explainUnknownRequest(readError(reader)));
    request.lastError = error;
    if (error.code === "RATE_LIMITED") {
      this.#handleRateLimit(request, error, redirected);
      return;
    }
    if (!this.#isRefusedBehindOther(request, error)) request.attempts++;
    const isNotLeader = error.code === "NOT_LEADER";
    if (isNotLeader) this.#handleNotLeader(request, error);
    if (error.code === "SESSION_EXPIRED") this.session.markExpired(error.details["session"]);
    if (decideAfterError(request, error) === "fail") {
      // An older node cannot tell whether a newer node has executed the first copy.
      const isUnknown = request.isInDoubt && UNKNOWN_REQUEST_CODES.has(error.code);
      this.#pending.reject(request, isUnknown ? lostRequestError(request, error) : error);
      return;
    }
    if (error.outcome === "unknown") request.isInDoubt = request.isNumbered;
    else if (error.code === "SESSION_EXPIRED") request.isInDoubt = false;
    if (isNotLeader) redirected.push(request);
    else this.#retryLater(request, error, redirected);
  }

  /** Whether a write was refused behind an earlier one. That does not count as an attempt. */
  #isRefusedBehindOther(request: PendingRequest, error: KvsError): boolean {
    return isPaced(request, error) && this.#pacers.get(request.channel!)?.isPausing === true;
  }

  /** Hands a request to pacer.ts or retry-queue.ts, or rejects it if its order is lost. */
  #retryLater(request: PendingRequest, error: KvsError, redirected: PendingRequest[]): void {
    // Random delays would reorder the writes behind one lock, which the server accepts only in
    // order.
    const hasWaited = error.code === "TXN_LOCK_TIMEOUT";
    const pauseMs = hasWaited ? 0 : backoffMs(request.attempts, this.#environment.random);
    if (isPaced(request, error)) this.#paceRefused(request, error, pauseMs, redirected);
    else if (request.isNumbered && ALL_WRITES_FAIL_CODES.has(error.code)) {
      this.#retries.sendInOrder([request], pauseMs);
    } else if (
      request.isNumbered &&
      !request.isInDoubt &&
      this.session.isParked(request.sequence)
    ) {
      // The server orders writes only within a session, so a later write may have overtaken it.
      this.#pending.reject(request, error);
    } else this.#retries.sendLater(request, pauseMs);
  }

  #handleRateLimit(request: PendingRequest, error: KvsError, redirected: PendingRequest[]): void {
    const leftMs = request.deadlineMs - this.#environment.clock.monotonicMs();
    if (decideAfterRateLimit(request, error, leftMs) === "fail") {
      this.#pending.reject(request, error);
      return;
    }
    this.#paceRefused(request, error, retryAfterMsOf(error)!, redirected);
  }

  #paceRefused(
    request: PendingRequest,
    error: KvsError,
    pauseMs: number,
    redirected: PendingRequest[],
  ): void {
    const channel = request.channel!;
    if (this.#deposed.has(channel)) redirected.push(request);
    else (this.#pacers.get(channel) ?? this.#addPacer(channel)).addRefused(request, error, pauseMs);
  }

  #addPacer(channel: Channel): Pacer {
    const pacer = new Pacer(channel, {
      environment: this.#environment,
      session: this.session,
      pending: this.#pending,
      send: (to, frame, nowMs) => this.#send(to, frame, nowMs),
      sendElsewhere: (requests) => this.#retries.sendInOrder(requests),
      onDone: () => this.#pacers.delete(channel),
    });
    this.#pacers.set(channel, pacer);
    return pacer;
  }

  /** Leaves a node that is not the leader or, for a read that any node may serve, has no data. */
  #handleNotLeader({ lane, channel }: PendingRequest, error: KvsError): void {
    if (lane === this.#leaderLane) {
      this.#deposed.add(channel!);
      this.#nodes.pool.handleNotLeader(channel!, leaderAddressOf(error));
    } else this.#nodes.members.avoid(channel!);
  }

  /** Handles a closed channel, whose pending responses will never arrive. */
  #handleLostChannel(channel: Channel, cause: KvsError): void {
    this.#pinned.forget(channel);
    this.#deposed.delete(channel);
    this.#retryElsewhere(channel, cause, () => true);
  }

  /** Resends a channel's affected requests where retry-policy.ts allows, and rejects the rest. */
  #retryElsewhere(
    channel: Channel,
    cause: KvsError,
    isAffected: (request: PendingRequest) => boolean,
  ): void {
    const retries: PendingRequest[] = [];
    for (const request of this.#pending.all()) {
      if (request.channel !== channel || !isAffected(request)) continue;
      request.lastError = cause;
      if (decideAfterLoss(request) === "again") {
        request.isInDoubt = request.isNumbered;
        retries.push(request);
      } else this.#pending.reject(request, lostRequestError(request, cause));
    }
    this.#sendInOrder(retries, channel);
  }

  #handleOpened(): void {
    this.#connectError = undefined;
    this.#sendQueued();
  }

  /** Rejects the queued requests if the error is not retryable. Otherwise they keep waiting. */
  #handleConnectError(error: KvsError): void {
    this.#connectError = error;
    if (error.retryable) return;
    for (const request of this.#pending.all()) {
      if (request.channel !== undefined) continue;
      this.#pending.reject(request, request.isInDoubt ? lostRequestError(request, error) : error);
    }
  }

  /** Maintains the connections and rejects overdue requests. @returns The next deadline. */
  #sweep(nowMs: number): number {
    this.#nodes.sweep(nowMs, this.#newestVersion);
    const cause = this.#connectError ?? (this.#nodes.isOnStandby ? ONLY_STANDBY_ERROR : undefined);
    return this.#pending.expire(nowMs, cause);
  }

  #requestStatus(channel: Channel): Promise<ClusterStatus> {
    try {
      this.beginOn(channel, STATUS, 0);
    } catch (error) {
      return Promise.reject(error); // the client is closing, or overloaded
    }
    return this.submitOn(channel, STATUS, (reader) => readClusterStatus(reader.bytes()));
  }

  /** Opens a session, even while the client closes, because pending writes need it. */
  #requestSession(channel: Channel): Promise<number> {
    this.beginAdmittedOn(channel, OPEN_SESSION, 0);
    return this.submitOn(channel, OPEN_SESSION, (reader) => reader.uint());
  }
}

/** Whether a refused write waits in its channel's pacer until the server has room. */
function isPaced(request: PendingRequest, { code }: KvsError): boolean {
  return code === "OVERLOADED" && isWriteInFlight(request);
}

/** False for status requests and cursors outside transactions, which a former leader serves. */
function needsOtherNode({ kind, transaction }: PendingRequest): boolean {
  return kind !== STATUS && (transaction !== undefined || !CURSOR_CODES.has(kind.code));
}

/** The longest interval between sweeps. */
const SWEEP_MS = 1000;
const SWEEP_MIN_MS = 10; // and the shortest

/** A periodic timer that fires early for a deadline. */
class SweepTimer {
  readonly #clock: Clock;
  readonly #sweep: (nowMs: number) => number;
  #timer: Timer | undefined;
  #dueMs = Infinity;
  #keepsProcess = false;

  /** @param sweep Returns the latest time for its next call. */
  constructor(clock: Clock, sweep: (nowMs: number) => number) {
    this.#clock = clock;
    this.#sweep = sweep;
  }

  start(): void {
    this.arm(this.#clock.monotonicMs() + SWEEP_MS);
  }

  /** Sets whether the timer keeps the process alive. */
  keepProcess(keepsProcess: boolean): void {
    this.#keepsProcess = keepsProcess;
    this.#timer?.keepProcess?.(keepsProcess);
  }

  /** Makes the timer fire no later than `dueMs`. */
  arm(dueMs: number): void {
    if (dueMs >= this.#dueMs) return;
    this.#timer?.cancel();
    this.#dueMs = dueMs;
    const delayMs = Math.max(0, dueMs - this.#clock.monotonicMs());
    this.#timer = this.#clock.schedule(delayMs, () => this.#fire());
    if (!this.#keepsProcess) this.#timer.keepProcess?.(false);
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #fire(): void {
    const nowMs = this.#clock.monotonicMs();
    const nextMs = Math.min(this.#sweep(nowMs), nowMs + SWEEP_MS);
    this.#dueMs = Infinity;
    this.arm(Math.max(nextMs, nowMs + SWEEP_MIN_MS));
  }
}
