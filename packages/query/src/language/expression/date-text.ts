/** Dates as texts, with and without a format. */
import { toDate } from "@kvs/codec/internal";
import {
  DATE_PARTS,
  DAY_MS,
  DAY_NAMES,
  HOUR_MS,
  MINUTE_MS,
  MONTH_NAMES,
  type Zone,
  dayStart,
  daysInMonth,
  fromLocal,
  isoDayStart,
  parseOffset,
} from "./calendar.ts";

export const ISO_FORMAT = "%Y-%m-%dT%H:%M:%S.%LZ";

/** Characters of a date, and of a format that dates are read by: regular expressions that backtrack look at them. */
const DATE_TEXT_MAX = 100;

type Writer = (local: Date, offsetMs: number) => string | undefined;

const WRITERS: Readonly<Record<string, Writer>> = {
  Y: (local) => fourDigits(DATE_PARTS.year(local)),
  G: (local) => fourDigits(DATE_PARTS.isoWeekYear(local)),
  m: (local) => padded(DATE_PARTS.month(local), 2),
  d: (local) => padded(DATE_PARTS.dayOfMonth(local), 2),
  H: (local) => padded(DATE_PARTS.hour(local), 2),
  M: (local) => padded(DATE_PARTS.minute(local), 2),
  S: (local) => padded(DATE_PARTS.second(local), 2),
  L: (local) => padded(DATE_PARTS.millisecond(local), 3),
  j: (local) => padded(DATE_PARTS.dayOfYear(local), 3),
  U: (local) => padded(DATE_PARTS.week(local), 2),
  V: (local) => padded(DATE_PARTS.isoWeek(local), 2),
  w: (local) => String(DATE_PARTS.dayOfWeek(local)),
  u: (local) => String(DATE_PARTS.isoDayOfWeek(local)),
  b: (local) => MONTH_NAMES[local.getUTCMonth()]?.slice(0, 3),
  B: (local) => MONTH_NAMES[local.getUTCMonth()],
  z: (_, offsetMs) => {
    const minutes = Math.floor(Math.abs(offsetMs) / MINUTE_MS);
    return `${offsetMs < 0 ? "-" : "+"}${padded(Math.floor(minutes / 60), 2)}${padded(minutes % 60, 2)}`;
  },
  Z: (_, offsetMs) => String(Math.trunc(offsetMs / MINUTE_MS)),
  "%": () => "%",
};

/** The first specifier of a format that is unknown. */
export function unknownSpecifier(format: string, use: "write" | "read"): string | undefined {
  const known = use === "write" ? WRITERS : READERS;
  for (let at = format.indexOf("%"); at >= 0; at = format.indexOf("%", at + 2))
    if (!Object.hasOwn(known, format.charAt(at + 1))) return format.slice(at, at + 2);
  return undefined;
}

/**
 * @param format Without unknown specifiers.
 * @returns `undefined` if it asks for a year that is not from 0 to 9999.
 */
export function formatDate(utcMs: number, format: string, offsetMs: number): string | undefined {
  const local = toDate(utcMs + offsetMs);
  let text = "";
  let from = 0;
  for (let at = format.indexOf("%"); at >= 0; at = format.indexOf("%", from)) {
    const part = WRITERS[format.charAt(at + 1)]!(local, offsetMs);
    if (part === undefined) return undefined;
    text += format.slice(from, at) + part;
    from = at + 2;
  }
  return text + format.slice(from);
}

function padded(value: number, digits: number): string {
  const text = String(value);
  return text.length >= digits ? text : "0000".slice(text.length, digits) + text;
}

function fourDigits(year: number): string | undefined {
  return year >= 0 && year <= 9999 ? padded(year, 4) : undefined;
}

/** What was read, under the letters of the specifiers; `p` is "am" or "pm", `a` the name of a day. */
type Fields = Partial<Record<string, string>>;

const ZONE = String.raw`(?:GMT|UTC)?[+-]\d\d?(?::?\d\d)?|[a-z]{1,4}`;

const READERS: Readonly<Record<string, RegExp>> = {
  Y: /^\d{1,4}/,
  G: /^\d{1,4}/,
  m: /^\d\d?/,
  d: /^\d\d?/,
  H: /^\d\d?/,
  M: /^\d\d/,
  S: /^\d\d/,
  L: /^\d{1,3}/,
  j: /^\d{1,3}/,
  V: /^\d\d?/,
  u: /^\d/,
  b: /^[a-z]+/i,
  B: /^[a-z]+/i,
  z: new RegExp(`^(?:${ZONE})`, "i"),
  Z: /^[+-]\d{1,4}/,
  "%": /^%/,
};

const WEEKDAY = String.raw`(?:(?<a>sun|mon|tue|wed|thu|fri|sat)[a-z]*,? +)?`;
const MONTH = "(?<b>[a-z]{3,9})";
const DAY = String.raw`(?<d>\d\d?)(?:st|nd|rd|th)?`;
const TIME = String.raw`(?:(?:T|,? +)(?<H>\d\d?)(?::?(?<M>\d\d)(?::?(?<S>\d\d)(?:\.(?<L>\d+))?)?)? *(?<p>[ap]m)?)?`;

/** The spellings that are read without a format; each may go on with a time and a zone. */
const SPELLINGS = [
  String.raw`(?<Y>[+-]\d{4,6}|\d{4})-(?<m>\d\d?)(?:-(?<d>\d\d?))?`,
  String.raw`(?<Y>\d{4})/(?<m>\d\d?)/(?<d>\d\d?)`,
  String.raw`(?<Y>\d{4})(?<m>\d\d)(?<d>\d\d)`,
  String.raw`(?<G>\d{4})-?W(?<V>\d\d)(?:-?(?<u>\d))?`,
  String.raw`(?<m>\d\d?)/(?<d>\d\d?)/(?<Y>\d{4})`,
  String.raw`(?<d>\d\d?)[.-](?<m>\d\d?)[.-](?<Y>\d{4})`,
  String.raw`${WEEKDAY}${DAY}[ -]${MONTH}[ -](?<Y>\d{4})`,
  String.raw`${WEEKDAY}${MONTH}\.? +(?:${DAY},? +)?(?<Y>\d{4})`,
].map((date) => new RegExp(`^ *${date}${TIME} *(?<z>${ZONE})? *$`, "i"));

const ZONE_HOURS: ReadonlyMap<string, number> = new Map(
  Object.entries({
    Z: 0,
    UTC: 0,
    GMT: 0,
    EST: -5,
    EDT: -4,
    CST: -6,
    CDT: -5,
    MST: -7,
    MDT: -6,
    PST: -8,
    PDT: -7,
    CET: 1,
    CEST: 2,
  }),
);

/**
 * @param format Without unknown specifiers.
 * @returns Milliseconds since 1970; `undefined` if the text is no date, or has a zone beside one that is not UTC.
 */
export function parseDate(
  text: string,
  format: string | undefined,
  zone: Zone,
): number | undefined {
  if (text.length > DATE_TEXT_MAX || (format?.length ?? 0) > DATE_TEXT_MAX) return undefined;
  const fields = format === undefined ? readSpelling(text) : readFormat(text, format);
  if (fields === undefined) return undefined;
  const localMs = dayOf(fields) + timeOf(fields);
  if (Number.isNaN(localMs)) return undefined;
  // Of a time that the clocks show twice, the second.
  if (fields["z"] === undefined && fields["Z"] === undefined)
    return fromLocal(localMs, zone, localMs + DAY_MS);
  const offsetMs = offsetOf(fields);
  return zone.isUtc && offsetMs !== undefined ? localMs - offsetMs : undefined;
}

function readSpelling(text: string): Fields | undefined {
  const spaced = text.replaceAll(/[\t\n\u00A0\0]/g, " ");
  const groups = SPELLINGS.find((spelling) => spelling.test(spaced))?.exec(spaced)?.groups;
  return groups && { ...groups, d: groups["d"] ?? "1" };
}

function readFormat(text: string, format: string): Fields | undefined {
  const fields: Fields = {};
  let rest = text;
  for (const [token, letter] of format.matchAll(/%(.)|./gs)) {
    const read = letter === undefined ? token : READERS[letter]!.exec(rest)?.[0];
    if (read === undefined || !rest.startsWith(read)) return undefined;
    if (letter !== undefined) fields[letter === "B" ? "b" : letter] = read;
    rest = rest.slice(read.length);
  }
  return rest === "" ? fields : undefined;
}

/** NaN if there is no such day. */
function dayOf(fields: Fields): number {
  const { Y, m, b, d, j, a, G, V, u } = fields;
  if ((G ?? V ?? u) !== undefined) return Y === undefined ? isoDayOf(fields) : NaN;
  // MongoDB reads the day of the year from 0, and writes it from 1.
  if (j !== undefined) return dayStart(Number(Y), 1, within(j, 0, 365) + 1);
  const month = b === undefined ? within(m, 1, 12) : monthNamed(b.toLowerCase());
  const start = dayStart(Number(Y), month, within(d, 1, daysInMonth(Number(Y), month)));
  if (a === undefined) return start;
  // The name of a day moves the date forward to such a day.
  const named = DAY_NAMES.findIndex((name) => name.startsWith(a.toLowerCase()));
  return start + ((named + 7 - toDate(start).getUTCDay()) % 7) * DAY_MS;
}

function isoDayOf({ G, V = "1", u = "1" }: Fields): number {
  return isoDayStart(Number(G), within(V, 1, 53), within(u, 1, 7));
}

function monthNamed(name: string): number {
  const isMeant = (month: string): boolean =>
    [month, month.slice(0, 3)].includes(name === "sept" ? "sep" : name);
  return MONTH_NAMES.findIndex((month) => isMeant(month.toLowerCase())) + 1 || NaN;
}

/** NaN if there is no such time. */
function timeOf({ H = "0", M = "0", S = "0", L = "0", p }: Fields): number {
  const hour =
    p === undefined ? within(H, 0, 23) : (within(H, 1, 12) % 12) + (/p/i.test(p) ? 12 : 0);
  const ms = Number(L.padEnd(3, "0").slice(0, 3));
  return hour * HOUR_MS + within(M, 0, 59) * MINUTE_MS + within(S, 0, 59) * 1000 + ms;
}

function offsetOf({ z, Z }: Fields): number | undefined {
  if (z === undefined) return Number(Z) * MINUTE_MS;
  const hours = ZONE_HOURS.get(z.toUpperCase());
  return hours === undefined ? parseOffset(z.replace(/^[a-z]+/i, "")) : hours * HOUR_MS;
}

function within(digits: string | undefined, min: number, max: number): number {
  const value = Number(digits);
  return value >= min && value <= max ? value : NaN;
}
