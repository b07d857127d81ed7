import { authoritySecret, certificatesSecret, readAuthority } from "./certificates.ts";
import { clusterStatus } from "./cluster-status.ts";
import { statusChange } from "./conditions.ts";
import type { Reconciler, Reporter } from "./controller.ts";
import {
  type Kubernetes,
  type ObjectName,
  isOutdated,
  isPostponed,
  messageOf,
} from "./kubernetes.ts";
import { LEAVING_ANNOTATION } from "./manifests.ts";
import { type Action, type Step, nextStep } from "./next-step.ts";
import { type Gauges, Refusal } from "./node-client.ts";
import { type Observation, observe } from "./observe.ts";
import type { PodState } from "./observed.ts";
import type { Condition, KvsCluster } from "./resources.ts";

/** The pauses after a pass. Nodes send no events, so the operator has to ask them anyway. */
const PAUSE_MS = { settled: 5000, waiting: 1000, repeated: 500 } as const;
/** Nodes are asked for their metrics this often. */
const GAUGES_MS = 15_000;
/** How long a step that has failed is left alone. */
const RETRY_MS = { busy: 1000, refused: 15_000 } as const;

/** Observes one cluster, writes its status, and takes the next step. What it remembers only spares work. */
export class ClusterReconciler implements Reconciler<KvsCluster> {
  readonly #kubernetes: Kubernetes;
  readonly #report: Reporter;
  readonly #failures = new Map<string, { readonly cause: string; readonly untilMs: number }>();
  #lastMessage = "";
  #gauges: ReadonlyMap<string, Gauges | undefined> = new Map();
  #gaugesUntilMs = 0;

  constructor(kubernetes: Kubernetes, report: Reporter) {
    this.#kubernetes = kubernetes;
    this.#report = report;
  }

  async pass(cluster: KvsCluster): Promise<number> {
    // Kubernetes is deleting what the cluster owns, and would have to do so again.
    if (cluster.metadata.deletionTimestamp !== undefined) return PAUSE_MS.settled;
    const observation = await this.#observe(cluster);
    for (const [message, { untilMs }] of this.#failures)
      if (untilMs <= Date.now()) this.#failures.delete(message);
    const failures = new Map([...this.#failures].map(([message, { cause }]) => [message, cause]));
    const observed = { ...observation.observed, failures };
    const step = nextStep(cluster, observed);
    const isRepeated = step.message === this.#lastMessage;
    this.#lastMessage = step.message;
    // The step comes first: the longer it waits, the older are the observations that justify it.
    if (step.type !== "wait" && step.type !== "none") await this.#try(cluster, observation, step);
    const status = clusterStatus(cluster, observed, step);
    const change = statusChange(cluster.status, status);
    if (change !== undefined) await this.#kubernetes.patchStatus(cluster, change);
    await this.#reportChanges(cluster, status.conditions ?? []);
    if (step.type === "none") return PAUSE_MS.settled;
    if (step.type === "wait") return PAUSE_MS.waiting;
    return isRepeated ? PAUSE_MS.repeated : 0;
  }

  async #observe(cluster: KvsCluster): Promise<Observation> {
    if (Date.now() >= this.#gaugesUntilMs)
      [this.#gauges, this.#gaugesUntilMs] = [new Map(), Date.now() + GAUGES_MS];
    const observation = await observe(this.#kubernetes, cluster, this.#gauges);
    this.#gauges = new Map(
      [...observation.observed.members.pods.values()].map(({ uid, answer }) => [uid, answer]),
    );
    return observation;
  }

  /** Warns of each condition that has become false, and tells when the cluster has become ready. */
  async #reportChanges(cluster: KvsCluster, conditions: readonly Condition[]): Promise<void> {
    const before = cluster.status?.conditions ?? [];
    for (const { type, status, reason, message } of conditions) {
      const wasTrue = before.some((each) => each.type === type && each.status === "True");
      if (type === "Settled" || wasTrue === (status === "True")) continue;
      if (wasTrue || type === "Ready")
        await this.#report(cluster, wasTrue ? "Warning" : "Normal", reason, message);
    }
  }

  async #try(cluster: KvsCluster, observation: Observation, step: Step & Action): Promise<void> {
    const { reason, message } = step;
    try {
      await act(this.#kubernetes, cluster, observation, step);
    } catch (error) {
      if (isOutdated(error)) return;
      const cause = messageOf(error);
      const isBusy = isPostponed(error) || (error instanceof Refusal && error.status === 503);
      this.#failures.set(message, {
        cause,
        untilMs: Date.now() + (isBusy ? RETRY_MS.busy : RETRY_MS.refused),
      });
      return this.#report(cluster, "Warning", "StepFailed", `${message}: ${cause}`);
    }
    await this.#report(cluster, "Normal", reason, message);
  }
}

async function act(
  kubernetes: Kubernetes,
  cluster: KvsCluster,
  observation: Observation,
  action: Action,
): Promise<void> {
  const { namespace } = cluster.metadata;
  const { nowMs } = observation.observed;
  const named = (kind: string, { name, uid }: { readonly name: string; readonly uid: string }) => ({
    apiVersion: "v1",
    kind,
    metadata: { name, namespace, uid },
  });
  const node = (name: string) => observation.nodes.get(name)!;
  switch (action.type) {
    case "apply":
      return kubernetes.apply(action.manifest);
    case "record":
      return kubernetes.patchStatus(cluster, action.record);
    case "make-authority":
      return kubernetes.apply(await authoritySecret(cluster, nowMs));
    case "issue": {
      const options = {
        ...action,
        authority: readAuthority(observation.authority)!,
        before: observation.certificates,
        nowMs,
      };
      return kubernetes.apply(await certificatesSecret(cluster, options));
    }
    case "delete-pod":
      return deletePod(kubernetes, named("Pod", action.pod), action.pod);
    case "delete-claim":
      return kubernetes.delete(named("PersistentVolumeClaim", action.claim), action.claim.uid);
    case "mark-leaving": {
      const claim = named("PersistentVolumeClaim", action.claim);
      return kubernetes.patch({
        ...claim,
        metadata: { ...claim.metadata, annotations: { [LEAVING_ANNOTATION]: "true" } },
      });
    }
    case "enlarge": {
      const spec = {
        resources: { requests: { storage: `${Math.ceil(action.bytes / 2 ** 20)}Mi` } },
      };
      return kubernetes.patch({ ...named("PersistentVolumeClaim", action.claim), spec });
    }
    case "remove-member":
      return node(action.via).call("DELETE", `/cluster/members/${action.name}`);
    case "set-login":
      await node(action.via).setLogins(action.accounts);
      return kubernetes.patchStatus(cluster, { login: action.id });
    case "promote":
      return node(action.via).call("POST", "/cluster/standby/promote", { force: action.isForced });
  }
}

/** A pod that is not ready is deleted outright, because the budget would refuse its eviction while a second one is down. */
function deletePod(
  kubernetes: Kubernetes,
  name: ObjectName,
  { isReady, uid }: PodState,
): Promise<void> {
  return isReady ? kubernetes.evict(name, uid) : kubernetes.delete(name, uid);
}
