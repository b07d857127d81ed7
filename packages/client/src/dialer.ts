import { type Environment, type KvsError } from "@kvs/env";
import { type Channel, type ChannelHandlers, type ChannelTarget, openChannel } from "./channel.ts";
import { type ClientLogin, type LoginSteps } from "./client-login.ts";
import { type HostAddress, describeHost } from "./connection-url.ts";
import type { NodeOptions } from "./node-connections.ts";

/** The most dead connections reported in one handshake. Losing more than that has another cause. */
const REPLACED_MAX = 16;
const SHORT_TIMEOUT_MS = 1000;

/** The part of a `ChannelTarget` that is the same for all connections of a client. */
type CommonTarget = Omit<
  ChannelTarget,
  "address" | "login" | "timeoutMs" | "replaces" | "suspects"
>;

/**
 * Opens connections to nodes, and tells each node which earlier ones are dead. The node cannot detect that, and would
 * keep their transactions and locks until they time out.
 */
export class Dialer {
  /** The timeout of an attempt to connect when there are other nodes to try. */
  readonly shortTimeoutMs: number;
  readonly #environment: Environment;
  readonly #login: ClientLogin;
  readonly #common: CommonTarget;
  /**
   * The shortest timeout of an attempt. A browser delays a new WebSocket for seconds after others
   * have failed (RFC 6455, section 7.2.3). An attempt that times out sooner is one more failure, so
   * a page with a cluster's short timeouts might never connect again.
   */
  readonly #timeoutMinMs: number;
  /** Ids of connections that broke, by address. */
  readonly #broken = new Map<string, readonly string[]>();

  constructor(environment: Environment, options: NodeOptions) {
    const { target, tls, login, settings, isWeb = false, explainFailure } = options;
    this.#environment = environment;
    this.#login = login;
    this.#timeoutMinMs = isWeb ? settings.connectTimeoutMs : 0;
    this.shortTimeoutMs = Math.min(settings.connectTimeoutMs, isWeb ? Infinity : SHORT_TIMEOUT_MS);
    this.#common = {
      tls,
      database: target.database,
      clientName: settings.name,
      mayCompress: settings.compression && !isWeb,
      // The other half of the timeout is left for a second attempt.
      unseenFrameMs: isWeb ? settings.timeoutMs / 2 : 0,
      explainFailure,
    };
  }

  /** @throws {KvsError} as `openChannel` and `ClientLogin.attempt`. */
  async dial(
    address: HostAddress,
    patienceMs: number,
    handlers: ChannelHandlers,
    { suspects = [], race }: Partial<Pick<ChannelTarget, "suspects" | "race">> = {},
  ): Promise<Channel> {
    const timeoutMs = race ? patienceMs : Math.max(patienceMs, this.#timeoutMinMs);
    const name = describeHost(address);
    const replaces = this.#broken.get(name) ?? [];
    const target = { ...this.#common, address, timeoutMs, replaces, suspects, race };
    const onLost = (lost: Channel, cause: KvsError): void => {
      if (lost.isBroken) this.#noteBroken(name, lost.connectionId);
      handlers.onLost(lost, cause);
    };
    const open = (login: LoginSteps): Promise<Channel> =>
      openChannel(this.#environment, { ...target, login }, { ...handlers, onLost });
    const channel = await this.#login.attempt(address, open);
    const unreported = (this.#broken.get(name) ?? []).filter((id) => !replaces.includes(id));
    if (unreported.length > 0) this.#broken.set(name, unreported);
    else this.#broken.delete(name);
    return channel;
  }

  #noteBroken(name: string, id: string | undefined): void {
    if (id === undefined) return;
    this.#broken.set(name, [...(this.#broken.get(name) ?? []), id].slice(-REPLACED_MAX));
  }
}
