/**
 * Raw byte streams over TCP or TLS, for protocols that do their own framing.
 *
 * The conformance suite in `@kvs/sim` checks this contract in both environments:
 *
 * 1. Bytes arrive unaltered and in order, in chunks with arbitrary boundaries. If the stream
 *    closes, an unknown number of the last bytes is lost.
 * 2. `closed` is called exactly once, after the last `data`, even if this side closes. A stream is
 *    never half-open: when the peer ends its direction, both directions end.
 * 3. A dead peer may go undetected, and so may the end of a paused stream.
 * 4. Handlers run in later turns of the event loop, never inside the call that triggered them.
 */
import type { ClientTls, ListenOptions, PeerIdentity } from "./network.ts";

export interface ByteStream {
  /** A number that is unique in this environment, for logs. */
  readonly id: number;
  readonly remote: { readonly host: string; readonly port: number };
  readonly identity: PeerIdentity | undefined;
  readonly isEncrypted: boolean;
  /** Why the client's certificate failed verification, such as "the certificate has expired". */
  readonly certificateProblem: string | undefined;
  /** The number of bytes passed to `write` that the operating system has not yet accepted. */
  readonly bufferedBytes: number;
  /**
   * Starts delivering data. Call it once, in the event loop turn in which you received the stream.
   */
  start(handlers: StreamHandlers): void;
  /**
   * Queues bytes. They are sent by the end of this event loop turn, without waiting for more data.
   *
   * @param bytes At least 1 byte. The stream takes ownership of the buffer.
   * @param onSent Ends that ownership. It is called at most once, perhaps within this call, when the
   *   stream no longer reads these bytes or those of earlier writes. A stream that closes first may
   *   never call it.
   * @returns `false` once `bufferedBytes` exceeds `SEND_BUFFER_BYTES`; stop writing until `drained`
   *   is called. Above `SEND_BUFFER_MAX_BYTES`, the stream closes with the reason `overflow`. On a
   *   closed stream, `write` does nothing and returns `false`.
   */
  write(bytes: Uint8Array, onSent?: () => void): boolean;
  /** Stops delivering data. Backpressure soon stops the peer from writing. */
  pause(): void;
  resume(): void;
  /**
   * Stops delivering data, sends the queued bytes, then closes. With `discard`, it closes
   * immediately.
   */
  close(mode?: "discard"): void;
}

export interface StreamHandlers {
  /** Called for each chunk, which has at least one byte. The receiver may retain the chunk. */
  data(chunk: Uint8Array): void;
  /** Called when the stream has closed. The reasons have the same meaning as for a `Connection`. */
  closed(reason: "local" | "remote" | "reset" | "overflow"): void;
  /** Called when the send buffer has room again, after `write` returned `false`. */
  drained?(): void;
}

/**
 * Options for `Network.listenStreams`.
 *
 * A stream cannot report why it was refused. The socket is simply closed if `connectionsMax` is
 * exceeded, or if the port requires TLS and the peer does not use it.
 *
 * With `tls`, a TLS stream is passed to `stream` after its handshake, and a plain stream no later
 * than when its first bytes arrive. `handshakeTimeoutMs` limits that wait. Without `tls`, a stream
 * is passed on immediately, and its protocol must time out silent peers.
 */
export interface StreamListenOptions extends Pick<
  ListenOptions,
  "host" | "port" | "tls" | "connectionsMax" | "handshakeTimeoutMs" | "admitSocket"
> {
  /** Called for each new stream; must call `stream.start` before it returns. */
  readonly stream: (stream: ByteStream) => void;
}

export interface StreamConnectOptions {
  readonly host: string;
  readonly port: number;
  /** The TLS settings. If absent, the stream uses plain TCP. */
  readonly tls?: ClientTls;
  /** How long to wait for the stream to open. Default: 5,000. */
  readonly timeoutMs?: number;
}

/**
 * A listener for processes on this machine. Neither the listener nor its streams keep the process
 * alive.
 */
export interface LocalListener {
  /** The address to pass to `Network.connectLocal`. No later listener gets the same address. */
  readonly address: string;
  /**
   * Stops accepting connections, closes all accepted streams at once, and waits until they are
   * closed.
   */
  close(): Promise<void>;
}

export interface LocalListenOptions extends Pick<StreamListenOptions, "stream"> {
  /**
   * The address of an earlier listener. If that listener's process has died, the files that it left
   * behind are removed.
   */
  readonly replaces?: string | undefined;
  /**
   * A folder through which processes can reach the listener if its address is not visible to them.
   * A folder must have only one listener at a time. Default: none.
   */
  readonly folder?: string | undefined;
}
