/**
 * Plain streams of bytes, TCP or TLS, for protocols that frame their messages themselves.
 *
 * Contract, checked on both environments by the conformance suite of `@kvs/sim`:
 *
 * 1. Bytes arrive unaltered and in the order written, in chunks that are cut anywhere; or the stream closes and an
 *    unknown suffix of what was written is lost.
 * 2. `closed` is called exactly once, after the last `data`, also when this side closes. A stream is never half open:
 *    when the peer ends its direction, both end.
 * 3. A dead peer may go unnoticed, and so may the end of a paused stream.
 * 4. Nothing is called inside the call that caused it: handlers run in later turns.
 */
import type { ClientTls, ListenOptions, PeerIdentity } from "./network.ts";

export interface ByteStream {
  /** A number that is unique in this environment, for logs. */
  readonly id: number;
  readonly remote: { readonly host: string; readonly port: number };
  readonly identity: PeerIdentity | undefined;
  readonly isEncrypted: boolean;
  /** Why the certificate that a client showed was not verified, such as "the certificate has expired". */
  readonly certificateProblem: string | undefined;
  /** Bytes given to `write` that the system has not taken yet. */
  readonly bufferedBytes: number;
  /** Begins delivery. Called once, in the turn in which the stream was handed out. */
  start(handlers: StreamHandlers): void;
  /**
   * Queues bytes. They leave without waiting for more, at the end of the turn at the latest.
   *
   * @param bytes Belong to the stream from now on; at least 1.
   * @returns false once `bufferedBytes` exceeds `SEND_BUFFER_BYTES`: stop until `drained` is called. Past
   *   `SEND_BUFFER_MAX_BYTES` the stream closes itself (`overflow`). On a closed stream it returns false and does nothing.
   */
  write(bytes: Uint8Array): boolean;
  /** Stops delivery, and with it, soon, the peer's writing. */
  pause(): void;
  resume(): void;
  /** Sends what is queued, then closes. With `discard` it closes at once. Nothing more is delivered. */
  close(mode?: "discard"): void;
}

export interface StreamHandlers {
  /** At least one byte. The chunk is the receiver's to keep. */
  data(chunk: Uint8Array): void;
  /** The reasons mean what they mean for a `Connection`. */
  closed(reason: "local" | "remote" | "reset" | "overflow"): void;
  /** There is room again, after a `write` that returned false. */
  drained?(): void;
}

/**
 * A stream has no way to say why it is refused. Beyond `connectionsMax`, and without TLS at a port that needs it, the
 * socket is closed. With `tls`, a stream is handed out after its handshake, a plain one by its first bytes at the latest;
 * `handshakeTimeoutMs` bounds that wait. Without `tls` it is handed out at once, and its protocol bounds its silence.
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
  /** Absent: plain TCP. */
  readonly tls?: ClientTls;
  /** Until the stream is open. Default 5,000. */
  readonly timeoutMs?: number;
}

/** A socket of this machine. Neither it nor its streams keep the process alive. */
export interface LocalListener {
  /** For `Network.connectLocal`. No later listener gets the same address. */
  readonly address: string;
  /** Stops accepting, closes its streams at once, and waits until they are closed. */
  close(): Promise<void>;
}

export interface LocalListenOptions extends Pick<StreamListenOptions, "stream"> {
  /** The address of an earlier listener. If its process has died, what it has left behind is removed. */
  readonly replaces?: string | undefined;
  /**
   * A folder through which processes reach the listener if they cannot see its address. It must have only one listener at a
   * time. Default: none.
   */
  readonly folder?: string | undefined;
}
