import { expect, test } from "vitest";
import { WriteTimes } from "../src/write-times.ts";

function timesAfter(...ms: number[]): WriteTimes {
  const times = new WriteTimes();
  for (const time of ms) times.note(time);
  return times;
}

const SHORT = Array.from({ length: 16 }, () => 0.1);

test("a write may block once the disk was quick for a while", () => {
  expect(timesAfter().mayBlock(100)).toBe(false);
  expect(timesAfter(...SHORT.slice(1)).mayBlock(100)).toBe(false);
  expect(timesAfter(...SHORT).mayBlock(100)).toBe(true);
});

test("after a slow write the disk has to be quick again for a while", () => {
  expect(timesAfter(...SHORT, 5).mayBlock(100)).toBe(false);
  expect(timesAfter(...SHORT, 5, ...SHORT.slice(1)).mayBlock(100)).toBe(false);
  expect(timesAfter(...SHORT, 5, ...SHORT).mayBlock(100)).toBe(true);
});

test("a long write never blocks", () => {
  expect(timesAfter(...SHORT).mayBlock(262_144)).toBe(true);
  expect(timesAfter(...SHORT).mayBlock(262_145)).toBe(false);
});
