import { type MetricFamily } from "@kvs/server";
import { expect, test } from "vitest";
import { MetricPoints } from "../../src/telemetry/metric-points.ts";
import * as sdk from "../../src/telemetry/sdk.ts";

function counter(value: number): MetricFamily {
  return { name: "sent_bytes_total", help: "", type: "counter", series: [{ labels: {}, value }] };
}

function histogram(counts: number[], sum: number): MetricFamily {
  const series = [{ labels: { kind: "put" }, bounds: [1], counts, sum }];
  return { name: "duration_seconds", help: "", type: "histogram", series };
}

test.each([
  ["CUMULATIVE", ["5 since 0", "7 since 0", "1 since 2", "3 since 2"]],
  ["DELTA", ["5 since 0", "2 since 1", "1 since 2", "2 since 3"]],
] as const)("a %s counter that begins anew gets a new start", (temporality, expected) => {
  const points = new MetricPoints(sdk, sdk.AggregationTemporality[temporality], 0);

  const metrics = [5, 7, 1, 3].map(
    (value, at) => points.convert([counter(value)], 1000 * (at + 1))[0]!,
  );

  const told = metrics.map(
    ({ dataPoints: [point] }) => `${point!.value as number} since ${point!.startTime[0]}`,
  );
  expect(told).toEqual(expected);
  expect(metrics[0]!.descriptor.unit).toBe("By");
});

test("the delta of a histogram has the observations since the last export", () => {
  const points = new MetricPoints(sdk, sdk.AggregationTemporality.DELTA, 0);
  points.convert([histogram([2, 1], 4)], 1000);

  const [metric] = points.convert([histogram([2, 3], 9)], 2000);

  expect(metric!.dataPoints).toMatchObject([
    {
      attributes: { kind: "put" },
      value: { count: 2, sum: 5, buckets: { boundaries: [1], counts: [0, 2] } },
    },
  ]);
});

test("a gauge whose value is unknown is left out", () => {
  const points = new MetricPoints(sdk, sdk.AggregationTemporality.CUMULATIVE, 0);
  const series = [{ labels: {}, value: Number.NaN }];

  expect(points.convert([{ name: "lag", help: "", type: "gauge", series }], 1)).toEqual([]);
});
