import * as z from "zod/mini";
import { type History } from "./history.ts";

/** It is apart from its type, so that the public declarations do not name zod. */
export const HISTORY: z.ZodMiniType<History> = z.array(
  z.object({
    id: z.string(),
    forkTs: z.int().check(z.nonnegative()),
    replaces: z.optional(z.array(z.string())),
  }),
);
