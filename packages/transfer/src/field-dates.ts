import { type ReadNotes, UnfitValue, parseIsoDate, toDate } from "@kvs/codec/internal";
import type { ColumnType } from "./source-format.ts";

/**
 * How dates are written in files. A form belongs to one type alone, so that the type tells what `1/2/2026` is:
 *
 *   date   2026-01-31, 2026/1/31, 31 Jan 2026, January 31, 2026
 *   dmy    31.1.2026, 31/01/2026
 *   mdy    1/31/2026
 *   excel  46053, the days since the end of 1899
 *   unix   1769817600, the seconds since 1970; unix-ms, unix-us and unix-ns count their fractions
 *
 * The first three may have a time behind them: 14:30, 2:30:15 PM, 14:30:15.250+01:00. A year at the
 * end may have two digits.
 */
export type DateType = Extract<ColumnType, "date" | "dmy" | "mdy" | "excel"> | UnixType;
export type UnixType = Extract<ColumnType, `unix${string}`>;

export const DATE_EXAMPLES: Readonly<Record<DateType, string>> = {
  date: "2026-01-31",
  dmy: "31.1.2026",
  mdy: "1/31/2026",
  excel: "46053",
  unix: "1769817600",
  "unix-ms": "1769817600000",
  "unix-us": "1769817600000000",
  "unix-ns": "1769817600000000000",
};

/** In the order of their units, each a thousandth of the one before. */
const UNIX_TYPES: readonly UnixType[] = ["unix", "unix-ms", "unix-us", "unix-ns"];
/** The years 1 to 9999. A greater number is one of a finer unit. */
const UNIX_FIRST_MS = -62_135_596_800_000;
const UNIX_LAST_MS = 253_402_300_799_999;

/** Days from 1927 to 2173, and perhaps a time. */
export const SERIAL: RegExp = /^[1-9]\d{4}(?:[.,]\d+)?$/;
/** As in POSIX's `strptime`, two digits stand for a year from 1969 to 2068. */
const FIRST_SHORT_YEAR = 69;

/** The types that a spelling alone may tell. */
export type WrittenType = Extract<DateType, "date" | "dmy" | "mdy">;
const WRITTEN_TYPES: readonly WrittenType[] = ["date", "dmy", "mdy"];
/** `1.2.10` is more often a version than a date. `01.02.10` is not. */
const SHORT_WITH_DOTS = /^(?:\d\.\d\d?|\d\d\.\d)\.\d\d$/;

const YEAR_FIRST = /^(\d{4})([-/.])(\d{1,2})\2(\d{1,2})(?!\d)(.*)$/;
const YEAR_LAST = /^(\d{1,2})([./-])(\d{1,2})\2(\d{4}|\d\d)(?!\d)(.*)$/;
const WEEKDAY = "(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*\\.?,? )?";
const MONTH = "(?<month>[a-z]{3,9})\\.?";
const DAY = "(?<day>\\d{1,2})(?:st|nd|rd|th)?";
const YEAR = "(?<year>\\d{4}|\\d\\d)(?!\\d)(?<rest>.*)";
const DAY_MONTH_YEAR = new RegExp(`^${WEEKDAY}${DAY}[ -]${MONTH},?[ -]${YEAR}$`, "i");
const MONTH_DAY_YEAR = new RegExp(`^${WEEKDAY}${MONTH} ${DAY},? ${YEAR}$`, "i");
const MONTHS = [
  "january",
  "february",
  "march",
  "april",
  "may",
  "june",
  "july",
  "august",
  "september",
  "october",
  "november",
  "december",
];
const TIME =
  /^,?[T ] ?(\d{1,2})(:\d\d)(:\d\d)?([.,]\d+)?(?: ?([ap])\.?m\.?)?(?: ?(?:(Z|UTC|GMT)|([+-]\d\d(?::?\d\d)?)))?$/i;
/** No date is longer. */
const CHARACTERS_MAX = 50;

/** Excel takes 1900 for a leap year: earlier days have other numbers in other programs. */
const EXCEL_FIRST = 61;
const EXCEL_LAST = 2_958_465;
const EXCEL_DAY_OF_1970 = 25_569;
const DAY_MS = 86_400_000;

/**
 * The date that a text stands for; `undefined` if it is none of this type.
 *
 * @throws {UnfitValue} if it is written as one, and there is no such day: the 30th of February.
 */
export function readDate(text: string, type: WrittenType, notes: ReadNotes): Date | undefined {
  if (text.length > CHARACTERS_MAX) return undefined;
  const parts = type === "date" ? yearFirst(text) : yearLast(text, type);
  const time = parts === undefined ? undefined : timeOf(parts.rest);
  if (parts === undefined || time === undefined) return undefined;
  const { month, day } = parts;
  const isShort = parts.year.length === 2;
  const century = Number(parts.year) < FIRST_SHORT_YEAR ? "20" : "19";
  const year = isShort ? century + parts.year : parts.year;
  const iso = `${year}-${month.padStart(2, "0")}-${day.padStart(2, "0")}${time}`;
  const date = parseIsoDate(iso, notes);
  if (isShort)
    notes.losses.push(`${text} is read as a date in ${year}; two digits mean 1969 to 2068`);
  return date;
}

/** The types with which a text is a date. */
export function dateTypesOf(
  text: string,
  among: readonly WrittenType[] = WRITTEN_TYPES,
): WrittenType[] {
  if (SHORT_WITH_DOTS.test(text)) return [];
  return among.filter((type) => {
    try {
      return readDate(text, type, { losses: [] }) !== undefined;
    } catch (error) {
      if (error instanceof UnfitValue) return false;
      throw error;
    }
  });
}

/** The moment that spreadsheets keep as this number, to the millisecond; `undefined` if they keep none so. */
export function dateOfSerial(serial: number): Date | undefined {
  if (!(serial >= EXCEL_FIRST && serial < EXCEL_LAST + 1)) return undefined;
  return toDate(Math.round((serial - EXCEL_DAY_OF_1970) * DAY_MS));
}

export function isWrittenType(type: ColumnType): type is WrittenType {
  return WRITTEN_TYPES.includes(type as WrittenType);
}

export function isUnixType(type: ColumnType | undefined): type is UnixType {
  return UNIX_TYPES.includes(type as UnixType);
}

/** The type with which a number is a time from 2001 to 2065. */
export function unixTypeOf(digits: string): UnixType | undefined {
  const [, more] = /^[12]\d{9}(\d*)(?:[.,]\d+)?$/.exec(digits) ?? [];
  return more === undefined ? undefined : UNIX_TYPES[more.length / 3];
}

/**
 * The moment that is so long after 1970; `undefined` if there is none.
 *
 * @param digits A number as JSON writes it.
 */
export function dateOfUnix(digits: string, type: UnixType, notes: ReadNotes): Date | undefined {
  const time = shifted(digits, 3 - 3 * UNIX_TYPES.indexOf(type));
  if (time === undefined || time.floor < UNIX_FIRST_MS || time.floor > UNIX_LAST_MS)
    return undefined;
  const date = toDate(time.floor);
  const likely = unixTypeOf(digits) ?? type;
  const advice = likely === type ? "" : `; did you mean the type ${likely}?`;
  if (time.isCut || advice !== "")
    notes.losses.push(`${digits} is kept as ${date.toJSON()}${advice}`);
  return date;
}

/** A number times a power of ten. It moves the point among the digits, since a double holds neither nanoseconds nor every thousandth of a second. */
function shifted(digits: string, places: number): { floor: number; isCut: boolean } | undefined {
  const found = /^(-?)(\d+)(?:\.(\d+))?(?:e([+-]?\d\d?))?$/i.exec(digits);
  if (found === null) return undefined;
  const [, sign, whole = "", fraction = "", exponent = "0"] = found;
  const point = Math.max(0, whole.length + Number(exponent) + places);
  const all = (whole + fraction).padEnd(point, "0");
  const isCut = /[1-9]/.test(all.slice(point));
  const size = Number(all.slice(0, point));
  return { floor: sign === "-" ? 0 - size - Number(isCut) : size, isCut };
}

interface DateParts {
  readonly year: string;
  readonly month: string;
  readonly day: string;
  readonly rest: string;
}

function yearFirst(text: string): DateParts | undefined {
  const [, year, , month = "", day = "", rest = ""] = YEAR_FIRST.exec(text) ?? [];
  return year === undefined ? namedMonth(text) : { year, month, day, rest };
}

/** "Sept" and "March" are months, "Marchand" is none. */
function namedMonth(text: string): DateParts | undefined {
  const found = DAY_MONTH_YEAR.exec(text) ?? MONTH_DAY_YEAR.exec(text);
  if (found === null) return undefined;
  const parts = found.groups as unknown as DateParts;
  const name = parts.month.toLowerCase();
  const month = MONTHS.findIndex((each) => each.startsWith(name)) + 1;
  return month === 0 ? undefined : { ...parts, month: String(month) };
}

function yearLast(text: string, type: "dmy" | "mdy"): DateParts | undefined {
  const [, first = "", , second = "", year, rest = ""] = YEAR_LAST.exec(text) ?? [];
  if (year === undefined) return undefined;
  return type === "dmy"
    ? { year, month: second, day: first, rest }
    : { year, month: first, day: second, rest };
}

/** A time as ISO 8601 has it; `undefined` if it is none. */
function timeOf(text: string): string | undefined {
  if (text === "") return "";
  const found = TIME.exec(text);
  if (found === null) return undefined;
  const [, hours = "", minutes = "", seconds = ":00", fraction = "", half, utc, zone] = found;
  const hour = half === undefined ? Number(hours) : hourOfHalf(Number(hours), half);
  if (hour === undefined) return undefined;
  const ending = utc === undefined ? (zone ?? "") : "Z";
  return `T${String(hour).padStart(2, "0")}${minutes}${seconds}${fraction}${ending}`;
}

/** 12 AM is midnight, 12 PM noon; 14 PM is nothing. */
function hourOfHalf(hour: number, half: string): number | undefined {
  if (hour < 1 || hour > 12) return undefined;
  return (hour % 12) + (half.toLowerCase() === "p" ? 12 : 0);
}
