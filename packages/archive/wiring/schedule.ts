import { KvsError, durationMsOf, quote } from "@kvs/env/internal";
import { type Schedule } from "../src/backup-jobs.ts";
import { parseCron } from "../src/cron.ts";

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
  const nextMs = parseCron(text);
  return nextMs?.(Date.now()) === Infinity ? undefined : nextMs;
}

function badOption(option: string, text: string, expected: string): KvsError {
  const message = `"${option}" must be ${expected}, but got ${quote(text)}`;
  return new KvsError("BAD_OPTION", message, { outcome: "none", details: { option } });
}
