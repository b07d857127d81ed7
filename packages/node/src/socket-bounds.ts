/** Bounds on the sockets of a port that the servers of Node.js lack. */
import { SEND_BUFFER_BYTES } from "@kvs/env";
import type { IncomingMessage, Server as HttpServer, ServerResponse } from "node:http";
import { type Server, type Socket } from "node:net";
import { type WebSocket } from "ws";
import { type PortGate, whenAnswered } from "./port-gate.ts";

/**
 * Asks the gate about each socket before the listeners that the server has now see it. A listener that is only
 * added in front would not do: the others would still set up TLS and a parser for a refused socket.
 */
export function admitSockets(server: Server, { admit, isRemote }: PortGate): void {
  if (admit === undefined) return;
  const listeners = server.listeners("connection") as ((socket: Socket) => void)[];
  const serve = (socket: Socket, release: (() => void) | undefined): void => {
    if (release === undefined || socket.destroyed || !server.listening) {
      socket.destroy();
      release?.();
      return;
    }
    socket.once("close", release);
    if (isRemote) socket.resume();
    for (const listener of listeners) listener.call(server, socket);
  };
  // Nothing is read while the answer is on its way. A server of HTTP has this member, but not the option for it.
  Object.assign(server, { pauseOnConnect: isRemote });
  server.removeAllListeners("connection");
  server.on("connection", (socket) => {
    const host = socket.remoteAddress; // absent if the peer has already hung up
    whenAnswered(host === undefined ? undefined : admit(host), (release) => serve(socket, release));
  });
}

/** The time for a whole request of HTTP and its answer: three times that for its head. */
export function exchangeTimeoutMs(handshakeTimeoutMs: number): number {
  return 3 * handshakeTimeoutMs;
}

/** Answers pings while the peer reads. ws would queue an answer to each, without a bound. */
export function answerPings(webSocket: WebSocket): void {
  webSocket.on("ping", (data) => {
    if (webSocket.bufferedAmount <= SEND_BUFFER_BYTES) webSocket.pong(data);
  });
}

/** Stops the time of a socket's exchange while the server makes the next part of an answer, and starts it anew afterwards. */
export type Untimed = <T>(socket: Socket, work: Promise<T>) => Promise<T>;

/**
 * Closes a socket of plain HTTP that has not taken a whole answer for `timeoutMs`. Node.js has no time for a client that
 * does not read its answer, and none for one that sends an empty line now and then between two requests.
 */
export function boundExchanges(server: HttpServer, timeoutMs: number): Untimed {
  const timers = new WeakMap<object, NodeJS.Timeout>();
  const untimed = new WeakSet<Socket>();
  server.on("request", ({ socket }: IncomingMessage, response: ServerResponse) => {
    let timer = timers.get(socket);
    if (timer === undefined) {
      timer = setTimeout(() => untimed.has(socket) || socket.destroy(), timeoutMs).unref();
      timers.set(socket, timer);
      socket.once("close", () => clearTimeout(timer));
    }
    response.once("finish", () => timers.get(socket)?.refresh());
  });
  server.on("upgrade", (_message, socket) => {
    clearTimeout(timers.get(socket));
    timers.delete(socket);
  });
  return (socket, work) => {
    untimed.add(socket);
    return work.finally(() => {
      untimed.delete(socket);
      timers.get(socket)?.refresh();
    });
  };
}
