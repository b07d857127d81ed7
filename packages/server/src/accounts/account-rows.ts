/**
 * The accounts as keys of the cluster's own database, and a node's copy of them in memory.
 *
 *   "token-key"      32 bytes
 *   ["users", name]  a `UserAccount`
 *   ["keys", id]     a `KeyAccount`
 *   ["roles", name]  a list of `Grant`
 *
 * tenant-rows.ts has the rows of tenants, and logouts.ts those of logouts.
 *
 * Format: docs/formats/accounts.md.
 */
import { type Key } from "@kvs/codec";
import { type Grant } from "@kvs/protocol";
import { type FollowedKey } from "@kvs/query/engine";
import * as z from "zod/mini";
import { serverError } from "../base/server-error.ts";
import { type KeyAccount, type UserAccount } from "./account-view.ts";
import { type Logouts } from "./logouts.ts";
import { SaltLengths } from "./salt-lengths.ts";
import {
  type ReportMark,
  type TenantRecord,
  USAGE_TIME_KEY,
  type UsageRow,
} from "./tenant-rows.ts";
import { REPORT_ROW, TENANT_ROW, USAGE_ROW } from "./tenant-schemas.ts";

export const TOKEN_KEY = "token-key";

/** The key of a user, of an API key or of a role. */
export function accountKey(table: "users" | "keys" | "roles", name: string): Key {
  return [table, name];
}

/** The accounts that some rows hold. */
export class AccountRows {
  readonly users: Map<string, UserAccount> = new Map();
  /** By id. */
  readonly keys: Map<string, KeyAccount> = new Map();
  readonly roles: Map<string, readonly Grant[]> = new Map();
  readonly tenants: Map<string, TenantRecord> = new Map();
  readonly logouts: Map<string, Logouts> = new Map();
  readonly usage: UsageRows = new UsageRows();
  readonly saltLengths: SaltLengths = new SaltLengths();
  tokenKey: Uint8Array | undefined;

  /**
   * Takes a key of the cluster's database in.
   *
   * @returns Whether it is one of accounts.
   * @throws {KvsError} `SERVER_DAMAGED_NODE`. Passing over such a row could leave a server without a login.
   */
  take([key, value]: FollowedKey): boolean {
    if (key === TOKEN_KEY) {
      this.tokenKey = checked(BYTES, value);
      return true;
    }
    const [table, name] = Array.isArray(key) ? (key as readonly unknown[]) : [];
    if (key === USAGE_TIME_KEY) this.usage.timeMs = checked(TIME, value);
    if (typeof name !== "string") return false;
    // Usage changes every few seconds and decides no right, so it does not count as a change of the accounts.
    if (table === "usage") update(this.usage.ofTenants, name, USAGE_ROW, value);
    if (table === "usage-reports") update(this.usage.reports, name, REPORT_ROW, value);
    if (table === "users") this.#takeUser(name, value);
    else if (table === "keys") update(this.keys, name, KEY, value);
    else if (table === "roles") update(this.roles, name, GRANTS, value);
    else if (table === "tenants") update(this.tenants, name, TENANT_ROW, value);
    else if (table === "logouts") update(this.logouts, name, LOGOUTS, value);
    else return false;
    return true;
  }

  #takeUser(name: string, row: unknown): void {
    const before = this.users.get(name);
    update(this.users, name, USER, row);
    this.saltLengths.count(before?.scram, -1);
    this.saltLengths.count(this.users.get(name)?.scram, 1);
  }
}

class UsageRows {
  readonly ofTenants: Map<string, UsageRow> = new Map();
  readonly reports: Map<string, ReportMark> = new Map();
  timeMs = 0;
}

function update<T>(table: Map<string, T>, name: string, schema: z.ZodMiniType, row: unknown): void {
  if (row === undefined) table.delete(name);
  else table.set(name, checked(schema, row) as T);
}

function checked<T>(schema: z.ZodMiniType<T>, row: unknown): T {
  const result = schema.safeParse(row);
  if (result.success) return result.data;
  const message = "a stored account record is damaged; restore the data from a backup";
  throw serverError("SERVER_DAMAGED_NODE", message);
}

/** Copied, since a decoded value may be a view of a longer buffer. */
const BYTES = z.pipe(
  z.instanceof(Uint8Array),
  z.transform((bytes): Uint8Array => Uint8Array.from(bytes)),
);

const TIME = z.number();

const LOGOUTS = z.object({ floorMs: TIME, expiries: z.array(TIME) });

const ACCOUNT = {
  name: z.string(),
  stamp: z.string(),
  roles: z.array(z.string()),
  limits: z.optional(z.record(z.string(), z.number())),
  createdAtMs: z.number(),
  tenant: z.optional(z.string()),
};

export const USER: z.ZodMiniType<UserAccount> = z.object({
  ...ACCOUNT,
  scram: z.optional(
    z.object({ salt: BYTES, iterations: z.number(), storedKey: BYTES, serverKey: BYTES }),
  ),
  isDisabled: z.boolean(),
});

export const KEY: z.ZodMiniType<KeyAccount> = z.object({
  ...ACCOUNT,
  id: z.string(),
  hash: BYTES,
  expiresAtMs: z.optional(z.number()),
});

export const GRANTS: z.ZodMiniType<readonly Grant[]> = z.array(
  z.strictObject({
    access: z.enum(["read", "write", "ruled", "admin"]),
    database: z.optional(z.string()),
    collection: z.optional(z.string()),
    operations: z.optional(z.array(z.string())),
  }),
);
