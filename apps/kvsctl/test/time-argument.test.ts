import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { moment } from "../src/time-argument.ts";

beforeEach(() => {
  vi.useFakeTimers({ now: new Date("2026-03-01T12:00Z"), toFake: ["Date"] });
  vi.stubEnv("TZ", "UTC");
});
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllEnvs();
});

test.each([
  ["10m ago", "11:50:00.000"],
  ["now", "12:00:00.000"],
  ["10m", "11:50:00.000"],
  ["90 seconds ago", "11:58:30.000"],
  ["1h30m ago", "10:30:00.000"],
  ["1 hour 5 min ago", "10:55:00.000"],
  ["0.5d ago", "00:00:00.000"],
  ["2026-03-01T11:59:59.123Z", "11:59:59.123"],
  ["2026-03-01t11:00z", "11:00:00.000"],
  ["2026-03-01 11:00 UTC", "11:00:00.000"],
  ["2026-03-01T12:00+01:00", "11:00:00.000"],
  ["2026-03-01 12:00:00 +0530", "06:30:00.000"],
  ["2026-03-01 06:00:00-05", "11:00:00.000"],
  ["2026-03-01T11:00", "11:00:00.000"],
])("%j is %s on that day", (text, clock) => {
  expect(moment(text).at).toEqual({ timeMs: Date.parse(`2026-03-01T${clock}Z`) });
});

test.each(["1772366400", "1772366400000"])("the Unix time %s is not taken for a version", (text) =>
  expect(() => moment(text)).toThrow("write 2026-03-01T12:00:00.000Z"),
);

test("digits alone are a version", () => {
  expect(moment("1841713152000001").at).toEqual({ version: 1_841_713_152_000_001 });
});

test.each([
  "",
  "yesterday",
  "10 ago",
  "10M ago",
  "10ms ago",
  "1 month ago",
  "-10m",
  "11:00",
  "2026-02-30",
  "01/03/2026",
  "9".repeat(17),
])("%j is refused with the forms that there are", (text) =>
  expect(() => moment(text)).toThrow(/"10m ago", or the version/),
);

test("a time in the future is refused, and so is one without a zone outside UTC", () => {
  expect(() => moment("2026-03-01T13:00Z")).toThrow("the current time is 2026-03-01T12:00:00.000Z");

  vi.stubEnv("TZ", "Europe/Berlin");

  expect(() => moment("2026-03-01T11:00")).toThrow(/zone/);
});
