import { expect, test } from "vitest";
import { ConflictWindow } from "../../src/isolation/conflict-window.ts";
import { type LockKeyRange, lockKeyOf } from "../../src/isolation/lock-key.ts";
import { ReadSet } from "../../src/isolation/read-set.ts";
import { bytes } from "../fixture.ts";

const nameOf = (tree: number, key: string): string => lockKeyOf(tree, bytes(key));

/** What of these keys a set of two trees counts as read, each written alone. */
function changesSeen(pointsMax: number): string[] {
  const reads = new ReadSet(pointsMax);
  for (const key of ["b", "f", "d"]) reads.addPoint(nameOf(2, key));
  reads.addPoint(nameOf(3, "x"));
  const seen = [];
  for (const [tree, key] of [
    [2, "a"],
    [2, "b"],
    [2, "c"],
    [2, "f"],
    [2, "g"],
    [3, "c"],
    [3, "x"],
  ] as const) {
    const window = new ConflictWindow();
    window.settle(window.note([nameOf(tree, key)]), 10);
    if (reads.firstChange(window, 5) !== undefined) seen.push(`${tree} ${key}`);
    expect(reads.firstChange(window, 10)).toBeUndefined();
  }
  return seen;
}

test("a change of what was read is seen, and no other", () => {
  expect(changesSeen(4)).toEqual(["2 b", "2 f", "3 x"]);
});

test("beyond the number of keys that are remembered, each tree has one range from the first to the last", () => {
  expect(changesSeen(3)).toEqual(["2 b", "2 c", "2 f", "3 x"]);
});

function rangeOf(from: string, to?: string): LockKeyRange {
  return { tree: 2, from: nameOf(2, from), to: to === undefined ? undefined : nameOf(2, to) };
}

function readAll(ranges: readonly LockKeyRange[]): ReadSet {
  const reads = new ReadSet();
  for (const range of ranges) reads.closeRange(reads.openRange({ ...range }));
  return reads;
}

test("ranges that are merged have no end if one of them had none", () => {
  const ranges = [rangeOf("m"), rangeOf("a", "c")];

  expect(readAll(ranges).footprint(0).ranges).toEqual([rangeOf("a")]);
  expect(readAll(ranges.toReversed()).footprint(0).ranges).toEqual([rangeOf("a")]);
});

test("a thousand ranges are remembered one by one, and more are merged", () => {
  const ranges = Array.from({ length: 1000 }, (_, at) => rangeOf(`k${at}`, `k${at}!`));

  expect(readAll(ranges).footprint(Infinity).ranges).toHaveLength(1000);
  expect(readAll([...ranges, rangeOf("x", "y")]).footprint(Infinity).ranges).toEqual([
    rangeOf("k0", "y"),
  ]);
});

test("a footprint is exact while its names fit, and else spans all that was read", () => {
  const reads = readAll([rangeOf("a", "c")]);
  reads.openRange(rangeOf("e", "g"));
  reads.addPoint(nameOf(2, "x"));
  const nameBytes = 5 * nameOf(2, "x").length;

  expect(reads.footprint(nameBytes)).toEqual({
    points: [nameOf(2, "x")],
    ranges: [rangeOf("a", "c"), rangeOf("e", "g")],
  });
  expect(reads.footprint(nameBytes - 1)).toEqual({ points: [], ranges: [rangeOf("a", "x\0")] });
});

test("a footprint keeps the keys of different numbers apart, unless these are very many", () => {
  const rangeCountOf = (numbers: number): number => {
    const reads = new ReadSet();
    for (let number = 0; number < numbers; number++) {
      for (const last of [1, 2])
        reads.addPoint(lockKeyOf(2, Uint8Array.of(0, 0, number >> 8, number, last)));
    }
    return reads.footprint(0).ranges.length;
  };

  expect([3, 256, 257].map(rangeCountOf)).toEqual([3, 256, 1]);
});
