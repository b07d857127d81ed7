import { expect, onTestFinished, test, vi } from "vitest";
import { fillWithZeros } from "../../src/disk/zero-fill.ts";

const KIB = 1024;

/** The calls for so many KiB: the KiB of each write, and "sync". */
async function callsFor(kib: number, { writeMs = 0, loggedKib = 0, writtenMax = Infinity }) {
  const calls: (number | "sync")[] = [];
  let nowMs = 0;
  let end = 7;
  const clock = vi.spyOn(performance, "now").mockImplementation(() => nowMs);
  onTestFinished(() => clock.mockRestore());
  const write = async (zeros: Uint8Array, position: number) => {
    const count = Math.min(zeros.length, writtenMax);
    expect(position).toBe(end);
    calls.push(count / KIB);
    end += count;
    nowMs += writeMs;
    return count;
  };
  const sync = async () => void calls.push("sync");
  const loggedBytes = () => calls.length * loggedKib * KIB;
  await fillWithZeros({ write, sync, loggedBytes }, end, end + kib * KIB);
  return calls;
}

test("zeros go in writes of 128 KiB, with a sync after 2 MiB and at the end", async () => {
  const first = Array.from({ length: 16 }, () => 128);

  expect(await callsFor(2200, { writeMs: 0.1, loggedKib: 16 })).toEqual([
    ...first,
    "sync",
    128,
    24,
    "sync",
  ]);
});

test("writes grow with the turns that they wait for, up to 2 MiB", async () => {
  expect(await callsFor(2048, { writeMs: 5 })).toEqual([128, 640, 640, 640, "sync"]);
  expect(await callsFor(4097, { writeMs: 900 })).toEqual([
    128,
    1920,
    "sync",
    2048,
    "sync",
    1,
    "sync",
  ]);
});

test("writes stay ahead of a busy log", async () => {
  expect(await callsFor(2048, { loggedKib: 128 })).toEqual([128, 1024, 896, "sync"]);
});

test("a write that is cut short is continued", async () => {
  expect(await callsFor(250, { writtenMax: 100 * KIB })).toEqual([100, 100, 50, "sync"]);
});
