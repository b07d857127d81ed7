import { expect, test } from "vitest";
import { type DatabaseObjects, DatabaseReconciler } from "../src/database-reconciler.ts";
import type { Manifest } from "../src/manifests.ts";
import { Refusal } from "../src/node-client.ts";
import {
  API_VERSION,
  DATABASE_SPEC,
  type DatabaseSpec,
  type KvsDatabase,
} from "../src/resources.ts";
import { clusterOf } from "./world.ts";

interface Tenant {
  readonly id: string;
  password: string;
  state: string;
  quotas: object;
}

/** One resource, its Secret and its tenant. The operator dies after `effectsLeft` changes of any of them. */
class Service {
  database: KvsDatabase;
  secret: Manifest | undefined;
  tenant: Tenant | undefined;
  effectsLeft = Infinity;

  constructor(spec: object) {
    const metadata = { name: "acme", namespace: "default", uid: "acme" };
    this.database = {
      apiVersion: API_VERSION,
      kind: "KvsDatabase",
      metadata,
      spec: DATABASE_SPEC.parse({ cluster: "shop", ...spec }) as DatabaseSpec,
    };
  }

  get reason(): string | undefined {
    return this.database.status?.conditions?.[0]?.reason;
  }

  change(metadata: object, spec: object = {}): void {
    const { database } = this;
    this.database = {
      ...database,
      metadata: { ...database.metadata, ...metadata },
      spec: { ...database.spec, ...spec },
    };
  }

  async pass(): Promise<void> {
    const objects = {
      get: async () => ({
        ...clusterOf(),
        status: { leader: "shop-0", role: "primary", login: "set" },
      }),
      secret: async (_: string, name: string) => (name === "shop-nodes" ? {} : this.secret),
      apply: (manifest: Manifest) => this.#effect(() => (this.secret = manifest)),
      patch: ({ metadata }: KvsDatabase) => this.#effect(() => this.change(metadata)),
      patchStatus: (_: unknown, status: object) =>
        this.#effect(
          () =>
            (this.database = { ...this.database, status: { ...this.database.status, ...status } }),
        ),
    };
    const call = <T>(method: string, path: string, body?: object) =>
      this.#call(`${method} ${path}`, body as Tenant) as Promise<T>;
    await new DatabaseReconciler(
      objects as unknown as DatabaseObjects,
      async () => undefined,
      () => ({ call }),
    ).pass(this.database);
  }

  async #call(request: string, body: Tenant): Promise<unknown> {
    const { tenant } = this;
    const refusal = (code: string) =>
      new Refusal(409, JSON.stringify({ error: { code, message: code } }));
    if (request === "PUT /tenants/acme") {
      if (tenant !== undefined && tenant.password !== body.password) throw refusal("TENANT_EXISTS");
      return this.#effect(() => (this.tenant ??= { ...body, id: "own" }));
    }
    if (tenant === undefined) throw refusal("TENANT_UNKNOWN");
    if (request === "GET /tenants/acme") return { ...tenant };
    if (request === "DELETE /tenants/acme") return this.#effect(() => (this.tenant = undefined));
    return this.#effect(() =>
      Object.assign(tenant, request.endsWith("/quotas") ? { quotas: body } : body),
    );
  }

  async #effect(change: () => unknown): Promise<void> {
    if (this.effectsLeft-- <= 0) throw new Error("killed");
    change();
  }
}

async function killedAfter(effects: number, spec: object): Promise<Service> {
  const service = new Service(spec);
  service.effectsLeft = effects;
  await expect(service.pass()).rejects.toThrow("killed");
  service.effectsLeft = Infinity;
  return service;
}

const stranger = (): Tenant => ({ id: "other", password: "theirs", state: "active", quotas: {} });

test.for([0, 1, 2, 3, 4])(
  "a tenant gets the password of its Secret, though the operator dies after %i effects",
  async (effects) => {
    const service = await killedAfter(effects, { onDelete: "Drop", quotas: { storage: "1Ki" } });

    await service.pass();

    expect(service.reason).toBe("Active");
    expect(service.tenant).toMatchObject({
      password: atob(service.secret!.data!["password"]!),
      quotas: { storageBytes: 1024 },
    });
  },
);

test.for([1, 2, 3, 4])(
  "a deletion drops the tenant, though the operator has died after %i effects",
  async (effects) => {
    const service = await killedAfter(effects, { onDelete: "Drop" });

    service.change({ deletionTimestamp: "now" });
    await service.pass();

    expect([service.tenant, service.database.metadata.finalizers]).toEqual([undefined, []]);
  },
);

test("another tenant of the same name is neither changed nor dropped", async () => {
  const service = new Service({ onDelete: "Drop", suspended: true });
  service.tenant = stranger();

  await service.pass();
  service.change({ deletionTimestamp: "now" });
  await service.pass();

  expect([service.reason, service.tenant, service.database.metadata.finalizers]).toEqual([
    "NameTaken",
    stranger(),
    [],
  ]);
});

test.for([false, true])(
  "a tenant that has moved away is not made again when its old copy is dropped: adopt %s",
  async (adopt) => {
    const service = new Service({ adopt });
    await service.pass();

    service.tenant!.state = "moved";
    await service.pass();
    const before = service.reason;
    service.tenant = undefined;
    await service.pass();

    expect([before, service.reason, service.tenant]).toEqual(["Moved", "TenantGone", undefined]);
  },
);

test("a resource knows its moved tenant by the password", async () => {
  const service = new Service({});
  await service.pass();
  const { password } = service.tenant!;

  service.tenant = { ...service.tenant!, id: "arrived" };
  await service.pass();

  expect([service.reason, service.database.status!.tenantId]).toEqual(["Active", "arrived"]);
  expect(atob(service.secret!.data!["password"]!)).toBe(password);
});

test("the operator ends its own suspension, and not that of a restore", async () => {
  const service = new Service({});
  async function stateAfter(suspended: boolean): Promise<string> {
    service.change({}, { suspended });
    await service.pass();
    return service.tenant!.state;
  }

  const own = [await stateAfter(false), await stateAfter(true), await stateAfter(false)];
  service.tenant!.state = "suspended";

  expect(own).toEqual(["active", "suspended", "active"]);
  expect([await stateAfter(false), service.reason]).toEqual(["suspended", "NotActive"]);
});

test("an adopted tenant gets the resource's password, quotas and state", async () => {
  const service = new Service({ adopt: true, suspended: true, quotas: { connections: 5 } });
  service.tenant = stranger();

  await service.pass();

  const password = atob(service.secret!.data!["password"]!);
  expect(service.tenant).toMatchObject({
    id: "other",
    password,
    state: "suspended",
    quotas: { connections: 5 },
  });
});
