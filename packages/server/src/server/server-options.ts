import { type CompressionMethod, type MemoryBudget, assert, isLoopback } from "@kvs/env/internal";
import {
  type Authorize,
  type CallerLimits,
  type DatabaseProvider,
  type HttpGateway,
  DEFAULT_PORT,
  KnownOptions,
  type ProgramDiagnostics,
} from "@kvs/protocol/internal";
import { type AuditOptions } from "../audit/audit-log.ts";
import { type MetricFamily } from "../base/metrics.ts";
import { type PeerListener } from "../base/peer-listener.ts";
import { serverError } from "../base/server-error.ts";
import { DEFAULT_LIMITS, type ServerLimits } from "../base/server-limits.ts";
import { type NetworkRules } from "../limits/address-gate.ts";
import { type AddressLimits } from "../limits/limiter.ts";
import { type RuledLimits } from "../limits/ruled-limits.ts";
import { type LoginOptions, checkLoginOptions } from "../login/login-options.ts";
import { type ClusterControl } from "../nodes/cluster-control.ts";
import { type HealthProbes } from "../observe/health.ts";
import { type ResourceUsage } from "../observe/node-sample.ts";
import { type NetworkTls } from "../tls/network-tls.ts";
import { type VerifySchedule } from "../verify/schedule.ts";

export interface ServerOptions {
  /** Where databases come from. The server closes what it opened. */
  readonly databases: DatabaseProvider;
  /** Address to listen on. Default: `127.0.0.1`. Beyond loopback it needs `tls` that is required, or `insecure`. */
  readonly host?: string;
  /** 0 to 65535; 0 lets the system choose. Default: 5000. */
  readonly port?: number;
  /** Listen beyond loopback although encryption or login is not required. Default: false. */
  readonly insecure?: boolean;
  /** Default: nothing is encrypted. */
  readonly tls?: NetworkTls | undefined;
  /** How long requests and answers with data are compressed, for clients that offer it. Default: they are not. */
  readonly compression?: CompressionMethod | undefined;
  /** Default: login is needed once there is an account, and beyond loopback without `insecure`. */
  readonly login?: LoginOptions | undefined;
  /** The schedule on which the copies are verified while this node leads. Default: weekly. */
  readonly verify?: VerifySchedule | undefined;
  /**
   * Web pages that may use the server from a browser, such as `https://app.example.com`; `*` stands for
   * all. Default: none. Programs need no permission.
   */
  readonly allowedOrigins?: readonly string[];
  /**
   * Decides about each request of a client; what it does not allow is `FORBIDDEN`. It is not asked about health,
   * metrics, or connections of other nodes. Default: everything is allowed.
   */
  readonly authorize?: Authorize;
  /** Makes the gateway that answers HTTP under `/v1`, at the first such request. Default: there is no HTTP API. */
  readonly httpGateway?: (() => HttpGateway | Promise<HttpGateway>) | undefined;
  /** Reads the files of the web console, at its first visit. The console needs the HTTP API. Default: there is no console. */
  readonly consoleFiles?: (() => Promise<ReadonlyMap<string, Uint8Array>>) | undefined;
  /** Where and what to audit. Default: there is no audit log. */
  readonly audit?: AuditOptions | undefined;
  /** Name of this node in health and handshakes. Default: `node-1`. */
  readonly nodeId?: string;
  /** The version of the hosting program, which `GET /v1/health` and the cluster status report. Default: none. */
  readonly version?: string | undefined;
  /** What clients are told of the cluster. Default: that the server leads a cluster of one. */
  readonly clusterControl?: ClusterControl;
  /** Accepts the connections of other nodes. Default: they are refused. */
  readonly peers?: PeerListener;
  /** Health checks that only the hosting program can make. */
  readonly probes?: HealthProbes;
  /** Metrics that only the hosting program can read, such as those of its process. It is called at each scrape. */
  readonly systemMetrics?: (() => Promise<readonly MetricFamily[]>) | undefined;
  /**
   * What the process uses. It is called every five seconds, for the history of the last hour. A server keeps
   * that history if it has this option or an HTTP API.
   */
  readonly resourceUsage?: (() => ResourceUsage) | undefined;
  /** What `kvsctl diagnose` gets beside the metrics. Every account that may read the metrics can see it. Default: nothing. */
  readonly diagnostics?: (() => ProgramDiagnostics) | undefined;
  readonly limits?: Partial<ServerLimits>;
  /**
   * Of each user, key or subject of a JWT, where its account sets none. The memory of a query also holds for anonymous
   * clients. Default: none.
   */
  readonly callerLimits?: CallerLimits;
  /** Of each caller with the access `ruled`. Default: `DEFAULT_RULED_LIMITS`. */
  readonly ruledLimits?: Partial<RuledLimits>;
  /** Of each address, beside those of the callers there. Default: none. */
  readonly addressLimits?: AddressLimits;
  /** Who may connect. Default: all. */
  readonly networks?: NetworkRules;
}

/** Short requests are not counted one by one: this keeps all of them small beside the budget. */
const SHORT_REQUESTS_SHARE = 1 / 8;

/** The options with every default filled in. */
export interface ServerSettings {
  readonly host: string;
  readonly port: number;
  readonly nodeId: string;
  readonly probes: HealthProbes;
  readonly limits: ServerLimits;
  readonly login: LoginOptions;
  /** Whether other machines reach the server, and `insecure` does not say that they are trusted. */
  readonly isExposed: boolean;
}

const SERVER_OPTIONS: KnownOptions<ServerOptions> = new KnownOptions("Server.start", {
  databases: true,
  host: true,
  port: true,
  insecure: true,
  tls: true,
  compression: true,
  login: true,
  verify: true,
  allowedOrigins: true,
  authorize: true,
  httpGateway: true,
  consoleFiles: true,
  audit: true,
  nodeId: true,
  version: true,
  clusterControl: true,
  peers: true,
  probes: true,
  resourceUsage: true,
  systemMetrics: true,
  diagnostics: true,
  limits: true,
  callerLimits: true,
  ruledLimits: true,
  addressLimits: true,
  networks: true,
});
const LIMITS: KnownOptions<Partial<ServerLimits>> = new KnownOptions(
  "limits",
  Object.fromEntries(Object.keys(DEFAULT_LIMITS).map((name) => [name, true])) as Record<
    keyof ServerLimits,
    true
  >,
);

/**
 * Fills in defaults and checks.
 *
 * @throws {KvsError} `SERVER_INSECURE`, `BAD_OPTION`.
 */
export function resolveOptions(given: ServerOptions, memory?: MemoryBudget): ServerSettings {
  const options = SERVER_OPTIONS.read(given);
  const { host = "127.0.0.1", port = DEFAULT_PORT, nodeId = "node-1", probes = {} } = options;
  const shareBytes = Math.ceil((memory?.limitBytes ?? Infinity) * SHORT_REQUESTS_SHARE);
  const bytesMax = Math.min(DEFAULT_LIMITS.bytesMax, shareBytes);
  const limits: ServerLimits = { ...DEFAULT_LIMITS, bytesMax, ...LIMITS.read(options.limits) };
  for (const limit of Object.values(limits) as number[]) {
    assert(Number.isSafeInteger(limit) && limit > 0, "every limit is a positive integer");
  }
  const login = checkLoginOptions(options.login);
  const isExposed = !isLoopback(host) && options.insecure !== true;
  if (isExposed) refuseExposure(host, options);
  return { host, port, nodeId, probes, limits, login, isExposed };
}

/** @throws {KvsError} `SERVER_INSECURE` unless encryption is required and login is not optional. */
function refuseExposure(host: string, { tls, login }: ServerOptions): void {
  if (login?.mode === "optional") {
    const message =
      `${host} can be reached from other machines, and login is optional: ` +
      "anyone who can reach the port can read and change everything. Listen on 127.0.0.1, or pass --insecure";
    throw serverError("SERVER_INSECURE", message, { details: { host } });
  }
  if (tls?.isRequired !== true) {
    throw serverError(
      "SERVER_INSECURE",
      `${host} can be reached from other machines, and encryption is not required: ` +
        "anyone on the network path can read and change everything. Require TLS, listen on 127.0.0.1, " +
        "or pass --insecure (option `insecure`) if every machine on the network is trusted",
      { details: { host } },
    );
  }
}
