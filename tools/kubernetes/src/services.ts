import { type Server, type Socket, connect, createServer } from "node:net";
import type { V1Endpoint, V1EndpointSlice, V1Service } from "@kubernetes/client-node";
import { type Api, repeat, report } from "./api.ts";
import { DOMAIN } from "./network.ts";
import { run } from "./run.ts";

/** The names and addresses of Services. The real controller decides which pods are their endpoints. */
export class Services {
  readonly #services: ReadonlyMap<string, V1Service>;
  readonly #slices: ReadonlyMap<string, V1EndpointSlice>;
  /** By the Service's id and port. */
  readonly #proxies = new Map<string, Server>();
  #connectionCount = 0;

  private constructor(
    services: ReadonlyMap<string, V1Service>,
    slices: ReadonlyMap<string, V1EndpointSlice>,
  ) {
    this.#services = services;
    this.#slices = slices;
  }

  static async start(api: Api): Promise<Services> {
    const services = new Services(
      await api.watch("/api/v1/services"),
      await api.watch("/apis/discovery.k8s.io/v1/endpointslices"),
    );
    repeat(() => services.#updateProxies());
    return services;
  }

  /** Resolves `[HOST.]SERVICE.NAMESPACE.svc.cluster.local`. */
  addressesOf(name: string): string[] {
    const suffix = `.svc.${DOMAIN}`;
    if (!name.endsWith(suffix)) return [];
    const [namespace, serviceName, host, more] = name
      .slice(0, -suffix.length)
      .split(".")
      .toReversed();
    const service = this.#services.get(`${namespace}/${serviceName}`);
    if (service === undefined || more !== undefined) return [];
    const address = addressOf(service);
    if (host === undefined && address !== undefined) return [address];
    return this.#slicesOf(service)
      .flatMap(readyEndpointsOf)
      .filter(({ hostname }) => host === undefined || hostname === host)
      .flatMap(({ addresses }) => addresses);
  }

  async #updateProxies(): Promise<void> {
    const wanted = [...this.#services.values()].flatMap((service) => {
      const ports = addressOf(service) === undefined ? [] : (service.spec?.ports ?? []);
      return ports.map((port) => ({ key: `${service.metadata!.uid}:${port.port}`, service, port }));
    });
    for (const [key, proxy] of this.#proxies) {
      if (wanted.some((each) => each.key === key)) continue;
      proxy.close();
      this.#proxies.delete(key);
    }
    for (const { key, service, port } of wanted) {
      if (this.#proxies.has(key)) continue;
      await run("ip", "address", "replace", `${addressOf(service)}/32`, "dev", "lo");
      const proxy = createServer({ noDelay: true, allowHalfOpen: true }, (socket) =>
        this.#forward(socket, service, port.name ?? ""),
      );
      this.#proxies.set(key, proxy.on("error", report).listen(port.port, addressOf(service)));
    }
  }

  /** Ready endpoints take turns. A connection stays with its pod, also when the pod stops being ready. */
  #forward(client: Socket, service: V1Service, portName: string): void {
    const targets = this.#slicesOf(service).flatMap((slice) => {
      const port = slice.ports?.find(({ name = "" }) => name === portName)?.port;
      if (port === undefined) return [];
      return readyEndpointsOf(slice).map(({ addresses }) => ({ host: addresses[0]!, port }));
    });
    if (targets.length === 0) return void client.resetAndDestroy();
    const target = targets[this.#connectionCount++ % targets.length]!;
    const pod = connect({ ...target, noDelay: true, allowHalfOpen: true });
    client.on("error", () => pod.destroy()).pipe(pod);
    pod.on("error", () => client.destroy()).pipe(client);
  }

  #slicesOf({ metadata: service }: V1Service): V1EndpointSlice[] {
    return [...this.#slices.values()].filter(
      ({ metadata }) =>
        metadata!.namespace === service!.namespace &&
        metadata!.labels?.["kubernetes.io/service-name"] === service!.name,
    );
  }
}

function addressOf({ spec }: V1Service): string | undefined {
  return spec?.clusterIP === "None" ? undefined : spec?.clusterIP;
}

function readyEndpointsOf({ endpoints }: V1EndpointSlice): V1Endpoint[] {
  return (endpoints ?? []).filter(({ conditions }) => conditions?.ready !== false);
}
