/**
 * Measures, on the leader, how much the tenants store that have written lately, and commits the sizes.
 *
 * 1. A tenant is measured some seconds after a write, and at the next sweep if it may have reached its quota or is at it.
 *    It is measured once more when the answers that its last writes have stored are gone, or an idle tenant would pay for them for ever.
 *    A new leader does not know who has written lately, so it does that for all tenants.
 * 2. Measuring takes a bounded part of the leader's time, however many tenants write.
 * 3. Sizes are billed by the row "usage-time", which never goes back. The clock of a new leader may.
 */
import { type Clock, isKvsError } from "@kvs/env";
import { type BatchOperation } from "@kvs/protocol";
import { type Accounts } from "../accounts/account-view.ts";
import {
  type TenantRecord,
  USAGE_TIME_KEY,
  byteHoursAt,
  tenantKey,
} from "../accounts/tenant-rows.ts";
import { type Meters } from "./meters.ts";

const MEASURE_AFTER_MS = 5000;
/** A stored answer lasts for an hour at most, and is removed within ten minutes after that. */
const ANSWERS_GONE_MS: number = 75 * 60_000;
/** What a byte of a request may become with its indexes. */
const GROWTH_FACTOR = 4;
/** After so long a round commits what it has measured. */
const ROUND_MS = 100;
/** Rule 2: the pause after a round, in times of its measuring, and at most. */
const PAUSE_FACTOR = 10;
const PAUSE_MS_MAX = 10_000;
/** Readers of the usage move its time on only if it is this far behind. */
const TIME_STEP_MS = 1000;

export interface SurveyedAccounts extends Pick<
  Accounts,
  "isLeading" | "tenants" | "usage" | "commit"
> {
  leaderEngine(): Pick<ReturnType<Accounts["leaderEngine"]>, "storageBytes">;
}

interface Measured {
  readonly tenant: TenantRecord;
  readonly storageBytes: number;
}

export class StorageSurvey {
  readonly #clock: Clock;
  readonly #accounts: SurveyedAccounts;
  readonly #meters: Meters;
  /** By name: the time of the first write since the tenant was measured. The oldest comes first. */
  readonly #written = new Map<string, number>();
  /** By name: about the time of the last write, until the answers of that write are gone. The oldest comes first. */
  readonly #resting = new Map<string, number>();
  /** `Infinity` during a round. */
  #dueMs = 0;
  /** Whether the node led a cluster with tenants at the last sweep. */
  #wasLeading = false;

  constructor(clock: Clock, accounts: SurveyedAccounts, meters: Meters) {
    this.#clock = clock;
    this.#accounts = accounts;
    this.#meters = meters;
  }

  noteWrite(name: string): void {
    const isNoted = this.#written.has(name);
    if (isNoted && this.#resting.has(name)) return;
    const nowMs = this.#clock.monotonicMs();
    if (!isNoted) this.#written.set(name, nowMs);
    this.#resting.delete(name);
    this.#resting.set(name, nowMs);
  }

  /** Called a few times a second. */
  sweep(nowMs: number): void {
    const { tenants } = this.#accounts;
    const isLeading = tenants.size > 0 && this.#accounts.isLeading;
    this.#noteRested(nowMs, isLeading);
    if (this.#written.size === 0 || nowMs < this.#dueMs) return;
    if (!isLeading) return this.#written.clear();
    const [urgent, overdue]: [TenantRecord[], TenantRecord[]] = [[], []];
    for (const [name, sinceMs] of this.#written) {
      const tenant = tenants.get(name);
      if (tenant === undefined) this.#written.delete(name);
      else if (this.#mayBeFull(tenant)) urgent.push(tenant);
      else if (nowMs - sinceMs >= MEASURE_AFTER_MS) overdue.push(tenant);
    }
    // The oldest of the others comes first, so that tenants at their quota cannot keep them waiting for ever.
    const due = [...overdue.slice(0, 1), ...urgent, ...overdue.slice(1)];
    if (due.length === 0) return;
    this.#dueMs = Infinity;
    void this.update(due).then((tookMs) => {
      const pauseMs = Math.min(PAUSE_MS_MAX, PAUSE_FACTOR * tookMs);
      this.#dueMs = this.#clock.monotonicMs() + pauseMs;
    });
  }

  /**
   * Measures the first of some tenants, and more for as long as a round lasts. Commits their sizes, and moves the time of
   * the usage on. A node that cannot write does nothing.
   *
   * @returns How long the measuring took.
   */
  async update(tenants: readonly TenantRecord[]): Promise<number> {
    const beganMs = this.#clock.monotonicMs();
    const measured: Measured[] = [];
    let tookMs = 0;
    try {
      for (const tenant of tenants) {
        if (tookMs >= ROUND_MS) break;
        this.#written.delete(tenant.name); // a write that ends from now on notes it again
        const meter = this.#meters.find(tenant);
        if (meter !== undefined) meter.unmeasuredBytes = 0;
        const storageBytes = await this.#accounts
          .leaderEngine()
          .storageBytes(tenant.name, tenant.id);
        measured.push({ tenant, storageBytes });
        tookMs = this.#clock.monotonicMs() - beganMs;
      }
      await this.#accounts.commit(() => this.#evaluate(measured));
    } catch (error) {
      if (!isKvsError(error)) throw error;
      for (const { name } of tenants.slice(0, measured.length + 1)) this.noteWrite(name);
    }
    return tookMs;
  }

  /** Rule 1: makes the tenants due whose stored answers are gone. */
  #noteRested(nowMs: number, isLeading: boolean): void {
    if (isLeading && !this.#wasLeading) {
      this.#resting.clear();
      for (const name of this.#accounts.tenants.keys()) this.#resting.set(name, nowMs);
    }
    this.#wasLeading = isLeading;
    for (const [name, sinceMs] of this.#resting) {
      if (nowMs - sinceMs < ANSWERS_GONE_MS) break;
      this.#resting.delete(name);
      this.#written.set(name, sinceMs);
    }
  }

  #mayBeFull(tenant: TenantRecord): boolean {
    const { storageBytes: max = Infinity } = tenant.quotas;
    const measured = this.#accounts.usage.ofTenants.get(tenant.name)?.storageBytes ?? 0;
    return measured + GROWTH_FACTOR * (this.#meters.find(tenant)?.unmeasuredBytes ?? 0) >= max;
  }

  #evaluate(measured: readonly Measured[]): BatchOperation[] {
    const { tenants, usage } = this.#accounts;
    const nowMs = Math.max(usage.timeMs, Math.floor(this.#clock.wallMs()));
    const operations: BatchOperation[] = [];
    for (const { tenant, storageBytes } of measured) {
      const before = usage.ofTenants.get(tenant.name);
      if (tenants.get(tenant.name)?.id !== tenant.id || before === undefined) continue;
      if (before.storageBytes === storageBytes) continue;
      const storageByteHours = byteHoursAt(before, nowMs);
      const value = { ...before, storageBytes, measuredAtMs: nowMs, storageByteHours };
      operations.push({ type: "put", key: tenantKey("usage", tenant.name), value });
    }
    if (operations.length === 0 && nowMs - usage.timeMs < TIME_STEP_MS) return [];
    return [...operations, { type: "put", key: USAGE_TIME_KEY, value: nowMs }];
  }
}
