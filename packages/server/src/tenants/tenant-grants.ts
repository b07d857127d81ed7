/**
 * The permissions that name a tenant's database, as `read@acme` does, but are held by accounts that are not bound to the
 * tenant. They refer to a name, so they must not outlast the tenant: its successor could be another customer.
 */
import { quote } from "@kvs/env/internal";
import {
  type BatchOperation,
  type Grant,
  protocolError,
  splitHeldRole,
} from "@kvs/protocol/internal";
import { accountKey } from "../accounts/account-rows.ts";
import { type Accounts, type KeyAccount, type UserAccount } from "../accounts/account-view.ts";

type Rows = Pick<Accounts, "users" | "keys" | "roles">;

/** The writes that remove a database from the roles of unbound accounts, and from the definitions of roles. */
export function revokeGrants(rows: Rows, database: string): BatchOperation[] {
  const operations: BatchOperation[] = [];
  for (const table of ["users", "keys"] as const) {
    for (const [id, account] of rows[table]) {
      if (account.tenant !== undefined) continue;
      const roles = account.roles.filter((held) => splitHeldRole(held).database !== database);
      if (roles.length === account.roles.length) continue;
      operations.push({ type: "put", key: accountKey(table, id), value: { ...account, roles } });
    }
  }
  for (const [role, grants] of rows.roles) {
    const value = withoutDatabase(grants, database);
    if (value.length === grants.length) continue;
    operations.push({ type: "put", key: accountKey("roles", role), value });
  }
  return operations;
}

/**
 * Refuses a new tenant while an account has a permission that names its database. Such a permission may be left over from
 * a plain database of that name, or from a tenant that an earlier release dropped.
 *
 * @throws {KvsError} `TENANT_EXISTS`.
 */
export function requireNoGrants(rows: Rows, database: string): void {
  const holder = findUnboundHolder(rows, (held) => {
    const { role, database: scope } = splitHeldRole(held);
    if (scope !== undefined) return scope === database;
    return rows.roles.get(role)?.some((grant) => grant.database === database) === true;
  });
  if (holder === undefined) return;
  const message =
    `a new tenant must not be accessible to existing accounts, but ${quote(holder.account.name)} has the role ` +
    `${holder.held}, which names the database ${quote(database)}; revoke that role, or adopt the database`;
  throw protocolError("TENANT_EXISTS", message);
}

/** The first unbound account that holds a matching role, and that role. */
export function findUnboundHolder(
  { users, keys }: Rows,
  matches: (held: string) => boolean,
): { readonly account: UserAccount | KeyAccount; readonly held: string } | undefined {
  for (const accounts of [users, keys]) {
    for (const account of accounts.values()) {
      const held = account.tenant === undefined ? account.roles.find(matches) : undefined;
      if (held !== undefined) return { account, held };
    }
  }
  return undefined;
}

export function withoutDatabase(grants: readonly Grant[], database: string): Grant[] {
  return grants.filter((grant) => grant.database !== database);
}
