/**
 * The schemas of the records in site-record.ts. They have their own file so that the public type declarations do not
 * depend on zod.
 */

import * as z from "zod/mini";
import { TIMELINES } from "./timelines-schema.ts";
import { type NextRole, type Promotion, type SiteRecord } from "./site-record.ts";

export const COUNT: z.ZodMiniType<number> = z.int().check(z.nonnegative());
const MEMBERS = z.array(z.object({ id: COUNT, name: z.string(), address: z.string() }));
const DISCARD = { mayDiscard: z.boolean(), discardsFor: z.optional(z.string()) };
const DISKS = z.array(z.object({ id: COUNT, diskId: z.string() }));

export const PROMOTION: z.ZodMiniType<Promotion> = z.object({
  clusterId: COUNT,
  history: TIMELINES,
  forkTs: COUNT,
  isPlanned: z.boolean(),
  isAheadOfSource: z.optional(z.boolean()),
  members: MEMBERS,
  founders: DISKS,
});

export const SITE_RECORD: z.ZodMiniType<SiteRecord> = z.object({
  epoch: COUNT,
  departures: z.array(z.object({ clusterId: COUNT, timeline: z.string(), ...DISCARD })),
  standby: z.optional(
    z.object({
      disks: DISKS,
      promised: COUNT,
      accepted: z.optional(z.object({ ballot: COUNT, promotion: PROMOTION })),
      canceledTs: COUNT,
      primaryHistory: z.optional(TIMELINES),
      ...DISCARD,
    }),
  ),
  promotion: z.optional(PROMOTION),
});

export const NEXT_ROLE: z.ZodMiniType<NextRole> = z.object({
  clusterId: COUNT,
  nodeId: COUNT,
  members: MEMBERS,
  site: SITE_RECORD,
  dropsStore: z.optional(z.boolean()),
});
