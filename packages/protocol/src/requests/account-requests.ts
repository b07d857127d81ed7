/** The requests that list and change users, roles and API keys. */
import { type DocumentValue, decodeDocument } from "@kvs/codec";
import { checkAccountChange } from "../security/account-change.ts";
import type {
  AccountChange,
  ApiKeyDescription,
  RoleDescription,
  UserDescription,
} from "../security/accounts.ts";
import { NOTHING } from "./answer-formats.ts";
import type { Batches } from "../executors/executor.ts";
import type { RequestRows } from "./request-row.ts";
import { WITHOUT_ROLES } from "./targets.ts";
import type { ScramSalting } from "../security/scram.ts";

export type AccountRequest =
  | { readonly type: "accounts"; readonly of: keyof AccountLists }
  | { readonly type: "changeAccounts"; readonly change: AccountChange };

/** The items of each list. */
export interface AccountLists {
  readonly users: UserDescription;
  readonly roles: RoleDescription;
  readonly keys: ApiKeyDescription;
  /** The caller, if it is a user with a password, and what a login would tell it of that password. */
  readonly password: ScramSalting & { readonly name: string };
}

type Listed = AccountLists[keyof AccountLists];

export interface AccountAnswers {
  /** By name. */
  readonly accounts: Batches<Listed>;
  readonly changeAccounts: undefined;
}

const LISTS = ["users", "roles", "keys", "password"] as const;
/** A role with the most grants, each with every operation, takes about 70 KB. */
const CHANGE_LIMITS = { maxBytes: 128 << 10, depthMax: 8 };
/** Of a change in an audit record: several hundred roles or grants. */
const CHANGE_CHARACTERS_MAX: number = 32 << 10;

const ACCOUNTS = [
  { scope: "server", checkedBy: WITHOUT_ROLES },
  { scope: "server", when: needsGrant, checkedBy: ["roles"] },
] as const;

export const ACCOUNT_ROWS: RequestRows<{ accounts: 70; changeAccounts: 71 }> = {
  accounts: {
    code: 70,
    forTenants: (request) => (needsGrant(request) ? undefined : "always"),
    access: "admin",
    scope: "cluster",
    targets: ACCOUNTS,
    audit: { facts: ({ of }) => ({ list: of }) },
    fields: 1,
    write: (frame, { of }) => frame.uint(LISTS.indexOf(of)),
    read(reader) {
      const of = LISTS[reader.uint()];
      if (of === undefined) throw reader.badField("unknown type of account list");
      return { type: "accounts", of };
    },
    answer: {
      type: "batches",
      elements: 1,
      write: (frame, listed) => frame.message(listed),
      read: (reader) => decodeDocument(reader.bytes().slice()) as unknown as Listed,
    },
  },
  changeAccounts: {
    code: 71,
    forTenants: (request) => (needsGrant(request) ? undefined : "always"),
    isWrite: true,
    access: "admin",
    scope: "cluster",
    targets: ACCOUNTS,
    audit: {
      facts: ({ change }) => ({ change: auditedChange(change) }),
      factCharactersMax: CHANGE_CHARACTERS_MAX,
    },
    fields: 1,
    write: (frame, { change }) => frame.document(change as unknown as DocumentValue, CHANGE_LIMITS),
    read: (reader) => ({
      type: "changeAccounts",
      change: checkAccountChange(decodeDocument(reader.bytes(), CHANGE_LIMITS)),
    }),
    answer: NOTHING,
  },
};

/** Every user may change its own password, without a grant. The accounts see to it that it is its own. */
function needsGrant(request: AccountRequest): boolean {
  if (request.type === "accounts") return request.of !== "password";
  return request.type !== "changeAccounts" || request.change.action !== "changePassword";
}

/** It names each member, so that no verifier, proof or hash is recorded. */
function auditedChange(change: AccountChange): object {
  const { action, name, grant, revoke, limits, isDisabled, grants, key, verifier, tenant } = change;
  const setsPassword = verifier !== undefined || undefined;
  const ofKey = { apiKeyId: key?.id, expiresAtMs: key?.expiresAtMs };
  return {
    action,
    name,
    setsPassword,
    isDisabled,
    ...ofKey,
    limits,
    grant,
    revoke,
    grants,
    tenant,
  };
}
