/**
 * The main thread's end of a connection or stream whose socket is in the network thread.
 *
 * 1. Frames and announcements of long frames are delivered in the order in which they came. During a pause they wait in
 *    the inbox, which the network thread bounds by their weight.
 * 2. Every frame's weight is given back, whether it was delivered or dropped: at half of `OWN_WEIGHT`, and at the end.
 * 3. `#reason` is set once. From then on nothing is sent; if this side has set it, nothing is delivered either.
 * 4. `closed` is called once, in a turn of its own, after the socket is gone and the inbox is empty.
 */
import {
  type ByteStream,
  type CloseReason,
  type Connection,
  type ConnectionHandlers,
  LONG_FRAME_BYTES,
  ManyFields,
  SEND_BUFFER_BYTES,
  SEND_BUFFER_MAX_BYTES,
  type StreamHandlers,
  assert,
} from "@kvs/env/internal";
import {
  type MainCalls,
  OWN_WEIGHT,
  type Peer,
  type WorkerCalls,
  weightOf,
} from "./thread-calls.ts";
import type { Progress, ThreadChannel } from "./thread-channel.ts";

export class RelayedConnection extends ManyFields implements Connection, ByteStream {
  readonly id: number;
  readonly remote: Peer["remote"];
  readonly path: string;
  readonly identity: Peer["identity"];
  readonly isEncrypted: boolean;
  readonly isProxied: boolean;
  readonly certificateProblem: string | undefined;
  receivedBytes = 0;
  readonly #channel: ThreadChannel<MainCalls, WorkerCalls>;
  /** The id that the network thread has given it. */
  readonly #relay: number;
  readonly #closed = Promise.withResolvers<void>();
  #handlers: ConnectionHandlers | undefined;
  /** A number announces a frame of that length. */
  #inbox: (Uint8Array | number)[] = [];
  #isPaused = false;
  #isDeliveryScheduled = false;
  /** Weight that has left the inbox and was not given back yet. */
  #owedWeight = 0;
  #sentBytes = 0;
  #writtenBytes = 0;
  #wantsDrained = false;
  #reason: CloseReason | undefined;
  #state: "open" | "gone" | "closed" = "open";

  constructor(
    channel: ThreadChannel<MainCalls, WorkerCalls>,
    relay: number,
    id: number,
    peer: Peer,
  ) {
    super();
    this.#channel = channel;
    this.#relay = relay;
    this.id = id;
    this.remote = peer.remote;
    this.path = peer.path;
    this.identity = peer.identity;
    this.isEncrypted = peer.isEncrypted;
    this.isProxied = peer.isProxied === true;
    this.certificateProblem = peer.certificateProblem;
  }

  get isStarted(): boolean {
    return this.#handlers !== undefined;
  }

  /** Resolves after `closed` was called. */
  get whenClosed(): Promise<void> {
    return this.#closed.promise;
  }

  get isOpen(): boolean {
    return this.#reason === undefined;
  }

  get bufferedBytes(): number {
    return this.#state === "open" ? this.#sentBytes - this.#writtenBytes : 0;
  }

  start(handlers: ConnectionHandlers | StreamHandlers): void {
    assert(this.#handlers === undefined, "a connection is started once");
    this.#handlers = "data" in handlers ? handlersOfStream(handlers) : handlers;
  }

  send(frame: Uint8Array): boolean {
    assert(frame.length > 0, "a frame has at least one byte");
    if (!this.isOpen) return false;
    this.#sentBytes += frame.length;
    if (this.bufferedBytes > SEND_BUFFER_MAX_BYTES) this.#end("overflow", "discard");
    else this.#channel.send(this.#relay, frame);
    if (this.bufferedBytes <= SEND_BUFFER_BYTES) return true;
    this.#wantsDrained = true;
    return false;
  }

  /** The channel copies the bytes at once. */
  write(bytes: Uint8Array, onSent?: () => void): boolean {
    const hasRoom = this.send(bytes);
    onSent?.();
    return hasRoom;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    if (this.#inbox.length > 0) this.#scheduleDelivery();
  }

  close(mode?: "discard"): void {
    this.#end("local", mode);
  }

  /** A frame has come, or the announcement of one. */
  arrive(item: Uint8Array | number): void {
    if (this.#reason !== undefined) this.#giveBack(item);
    else if (!this.#isPaused && this.#inbox.length === 0) this.#deliver(item);
    else {
      // A short frame would hold the whole message that it came in, with the frames of other connections.
      const isShort = typeof item !== "number" && item.length <= LONG_FRAME_BYTES;
      this.#inbox.push(isShort ? item.slice() : item);
    }
  }

  noteProgress([receivedBytes, writtenBytes]: Progress): void {
    this.receivedBytes = receivedBytes;
    this.#writtenBytes = writtenBytes;
    const hasRoom = this.bufferedBytes <= SEND_BUFFER_BYTES && this.#reason === undefined;
    if (!this.#wantsDrained || !hasRoom) return;
    this.#wantsDrained = false;
    this.#handlers!.drained?.();
  }

  /** The socket is gone. Nothing more arrives. */
  noteClosed(reason: CloseReason): void {
    this.#state = "gone";
    this.#reason ??= reason;
    this.#scheduleDelivery();
  }

  #end(reason: CloseReason, mode: "discard" | undefined): void {
    for (const item of this.#inbox) this.#giveBack(item);
    this.#inbox = [];
    if (this.#state !== "open") this.#scheduleDelivery();
    else if (this.#reason === undefined || mode === "discard") {
      this.#channel.tell("close", this.#relay, mode);
    }
    this.#reason ??= reason;
  }

  #deliver(item: Uint8Array | number): void {
    if (typeof item !== "number") {
      this.#giveBack(item);
      this.#handlers!.frame(item);
      return;
    }
    const goOn = (): void => this.#channel.tell("reserved", this.#relay);
    const reserved = this.#handlers!.announced?.(item);
    if (reserved === undefined) goOn();
    else reserved.then(goOn, goOn);
  }

  #giveBack(item: Uint8Array | number): void {
    if (typeof item === "number") return;
    this.#owedWeight += weightOf(item);
    if (this.#owedWeight >= OWN_WEIGHT / 2) this.#settle();
  }

  #settle(): void {
    this.#channel.tell("delivered", this.#relay, this.#owedWeight);
    this.#owedWeight = 0;
  }

  #scheduleDelivery(): void {
    if (this.#isDeliveryScheduled) return;
    this.#isDeliveryScheduled = true;
    setImmediate(() => {
      this.#isDeliveryScheduled = false;
      while (this.#inbox.length > 0 && !this.#isPaused) this.#deliver(this.#inbox.shift()!);
      if (this.#inbox.length > 0 || this.#state !== "gone") return;
      this.#state = "closed";
      this.#settle();
      this.#closed.resolve();
      this.#handlers?.closed(this.#reason!);
    });
  }
}

function handlersOfStream(handlers: StreamHandlers): ConnectionHandlers {
  return {
    frame: (chunk) => handlers.data(chunk),
    closed: (reason) => handlers.closed(reason as Parameters<StreamHandlers["closed"]>[0]),
    drained: () => handlers.drained?.(),
  };
}
