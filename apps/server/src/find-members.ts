import { type LookupAddress, type SrvRecord } from "node:dns";
import { lookup, resolveSrv } from "node:dns/promises";
import { isIP } from "node:net";
import { KvsError } from "@kvs/env";
import { addressOf, parseAddress } from "@kvs/server/internal";

/** As many as a cluster has nodes. */
const MEMBERS_MAX = 100;

/** What names are looked up with. */
export interface Resolver {
  readonly addresses: (name: string) => Promise<readonly Pick<LookupAddress, "address">[]>;
  readonly services: (
    name: string,
  ) => Promise<readonly Pick<SrvRecord, "name" | "port" | "priority">[]>;
}

const SYSTEM: Resolver = {
  addresses: (name) => lookup(name, { all: true }),
  services: (name) => resolveSrv(name),
};

/**
 * The addresses that a list stands for: `host:port` for every address that the host has, and a name without a
 * port for the services that its SRV records name.
 *
 * @throws {KvsError} `NET_UNREACHABLE` if no name of the list is known; `SERVER_BAD_CLUSTER`.
 */
export async function findMembers(list: string, resolver: Resolver = SYSTEM): Promise<string[]> {
  const names = list.split(",").map((name) => name.trim());
  const found = await Promise.allSettled(names.map((name) => find(name, resolver)));
  const members = found.flatMap((each) => (each.status === "fulfilled" ? each.value : []));
  if (members.length > 0) return [...new Set(members)].slice(0, MEMBERS_MAX);
  for (const each of found)
    if (each.status === "rejected" && each.reason instanceof KvsError) throw each.reason;
  const message = `no cluster members found for ${list}; use host:port, or a name that has SRV records`;
  const details = { members: list };
  throw new KvsError("NET_UNREACHABLE", message, { outcome: "none", retryable: true, details });
}

async function find(name: string, resolver: Resolver): Promise<string[]> {
  if (/:\d+$/.test(name)) {
    const { host, port } = parseAddress(name);
    if (isIP(host) !== 0) return [addressOf(host, port)];
    const addresses = await resolver.addresses(host);
    return addresses.map(({ address }) => addressOf(address, port));
  }
  const services = await resolver.services(name);
  return services
    .toSorted((a, b) => a.priority - b.priority)
    .map((service) => addressOf(service.name, service.port));
}
