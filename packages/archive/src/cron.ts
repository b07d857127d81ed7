/** Cron expressions, for the schedules of backups and queues. Nothing here reads a clock. */
import { toDate } from "@kvs/codec/internal";
import { Cron, CronPattern } from "croner";

/** Returns the first time after `afterMs`, or `Infinity` if there is none. Both count from 1970. */
export type NextTime = (afterMs: number) => number;

/** No time zone changes its offset twice within two of these. */
const DAY_MS = 86_400_000;

/**
 * Parses an expression such as `30 2 * * *` or `@daily`. When the zone's offset changes, an
 * expression that matches every hour keeps its pace. For any other, a local time that occurs twice
 * matches only the first time, and a skipped time is read with the offset from before the change.
 *
 * The library's own time zones are not used, because they would bypass the environment.
 *
 * @param offsetMs Returns how far the time zone is ahead of UTC at a given time. Default: UTC.
 * @returns `undefined` if the expression is invalid.
 */
export function parseCron(
  text: string,
  offsetMs: (utcMs: number) => number = () => 0,
): NextTime | undefined {
  if (text.includes(":")) return undefined; // the library would read a date, and run once
  let cron: Cron;
  let isHourly: boolean;
  try {
    cron = new Cron(text, { utcOffset: 0 }); // without a function it sets no timer
    isHourly = new CronPattern(text).hour.every(Boolean);
  } catch {
    return undefined;
  }
  const nextLocal: NextTime = (localMs) => {
    try {
      return cron.nextRun(toDate(localMs))?.getTime() ?? Infinity;
    } catch {
      return Infinity; // an expression must not be able to stop the server that evaluates it
    }
  };
  const firstOccurrence = (localMs: number): number => {
    const early = localMs - offsetMs(localMs - DAY_MS);
    const late = localMs - offsetMs(localMs + DAY_MS);
    return early + offsetMs(early) !== localMs && late + offsetMs(late) === localMs ? late : early;
  };
  return (afterMs) => {
    if (isHourly) {
      const times = [offsetMs(afterMs), offsetMs(afterMs + DAY_MS)].flatMap((offset) => {
        const utcMs = nextLocal(afterMs + offset) - offset;
        return utcMs < afterMs + DAY_MS && offsetMs(utcMs) === offset ? utcMs : [];
      });
      if (times.length > 0) return Math.min(...times);
    }
    // Just after a gap, a skipped local time may still lie ahead.
    const gapMs = Math.max(0, offsetMs(afterMs) - offsetMs(afterMs - DAY_MS));
    let localMs = afterMs + offsetMs(afterMs - gapMs);
    for (;;) {
      localMs = nextLocal(localMs);
      if (localMs === Infinity) return Infinity;
      const utcMs = firstOccurrence(localMs);
      if (utcMs > afterMs) return utcMs;
    }
  };
}
