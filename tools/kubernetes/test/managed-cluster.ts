import { createInterface } from "node:readline";
import type {
  KubernetesListObject,
  V1PersistentVolumeClaim,
  V1Pod,
  V1PodList,
  V1Secret,
} from "@kubernetes/client-node";
import { expect, vi } from "vitest";
import { type Kubernetes, POLL } from "./kubernetes.ts";
import type { Access } from "./load-main.ts";
import { Load } from "./load.ts";

export const SERVER_IMAGE = "kvs:new";
/** The tests check the order of restarts against the leader that they found before, so only the operator may move it. */
const SETTINGS = { KVS_ELECTION_TIMEOUT: "2s", KVS_HEARTBEAT_INTERVAL: "400ms" };

/** For a busy machine. */
export const SETTLE_MS = 600_000;

interface Resource {
  readonly metadata: { readonly generation: number };
  readonly spec: { readonly replicas: number };
  readonly status?: {
    readonly role?: string;
    readonly leader?: string;
    readonly readyNodes?: number;
    readonly readyReplicas?: number;
    readonly conditions?: readonly {
      readonly type: string;
      readonly status: string;
      readonly reason: string;
      readonly message: string;
      readonly observedGeneration: number;
    }[];
  };
}

/** A `KvsCluster` of the namespace `default`, as its owner sees it through kubectl. */
export class ManagedCluster {
  readonly name: string;
  readonly #kubernetes: Kubernetes;

  constructor(kubernetes: Kubernetes, name: string) {
    this.#kubernetes = kubernetes;
    this.name = name;
  }

  async apply(changes: object = {}): Promise<void> {
    const spec = { image: SERVER_IMAGE, storage: { size: "1Gi" }, settings: SETTINGS, ...changes };
    await this.#kubernetes.apply({
      apiVersion: "kvs.dev/v1alpha1",
      kind: "KvsCluster",
      metadata: { name: this.name },
      spec,
    });
  }

  async create(changes: object = {}): Promise<this> {
    await this.apply(changes);
    await this.settle();
    return this;
  }

  /** Its claims stay. */
  async delete(): Promise<void> {
    await this.#kubernetes.shell(`kubectl delete kvscluster ${this.name} --ignore-not-found`);
  }

  async patch(spec: object): Promise<void> {
    await this.#kubernetes.shell(
      `kubectl patch kvscluster ${this.name} --type=merge -p '${JSON.stringify({ spec })}'`,
    );
  }

  async change(spec: object): Promise<void> {
    await this.patch(spec);
    await this.settle();
  }

  /** Waits until the operator has nothing left to do for the newest specification. */
  async settle(): Promise<void> {
    await vi.waitFor(async () => expect(await this.activity()).toMatch(/^Settled:/), {
      ...POLL,
      timeout: SETTLE_MS,
    });
  }

  /** The reason and message of the condition `Settled`, if it is about the newest specification. */
  async activity(): Promise<string> {
    const { metadata, status } = await this.resource();
    const condition = status?.conditions?.find(({ type }) => type === "Settled");
    if (condition?.observedGeneration !== metadata.generation) return "not seen yet";
    return `${condition.reason}: ${condition.message}`;
  }

  resource(): Promise<Resource> {
    return this.#kubernetes.get(`kvscluster ${this.name}`);
  }

  async leader(): Promise<string> {
    return (await this.resource()).status!.leader!;
  }

  pods(role = "member"): Promise<V1Pod[]> {
    return this.#list("pods", role);
  }

  claims(role = "member"): Promise<V1PersistentVolumeClaim[]> {
    return this.#list("pvc", role);
  }

  /** The field `standby` of a cluster that follows this one. */
  get asPrimary(): object {
    const nodes = [0, 1, 2].map((at) => `${this.name}-${at}.${this.name}-nodes.default.svc:5000`);
    return { of: `kvss://${nodes.join()}`, secret: `${this.name}-administrator` };
  }

  /** The folder of a member's volume, as commands of the rig see it. */
  async volumeOf(pod: string): Promise<string> {
    const { spec } = await this.#kubernetes.get<V1PersistentVolumeClaim>(`pvc data-${pod}`);
    return `${this.#kubernetes.folder}/volumes/${spec!.volumeName}`;
  }

  /** Runs `kvsctl` in the first pod, as the administrator, and with time for a busy machine. */
  async kvsctl(words: string): Promise<string> {
    const { url } = await this.administrator();
    const flags = `--url '${url}' --tls-authority-file /etc/kvs/nodes/ca.crt --timeout 120000`;
    return this.#kubernetes.shell(`kubectl exec ${this.name}-0 -- kvsctl ${words} ${flags}`);
  }

  async metricsOf(replica: string): Promise<string> {
    const { url, authority } = await this.administrator();
    const { username, password } = new URL(url);
    const script = `
      const options = { ca: fs.readFileSync(0), auth: "${username}:${password}" };
      https.get(process.argv[1], options, (answer) => answer.pipe(process.stdout));`;
    const address = `https://${replica}.${this.name}-replicas.default.svc:5000/metrics`;
    return this.#kubernetes.shell(`node -e '${script}' ${address}`, authority);
  }

  /** As the database lists them, by name. */
  async members(): Promise<{ id: number; name: string; role: string; zone?: string }[]> {
    const { members } = JSON.parse(await this.kvsctl("cluster status --json"));
    return (members as Awaited<ReturnType<this["members"]>>).toSorted((a, b) =>
      a.name.localeCompare(b.name),
    );
  }

  async access(secretName = `${this.name}-connection`): Promise<Access> {
    const { data } = await this.#kubernetes.get<V1Secret>(`secret ${secretName}`);
    const read = (key: string): string => Buffer.from(data![key]!, "base64").toString();
    return { url: read("url"), mongodbUrl: read("mongodb-url"), authority: read("ca.crt") };
  }

  administrator(): Promise<Access> {
    return this.access(`${this.name}-administrator`);
  }

  /** An application that knows only the Secret. */
  async application(secretName?: string): Promise<Load> {
    return new Load(this.#kubernetes, await this.access(secretName));
  }

  async startLoad(): Promise<Load> {
    return (await this.application()).start();
  }

  /** From now on, notes `-NAME` when a member's pod begins to stop, and `+NAME` when its successor is first ready. */
  async watchRestarts(): Promise<readonly string[]> {
    const path = `/api/v1/namespaces/default/pods?labelSelector=${this.#selectorOf("member")}`;
    const list = JSON.parse(
      await this.#kubernetes.shell(`kubectl get --raw '${path}'`),
    ) as V1PodList;
    const before = new Set(list.items.map(({ metadata }) => metadata!.uid));
    const changesPath = `${path}&watch=true&resourceVersion=${list.metadata!.resourceVersion}`;
    const watch = this.#kubernetes.spawn(["kubectl", "get", "--raw", changesPath]);
    const changes: string[] = [];
    createInterface({ input: watch.stdout }).on("line", (line) => {
      const { metadata, status } = (JSON.parse(line) as { object: V1Pod }).object;
      const isOld = before.has(metadata!.uid);
      const isReady = status?.conditions?.some(
        (each) => each.type === "Ready" && each.status === "True",
      );
      const change = `${isOld ? "-" : "+"}${metadata!.name}`;
      if ((isOld ? metadata!.deletionTimestamp : isReady) && !changes.includes(change))
        changes.push(change);
    });
    return changes;
  }

  async #list<T extends object>(kind: string, role: string): Promise<T[]> {
    return (
      await this.#kubernetes.get<KubernetesListObject<T>>(`${kind} -l ${this.#selectorOf(role)}`)
    ).items;
  }

  #selectorOf(role: string): string {
    return `kvs.dev/cluster=${this.name},kvs.dev/role=${role}`;
  }
}
