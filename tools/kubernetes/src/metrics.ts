import type { V1PodList } from "@kubernetes/client-node";
import { type Api } from "./api.ts";
import { type Container } from "./container.ts";
import { GATEWAY, KUBELET_PORT } from "./network.ts";
import { type FindPod } from "./pod-worker.ts";

const GROUP = "metrics.k8s.io";
const VERSION = "v1beta1";
/** The shortest time over which the use of the processor is averaged. */
const WINDOW_MS = 2000;

interface Sample {
  readonly atMs: number;
  readonly processorMs: number;
  /** Since the sample before. */
  readonly usage?: { readonly cpu: string; readonly memory: string };
}

/** The resource metrics API, from which the autoscaler learns what the processes of pods really use. */
export class Metrics {
  readonly #api: Api;
  readonly #find: FindPod;
  readonly #samples = new WeakMap<Container, Sample>();

  constructor(api: Api, find: FindPod) {
    this.#api = api;
    this.#find = find;
  }

  /** Tells the API server to pass the requests of this group to the kubelet's port. */
  async register(): Promise<void> {
    const service = { namespace: "kube-system", name: "metrics", port: KUBELET_PORT };
    await this.#api.create(`/api/v1/namespaces/${service.namespace}/services`, {
      metadata: { name: service.name },
      spec: { type: "ExternalName", externalName: GATEWAY },
    });
    await this.#api.create("/apis/apiregistration.k8s.io/v1/apiservices", {
      metadata: { name: `${VERSION}.${GROUP}` },
      spec: {
        service,
        group: GROUP,
        version: VERSION,
        insecureSkipTLSVerify: true,
        groupPriorityMinimum: 100,
        versionPriority: 100,
      },
    });
  }

  /** The answer to a GET, if its path is one of this API. */
  async answerTo({ pathname, search }: URL): Promise<object | undefined> {
    const groupVersion = `${GROUP}/${VERSION}`;
    if (pathname === `/apis/${groupVersion}`) {
      const pods = {
        name: "pods",
        singularName: "",
        namespaced: true,
        kind: "PodMetrics",
        verbs: ["list"],
      };
      return { kind: "APIResourceList", apiVersion: "v1", groupVersion, resources: [pods] };
    }
    if (!pathname.startsWith(`/apis/${groupVersion}/`) || !pathname.endsWith("/pods"))
      return undefined;
    const pods = await this.#api.get<V1PodList>(
      pathname.replace(`/apis/${groupVersion}`, "/api/v1") + search,
    );
    const items = pods.items.flatMap(({ metadata }) => {
      const { namespace = "", name = "", labels } = metadata!;
      const containers = [...(this.#find(namespace, name)?.containers ?? [])]
        .filter(([, container]) => container.exit === undefined)
        .map(([containerName, container]) => ({
          name: containerName,
          usage: this.#usageOf(container),
        }));
      if (containers.length === 0 || containers.some(({ usage }) => usage === undefined)) return [];
      const time = { timestamp: new Date(), window: `${WINDOW_MS}ms` };
      return [{ metadata: { namespace, name, labels }, ...time, containers }];
    });
    return { kind: "PodMetricsList", apiVersion: groupVersion, metadata: {}, items };
  }

  /** There is none at the first question, so the work of a start never counts. */
  #usageOf(container: Container): Sample["usage"] {
    const last = this.#samples.get(container);
    const atMs = performance.now();
    if (last !== undefined && atMs - last.atMs < WINDOW_MS) return last.usage;
    const { processorMs, memoryBytes } = container.usage();
    const cores = last && (processorMs - last.processorMs) / (atMs - last.atMs);
    const usage =
      cores === undefined
        ? undefined
        : { cpu: `${Math.round(cores * 1000)}m`, memory: String(memoryBytes) };
    this.#samples.set(container, { atMs, processorMs, ...(usage && { usage }) });
    return usage;
  }
}
