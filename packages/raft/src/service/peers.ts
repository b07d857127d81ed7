/**
 * Where the other nodes are, and whether they can be reached.
 *
 * An address comes from three sources. The node file has what was known at the last start, and the member table what the
 * group has agreed on. A peer's own greeting wins over both, because a node that has moved must be reachable before it can
 * commit its new address.
 */
import { type Environment, ignoreFailure } from "@kvs/env/internal";

import { MEMBERS_MAX } from "../core/configuration.ts";
import { type NodeId } from "../core/ids.ts";
import { NetworkTransport, NO_RESPONSE } from "../driver/network-transport.ts";
import { type TableContent } from "./member-table.ts";
import { type NodeFile } from "./node-file.ts";
import { type ServiceSettings } from "./options.ts";

export class Peers {
  readonly transport: NetworkTransport;
  readonly #settings: ServiceSettings;
  readonly #file: NodeFile;
  /** What each peer said in its last greeting. */
  readonly #greetings = new Map<NodeId, { readonly cluster: number; readonly address: string }>();
  /** The problems that were logged last. */
  readonly #reported = new Map<NodeId, string>();

  constructor(environment: Environment, settings: ServiceSettings, file: NodeFile) {
    const { self, tls } = settings;
    this.#settings = settings;
    this.#file = file;
    this.transport = new NetworkTransport(environment, {
      self,
      cluster: this.cluster,
      ...(tls !== undefined && { clientTls: tls }),
      origin: () => this.origin,
      ownAddress: () => this.ownAddress,
      addressOf: (node) => {
        const address = this.addressOf(node);
        return address && `${tls === undefined ? "ws" : "wss"}://${address}/`;
      },
      greeted: (cluster, address, peer) => this.#greeted(peer, { cluster, address }),
    });
  }

  get cluster(): number {
    return this.#file.content.cluster;
  }

  get origin(): number {
    return this.#file.content.origin;
  }

  get ownAddress(): string {
    return this.#settings.address;
  }

  /** All known nodes, this one included. */
  get addresses(): Map<NodeId, string> {
    const ids = [this.#settings.self, ...this.#file.content.addresses.keys()];
    return new Map(ids.map((node) => [node, this.addressOf(node)!]));
  }

  addressOf(node: NodeId): string | undefined {
    if (node === this.#settings.self) return this.ownAddress;
    const greeting = this.#greetings.get(node);
    if (greeting?.cluster === this.cluster) return greeting.address;
    return this.#file.content.addresses.get(node);
  }

  /** Why a node is unreachable; `undefined` if no problem is known. */
  problemWith(node: NodeId): string | undefined {
    const problem = this.transport.problemWith(node);
    if (problem === undefined) return undefined;
    const isForeign = (this.#greetings.get(node)?.cluster ?? this.cluster) !== this.cluster;
    if (isForeign)
      return "it belongs to another group; all initial nodes must be started with the same `members`";
    if (problem.startsWith("NET_REJECTED"))
      return "its port refuses Raft connections; check the address, and that either all nodes use TLS or none do";
    if (!problem.startsWith(NO_RESPONSE)) return problem;
    return `${NO_RESPONSE}; check that it is running with the option self: ${node}, and can reach ${this.ownAddress}`;
  }

  /**
   * Stores the addresses and the origin of the member table.
   *
   * @param isCurrent Whether the node has caught up. Until then the table may be older than the file, and only adds to it.
   */
  learn({ records, removed, origin }: TableContent, isCurrent: boolean): void {
    const known = this.#file.content.addresses;
    const addresses = new Map(known);
    for (const [node, { address }] of records)
      if (isCurrent || !known.has(node)) addresses.set(node, address);
    for (const node of removed) addresses.delete(node);
    const isSame =
      addresses.size === known.size &&
      [...addresses].every(([node, address]) => known.get(node) === address);
    // After a failed write the node still learns these addresses from its log, or from greetings.
    if (!isSame || (this.origin === 0 && origin !== 0))
      this.#file.update({ addresses, origin: this.origin || origin }).catch(ignoreFailure);
  }

  /**
   * Keeps a connection to every known node. Raft alone would not connect two followers, so one of them might not know the
   * other's address when it needs its vote.
   *
   * @returns Log lines for the nodes whose reachability has changed since the last call.
   */
  greetAll(): ["info" | "warn", string][] {
    const lines: ["info" | "warn", string][] = [];
    for (const [node, address] of this.addresses) {
      if (node === this.#settings.self) continue;
      const problem = this.problemWith(node);
      if (problem !== undefined && problem !== this.#reported.get(node)) {
        lines.push(["warn", `node ${node} at ${address} is unreachable: ${problem}`]);
        this.#reported.set(node, problem);
      } else if (problem === undefined && this.#reported.delete(node)) {
        lines.push(["info", `node ${node} at ${address} is reachable again`]);
      }
      this.transport.send(node, []);
    }
    return lines;
  }

  #greeted(peer: NodeId, greeting: { readonly cluster: number; readonly address: string }): void {
    // A node of another group may have the id of a connected member.
    const isConnected = this.transport.problemWith(peer) === undefined;
    if (greeting.cluster !== this.cluster && isConnected) return;
    if (this.#greetings.size >= 2 * MEMBERS_MAX) this.#greetings.clear();
    this.#greetings.set(peer, greeting);
    // The peer counts this node as silent until it is greeted in return.
    if (greeting.cluster === this.cluster && peer !== this.#settings.self)
      this.transport.send(peer, []);
  }
}
