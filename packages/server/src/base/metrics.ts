import { assert } from "@kvs/env/internal";
import { type MetricName, metricHelp } from "./metric-table.ts";

/**
 * The counters, gauges and histograms of a server, which `collect` reads as plain data.
 *
 * Every series is made when its owner is, so counting is an addition to a field. Prometheus's own library cannot do this
 * job: it needs Node.js, looks up the labels at each addition, and has no synchronous way to read.
 *
 * A label never holds a key, or the name of a collection, a database or a user. The number of series has a ceiling.
 */
export class Metrics {
  readonly #families = new Map<string, Family>();

  /** A number that only grows. Its name ends in `_total`. */
  counter(name: MetricName, labels: Labels = {}): Counter {
    const counter = new Counter();
    this.totals(name, () => [[labels, counter.value]]);
    return counter;
  }

  /** A counter whose value `read` returns. Its name ends in `_total`. */
  total(name: MetricName, read: () => number): void {
    this.totals(name, () => [[{}, read()]]);
  }

  /** A counter whose series `read` returns. It is left out while it has none. */
  totals(name: MetricName, read: () => readonly Series[]): void {
    assert(name.endsWith("_total"), "the name of a counter ends in _total");
    this.#add({ name, type: "counter" }, () => read().map(valueSeriesOf));
  }

  /** A value that `read` returns at each scrape. */
  gauge(name: MetricName, read: () => number): void {
    this.gauges(name, () => [[{}, read()]]);
  }

  /** A gauge whose series `read` returns at each scrape. It is left out while it has none. */
  gauges(name: MetricName, read: () => readonly Series[]): void {
    this.#add({ name, type: "gauge" }, () => read().map(valueSeriesOf));
  }

  /** How often a value was at most each bound. */
  histogram(options: HistogramOptions): Histogram {
    const { name, labels = {} } = options;
    const histogram = new Histogram(options.bounds);
    this.#add({ name, type: "histogram" }, () => [histogram.read(labels)]);
    return histogram;
  }

  /** The current values of all metrics that have a series, in the order in which they were added. */
  collect(): MetricFamily[] {
    return [...this.#families.keys()].flatMap((name) => this.read(name) ?? []);
  }

  /** The current values of one metric; `undefined` if it is unknown or has no series. */
  read(name: string): MetricFamily | undefined {
    const family = this.#families.get(name);
    const series = family?.readers.flatMap((read) => read()) ?? [];
    if (family === undefined || series.length === 0) return undefined;
    return { name, help: family.help, type: family.type, series } as MetricFamily;
  }

  /** All series as text. */
  render(): string {
    return formatMetrics(this.collect());
  }

  #add(kind: { name: MetricName; type: Family["type"] }, read: Family["readers"][number]): void {
    const family = this.#families.get(kind.name) ?? {
      ...kind,
      help: metricHelp(kind.name),
      readers: [],
    };
    assert(family.type === kind.type, "a name stands for one type of metric");
    family.readers.push(read);
    this.#families.set(kind.name, family);
  }
}

/** One metric with the values that its series had when it was read. Its name and help are those of `GET /metrics`. */
export type MetricFamily = { readonly name: string; readonly help: string } & (
  | { readonly type: "counter" | "gauge"; readonly series: readonly ValueSeries[] }
  | { readonly type: "histogram"; readonly series: readonly HistogramSeries[] }
);

/** A series of a counter or a gauge. */
export interface ValueSeries {
  readonly labels: Labels;
  /** A counter counts from the start of the server. A gauge is `NaN` while its value is unknown. */
  readonly value: number;
}

/** A series of a histogram, with all observations since the start of the server. */
export interface HistogramSeries {
  readonly labels: Labels;
  /** The upper bounds of the buckets, ascending and inclusive. */
  readonly bounds: readonly number[];
  /** The observations in each bucket alone. There is one more count than bounds: the last bucket has no bound. */
  readonly counts: readonly number[];
  readonly sum: number;
}

export type Labels = Readonly<Record<string, string>>;

export type Series = readonly [labels: Labels, value: number];

interface Family extends Omit<MetricFamily, "series"> {
  readonly readers: (() => readonly (ValueSeries | HistogramSeries)[])[];
}

export interface HistogramOptions {
  readonly name: MetricName;
  /** Upper bounds of the buckets, ascending. */
  readonly bounds: readonly number[];
  readonly labels?: Labels;
}

export class Counter {
  #value = 0;

  get value(): number {
    return this.#value;
  }

  add(amount = 1): void {
    assert(amount >= 0, "a counter only grows");
    this.#value += amount;
  }
}

export class Histogram {
  readonly #bounds: readonly number[];
  /** Observations in each bucket alone; the last one is without bound. */
  readonly #counts: number[];
  #sum = 0;

  constructor(bounds: readonly number[]) {
    this.#bounds = bounds;
    this.#counts = Array.from({ length: bounds.length + 1 }, () => 0);
  }

  /** Notes `times` observations of one value. */
  observe(value: number, times = 1): void {
    let bucket = 0;
    while (bucket < this.#bounds.length && value > this.#bounds[bucket]!) bucket++;
    this.#counts[bucket]! += times;
    this.#sum += value * times;
  }

  /** A copy of the observations so far. */
  read(labels: Labels): HistogramSeries {
    return { labels, bounds: this.#bounds, counts: [...this.#counts], sum: this.#sum };
  }
}

function valueSeriesOf([labels, value]: Series): ValueSeries {
  return { labels, value };
}

/** Writes metrics in Prometheus's text format 0.0.4 ("Exposition formats", prometheus.io). */
export function formatMetrics(families: readonly MetricFamily[]): string {
  let text = "";
  for (const family of families) {
    const { name } = family;
    text += `# HELP ${name} ${family.help}\n# TYPE ${name} ${family.type}\n`;
    if (family.type === "histogram") {
      for (const series of family.series) text += formatHistogram(name, series);
    } else {
      for (const { labels, value } of family.series)
        text += `${name}${formatLabels(labels)} ${value}\n`;
    }
  }
  return text;
}

/** A cumulative count for each bound, then the sum and the count. */
function formatHistogram(name: string, { labels, bounds, counts, sum }: HistogramSeries): string {
  const braces = formatLabels(labels);
  const start = `${name}_bucket${braces === "" ? "{" : `${braces.slice(0, -1)},`}le="`;
  let text = "";
  let total = 0;
  for (const [bucket, count] of counts.entries()) {
    total += count;
    text += `${start}${bounds[bucket] ?? "+Inf"}"} ${total}\n`;
  }
  return `${text}${name}_sum${braces} ${sum}\n${name}_count${braces} ${total}\n`;
}

function formatLabels(labels: Labels): string {
  const pairs = Object.entries(labels).map(([name, value]) => `${name}="${escape(value)}"`);
  return pairs.length === 0 ? "" : `{${pairs.join(",")}}`;
}

function escape(value: string): string {
  return value.replaceAll("\\", "\\\\").replaceAll('"', '\\"').replaceAll("\n", "\\n");
}
