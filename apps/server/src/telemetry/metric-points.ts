import type { HistogramSeries, MetricFamily, ValueSeries } from "@kvs/server";
import type { DataPoint, MetricData } from "@opentelemetry/sdk-metrics";
import type * as Sdk from "./sdk.ts";

/** The last word of a metric's name, and that unit as OpenTelemetry writes it. */
const UNITS: ReadonlyMap<string | undefined, string> = new Map([
  ["seconds", "s"],
  ["bytes", "By"],
]);

/** A counter or a histogram as it was last read. */
interface Reading {
  /** A counter's value; or the counts of a histogram's buckets, and then its sum. */
  readonly totals: readonly number[];
  /** Since when it counts. */
  readonly sinceMs: number;
}

/** Turns the server's metrics into OpenTelemetry's data points, under the names that they have for Prometheus. */
export class MetricPoints {
  readonly #sdk: typeof Sdk;
  readonly #temporality: Sdk.AggregationTemporality;
  /** By name and labels. */
  readonly #readings = new Map<string, Reading>();
  #lastMs: number;
  #nowMs: number;

  /** @param startMs When the counters began, on the wall clock. */
  constructor(sdk: typeof Sdk, temporality: Sdk.AggregationTemporality, startMs: number) {
    this.#sdk = sdk;
    this.#temporality = temporality;
    this.#lastMs = startMs;
    this.#nowMs = startMs;
  }

  /** Deltas count from the call before. */
  convert(families: readonly MetricFamily[], nowMs: number): MetricData[] {
    this.#lastMs = this.#nowMs;
    this.#nowMs = nowMs;
    return families.map((each) => this.#metric(each)).filter((each) => each.dataPoints.length > 0);
  }

  #metric(family: MetricFamily): MetricData {
    const { DataPointType, ValueType } = this.#sdk;
    const { name, help: description } = family;
    const unit = UNITS.get(/_([a-z]+?)(?:_total)?$/.exec(name)?.[1]) ?? "";
    const descriptor = { name, description, unit, valueType: ValueType.DOUBLE };
    const common = { descriptor, aggregationTemporality: this.#temporality };
    if (family.type === "histogram") {
      const dataPoints = family.series.map((series) => {
        const { totals, sinceMs } = this.#advance(name, series, [...series.counts, series.sum]);
        const buckets = { boundaries: [...series.bounds], counts: totals.slice(0, -1) };
        const count = buckets.counts.reduce((sum, each) => sum + each, 0);
        return this.#point(series, sinceMs, { buckets, count, sum: totals.at(-1)! });
      });
      return { ...common, dataPointType: DataPointType.HISTOGRAM, dataPoints };
    }
    const known = family.series.filter(({ value }) => Number.isFinite(value));
    if (family.type === "gauge") {
      const dataPoints = known.map((series) => this.#point(series, this.#nowMs, series.value));
      return { ...common, dataPointType: DataPointType.GAUGE, dataPoints };
    }
    const dataPoints = known.map((series) => {
      const { totals, sinceMs } = this.#advance(name, series, [series.value]);
      return this.#point(series, sinceMs, totals[0]!);
    });
    return { ...common, dataPointType: DataPointType.SUM, isMonotonic: true, dataPoints };
  }

  /** Notes the totals of a series, and returns what is exported. Totals that have fallen began anew, as after a promotion. */
  #advance(name: string, { labels }: ValueSeries | HistogramSeries, totals: number[]): Reading {
    const key = name + JSON.stringify(labels);
    const last = this.#readings.get(key);
    const before = last?.totals.every((total, at) => total <= totals[at]!) ? last : undefined;
    const reading = { totals, sinceMs: before?.sinceMs ?? this.#lastMs };
    this.#readings.set(key, reading);
    if (this.#temporality !== this.#sdk.AggregationTemporality.DELTA) return reading;
    const deltas = totals.map((total, at) => total - (before?.totals[at] ?? 0));
    return { totals: deltas, sinceMs: this.#lastMs };
  }

  #point<T>({ labels }: ValueSeries | HistogramSeries, sinceMs: number, value: T): DataPoint<T> {
    const { millisToHrTime } = this.#sdk;
    const [startTime, endTime] = [millisToHrTime(sinceMs), millisToHrTime(this.#nowMs)];
    return { attributes: labels, startTime, endTime, value };
  }
}
