import { type Environment, type HttpRequest, type ProxiedClient } from "@kvs/env";
import { protocolError } from "@kvs/protocol/internal";
import { type AuditSink } from "../base/audit-sink.ts";
import { type Counter, type Metrics } from "../base/metrics.ts";
import { NetworkList, countedAddress, isAddress, plainAddress } from "../base/networks.ts";
import { type Logins } from "../login/logins.ts";
import { type ClusterControl } from "../nodes/cluster-control.ts";
import { FORWARDED_FOR, TrustedProxies } from "./trusted-proxies.ts";

/** Who may reach the port. The lists hold for clients, HTTP and other nodes alike. */
export interface NetworkRules {
  /** Addresses and networks such as `10.0.0.0/8`. If there are any, all others are refused. */
  readonly allow?: readonly string[];
  /** Those that are refused, even if `allow` has them. */
  readonly deny?: readonly string[];
  /**
   * Reverse proxies whose `X-Forwarded-For` and `X-Forwarded-Prefix` are believed. The lists, the limits of an address, the
   * throttle of logins and the audit log then go by the client's address. Default: none.
   */
  readonly proxies?: readonly string[];
  /** Finds the addresses of a node that is known by name. Without it, only nodes known by address are recognized. */
  readonly resolve?: (name: string) => Promise<readonly string[]>;
}

export interface AddressGateDependencies {
  readonly environment: Environment;
  readonly metrics: Metrics;
  /** Absent where there are no other nodes. */
  readonly cluster: Pick<ClusterControl, "status" | "membersVersion"> | undefined;
  readonly nodeId: string;
  readonly audit?: AuditSink | undefined;
  readonly rules?: NetworkRules | undefined;
  /** The connections that one address may have; 0 or absent is no limit. */
  readonly connections?: number | undefined;
  /** Where a login is needed, addresses whose logins keep failing get few sockets. */
  readonly logins?: Pick<Logins, "isNeeded" | "log">;
}

/** Sockets of an address beyond its connections: for HTTP, and to tell a client why it is refused. */
export const SPARE_SOCKETS = 4;
/** Refused addresses are logged once in this time, and no more of them than `TOLD_MAX`. Nodes are looked up as often. */
const PERIOD_MS = 60_000;
const TOLD_MAX = 100;

const REASONS = {
  denied: "its address is listed in network.deny",
  unlisted: "its address is not listed in network.allow",
  connections: "its address has reached the connection limit",
  logins: "its address keeps sending failed logins despite being rate limited",
} as const;

type Reason = keyof typeof REASONS;

/** Another node of the cluster, at one of its addresses. */
interface NodeAddress {
  readonly name: string;
  readonly address: string;
  /** A read replica is no member. It is known only as a sender of forwarded requests. */
  readonly isReplica?: boolean;
}

/**
 * Decides about each socket by its address, before anything is read from it. The sockets of a trusted proxy carry many
 * clients, so there it decides about each request and each handshake.
 */
export class AddressGate {
  readonly #deps: AddressGateDependencies;
  readonly #allow: NetworkList;
  readonly #deny: NetworkList;
  readonly #proxies: TrustedProxies;
  readonly #socketsMax: number;
  /** Open sockets by counted address. The listener bounds their sum. */
  readonly #sockets = new Map<string, number>();
  readonly #refused: Readonly<Record<Reason, Counter>>;
  readonly #told = new Set<string>();
  #periodEndsMs = 0;
  #nodes: readonly NodeAddress[] = [];
  /** The addresses of members and read replicas. */
  #forwarders: ReadonlySet<string> = new Set();
  #membersVersion: number | undefined;
  #isLooking = false;

  /** @throws {KvsError} `BAD_OPTION` for a malformed network, or if the lists refuse the address of another node. */
  constructor(deps: AddressGateDependencies) {
    const { metrics, rules = {}, connections = 0 } = deps;
    this.#deps = deps;
    this.#allow = new NetworkList("networks.allow", rules.allow ?? []);
    this.#deny = new NetworkList("networks.deny", rules.deny ?? []);
    this.#proxies = new TrustedProxies(rules.proxies ?? []);
    this.#socketsMax = connections === 0 ? Infinity : connections + SPARE_SOCKETS;
    const counter = (reason: Reason): Counter =>
      metrics.counter("kvs_sockets_refused_total", { reason });
    this.#refused = {
      denied: counter("denied"),
      unlisted: counter("unlisted"),
      connections: counter("connections"),
      logins: counter("logins"),
    };
    metrics.gauge("kvs_nodes_refused", () => new Set(this.#cutOff().map(({ name }) => name)).size);
    this.#requireNodes();
  }

  /** Whether there is a list, a limit, a proxy or a login. The last can come while the server runs. */
  get #isNeeded(): boolean {
    const hasRules = !this.#allow.isEmpty || !this.#deny.isEmpty || this.#socketsMax < Infinity;
    return hasRules || !this.#proxies.isEmpty || this.#deps.logins?.isNeeded === true;
  }

  /** As `admit`, for the port that speaks HTTP. There the sockets of a trusted proxy need only be absent from `deny`. */
  admitToHttp(host: string): (() => void) | undefined {
    return this.#proxies.has(host) && !this.#deny.has(host) ? uncounted : this.admit(host);
  }

  /** As `ListenOptions.clientOf`. */
  clientOf(peer: string, headers: ReadonlyMap<string, string>): ProxiedClient | undefined | false {
    if (!this.#proxies.has(peer)) return undefined;
    const forwardedFor = headers.get(FORWARDED_FOR);
    if (forwardedFor === undefined) return this.#isListed(peer) && undefined;
    const host = this.#proxies.clientOf(peer, forwardedFor);
    return this.#isListed(host) && { host };
  }

  /**
   * The request as its client has made it; `undefined` if the lists refuse that client.
   *
   * Without TLS, only its address shows that a forwarded request comes from another node. A proxy on that node's machine has
   * the same address, and may pass on forged headers. So the address is believed only where the proxies have been named.
   */
  requestOfClient(request: HttpRequest, isForwarded: boolean): HttpRequest | undefined {
    if (this.#proxies.isEmpty) return request;
    const { host } = request.remote;
    // With TLS, a node shows its certificate and names the caller itself.
    const isOfNode =
      isForwarded && !request.isEncrypted && this.#forwarders.has(plainAddress(host));
    if (!isOfNode && !this.#proxies.has(host)) return request;
    const ofClient = this.#proxies.requestOfClient(request);
    return this.#isListed(ofClient.remote.host) ? ofClient : undefined;
  }

  /** Whether the lists let a client in. A refusal is counted and logged. */
  #isListed(host: string): boolean {
    const reason = this.#listedAs(host);
    if (reason !== undefined) this.#refuse(host, reason);
    return reason === undefined;
  }

  /** As `ListenOptions.admitSocket`. The sockets of other nodes are not counted. */
  admit(host: string): (() => void) | undefined {
    if (!this.#isNeeded) return uncounted;
    const listed = this.#listedAs(host);
    if (listed !== undefined) return this.#refuse(host, listed);
    const address = plainAddress(host);
    if (this.#nodes.some((node) => node.address === address)) return uncounted;
    const { logins } = this.#deps;
    if (logins?.isNeeded === true && !logins.log.floods.admits(address))
      return this.#refuse(host, "logins");
    if (this.#socketsMax === Infinity) return uncounted;
    const name = countedAddress(host);
    const count = this.#sockets.get(name) ?? 0;
    if (count >= this.#socketsMax) return this.#refuse(host, "connections");
    this.#sockets.set(name, count + 1);
    return () => {
      const left = this.#sockets.get(name)! - 1;
      if (left > 0) this.#sockets.set(name, left);
      else this.#sockets.delete(name);
    };
  }

  /** Follows the members of the cluster. Called a few times a second. */
  sweep(nowMs: number): void {
    if (!this.#isNeeded) return;
    const isDue = nowMs >= this.#periodEndsMs;
    if (isDue) {
      this.#periodEndsMs = nowMs + PERIOD_MS;
      this.#told.clear();
    }
    const membersVersion = this.#deps.cluster?.membersVersion;
    if (this.#isLooking || (!isDue && membersVersion === this.#membersVersion)) return;
    this.#membersVersion = membersVersion;
    void this.#findNodes();
  }

  #listedAs(host: string): Reason | undefined {
    if (this.#deny.has(host)) return "denied";
    return this.#allow.isEmpty || this.#allow.has(host) ? undefined : "unlisted";
  }

  #refuse(host: string, reason: Reason): undefined {
    const { environment, audit } = this.#deps;
    this.#refused[reason].add();
    const name = countedAddress(host);
    if (this.#told.has(name) || this.#told.size >= TOLD_MAX) return;
    this.#told.add(name);
    const address = plainAddress(host);
    const message = `a connection was refused: ${REASONS[reason]}`;
    environment.trace.event("warn", "server.limits", message, { address });
    audit?.note({
      category: "login",
      action: "connect",
      principal: { type: "anonymous", name: "", method: "none", connection: 0, address },
      outcome: reason === "denied" || reason === "unlisted" ? "FORBIDDEN" : "RATE_LIMITED",
      details: { reason },
    });
  }

  /** The other nodes, with the hosts at which they are reached. */
  #members(): NodeAddress[] {
    const { cluster, nodeId } = this.#deps;
    const others = cluster?.status().members.filter(({ name }) => name !== nodeId) ?? [];
    return others.map(({ name, address }) => ({ name, address: hostOf(address) }));
  }

  #replicas(): NodeAddress[] {
    const replicas = this.#proxies.isEmpty ? [] : (this.#deps.cluster?.status().replicas ?? []);
    return replicas.map(({ name, address }) => ({
      name,
      address: hostOf(address),
      isReplica: true,
    }));
  }

  #requireNodes(): void {
    this.#nodes = this.#members();
    const [node] = this.#cutOff();
    if (node === undefined) return;
    const message =
      `node ${JSON.stringify(node.name)} of this cluster, at ${node.address}, would be unable to connect: ` +
      `${REASONS[this.#listedAs(node.address)!]}; correct the list, or remove the node from the cluster first`;
    throw protocolError("BAD_OPTION", message, { details: { ...node } });
  }

  #cutOff(): NodeAddress[] {
    return this.#nodes.filter(
      ({ address }) => isAddress(address) && this.#listedAs(address) !== undefined,
    );
  }

  /** One name after the other: the system resolves them on the threads that the disk needs, too. */
  async #findNodes(): Promise<void> {
    const { environment, rules } = this.#deps;
    this.#isLooking = true;
    const nodes: NodeAddress[] = [];
    for (const member of [...this.#members(), ...this.#replicas()]) {
      const { name, address } = member;
      // A node that has just joined lacks the addresses of some members.
      if (address === "" || isAddress(address) || rules?.resolve === undefined) {
        nodes.push(member);
        continue;
      }
      const found = await rules.resolve(address).catch(() => undefined);
      if (found === undefined) nodes.push(...this.#nodes.filter((node) => node.name === name));
      else nodes.push(...found.map((each) => ({ ...member, address: plainAddress(each) })));
    }
    this.#nodes = nodes.filter(({ isReplica }) => isReplica !== true);
    this.#forwarders = new Set(nodes.map(({ address }) => address));
    this.#isLooking = false;
    for (const { name, address } of this.#cutOff()) {
      const message = `a node of this cluster cannot connect: ${REASONS[this.#listedAs(address)!]}`;
      environment.trace.event("error", "server.limits", message, { node: name, address });
    }
  }
}

function hostOf(address: string): string {
  return plainAddress(address.replace(/:\d+$/u, "").replace(/^\[(.*)\]$/u, "$1"));
}

function uncounted(): void {}
