import { expect, test } from "vitest";
import { LIMITS_FILE, POOLS_FILE, checkPoolTables, renderLimits } from "../src/pool-tables.ts";
import { type SourceTree } from "../src/source-tree.ts";
import { shown, treeOf } from "./tree.ts";

const ROWS = `
  // A reason.
  /**
   * Filters: \`FULL\`. One filter
   * always fits.
   */
  filters: {
    unit: "bytes",
    parent: "requests",
    fraction: 1 / 2,
    sizeMax: 8 << 20,
    share: 2 / 3,
    whenFull: "fail",
  },
  /** Reads. */
  reads: { unit: "bytes", fraction: 1 / 4, whenFull: "wait" },
  /** Runs. */
  runs: { unit: "slots", size: 5000, share: 1 / 2, whenFull: "wait" },`;
const PAGE = "Before.\n\n| memory for |\n| old |\n\n| number of |\n| old |\n\nAfter.\n";

function treeWith(rows: string, page: string = PAGE): SourceTree {
  return treeOf({ [POOLS_FILE]: `export const POOLS = {${rows}\n};\n`, [LIMITS_FILE]: page });
}

test("the pools that have a share replace the page's tables, and the other text stays", () => {
  expect(renderLimits(treeWith(ROWS)).split("\n")).toEqual([
    "Before.",
    "",
    "| memory for | pool size | share | when the share is used up |",
    "|---|---|---|---|",
    "| Filters | 1/2, up to 8 MiB, counts as request memory | 2/3 | fails: `FULL`. One filter always fits |",
    "",
    "| number of | pool size | share | when the share is used up |",
    "|---|---|---|---|",
    "| Runs | 5,000 | 1/2 | waits |",
    "",
    "After.",
    "",
  ]);
});

test("the page is out of date once a row has changed", () => {
  const page = renderLimits(treeWith(ROWS));

  expect(checkPoolTables(treeWith(ROWS, page))).toEqual([]);
  expect(shown(checkPoolTables(treeWith(ROWS.replace("5000", "6000"), page)))).toEqual([
    `${LIMITS_FILE}:1 is out of date: run "pnpm generate"`,
  ]);
});

test.for([
  ["a row without a doc comment", "/** Runs. */", "", "must directly follow a doc comment"],
  ["a size that is no literal", "5000", "RUNS_MAX", "but got RUNS_MAX"],
] as const)("%s is rejected", ([, before, after, message]) => {
  expect(() => renderLimits(treeWith(ROWS.replace(before, after)))).toThrow(message);
});
