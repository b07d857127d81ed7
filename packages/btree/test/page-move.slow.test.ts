import { expect, test } from "vitest";
import { seeds } from "../../../tools/toolchain/seeds.ts";
import { createRandom } from "@kvs/env";
import { NO_PAGE, PageMiss } from "@kvs/pager/internal";
import { type Cursor } from "../src/cursor.ts";
import { Descent } from "../src/descent.ts";
import { PAGE_MOVE_FRAMES, PageMove } from "../src/page-move.ts";
import { NEWEST_VERSION, Probe } from "../src/probe.ts";
import { MemoryPages } from "./memory-pages.ts";
import { Model, type Row, TestTree, expectSameRows } from "./test-tree.ts";

/**
 * Moves every page of a level that can go lower. A reader reads on before every second one, so that the leaf
 * that it misses moves before it is there. Returns how many moved.
 */
function moveAll(tree: TestTree, level: number, reader?: Reader): number {
  const { pages, state } = tree;
  const move = new PageMove(state, pages, pages);
  const descent = new Descent(state, pages);
  const probe = new Probe().set(new Uint8Array(0), 0, NEWEST_VERSION);
  let moved = 0;
  for (let looked = 0; ; looked++) {
    if (looked % 2 === 0) reader?.readOn();
    move.begin(probe, level);
    if (pages.run(() => move.run()) !== NO_PAGE) moved++;
    descent.probe.copyFrom(probe);
    descent.restart();
    pages.run(() => descent.reachWithFences(level));
    const { high } = descent;
    if (!high.isFinite) return moved;
    probe.set(high.bytes, high.length, high.version);
  }
}

/** Reads a tree from its start, each time until a page is missing. */
class Reader {
  readonly rows: Row[] = [];
  readonly #tree: TestTree;
  readonly #cursor: Cursor;

  constructor(tree: TestTree) {
    this.#tree = tree;
    this.#cursor = tree.cursor(new Uint8Array(0));
  }

  /** Returns whether there may be more. */
  readOn(): boolean {
    const cursor = this.#cursor;
    try {
      let hasNext = this.#tree.pages.run(() => cursor.next());
      for (; hasNext; hasNext = cursor.next()) this.rows.push(this.#tree.rowAt(cursor));
      return false;
    } catch (error) {
      if (error instanceof PageMiss) return true;
      throw error;
    }
  }
}

test("after most rows are gone the tree's pages move down, and are as many as there are places", async () => {
  for (const seed of seeds(6)) {
    const random = createRandom(seed);
    const frames = seed % 2 === 0 ? { frames: PAGE_MOVE_FRAMES + 2 } : {};
    const tree = new TestTree(new MemoryPages({ ...frames, random: random.split("evict") }));
    const model = new Model();
    for (let version = 1; version <= 1500; version++) {
      const row = {
        key: random.fill(new Uint8Array(1 + random.below(12))),
        version,
        value: random.fill(new Uint8Array(200)),
      };
      model.insert(row);
      tree.insert(row.key, version, row.value);
    }
    for (const { key, version } of model.rows.slice()) {
      if (random.chance(0.2)) continue;
      tree.remove(key, version);
      model.remove(key, version);
    }
    const { levels } = await tree.check();
    let moved = 0;
    const reader = new Reader(tree);
    for (let level = levels - 2; level >= 0; level--) moved += moveAll(tree, level, reader);
    while (reader.readOn());

    await tree.check();
    expectSameRows(tree.rows(), model.rows);
    expectSameRows(reader.rows, model.rows);
    const used = tree.pages.usedPages();
    expect(moved).toBeGreaterThan(0);
    expect(used.at(-1)).toBe(used[0]! + used.length - 1); // no hole is left
  }
});

test("a page that has no lower place stays, and so does a root", async () => {
  const tree = new TestTree(new MemoryPages());
  const key = new Uint8Array(8);
  tree.insert(key, 1, new Uint8Array(100));
  const move = new PageMove(tree.state, tree.pages, tree.pages);
  const { minis } = tree.pages;
  move.begin(new Probe().set(key, 8, 1), 0);
  expect(tree.pages.run(() => move.run())).toBe(NO_PAGE);
  expect(tree.pages.minis).toBe(minis);
  for (let at = 0; at < 200; at++) tree.insert(new Uint8Array(8).fill(at), 2, new Uint8Array(100));
  expect(moveAll(tree, 0)).toBe(0);
  await tree.check();
});
