/**
 * The sockets of one port, from their admission to their end.
 *
 * 1. The gate is asked about each socket before anything is read from it.
 * 2. An idle socket of HTTP may stay for minutes, and must not use up the limit of its address for that long. It gives its
 *    admission back, and the gate is asked again at its next request.
 * 3. A port that is almost full closes a socket for each new one. Refusing the newest would let one caller keep all others out,
 *    with sockets that are idle, send slowly or read nothing. The address with the most sockets loses the one that has been
 *    without a new request for the longest.
 * 4. Connections stay, and so do sockets for which the server works. The server gives each of its callers a share of those.
 */
import type { ServerResponse } from "node:http";
import { type Server, type Socket } from "node:net";
import { type ListenerContext, PLAIN_SOCKETS_MAX } from "./open-port.ts";
import { type PortGate, whenAnswered } from "./port-gate.ts";
import { peerOf } from "./socket-peer.ts";
import { addressOf } from "../tls/tls-port.ts";

/** The places that rule 3 keeps free, for the sockets that wait for the end of their batch or for the gate's answer. */
const FREE_PLACES = 64;

interface Peer {
  readonly host: string;
  socketCount: number;
}

interface OpenSocket {
  /** With TLS, the one below. */
  readonly socket: Socket;
  readonly address: string;
  readonly peer: Peer;
  /** Absent while it has given its admission back. */
  release: (() => void) | undefined;
  /** Set while the gate is asked again. */
  admitting: Promise<void> | undefined;
  isConnection: boolean;
  /** The place of its arrival, or of its latest request, among those of all sockets. */
  usedAt: number;
  /** The answer to that request. */
  response: ServerResponse | undefined;
}

export class PortSockets {
  readonly #admit: NonNullable<PortGate["admit"]>;
  readonly #socketsMax: number;
  /** By their addresses. */
  readonly #open = new Map<string, OpenSocket>();
  /** By the sockets that the server's listeners see. */
  readonly #known = new WeakMap<Socket, OpenSocket>();
  readonly #peers = new Map<string, Peer>();
  #useCount = 0;

  /**
   * Comes before the listeners that the server has now. A listener that is only added in front would not do: the others would
   * still set up TLS and a parser for a refused socket.
   */
  constructor(server: Server, { gate, batches }: ListenerContext, connectionsMax: number) {
    this.#admit = gate.admit ?? (() => () => undefined);
    this.#socketsMax = connectionsMax + PLAIN_SOCKETS_MAX - FREE_PLACES;
    const listeners = server.listeners("connection") as ((socket: Socket) => void)[];
    const serve = (socket: Socket, release: (() => void) | undefined): void => {
      if (release === undefined || socket.destroyed || !server.listening) {
        socket.destroy();
        release?.();
        return;
      }
      this.#makeRoom();
      this.#add(socket, release);
      socket.resume();
      for (const listener of listeners) listener.call(server, socket);
    };
    server.maxConnections = connectionsMax + PLAIN_SOCKETS_MAX;
    server.on("drop", () => this.#makeRoom());
    // Nothing is read before the admission. A server of HTTP has this member, but not the option for it.
    Object.assign(server, { pauseOnConnect: true });
    const admit = (socket: Socket): void => {
      const host = peerOf(socket)?.remote.host;
      const answer = host === undefined ? undefined : this.#admit(host);
      whenAnswered(answer, (release) => serve(socket, release));
    };
    server.removeAllListeners("connection");
    server.on("connection", (socket) => batches.add(() => admit(socket)));
  }

  /** Applies rule 2 while the server listens, to the sockets that have had no request for one to two periods. */
  releaseIdle(server: Server, periodMs: number): void {
    let sweptAt = 0;
    const sweep = (): void => {
      for (const open of this.#open.values()) {
        if (open.usedAt > sweptAt || open.response?.writableFinished !== true) continue;
        open.release?.();
        open.release = undefined;
        open.response = undefined;
      }
      sweptAt = this.#useCount;
    };
    server.once("listening", () => {
      const timer = setInterval(sweep, periodMs).unref();
      server.once("close", () => clearInterval(timer));
    });
  }

  /** Notes a request, or without `response` one for a connection. It destroys the socket if the gate refuses it now. */
  use(socket: Socket, response?: ServerResponse): Promise<void> | undefined {
    const open = this.#find(socket);
    if (open === undefined) return undefined;
    open.usedAt = ++this.#useCount;
    open.response = response;
    if (open.release !== undefined || open.admitting !== undefined) return open.admitting;
    const admitted = (release: (() => void) | undefined): void => {
      open.admitting = undefined;
      if (release === undefined) socket.destroy();
      else if (open.socket.destroyed) release();
      else open.release = release;
    };
    const answer = this.#admit(open.peer.host);
    if (answer instanceof Promise) open.admitting = answer.then(admitted);
    else admitted(answer);
    return open.admitting;
  }

  /** The socket has become a connection. */
  keep(socket: Socket): void {
    const open = this.#find(socket);
    if (open !== undefined) open.isConnection = true;
  }

  #find(socket: Socket): OpenSocket | undefined {
    const known = this.#known.get(socket);
    if (known !== undefined) return known;
    const open = this.#open.get(addressOf(socket));
    if (open !== undefined) this.#known.set(socket, open);
    return open;
  }

  #add(socket: Socket, release: () => void): void {
    const host = peerOf(socket)!.remote.host;
    const peer = this.#peers.get(host) ?? { host, socketCount: 0 };
    const open: OpenSocket = {
      socket,
      address: addressOf(socket),
      peer,
      release,
      admitting: undefined,
      isConnection: false,
      usedAt: ++this.#useCount,
      response: undefined,
    };
    peer.socketCount++;
    this.#peers.set(host, peer);
    this.#open.set(open.address, open);
    socket.once("close", () => {
      if (--peer.socketCount === 0) this.#peers.delete(host);
      // A new socket may have the same address by now.
      if (this.#open.get(open.address) === open) this.#open.delete(open.address);
      open.release?.();
      open.release = undefined;
    });
  }

  /** Rule 3. Each round looks at all sockets, which takes about as long as accepting one. */
  #makeRoom(): void {
    while (this.#open.size >= this.#socketsMax) {
      let first: OpenSocket | undefined;
      for (const open of this.#open.values()) {
        if ((first === undefined || goesBefore(open, first)) && !isKept(open)) first = open;
      }
      if (first === undefined) return;
      this.#open.delete(first.address);
      first.socket.destroy();
    }
  }
}

function goesBefore(left: OpenSocket, right: OpenSocket): boolean {
  const moreSockets = left.peer.socketCount - right.peer.socketCount;
  return moreSockets === 0 ? left.usedAt < right.usedAt : moreSockets > 0;
}

/** Rule 4. */
function isKept({ isConnection, response }: OpenSocket): boolean {
  if (response === undefined) return isConnection;
  return response.req.complete && !response.writableEnded && !response.writableNeedDrain;
}
