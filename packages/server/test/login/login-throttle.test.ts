import { type Clock } from "@kvs/env";
import { expect, test } from "vitest";
import { LoginThrottle, throttledSubject } from "../../src/login/login-throttle.ts";

function newThrottle(): { throttle: LoginThrottle; pass: (ms: number) => void } {
  let nowMs = 0;
  const throttle = new LoginThrottle({ monotonicMs: () => nowMs } as Clock);
  return { throttle, pass: (ms) => (nowMs += ms) };
}

/** Guesses as often as the throttle lets it, up to `count` times. Returns how often. */
function guess(
  throttle: LoginThrottle,
  count: number,
  who: (at: number) => [string, string],
): number {
  let judged = 0;
  for (let at = 0; at < count; at++) {
    if (throttle.waitMs(...who(at)) > 0) continue;
    throttle.failed(...who(at));
    judged++;
  }
  return judged;
}

test("an address has ten guesses at a name, then one in three seconds", () => {
  const { throttle, pass } = newThrottle();

  expect(guess(throttle, 50, () => ["10.0.0.1", "ann"])).toBe(10);
  pass(6000);
  throttle.succeeded("10.0.0.1", "ann");
  expect(guess(throttle, 50, () => ["10.0.0.1", "ann"])).toBe(2);
});

test("an address has a hundred guesses at all names, which do not stop those who have logged in there", () => {
  const { throttle } = newThrottle();
  throttle.succeeded("10.0.0.1", "ann");

  expect(guess(throttle, 500, (at) => ["10.0.0.1", `user${at}`])).toBe(100);
  expect([throttle.waitMs("10.0.0.1", "ann"), throttle.waitMs("10.0.0.1", "bob")]).toEqual([
    0, 100,
  ]);
});

test("when many addresses guess at one name each gets one guess, and the user still logs in", () => {
  const { throttle, pass } = newThrottle();

  guess(throttle, 30, (at) => [`10.0.0.${at}`, "ann"]);

  expect(guess(throttle, 50, () => ["10.0.1.1", "ann"])).toBe(1);
  expect(throttle.waitMs("10.0.2.1", "ann")).toBe(0);
  pass(63_000);
  expect(throttle.waitMs("10.0.1.1", "ann")).toBe(0);
});

test("the addresses of one IPv6 network, and the forms of one name, share their guesses", () => {
  const { throttle } = newThrottle();
  const names = ["zo\u00E9", "zoe\u0301"];

  expect(guess(throttle, 50, (at) => [`2001:db8::${at + 1}`, names[at % 2]!])).toBe(10);
  expect(throttle.waitMs("2001:db8:0:1::1", names[0])).toBe(0);
});

test("the oldest debt is forgotten after ten thousand others", () => {
  const { throttle } = newThrottle();
  guess(throttle, 10, () => ["first", "ann"]);

  guess(throttle, 9999, (at) => [`host${at}`, `user${at}`]);
  expect(throttle.waitMs("first", "ann")).toBe(3000);
  throttle.failed("last", "bob");
  expect(throttle.waitMs("first", "ann")).toBe(0);
});

test("the subjects of JWTs do not make the throttle forget a user who has logged in", () => {
  const { throttle } = newThrottle();
  throttle.succeeded("10.0.0.1", "ann");

  for (let at = 0; at <= 10_000; at++) throttle.succeeded("10.0.0.1", throttledSubject(`${at}`));
  guess(throttle, 500, (at) => ["10.0.0.1", `user${at}`]);

  const names = ["ann", throttledSubject("10000"), throttledSubject("0")];
  expect(names.map((name) => throttle.waitMs("10.0.0.1", name))).toEqual([0, 0, 100]);
});
