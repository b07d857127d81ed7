/** Tenants as plain data: what is listed of them, and the changes that can be asked for. docs/operating/tenants.md explains them. */
import { describeValue } from "@kvs/env/internal";
import { badArgument, checkInteger, describeGiven } from "../base/arguments.ts";
import { KnownOptions } from "../base/known-options.ts";
import { DEFAULT_DATABASE } from "../base/limits.ts";
import { checkVerifier } from "./account-change.ts";
import { QUERY_MEMORY_BYTES_MIN } from "./caller-limits.ts";
import type { ScramVerifier } from "./scram.ts";

/**
 * Limits the resources that all accounts of a tenant may use together. Each value is an integer,
 * and 0 means no limit.
 */
export interface TenantQuotas {
  /**
   * The maximum size of keys, documents and indexes, before compression. This is a soft limit:
   * writes are refused once a measurement shows that it has been reached.
   */
  readonly storageBytes?: number | undefined;
  /** The maximum number of requests per second on each node. */
  readonly requestsPerSecond?: number | undefined;
  /** The maximum number of bytes per second on each node, for requests and responses combined. */
  readonly bytesPerSecond?: number | undefined;
  /** The maximum number of open connections on each node. */
  readonly connections?: number | undefined;
  /**
   * The memory that the tenant's queries may use together on each node, at least 1 MiB. A sort that
   * needs more spills to a temporary file.
   */
  readonly queryMemoryBytes?: number | undefined;
}

/**
 * The state of a tenant, which decides who may use its database.
 *
 * | state | the tenant's accounts | other accounts with permissions in its database |
 * |---|---|---|
 * | `active` | read and write | read and write |
 * | `readOnly` | read | read |
 * | `suspended` | get `TENANT_SUSPENDED` | read and write |
 * | `moved` | get `TENANT_MOVED`, with the address | read, and may drop the database |
 * | `dropping` | have been removed | read |
 */
export type TenantState = "active" | "readOnly" | "suspended" | "moved" | "dropping";

/**
 * A tenant's usage on all nodes since it was created. The counters never decrease, so bill the
 * difference between two readings.
 */
export interface TenantUsage {
  /**
   * The number of requests, counted as for the request quota. Each fetch from a cursor counts as
   * one request, and so does a batch.
   */
  readonly requests: number;
  /** The total size of the requests. */
  readonly bytesIn: number;
  /** The total size of the responses. */
  readonly bytesOut: number;
  /** The storage used over time. One byte stored for one hour adds 1. */
  readonly storageByteHours: number;
}

/** A tenant with its state, quotas and usage. */
export interface TenantDescription {
  /** The name of the tenant, which is also the name of its database and of its first user. */
  readonly name: string;
  /** An id that distinguishes this tenant from earlier tenants with the same name. */
  readonly id: string;
  /** The current state of the tenant. */
  readonly state: TenantState;
  /** The address of the cluster that now has the tenant, if the state is `moved`. */
  readonly movedTo?: string | undefined;
  /** The quotas that are set. */
  readonly quotas: TenantQuotas;
  /** When the tenant was created, in milliseconds since 1970. */
  readonly createdAtMs: number;
  /** The storage used when last measured. */
  readonly storageBytes: number;
  /** The tenant's usage since it was created. */
  readonly usage: TenantUsage;
}

/**
 * A request to create, change or drop a tenant. It holds no password, because the client derives a
 * verifier from the password and sends that instead.
 */
export interface TenantChange {
  readonly action: "create" | "change" | "drop";
  readonly name: string;
  /** The password verifier of the tenant's first user. */
  readonly verifier?: ScramVerifier | undefined;
  /** The quotas to change. Omitted quotas keep their values. */
  readonly quotas?: TenantQuotas | undefined;
  readonly state?: Exclude<TenantState, "dropping"> | undefined;
  /** The tenant's new address. It is required with the state `moved`. */
  readonly movedTo?: string | undefined;
  /** Whether the action `create` accepts a database that already has data. */
  readonly adopt?: boolean | undefined;
}

const QUOTA_NAMES = {
  storageBytes: true,
  requestsPerSecond: true,
  bytesPerSecond: true,
  connections: true,
  queryMemoryBytes: true,
} as const;
const QUOTAS: KnownOptions<TenantQuotas> = new KnownOptions("quotas", QUOTA_NAMES);

const CHANGE: KnownOptions<TenantChange> = new KnownOptions("a tenant change", {
  action: true,
  name: true,
  verifier: true,
  quotas: true,
  state: true,
  movedTo: true,
  adopt: true,
});

/** It needs no escape in a URL or a shell. */
const NAME = /^[A-Za-z0-9][\w-]{0,62}$/;
/** Every account may open these databases, or MongoDB's drivers give them a meaning. */
const RESERVED_NAMES: readonly string[] = [DEFAULT_DATABASE, "admin", "config", "local"];
const STATES: readonly unknown[] = ["active", "readOnly", "suspended", "moved"];
/** Every refused caller is told it, so it has no credentials. */
const ADDRESS = /^[^\s@\p{C}]{1,2000}$/u;

/** @throws {KvsError} `BAD_OPTION`. */
export function checkTenantName(name: unknown): string {
  if (typeof name !== "string" || !NAME.test(name)) {
    const rule = '1 to 63 letters, digits, "_" or "-", and start with a letter or a digit';
    throw badArgument(
      "name",
      `invalid tenant name ${describeValue(name)}: it must consist of ${rule}`,
    );
  }
  if (!RESERVED_NAMES.includes(name)) return name;
  throw badArgument(
    "name",
    `the name "${name}" is reserved for a database that all accounts share; choose another name`,
  );
}

/**
 * Returns a copy of a change without absent members. A client checks it for a good message, and a server because it must.
 *
 * @throws {KvsError} `BAD_OPTION`.
 */
export function checkTenantChange(given: unknown): TenantChange {
  const { action, name, verifier, quotas, state, movedTo, adopt } = CHANGE.read(
    given as TenantChange,
  );
  if (!["create", "change", "drop"].includes(action)) {
    throw badArgument("action", `unknown tenant action ${describeValue(action)}`);
  }
  if (action === "create" && verifier === undefined) {
    throw badArgument("verifier", "a new tenant needs a password");
  }
  if (adopt !== undefined && typeof adopt !== "boolean") {
    throw badArgument("adopt", `"adopt" must be true or false, but got ${describeGiven(adopt)}`);
  }
  checkState(state, movedTo);
  return {
    action,
    name: checkTenantName(name),
    ...(verifier !== undefined && { verifier: checkVerifier(verifier) }),
    ...(quotas !== undefined && { quotas: checkQuotas(quotas) }),
    ...(state !== undefined && { state }),
    ...(movedTo !== undefined && { movedTo }),
    ...(adopt === true && { adopt }),
  };
}

function checkState(state: unknown, movedTo: unknown): void {
  if (state !== undefined && !STATES.includes(state)) {
    const message = `a tenant's state must be one of ${STATES.join(", ")}, but got ${describeGiven(state)}`;
    throw badArgument("state", message);
  }
  if ((state === "moved") !== (movedTo !== undefined)) {
    throw badArgument(
      "movedTo",
      'movedTo is required for the state "moved", and is not allowed otherwise',
    );
  }
  if (movedTo === undefined || (typeof movedTo === "string" && ADDRESS.test(movedTo))) return;
  throw badArgument(
    "movedTo",
    "movedTo must be an address without credentials, such as kvss://host:5000",
  );
}

function checkQuotas(given: TenantQuotas): TenantQuotas {
  const entries = Object.entries(QUOTAS.read(given)).filter(([, value]) => value !== undefined);
  for (const [name, value] of entries as [string, number][]) {
    checkInteger(
      name,
      value,
      name === "queryMemoryBytes" && value !== 0 ? QUERY_MEMORY_BYTES_MIN : 0,
    );
  }
  return Object.fromEntries(entries);
}
