/** The schemas of the rows in tenant-rows.ts. They stand apart, because published declarations must not name zod. */
import * as z from "zod/mini";
import { type TenantMove } from "./tenant-rows.ts";

export const MOVE: z.ZodMiniType<TenantMove> = z.object({
  phase: z.enum(["copying", "paused", "left", "arriving", "arrived", "restoring"]),
  attempt: z.number(),
  origin: z.string(),
  state: z.optional(z.enum(["active", "readOnly", "suspended"])),
});

export const TENANT_ROW: z.ZodMiniType = z.object({
  name: z.string(),
  id: z.string(),
  state: z.enum(["active", "readOnly", "suspended", "moved", "dropping"]),
  movedTo: z.optional(z.string()),
  quotas: z.record(z.string(), z.number()),
  createdAtMs: z.number(),
  afterVersion: z.number(),
  move: z.optional(MOVE),
});

export const USAGE_ROW: z.ZodMiniType = z.object({
  requests: z.number(),
  bytesIn: z.number(),
  bytesOut: z.number(),
  storageBytes: z.number(),
  measuredAtMs: z.number(),
  storageByteHours: z.number(),
});

export const REPORT_ROW: z.ZodMiniType = z.object({ process: z.string(), sequence: z.number() });
