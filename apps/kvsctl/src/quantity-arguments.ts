/** Parsers for durations and sizes on the command line. */
import { durationMsOf } from "@kvs/env/internal";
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

/**
 * Parses a size such as `500MB` into bytes. As in the server's settings, units are powers of 1024.
 * A fraction of a byte, such as `1.5`, is rejected, because its unit was probably forgotten.
 */
export function size(text: string): number {
  if (/^\d+\.\d+ ?b?$/i.test(text))
    throw new InvalidArgumentError(
      "It must be a whole number of bytes, or have a unit, such as 1.5GB.",
    );
  return quotaSize(text);
}

/** Parses a size like `size`, but rounds a fraction of a byte up, as the released tenant quotas do. */
export function quotaSize(text: string): number {
  const [, amount, unit = ""] =
    /^(\d+(?:\.\d+)?) ?(?:([kmgt])i?)?b?$/.exec(text.toLowerCase()) ?? [];
  const bytes = Math.ceil(Number(amount) * 1024 ** ["", "k", "m", "g", "t"].indexOf(unit));
  if (Number.isSafeInteger(bytes)) return bytes;
  throw new InvalidArgumentError("It must be a size such as 500MB or 1GB.");
}
