import { KvsError, quote } from "@kvs/env";
import { type MemoryQuota } from "@kvs/protocol";

/** Sorts and groups can go on in a file, so they leave the rest of the quota to the queries that cannot. */
const SPARE_SHARE = 0.75;

/** What the queries of one tenant hold together on this node. */
export class TenantMemory implements MemoryQuota {
  usedBytes = 0;
  /** Each request of the tenant sets it to the present quota. */
  limitBytes: number = Infinity;
  readonly #name: string;

  constructor(name: string) {
    this.#name = name;
  }

  hasSpare(bytes: number): boolean {
    return this.usedBytes + bytes <= this.limitBytes * SPARE_SHARE;
  }

  require(bytes: number): void {
    const { usedBytes, limitBytes } = this;
    if (usedBytes + bytes <= limitBytes) return;
    const message =
      `the queries of the tenant ${quote(this.#name)} need more than its ${limitBytes} bytes of memory; ` +
      "run fewer at once, close cursors and live queries, or ask for a larger quota";
    const details = { limitBytes, mongoCode: 146 };
    throw new KvsError("MEMORY_LIMIT", message, { outcome: "none", details });
  }

  add(bytes: number): void {
    this.usedBytes += bytes;
  }
}
