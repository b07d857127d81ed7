import { type CredentialOptions } from "./client-login.ts";
import { type ClientEvent } from "./client-event.ts";
import { type TlsOptions } from "./client-tls.ts";
import {
  KnownOptions,
  type ReadOptions,
  REQUEST_TIMEOUT_MS,
  REQUEST_TIMEOUT_MS_MAX,
  badArgument,
  checkFlag,
  checkInteger,
  checkListener,
  describeGiven,
  stalenessOf,
} from "@kvs/protocol/internal";

export const REQUESTS_MAX_DEFAULT = 65_536;

/** Options of `connect`. `consistency` is the default for reads that do not set their own. */
export interface ClientOptions extends ReadOptions, CredentialOptions {
  /**
   * Receives an event when a connection opens or closes, and when the leader changes. Each event is
   * delivered in its own turn of the event loop.
   */
  readonly onEvent?: (event: ClientEvent) => void;
  /** The timeout of a request, including connecting and retries: 1 to 2^31 - 1 milliseconds. Default: 10,000. */
  readonly timeoutMs?: number;
  /**
   * How long `connect` waits for any host to respond, in milliseconds. It is also the timeout of
   * each later connection attempt. Default: 5000.
   */
  readonly connectTimeoutMs?: number;
  /**
   * The number of connections per node, from 1 to 16. Concurrent writes of one key keep their
   * order only with a single connection. Default: 1.
   */
  readonly connections?: number;
  /**
   * Sends linearizable reads to other nodes as well as the leader. Those nodes must check with the
   * leader before they respond, which adds a round trip. Default: false.
   */
  readonly spreadReads?: boolean;
  /**
   * Sends all requests to the node in the URL instead of the leader, for example to get that node's
   * `operations()` and `stats()`. Writes time out unless that node is the leader. Default: false.
   */
  readonly directConnection?: boolean;
  /**
   * The region where the client runs, as in the nodes' `--region`. Reads that any node may serve go
   * to nodes in the client's `zone`, or else in this region. Without a region, they go to the nodes
   * with the shortest round trips. Default: the URL's `region`.
   */
  readonly region?: string | undefined;
  /** The zone where the client runs, as in the nodes' `--zone`. Default: the URL's `zone`. */
  readonly zone?: string | undefined;
  /** The name of this client in the server's log, up to 128 characters. Default: `kvs-client`. */
  readonly name?: string;
  /**
   * The maximum number of pending requests. Further ones fail with `OVERLOADED`. Default: 65,536.
   */
  readonly requestsMax?: number;
  /**
   * The maximum total size of pending requests. Further ones fail with `OVERLOADED`. Default: 256
   * MiB.
   */
  readonly bytesMax?: number;
  /** Compresses long requests and responses if the server agrees. Default: true. */
  readonly compression?: boolean;
  /**
   * The certificates for a `kvss://` URL, or a function that returns them. The function is called
   * for each new connection, so that certificates can be renewed.
   */
  readonly tls?: TlsOptions | (() => TlsOptions) | undefined;
}

/** The options with every default filled in. */
export type ClientSettings = Required<
  Omit<ClientOptions, "onEvent" | "tls" | keyof (ReadOptions & CredentialOptions & ClientLocation)>
> &
  ReadOptions &
  ClientLocation;

type ClientLocation = Pick<ClientOptions, "region" | "zone">;

const CONNECTIONS_MAX = 16;

const CLIENT_OPTIONS: KnownOptions<ClientOptions> = new KnownOptions(
  "connect",
  {
    onEvent: true,
    timeoutMs: true,
    connectTimeoutMs: true,
    connections: true,
    spreadReads: true,
    directConnection: true,
    region: true,
    zone: true,
    name: true,
    requestsMax: true,
    bytesMax: true,
    compression: true,
    tls: true,
    user: true,
    password: true,
    apiKey: true,
    jwt: true,
    setupCode: true,
    allowPlainCredentials: true,
    consistency: true,
    maxStalenessMs: true,
  },
  (name) =>
    name === "database" ? "specify the database in the URL: kvs://host:port/database" : undefined,
);

/** @param inUrl The default location, from the URL. @throws {KvsError} `BAD_OPTION`. */
export function resolveClientOptions(given: ClientOptions, inUrl?: ClientLocation): ClientSettings {
  const options = CLIENT_OPTIONS.read(given);
  const settings: ClientSettings = {
    timeoutMs: options.timeoutMs ?? REQUEST_TIMEOUT_MS,
    connectTimeoutMs: options.connectTimeoutMs ?? 5000,
    connections: options.connections ?? 1,
    spreadReads: options.spreadReads ?? false,
    directConnection: options.directConnection ?? false,
    name: options.name ?? "kvs-client",
    requestsMax: options.requestsMax ?? REQUESTS_MAX_DEFAULT,
    bytesMax: options.bytesMax ?? 256 << 20,
    compression: options.compression ?? true,
  };
  const { consistency, maxStalenessMs } = options;
  stalenessOf({ consistency, maxStalenessMs });
  checkInteger("timeoutMs", settings.timeoutMs, 1, REQUEST_TIMEOUT_MS_MAX);
  checkInteger("connectTimeoutMs", settings.connectTimeoutMs, 1, REQUEST_TIMEOUT_MS_MAX);
  checkInteger("connections", settings.connections, 1, CONNECTIONS_MAX);
  checkInteger("requestsMax", settings.requestsMax, 1, 2 ** 24);
  checkInteger("bytesMax", settings.bytesMax, 1);
  checkListener("onEvent", options.onEvent);
  if (typeof settings.name !== "string") {
    throw badArgument("name", `"name" must be a string, but got ${describeGiven(settings.name)}`);
  }
  checkFlag("compression", settings.compression);
  checkFlag("directConnection", settings.directConnection);
  return { ...settings, consistency, maxStalenessMs, ...resolveLocation(options, inUrl) };
}

function resolveLocation(options: ClientLocation, inUrl: ClientLocation = {}): ClientLocation {
  return {
    region: locationName("region", options.region) ?? inUrl.region,
    zone: locationName("zone", options.zone) ?? inUrl.zone,
  };
}

/** An empty string counts as unset, as on a server, because unset variables often produce one. */
function locationName(option: string, given: unknown): string | undefined {
  if (given === undefined || given === "") return undefined;
  if (typeof given === "string") return given;
  throw badArgument(option, `"${option}" must be a string, but got ${describeGiven(given)}`);
}
