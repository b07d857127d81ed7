import { DATE_TICK } from "@kvs/codec/internal";
import { type Clock } from "@kvs/env";
import { expect, test, vi } from "vitest";

import {
  CountingClock,
  HybridClock,
  type TimestampSource,
  timestampFromMs,
  timestampToMs,
} from "../../src/base/timestamp.ts";

const EPOCH_MS = Date.UTC(2025, 0, 1);
const TICKS_PER_MS = 4096;
const TIMESTAMP_MAX = 2 ** 53 - 2;
const HOUR_MS = 3600 * 1000;
const WALL_LEAP_MS_MAX = 2 * HOUR_MS;

/** A clock that shows what it is told. */
class ToldClock implements Clock {
  wall = EPOCH_MS + 1000;
  monotonic = 0;

  wallMs(): number {
    return this.wall;
  }

  monotonicMs(): number {
    return this.monotonic;
  }

  schedule(): never {
    throw new Error("a hybrid clock sets no timers");
  }

  defer(): never {
    throw new Error("a hybrid clock defers nothing");
  }

  /** Lets the same time pass on both readings. */
  pass(ms: number): void {
    this.wall += ms;
    this.monotonic += ms;
  }
}

test("a timestamp is near the wall clock, and each is greater than the one before", () => {
  const clock = new ToldClock();
  const time = new HybridClock(clock, 0);

  expect(time.next()).toBe(1000 * TICKS_PER_MS);
  expect(time.next()).toBe(1000 * TICKS_PER_MS + 1);
  clock.pass(5);
  expect(time.next()).toBe(1005 * TICKS_PER_MS);
  expect(time.last).toBe(1005 * TICKS_PER_MS);
});

test("where the clock goes back, time goes on from where it was", () => {
  const clock = new ToldClock();
  const time = new HybridClock(clock, 0);
  const first = time.next();
  clock.wall -= 900;

  expect(time.next()).toBe(first + 1);
  clock.pass(1000);
  expect(timestampToMs(time.next())).toBe(EPOCH_MS + 1999); // a ten-thousandth slower
  expect(time.nowMs()).toBe(EPOCH_MS + 1999);
  clock.wall += 1000; // it is ahead now
  expect(time.nowMs()).toBe(EPOCH_MS + 2100);
});

test("a lead that a wrong clock has left goes away with time", () => {
  const clock = new ToldClock();
  const time = new HybridClock(clock, timestampFromMs(clock.wall + HOUR_MS));
  expect(time.nowMs() - clock.wall).toBe(HOUR_MS);

  clock.pass(5000 * HOUR_MS);
  expect(time.nowMs() - clock.wall).toBe(HOUR_MS / 2);
  clock.pass(5001 * HOUR_MS);
  expect(time.nowMs()).toBe(clock.wall);
});

test("values expire by the wall clock where it is ahead, also after a long sleep", () => {
  const clock = new ToldClock();
  const time = new HybridClock(clock, 0);
  clock.wall += 24 * HOUR_MS;

  expect(time.nowMs()).toBe(clock.wall);
  expect(timestampToMs(time.next())).toBe(EPOCH_MS + 1000); // timestamps do not leap
});

/** A replica that has applied a batch of this time. */
function applied(time: TimestampSource, ms: number): number {
  time.witness(Math.max(time.last + 1, timestampFromMs(ms)));
  return time.nowMs();
}

test("a replica has the time of its leader, which goes on between batches", () => {
  const clock = new ToldClock();
  const time = new CountingClock(clock, timestampFromMs(clock.wall - 5000));
  expect(time.nowMs()).toBe(clock.wall); // nothing came yet

  const leaderMs = clock.wall + HOUR_MS;
  expect(applied(time, leaderMs)).toBe(leaderMs);
  clock.pass(10_000);
  expect(time.nowMs()).toBe(leaderMs + 9999);
  clock.wall += HOUR_MS * 5;
  expect(time.nowMs()).toBe(leaderMs + 9999);
  expect(applied(time, leaderMs + 9990)).toBe(leaderMs + 9999); // on its way for a moment
});

test("a replica has the time of a leader whose clock is behind its own", () => {
  const clock = new ToldClock();
  const leaderMs = clock.wall;
  clock.wall += HOUR_MS;
  const time = new CountingClock(clock, 0);
  expect(applied(time, leaderMs)).toBe(leaderMs); // what it has written for a minute is there for a minute
});

test("batches that come late do not make a replica's time go back", () => {
  const clock = new ToldClock();
  const time = new CountingClock(clock, 0);
  const nowMs = clock.wall;
  applied(time, nowMs);
  clock.pass(HOUR_MS);
  expect(applied(time, nowMs)).toBe(nowMs + HOUR_MS * 0.9999);
});

test("a replica's time goes back to that of a leader whose clock stands still", () => {
  const clock = new ToldClock();
  const time = new CountingClock(clock, 0);
  const stoppedMs = clock.wall + HOUR_MS;
  applied(time, stoppedMs);
  clock.pass(HOUR_MS / 2);

  expect(applied(time, stoppedMs)).toBe(stoppedMs);
  clock.pass(1000);
  expect(time.nowMs()).toBe(stoppedMs + 999);
});

test("a correction is believed, a leap is not", () => {
  const clock = new ToldClock();
  const time = new HybridClock(clock, 0);
  clock.wall += WALL_LEAP_MS_MAX;
  expect(timestampToMs(time.next())).toBe(EPOCH_MS + 1000 + WALL_LEAP_MS_MAX);

  clock.wall += WALL_LEAP_MS_MAX + 1;
  const after = time.next();
  expect(timestampToMs(after)).toBe(EPOCH_MS + 1000 + WALL_LEAP_MS_MAX);
  clock.pass(50);
  expect(timestampToMs(time.next())).toBe(EPOCH_MS + 1050 + WALL_LEAP_MS_MAX);
});

test("what was given out before the start, or elsewhere, is never given out again", () => {
  const clock = new ToldClock();
  const later = 9000 * TICKS_PER_MS + 7;
  const time = new HybridClock(clock, later);
  expect(time.next()).toBe(later + 1);

  time.witness(later + 100);
  expect(time.next()).toBe(later + 101);
  time.witness(5);
  expect(time.next()).toBe(later + 102);
});

test("timestamps and wall times turn into each other, within their bounds", () => {
  for (const ms of [0, 1, 999, 2 ** 31, 2 ** 40]) {
    expect(timestampToMs(timestampFromMs(EPOCH_MS + ms))).toBe(EPOCH_MS + ms);
  }
  expect(timestampFromMs(0)).toBe(0);
  expect(timestampFromMs(EPOCH_MS + 2 ** 42)).toBe(TIMESTAMP_MAX);
  expect(timestampFromMs(EPOCH_MS + 0.5)).toBe(0);
});

test("the timestamps end, and nobody gets one beyond", () => {
  const time = new HybridClock(new ToldClock(), TIMESTAMP_MAX - 1);
  expect(time.next()).toBe(TIMESTAMP_MAX);
  expect(() => time.next()).toThrow("2094");
});

test("no timestamp has the counter that marks a date", () => {
  const hybrid = new HybridClock(new ToldClock(), 0);

  const counters = Array.from({ length: TICKS_PER_MS - 1 }, () => hybrid.next() % TICKS_PER_MS);

  expect(counters).not.toContain(DATE_TICK);
  expect(new Set(counters).size).toBe(TICKS_PER_MS - 1);
});

test.each([HOUR_MS, 100 * HOUR_MS])("a lead of %i ms shrinks by 0.01 % of the time", (leadMs) => {
  const clock = new ToldClock();
  const hybrid = new HybridClock(clock, 0);
  hybrid.next();

  clock.wall -= leadMs;
  clock.pass(1_000_000);

  expect(hybrid.versionMs() - clock.wall).toBe(leadMs - 100);
});

test("a pause between the readings of the two clocks leaves no lead", () => {
  const clock = new ToldClock();
  const time = new HybridClock(clock, 0);
  const pausing = (reading: number): number => (clock.pass(20), reading);
  vi.spyOn(clock, "wallMs").mockImplementation(() => pausing(clock.wall));
  vi.spyOn(clock, "monotonicMs").mockImplementation(() => pausing(clock.monotonic));

  time.next();
  vi.restoreAllMocks();

  expect(timestampToMs(time.next())).toBe(clock.wall);
});
