import {
  type ByteStream,
  type ConnectOptions,
  type Connection,
  type HttpRequestOptions,
  type HttpResponse,
  type ListenOptions,
  type Listener,
  type LocalListenOptions,
  type LocalListener,
  type Network,
  type StreamConnectOptions,
  type StreamListenOptions,
  type Trace,
  type TurnBudget,
  assert,
} from "@kvs/env/internal";
import { type Socket } from "node:net";
import { WebSocket } from "ws";
import { AcceptBatches } from "./accept-batches.ts";
import { httpRequest } from "./http-client.ts";
import { connectLocal, listenLocal } from "./local-socket.ts";
import { fromSocketError, networkError, unusableTls } from "./network-error.ts";
import { CONNECT_TIMEOUT_MS, type ListenerContext } from "./open-port.ts";
import { gateOf } from "./port-gate.ts";
import { clearTimeout, setTimeout } from "../real-timers.ts";
import { type SocketPeer, peerOf } from "./socket-peer.ts";
import { connectStream } from "./socket-stream.ts";
import { StreamListener } from "./stream-listener.ts";
import { clientTlsOptions } from "../tls/tls-options.ts";
import { REASON_HEADER, printable } from "../tls/tls-problem.ts";
import { WsConnection, frameLimit } from "./ws-connection.ts";
import { listenOn } from "./ws-listener.ts";

/** WebSockets, HTTP and plain streams of the host. */
export class WsNetwork implements Network {
  readonly #trace: Trace;
  readonly #batches: AcceptBatches;
  #connectionCount = 0;

  /** @param turns Its long work pauses while a burst of sockets is accepted. */
  constructor(trace: Trace, turns?: TurnBudget) {
    this.#trace = trace;
    this.#batches = new AcceptBatches(turns);
  }

  listen(options: ListenOptions): Promise<Listener> {
    return listenOn(options, this.#contextOf(options));
  }

  async connect(url: string, options: ConnectOptions = {}): Promise<Connection> {
    const target = parseUrl(url);
    const checked = { ...options, maxFrameBytes: frameLimit(options.maxFrameBytes) };
    return new Promise((resolve, reject) => {
      const opened = (webSocket: WebSocket, socket: Socket, peer: SocketPeer): void => {
        const path = target.pathname;
        // Made before the promise settles: frames may follow the handshake in the same packet.
        resolve(
          new WsConnection({ id: this.nextId(), webSocket, socket, peer, path, isClient: true }),
        );
      };
      try {
        openWebSocket(target, checked, { opened, failed: reject });
      } catch (error) {
        reject(unusableTls(url, error));
      }
    });
  }

  request(url: string, options: HttpRequestOptions = {}): Promise<HttpResponse> {
    return httpRequest(url, options);
  }

  listenStreams(options: StreamListenOptions): Promise<Listener> {
    return StreamListener.open(options, this.#contextOf(options));
  }

  connectStream(options: StreamConnectOptions): Promise<ByteStream> {
    return connectStream(options, this.nextId());
  }

  listenLocal(options: LocalListenOptions): Promise<LocalListener> {
    return listenLocal(options, () => this.nextId());
  }

  connectLocal(address: string, folder?: string): Promise<ByteStream> {
    return connectLocal(address, this.nextId(), folder);
  }

  protected nextId(): number {
    this.#connectionCount++;
    return this.#connectionCount;
  }

  #contextOf(options: ListenOptions | StreamListenOptions): ListenerContext {
    return {
      trace: this.#trace,
      nextId: () => this.nextId(),
      gate: gateOf(options),
      batches: this.#batches,
    };
  }
}

/** How an attempt to connect ends: one of the two, once. */
interface Attempt {
  readonly opened: (webSocket: WebSocket, socket: Socket, peer: SocketPeer) => void;
  readonly failed: (error: unknown) => void;
}

function openWebSocket(
  target: URL,
  options: ConnectOptions & { readonly maxFrameBytes: number },
  attempt: Attempt,
): void {
  const fault = { target: target.href };
  let socket: Socket | undefined;
  let isSecured = false;
  let isSettled = false;
  const webSocket = new WebSocket(target, {
    ...(target.protocol === "wss:" && clientTlsOptions(options.tls)),
    maxPayload: options.maxFrameBytes,
    perMessageDeflate: false,
    skipUTF8Validation: true, // a text message is refused whatever it holds
    followRedirects: false,
    finishRequest: (request) => {
      const { connectionOption } = options;
      if (connectionOption !== undefined)
        request.setHeader("Connection", `Upgrade, ${connectionOption}`);
      request.on("socket", (opening) => opening.once("secureConnect", () => (isSecured = true)));
      request.end();
    },
  });
  const settle = (): void => {
    isSettled = true;
    clearTimeout(timer);
    options.signal?.removeEventListener("abort", timeOut);
  };
  const fail = (error: unknown): void => {
    if (isSettled) return;
    settle();
    attempt.failed(error);
    webSocket.terminate(); // its error, if it has one, finds the attempt settled
  };
  const timeOut = (): void => fail(networkError("NET_TIMEOUT", fault));
  const timer = setTimeout(timeOut, options.timeoutMs ?? CONNECT_TIMEOUT_MS);
  options.signal?.addEventListener("abort", timeOut);
  webSocket.on("error", (error) => {
    const known = fromSocketError(error, fault);
    // In TLS 1.3 the client's part of the handshake ends first: a server that refuses the client's
    // certificate can only hang up. So may one that stops just then, hence `retryable`.
    const isTlsRefusal = isSecured && known.code === "NET_REFUSED";
    fail(
      isTlsRefusal ? networkError("NET_TLS", { ...fault, cause: error, retryable: true }) : known,
    );
  });
  webSocket.on("unexpected-response", (request, response) => {
    const reason = response.headers[REASON_HEADER];
    const details = {
      status: response.statusCode ?? 0,
      ...(typeof reason === "string" && { reason: printable(reason) }),
    };
    fail(networkError("NET_REJECTED", { ...fault, details }));
    request.destroy();
  });
  webSocket.on("upgrade", (response) => {
    socket = response.socket;
  });
  webSocket.on("open", () => {
    if (isSettled) return;
    assert(socket !== undefined, "a WebSocket opens after its handshake was answered");
    const peer = peerOf(socket);
    if (peer === undefined) return fail(networkError("NET_REFUSED", fault));
    settle();
    attempt.opened(webSocket, socket, peer);
  });
  if (options.signal?.aborted === true) timeOut();
}

function parseUrl(url: string): URL {
  const target = URL.parse(url);
  if (target !== null && (target.protocol === "ws:" || target.protocol === "wss:")) return target;
  throw networkError("NET_UNREACHABLE", {
    target: url,
    cause: new Error("the URL must start with ws:// or wss://"),
  });
}
