import { expect, test } from "vitest";
import {
  METRICS_PAGE,
  type Reference,
  SETTINGS_PAGE,
  checkReferenceTables,
  renderReference,
} from "../src/reference-tables.ts";
import { shown, treeOf } from "./tree.ts";

const PORT = {
  path: "network.port",
  flag: "--port <number>",
  description: "a port | $1",
  manual: "#ports",
  shownDefault: "5000",
};
const REFERENCE: Reference = {
  settings: [PORT],
  metrics: {
    Queues: [
      { names: ["kvs_jobs", "kvs_jobs_bytes"], help: "Jobs.", labels: ["state", "kind"] },
      { names: ["kvs_workers"], help: "Workers.", manual: "queues.md" },
    ],
  },
};
const PAGES = {
  [SETTINGS_PAGE]: "### Network\n\nBefore.\n\n| old |\n\nAfter.\n\n| by hand |\n",
  [METRICS_PAGE]: "### Queues\n\n| old |\n| older |\n",
};

test("the settings replace the first table below their heading, and the other text stays", () => {
  const page = renderReference(treeOf(PAGES), REFERENCE).get(SETTINGS_PAGE)!;

  expect(page.split("\n\n")).toEqual([
    "### Network",
    "Before.",
    "| in the file | flag | default | meaning |\n|---|---|---|---|\n" +
      "| [`network.port`](#ports) | `--port <number>` | 5000 | a port \\| $1 |",
    "After.",
    "| by hand |\n",
  ]);
});

test("a row of metrics shows its names, labels and help", () => {
  const page = renderReference(treeOf(PAGES), REFERENCE).get(METRICS_PAGE)!;

  expect(page.split("\n").slice(4)).toEqual([
    "| `kvs_jobs`, `kvs_jobs_bytes` | state, kind | Jobs. |",
    "| [`kvs_workers`](queues.md) | | Workers. |",
    "",
  ]);
});

test.for([
  [SETTINGS_PAGE, { settings: [{ ...PORT, shownDefault: "5001" }] }],
  [METRICS_PAGE, { metrics: { Queues: [{ names: ["kvs_jobs"], help: "Jobs." }] } }],
] as const)("%s is out of date once a row has changed", ([file, change]) => {
  const tree = treeOf(Object.fromEntries(renderReference(treeOf(PAGES), REFERENCE)));

  expect(checkReferenceTables(tree, REFERENCE)).toEqual([]);
  expect(shown(checkReferenceTables(tree, { ...REFERENCE, ...change }))).toEqual([
    `${file}:1 is out of date: run "pnpm generate"`,
  ]);
});

test("a setting that belongs under no heading is rejected", () => {
  const reference = { ...REFERENCE, settings: [{ ...PORT, path: "other.port" }] };

  expect(() => renderReference(treeOf(PAGES), reference)).toThrow("must be in SETTING_GROUPS");
});

test("a heading without a table is rejected, although the next heading has a table", () => {
  const tree = treeOf({ ...PAGES, [METRICS_PAGE]: "### Queues\n\n### Storage\n\n| old |\n" });

  expect(() => renderReference(tree, REFERENCE)).toThrow('must have a table below "### Queues"');
});
