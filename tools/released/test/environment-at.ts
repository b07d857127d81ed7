import { type Environment } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";

/**
 * The real world a moment after the data were made, so that nothing in them has expired.
 *
 * @param ports Where servers listen now, by where the data say.
 */
export function environmentAt(
  { createdMs }: { readonly createdMs: number },
  ports: ReadonlyMap<number, number> = new Map(),
): Environment {
  const { clock, network, ...environment } = createNodeEnvironment();
  const startedMs = clock.monotonicMs();
  return {
    ...environment,
    clock: {
      monotonicMs: () => clock.monotonicMs(),
      wallMs: () => createdMs + Math.ceil(clock.monotonicMs() - startedMs),
      schedule: (delayMs, action) => clock.schedule(delayMs, action),
      defer: (action) => clock.defer(action),
    },
    network: {
      listen: (options) => network.listen(options),
      request: (url, options) => network.request(url, options),
      connect(url, options) {
        const place = new URL(url);
        place.port = String(ports.get(Number(place.port)) ?? 1); // nobody listens on port 1
        return network.connect(place.href, options);
      },
    },
  };
}
