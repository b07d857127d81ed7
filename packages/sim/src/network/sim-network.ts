import {
  assert,
  type HttpResponse,
  type Network,
  type Random,
  type Trace,
} from "@kvs/env/internal";
import { type Incarnation } from "../incarnation.ts";
import { Scheduler } from "../scheduler.ts";
import { type Attempt } from "./attempt.ts";
import { type Fabric } from "./fabric.ts";
import { resetExchange } from "./http-exchange.ts";
import { Link, type LinkSettings, QUIET_LINK } from "./link.ts";
import { NetworkPort, type PortNetwork } from "./network-port.ts";
import { type Cut, cutsBetween } from "./partitions.ts";
import { type SimConnection } from "./sim-connection.ts";
import { type SimListener } from "./sim-listener.ts";

const KIND_HEAL = Scheduler.kind("network.heal");

/** Where a system begins to choose ports by itself. */
const EPHEMERAL_PORT = 49_152;
const PORT_MAX = 65_535;

/** A link between two continents. */
const REMOTE_LINK: Partial<LinkSettings> = { delayMinMs: 80, delayMeanMs: 1 };

/** What the network is made of; fixed for a simulation. */
export interface SimNetworkOptions {
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly countFault: (kind: string) => void;
  readonly traceOf: (incarnation: Incarnation) => Trace;
  readonly settings?: Partial<LinkSettings>;
  /** Default: 60,000. Linux gives up after some 15 minutes, longer than most simulations last. */
  readonly giveUpMs?: number;
  /** Bytes a peer may leave unread before the sender has to wait. Default: 262,144. */
  readonly windowBytes?: number;
}

/** A fault that lasts until it is healed. */
export interface NetworkFault {
  /** Ends this fault only. A second call, or one after `SimNetwork.heal`, does nothing. */
  heal(): void;
}

interface HostPorts {
  isPoweredOn: boolean;
  /** One object for each fault that makes the host refuse. */
  readonly refusals: Set<object>;
  readonly listeners: Map<number, SimListener>;
}

/**
 * The network between all hosts: a link for each direction between two of them. Host names are
 * addresses: `ws://n1:5000/peer`.
 *
 * Faults are of this object and of links; processes see them only through their connections.
 */
export class SimNetwork {
  readonly #options: SimNetworkOptions;
  readonly #hosts = new Map<string, HostPorts>();
  readonly #links = new Map<string, Map<string, Link>>();
  readonly #connections = new Set<SimConnection>();
  /** HTTP requests that have arrived. Those that have ended stay until the next one arrives. */
  #exchanges: Attempt<HttpResponse>[] = [];
  readonly #fabric: Fabric;
  readonly #ports: PortNetwork;
  readonly #regions = new Map<string, string>();
  #settings: LinkSettings;
  /** How links between regions differ from the others. */
  #remote: Partial<LinkSettings> = REMOTE_LINK;
  /** `#settings` with `#remote` on top. */
  #remoteSettings: LinkSettings;
  #nextConnectionId = 1;
  #nextPort = EPHEMERAL_PORT;

  constructor(options: SimNetworkOptions) {
    this.#options = options;
    this.#settings = { ...QUIET_LINK, ...options.settings };
    this.#remoteSettings = { ...this.#settings, ...this.#remote };
    this.#fabric = {
      scheduler: options.scheduler,
      giveUpMicros: (options.giveUpMs ?? 60_000) * 1000,
      windowBytes: options.windowBytes ?? 262_144,
      link: (from, to) => this.#link(from, to),
      countFault: options.countFault,
      nextConnectionId: () => this.#nextConnectionId++,
    };
    this.#ports = this.#makePorts();
  }

  /** How links behave that have no settings of their own. */
  get settings(): LinkSettings {
    return this.#settings;
  }

  /** Sides of connections that are open now; two for each connection. */
  get openSides(): number {
    return this.#connections.size;
  }

  /** Changes how links behave that have no settings of their own. */
  configure(settings: Partial<LinkSettings>): void {
    this.#settings = { ...this.#settings, ...settings };
    this.#remoteSettings = { ...this.#settings, ...this.#remote };
  }

  /**
   * Puts hosts into a region, also hosts that are added later. A message between two regions takes 80 ms and some,
   * each way, unless `configureRemote` says otherwise. A host without a region is near to all. `heal` keeps the regions.
   */
  place(region: string, hosts: readonly string[]): void {
    for (const host of hosts) this.#regions.set(host, region);
  }

  /** Changes how links between regions differ from the others. */
  configureRemote(settings: Partial<LinkSettings>): void {
    this.#remote = { ...this.#remote, ...settings };
    this.#remoteSettings = { ...this.#settings, ...this.#remote };
  }

  /** Cuts all directions between the hosts of a region and those of other regions. Hosts without a region are not touched. */
  cutRegion(region: string): NetworkFault {
    const placed = [...this.#hosts.keys()].filter((host) => this.#regions.has(host));
    const inside = placed.filter((host) => this.#regions.get(host) === region);
    assert(inside.length > 0, "a region that is cut off has a host");
    return this.partition([inside, placed.filter((host) => !inside.includes(host))]);
  }

  /** The bytes that one host has sent to another so far, with 60 bytes of headers for each segment. */
  bytesSent(from: string, to: string): number {
    return this.#links.get(from)?.get(to)?.bytesSent ?? 0;
  }

  /** The bytes that the hosts of one region have sent to those of another so far. */
  bytesSentBetweenRegions(from: string, to: string): number {
    let bytes = 0;
    for (const [host, links] of this.#links) {
      if (this.#regions.get(host) !== from) continue;
      for (const link of links.values()) {
        if (this.#regions.get(link.to) === to) bytes += link.bytesSent;
      }
    }
    return bytes;
  }

  /** Gives one direction settings of its own, on top of others in force. */
  override(from: string, to: string, settings: Partial<LinkSettings>): NetworkFault {
    return once([this.#link(from, to).override(settings)]);
  }

  /** Whether messages of `from` reach `to` now. */
  canReach(from: string, to: string): boolean {
    return !this.#link(from, to).isBlocked;
  }

  /** Cuts one direction. What is on the wire waits there, as with TCP. */
  cut(from: string, to: string): NetworkFault {
    return this.cutAll([[from, to]]);
  }

  /** Cuts several directions at once. */
  cutAll(cuts: readonly Cut[]): NetworkFault {
    const links = cuts.map(([from, to]) => {
      assert(from !== to, "a host always reaches itself");
      return this.#link(from, to);
    });
    return once(links.map((link) => link.block()));
  }

  /** Cuts all directions between hosts of different groups; hosts in no group are not touched. */
  partition(groups: readonly (readonly string[])[]): NetworkFault {
    return this.cutAll(cutsBetween(groups));
  }

  /** Holds back everything one host sends or is sent, as if a switch's port hung. */
  clogHost(host: string): NetworkFault {
    const others = [...this.#hosts.keys()].filter((other) => other !== host);
    return this.cutAll(
      others.flatMap((other): Cut[] => [
        [host, other],
        [other, host],
      ]),
    );
  }

  /** Refuses new connections and requests to a host, as if its process had no listener. */
  refuse(host: string): NetworkFault {
    const ports = this.#host(host);
    const refusal = {};
    ports.refusals.add(refusal);
    return once([() => ports.refusals.delete(refusal)]);
  }

  /**
   * Breaks every connection between two hosts; both sides notice. An HTTP request that awaits its
   * response fails with the outcome `unknown`, and its handler goes on.
   *
   * @returns How many connections broke.
   */
  resetConnections(left: string, right: string): number {
    const sides = this.#sidesBetween(left, right);
    for (const side of sides) side.break();
    const exchanges = this.#exchanges.filter(
      ({ isOver, incarnation, host }) =>
        !isOver && isSamePair([incarnation.host.name, host], left, right),
    );
    for (const exchange of exchanges) resetExchange(exchange);
    return Math.ceil(sides.length / 2) + exchanges.length;
  }

  /**
   * Makes `host` lose its connections with `peer`, which does not notice until it sends.
   *
   * @returns How many connections are half-open now.
   */
  halfOpen(host: string, peer: string): number {
    const sides = this.#sidesBetween(host, peer).filter(
      (side) => side.incarnation.host.name === host,
    );
    for (const side of sides) side.vanish();
    return sides.length;
  }

  /**
   * A router between two hosts forgets their connections: what either side sends is lost, and neither is
   * told. New connections work.
   *
   * @returns How many connections are dead now.
   */
  forgetConnections(left: string, right: string): number {
    const sides = this.#sidesBetween(left, right);
    for (const side of sides) side.forget();
    return Math.ceil(sides.length / 2);
  }

  /** Ends a fault after `forMs` of virtual time. */
  healAfter(fault: NetworkFault, forMs: number): void {
    this.#options.scheduler.schedule(forMs * 1000, { kind: KIND_HEAL }, () => fault.heal());
  }

  /**
   * Ends all cuts, clogs, refusals and overrides; `settings` stay.
   *
   * @param hosts Only those of these hosts, and of the links between them. Default: everywhere.
   */
  heal(hosts: readonly string[] = [...this.#hosts.keys()]): void {
    for (const host of hosts) this.#host(host).refusals.clear();
    for (const links of this.#links.values()) {
      for (const link of links.values()) {
        if (hosts.includes(link.from) && hosts.includes(link.to)) link.heal();
      }
    }
  }

  /** Adds a host, powered on. For the simulation. */
  addHost(host: string): void {
    assert(!this.#hosts.has(host), "host names are unique");
    this.#hosts.set(host, { isPoweredOn: true, refusals: new Set(), listeners: new Map() });
  }

  /** The network as one process sees it. For the simulation. */
  attach(incarnation: Incarnation): Network {
    return new NetworkPort(this.#ports, incarnation);
  }

  /** Ends what a dead process had open. Without power its peers hear nothing. For the simulation. */
  processDied(incarnation: Incarnation, isPowerCut: boolean): void {
    const ports = this.#host(incarnation.host.name);
    ports.listeners.clear();
    if (isPowerCut) ports.isPoweredOn = false;
    for (const side of this.#connections) {
      if (side.incarnation === incarnation) side.processDied(isPowerCut);
    }
  }

  /** Gives a host its power back. For the simulation. */
  powerOn(host: string): void {
    const ports = this.#host(host);
    if (ports.isPoweredOn) return;
    ports.isPoweredOn = true;
    for (const links of this.#links.values()) {
      for (const link of links.values()) if (link.from === host || link.to === host) link.wake();
    }
  }

  #host(name: string): HostPorts {
    const found = this.#hosts.get(name);
    assert(found !== undefined, "every host of the network was added to the simulation");
    return found;
  }

  #link(from: string, to: string): Link {
    const links = this.#links.get(from) ?? new Map<string, Link>();
    this.#links.set(from, links);
    const found = links.get(to);
    if (found !== undefined) return found;
    const ends = [this.#host(from), this.#host(to)] as const;
    const made = new Link({
      from,
      to,
      random: this.#options.random.split(`${from}>${to}`),
      defaults: () => (this.#isRemote(from, to) ? this.#remoteSettings : this.#settings),
      isDark: () => !ends[0].isPoweredOn || !ends[1].isPoweredOn,
    });
    links.set(to, made);
    return made;
  }

  #isRemote(from: string, to: string): boolean {
    const here = this.#regions.get(from);
    if (here === undefined) return false;
    const there = this.#regions.get(to);
    return there !== undefined && there !== here;
  }

  #sidesBetween(left: string, right: string): SimConnection[] {
    return [...this.#connections].filter(({ incarnation, remote }) =>
      isSamePair([incarnation.host.name, remote.host], left, right),
    );
  }

  #makePorts(): PortNetwork {
    return {
      fabric: this.#fabric,
      hasHost: (host) => this.#hosts.has(host),
      findListener: (host, port) => {
        const ports = this.#host(host);
        return ports.refusals.size > 0 ? undefined : ports.listeners.get(port);
      },
      claimPort: (host, port) => this.#claimPort(host, port),
      openListener: (host, listener) => this.#host(host).listeners.set(listener.port, listener),
      releasePort: (host, port) => this.#host(host).listeners.delete(port),
      ephemeralPort: () => this.#ephemeralPort(),
      track: (connection) => this.#connections.add(connection),
      untrack: (connection) => this.#connections.delete(connection),
      trackExchange: (attempt) => {
        this.#exchanges = [...this.#exchanges.filter(({ isOver }) => !isOver), attempt];
      },
      traceOf: this.#options.traceOf,
    };
  }

  #claimPort(host: string, port: number): number | undefined {
    const { listeners } = this.#host(host);
    if (port !== 0) return listeners.has(port) ? undefined : port;
    for (let tries = EPHEMERAL_PORT; tries <= PORT_MAX; tries++) {
      const chosen = this.#ephemeralPort();
      if (!listeners.has(chosen)) return chosen;
    }
    return undefined;
  }

  #ephemeralPort(): number {
    const port = this.#nextPort++;
    if (this.#nextPort > PORT_MAX) this.#nextPort = EPHEMERAL_PORT;
    return port;
  }
}

function isSamePair(
  [here, there]: readonly [string, string],
  left: string,
  right: string,
): boolean {
  return (here === left && there === right) || (here === right && there === left);
}

/** A fault that ends once, by all of `ends`. */
function once(ends: readonly (() => void)[]): NetworkFault {
  let isOver = false;
  return {
    heal: () => {
      if (isOver) return;
      isOver = true;
      for (const end of ends) end();
    },
  };
}
