/**
 * Framed connections and plain HTTP, on one port.
 *
 * The conformance suite in `@kvs/sim` checks this contract of a connection in both environments:
 *
 * 1. Frames arrive complete, unaltered, in order and at most once. If the connection closes, an
 *    unknown number of the last frames is lost. (A simulation can be configured to violate this, to
 *    test that protocols validate what they receive.)
 * 2. `closed` is called exactly once, after the last `frame`, even if this side closes.
 * 3. A dead peer is not detected automatically, so protocols need their own heartbeats and
 *    deadlines.
 * 4. Handlers run in later turns of the event loop, never inside the call that triggered them.
 */
import type {
  ByteStream,
  LocalListenOptions,
  LocalListener,
  StreamConnectOptions,
  StreamListenOptions,
} from "./byte-stream.ts";
import type { CancelSignal } from "./cancel-signal.ts";

/** Opens and accepts framed connections, HTTP requests and byte streams. */
export interface Network {
  /**
   * Listens for connections and HTTP requests.
   *
   * @throws {KvsError} `NET_ADDRESS_IN_USE`, `NET_DENIED`, `NET_UNREACHABLE` (no such interface),
   *   `NET_TLS` (bad certificate or key).
   */
  listen(options: ListenOptions): Promise<Listener>;
  /**
   * Opens a connection to `ws://host:port/path` or `wss://…`.
   *
   * @throws {KvsError} `NET_REFUSED`, `NET_UNREACHABLE`, `NET_TIMEOUT` (retryable), `NET_TLS`,
   *   `NET_REJECTED` (the server responded, but refused the connection; see `details.status`).
   */
  connect(url: string, options?: ConnectOptions): Promise<Connection>;
  /**
   * Sends one HTTP request and reads the whole response.
   *
   * @param url `http://…` or `https://…`.
   * @throws {KvsError} The same errors as `connect`, and `NET_TOO_LARGE` if the body exceeds
   *   `maxBodyBytes`. The error's `outcome` is `none` only if the server cannot have received the
   *   request. The code does not tell: a connection that is reset later also gives `NET_REFUSED`.
   */
  request(url: string, options?: HttpRequestOptions): Promise<HttpResponse>;
  /**
   * Listens for raw byte streams on a separate port. Absent if the network does not support them.
   *
   * @throws {KvsError} The same errors as `listen`.
   */
  listenStreams?(options: StreamListenOptions): Promise<Listener>;
  /**
   * Opens a byte stream. A server may refuse the stream by closing it right after it has opened.
   *
   * @throws {KvsError} `NET_REFUSED`, `NET_UNREACHABLE`, `NET_TIMEOUT` (retryable), `NET_TLS`.
   */
  connectStream?(options: StreamConnectOptions): Promise<ByteStream>;
  /**
   * Listens at a new address for connections from processes on this machine. Only processes of the
   * same user can connect, except on Windows, so the protocol must also authenticate its peers.
   * Absent if the network has no local sockets.
   *
   * @throws {KvsError} `NET_DENIED`, `NET_UNREACHABLE`.
   */
  listenLocal?(options: LocalListenOptions): Promise<LocalListener>;
  /**
   * Opens a stream to a local listener. The stream does not keep the process alive.
   *
   * @param folder The listener's `folder` option. Connecting through the folder becomes possible
   *   about a second after the first attempt has failed.
   * @throws {KvsError} `NET_REFUSED`, `NET_TIMEOUT` (retryable), or `NET_DENIED` if the socket
   *   belongs to another user.
   */
  connectLocal?(address: string, folder?: string): Promise<ByteStream>;
}

export interface Listener {
  /** The port in use: the requested port, or the port that the system chose if 0 was requested. */
  readonly port: number;
  /**
   * The number of sockets that were closed because they sent no request in time. Absent if the
   * network does not count them.
   */
  readonly silentCount?: number;
  /**
   * Replaces the certificates of a listener that was opened with `tls`. Open connections are not
   * affected.
   *
   * @throws {KvsError} `NET_TLS`; the previous certificates stay in use.
   */
  renewTls?(tls: ServerTls): void;
  /**
   * Closes the sockets that are receiving a large HTTP request body from this owner (a tenant or
   * account), or sending a response stream whose `streamOwner` is this owner.
   */
  cutHttpOf?(owner: string): void;
  /**
   * Stops accepting connections, closes all accepted connections, and waits until they are closed.
   */
  close(): Promise<void>;
}

export interface ListenOptions {
  readonly host: string;
  /** The port, from 0 to 65535. With 0, the system chooses one. */
  readonly port: number;
  readonly tls?: ServerTls;
  /**
   * The maximum size of a frame. A larger frame closes the connection before it is read. Default:
   * 64 MiB + 64 KiB.
   */
  readonly maxFrameBytes?: number;
  /**
   * The maximum size of each connection's first frame, which limits the memory that a peer can use
   * before it has identified itself. At most `maxFrameBytes`, which is also the default.
   */
  readonly maxFirstFrameBytes?: number;
  /**
   * The maximum number of open connections. Further connections are refused with HTTP status 503.
   * Default: 10,000.
   */
  readonly connectionsMax?: number;
  /**
   * How long a socket may take to request a connection, or to send the headers of an HTTP request.
   * A whole request and its response may take three times as long. Default: 10,000.
   */
  readonly handshakeTimeoutMs?: number;
  /** How long a plain HTTP socket may be idle between two requests. Default: 5,000. */
  readonly idleTimeoutMs?: number;
  /**
   * Admits or refuses each socket by its peer's address, before anything is read from it. Return a
   * function, which is called once when the socket has closed, or `undefined` to refuse the socket.
   * A refused peer gets `NET_REFUSED`.
   *
   * An HTTP socket that has been idle for half of `handshakeTimeoutMs` may be treated as closed,
   * and must then be admitted again at its next request. In a simulation, the socket of an HTTP
   * request closes immediately. Default: all sockets are admitted.
   */
  readonly admitSocket?: (host: string) => (() => void) | undefined;
  /** Whether a connection may be opened at this path. Default: every path. */
  readonly acceptsPath?: (path: string) => boolean;
  /**
   * Returns whether to accept a handshake with these HTTP headers, whose names are in lower case. A
   * rejected handshake gets status 403. A simulated network has no headers, and never calls this.
   * Default: all handshakes are accepted.
   */
  readonly acceptsHeaders?: (headers: ReadonlyMap<string, string>, path: string) => boolean;
  /**
   * Identifies the real client behind a proxy. It is called for each accepted handshake, and
   * returns the client, or `false` to reject the handshake with status 403. A simulated network has
   * no headers, and never calls this. Default: each peer is the client itself.
   */
  readonly clientOf?: (
    arrival: Arrival,
    headers: ReadonlyMap<string, string>,
  ) => ProxiedClient | undefined | false;
  /**
   * Returns the reason to refuse an HTTP request or a connection, or `undefined` to accept it. A
   * refused peer gets status 403 and the reason, in `details.reason` or as the body. Called before
   * the request's body is read.
   */
  readonly refusalOf?: (arrival: Arrival) => string | undefined;
  /** Called for each new connection; must call `connection.start` before it returns. */
  readonly connection: (connection: Connection) => void;
  /** Handles plain HTTP requests. If absent, they get status 404. */
  readonly http?: HttpHandler;
  /**
   * Whether `http` is called before a body of more than `LONG_FRAME_BYTES` is read, to decide
   * whether to accept it; see `UnreadBody`. A simulated network delivers whole bodies, and ignores
   * this option. Default: false.
   */
  readonly asksAboutBodies?: boolean;
}

/** A client whose connection comes through a reverse proxy. */
export interface ProxiedClient {
  readonly host: string;
}

/** Describes an incoming connection or HTTP request, and the peer that sent it. */
export interface Arrival {
  readonly type: "connection" | "request";
  readonly path: string;
  readonly remote: { readonly host: string; readonly port: number };
  readonly isEncrypted: boolean;
  readonly identity: PeerIdentity | undefined;
  /** Why the peer's certificate failed verification, such as "the certificate has expired". */
  readonly certificateProblem: string | undefined;
}

export interface ConnectOptions {
  readonly tls?: ClientTls;
  readonly maxFrameBytes?: number;
  /** How long to wait for the connection to open. Default: 5,000. */
  readonly timeoutMs?: number;
  /** Cancels the attempt to connect, as a timeout would. It has no effect on an open connection. */
  readonly signal?: CancelSignal | undefined;
  /** A token to add to the handshake's `Connection` header. A simulated network ignores it. */
  readonly connectionOption?: string;
}

/**
 * The TLS settings of a server. Certificates and keys are PEM strings. The minimum protocol version
 * is TLS 1.2.
 */
export interface ServerTls {
  readonly certificate: string;
  readonly key: string;
  /** The certificate authorities that are trusted to sign client certificates. */
  readonly authority?: string;
  /** Whether to refuse clients without a certificate signed by `authority`. Default: false. */
  readonly requireClientCertificate?: boolean;
  /**
   * Whether to also serve peers without TLS on this port. Default: false, and they get status 426.
   */
  readonly acceptsPlain?: boolean;
}

export interface ClientTls {
  /**
   * The certificate authorities that are trusted to sign server certificates. Default: the system's
   * authorities.
   */
  readonly authority?: string;
  readonly certificate?: string;
  readonly key?: string;
  /** The name to check the server's certificate against, if not the host of the URL. */
  readonly serverName?: string;
  /** Certificate revocation lists. */
  readonly revoked?: string;
  /**
   * Replaces the check of the server's name. Return the reason to refuse a server whose certificate
   * was verified, or `undefined` to accept it. Called before anything is sent.
   */
  readonly refusalOf?: (server: PeerIdentity) => string | undefined;
}

/** A server's certificate, key and trusted authorities, after they were parsed and validated. */
export interface TlsCredentials {
  readonly certificate: string;
  readonly key: string;
  readonly authority?: string;
  /** The identity and chain of `certificate`. */
  readonly identity: PeerIdentity & { readonly chain: CertificateChain };
  /** The wall-clock time at which `certificate` becomes valid. */
  readonly validFromMs: number;
  /**
   * Why a node that trusts `authority` would reject `certificate` as a client or server
   * certificate.
   */
  readonly peerProblem?: string;
  /** The trusted authorities, in the format of `CertificateChain.keys`. */
  readonly authorities: ReadonlySet<string>;
  /** The revoked certificates, in the format of `CertificateChain.serials`. */
  readonly revoked: ReadonlySet<string>;
}

/**
 * The keys, serial numbers and expiry time of a verified certificate chain, which are kept so that
 * the chain can be checked again later.
 */
export interface CertificateChain {
  /**
   * A string that identifies the public key of each certificate, from the leaf up to its authority.
   */
  readonly keys: readonly string[];
  /** A string that identifies the issuer and serial number of each certificate. */
  readonly serials: readonly string[];
  /** The earliest expiry time of any certificate in the chain, in milliseconds since 1970. */
  readonly expiresAtMs: number;
}

/** The identity in a peer's certificate. It is available only if the certificate was verified. */
export interface PeerIdentity {
  readonly commonName: string;
  /** DNS names, addresses and URIs, as `DNS:n1`, `IP Address:10.0.0.1`, `URI:…`. */
  readonly alternativeNames: readonly string[];
  /** SHA-256 of the certificate, as colon-separated upper-case hex. */
  readonly fingerprint: string;
  /** The certificate's chain. Absent if the network does not report it. */
  readonly chain?: CertificateChain;
}

export interface Connection {
  /** A number that is unique in this environment, for logs. */
  readonly id: number;
  readonly remote: { readonly host: string; readonly port: number };
  /** The URL path at which the connection was opened. */
  readonly path: string;
  readonly identity: PeerIdentity | undefined;
  /** Whether the connection uses TLS. */
  readonly isEncrypted: boolean;
  /**
   * Whether the connection comes through a reverse proxy. If so, `remote.host` is the client's
   * address, and `identity` is the proxy's identity.
   */
  readonly isProxied?: boolean;
  /**
   * Whether frames can still be sent. It can become false while the connection is paused, before
   * the `closed` handler is called. Absent means true.
   */
  readonly isOpen?: boolean;
  /** The number of bytes passed to `send` that the operating system has not yet accepted. */
  readonly bufferedBytes: number;
  /**
   * The number of bytes received from the peer. It includes incomplete frames, so a large frame in
   * transit shows that the peer is alive. Absent if the network does not count them.
   */
  readonly receivedBytes?: number;
  /**
   * Starts delivering frames. Call it once, in the event loop turn in which you received the
   * connection.
   */
  start(handlers: ConnectionHandlers): void;
  /**
   * Queues one frame, which is sent by the end of this event loop turn.
   *
   * @param frame At least 1 byte. The connection takes ownership of the buffer.
   * @returns `false` once `bufferedBytes` exceeds `SEND_BUFFER_BYTES`; stop sending until `drained`
   *   is called. Above `SEND_BUFFER_MAX_BYTES`, the connection closes with the reason `overflow`.
   *   On a closed connection, `send` does nothing and returns `false`.
   */
  send(frame: Uint8Array): boolean;
  /** Stops delivering frames. Backpressure soon stops the peer from sending. */
  pause(): void;
  resume(): void;
  /**
   * Sets whether this connection keeps the process alive, like `ref` and `unref` in Node.js.
   * Initially it does. Absent where processes do not exit by themselves, as in simulations.
   */
  keepProcess?(isNeeded: boolean): void;
  /** Sends the queued frames, then closes. With `discard`, it closes immediately. */
  close(mode?: "discard"): void;
}

export interface ConnectionHandlers {
  /** Called for each frame. The receiver may retain the bytes. */
  frame(bytes: Uint8Array): void;
  closed(reason: CloseReason): void;
  /** Called when the send buffer has room again, after `send` returned `false`. */
  drained?(): void;
  /**
   * Called before a frame of more than `LONG_FRAME_BYTES` is read into memory, once for each such
   * frame and in order. Reading pauses until the returned promise settles, so that the receiver can
   * wait for memory.
   */
  announced?(frameBytes: number): Promise<void> | undefined;
}

/**
 * Why a connection was closed.
 *
 * - `local`: this side closed it.
 * - `remote`: the peer closed it cleanly.
 * - `reset`: it broke, or the peer was detected to be gone.
 * - `frame-too-large`: the peer sent a frame larger than `maxFrameBytes`, or a first frame larger
 *   than `maxFirstFrameBytes`.
 * - `overflow`: the peer did not read, and the send buffer exceeded its limit.
 * - `protocol`: the peer violated the framing protocol.
 */
export type CloseReason =
  | "local"
  | "remote"
  | "reset"
  | "frame-too-large"
  | "overflow"
  | "protocol";

/**
 * The number of queued bytes above which `send` returns `false`. This is enough data for a few
 * round trips at 1 GB/s.
 */
export const SEND_BUFFER_BYTES: number = 1 << 20;
/**
 * The number of queued bytes above which a connection closes, so that a peer that does not read
 * cannot use too much memory. It is somewhat more than the largest frame.
 */
export const SEND_BUFFER_MAX_BYTES: number = 80 << 20;
/**
 * The frame size, in bytes, above which the `announced` handler is called before the frame is read.
 * Smaller frames fit into a single socket read.
 */
export const LONG_FRAME_BYTES: number = 64 << 10;
/** The default maximum size of a frame: a batch of 64 MiB and its envelope. */
export const FRAME_MAX_BYTES: number = (64 << 20) + (64 << 10);

/**
 * Handles one HTTP request. If it throws, the client gets status 500 and the error is logged to the
 * trace.
 */
export type HttpHandler = (request: HttpRequest) => HttpResponse | Promise<HttpResponse>;

export interface HttpRequest {
  readonly method: string;
  /** The path, without the query. */
  readonly path: string;
  /** The query string after "?", not decoded. Empty if there is none. */
  readonly query: string;
  /** The headers, with names in lower case. */
  readonly headers: ReadonlyMap<string, string>;
  /** The body, of at most `HTTP_BODY_MAX_BYTES`. A request with a larger body gets status 413. */
  readonly body: Uint8Array;
  /**
   * Why the body was not read. Set only with `asksAboutBodies`. If it is set, `body` is empty, and
   * the request must not be executed.
   */
  readonly unreadBody?: UnreadBody;
  /**
   * Fires if the client closes its connection before the handler has responded. The requests of a
   * connection may share the signal, so a handler must remove its listeners.
   */
  readonly signal?: CancelSignal | undefined;
  readonly remote: { readonly host: string; readonly port: number };
  readonly identity: PeerIdentity | undefined;
  /** Whether the request came over TLS. */
  readonly isEncrypted: boolean;
  /**
   * Describes the trusted proxy that the request came through, if any. The server sets it, and
   * `remote.host` is then the client's address. `prefix` is what the proxy removed from the path,
   * such as `/kvs`, and may be empty. `identity` is the proxy's own identity, and does not log
   * anyone in.
   */
  readonly proxy?: { readonly prefix: string; readonly identity?: PeerIdentity | undefined };
}

/**
 * Why a handler gets a request without its large body.
 *
 * - `arriving`: the body has not been read yet. If the handler responds with `bodyAllowance`, the
 *   body is read, and the handler is called again. Any other response is sent to the client.
 * - `too-long`, `no-room`: the body exceeded its allowance, and was discarded. The handler must
 *   return the error response.
 */
export type UnreadBody =
  | { readonly type: "arriving" }
  | { readonly type: "too-long"; readonly length: number }
  | { readonly type: "no-room"; readonly reason: string };

export interface BodyAllowance {
  /** The `MemoryBudget` owner whose share the body counts against. */
  readonly owner: string | undefined;
  readonly bytesMax: number;
}

export interface HttpResponse {
  /** The HTTP status, from 100 to 599. */
  readonly status: number;
  readonly headers?: ReadonlyMap<string, string>;
  readonly body?: Uint8Array;
  /**
   * Called at most once, when the network no longer reads `body`, so that its buffer can be reused.
   * It may never be called if the socket closes first.
   */
  readonly onSent?: (() => void) | undefined;
  /**
   * A streamed body, which a handler may return instead of `body`. `Network.request` reads the
   * whole stream, and returns it as `body`.
   */
  readonly stream?: HttpBodyStream;
  /** The tenant or account whose limits the stream counts against. */
  readonly streamOwner?: string | undefined;
  /**
   * Permits the server to read a large request body whose `unreadBody` is `arriving`. The
   * response's `status` must then be 100, and is not sent to the client.
   */
  readonly bodyAllowance?: BodyAllowance;
  /** The identity of the server, if the response came over TLS. */
  readonly identity?: PeerIdentity;
}

/**
 * A response body that is sent while it is being produced. The network requests the next chunk only
 * after the operating system has accepted the previous one, so a slow reader slows the stream down.
 * A reader that stalls is disconnected after the time limit for a whole request and response.
 * `next` may take any length of time, but a reader that has disconnected may be detected only when
 * something is sent.
 */
export interface HttpBodyStream {
  /**
   * Returns the next chunk, of at least one byte, or `undefined` at the end. It is not called again
   * until its promise has settled. If it rejects, the response is aborted, so that the reader does
   * not mistake it for a complete response.
   */
  next(): Promise<Uint8Array | undefined>;
  /**
   * Called exactly once: after the end, after a failure, or when the reader has disconnected, which
   * may happen during `next`.
   */
  close(): void;
}

export interface HttpRequestOptions {
  readonly method?: string;
  readonly headers?: ReadonlyMap<string, string>;
  readonly body?: Uint8Array;
  readonly tls?: ClientTls;
  /** How long to wait for the whole response. Default: 5,000. */
  readonly timeoutMs?: number;
  /** Cancels the request, as a timeout would, and closes its connection. */
  readonly signal?: CancelSignal | undefined;
  /** The maximum size of the response's body. Default: `HTTP_BODY_MAX_BYTES`. */
  readonly maxBodyBytes?: number;
}

/** The maximum size of an HTTP body that is read. Administration requests are small. */
export const HTTP_BODY_MAX_BYTES: number = 16 << 20;

/**
 * Error codes of network operations.
 *
 * - `NET_ADDRESS_IN_USE`: the port is in use; choose another.
 * - `NET_DENIED`: this process may not listen here, for example on a port below 1024.
 * - `NET_REFUSED` (retryable): the connection was refused or reset; check the address and port.
 * - `NET_UNREACHABLE` (retryable): there is no route to the host, or its name is unknown.
 * - `NET_TIMEOUT` (retryable): the peer did not respond in time.
 * - `NET_TLS`: a certificate or key is invalid, or the TLS handshake failed. `details.isPlainPort` is true if the server
 *   does not use TLS on this port.
 * - `NET_REJECTED`: the server responded, but refused the connection; `details.status` has the HTTP status.
 * - `NET_TOO_LARGE`: the body of a response is longer than the caller's limit.
 */
export type NetworkErrorCode =
  | "NET_ADDRESS_IN_USE"
  | "NET_DENIED"
  | "NET_REFUSED"
  | "NET_UNREACHABLE"
  | "NET_TIMEOUT"
  | "NET_TLS"
  | "NET_REJECTED"
  | "NET_TOO_LARGE";
