import { once } from "node:events";
import {
  type AddressInfo,
  type Server,
  type Socket,
  createConnection,
  createServer,
} from "node:net";
import { Way } from "./way.ts";

export const LOOPBACK = "127.0.0.1";

export interface DelayingProxyOptions {
  /** The port on this machine to which connections lead. While there is none, they are reset. */
  readonly targetPort: () => number | undefined;
  /** The delay in each direction. Default: 0. */
  readonly delayMs?: number;
  /** The two directions, if they are shared with other proxies. */
  readonly ways?: readonly [there: Way, back: Way];
}

/**
 * A TCP proxy on this machine that stands for a long link. It runs in the caller's event loop, so a busy caller adds to the delay.
 *
 * @example
 * ```ts
 * const link = await DelayingProxy.open({ targetPort: () => primary.port, delayMs: 80 });
 * const url = `kvs://127.0.0.1:${link.port}`;
 * ```
 */
export class DelayingProxy {
  /** From the side that connects to the target, and back. */
  readonly there: Way;
  readonly back: Way;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  private constructor({ targetPort, delayMs, ways }: DelayingProxyOptions) {
    [this.there, this.back] = ways ?? [new Way(), new Way()];
    if (delayMs !== undefined) this.there.delayMs = this.back.delayMs = delayMs;
    this.#server = createServer({ allowHalfOpen: true, noDelay: true }, (near) =>
      this.#forward(near, targetPort()),
    );
  }

  static async open(options: DelayingProxyOptions): Promise<DelayingProxy> {
    const proxy = new DelayingProxy(options);
    proxy.#server.listen(0, LOOPBACK);
    await once(proxy.#server, "listening");
    return proxy;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  /** Breaks every connection. */
  reset(): void {
    for (const socket of this.#sockets) socket.resetAndDestroy();
  }

  close(): void {
    this.#server.close();
    this.reset();
    this.there.open();
    this.back.open();
  }

  #forward(near: Socket, port: number | undefined): void {
    this.#keep(near);
    if (port === undefined) {
      near.resetAndDestroy();
      return;
    }
    const far = createConnection({ host: LOOPBACK, port, allowHalfOpen: true, noDelay: true });
    this.#keep(far);
    void this.there.carry(near, far);
    void this.back.carry(far, near);
  }

  #keep(socket: Socket): void {
    this.#sockets.add(socket);
    socket.on("error", () => undefined); // whoever carries its bytes is told
    socket.on("close", () => this.#sockets.delete(socket));
  }
}
