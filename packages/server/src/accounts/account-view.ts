import {
  type BatchOperation,
  type CallerLimits,
  type Grant,
  type NumberedWrite,
  type Principal,
  type RequestContext,
  type AccountChange,
  type ScramVerifier,
} from "@kvs/protocol";
import { type DatabaseEngine } from "@kvs/query/engine";
import { type LogoutTable } from "./logouts.ts";
import { type ReportMark, type TenantRecord, type UsageRow } from "./tenant-rows.ts";

/**
 * The accounts of a cluster as one node knows them, in memory.
 *
 * 1. They are never older than the node's data: a change shows here before any reader sees its version.
 * 2. An account that has changed is another object.
 */
export interface AccountView {
  /** Whether there is a user. Once true it stays so, because the last administrator cannot be removed. */
  readonly hasAccounts: boolean;
  /** Signs tokens: 32 random bytes, made with the first account. */
  readonly tokenKey: Uint8Array | undefined;
  /** Takes the name in any Unicode form; that of the result is composed (NFC). */
  user(name: string): UserAccount | undefined;
  key(id: string): KeyAccount | undefined;
  limitsOf(principal: Principal): CallerLimits | undefined;
  /**
   * Waits until the view has every change that was acknowledged before the call. Callers share the work: a node asks its
   * leader one question at a time.
   *
   * @throws {KvsError} `NOT_LEADER`, `OVERLOADED`, `SHUTTING_DOWN` (retryable), as a linearizable read.
   */
  catchUp(): Promise<void>;
}

/** The view, and the way to change what it shows. */
export interface Accounts extends AccountView {
  /** Grows with every change. */
  readonly revision: number;
  /** The fraction of the users whose salts are short: see salt-lengths.ts. */
  readonly shortSaltShare: number;
  /** Whether this node leads, so that no other has newer accounts. */
  readonly isLeading: boolean;
  /**
   * False while a node that came with an empty disk replays the past, in which the cluster may have had no accounts yet.
   * `catchUp` ends that.
   */
  readonly isComplete: boolean;
  readonly users: ReadonlyMap<string, UserAccount>;
  /** By id. */
  readonly keys: ReadonlyMap<string, KeyAccount>;
  /** Those that were defined, without the built-in ones. */
  readonly roles: ReadonlyMap<string, readonly Grant[]>;
  readonly tenants: ReadonlyMap<string, TenantRecord>;
  readonly logouts: LogoutTable;
  /** It changes without a new revision. */
  readonly usage: UsageView;
  /** The tenant to which the account of a principal is bound. A ruled JWT is bound to the one in which it has all its rights. */
  tenantOf(principal: Principal): TenantRecord | undefined;
  /** The engine for writes. @throws {KvsError} `NOT_LEADER`. */
  leaderEngine(): DatabaseEngine;
  /**
   * Commits keys of the cluster's database, on the leader. No other change is made between the evaluation and the commit.
   *
   * @returns Whether there was anything to write.
   * @throws {KvsError} `NOT_LEADER`, and what `evaluate` throws.
   */
  commit(
    evaluate: () => readonly BatchOperation[] | Promise<readonly BatchOperation[]>,
    write?: NumberedWrite,
  ): Promise<boolean>;
  /** Calls the listener in the turn of each change, until the returned function is called. */
  onChange(listener: () => void): () => void;
  /**
   * Makes a change, on the leader. It checks no rights.
   *
   * @param allow Called in the turn in which the change is evaluated; what it throws refuses the change.
   * @throws {KvsError} `NOT_LEADER`, and as `Users`.
   */
  change(change: AccountChange, context: RequestContext, allow?: () => void): Promise<void>;
  /**
   * Makes a user with the role `admin`, on the leader, if there is no account.
   *
   * @throws {KvsError} `ACCOUNT_EXISTS` if there is any; `BAD_OPTION` for the name or the verifier; `NOT_LEADER`.
   */
  createFirstAdministrator(name: string, verifier: ScramVerifier): Promise<void>;
}

/** What the tenants have used: the rows of tenant-rows.ts. */
interface UsageView {
  /** By the name of the tenant. */
  readonly ofTenants: ReadonlyMap<string, UsageRow>;
  /** By the name of the node. */
  readonly reports: ReadonlyMap<string, ReportMark>;
  readonly timeMs: number;
}

export interface UserAccount {
  readonly name: string;
  /**
   * Changes with the password, when the user is disabled or enabled, and when the name is used anew. A principal or a
   * token with another stamp is void.
   */
  readonly stamp: string;
  /** Absent for a user who logs in by certificate alone. */
  readonly scram?: ScramVerifier | undefined;
  readonly roles: readonly string[];
  readonly limits?: CallerLimits | undefined;
  readonly isDisabled: boolean;
  readonly createdAtMs: number;
  /** The tenant to which it is bound. It then holds all its roles in that database. */
  readonly tenant?: string | undefined;
}

export interface KeyAccount {
  readonly id: string;
  readonly name: string;
  readonly stamp: string;
  /** SHA-256 of the secret, as `parseApiKey` returns it. */
  readonly hash: Uint8Array;
  readonly expiresAtMs?: number | undefined;
  readonly roles: readonly string[];
  readonly limits?: CallerLimits | undefined;
  readonly createdAtMs: number;
  /** The tenant to which it is bound. It then holds all its roles in that database. */
  readonly tenant?: string | undefined;
}
