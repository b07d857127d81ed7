import {
  type ClientTls,
  type Connection,
  type Environment,
  ManyFields,
  isKvsError,
  type KvsError,
  type Timer,
} from "@kvs/env";

import { Backoff } from "@kvs/env/internal";
import { encodeFrame } from "../codec/frame-codec.ts";
import { encodedBytesMax } from "../codec/message-codec.ts";
import { encodePieces } from "../codec/piece-codec.ts";
import { LONG_MESSAGE_BYTES } from "../core/append.ts";
import { type GroupId } from "../core/ids.ts";
import { type Message } from "../core/message.ts";

/** What may wait for one peer: the windows of some groups. The last message may exceed it, as a long one does alone. */
const QUEUE_MAX_BYTES: number = 32 << 20;
/** Entries of one frame, unless a message alone is longer. */
const FRAME_BYTES: number = 4 << 20;
/** Messages that are sent between pieces. Appends keep their order: one that came early would be rejected. */
const URGENT: ReadonlySet<Message["type"]> = new Set([
  "heartbeat-request",
  "heartbeat-response",
  "vote-request",
  "vote-response",
  "read-request",
  "read-response",
]);
/** A heartbeat is repeated for so long: not for all of a slow transfer, since its sender may have stepped down. */
const REPEAT_MS = 150;
const RECONNECT = { firstMs: 20, maxMs: 250 };
/** An attempt to connect that has taken this long may have begun while the network was down. */
const STUCK_MS = 500;

interface LinkOptions {
  readonly cluster: number;
  readonly hello: () => Uint8Array;
  readonly address: () => string | undefined;
  readonly tls: ClientTls | undefined;
  readonly connectTimeoutMs: () => number;
  /** Whether the other end of a connection is the peer. */
  readonly isPeer: (connection: Connection) => boolean;
  /** What stands in for a new connection. `long` gives the message that is being sent in pieces. */
  readonly wrap: (connection: Connection, long: () => Message | undefined) => Connection;
  /** A connection that was open is not any more. */
  readonly broken: () => void;
}

/** What this node says to one peer. */
export class PeerLink extends ManyFields {
  /** Why the last attempt to connect failed; `undefined` if it succeeded. */
  problem: string | undefined = undefined;
  readonly #environment: Environment;
  readonly #options: LinkOptions;
  #queue: Message[] = [];
  #queueBytes = 0;
  #connection: Connection | undefined;
  /** The message that is being sent in pieces. The queue waits for it. */
  #long:
    | { readonly message: Message; readonly pieces: Iterator<Uint8Array, undefined> }
    | undefined;
  /** The latest heartbeat of each group, until `ping` finds it too old to be repeated. */
  readonly #heartbeats = new Map<
    GroupId,
    { readonly message: Message; readonly untilMs: number }
  >();
  #isPieceDue = false;
  #openedMs = 0;
  /** The attempts to connect that are under way: at most two. */
  #attempts = 0;
  #attemptedMs = 0;
  #isClogged = false;
  #isClosed = false;
  #hasSent = false;
  readonly #backoff = new Backoff(RECONNECT);
  #timer: Timer | undefined;

  constructor(environment: Environment, options: LinkOptions) {
    super();
    this.#environment = environment;
    this.#options = options;
  }

  /** Whether a connection to the peer is open. */
  get isOpen(): boolean {
    return this.#connection !== undefined;
  }

  /** Returns how many messages were dropped because the queue was full. */
  send(messages: readonly Message[]): number {
    let droppedCount = 0;
    for (const message of messages) {
      if (message.type === "heartbeat-request") {
        this.#heartbeats.set(message.group, { message, untilMs: this.#nowMs() + REPEAT_MS });
      }
      if (this.#queueBytes >= QUEUE_MAX_BYTES) this.#flush(); // a long message leaves the queue as it begins
      if (this.#overtake(message)) continue;
      if (this.#queueBytes >= QUEUE_MAX_BYTES) droppedCount++;
      else this.#enqueue(message);
    }
    this.#flush();
    return droppedCount;
  }

  ping(): void {
    if (this.#connection !== undefined && !this.#options.isPeer(this.#connection)) this.cut();
    if (!this.#hasSent && this.#queue.length === 0) this.#transmit([]);
    this.#hasSent = false;
    const nowMs = this.#nowMs();
    for (const [group, { untilMs }] of this.#heartbeats) {
      if (untilMs <= nowMs) this.#heartbeats.delete(group);
    }
  }

  /** Gives the connection up if it was open for so long. */
  renew(olderThanMs: number): void {
    if (this.#nowMs() - this.#openedMs > olderThanMs) this.cut();
  }

  /**
   * The peer has greeted this node, so the network works now. A stuck attempt to connect gets a second one beside it. It is
   * not aborted, because between slow nodes every attempt may take that long.
   */
  greeted(): void {
    if (this.#attempts !== 1 || this.isOpen || this.#nowMs() - this.#attemptedMs < STUCK_MS) return;
    const address = this.#options.address();
    if (address !== undefined) void this.#open(address);
  }

  /** Gives the connection up; the next message opens another one. */
  cut(): void {
    this.#connection?.close("discard");
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#connection?.close();
  }

  #flush(): void {
    if (this.#connection === undefined) {
      this.#connect();
      return;
    }
    while (this.#queue.length > 0 && !this.#isClogged && this.#long === undefined) {
      this.#sendFrame();
    }
    this.#schedulePiece();
  }

  /** Sends one frame from the front of the queue. */
  #sendFrame(): void {
    let [count, bytes] = [0, 0];
    while (count < this.#queue.length && bytes < FRAME_BYTES && this.#long === undefined) {
      const message = this.#queue[count++]!;
      const length = encodedBytesMax(message);
      bytes += length;
      if (length > LONG_MESSAGE_BYTES) this.#long = { message, pieces: encodePieces(message) };
      // A frame is delivered only when it is whole. On a slow link, one with many chunks would
      // leave the peer without a message for longer than its election timeout.
      if (message.type === "snapshot-request") break;
    }
    const sent = this.#queue.slice(0, this.#long === undefined ? count : count - 1);
    this.#queue = this.#queue.slice(count);
    this.#queueBytes -= bytes;
    this.#transmit(sent);
    if (this.#long !== undefined) this.#overtakeFromQueue();
  }

  #schedulePiece(): void {
    if (this.#long === undefined || this.#isClogged || this.#isPieceDue) return;
    this.#isPieceDue = true;
    this.#environment.clock.defer(() => this.#sendPiece());
  }

  /**
   * One in each turn, so that timers run in between. The latest heartbeat is repeated before it: sockets buffer
   * megabytes between two heartbeats, and a slow peer may need more than an election timeout to read them.
   */
  #sendPiece(): void {
    this.#isPieceDue = false;
    if (this.#long === undefined || this.#connection === undefined || this.#isClosed) return;
    const piece = this.#long.pieces.next().value;
    if (piece === undefined) this.#long = undefined;
    else {
      const heartbeat = this.#heartbeats.get(this.#long.message.group);
      if (heartbeat !== undefined && this.#nowMs() < heartbeat.untilMs) {
        this.#overtake(heartbeat.message);
      }
      this.#isClogged = !this.#connection.send(piece);
    }
    this.#flush();
  }

  /** Sends an urgent message before the rest of a long one, unless the peer does not read. Returns whether it did. */
  #overtake(message: Message): boolean {
    if (this.#long === undefined || !URGENT.has(message.type)) return false;
    const connection = this.#connection;
    if (connection === undefined || connection.bufferedBytes > QUEUE_MAX_BYTES) return false;
    connection.send(encodeFrame(this.#options.cluster, [message]));
    return true;
  }

  #overtakeFromQueue(): void {
    this.#queueBytes = 0;
    for (const message of this.#queue.splice(0)) {
      if (!this.#overtake(message)) this.#enqueue(message);
    }
  }

  #enqueue(message: Message): void {
    this.#queue.push(message);
    this.#queueBytes += encodedBytesMax(message);
  }

  #transmit(messages: readonly Message[]): void {
    if (this.#connection === undefined || this.#isClogged) return;
    this.#hasSent = true;
    this.#isClogged = !this.#connection.send(encodeFrame(this.#options.cluster, messages));
  }

  #connect(): void {
    if (this.#attempts > 0 || this.#isClosed || this.#timer !== undefined) return;
    const address = this.#options.address();
    if (address === undefined) {
      this.problem = "addressOf() returned no address for it";
      this.#forget();
      return;
    }
    void this.#open(address);
  }

  async #open(address: string): Promise<void> {
    const { tls, hello, wrap, connectTimeoutMs } = this.#options;
    this.#attempts++;
    this.#attemptedMs = this.#nowMs();
    try {
      const options = { timeoutMs: connectTimeoutMs(), ...(tls !== undefined && { tls }) };
      const connection = await this.#environment.network.connect(address, options);
      this.#attempts--;
      this.#use(
        wrap(connection, () => this.#long?.message),
        hello,
      );
    } catch (error) {
      if (!isKvsError(error)) throw error;
      this.#attempts--;
      if (this.isOpen) return;
      this.problem = describeNetworkError(error);
      this.#retryLater();
    }
  }

  #use(connection: Connection, hello: LinkOptions["hello"]): void {
    connection.start({
      frame: () => undefined, // peers answer over connections of their own
      closed: () => this.#onClosed(connection),
      drained: () => {
        this.#isClogged = false;
        this.#flush();
      },
    });
    if (this.#isClosed || this.isOpen) {
      connection.close();
      return;
    }
    if (!this.#options.isPeer(connection)) {
      this.problem = "isPeer() rejected the server at its address";
      connection.close("discard");
      this.#retryLater();
      return;
    }
    this.#connection = connection;
    this.problem = undefined;
    this.#openedMs = this.#nowMs();
    this.#isClogged = false;
    this.#backoff.reset();
    connection.send(hello());
    this.#flush();
  }

  #onClosed(connection: Connection): void {
    if (this.#connection !== connection) return;
    this.#connection = undefined;
    this.#options.broken();
    this.#retryLater();
  }

  /** What waits is old by the time the peer is back. */
  #retryLater(): void {
    this.#forget();
    if (this.#isClosed) return;
    this.#timer?.cancel();
    this.#timer = this.#environment.clock.schedule(this.#backoff.next(), () => {
      this.#timer = undefined;
      if (this.#queue.length > 0) this.#connect();
    });
  }

  #forget(): void {
    this.#long = undefined;
    this.#queue = [];
    this.#queueBytes = 0;
  }

  #nowMs(): number {
    return this.#environment.clock.monotonicMs();
  }
}

/** The message of an error, and of its cause if that adds something, such as why a certificate was refused. */
export function describeNetworkError({ message, cause }: KvsError): string {
  const detail = cause instanceof Error ? cause.message.trim() : "";
  return message.includes(detail) ? message : `${message} (${detail})`;
}
