/**
 * The Gregorian calendar and time zones. A *local* time is a number of milliseconds that, read as UTC, shows what the
 * clocks of a zone show.
 */
import { DATE_MAX_MS, toDate } from "@kvs/codec/internal";
import { quote } from "@kvs/env/internal";
import { type Evaluation, type Value } from "./evaluation.ts";
import { type Call, errorAt } from "./operator.ts";

export const MINUTE_MS = 60_000;
export const HOUR_MS = 3_600_000;
export const DAY_MS = 86_400_000;
export const WEEK_MS = 604_800_000;

export const MONTH_NAMES: readonly string[] =
  "January February March April May June July August September October November December".split(
    " ",
  );
export const DAY_NAMES: readonly string[] =
  "sunday monday tuesday wednesday thursday friday saturday".split(" ");

export interface Zone {
  readonly isUtc: boolean;
  /** How far the zone's clocks are ahead of UTC at that moment. */
  offsetMs(utcMs: number): number;
}

export const UTC: Zone = { isUtc: true, offsetMs: () => 0 };

/** What the platform takes to look up an offset, in steps. */
const LOOKUP_STEPS = 100;

/** Returns the zone that a name or an offset such as `+05:30` stands for. */
export type ZoneReader = (value: Value, run: Evaluation) => Zone;

/** Makes the reader of one operator. It checks a name again only if it differs from the latest one. */
export function zoneReader(call: Call): ZoneReader {
  let latest: { readonly name: string; readonly fixed: Zone | undefined } | undefined;
  return (value, run) => {
    const name = call.text(value, 40_517);
    if (latest?.name !== name) {
      const fixed = fixedZoneOf(name);
      const isName = /^[A-Z][\w+/-]{0,63}$/.test(name) && !/^[A-Z]{4,}\//.test(name);
      if (fixed === undefined) namedZone(name, isName, call, run).offsetMs(0);
      latest = { name, fixed };
    }
    return latest.fixed ?? namedZone(name, true, call, run);
  };
}

function fixedZoneOf(name: string): Zone | undefined {
  if (name === "UTC" || name === "GMT" || name === "Z") return UTC;
  const fixedMs = /^[+-]\d\d(?::?\d\d)?$/.test(name) ? parseOffset(name) : undefined;
  return fixedMs === undefined ? undefined : { isUtc: fixedMs === 0, offsetMs: () => fixedMs };
}

/** @param isName Whether `name` has the form of a zone's name. */
function namedZone(name: string, isName: boolean, call: Call, run: Evaluation): Zone {
  const zones = run.scope.timeZones;
  if (zones === undefined) {
    throw errorAt(
      "QUERY_UNSUPPORTED",
      call.at,
      'time zone names are not supported here; use an offset such as "+01:00"',
    );
  }
  const offsetMs = (utcMs: number): number => {
    run.spend(LOOKUP_STEPS);
    const seconds = isName ? zones.offsetSeconds(name, checkedMs(utcMs, call)) : undefined;
    if (seconds === undefined) {
      throw call.failed(
        `unknown time zone ${quote(name)}; use a name such as "Europe/Berlin", or an offset such as "+01:00"`,
        40_485,
      );
    }
    return seconds * 1000;
  };
  return { isUtc: false, offsetMs };
}

/** The milliseconds of `+1`, `+01`, `+0130` or `+01:30`. */
export function parseOffset(text: string): number | undefined {
  const [, sign, hours, minutes = 0] = /^([+-])(\d\d?)(?::?(\d\d))?$/.exec(text) ?? [];
  if (sign === undefined) return undefined;
  return (sign === "-" ? -1 : 1) * (Number(hours) * HOUR_MS + Number(minutes) * MINUTE_MS);
}

/**
 * The moment at which the zone's clocks show a local time. A time that they skip is taken with the earlier offset.
 *
 * @param nearMs A moment whose offset is preferred for a time that the clocks show twice.
 */
export function fromLocal(localMs: number, zone: Zone, nearMs: number = localMs): number {
  const preferred = zone.offsetMs(nearMs);
  if (zone.offsetMs(localMs - preferred) === preferred) return localMs - preferred;
  const guess = zone.offsetMs(localMs);
  const better = zone.offsetMs(localMs - guess);
  const isSkipped = better > guess && zone.offsetMs(localMs - better) !== better;
  return localMs - (isSkipped ? guess : better);
}

export function checkedDate(ms: number, call: Call): Date {
  return toDate(checkedMs(ms, call));
}

export function checkedMs(ms: number, call: Call): number {
  if (Math.abs(ms) <= DATE_MAX_MS) return ms;
  throw call.failed("the date is out of range: it must be within 100,000,000 days of 1970", 15);
}

/** The beginning of a day; months and days beyond their range carry over. NaN beyond the range of dates. */
export function dayStart(year: number, month: number, day: number): number {
  return toDate(0).setUTCFullYear(year, month - 1, day);
}

export function daysInMonth(year: number, month: number): number {
  return toDate(dayStart(year, month + 1, 0)).getUTCDate();
}

/** The beginning of a day of ISO 8601's calendar of weeks, in which the first week holds 4 January. */
export function isoDayStart(year: number, week: number, day: number): number {
  const fourth = toDate(dayStart(year, 1, 4));
  return fourth.getTime() + (week - 1) * WEEK_MS + (day - isoDayOfWeek(fourth)) * DAY_MS;
}

/** The parts of a local time, by the names of their operators. */
export const DATE_PARTS = {
  year: (local: Date): number => local.getUTCFullYear(),
  month: (local: Date): number => local.getUTCMonth() + 1,
  dayOfMonth: (local: Date): number => local.getUTCDate(),
  hour: (local: Date): number => local.getUTCHours(),
  minute: (local: Date): number => local.getUTCMinutes(),
  second: (local: Date): number => local.getUTCSeconds(),
  millisecond: (local: Date): number => local.getUTCMilliseconds(),
  dayOfWeek: (local: Date): number => local.getUTCDay() + 1,
  dayOfYear: (local: Date): number => dayOfYear(local),
  week: (local: Date): number => Math.floor((dayOfYear(local) + 6 - local.getUTCDay()) / 7),
  isoDayOfWeek: (local: Date): number => isoDayOfWeek(local),
  isoWeek: (local: Date): number => Math.ceil(dayOfYear(thursdayOf(local)) / 7),
  isoWeekYear: (local: Date): number => thursdayOf(local).getUTCFullYear(),
};

function dayOfYear(local: Date): number {
  return Math.floor((local.getTime() - dayStart(local.getUTCFullYear(), 1, 1)) / DAY_MS) + 1;
}

function isoDayOfWeek(local: Date): number {
  return local.getUTCDay() || 7;
}

/** A week belongs to the year of its Thursday. */
function thursdayOf(local: Date): Date {
  return toDate(local.getTime() + (4 - isoDayOfWeek(local)) * DAY_MS);
}

/** A unit of time: so many months, or so many milliseconds. From the day on, it follows the zone's clocks. */
export interface Unit {
  readonly months: number;
  readonly ms: number;
}

export const UNITS: ReadonlyMap<string, Unit> = new Map([
  ["year", { months: 12, ms: 0 }],
  ["quarter", { months: 3, ms: 0 }],
  ["month", { months: 1, ms: 0 }],
  ["week", { months: 0, ms: WEEK_MS }],
  ["day", { months: 0, ms: DAY_MS }],
  ["hour", { months: 0, ms: HOUR_MS }],
  ["minute", { months: 0, ms: MINUTE_MS }],
  ["second", { months: 0, ms: 1000 }],
  ["millisecond", { months: 0, ms: 1 }],
]);

/** The 31st becomes the last day of a shorter month. */
export function addMonths(local: Date, months: number): number {
  const [year, month] = [local.getUTCFullYear(), local.getUTCMonth() + 1 + months];
  const day = Math.min(local.getUTCDate(), daysInMonth(year, month));
  return toDate(local.getTime()).setUTCFullYear(year, month - 1, day);
}
