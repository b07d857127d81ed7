import { DelayingProxy } from "./delaying-proxy.ts";
import { Way } from "./way.ts";

/** All hosts announce this port; it is the proxies that listen, each at one of its own. */
const ANNOUNCED_PORT = 5000;

/** By the address that a node announces: the port of the proxy that leads there. */
export type Detours = Readonly<Record<string, number>>;

/**
 * The network of a cluster: each host reaches each node through a proxy of its own, so that every pair of hosts can
 * be parted, in one direction or in both. The addresses that nodes announce lead nowhere else.
 */
export class Wires {
  readonly #ways = new Map<string, Way>();
  readonly #proxies = new Map<string, DelayingProxy>();
  /** The lasting delay of each way between two regions. */
  readonly #distancesMs = new Map<Way, number>();
  /** Where the process of a node listens; absent while there is none. */
  readonly #ports = new Map<string, number>();

  private constructor() {}

  /** @param hosts All hosts, the nodes among them. */
  static async open(hosts: readonly string[], nodes: readonly string[]): Promise<Wires> {
    const wires = new Wires();
    for (const from of hosts) {
      for (const to of nodes) if (from !== to) await wires.#connect(from, to);
    }
    return wires;
  }

  /** The address that a node announces. No machine has it. */
  static addressOf(node: string): string {
    return `${node}.invalid:${ANNOUNCED_PORT}`;
  }

  /** How a host reaches the nodes. */
  detoursOf(host: string): Detours {
    const detours: Record<string, number> = {};
    for (const [name, proxy] of this.#proxies) {
      const [from, to] = name.split(">");
      if (from === host) detours[Wires.addressOf(to!)] = proxy.port;
    }
    return detours;
  }

  /** The process of a node listens there; `undefined`: it is gone. */
  lead(node: string, port: number | undefined): void {
    if (port === undefined) this.#ports.delete(node);
    else this.#ports.set(node, port);
  }

  /** Nothing that `from` sends reaches `to` any more. */
  silence(from: string, to: string): void {
    this.#way(from, to).silence();
  }

  /** The two hosts are this far apart in each direction. `mend` does not change that. */
  separate(one: string, other: string, delayMs: number): void {
    for (const way of [this.#way(one, other), this.#way(other, one)]) {
      this.#distancesMs.set(way, delayMs);
      way.delayMs = delayMs;
    }
  }

  /** Everything takes this much longer, everywhere. */
  delay(delayMs: number): void {
    for (const way of this.#ways.values())
      way.delayMs = (this.#distancesMs.get(way) ?? 0) + delayMs;
  }

  /** All that one host has sent to another so far. */
  sentBytes(from: string, to: string): number {
    return this.#way(from, to).sentBytes;
  }

  /** Breaks every connection that there is. */
  reset(): void {
    for (const proxy of this.#proxies.values()) proxy.reset();
  }

  /** Everybody reaches everybody, at once. */
  mend(): void {
    this.delay(0);
    for (const way of this.#ways.values()) way.open();
  }

  close(): void {
    for (const proxy of this.#proxies.values()) proxy.close();
  }

  async #connect(from: string, to: string): Promise<void> {
    const proxy = await DelayingProxy.open({
      targetPort: () => this.#ports.get(to),
      ways: [this.#way(from, to), this.#way(to, from)],
    });
    this.#proxies.set(`${from}>${to}`, proxy);
  }

  #way(from: string, to: string): Way {
    const name = `${from}>${to}`;
    const way = this.#ways.get(name) ?? new Way();
    this.#ways.set(name, way);
    return way;
  }
}
