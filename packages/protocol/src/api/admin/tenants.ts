import { decodeBase64, toHex } from "@kvs/codec";
import { type Environment, hashesOf, isKvsError, quote } from "@kvs/env";
import { type Executor, PLAIN } from "../../executors/executor.ts";
import { protocolError } from "../../base/protocol-error.ts";
import type { TenantChanged } from "../../requests/tenant-requests.ts";
import {
  type ScramVerifier,
  saltPassword,
  scramKeys,
  scramVerifier,
} from "../../security/scram.ts";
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
 * The tenants of a server or a cluster. A tenant is a database, the accounts that are bound to it, and its quotas. Every
 * call but `own` needs the role `admin`, held everywhere. See docs/operating/tenants.md.
 *
 * ```ts
 * const { url } = await db.tenants().create("acme", { quotas: { storageBytes: 1 << 30 } });
 * ```
 *
 * A change is durable when its promise fulfils, and holds for open connections too. Every call throws {KvsError}
 * `FORBIDDEN`; `BAD_OPTION`; `TENANT_UNKNOWN`, except for `drop`; `CLUSTER_VERSION` while a node is too old for tenants.
 */
export interface Tenants {
  /**
   * Makes a tenant, and a user of the same name who administers its database. With a `password` the call can be repeated:
   * if the tenant exists and has that password, nothing changes.
   *
   * @throws {KvsError} `TENANT_EXISTS`, also for a database that has data; `ACCOUNT_EXISTS` for a user of this name;
   *   `ACCOUNT_NEEDED` before the first administrator; `TOO_MANY_ACCOUNTS`.
   */
  create(name: string, options?: NewTenant): Promise<TenantCredentials>;
  /** All tenants by name, with their usage. */
  list(): Promise<TenantDescription[]>;
  /** One tenant. Its storage is measured anew. */
  get(name: string): Promise<TenantDescription>;
  /** The tenant to which the caller's account is bound. It needs no right. */
  own(): Promise<TenantDescription>;
  /** Replaces the quotas that are given, and keeps the others. 0 removes one. */
  setQuotas(name: string, quotas: TenantQuotas): Promise<void>;
  /** Refuses the tenant's accounts, and ends their connections and operations. Its data stay. */
  suspend(name: string): Promise<void>;
  /** Makes the tenant active again, from any state. */
  resume(name: string): Promise<void>;
  /**
   * Sets a state. Once the call has fulfilled, no write that the state forbids can commit any more, except for a prepared
   * transaction.
   *
   * @param movedTo For the state `moved`: the address that refused callers are told, such as `kvss://host:5000/acme`.
   * @throws {KvsError} `DEADLINE_EXCEEDED` if the state is set and an earlier write still runs; repeat the call.
   */
  setState(
    name: string,
    state: NonNullable<TenantChange["state"]>,
    movedTo?: string,
  ): Promise<void>;
  /** Gives the tenant's first user another password, by default a random one, and ends that user's connections. */
  newPassword(name: string, password?: string): Promise<TenantCredentials>;
  /**
   * Removes a tenant with its accounts, data and usage. After a failure, call it again.
   *
   * @returns Whether there was one.
   */
  drop(name: string): Promise<boolean>;
}

export interface NewTenant {
  /** Default: a random one. */
  readonly password?: string | undefined;
  /** Default: none. */
  readonly quotas?: TenantQuotas | undefined;
  /** Default: `active`. */
  readonly state?: "active" | "readOnly" | "suspended" | undefined;
  /** Whether a database that already has data becomes the tenant's. Default: false, and such a database is refused. */
  readonly adopt?: boolean | undefined;
}

/** How a tenant logs in. The password cannot be shown again: the server has only a verifier. */
export interface TenantCredentials {
  readonly database: string;
  readonly user: string;
  readonly password: string;
  /** For `connect`, with the password and the addresses of the members. */
  readonly url: string;
  /** For MongoDB's drivers. Absent if the node has no port for them. */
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
      return await create(await this.#verifier(password));
    } catch (error) {
      if (given === undefined || !isKvsError(error, "TENANT_EXISTS")) throw error;
      // Under the salt that the tenant has, the same password gives the same verifier, and the server accepts that.
      const { salt: text, iterations } = error.details;
      const salt = typeof text === "string" ? decodeBase64(text) : undefined;
      if (salt === undefined || typeof iterations !== "number") throw error;
      const hashes = hashesOf(this.#environment);
      const salted = await saltPassword(hashes, password, { salt, iterations });
      const { storedKey, serverKey } = scramKeys(hashes, salted);
      return create({ salt, iterations, storedKey, serverKey });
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
    throw protocolError("TENANT_UNKNOWN", "this account is bound to no tenant; name a tenant");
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
    const verifier = await this.#verifier(password);
    return credentialsOf(name, password, await this.#change({ action: "change", name, verifier }));
  }

  async drop(name: string): Promise<boolean> {
    return (await this.#change({ action: "drop", name })).isChanged;
  }

  #randomPassword(): string {
    return toHex(this.#environment.random.fill(new Uint8Array(PASSWORD_BYTES)));
  }

  #verifier(password: string): Promise<ScramVerifier> {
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
  const message = `there is no tenant called ${quote(name)}; kvsctl tenant list shows all`;
  return protocolError("TENANT_UNKNOWN", message);
}

function credentialsOf(
  name: string,
  password: string,
  { hosts, mongodbHosts, isEncrypted }: TenantChanged,
): TenantCredentials {
  const login = `${name}:${encodeURIComponent(password.toWellFormed())}`;
  const url = `${isEncrypted ? "kvss" : "kvs"}://${login}@${hosts.join()}/${name}`;
  const mongodbUrl = `mongodb://${login}@${mongodbHosts.join()}/${name}${isEncrypted ? "?tls=true" : ""}`;
  return {
    database: name,
    user: name,
    password,
    url,
    ...(mongodbHosts.length > 0 && { mongodbUrl }),
  };
}
