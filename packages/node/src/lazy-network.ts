import { type Network, type Trace } from "@kvs/env";
import type { WsNetwork } from "./ws-network.ts";

/** A `WsNetwork` whose code is loaded at its first call: in a bundle, an embedded store then loads neither `ws`, HTTP nor TLS. */
export function lazyNetwork(trace: Trace): Required<Network> {
  let network: WsNetwork | undefined;
  const use = <T>(call: (loaded: WsNetwork) => Promise<T>): Promise<T> =>
    network === undefined
      ? import("./ws-network.ts").then((code) => call((network ??= new code.WsNetwork(trace))))
      : call(network);
  return {
    listen: (options) => use((loaded) => loaded.listen(options)),
    connect: (url, options) => use((loaded) => loaded.connect(url, options)),
    request: (url, options) => use((loaded) => loaded.request(url, options)),
    listenStreams: (options) => use((loaded) => loaded.listenStreams(options)),
    connectStream: (options) => use((loaded) => loaded.connectStream(options)),
  };
}
