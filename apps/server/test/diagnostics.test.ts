import { noTrace } from "@kvs/env/internal";
import { expect, test } from "vitest";
import { RecentLog, describeProgram, logLineWithoutData } from "../src/diagnostics.ts";
import { loadConfig } from "../src/settings/load-config.ts";
import { SETTINGS } from "../src/settings/settings.ts";

const HEAD = { timestamp: "2026-01-01T00:00:00.000Z", level: "WARN", component: "server" };

test("a setting that takes free text is hidden, unless it names a node or its place", () => {
  const taking = Object.entries(SETTINGS).filter(([, { schema }]) =>
    ["marked", "marked:1", "marked=marked:1"].some((text) => schema.safeParse(text).success),
  );
  const marked = Object.fromEntries(taking.map(([name]) => [name, "marked"]));
  const config = { ...loadConfig({ variables: {}, flags: {} }), ...marked };

  const { settings } = describeProgram(config, "1.0.0", RecentLog.of(noTrace));

  const shown = Object.entries(settings).filter(([, value]) => value === "marked");
  expect(taking.length).toBeGreaterThan(30);
  expect(shown.map(([path]) => path).toSorted()).toEqual([
    "cluster.nodes",
    "cluster.preferred_region",
    "network.host",
    "node.address",
    "node.id",
    "node.name",
    "node.region",
    "node.zone",
  ]);
});

test.each([
  [
    { count: 3, isDone: true, code: "DISK_FULL" },
    { count: 3, isDone: true, code: "DISK_FULL" },
  ],
  [{ user: "marked", address: "marked", comment: "marked", added: ["marked"] }, {}],
  [{ error: 'KvsError: DUPLICATE_KEY: "marked" exists' }, { error: "DUPLICATE_KEY" }],
  [{ error: "NET_TIMEOUT: https://marked" }, { error: "NET_TIMEOUT" }],
  [{ error: "TypeError: marked", reason: "marked: marked" }, { error: "TypeError" }],
  [
    {
      stack:
        "Error: marked\n    at marked\nmarked\n    at Store.put (/marked/store.ts:1:2)\n    at file:///marked/a.js:3:4",
    },
    { stack: ["Store.put store.ts:1:2", "? a.js:3:4"] },
  ],
])("of the fields %j, a report shows %j", (context, shown) => {
  const line = logLineWithoutData({ ...HEAD, message: "it cannot be asked: marked", context });

  expect(line).toEqual({ ...HEAD, message: "it cannot be asked", context: shown });
});

test("a flood of other lines pushes no warning out, and the memory stays bounded", () => {
  const log = RecentLog.of(noTrace);

  log.event("warn", "wal", "the disk is full");
  log.event("debug", "wal", "a group is written");
  for (let at = 0; at < 2000; at++) log.event("info", "query.plan", "a query was slow", { at });

  const lines = log.lines();
  expect(lines).toHaveLength(501);
  expect(lines.filter(({ level }) => level !== "INFO")).toMatchObject([
    { message: "the disk is full" },
  ]);
  expect(lines.map(({ context }) => context?.["at"])).toContain(1999);
});
