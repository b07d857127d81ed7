/** What the charts show, and the samples of all nodes on one axis of time. */
import { formatSize } from "@kvs/env/internal";
import type { NodeSample } from "@kvs/protocol";
import { formatCount, formatDuration } from "../../ui/format.ts";

/** Nodes take their samples at multiples of this time. */
export const INTERVAL_MS = 5000;
/** A node that has just started gets an axis of this length, and not an hour with a speck at its end. */
const SPAN_MS_MIN = 120_000;

export interface Figure {
  readonly name: Exclude<keyof NodeSample, "atMs">;
  readonly title: string;
  readonly format: (value: number) => string;
  /** The axis reaches at least so far, so that a flat line does not look like a peak. */
  readonly topMin: number;
  /** Whether the axis has only whole numbers, or powers of two. */
  readonly steps?: "whole" | "binary";
}

const SHORT = new Intl.NumberFormat("en", { maximumSignificantDigits: 3, notation: "compact" });
const rate = (value: number): string => `${SHORT.format(value)}/s`;
const percent = (value: number): string => `${SHORT.format(value)}%`;

export const FIGURES: readonly Figure[] = [
  { name: "readsPerSecond", title: "Reads", format: rate, topMin: 1 },
  { name: "writesPerSecond", title: "Writes", format: rate, topMin: 1 },
  { name: "errorsPerSecond", title: "Errors", format: rate, topMin: 1 },
  { name: "latencyP50Ms", title: "Latency, median", format: formatDuration, topMin: 1 },
  { name: "latencyP99Ms", title: "Latency, 99th percentile", format: formatDuration, topMin: 1 },
  { name: "connections", title: "Connections", format: formatCount, topMin: 4, steps: "whole" },
  {
    name: "lagEntries",
    title: "Replication lag, in entries",
    format: formatCount,
    topMin: 4,
    steps: "whole",
  },
  { name: "lagMs", title: "Age of replicas' data", format: formatDuration, topMin: 100 },
  { name: "processorPercent", title: "CPU, % of one core", format: percent, topMin: 10 },
  { name: "memoryBytes", title: "Memory", format: formatSize, topMin: 1 << 20, steps: "binary" },
  {
    name: "diskBytes",
    title: "Data on disk",
    format: formatSize,
    topMin: 1 << 20,
    steps: "binary",
  },
  { name: "cacheHitPercent", title: "Cache hits", format: percent, topMin: 100 },
];

export interface Aligned {
  readonly timesMs: readonly number[];
  /** For each node, its sample at each time. */
  readonly samples: readonly (readonly (NodeSample | undefined)[])[];
}

/** Every interval of the span gets a place, so that a time without a sample is a gap in the line. */
export function align(
  series: readonly (readonly NodeSample[])[],
  nowMs: number,
  spanMs: number,
): Aligned {
  const endMs = nowMs - (nowMs % INTERVAL_MS);
  const firstMs = Math.min(endMs - SPAN_MS_MIN, ...series.map(([first]) => first?.atMs ?? endMs));
  const startMs = Math.max(endMs - spanMs, firstMs);
  const length = Math.floor((endMs - startMs) / INTERVAL_MS) + 1;
  const timesMs = Array.from({ length }, (_, at) => startMs + at * INTERVAL_MS);
  const samples = series.map((ofNode) => {
    const byTime = new Map(ofNode.map((sample) => [sample.atMs, sample]));
    return timesMs.map((atMs) => byTime.get(atMs));
  });
  return { timesMs, samples };
}

/** The newest sample of a node, unless it is out of date. That of the last interval may still be on its way. */
export function currentOf(samples: Aligned["samples"][number]): NodeSample | undefined {
  return samples.slice(-3).findLast((sample) => sample !== undefined);
}
