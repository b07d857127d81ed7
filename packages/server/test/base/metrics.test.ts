import { REQUEST_KINDS } from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { METRICS, metricHelp } from "../../src/base/metric-table.ts";
import { Metrics } from "../../src/base/metrics.ts";
import { ServerMetrics } from "../../src/observe/server-metrics.ts";

const DURATION = "kvs_request_duration_seconds";

test("the table of metrics lists each name once", () => {
  const names = Object.values(METRICS).flatMap((rows) => rows.flatMap((row) => row.names));

  expect(names).toEqual([...new Set(names)]);
});

test("series are printed by name, with help, type and labels", () => {
  const metrics = new Metrics();
  const ok = metrics.counter("kvs_errors_total", { kind: "ok" });
  const odd = metrics.counter("kvs_errors_total", { kind: 'a"b\\c\nd' });
  metrics.gauge("kvs_cursors", () => 0.5);
  ok.add();
  ok.add(4);
  odd.add(0);

  expect(metrics.render()).toBe(
    [
      "# HELP kvs_errors_total Errors sent to KVS clients.",
      "# TYPE kvs_errors_total counter",
      'kvs_errors_total{kind="ok"} 5',
      'kvs_errors_total{kind="a\\"b\\\\c\\nd"} 0',
      "# HELP kvs_cursors Open cursors.",
      "# TYPE kvs_cursors gauge",
      "kvs_cursors 0.5",
      "",
    ].join("\n"),
  );
});

test("buckets of a histogram are cumulative, their bounds inclusive", () => {
  const metrics = new Metrics();
  const histogram = metrics.histogram({ name: DURATION, bounds: [1, 2] });
  histogram.observe(0.5);
  histogram.observe(1);
  histogram.observe(1.5, 3);
  histogram.observe(9);

  expect(metrics.render().split("\n").slice(2, -1)).toEqual([
    `${DURATION}_bucket{le="1"} 2`,
    `${DURATION}_bucket{le="2"} 5`,
    `${DURATION}_bucket{le="+Inf"} 6`,
    `${DURATION}_sum 15`,
    `${DURATION}_count 6`,
  ]);
});

test("metrics are read as plain data, which later observations leave unchanged", () => {
  const metrics = new Metrics();
  metrics.counter("kvs_errors_total", { kind: "ok" }).add(2);
  metrics.gauges("kvs_queue_jobs", () => []);
  const histogram = metrics.histogram({ name: DURATION, bounds: [1, 2] });
  histogram.observe(1.5, 3);

  const families = metrics.collect();
  histogram.observe(9);

  const things = { labels: { kind: "ok" }, value: 2 };
  const took = { labels: {}, bounds: [1, 2], counts: [0, 3, 0], sum: 4.5 };
  expect(families).toEqual([
    {
      name: "kvs_errors_total",
      help: "Errors sent to KVS clients.",
      type: "counter",
      series: [things],
    },
    { name: DURATION, help: metricHelp(DURATION), type: "histogram", series: [took] },
  ]);
  expect(metrics.read(DURATION)?.series).toEqual([{ ...took, counts: [0, 3, 1], sum: 13.5 }]);
  expect(metrics.read("kvs_queue_jobs")).toBeUndefined();
});

test("bugs of the caller are assertions", () => {
  const metrics = new Metrics();
  const counter = metrics.counter("kvs_pauses_total");

  expect(() => metrics.counter("kvs_cursors")).toThrow("ends in _total");
  expect(() => metrics.gauge("kvs_pauses_total", () => 1)).toThrow("one type of metric");
  expect(() => counter.add(-1)).toThrow("a counter only grows");
});

test("a database cannot fill the metrics with codes of its own", () => {
  const metrics = new ServerMetrics();

  for (let code = 0; code < 1000; code++) metrics.error(`CODE_${code}`);

  const lines = metrics.registry.render().split("\n");
  expect(lines.filter((line) => line.startsWith("kvs_errors_total{"))).toHaveLength(201);
  expect(lines).toContain('kvs_errors_total{code="other"} 800');
});

test("every kind of request has its series from the start", () => {
  const text = new ServerMetrics().registry.render();

  for (const { name } of REQUEST_KINDS) {
    expect(text).toContain(`kvs_requests_total{request="${name}"} 0`);
  }
});
