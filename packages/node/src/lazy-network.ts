import { type Network, type Trace } from "@kvs/env";
import type { WsNetwork } from "./ws-network.ts";

/** A `WsNetwork` whose code is loaded at its first call: an embedded store needs neither `ws`, HTTP nor TLS in its memory. */
export function lazyNetwork(trace: Trace): Required<Network> {
  let loading: Promise<WsNetwork> | undefined;
  const load = (): Promise<WsNetwork> =>
    (loading ??= import("./ws-network.ts").then((module) => new module.WsNetwork(trace)));
  return {
    listen: async (options) => (await load()).listen(options),
    connect: async (url, options) => (await load()).connect(url, options),
    request: async (url, options) => (await load()).request(url, options),
    listenStreams: async (options) => (await load()).listenStreams(options),
    connectStream: async (options) => (await load()).connectStream(options),
  };
}
