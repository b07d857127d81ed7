import { expect, test } from "vitest";
import { type Random, createRandom, pick } from "@kvs/env";
import { type PageId, PageView } from "@kvs/pager";
import { ChildFinder } from "../src/child-finder.ts";
import { Probe } from "../src/probe.ts";
import { findChild } from "../src/search.ts";
import { childAt, entryCount, setChildAt } from "../src/tree-page.ts";
import { MemoryPages } from "./memory-pages.ts";
import { TestTree, utf8 } from "./test-tree.ts";

/** More than it takes for a page to get its directory. */
const SEARCHES = 300;
const VALUE = utf8("x".repeat(900));

/** Few different bytes, zero among them, so that keys tie in their heads, and end within them. */
function drawKey(random: Random, start: string): Uint8Array {
  const tail = Array.from({ length: random.below(10) }, () => pick(random, [0, 1, 255]));
  return Uint8Array.of(...utf8(start), ...tail);
}

function copyOfRoot(tree: TestTree): PageView {
  const view = new PageView();
  tree.pages.run(() => tree.pages.fetch(tree.state.rootId, view));
  return PageView.of(view.u8.slice(view.base, view.base + 4096));
}

function numberedKey(number: number): Uint8Array {
  return utf8(`key ${String(number).padStart(5, "0")}`);
}

/** Keys 0, 100, 200, … under a root that has its directory. */
function searchedTree(): TestTree {
  const tree = new TestTree(new MemoryPages());
  for (let at = 0; at < 100; at++) tree.insert(numberedKey(100 * at), 1, VALUE);
  for (let at = 0; at < SEARCHES; at++) tree.findFast(numberedKey(0), 1);
  return tree;
}

test.each(["", "a", "abc", "abcd", "a long shared start"])(
  "a directory names the child that the page names, for keys that begin with '%s' or not",
  (start) => {
    const random = createRandom(start.length + 1);
    const tree = new TestTree(new MemoryPages());
    for (let version = 1; version <= 200; version++) {
      tree.insert(drawKey(random, start), version, VALUE);
    }
    const root = copyOfRoot(tree);
    const finder = new ChildFinder();
    const probe = new Probe();
    const starts = [start, start, start, start.slice(0, -1), `${start.slice(0, -1)}z`];

    const wrong = Array.from({ length: 10 * SEARCHES }, () =>
      drawKey(random, pick(random, starts)),
    ).filter((key) => {
      probe.set(key, key.length, random.below(200));
      const expected = childAt(root, findChild(root, probe));
      return finder.find(tree.state.rootId, root, probe, 0) !== expected;
    });

    expect(entryCount(root)).toBeGreaterThan(32);
    expect(wrong).toEqual([]);
  },
);

test("a directory answers until the structure changes, unless that is a split under another page", () => {
  const root = copyOfRoot(searchedTree());
  const [id, other, moved] = [5, 6, 777] as PageId[] as [PageId, PageId, PageId];
  const probe = new Probe().set(numberedKey(1), 9, 1);
  const first = childAt(root, -1);
  const childAfter = (version: number, splitUnder?: PageId): PageId => {
    const finder = new ChildFinder();
    setChildAt(root, -1, first);
    for (let at = 0; at < SEARCHES; at++) finder.find(id, root, probe, 0);
    setChildAt(root, -1, moved);
    if (splitUnder !== undefined) finder.noteSplit(splitUnder, version);
    return finder.find(id, root, probe, version);
  };

  expect([childAfter(0), childAfter(1, other)]).toEqual([first, first]);
  expect([childAfter(1), childAfter(1, id), childAfter(2, other)]).toEqual([moved, moved, moved]);
});

test("rows are found after leaves under a directory were split", () => {
  const tree = searchedTree();
  const keys = Array.from({ length: 40 }, (_, at) => numberedKey(5001 + at));

  for (const key of keys) tree.insert(key, 2, VALUE);

  expect(keys.map((key) => tree.findFast(key, 2))).toEqual(keys.map(() => 2));
  expect(keys.map((key) => tree.find(key, 2)?.version)).toEqual(keys.map(() => 2));
});

test("rows are found after leaves under a directory were merged", () => {
  const tree = searchedTree();
  const keys = Array.from({ length: 100 }, (_, at) => numberedKey(100 * at));

  for (const key of keys.slice(20, 60)) tree.remove(key, 1);

  const expected = keys.map((_, at) => (at >= 20 && at < 60 ? undefined : 1));
  expect(keys.map((key) => tree.findFast(key, 1))).toEqual(expected);
});
