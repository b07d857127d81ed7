import { expect, test } from "vitest";
import { Bucket, RESTING_MAX, UsageTable } from "../../src/base/usage.ts";

test("a bucket holds one second's worth, however long it has rested", () => {
  const bucket = new Bucket();
  bucket.take(1, 10, 0);

  bucket.take(9, 10, 60_000);
  const last = bucket.waitMs(10, 60_000);
  bucket.take(1, 10, 60_000);

  expect([last, bucket.waitMs(10, 60_000), bucket.waitMs(10, 60_100)]).toEqual([0, 100, 0]);
});

test("what was within a higher limit is no debt under a lower one", () => {
  const bucket = new Bucket();

  bucket.take(1_000_000, 1_000_000, 0);

  expect(bucket.waitMs(10, 0)).toBeCloseTo(100);
});

test("a debt outlives its connections, in a table of bounded size", () => {
  const table = new UsageTable();
  const held = table.enter("held");

  for (let at = 0; at < RESTING_MAX + 10; at++) {
    table.enter(`caller ${at}`).bytes.take(5000, 1000, 0);
    table.leave(`caller ${at}`, 0);
  }

  expect(table.size).toBe(RESTING_MAX + 1);
  expect(table.enter("held")).toBe(held);
  expect(table.enter("caller 9").bytes.waitMs(1000, 0)).toBe(0);
  expect(table.enter("caller 10").bytes.waitMs(1000, 0)).toBe(4001);
});
