import { type Listener, type ServerTls, type StreamListenOptions, assert } from "@kvs/env/internal";
import { type Server, type Socket, createServer } from "node:net";
import {
  CONNECTIONS_MAX,
  HANDSHAKE_TIMEOUT_MS,
  type ListenerContext,
  SOCKET_OPTIONS,
  openPort,
  withTls,
} from "./open-port.ts";
import { PortSockets } from "./port-sockets.ts";
import { peerOf } from "./socket-peer.ts";
import { SocketStream } from "./socket-stream.ts";
import { TlsPort } from "../tls/tls-port.ts";

/** A port for streams of bytes. A socket passes `admitSocket`, then TLS, then the limit of connections. */
export class StreamListener implements Listener {
  port = 0;
  silentCount = 0;
  readonly #server: Server;
  readonly #options: StreamListenOptions;
  readonly #tlsPort: TlsPort | undefined;
  readonly #sockets: PortSockets;
  readonly #streams = new Set<SocketStream>();
  readonly #streamsMax: number;
  #closing: Promise<void> | undefined;

  /** @throws {KvsError} See `Network.listenStreams`. */
  static async open(options: StreamListenOptions, context: ListenerContext): Promise<Listener> {
    const listener = new StreamListener(options, context);
    listener.port = await openPort(listener.#server, options, context.trace);
    return listener;
  }

  private constructor(options: StreamListenOptions, context: ListenerContext) {
    this.#options = options;
    this.#streamsMax = options.connectionsMax ?? CONNECTIONS_MAX;
    const server = createServer(SOCKET_OPTIONS, (socket) => this.#serve(socket, context.nextId()));
    this.#server = server;
    const { tls, handshakeTimeoutMs = HANDSHAKE_TIMEOUT_MS } = options;
    const timedOut = (): void => void this.silentCount++;
    this.#tlsPort =
      tls && withTls(options, () => new TlsPort(server, { tls, handshakeTimeoutMs, timedOut }));
    this.#sockets = new PortSockets(server, context, this.#streamsMax);
  }

  renewTls(tls: ServerTls): void {
    const port = this.#tlsPort;
    assert(port !== undefined, "only a listener with TLS renews it");
    withTls(this.#options, () => port.renew(tls));
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const stopped = new Promise((resolve) => void this.#server.close(resolve));
    this.#tlsPort?.close();
    const streams = [...this.#streams];
    for (const stream of streams) stream.close();
    await Promise.all([stopped, ...streams.map((stream) => stream.whenClosed)]);
  }

  #serve(socket: Socket, id: number): void {
    const peer = peerOf(socket);
    if (
      peer === undefined ||
      this.#streams.size >= this.#streamsMax ||
      this.#closing !== undefined
    ) {
      socket.destroy();
      return;
    }
    this.#sockets.keep(socket);
    const stream = new SocketStream(id, socket, peer);
    this.#streams.add(stream);
    void stream.whenClosed.then(() => this.#streams.delete(stream));
    this.#options.stream(stream);
    assert(stream.isStarted, "a new stream is started before its handler returns");
  }
}
