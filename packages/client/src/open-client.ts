import { type Environment } from "@kvs/env";
import { type DatabaseExecutor, ExecutorDatabase, type Identity } from "@kvs/protocol";
import { ClientLogin } from "./client-login.ts";
import { type ClientOptions, resolveClientOptions } from "./client-options.ts";
import { tlsSource } from "./client-tls.ts";
import { parseConnectionUrl } from "./connection-url.ts";
import { Dispatcher } from "./dispatcher.ts";
import type { NodeOptions } from "./node-connections.ts";

/** A client whose first connection is open. */
export interface OpenClient {
  readonly database: string;
  readonly dispatcher: Dispatcher;
  readonly login: ClientLogin;
}

/** @throws {KvsError} as `connectWith`. */
export async function openClient(
  environment: Environment,
  url: string,
  options: ClientOptions,
  transport: Pick<NodeOptions, "isWeb" | "explainFailure">,
): Promise<OpenClient> {
  const target = parseConnectionUrl(url);
  const settings = resolveClientOptions(options, target);
  const tls = tlsSource(target.isEncrypted, options.tls);
  const login = new ClientLogin(environment, target, options, settings.timeoutMs);
  const dispatcher = new Dispatcher(environment, {
    target,
    settings,
    tls,
    login,
    onEvent: options.onEvent,
    ...transport,
  });
  await dispatcher.open();
  return { database: target.database, dispatcher, login };
}

/** What the databases of `connectWith` and `connectWeb` have in common. */
export class ClientDatabase extends ExecutorDatabase {
  readonly #login: ClientLogin;

  constructor({ clock, random }: Environment, client: OpenClient, executor: DatabaseExecutor) {
    const { database, dispatcher, login } = client;
    super(database, { clock, random, executor, close: () => dispatcher.close() });
    this.#login = login;
  }

  whoami(): Identity {
    return this.#login.identity;
  }
}
