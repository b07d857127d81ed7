/**
 * A Kubernetes cluster on one machine. `node main.ts FOLDER` runs it until its input ends, as process 1 of namespaces of
 * its own for processes, mounts and the network. Nothing in it can reach another host, and nothing outlives it.
 *
 *     etcd, API server, controller manager, scheduler    the real programs, from FOLDER/bin
 *     kubelet, container engine                          pod-worker.ts, container.ts, kubelet-server.ts
 *     network plugin, kube-proxy, cluster DNS            network.ts, services.ts, dns.ts
 *     storage driver                                     volumes.ts
 *     metrics server                                     metrics.ts
 *
 * Each stand-in is a loop that compares what the API server holds with what it has done, so it may fail at any step.
 */
import { join } from "node:path";
import type { V1Pod } from "@kubernetes/client-node";
import { type Api, repeat } from "./api.ts";
import { startControlPlane } from "./control-plane.ts";
import { serveNames } from "./dns.ts";
import { serveKubelet } from "./kubelet-server.ts";
import { Metrics } from "./metrics.ts";
import { GATEWAY, KUBELET_PORT, Network } from "./network.ts";
import { PodFiles } from "./pod-files.ts";
import { PodWorker } from "./pod-worker.ts";
import { run } from "./run.ts";
import { Services } from "./services.ts";
import { Volumes } from "./volumes.ts";

const ZONES = ["a", "b", "c"];
const NODES_PER_ZONE = 3;

await runCluster(process.argv[2]!);

async function runCluster(folder: string): Promise<void> {
  process.stdin.resume().on("end", () => process.exit(0));
  process.env["PATH"] = `${join(folder, "bin")}:${process.env["PATH"]}`;

  // It holds etcd's data and the files of pods, so that a busy disk delays nothing.
  await run("mount", "--mkdir", "-t", "tmpfs", "memory", join(folder, "memory"));
  const network = await Network.create(folder);
  const api = await startControlPlane(folder);
  for (const zone of ZONES) {
    for (let number = 1; number <= NODES_PER_ZONE; number++) await addNode(api, zone, number);
  }
  const services = await Services.start(api);
  serveNames((name) => services.addressesOf(name));
  const volumes = await Volumes.start(api, folder);
  const files = await PodFiles.start(api, volumes);

  const pods = await api.watch<V1Pod>("/api/v1/pods");
  const workers = new Map<string, PodWorker>();
  const find = (namespace: string, name: string): PodWorker | undefined =>
    workers.get(pods.get(`${namespace}/${name}`)?.metadata?.uid ?? "");
  repeat(async () => {
    for (const [key, pod] of pods) {
      const uid = pod.metadata!.uid!;
      if (pod.spec?.nodeName === undefined || workers.has(uid)) continue;
      const latest = (): V1Pod | undefined =>
        pods.get(key)?.metadata?.uid === uid ? pods.get(key) : undefined;
      workers.set(uid, new PodWorker({ api, folder, network, files }, latest));
    }
  });
  const metrics = new Metrics(api, find);
  serveKubelet(folder, find, metrics);
  await metrics.register();

  // Pods are refused until the controller manager has made this account.
  await api.waitFor("/api/v1/namespaces/default/serviceaccounts/default");
  console.log("ready");
}

/** The node renews no lease: the controller manager is told to wait a day for one. */
async function addNode(api: Api, zone: string, number: number): Promise<void> {
  const name = `${zone}${number}`;
  const capacity = { cpu: "16", memory: "64Gi", "ephemeral-storage": "100Gi", pods: "110" };
  const labels = {
    "kubernetes.io/hostname": name,
    "kubernetes.io/os": "linux",
    "topology.kubernetes.io/zone": zone,
  };
  await api.create("/api/v1/nodes", {
    metadata: { name, labels },
    status: {
      capacity,
      allocatable: capacity,
      addresses: [{ type: "InternalIP", address: GATEWAY }],
      daemonEndpoints: { kubeletEndpoint: { Port: KUBELET_PORT } },
      conditions: [{ type: "Ready", status: "True", lastHeartbeatTime: new Date() }],
    },
  });
}
