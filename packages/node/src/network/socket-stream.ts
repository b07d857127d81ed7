/**
 * A stream of bytes over a socket of TCP or TLS.
 *
 * 1. While paused (also before `start`) nothing is delivered. A chunk that comes then waits in the inbox, and pauses the
 *    socket. So a pause between a request and its answer costs no system call.
 * 2. `#reason` is set once. From then on nothing is taken in or written, and the socket is read to its end, because a
 *    paused one never closes.
 * 3. `closed` is called once, in a turn of its own, after the inbox.
 */
import {
  type ByteStream,
  type PeerIdentity,
  SEND_BUFFER_BYTES,
  SEND_BUFFER_MAX_BYTES,
  type StreamConnectOptions,
  type StreamHandlers,
  assert,
} from "@kvs/env/internal";
import { type Socket, connect, isIP } from "node:net";
import { connect as connectTls } from "node:tls";
import { fromSocketError, networkError, unusableTls } from "./network-error.ts";
import { CLOSE_GRACE_MS, CONNECT_TIMEOUT_MS, SOCKET_OPTIONS } from "./open-port.ts";
import { clearTimeout, setImmediate, setTimeout } from "../real-timers.ts";
import { type SocketPeer, peerOf } from "./socket-peer.ts";
import { clientTlsOptions } from "../tls/tls-options.ts";

/** How long a peer has to close its side once all is sent. One that keeps idle sockets in a pool never does. */
const FINISHED_GRACE_MS = 1000;

type Reason = Parameters<StreamHandlers["closed"]>[0];

export class SocketStream implements ByteStream {
  readonly id: number;
  readonly remote: { readonly host: string; readonly port: number };
  readonly identity: PeerIdentity | undefined;
  readonly isEncrypted: boolean;
  readonly certificateProblem: string | undefined;
  readonly #socket: Socket;
  readonly #closed = Promise.withResolvers<void>();
  #handlers: StreamHandlers | undefined;
  #inbox: Uint8Array[] = [];
  #isPaused = true;
  #wantsDrained = false;
  #isDeliveryScheduled = false;
  #reason: Reason | undefined;
  #state: "open" | "gone" | "closed" = "open";

  /** @param socket Open, and in the turn in which it opened. */
  constructor(id: number, socket: Socket, peer: SocketPeer) {
    this.id = id;
    this.remote = peer.remote;
    this.identity = peer.identity;
    this.isEncrypted = peer.isEncrypted;
    this.certificateProblem = peer.certificateProblem;
    this.#socket = socket;
    socket.on("data", (data: Buffer) => this.#receive(data));
    this.#bypassReadable();
    socket.on("drain", () => this.#drained());
    socket.on("end", () => this.#end("remote"));
    socket.on("error", () => socket.destroy());
    socket.on("close", () => {
      this.#state = "gone";
      this.#reason ??= "reset";
      this.#scheduleDelivery();
    });
  }

  get isStarted(): boolean {
    return this.#handlers !== undefined;
  }

  /** Resolves after `closed` was called. */
  get whenClosed(): Promise<void> {
    return this.#closed.promise;
  }

  get bufferedBytes(): number {
    return this.#state === "open" ? this.#socket.writableLength : 0;
  }

  start(handlers: StreamHandlers): void {
    assert(this.#handlers === undefined, "a stream is started once");
    this.#handlers = handlers;
    this.resume();
  }

  write(bytes: Uint8Array, onSent?: () => void): boolean {
    assert(bytes.length > 0, "a write has at least one byte");
    if (this.#reason !== undefined || this.#socket.destroyed) return false;
    // A short view that waits would keep all the storage around it, which `bufferedBytes` does not count.
    const mustCopy = this.#socket.writableLength > 0 && 2 * bytes.length < bytes.buffer.byteLength;
    const afterWrite = onSent && ((error?: Error | null) => void (error ?? onSent()));
    this.#socket.write(mustCopy ? new Uint8Array(bytes) : bytes, afterWrite);
    if (this.bufferedBytes <= SEND_BUFFER_BYTES) return true;
    this.#wantsDrained = true;
    if (this.bufferedBytes > SEND_BUFFER_MAX_BYTES) this.#discard("overflow");
    return false;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    if (this.#inbox.length > 0) this.#scheduleDelivery();
  }

  close(mode?: "discard"): void {
    this.#inbox = [];
    if (this.#state === "gone") this.#scheduleDelivery();
    else if (mode === "discard") this.#discard("local");
    else this.#end("local");
  }

  /**
   * Takes a chunk from the socket before its `Readable` does, if that would only pass it on. The `Readable` schedules a tick
   * for each chunk, which is about a twentieth of the work for a short command. Everything else still comes as `data`.
   */
  #bypassReadable(): void {
    const socket = this.#socket;
    const push = socket.push.bind(socket);
    socket.push = (data: Buffer | null, encoding): boolean => {
      const isDirect = !this.#isPaused && this.#inbox.length === 0 && socket.readableLength === 0;
      if (data === null || data.length === 0 || !isDirect) return push(data, encoding);
      this.#receive(data);
      return true;
    };
  }

  #receive(data: Buffer): void {
    if (this.#reason !== undefined) return;
    // A bare Uint8Array: the `slice` of Node's Buffer shares memory where this one copies.
    const chunk = new Uint8Array(data.buffer, data.byteOffset, data.length);
    if (!this.#isPaused && this.#inbox.length === 0) return this.#handlers!.data(chunk);
    this.#inbox.push(chunk);
    this.#socket.pause();
  }

  #scheduleDelivery(): void {
    if (this.#isDeliveryScheduled) return;
    this.#isDeliveryScheduled = true;
    setImmediate(() => {
      this.#isDeliveryScheduled = false;
      while (this.#inbox.length > 0 && !this.#isPaused) this.#handlers!.data(this.#inbox.shift()!);
      if (this.#inbox.length > 0) return;
      if (this.#state === "open") this.#socket.resume();
      else if (this.#state === "gone") {
        this.#state = "closed";
        this.#closed.resolve();
        this.#handlers?.closed(this.#reason!);
      }
    });
  }

  #drained(): void {
    if (!this.#wantsDrained || this.#reason !== undefined) return;
    this.#wantsDrained = false;
    this.#handlers?.drained?.();
  }

  /** Sends what is queued and closes, but does not wait long for a peer that does not read. */
  #end(reason: Reason): void {
    if (this.#reason !== undefined) return;
    this.#reason = reason;
    const socket = this.#socket;
    let timer = setTimeout(() => socket.destroy(), CLOSE_GRACE_MS);
    socket.once("close", () => clearTimeout(timer));
    socket.resume().end(() => {
      if (socket.destroyed) return;
      clearTimeout(timer);
      timer = setTimeout(() => socket.destroy(), FINISHED_GRACE_MS);
    });
  }

  #discard(reason: Reason): void {
    this.#reason ??= reason;
    this.#inbox = [];
    this.#socket.destroy();
  }
}

/** @throws {KvsError} See `Network.connectStream`. */
export function connectStream(options: StreamConnectOptions, id: number): Promise<ByteStream> {
  const { host, port, tls, timeoutMs = CONNECT_TIMEOUT_MS } = options;
  const target = `${host}:${port}`;
  return new Promise((resolve, reject) => {
    let socket: Socket;
    try {
      const named = { host, port, ...(isIP(host) === 0 && { servername: host }) };
      socket = tls ? connectTls({ ...named, ...clientTlsOptions(tls) }) : connect({ host, port });
    } catch (error) {
      return reject(tls ? unusableTls(target, error) : fromSocketError(error, { target }));
    }
    const timer = setTimeout(() => fail(networkError("NET_TIMEOUT", { target })), timeoutMs);
    const fail = (error: unknown): void => {
      clearTimeout(timer);
      socket.destroy();
      reject(fromSocketError(error, { target }));
    };
    socket.on("error", fail);
    socket.once(tls ? "secureConnect" : "connect", () => {
      const peer = peerOf(socket);
      if (peer === undefined) return fail(networkError("NET_REFUSED", { target }));
      clearTimeout(timer);
      socket.off("error", fail);
      socket.setNoDelay().setKeepAlive(true, SOCKET_OPTIONS.keepAliveInitialDelay);
      resolve(new SocketStream(id, socket, peer));
    });
  });
}
