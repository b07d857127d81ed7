import { expect, test, vi } from "vitest";
import { NodeTimeZones } from "../src/node-time-zones.ts";

test.each([
  ["Europe/Berlin", "2021-03-28T00:59:59.999Z", 3600],
  ["Europe/Berlin", "2021-03-28T01:00:00.000Z", 7200],
  ["Europe/London", "2021-01-01T00:00:00.000Z", 0],
  ["America/St_Johns", "2021-01-01T00:00:00.000Z", -12_600],
  ["America/New_York", "1800-01-01T00:00:00.000Z", -17_762],
  ["Europe/Nowhere", "2021-01-01T00:00:00.000Z", undefined],
])("%s at %s is ahead of UTC by %s seconds", (name, time, seconds) => {
  expect(new NodeTimeZones().offsetSeconds(name, Date.parse(time))).toBe(seconds);
});

test.each(["BST", "AST", "ART", "IST", "Pst", "SystemV/AST4", "US/Pacific-New"])(
  "%s, which ICU accepts but IANA does not list, is not a time zone",
  (name) => {
    expect(new NodeTimeZones().offsetSeconds(name, 0)).toBeUndefined();
  },
);

test.each(["CET", "EET", "EST", "GMT", "HST", "MET", "MST", "PRC", "ROC", "ROK", "UCT", "WET"])(
  "IANA's three-letter name %s is a time zone",
  (name) => {
    expect(new NodeTimeZones().offsetSeconds(name, 0)).toBeTypeOf("number");
  },
);

test.each([
  ["Europe/Berlin", "2021-03-28T01:00:00Z", 3600, 7200],
  ["Europe/Berlin", "1893-03-31T23:06:32Z", 3208, 3600],
  ["Australia/Lord_Howe", "2021-04-03T15:00:00Z", 39_600, 37_800],
  ["Pacific/Apia", "2011-12-30T10:00:00Z", -36_000, 50_400],
  ["Africa/Monrovia", "1972-01-07T00:44:30Z", -2670, 0],
  // This change is at midnight in UTC.
  ["Asia/Jerusalem", "2021-03-26T00:00:00Z", 7200, 10_800],
  // This offset lasted for only a week.
  ["America/Boa_Vista", "2000-10-15T03:00:00Z", -10_800, -14_400],
])("cached offsets of %s change exactly at %s", (name, time, before, after) => {
  const zones = new NodeTimeZones();
  const distances = [3 * 86_400_000, 86_400_000, 43_200_000, 3_600_000, 1000, 1];

  for (const distanceMs of [...distances, ...distances]) {
    expect(zones.offsetSeconds(name, Date.parse(time) - distanceMs)).toBe(before);
    expect(zones.offsetSeconds("Asia/Tokyo", Date.parse(time))).toBe(32_400);
    expect(zones.offsetSeconds(name, Date.parse(time) + distanceMs - 1)).toBe(after);
  }
});

test("the first and the last date have offsets", () => {
  const zones = new NodeTimeZones();

  expect(zones.offsetSeconds("Asia/Tokyo", -8.64e15)).toBe(33_539);
  expect(zones.offsetSeconds("Asia/Tokyo", 8.64e15)).toBe(32_400);
});

test("many times within ten days ask the platform once for each midnight", () => {
  const zones = new NodeTimeZones();
  using format = vi.spyOn(Intl.DateTimeFormat.prototype as { format: unknown }, "format", "get");

  for (let hour = 0; hour < 240; hour++) zones.offsetSeconds("Europe/Berlin", hour * 3_600_000);

  expect(format).toHaveBeenCalledTimes(11);
});
