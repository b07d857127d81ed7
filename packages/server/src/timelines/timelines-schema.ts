import * as z from "zod/mini";
import { type History } from "./history.ts";

/** Checks a list of timelines. It has its own file so that the public type declarations do not depend on zod. */
export const TIMELINES: z.ZodMiniType<History> = z.array(
  z.object({
    id: z.string(),
    forkTs: z.int().check(z.nonnegative()),
    replaces: z.optional(z.array(z.string())),
  }),
);
