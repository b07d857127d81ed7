import { VERIFY_DEFAULTS } from "@kvs/server/internal";
import * as z from "zod/mini";
import { duration, fail, size } from "./setting-schemas.ts";
import type { Setting } from "./settings.ts";

/** The schedule of verifications. Absent from a configuration that a program wrote before these settings existed. */
export interface VerifyConfig {
  /** In milliseconds; 0 for no schedule. */
  readonly verifyInterval?: number;
  /** In bytes a second. */
  readonly verifyRate?: number;
}

export const VERIFY_SETTINGS: { readonly [Name in keyof VerifyConfig]-?: Setting<number> } = {
  verifyInterval: {
    path: "verify.interval",
    variable: "KVS_VERIFY_INTERVAL",
    flag: "--verify-interval <time>",
    description: "time between verifications, or off; shorter after a run that missed a node",
    manual: "verify.md#the-schedule",
    schema: z.transform((value: unknown, context) => {
      if (["off", "0"].includes(String(value))) return 0;
      const { data, error } = duration(1000, 366 * 86_400_000).safeParse(value);
      return (
        data ??
        fail(context, `${error.issues[0]!.message}; use off to disable scheduled verification`)
      );
    }),
    fallback: VERIFY_DEFAULTS.intervalMs,
  },
  verifyRate: {
    path: "verify.rate",
    variable: "KVS_VERIFY_RATE",
    flag: "--verify-rate <size>",
    description: "bytes per second that each node reads in a scheduled verification",
    schema: size(1 << 20, 2 ** 34),
    fallback: VERIFY_DEFAULTS.bytesPerSecond,
  },
};
