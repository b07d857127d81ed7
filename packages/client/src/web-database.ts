import { type Environment } from "@kvs/env";
import { type Database, badArgument, protocolError } from "@kvs/protocol/internal";
import { type ClientOptions } from "./client-options.ts";
import { ClientDatabase, type LoginCalls, openClient } from "./open-client.ts";

/**
 * Options for `connect` over a platform's WebSocket. There is no `tls` option, because the platform
 * handles TLS, and no `compression` option.
 */
export type WebClientOptions = Omit<ClientOptions, "tls" | "compression">;

/** A database on a server or a cluster, without the administration calls. */
export interface WebDatabase extends Database, LoginCalls {}

/** Like `connectWith`, for an environment that connects with a platform's WebSocket. */
export async function connectWeb(
  environment: Environment,
  url: string,
  options: ClientOptions,
): Promise<WebDatabase> {
  // oxlint-disable-next-line typescript/no-unnecessary-condition -- JavaScript may pass null.
  if (options?.tls !== undefined) {
    const message =
      'the web client does not support the option "tls"; for a kvss:// URL, install the CA certificate and any client ' +
      "certificate in the browser or system, or connect from Node.js";
    throw badArgument("tls", message);
  }
  const client = await openClient(environment, url, options, { isWeb: true });
  return new DataOnlyDatabase(environment, client, client.executor);
}

/**
 * A database without the administration calls, which would add 4 KB to every page. The methods
 * exist and throw, since a bundler may give this class to code typed as `ConnectedDatabase`.
 */
class DataOnlyDatabase extends ClientDatabase {
  override users(): never {
    throw notOnWeb("users");
  }

  tenants(): never {
    throw notOnWeb("tenants");
  }

  cluster(): never {
    throw notOnWeb("cluster");
  }

  operations(): never {
    throw notOnWeb("operations");
  }
}

function notOnWeb(method: string): Error {
  const message = `the web client does not support db.${method}(); use the HTTP API under /v1, or connect from Node.js`;
  return protocolError("BAD_OPTION", message);
}
