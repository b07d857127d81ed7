/** Users, roles and API keys as plain data: what is listed of them, and the changes that can be asked for. */
import type { CallerLimits, LimitChanges } from "./caller-limits.ts";
import type { ScramVerifier } from "./scram.ts";

export type Access = "read" | "write" | "admin";

/** One permission of a role. Omit `database`, `collection` or `operations` to cover all of them. */
export interface Grant {
  /**
   * The kind of access. `admin` includes all the others, but `write` does not include `read`.
   * `ruled` allows reading and writing the documents that their collection's rules permit.
   */
  readonly access: Access | "ruled";
  /** The database that the grant applies to. Default: all databases. */
  readonly database?: string | undefined;
  /**
   * The collection that the grant applies to. A grant with a collection does not cover the
   * database's key-value data. Default: all collections.
   */
  readonly collection?: string | undefined;
  /**
   * Restricts the grant to these request types, such as `insert`. The list never allows more than
   * `access` does.
   */
  readonly operations?: readonly string[] | undefined;
}

/** A user account. */
export interface UserDescription {
  /** The name that the user logs in with. */
  readonly name: string;
  /**
   * The user's roles. A role applies to all databases, like `write`, or to one, like `write@shop`.
   */
  readonly roles: readonly string[];
  /** The resource limits that are set for the user. */
  readonly limits: CallerLimits;
  /** Whether the user has a password. A user without one logs in with a certificate. */
  readonly hasPassword: boolean;
  /** Whether the user is barred from logging in. */
  readonly isDisabled: boolean;
  /** When the user was created, in milliseconds since 1970. */
  readonly createdAtMs: number;
  /** The tenant that the user belongs to, if any. */
  readonly tenant?: string | undefined;
}

/** A role, which is a named set of permissions. */
export interface RoleDescription {
  /** The name of the role. */
  readonly name: string;
  /** The permissions that the role gives. */
  readonly grants: readonly Grant[];
  /** Whether the role is predefined. */
  readonly isBuiltIn: boolean;
}

/** An API key, without its secret. */
export interface ApiKeyDescription {
  /** The name that the key was created with. */
  readonly name: string;
  /** The part of the key between `kvs_` and the secret. */
  readonly id: string;
  /** The key's roles, such as `write` or `write@shop`. */
  readonly roles: readonly string[];
  /** The resource limits that are set for the key. */
  readonly limits: CallerLimits;
  /** When the key was created, in milliseconds since 1970. */
  readonly createdAtMs: number;
  /** When the key expires, in milliseconds since 1970. Absent if it never expires. */
  readonly expiresAtMs?: number | undefined;
  /** The tenant that the key belongs to, if any. */
  readonly tenant?: string | undefined;
}

/** One change of the accounts. It holds no password and no secret of a key: clients derive verifiers and hashes. */
export interface AccountChange {
  readonly action: AccountAction;
  /** Of the user, the role or the key. */
  readonly name: string;
  /** Roles to add. */
  readonly grant?: readonly string[] | undefined;
  /** Roles to take away. */
  readonly revoke?: readonly string[] | undefined;
  readonly limits?: LimitChanges | undefined;
  readonly isDisabled?: boolean | undefined;
  /** Of the new password. */
  readonly verifier?: ScramVerifier | undefined;
  /** Of `changePassword`: proves the old password. */
  readonly proof?: Uint8Array | undefined;
  /** Of `setRole`. */
  readonly grants?: readonly Grant[] | undefined;
  /** Of `createKey`. */
  readonly key?: NewKey | undefined;
  /** Of `createUser` and `createKey`: binds the account to a tenant. */
  readonly tenant?: string | undefined;
}

export interface NewKey {
  readonly id: string;
  readonly hash: Uint8Array;
  readonly expiresAtMs?: number | undefined;
}

export type AccountAction =
  | "createUser"
  | "changeUser"
  | "removeUser"
  | "changePassword"
  | "setRole"
  | "removeRole"
  | "createKey"
  | "changeKey"
  | "removeKey";
