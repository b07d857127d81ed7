import {
  ExecutorTenants,
  type NewTenant,
  type TenantChange,
  type TenantDescription,
  type Tenants,
} from "@kvs/protocol/internal";
import type { Call } from "../call.ts";
import { ETAG, applyCondition, withEtag } from "../definitions.ts";
import { NO_CONTENT, json } from "../reply.ts";
import { type Route } from "../route.ts";
import {
  COUNT,
  FLAG,
  NUMBER,
  type Schema,
  TEXT,
  choice,
  described,
  input,
  listOf,
  output,
} from "../schema.ts";

const QUOTAS: Schema = {
  title: "Quotas",
  ...input(
    {},
    {
      storageBytes: COUNT,
      requestsPerSecond: COUNT,
      bytesPerSecond: COUNT,
      connections: COUNT,
      queryMemoryBytes: COUNT,
    },
  ),
};
const USAGE = output({
  requests: NUMBER,
  bytesIn: NUMBER,
  bytesOut: NUMBER,
  storageByteHours: NUMBER,
});
const MOVED_TO = described(TEXT, "If the tenant has moved, the address of its new cluster.");
const TENANT: Schema = {
  title: "Tenant",
  ...output(
    {
      name: TEXT,
      id: TEXT,
      state: choice("active", "readOnly", "suspended", "moved", "dropping"),
      quotas: QUOTAS,
      createdAtMs: NUMBER,
      storageBytes: NUMBER,
      usage: USAGE,
      ...ETAG,
    },
    { movedTo: MOVED_TO },
  ),
};
const CREDENTIALS: Schema = {
  title: "TenantCredentials",
  ...output({ database: TEXT, user: TEXT, password: TEXT, url: TEXT }, { mongodbUrl: TEXT }),
};
const PASSWORD = described(TEXT, "Default: a random password.");

export const TENANT_ROUTES: readonly Route[] = [
  {
    name: "listTenants",
    at: "GET /tenants",
    summary: "Lists the tenants, with their quotas and usage.",
    requests: ["tenants"],
    isOfLeader: true,
    answers: { 200: listOf(TENANT) },
    run: async (call) => json((await tenantsOf(call).list()).map(tagged)),
  },
  {
    name: "getTenant",
    at: "GET /tenants/{tenant}",
    summary: "Describes a tenant, and measures its current storage use.",
    requests: ["tenants"],
    isOfLeader: true,
    answers: { 200: TENANT },
    run: async (call) => json(tagged(await tenantsOf(call).get(call.parameter("tenant")))),
  },
  {
    name: "getOwnTenant",
    at: "GET /me/tenant",
    summary: "Describes the tenant that the caller belongs to.",
    requests: ["tenants"],
    answers: { 200: TENANT },
    run: async (call) => json(tagged(await tenantsOf(call).own())),
  },
  {
    name: "createTenant",
    at: "PUT /tenants/{tenant}",
    summary: "Creates a tenant and its first user. Safe to retry if a password is given.",
    requests: ["changeTenant"],
    body: input(
      {},
      {
        password: PASSWORD,
        quotas: QUOTAS,
        state: choice("active", "readOnly", "suspended"),
        adopt: described(FLAG, "Whether the tenant takes over an existing database that has data."),
      },
    ),
    answers: { 201: CREDENTIALS },
    async run(call) {
      const [name, options] = [call.parameter("tenant"), call.body<NewTenant>()];
      return json(await hashing(call, (tenants) => tenants.create(name, options)), 201);
    },
  },
  {
    name: "setTenantQuotas",
    at: "PATCH /tenants/{tenant}/quotas",
    summary: "Replaces the given quotas. A value of 0 removes that quota.",
    requests: ["changeTenant"],
    body: QUOTAS,
    answers: { 204: undefined },
    hasVersion: true,
    async run(call) {
      applyCondition(call, settingsOf);
      await tenantsOf(call).setQuotas(call.parameter("tenant"), call.body<object>());
      return NO_CONTENT;
    },
  },
  {
    name: "setTenantState",
    at: "PUT /tenants/{tenant}/state",
    summary: "Suspends or resumes a tenant, or makes it read-only.",
    requests: ["changeTenant"],
    body: input(
      { state: choice("active", "readOnly", "suspended", "moved") },
      { movedTo: MOVED_TO },
    ),
    answers: { 204: undefined },
    hasVersion: true,
    async run(call) {
      applyCondition(call, settingsOf);
      const { state, movedTo } = call.body<TenantChange>();
      await tenantsOf(call).setState(call.parameter("tenant"), state!, movedTo);
      return NO_CONTENT;
    },
  },
  {
    name: "newTenantPassword",
    at: "POST /tenants/{tenant}/password",
    summary: "Changes the password of the tenant's first user, and closes that user's connections.",
    requests: ["changeTenant"],
    body: input({}, { password: PASSWORD }),
    answers: { 200: CREDENTIALS },
    async run(call) {
      const [name, { password }] = [call.parameter("tenant"), call.body<NewTenant>()];
      return json(await hashing(call, (tenants) => tenants.newPassword(name, password)));
    },
  },
  {
    name: "dropTenant",
    at: "DELETE /tenants/{tenant}",
    summary: "Removes a tenant with its accounts and data.",
    requests: ["changeTenant"],
    answers: { 200: output({ dropped: FLAG }) },
    hasVersion: true,
    async run(call) {
      applyCondition(call, settingsOf);
      return json({ dropped: await tenantsOf(call).drop(call.parameter("tenant")) });
    },
  },
];

/** What the tag of a tenant covers. Its usage changes all the time. */
function settingsOf({ id, state, movedTo, quotas }: TenantDescription): object {
  return { id, state, movedTo, quotas };
}

function tagged(tenant: TenantDescription): object {
  return withEtag(tenant, settingsOf(tenant));
}

/** A password is hashed before the guards see the request. One at a time keeps a caller from holding up all logins. */
function hashing<T>(call: Call, work: (tenants: Tenants) => Promise<T>): Promise<T> {
  const { services, caller } = call.asked;
  return services.turns.take(`accounts ${caller.owner}`, () => work(tenantsOf(call)));
}

function tenantsOf(call: Call): Tenants {
  return new ExecutorTenants(call.asked.services.environment, call);
}
