/**
 * One port: connections, and plain HTTP beside them.
 *
 * What a hostile peer can hold: a socket until its request's headers are complete
 * (`HANDSHAKE_TIMEOUT_MS`), its request is answered (`exchangeTimeoutMs`) or it was idle between requests
 * (`idleTimeoutMs`); a socket in a TLS handshake (`HANDSHAKE_TIMEOUT_MS`, too); and of all these as many as
 * `PortSockets` leaves it. A connection, once open, is in the hands of its protocol.
 */
import {
  type ListenOptions,
  type Arrival,
  type Listener,
  type ProxiedClient,
  type ServerTls,
  assert,
} from "@kvs/env/internal";
import type * as http from "node:http";
import { type Socket } from "node:net";
import { type Duplex } from "node:stream";
import { type WebSocket, WebSocketServer } from "ws";
import { nodeHttp } from "./http-client.ts";
import { headerMap, splitTarget } from "./http-message.ts";
import { HttpService } from "./http-service.ts";
import {
  CLOSE_GRACE_MS,
  CONNECTIONS_MAX,
  HANDSHAKE_TIMEOUT_MS,
  type ListenerContext,
  SOCKET_OPTIONS,
  openPort,
  withTls,
} from "./open-port.ts";
import { answerPings, boundExchanges, exchangeTimeoutMs } from "./socket-bounds.ts";
import { type Answer, type Refusal, whenAnswered } from "./port-gate.ts";
import { PortSockets } from "./port-sockets.ts";
import { oneEachTurn } from "../real-timers.ts";
import { type SocketPeer, peerOf } from "./socket-peer.ts";
import { TlsPort } from "../tls/tls-port.ts";
import { REASON_HEADER, printable } from "../tls/tls-problem.ts";
import { WsConnection, frameLimit } from "./ws-connection.ts";

const IDLE_TIMEOUT_MS = 5000;
/** How often Node looks for requests that are overdue. */
const OVERDUE_CHECK_MS = 1000;
const HAS_BODY = `400 Bad Request\r\n${REASON_HEADER}: a WebSocket handshake must not have a body`;

/**
 * Opens a port.
 *
 * @throws {KvsError} See `Network.listen`.
 */
export async function listenOn(
  options: ListenOptions,
  context: ListenerContext,
): Promise<Listener> {
  const server = makeServer(options);
  const listener = new WsListener(server, options, context); // first: a peer may come at once
  listener.port = await openPort(server, options, context.trace);
  return listener;
}

function makeServer(options: ListenOptions): http.Server {
  const { handshakeTimeoutMs = HANDSHAKE_TIMEOUT_MS, idleTimeoutMs = IDLE_TIMEOUT_MS } = options;
  const bounds = {
    headersTimeout: handshakeTimeoutMs,
    requestTimeout: exchangeTimeoutMs(handshakeTimeoutMs),
    keepAliveTimeout: idleTimeoutMs,
    connectionsCheckingInterval: Math.min(OVERDUE_CHECK_MS, handshakeTimeoutMs),
    ...SOCKET_OPTIONS,
    IncomingMessage: upgradingOnlyToWebSocket(),
  };
  // A client may end its direction after its request, as `nc` does. Node.js would hang up before a later turn has answered.
  // It would also drop headers beyond a count, among them the one that a proxy appends. Their bytes stay bounded.
  return Object.assign(nodeHttp.createServer(bounds), {
    httpAllowHalfOpen: true,
    maxHeadersCount: 0,
  });
}

/**
 * A client that offers another protocol, as Java's does with `Upgrade: h2c`, takes HTTP/1.1 as well (RFC 9110, 7.8). Node.js
 * has `shouldUpgradeCallback` for that only from 24.9 on. All its versions decide by the request's member `upgrade`, which they
 * set before the headers and read after them.
 */
function upgradingOnlyToWebSocket(): typeof http.IncomingMessage {
  return class extends nodeHttp.IncomingMessage {
    /** The constructor of the base class sets it, before a field of this class would exist. */
    declare isUpgradeOffered: boolean | null;

    get upgrade(): boolean {
      if (this.isUpgradeOffered !== true) return false;
      return this.method === "CONNECT" || this.headers.upgrade?.toLowerCase() === "websocket";
    }

    set upgrade(isOffered: boolean | null) {
      this.isUpgradeOffered = isOffered;
    }
  };
}

class WsListener implements Listener {
  port = 0;
  silentCount = 0;
  readonly #server: http.Server;
  readonly #options: ListenOptions;
  readonly #context: ListenerContext;
  readonly #webSockets: WebSocketServer;
  readonly #tlsPort: TlsPort | undefined;
  readonly #sockets: PortSockets;
  readonly #http: HttpService;
  readonly #connections = new Set<WsConnection>();
  readonly #nextFreeingTurn = oneEachTurn();
  #closing: Promise<void> | undefined;

  constructor(server: http.Server, options: ListenOptions, context: ListenerContext) {
    this.#server = server;
    this.#options = options;
    this.#context = context;
    this.#webSockets = new WebSocketServer({
      noServer: true,
      autoPong: false,
      clientTracking: false,
      maxPayload: frameLimit(options.maxFrameBytes),
      perMessageDeflate: false,
      skipUTF8Validation: true, // a text message is refused whatever it holds
    });
    server.on("connection", (socket: Socket) => {
      socket.on("error", (error) => {
        if ("code" in error && error.code === "ERR_HTTP_REQUEST_TIMEOUT") this.silentCount++;
      });
    });
    const { tls, handshakeTimeoutMs = HANDSHAKE_TIMEOUT_MS } = options;
    const timedOut = (): void => void this.silentCount++;
    const settings = { handshakeTimeoutMs, timedOut, isHttp: true };
    this.#tlsPort = tls && withTls(options, () => new TlsPort(server, { tls, ...settings }));
    this.#sockets = new PortSockets(server, context, this.#connectionsMax);
    this.#sockets.releaseIdle(server, handshakeTimeoutMs / 2);
    this.#http = new HttpService(options.http, context.trace, {
      asksAboutBodies: options.asksAboutBodies === true,
      refusalOf: (message, response, peer) => {
        const admitting = this.#sockets.use(message.socket, response);
        return admitting
          ? admitting.then(() => this.#refusalOf(message, peer))
          : this.#refusalOf(message, peer);
      },
      untimed: boundExchanges(server, exchangeTimeoutMs(handshakeTimeoutMs), options.idleTimeoutMs),
    });
    server.on("request", (message, response) => void this.#http.serve(message, response));
    server.on("upgrade", (message, stream, head) => {
      // For a request with a body, Node.js passes a stream that wraps the socket.
      if (hasBody(message)) return refuse(stream, HAS_BODY);
      whenAnswered(this.#sockets.use(message.socket), () => this.#upgrade(message, head));
    });
  }

  renewTls(tls: ServerTls): void {
    const port = this.#tlsPort;
    assert(port !== undefined, "only a listener with TLS renews it");
    withTls(this.#options, () => port.renew(tls));
  }

  cutHttpOf(owner: string): void {
    this.#http.cut(owner);
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const stopped = new Promise<void>((resolve) => {
      this.#server.close(() => resolve());
    });
    this.#server.closeIdleConnections();
    this.#tlsPort?.close();
    const connections = [...this.#connections];
    const gone = connections.map((connection) => connection.whenClosed);
    for (const connection of connections) connection.close();
    const timer = setTimeout(() => {
      for (const connection of connections) connection.close("discard");
      this.#server.closeAllConnections();
    }, CLOSE_GRACE_MS);
    await Promise.all([stopped, ...gone]);
    clearTimeout(timer);
    assert(this.#connections.size === 0, "a closed port has no connections");
  }

  get #connectionsMax(): number {
    return this.#options.connectionsMax ?? CONNECTIONS_MAX;
  }

  #refusalOf(message: http.IncomingMessage, peer: SocketPeer): Answer<Refusal | undefined> {
    const { gate } = this.#context;
    return gate.checksRequests ? gate.refusalOf(arrivalOf("request", message, peer)) : undefined;
  }

  #upgrade(message: http.IncomingMessage, head: Buffer): void {
    const { socket } = message;
    const peer = peerOf(socket);
    if (peer === undefined) return void socket.destroy();
    const arrival = arrivalOf("connection", message, peer);
    whenAnswered(this.#context.gate.handshake(arrival, headerMap(message.headers)), (verdict) => {
      if (verdict !== undefined && "status" in verdict) refuse(socket, statusOf(verdict));
      else if (this.#connections.size >= this.#connectionsMax || this.#closing !== undefined) {
        refuse(socket, "503 Service Unavailable");
      } else {
        this.#webSockets.handleUpgrade(message, socket, head, (webSocket) =>
          this.#open(webSocket, socket, arrival, verdict),
        );
      }
    });
  }

  #open(
    webSocket: WebSocket,
    socket: Socket,
    arrival: Arrival,
    client: ProxiedClient | undefined,
  ): void {
    const id = this.#context.nextId();
    const connection = new WsConnection({
      id,
      webSocket,
      socket,
      peer: arrival,
      path: arrival.path,
      client,
      maxFirstFrameBytes: this.#options.maxFirstFrameBytes,
    });
    this.#sockets.keep(socket);
    answerPings(webSocket);
    this.#connections.add(connection);
    void connection.whenClosed.then(() => this.#forget(connection));
    this.#options.connection(connection);
    assert(connection.isStarted, "a new connection is started before its handler returns");
  }

  /**
   * Unfinished frames are freed one in each turn. The garbage collector would free all of them together, and the next
   * allocation would wait for that: 50 ms for eight frames of 60 MB.
   */
  #forget(connection: WsConnection): void {
    this.#connections.delete(connection);
    if (!connection.hasUnfinishedFrame) return;
    void this.#nextFreeingTurn().then(() => connection.freeUnfinishedFrame());
  }
}

function arrivalOf(
  type: Arrival["type"],
  { url }: http.IncomingMessage,
  peer: SocketPeer,
): Arrival {
  return { type, path: splitTarget(url ?? "/").path, ...peer };
}

function hasBody({ headers }: http.IncomingMessage): boolean {
  return headers["transfer-encoding"] !== undefined || Number(headers["content-length"]) > 0;
}

function statusOf({ status, reason }: Refusal): string {
  return reason === undefined ? status : `${status}\r\n${REASON_HEADER}: ${printable(reason)}`;
}

/** Answers a handshake with a status and hangs up. */
function refuse(socket: Duplex, status: string): void {
  socket.on("error", () => socket.destroy());
  socket.once("finish", () => socket.destroy());
  socket.end(`HTTP/1.1 ${status}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n`);
}
