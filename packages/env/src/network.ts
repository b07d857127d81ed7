/**
 * Framed connections and plain HTTP, on one port.
 *
 * Contract of a connection, checked on both environments by the conformance suite of `@kvs/sim`:
 *
 * 1. Frames arrive whole, unaltered, in the order sent, each at most once; or the connection closes
 *    and an unknown suffix of what was sent is lost. (A simulation can be told to break this, to
 *    show that protocols check what they receive.)
 * 2. `closed` is called exactly once, after the last `frame`, also when this side closes.
 * 3. A dead peer is not noticed by itself: protocols need their own heartbeats and deadlines.
 * 4. Nothing is called inside the call that caused it: handlers run in later turns.
 */
import type {
  ByteStream,
  LocalListenOptions,
  LocalListener,
  StreamConnectOptions,
  StreamListenOptions,
} from "./byte-stream.ts";
import type { CancelSignal } from "./cancel-signal.ts";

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
   *   `NET_REJECTED` (the server answered, but not with a connection; `details.status`).
   */
  connect(url: string, options?: ConnectOptions): Promise<Connection>;
  /**
   * Sends one HTTP request and reads the whole answer.
   *
   * @param url `http://…` or `https://…`.
   * @throws {KvsError} as `connect`; `NET_TOO_LARGE` if the body exceeds `maxBodyBytes`.
   */
  request(url: string, options?: HttpRequestOptions): Promise<HttpResponse>;
  /**
   * Listens for plain streams of bytes, on a port of their own. Missing where the network has none.
   *
   * @throws {KvsError} as `listen`.
   */
  listenStreams?(options: StreamListenOptions): Promise<Listener>;
  /**
   * Opens a stream. A server that refuses it may do so by closing it right afterwards.
   *
   * @throws {KvsError} `NET_REFUSED`, `NET_UNREACHABLE`, `NET_TIMEOUT` (retryable), `NET_TLS`.
   */
  connectStream?(options: StreamConnectOptions): Promise<ByteStream>;
  /**
   * Listens for the processes of this machine, at a new address. Only processes of the same user can connect, except on
   * Windows, so the protocol must check its peers as well. Missing where the network has no such sockets.
   *
   * @throws {KvsError} `NET_DENIED`, `NET_UNREACHABLE`.
   */
  listenLocal?(options: LocalListenOptions): Promise<LocalListener>;
  /**
   * Opens a stream to a local listener. The stream does not keep the process alive.
   *
   * @param folder As the listener's option. The way through it opens a second or so after the first attempt has failed.
   * @throws {KvsError} `NET_REFUSED`, `NET_TIMEOUT` (retryable); `NET_DENIED` if the socket is another user's.
   */
  connectLocal?(address: string, folder?: string): Promise<ByteStream>;
}

export interface Listener {
  /** The port in use: the one asked for, or the one chosen for 0. */
  readonly port: number;
  /** Sockets that were closed since they did not ask for anything in time. Missing where nobody counts them. */
  readonly silentCount?: number;
  /**
   * Replaces the certificates of a listener that was opened with `tls`. Open connections go on.
   *
   * @throws {KvsError} `NET_TLS`; the earlier ones stay in use.
   */
  renewTls?(tls: ServerTls): void;
  /** Closes the sockets on which a long HTTP body of this owner arrives, or a stream of that `streamOwner` is sent. */
  cutHttpOf?(owner: string): void;
  /** Stops accepting, closes every connection it made, waits until they are closed. */
  close(): Promise<void>;
}

export interface ListenOptions {
  readonly host: string;
  /** 0 to 65535; 0 lets the system choose. */
  readonly port: number;
  readonly tls?: ServerTls;
  /** Frames longer than this close the connection before they are read. Default 64 MiB + 64 KiB. */
  readonly maxFrameBytes?: number;
  /**
   * The same for the first frame of each connection, at most `maxFrameBytes`: a peer gets less memory
   * until it has identified itself. Default: `maxFrameBytes`.
   */
  readonly maxFirstFrameBytes?: number;
  /** Connections at once; the next is refused with HTTP status 503. Default 10,000. */
  readonly connectionsMax?: number;
  /**
   * Until a socket has asked for a connection, or sent the head of a request. A whole request with its answer may take
   * three times as long. Default: 10,000.
   */
  readonly handshakeTimeoutMs?: number;
  /** How long a socket of plain HTTP may be idle between two requests. Default: 5,000. */
  readonly idleTimeoutMs?: number;
  /**
   * Decides about each socket by the address of its peer, before anything is read from it. It returns a function that
   * is called once when the socket has closed, or `undefined` to refuse it: the peer then sees `NET_REFUSED`. A
   * socket of HTTP that has been idle for half of `handshakeTimeoutMs` may count as closed, and is then decided about again at its
   * next request. In a simulation, the socket of an HTTP request closes at once. Default: all are admitted.
   */
  readonly admitSocket?: (host: string) => (() => void) | undefined;
  /** Whether a connection may be opened at this path. Default: every path. */
  readonly acceptsPath?: (path: string) => boolean;
  /**
   * Whether a handshake with these HTTP headers is accepted; if not, it gets status 403. Names are in
   * lower case. A simulated network has none, and does not ask. Default: all are accepted.
   */
  readonly acceptsHeaders?: (headers: ReadonlyMap<string, string>, path: string) => boolean;
  /**
   * Says for whom the peer of an accepted handshake asks. `false` refuses it with status 403. A simulated network has no
   * headers, and does not ask. Default: each peer asks for itself.
   */
  readonly clientOf?: (
    arrival: Arrival,
    headers: ReadonlyMap<string, string>,
  ) => ProxiedClient | undefined | false;
  /**
   * Why a request, or a request for a connection, is refused; `undefined` if it is not. The peer gets status 403 and
   * this text, in `details.reason` or as the body. Asked before a body is read.
   */
  readonly refusalOf?: (arrival: Arrival) => string | undefined;
  /** Called for each new connection; must call `connection.start` before it returns. */
  readonly connection: (connection: Connection) => void;
  /** Answers plain HTTP requests; without it they get status 404. */
  readonly http?: HttpHandler;
  /**
   * Whether `http` decides about each body of more than `LONG_FRAME_BYTES` before it is read: see `UnreadBody`. A simulated
   * network has whole bodies, and does not ask. Default: false.
   */
  readonly asksAboutBodies?: boolean;
}

/** A client whose connection comes through a reverse proxy. */
export interface ProxiedClient {
  readonly host: string;
}

/** Who asks a listener for what. */
export interface Arrival {
  readonly type: "connection" | "request";
  readonly path: string;
  readonly remote: { readonly host: string; readonly port: number };
  readonly isEncrypted: boolean;
  readonly identity: PeerIdentity | undefined;
  /** Why the certificate that the peer showed was not verified, such as "the certificate has expired". */
  readonly certificateProblem: string | undefined;
}

export interface ConnectOptions {
  readonly tls?: ClientTls;
  readonly maxFrameBytes?: number;
  /** Until the connection is open. Default 5,000. */
  readonly timeoutMs?: number;
  /** Ends the attempt early, as its timeout would. It has no effect on an open connection. */
  readonly signal?: CancelSignal | undefined;
}

/** PEM texts. TLS 1.2 is the least that is spoken. */
export interface ServerTls {
  readonly certificate: string;
  readonly key: string;
  /** Authorities whose clients are believed. */
  readonly authority?: string;
  /** Refuse clients without a certificate by `authority`. Default: false. */
  readonly requireClientCertificate?: boolean;
  /** Serve peers without TLS on the same port. Default: false; they get status 426. */
  readonly acceptsPlain?: boolean;
}

export interface ClientTls {
  /** Authorities whose servers are believed; default: the system's. */
  readonly authority?: string;
  readonly certificate?: string;
  readonly key?: string;
  /** The name to check the server's certificate against, if not the host of the URL. */
  readonly serverName?: string;
  /** Lists of revoked certificates. */
  readonly revoked?: string;
  /**
   * Replaces the check of the name: says why a server with a verified certificate is refused, or gives `undefined`.
   * Asked before anything is sent.
   */
  readonly refusalOf?: (server: PeerIdentity) => string | undefined;
}

/** All that a server shows and believes, read and checked. */
export interface TlsCredentials {
  readonly certificate: string;
  readonly key: string;
  readonly authority?: string;
  /** Of `certificate`. */
  readonly identity: PeerIdentity & { readonly chain: CertificateChain };
  /** When `certificate` begins to be valid, by the wall clock. */
  readonly validFromMs: number;
  /** Why a node that believes `authority` would refuse `certificate` as a client's or a server's. */
  readonly peerProblem?: string;
  /** The authorities, as `CertificateChain.keys` names them. */
  readonly authorities: ReadonlySet<string>;
  /** The revoked certificates, as `CertificateChain.serials` names them. */
  readonly revoked: ReadonlySet<string>;
}

/** What the validity of a verified certificate depends on, so that it can be checked again later. */
export interface CertificateChain {
  /** For each certificate, from this one up to its authority, a text that stands for its public key. */
  readonly keys: readonly string[];
  /** For each of them, a text that stands for its issuer and serial number. */
  readonly serials: readonly string[];
  /** When the first of them expires, by the wall clock. */
  readonly expiresAtMs: number;
}

/** Who the peer's certificate says it is; only of a certificate that was verified. */
export interface PeerIdentity {
  readonly commonName: string;
  /** DNS names, addresses and URIs, as `DNS:n1`, `IP Address:10.0.0.1`, `URI:…`. */
  readonly alternativeNames: readonly string[];
  /** SHA-256 of the certificate, as colon-separated upper-case hex. */
  readonly fingerprint: string;
  /** Missing where the network does not tell. */
  readonly chain?: CertificateChain;
}

export interface Connection {
  /** A number that is unique in this environment, for logs. */
  readonly id: number;
  readonly remote: { readonly host: string; readonly port: number };
  /** The path it was opened at. */
  readonly path: string;
  readonly identity: PeerIdentity | undefined;
  /** Whether it runs over TLS. Missing counts as false. */
  readonly isEncrypted?: boolean;
  /** Whether it comes through a reverse proxy. Then `remote.host` is the client's, and `identity` is the proxy's. */
  readonly isProxied?: boolean;
  /** Whether frames can still be sent. It may tell of the end during a pause, unlike `closed`. Missing counts as true. */
  readonly isOpen?: boolean;
  /** Bytes given to `send` that the system has not taken yet. */
  readonly bufferedBytes: number;
  /**
   * Bytes that came from the peer, those of a frame that is not whole yet among them: a long frame on its
   * way is a sign of life. Missing where nobody counts them.
   */
  readonly receivedBytes?: number;
  /** Begins delivery. Called once, in the turn in which the connection was handed out. */
  start(handlers: ConnectionHandlers): void;
  /**
   * Queues one frame. It leaves at the end of the turn at the latest.
   *
   * @param frame Belongs to the connection from now on; at least 1 byte.
   * @returns false once `bufferedBytes` exceeds `SEND_BUFFER_BYTES`: stop until `drained` is
   *   called. Past `SEND_BUFFER_MAX_BYTES` the connection closes itself (`overflow`).
   *   On a closed connection it returns false and does nothing.
   */
  send(frame: Uint8Array): boolean;
  /** Stops delivery of frames, and with it, soon, the peer's sending. */
  pause(): void;
  resume(): void;
  /**
   * Whether the process goes on for this connection when nothing else is left to do; at first it does. Missing where
   * processes do not end by themselves, as in simulations.
   */
  keepProcess?(isNeeded: boolean): void;
  /** Sends what is queued, then closes. With `discard` it closes at once. */
  close(mode?: "discard"): void;
}

export interface ConnectionHandlers {
  /** One frame; its bytes are the receiver's to keep. */
  frame(bytes: Uint8Array): void;
  closed(reason: CloseReason): void;
  /** There is room again, after a `send` that returned false. */
  drained?(): void;
  /**
   * A frame of more than `LONG_FRAME_BYTES` comes next, and is not in memory yet. Nothing more is read until the
   * promise settles, so that the receiver can wait for room. Called once for each such frame, in their order.
   */
  announced?(frameBytes: number): Promise<void> | undefined;
}

/**
 * - `local`: this side closed it; `remote`: the peer did, properly.
 * - `reset`: it broke, or the peer vanished in a way that was noticed.
 * - `frame-too-large`: the peer sent more than `maxFrameBytes`, or `maxFirstFrameBytes` at first.
 * - `overflow`: the peer did not read, and the send buffer passed its limit.
 * - `protocol`: the peer broke the framing protocol.
 */
export type CloseReason =
  | "local"
  | "remote"
  | "reset"
  | "frame-too-large"
  | "overflow"
  | "protocol";

/** Beyond this many queued bytes `send` asks to stop: a few round trips at 1 GB/s. */
export const SEND_BUFFER_BYTES: number = 1 << 20;
/** Beyond this a peer that does not read costs too much memory: one largest frame and some. */
export const SEND_BUFFER_MAX_BYTES: number = 80 << 20;
/** Longer frames are announced before they come: shorter ones fit into what a socket reads anyway. */
export const LONG_FRAME_BYTES: number = 64 << 10;
/** The longest frame unless the options say otherwise: a batch of 64 MiB and its envelope. */
export const FRAME_MAX_BYTES: number = (64 << 20) + (64 << 10);

/** Answers one request. What it throws becomes status 500 and an event of the trace. */
export type HttpHandler = (request: HttpRequest) => HttpResponse | Promise<HttpResponse>;

export interface HttpRequest {
  readonly method: string;
  /** The path, without the query. */
  readonly path: string;
  /** What follows "?", undecoded; empty if absent. */
  readonly query: string;
  /** Names in lower case. */
  readonly headers: ReadonlyMap<string, string>;
  /** At most `HTTP_BODY_MAX_BYTES`; a longer one is answered with status 413. */
  readonly body: Uint8Array;
  /** Set only with `asksAboutBodies`. `body` is empty then, and the request must not be executed. */
  readonly unreadBody?: UnreadBody;
  readonly remote: { readonly host: string; readonly port: number };
  readonly identity: PeerIdentity | undefined;
  /** Whether it came over TLS. Missing counts as false. */
  readonly isEncrypted?: boolean;
  /**
   * A server adds this to a request that has come through a proxy which it trusts; `remote.host` is then the client's. The
   * proxy has cut `prefix`, such as `/kvs`, from the path. It may be empty. `identity` is the proxy's own, and logs nobody in.
   */
  readonly proxy?: { readonly prefix: string; readonly identity?: PeerIdentity | undefined };
}

/**
 * Why a handler gets a request without its long body.
 *
 * - `arriving`: an answer with `bodyAllowance` has the body read, and the handler then gets the request again. Any other
 *   answer is that of the request.
 * - `too-long`, `no-room`: the body was beyond its allowance, and was dropped. The handler words the refusal.
 */
export type UnreadBody =
  | { readonly type: "arriving" }
  | { readonly type: "too-long"; readonly length: number }
  | { readonly type: "no-room"; readonly reason: string };

export interface BodyAllowance {
  /** Whose share of the bodies it uses, as `MemoryBudget` takes it. */
  readonly owner: string | undefined;
  readonly bytesMax: number;
}

export interface HttpResponse {
  /** 100 to 599. */
  readonly status: number;
  readonly headers?: ReadonlyMap<string, string>;
  readonly body?: Uint8Array;
  /** A handler may give this in place of `body`. `Network.request` reads it whole, and gives it as `body`. */
  readonly stream?: HttpBodyStream;
  /** Who is charged for the stream. */
  readonly streamOwner?: string | undefined;
  /** Lets an `arriving` body be read. The status is 100 then, and is not sent. */
  readonly bodyAllowance?: BodyAllowance;
  /** Of an answer that came over TLS: the server that gave it. */
  readonly identity?: PeerIdentity;
}

/**
 * A body that is sent while it is made. The network asks for a part only when the system has taken the part before, so a
 * slow reader slows the stream down. A reader that stops is cut off after the time that a whole exchange may take. The time
 * until `next` answers has no limit, but a reader that has gone may be noticed only when something is sent.
 */
export interface HttpBodyStream {
  /**
   * The next part, of at least one byte; `undefined` at the end. It is not called again before it has settled. If it
   * fails, the answer is cut off, so that the reader does not take it for whole.
   */
  next(): Promise<Uint8Array | undefined>;
  /** Called exactly once: after the end, after a failure, or when the reader has gone, which may be during `next`. */
  close(): void;
}

export interface HttpRequestOptions {
  readonly method?: string;
  readonly headers?: ReadonlyMap<string, string>;
  readonly body?: Uint8Array;
  readonly tls?: ClientTls;
  /** Until the whole answer is there. Default 5,000. */
  readonly timeoutMs?: number;
  /** Default `HTTP_BODY_MAX_BYTES`. */
  readonly maxBodyBytes?: number;
}

/** The longest HTTP body read: administration requests are small. */
export const HTTP_BODY_MAX_BYTES: number = 16 << 20;

/**
 * Codes of the network.
 *
 * - `NET_ADDRESS_IN_USE`: the port is in use; choose another.
 * - `NET_DENIED`: this process may not listen here, for example on a port below 1024.
 * - `NET_REFUSED` (retryable): the connection was refused; check the address and port.
 * - `NET_UNREACHABLE` (retryable): there is no route to the host, or its name is unknown.
 * - `NET_TIMEOUT` (retryable): the peer did not answer in time.
 * - `NET_TLS`: a certificate or key is invalid, or the TLS handshake failed. `details.isPlainPort` is true if the server
 *   does not use TLS on this port.
 * - `NET_REJECTED`: the server answered, but refused the connection; `details.status` has the HTTP status.
 * - `NET_TOO_LARGE`: the body of an answer is longer than the caller's limit.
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
