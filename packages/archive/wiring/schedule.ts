import { KvsError, durationMsOf, quote } from "@kvs/env/internal";
import { Cron } from "croner";
import { type Schedule } from "../src/backup-jobs.ts";

/**
 * Reads an interval such as `6h`, or a cron expression in UTC such as `30 2 * * *` or `@daily`.
 *
 * @param option The setting's name, for the message.
 * @throws {KvsError} `BAD_OPTION`.
 */
export function parseSchedule(option: string, text: string): Schedule {
  const schedule = durationOf(text) ?? cronOf(text);
  if (schedule !== undefined && schedule !== 0) return schedule;
  throw badOption(
    option,
    text,
    'an interval such as "6h", or a cron expression in UTC such as "30 2 * * *"',
  );
}

/**
 * Reads a time such as `90s`, `30m`, `12h` or `7d`, as milliseconds.
 *
 * @throws {KvsError} `BAD_OPTION`.
 */
export function parseDuration(option: string, text: string): number {
  const ms = durationOf(text);
  if (ms === undefined) throw badOption(option, text, 'a duration such as "12h" or "7d"');
  return ms;
}

/** A time in milliseconds is taken for a slip: `10ms` would leave no restore window. */
function durationOf(text: string): number | undefined {
  return text.endsWith("ms") ? undefined : durationMsOf(text);
}

function cronOf(text: string): Schedule | undefined {
  if (text.includes(":")) return undefined; // the library would read a date, and run once
  try {
    const cron = new Cron(text, { utcOffset: 0 }); // without a function it sets no timer
    const nextMs = (lastMs: number): number =>
      cron.nextRun(new Date(lastMs))?.getTime() ?? Infinity;
    return nextMs(Date.now()) === Infinity ? undefined : nextMs;
  } catch {
    return undefined;
  }
}

function badOption(option: string, text: string, expected: string): KvsError {
  const message = `"${option}" must be ${expected}, but got ${quote(text)}`;
  return new KvsError("BAD_OPTION", message, { outcome: "none", details: { option } });
}
