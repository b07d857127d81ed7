import { type Environment } from "@kvs/env";
import {
  type Database,
  ExecutorOperations,
  ExecutorTenants,
  ExecutorUsers,
  type Operations,
  type Tenants,
  TracedExecutor,
  type Users,
} from "@kvs/protocol/internal";
import { explainSocketFailure } from "./client-error.ts";
import { type ClientOptions } from "./client-options.ts";
import { ClientDatabase, type LoginCalls, type OpenClient, openClient } from "./open-client.ts";
import { type Cluster, RemoteCluster } from "./remote-cluster.ts";
import { type RemoteExecutor } from "./remote-executor.ts";

/**
 * Connects to the database that a URL names: `kvs://host:port,host:port/database`, or `kvss://…` for TLS.
 *
 * The client tries each host once, in order, and does not wait for a silent one before it tries the next.
 * Later it reopens lost connections, and requests wait for that until their
 * deadline. In a cluster, requests go to the leader. The nodes report the leader and the members, so one reachable host
 * in the URL is enough. If the URL also names hosts of a standby, the client uses the primary, and follows a promotion.
 *
 * @throws {KvsError} `BAD_URL`, `BAD_DATABASE_NAME`, `BAD_OPTION`; `CONNECTION_FAILED` if no host responds;
 *   `UNAUTHENTICATED`, `PROTOCOL_VERSION`, or another error with which the server refuses the handshake.
 */
export async function connectWith(
  environment: Environment,
  url: string,
  options: ClientOptions = {},
): Promise<ConnectedDatabase> {
  const transport = { explainFailure: explainSocketFailure };
  return new RemoteDatabase(environment, await openClient(environment, url, options, transport));
}

/** A database on a server, or on a cluster. */
export interface ConnectedDatabase extends Database, LoginCalls {
  /** Returns the API for inspecting and managing the cluster's nodes. */
  cluster(): Cluster;
  /** Returns the API for managing users, roles and API keys. */
  users(): Users;
  /** Returns the API for managing tenants. */
  tenants(): Tenants;
  /**
   * Returns the API for inspecting running operations on the leader, or with `directConnection` on
   * the node in the URL.
   */
  operations(): Operations;
}

class RemoteDatabase extends ClientDatabase implements ConnectedDatabase {
  readonly #remote: RemoteExecutor;
  readonly #users: Users;
  readonly #tenants: Tenants;

  constructor(environment: Environment, client: OpenClient) {
    const { tracer } = environment;
    const remote = client.executor;
    const executor = tracer
      ? new TracedExecutor(remote, { tracer, database: client.database, kind: "client" })
      : remote;
    super(environment, client, executor);
    this.#remote = remote;
    this.#users = new ExecutorUsers(environment, executor);
    this.#tenants = new ExecutorTenants(environment, executor);
  }

  tenants(): Tenants {
    return this.#tenants;
  }

  override users(): Users {
    return this.#users;
  }

  operations(): Operations {
    return new ExecutorOperations(this.executor);
  }

  cluster(): Cluster {
    return new RemoteCluster(this.#remote.dispatcher);
  }
}
