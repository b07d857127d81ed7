import { assert, type Listener, type ListenOptions, type ServerTls } from "@kvs/env/internal";
import { type Incarnation } from "../incarnation.ts";
import { Scheduler } from "../scheduler.ts";
import { networkError } from "./network-error.ts";
import { type SimConnection } from "./sim-connection.ts";
import { isUsableTls } from "./simulated-certificate.ts";

/** Connections one listener holds at once, unless it says otherwise. */
const CONNECTIONS_MAX = 10_000;

const KIND_LISTENER_CLOSED = Scheduler.kind("network.listener-closed");

/** One open port of one process. */
export class SimListener implements Listener {
  readonly port: number;
  options: ListenOptions;
  readonly incarnation: Incarnation;
  readonly #connections = new Set<SimConnection>();
  /** What to call when a connection has closed. */
  readonly #sockets = new Map<SimConnection, () => void>();
  readonly #release: () => void;
  #isOpen = true;
  #closing: (() => void)[] = [];

  /** @param setup `release` gives the port back; called once. */
  constructor(setup: {
    port: number;
    options: ListenOptions;
    incarnation: Incarnation;
    release: () => void;
  }) {
    this.port = setup.port;
    this.options = setup.options;
    this.incarnation = setup.incarnation;
    this.#release = setup.release;
  }

  get isFull(): boolean {
    return this.#connections.size >= (this.options.connectionsMax ?? CONNECTIONS_MAX);
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  add(connection: SimConnection): void {
    assert(this.#isOpen && !this.isFull, "only a listener with room accepts");
    this.#connections.add(connection);
  }

  /** Calls back when the connection has closed. */
  onForget(connection: SimConnection, call: () => void): void {
    if (this.#connections.has(connection)) this.#sockets.set(connection, call);
    else call();
  }

  forget(connection: SimConnection): void {
    this.#sockets.get(connection)?.();
    this.#sockets.delete(connection);
    this.#connections.delete(connection);
    if (this.#connections.size === 0) this.#settleClosing();
  }

  renewTls(tls: ServerTls): void {
    assert(this.options.tls !== undefined, "only a listener with TLS renews it");
    if (!isUsableTls(tls))
      throw networkError("NET_TLS", "the certificate or key is empty: provide both", {});
    this.options = { ...this.options, tls };
  }

  close(): Promise<void> {
    return new Promise((resolve) => {
      if (!this.incarnation.isAlive) return;
      this.#closing.push(resolve);
      if (this.#isOpen) {
        this.#isOpen = false;
        this.#release();
        for (const connection of this.#connections) connection.close();
      }
      if (this.#connections.size === 0) this.#settleClosing();
    });
  }

  #settleClosing(): void {
    const waiting = this.#closing;
    if (waiting.length === 0) return;
    this.#closing = [];
    this.incarnation.after(1, KIND_LISTENER_CLOSED, () => {
      for (const resolve of waiting) resolve();
    });
  }
}
