import { lookup } from "node:dns/promises";
import { QUERY_MEMORY_BYTES_MIN } from "@kvs/protocol/internal";
import {
  DEFAULT_LIMITS,
  DEFAULT_RULED_LIMITS,
  type ServerOptions,
  networkFault,
} from "@kvs/server/internal";
import * as z from "zod/mini";
import { duration, itemsOf, size, whole } from "./setting-schemas.ts";
import type { Setting } from "./settings.ts";

/** Who may connect, and how much each may use. Times are in milliseconds; a limit of 0 is none. */
export interface LimitConfig {
  /** Addresses and networks, with commas between them; "" for all. */
  readonly networkAllow?: string;
  /** The same; "" for none. */
  readonly networkDeny?: string;
  /** The same; "" for none. */
  readonly trustedProxies?: string;
  readonly limitUserRequests?: number;
  readonly limitUserBytes?: number;
  readonly limitUserConnections?: number;
  readonly limitRuledRequests?: number;
  readonly limitRuledBytes?: number;
  readonly limitRuledConnections?: number;
  readonly limitRuledQueryTime?: number;
  readonly limitRuledWriteSize?: number;
  readonly limitRuledWritePerDay?: number;
  readonly limitRuledLiveQueries?: number;
  readonly limitRuledTransactions?: number;
  readonly limitRuledLifetime?: number;
  readonly limitAddressRequests?: number;
  readonly limitAddressBytes?: number;
  readonly limitAddressConnections?: number;
  readonly limitQueryMemory?: number;
  readonly limitConnections?: number;
  readonly handshakeTimeout?: number;
  readonly idleTimeout?: number;
  readonly slowSenderTimeout?: number;
  readonly slowReaderTimeout?: number;
  readonly transactionTimeout?: number;
}

const HOUR_MS = 3_600_000;
const CONNECTIONS_MAX = 1_000_000;
const REQUESTS = { value: "number", schema: whole(0, 1_000_000_000), fallback: 0 };
const BYTES = { value: "size", schema: size(0, 2 ** 40), fallback: 0 };
const CONNECTIONS = { value: "number", schema: whole(0, CONNECTIONS_MAX), fallback: 0 };
const NETWORKS = { value: "list", schema: networks(), fallback: "" };
/** Clients send a heartbeat after five silent seconds, and look once a second. */
const IDLE_MS_MIN = 10_000;

export const LIMIT_SETTINGS: {
  readonly [Name in keyof LimitConfig]-?: Setting<Required<LimitConfig>[Name]>;
} = {
  networkAllow: row(
    "network.allow",
    "network-allow",
    { ...NETWORKS, manual: "limits.md#lists-of-networks" },
    "allow only these networks: 10.0.0.0/8,…",
  ),
  networkDeny: row("network.deny", "network-deny", NETWORKS, "reject these networks"),
  trustedProxies: row(
    "network.trusted_proxies",
    "trusted-proxies",
    { ...NETWORKS, manual: "proxy.md" },
    "addresses and networks of reverse proxies",
  ),
  limitUserRequests: row(
    "limits.user.requests_per_second",
    "limit-user-requests",
    REQUESTS,
    "request rate per account",
  ),
  limitUserBytes: row(
    "limits.user.bytes_per_second",
    "limit-user-bytes",
    BYTES,
    "traffic per account",
  ),
  limitUserConnections: row(
    "limits.user.connections",
    "limit-user-connections",
    CONNECTIONS,
    "connections per account",
  ),
  limitRuledRequests: row(
    "limits.ruled.requests_per_second",
    "limit-ruled-requests",
    {
      ...REQUESTS,
      fallback: DEFAULT_RULED_LIMITS.requestsPerSecond,
      manual: "limits.md#ruled-callers",
    },
    "request rate per ruled caller",
  ),
  limitRuledBytes: row(
    "limits.ruled.bytes_per_second",
    "limit-ruled-bytes",
    { ...BYTES, fallback: DEFAULT_RULED_LIMITS.bytesPerSecond },
    "traffic per ruled caller",
  ),
  limitRuledConnections: row(
    "limits.ruled.connections",
    "limit-ruled-connections",
    { ...CONNECTIONS, fallback: DEFAULT_RULED_LIMITS.connections },
    "connections per ruled caller",
  ),
  limitRuledQueryTime: row(
    "limits.ruled.query_time",
    "limit-ruled-query-time",
    time(0, DEFAULT_RULED_LIMITS.queryMs),
    "duration of one request",
  ),
  limitRuledWriteSize: row(
    "limits.ruled.write_size",
    "limit-ruled-write-size",
    { ...BYTES, fallback: DEFAULT_RULED_LIMITS.writeBytes },
    "size of one write or transaction",
  ),
  limitRuledWritePerDay: row(
    "limits.ruled.write_per_day",
    "limit-ruled-write-per-day",
    { ...BYTES, manual: "limits.md#stored-bytes" },
    "bytes stored per UTC day",
  ),
  limitRuledLiveQueries: row(
    "limits.ruled.live_queries",
    "limit-ruled-live-queries",
    { ...REQUESTS, fallback: DEFAULT_RULED_LIMITS.liveQueries },
    "live queries and change feeds",
  ),
  limitRuledTransactions: row(
    "limits.ruled.transactions",
    "limit-ruled-transactions",
    { ...REQUESTS, fallback: DEFAULT_RULED_LIMITS.transactions },
    "open transactions",
  ),
  limitRuledLifetime: row(
    "limits.ruled.lifetime",
    "limit-ruled-lifetime",
    time(0, DEFAULT_RULED_LIMITS.lifetimeMs),
    "age of a transaction or cursor",
  ),
  limitAddressRequests: row(
    "limits.address.requests_per_second",
    "limit-address-requests",
    REQUESTS,
    "request rate per client address",
  ),
  limitAddressBytes: row(
    "limits.address.bytes_per_second",
    "limit-address-bytes",
    BYTES,
    "traffic per client address",
  ),
  limitAddressConnections: row(
    "limits.address.connections",
    "limit-address-connections",
    CONNECTIONS,
    "connections per client address",
  ),
  limitQueryMemory: row(
    "limits.query_memory",
    "limit-query-memory",
    { ...BYTES, schema: queryMemory(), manual: "limits.md#memory-of-a-query" },
    "memory of one query; 0: half of the request memory",
  ),
  limitConnections: row(
    "limits.connections",
    "limit-connections",
    {
      value: "number",
      schema: whole(1, CONNECTIONS_MAX),
      fallback: DEFAULT_LIMITS.connectionsMax,
      manual: "limits.md#connections",
    },
    "total connections from clients and nodes",
  ),
  handshakeTimeout: row(
    "limits.handshake_timeout",
    "handshake-timeout",
    time(100, DEFAULT_LIMITS.handshakeTimeoutMs),
    "time for each step of connecting; triple for a whole HTTP exchange",
  ),
  idleTimeout: row(
    "limits.idle_timeout",
    "idle-timeout",
    time(IDLE_MS_MIN, DEFAULT_LIMITS.idleTimeoutMs),
    "time without a request or heartbeat; HTTP gets 15s more",
  ),
  slowSenderTimeout: row(
    "limits.slow_sender_timeout",
    "slow-sender-timeout",
    time(1000, DEFAULT_LIMITS.frameTimeoutMs),
    "time to send each 64 KB of a request",
  ),
  slowReaderTimeout: row(
    "limits.slow_reader_timeout",
    "slow-reader-timeout",
    time(1000, DEFAULT_LIMITS.slowReaderMs),
    "time that a client may leave responses unread",
  ),
  transactionTimeout: row(
    "limits.transaction_timeout",
    "transaction-timeout",
    time(1000, DEFAULT_LIMITS.transactionTimeoutMsMax),
    "longest time that a transaction may be idle",
  ),
};

/** The options of a server that these settings stand for. */
export function limitOptions(
  config: LimitConfig,
): Required<
  Pick<ServerOptions, "limits" | "callerLimits" | "ruledLimits" | "addressLimits" | "networks">
> {
  // A program may have written its configuration before a setting existed.
  const valueOf = <Name extends keyof LimitConfig>(name: Name): Required<LimitConfig>[Name] =>
    (config[name] ?? LIMIT_SETTINGS[name].fallback) as Required<LimitConfig>[Name];
  return {
    limits: {
      connectionsMax: valueOf("limitConnections"),
      handshakeTimeoutMs: valueOf("handshakeTimeout"),
      idleTimeoutMs: valueOf("idleTimeout"),
      frameTimeoutMs: valueOf("slowSenderTimeout"),
      slowReaderMs: valueOf("slowReaderTimeout"),
      transactionTimeoutMsMax: valueOf("transactionTimeout"),
    },
    callerLimits: {
      requestsPerSecond: valueOf("limitUserRequests"),
      bytesPerSecond: valueOf("limitUserBytes"),
      connections: valueOf("limitUserConnections"),
      queryMemoryBytes: valueOf("limitQueryMemory"),
    },
    ruledLimits: {
      requestsPerSecond: valueOf("limitRuledRequests"),
      bytesPerSecond: valueOf("limitRuledBytes"),
      connections: valueOf("limitRuledConnections"),
      queryMs: valueOf("limitRuledQueryTime"),
      writeBytes: valueOf("limitRuledWriteSize"),
      writeBytesPerDay: valueOf("limitRuledWritePerDay"),
      liveQueries: valueOf("limitRuledLiveQueries"),
      transactions: valueOf("limitRuledTransactions"),
      lifetimeMs: valueOf("limitRuledLifetime"),
    },
    addressLimits: {
      requestsPerSecond: valueOf("limitAddressRequests"),
      bytesPerSecond: valueOf("limitAddressBytes"),
      connections: valueOf("limitAddressConnections"),
    },
    networks: {
      allow: itemsOf(valueOf("networkAllow")),
      deny: itemsOf(valueOf("networkDeny")),
      proxies: itemsOf(valueOf("trustedProxies")),
      resolve: async (name) => (await lookup(name, { all: true })).map(({ address }) => address),
    },
  };
}

/** What the value of a setting is called in the help, which values there are, and the default. */
interface Values<Value> extends Pick<Setting<Value>, "schema" | "fallback" | "manual"> {
  readonly value: string;
}

function row<Value>(
  path: string,
  name: string,
  { value, ...values }: Values<Value>,
  description: string,
): Setting<Value> {
  const variable = `KVS_${name.toUpperCase().replaceAll("-", "_")}`;
  return { path, variable, flag: `--${name} <${value}>`, description, ...values };
}

function time(leastMs: number, fallback: number): Values<number> {
  return { value: "time", schema: duration(leastMs, 24 * HOUR_MS), fallback };
}

function queryMemory(): z.ZodMiniType<number> {
  const isGood = (bytes: number): boolean => bytes === 0 || bytes >= QUERY_MEMORY_BYTES_MIN;
  return size(0, 2 ** 40).check(z.refine(isGood, "must be 0 or at least 1MB"));
}

/** A list in YAML, or a text with commas. */
function networks(): z.ZodMiniType<string> {
  return z.transform((value: unknown, context) => {
    const entries = Array.isArray(value) ? value.map(String) : itemsOf(String(value));
    for (const entry of entries) {
      const fault = networkFault(entry);
      if (fault === undefined) continue;
      context.issues.push({ code: "custom", message: `is invalid: ${fault}`, input: value });
    }
    return entries.join(",");
  });
}
