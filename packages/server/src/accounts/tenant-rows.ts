/**
 * The tenants as keys of the cluster's own database. Every node has them in memory, beside the accounts.
 *
 *   ["tenants", name]       a `TenantRecord`
 *   ["usage", name]         a `UsageRow`
 *   ["usage-reports", node] a `ReportMark`: the last report of that node whose counts were added
 *   "usage-time"            the time up to which stored bytes are billed, in milliseconds since 1970. It never goes back.
 *
 * Format: docs/formats/accounts.md.
 */
import { type Key } from "@kvs/codec";
import { type TenantDescription } from "@kvs/protocol";

export const USAGE_TIME_KEY = "usage-time";
const HOUR_MS = 3_600_000;

/** A tenant that has changed is another object. */
export interface TenantRecord extends Omit<TenantDescription, "storageBytes" | "usage"> {
  /** Commits up to this version were made before the tenant, maybe by an earlier one of this name. */
  readonly afterVersion: number;
  /** Of its last move to or from this cluster, or of a restore that has not ended. */
  readonly move?: TenantMove | undefined;
}

/** tenant-moves.ts explains the phases. */
export interface TenantMove {
  readonly phase: "copying" | "paused" | "left" | "arriving" | "arrived" | "restoring";
  readonly attempt: number;
  /** The id of the tenant in the old cluster. */
  readonly origin: string;
  /** In the phases `left` and `restoring`: the state that the tenant had. */
  readonly state?: "active" | "readOnly" | "suspended" | undefined;
}

/** Whether the tenant may have only a part of its data. It is suspended, and only `copyingUser` writes. */
export function isBeingFilled({ move }: TenantRecord): boolean {
  return move?.phase === "arriving" || move?.phase === "restoring";
}

/** No tenant has this name. */
export function copyingUser(tenant: string): string {
  return `${tenant}.move`;
}

/** The state that holds. A move that has paused an active tenant leaves its own state in the record. */
export function stateOf({ state, move }: TenantRecord): TenantRecord["state"] {
  return state === "active" && move?.phase === "paused" ? "readOnly" : state;
}

/** What a node counts. */
export interface Counts {
  readonly requests: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
}

export interface UsageRow extends Counts {
  /** As measured at `measuredAtMs`. */
  readonly storageBytes: number;
  readonly measuredAtMs: number;
  /** Up to `measuredAtMs`. */
  readonly storageByteHours: number;
}

/** Names one report of one process. */
export interface ReportMark {
  readonly process: string;
  readonly sequence: number;
}

export function tenantKey(table: "tenants" | "usage" | "usage-reports", name: string): Key {
  return [table, name];
}

/** The byte-hours up to a time, if the size has stayed as it was measured. */
export function byteHoursAt(usage: UsageRow, atMs: number): number {
  const hours = Math.max(0, atMs - usage.measuredAtMs) / HOUR_MS;
  return usage.storageByteHours + usage.storageBytes * hours;
}
