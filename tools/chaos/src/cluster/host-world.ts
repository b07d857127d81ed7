import { type Environment } from "@kvs/env";
import { type NodeEnvironmentOptions, createNodeEnvironment } from "@kvs/node";
import { LOOPBACK } from "./delaying-proxy.ts";
import { type Detours } from "./wires.ts";

/** What is particular about the world of one host. */
export interface HostSettings {
  readonly detours: Detours;
}

/** The real world, in which the nodes of a cluster are reached through proxies. */
export function openWorld({ detours }: HostSettings, world?: NodeEnvironmentOptions): Environment {
  const environment = createNodeEnvironment(world);
  const { network } = environment;
  const detour = (url: string): string => {
    const target = new URL(url);
    const port = detours[target.host];
    if (port !== undefined) target.host = `${LOOPBACK}:${port}`;
    return target.href;
  };
  return {
    ...environment,
    network: {
      listen: (options) => network.listen(options),
      connect: (url, options) => network.connect(detour(url), options),
      request: (url, options) => network.request(detour(url), options),
    },
  };
}
