import { createNodeEnvironment } from "@kvs/node";
import { expect, test } from "vitest";
import { parseCron } from "../src/cron.ts";

const zones = createNodeEnvironment().timeZones!;

/** The next three times, as days and times in UTC. */
function timesOf(cron: string, zone: string, from: string): string {
  const next = parseCron(cron, (utcMs) => 1000 * zones.offsetSeconds(zone, utcMs)!)!;
  let ms = Date.parse(`${from}Z`);
  return [1, 2, 3].map(() => new Date((ms = next(ms))).toISOString().slice(5, 16)).join(" ");
}

// In 2026, Berlin changes its offset at 01:00 UTC on March 29 and October 25.
test.for([
  ["30 2 * * *", "Europe/Berlin", "2026-03-28T00:00", "03-28T01:30 03-29T01:30 03-30T00:30"],
  ["30 2 * * *", "Europe/Berlin", "2026-03-29T01:10", "03-29T01:30 03-30T00:30 03-31T00:30"],
  ["30 2,3 * * *", "Europe/Berlin", "2026-03-29T00:00", "03-29T01:30 03-30T00:30 03-30T01:30"],
  ["30 2 * * *", "Europe/Berlin", "2026-10-24T00:00", "10-24T00:30 10-25T00:30 10-26T01:30"],
  ["30 2 * * *", "Europe/Berlin", "2026-10-25T01:10", "10-26T01:30 10-27T01:30 10-28T01:30"],
  ["*/30 * * * *", "Europe/Berlin", "2026-03-29T00:10", "03-29T00:30 03-29T01:00 03-29T01:30"],
  ["*/30 * * * *", "Europe/Berlin", "2026-10-25T00:10", "10-25T00:30 10-25T01:00 10-25T01:30"],
  ["0 * 1 7 *", "Europe/Berlin", "2026-01-01T00:00", "06-30T22:00 06-30T23:00 07-01T00:00"],
  ["@daily", "America/Santiago", "2026-09-05T00:00", "09-05T04:00 09-06T04:00 09-07T03:00"],
  ["@hourly", "Australia/Lord_Howe", "2026-04-04T13:30", "04-04T14:00 04-04T15:30 04-04T16:30"],
  ["0 9 * * MON", "Asia/Kathmandu", "2026-01-01T00:00", "01-05T03:15 01-12T03:15 01-19T03:15"],
] as const)("%s in %s after %s matches %s", ([cron, zone, from, expected]) => {
  expect(timesOf(cron, zone, from)).toBe(expected);
});

test.for(["", "daily", "* * * *", "61 * * * *", "2030-01-01T00:00:00", "@reboot"])(
  "%j is no cron expression, or matches no time",
  (text) => {
    expect(parseCron(text)?.(0) ?? Infinity).toBe(Infinity);
  },
);

test.for(["0 0 31 2 *", "* * 30 2 *"])("%j matches no time", (text) => {
  expect(parseCron(text, () => 3_600_000)!(0)).toBe(Infinity);
});
