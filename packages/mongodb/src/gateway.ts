import type { Environment } from "@kvs/env";
import type { GatewayHost, GatewayPort } from "@kvs/protocol";
import type { DifferenceListener } from "./commands/differences.ts";
import { Handlers } from "./commands/handlers.ts";
import { CommitDelay } from "./commit-delay.ts";
import { Connection, type GatewayDependencies, OWN } from "./connection.ts";
import { FailPoints } from "./fail-points.ts";
import { Topology } from "./hello.ts";
import type { ServerParameters } from "./parameters.ts";
import { SESSION_COMMANDS, Sessions } from "./sessions/sessions.ts";

export interface GatewayConfig {
  /** `Server.gatewayHost`. The gateway listens on that server's host, with its TLS, logins and limits. */
  readonly host: GatewayHost;
  /** 0 to 65535; 0 lets the system choose. */
  readonly port: number;
  /** `host:port`, at which drivers reach this node. Default: the host of its address in the cluster, and the port in use. */
  readonly address?: string | undefined;
  /**
   * The name of the replica set, the same on all nodes. Default: `kvs`. A single server that has neither this nor an
   * `address` answers as a router, so that drivers keep the address at which they have reached it.
   */
  readonly setName?: string | undefined;
  /**
   * The gateways of this site's standby or primary, each as `host:port`. They are listed as passive members, because a driver
   * forgets every server that its primary does not list, and would not find the other site after a promotion.
   */
  readonly otherSite?: readonly string[] | undefined;
  /**
   * The isolation level of transactions. With `snapshot` only writes of the same document conflict, as in MongoDB. With
   * `serializable`, a transaction also fails if another has changed what it read. Default: `serializable`.
   */
  readonly isolation?: "snapshot" | "serializable" | undefined;
  /** Whether the collections that drivers create keep their documents in the order of insertion. Default: true. */
  readonly insertionOrder?: boolean | undefined;
  /** How long a write of a busy gateway may wait for others to share its commit. With 0, none waits. Default: 2. */
  readonly commitDelayMs?: number | undefined;
  /** Whether administrators may make commands fail, by `configureFailPoint`. For tests only. Default: false. */
  readonly testCommands?: boolean | undefined;
  /** For tests only: with them, administrators may use `setParameter`. Default: the gateway has no such command. */
  readonly parameters?: ServerParameters | undefined;
  /** For tests only: is told of each command that KVS accepts and MongoDB is known to refuse. */
  readonly onDifference?: DifferenceListener | undefined;
}

/**
 * Serves a server's databases to MongoDB's drivers, until it or the server is closed.
 *
 * @example
 * ```ts
 * const gateway = await Gateway.start(environment, { host: server.gatewayHost, port: 27017 });
 * // … drivers connect to mongodb://127.0.0.1:27017
 * await server.close();
 * ```
 */
export class Gateway implements AsyncDisposable {
  readonly #port: GatewayPort;

  private constructor(port: GatewayPort) {
    this.#port = port;
  }

  /** @throws {KvsError} as `GatewayHost.open`. Nothing is left open. */
  static async start(environment: Environment, options: GatewayConfig): Promise<Gateway> {
    const ofTests = options.testCommands === true ? ["configureFailPoint"] : [];
    const otherNames = [...OWN, ...SESSION_COMMANDS, ...ofTests];
    const handlers = new Handlers(environment, {
      topology: () => topology(),
      connections: () => port?.connections(),
      port: () => port,
      parameters: options.parameters,
      onDifference: options.onDifference,
      otherNames,
    });
    const known = new Topology(environment, options);
    const { isolation, insertionOrder = true } = options;
    const sessions = new Sessions(environment, handlers, () => known.cluster, {
      isolation,
      insertionOrder,
    });
    let port: GatewayPort | undefined;
    const topology = (): Topology => {
      if (port !== undefined) known.update(port.cluster());
      return known;
    };
    const failPoints =
      options.testCommands === true ? new FailPoints(environment, handlers) : undefined;
    const commitDelay = new CommitDelay(environment.clock, options.commitDelayMs);
    const deps: GatewayDependencies = {
      environment,
      handlers,
      sessions,
      commitDelay,
      failPoints,
      topology,
    };
    const closed = async (): Promise<void> => {
      await sessions.close();
      await handlers.close();
    };
    try {
      port = await options.host.open({
        name: "mongodb",
        port: options.port,
        address: options.address,
        commonDatabase: "admin",
        serve: (client) => new Connection(deps, client).serve(),
        changed: topology,
        closed,
      });
    } catch (error) {
      await closed();
      throw error;
    }
    topology(); // for a command that comes before any `hello`
    return new Gateway(port);
  }

  /** The port in use. */
  get port(): number {
    return this.#port.port;
  }

  /** Waits for the commands under way, then ends connections, cursors and transactions. A second call waits for the first. */
  close(): Promise<void> {
    return this.#port.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
