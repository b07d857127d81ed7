/** Accounts as the HTTP API has them, and what the forms make of them. */
export interface Account {
  readonly name: string;
  readonly roles: readonly string[];
  readonly limits: Limits;
  readonly createdAtMs: number;
}

export interface User extends Account {
  readonly hasPassword: boolean;
  readonly isDisabled: boolean;
}

export interface ApiKey extends Account {
  readonly id: string;
  readonly expiresAtMs?: number;
}

export interface Grant {
  readonly access: "read" | "write" | "admin";
  readonly database?: string;
  readonly collection?: string;
  readonly operations?: readonly string[];
}

export interface Role {
  readonly name: string;
  readonly grants: readonly Grant[];
  readonly isBuiltIn: boolean;
}

export const LIMIT_TITLES = {
  requestsPerSecond: "Requests a second",
  bytesPerSecond: "Bytes a second",
  connections: "Connections",
  queryMemoryBytes: "Bytes of memory for a query",
} as const;

export type LimitName = keyof typeof LIMIT_TITLES;
type Limits = Partial<Record<LimitName, number>>;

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
  const limits: Limits = {};
  for (const [name, text] of Object.entries(draft.limits) as [LimitName, string][]) {
    if (text.trim() === "") continue;
    if (!/^\s*(?:\d+|\d{1,3}(?:[, _]\d{3})+)\s*$/.test(text)) {
      throw new Error(`the limit "${LIMIT_TITLES[name]}" is a whole number, not "${text}"`);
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
  return {
    ...(grant.length > 0 && { grant }),
    ...(revoke.length > 0 && { revoke }),
    ...(!hasSameLimits && { limits }),
  };
}
