import { expect, test } from "vitest";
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
