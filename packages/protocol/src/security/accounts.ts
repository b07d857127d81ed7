/** Users, roles and API keys as plain data: what is listed of them, and the changes that can be asked for. */
import type { CallerLimits } from "./caller-limits.ts";
import type { ScramVerifier } from "./scram.ts";

export type Access = "read" | "write" | "admin";

/** One right. An absent member means all. */
export interface Grant {
  /**
   * `admin` includes all others. `write` does not include `read`. `ruled` reads and writes the documents that the rules of
   * their collection allow.
   */
  readonly access: Access | "ruled";
  readonly database?: string | undefined;
  /** A grant with a collection does not cover the keys of its database. */
  readonly collection?: string | undefined;
  /** Names of requests, such as `insert`. They narrow the access, and never widen it. */
  readonly operations?: readonly string[] | undefined;
}

export interface UserDescription {
  readonly name: string;
  /** Each is held everywhere, as `write`, or in one database, as `write@shop`. */
  readonly roles: readonly string[];
  readonly limits: CallerLimits;
  /** A user without a password logs in by certificate. */
  readonly hasPassword: boolean;
  readonly isDisabled: boolean;
  readonly createdAtMs: number;
  /** The tenant to which it is bound, if any. */
  readonly tenant?: string | undefined;
}

export interface RoleDescription {
  readonly name: string;
  readonly grants: readonly Grant[];
  readonly isBuiltIn: boolean;
}

export interface ApiKeyDescription {
  readonly name: string;
  /** The part of the key between `kvs_` and the secret. */
  readonly id: string;
  readonly roles: readonly string[];
  readonly limits: CallerLimits;
  readonly createdAtMs: number;
  /** Absent if it never expires. */
  readonly expiresAtMs?: number | undefined;
  /** The tenant to which it is bound, if any. */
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
  /** Replaces all limits. */
  readonly limits?: CallerLimits | undefined;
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
