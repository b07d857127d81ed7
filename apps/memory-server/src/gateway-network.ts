import {
  type Connection,
  type Environment,
  type HttpResponse,
  type Listener,
  type Network,
  type StreamListenOptions,
  isKvsError,
  sleep,
} from "@kvs/env";

/** A driver begins to watch a server 500 ms after its first `hello` (`minHeartbeatFrequencyMS`). */
const UNWATCHED_MS = 600;
const POLL_MS = 2;

/** A network in which only the gateway gets a port: nobody has asked for one that speaks the protocol of KVS. */
export class GatewayNetwork implements Network {
  /** For the next port. If false, a port that is taken is replaced by a free one. */
  isPortFixed = false;
  readonly #real: Environment;
  readonly #host: string;
  #socketCount = 0;
  #lastSocketMs = 0;

  constructor(real: Environment, host: string) {
    this.#real = real;
    this.#host = host;
  }

  listen(): Promise<Listener> {
    return Promise.resolve({ port: 0, close: () => Promise.resolve() });
  }

  connect(...call: Parameters<Network["connect"]>): Promise<Connection> {
    return this.#real.network.connect(...call);
  }

  request(...call: Parameters<Network["request"]>): Promise<HttpResponse> {
    return this.#real.network.request(...call);
  }

  async listenStreams(given: StreamListenOptions): Promise<Listener> {
    const { network, clock } = this.#real;
    const admitSocket = (): (() => void) => {
      this.#socketCount++;
      this.#lastSocketMs = clock.monotonicMs();
      return () => void this.#socketCount--;
    };
    const options = { ...given, host: this.#host, admitSocket };
    try {
      return await network.listenStreams!(options);
    } catch (error) {
      if (this.isPortFixed || !isKvsError(error, "NET_ADDRESS_IN_USE")) throw error;
      return network.listenStreams!({ ...options, port: 0 });
    }
  }

  /**
   * Resolves once each driver has left, or would notice that the server stops. One that has not noticed may look for the
   * server for 30 s when it is closed, to end its sessions.
   */
  async untilWatched(): Promise<void> {
    const { clock } = this.#real;
    const deadlineMs = this.#lastSocketMs + UNWATCHED_MS;
    while (this.#socketCount > 0 && clock.monotonicMs() < deadlineMs) await sleep(clock, POLL_MS);
  }
}
