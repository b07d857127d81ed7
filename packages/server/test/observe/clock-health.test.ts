import { type Clock, noTrace } from "@kvs/env/internal";
import { type DatabaseProvider } from "@kvs/protocol";
import { expect, test } from "vitest";
import { clockService } from "../../src/observe/clock-health.ts";

const HOUR_MS = 3_600_000;

test("a lead is a warning for an hour, and is shown for as long as it lasts", () => {
  const state = { nowMs: 0, leadMs: 0 };
  const clock = { monotonicMs: () => state.nowMs } as Clock;
  const databases = { clockLeadMs: () => state.leadMs } as DatabaseProvider;
  const service = clockService(clock, databases, noTrace);
  const checkAt = (nowMs: number, leadMs: number): unknown => {
    Object.assign(state, { nowMs, leadMs });
    return service.health()?.check;
  };

  expect(checkAt(0, 0)).toBeUndefined();
  expect(checkAt(HOUR_MS, 5000)).toBe("warn");
  expect(checkAt(2 * HOUR_MS - 1, 5000)).toBe("warn");
  expect(checkAt(2 * HOUR_MS, 5000)).toBe("ok");
  expect(checkAt(3 * HOUR_MS, 0)).toBeUndefined();
  expect(checkAt(4 * HOUR_MS, 5000)).toBe("warn");
});
