import { type KvsError } from "@kvs/env";
import { protocolError } from "@kvs/protocol/internal";
import { type Counter, type Metrics } from "../base/metrics.ts";

/** Whose limit it is: that of a user, key or JWT's subject, that of an address, or that of a tenant. */
export type Scope = "caller" | "address" | "tenant";
export type LimitName = "requests" | "bytes" | "connections";

/** A limit that was reached. */
export interface Excess {
  readonly scope: Scope;
  readonly limit: LimitName;
  /** The value of the limit. */
  readonly max: number;
  readonly waitMs: number;
}

/** When a connection may be tried again. Nobody knows when another one closes. */
export const CONNECTION_RETRY_MS = 1000;

/** Makes the errors of limits, and counts them. No label names a caller, so the number of series is fixed. */
export class Refusals {
  /** Requests of transactions and cursors that waited on the server. */
  readonly delayed: Counter;
  readonly #counters = new Map<string, Counter>();
  /** A frame may hold thousands of refused requests, and an error takes longer to make than a get. */
  #last: { readonly excess: Excess; readonly error: KvsError } | undefined;

  constructor(metrics: Metrics) {
    for (const scope of ["caller", "address", "tenant"]) {
      for (const limit of ["requests", "bytes", "connections"]) {
        const counter = metrics.counter("kvs_rate_limited_total", { scope, limit });
        this.#counters.set(`${scope} ${limit}`, counter);
      }
    }
    this.delayed = metrics.counter("kvs_rate_delayed_total");
  }

  count({ scope, limit }: Pick<Excess, "scope" | "limit">): void {
    this.#counters.get(`${scope} ${limit}`)!.add();
  }

  /** Counts a refusal and returns its `RATE_LIMITED`. */
  refuse(excess: Excess, advice?: string): KvsError {
    this.count(excess);
    if (advice !== undefined) return rateLimited(excess, advice);
    if (this.#last === undefined || !isSame(this.#last.excess, excess)) {
      this.#last = {
        excess,
        error: rateLimited(excess, "the request had no effect, so try again"),
      };
    }
    return this.#last.error;
  }
}

function isSame(left: Excess, right: Excess): boolean {
  const isLimit = left.scope === right.scope && left.limit === right.limit;
  return isLimit && left.max === right.max && left.waitMs === right.waitMs;
}

function rateLimited({ scope, limit, max, waitMs }: Excess, advice: string): KvsError {
  const retryAfterMs = Math.max(1, Math.ceil(waitMs));
  const who = scope === "caller" ? "this account" : `this ${scope}`;
  const what = limit === "connections" ? `${max} connections` : `${max} ${limit} per second`;
  const message = `${who} has reached its limit of ${what} on this node; ${advice} in ${retryAfterMs} ms`;
  return protocolError("RATE_LIMITED", message, { details: { retryAfterMs, scope, limit, max } });
}
