import { DATE_TICK } from "@kvs/codec/internal";
import { type Clock, assert } from "@kvs/env/internal";

/**
 * The time at which a batch commits, which is also the version of the rows that it writes. It comes
 * from a hybrid logical clock: 41 bits of milliseconds since 2025-01-01 UTC, followed by a 12-bit
 * counter. It is an integer in [1, 2^53 - 2], and 0 stands for a time before any commit.
 *
 * Source: Kulkarni et al., "Logical Physical Clocks" (2014).
 */
export type Timestamp = number;

/** 2025-01-01T00:00:00Z in milliseconds since 1970. */
const EPOCH_MS = 1_735_689_600_000;
/** Timestamps within one millisecond. */
export const TICKS_PER_MS = 4096;
/** The last timestamp there is: one less than the newest version, which no row may have. */
export const TIMESTAMP_MAX: Timestamp = Number.MAX_SAFE_INTEGER - 1;
/**
 * How far the wall clock may leap against the monotonic one before it is no longer believed until
 * the next start: more than any correction, less than a clock set to another year by mistake, which
 * would use up the timestamps until then.
 */
const WALL_LEAP_MS_MAX: number = 2 * 3600 * 1000;
/**
 * The same forward, where history is kept. A machine that has slept looks like such a leap, and its commits would not be
 * found by their dates if their timestamps stayed behind.
 */
const SLEEP_MS_MAX: number = 31 * 86_400_000;
/**
 * How fast time goes on where the wall clock is behind: a little slower than the monotonic clock, so that
 * two oscillators that differ, or a lead that a wrong clock has left, do not last for ever.
 */
export const PACE = 0.9999;
/** Batches of a log that are older than this are either late, or made by a clock that stands still. */
const STANDSTILL_MS = 10_000;

/** Returns the wall-clock time of a timestamp, in milliseconds since 1970. */
export function timestampToMs(timestamp: Timestamp): number {
  return Math.floor(timestamp / TICKS_PER_MS) + EPOCH_MS;
}

/**
 * Returns the lowest timestamp for a wall-clock time, which is given in milliseconds since 1970.
 * Returns 0 for a time before 2025.
 */
export function timestampFromMs(ms: number): Timestamp {
  return Math.min(Math.max(0, Math.floor(ms) - EPOCH_MS) * TICKS_PER_MS, TIMESTAMP_MAX);
}

/** Gives out commit timestamps, each greater than all before. */
export interface TimestampSource {
  /** The newest timestamp given out. */
  readonly last: Timestamp;
  next(): Timestamp;
  /** Notes a timestamp given out elsewhere: the next one will be greater. */
  witness(timestamp: Timestamp): void;
  /** Milliseconds since 1970 by which values expire. It does not stand still where the wall clock went back. */
  nowMs(): number;
  /** The time in the next timestamp. It is below `nowMs` after a leap that was ignored. Default: `nowMs`. */
  versionMs?(): number;
}

/** A time that was known once, and what has passed since. */
class Pace {
  #ms = 0;
  #monotonicMs = 0;

  constructor(ms: number, monotonicMs: number) {
    this.set(ms, monotonicMs);
  }

  set(ms: number, monotonicMs: number): void {
    this.#ms = ms;
    this.#monotonicMs = monotonicMs;
  }

  at(monotonicMs: number): number {
    return Math.floor(this.#ms + (monotonicMs - this.#monotonicMs) * PACE);
  }
}

/**
 * Counts: for what a replicated store does by itself, before its first batch, so that no clock of this
 * node is ahead of a batch of another. Its time is that of the log's batches, and goes on between them: the
 * wall clock of this node counts only until the first one comes.
 */
export class CountingClock implements TimestampSource {
  readonly #clock: Clock;
  readonly #pace: Pace;
  #last: Timestamp;
  /** Whether a batch has come. */
  #hasHeard = false;

  constructor(clock: Clock, last: Timestamp) {
    this.#clock = clock;
    this.#pace = new Pace(Math.max(clock.wallMs(), timestampToMs(last)), clock.monotonicMs());
    this.#last = last;
  }

  get last(): Timestamp {
    return this.#last;
  }

  next(): Timestamp {
    this.#last++;
    return this.#last;
  }

  /**
   * In a log that an early release wrote, the timestamps stand still until the leader's wall clock
   * has caught up. Values expire by the time at which they were written, so this clock then goes
   * back to the leader's. Otherwise those values would expire at once.
   */
  witness(timestamp: Timestamp): void {
    this.#last = Math.max(this.#last, timestamp);
    const ms = timestampToMs(timestamp);
    const monotonicMs = this.#clock.monotonicMs();
    const nowMs = this.#pace.at(monotonicMs);
    if (ms > nowMs || !this.#hasHeard) this.#pace.set(ms, monotonicMs);
    else if (nowMs - ms > STANDSTILL_MS) {
      this.#pace.set(Math.min(nowMs, Math.max(ms, this.#clock.wallMs())), monotonicMs);
    }
    this.#hasHeard = true;
  }

  nowMs(): number {
    return this.#pace.at(this.#clock.monotonicMs());
  }
}

/**
 * Generates strictly increasing commit timestamps that stay close to the wall clock. If the wall
 * clock is set back, time keeps advancing from where it was. A jump of more than `WALL_LEAP_MS_MAX`
 * is ignored until the next restart. With `keepsHistory`, the limit for a forward jump is
 * `SLEEP_MS_MAX`.
 */
export class HybridClock implements TimestampSource {
  readonly #clock: Clock;
  #last: Timestamp;
  /** Wall and monotonic time of the last reading that was believed. */
  #wallMs: number;
  #monotonicMs: number;
  /** The latest time that was told, and what has passed since. */
  readonly #pace: Pace;

  readonly #forwardMsMax: number;

  /**
   * Creates a clock whose timestamps continue after `last`.
   *
   * @param last The newest timestamp that was ever issued, or 0 if there is none.
   */
  constructor(clock: Clock, last: Timestamp, keepsHistory = false) {
    this.#forwardMsMax = keepsHistory ? SLEEP_MS_MAX : WALL_LEAP_MS_MAX;
    this.#clock = clock;
    this.#last = last;
    this.#wallMs = clock.wallMs();
    this.#monotonicMs = clock.monotonicMs();
    this.#pace = new Pace(timestampToMs(last), this.#monotonicMs);
  }

  /** The newest timestamp that was issued. */
  get last(): Timestamp {
    return this.#last;
  }

  /** Returns a timestamp that is greater than all earlier ones. */
  next(): Timestamp {
    this.#last = Math.max(this.#last + 1, timestampFromMs(this.versionMs()));
    if (this.#last % TICKS_PER_MS === DATE_TICK) this.#last++;
    assert(this.#last <= TIMESTAMP_MAX, "timestamps last until the year 2094");
    return this.#last;
  }

  /** Records a timestamp that was issued elsewhere, so that the next timestamp is greater. */
  witness(timestamp: Timestamp): void {
    this.#last = Math.max(this.#last, timestamp);
  }

  /**
   * Returns the current time, in milliseconds since 1970. If the wall clock jumps forward, as it
   * does when a machine wakes from sleep, the result jumps just as far.
   */
  nowMs(): number {
    return Math.max(this.#clock.wallMs(), this.versionMs());
  }

  /** Returns the time in the next timestamp, in milliseconds since 1970. */
  versionMs(): number {
    // In the other order, a pause between the two readings would put the pace ahead by its length.
    const wallMs = this.#clock.wallMs();
    const monotonicMs = this.#clock.monotonicMs();
    const believedMs = this.#believedMs(wallMs, monotonicMs);
    const runningMs = this.#pace.at(monotonicMs);
    if (believedMs < runningMs) return runningMs;
    this.#pace.set(believedMs, monotonicMs);
    return believedMs;
  }

  #believedMs(wallMs: number, monotonicMs: number): number {
    const expectedMs = this.#wallMs + (monotonicMs - this.#monotonicMs);
    const leapMs = wallMs - expectedMs;
    if (leapMs > this.#forwardMsMax) return expectedMs;
    // The reading is not remembered, so that its correction is no leap.
    if (leapMs < -WALL_LEAP_MS_MAX) return wallMs;
    this.#wallMs = wallMs;
    this.#monotonicMs = monotonicMs;
    return wallMs;
  }
}
