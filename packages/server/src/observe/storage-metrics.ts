import { type StoreStats } from "@kvs/txn";
import { type MetricName } from "../base/metric-table.ts";
import { type Metrics, type Series } from "../base/metrics.ts";
import { type LogFigures, type StorageFigures } from "../nodes/cluster-control.ts";

/** The store's counters start anew when a snapshot from another node replaces it. Prometheus takes that for a restart. */
export function addStorageMetrics(registry: Metrics, figures: () => StorageFigures): void {
  registry.gauge("kvs_storage_size_bytes", () => {
    const { store, raftLog } = figures();
    return store.fileBytes + (raftLog?.fileBytes ?? 0);
  });
  for (const [name, read] of STORE_GAUGES) {
    registry.gauge(name, () => read(figures().store));
  }
  for (const [name, read] of HISTORY_GAUGES) {
    registry.gauges(name, () => {
      const { history } = figures().store;
      const value = history && read(history);
      return value === undefined ? [] : [[{}, value]];
    });
  }
  for (const [name, read] of STORE_COUNTERS) {
    registry.total(name, () => read(figures().store));
  }
  for (const [name, read] of LOG_COUNTERS) {
    registry.totals(name, () => {
      const { store, raftLog } = figures();
      const series: Series[] = [[{ log: "store" }, read(store.wal)]];
      if (raftLog !== undefined) series.push([{ log: "raft" }, read(raftLog)]);
      return series;
    });
  }
}

type Rows<T, V = number> = readonly (readonly [name: MetricName, read: (figures: T) => V])[];

const STORE_GAUGES: Rows<StoreStats> = [
  ["kvs_storage_data_bytes", (store) => store.dataBytes],
  ["kvs_storage_cache_bytes", (store) => store.memoryBytes],
  ["kvs_storage_recovery_bytes", (store) => store.logBytes],
  ["kvs_storage_snapshots", (store) => store.openSnapshots],
  ["kvs_storage_damaged_pages", ({ pager }) => pager.quarantinedPages],
];

const HISTORY_GAUGES: Rows<NonNullable<StoreStats["history"]>, number | undefined> = [
  ["kvs_storage_history_bytes", ({ bytes }) => bytes],
  ["kvs_storage_history_limit_bytes", ({ maxBytes }) => maxBytes],
  ["kvs_storage_history_shortened", ({ isShortened }) => Number(isShortened)],
];

const STORE_COUNTERS: Rows<StoreStats> = [
  ["kvs_storage_cache_hits_total", ({ pager }) => pager.hits],
  ["kvs_storage_cache_misses_total", ({ pager }) => pager.misses],
  ["kvs_storage_cache_evictions_total", ({ pager }) => pager.evictions],
  ["kvs_storage_pages_written_total", ({ pager }) => pager.pagesWritten],
  ["kvs_storage_checkpoints_total", (store) => store.checkpointCount],
];

const LOG_COUNTERS: Rows<LogFigures> = [
  ["kvs_storage_log_syncs_total", (log) => log.groupCount],
  ["kvs_storage_log_sync_seconds_total", (log) => log.writingMs / 1000],
  ["kvs_storage_log_written_bytes_total", (log) => log.writtenBytes],
];
