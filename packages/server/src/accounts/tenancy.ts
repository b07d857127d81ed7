/**
 * What a tenant's record allows a caller, beside its roles. It is a part of the caller's `Rights`, so a change of the state
 * reaches open connections, cursors and transactions as a revocation does.
 */
import { type KvsError, quote } from "@kvs/env/internal";
import {
  type DataRequest,
  REQUEST_FORMATS,
  type RequestFormat,
  type TenantUse,
  protocolError,
} from "@kvs/protocol/internal";
import { type TenantRecord, copyingUser, isBeingFilled, stateOf } from "./tenant-rows.ts";

export class Tenancy {
  /** Whether the caller's account is bound to the tenant. If not, it has only opened the tenant's database. */
  readonly isBound: boolean;
  /** Equal for two that decide alike. */
  readonly label: string;
  readonly #tenant: Pick<TenantRecord, "name" | "state" | "movedTo">;
  /** Whether a move or a restore keeps the caller from writing, although an administrator may write a suspended tenant. */
  readonly #isPaused: boolean;
  readonly #isServerWide: boolean;

  /**
   * @param user The caller's name, if it is a user.
   * @param isServerWide Whether the caller has a grant for all databases. Only such a caller may use the outdated copy
   *   of a moved tenant. It follows from the caller's roles, so the label omits it.
   */
  constructor(tenant: TenantRecord, isBound: boolean, user?: string, isServerWide = false) {
    const { name, movedTo } = tenant;
    const state = stateOf(tenant);
    this.#isPaused =
      tenant.move?.phase === "paused" || (isBeingFilled(tenant) && user !== copyingUser(name));
    this.#isServerWide = isServerWide;
    this.isBound = isBound;
    this.label = `${isBound} ${name} ${state} ${movedTo} ${this.#isPaused}`;
    this.#tenant = { name, state, movedTo };
  }

  /** Why the caller may do nothing at all; `undefined` if it may. */
  halt(): KvsError | undefined {
    const { name, state } = this.#tenant;
    if (state === "moved" && !this.#isServerWide) return this.#moved();
    if (!this.isBound || state === "active" || state === "readOnly") return undefined;
    const message = `the tenant ${quote(name)} is suspended; ask the server's administrator`;
    return protocolError("TENANT_SUSPENDED", message);
  }

  /** Why the caller may not write the tenant's data; `undefined` if it may. */
  refusalOfWrites(): KvsError | undefined {
    const { name, state } = this.#tenant;
    if (state === "active" || (state === "suspended" && !this.#isPaused)) return this.halt();
    if (state === "moved") return this.#moved();
    const why =
      state === "dropping" ? "is being dropped" : "is currently read-only; try again later";
    return protocolError("TENANT_READ_ONLY", `the tenant ${quote(name)} ${why}`);
  }

  /** Why a request is refused whatever the caller's roles are; `undefined` if it is not. */
  refusalOf(request: DataRequest): KvsError | undefined {
    const { state } = this.#tenant;
    if (state !== "active") {
      const isCleanUp = state === "moved" && request.type === "dropDatabase";
      const refusal = writesData(request) && !isCleanUp ? this.refusalOfWrites() : this.halt();
      if (refusal !== undefined) return refusal;
    }
    if (!this.isBound || useOf(request) !== undefined) return undefined;
    const message =
      `a tenant's account cannot use the operation ${request.type}, which applies ` +
      "to all databases; ask the server's administrator";
    return protocolError("FORBIDDEN", message, { details: { operation: request.type } });
  }

  #moved(): KvsError {
    const { name, movedTo: address = "" } = this.#tenant;
    const message = `the tenant ${quote(name)} has moved to another cluster; connect to ${address}`;
    return protocolError("TENANT_MOVED", message, { details: { address } });
  }
}

/** What the row of a request says about tenants. */
export function useOf(request: DataRequest): TenantUse | undefined {
  const { forTenants } = REQUEST_FORMATS[request.type] as RequestFormat;
  return typeof forTenants === "function" ? forTenants(request) : forTenants;
}

/** A commit does not count: a transaction that has written is rolled back when the state changes. */
function writesData({ type }: DataRequest): boolean {
  const { kind, access, targets } = REQUEST_FORMATS[type];
  return kind.isWrite && access !== "read" && targets[0]!.scope !== "server";
}
