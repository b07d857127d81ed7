import { text as readText } from "node:stream/consumers";
import { formatSize } from "@kvs/env/internal";
import type { TenantCredentials, TenantDescription, TenantQuotas, Tenants } from "@kvs/protocol";
import { askPerson } from "../ask-person.ts";
import { CommandFailure, type Invocation, withDatabase } from "../invocation.ts";

export interface TenantFlags {
  readonly storage?: number;
  readonly requests?: number;
  readonly bandwidth?: number;
  readonly connections?: number;
  readonly memory?: number;
  readonly adopt?: boolean;
  readonly passwordStdin?: boolean;
  readonly yes?: boolean;
}

export async function create(
  invocation: Invocation,
  name: string,
  flags: TenantFlags,
): Promise<void> {
  const options = {
    password: await givenPassword(flags),
    quotas: quotasOf(flags),
    adopt: flags.adopt,
  };
  const credentials = await ask(invocation, (tenants) => tenants.create(name, options));
  await printCredentials(invocation, credentials);
}

export async function password(
  invocation: Invocation,
  name: string,
  flags: TenantFlags,
): Promise<void> {
  const given = await givenPassword(flags);
  const credentials = await ask(invocation, (tenants) => tenants.newPassword(name, given));
  await printCredentials(invocation, credentials);
}

export async function list(invocation: Invocation): Promise<void> {
  const { output } = invocation;
  const all = await ask(invocation, (tenants) => tenants.list());
  if (output.isJson) for (const tenant of all) await output.value(tenant);
  else if (all.length === 0) await output.say("no tenants found");
  else {
    const rows = all.map((tenant) => {
      const { requests, bytesIn, bytesOut } = tenant.usage;
      return [
        tenant.name,
        tenant.state,
        storageOf(tenant),
        requests,
        formatSize(bytesIn),
        formatSize(bytesOut),
      ];
    });
    await output.table(["name", "state", "storage", "requests", "in", "out"], rows);
  }
}

export async function show(invocation: Invocation, name: string): Promise<void> {
  const tenant = await ask(invocation, (tenants) =>
    name === "" ? tenants.own() : tenants.get(name),
  );
  if (invocation.output.isJson) return invocation.output.value(tenant);
  const { state, movedTo, quotas, usage } = tenant;
  const { requestsPerSecond: requests, bytesPerSecond, connections, queryMemoryBytes } = quotas;
  const limits = [
    requests && `${requests} requests per second`,
    bytesPerSecond && `${formatSize(bytesPerSecond)} per second`,
    connections && `${connections} connections`,
    queryMemoryBytes && `${formatSize(queryMemoryBytes)} for queries`,
  ];
  return printPairs(invocation, {
    name: tenant.name,
    state: movedTo === undefined ? state : `moved to ${movedTo}`,
    created: new Date(tenant.createdAtMs).toISOString(),
    storage: storageOf(tenant),
    limits: limits.filter(Boolean).join(", ") || "none",
    requests: String(usage.requests),
    traffic: `${formatSize(usage.bytesIn)} in, ${formatSize(usage.bytesOut)} out`,
    stored: `${(usage.storageByteHours / 2 ** 30).toFixed(3)} GB-hours`,
  });
}

export async function set(invocation: Invocation, name: string, flags: TenantFlags): Promise<void> {
  const quotas = quotasOf(flags);
  if (Object.values(quotas).every((max) => max === undefined))
    throw new CommandFailure(
      "nothing to change; pass --storage, --requests, --bandwidth, --connections or --memory",
    );
  await ask(invocation, (tenants) => tenants.setQuotas(name, quotas));
  await tell(invocation, name, "changed");
}

export async function suspend(invocation: Invocation, name: string): Promise<void> {
  await ask(invocation, (tenants) => tenants.suspend(name));
  await tell(invocation, name, "suspended");
}

export async function resume(invocation: Invocation, name: string): Promise<void> {
  await ask(invocation, (tenants) => tenants.resume(name));
  await tell(invocation, name, "active");
}

export async function drop(
  invocation: Invocation,
  name: string,
  { yes }: TenantFlags,
): Promise<void> {
  const question = `This deletes all data of the tenant ${name}. Type its name to confirm: `;
  if (
    yes !== true &&
    (await askPerson(question, "add --yes to delete the tenant's data", false)) !== name
  )
    throw new CommandFailure("the name does not match; nothing was deleted");
  const wasThere = await ask(invocation, (tenants) => tenants.drop(name));
  await tell(invocation, name, wasThere ? "dropped" : "absent");
}

function ask<T>(invocation: Invocation, call: (tenants: Tenants) => Promise<T>): Promise<T> {
  return withDatabase(invocation, (database) => call(database.tenants()));
}

function quotasOf({
  storage,
  requests,
  bandwidth,
  connections,
  memory,
}: TenantFlags): TenantQuotas {
  return {
    storageBytes: storage,
    requestsPerSecond: requests,
    bytesPerSecond: bandwidth,
    connections,
    queryMemoryBytes: memory,
  };
}

async function givenPassword({ passwordStdin }: TenantFlags): Promise<string | undefined> {
  if (passwordStdin === true) return (await readText(process.stdin)).replace(/\r?\n$/, "");
  return process.env["KVS_NEW_PASSWORD"] || undefined;
}

async function printCredentials(
  invocation: Invocation,
  credentials: TenantCredentials,
): Promise<void> {
  const { output } = invocation;
  const { mongodbUrl: mongodb, database, user, url } = credentials;
  if (output.isJson) await output.value(credentials);
  else
    await printPairs(invocation, { database, user, password: credentials.password, url, mongodb });
  if (output.isTerminal) process.stderr.write("save this password now: it cannot be shown again\n");
}

/** A table would cut a long URL. */
async function printPairs(
  { output }: Invocation,
  pairs: Readonly<Record<string, string | undefined>>,
): Promise<void> {
  for (const [name, text] of Object.entries(pairs)) {
    if (text !== undefined) await output.line(`${name.padEnd(10)}${text}`);
  }
}

/** The text for each `outcome` that `--json` prints. */
const OUTCOME_TEXTS = {
  changed: "was changed",
  suspended: "is suspended",
  active: "is active",
  dropped: "was deleted",
  absent: "does not exist",
} as const;

async function tell(
  { output }: Invocation,
  name: string,
  outcome: keyof typeof OUTCOME_TEXTS,
): Promise<void> {
  if (output.isJson) await output.value({ name, outcome });
  await output.say(`the tenant ${name} ${OUTCOME_TEXTS[outcome]}`);
}

function storageOf({ storageBytes, quotas: { storageBytes: max } }: TenantDescription): string {
  return `${formatSize(storageBytes)}${max === undefined ? "" : ` of ${formatSize(max)}`}`;
}
