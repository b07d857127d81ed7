import { expect, test } from "vitest";
import { Backoff, backoffDelayMs } from "../src/backoff.ts";

const LIMITS = { firstMs: 20, maxMs: 100 };

test("Backoff.next doubles the delay from the first one up to the limit, and reset starts again", () => {
  const backoff = new Backoff(LIMITS);

  const delays = Array.from({ length: 5 }, () => backoff.next());
  backoff.reset();

  expect(delays).toEqual([20, 40, 80, 100, 100]);
  expect([backoff.delayMs, backoff.next(), backoff.delayMs]).toEqual([20, 20, 40]);
});

test("Backoff.next keeps a delay that grew under a higher limit, and does not double it", () => {
  const backoff = new Backoff(LIMITS);

  const delays = Array.from({ length: 5 }, () => backoff.next(300));

  expect(delays).toEqual([20, 40, 80, 160, 300]);
  expect([backoff.next(), backoff.next()]).toEqual([300, 300]);
});

test("backoffDelayMs gives the delays of a Backoff, and a finite delay after any number of failures", () => {
  const delays = [1, 2, 3, 4, 5000].map((failures) => backoffDelayMs(LIMITS, failures));

  expect(delays).toEqual([20, 40, 80, 100, 100]);
  expect(backoffDelayMs({ firstMs: 0, maxMs: 100 }, 5000)).toBe(0);
});
