import { pageIdOf } from "@kvs/pager/internal";
import { expect, test } from "vitest";
import { NEWEST_VERSION } from "../src/probe.ts";
import { COUNT_OFFSET, setNextPage } from "../src/tree-page.ts";
import { MemoryPages } from "./memory-pages.ts";
import { TestTree, utf8 } from "./test-tree.ts";

const ROWS = 500;
const keyAt = (at: number): Uint8Array => utf8(`key ${1000 + at}`);

/** A tree whose last leaf links to the leaf of this row. */
function treeWithCircle(row: number, emptiesLast = false): TestTree {
  const tree = new TestTree(new MemoryPages());
  for (let at = 0; at < ROWS; at++) tree.insert(keyAt(at), 1, utf8("x".repeat(80)));
  const [target, last] = [row, ROWS - 1].map((at) => {
    const cursor = tree.cursor(keyAt(at));
    cursor.next();
    return pageIdOf(cursor.view);
  });
  tree.pages.damage(last!, (view) => {
    setNextPage(view, target!);
    if (emptiesLast) view.u16[(view.base + COUNT_OFFSET) >>> 1] = 0;
  });
  return tree;
}

test.each([0, 300, ROWS - 1])(
  "a cursor ends with an error if the last leaf links back to row %i",
  (row) => {
    const cursor = treeWithCircle(row).cursor(new Uint8Array(0));

    const walk = (): void => {
      for (let rows = 0; rows < 4 * ROWS; rows++) cursor.next();
    };

    expect(walk).toThrow("form a cycle");
  },
);

test("a search ends with an error at an empty leaf that links to itself", () => {
  const tree = treeWithCircle(ROWS - 1, true);

  expect(() => tree.findFast(keyAt(ROWS - 1), NEWEST_VERSION)).toThrow("form a cycle");
});
