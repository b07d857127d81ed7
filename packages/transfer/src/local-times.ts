/// <reference lib="esnext.temporal" />
/** Times that a file writes without a zone. */
import { type ReadNotes, toDate } from "@kvs/codec/internal";
import { TransferFailure } from "./transfer-failure.ts";

/** An offset follows a time, which tells it from the end of `2026-01-31`. */
const ZONE = /(?:Z|UTC|GMT|:\d\d(?:[.,]\d+)?(?: ?[ap]\.?m\.?)? ?[+-]\d\d(?::?\d\d)?)$/i;

/** Whether the text of a date ends with its zone or offset. */
export function hasZone(field: string): boolean {
  return ZONE.test(field);
}

/** @throws {TransferFailure} if the name is neither an IANA time zone nor an offset. */
export function checkTimeZone(timeZone: string): void {
  // oxlint-disable-next-line eslint/no-restricted-globals -- Asks for the object, reads no clock.
  if (typeof Temporal === "undefined")
    throw new TransferFailure("time zones need Temporal, which this browser or runtime lacks");
  try {
    // oxlint-disable-next-line eslint/no-restricted-globals -- With a fixed instant it reads no clock.
    Temporal.Instant.fromEpochMilliseconds(0).toZonedDateTimeISO(timeZone);
  } catch (cause) {
    const expected = "a name such as Europe/Berlin, or an offset such as +01:00";
    const message = `the time zone must be ${expected}, but got ${JSON.stringify(timeZone)}`;
    throw new TransferFailure(message, { cause });
  }
}

/**
 * The moment at which the clocks of a zone show what `local` shows in UTC.
 *
 * @param notes Gets a time that the clocks skip, or show twice.
 */
export function fromLocalTime(local: Date, timeZone: string, notes: ReadNotes): Date {
  // oxlint-disable-next-line eslint/no-restricted-globals -- With a string it reads no clock.
  const time = Temporal.PlainDateTime.from(local.toISOString().slice(0, -1));
  try {
    return toDate(time.toZonedDateTime(timeZone, { disambiguation: "reject" }).epochMilliseconds);
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    const date = toDate(time.toZonedDateTime(timeZone).epochMilliseconds);
    notes.losses.push(
      `the clocks of ${timeZone} skip or repeat ${time.toString()}; it is kept as ${date.toJSON()}`,
    );
    return date;
  }
}
