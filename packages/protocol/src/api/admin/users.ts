import { encodeUtf8 } from "@kvs/codec/internal";
import { type Environment, type Hashes, hashesOf } from "@kvs/env/internal";
import { checkAccountChange } from "../../security/account-change.ts";
import type { AccountLists } from "../../requests/account-requests.ts";
import type {
  AccountChange,
  ApiKeyDescription,
  Grant,
  RoleDescription,
  UserDescription,
} from "../../security/accounts.ts";
import { makeApiKey, parseApiKey } from "../../security/api-key.ts";
import { badArgument } from "../../base/arguments.ts";
import type { CallerLimits, LimitChanges } from "../../security/caller-limits.ts";
import { CallerStackExecutor } from "../caller-stack.ts";
import { type Executor, PLAIN } from "../../executors/executor.ts";
import { KnownOptions } from "../../base/known-options.ts";
import { allItems } from "./all-items.ts";
import { protocolError } from "../../base/protocol-error.ts";
import {
  type ScramVerifier,
  saltPassword,
  scramKeys,
  scramVerifier,
} from "../../security/scram.ts";

/**
 * Manages the users, roles and API keys of a server or a cluster, for all of its databases. Every
 * call except `changePassword` requires the `admin` role on all databases.
 *
 * 1. A change is durable when its promise resolves. It applies to every later request, even on open
 *    connections.
 * 2. Passwords and the secrets of keys never leave the client, which sends only values derived from
 *    them.
 *
 * Any call can throw `FORBIDDEN`; `BAD_OPTION`; `ACCOUNT_UNKNOWN` for a user, role or key that does
 * not exist; and `ACCOUNT_NEEDED` if no administrator would remain.
 */
export interface Users {
  /**
   * Creates a user. The first user needs a password and the `admin` role, and makes the server
   * require logins.
   *
   * @throws {KvsError} `ACCOUNT_EXISTS`, `TOO_MANY_ACCOUNTS`.
   *
   * @example
   * ```ts
   * await db.users().create("ada", { password, roles: ["write@shop"] });
   * ```
   */
  create(name: string, options?: NewUser): Promise<void>;
  /** Applies the given changes to a user together. A new password closes the user's connections. */
  change(name: string, change: UserChange): Promise<void>;
  /** Removes a user, and closes the user's connections. */
  remove(name: string): Promise<void>;
  /** Lists all users, sorted by name. */
  list(): Promise<UserDescription[]>;
  /** Adds roles to a user: `read`, or `write@shop` for one database. */
  grant(name: string, ...roles: string[]): Promise<void>;
  /**
   * Removes roles from a user.
   *
   * @throws {KvsError} `BAD_OPTION` if the user lacks one of the roles, so that you notice a typo.
   */
  revoke(name: string, ...roles: string[]): Promise<void>;
  /**
   * Changes the caller's password, and closes the caller's other connections. Reconnect those with
   * the new password.
   *
   * @throws {KvsError} `FORBIDDEN` if the old password is wrong.
   */
  changePassword(oldPassword: string, newPassword: string): Promise<void>;
  /**
   * Defines a role, or replaces its grants for everyone who holds it.
   *
   * @throws {KvsError} `TOO_MANY_ACCOUNTS`.
   */
  setRole(name: string, grants: readonly Grant[]): Promise<void>;
  /**
   * Removes a role that nobody holds.
   *
   * @throws {KvsError} `ACCOUNT_NEEDED` while a user or a key holds the role.
   */
  removeRole(name: string): Promise<void>;
  /** Lists all roles, including the built-in ones, sorted by name. */
  roles(): Promise<RoleDescription[]>;
  /**
   * Creates an API key.
   *
   * @returns The key. It cannot be shown again, because the server stores only a hash.
   * @throws {KvsError} `ACCOUNT_EXISTS`, `TOO_MANY_ACCOUNTS`.
   *
   * @example
   * ```ts
   * const apiKey = await db.users().createApiKey("reports", { roles: ["read"] });
   * ```
   */
  createApiKey(name: string, options?: NewApiKey): Promise<string>;
  /** Changes an API key's roles or limits. */
  changeApiKey(name: string, change: ApiKeyChange): Promise<void>;
  /** Removes an API key, and closes its connections. */
  revokeApiKey(name: string): Promise<void>;
  /** Lists all API keys, including the expired ones, sorted by name. */
  apiKeys(): Promise<ApiKeyDescription[]>;
}

export interface NewUser {
  /** The user's password. Omit it for a user who logs in only with a certificate. */
  readonly password?: string | undefined;
  /** The account's roles, such as `["read", "write@shop"]`. Default: none. */
  readonly roles?: readonly string[] | undefined;
  /** Overrides the server's limits for this account. Default: the server's limits. */
  readonly limits?: CallerLimits | undefined;
  /**
   * Binds the account to a tenant permanently. Its roles then apply only in that tenant's database,
   * and it shares the tenant's quotas.
   */
  readonly tenant?: string;
}

export interface NewApiKey extends Omit<NewUser, "password"> {
  /** When the key expires, in milliseconds since 1970. Default: never. */
  readonly expiresAtMs?: number | undefined;
}

export interface ApiKeyChange {
  /** Roles to add. */
  readonly grant?: readonly string[] | undefined;
  /** Roles to remove. */
  readonly revoke?: readonly string[] | undefined;
  /** Sets these limits, and keeps the others. `null` restores the server's value of one limit, and `{}` of all. */
  readonly limits?: LimitChanges | undefined;
}

export interface UserChange extends ApiKeyChange {
  /** Sets the password, and closes the user's connections. */
  readonly password?: string | undefined;
  /** Keeps the user from logging in. A disabled user keeps the password and roles. */
  readonly isDisabled?: boolean | undefined;
}

const TENANT = { ifUndefined: "omit it to create an account whose roles apply to all databases" };
const NEW_USER: KnownOptions<NewUser> = new KnownOptions("create", {
  password: true,
  roles: true,
  limits: true,
  tenant: TENANT,
});
const NEW_KEY: KnownOptions<NewApiKey> = new KnownOptions("createApiKey", {
  roles: true,
  limits: true,
  expiresAtMs: true,
  tenant: TENANT,
});
const CHANGED = { grant: true, revoke: true, limits: true } as const;
const KEY_CHANGE: KnownOptions<ApiKeyChange> = new KnownOptions("changeApiKey", CHANGED);
const USER_CHANGE: KnownOptions<UserChange> = new KnownOptions("change", {
  ...CHANGED,
  password: true,
  isDisabled: true,
});

/** Implements `Users` over an executor. */
export class ExecutorUsers implements Users {
  readonly #environment: Pick<Environment, "random" | "hashes">;
  readonly #executor: Executor;

  constructor(environment: Pick<Environment, "random" | "hashes">, executor: Executor) {
    this.#environment = environment;
    this.#executor = new CallerStackExecutor(executor);
  }

  async create(name: string, options?: NewUser): Promise<void> {
    const { password, roles: grant, limits, tenant } = NEW_USER.read(options);
    await this.#changeWithPassword({ action: "createUser", name, grant, limits, tenant }, password);
  }

  async change(name: string, change: UserChange): Promise<void> {
    const { password, grant, revoke, limits, isDisabled } = USER_CHANGE.read(change);
    const checked = { action: "changeUser", name, grant, revoke, limits, isDisabled } as const;
    await this.#changeWithPassword(checked, password);
  }

  remove(name: string): Promise<void> {
    return this.#change({ action: "removeUser", name });
  }

  list(): Promise<UserDescription[]> {
    return this.#list("users");
  }

  grant(name: string, ...roles: string[]): Promise<void> {
    return this.change(name, { grant: roles });
  }

  revoke(name: string, ...roles: string[]): Promise<void> {
    return this.change(name, { revoke: roles });
  }

  async changePassword(oldPassword: string, newPassword: string): Promise<void> {
    checkPassword(oldPassword);
    checkPassword(newPassword);
    const [own] = await this.#list("password");
    if (own === undefined) {
      throw protocolError(
        "FORBIDDEN",
        "to change your password, you must be logged in as a user who has one",
      );
    }
    const hashes = hashesOf(this.#environment);
    const { clientKey, storedKey } = scramKeys(
      hashes,
      await saltPassword(hashes, oldPassword, own),
    );
    const verifier = await scramVerifier(hashes, this.#environment.random, newPassword);
    const proof = maskClientKey(hashes, clientKey, { storedKey, verifier });
    await this.#change({ action: "changePassword", name: own.name, verifier, proof });
  }

  setRole(name: string, grants: readonly Grant[]): Promise<void> {
    return this.#change({ action: "setRole", name, grants });
  }

  removeRole(name: string): Promise<void> {
    return this.#change({ action: "removeRole", name });
  }

  roles(): Promise<RoleDescription[]> {
    return this.#list("roles");
  }

  async createApiKey(name: string, options?: NewApiKey): Promise<string> {
    const { roles: grant, limits, expiresAtMs, tenant } = NEW_KEY.read(options);
    const text = makeApiKey(this.#environment.random);
    const { id, secret } = parseApiKey(text)!;
    const key = { id, hash: hashesOf(this.#environment).sha256(secret), expiresAtMs };
    await this.#change({ action: "createKey", name, grant, limits, key, tenant });
    return text;
  }

  async changeApiKey(name: string, change: ApiKeyChange): Promise<void> {
    const { grant, revoke, limits } = KEY_CHANGE.read(change);
    await this.#change({ action: "changeKey", name, grant, revoke, limits });
  }

  revokeApiKey(name: string): Promise<void> {
    return this.#change({ action: "removeKey", name });
  }

  apiKeys(): Promise<ApiKeyDescription[]> {
    return this.#list("keys");
  }

  async #changeWithPassword(change: AccountChange, password: string | undefined): Promise<void> {
    if (password === undefined) return this.#change(change);
    checkPassword(password);
    const environment = this.#environment;
    const verifier = await scramVerifier(hashesOf(environment), environment.random, password);
    await this.#change({ ...change, verifier });
  }

  async #change(given: AccountChange): Promise<void> {
    const change = checkAccountChange(given);
    await this.#executor.execute({ type: "changeAccounts", change }, PLAIN);
  }

  async #list<Of extends keyof AccountLists>(of: Of): Promise<AccountLists[Of][]> {
    const batches = await this.#executor.execute({ type: "accounts", of }, PLAIN);
    return (await allItems(batches)) as AccountLists[Of][];
  }
}

/**
 * Turns the client key of an old password into the proof of a change, and a proof back into that key, as SCRAM does with
 * its proof. The mask covers the new verifier, so an overheard proof sets no other password.
 *
 * @param storedKey Of the old password.
 */
export function maskClientKey(
  hashes: Hashes,
  bytes: Uint8Array,
  { storedKey, verifier }: { readonly storedKey: Uint8Array; readonly verifier: ScramVerifier },
): Uint8Array {
  const purpose = encodeUtf8(`change of password,${verifier.iterations},`);
  const parts = [purpose, verifier.salt, verifier.storedKey, verifier.serverKey];
  const mask = hashes.hmacSha256(storedKey, ...parts);
  return bytes.map((byte, at) => byte ^ mask[at]!);
}

const PASSWORD_CHARACTERS_MAX = 1024;

/** The message leaves the value out: it may be the password. */
export function checkPassword(password: unknown): void {
  const length = typeof password === "string" ? password.length : 0;
  if (length > 0 && length <= PASSWORD_CHARACTERS_MAX) return;
  throw badArgument(
    "password",
    `the password must be a string of 1 to ${PASSWORD_CHARACTERS_MAX} characters`,
  );
}
