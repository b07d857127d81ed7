import { expect, test } from "vitest";
import { checkManualSize } from "../src/check-manual-size.ts";
import { shown, treeOf } from "./tree.ts";

/** `wc -w` counts 10 words in the Markdown under docs/. */
const TREE = treeOf({
  "docs/README.md": "# The  manual\n\n| a-b |\t→\n",
  "docs/empty.md": "",
  "docs/operating/page.md": "```\nkvsctl\n```",
  "docs/openapi.json": "not Markdown",
  "README.md": "not in the manual",
});

test("a manual with exactly the allowed number of words passes", () => {
  expect(checkManualSize(TREE, 10)).toEqual([]);
});

test("a manual with one word too many fails, and the finding says how much to cut", () => {
  expect(shown(checkManualSize(TREE, 9))).toEqual([
    "docs/README.md:1 the manual must have at most 9 words, but has 10: cut 1",
  ]);
});
