/**
 * The steps by which a tenant goes from one cluster to another. `kvsctl tenant move` takes them, and copies the data in
 * between. The two clusters never contact each other.
 *
 *     old cluster                              new cluster
 *     begin     → copying
 *                                              receive   → arriving: suspended, and one user writes the copy
 *     pause     → paused: nobody writes
 *     leave     → left: the state is `moved`
 *                                              activate  → arrived: the state that it had, and that user is gone
 *
 * 1. The new cluster is activated only with a parcel that the old one has made after `leave`, and no change of the state
 *    undoes `leave`. So the two never take writes at the same time.
 * 2. Each `begin` starts an attempt with a higher number, and both clusters refuse the steps of an earlier one. `receive`
 *    also replaces the password of the user who writes. A command that has hung, and wakes while its successor runs, can
 *    therefore neither write old data into the copy nor hand a partial copy over.
 * 3. `leave` needs the phase `paused`. Whoever has let the tenant write again meanwhile has made the move fail.
 * 4. Every step can be repeated.
 * 5. Only the first `receive` of an attempt makes the tenant. If somebody drops the copy, the move must not go on with an
 *    empty one.
 * 6. The copy counts versions anew. So `activate` first raises them above those of the old cluster, where clients have read them.
 *
 * A restore fills a tenant as a move does, within one cluster. `beginRestore` suspends it, and makes the user who writes.
 * `endRestore` gives it its state back. Rule 2 holds for it too, and nobody can resume a tenant that has a part of its data.
 */
import { type DocumentValue, decodeDocument, encodeDocument } from "@kvs/codec";
import { type Environment, type KvsError, assert, quote } from "@kvs/env/internal";
import {
  type BatchOperation,
  type Grant,
  type MoveProgress,
  type MoveStep,
  type TenantChange,
  badArgument,
  checkTenantChange,
  protocolError,
  splitHeldRole,
  unknownTenant,
} from "@kvs/protocol/internal";
import * as z from "zod/mini";
import { GRANTS, KEY, USER, accountKey } from "../accounts/account-rows.ts";
import { type Accounts, type UserAccount } from "../accounts/account-view.ts";
import { newStamp } from "../accounts/evaluate-change.ts";
import { BUILT_IN_ROLES } from "../accounts/rights.ts";
import {
  type TenantMove,
  type TenantRecord,
  copyingUser,
  tenantKey,
} from "../accounts/tenant-rows.ts";
import { MOVE } from "../accounts/tenant-schemas.ts";
import { type FoundDatabase, beingRestored, evaluateCreate } from "./evaluate-tenant.ts";
import { findUnboundHolder, withoutDatabase } from "./tenant-grants.ts";

type Rows = Pick<Accounts, "tenants" | "users" | "keys" | "roles">;

/** What travels beside the data. */
const PARCEL = z.object({
  name: z.string(),
  move: MOVE,
  quotas: z.record(z.string(), z.number()),
  users: z.array(USER),
  keys: z.array(KEY),
  /** The definitions of the roles that those hold. */
  roles: z.array(z.object({ name: z.string(), grants: GRANTS })),
  /** Once the tenant has left: an upper bound of its documents' versions. */
  highestVersion: z.optional(z.int()),
});

type Parcel = z.infer<typeof PARCEL>;

/**
 * The writes of a step.
 *
 * @throws {KvsError} `TENANT_UNKNOWN`, `TENANT_EXISTS`, `TENANT_MOVED`, `ACCOUNT_EXISTS`, `ACCOUNT_NEEDED`, `BAD_OPTION`;
 *   `VERSION_MISMATCH` for a step that rule 2 or 3 refuses.
 */
export function evaluateMove(
  environment: Environment,
  rows: Rows,
  step: MoveStep,
  found: FoundDatabase,
): BatchOperation[] {
  const { action, name } = step;
  if (action === "receive") return receive(environment, rows, step, found);
  const tenant = rows.tenants.get(name);
  if (tenant === undefined || tenant.state === "dropping") throw unknownTenant(name);
  if (action === "activate") return activate(rows, tenant, readParcel(step), found);
  if (action === "beginRestore") return beginRestore(environment, rows, step, found);
  if (action === "endRestore") return endRestore(tenant, step);
  const after = action === "begin" ? begin(tenant, found) : afterStep(tenant, step);
  assert(after.id === tenant.id, "a step of a move keeps the tenant's id");
  // Rule 1. The new cluster may be taking writes, so only an administrator's `takeBack` may let this one take them too.
  assert(
    tenant.move?.phase !== "left" || action === "takeBack" || after === tenant,
    "a tenant that has left stays as it is",
  );
  return after === tenant ? [] : [putTenant(after)];
}

/** The answer to a step that is committed. */
export function progressOf(
  rows: Rows,
  { action, name }: MoveStep,
  highestVersion: number | undefined,
): Omit<MoveProgress, "isEnforced"> {
  const tenant = rows.tenants.get(name);
  if (action === "takeBack" || action === "unpause" || action === "endRestore")
    return { attempt: 0 };
  if (tenant?.move === undefined) throw overtaken(name);
  const { move, movedTo } = tenant;
  const { attempt } = move;
  if (action === "receive" || action === "activate" || action === "beginRestore")
    return { attempt, user: copyingUser(name) };
  return {
    attempt,
    parcel: parcelOf(rows, tenant, highestVersion),
    ...(movedTo !== undefined && { movedTo }),
  };
}

/** The version of the store is the number of the attempt: it is higher after each `begin`, whatever else the record has lost. */
function begin(tenant: TenantRecord, { version }: FoundDatabase): TenantRecord {
  const { name, id, move } = tenant;
  if (move?.phase === "left") return tenant;
  if (move?.phase === "restoring") throw beingRestored(name);
  requireHere(tenant);
  return { ...tenant, move: { phase: "copying", attempt: version, origin: id } };
}

/** @throws {KvsError} unless the tenant has its data in this cluster, or had them before a restore. */
function requireHere({ name, state, move, movedTo: address = "" }: TenantRecord): void {
  if (move?.phase === "arriving") {
    const message = `the tenant ${quote(name)} has not finished moving to this cluster; run the move again`;
    throw protocolError("TENANT_UNKNOWN", message);
  }
  if (state !== "moved") return;
  const message = `the tenant ${quote(name)} has moved to ${address}; run the command there`;
  throw protocolError("TENANT_MOVED", message, { details: { address } });
}

/** The steps of the old cluster that follow `begin`. */
function afterStep(tenant: TenantRecord, { action, attempt, movedTo }: MoveStep): TenantRecord {
  const phase = tenant.move?.attempt === attempt ? tenant.move?.phase : undefined;
  if (action === "takeBack") return takeBack(tenant);
  if (action === "unpause") return phase === "paused" ? inPhase(tenant, "copying") : tenant;
  if (action === "leave") return leave(tenant, phase, movedTo);
  if (action !== "pause")
    throw badArgument("action", `unknown action ${quote(action)} for a tenant move`);
  if (phase === "copying" && tenant.state !== "moved") return inPhase(tenant, "paused");
  if (phase === "paused") return tenant;
  throw overtaken(tenant.name);
}

function inPhase(tenant: TenantRecord, phase: TenantMove["phase"]): TenantRecord {
  return { ...tenant, move: { ...tenant.move!, phase } };
}

/** @param phase `undefined` if another attempt has begun. */
function leave(
  tenant: TenantRecord,
  phase: TenantMove["phase"] | undefined,
  movedTo: string | undefined,
): TenantRecord {
  if (phase === "left") return tenant;
  if (phase !== "paused") throw overtaken(tenant.name);
  checkTenantChange({ action: "change", name: tenant.name, state: "moved", movedTo });
  const state = tenant.state as TenantMove["state"];
  return { ...tenant, state: "moved", movedTo, move: { ...tenant.move!, phase: "left", state } };
}

function takeBack({ move, movedTo: _movedTo, ...tenant }: TenantRecord): TenantRecord {
  if (move?.phase === "left") return { ...tenant, state: move.state! };
  throw badArgument(
    "name",
    `the tenant ${quote(tenant.name)} has not been moved to another cluster`,
  );
}

function receive(
  environment: Environment,
  rows: Rows,
  step: MoveStep,
  found: FoundDatabase,
): BatchOperation[] {
  const parcel = readParcel(step);
  const { name, quotas } = parcel;
  const { attempt, origin } = parcel.move;
  const change = checkTenantChange({ action: "create", name, verifier: step.verifier });
  const before = rows.tenants.get(name);
  const writer = copyingUser(name);
  let created: BatchOperation[] = [];
  if (before === undefined) {
    if (parcel.move.phase !== "copying") {
      const message =
        "the move was aborted " +
        `because the copy of the tenant ${quote(name)} was dropped in the destination cluster`;
      throw protocolError("TENANT_UNKNOWN", message);
    }
    if (rows.users.has(writer)) throw taken("a user", writer);
    created = evaluateCreate(environment, rows, { ...change, state: "suspended" }, found);
  } else if (!isArriving(before, origin)) {
    const message =
      `the destination cluster already has a tenant named ${quote(name)}; ` +
      "if that is an old copy, drop it there";
    throw protocolError("TENANT_EXISTS", message);
  } else if (before.move!.attempt > attempt) throw overtaken(name);
  const record = before ?? (created[0] as { readonly value: TenantRecord }).value;
  const isNewAttempt = before?.move!.attempt !== attempt;
  // Of several operations on one key, the last one counts.
  return [
    ...created,
    ...replaceAccounts(rows, parcel),
    ...(isNewAttempt ? [putCopyingUser(environment, change)] : []),
    putTenant({ ...record, quotas, move: { phase: "arriving", attempt, origin } }),
  ];
}

function putCopyingUser(
  environment: Environment,
  { name, verifier }: TenantChange,
): BatchOperation {
  const value: UserAccount = {
    name: copyingUser(name),
    stamp: newStamp(environment),
    scram: verifier,
    roles: [`admin@${name}`],
    isDisabled: false,
    createdAtMs: Math.floor(environment.clock.wallMs()),
  };
  return { type: "put", key: accountKey("users", value.name), value };
}

/** The states through which the copy has passed are hidden from the tenant, as the past of an earlier tenant is. */
function activate(
  rows: Rows,
  tenant: TenantRecord,
  parcel: Parcel,
  { version }: FoundDatabase,
): BatchOperation[] {
  const { name, move } = tenant;
  const { phase, attempt, origin, state } = parcel.move;
  if (phase !== "left" || state === undefined) throw overtaken(name);
  if (move?.origin !== origin || move.attempt !== attempt) {
    const message = `the tenant ${quote(name)} in this cluster is not the tenant that was moved`;
    throw protocolError("TENANT_UNKNOWN", message);
  }
  if (move.phase === "arrived") return [];
  if (move.phase !== "arriving") throw overtaken(name);
  const arrived = { state, quotas: parcel.quotas, afterVersion: version };
  return [
    ...replaceAccounts(rows, parcel),
    { type: "delete", key: accountKey("users", copyingUser(name)) },
    putTenant({ ...tenant, ...arrived, move: { ...move, phase: "arrived" } }),
  ];
}

function beginRestore(
  environment: Environment,
  rows: Rows,
  { name, verifier }: MoveStep,
  { version }: FoundDatabase,
): BatchOperation[] {
  const change = checkTenantChange({ action: "create", name, verifier });
  const tenant = rows.tenants.get(name)!;
  requireHere(tenant);
  const isRepeated = tenant.move?.phase === "restoring";
  if (!isRepeated && rows.users.has(copyingUser(name))) {
    const message = `the restore needs the user name ${quote(copyingUser(name))}, which is in use; delete that user`;
    throw protocolError("ACCOUNT_EXISTS", message);
  }
  const state = isRepeated ? tenant.move.state : (tenant.state as TenantMove["state"]);
  const move = { phase: "restoring", attempt: version, origin: tenant.id, state } as const;
  return [putCopyingUser(environment, change), putTenant({ ...tenant, state: "suspended", move })];
}

function endRestore({ move, ...tenant }: TenantRecord, { attempt }: MoveStep): BatchOperation[] {
  if (move?.phase !== "restoring" || move.attempt !== attempt) throw overtaken(tenant.name);
  return [
    { type: "delete", key: accountKey("users", copyingUser(tenant.name)) },
    putTenant({ ...tenant, state: move.state! }),
  ];
}

/** Gives the tenant the accounts of the parcel and no others, and defines the roles that this cluster lacks. */
function replaceAccounts(rows: Rows, { name, users, keys, roles }: Parcel): BatchOperation[] {
  const operations: BatchOperation[] = [];
  const [userNames, keyIds] = [users.map((each) => each.name), keys.map(({ id }) => id)];
  for (const [table, wanted] of [["users", userNames] as const, ["keys", keyIds] as const]) {
    const [ids, names] = [
      new Set(wanted),
      new Set({ users, keys }[table].map((each) => each.name)),
    ];
    for (const [id, account] of rows[table]) {
      if (account.tenant === name) operations.push({ type: "delete", key: accountKey(table, id) });
      else if (ids.has(id) || names.has(account.name))
        throw taken(table === "users" ? "a user" : "an API key", account.name);
    }
  }
  for (const value of users)
    operations.push({ type: "put", key: accountKey("users", value.name), value });
  for (const value of keys)
    operations.push({ type: "put", key: accountKey("keys", value.id), value });
  return [...operations, ...defineRoles(rows, name, roles)];
}

function defineRoles(rows: Rows, tenant: string, roles: Parcel["roles"]): BatchOperation[] {
  const operations: BatchOperation[] = [];
  for (const { name: role, grants } of roles) {
    const own = grantsOfRole(rows, role);
    if (own === undefined || isLeftOver(rows, role, grants, tenant))
      operations.push({ type: "put", key: accountKey("roles", role), value: grants });
    else if (textOf(own) !== textOf(grants)) {
      const message = `the two clusters define the role ${role} differently; make the definitions identical`;
      throw protocolError("ACCOUNT_EXISTS", message);
    }
  }
  return operations;
}

/**
 * Whether a role has the definition that the drop of an earlier copy of the tenant has left, and no unbound account would
 * gain a permission if the move restored its grants.
 */
function isLeftOver(rows: Rows, role: string, grants: readonly Grant[], tenant: string): boolean {
  const own = rows.roles.get(role);
  if (own === undefined || own.length === grants.length) return false;
  if (textOf(own) !== textOf(withoutDatabase(grants, tenant))) return false;
  return findUnboundHolder(rows, (held) => splitHeldRole(held).role === role) === undefined;
}

/** The version above which the documents of a tenant must start when this step activates it. */
export function highestVersionOf(step: MoveStep): number | undefined {
  return step.action === "activate" ? readParcel(step).highestVersion : undefined;
}

function parcelOf(
  rows: Rows,
  { name, move, quotas }: TenantRecord,
  highestVersion: number | undefined,
): Uint8Array {
  const users = [...rows.users.values()].filter(({ tenant }) => tenant === name);
  const keys = [...rows.keys.values()].filter(({ tenant }) => tenant === name);
  const held = [...users, ...keys].flatMap(({ roles }) => roles);
  const names = new Set(held.map((each) => splitHeldRole(each).role));
  const roles = Array.from(names, (role) => ({ name: role, grants: grantsOfRole(rows, role) }));
  return encodeDocument({
    name,
    move,
    quotas,
    users,
    keys,
    roles,
    highestVersion,
  } as unknown as DocumentValue);
}

/** A row that a node cannot read would stop it, and an account that is not bound would reach other databases. */
function readParcel({ name, parcel: bytes }: MoveStep): Parcel {
  const { data } = PARCEL.safeParse(bytes instanceof Uint8Array && decodeDocument(bytes));
  const isBound = ({ tenant, roles }: Pick<UserAccount, "tenant" | "roles">): boolean =>
    tenant === name && roles.every((held) => splitHeldRole(held).database === name);
  const hasFirstUser = data?.users.some((user) => user.name === name) === true;
  if (data?.name !== name || !hasFirstUser || ![...data.users, ...data.keys].every(isBound))
    throw badArgument("parcel", `"parcel" does not hold valid data for the tenant ${quote(name)}`);
  checkTenantChange({ action: "change", name, quotas: data.quotas });
  return data;
}

function isArriving({ state, move }: TenantRecord, origin: string): boolean {
  return state !== "dropping" && move?.phase === "arriving" && move.origin === origin;
}

function grantsOfRole({ roles }: Rows, role: string): readonly Grant[] | undefined {
  return roles.get(role) ?? BUILT_IN_ROLES.get(role);
}

function textOf(grants: readonly Grant[]): string {
  return JSON.stringify(grants, ["access", "database", "collection", "operations"]);
}

function putTenant(value: TenantRecord): BatchOperation {
  return { type: "put", key: tenantKey("tenants", value.name), value };
}

function taken(what: string, name: string): KvsError {
  const message =
    `the destination cluster already has ${what} named ${quote(name)}, ` +
    "and the move needs that name; delete it there";
  return protocolError("ACCOUNT_EXISTS", message);
}

function overtaken(name: string): KvsError {
  const message =
    `this move or restore of the tenant ${quote(name)} was aborted, because another ` +
    "one has started or the tenant's state was changed";
  return protocolError("VERSION_MISMATCH", message);
}
