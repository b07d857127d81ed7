/** The rows of the table of requests for accounts. */
import { type DocumentValue, decodeDocument } from "@kvs/codec";
import { checkAccountChange } from "../security/account-change.ts";
import type {
  AccountChange,
  ApiKeyDescription,
  RoleDescription,
  UserDescription,
} from "../security/accounts.ts";
import { NOTHING } from "../wire/answer-formats.ts";
import type { Batches } from "../executors/executor.ts";
import { RequestCode, kind } from "./request-kind.ts";
import type { RequestFormat } from "./requests.ts";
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

export const ACCOUNT_FORMATS: { readonly [T in keyof AccountAnswers]: RequestFormat<T> } = {
  accounts: {
    kind: kind(RequestCode.ACCOUNTS, "accounts"),
    access: "admin",
    scope: "cluster",
    fields: 1,
    write: (frame, { of }) => frame.uint(LISTS.indexOf(of)),
    read(reader) {
      const of = LISTS[reader.uint()];
      if (of === undefined) throw reader.badField("there is no such list of accounts");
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
    kind: kind(RequestCode.CHANGE_ACCOUNTS, "change-accounts", "write"),
    access: "admin",
    scope: "cluster",
    fields: 1,
    write: (frame, { change }) => frame.document(change as unknown as DocumentValue, CHANGE_LIMITS),
    read: (reader) => ({
      type: "changeAccounts",
      change: checkAccountChange(decodeDocument(reader.bytes(), CHANGE_LIMITS)),
    }),
    answer: NOTHING,
  },
};
