import { type Clock } from "@kvs/env";
import { type VerifyReport } from "@kvs/protocol";

/** When and how fast a cluster verifies itself. The leader's settings count. */
export interface VerifySettings {
  /** From the end of one run to the start of the next; 0 for no schedule. Default: a week. */
  readonly intervalMs: number;
  /** The most that each node reads in a scheduled run. Default: 8 MiB. */
  readonly bytesPerSecond: number;
}

export type VerifySchedule = { readonly [Name in keyof VerifySettings]?: number | undefined };

export const VERIFY_DEFAULTS: VerifySettings = {
  intervalMs: 7 * 86_400_000,
  bytesPerSecond: 8 << 20,
};

/** A new server stores nothing for the schedule during this time, so that a short life leaves its folder as it was. */
const QUIET_MS = 600_000;
/** After an election, the other nodes get this long to come back before an overdue run begins. */
const SETTLING_MS = 60_000;
/** A run that left a copy out is repeated after this share of the interval: a day in place of a week. */
const RETRY_SHARE: number = 1 / 7;

/**
 * Tells one leader when a run is due. The stored time is of the wall clock, so it outlasts restarts. A jump forward brings
 * one early run. After a jump back the stored time is set anew, and the monotonic clock goes on counting.
 */
export class Schedule {
  readonly #clock: Clock;
  /** When this node began to lead, or ended its last run. */
  #idleSinceMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#idleSinceMs = clock.monotonicMs();
  }

  noteRun(): void {
    this.#idleSinceMs = this.#clock.monotonicMs();
  }

  /** @returns `mark` if the present time should be stored as `sinceMs`. */
  due(
    intervalMs: number,
    sinceMs: number | undefined,
    last: VerifyReport | undefined,
  ): "run" | "mark" | undefined {
    if (intervalMs === 0) return undefined;
    const isPartial = last?.copies.some(({ state }) => state === "not-compared") === true;
    const pauseMs = isPartial ? intervalMs * RETRY_SHARE : intervalMs;
    const idleMs = this.#clock.monotonicMs() - this.#idleSinceMs;
    if (idleMs >= pauseMs) return "run";
    if (sinceMs === undefined) return idleMs >= QUIET_MS ? "mark" : undefined;
    if (idleMs < SETTLING_MS) return undefined;
    const passedMs = this.#clock.wallMs() - sinceMs;
    if (passedMs < 0) return "mark";
    return passedMs >= pauseMs ? "run" : undefined;
  }
}
