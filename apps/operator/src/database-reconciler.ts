/**
 * Keeps the tenant of a `KvsDatabase`. Each request can be repeated, and their order lets the operator be killed between any two:
 *
 *   finalizer ──▶ Secret with a new password ──▶ tenant with that password ──▶ its id in the status ──▶ quotas, state, password
 *
 * 1. The operator changes or drops only the tenant whose id the status has. Before that, the password proves whose tenant it
 *    is, as it does when `spec.cluster` follows a move.
 * 2. A resource creates a tenant only once. If that tenant is moved away and its old copy is dropped, an empty one in its
 *    place would take the writes of every program that still has the old address.
 * 3. The operator ends only a suspension that it has begun. Moves, restores and administrators suspend tenants too.
 */
import type { TenantDescription, TenantQuotas } from "@kvs/protocol";
import { type Finding, conditionsOf, statusChange } from "./conditions.ts";
import type { Reconciler, Reporter } from "./controller.ts";
import { type Kubernetes, isOutdated, keptBy, messageOf, textsOf } from "./kubernetes.ts";
import { DIGEST_ANNOTATION, PORT, connectionOf, hostOf, namesOf, secret } from "./manifests.ts";
import { NodeClient, isRefusal } from "./node-client.ts";
import { drawPassword, loginOf } from "./observe.ts";
import {
  API_VERSION,
  type DatabaseSpec,
  GROUP,
  type KvsCluster,
  type KvsDatabase,
  bytesOf,
} from "./resources.ts";

const FINALIZER = `${GROUP}/drop-tenant`;
/** There may be thousands, and describing a tenant measures its storage. A change of the specification does not wait. */
const PAUSE_MS = { settled: 300_000, first: 1000, longest: 30_000 } as const;

/** The requests to Kubernetes that a database needs. */
export type DatabaseObjects = Pick<
  Kubernetes,
  "get" | "secret" | "apply" | "patch" | "patchStatus"
>;

type Outcome = Omit<Finding, "type">;

/** The cluster of a database, and the way to its leader. */
interface Site {
  readonly cluster: KvsCluster;
  readonly node: Pick<NodeClient, "call">;
  readonly authority: string;
}

export class DatabaseReconciler implements Reconciler<KvsDatabase> {
  readonly #kubernetes: DatabaseObjects;
  readonly #report: Reporter;
  readonly #connect: (...options: ConstructorParameters<typeof NodeClient>) => Site["node"];
  #retryMs: number = PAUSE_MS.first;

  constructor(
    kubernetes: DatabaseObjects,
    report: Reporter,
    connect: (...options: ConstructorParameters<typeof NodeClient>) => Site["node"] = (
      ...options
    ) => new NodeClient(...options),
  ) {
    this.#kubernetes = kubernetes;
    this.#report = report;
    this.#connect = connect;
  }

  async pass(database: KvsDatabase): Promise<number> {
    const outcome = await this.#reconcile(database).catch((error: unknown): Outcome => {
      if (isOutdated(error)) throw error;
      if (!isRefusal(error, "TENANT_EXISTS"))
        return { isTrue: false, reason: "StepFailed", message: messageOf(error) };
      const message =
        `a tenant or database named ${tenantName(database)} already exists in the cluster; ` +
        "set spec.name, or take it over with spec.adopt";
      return { isTrue: false, reason: "NameTaken", message };
    });
    if (outcome === undefined) return PAUSE_MS.settled;
    const change = statusChange(database.status, {
      conditions: conditionsOf(database, [{ type: "Ready", ...outcome }], Date.now()),
    });
    const isSettled = outcome.isTrue || ["Suspended", "Moved"].includes(outcome.reason);
    if (change !== undefined) {
      await this.#kubernetes.patchStatus(database, change);
      await this.#report(
        database,
        isSettled ? "Normal" : "Warning",
        outcome.reason,
        outcome.message,
      );
    }
    this.#retryMs = isSettled ? PAUSE_MS.first : Math.min(PAUSE_MS.longest, this.#retryMs * 1.5);
    return isSettled ? PAUSE_MS.settled : this.#retryMs;
  }

  /** `undefined` once the resource may go. */
  async #reconcile(database: KvsDatabase): Promise<Outcome | undefined> {
    const {
      metadata: { namespace, deletionTimestamp },
      spec,
    } = database;
    const cluster = await this.#kubernetes.get<KvsCluster>({
      apiVersion: API_VERSION,
      kind: "KvsCluster",
      metadata: { name: spec.cluster, namespace },
    });
    const isDeleted = deletionTimestamp !== undefined;
    if (isDeleted && (cluster === undefined || spec.onDelete === "Retain"))
      return this.#setFinalizer(database, false);
    if (cluster === undefined)
      return {
        isTrue: false,
        reason: "NoCluster",
        message: `spec.cluster: KvsCluster ${spec.cluster} does not exist in the namespace ${namespace}`,
      };
    const site = await this.#reach(cluster);
    if (site === undefined)
      return {
        isTrue: false,
        reason: "ClusterNotReady",
        message: `the cluster ${spec.cluster} is not accepting writes right now`,
      };
    if (isDeleted) {
      await this.#drop(database, site);
      return this.#setFinalizer(database, false);
    }
    await this.#setFinalizer(database, spec.onDelete === "Drop");
    return this.#keepTenant(database, site);
  }

  async #reach(cluster: KvsCluster): Promise<Site | undefined> {
    const { leader, role, login } = cluster.status ?? {};
    if (leader === undefined || role !== "primary" || login === undefined) return undefined;
    const certificates = textsOf(
      await this.#kubernetes.secret(cluster.metadata.namespace, namesOf(cluster).certificates),
    );
    if (certificates === undefined) return undefined;
    const node = this.#connect(
      { host: hostOf(cluster, "member", leader), port: PORT },
      certificates,
    );
    return { cluster, node, authority: certificates["ca.crt"] ?? "" };
  }

  async #setFinalizer(
    { apiVersion, kind, metadata }: KvsDatabase,
    isWanted: boolean,
  ): Promise<undefined> {
    const { name, namespace, resourceVersion, finalizers: before = [] } = metadata;
    if (before.includes(FINALIZER) === isWanted) return;
    const finalizers = isWanted
      ? [...before, FINALIZER]
      : before.filter((each) => each !== FINALIZER);
    await this.#kubernetes.patch({
      apiVersion,
      kind,
      metadata: { name, namespace, resourceVersion, finalizers },
    });
  }

  async #keepTenant(database: KvsDatabase, site: Site): Promise<Outcome> {
    const { spec, status = {} } = database;
    const path = pathOf(database);
    let tenant = await findTenant(database, site);
    if (tenant === undefined && status.tenantId !== undefined) {
      const advice =
        "if it has moved, set spec.cluster to its new cluster; to start with an empty tenant, recreate this resource";
      const message = `the tenant ${tenantName(database)} does not exist in the cluster ${spec.cluster}; ${advice}`;
      return { isTrue: false, reason: "TenantGone", message };
    }
    const login = await this.#keepSecret(database, site);
    let loginId = status.login;
    const isOther = tenant?.id !== status.tenantId;
    if (tenant === undefined || (isOther && !spec.adopt)) {
      const state = spec.suspended ? "suspended" : "active";
      await site.node.call("PUT", path, {
        password: login.password,
        quotas: quotasOf(spec),
        state,
        adopt: spec.adopt,
      });
      tenant = await site.node.call<TenantDescription>("GET", path);
      loginId = login.id;
    } else if (isOther) loginId = undefined;
    if (tenant.state === "moved")
      return {
        isTrue: false,
        reason: "Moved",
        message: `the tenant has moved to ${tenant.movedTo}; set spec.cluster to that cluster, or delete this resource`,
      };
    if (loginId !== login.id)
      await site.node.call("POST", `${path}/password`, { password: login.password });
    return this.#recordAndConfigure(database, tenant, login.id, site);
  }

  /** The status has a suspension from before it begins until after it has ended. */
  async #recordAndConfigure(
    database: KvsDatabase,
    tenant: TenantDescription,
    login: string,
    site: Site,
  ): Promise<Outcome> {
    const { spec, status = {} } = database;
    const suspended = spec.suspended || status.suspended === true;
    const change = statusChange(status, { tenantId: tenant.id, login, suspended });
    if (change !== undefined) await this.#kubernetes.patchStatus(database, change);
    const outcome = await configure(database, tenant, site);
    if (suspended && !spec.suspended)
      await this.#kubernetes.patchStatus(database, { suspended: false });
    return outcome;
  }

  async #keepSecret(
    database: KvsDatabase,
    { cluster, authority }: Site,
  ): Promise<{ readonly password: string; readonly id: string }> {
    const { namespace } = database.metadata;
    const [name, username] = [secretName(database), tenantName(database)];
    const found = await this.#kubernetes.secret(namespace, name);
    const kept = found && keptBy(database, found);
    if (kept?.isOwn === false)
      throw new Error(
        `Secret/${name} already exists and is not owned by this resource; ` +
          "delete the Secret, or give the resource another name",
      );
    const password = loginOf(found)?.password ?? drawPassword();
    const manifest = secret(
      database,
      name,
      connectionOf(cluster, { username, password }, username, authority),
    );
    if (kept?.digest === manifest.metadata.annotations[DIGEST_ANNOTATION]) return loginOf(found)!;
    await this.#kubernetes.apply(manifest);
    return loginOf(await this.#kubernetes.secret(namespace, name))!;
  }

  async #drop(database: KvsDatabase, site: Site): Promise<void> {
    const tenant = await findTenant(database, site);
    if (tenant === undefined) return;
    if (tenant.id !== database.status?.tenantId) {
      // The operator may have been killed before it wrote the id down. Creating the tenant again succeeds only with its password.
      const login = loginOf(
        await this.#kubernetes.secret(database.metadata.namespace, secretName(database)),
      );
      if (login === undefined) return;
      try {
        await site.node.call("PUT", pathOf(database), { password: login.password });
      } catch (error) {
        if (isRefusal(error, "TENANT_EXISTS")) return;
        throw error;
      }
    }
    await site.node.call("DELETE", pathOf(database));
  }
}

/** Sets the quotas and the state. A state that a move, a restore or an administrator has set stays. */
async function configure(
  database: KvsDatabase,
  tenant: TenantDescription,
  { node }: Site,
): Promise<Outcome> {
  const { spec, status } = database;
  const quotas = quotasOf(spec);
  if (
    Object.entries(quotas).some(
      ([key, value]) => (tenant.quotas[key as keyof TenantQuotas] ?? 0) !== value,
    )
  ) {
    await node.call("PATCH", `${pathOf(database)}/quotas`, quotas);
  }
  const isOwnSuspension =
    tenant.state === "suspended" && (spec.suspended || status?.suspended === true);
  if (tenant.state !== "active" && !isOwnSuspension) {
    const message = `the tenant's state was set to ${tenant.state} by a move, a restore or an administrator`;
    return { isTrue: false, reason: "NotActive", message };
  }
  const state = spec.suspended ? "suspended" : "active";
  if (tenant.state !== state) await node.call("PUT", `${pathOf(database)}/state`, { state });
  if (spec.suspended)
    return {
      isTrue: false,
      reason: "Suspended",
      message: "the tenant is suspended and cannot log in",
    };
  return {
    isTrue: true,
    reason: "Active",
    message: `the connection strings are in the Secret ${secretName(database)}`,
  };
}

async function findTenant(
  database: KvsDatabase,
  { node }: Site,
): Promise<TenantDescription | undefined> {
  try {
    return await node.call<TenantDescription>("GET", pathOf(database));
  } catch (error) {
    if (isRefusal(error, "TENANT_UNKNOWN")) return undefined;
    throw error;
  }
}

/** 0 removes a quota. */
function quotasOf({
  quotas: { storage, requestsPerSecond = 0, connections = 0, memory },
}: DatabaseSpec): TenantQuotas {
  return {
    storageBytes: bytesOf(storage),
    requestsPerSecond,
    connections,
    queryMemoryBytes: bytesOf(memory),
  };
}

function tenantName({ metadata, spec }: KvsDatabase): string {
  return spec.name ?? metadata.name;
}

function pathOf(database: KvsDatabase): string {
  return `/tenants/${encodeURIComponent(tenantName(database))}`;
}

function secretName({ metadata }: KvsDatabase): string {
  return `${metadata.name}-connection`;
}
