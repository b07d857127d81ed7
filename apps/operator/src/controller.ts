import type { KubernetesObject } from "@kubernetes/client-node";
import type { Logger } from "pino";
import { type Kubernetes, type ObjectName, isOutdated, messageOf } from "./kubernetes.ts";
import { API_VERSION, type Resource } from "./resources.ts";

type AnyResource = Resource<object, object>;

/** Looks after one resource. */
export interface Reconciler<T> {
  /** Brings the resource closer to its specification. @returns The milliseconds until the next pass. */
  pass(resource: T): Promise<number>;
}

/** Writes an event and a line of the log, unless the same was reported lately. It never fails. */
export type Reporter = (
  about: AnyResource,
  type: "Normal" | "Warning",
  reason: string,
  message: string,
) => Promise<void>;

/** So many resources of a kind are handled at once. The others queue, so that thousands do not flood the API server. */
const PASSES_MAX = 32;
/** The nodes of one namespace may hang, and must not hold up all others. */
const NAMESPACE_PASSES_MAX = 8;
const RETRY_MS = 2000;
/** A warning is reported again after this time. */
const QUIET_MS = 600_000;

interface Worker<T> {
  readonly name: ObjectName;
  readonly uid: string;
  readonly reconciler: Reconciler<T>;
  generation: number | undefined;
  timer: NodeJS.Timeout | undefined;
  isBusy: boolean;
}

export interface ControllerOptions<T> {
  readonly kind: string;
  /** "" for all. */
  readonly namespace: string;
  readonly log: Logger;
  readonly open: (report: Reporter) => Reconciler<T>;
}

/** Runs the passes of all resources of a kind: when a specification changes, when a pass asks for it, and never two for one resource. */
export class Controller<T extends AnyResource> {
  readonly #kubernetes: Kubernetes;
  readonly #options: ControllerOptions<T>;
  readonly #workers = new Map<string, Worker<T>>();
  readonly #due = new Set<Worker<T>>();
  #busyCount = 0;
  readonly #busyByNamespace = new Map<string, number>();
  #isWatching = false;

  constructor(kubernetes: Kubernetes, options: ControllerOptions<T>) {
    this.#kubernetes = kubernetes;
    this.#options = options;
  }

  get isWatching(): boolean {
    return this.#isWatching;
  }

  /** Watches until the process ends. */
  start(): void {
    const { kind, namespace, log } = this.#options;
    const informer = this.#kubernetes.informer(kind, namespace);
    const failed = (error: unknown): void => {
      this.#isWatching = false;
      log.warn({ kind, cause: messageOf(error) }, "the Kubernetes watch ended; restarting it");
      setTimeout(() => void informer.start().catch(failed), RETRY_MS);
    };
    informer.on("add", (object) => this.#changed(object));
    informer.on("update", (object) => this.#changed(object));
    informer.on("delete", ({ metadata }) => this.#forget(metadata!.uid!));
    informer.on("connect", () => void (this.#isWatching = true));
    informer.on("error", failed);
    void informer.start().catch(failed);
  }

  /** The generation rises with each change of the specification, and when a deletion begins. */
  #changed({ metadata }: KubernetesObject): void {
    const { name, namespace, uid, generation } = metadata as AnyResource["metadata"];
    const { kind, open } = this.#options;
    const known = this.#workers.get(uid);
    if (known !== undefined && known.generation === generation) return;
    const worker = known ?? {
      name: { apiVersion: API_VERSION, kind, metadata: { name, namespace } },
      uid,
      reconciler: open(this.#reporter()),
      generation,
      timer: undefined,
      isBusy: false,
    };
    worker.generation = generation;
    this.#workers.set(uid, worker);
    this.#wake(worker);
  }

  #forget(uid: string): void {
    const worker = this.#workers.get(uid);
    if (worker === undefined) return;
    clearTimeout(worker.timer);
    this.#due.delete(worker);
    this.#workers.delete(uid);
  }

  #wake(worker: Worker<T>): void {
    this.#due.add(worker);
    this.#dispatch();
  }

  #dispatch(): void {
    for (const worker of this.#due) {
      if (this.#busyCount >= PASSES_MAX) return;
      const share = this.#busyByNamespace.get(worker.name.metadata.namespace) ?? 0;
      if (worker.isBusy || share >= NAMESPACE_PASSES_MAX) continue;
      this.#due.delete(worker);
      void this.#run(worker);
    }
  }

  async #run(worker: Worker<T>): Promise<void> {
    clearTimeout(worker.timer);
    this.#setBusy(worker, true);
    let pauseMs = RETRY_MS;
    try {
      const resource = await this.#kubernetes.get<T>(worker.name);
      if (resource?.metadata.uid === worker.uid) pauseMs = await worker.reconciler.pass(resource);
      else this.#forget(worker.uid);
    } catch (error) {
      const { kind, metadata } = worker.name;
      if (!isOutdated(error))
        this.#options.log.warn(
          { kind, ...metadata, cause: messageOf(error) },
          "reconciliation failed",
        );
    }
    this.#setBusy(worker, false);
    if (this.#workers.has(worker.uid)) worker.timer = setTimeout(() => this.#wake(worker), pauseMs);
    this.#dispatch();
  }

  #setBusy(worker: Worker<T>, isBusy: boolean): void {
    const { namespace } = worker.name.metadata;
    const change = isBusy ? 1 : -1;
    const share = (this.#busyByNamespace.get(namespace) ?? 0) + change;
    worker.isBusy = isBusy;
    this.#busyCount += change;
    if (share === 0) this.#busyByNamespace.delete(namespace);
    else this.#busyByNamespace.set(namespace, share);
  }

  #reporter(): Reporter {
    const { log } = this.#options;
    let last = { message: "", atMs: 0 };
    return async (about, type, reason, message) => {
      if (message === last.message && Date.now() - last.atMs < QUIET_MS) return;
      last = { message, atMs: Date.now() };
      const { name, namespace } = about.metadata;
      const fields = { kind: about.kind, name, namespace, reason };
      log[type === "Warning" ? "warn" : "info"](fields, message);
      await this.#kubernetes.event(about, type, reason, message).catch((error: unknown) => {
        log.warn({ ...fields, cause: messageOf(error) }, "could not record a Kubernetes event");
      });
    };
  }
}
