import { type Random, createRandom, pick } from "@kvs/env/internal";
import { expect, test } from "vitest";
import { seeds } from "../../../tools/toolchain/seeds.ts";
import { PrefixRemoval } from "../src/prefix-removal.ts";
import { NEWEST_VERSION, Probe } from "../src/probe.ts";
import { TreeFill } from "../src/tree-fill.ts";
import { MemoryPages } from "./memory-pages.ts";
import { Model, TestTree, expectSameRows } from "./test-tree.ts";

const [BEFORE, FIRST, SECOND, AFTER] = [1, 2, 3, 4];
/** Inline; with a piece of a third, of a half and of another length; and with pages. */
const LENGTHS = [20, 1400, 1400, 1400, 2100, 2100, 5200, 9000];

function keyIn(space: number, number: number): Uint8Array {
  return Uint8Array.of(0, 0, 0, space, ...Buffer.from(`${number}`.padStart(300, "~")));
}

function removalOf({ state, pages }: TestTree, space: number, orphansMax: number): PrefixRemoval {
  return new PrefixRemoval(state, pages, pages, {
    prefix: Uint8Array.of(0, 0, 0, space),
    orphansMax,
  });
}

/** Takes a step, and those that must follow it without a pause. Returns whether it is done. */
function stepToPause({ pages }: TestTree, removal: PrefixRemoval): boolean {
  for (;;) {
    if (pages.run(() => removal.step())) return true;
    if (removal.mayPause) return false;
  }
}

function fillAndVacuum(tree: TestTree): void {
  const fill = new TreeFill(tree.state, tree.pages, tree.pages);
  fill.begin(new Probe().set(new Uint8Array(0), 0, NEWEST_VERSION));
  while (!tree.pages.run(() => fill.step()));
  tree.vacuumAll(NEWEST_VERSION);
}

function drawValue(random: Random): Uint8Array {
  return new Uint8Array(pick(random, LENGTHS)).fill(random.below(256));
}

test("two removals keep every page owned, although they start over and the tree changes", async () => {
  for (const seed of seeds(3)) {
    const random = createRandom(seed);
    const pickRegion = (): number => random.below(2);
    const pages = new MemoryPages({ frames: 4, random, regions: 2, pickRegion });
    const tree = new TestTree(pages, { hasTails: true });
    const kept = new Model();
    let version = 0;
    const insert = (space: number): void => {
      const key = keyIn(space, (++version * 7919) % 10_007);
      const value = drawValue(random);
      tree.insert(key, version, value);
      if (space === BEFORE || space === AFTER) kept.insert({ key, version, value });
    };
    for (let count = 0; count < 160; count++)
      insert(pick(random, [BEFORE, FIRST, FIRST, FIRST, SECOND, SECOND, SECOND, AFTER]));
    const orphansMax = seed % 2 === 0 ? 20 : Infinity;
    const removals = new Map([FIRST, SECOND].map((at) => [at, removalOf(tree, at, orphansMax)]));

    while (removals.size > 0) {
      const [space, removal] = pick(random, [...removals]);
      if (stepToPause(tree, removal)) removals.delete(space);
      else if (random.chance(0.05)) removals.set(space, removalOf(tree, space, orphansMax));
      if (random.chance(0.1)) insert(pick(random, [BEFORE, AFTER]));
      if (random.chance(0.03)) fillAndVacuum(tree);
      if (random.chance(0.2)) await tree.check();
    }

    await tree.check();
    expectSameRows(tree.rows(), kept.rows);
    expect(pages.pagesChangedMax).toBeLessThanOrEqual(4);
  }
});

test("a vacuum removes no orphan list, although one key has filled all leaves", async () => {
  const tree = new TestTree(new MemoryPages({ frames: 4, isFragmented: true }), { hasTails: true });
  const value = new Uint8Array(7 * 4032 + 2900); // seven extents and a piece
  for (let version = 1; version <= 80; version++)
    tree.insert(Uint8Array.of(0, 0, 0, FIRST), version, value);
  const { leaves } = await tree.check();
  const removal = removalOf(tree, FIRST, Infinity);

  for (let step = 0; step < 0.8 * leaves; step++) stepToPause(tree, removal);
  fillAndVacuum(tree);
  while (!stepToPause(tree, removal));

  expect(await tree.check()).toMatchObject({ rows: 0, runs: [] });
});
