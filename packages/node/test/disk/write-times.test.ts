import { expect, test } from "vitest";
import { WriteTimes } from "../../src/disk/write-times.ts";

function timesAfter(...ms: number[]): WriteTimes {
  const times = new WriteTimes();
  for (const time of ms) times.note(time, 100);
  return times;
}

const SHORT = Array.from({ length: 16 }, () => 0.1);

test("a write may block once the disk was quick for a while", () => {
  expect(timesAfter().mayBlock(100)).toBe(false);
  expect(timesAfter(...SHORT.slice(1)).mayBlock(100)).toBe(false);
  expect(timesAfter(...SHORT).mayBlock(100)).toBe(true);
});

test("after it has hung, the disk has to be quick again for a while", () => {
  expect(timesAfter(...SHORT, 5000).mayBlock(100)).toBe(false);
  expect(timesAfter(...SHORT, 5000, ...SHORT.slice(1)).mayBlock(100)).toBe(false);
  expect(timesAfter(...SHORT, 5000, ...SHORT).mayBlock(100)).toBe(true);
});

test("a short delay costs a write for each of its milliseconds, and delays add up", () => {
  expect(timesAfter(...SHORT, 2.5, 0.1, 0.1).mayBlock(100)).toBe(false);
  expect(timesAfter(...SHORT, 2.5, 0.1, 0.1, 0.1).mayBlock(100)).toBe(true);
  expect(timesAfter(...SHORT, 2.5, 0.1, 2.5, 0.1, 0.1, 0.1).mayBlock(100)).toBe(false);
});

test("the bytes of all writes are counted", () => {
  expect(timesAfter(0.1, 5, 0.1).writtenBytes).toBe(300);
});

test.each([
  { bytes: 100, ms: 0.001, bytesMax: 65_536 },
  { bytes: 100_000, ms: 0.5, bytesMax: 200_000 },
  { bytes: 100_000, ms: 0, bytesMax: 262_144 },
  { bytes: 100_000, ms: 20, bytesMax: 65_536 },
])("after $bytes bytes in $ms ms, up to $bytesMax bytes may block", ({ bytes, ms, bytesMax }) => {
  const times = new WriteTimes();

  times.note(ms, bytes);
  for (const time of SHORT) times.note(time, 100);

  expect([times.mayBlock(bytesMax), times.mayBlock(bytesMax + 1)]).toEqual([true, false]);
});
