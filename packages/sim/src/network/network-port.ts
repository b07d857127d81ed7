import { encodeUtf8 } from "@kvs/codec/internal";
import {
  type Arrival,
  type ByteStream,
  type Connection,
  type ConnectOptions,
  type ErrorDetails,
  FRAME_MAX_BYTES,
  type HttpRequestOptions,
  type HttpResponse,
  type KvsError,
  type Listener,
  type ListenOptions,
  type LocalListenOptions,
  type LocalListener,
  type Network,
  type NetworkErrorCode,
  type Outcome,
  type Random,
  type StreamConnectOptions,
  type StreamListenOptions,
  type Trace,
} from "@kvs/env/internal";
import { type Incarnation } from "../incarnation.ts";
import { Scheduler } from "../scheduler.ts";
import { Attempt, type AttemptNetwork, TIMEOUT_MS } from "./attempt.ts";
import { HTTP_HEADER_BYTES, serveHttp } from "./http-exchange.ts";
import { networkError } from "./network-error.ts";
import { type NetworkUrl, parseUrl } from "./network-url.ts";
import { connectLocal, connectStream, listenLocal, listenStreams } from "./sim-byte-stream.ts";
import { SimConnection } from "./sim-connection.ts";
import { SimListener } from "./sim-listener.ts";
import { type Handshake, isUsableTls, shakeHands } from "./simulated-certificate.ts";

const KIND_LISTEN = Scheduler.kind("network.listen");
const KIND_FAILED = Scheduler.kind("network.failed");

/** A system call that opens a port takes this long. */
const LISTEN_MICROS = 50;
/** Bytes of the request that opens a connection, and of its refusal. */
const HANDSHAKE_BYTES = 500;
/** Names by which every host knows itself. */
const LOOPBACK: readonly string[] = ["localhost", "127.0.0.1", "[::1]"];
/** Addresses that stand for all interfaces of a host. */
const ANY_INTERFACE: readonly string[] = ["0.0.0.0", "::"];

/** What a process's port needs of the whole network. */
export interface PortNetwork extends AttemptNetwork {
  hasHost(host: string): boolean;
  /** Notes that an HTTP request has arrived, so that a fault can reset its connection. */
  trackExchange(attempt: Attempt<HttpResponse>): void;
  /** The port of `listener`, marked as taken; `undefined` if somebody has it. */
  claimPort(host: string, port: number): number | undefined;
  openListener(host: string, listener: SimListener): void;
  releasePort(host: string, port: number): void;
  ephemeralPort(): number;
  track(connection: SimConnection): void;
  untrack(connection: SimConnection): void;
  traceOf(incarnation: Incarnation): Trace;
}

/** The network as one process sees it. */
export class NetworkPort implements Network {
  readonly #network: PortNetwork;
  readonly #incarnation: Incarnation;

  constructor(network: PortNetwork, incarnation: Incarnation) {
    this.#network = network;
    this.#incarnation = incarnation;
  }

  listen(options: ListenOptions): Promise<Listener> {
    return new Promise((resolve, reject) => {
      this.#incarnation.after(LISTEN_MICROS, KIND_LISTEN, () => {
        const opened = this.#open(options);
        if (opened instanceof SimListener) resolve(opened);
        else reject(opened);
      });
    });
  }

  connect(address: string, options: ConnectOptions = {}): Promise<Connection> {
    const target = this.#resolve(address, ["ws", "wss"]);
    if (!("url" in target)) return this.#reject(target);
    const attempt = this.#attempt<Connection>(target, options.timeoutMs, "none");
    if (options.signal !== undefined) attempt.timeOutOn(options.signal);
    attempt.reach(HANDSHAKE_BYTES, (listener) => {
      const release = this.#admit(attempt, listener);
      if (release === undefined) return;
      const serving = this.#accept(attempt, options, listener);
      if (serving === undefined) release();
      else listener.onForget(serving, release);
    });
    return attempt.promise;
  }

  request(address: string, options: HttpRequestOptions = {}): Promise<HttpResponse> {
    const target = this.#resolve(address, ["http", "https"]);
    if (!("url" in target)) return this.#reject(target);
    const attempt = this.#attempt<HttpResponse>(target, options.timeoutMs, "unknown");
    if (options.signal !== undefined) attempt.timeOutOn(options.signal);
    const bytes = HTTP_HEADER_BYTES + (options.body?.length ?? 0);
    attempt.reach(bytes, (listener) => {
      const release = this.#admit(attempt, listener);
      if (release === undefined) return;
      release();
      const hands = shakeHands(listener.options.tls, options.tls, target.url);
      if (hands.type === "failed") {
        if (hands.plainSide === "client")
          attempt.answer(HANDSHAKE_BYTES, () => attempt.succeed({ status: 426 }));
        else this.#refuseHandshake(attempt, hands);
        return;
      }
      const reason = refusalOf(listener, "request", attempt, hands);
      this.#network.trackExchange(attempt);
      serveHttp({
        attempt,
        options,
        listener,
        identity: hands.ofClient,
        serverIdentity: hands.ofServer,
        refusal:
          reason === undefined ? undefined : { status: 403, body: encodeUtf8(`${reason}\n`) },
        remotePort: this.#network.ephemeralPort(),
        trace: this.#network.traceOf(listener.incarnation),
        hash: this.#network.fabric.scheduler.hash,
      });
    });
    return attempt.promise;
  }

  listenStreams(options: StreamListenOptions): Promise<Listener> {
    return listenStreams(this, (host) => this.#randomTo(host), options);
  }

  connectStream(options: StreamConnectOptions): Promise<ByteStream> {
    return connectStream(this, (host) => this.#randomTo(host), options);
  }

  listenLocal(options: LocalListenOptions): Promise<LocalListener> {
    return listenLocal(this, this.#incarnation.host.name, options);
  }

  connectLocal(address: string): Promise<ByteStream> {
    return connectLocal(this, address);
  }

  #randomTo(host: string): Random {
    return this.#network.fabric.link(this.#incarnation.host.name, host).random;
  }

  #open(options: ListenOptions): SimListener | KvsError {
    const host = this.#incarnation.host.name;
    const { port, tls } = options;
    const isOwn =
      options.host === host ||
      LOOPBACK.includes(options.host) ||
      ANY_INTERFACE.includes(options.host);
    if (!isOwn) {
      const details = { host: options.host };
      return networkError("NET_UNREACHABLE", "this host has no such interface", details);
    }
    if (tls !== undefined && !isUsableTls(tls)) {
      return networkError("NET_TLS", "the certificate or key is empty: provide both", { port });
    }
    const claimed = this.#network.claimPort(host, port);
    if (claimed === undefined) {
      const message =
        "another process is listening on this address: stop it, or choose another port";
      return networkError("NET_ADDRESS_IN_USE", message, { port });
    }
    const listener = new SimListener({
      port: claimed,
      options,
      incarnation: this.#incarnation,
      release: () => this.#network.releasePort(host, claimed),
    });
    this.#network.openListener(host, listener);
    return listener;
  }

  /** Runs in the listening process. Returns what to call when the socket closes; `undefined` if it is refused. */
  #admit<T>(attempt: Attempt<T>, { options }: SimListener): (() => void) | undefined {
    if (options.admitSocket === undefined) return () => undefined;
    const release = options.admitSocket(attempt.incarnation.host.name);
    if (release === undefined)
      this.#refuse(attempt, "NET_REFUSED", "the connection was closed by the peer");
    return release;
  }

  /** Runs in the listening process: makes both sides of a connection and returns its own, or says no. */
  #accept(
    attempt: Attempt<Connection>,
    options: ConnectOptions,
    listener: SimListener,
  ): SimConnection | undefined {
    const { url } = attempt;
    const hands = shakeHands(listener.options.tls, options.tls, url);
    if (hands.type === "failed") {
      this.#refuseHandshake(attempt, hands);
      return undefined;
    }
    const reason = refusalOf(listener, "connection", attempt, hands);
    if (reason !== undefined) {
      this.#refuse(attempt, "NET_REJECTED", reason, { status: 403, reason });
      return undefined;
    }
    if (listener.isFull) {
      this.#refuse(attempt, "NET_REJECTED", "the server has too many connections", { status: 503 });
      return undefined;
    }
    if (listener.options.acceptsPath?.(url.path) === false) {
      this.#refuse(attempt, "NET_REJECTED", "the server does not accept connections at this path", {
        status: 404,
      });
      return undefined;
    }
    const serving = this.#makeServing(attempt, listener, hands.ofClient);
    const asking = this.#makeAsking(attempt, options, hands.ofServer);
    SimConnection.join(serving, asking);
    listener.add(serving);
    this.#network.track(serving);
    this.#network.track(asking);
    serving.accept();
    asking.awaitOpened(() => {
      if (attempt.isOver) asking.vanish();
      else attempt.succeed(asking);
    });
    listener.options.connection(serving);
    return serving;
  }

  #makeServing(
    attempt: Attempt<Connection>,
    listener: SimListener,
    identity: SimConnection["identity"],
  ): SimConnection {
    return new SimConnection({
      fabric: this.#network.fabric,
      incarnation: listener.incarnation,
      remote: { host: attempt.incarnation.host.name, port: this.#network.ephemeralPort() },
      path: attempt.url.path,
      identity,
      isEncrypted: attempt.url.isSecure,
      maxFrameBytes: listener.options.maxFrameBytes ?? FRAME_MAX_BYTES,
      maxFirstFrameBytes: listener.options.maxFirstFrameBytes,
      forget: (connection) => {
        listener.forget(connection);
        this.#network.untrack(connection);
      },
    });
  }

  #makeAsking(
    attempt: Attempt<Connection>,
    options: ConnectOptions,
    identity: SimConnection["identity"],
  ): SimConnection {
    return new SimConnection({
      fabric: this.#network.fabric,
      incarnation: this.#incarnation,
      remote: { host: attempt.host, port: attempt.url.port },
      path: attempt.url.path,
      identity,
      isEncrypted: attempt.url.isSecure,
      maxFrameBytes: options.maxFrameBytes ?? FRAME_MAX_BYTES,
      maxFirstFrameBytes: undefined,
      forget: (connection) => this.#network.untrack(connection),
    });
  }

  #refuseHandshake<T>(
    attempt: Attempt<T>,
    { reason, plainSide }: Handshake & { type: "failed" },
  ): void {
    if (plainSide === "client") this.#refuse(attempt, "NET_REJECTED", reason, { status: 426 });
    else this.#refuse(attempt, "NET_TLS", reason, { reason, isPlainPort: plainSide === "server" });
  }

  #refuse<T>(
    attempt: Attempt<T>,
    code: NetworkErrorCode,
    reason: string,
    more?: ErrorDetails,
  ): void {
    const details = { host: attempt.host, port: attempt.url.port, ...more };
    attempt.answer(HANDSHAKE_BYTES, () => attempt.fail(networkError(code, reason, details)));
  }

  #attempt<T>(
    target: { readonly url: NetworkUrl; readonly host: string },
    timeoutMs: number | undefined,
    outcome: Outcome,
  ): Attempt<T> {
    return new Attempt<T>({
      network: this.#network,
      incarnation: this.#incarnation,
      url: target.url,
      host: target.host,
      timeoutMs: timeoutMs ?? TIMEOUT_MS,
      timedOut: () => {
        const details = { host: target.host, port: target.url.port };
        const message = "timed out: the peer is slow, stopped or unreachable; try again";
        return networkError("NET_TIMEOUT", message, details, outcome);
      },
    });
  }

  /** The host an address names, or why there is none. */
  #resolve(
    address: string,
    schemes: readonly [string, string],
  ): { readonly url: NetworkUrl; readonly host: string } | KvsError {
    const url = parseUrl(address, schemes);
    if (url === undefined) {
      const message = `the address must have the form ${schemes[0]}://host:port/path`;
      return networkError("NET_UNREACHABLE", message, { address });
    }
    const host = LOOPBACK.includes(url.host) ? this.#incarnation.host.name : url.host;
    if (this.#network.hasHost(host)) return { url, host };
    return networkError(
      "NET_UNREACHABLE",
      "the address is unreachable: check the host name and the network",
      { host },
    );
  }

  #reject<T>(error: KvsError): Promise<T> {
    return new Promise((_resolve, reject) => {
      this.#incarnation.after(this.#lookupMicros(), KIND_FAILED, () => reject(error));
    });
  }

  /** Even a refusal by the own system takes a moment. */
  #lookupMicros(): number {
    const name = this.#incarnation.host.name;
    return this.#network.fabric.link(name, name).drawDelayMicros();
  }
}

/** What the listener says to who arrives. The peer's port is drawn later, and is 0 here. */
function refusalOf<T>(
  { options }: SimListener,
  type: Arrival["type"],
  { url, incarnation }: Attempt<T>,
  hands: Handshake & { type: "done" },
): string | undefined {
  return options.refusalOf?.({
    type,
    path: url.path,
    remote: { host: incarnation.host.name, port: 0 },
    isEncrypted: url.isSecure,
    identity: hands.ofClient,
    certificateProblem: hands.certificateProblem,
  });
}
