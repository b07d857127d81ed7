/**
 * A network whose listeners run in a thread of their own, with their sockets, TLS, HTTP and WebSocket framing. Handlers
 * and the questions of `ListenOptions` run on this thread, and so do connections and requests that go out.
 *
 *   starting ──the thread reports──▶ running ──the thread ends──▶ an uncaught error, if it had a listener
 *      └──────the thread ends, or cannot be made──▶ failed: later listeners run on this thread
 *
 * The thread keeps the process alive while it starts and while it has a listener.
 *
 * Figures and alternatives: docs/decisions/0101-a-thread-for-the-network.md.
 */
import {
  CancelSource,
  type HttpBodyStream,
  type HttpRequest,
  KvsError,
  type ListenOptions,
  type Listener,
  type Network,
  type ServerTls,
  type StreamListenOptions,
  type Trace,
  assert,
  withoutCode,
} from "@kvs/env/internal";
import { createSecureContext } from "node:tls";
import type { Worker } from "node:worker_threads";
import { failedAnswer } from "../network/http-service.ts";
import { CONNECTIONS_MAX, withTls } from "../network/open-port.ts";
import { gateOf } from "../network/port-gate.ts";
import { RelayedConnection } from "./relayed-connection.ts";
import { startWorker } from "./start-worker.ts";
import {
  type MainCalls,
  type Peer,
  type PortSettings,
  type RelayedResponse,
  SETTING_NAMES,
  type WorkerCalls,
} from "./thread-calls.ts";
import { ThreadChannel } from "./thread-channel.ts";
import { serverTlsOptions } from "../tls/tls-options.ts";
import { frameLimit } from "../network/ws-connection.ts";
import { WsNetwork } from "../network/ws-network.ts";

/** Starts the thread at once, so that it loads while the caller opens its data. */
export function createThreadedNetwork(trace: Trace): Network {
  return new ThreadedNetwork(trace, (backlog) => startWorker("network-worker", backlog));
}

/** A listener as this thread knows it. */
interface Port {
  readonly options: ListenOptions | StreamListenOptions;
  readonly connections: Set<RelayedConnection>;
  silentCount: number;
  closing?: Promise<void>;
}

/** @internal The declarations of `kvsdb` must compile without the types of Node.js. */
export class ThreadedNetwork extends WsNetwork {
  readonly #trace: Trace;
  readonly #started = Promise.withResolvers<void>();
  readonly #ports = new Map<number, Port>();
  /** By the ids of the network thread, until their sockets are gone. */
  readonly #connections = new Map<number, RelayedConnection>();
  /** What `admitSocket` has returned, by the number of the socket. */
  readonly #releases = new Map<number, () => void>();
  /** The bodies that the network thread is sending, by their numbers. */
  readonly #streams = new Map<number, HttpBodyStream>();
  #streamCount = 0;
  /** Cancels the HTTP requests that are being handled, by their ids. */
  readonly #requests = new Map<number, CancelSource>();
  /** Absent once the thread has failed. */
  #worker: Worker | undefined;
  #channel!: ThreadChannel<MainCalls, WorkerCalls>;
  #portCount = 0;

  constructor(trace: Trace, start: (backlog: Int32Array) => Worker) {
    super(trace);
    this.#trace = trace;
    try {
      const backlog = new Int32Array(new SharedArrayBuffer(4));
      this.#watch(start(backlog), backlog);
    } catch (error) {
      this.#fail(error);
    }
  }

  override async listen(options: ListenOptions): Promise<Listener> {
    frameLimit(options.maxFrameBytes);
    await this.#started.promise;
    return this.#worker === undefined ? super.listen(options) : this.#listen(options);
  }

  override async listenStreams(options: StreamListenOptions): Promise<Listener> {
    await this.#started.promise;
    return this.#worker === undefined ? super.listenStreams(options) : this.#listen(options);
  }

  #watch(worker: Worker, backlog: Int32Array): void {
    this.#worker = worker;
    this.#channel = new ThreadChannel({
      thread: "main",
      backlog,
      port: worker,
      calls: this.#calls(),
      receive: (id, bytes, progress) => {
        const connection = this.#connections.get(id)!;
        connection.noteProgress(progress);
        connection.arrive(bytes);
      },
    });
    let cause: unknown;
    worker.on("error", (error) => (cause = error));
    worker.on("exit", (code) => this.#fail(cause ?? `exit code ${code}`));
  }

  /** @throws {Error} if listeners were lost. Nobody catches it: a server that hears nothing must not go on. */
  #fail(cause: unknown): void {
    this.#worker = undefined;
    this.#started.resolve();
    const error = String(cause);
    if (this.#ports.size > 0) throw new Error(`the network thread exited: ${error}`, { cause });
    const message =
      "the network thread is not running; handling sockets on the main thread instead";
    this.#trace.event("warn", "node.network", message, { error });
  }

  async #listen(options: Port["options"]): Promise<Listener> {
    const number = this.#portCount++;
    const port: Port = { options, connections: new Set(), silentCount: 0 };
    this.#ports.set(number, port); // first: a peer may come at once
    this.#keepProcess();
    const opened = await this.#channel.ask("listen", number, settingsOf(options));
    if (typeof opened !== "number") {
      this.#forget(number);
      if (opened instanceof Error) throw opened;
      throw new KvsError(opened.code, withoutCode(opened), opened);
    }
    return {
      port: opened,
      get silentCount() {
        return port.silentCount;
      },
      renewTls: (tls) => this.#renewTls(number, port, tls),
      cutHttpOf: (owner) => this.#channel.tell("cutHttpOf", number, owner),
      close: () => (port.closing ??= this.#close(number, port)),
    };
  }

  #renewTls(number: number, { options }: Port, tls: ServerTls): void {
    assert(options.tls !== undefined, "only a listener with TLS renews it");
    withTls(options, () => createSecureContext(serverTlsOptions(tls)));
    this.#channel.tell("renewTls", number, tls); // before the admission of any later socket
  }

  async #close(number: number, { connections }: Port): Promise<void> {
    const stopped = this.#channel.ask("closeListener", number);
    for (const connection of connections) connection.close();
    await stopped;
    await Promise.all([...connections].map((connection) => connection.whenClosed));
    this.#forget(number);
  }

  #forget(number: number): void {
    this.#ports.delete(number);
    this.#keepProcess();
  }

  #keepProcess(): void {
    if (this.#ports.size > 0) this.#worker?.ref();
    else this.#worker?.unref();
  }

  #calls(): MainCalls {
    const portOf = (number: number): Port => this.#ports.get(number)!;
    return {
      started: () => {
        this.#started.resolve();
        this.#keepProcess();
      },
      trace: (...event) => this.#trace.event(...event),
      admit: (number, socket, host) => this.#admit(this.#ports.get(number), socket, host),
      release: (socket) => {
        this.#releases.get(socket)?.();
        this.#releases.delete(socket);
      },
      refusalOf: (number, ...asked) => {
        const port = this.#ports.get(number);
        return port ? gateOf(port.options).refusalOf(...asked) : { status: "404 Not Found" };
      },
      handshake: (number, ...asked) => {
        const port = this.#ports.get(number);
        return port ? gateOf(port.options).handshake(...asked) : { status: "404 Not Found" };
      },
      http: (number, id, request) => this.#answer(this.#ports.get(number), id, request),
      cancelHttp: (id) => this.#requests.get(id)?.cancel(),
      nextPart: (stream) => this.#nextPart(stream),
      closeStream: (stream) => {
        this.#streams.get(stream)!.close();
        this.#streams.delete(stream);
      },
      silent: (number, count) => void (portOf(number).silentCount = count),
      opened: (number, id, peer) => this.#open(portOf(number), id, peer),
      announced: (id, frameBytes) => this.#connections.get(id)!.arrive(frameBytes),
      progress: (id, progress) => this.#connections.get(id)?.noteProgress(progress),
      closed: (id, reason) => {
        this.#connections.get(id)!.noteClosed(reason);
        this.#connections.delete(id);
      },
    };
  }

  #admit(port: Port | undefined, socket: number, host: string): boolean {
    if (port === undefined || port.closing !== undefined) return false;
    if (port.options.admitSocket === undefined) return true;
    const release = port.options.admitSocket(host);
    if (release !== undefined) this.#releases.set(socket, release);
    return release !== undefined;
  }

  async #answer(
    port: Port | undefined,
    id: number,
    request: HttpRequest,
  ): Promise<RelayedResponse> {
    if (port === undefined) return { status: 503 };
    const gone = new CancelSource();
    this.#requests.set(id, gone);
    try {
      const response = await (port.options as ListenOptions).http!({
        ...request,
        signal: gone.signal,
      });
      const { stream, onSent, ...head } = response;
      if (stream === undefined) {
        if (onSent === undefined || head.body === undefined) return head;
        // The channel clones the response only at the end of this turn.
        const body = new Uint8Array(head.body);
        onSent();
        return { ...head, body };
      }
      this.#streams.set(++this.#streamCount, stream);
      return { ...head, streamNumber: this.#streamCount };
    } catch (error) {
      return failedAnswer(this.#trace, request, error);
    } finally {
      this.#requests.delete(id);
    }
  }

  async #nextPart(stream: number): ReturnType<MainCalls["nextPart"]> {
    try {
      const part = await this.#streams.get(stream)!.next();
      // A clone of a view takes its whole buffer along.
      return part && part.length < part.buffer.byteLength ? new Uint8Array(part) : part;
    } catch {
      return "failed"; // the network thread tells the trace
    }
  }

  #open({ options, connections, closing }: Port, id: number, peer: Peer): void {
    const connection = new RelayedConnection(this.#channel, id, this.nextId(), peer);
    // The network thread counts sockets. Here a connection also counts while its inbox outlives its socket.
    const isFull = connections.size >= (options.connectionsMax ?? CONNECTIONS_MAX);
    this.#connections.set(id, connection);
    if (isFull || closing !== undefined) {
      connection.close("discard");
      return;
    }
    connections.add(connection);
    void connection.whenClosed.then(() => connections.delete(connection));
    if ("stream" in options) options.stream(connection);
    else options.connection(connection);
    assert(connection.isStarted, "a new connection is started before its handler returns");
  }
}

function settingsOf(options: Partial<ListenOptions & StreamListenOptions>): PortSettings {
  return {
    ...Object.fromEntries(SETTING_NAMES.map((name) => [name, options[name]])),
    type: "stream" in options ? "streams" : "connections",
    hasHttp: options.http !== undefined,
    checksRequests: options.refusalOf !== undefined,
  } as PortSettings;
}
