import { closestName } from "@kvs/env/internal";
import { serverError } from "../base/server-error.ts";

/** The cluster that a node belongs to, as configured at its start. */
export interface ClusterOptions {
  /** The name of this node in `nodes`. */
  readonly nodeName: string;
  /** If true, a single node takes `nodeName` even though its data directory has another name. Default: false. */
  readonly isRenamed?: boolean;
  /** All nodes, including this one. Every node must be given the same list. */
  readonly nodes: readonly ClusterNode[];
}

/** A node, and where it is reached by clients and by the other nodes. */
export interface ClusterNode {
  readonly name: string;
  /** A host name or IP address; an IPv6 address has no brackets. */
  readonly host: string;
  readonly port: number;
}

/** More nodes than this do not make a cluster safer, only slower. */
const NODES_MAX = 100;
/** The longest node name that reports allow. */
const NAME_LENGTH_MAX = 64;

/**
 * Reads a list of nodes as people write it: `node1=10.0.0.1:5000,node2=10.0.0.2:5000`. A bare
 * `host:port` is its own name; an address of IPv6 is written in brackets.
 *
 * @param nodeName Which of them this node is; may be left out if there is only one.
 * @throws {KvsError} `SERVER_BAD_CLUSTER`: what is wrong, and what to write instead.
 */
export function parseClusterNodes(text: string, nodeName: string | undefined): ClusterOptions {
  const entries = text.split(",").map((entry) => entry.trim());
  if (entries.length > NODES_MAX) {
    throw badCluster(`a cluster can have at most ${NODES_MAX} nodes, but got ${entries.length}`);
  }
  const nodes = entries.map(parseNode);
  requireDistinct(nodes, "name", ({ name }) => name);
  requireDistinct(nodes, "address", ({ host, port }) => addressOf(host.toLowerCase(), port));
  return { nodeName: chooseName(nodes, nodeName), nodes };
}

/** Formats an address as `host:port`, with brackets around an IPv6 address. */
export function addressOf(host: string, port: number): string {
  return `${host.includes(":") ? `[${host}]` : host}:${port}`;
}

function parseNode(entry: string): ClusterNode {
  if (entry === "") {
    throw badCluster(
      "the node list has an empty entry; use name=host:port, with a comma between nodes",
    );
  }
  const at = entry.indexOf("=");
  const name = at === -1 ? entry : entry.slice(0, at).trim();
  const address = at === -1 ? entry : entry.slice(at + 1).trim();
  const { host, port } = parseAddress(address);
  if (at !== -1 && !isName(name)) {
    throw badCluster(
      `invalid node name "${name}": it must have 1 to ${NAME_LENGTH_MAX} letters, digits, "_", "-" or "."`,
    );
  }
  return { name, host, port };
}

/**
 * Reads `host:port`, where a node is reached.
 *
 * @throws {KvsError} `SERVER_BAD_CLUSTER`.
 */
export function parseAddress(address: string): Omit<ClusterNode, "name"> {
  const match = /^(\[[0-9A-Fa-f:.]+\]|[^[\]:\s=]+):(\d+)$/.exec(address);
  if (match === null) {
    throw badCluster(`invalid address "${address}": it must be host:port, such as 10.0.0.1:5000`);
  }
  const [, host = "", digits = ""] = match;
  const port = Number(digits);
  if (port < 1 || port > 65_535) {
    throw badCluster(`invalid port ${digits}: a node's port must be from 1 to 65535`);
  }
  return { host: host.startsWith("[") ? host.slice(1, -1) : host, port };
}

function isName(name: string): boolean {
  return name.length <= NAME_LENGTH_MAX && /^[A-Za-z0-9_.-]+$/.test(name);
}

function requireDistinct(
  nodes: readonly ClusterNode[],
  what: string,
  of: (node: ClusterNode) => string,
): void {
  const seen = new Set<string>();
  for (const node of nodes) {
    const value = of(node);
    if (seen.has(value)) {
      throw badCluster(`two nodes have the ${what} ${value}; each node must have its own`);
    }
    seen.add(value);
  }
}

function chooseName(nodes: readonly ClusterNode[], nodeName: string | undefined): string {
  const names = nodes.map(({ name }) => name);
  if (nodeName === undefined) {
    if (nodes.length === 1) return names[0]!;
    throw badCluster(
      `cannot tell which of the listed nodes this is; set --node-id to one of ${names.join(", ")}`,
    );
  }
  if (names.includes(nodeName)) return nodeName;
  const closest = closestName(nodeName, names);
  const hint =
    closest === undefined ? `the nodes are ${names.join(", ")}` : `did you mean ${closest}?`;
  throw badCluster(`unknown node ${nodeName}; ${hint}`);
}

function badCluster(message: string): Error {
  return serverError("SERVER_BAD_CLUSTER", message);
}
