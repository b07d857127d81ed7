import { createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import {
  type Leads,
  dateOfVersion,
  leadAt,
  leadSince,
  versionOfDate,
  withLead,
} from "../../src/base/leads.ts";
import { TICKS_PER_MS, timestampFromMs } from "../../src/base/timestamp.ts";

const HOUR_MS = 3_600_000;
const NOON_MS = Date.UTC(2026, 5, 1, 12);

const hour = (hours: number): number => NOON_MS + hours * HOUR_MS;
const lead = (hours: number, leadHours: number) => ({
  version: timestampFromMs(hour(hours)),
  leadMs: leadHours * HOUR_MS,
});
/** The commit time for a date, in hours after noon. */
const hoursOf = (leads: Leads, hours: number): number =>
  (versionOfDate(leads, hour(hours)) - timestampFromMs(NOON_MS)) / TICKS_PER_MS / HOUR_MS;

test("versionOfDate returns the last version whose date is not later, for any lead", () => {
  const random = createRandom(1);
  for (let round = 0; round < 5000; round++) {
    const leadMs = Math.round(random.nextFloat() ** 6 * 1e10) * (random.chance(0.2) ? -1 : 1);
    const leads = [{ version: timestampFromMs(NOON_MS) + random.below(TICKS_PER_MS), leadMs }];
    const dateMs = NOON_MS - leadMs + Math.round(random.nextFloat() ** 6 * 1e10);

    const version = versionOfDate(leads, dateMs);

    expect(version).toBeGreaterThanOrEqual(leads[0]!.version);
    expect(dateOfVersion(leads, version)).toBeLessThanOrEqual(dateMs);
    expect(dateOfVersion(leads, version + 1)).toBeGreaterThan(dateMs);
  }
});

test("a positive lead shrinks by 0.01 % of the time until it is gone, and a negative one stays", () => {
  const leadAfter = (leadHours: number, hours: number): number =>
    leadAt([lead(0, leadHours)], timestampFromMs(hour(hours))) / HOUR_MS;

  expect(leadAfter(1, -1)).toBe(0);
  expect(leadAfter(1, 5000)).toBeCloseTo(0.5, 3);
  expect(leadAfter(1, 20_000)).toBe(0);
  expect(leadAfter(-1, 5000)).toBe(-1);
});

test("leadSince returns an entry that has the measured lead at the time of the measurement", () => {
  const entry = leadSince(timestampFromMs(hour(0)), HOUR_MS, hour(100));

  expect(leadAt([entry], timestampFromMs(hour(100)))).toBe(HOUR_MS);
});

test("a date that the clock has shown twice means the later time while its lead lasts", () => {
  const leads = [lead(0, 2), lead(1, 1.5)];

  expect(hoursOf(leads, -3)).toBeCloseTo(-3);
  expect(hoursOf(leads, -1.5)).toBeCloseTo(0.5);
  expect(hoursOf(leads, 1)).toBeCloseTo(2.5);
});

test("a date that the clock has shown twice is refused once the clock has gone forward again", () => {
  const leads = [lead(0, 2), lead(1, 0)];

  expect(() => hoursOf(leads, -1.5)).toThrow(/pass version \d+ for the first time, or \d+/);
  expect(hoursOf(leads, -2.5)).toBeCloseTo(-2.5);
  expect(hoursOf(leads, 2)).toBeCloseTo(2);
});

test("a clock that was far behind for a while leaves the earlier dates as they were", () => {
  const leads = [lead(0, 1000), lead(1, 0)];

  expect(hoursOf(leads, -3)).toBeCloseTo(-3);
  expect(hoursOf(leads, 2)).toBeCloseTo(2);
});

test("a date that the calendar has skipped means the last version before the gap", () => {
  expect(versionOfDate([lead(0, -5)], hour(2))).toBe(timestampFromMs(NOON_MS) - 1);
  expect(versionOfDate([lead(0, 9), lead(1, 5)], hour(-6))).toBe(timestampFromMs(hour(1)) - 1);
});

test("withLead replaces later entries, and adds none that changes nothing", () => {
  const leads = [lead(0, -1), lead(2, -3)];

  expect(withLead(leads, lead(3, -3))).toBe(leads);
  expect(withLead(leads, lead(1, -1))).toEqual([lead(0, -1), lead(1, -1)]);
});

test("a full table loses the entry that changes the dates least", () => {
  const all = Array.from({ length: 129 }, (_, at) => lead(at, at === 50 ? -50.25 : -at - 1));

  expect(all.reduce<Leads>(withLead, [])).toEqual(all.toSpliced(50, 1));
});
