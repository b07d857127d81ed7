/**
 * One framed connection over a WebSocket: a frame is one binary message.
 *
 *   handed out ──start──▶ open ──(close, a fault)──▶ closing ──▶ gone ──(inbox empty)──▶ closed
 *                           └────────(the peer closes)────────────▲
 *
 * 1. The first frame of a callback leaves at once: it is mostly the only one, and corking the socket makes a lone get
 *    a fifth slower. Further frames cork it, and leave together at the end of the callback.
 * 2. While paused (also before `start`) nothing is delivered. What ws had already read waits in
 *    the inbox: at most one read of the socket and one frame, since its socket is paused as well.
 * 3. `#reason` is set once: from then on no frame is taken in or sent, and the socket is read to its
 *    end, because a paused one never closes. At a long frame without memory it is destroyed instead. If this side closes, the
 *    inbox is emptied too.
 * 4. Until its first frame is whole, a connection may be given a lower limit of bytes. ws has one limit
 *    for all frames, so the bytes of the socket are counted, after ws has taken them.
 * 5. A receiver that wants to know of long frames is told when their head has come. While it waits for memory the
 *    socket is paused: what is in memory then is one read of it. A message of fragments is in memory when its length
 *    is known, and waits in the inbox.
 * 6. `closed` is called once, in a turn of its own, after the last frame.
 */
import {
  type CloseReason,
  type Connection,
  type ConnectionHandlers,
  FRAME_MAX_BYTES,
  LONG_FRAME_BYTES,
  ManyFields,
  type PeerIdentity,
  type ProxiedClient,
  SEND_BUFFER_BYTES,
  SEND_BUFFER_MAX_BYTES,
  assert,
} from "@kvs/env/internal";
import { randomInt } from "node:crypto";
import { type Socket } from "node:net";
import { WebSocket } from "ws";
import { FrameHeads, binaryFrame } from "./frame-heads.ts";
import { clearTimeout, nextTick, setImmediate, setTimeout } from "../real-timers.ts";
import { type SocketPeer } from "./socket-peer.ts";

/** How long a peer that broke a rule has to read why, before its socket is destroyed. */
const FAULT_GRACE_MS = 1000;

/** Of a long frame, what is read in one turn. Node.js reads up to 2 MiB of each socket: 50 ms for eight of them. */
const SLICE_BYTES: number = 512 << 10;

/** A server copies a frame up to this length behind its head, into Node's pool of buffers. A longer one goes beside its head. */
const COPIED_BYTES = 4000;
const RESOLVED: Promise<void> = Promise.resolve();

/** Status codes of RFC 6455, section 7.4.1. */
const STATUS_NORMAL = 1000;
const STATUS_UNSUPPORTED = 1003;
const STATUS_ABNORMAL = 1006; // never on the wire: the socket closed without a close frame

/** What a connection is made of. */
export interface WsConnectionDependencies {
  readonly id: number;
  /** Open, and in the turn in which it opened. */
  readonly webSocket: WebSocket;
  /** The socket below `webSocket`. */
  readonly socket: Socket;
  readonly peer: SocketPeer;
  readonly path: string;
  /** Present if the peer is a proxy. */
  readonly client?: ProxiedClient | undefined;
  /** Whether this side opened it, and so masks what it sends. */
  readonly isClient?: boolean;
  /** Bytes that may come until the first frame is whole; `undefined`: no limit but that of frames. */
  readonly maxFirstFrameBytes?: number | undefined;
}

/** Bytes of a frame that are not its own: the longest header, and a ping of a careful peer. */
const FRAMING_BYTES_MAX = 256;

/** The limit of frames to set in ws, which keeps it as a signed 32-bit integer. */
export function frameLimit(maxFrameBytes: number = FRAME_MAX_BYTES): number {
  const isLimit = Number.isInteger(maxFrameBytes) && maxFrameBytes >= 1 && maxFrameBytes < 2 ** 31;
  assert(isLimit, "maxFrameBytes is an integer in [1, 2^31)");
  return maxFrameBytes;
}

/** A connection of `WsNetwork`, on either side. */
export class WsConnection extends ManyFields implements Connection {
  readonly id: number;
  readonly remote: { readonly host: string; readonly port: number };
  readonly path: string;
  readonly identity: PeerIdentity | undefined;
  readonly isEncrypted: boolean;
  readonly isProxied: boolean;
  readonly #webSocket: WebSocket;
  readonly #socket: Socket;
  readonly #isClient: boolean;
  readonly #heads = new FrameHeads(LONG_FRAME_BYTES);
  /** Bytes of long frames that were read since the socket last paused for them. */
  #sliceBytes = 0;
  #handlers: ConnectionHandlers | undefined;
  #isPaused = true;
  /** Long frames that the receiver has no memory for yet. */
  #awaitedFrames = 0;
  /** Long frames that the receiver was told of, and that have not come. */
  #announcedFrames = 0;
  /** A frame of fragments, in the inbox, for which there is no memory yet; and the long one after it. */
  #unreservedFrame: Uint8Array | undefined;
  #nextLongBytes = 0;
  /** Whether a frame came. */
  #hasReceived = false;
  /** Whether a frame was sent, and the promises that were due then have not all run. */
  #hasSent = false;
  #isCorked = false;
  #wantsDrained = false;
  #isDeliveryScheduled = false;
  #inbox: Uint8Array[] = [];
  /** Why it closes, as soon as that is known. */
  #reason: CloseReason | undefined;
  /** Whether the socket is gone, and `closed` is due after the inbox. */
  #isGone = false;
  readonly #closed = Promise.withResolvers<void>();
  #isClosed = false;

  constructor(deps: WsConnectionDependencies) {
    super();
    const { webSocket, socket, peer, client } = deps;
    this.id = deps.id;
    this.path = deps.path;
    this.remote = client === undefined ? peer.remote : { ...peer.remote, host: client.host };
    this.isProxied = client !== undefined;
    this.identity = peer.identity;
    this.isEncrypted = peer.isEncrypted;
    this.#webSocket = webSocket;
    this.#socket = socket;
    this.#isClient = deps.isClient === true;
    endOnce(socket);
    webSocket.pause();
    webSocket.on("message", (data, isBinary) => this.#receive(data as Buffer, isBinary));
    webSocket.on("error", (error) => this.#noteError(error));
    webSocket.on("close", (status) => this.#gone(status));
    socket.on("drain", () => this.#drained());
    if (deps.maxFirstFrameBytes !== undefined) this.#limitFirst(deps.maxFirstFrameBytes);
  }

  get isStarted(): boolean {
    return this.#handlers !== undefined;
  }

  /** Resolves after `closed` was called. */
  get whenClosed(): Promise<void> {
    return this.#closed.promise;
  }

  get hasUnfinishedFrame(): boolean {
    return this.#heads.isGathering;
  }

  get isOpen(): boolean {
    return this.#reason === undefined && this.#webSocket.readyState === WebSocket.OPEN;
  }

  get bufferedBytes(): number {
    return this.#isGone ? 0 : this.#webSocket.bufferedAmount;
  }

  get receivedBytes(): number {
    return this.#socket.bytesRead;
  }

  start(handlers: ConnectionHandlers): void {
    assert(this.#handlers === undefined, "a connection is started once");
    this.#handlers = handlers;
    this.#followHeads(handlers.announced !== undefined);
    this.resume();
  }

  send(frame: Uint8Array): boolean {
    assert(frame.length > 0, "a frame has at least one byte");
    if (!this.isOpen) return false;
    if (this.#hasSent) this.#cork();
    else this.#noteFirst();
    // Without compression ws queues nothing, so frames stay in order.
    if (this.#isClient) this.#socket.write(binaryFrame(frame, randomInt(2 ** 32)));
    else if (frame.length <= COPIED_BYTES) this.#socket.write(binaryFrame(frame, undefined));
    else this.#webSocket.send(frame, SEND_OPTIONS);
    const bufferedBytes = this.#webSocket.bufferedAmount;
    if (bufferedBytes <= SEND_BUFFER_BYTES) return true;
    this.#wantsDrained = true;
    if (bufferedBytes > SEND_BUFFER_MAX_BYTES) this.#discard("overflow");
    return false;
  }

  pause(): void {
    const isClosing = this.#reason !== undefined && !this.#isGone;
    if (isClosing) return;
    this.#isPaused = true;
    this.#webSocket.pause();
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#scheduleDelivery();
  }

  keepProcess(isNeeded: boolean): void {
    if (isNeeded) this.#socket.ref();
    else this.#socket.unref();
  }

  close(mode?: "discard"): void {
    this.#inbox = [];
    if (this.#isGone) this.#scheduleDelivery();
    else if (mode === "discard") this.#discard("local");
    else if (this.#reason === undefined) {
      this.#end("local");
      this.#webSocket.close(STATUS_NORMAL);
    }
  }

  /** Frees the memory of a frame that never arrived in full. */
  freeUnfinishedFrame(): void {
    assert(this.#isGone, "no more bytes arrive");
    this.#heads.discard();
  }

  #noteFirst(): void {
    this.#hasSent = true;
    void RESOLVED.then(this.#forgetFirst);
  }

  readonly #forgetFirst = (): void => {
    this.#hasSent = false;
  };

  #cork(): void {
    if (this.#isCorked) return;
    this.#isCorked = true;
    this.#socket.cork();
    nextTick(() => {
      this.#isCorked = false;
      this.#socket.uncork();
    });
  }

  /** Looks at what comes before ws does, and tells the receiver of long frames after ws has taken it. */
  #followHeads(isTold: boolean): void {
    const heads = this.#heads;
    const long: number[] = [];
    const found = (frameBytes: number): void => void long.push(frameBytes);
    const told = (): void => {
      for (const frameBytes of long.splice(0)) {
        this.#announcedFrames++;
        if (this.#unreservedFrame === undefined) this.#announce(frameBytes);
        else this.#nextLongBytes = frameBytes; // two that wait would wait for each other
      }
    };
    // ws has no option for this. Its version is pinned, and no connection starts if the member is gone.
    const { _receiver: parser } = this.#webSocket as unknown as { readonly _receiver: WsParser };
    const parse = parser.write.bind(parser);
    endOnce(parser);
    parser.write = (chunk) => {
      let wantsMore = true;
      for (const bytes of heads.read(chunk, found)) wantsMore = parse(bytes) && wantsMore;
      if (!isTold) long.length = 0;
      if (heads.isGathering) this.#noteSlice(chunk.length);
      return wantsMore;
    };
    // The socket is paused, as in #limitFirst.
    if (isTold) this.#socket.on("data", () => void (long.length > 0 && told()));
  }

  /** Leaves the rest of a long frame to the next turn, once a slice of it is read. */
  #noteSlice(bytes: number): void {
    this.#sliceBytes += bytes;
    if (this.#sliceBytes < SLICE_BYTES || this.#reason !== undefined) return;
    this.#sliceBytes = 0;
    this.#webSocket.pause();
    this.#scheduleDelivery();
  }

  /** Hangs up on a peer whose first frame is not whole after so many bytes. */
  #limitFirst(bytesMax: number): void {
    let bytes = 0;
    const count = (chunk: Buffer): void => {
      bytes += chunk.length;
      if (this.#hasReceived || this.#reason !== undefined) this.#socket.off("data", count);
      else if (bytes > bytesMax + FRAMING_BYTES_MAX) this.#discard("frame-too-large");
    };
    this.#socket.on("data", count); // the socket is paused: this does not make it flow
  }

  #announce(frameBytes: number): void {
    if (this.#reason !== undefined) return this.#refuseLong();
    const reserved = this.#handlers!.announced!(frameBytes);
    if (reserved === undefined) return;
    this.#awaitedFrames++;
    this.#webSocket.pause();
    const goOn = (): void => {
      this.#unreservedFrame = undefined;
      if (this.#reason !== undefined) return;
      this.#awaitedFrames--;
      if (this.#inbox.length > 0) this.#scheduleDelivery();
      else this.#readOn();
    };
    reserved.then(goOn, goOn);
  }

  /** Nobody takes memory for a long frame that begins while the connection closes, so it is never read. */
  #refuseLong(): void {
    if (this.#isGone || this.#awaitedFrames++ > 0) return;
    this.#webSocket.pause();
    this.#destroySoon();
  }

  #readOn(): void {
    if (!this.#isPaused && this.#awaitedFrames === 0) this.#webSocket.resume();
  }

  #receive(data: Buffer, isBinary: boolean): void {
    if (this.#reason !== undefined) return;
    this.#hasReceived = true;
    if (!isBinary || data.length === 0) {
      this.#end("protocol");
      this.#webSocket.close(STATUS_UNSUPPORTED);
      this.#destroySoon();
      return;
    }
    // A bare Uint8Array: the `slice` of Node's Buffer shares memory where this one copies.
    const frame = new Uint8Array(data.buffer, data.byteOffset, data.length);
    if (frame.length > LONG_FRAME_BYTES && this.#handlers?.announced !== undefined) {
      if (this.#announcedFrames > 0) this.#announcedFrames--;
      else if (!this.#reserveFor(frame)) return;
    }
    if (this.#isPaused || this.#inbox.length > 0) this.#inbox.push(frame);
    else this.#handlers?.frame(frame);
  }

  /** Asks the receiver to reserve memory for a fragmented frame. False if the frame waits, or the receiver has hung up. */
  #reserveFor(frame: Uint8Array): boolean {
    this.#announce(frame.length);
    if (this.#awaitedFrames === 0) return this.#reason === undefined;
    this.#unreservedFrame = frame;
    this.#inbox.push(frame);
    return false;
  }

  #scheduleDelivery(): void {
    if (this.#isDeliveryScheduled) return;
    this.#isDeliveryScheduled = true;
    setImmediate(() => {
      this.#isDeliveryScheduled = false;
      this.#deliver();
    });
  }

  /** Delivers what waited; then lets ws read on, or tells that the socket is gone. */
  #deliver(): void {
    const waiting = this.#inbox;
    let next = 0;
    while (next < waiting.length && !this.#isPaused && this.#inbox === waiting) {
      if (waiting[next] === this.#unreservedFrame) break;
      this.#handlers?.frame(waiting[next++]!);
    }
    if (this.#inbox === waiting) this.#inbox = waiting.slice(next);
    if (this.#inbox.length > 0) return; // paused again, or waiting for memory
    if (this.#isGone) {
      this.#finish();
      return;
    }
    const nextLongBytes = this.#nextLongBytes;
    this.#nextLongBytes = 0;
    if (nextLongBytes > 0) this.#announce(nextLongBytes);
    this.#readOn();
  }

  #drained(): void {
    if (!this.#wantsDrained || this.#reason !== undefined) return;
    this.#wantsDrained = false;
    this.#handlers?.drained?.();
  }

  /** Faults of the peer's bytes; ws answers them with a close frame of its own. */
  #noteError(error: Error): void {
    const code = "code" in error ? String(error.code) : "";
    if (this.#reason !== undefined || !code.startsWith("WS_ERR_")) return; // else: reset, see #gone
    this.#end(code === "WS_ERR_UNSUPPORTED_MESSAGE_LENGTH" ? "frame-too-large" : "protocol");
    this.#destroySoon();
  }

  /** No frame is delivered or sent from now on; the socket is read to its end. */
  #end(reason: CloseReason): void {
    assert(this.#reason === undefined, "a connection closes for one reason");
    this.#reason = reason;
    this.#inbox = [];
    this.#isPaused = false;
    // There is no memory for what comes, and a paused socket never closes.
    if (this.#awaitedFrames > 0) this.#destroySoon();
    else this.#webSocket.resume();
  }

  #discard(reason: CloseReason): void {
    if (this.#reason === undefined) this.#end(reason);
    this.#webSocket.terminate();
  }

  #destroySoon(): void {
    const timer = setTimeout(() => this.#webSocket.terminate(), FAULT_GRACE_MS);
    this.#webSocket.once("close", () => clearTimeout(timer));
  }

  #gone(status: number): void {
    this.#isGone = true;
    if (this.#unreservedFrame !== undefined) this.#inbox = []; // its receiver need not wait any more
    this.#reason ??= status === STATUS_ABNORMAL ? "reset" : "remote";
    this.#scheduleDelivery();
  }

  #finish(): void {
    if (this.#isClosed) return;
    assert(this.#reason !== undefined, "a connection closes for a reason");
    this.#isClosed = true;
    this.#closed.resolve();
    this.#handlers?.closed(this.#reason);
  }
}

/** The stream that ws writes all bytes of its socket to: `Receiver` in lib/receiver.js. */
interface WsParser extends Ending {
  write: (chunk: Uint8Array) => boolean;
}

interface Ending {
  readonly writableEnded: boolean;
  end: () => unknown;
}

/** ws ends its streams several times, without arguments. Node.js would make an error for each repeat, and drop it. */
function endOnce(stream: Ending): void {
  const end = stream.end.bind(stream);
  stream.end = () => (stream.writableEnded ? stream : end());
}

const SEND_OPTIONS = { binary: true, compress: false };
