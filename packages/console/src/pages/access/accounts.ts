/** Accounts as the HTTP API has them, and what the forms make of them. */
import type {
  UserDescription,
  ApiKeyDescription,
  RoleDescription,
  CallerLimits,
} from "@kvs/protocol";
import type { Listed } from "./change-listed.ts";

export type Account = Pick<User | ApiKey, "name" | "roles" | "limits" | "createdAtMs">;

export type User = UserDescription & Listed;

export type ApiKey = ApiKeyDescription & Listed;

export type Role = RoleDescription & Listed;

export const LIMIT_TITLES = {
  requestsPerSecond: "Requests per second",
  bytesPerSecond: "Bytes per second",
  connections: "Connections",
  queryMemoryBytes: "Bytes of memory per query",
} as const satisfies Record<keyof CallerLimits, string>;

export type LimitName = keyof typeof LIMIT_TITLES;
/** What the form of a user or a key holds. An empty database means all, and an empty limit the server's. */
export interface AccountDraft {
  readonly roles: readonly { readonly role: string; readonly database: string }[];
  readonly limits: Partial<Record<LimitName, string>>;
}

export function draftOf(account: Account | undefined, firstRole: string): AccountDraft {
  const roles = (account?.roles ?? [firstRole]).map((held) => {
    const [, role = "", database = ""] = /^([^@]*)@?(.*)$/s.exec(held)!;
    return { role, database };
  });
  const limits = Object.entries(account?.limits ?? {}).map(([name, value]) => [
    name,
    String(value),
  ]);
  return { roles, limits: Object.fromEntries(limits) as AccountDraft["limits"] };
}

/** The members of a request that creates an account. @throws {Error} for a limit that is no number. */
export function accountOf(draft: AccountDraft): Pick<Account, "roles" | "limits"> {
  const held = draft.roles.map(({ role, database }) =>
    database.trim() === "" ? role : `${role}@${database.trim()}`,
  );
  const limits: Partial<Record<LimitName, number>> = {};
  for (const [name, text] of Object.entries(draft.limits) as [LimitName, string][]) {
    if (text.trim() === "") continue;
    if (!/^\s*(?:\d+|\d{1,3}(?:[, _]\d{3})+)\s*$/.test(text)) {
      throw new Error(
        `the limit "${LIMIT_TITLES[name]}" must be a whole number, but got "${text}"`,
      );
    }
    limits[name] = Number(text.replaceAll(/\D/g, ""));
  }
  return { roles: [...new Set(held)], limits };
}

/** The members of a request that changes an account. They name only what differs, so that another administrator's change stays. */
export function changeOf(account: Account, draft: AccountDraft): object {
  const { roles, limits } = accountOf(draft);
  const grant = roles.filter((role) => !account.roles.includes(role));
  const revoke = account.roles.filter((role) => !roles.includes(role));
  const names = Object.keys(LIMIT_TITLES) as LimitName[];
  const hasSameLimits = names.every((name) => limits[name] === account.limits[name]);
  const removed = names.filter((name) => name in account.limits && !(name in limits));
  const removals = Object.fromEntries(removed.map((name) => [name, null]));
  return {
    ...(grant.length > 0 && { grant }),
    ...(revoke.length > 0 && { revoke }),
    ...(!hasSameLimits && { limits: { ...limits, ...removals } }),
  };
}
