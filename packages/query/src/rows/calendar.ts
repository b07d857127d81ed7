/**
 * A store has two kinds of time.
 *
 * - Commit time, `RowAccess.nowMs`, never goes back. It gives versions and measures lengths of
 *   time, such as `ttlMs`. A clock that was once ahead leaves it ahead.
 * - Calendar time, `RowAccess.calendarMs`, follows the wall clock. Use it for whatever is compared
 *   with a user's date or stored as one.
 *
 * The *lead* is the first minus the second. lead-table.ts has the leads of earlier commits.
 */
import { type Clock, type Trace } from "@kvs/env";
import { CLOCK_TOLERANCE_MS } from "@kvs/txn/internal";

export class Calendar {
  /** How often the calendar was found to have gone back. */
  stepsBack = 0;
  readonly #clock: Clock;
  readonly #commitTime: { nowMs(): number };
  readonly #trace: Trace;
  /** The calendar minus the monotonic clock, at the latest reading. */
  #offsetMs = -Infinity;
  #hasLead = false;

  constructor(clock: Clock, commitTime: { nowMs(): number }, trace: Trace) {
    this.#clock = clock;
    this.#commitTime = commitTime;
    this.#trace = trace;
  }

  /** Returns the milliseconds since 1970. The result can be lower than an earlier one. */
  nowMs(): number {
    const commitMs = this.#commitTime.nowMs();
    const nowMs = commitMs - this.#leadAt(commitMs);
    const offsetMs = nowMs - this.#clock.monotonicMs();
    if (offsetMs < this.#offsetMs - CLOCK_TOLERANCE_MS) this.stepsBack++;
    this.#offsetMs = offsetMs;
    return nowMs;
  }

  /** Returns the present lead, or 0. A new lead is logged. */
  leadMs(): number {
    return this.#leadAt(this.#commitTime.nowMs());
  }

  #leadAt(commitMs: number): number {
    const leadMs = commitMs - this.#clock.wallMs();
    const hasLead = leadMs > CLOCK_TOLERANCE_MS;
    if (hasLead && !this.#hasLead) {
      const message =
        "the system clock is behind the newest commit, so it is wrong now or was ahead earlier; " +
        "dates follow the system clock, so check it";
      this.#trace.event("warn", "query.clock", message, { leadMs: Math.round(leadMs) });
    }
    this.#hasLead = hasLead;
    return hasLead ? leadMs : 0;
  }
}
