import { type StoreStats } from "@kvs/txn";
import { type Metrics, type Series } from "../base/metrics.ts";
import { type LogFigures, type StorageFigures } from "../nodes/cluster-control.ts";

/** The store's counters start anew when a snapshot from another node replaces it. Prometheus takes that for a restart. */
export function addStorageMetrics(registry: Metrics, figures: () => StorageFigures): void {
  registry.gauge("kvs_storage_size_bytes", "Size of the page file and the logs.", () => {
    const { store, raftLog } = figures();
    return store.fileBytes + (raftLog?.fileBytes ?? 0);
  });
  for (const [name, help, read] of STORE_GAUGES) {
    registry.gauge(`kvs_storage_${name}`, help, () => read(figures().store));
  }
  for (const [name, help, read] of HISTORY_GAUGES) {
    registry.gauges(`kvs_storage_history_${name}`, help, () => {
      const { history } = figures().store;
      const value = history && read(history);
      return value === undefined ? [] : [[{}, value]];
    });
  }
  for (const [name, help, read] of STORE_COUNTERS) {
    registry.total(`kvs_storage_${name}_total`, help, () => read(figures().store));
  }
  for (const [name, help, read] of LOG_COUNTERS) {
    registry.totals(`kvs_storage_log_${name}_total`, help, () => {
      const { store, raftLog } = figures();
      const series: Series[] = [[{ log: "store" }, read(store.wal)]];
      if (raftLog !== undefined) series.push([{ log: "raft" }, read(raftLog)]);
      return series;
    });
  }
}

type Rows<T, V = number> = readonly (readonly [
  name: string,
  help: string,
  read: (figures: T) => V,
])[];

const STORE_GAUGES: Rows<StoreStats> = [
  ["data_bytes", "Size of the pages that hold data and indexes.", (store) => store.dataBytes],
  ["cache_bytes", "Page cache in use.", (store) => store.memoryBytes],
  [
    "recovery_bytes",
    "Size of the log written since the latest checkpoint began.",
    (store) => store.logBytes,
  ],
  ["snapshots", "Open snapshots, which retain old versions.", (store) => store.openSnapshots],
  ["damaged_pages", "Pages that failed their checksum.", ({ pager }) => pager.quarantinedPages],
];

const HISTORY_GAUGES: Rows<NonNullable<StoreStats["history"]>, number | undefined> = [
  [
    "bytes",
    "Size of the old versions retained as history, as last measured.",
    ({ bytes }) => bytes,
  ],
  ["limit_bytes", "Size limit for history.", ({ maxBytes }) => maxBytes],
  [
    "shortened",
    "Whether the size limit has shortened the history window: 1 or 0.",
    ({ isShortened }) => Number(isShortened),
  ],
];

const STORE_COUNTERS: Rows<StoreStats> = [
  ["cache_hits", "Pages found in the cache.", ({ pager }) => pager.hits],
  [
    "cache_misses",
    "Page cache misses, for which a request had to wait.",
    ({ pager }) => pager.misses,
  ],
  ["cache_evictions", "Pages evicted from the cache.", ({ pager }) => pager.evictions],
  ["pages_written", "Pages written to the page file.", ({ pager }) => pager.pagesWritten],
  ["checkpoints", "Checkpoints finished.", (store) => store.checkpointCount],
];

const LOG_COUNTERS: Rows<LogFigures> = [
  ["syncs", "Durable writes (syncs) to a log.", (log) => log.groupCount],
  ["sync_seconds", "Time spent on durable writes (syncs) to a log.", (log) => log.writingMs / 1000],
  ["written_bytes", "Bytes written to a log.", (log) => log.writtenBytes],
];
