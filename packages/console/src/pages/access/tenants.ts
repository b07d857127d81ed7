/** Tenants as the HTTP API has them, and what the form makes of their quotas. */
import { formatSize, sizeBytesOf } from "@kvs/env/internal";
import type { TenantDescription, TenantCredentials, TenantQuotas } from "@kvs/protocol";
import type { Listed } from "./change-listed.ts";

export type Tenant = TenantDescription & Listed;

export type Credentials = TenantCredentials;

export const QUOTA_FIELDS = {
  storageBytes: { title: "Storage", example: "1 GB" },
  requestsPerSecond: { title: "Requests per second", example: "1000" },
  bytesPerSecond: { title: "Bytes per second", example: "10 MB" },
  connections: { title: "Connections", example: "100" },
  queryMemoryBytes: { title: "Memory for queries", example: "64 MB" },
} as const satisfies Record<keyof TenantQuotas, object>;

export type QuotaName = keyof typeof QUOTA_FIELDS;
/** An empty text means no quota. */
export type QuotaDraft = Readonly<Record<QuotaName, string>>;

export const QUOTA_NAMES = Object.keys(QUOTA_FIELDS) as readonly QuotaName[];

/** A size is written in bytes if a unit would round it. */
export function draftOfQuotas(quotas: TenantQuotas): QuotaDraft {
  const textOf = (name: QuotaName): string => {
    const max = quotas[name];
    if (max === undefined) return "";
    return isSize(name) && sizeBytesOf(formatSize(max)) === max ? formatSize(max) : String(max);
  };
  return Object.fromEntries(QUOTA_NAMES.map((name) => [name, textOf(name)])) as QuotaDraft;
}

/**
 * The quotas that differ, so that another administrator's change stays. 0 removes one.
 *
 * @throws {Error} for a text that is no size or number.
 */
export function changedQuotas(before: TenantQuotas, draft: QuotaDraft): TenantQuotas {
  const all = QUOTA_NAMES.map((name) => [name, quotaOf(name, draft[name])] as const);
  return Object.fromEntries(all.filter(([name, max]) => max !== (before[name] ?? 0)));
}

function quotaOf(name: QuotaName, typed: string): number {
  const text = typed.trim().replaceAll(/(?<=\d)[, _](?=\d{3}\b)/g, "");
  if (text === "") return 0;
  const max = isSize(name) || /^\d+$/.test(text) ? sizeBytesOf(text) : undefined;
  if (max !== undefined) return max;
  const { title, example } = QUOTA_FIELDS[name];
  const kind = isSize(name) ? "size" : "whole number";
  throw new Error(`the quota "${title}" must be a ${kind} such as ${example}, but got "${typed}"`);
}

function isSize(name: QuotaName): boolean {
  return /bytes/i.test(name);
}
