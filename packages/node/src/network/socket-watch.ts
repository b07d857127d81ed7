/**
 * Detects that the client of an HTTP socket has gone while its requests are handled.
 *
 * A client that closes its socket sends a FIN. So does one that only ends its own direction and
 * still reads, as `nc` does. They differ only in that a closed socket responds to data with a reset:
 *
 *   FIN ──▶ send "100 Continue" ──▶ write nothing, again and again ──a write fails──▶ gone
 *
 * Node.js reads no more after a FIN, so only a later write reveals the reset. Every HTTP/1.1 client
 * must skip the interim response (RFC 9110, 15.2). An HTTP/1.0 client must not get one, so it counts
 * as gone only if it resets the connection by itself.
 */
import { type CancelSignal, CancelSource } from "@kvs/env";
import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { setTimeout } from "../real-timers.ts";

/** The time before each probe. Most responses are sent sooner, and need none. */
const PROBE_MS = 50;

const WATCH: unique symbol = Symbol("watch");

/** The requests of one socket share a watch, so that a request adds no listener to its socket. */
export class SocketWatch {
  readonly #socket: Socket;
  readonly #gone = new CancelSource();
  /** The responses that handlers have yet to return, in the order of their requests. */
  readonly #awaited = new Set<ServerResponse>();
  #isProbeDue = false;
  #hasSentInterim = false;

  static of(socket: Socket & { [WATCH]?: SocketWatch }): SocketWatch {
    return (socket[WATCH] ??= new SocketWatch(socket));
  }

  private constructor(socket: Socket) {
    this.#socket = socket;
    socket.once("end", () => this.#probeSoon()).once("close", () => this.#gone.cancel());
  }

  get signal(): CancelSignal {
    return this.#gone.signal;
  }

  add(response: ServerResponse): void {
    this.#awaited.add(response);
    if (this.#socket.readableEnded) this.#probeSoon();
  }

  delete(response: ServerResponse): void {
    this.#awaited.delete(response);
  }

  #probeSoon(): void {
    if (this.#isProbeDue || this.#awaited.size === 0) return;
    this.#isProbeDue = true;
    setTimeout(() => this.#probe(), PROBE_MS).unref();
  }

  #probe(): void {
    this.#isProbeDue = false;
    const [first] = this.#awaited;
    if (first === undefined || !this.#socket.writable || first.req.httpVersion === "1.0") return;
    if (!this.#hasSentInterim) first.writeContinue();
    else if (this.#socket.writableLength === 0) this.#socket.write("");
    this.#hasSentInterim = true;
    this.#probeSoon();
  }
}
