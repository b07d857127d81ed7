import { isIPv6 } from "node:net";
import {
  ApiException,
  CoreV1Api,
  CustomObjectsApi,
  type Informer,
  KubeConfig,
  type KubernetesObject,
  KubernetesObjectApi,
  PatchStrategy,
  type RequestContext,
  type V1Secret,
  makeInformer,
  setHeaderOptions,
} from "@kubernetes/client-node";
import type { Texts } from "./certificates.ts";
import { MachineZones } from "./machine-zones.ts";
import {
  DIGEST_ANNOTATION,
  MANAGER_LABEL,
  type Manifest,
  OPERATOR_NAME,
  ZONE_LABEL,
} from "./manifests.ts";
import type { KeptObject } from "./observed.ts";
import { API_VERSION, GROUP, type Resource, VERSION } from "./resources.ts";

/** Requests share their connections for so long. The next ones use the authority that the pod has by then. */
const POOL_MS = 60_000;
/** The API server refuses longer messages in events. */
const MESSAGE_LENGTH_MAX = 1000;

export interface ObjectName {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace: string };
}

type AnyResource = Resource<object, object>;

/** The requests that the operator makes of Kubernetes. Reads come from the API server, never from a cache that may be behind. */
export class Kubernetes {
  /** The Service of the API server has an address of the family that other Services get by default. */
  readonly isIpv6: boolean = isIPv6(process.env["KUBERNETES_SERVICE_HOST"] ?? "");
  readonly zones: MachineZones = new MachineZones((limit, token) =>
    this.#core.listNode({ labelSelector: ZONE_LABEL, limit, ...(token && { _continue: token }) }),
  );
  readonly #config: KubeConfig = new PodConfig();
  readonly #objects: KubernetesObjectApi;
  readonly #core: CoreV1Api;
  readonly #custom: CustomObjectsApi;

  constructor() {
    this.#config.loadFromCluster();
    this.#objects = KubernetesObjectApi.makeApiClient(this.#config);
    this.#core = this.#config.makeApiClient(CoreV1Api);
    this.#custom = this.#config.makeApiClient(CustomObjectsApi);
  }

  /** `undefined` if there is no such object. */
  async get<T>({
    apiVersion,
    kind,
    metadata: { name, namespace },
  }: ObjectName): Promise<T | undefined> {
    try {
      return (await this.#objects.read({ apiVersion, kind, metadata: { name, namespace } })) as T;
    } catch (error) {
      if (error instanceof ApiException && error.code === 404) return undefined;
      throw error;
    }
  }

  secret(namespace: string, name: string): Promise<V1Secret | undefined> {
    return this.get({ apiVersion: "v1", kind: "Secret", metadata: { name, namespace } });
  }

  async list<T extends KubernetesObject>(
    kind: string,
    namespace: string,
    labels: string,
  ): Promise<T[]> {
    const none = undefined;
    return (await this.#objects.list<T>("v1", kind, namespace, none, none, none, none, labels))
      .items;
  }

  /** Creates or updates an object by server-side apply, which leaves the fields of other managers alone. */
  async apply(manifest: Manifest): Promise<void> {
    await this.#objects.patch(
      manifest as KubernetesObject,
      undefined,
      undefined,
      OPERATOR_NAME,
      true,
      PatchStrategy.ServerSideApply,
    );
  }

  /** A merge patch. With a `uid` or a `resourceVersion` in its metadata, it fails for any other object or version. */
  async patch(change: {
    readonly apiVersion: string;
    readonly kind: string;
    readonly metadata: object;
    readonly spec?: object;
  }): Promise<void> {
    await this.#objects.patch(
      change,
      undefined,
      undefined,
      OPERATOR_NAME,
      undefined,
      PatchStrategy.MergePatch,
    );
  }

  /** Deletes this very object, and never a later one of its name. */
  async delete(object: ObjectName, uid: string): Promise<void> {
    const none = undefined;
    await this.#objects.delete(object, none, none, none, none, none, { preconditions: { uid } });
  }

  /** Deletes a pod if its disruption budget allows it. The API server thereby orders this and the drain of another machine. */
  async evict({ metadata: { name, namespace } }: ObjectName, uid: string): Promise<void> {
    const body = {
      apiVersion: "policy/v1",
      kind: "Eviction",
      metadata: { name, namespace },
      deleteOptions: { preconditions: { uid } },
    };
    await this.#core.createNamespacedPodEviction({ name, namespace, body });
  }

  /** Merges fields into the status; `null` removes one. */
  async patchStatus(
    { kind, metadata: { name, namespace, uid } }: AnyResource,
    status: object,
  ): Promise<void> {
    const body = { metadata: { uid }, status };
    await this.#custom.patchNamespacedCustomObjectStatus(
      { group: GROUP, version: VERSION, plural: pluralOf(kind), namespace, name, body },
      setHeaderOptions("Content-Type", PatchStrategy.MergePatch),
    );
  }

  async event(
    about: AnyResource,
    type: "Normal" | "Warning",
    reason: string,
    message: string,
  ): Promise<void> {
    const { name, namespace, uid } = about.metadata;
    const now = new Date();
    const event = {
      apiVersion: "v1",
      kind: "Event",
      metadata: { generateName: `${name.slice(0, 50)}-`, namespace },
      involvedObject: { apiVersion: about.apiVersion, kind: about.kind, name, namespace, uid },
      source: { component: OPERATOR_NAME },
      type,
      reason,
      message: message.slice(0, MESSAGE_LENGTH_MAX),
      firstTimestamp: now,
      lastTimestamp: now,
      count: 1,
    };
    await this.#objects.create(event);
  }

  /** Follows the resources of a kind, in one namespace or, with "", in all. */
  informer(kind: string, namespace: string): Informer<KubernetesObject> {
    const of = { group: GROUP, version: VERSION, plural: pluralOf(kind) };
    const path = `/apis/${API_VERSION}${namespace === "" ? "" : `/namespaces/${namespace}`}/${of.plural}`;
    return makeInformer(this.#config, path, () =>
      namespace === ""
        ? this.#custom.listClusterCustomObject(of)
        : this.#custom.listNamespacedCustomObject({ ...of, namespace }),
    );
  }
}

/** By itself, the library makes a TLS connection for each request, and a pass has about twenty requests. */
class PodConfig extends KubeConfig {
  #pool: ReturnType<RequestContext["getDispatcher"]>;
  #poolUntilMs = 0;

  override async applySecurityAuthentication(context: RequestContext): Promise<void> {
    await super.applySecurityAuthentication(context);
    if (Date.now() >= this.#poolUntilMs)
      [this.#pool, this.#poolUntilMs] = [context.getDispatcher(), Date.now() + POOL_MS];
    if (this.#pool !== undefined) context.setDispatcher(this.#pool);
  }
}

function pluralOf(kind: string): string {
  return `${kind.toLowerCase()}s`;
}

export function textsOf(secret: V1Secret | undefined): Texts | undefined {
  if (secret === undefined) return undefined;
  const entries = Object.entries(secret.data ?? {});
  return Object.fromEntries(
    entries.map(([key, encoded]) => [key, Buffer.from(encoded, "base64").toString()]),
  );
}

/** An object of the operator that has lost its owner, as after `kubectl delete --cascade=orphan`, is applied again and so adopted. */
export function keptBy(owner: AnyResource, { metadata = {} }: KubernetesObject): KeptObject {
  const { ownerReferences = [], labels = {}, annotations = {} } = metadata;
  if (ownerReferences.some(({ uid }) => uid === owner.metadata.uid))
    return { isOwn: true, digest: annotations[DIGEST_ANNOTATION] };
  return {
    isOwn: ownerReferences.length === 0 && labels[MANAGER_LABEL] === OPERATOR_NAME,
    digest: undefined,
  };
}

/** Whether the object has changed or gone since it was read, so that the next look decides anew. */
export function isOutdated(error: unknown): boolean {
  return error instanceof ApiException && (error.code === 409 || error.code === 404);
}

/** Whether Kubernetes may accept the same request in a moment, as when a disruption budget is used up. */
export function isPostponed(error: unknown): boolean {
  return error instanceof ApiException && error.code === 429;
}

/** The cause in one line. The library's own message has the whole answer with its headers. */
export function messageOf(error: unknown): string {
  if (error instanceof ApiException) {
    try {
      const body: unknown = error.body;
      const status = (typeof body === "string" ? JSON.parse(body) : body) as { message?: string };
      return status.message ?? `Kubernetes responded with status ${error.code}`;
    } catch {
      return `Kubernetes responded with status ${error.code}`;
    }
  }
  if (!(error instanceof Error)) return String(error);
  return error.cause instanceof Error ? `${error.message}: ${error.cause.message}` : error.message;
}
