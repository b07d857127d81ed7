/** Numbers and dates from the texts that JSON and CSV have for them. None is read as another value without a note. */

/** Every decimal of so many digits comes back from the number nearest to it (IEEE 754). */
const EXACT_DIGITS = 15;
/** What `toPrecision` takes. */
const PRECISION_MAX = 100;
/** What a document stores as an integer: docs/formats/document.md. */
const INTEGER_MIN: bigint = -(2n ** 63n);
const INTEGER_MAX: bigint = 2n ** 64n - 1n;

/** JSON that stands for a value which no document can hold: it would be stored as another one. */
export class UnfitValue extends Error {
  override readonly name = "UnfitValue";
}

/** What reading a text came upon. */
export interface ReadNotes {
  /** What is not kept, such as digits beyond those of a number; each with what is. */
  readonly losses: string[];
}

/**
 * The number that a text of JSON's spelling stands for, with all its digits; decimals as near as a number
 * comes to them.
 *
 * @throws {UnfitValue} if it is an integer of more than 64 bits, or beyond what a number reaches.
 */
export function exactNumber(source: string, notes: ReadNotes): number | bigint {
  if (source.length <= EXACT_DIGITS && !/[eE]/.test(source)) return Number(source);
  const digits = /^(-?\d+)(?:\.0+)?$/.exec(source)?.[1];
  if (digits !== undefined) return exactInteger(digits);
  const value = Number(source);
  if (!Number.isFinite(value) || (value === 0 && /[1-9]/.test(source.replace(/[eE].*/, "")))) {
    const reason = "is out of range for a number; put it in quotes to store it as a string";
    throw new UnfitValue(`${shorten(source)} ${reason}`);
  }
  if (!hasDigitsOf(value, source)) notes.losses.push(`${shorten(source)} is kept as ${value}`);
  return value;
}

function exactInteger(digits: string): number | bigint {
  const value = Number(digits);
  if (Number.isSafeInteger(value)) return value;
  const integer = BigInt(digits);
  if (integer >= INTEGER_MIN && integer <= INTEGER_MAX) return integer;
  const isPrinted = String(value) === digits; // 1e20, as JavaScript writes it
  if (isPrinted || (Number.isFinite(value) && BigInt(value) === integer)) return value;
  throw new UnfitValue(
    `the integer ${shorten(digits)} does not fit in 64 bits; put it in quotes to store it as a string`,
  );
}

/** Whether a number is the decimal that a text writes, or is written as that text is. */
function hasDigitsOf(value: number, source: string): boolean {
  const digits = significantDigits(source);
  if (digits.length <= EXACT_DIGITS || digits === significantDigits(String(value))) return true;
  if (digits.length > PRECISION_MAX) return false;
  return significantDigits(value.toPrecision(digits.length)) === digits;
}

function significantDigits(decimal: string): string {
  return decimal
    .replace(/[eE].*/, "")
    .replaceAll(/[^\d]/g, "")
    .replace(/^0+/, "")
    .replace(/0+$/, "");
}

const ISO_DATE =
  /^((?:[+-]\d\d)?\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d)?)(?:[.,](\d+))?(?:Z|([+-]\d\d)(?::?(\d\d))?)?)?$/i;

/**
 * A date in ISO 8601, with or without a time. Without a zone it is UTC: `Date.parse` takes the zone of the
 * machine, and makes dates of texts such as "7".
 *
 * @throws {UnfitValue} if it is none.
 */
export function parseIsoDate(text: string, notes: ReadNotes): Date {
  const [, day = "", time = "00:00", fraction = "", hours = "+00", minutes = "00"] =
    ISO_DATE.exec(text) ?? [];
  const seconds = time.length === 5 ? `${time}:00` : time;
  const milliseconds = fraction.slice(0, 3).padEnd(3, "0");
  const date = dateOfText(`${day}T${seconds}.${milliseconds}${hours}:${minutes}`);
  if (!isDay(day) || Number.isNaN(date.getTime())) {
    const advice = "write it as 2026-01-31 or 2026-01-31T12:00:00Z";
    throw new UnfitValue(`${JSON.stringify(shorten(text))} is not a valid date; ${advice}`);
  }
  if (/[1-9]/.test(fraction.slice(3))) notes.losses.push(`${text} is kept as ${date.toJSON()}`);
  return date;
}

/** The 30th of February is none; `Date` makes a day of March of it. */
function isDay(day: string): boolean {
  return dateOfText(`${day}T00:00:00Z`).getUTCDate() === Number(day.slice(-2));
}

function dateOfText(text: string): Date {
  // oxlint-disable-next-line eslint/no-restricted-globals -- With a text that has a zone, it reads nothing of the machine.
  return new Date(text);
}

/** Short enough for a message. */
export function shorten(text: string): string {
  return text.length > 60 ? `${text.slice(0, 57)}…` : text;
}
