import { type DataRequest } from "@kvs/protocol";
import { expect, test } from "vitest";
import { Tenancy } from "../../src/accounts/tenancy.ts";
import { type TenantMove, type TenantRecord } from "../../src/accounts/tenant-rows.ts";

/** A read, a write, the drop of the database, and a write that concerns the whole server. */
const REQUESTS: readonly DataRequest[] = [
  { type: "get", key: "k" },
  { type: "put", key: "k", value: 1 },
  { type: "dropDatabase" },
  { type: "changeAccounts", change: { action: "removeUser", name: "ada" } },
];

function tenantIn(state: TenantRecord["state"], phase?: TenantMove["phase"]): TenantRecord {
  return { name: "acme", state, move: phase && { phase } } as TenantRecord;
}

function outcomesOf(tenancy: Tenancy): string {
  const codes = REQUESTS.map((request) => tenancy.refusalOf(request)?.code ?? "ok");
  return codes.join(" ").replaceAll("TENANT_", "");
}

test.each<[TenantRecord, string]>([
  [tenantIn("active"), "ok ok ok FORBIDDEN"],
  [tenantIn("active", "copying"), "ok ok ok FORBIDDEN"],
  [tenantIn("active", "paused"), "ok READ_ONLY READ_ONLY FORBIDDEN"],
  [tenantIn("readOnly"), "ok READ_ONLY READ_ONLY FORBIDDEN"],
  [tenantIn("suspended"), "SUSPENDED SUSPENDED SUSPENDED SUSPENDED"],
  [tenantIn("suspended", "paused"), "SUSPENDED READ_ONLY READ_ONLY SUSPENDED"],
  [tenantIn("moved"), "MOVED MOVED MOVED MOVED"],
])("an account of the tenant %j gets: %s", (tenant, outcomes) => {
  expect(outcomesOf(new Tenancy(tenant, true))).toBe(outcomes);
});

test.each<[TenantRecord, string, string]>([
  [tenantIn("active", "paused"), "root", "ok READ_ONLY READ_ONLY ok"],
  [tenantIn("readOnly"), "root", "ok READ_ONLY READ_ONLY ok"],
  [tenantIn("suspended"), "root", "ok ok ok ok"],
  [tenantIn("suspended", "arrived"), "root", "ok ok ok ok"],
  [tenantIn("suspended", "paused"), "acme.move", "ok READ_ONLY READ_ONLY ok"],
  [tenantIn("suspended", "arriving"), "root", "ok READ_ONLY READ_ONLY ok"],
  [tenantIn("suspended", "arriving"), "acme.move", "ok ok ok ok"],
  [tenantIn("suspended", "restoring"), "root", "ok READ_ONLY READ_ONLY ok"],
  [tenantIn("moved"), "root", "ok MOVED ok ok"],
  [tenantIn("moved"), "reports", "MOVED MOVED MOVED MOVED"],
  [tenantIn("dropping"), "root", "ok READ_ONLY READ_ONLY ok"],
])("in the database of the tenant %j, the unbound user %s gets: %s", (tenant, user, outcomes) => {
  expect(outcomesOf(new Tenancy(tenant, false, user, user === "root"))).toBe(outcomes);
});

test.each([
  ["readOnly", "try again later"],
  ["dropping", "is being dropped"],
] as const)("a write that is refused in the state %s says: %s", (state, message) => {
  expect(new Tenancy(tenantIn(state), false).refusalOfWrites()?.message).toContain(message);
});
