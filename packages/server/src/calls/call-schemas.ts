/** The schemas of the messages between nodes. They stand apart from their types, because published declarations must not name zod. */
import { type Principal } from "@kvs/protocol";
import * as z from "zod/mini";
import { COUNT, NEXT_ROLE, PROMOTION } from "../timelines/site-schemas.ts";
import { TIMELINES } from "../timelines/timelines-schema.ts";
import { type UsageReport, type WriteQuestion } from "./call-messages.ts";
import { type PeerAnswer, type SiteMessage } from "./site-messages.ts";

const PRINCIPAL_CORE = z.object({ type: z.string(), name: z.string(), address: z.string() });

/** The caller for whom a node asks. The receiver believes that node, so it keeps the members that it does not check. */
export const PRINCIPAL: z.ZodMiniType<Principal> = z.custom<Principal>(
  (value) => PRINCIPAL_CORE.safeParse(value).success,
);

export const WRITE_QUESTION: z.ZodMiniType<WriteQuestion> = z.object({
  id: z.string().check(z.maxLength(64)),
  isKilled: z.optional(z.boolean()),
  order: z.optional(
    z.object({
      principal: PRINCIPAL,
      client: z.string(),
      database: z.string(),
      collection: z.string(),
      into: z.string(),
      reads: z.array(z.string()),
      bypassValidation: z.boolean(),
      insertionOrder: z.optional(z.boolean()),
      pipeline: z.instanceof(Uint8Array),
    }),
  ),
});

export const USAGE_REPORT: z.ZodMiniType<UsageReport> = z.object({
  node: z.string(),
  process: z.string(),
  sequence: z.number(),
  tenants: z.array(
    z.object({
      name: z.string(),
      id: z.string(),
      requests: z.number(),
      bytesIn: z.number(),
      bytesOut: z.number(),
    }),
  ),
});

const STATE = {
  name: z.string(),
  diskId: z.optional(z.string()),
  role: NEXT_ROLE,
  isActive: z.optional(z.boolean()),
  position: z.optional(z.object({ history: TIMELINES, timestamp: COUNT })),
  isAheadOfSource: z.optional(z.boolean()),
  divergedTimeline: z.optional(z.string()),
  feed: z.optional(z.enum(["ready", "soon", "none"])),
  catchUpTs: z.optional(COUNT),
  copy: z.optional(z.object({ copiedBytes: COUNT, totalBytes: z.optional(COUNT) })),
  isWithdrawn: z.optional(z.boolean()),
  obstacle: z.optional(z.string()),
};
const BALLOT = { epoch: COUNT, ballot: COUNT };
export const SITE_ANSWER: z.ZodMiniType<PeerAnswer> = z.object({
  ...STATE,
  isGranted: z.boolean(),
});
export const SITE_MESSAGE: z.ZodMiniType<SiteMessage> = z.object({
  from: z.object(STATE),
  secret: z.optional(z.string()),
  request: z.union([
    z.object({ type: z.enum(["state", "discard"]) }),
    z.object({ ...BALLOT, type: z.literal("promise") }),
    z.object({
      ...BALLOT,
      type: z.literal("accept"),
      promotion: PROMOTION,
      isTrial: z.optional(z.boolean()),
    }),
    z.object({ ...BALLOT, type: z.literal("cancel"), fenceTs: COUNT }),
  ]),
});
