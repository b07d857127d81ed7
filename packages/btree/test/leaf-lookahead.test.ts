import { expect, test } from "vitest";
import { type PageId, PageView } from "@kvs/pager";
import { Descent } from "../src/descent.ts";
import { LOOKAHEAD_ROWS, LeafLookahead } from "../src/leaf-lookahead.ts";
import { LEVEL_OFFSET, TREE_ID_OFFSET } from "../src/tree-page.ts";
import { MemoryPages } from "./memory-pages.ts";
import { TestTree, utf8 } from "./test-tree.ts";

const VALUE = utf8("x".repeat(900));
const VERSION = 9;
const SCATTERED = Array.from({ length: LOOKAHEAD_ROWS }, (_, at) => keyOf(9000 * at + 50));

function keyOf(number: number): Uint8Array {
  return utf8(`key ${String(number).padStart(6, "0")}`);
}

/** Three levels, with the keys 0, 100, 200, … */
function tallTree(): TestTree {
  const tree = new TestTree(new MemoryPages({ hasTwins: false }));
  for (let at = 0; at < 1500; at++) tree.insert(keyOf(100 * at), 1, VALUE);
  return tree;
}

function lookAhead(tree: TestTree, keys: Uint8Array[]): LeafLookahead {
  const lookahead = new LeafLookahead({ peek: (id, view) => tree.pages.fetch(id, view) >= 0 });
  for (const key of keys) lookahead.add(key, 0, key.length, VERSION);
  lookahead.find(tree.state);
  return lookahead;
}

/** The pages that a descent to the key's leaf reads. */
function wayTo(tree: TestTree, key: Uint8Array, lookahead?: LeafLookahead): PageId[] {
  const way: PageId[] = [];
  const descent = new Descent(tree.state, tree.pages);
  descent.probe.set(key, key.length, VERSION);
  lookahead?.lead(descent);
  tree.pages.onFetch = (id) => void way.push(id);
  try {
    descent.reach(0);
  } finally {
    tree.pages.onFetch = () => undefined;
  }
  return way;
}

test("a program that looks ahead still finds the leaf of each row", () => {
  const tree = tallTree();

  const lookahead = lookAhead(tree, SCATTERED);

  for (const key of SCATTERED) expect(wayTo(tree, key, lookahead)).toEqual(wayTo(tree, key));
});

test.each([
  ["level", 1, LEVEL_OFFSET],
  ["level", 2, LEVEL_OFFSET],
  ["tree", 1, TREE_ID_OFFSET],
  ["tree", 2, TREE_ID_OFFSET],
])("the descent reports a page of another %s, %i below the root", (_, depth, offset) => {
  const tree = tallTree();
  const view = new PageView();
  tree.pages.fetch(wayTo(tree, SCATTERED[0]!)[depth]!, view);
  view.u8[view.base + offset]!++;

  const lookahead = lookAhead(tree, SCATTERED);

  expect(() => wayTo(tree, SCATTERED[0]!, lookahead)).toThrow(
    expect.objectContaining({ code: "BTREE_DAMAGED_PAGE" }),
  );
});
