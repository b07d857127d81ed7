import { encodeBase64, toHex } from "@kvs/codec/internal";
import { type Environment, type KvsError, assert, hashesOf, quote } from "@kvs/env/internal";
import {
  type BatchOperation,
  type TenantChange,
  type TenantQuotas,
  protocolError,
  unknownTenant,
} from "@kvs/protocol/internal";
import { accountKey } from "../accounts/account-rows.ts";
import { type Accounts, type UserAccount } from "../accounts/account-view.ts";
import { newStamp } from "../accounts/evaluate-change.ts";
import {
  type TenantRecord,
  type UsageRow,
  copyingUser,
  isBeingFilled,
  tenantKey,
} from "../accounts/tenant-rows.ts";
import { requireNoGrants, revokeGrants } from "./tenant-grants.ts";

/** As many as a server holds databases open. Every node has them in memory: some 100 MB at this bound. */
const TENANTS_MAX = 50_000;
const ID_BYTES = 8;

type Rows = Pick<Accounts, "tenants" | "users" | "keys" | "roles">;

/** The database of a new tenant, as it is now. */
export interface FoundDatabase {
  readonly storageBytes: number;
  readonly version: number;
}

/**
 * The writes that make a tenant, with its first user; none if it exists with this verifier.
 *
 * @throws {KvsError} `TENANT_EXISTS`, `ACCOUNT_EXISTS`, `ACCOUNT_NEEDED`, `TOO_MANY_ACCOUNTS`.
 */
export function evaluateCreate(
  environment: Environment,
  rows: Rows,
  change: TenantChange,
  { storageBytes, version }: FoundDatabase,
): BatchOperation[] {
  const { name, verifier, state = "active", movedTo } = change;
  if (rows.tenants.has(name)) {
    const scram = rows.users.get(name)?.scram;
    if (scram && hashesOf(environment).areEqual(scram.storedKey, verifier!.storedKey)) return [];
    throw tenantExists(name, scram);
  }
  requireRoom(rows, name);
  if (storageBytes > 0 && change.adopt !== true) {
    const message =
      `the database ${quote(name)} already has data, which the tenant would be ` +
      "able to read; choose another name, or adopt the database";
    throw protocolError("TENANT_EXISTS", message);
  }
  if (change.adopt !== true) requireNoGrants(rows, name);
  const createdAtMs = Math.floor(environment.clock.wallMs());
  const record: TenantRecord = {
    name,
    id: toHex(environment.random.fill(new Uint8Array(ID_BYTES))),
    state,
    ...(movedTo !== undefined && { movedTo }),
    quotas: withQuotas({}, change.quotas),
    createdAtMs,
    afterVersion: version,
  };
  const user: UserAccount = {
    name,
    stamp: newStamp(environment),
    scram: verifier,
    roles: [`admin@${name}`],
    isDisabled: false,
    createdAtMs,
    tenant: name,
  };
  const counts = { requests: 0, bytesIn: 0, bytesOut: 0 };
  const usage: UsageRow = {
    ...counts,
    storageBytes,
    measuredAtMs: createdAtMs,
    storageByteHours: 0,
  };
  return [
    { type: "put", key: tenantKey("tenants", name), value: record },
    { type: "put", key: accountKey("users", name), value: user },
    { type: "put", key: tenantKey("usage", name), value: usage },
  ];
}

/** The writes that change quotas, state or password; none if nothing differs. @throws {KvsError} `TENANT_UNKNOWN`. */
export function evaluateUpdate(
  environment: Environment,
  rows: Rows,
  change: TenantChange,
): BatchOperation[] {
  const { name, verifier } = change;
  const before = rows.tenants.get(name);
  if (before === undefined) throw unknownTenant(name);
  if (before.state === "dropping") throw beingDropped("TENANT_UNKNOWN", name);
  const stated =
    change.state === undefined ? before : withState(before, change.state, change.movedTo);
  const after: TenantRecord = { ...stated, quotas: withQuotas(before.quotas, change.quotas) };
  assert(
    !isHandedOver(before) ||
      (after.state === before.state && after.move?.phase === before.move?.phase),
    "only a move or a restore gives a tenant back that it has taken",
  );
  const textOf = ({ state, movedTo, move, quotas }: TenantRecord): string =>
    JSON.stringify([state, movedTo, move?.phase, move?.state, withQuotas(quotas, {})]);
  const operations: BatchOperation[] = [];
  if (textOf(after) !== textOf(before))
    operations.push({ type: "put", key: tenantKey("tenants", name), value: after });
  if (verifier !== undefined) {
    const value = { ...rows.users.get(name)!, scram: verifier, stamp: newStamp(environment) };
    operations.push({ type: "put", key: accountKey("users", name), value });
  }
  return operations;
}

/** Whoever sets a state ends the pause of a move, whose command may have died. A suspension outlasts a restore. */
function withState(
  before: TenantRecord,
  state: TenantRecord["state"],
  movedTo: string | undefined,
): TenantRecord {
  if (state !== before.state) refuseIfHandedOver(before);
  const { move, movedTo: _movedTo, ...kept } = before;
  const after = { ...kept, state, ...(movedTo !== undefined && { movedTo }) };
  if (move === undefined || move.phase === "paused") return after;
  return { ...after, move: move.phase === "restoring" ? { ...move, state: "suspended" } : move };
}

/** Whether a move or a restore has the tenant, so that this cluster has a part of its data or an old copy of them. */
function isHandedOver(tenant: TenantRecord): boolean {
  return isBeingFilled(tenant) || tenant.move?.phase === "left";
}

/** Only its move or restore lets such a tenant write, or it would see a part of its data, or two clusters would take its writes. */
function refuseIfHandedOver({ name, move, movedTo: address = "" }: TenantRecord): void {
  if (move?.phase === "arriving") {
    const message =
      `the tenant ${quote(name)} is being moved to this cluster; ` +
      "run the move again to finish it, or drop the tenant";
    throw protocolError("TENANT_SUSPENDED", message);
  }
  if (move?.phase === "restoring") throw beingRestored(name);
  if (move?.phase !== "left") return;
  const message = `the tenant ${quote(name)} has moved to ${address}; if that cluster is lost, use kvsctl tenant move --take-back`;
  throw protocolError("TENANT_MOVED", message, { details: { address } });
}

/**
 * The first step of a drop: deletes the tenant's accounts, and revokes the permissions that name it. The record stays until
 * the data are gone, so that no new tenant gets them.
 */
export function evaluateDrop(rows: Rows, name: string): BatchOperation[] {
  const { tenants, users, keys } = rows;
  const tenant = tenants.get(name);
  if (tenant === undefined || tenant.state === "dropping") return [];
  const { movedTo: _movedTo, move: _move, ...kept } = tenant;
  const operations: BatchOperation[] = [
    { type: "put", key: tenantKey("tenants", name), value: { ...kept, state: "dropping" } },
    ...revokeGrants(rows, name),
  ];
  // This overrides the revocation of the copying user's role, because the last operation on a key counts.
  if (isBeingFilled(tenant))
    operations.push({ type: "delete", key: accountKey("users", copyingUser(name)) });
  for (const [table, accounts] of [["users", users] as const, ["keys", keys] as const]) {
    for (const [id, account] of accounts) {
      if (account.tenant === name) operations.push({ type: "delete", key: accountKey(table, id) });
    }
  }
  return operations;
}

/** The last step of a drop: deletes the record, and revokes the permissions that were granted since the first step. */
export function evaluateRemoval(rows: Rows, { name, id }: TenantRecord): BatchOperation[] {
  if (rows.tenants.get(name)?.id !== id) return [];
  return [
    { type: "delete", key: tenantKey("tenants", name) },
    { type: "delete", key: tenantKey("usage", name) },
    ...revokeGrants(rows, name),
  ];
}

/** @throws {KvsError} `ACCOUNT_NEEDED`, `ACCOUNT_EXISTS`, `TOO_MANY_ACCOUNTS`. */
function requireRoom({ tenants, users }: Rows, name: string): void {
  if (users.size === 0) {
    const message =
      "tenants require a server with accounts; create the first administrator with kvsctl setup";
    throw protocolError("ACCOUNT_NEEDED", message);
  }
  if (users.has(name)) {
    const message =
      `a user named ${quote(name)} already exists, and the tenant needs ` +
      "that name for its own user; choose another name";
    throw protocolError("ACCOUNT_EXISTS", message);
  }
  if (tenants.size < TENANTS_MAX) return;
  const message = `the limit of ${TENANTS_MAX} tenants has been reached; drop some, or use another cluster`;
  throw protocolError("TOO_MANY_ACCOUNTS", message, { details: { most: TENANTS_MAX } });
}

/** In the order of their names, and without those that are 0. */
function withQuotas(before: TenantQuotas, changed: TenantQuotas | undefined): TenantQuotas {
  const set = Object.entries({ ...before, ...changed }).filter(([, max]) => max !== 0);
  return Object.fromEntries(set.toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

/** It has the salt, which every login is told too, so that a client can show that it knows the password. */
function tenantExists(name: string, scram: UserAccount["scram"]): KvsError {
  if (scram === undefined) return beingDropped("TENANT_EXISTS", name);
  const message =
    `a tenant named ${quote(name)} already exists; ` +
    "choose another name, or set a new password for the existing tenant";
  const details = { salt: encodeBase64(scram.salt), iterations: scram.iterations };
  return protocolError("TENANT_EXISTS", message, { details });
}

export function beingRestored(name: string): KvsError {
  const message =
    `the tenant ${quote(name)} is being restored, and its data may be incomplete; ` +
    "if the restore was interrupted, run it again";
  return protocolError("TENANT_SUSPENDED", message);
}

function beingDropped(code: "TENANT_EXISTS" | "TENANT_UNKNOWN", name: string): KvsError {
  const message = `the tenant ${quote(name)} is being dropped; drop it again to wait until that has finished`;
  return protocolError(code, message);
}
