import { expect, test } from "vitest";
import { parseDiff } from "../src/changed-lines.ts";

test("parseDiff returns the inserted and replaced lines of each file, and none for a deletion", () => {
  const hunks = ["@@ -2,0 +3,2 @@", "@@ -5 +7 @@ function f() {", "@@ -8,3 +9,0 @@"];

  const files = parseDiff(["diff --git a.ts a.ts", ...hunks, "diff --git b.ts b.ts", hunks[2]!]);

  expect(Object.fromEntries(files)).toEqual({
    "a.ts": [
      { start: 3, end: 5 },
      { start: 7, end: 8 },
    ],
    "b.ts": [],
  });
});
