import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import type {
  V1Container,
  V1ContainerState,
  V1ContainerStatus,
  V1Pod,
} from "@kubernetes/client-node";
import { type Api, PAUSE_MS, report } from "./api.ts";
import { Container, type ContainerOptions, type Image, type Mount } from "./container.ts";
import { API_PORT, DOMAIN, GATEWAY, type Network, type PodNetwork, resolverOf } from "./network.ts";
import { type PodFiles, expand } from "./pod-files.ts";
import { ProbedContainer } from "./probes.ts";

/** A real kubelet waits from ten seconds to five minutes before a restart. */
const BACK_OFF_STEP_MS = 2000;
const BACK_OFF_MAX_MS = 10_000;
/** What a pod gets that was deleted by force. */
const GRACE_MIN_MS = 2000;
/** Those of Node's official images. */
const USERS: Readonly<Record<string, number>> = { root: 0, node: 1000 };

export interface Machine {
  readonly api: Api;
  readonly folder: string;
  readonly network: Network;
  readonly files: PodFiles;
}

export type FindPod = (namespace: string, name: string) => PodWorker | undefined;

/** A container of the pod, through all its restarts. */
interface Slot {
  readonly specification: V1Container;
  readonly isInit: boolean;
  current?: ProbedContainer;
  previous?: Container | undefined;
  restartCount: number;
  /** Why it could not be started. */
  waiting?: { reason: string; message: string } | undefined;
}

/**
 * Runs one pod, as a kubelet does:
 *
 *     network ─▶ volumes ─▶ init containers, in order ─▶ containers, with restarts ─▶ stop ─▶ delete the object
 *
 * Its status is written whenever it changes. Logs stay in `logs/NAMESPACE_POD_CONTAINER.log`, across pods of one name.
 */
export class PodWorker {
  readonly #machine: Machine;
  readonly #latest: () => V1Pod | undefined;
  readonly #folder: string;
  readonly #path: string;
  readonly #slots: readonly Slot[];
  readonly #startTime = new Date();
  readonly #conditions = new Map<string, { status: string; lastTransitionTime: Date }>();
  #pod: V1Pod;
  #volumes: ReadonlyMap<string, string> | undefined;
  #reported = "";
  #isStopping = false;

  /** @param latest gives the pod as the API server has it, and nothing once it is gone. */
  constructor(machine: Machine, latest: () => V1Pod | undefined) {
    this.#machine = machine;
    this.#latest = latest;
    this.#pod = latest()!;
    const { metadata, spec } = this.#pod;
    this.#folder = join(machine.folder, "memory", metadata!.uid!);
    this.#path = `/api/v1/namespaces/${metadata!.namespace}/pods/${metadata!.name}`;
    const { initContainers = [], containers } = spec!;
    this.#slots = [...initContainers, ...containers].map((specification) => ({
      specification,
      isInit: initContainers.includes(specification),
      restartCount: 0,
    }));
    void this.#run();
  }

  /** The newest run of each container that has had one, by its name. */
  get containers(): Map<string, Container> {
    const started = this.#slots.filter(({ current }) => current !== undefined);
    return new Map(started.map((slot) => [slot.specification.name, slot.current!.container]));
  }

  async #run(): Promise<void> {
    const { api, network: bridge } = this.#machine;
    const network = await bridge.addPod();
    for (; !this.#hasEnded(); await setTimeout(PAUSE_MS)) {
      await this.#advance(network).catch(report);
      await this.#report(network).catch(report);
    }
    await this.#report(network).catch(report);
    await network.remove();
    rmSync(this.#folder, { recursive: true, force: true });
    if (this.#latest() !== undefined) await api.remove(this.#path, this.#pod).catch(report);
  }

  #hasEnded(): boolean {
    return this.#isStopping && this.#slots.every(({ current }) => current?.isRunning !== true);
  }

  async #advance(network: PodNetwork): Promise<void> {
    const latest = this.#latest();
    if (latest === undefined || latest.metadata!.deletionTimestamp !== undefined) {
      const graceMs = (latest?.metadata!.deletionGracePeriodSeconds ?? 0) * 1000;
      this.#isStopping = true;
      for (const { current } of this.#slots) void current?.stop(Math.max(graceMs, GRACE_MIN_MS));
      return;
    }
    const { metadata = {}, spec } = latest;
    this.#pod = { metadata, spec: spec!, status: { podIP: network.address, hostIP: GATEWAY } };
    const unfinished = this.#slots.find((slot) => slot.isInit && exitCodeOf(slot) !== 0);
    const slots = unfinished ? [unfinished] : this.#slots.filter(({ isInit }) => !isInit);
    for (const slot of slots) if (this.#isDue(slot)) await this.#start(slot, network);
    // As with a real kubelet, the files stay as they are when their Secret is deleted.
    if (this.#volumes) await this.#machine.files.update(this.#pod, this.#folder).catch(() => {});
  }

  #isDue(slot: Slot): boolean {
    if (slot.current === undefined) return true;
    if (!this.#willRestart(slot)) return false;
    const backOffMs = Math.min(slot.restartCount * BACK_OFF_STEP_MS, BACK_OFF_MAX_MS);
    return Date.now() >= slot.current.container.exit!.finishedAt.getTime() + backOffMs;
  }

  #willRestart(slot: Slot): boolean {
    const policy = this.#pod.spec!.restartPolicy;
    const exitCode = exitCodeOf(slot);
    if (exitCode === undefined || this.#isStopping || policy === "Never") return false;
    return exitCode !== 0 || (policy === "Always" && !slot.isInit);
  }

  async #start(slot: Slot, network: PodNetwork): Promise<void> {
    const { specification } = slot;
    let reason = "ContainerCreating";
    try {
      this.#volumes ??= await this.#machine.files.mount(this.#pod, this.#folder);
      reason = "ErrImagePull";
      const image = this.#imageOf(specification.image!);
      reason = "CreateContainerConfigError";
      const container = await Container.start(this.#optionsOf(specification, image, network));
      const graceMs = this.#pod.spec!.terminationGracePeriodSeconds! * 1000;
      slot.previous = slot.current?.container;
      slot.current = new ProbedContainer(container, specification, network.address, graceMs);
      slot.waiting = undefined;
      if (slot.previous !== undefined) slot.restartCount++;
    } catch (failure) {
      slot.waiting = { reason, message: String(failure) };
    }
  }

  #imageOf(name: string): Image {
    const file = join(this.#machine.folder, "images", encodeURIComponent(name));
    if (!existsSync(file)) throw new Error(`there is no image ${name}`);
    return JSON.parse(readFileSync(file, "utf8")) as Image;
  }

  #optionsOf(container: V1Container, image: Image, network: PodNetwork): ContainerOptions {
    const { metadata, spec } = this.#pod;
    const hostName = spec!.hostname ?? metadata!.name!;
    const variables = this.#machine.files.environmentOf(this.#pod, container);
    const given = (words?: string[]): string[] | undefined =>
      words?.map((word) => expand(word, variables));
    const defaults = container.command === undefined ? image.command : [];
    const logName = `${metadata!.namespace}_${metadata!.name}_${container.name}.log`;
    return {
      ...identityOf(this.#pod, container, image),
      command: [
        ...(given(container.command) ?? image.entrypoint),
        ...(given(container.args) ?? defaults),
      ],
      variables: {
        HOSTNAME: hostName,
        KUBERNETES_SERVICE_HOST: GATEWAY,
        KUBERNETES_SERVICE_PORT: String(API_PORT),
        ...image.variables,
        ...variables,
      },
      mounts: [
        { source: this.#writeSystemFiles(hostName, network), target: "/etc", isReadOnly: false },
        ...Object.entries(image.mounts).map(([target, source]) => ({
          source,
          target,
          isReadOnly: true,
        })),
        ...this.#mountsOf(container),
      ],
      isRootReadOnly: container.securityContext?.readOnlyRootFilesystem === true,
      workingFolder: container.workingDir ?? image.workingFolder,
      hostName,
      networkFile: network.namespaceFile,
      logFile: join(this.#machine.folder, "logs", logName),
    };
  }

  #mountsOf({ volumeMounts = [] }: V1Container): Mount[] {
    const mounts = volumeMounts.map(({ name, mountPath, subPath = "", readOnly }) => ({
      source: join(this.#volumes!.get(name)!, subPath),
      target: mountPath,
      isReadOnly: readOnly === true,
    }));
    return mounts.toSorted((a, b) => a.target.length - b.target.length);
  }

  /** @returns the folder that is the pod's `/etc`. */
  #writeSystemFiles(hostName: string, { address }: PodNetwork): string {
    const { namespace = "" } = this.#pod.metadata!;
    const { subdomain } = this.#pod.spec!;
    const fullName =
      subdomain === undefined ? "" : `${hostName}.${subdomain}.${namespace}.svc.${DOMAIN}`;
    const users = Object.entries(USERS).map(
      ([name, id]) => `${name}:x:${id}:${id}::/home/${name}:/bin/sh\n`,
    );
    const folder = join(this.#folder, "etc");
    mkdirSync(folder, { recursive: true });
    writeFileSync(
      join(folder, "hosts"),
      `127.0.0.1 localhost\n${address} ${fullName} ${hostName}\n`,
    );
    writeFileSync(join(folder, "resolv.conf"), resolverOf(namespace));
    writeFileSync(join(folder, "nsswitch.conf"), "hosts: files dns\n");
    writeFileSync(join(folder, "passwd"), users.join(""));
    return folder;
  }

  async #report({ address }: PodNetwork): Promise<void> {
    if (this.#latest() === undefined) return;
    const statusesOf = (isInit: boolean): V1ContainerStatus[] =>
      this.#slots.filter((slot) => slot.isInit === isInit).map((slot) => this.#statusOf(slot));
    const isReady = statusesOf(false).every(({ ready }) => ready);
    const isInitialized = this.#slots.every((slot) => !slot.isInit || exitCodeOf(slot) === 0);
    const status = {
      phase: this.#phase(),
      hostIP: GATEWAY,
      podIP: address,
      podIPs: [{ ip: address }],
      startTime: this.#startTime,
      conditions: [
        this.#condition("Initialized", isInitialized),
        this.#condition("ContainersReady", isReady),
        this.#condition("Ready", isReady),
      ],
      initContainerStatuses: statusesOf(true),
      containerStatuses: statusesOf(false),
    };
    if (JSON.stringify(status) === this.#reported) return;
    await this.#machine.api.patch(`${this.#path}/status`, {
      metadata: { uid: this.#pod.metadata!.uid },
      status,
    });
    this.#reported = JSON.stringify(status);
  }

  #phase(): string {
    const isOver = (slot: Slot): boolean =>
      exitCodeOf(slot) !== undefined && !this.#willRestart(slot);
    const main = this.#slots.filter(({ isInit }) => !isInit);
    const hasInitFailed = this.#slots.some(
      (slot) => slot.isInit && isOver(slot) && exitCodeOf(slot) !== 0,
    );
    if (this.#hasEnded() || hasInitFailed || main.every(isOver))
      return main.every((slot) => exitCodeOf(slot) === 0) ? "Succeeded" : "Failed";
    return main.every(({ current }) => current !== undefined) ? "Running" : "Pending";
  }

  #condition(type: string, holds: boolean): object {
    const status = holds ? "True" : "False";
    if (this.#conditions.get(type)?.status !== status)
      this.#conditions.set(type, { status, lastTransitionTime: new Date() });
    return { type, ...this.#conditions.get(type) };
  }

  #statusOf(slot: Slot): V1ContainerStatus {
    const { specification, current, previous, restartCount, waiting } = slot;
    const isWaiting = current === undefined || this.#willRestart(slot);
    const reason = current === undefined ? "ContainerCreating" : "CrashLoopBackOff";
    return {
      name: specification.name,
      image: specification.image!,
      imageID: specification.image!,
      containerID: `process://${current?.container.processId}`,
      ready: current?.isReady === true,
      started: current?.hasStarted === true,
      restartCount,
      state: isWaiting
        ? { waiting: waiting ?? { reason } }
        : stateOf(current.container, specification),
      lastState: stateOf(isWaiting ? current?.container : previous, specification),
    };
  }
}

function exitCodeOf({ current }: Slot): number | undefined {
  return current?.container.exit?.exitCode;
}

function stateOf(
  container: Container | undefined,
  { terminationMessagePolicy }: V1Container,
): V1ContainerState {
  if (container === undefined) return {};
  const { startedAt, exit } = container;
  if (exit === undefined) return { running: { startedAt } };
  const { exitCode, finishedAt, lastOutput } = exit;
  if (exitCode === 0)
    return { terminated: { startedAt, finishedAt, exitCode, reason: "Completed" } };
  const message = terminationMessagePolicy === "FallbackToLogsOnError" ? lastOutput : "";
  return { terminated: { startedAt, finishedAt, exitCode, reason: "Error", message } };
}

/** @throws {Error} if the pod must not run as root, and its user is root or a name, which a kubelet cannot check. */
function identityOf(
  pod: V1Pod,
  container: V1Container,
  image: Image,
): { user: number; groups: number[] } {
  const context = Object.assign({}, pod.spec!.securityContext, container.securityContext);
  const [imageUser = ""] = image.user.split(":");
  if (context.runAsNonRoot === true && !((context.runAsUser ?? Number(imageUser)) > 0))
    throw new Error(
      `runAsNonRoot needs a numeric user other than 0, and the image has ${image.user}`,
    );
  const user = context.runAsUser ?? USERS[imageUser] ?? Number(imageUser);
  const group = context.runAsGroup ?? (user === USERS["node"] ? user : 0);
  return { user, groups: [group, context.fsGroup ?? group] };
}
