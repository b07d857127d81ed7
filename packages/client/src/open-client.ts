import { type Environment } from "@kvs/env";
import {
  type DatabaseExecutor,
  ExecutorDatabase,
  type Identity,
  badArgument,
} from "@kvs/protocol/internal";
import { ClientLogin } from "./client-login.ts";
import { type ClientOptions, resolveClientOptions } from "./client-options.ts";
import { tlsSource } from "./client-tls.ts";
import { parseConnectionUrl } from "./connection-url.ts";
import { Dispatcher } from "./dispatcher.ts";
import type { NodeOptions } from "./node-connections.ts";
import { RemoteExecutor } from "./remote-executor.ts";

/** A client whose first connection is open. */
export interface OpenClient {
  readonly database: string;
  readonly executor: RemoteExecutor;
  /** Creates a dispatcher with its own login. It is not connected yet. */
  readonly newDispatcher: () => Dispatcher;
}

/** The calls that inspect and change a connected database's login. */
export interface LoginCalls {
  /** Returns the identity that the server gave this client on its newest connection. */
  whoami(): Identity;
  /**
   * Ends the current login at once, and logs in with what the `jwt` function returns now. Call it
   * when the user signs in, signs out or changes. See docs/browser.md.
   *
   * Live queries restart for the new user. Pending calls, cursors, change feeds and transactions
   * fail with `LOGIN_CHANGED`.
   *
   * @throws {KvsError} `BAD_OPTION` if `jwt` is not a function; the errors of `connect` if the new
   *   login fails. The client then keeps retrying, and never returns to the earlier login.
   */
  reauthenticate(): Promise<void>;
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
  const newDispatcher = (): Dispatcher =>
    new Dispatcher(environment, {
      target,
      settings,
      tls,
      login: new ClientLogin(environment, target, options, settings.timeoutMs),
      onEvent: options.onEvent,
      ...transport,
    });
  const executor = new RemoteExecutor(newDispatcher());
  await executor.dispatcher.open();
  return { database: target.database, executor, newDispatcher };
}

/** What the databases of `connectWith` and `connectWeb` have in common. */
export class ClientDatabase extends ExecutorDatabase implements LoginCalls {
  readonly #client: OpenClient;

  constructor({ clock, random }: Environment, client: OpenClient, executor: DatabaseExecutor) {
    super(client.database, {
      clock,
      random,
      executor,
      loginEnd: () => client.executor.dispatcher.loginEnd,
      close: () => client.executor.dispatcher.close(),
    });
    this.#client = client;
  }

  whoami(): Identity {
    return this.#client.executor.dispatcher.login.identity;
  }

  async reauthenticate(): Promise<void> {
    const { executor, newDispatcher } = this.#client;
    const earlier = executor.dispatcher;
    earlier.requireOpen();
    if (!earlier.login.hasJwtFunction)
      throw badArgument("jwt", "the option `jwt` must be a function to use reauthenticate");
    executor.dispatcher = newDispatcher();
    await executor.dispatcher.replace(earlier);
  }
}
