import { expect, test } from "vitest";
import { describeNewExpiry, readExpiry } from "../src/pages/data/key-expiry.ts";

test.each([
  ["10", 10_000],
  [" 0.5 ", 500],
  ["7 days", 604_800_000],
])("the expiry %j is %i ms", (text, ttlMs) => {
  expect(readExpiry({ mode: "after", text })).toEqual({ ttlMs });
});

test.each(["10-", "1e", "0", "-5", "", "1.2.3"])("the expiry %j is refused", (text) => {
  expect(() => readExpiry({ mode: "after", text })).toThrow("must be a positive number of seconds");
});

test("the review says whether an expiry stays, also for a key that has expired during the edit", () => {
  const base = { value: 1, version: 1, expiresAtMs: 1e12 };

  expect(describeNewExpiry({ mode: "keep", text: "" }, base)).toContain("will still expire");
  expect(describeNewExpiry({ mode: "never", text: "" }, base)).toContain("is removed");
  expect(describeNewExpiry({ mode: "keep", text: "" }, undefined)).toContain("never expire");
});
