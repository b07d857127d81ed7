import { expect, test } from "vitest";
import { parseDuration, parseSchedule } from "../wiring/schedule.ts";

test("a schedule is an interval, or a cron expression in UTC", () => {
  const nightly = parseSchedule("full", "30 2 * * *") as (lastMs: number) => number;

  expect(parseSchedule("full", "6h")).toBe(6 * 3_600_000);
  expect(parseDuration("retain", "7d")).toBe(7 * 86_400_000);
  expect(nightly(Date.UTC(2030, 0, 1, 2, 30, 0, 5))).toBe(Date.UTC(2030, 0, 2, 2, 30));
});

test.each(["", "0s", "6", "often", "61 * * * *", "0 0 30 2 *", "2090-01-01T00:00:00"])(
  "%j is no schedule",
  (text) => {
    expect(() => parseSchedule("full", text)).toThrow(/^BAD_OPTION: "full" must be an interval/);
  },
);
