import { protocolError } from "@kvs/protocol/internal";
import ipaddr from "ipaddr.js";

type Address = ipaddr.IPv4 | ipaddr.IPv6;
/** The first address of a network, and the bits that all its addresses share. */
type Network = readonly [Address, number];

/** Each new socket is compared with every network. */
const NETWORKS_MAX = 1000;
/** The bits before the IPv4 address in `::ffff:10.0.0.1` (RFC 4291, 2.5.5.2). */
const MAPPED_BITS = 96;
/** The longest text of an IPv6 address. */
const ADDRESS_LENGTH_MAX = 45;

/**
 * Networks such as `10.0.0.0/8` and `2001:db8::/32`, or single addresses. An IPv4 address that is mapped into IPv6 counts
 * as IPv4, in the list and in what is looked up: a server that listens on `::` sees its IPv4 clients so.
 */
export class NetworkList {
  readonly #networks: readonly Network[];

  /** @param name Of the option, for messages. @throws {KvsError} `BAD_OPTION` with the entry and its fault. */
  constructor(name: string, entries: readonly string[]) {
    if (!Array.isArray(entries) || entries.length > NETWORKS_MAX) {
      throw protocolError(
        "BAD_OPTION",
        `${name} must be an array of at most ${NETWORKS_MAX} networks`,
      );
    }
    this.#networks = entries.map((entry) => {
      const network = readNetwork(String(entry));
      if (typeof network === "string") throw protocolError("BAD_OPTION", `${name}: ${network}`);
      return network;
    });
  }

  get isEmpty(): boolean {
    return this.#networks.length === 0;
  }

  /** False for a host that is no address. */
  has(host: string): boolean {
    const address = this.isEmpty ? undefined : addressOf(host);
    return this.#networks.some(
      ([first, bits]) => first.kind() === address?.kind() && address.match(first, bits),
    );
  }
}

/** What is wrong with this entry of a list of networks; `undefined` if nothing is. */
export function networkFault(entry: string): string | undefined {
  const network = readNetwork(entry);
  return typeof network === "string" ? network : undefined;
}

export function isAddress(host: string): boolean {
  return addressOf(host) !== undefined;
}

/** One spelling for each address: a listener on `::` sees IPv4 clients as `::ffff:10.0.0.1`. A name stays as it is. */
export function plainAddress(host: string): string {
  return addressOf(host)?.toString() ?? host;
}

/** What a host counts as. One machine can use any address of its IPv6 network, so these count by their first 64 bits. */
export function countedAddress(host: string): string {
  const address = addressOf(host);
  if (address === undefined) return host;
  return address instanceof ipaddr.IPv4 ? address.toString() : `${firstOf(address, 64)}/64`;
}

/** A host as a socket names it, maybe with a zone: `fe80::1%eth0`. */
function addressOf(host: string): Address | undefined {
  const address = readAddress(host.replace(/%.*$/su, ""));
  return isMapped(address) ? address.toIPv4Address() : address;
}

/** The library also takes `10.1` and `010.0.0.1`, as `10.0.0.1` and `8.0.0.1`. In a list these are slips. */
function readAddress(text: string): Address | undefined {
  if (text.length > ADDRESS_LENGTH_MAX || !/^[\d.:a-f]+$/iu.test(text)) return undefined;
  if (!text.includes(":")) {
    return ipaddr.IPv4.isValidFourPartDecimal(text) ? ipaddr.IPv4.parse(text) : undefined;
  }
  const last = text.slice(text.lastIndexOf(":") + 1);
  if (last.includes(".")) {
    if (!ipaddr.IPv4.isValidFourPartDecimal(last)) return undefined;
    if (text === `::${last}`) return readAddress(`::0:${last}`); // the library would take it for mapped
  }
  return ipaddr.IPv6.isValid(text) ? ipaddr.IPv6.parse(text) : undefined;
}

function isMapped(address: Address | undefined): address is ipaddr.IPv6 {
  return address instanceof ipaddr.IPv6 && address.isIPv4MappedAddress();
}

/** The network, or a sentence about its fault. */
function readNetwork(entry: string): Network | string {
  const shown = JSON.stringify(entry.slice(0, 60));
  const [text = "", given, ...rest] = entry.split("/");
  const address = readAddress(text);
  if (address === undefined || rest.length > 0) {
    return `${shown} is not a valid address or network; use a form such as 10.0.0.7, 10.0.0.0/8 or 2001:db8::/32`;
  }
  const bitsMax = 8 * address.toByteArray().length;
  const bits = given === undefined ? bitsMax : /^(?:0|[1-9]\d*)$/u.test(given) ? Number(given) : -1;
  if (bits < 0 || bits > bitsMax) return `in ${shown}, the number after / must be 0 to ${bitsMax}`;
  const first = firstOf(address, bits);
  if (first !== address.toString()) {
    return `${shown} has bits set beyond the first ${bits}; write ${first}/${bits} for the network, or ${text} for the address`;
  }
  return isMapped(address) ? [address.toIPv4Address(), bits - MAPPED_BITS] : [address, bits];
}

/** The first address of the network. */
function firstOf(address: Address, bits: number): string {
  const bytes = address.toByteArray().map((byte, at) => {
    const kept = Math.min(8, Math.max(0, bits - 8 * at));
    return byte & (0xff00 >> kept);
  });
  return ipaddr.fromByteArray(bytes).toString();
}
