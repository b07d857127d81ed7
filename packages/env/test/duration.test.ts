import { expect, test } from "vitest";
import { durationMsOf } from "../src/duration.ts";

test.each([
  ["250ms", 250],
  ["1.5 s", 1500],
  ["1h30m", 5_400_000],
  ["1 hour 5 min", 3_900_000],
  ["2 days", 172_800_000],
])("%j is %i ms", (text, ms) => expect(durationMsOf(text)).toBe(ms));

test.each(["", "5", "m", "-5m", "5M", "1 month", "1h 30", "1,5h", "x5m", `${"9".repeat(20)}d`])(
  "%j is no duration",
  (text) => expect(durationMsOf(text)).toBeUndefined(),
);
