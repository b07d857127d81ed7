import { decodeBase64, toHex } from "@kvs/codec/internal";
import { type Environment, hashesOf, isKvsError, quote } from "@kvs/env/internal";
import { type Executor, PLAIN } from "../../executors/executor.ts";
import { protocolError } from "../../base/protocol-error.ts";
import type { TenantChanged } from "../../requests/tenant-requests.ts";
import { type ScramVerifier, deriveVerifier, scramVerifier } from "../../security/scram.ts";
import {
  type TenantChange,
  type TenantDescription,
  type TenantQuotas,
  checkTenantChange,
  checkTenantName,
} from "../../security/tenants.ts";
import { allItems } from "./all-items.ts";
import { CallerStackExecutor } from "../caller-stack.ts";
import { KnownOptions } from "../../base/known-options.ts";
import { checkPassword } from "./users.ts";

/**
 * Manages the tenants of a server or a cluster. A tenant is a database with its own accounts and
 * quotas. Every call except `own` requires the `admin` role on all databases, or a role that grants
 * the operations `tenants` and `changeTenant`. See docs/operating/tenants.md.
 *
 * A change is durable when its promise resolves, and also applies to open connections. Any call can
 * throw `FORBIDDEN`; `BAD_OPTION`; and `TENANT_UNKNOWN`, except for `drop`.
 */
export interface Tenants {
  /**
   * Creates a tenant, and a user of the same name who administers its database. With a `password`,
   * the call is safe to retry: if the tenant exists and has that password, nothing changes.
   *
   * @throws {KvsError} `TENANT_EXISTS` if the tenant exists or its database has data;
   *   `ACCOUNT_EXISTS` if a user has this name; `ACCOUNT_NEEDED` if there is no administrator yet;
   *   `TOO_MANY_ACCOUNTS`.
   *
   * @example
   * ```ts
   * const { url } = await db.tenants().create("acme", { quotas: { storageBytes: 1 << 30 } });
   * ```
   */
  create(name: string, options?: NewTenant): Promise<TenantCredentials>;
  /**
   * Lists all tenants with their usage, sorted by name. It does not measure their storage again.
   */
  list(): Promise<TenantDescription[]>;
  /** Measures a tenant's storage, and returns its state, quotas and usage. */
  get(name: string): Promise<TenantDescription>;
  /** Returns the tenant that the caller's account belongs to. It needs no permission. */
  own(): Promise<TenantDescription>;
  /** Changes the given quotas, and keeps the others. 0 removes a quota. */
  setQuotas(name: string, quotas: TenantQuotas): Promise<void>;
  /** Locks out a tenant's accounts, and ends their connections and operations. The data is kept. */
  suspend(name: string): Promise<void>;
  /** Makes the tenant active again, from any state. */
  resume(name: string): Promise<void>;
  /**
   * Sets a tenant's state. Once the call has resolved, no write that the state forbids can commit,
   * except for a prepared transaction.
   *
   * @param movedTo For the state `moved`, the new address that refused callers receive, such as
   *   `kvss://host:5000/acme`.
   * @throws {KvsError} `DEADLINE_EXCEEDED` if the state was set, but an earlier write is still
   *   running. Retry the call.
   */
  setState(
    name: string,
    state: NonNullable<TenantChange["state"]>,
    movedTo?: string,
  ): Promise<void>;
  /**
   * Replaces the password of the tenant's first user, by default with a random one, and closes that
   * user's connections.
   */
  newPassword(name: string, password?: string): Promise<TenantCredentials>;
  /**
   * Removes a tenant with its accounts, data and usage. After a failure, call it again.
   *
   * @returns Whether the tenant existed.
   */
  drop(name: string): Promise<boolean>;
}

export interface NewTenant {
  /** The password of the tenant's first user. Default: a random password. */
  readonly password?: string | undefined;
  /** The tenant's quotas. Default: none. */
  readonly quotas?: TenantQuotas | undefined;
  /** The tenant's initial state. Default: `active`. */
  readonly state?: "active" | "readOnly" | "suspended" | undefined;
  /** Accepts a database that already has data, which is otherwise refused. Default: false. */
  readonly adopt?: boolean | undefined;
}

/**
 * A tenant's login details. The password cannot be shown again, because the server stores only a
 * verifier that is derived from it.
 */
export interface TenantCredentials {
  readonly database: string;
  readonly user: string;
  readonly password: string;
  /** A URL for `connect`, with the password and the members' addresses. */
  readonly url: string;
  /** A URL for MongoDB's drivers, if the node has a port for them. */
  readonly mongodbUrl?: string;
}

const NEW_TENANT: KnownOptions<NewTenant> = new KnownOptions("create", {
  password: true,
  quotas: true,
  state: true,
  adopt: true,
});

const PASSWORD_BYTES = 20;

/** Implements `Tenants` over an executor. */
export class ExecutorTenants implements Tenants {
  readonly #environment: Pick<Environment, "random" | "hashes">;
  readonly #executor: Executor;

  constructor(environment: Pick<Environment, "random" | "hashes">, executor: Executor) {
    this.#environment = environment;
    this.#executor = new CallerStackExecutor(executor);
  }

  async create(name: string, options?: NewTenant): Promise<TenantCredentials> {
    const { password: given, quotas, state, adopt } = NEW_TENANT.read(options);
    const password = given ?? this.#randomPassword();
    const create = async (verifier: ScramVerifier): Promise<TenantCredentials> => {
      const change = { action: "create", name, verifier, quotas, state, adopt } as const;
      return credentialsOf(name, password, await this.#change(change));
    };
    try {
      return await create(await this.#verifierOf(password));
    } catch (error) {
      if (given === undefined || !isKvsError(error, "TENANT_EXISTS")) throw error;
      // Under the salt that the tenant has, the same password gives the same verifier, and the server accepts that.
      const { salt: text, iterations } = error.details;
      const salt = typeof text === "string" ? decodeBase64(text) : undefined;
      if (salt === undefined || typeof iterations !== "number") throw error;
      const hashes = hashesOf(this.#environment);
      return create(await deriveVerifier(hashes, password, { salt, iterations }));
    }
  }

  list(): Promise<TenantDescription[]> {
    return this.#list(false, undefined);
  }

  async get(name: string): Promise<TenantDescription> {
    const [tenant] = await this.#list(false, checkTenantName(name));
    if (tenant === undefined) throw unknownTenant(name);
    return tenant;
  }

  async own(): Promise<TenantDescription> {
    const [tenant] = await this.#list(true, undefined);
    if (tenant !== undefined) return tenant;
    throw protocolError(
      "TENANT_UNKNOWN",
      "this account does not belong to a tenant; specify a tenant name",
    );
  }

  async setQuotas(name: string, quotas: TenantQuotas): Promise<void> {
    await this.#change({ action: "change", name, quotas });
  }

  suspend(name: string): Promise<void> {
    return this.setState(name, "suspended");
  }

  resume(name: string): Promise<void> {
    return this.setState(name, "active");
  }

  async setState(name: string, state: TenantChange["state"], movedTo?: string): Promise<void> {
    await this.#change({ action: "change", name, state, movedTo });
  }

  async newPassword(
    name: string,
    password: string = this.#randomPassword(),
  ): Promise<TenantCredentials> {
    const verifier = await this.#verifierOf(password);
    const changed = await this.#change({ action: "change", name, verifier });
    return credentialsOf(name, password, changed);
  }

  async drop(name: string): Promise<boolean> {
    return (await this.#change({ action: "drop", name })).isChanged;
  }

  #randomPassword(): string {
    return toHex(this.#environment.random.fill(new Uint8Array(PASSWORD_BYTES)));
  }

  #verifierOf(password: string): Promise<ScramVerifier> {
    checkPassword(password);
    return scramVerifier(hashesOf(this.#environment), this.#environment.random, password);
  }

  async #change(given: TenantChange): Promise<TenantChanged> {
    const change = checkTenantChange(given);
    return this.#executor.execute({ type: "changeTenant", change }, PLAIN);
  }

  async #list(isOwn: boolean, name: string | undefined): Promise<TenantDescription[]> {
    const batches = await this.#executor.execute({ type: "tenants", isOwn, name }, PLAIN);
    return allItems(batches);
  }
}

/** `TENANT_UNKNOWN`. */
export function unknownTenant(name: string): Error {
  const message = `tenant ${quote(name)} does not exist; to see all tenants, run: kvsctl tenant list`;
  return protocolError("TENANT_UNKNOWN", message);
}

function credentialsOf(
  name: string,
  password: string,
  { hosts, mongodbHosts, isEncrypted }: TenantChanged,
): TenantCredentials {
  const login = `${name}:${encodeURIComponent(password.toWellFormed())}`;
  const url = `${isEncrypted ? "kvss" : "kvs"}://${login}@${hosts.join()}/${name}`;
  // Given one host, some drivers would stay with it, also after the cluster has grown.
  const options = [
    ...(isEncrypted ? ["tls=true"] : []),
    ...(mongodbHosts.length === 1 ? ["directConnection=false"] : []),
  ];
  const query = options.length === 0 ? "" : `?${options.join("&")}`;
  const mongodbUrl = `mongodb://${login}@${mongodbHosts.join()}/${name}${query}`;
  return {
    database: name,
    user: name,
    password,
    url,
    ...(mongodbHosts.length > 0 && { mongodbUrl }),
  };
}
