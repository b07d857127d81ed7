import { expect, test } from "vitest";
import { repeats } from "../../../tools/toolchain/seeds.ts";
import { createRandom } from "@kvs/env";
import { NEWEST_VERSION, Probe } from "../src/probe.ts";
import { RangeEstimator } from "../src/range-estimate.ts";
import { MemoryPages } from "./memory-pages.ts";
import { TestTree } from "./test-tree.ts";

function key(number: number): Uint8Array {
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setUint32(0, number);
  return bytes;
}

function estimate(tree: TestTree, from: number, to: number): Promise<number> {
  const estimator = new RangeEstimator(tree.state, tree.pages, tree.pages.attempt);
  const at = (number: number): Probe => new Probe().set(key(number), 8, NEWEST_VERSION);
  return estimator.estimate(at(from), at(to));
}

test("an estimate is near the truth, for ranges of every size, with few frames too", async () => {
  for (const frames of [4, 1000]) {
    const random = createRandom(frames);
    const tree = new TestTree(
      new MemoryPages({ frames, random: random.split("evict"), hasTwins: false }),
    );
    const rows = 20_000;
    const numbers = Array.from({ length: rows }, () => random.nextUint32());
    for (const number of numbers) tree.insert(key(number), 1, random.fill(new Uint8Array(60)));
    const ratios: number[] = [];
    for (let round = 0; round < repeats(60); round++) {
      const from = random.nextUint32() * random.nextFloat();
      const to = from + (2 ** 32 - from) * random.nextFloat();
      const actual = numbers.filter((number) => number >= from && number < to).length;
      const found = await estimate(tree, from, to);
      if (actual < 200) expect(Math.abs(found - actual)).toBeLessThan(100);
      else ratios.push(found / actual);
    }
    ratios.sort((a, b) => a - b);
    expect(ratios.length).toBeGreaterThan(30);
    expect(ratios[Math.floor(ratios.length * 0.1)]).toBeGreaterThan(0.75);
    expect(ratios[Math.floor(ratios.length * 0.9)]).toBeLessThan(1.25);
  }
});

test("a range that crosses from one interior page into the next is estimated like any other", async () => {
  const tree = new TestTree(new MemoryPages({ frames: 4000, hasTwins: false }));
  const [rows, width] = [5000, 200];
  for (let number = 0; number < rows; number++) tree.insert(key(number), 1, new Uint8Array(400));

  const found = [];
  for (let from = 0; from + width <= rows; from += width / 4)
    found.push(await estimate(tree, from, from + width));

  expect(found.filter((count) => Math.abs(count - width) > width / 4)).toEqual([]);
});

test("the short rows next to a range of long rows do not raise its estimate", async () => {
  const tree = new TestTree(new MemoryPages({ frames: 4000, hasTwins: false }));
  const [from, to] = [1000, 4000];
  for (let number = 0; number < 5000; number++)
    tree.insert(key(number), 1, new Uint8Array(number >= from && number < to ? 400 : 0));

  const found = await estimate(tree, from - 20, to + 20);

  expect(Math.abs(found / (to - from) - 1)).toBeLessThan(0.2);
});

test("inside one leaf it is exact, and nothing lies in an empty range", async () => {
  const tree = new TestTree(new MemoryPages());
  expect(await estimate(tree, 0, 100)).toBe(0);
  for (let number = 0; number < 20; number++) tree.insert(key(number), 1, new Uint8Array(10));
  expect(await estimate(tree, 3, 9)).toBe(6);
  expect(await estimate(tree, 9, 9)).toBe(0);
  expect(await estimate(tree, 9, 3)).toBe(0);
});

test("a tree that grows and shrinks meanwhile is estimated, however rough", async () => {
  const tree = new TestTree(new MemoryPages());
  const rows = 3000;
  let isFull = false;
  const toggle = (): void => {
    isFull = !isFull;
    for (let number = 0; number < rows; number++) {
      if (isFull) tree.insert(key(number), 1, new Uint8Array(100));
      else tree.remove(key(number), 1);
    }
  };
  // How many attempts the tree stays as it is.
  for (let attempts = 1; attempts < 24; attempts++) {
    let left = attempts;
    const estimator = new RangeEstimator(tree.state, tree.pages, (body) => {
      if (left-- === 0) toggle();
      return tree.pages.attempt(body);
    });
    const at = (number: number): Probe => new Probe().set(key(number), 8, NEWEST_VERSION);
    const found = await estimator.estimate(at(10), at(rows - 10));
    expect(found).toBeGreaterThanOrEqual(0);
    expect(Number.isSafeInteger(found)).toBe(true);
  }
});
