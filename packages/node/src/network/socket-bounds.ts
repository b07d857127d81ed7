/** Bounds on the sockets of a port that the servers of Node.js lack. */
import { SEND_BUFFER_BYTES } from "@kvs/env/internal";
import type { IncomingMessage, Server as HttpServer, ServerResponse } from "node:http";
import { type Socket } from "node:net";
import { type WebSocket } from "ws";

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

/** The exchanges of one socket. */
interface Exchanges {
  /** Runs from the first of the unanswered requests, and anew after each answer. */
  readonly timer: NodeJS.Timeout;
  /** Takes over if that time ends while no request is under way. */
  idleTimer: NodeJS.Timeout | undefined;
  unansweredCount: number;
  isUntimed: boolean;
}

/**
 * Closes a socket of plain HTTP that has not taken a whole answer within `timeoutMs`, or has had no request for that time and
 * `idleMs` more. Node.js has no time for a client that does not read its answer, and its own time for an idle socket starts anew
 * with each empty line between two requests.
 */
export function boundExchanges(server: HttpServer, timeoutMs: number, idleMs = 0): Untimed {
  const bySocket = new WeakMap<object, Exchanges>();
  const forget = (socket: object): void => {
    const exchanges = bySocket.get(socket);
    clearTimeout(exchanges?.timer);
    clearTimeout(exchanges?.idleTimer);
    bySocket.delete(socket);
  };
  const watch = (socket: Socket): Exchanges => {
    const expire = (): void => {
      if (exchanges.isUntimed) return;
      if (exchanges.unansweredCount > 0) socket.destroy();
      else exchanges.idleTimer = setTimeout(() => socket.destroy(), idleMs).unref();
    };
    const timer = setTimeout(expire, timeoutMs).unref();
    const exchanges: Exchanges = {
      timer,
      idleTimer: undefined,
      unansweredCount: 0,
      isUntimed: false,
    };
    bySocket.set(socket, exchanges);
    socket.once("close", () => forget(socket));
    return exchanges;
  };
  server.on("request", ({ socket }: IncomingMessage, response: ServerResponse) => {
    const exchanges = bySocket.get(socket) ?? watch(socket);
    clearTimeout(exchanges.idleTimer);
    if (exchanges.unansweredCount++ === 0) exchanges.timer.refresh();
    response.once("finish", () => {
      exchanges.unansweredCount--;
      bySocket.get(socket)?.timer.refresh();
    });
  });
  server.on("upgrade", (_message, socket) => forget(socket));
  return (socket, work) => {
    const exchanges = bySocket.get(socket);
    if (exchanges === undefined) return work;
    exchanges.isUntimed = true;
    return work.finally(() => {
      exchanges.isUntimed = false;
      bySocket.get(socket)?.timer.refresh();
    });
  };
}
