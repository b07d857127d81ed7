/**
 * The times for which a schedule has fired, as spans in its member `fired`. After the calendar has
 * gone back, the schedule goes on at once, but skips these times.
 */
import { type NextTime } from "@kvs/archive/cron/internal";
import { isDate, toDate } from "@kvs/codec/internal";
import { dateOf } from "../../language/expression/conversions.ts";
import { type JobMembers } from "./job-rows.ts";

/** From the first to the last time of a run without a gap. */
type Span = readonly [from: Date, to: Date];

/** The spans that a schedule keeps. A new one begins only after an outage or a jump of the clock. */
const SPANS_MAX = 8;
/** Times that a busy worker has missed begin no new span, if they take no longer than this. */
const GAP_MS_MAX = 60_000;
/**
 * A schedule of release 0.3.0 has only its last time, and is assumed to have fired for so long
 * before it. cron(8) likewise repeats no job if the clock goes back by less than three hours.
 */
const ASSUMED_SPAN_MS: number = 3 * 3_600_000;

/** Returns the spans in the order in which they were written. */
export function firedSpansOf({ fired, lastKey }: JobMembers): Span[] {
  if (Array.isArray(fired)) return fired.slice(-SPANS_MAX).filter(isSpan);
  const last = typeof lastKey === "string" ? dateOf(lastKey.split("@").at(-1)!) : undefined;
  const lastMs = last?.getTime() ?? 0;
  return lastMs >= ASSUMED_SPAN_MS ? [[toDate(lastMs - ASSUMED_SPAN_MS), toDate(lastMs)]] : [];
}

/** Returns the spans after the schedule has fired for `time`. */
export function withFired(spans: readonly Span[], time: Date, next: NextTime): Span[] {
  const [from, to] = spans.at(-1) ?? [];
  const continues =
    to !== undefined &&
    time > to &&
    time.getTime() <= Math.max(next(to.getTime()), to.getTime() + GAP_MS_MAX);
  return continues
    ? [...spans.slice(0, -1), [from!, time]]
    : [...spans.slice(1 - SPANS_MAX), [time, time]];
}

/** Returns the first time after `nowMs` that has not fired; `Infinity` if there is none. */
export function nextUnfiredMs(spans: readonly Span[], nowMs: number, next: NextTime): number {
  let nextMs = next(nowMs);
  for (const [from, to] of spans.toSorted(([a], [b]) => a.getTime() - b.getTime()))
    if (nextMs >= from.getTime() && nextMs <= to.getTime()) nextMs = next(to.getTime());
  return nextMs;
}

/** Users can write the collection, so the member may hold anything. */
function isSpan(value: unknown): value is Span {
  return Array.isArray(value) && value.length === 2 && value.every(isDate);
}
