import { expect, test } from "vitest";
import { PageView } from "@kvs/pager";
import { describePage } from "../src/inspect.ts";
import { MemoryPages } from "./memory-pages.ts";
import { TestTree, utf8 } from "./test-tree.ts";

test("a leaf as text", () => {
  const tree = new TestTree(new MemoryPages());
  tree.insert(utf8("deleted"), 9, undefined);
  tree.insert(utf8("key"), 2, utf8("text"));
  tree.insert(Uint8Array.of(0, 0xff), 1, utf8('a "quoted" word'));
  tree.insert(utf8("long"), 3, new Uint8Array(5000));
  tree.insert(utf8("long text"), 3, utf8("x".repeat(100)));

  expect(describePage(PageView.of(tree.pages.bytesOf(tree.state.rootId)))).toMatchInlineSnapshot(`
    "page 3 (leaf): tree 7, 5 entries, prefix "", 3778 bytes free, 0 of them garbage, the last of its level
      0x00ff @1 = 0x61202271756f7465642220776f7264
      "deleted" @9 = deleted
      "key" @2 = "text"
      "long" @3 = 5000 bytes in pages 4+2
      "long text" @3 = "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx"… (100 bytes)"
  `);
});

test("an interior page lists its children, with a version where a key spans pages", () => {
  const tree = new TestTree(new MemoryPages());
  for (let at = 0; at < 7; at++) tree.insert(utf8(`key ${at}`), 1, utf8("x".repeat(900)));
  for (let version = 2; version < 9; version++) {
    tree.insert(utf8("key 3"), version, utf8("y".repeat(900)));
  }

  expect(describePage(PageView.of(tree.pages.bytesOf(tree.state.rootId)))).toMatchInlineSnapshot(`
    "page 3 (interior, level 1): tree 7, 5 entries, prefix "", 3929 bytes free, 0 of them garbage, the last of its level
      -> page 4
      "key 2" -> page 6
      "key 3" -> page 7
      "key 3" @4 -> page 9
      "key 3" @2 -> page 8
      "key 4" -> page 5"
  `);
});
