/**
 * One connection to a server, with its handshake and heartbeats. `send` writes a frame of requests
 * to the socket. `#receive` passes each frame of responses to `onResponses`, which for ordinary
 * requests is `#handleResponses` in dispatcher.ts. A channel does not track single requests.
 *
 *                   ┌───┐ (challenge)
 *                   ▼   │
 *   connecting ──▶ greeting ──(WELCOME)──▶ open ──(goodbye)──▶ draining ──▶ gone
 *
 * `openChannel` goes through the first two states, and returns the `Channel` once it is open. A
 * goodbye is the server's notice that it will close the connection.
 */
import {
  type CancelSignal,
  type ClientTls,
  type CloseReason,
  CompressedConnection,
  type Connection,
  type Environment,
  KvsError,
  ManyFields,
  RELEASE,
  type Span,
  type Timer,
  assert,
  isKvsError,
} from "@kvs/env/internal";
import {
  type Credentials,
  FrameReader,
  FrameWriter,
  HEARTBEAT_MS,
  HEARTBEAT_TIMEOUT_MS,
  type Login,
  PROTOCOL_VERSION,
  RequestCode,
  ResponseStatus,
  type SiteState,
  TRACE_NOTES_MAX,
  type TraceNotes,
  type Welcome,
  helloDocument,
  protocolError,
  readError,
  checkServerRelease,
  readWelcome,
  requestRanges,
  withTraceNote,
} from "@kvs/protocol/internal";
import { type FailureExplainer, connectionFailedError } from "./client-error.ts";
import { type LoginSteps } from "./client-login.ts";
import { type HostAddress, describeHost, wireUrl } from "./connection-url.ts";

/** The most bytes that operating systems buffer on the way to a server. */
const IN_FLIGHT_BYTES_MAX: number = 4 << 20;
/** The lowest rate at which those bytes are assumed to reach the server. */
const BYTES_PER_MS = 1000;

/** The limit of `distanceMs`. Longer round trips come from a busy node, not from its distance. */
const DISTANCE_MS_MAX = 700;

/** A `HostRace` waits longer for a handshake than for a socket: a second login is expensive. */
const SOCKET_PATIENCE_MS = 250;
const HANDSHAKE_PATIENCE_MS = 1000;

/** The shortest pause between two attempts to renew a login. */
const RENEWAL_PAUSE_MS = 1000;

/** The request id of HELLO and of pings. Their responses belong to no pending request. */
export const HELLO_ID = 0xffff_ffff;

export interface ChannelTarget {
  readonly address: HostAddress;
  /** Returns the TLS settings, or `undefined` for a plain connection. */
  readonly tls: () => ClientTls | undefined;
  readonly database: string;
  readonly clientName: string;
  readonly login: LoginSteps;
  /** Whether the HELLO offers compression. */
  readonly mayCompress: boolean;
  /** Extra time for a response on a platform that shows a frame only once it is whole; else 0. */
  readonly unseenFrameMs: number;
  readonly explainFailure: FailureExplainer | undefined;
  readonly timeoutMs: number;
  /** The ids of dead earlier connections to this node, which the server should close. */
  readonly replaces: readonly string[];
  /** The ids of connections that may be dead. The server reports which of them are alive. */
  readonly suspects: readonly string[];
  readonly race?: HostRace | undefined;
}

/** Coordinates overlapping attempts to connect to several hosts. */
export interface HostRace {
  /** Cancels the attempts that are still running. */
  readonly signal: CancelSignal;
  /** Called when an attempt begins to wait. The next host is tried after `patienceMs`. */
  readonly onWait: (patienceMs: number) => void;
}

export interface ChannelHandlers {
  /** Handles a frame of responses. If it throws a `KvsError`, the channel closes. */
  readonly onResponses: (reader: FrameReader, channel: Channel) => void;
  /** The send buffer has drained after `isBlocked`. */
  readonly onWritable: () => void;
  /** The server accepts no new requests on this channel. */
  readonly onGoodbye: (channel: Channel) => void;
  /** Whether requests are pending on the channel. */
  readonly isBusy: (channel: Channel) => boolean;
  /** The last callback. The pending requests will get no response. */
  readonly onLost: (channel: Channel, cause: KvsError) => void;
}

/** Handlers for a short-lived connection on which no caller awaits a response. */
export const NO_HANDLERS: ChannelHandlers = {
  onResponses: () => undefined,
  onWritable: () => undefined,
  onGoodbye: () => undefined,
  isBusy: () => false,
  onLost: () => undefined,
};

/**
 * Connects and performs the handshake.
 *
 * @throws {KvsError} `CONNECTION_FAILED`; `PROTOCOL_VERSION` if the server is too old; the server's
 *   error if it refuses the HELLO.
 */
export async function openChannel(
  environment: Environment,
  target: ChannelTarget,
  handlers: ChannelHandlers,
): Promise<Channel> {
  const address = describeHost(target.address);
  const { timeoutMs, race } = target;
  const signal = race?.signal;
  let connection: Connection;
  try {
    const tls = target.tls();
    const url = wireUrl(target.address, tls !== undefined);
    race?.onWait(SOCKET_PATIENCE_MS);
    connection = await environment.network.connect(url, { timeoutMs, signal, ...(tls && { tls }) });
  } catch (cause) {
    throw connectionFailedError(address, cause, target.explainFailure);
  }
  race?.onWait(HANDSHAKE_PATIENCE_MS);
  return new Promise((resolve, reject) => {
    const channel = new Channel(environment, target.address, connection, handlers);
    const giveUp = (): void => {
      if (!channel.isAlive) connection.close("discard");
    };
    channel.greet(target, {
      onWelcome: () => resolve(channel),
      onFailure: (error) =>
        reject(
          isNetworkError(error)
            ? connectionFailedError(address, error, target.explainFailure)
            : error,
        ),
    });
    if (signal?.aborted === true) giveUp();
    signal?.addEventListener("abort", giveUp);
  });
}

/** Reports the result of the handshake. Exactly one of the two is called, once. */
interface Greeting {
  readonly onWelcome: () => void;
  readonly onFailure: (error: KvsError) => void;
}

export class Channel extends ManyFields implements SiteState {
  readonly address: HostAddress;
  /** The fields from here to `aliveSuspects` are copied once from the server's `Welcome`. */
  isStandby: boolean | undefined = undefined;
  timelineStart: number | undefined = undefined;
  isStandalone: boolean | undefined = undefined;
  clusterId: number | undefined = undefined;
  storeId: string | undefined = undefined;
  hasMovedIn: boolean | undefined = undefined;
  standbyNodes: readonly string[] = [];
  hasSessions = false;
  leaderAddress: string | undefined;
  transactionPrefix: string | undefined;
  connectionId: string | undefined;
  /** The suspected connections that the server reported as alive. */
  aliveSuspects: readonly string[] = [];
  /** Whether a request has succeeded on this channel. */
  hasSucceeded = false;
  /** The number of AT_COMMIT requests that have not settled. */
  atCommitCount = 0;
  /** The serial number of the latest BEGIN_AHEAD. */
  lastBeginSerial = 0;
  /** The version of the node's data, as of its latest response. */
  version = 0;
  /** The shortest round trip of a HELLO or ping. Longer ones include waits for other work. */
  roundTripMs: number = Infinity;
  /** When the HELLO or ping was sent whose round trip is being measured. */
  #roundTripStartMs: number | undefined;
  #openPings = 0;
  readonly #environment: Environment;
  readonly #connection: CompressedConnection;
  readonly #handlers: ChannelHandlers;
  #state: "greeting" | "open" | "draining" | "gone" = "greeting";
  #target: ChannelTarget | undefined;
  #greeting: Greeting | undefined;
  #greetingTimer: Timer | undefined;
  /** When the JWT or token expires, and when the client next tries to renew it. */
  #loginEndsMs = 0;
  #renewalMs = Infinity;
  #isBlocked = false;
  #takesTraces = false;
  /** The trace parents of the requests in the next frame, if any are traced. */
  #traces: TraceNotes | undefined;
  /** When the client first sent a frame after the last one that it received, if it has. */
  #unheardSinceMs: number | undefined;
  #lastHeardMs: number;
  /** When the outstanding ping was sent. Progress restarts this time, and any frame clears it. */
  #pingSentMs: number | undefined;
  /** Bytes sent since the last frame was received. */
  #unheardBytes = 0;
  /** The connection's counts of received and unsent bytes at the last check. */
  #receivedBytes = 0;
  #bufferedBytes = 0;
  #isBroken = false;
  /** Callbacks of the cursors that are open on this channel. */
  readonly #cursorCallbacks = new Set<() => void>();
  /** Why the channel closes, if the client abandons it or the server gave a reason. */
  #closeError: KvsError | undefined;

  /** @param connection Must be passed in the turn in which the network returned it. */
  constructor(
    environment: Environment,
    address: HostAddress,
    connection: Connection,
    handlers: ChannelHandlers,
  ) {
    super();
    this.address = address;
    this.#environment = environment;
    this.#connection = new CompressedConnection(environment, connection, {
      rangesOf: requestRanges,
      failed: (error) => this.abandon(error),
      cutsLongFrames: true,
    });
    this.#handlers = handlers;
    this.#lastHeardMs = environment.clock.monotonicMs();
    this.#connection.start({
      frame: (bytes) => this.#receive(bytes),
      closed: (reason) => this.#handleClose(reason),
      drained: () => {
        this.#isBlocked = false;
        this.#handlers.onWritable();
      },
    });
  }

  /** The network's share of a write: a round trip to the node, and an equal one to a majority. */
  get distanceMs(): number {
    return Math.min(2 * Math.floor(this.roundTripMs), DISTANCE_MS_MAX);
  }

  /** Whether requests may be sent. */
  get isOpen(): boolean {
    return this.#state === "open";
  }

  /** Whether responses may still arrive. */
  get isAlive(): boolean {
    return this.#state === "open" || this.#state === "draining";
  }

  /** Whether the send buffer is full. If so, wait for `onWritable`. */
  get isBlocked(): boolean {
    return this.#isBlocked;
  }

  /** Whether the connection ended in a way that the server may not have noticed. */
  get isBroken(): boolean {
    return this.#isBroken;
  }

  /**
   * Calls back when the server begins to shut down, so that a cursor can be read in time. Returns a function that
   * unsubscribes.
   */
  onDraining(call: () => void): () => void {
    this.#cursorCallbacks.add(call);
    if (this.#state === "draining") call();
    return () => this.#cursorCallbacks.delete(call);
  }

  /** Whether a cursor on this channel is still open. */
  get hasCursors(): boolean {
    return this.#cursorCallbacks.size > 0;
  }

  /** How long the server has been silent while a response is due; 0 if none is due. */
  silentMs(nowMs: number): number {
    if (this.#unheardSinceMs !== undefined) return nowMs - this.#unheardSinceMs;
    return this.#handlers.isBusy(this) ? nowMs - this.#lastHeardMs : 0;
  }

  /** How long the outstanding ping has waited, less the time that earlier bytes need; 0 if none. */
  pingLateMs(nowMs: number): number {
    if (!this.isAlive) return 0;
    this.#checkProgress(nowMs);
    if (this.#pingSentMs === undefined) return 0;
    const onTheWayMs = Math.min(this.#unheardBytes, IN_FLIGHT_BYTES_MAX) / BYTES_PER_MS;
    const { unseenFrameMs } = this.#target!;
    const responseMs = unseenFrameMs > 0 && this.#handlers.isBusy(this) ? unseenFrameMs : 0;
    return Math.max(0, nowMs - this.#pingSentMs - onTheWayMs - responseMs);
  }

  /** Sends a ping, unless one is outstanding. */
  ping(nowMs: number): void {
    if (!this.isAlive || this.#pingSentMs !== undefined) return;
    this.#pingSentMs = nowMs;
    // Measure only a lone ping: an earlier ping's response would be mistaken for this one's.
    if (this.#openPings++ === 0) this.#roundTripStartMs = nowMs;
    const frame = new FrameWriter();
    frame.beginRequest(0, HELLO_ID, RequestCode.PING, HEARTBEAT_TIMEOUT_MS);
    frame.end();
    this.send(frame.take());
  }

  /** Sends the HELLO. Call it once, before any other method. */
  greet(target: ChannelTarget, greeting: Greeting): void {
    assert(this.#state === "greeting", "a channel begins with a greeting");
    this.#greeting = greeting;
    this.#target = target;
    this.#sayHello(target.login.credentials);
  }

  #sayHello(credentials: Credentials | undefined): void {
    if (this.#state !== "greeting") return; // closed while the proof was computed
    this.#roundTripStartMs = this.#environment.clock.monotonicMs();
    this.#connection.send(this.#helloFrame(credentials));
    this.#greetingTimer = this.#environment.clock.schedule(this.#target!.timeoutMs, () => {
      this.abandon(
        new KvsError("NET_TIMEOUT", "timed out waiting for the server's handshake response", {
          outcome: "none",
        }),
      );
    });
  }

  #helloFrame(credentials: Credentials | undefined): Uint8Array {
    const target = this.#target!;
    const frame = new FrameWriter();
    frame.beginRequest(1, HELLO_ID, RequestCode.HELLO, target.timeoutMs);
    const { database, clientName: client, replaces, suspects } = target;
    const hello = {
      versions: [PROTOCOL_VERSION],
      database,
      client,
      release: RELEASE,
      takesNotes: true,
      repeatsInOrder: true,
      isTraced: this.#environment.tracer?.isOn === true,
      ...(target.mayCompress && { compression: ["fast", "zstd"] }),
    };
    frame.message(helloDocument({ ...hello, replaces, suspects, credentials }));
    frame.end();
    return frame.take();
  }

  /** Handles the response to a ping or a login renewal. `sweep` retries a failed renewal. */
  handleOwnResponse(reader: FrameReader): void {
    if (reader.code !== ResponseStatus.OK || !reader.isBytes) {
      this.#openPings = Math.max(0, this.#openPings - 1);
      this.#measureRoundTrip();
      return;
    }
    const { login } = readWelcome(reader.bytes());
    if (login !== undefined) this.#target!.login.renewal?.onRenewed(login);
    this.#trackLoginExpiry(login);
  }

  #measureRoundTrip(): void {
    const tripMs = this.#lastHeardMs - (this.#roundTripStartMs ?? -Infinity);
    this.roundTripMs = Math.min(this.roundTripMs, tripMs);
    this.#roundTripStartMs = undefined;
  }

  #trackLoginExpiry(login: Login | undefined): void {
    if (login?.expiresInMs === undefined || this.#target!.login.renewal === undefined) return;
    const nowMs = this.#environment.clock.monotonicMs();
    this.#loginEndsMs = nowMs + login.expiresInMs;
    this.#planRenewal(nowMs);
  }

  /**
   * Plans a renewal after half of the remaining time. That repeats, because the program's function
   * may return the old JWT until shortly before it expires.
   */
  #planRenewal(nowMs: number): void {
    const leftMs = this.#loginEndsMs - nowMs;
    this.#renewalMs = leftMs > 0 ? nowMs + Math.max(RENEWAL_PAUSE_MS, leftMs / 2) : Infinity;
  }

  async #renew(nowMs: number): Promise<void> {
    this.#planRenewal(nowMs);
    try {
      const credentials = await this.#target!.login.renewal!.credentials();
      if (this.isAlive) this.send(this.#helloFrame(credentials));
    } catch (error) {
      if (!isKvsError(error)) throw error; // otherwise there is no new JWT yet
    }
  }

  /** Marks a request of the next frame as part of a trace, if the server accepts traces. */
  noteTrace(id: number, span: Span): void {
    span.set("server.address", this.address.host);
    span.set("server.port", this.address.port);
    if (!this.#takesTraces) return;
    this.#traces ??= new Map();
    if (this.#traces.size < TRACE_NOTES_MAX) this.#traces.set(id, span.traceparent);
  }

  /** Writes a frame to the socket. From now on, the server may execute its requests. */
  send(frame: Uint8Array): void {
    assert(this.isAlive, "frames are sent on a live channel");
    if (this.#traces !== undefined) {
      const frames = withTraceNote(frame, this.#traces);
      this.#traces = undefined;
      for (const each of frames) this.send(each);
      return;
    }
    this.#unheardSinceMs ??= this.#environment.clock.monotonicMs();
    this.#unheardBytes += frame.length;
    if (!this.#connection.send(frame)) this.#isBlocked = true;
  }

  /**
   * Renews the login when due, pings a silent server, and abandons it if the ping times out.
   *
   * @param pingAfterMs The silence after which a ping is sent.
   */
  sweep(
    nowMs: number,
    pingAfterMs: number = HEARTBEAT_MS,
    pingTimeoutMs: number = HEARTBEAT_TIMEOUT_MS,
  ): void {
    if (!this.isAlive) return;
    if (nowMs >= this.#renewalMs) void this.#renew(nowMs);
    this.#checkProgress(nowMs);
    const silentMs = nowMs - this.#lastHeardMs;
    if (this.#pingSentMs !== undefined) {
      // Counted from the ping: a pause of this process may have caused the silence.
      if (this.pingLateMs(nowMs) < pingTimeoutMs) return;
      const message = `the server has sent nothing for ${Math.round(silentMs)} ms`;
      this.abandon(new KvsError("NET_TIMEOUT", message, { outcome: "none" }));
    } else if (silentMs >= pingAfterMs) this.ping(nowMs);
  }

  /** The server reported over another connection that this one is alive, and its ping unread. */
  markAlive(nowMs: number): void {
    this.#lastHeardMs = nowMs;
    if (this.#pingSentMs !== undefined) this.#pingSentMs = nowMs;
  }

  /** Closes the connection for this reason, and discards unsent frames. */
  abandon(reason: KvsError): void {
    this.#closeError ??= reason;
    this.#connection.close("discard");
  }

  /** Sends what is queued and closes. */
  close(): void {
    this.#connection.close();
  }

  /** Counts bytes that move either way as a sign of life: a ping may wait behind a long frame. */
  #checkProgress(nowMs: number): void {
    const { receivedBytes, bufferedBytes } = this.#connection;
    const isMoving = receivedBytes > this.#receivedBytes || bufferedBytes < this.#bufferedBytes;
    this.#receivedBytes = receivedBytes;
    this.#bufferedBytes = bufferedBytes;
    if (!isMoving) return;
    this.#lastHeardMs = nowMs;
    if (this.#pingSentMs !== undefined) this.#pingSentMs = nowMs;
  }

  #receive(bytes: Uint8Array): void {
    if (this.#state === "gone" || this.#closeError !== undefined) return;
    this.#lastHeardMs = this.#environment.clock.monotonicMs();
    this.#pingSentMs = undefined;
    this.#unheardSinceMs = undefined;
    this.#unheardBytes = 0;
    try {
      const reader = new FrameReader(bytes);
      if (this.#state === "greeting") this.#readWelcome(reader);
      else this.#handlers.onResponses(reader, this);
    } catch (error) {
      if (!(error instanceof KvsError)) throw error;
      this.abandon(error);
    }
  }

  /** Handles the error with the id `NO_REQUEST`, by which the server says that it will close. */
  handleGoodbye(error: KvsError): void {
    this.#closeError ??= error.code === "SHUTTING_DOWN" ? undefined : error;
    if (this.#state !== "open") return;
    this.#state = "draining";
    this.#handlers.onGoodbye(this);
    for (const call of this.#cursorCallbacks) call();
  }

  #readWelcome(reader: FrameReader): void {
    if (!reader.next()) throw noWelcomeError();
    if (reader.code === ResponseStatus.ERROR) throw readError(reader);
    if (reader.id !== HELLO_ID) throw noWelcomeError();
    const welcome = readWelcome(reader.bytes());
    const { login } = this.#target!;
    this.#greetingTimer?.cancel(); // hashing the password does not count as the server's time
    this.#measureRoundTrip();
    if (welcome.challenge !== undefined) {
      login.answer(welcome.challenge).then(
        (credentials) => this.#sayHello(credentials),
        (error: unknown) => {
          if (!isKvsError(error)) throw error;
          this.abandon(error);
        },
      );
      return;
    }
    checkServerRelease(welcome, describeHost(this.address));
    login.checkWelcome(welcome.login);
    this.#open(welcome);
    if (reader.remaining > 0) this.#handlers.onResponses(reader, this);
  }

  #open(welcome: Welcome): void {
    this.#trackLoginExpiry(welcome.login);
    this.hasSessions = welcome.hasSessions === true;
    this.leaderAddress = welcome.leaderAddress;
    this.transactionPrefix = welcome.transactionPrefix;
    this.#takesTraces = welcome.takesTraces === true;
    this.isStandby = welcome.isStandby;
    this.timelineStart = welcome.timelineStart;
    this.isStandalone = welcome.isStandalone;
    this.clusterId = welcome.clusterId;
    this.storeId = welcome.storeId;
    this.hasMovedIn = welcome.hasMovedIn;
    this.standbyNodes = welcome.standbyNodes ?? [];
    this.connectionId = welcome.connectionId;
    this.aliveSuspects = welcome.held ?? [];
    const method = this.#target!.mayCompress ? welcome.compression : undefined;
    if (method !== undefined) this.#connection.begin(method);
    this.#state = "open";
    this.#connection.keepProcess(false); // PendingRequests keeps the process alive
    this.#greeting?.onWelcome();
    this.#greeting = undefined;
  }

  #handleClose(reason: CloseReason): void {
    const before = this.#state;
    this.#state = "gone";
    this.#isBroken = reason !== "remote" && (reason !== "local" || this.#closeError !== undefined);
    this.#greetingTimer?.cancel();
    const cause = this.#closeError ?? connectionClosedError(reason);
    if (before === "greeting") this.#greeting?.onFailure(cause);
    else this.#handlers.onLost(this, cause);
  }
}

function noWelcomeError(): Error {
  return protocolError(
    "PROTOCOL_HANDSHAKE",
    "the server's first message was not a handshake response",
  );
}

function connectionClosedError(reason: CloseReason): KvsError {
  const message = `the connection closed: ${reason}`;
  return new KvsError("CONNECTION_LOST", message, { outcome: "none", details: { reason } });
}

/** Whether the error comes from the network, and not from the server. */
function isNetworkError(error: KvsError): boolean {
  return error.code.startsWith("NET_") || error.code === "CONNECTION_LOST";
}
