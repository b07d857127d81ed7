/**
 * One connection to a server, once it said hello.
 *
 *   connecting ──▶ greeting ──(WELCOME)──▶ open ──(goodbye)──▶ draining ──▶ gone
 *
 * `open` below does the first two; a `Channel` begins in the third.
 */
import {
  type CloseReason,
  type Connection,
  type Environment,
  KvsError,
  type Timer,
  assert,
} from "@kvs/env";
import {
  FrameReader,
  FrameWriter,
  HEARTBEAT_MS,
  HEARTBEAT_TIMEOUT_MS,
  PROTOCOL_VERSION,
  RequestCode,
  ResponseStatus,
  helloDocument,
  protocolError,
  readError,
  readWelcome,
} from "@kvs/protocol";
import { connectionFailed } from "./client-error.ts";
import { type HostAddress, describeHost, wireUrl } from "./connection-url.ts";

/** Bytes that systems keep at most on their way to a server. */
const IN_FLIGHT_BYTES_MAX: number = 4 << 20;
/** How many of them arrive in a millisecond at least. An older server does not tell that more of a frame is coming. */
const BYTES_PER_MS = 1000;
const BYTES_PER_MS_UNTOLD = 50;

/** The id of a HELLO, and of heartbeats: nobody waits for the answers of these by id. */
export const HELLO_ID = 0xffff_ffff;

export interface ChannelTarget {
  readonly address: HostAddress;
  readonly database: string;
  readonly clientName: string;
  readonly timeoutMs: number;
  /** Ids of earlier connections to this node that are dead. */
  readonly replaces: readonly string[];
  /** Ids of others that may be. */
  readonly suspects: readonly string[];
}

export interface ChannelHandlers {
  /** A frame of answers; throws if it is none, and the channel then gives up. */
  readonly answered: (reader: FrameReader, channel: Channel) => void;
  /** There is room again, after `isBlocked`. */
  readonly drained: () => void;
  /** The server begins nothing new: nothing may be sent here any more. */
  readonly draining: (channel: Channel) => void;
  /** Whether answers are due there. */
  readonly isBusy: (channel: Channel) => boolean;
  /** The last call. What was sent and not answered never will be. */
  readonly lost: (channel: Channel, cause: KvsError) => void;
}

/**
 * Connects and says hello.
 *
 * @throws {KvsError} `CONNECTION_FAILED`; what the server answers to a HELLO that it refuses.
 */
export async function openChannel(
  environment: Environment,
  target: ChannelTarget,
  handlers: ChannelHandlers,
): Promise<Channel> {
  const address = describeHost(target.address);
  let connection: Connection;
  try {
    const { timeoutMs } = target;
    connection = await environment.network.connect(wireUrl(target.address), { timeoutMs });
  } catch (cause) {
    throw connectionFailed(address, cause);
  }
  return new Promise((resolve, reject) => {
    const channel = new Channel(environment, target.address, connection, handlers);
    channel.greet(target, {
      welcomed: () => resolve(channel),
      refused: (error) => reject(isOfNetwork(error) ? connectionFailed(address, error) : error),
    });
  });
}

/** How a greeting ends: one of the two, once. */
interface Greeting {
  readonly welcomed: () => void;
  readonly refused: (error: KvsError) => void;
}

export class Channel {
  readonly address: HostAddress;
  readonly #environment: Environment;
  readonly #connection: Connection;
  readonly #handlers: ChannelHandlers;
  #state: "greeting" | "open" | "draining" | "gone" = "greeting";
  #greeting: Greeting | undefined;
  #greetingTimer: Timer | undefined;
  #isBlocked = false;
  #isProven = false;
  #hasSessions = false;
  /** When the first frame was sent since anything was heard. */
  #unheardSinceMs: number | undefined;
  #lastHeardMs: number;
  /** When it was asked for a sign of life, and has given none since. */
  #askedMs: number | undefined;
  /** Bytes sent since anything was heard. */
  #unheardBytes = 0;
  /** What the connection had received, and not sent yet, at the last look. */
  #receivedBytes = 0;
  #bufferedBytes = 0;
  #connectionId: string | undefined;
  #held: readonly string[] = [];
  #isBroken = false;
  /** Who reads a cursor there. */
  readonly #cursorReaders = new Set<() => void>();
  /** Why it is given up, if this side does so or the server said so. */
  #reason: KvsError | undefined;

  /** @param connection In the turn in which it was handed out. */
  constructor(
    environment: Environment,
    address: HostAddress,
    connection: Connection,
    handlers: ChannelHandlers,
  ) {
    this.address = address;
    this.#environment = environment;
    this.#connection = connection;
    this.#handlers = handlers;
    this.#lastHeardMs = environment.clock.monotonicMs();
    connection.start({
      frame: (bytes) => this.#receive(bytes),
      closed: (reason) => this.#closed(reason),
      drained: () => {
        this.#isBlocked = false;
        this.#handlers.drained();
      },
    });
  }

  /** Whether requests may be sent. */
  get isOpen(): boolean {
    return this.#state === "open";
  }

  /** Whether answers may still come. */
  get isAlive(): boolean {
    return this.#state === "open" || this.#state === "draining";
  }

  /** Whether the system has taken too little of what was sent: wait for `drained`. */
  get isBlocked(): boolean {
    return this.#isBlocked;
  }

  /** Whether writes have numbers here. */
  get hasSessions(): boolean {
    return this.#hasSessions;
  }

  /** Whether a request was answered here with other than an error. */
  get isProven(): boolean {
    return this.#isProven;
  }

  /** What the server calls the connection; `undefined`: it does not say. */
  get connectionId(): string | undefined {
    return this.#connectionId;
  }

  /** Of the connections that were suspected, those that the server is known to have. */
  get held(): readonly string[] {
    return this.#held;
  }

  /** Whether the connection ended in a way that the server need not know of. */
  get isBroken(): boolean {
    return this.#isBroken;
  }

  /** Calls when the server is about to go, so that a cursor there is read while it can be. Returns how to end this. */
  onDraining(call: () => void): () => void {
    this.#cursorReaders.add(call);
    if (this.#state === "draining") call();
    return () => this.#cursorReaders.delete(call);
  }

  /** Notes that a request was done here. */
  prove(): void {
    this.#isProven = true;
  }

  /** For how long nothing was heard although something is due; 0 if nothing is. */
  silentMs(nowMs: number): number {
    if (this.#unheardSinceMs !== undefined) return nowMs - this.#unheardSinceMs;
    return this.#handlers.isBusy(this) ? nowMs - this.#lastHeardMs : 0;
  }

  /**
   * For how long it owes a sign of life that it was asked for; 0 if it was not. What was sent before the question
   * has its time to arrive.
   */
  muteMs(nowMs: number): number {
    if (!this.isAlive) return 0;
    this.#look(nowMs);
    if (this.#askedMs === undefined) return 0;
    const bytesPerMs = this.#connectionId === undefined ? BYTES_PER_MS_UNTOLD : BYTES_PER_MS;
    const onTheWayMs = Math.min(this.#unheardBytes, IN_FLIGHT_BYTES_MAX) / bytesPerMs;
    return Math.max(0, nowMs - this.#askedMs - onTheWayMs);
  }

  /** Asks for a sign of life, unless one is due already. */
  ask(nowMs: number): void {
    if (!this.isAlive || this.#askedMs !== undefined) return;
    this.#askedMs = nowMs;
    const frame = new FrameWriter();
    frame.beginRequest(0, HELLO_ID, RequestCode.PING, HEARTBEAT_TIMEOUT_MS);
    frame.end();
    this.send(frame.take());
  }

  /** Says hello. Called once, first. */
  greet(target: ChannelTarget, greeting: Greeting): void {
    assert(this.#state === "greeting", "a channel begins with a greeting");
    this.#greeting = greeting;
    const frame = new FrameWriter();
    frame.beginRequest(1, HELLO_ID, RequestCode.HELLO, target.timeoutMs);
    const { database, clientName: client, replaces, suspects } = target;
    const hello = { versions: [PROTOCOL_VERSION], database, client, takesNotes: true };
    frame.message(helloDocument({ ...hello, replaces, suspects }));
    frame.end();
    this.#connection.send(frame.take());
    this.#greetingTimer = this.#environment.clock.schedule(target.timeoutMs, () => {
      this.abandon(new KvsError("NET_TIMEOUT", "no answer to a HELLO", { outcome: "none" }));
    });
  }

  /** Sends a frame of requests. What was sent here may have arrived, whatever happens next. */
  send(frame: Uint8Array): void {
    assert(this.isAlive, "frames are sent on a live channel");
    this.#unheardSinceMs ??= this.#environment.clock.monotonicMs();
    this.#unheardBytes += frame.length;
    if (!this.#connection.send(frame)) this.#isBlocked = true;
  }

  /**
   * Asks for a sign of life if there was none for long, and gives up if none comes.
   *
   * @param askAfterMs How long that is.
   * @param giveUpAfterMs How long the question may go unanswered.
   */
  sweep(
    nowMs: number,
    askAfterMs: number = HEARTBEAT_MS,
    giveUpAfterMs: number = HEARTBEAT_TIMEOUT_MS,
  ): void {
    if (!this.isAlive) return;
    this.#look(nowMs);
    const silentMs = nowMs - this.#lastHeardMs;
    if (this.#askedMs !== undefined) {
      // Counted from the question: silence may be of this process's own making, if it stood still.
      const owedMs = this.#connectionId === undefined ? nowMs - this.#askedMs : this.muteMs(nowMs);
      if (owedMs < giveUpAfterMs) return;
      const message = `the server has sent nothing for ${Math.round(silentMs)} ms`;
      this.abandon(new KvsError("NET_TIMEOUT", message, { outcome: "none" }));
    } else if (silentMs >= askAfterMs) this.ask(nowMs);
  }

  /** The server says over another connection that this one lives, and that it has not read the question yet. */
  noteHeld(nowMs: number): void {
    this.#lastHeardMs = nowMs;
    if (this.#askedMs !== undefined) this.#askedMs = nowMs;
  }

  /** Gives the connection up because of this. */
  abandon(reason: KvsError): void {
    this.#reason ??= reason;
    this.#connection.close("discard");
  }

  /** Sends what is queued and closes. */
  close(): void {
    this.#connection.close();
  }

  /** A long frame that comes or leaves is a sign of life, too: what waits behind it has time. */
  #look(nowMs: number): void {
    const { receivedBytes = 0, bufferedBytes } = this.#connection;
    const isMoving = receivedBytes > this.#receivedBytes || bufferedBytes < this.#bufferedBytes;
    this.#receivedBytes = receivedBytes;
    this.#bufferedBytes = bufferedBytes;
    if (!isMoving) return;
    this.#lastHeardMs = nowMs;
    if (this.#askedMs !== undefined) this.#askedMs = nowMs;
  }

  #receive(bytes: Uint8Array): void {
    if (this.#state === "gone" || this.#reason !== undefined) return;
    this.#lastHeardMs = this.#environment.clock.monotonicMs();
    this.#askedMs = undefined;
    this.#unheardSinceMs = undefined;
    this.#unheardBytes = 0;
    try {
      const reader = new FrameReader(bytes);
      if (this.#state === "greeting") this.#readWelcome(reader);
      else this.#handlers.answered(reader, this);
    } catch (error) {
      if (!(error instanceof KvsError)) throw error;
      this.abandon(error);
    }
  }

  /** Called by whoever reads answers, for one with the id `NO_REQUEST`. */
  goodbye(error: KvsError): void {
    this.#reason ??= error.code === "SHUTTING_DOWN" ? undefined : error;
    if (this.#state !== "open") return;
    this.#state = "draining";
    this.#handlers.draining(this);
    for (const call of this.#cursorReaders) call();
  }

  #readWelcome(reader: FrameReader): void {
    if (!reader.next()) throw notWelcomed();
    if (reader.code === ResponseStatus.ERROR) throw readError(reader);
    if (reader.id !== HELLO_ID) throw notWelcomed();
    const welcome = readWelcome(reader.bytes());
    this.#hasSessions = welcome.hasSessions === true;
    this.#connectionId = welcome.connectionId;
    this.#held = welcome.held ?? [];
    this.#greetingTimer?.cancel();
    this.#state = "open";
    this.#connection.keepProcess?.(false); // who waits for an answer does: see PendingRequests
    this.#greeting?.welcomed();
    this.#greeting = undefined;
    if (reader.remaining > 0) this.#handlers.answered(reader, this);
  }

  #closed(reason: CloseReason): void {
    const before = this.#state;
    this.#state = "gone";
    this.#isBroken = reason !== "remote" && (reason !== "local" || this.#reason !== undefined);
    this.#greetingTimer?.cancel();
    const cause = this.#reason ?? brokenBy(reason);
    if (before === "greeting") this.#greeting?.refused(cause);
    else this.#handlers.lost(this, cause);
  }
}

function notWelcomed(): Error {
  return protocolError("PROTOCOL_HANDSHAKE", "the server did not answer the HELLO first");
}

function brokenBy(reason: CloseReason): KvsError {
  const message = `the connection closed: ${reason}`;
  return new KvsError("CONNECTION_LOST", message, { outcome: "none", details: { reason } });
}

/** What says nothing of the server's mind. */
function isOfNetwork(error: KvsError): boolean {
  return error.code.startsWith("NET_") || error.code === "CONNECTION_LOST";
}
