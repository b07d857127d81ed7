import { durationMsOf } from "@kvs/env/internal";
import { InvalidArgumentError } from "commander";

/** The clocks of two machines may differ by this much. */
const SKEW_MS = 60_000;

/** A time on the command line, in milliseconds since 1970. Logs are in UTC, so a time without a zone is, too. */
export function time(text: string): number {
  const ms = timeAgo(text) ?? isoTime(text)?.ms;
  if (ms !== undefined) return ms;
  throw new InvalidArgumentError(
    "It must be a time such as 2026-03-01, 2026-03-01T12:00Z, or 2h for two hours ago.",
  );
}

/** The moment to which a restore goes, or that is read. */
export interface Moment {
  readonly typed: string;
  readonly at: { readonly timeMs: number } | { readonly version: number };
  /** True if the same words mean a later moment when the command is repeated. */
  readonly isRelative: boolean;
}

/** A wrong guess at a zone would restore to a time after the accident, so the guess is made only where it cannot be wrong. */
export function moment(typed: string): Moment {
  const text = typed.trim();
  if (/^(?:\d{10}|\d{13})$/.test(text)) {
    const asTime = new Date(Number(text.padEnd(13, "0"))).toISOString();
    throw new InvalidArgumentError(
      `It has too few digits for a version; if it is a Unix time, write ${asTime}.`,
    );
  }
  if (/^\d+$/.test(text) && Number.isSafeInteger(Number(text))) {
    return { typed, at: { version: Number(text) }, isRelative: false };
  }
  const agoMs = timeAgo(text);
  if (agoMs !== undefined) return { typed, at: { timeMs: agoMs }, isRelative: true };
  const iso = isoTime(text);
  if (iso === undefined) {
    throw new InvalidArgumentError(
      'It must be a time such as 2026-03-01T12:00Z or "10m ago", or the version of a commit.',
    );
  }
  if (!iso.hasZone && new Date(iso.ms).getTimezoneOffset() !== 0) {
    throw new InvalidArgumentError(
      "It must include a time and a time zone, such as 2026-03-01T12:00Z or 2026-03-01T12:00+01:00.",
    );
  }
  if (iso.ms > Date.now() + SKEW_MS) {
    throw new InvalidArgumentError(
      `It must not be in the future; the current time is ${new Date().toISOString()}.`,
    );
  }
  return { typed, at: { timeMs: iso.ms }, isRelative: false };
}

/** `2h`, `10m ago`, `1 hour 30 minutes ago`, `now`. Somebody who types `10ms ago` may mean minutes. */
function timeAgo(text: string): number | undefined {
  const ms = text === "now" ? 0 : durationMsOf(text.replace(/ ago$/, ""));
  return ms === undefined || /\d ?ms/.test(text) ? undefined : Math.max(0, Date.now() - ms);
}

function isoTime(text: string): { readonly ms: number; readonly hasZone: boolean } | undefined {
  const [, day, clock = "00:00", zone] =
    /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?) ?(Z|UTC|[+-]\d\d(?::?\d\d)?)?)?$/.exec(
      text.toUpperCase(),
    ) ?? [];
  const offset = (zone ?? "Z")
    .replace("UTC", "Z")
    .replace(
      /^([+-]\d\d):?(\d\d)?$/,
      (_all, hours: string, minutes = "00") => `${hours}:${minutes}`,
    );
  const ms = Date.parse(`${day}T${clock}${offset}`);
  // Date.parse takes February 30 for a day in March.
  if (Number.isNaN(ms) || !new Date(day!).toISOString().startsWith(day!)) return undefined;
  return { ms, hasZone: zone !== undefined };
}
