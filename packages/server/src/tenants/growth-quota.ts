/**
 * Holds one request that can store far more than its own length to its tenant's quota: a pipeline, an update of many documents, or
 * the build of an index. The survey would notice such a request only after seconds.
 *
 * 1. What the whole node has written since the tenant was measured bounds what the tenant has gained. So nothing needs to be counted
 *    for a tenant, and no entry of an index can be missed.
 * 2. The tenant is measured again when that bound reaches the quota. Only a measurement refuses a part.
 * 3. Between two measurements the node writes a fixed share of the quota, which bounds their cost for a tenant that is almost full.
 */
import { type KvsError, formatSize, quote } from "@kvs/env/internal";
import { type DataRequest, type StorageQuota, protocolError } from "@kvs/protocol/internal";
import { type DatabaseEngine } from "@kvs/query/engine";
import { type Accounts } from "../accounts/account-view.ts";
import { type TenantRecord } from "../accounts/tenant-rows.ts";
import { type Meter } from "./meters.ts";
import { type StorageSurvey } from "./storage-survey.ts";

/** Rule 3. */
const STEP_SHARE = 1 / 32;

interface GrowthQuotaDependencies {
  readonly accounts: Accounts;
  readonly survey: StorageSurvey;
  readonly tenant: TenantRecord;
  readonly meter: Meter;
}

export class GrowthQuota implements StorageQuota {
  readonly #deps: GrowthQuotaDependencies;
  readonly #engine: DatabaseEngine;
  /** What the tenant stored when the node had written `#measuredAtBytes`. */
  #storageBytes: number;
  #measuredAtBytes: number;
  /** What the node had written when the survey was last told. */
  #toldAtBytes: number;

  /** @throws {KvsError} `NOT_LEADER`. */
  constructor(deps: GrowthQuotaDependencies) {
    const { accounts, tenant, meter } = deps;
    this.#deps = deps;
    this.#engine = accounts.leaderEngine();
    const surveyedBytes = accounts.usage.ofTenants.get(tenant.name)?.storageBytes ?? 0;
    this.#storageBytes = surveyedBytes + meter.unmeasuredBytes;
    this.#measuredAtBytes = this.#engine.writtenBytes;
    this.#toldAtBytes = this.#measuredAtBytes;
  }

  async requireRoom(): Promise<void> {
    const { accounts, tenant } = this.#deps;
    this.tellSurvey();
    const max = accounts.tenants.get(tenant.name)?.quotas.storageBytes ?? Infinity;
    const { writtenBytes } = this.#engine;
    const roomBytes = Math.max(max - this.#storageBytes, max * STEP_SHARE);
    if (writtenBytes - this.#measuredAtBytes < roomBytes) return;
    const storageBytes = await this.#engine.storageBytes(tenant.name, tenant.id);
    if (storageBytes >= max) throw quotaExceeded(tenant, storageBytes, max, "none");
    [this.#storageBytes, this.#measuredAtBytes] = [storageBytes, writtenBytes];
  }

  /** Has the survey measure soon if the tenant may be full. That stops its other requests, and a write that its client cuts. */
  tellSurvey(): void {
    const { survey, tenant, meter } = this.#deps;
    const { writtenBytes } = this.#engine;
    meter.unmeasuredBytes += writtenBytes - this.#toldAtBytes;
    this.#toldAtBytes = writtenBytes;
    survey.noteWrite(tenant.name);
  }
}

/** Whether a request needs a `GrowthQuota`. A delete must work beyond the quota. */
export function mayGrowMuch(request: DataRequest): boolean {
  if (request.type !== "modify") return GROWING.has(request.type);
  return request.operations.some(({ type, isMany }) => isMany === true && type !== "delete");
}

const GROWING: ReadonlySet<DataRequest["type"]> = new Set([
  "aggregateInto",
  "createIndex",
  "replaceIndex",
  "awaitIndex",
]);

export function quotaExceeded(
  { name }: TenantRecord,
  storageBytes: number,
  max: number,
  outcome: "none" | "unknown",
): KvsError {
  const message =
    `the tenant ${quote(name)} stores ${formatSize(storageBytes)}, and its quota is ` +
    `${formatSize(max)}; delete data, or ask for a larger quota`;
  return protocolError("QUOTA_EXCEEDED", message, { outcome, details: { storageBytes, max } });
}
