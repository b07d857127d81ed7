import { readFileSync } from "node:fs";
import { connect } from "@kvs/client";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { MonitoredCluster, scrape } from "./monitored-cluster.ts";

const read = (path: string): string =>
  readFileSync(new URL(`../../../${path}`, import.meta.url), "utf8");
const PAGE = read("docs/operating/metrics.md");
const PATIENTLY = { timeout: 100_000, interval: 50 };
const cluster = new MonitoredCluster();
/** Of the member, before any request. */
let idle = "";
/** Of the member and the standby, once every metric has appeared. */
let all = "";

beforeAll(async () => {
  await cluster.start(1);
  idle = await scrape(cluster.members[0]!);
  await cluster.work("marked0");
  await vi.waitFor(async () => {
    all = (await scrape(cluster.members[0]!)) + (await scrape(cluster.standby!));
    expect(all).toContain("nodejs_gc_duration_seconds");
    expect(all).toContain("kvs_queue_jobs");
  }, PATIENTLY);
}, 240_000);

afterAll(() => cluster[Symbol.asyncDispose]());

function seriesOf(text: string): string[] {
  return text.match(/^\w+(?:\{.*\})?(?= )/gm) ?? [];
}

/** The metrics of a scrape, each with the names of its labels. */
function metricsOf(text: string): Map<string, string> {
  const metrics = new Map<string, string>();
  for (const [, name, labels = ""] of text.matchAll(/^# TYPE (\w+) \w+\n\w+(\{.*\})? /gm)) {
    const names = (labels.match(/\w+(?==")/g) ?? []).filter((label) => label !== "le");
    metrics.set(name!, names.toSorted().join(", "));
  }
  return metrics;
}

async function valueOf(series: string): Promise<number> {
  const lines = (await scrape(cluster.members[0]!)).split("\n");
  return Number(lines.find((line) => line.startsWith(`${series} `))?.slice(series.length));
}

test("the manual lists every metric with its labels, and no other", () => {
  const reference = PAGE.slice(PAGE.indexOf("\n## Reference"));
  const listed = new Map<string, string>();
  for (const [, names, labels, meaning] of reference.matchAll(/^\| (\[?`.*?) \|(.*)\|(.*)\|$/gm)) {
    if (meaning!.includes("Linux only") && process.platform !== "linux") continue;
    const sorted = labels!.trim().split(", ").toSorted().join(", ");
    for (const name of names!.match(/(?<=`)\w+(?=`)/g)!) listed.set(name, sorted);
  }

  expect(Object.fromEntries(listed)).toEqual(Object.fromEntries(metricsOf(all)));
});

test.each(["prometheus-alerts.yaml", "grafana-dashboard.json"])(
  "%s names only metrics of the manual",
  (file) => {
    const named = read(`monitoring/${file}`).match(/\b(?:kvs|process|nodejs)_\w+/g)!;
    const metrics = named.map((name) => name.replace(/(?<=_seconds)_(?:bucket|count)$/, ""));

    expect(metrics.filter((name) => !PAGE.includes(`\`${name}\``))).toEqual([]);
  },
);

test("an idle node has fewer than 2,500 series", () => {
  expect(seriesOf(idle).length).toBeLessThan(2500);
  expect(seriesOf(idle).length).toBeGreaterThan(1000);
});

test("a request about the cluster has its durations from its first use", async () => {
  const series = 'kvs_request_duration_seconds_count{request="top"}';
  await using database = await connect(cluster.members[0]!.url, { timeoutMs: 120_000 });

  await database.operations().top();

  expect(idle).not.toContain(series);
  await expect.poll(() => valueOf(series), PATIENTLY).toBe(1);
});

test("no label holds a key, or the name of a collection, a database, a path or an unknown command", async () => {
  for (const word of ["marked1", "marked2"]) await cluster.work(word);

  const text = await scrape(cluster.members[0]!);

  expect(text).not.toContain("marked");
  expect(new Set(seriesOf(text)).size).toBe(seriesOf(text).length);
  expect(seriesOf(text).length).toBeLessThan(2500 + 21 * 20);
});

test.each([
  "process_cpu_seconds_total",
  "nodejs_eventloop_active_seconds_total",
  "kvs_storage_data_bytes",
  "kvs_storage_cache_hits_total",
  "kvs_storage_checkpoints_total",
  "kvs_storage_pages_written_total",
  'kvs_storage_log_syncs_total{log="raft"}',
  'kvs_storage_log_sync_seconds_total{log="raft"}',
  'kvs_storage_log_written_bytes_total{log="store"}',
])("%s grows with writes and a checkpoint", async (series) => {
  await using database = await connect(cluster.members[0]!.url, { timeoutMs: 120_000 });
  const before = await valueOf(series);

  await database.kv.put(series, "v".repeat(200_000));
  await database.checkpoint();

  await expect.poll(() => valueOf(series), PATIENTLY).toBeGreaterThan(before);
});
