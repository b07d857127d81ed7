import { toHex } from "@kvs/codec/internal";
import { type Environment, type KvsError, hashesOf, quote } from "@kvs/env/internal";
import {
  type AccountChange,
  type BatchOperation,
  type CallerLimits,
  type Grant,
  HELD_ROLES_MAX,
  badArgument,
  maskClientKey,
  protocolError,
  splitHeldRole,
  unknownTenant,
} from "@kvs/protocol/internal";
import { type AccountRows, TOKEN_KEY, accountKey } from "./account-rows.ts";
import { type KeyAccount, type UserAccount } from "./account-view.ts";
import {
  BUILT_IN_ROLES,
  GRANTED_OPERATIONS,
  REPLACEABLE_ROLES,
  Rights,
  accessOf,
  concernsServer,
  covers,
  grantsOf,
  grantsUnderRules,
} from "./rights.ts";

/** Every node has all accounts in memory: some 10 MB at these bounds. The first user of a tenant does not count. */
const ACCOUNTS_MAX = { users: 10_000, keys: 10_000, roles: 1000 } as const;
const TOKEN_KEY_BYTES = 32;
const STAMP_BYTES = 12;

/**
 * The writes that make a change of the accounts, which `checkAccountChange` has passed.
 *
 * 1. If there is any account, a user who is not disabled may change the accounts. Keys do not count: they expire.
 * 2. Every role that somebody holds exists.
 * 3. An account that is bound to a tenant holds all its roles in that database, and the tenant keeps its first user.
 *
 * @throws {KvsError} `ACCOUNT_EXISTS`, `ACCOUNT_UNKNOWN`, `ACCOUNT_NEEDED`, `TOO_MANY_ACCOUNTS`, `BAD_OPTION`;
 *   `TENANT_UNKNOWN`; `FORBIDDEN` for a wrong old password.
 */
export function evaluateChange(
  environment: Environment,
  rows: AccountRows,
  change: AccountChange,
): BatchOperation[] {
  const evaluation = new Evaluation(environment, rows, change);
  if (rows.users.size > 0) return [evaluation[change.action]()];
  const isFirst = change.action === "createUser" && change.verifier !== undefined;
  if (!isFirst || !administers(change.grant ?? [], rows.roles)) {
    const message =
      'the first account must be a user with a password and the role "admin"; create that user first';
    throw protocolError("ACCOUNT_NEEDED", message);
  }
  const value = environment.random.fill(new Uint8Array(TOKEN_KEY_BYTES));
  return [evaluation.createUser(), { type: "put", key: TOKEN_KEY, value }];
}

/** One method for each action. */
class Evaluation {
  readonly #environment: Environment;
  readonly #rows: AccountRows;
  readonly #change: AccountChange;

  constructor(environment: Environment, rows: AccountRows, change: AccountChange) {
    this.#environment = environment;
    this.#rows = rows;
    this.#change = change;
  }

  createUser(): BatchOperation {
    const { name, verifier } = this.#change;
    if (this.#rows.users.has(name)) throw exists("a user", name);
    this.#requireRoom("users");
    const user = { ...this.#newAccount(), isDisabled: false, ...(verifier && { scram: verifier }) };
    return put("users", name, user);
  }

  changeUser(): BatchOperation {
    const before = this.#user();
    const { name, verifier, isDisabled = before.isDisabled } = this.#change;
    // Enabling also ends the sessions, because an earlier release disabled users without a new stamp.
    const endsSessions = verifier !== undefined || isDisabled !== before.isDisabled;
    const stamp = endsSessions ? this.#stamp() : before.stamp;
    const password = verifier && { scram: verifier };
    const user = { ...this.#changed(before), isDisabled, stamp, ...password };
    this.#requireAdministrator(this.#rows.roles, [name, user]);
    return put("users", name, user);
  }

  removeUser(): BatchOperation {
    const { name } = this.#user();
    if (this.#rows.tenants.has(name)) {
      const message = `cannot delete the first user of the tenant ${quote(name)}; disable the user, or drop the tenant`;
      throw protocolError("ACCOUNT_NEEDED", message);
    }
    this.#requireAdministrator(this.#rows.roles, [name, undefined]);
    return { type: "delete", key: accountKey("users", name) };
  }

  changePassword(): BatchOperation {
    const { proof, verifier } = this.#change;
    const storedKey = this.#user().scram?.storedKey;
    const hashes = hashesOf(this.#environment);
    const clientKey =
      storedKey && maskClientKey(hashes, proof!, { storedKey, verifier: verifier! });
    if (clientKey === undefined || !hashes.areEqual(hashes.sha256(clientKey), storedKey!)) {
      throw protocolError("FORBIDDEN", "the old password is wrong; nothing was changed");
    }
    return this.changeUser();
  }

  setRole(): BatchOperation {
    const { name, grants = [] } = this.#change;
    if (!REPLACEABLE_ROLES.includes(name)) refuseBuiltIn(name);
    for (const grant of grants) checkOperations(grant);
    if (!this.#rows.roles.has(name)) this.#requireRoom("roles");
    this.#requireAdministrator(new Map(this.#rows.roles).set(name, grants));
    return put("roles", name, grants);
  }

  removeRole(): BatchOperation {
    const { name } = this.#change;
    const { users, keys, roles } = this.#rows;
    if (!roles.has(name)) {
      refuseBuiltIn(name);
      throw unknown("role", name);
    }
    const prefix = `${name}@`;
    for (const holder of [...users.values(), ...keys.values()]) {
      if (!holder.roles.some((held) => held === name || held.startsWith(prefix))) continue;
      const message = `the role ${name} is still granted to ${quote(holder.name)}; revoke it first`;
      throw protocolError("ACCOUNT_NEEDED", message);
    }
    return { type: "delete", key: accountKey("roles", name) };
  }

  createKey(): BatchOperation {
    const { name, key } = this.#change;
    if (this.#findKey() !== undefined || this.#rows.keys.has(key!.id)) {
      throw exists("an API key", name);
    }
    if ((key!.expiresAtMs ?? Infinity) <= this.#environment.clock.wallMs()) {
      const message = '"expiresAtMs" must be a time in the future, in milliseconds since 1970';
      throw badArgument("expiresAtMs", message);
    }
    this.#requireRoom("keys");
    return put("keys", key!.id, { ...this.#newAccount(), ...key });
  }

  changeKey(): BatchOperation {
    const key = this.#key();
    return put("keys", key.id, this.#changed(key));
  }

  removeKey(): BatchOperation {
    return { type: "delete", key: accountKey("keys", this.#key().id) };
  }

  #user(): UserAccount {
    const user = this.#rows.users.get(this.#change.name);
    if (user === undefined) throw unknown("user", this.#change.name);
    return user;
  }

  #findKey(): KeyAccount | undefined {
    return [...this.#rows.keys.values()].find(({ name }) => name === this.#change.name);
  }

  #key(): KeyAccount {
    const key = this.#findKey();
    if (key === undefined) throw unknown("API key", this.#change.name);
    return key;
  }

  #newAccount(): Pick<UserAccount, "name" | "stamp" | "createdAtMs" | "roles" | "limits"> {
    const { name, tenant } = this.#change;
    if (
      tenant !== undefined &&
      (this.#rows.tenants.get(tenant)?.state ?? "dropping") === "dropping"
    )
      throw unknownTenant(tenant);
    const createdAtMs = Math.floor(this.#environment.clock.wallMs());
    const bound = tenant !== undefined && { tenant };
    return this.#changed({ name, stamp: this.#stamp(), createdAtMs, roles: [], ...bound });
  }

  /** The account with the roles and limits that the change asks for. */
  #changed<A extends Pick<UserAccount, "roles" | "limits" | "tenant">>(account: A): A {
    const { name, limits } = this.#change;
    const grant = heldWithin(account.tenant, this.#change.grant ?? []);
    const revoke = heldWithin(account.tenant, this.#change.revoke ?? []);
    const notHeld = revoke.find((held) => !account.roles.includes(held));
    if (notHeld !== undefined) {
      const held = account.roles.join(", ") || "none";
      throw badArgument(
        "roles",
        `${quote(name)} does not have the role ${notHeld}; its roles are: ${held}`,
      );
    }
    for (const held of grant) this.#requireRole(held);
    const kept = account.roles.filter((held) => !revoke.includes(held));
    const roles = [...new Set([...kept, ...grant])];
    if (roles.length > HELD_ROLES_MAX) {
      const message = `an account can have at most ${HELD_ROLES_MAX} roles; define one role that combines their grants`;
      throw badArgument("roles", message);
    }
    return { ...account, roles, ...(limits && { limits: changedLimits(account.limits, limits) }) };
  }

  #requireRole(held: string): void {
    const { role, database } = splitHeldRole(held);
    if (!BUILT_IN_ROLES.has(role) && !this.#rows.roles.has(role)) throw unknown("role", role);
    if (role === "backup" && database !== undefined) {
      throw badArgument(
        "roles",
        `the role "backup" applies to all databases; grant it without @${database}`,
      );
    }
  }

  /** @param changed A user as it is to be, or `undefined` if it is to be removed. */
  #requireAdministrator(
    roles: ReadonlyMap<string, readonly Grant[]>,
    changed?: readonly [name: string, user: UserAccount | undefined],
  ): void {
    // A role that is held in one database administers no accounts, so the name of each role decides.
    const decided = new Map<string, boolean>();
    const isAble = (held: string): boolean => {
      if (held.includes("@")) return false;
      if (!decided.has(held)) decided.set(held, administers([held], roles));
      return decided.get(held)!;
    };
    for (const stored of this.#rows.users.values()) {
      const user = stored.name === changed?.[0] ? changed[1] : stored;
      if (user?.isDisabled === false && user.roles.some(isAble)) return;
    }
    const message =
      'this change would leave no user who can manage accounts; grant the role "admin" to another user first';
    throw protocolError("ACCOUNT_NEEDED", message);
  }

  #requireRoom(table: keyof typeof ACCOUNTS_MAX): void {
    const most = ACCOUNTS_MAX[table];
    const uncounted = table === "users" ? this.#rows.tenants.size : 0;
    if (this.#rows[table].size - uncounted < most) return;
    const message = `the limit of ${most} ${table} has been reached; delete some first`;
    throw protocolError("TOO_MANY_ACCOUNTS", message, { details: { most } });
  }

  #stamp(): string {
    return newStamp(this.#environment);
  }
}

/** As `UserAccount.stamp`. */
export function newStamp({ random }: Environment): string {
  return toHex(random.fill(new Uint8Array(STAMP_BYTES)));
}

/** Keeps the limits that the changes omit. `null` removes a limit, and an empty object removes all. */
function changedLimits(
  before: CallerLimits | undefined,
  changes: NonNullable<AccountChange["limits"]>,
): CallerLimits {
  if (Object.keys(changes).length === 0) return {};
  const merged = Object.entries({ ...before, ...changes });
  return Object.fromEntries(merged.filter(([, max]) => max !== null));
}

/** Rule 3: `read` becomes `read@acme`. @throws {KvsError} `BAD_OPTION` for a role in another database. */
function heldWithin(tenant: string | undefined, roles: readonly string[]): readonly string[] {
  if (tenant === undefined) return roles;
  return roles.map((held) => {
    const { role, database = tenant } = splitHeldRole(held);
    if (database === tenant) return `${role}@${tenant}`;
    const message = `an account of the tenant ${quote(tenant)} cannot have a role in another database, but got ${held}`;
    throw badArgument("roles", message);
  });
}

function administers(
  held: readonly string[],
  defined: ReadonlyMap<string, readonly Grant[]>,
): boolean {
  return new Rights(grantsOf(held, defined), undefined).allows("changeAccounts");
}

/** Refuses an operation that the grant could never allow: its author has meant something else. */
function checkOperations(grant: Grant): void {
  for (const name of grant.operations ?? []) {
    const operation = GRANTED_OPERATIONS.find((each) => each === name);
    if (operation === undefined) {
      const message = `unknown operation ${quote(name)}; the operations are ${GRANTED_OPERATIONS.join(", ")}`;
      throw badArgument("operations", message);
    }
    if (!grantsUnderRules(grant).some((each) => covers(each, operation))) {
      const message =
        `the operation ${name} requires ${accessOf(operation)} access, ` +
        `but the grant has ${grant.access} access`;
      throw badArgument("operations", message);
    }
    if (concernsServer(operation) && (grant.database ?? grant.collection) !== undefined) {
      const message = `the operation ${name} applies to all databases; grant it without a database or collection`;
      throw badArgument("operations", message);
    }
  }
}

function refuseBuiltIn(role: string): void {
  if (!BUILT_IN_ROLES.has(role)) return;
  throw badArgument(
    "role",
    `the built-in role ${role} cannot be changed or deleted; define a role with another name`,
  );
}

function put(table: "users" | "keys" | "roles", name: string, value: object): BatchOperation {
  return { type: "put", key: accountKey(table, name), value };
}

function exists(what: string, name: string): KvsError {
  const message = `${what} named ${quote(name)} already exists; choose another name, or delete the existing one`;
  return protocolError("ACCOUNT_EXISTS", message);
}

function unknown(what: string, name: string): KvsError {
  return protocolError("ACCOUNT_UNKNOWN", `the ${what} ${quote(name)} does not exist`);
}
