import { describe, expect, test } from "vitest";
import { type Fork, judgeFork } from "../src/everything/fork.ts";
import { type Sample, judgeLevels } from "../src/everything/levels.ts";

const MIB = 2 ** 20;
const STEADY: Sample = {
  liveBytes: 40 * MIB,
  residentBytes: 150 * MIB,
  descriptors: 30,
  diskBytes: 20 * MIB,
};

/** The figures that have not levelled, if one of them is so much above its steady value in each round. */
function risingOf(figure: keyof Sample, extra: (round: number) => number, rounds = 60): string[] {
  const samples = Array.from({ length: rounds }, (_, at) => ({
    ...STEADY,
    [figure]: STEADY[figure] + extra(at),
  }));
  return judgeLevels(samples).flatMap(({ hasLevelled, text }) => (hasLevelled ? [] : [text]));
}

describe("the levels of a server", () => {
  test.each([
    ["liveBytes", MIB / 2, "live 51.0 → 58.5 → 66.0 MiB"],
    ["residentBytes", 2 * MIB, "resident 194.0 → 224.0 → 254.0 MiB"],
    ["descriptors", 1, "descriptors 52 → 67 → 82"],
    ["diskBytes", MIB, "disk 42.0 → 57.0 → 72.0 MiB"],
  ] as const)("a steady leak of %s is found", (figure, step, text) => {
    expect(risingOf(figure, (round) => round * step)).toEqual([text]);
  });

  test("a cache that fills, a log that is truncated in turns and a last peak are no leaks", () => {
    expect(risingOf("liveBytes", (round) => Math.min(round, 20) * 5 * MIB)).toEqual([]);
    expect(risingOf("diskBytes", (round) => (round % 7) * 10 * MIB)).toEqual([]);
    expect(risingOf("descriptors", (round) => (round === 59 ? 500 : 0))).toEqual([]);
  });

  test("a step within the allowance is no leak, but a larger one is", () => {
    expect(risingOf("liveBytes", (round) => (round < 45 ? 0 : 8 * MIB))).toEqual([]);
    expect(risingOf("liveBytes", (round) => (round < 45 ? 0 : 9 * MIB))).toHaveLength(1);
  });

  test("too few samples are no success", () => {
    expect(risingOf("liveBytes", () => 0, 7)).toEqual(["only 7 samples"]);
  });
});

function versions(byKey: Record<string, number>): Map<string, number> {
  return new Map(Object.entries(byKey));
}

describe("a forced promotion", () => {
  const fork: Fork = {
    forkVersion: 20,
    reportedVersion: 10,
    acknowledged: versions({ a: 20, b: 21 }),
    kept: versions({ a: 20 }),
    exported: versions({ b: 21, unanswered: 22 }),
  };

  test("may lose the writes after its fork", () => {
    expect(judgeFork(fork)).toEqual([]);
  });

  test.each<[string, Partial<Fork>]>([
    ["the standby had version 21", { reportedVersion: 21 }],
    ["the new primary lacks a", { kept: versions({}) }],
    ["the new primary has b", { kept: versions({ a: 20, b: 21 }) }],
    ["the export lacks b", { exported: versions({}) }],
    ["the export has a", { exported: versions({ a: 20, b: 21 }) }],
    ["no write has diverged", { acknowledged: versions({ a: 20 }) }],
  ])("fails if %s", (problem, change) => {
    expect(judgeFork({ ...fork, ...change })).toEqual([expect.stringContaining(problem)]);
  });
});
