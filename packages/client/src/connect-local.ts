import { type Connection, type Environment } from "@kvs/env";
import { type DatabaseExecutor } from "@kvs/protocol";
import { type ClientOptions } from "./client-options.ts";
import { openClient } from "./open-client.ts";

export interface LocalClient {
  readonly executor: DatabaseExecutor;
  /** Waits for the pending requests, and closes the connection. */
  close(): Promise<void>;
}

interface LocalTarget {
  readonly database: string;
  /** The address that the server reports for itself, as `host:port`. */
  readonly address: string;
  /** Opens a connection, with its own timeout. A non-retryable error fails the queued requests. */
  readonly dial: () => Promise<Connection>;
}

/**
 * A client of a server on this machine, whose connections the caller opens.
 *
 * @throws {KvsError} what `dial` throws; as `connectWith`.
 */
export async function connectLocal(
  environment: Environment,
  { database, address, dial }: LocalTarget,
  options: ClientOptions,
): Promise<LocalClient> {
  let failure: unknown;
  const network = {
    connect: () =>
      dial().catch((error: unknown) => {
        failure = error;
        throw error;
      }),
    listen: environment.network.listen.bind(environment.network),
    request: environment.network.request.bind(environment.network),
  };
  const url = `kvs://${address}/${encodeURIComponent(database)}`;
  const { executor } = await openClient({ ...environment, network }, url, options, {
    explainFailure(_address, cause) {
      if (cause === failure) throw cause;
      return undefined;
    },
  });
  return { executor, close: () => executor.dispatcher.close() };
}
