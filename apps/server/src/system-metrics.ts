/**
 * The metrics of the process and its machine. Prometheus's own library gives those with standard names.
 *
 * The library is loaded at the first scrape, because it takes memory and wakes the process every 10 ms to measure the event
 * loop. A server that nobody scrapes pays for neither.
 */
import { readFileSync } from "node:fs";
import { statfs } from "node:fs/promises";
import { availableParallelism, totalmem } from "node:os";
import type { HistogramSeries, MetricFamily } from "@kvs/server";
import { type MetricName, metricHelp } from "@kvs/server/internal";
import type * as Prometheus from "@prometheus-io/client";

/**
 * The library's metrics that are passed on. Of the others, three are gauges that end in `_total`, which `promtool check metrics`
 * refuses, and those of the processor count only from the first scrape.
 */
const LIBRARY_METRICS: readonly MetricName[] = [
  "process_start_time_seconds",
  "process_resident_memory_bytes",
  "process_virtual_memory_bytes",
  "process_open_fds",
  "process_max_fds",
  "nodejs_eventloop_lag_p50_seconds",
  "nodejs_eventloop_lag_p99_seconds",
  "nodejs_eventloop_lag_max_seconds",
  "nodejs_heap_size_total_bytes",
  "nodejs_heap_size_used_bytes",
  "nodejs_external_memory_bytes",
  "nodejs_gc_duration_seconds",
  "nodejs_version_info",
];

/** Linux counts a process's reads and writes in blocks of this length. */
const BLOCK_BYTES = 512;

/** The library's collectors cannot be stopped, so all servers of a process share them. */
const libraryRegistry = once(async (): Promise<Prometheus.Registry> => {
  const { Registry, collectDefaultMetrics } = await import("@prometheus-io/client");
  const register = new Registry();
  collectDefaultMetrics({ register });
  return register;
});

/** Reads the metrics of this process, and of the file system that holds `dataDir`. Those that the system does not give are left out. */
export async function readSystemMetrics(dataDir: string): Promise<MetricFamily[]> {
  const [ofLibrary, ofFileSystem] = await Promise.all([readLibrary(), readFileSystem(dataDir)]);
  return [...readProcessor(), ...ofLibrary, ...readTransfers(), ...ofFileSystem, ...readMachine()];
}

async function readLibrary(): Promise<MetricFamily[]> {
  // All are read, because the collector of one metric also sets its siblings.
  const metrics = await (await libraryRegistry()).getMetricsAsJSON();
  return metrics
    .filter(({ name, values }) => LIBRARY_METRICS.includes(name as MetricName) && values.length > 0)
    .map(({ name, values }): MetricFamily => {
      const help = metricHelp(name as MetricName);
      if (values.some(({ labels }) => labels["le"] !== undefined)) {
        return { name, help, type: "histogram", series: histogramsOf(values) };
      }
      const series = values.map(({ labels, value }) => ({ labels: textsOf(labels), value }));
      return { name, help, type: "gauge", series };
    });
}

interface LibrarySample {
  readonly labels: Readonly<Record<string, string | number | undefined>>;
  readonly value: number;
  readonly metricName?: string;
}

/** The library lists each series as its cumulative buckets, then its sum, then its count. */
function histogramsOf(samples: readonly LibrarySample[]): HistogramSeries[] {
  const series: HistogramSeries[] = [];
  let buckets: LibrarySample[] = [];
  for (const sample of samples) {
    if (sample.labels["le"] !== undefined) buckets.push(sample);
    if (sample.metricName?.endsWith("_sum") !== true) continue;
    const totals = buckets.map(({ value }) => value);
    series.push({
      labels: textsOf(sample.labels),
      bounds: buckets.slice(0, -1).map(({ labels }) => Number(labels["le"])),
      counts: totals.map((total, at) => total - (totals[at - 1] ?? 0)),
      sum: sample.value,
    });
    buckets = [];
  }
  return series;
}

function textsOf(labels: LibrarySample["labels"]): Record<string, string> {
  return Object.fromEntries(Object.entries(labels).map(([name, value]) => [name, String(value)]));
}

function readProcessor(): MetricFamily[] {
  const { user, system } = process.cpuUsage();
  const { active } = performance.eventLoopUtilization();
  return [
    counter("process_cpu_seconds_total", (user + system) / 1e6),
    counter("process_cpu_user_seconds_total", user / 1e6),
    counter("process_cpu_system_seconds_total", system / 1e6),
    counter("nodejs_eventloop_active_seconds_total", active / 1000),
  ];
}

/** Only Linux counts the bytes of disk and network. It counts the latter for a whole network namespace, such as a container. */
function readTransfers(): MetricFamily[] {
  if (process.platform !== "linux") return [];
  const { fsRead, fsWrite } = process.resourceUsage();
  const ofDisk = [
    counter("process_disk_read_bytes_total", fsRead * BLOCK_BYTES),
    counter("process_disk_written_bytes_total", fsWrite * BLOCK_BYTES),
  ];
  let table: string;
  try {
    table = readFileSync("/proc/self/net/dev", "utf8");
  } catch {
    return ofDisk; // /proc is not mounted
  }
  const { received, sent } = sumInterfaces(table);
  return [
    ...ofDisk,
    counter("process_network_receive_bytes_total", received),
    counter("process_network_transmit_bytes_total", sent),
  ];
}

/** A line has the name of an interface, a colon, eight figures of what it received and eight of what it sent: proc(5). */
function sumInterfaces(table: string): { readonly received: number; readonly sent: number } {
  const sums = { received: 0, sent: 0 };
  for (const [, received, sent] of table.matchAll(/: *(\d+)(?: +\d+){7} +(\d+)/g)) {
    sums.received += Number(received);
    sums.sent += Number(sent);
  }
  return sums;
}

async function readFileSystem(dataDir: string): Promise<MetricFamily[]> {
  const space = await statfs(dataDir).catch(() => undefined); // the data are in memory, or the disk has failed
  if (space === undefined) return [];
  const { bsize, blocks, bavail } = space;
  return [
    gauge("kvs_filesystem_size_bytes", blocks * bsize),
    gauge("kvs_filesystem_avail_bytes", bavail * bsize),
  ];
}

function readMachine(): MetricFamily[] {
  const memoryBytes = Math.min(totalmem(), process.constrainedMemory() || Infinity);
  return [
    gauge("kvs_machine_cores", availableParallelism()),
    gauge("kvs_machine_memory_bytes", memoryBytes),
  ];
}

export function counter(name: MetricName, value: number): MetricFamily {
  return { name, help: metricHelp(name), type: "counter", series: [{ labels: {}, value }] };
}

function gauge(name: MetricName, value: number): MetricFamily {
  return { name, help: metricHelp(name), type: "gauge", series: [{ labels: {}, value }] };
}

function once<T>(make: () => Promise<T>): () => Promise<T> {
  let made: Promise<T> | undefined;
  return () => (made ??= make());
}
