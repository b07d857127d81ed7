import { type TransactionExecutor } from "@kvs/protocol";
import { type TenantRecord } from "../accounts/tenant-rows.ts";
import { type Caller } from "../base/guard.ts";
import { type TenantCounts } from "../calls/call-messages.ts";

/** What one tenant has used of this node since its last report, and what it has under way. */
export class Meter {
  requests = 0;
  bytesIn = 0;
  bytesOut = 0;
  /** Bytes of requests since its storage was last measured. */
  unmeasuredBytes = 0;
  /** Its transactions, of which some may have timed out, and how many more are beginning. */
  readonly transactions: Set<TransactionExecutor> = new Set();
  beginningCount = 0;
  holders = 0;
  readonly name: string;

  constructor(name: string) {
    this.name = name;
  }

  forgetEndedTransactions(): void {
    for (const each of this.transactions) if (!each.isOpen) this.transactions.delete(each);
  }

  countRequest(bytes: number): void {
    this.requests++;
    this.bytesIn += bytes;
    this.unmeasuredBytes += bytes;
  }

  countAnswer(bytes: number): void {
    this.bytesOut += bytes;
  }
}

/** The meters of the tenants that have a connection to this node, or counts to report. An idle tenant has none. */
export class Meters {
  /** By the id of the tenant. */
  readonly #meters = new Map<string, Meter>();

  get size(): number {
    return this.#meters.size;
  }

  find({ id }: TenantRecord): Meter | undefined {
    return this.#meters.get(id);
  }

  /** The meter of a tenant, which stays for as long as the caller does. */
  hold({ id, name }: TenantRecord, caller: Caller): Meter {
    const meter = this.#meters.get(id) ?? new Meter(name);
    this.#meters.set(id, meter);
    meter.holders++;
    caller.onEnd(() => void meter.holders--);
    return meter;
  }

  /** Takes the counts of at most so many tenants out of their meters. Those that are left come first the next time. */
  takeCounts(tenantsMax: number): TenantCounts[] {
    const taken: TenantCounts[] = [];
    const inOrder = [...this.#meters]; // the loop moves meters to the end
    for (const [id, meter] of inOrder) {
      if (taken.length === tenantsMax) break;
      const { name, requests, bytesIn, bytesOut } = meter;
      if (requests + bytesIn + bytesOut > 0) taken.push({ name, id, requests, bytesIn, bytesOut });
      [meter.requests, meter.bytesIn, meter.bytesOut] = [0, 0, 0];
      meter.forgetEndedTransactions();
      this.#meters.delete(id);
      if (meter.holders > 0) this.#meters.set(id, meter);
    }
    return taken;
  }
}
