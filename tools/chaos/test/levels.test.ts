import { expect, test } from "vitest";
import { type Sample, judgeLevels } from "../src/everything/levels.ts";

const MIB = 2 ** 20;
const STEADY: Sample = {
  liveBytes: 100 * MIB,
  residentBytes: 200 * MIB,
  descriptors: 40,
  diskBytes: 20 * MIB,
};

function unlevelled(figure: keyof Sample, extraAt: (round: number) => number): string[] {
  const samples = Array.from({ length: 80 }, (_, round) => ({
    ...STEADY,
    [figure]: STEADY[figure] + extraAt(round),
  }));
  return judgeLevels(samples).flatMap(({ hasLevelled, text }) =>
    hasLevelled ? [] : text.split(" ")[0]!,
  );
}

test.each([
  ["liveBytes", MIB / 4, "live"],
  ["residentBytes", MIB, "resident"],
  ["descriptors", 0.25, "descriptors"],
  ["diskBytes", MIB / 2, "disk"],
] as const)("a leak of %s is found, also if it shows as one step", (figure, perRound, name) => {
  expect(unlevelled(figure, (round) => round * perRound)).toEqual([name]);
  expect(unlevelled(figure, (round) => (round < 60 ? 0 : 40 * perRound))).toEqual([name]);
});

test("a cache that fills early, and a log that is cut again and again, are no leaks", () => {
  expect(unlevelled("liveBytes", (round) => Math.min(round, 20) * 5 * MIB)).toEqual([]);
  expect(unlevelled("diskBytes", (round) => (round % 7) * 8 * MIB)).toEqual([]);
});
