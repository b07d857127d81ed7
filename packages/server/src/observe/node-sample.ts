/** A sample of a node's history is the difference between two readings of its counters. */
import { type ClusterStatus, type NodeSample } from "@kvs/protocol";
import { type HistogramSeries, type Labels, type Metrics } from "../base/metrics.ts";
import type { FollowerStatus } from "../follow/stream-follower.ts";
import { SECONDS_BOUNDS, lagOf } from "./server-metrics.ts";

/** What only the hosting program can measure. */
export interface ResourceUsage {
  /** The processor time of the process so far. */
  readonly processorMs?: number;
  /** Its resident memory. */
  readonly memoryBytes?: number;
}

/** One reading. */
export interface Totals extends ResourceUsage {
  readonly monotonicMs: number;
  readonly reads: number;
  readonly writes: number;
  readonly errors: number;
  readonly connections: number;
  readonly diskBytes: number | undefined;
  readonly cacheHits: number;
  readonly cacheMisses: number;
  /** The reads and writes in each bucket of `SECONDS_BOUNDS`. */
  readonly durations: readonly number[];
}

type Work = "reads" | "writes";

/**
 * The requests, routes and commands that read or write keys and documents. Those that may wait for changes are left out,
 * because their time says nothing of the node. The wire counts every step of a transaction as `within`, whatever it does.
 */
const WORK: ReadonlyMap<string, Work> = new Map([
  ...all(
    "reads",
    "get scan fetch fetch-envelope find count distinct aggregate search relaxed at within",
  ),
  ...all("reads", "get-many getKey scanKeys getDocument listDocuments"),
  ...all("writes", "put delete batch insert update remove modify aggregate-into commit"),
  ...all("writes", "increment expire batch-if incrementKey expireKey"),
  ...all("writes", "putKey deleteKey batchKeys insertDocuments putDocument patchDocument"),
  ...all("writes", "deleteDocument updateOne updateMany replaceOne deleteOne deleteMany bulkWrite"),
  ...all("writes", "findOneAndUpdate findOneAndReplace findOneAndDelete"),
  ...all("writes", "findAndModify commitTransaction"),
]);

const GATEWAYS = ["http", "mongodb"];

function all(work: Work, names: string): (readonly [string, Work])[] {
  return names.split(" ").map((name) => [name, work]);
}

function workOf({ request, command }: Labels): Work | undefined {
  return WORK.get(request ?? command ?? "");
}

export function readTotals(
  registry: Metrics,
  usage: ResourceUsage | undefined,
  monotonicMs: number,
): Totals {
  const counts = { reads: 0, writes: 0 };
  const durations = [...SECONDS_BOUNDS, Infinity].map(() => 0);
  const timed = ["request", ...GATEWAYS.map((name) => `${name}_command`)];
  for (const series of timed.flatMap((name) => histogramsOf(registry, name))) {
    const work = workOf(series.labels);
    if (work === undefined) continue;
    for (const [bucket, count] of series.counts.entries()) {
      counts[work] += count;
      durations[bucket]! += count;
    }
  }
  let errors = sumOf(registry, "kvs_errors_total");
  let connections = sumOf(registry, "kvs_connections");
  for (const name of GATEWAYS) {
    // A monitor that asks for a node that is down must not see its own failures in the chart.
    errors += sumOf(registry, `kvs_${name}_commands_failed_total`, (labels) => !!workOf(labels));
    connections += sumOf(registry, `kvs_${name}_connections`);
  }
  const storage = {
    // A server whose databases are not those of a node has no metrics of storage.
    diskBytes: sumOf(registry, "kvs_storage_size_bytes") || undefined,
    cacheHits: sumOf(registry, "kvs_storage_cache_hits_total"),
    cacheMisses: sumOf(registry, "kvs_storage_cache_misses_total"),
  };
  return { ...usage, ...counts, ...storage, monotonicMs, errors, connections, durations };
}

function histogramsOf(registry: Metrics, name: string): readonly HistogramSeries[] {
  const family = registry.read(`kvs_${name}_duration_seconds`);
  return family?.type === "histogram" ? family.series : [];
}

function sumOf(registry: Metrics, name: string, isCounted?: (labels: Labels) => boolean): number {
  const family = registry.read(name);
  if (family === undefined || family.type === "histogram") return 0;
  const counted = family.series.filter(({ labels }) => isCounted?.(labels) !== false);
  return counted.reduce((sum, { value }) => sum + value, 0);
}

interface NodeState {
  readonly atMs: number;
  readonly status: ClusterStatus;
  readonly follower: FollowerStatus | undefined;
}

export function sampleBetween(before: Totals, after: Totals, state: NodeState): NodeSample {
  const { atMs, status, follower } = state;
  const elapsedMs = after.monotonicMs - before.monotonicMs;
  // The counters of the cache start anew when a snapshot replaces the store.
  const growth = (name: Exclude<keyof Totals, "durations">): number =>
    (after[name] ?? NaN) >= (before[name] ?? NaN) ? after[name]! - before[name]! : NaN;
  const perSecond = (name: Work | "errors"): number => known((1000 * growth(name)) / elapsedMs)!;
  const durations = after.durations.map((count, bucket) => count - before.durations[bucket]!);
  const hits = growth("cacheHits");
  const unapplied = status.commitIndex - status.appliedIndex;
  return {
    atMs,
    readsPerSecond: perSecond("reads"),
    writesPerSecond: perSecond("writes"),
    errorsPerSecond: perSecond("errors"),
    latencyP50Ms: known(quantileMs(durations, 0.5)),
    latencyP99Ms: known(quantileMs(durations, 0.99)),
    connections: after.connections,
    lagEntries: follower === undefined ? Math.max(unapplied, lagOf(status)) : undefined,
    lagMs: known(follower?.lagMs ?? NaN),
    processorPercent: known((100 * growth("processorMs")) / elapsedMs),
    memoryBytes: after.memoryBytes,
    diskBytes: after.diskBytes,
    cacheHitPercent: known((100 * hits) / (hits + growth("cacheMisses"))),
  };
}

/** Interpolates within a bucket, as Prometheus's `histogram_quantile` does. `NaN` without observations. */
function quantileMs(counts: readonly number[], share: number): number {
  let rank = share * counts.reduce((sum, count) => sum + count, 0);
  for (const [bucket, count] of counts.entries()) {
    if (count > 0 && rank <= count) {
      const lower = SECONDS_BOUNDS[bucket - 1] ?? 0;
      const upper = SECONDS_BOUNDS[bucket] ?? lower;
      return 1000 * (lower + ((upper - lower) * rank) / count);
    }
    rank -= count;
  }
  return NaN;
}

/** Three decimals keep an hour of samples short. */
function known(value: number): number | undefined {
  return Number.isFinite(value) ? Math.round(1000 * value) / 1000 : undefined;
}
