/**
 * Converts between versions and dates. The time in a version never goes back, so it differs from
 * the wall clock once that was corrected. The difference is the *lead*. It is negative after a
 * forward leap that the `HybridClock` has ignored.
 *
 *   version   ──────────────┬─────────────────┬──────────────▶
 *   date      its own time  │ minus 1st lead  │ minus 2nd lead
 *
 * 1. The entries are in the order of their versions. Each holds until the next one begins.
 * 2. A positive lead shrinks at the clock's `PACE` without further entries, and ends at 0.
 * 3. After the wall clock has gone back, some dates occur twice. They mean the later time, because
 *    the present clock is believed. If the clock has gone forward again since, either time may be
 *    the true one, and the date is ambiguous.
 */
import { KvsError } from "@kvs/env";
import { PACE, type Timestamp, timestampFromMs, timestampToMs } from "./timestamp.ts";

export interface Lead {
  /** The first version that has this lead. */
  readonly version: Timestamp;
  readonly leadMs: number;
}

/** Empty for a store whose clock was never wrong. */
export type Leads = readonly Lead[];

/**
 * A lead up to this counts as none. The clocks of a cluster differ slightly, and dates would
 * otherwise go back at each change of the leader.
 */
export const CLOCK_TOLERANCE_MS = 3000;
/** Each start of a store with a lead adds an entry, and the whole table is written for each. */
const LEADS_MAX = 128;
/** What a lead loses in each millisecond of commit time. */
const SHRINKAGE: number = 1 / PACE - 1;
const NO_LEAD: Lead = { version: 0, leadMs: 0 };

/** Returns the lead of the commit with this version. */
export function leadAt(leads: Leads, version: Timestamp): number {
  if (leads.length === 0) return 0;
  return shrunkLead(leads.findLast((lead) => lead.version <= version) ?? NO_LEAD, version);
}

/** Returns when the commit with this version was made, in milliseconds since 1970. */
export function dateOfVersion(leads: Leads, version: Timestamp): number {
  return timestampToMs(version) - leadAt(leads, version);
}

/**
 * Returns the last version of a date's millisecond.
 *
 * @throws {KvsError} `MOMENT_AMBIGUOUS`.
 */
export function versionOfDate(leads: Leads, dateMs: number): Timestamp {
  const periods = [NO_LEAD, ...leads].map((lead) => ({
    lead,
    version: lastVersionOf(lead, dateMs),
  }));
  const matching = periods.flatMap(({ lead, version }, index) => {
    const next = periods[index + 1];
    if (version < lead.version) return [];
    if (next === undefined || version < next.lead.version)
      return [{ lead, version, isSkipped: false }];
    // The calendar may have skipped the date, for example while the store was closed.
    if (next.version >= next.lead.version) return [];
    return [{ lead, version: next.lead.version - 1, isSkipped: true }];
  });
  const latest = matching.at(-1)!;
  const earlier = matching.findLast(
    ({ version }) => timestampToMs(latest.version) - timestampToMs(version) > CLOCK_TOLERANCE_MS,
  );
  if (earlier === undefined) return latest.version;
  const earlierLeadMs = shrunkLead(earlier.lead, earlier.version);
  const isUndone = leads.some(
    ({ version, leadMs }) =>
      version > latest.version && leadMs <= earlierLeadMs + CLOCK_TOLERANCE_MS,
  );
  if (!isUndone) return latest.version;
  if (latest.isSkipped) return earlier.version; // the clock was behind, and never showed the date again
  const message =
    "the database's clock was set back, and showed this time twice; " +
    `pass version ${earlier.version} for the first time, or ${latest.version} for the second`;
  throw new KvsError("MOMENT_AMBIGUOUS", message, { outcome: "none" });
}

/** Returns the entry that begins at `version`, and has shrunk to `leadMs` at the commit time `nowMs`. */
export function leadSince(version: Timestamp, leadMs: number, nowMs: number): Lead {
  const shrunkMs = leadMs > 0 ? Math.max(0, nowMs - timestampToMs(version)) * SHRINKAGE : 0;
  return { version, leadMs: Math.ceil(leadMs + Math.floor(shrunkMs)) };
}

/**
 * Returns the table with a new last entry, which replaces those from its version on. A full table
 * loses the entry that changes the dates least.
 */
export function withLead(leads: Leads, added: Lead): Leads {
  const kept = leads.filter(({ version }) => version < added.version);
  if (kept.length === leads.length && leadAt(leads, added.version) === added.leadMs) return leads;
  if (kept.length < LEADS_MAX) return [...kept, added];
  const changes = kept.map(({ version, leadMs }, index) =>
    Math.abs(leadMs - shrunkLead(kept[index - 1] ?? NO_LEAD, version)),
  );
  return [...kept.toSpliced(changes.indexOf(Math.min(...changes)), 1), added];
}

/** Applies rule 2. */
function shrunkLead({ version: firstVersion, leadMs }: Lead, version: Timestamp): number {
  if (leadMs <= 0) return leadMs;
  const passedMs = timestampToMs(version) - timestampToMs(firstVersion);
  return Math.max(0, leadMs - Math.floor(passedMs * SHRINKAGE));
}

/** The inverse of `dateOfVersion`, for a lead that lasts for ever. */
function lastVersionOf(lead: Lead, dateMs: number): Timestamp {
  const dateOf = (ms: number): number => ms - shrunkLead(lead, timestampFromMs(ms));
  const firstMs = timestampToMs(lead.version);
  let ms = Math.floor(dateMs) + lead.leadMs;
  if (lead.leadMs > 0 && ms > firstMs) {
    // The estimate is at most a millisecond too low, because the lead is rounded.
    ms = Math.floor(Math.max(dateMs, firstMs + (ms - firstMs) * PACE));
    if (dateOf(ms + 1) <= dateMs) ms++;
  }
  return Math.max(0, timestampFromMs(ms + 1) - 1);
}
