/** Parsers for durations and sizes on the command line. */
import { durationMsOf, sizeBytesOf } from "@kvs/env/internal";
import { InvalidArgumentError } from "commander";

const UNIT_MS = { milliseconds: 1, seconds: 1000, minutes: 60_000, days: 86_400_000 } as const;

/**
 * Returns a parser for a duration such as `90s` or `12h`, whose result is a whole number of `unit`.
 * A number without a unit counts in `unit`. Other durations are rejected rather than rounded, because
 * `500ms` rounded to 0 seconds would make documents expire at once.
 */
export function durationIn(unit: keyof typeof UNIT_MS): (text: string) => number {
  return (text) => {
    const isPlainNumber = /^\d+$/.test(text);
    const value = isPlainNumber ? Number(text) : (durationMsOf(text) ?? Number.NaN) / UNIT_MS[unit];
    const isRoundedToZero = value === 0 && /[1-9]/.test(text);
    if (Number.isSafeInteger(value) && !isRoundedToZero) return value;
    throw new InvalidArgumentError(
      `It must be a whole number of ${unit}, with or without a unit, such as 30d.`,
    );
  };
}

export function size(text: string): number {
  const bytes = sizeBytesOf(text);
  if (bytes !== undefined) return bytes;
  throw new InvalidArgumentError("It must be a size such as 500MB, or a whole number of bytes.");
}

/** Parses a size like `size`, but rounds a fraction of a byte up, as the released tenant quotas do. */
export function quotaSize(text: string): number {
  return size(text.replace(/^\d+\.\d+(?= ?b?$)/i, (bytes) => String(Math.ceil(Number(bytes)))));
}
