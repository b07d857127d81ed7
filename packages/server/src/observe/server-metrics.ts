import {
  type ClusterStatus,
  type DatabaseProvider,
  type LiveFigures,
  REQUEST_FORMATS,
  REQUEST_KINDS,
  type RequestKind,
  type TransactionFigures,
} from "@kvs/protocol/internal";
import { type MetricName } from "../base/metric-table.ts";
import { type Counter, type Histogram, Metrics, type Series } from "../base/metrics.ts";
import { type NodeRole } from "../nodes/node-role.ts";
import { addStorageMetrics } from "./storage-metrics.ts";
import { addSurvivalMetrics } from "./survival-health.ts";

/** From 50 µs, a value in memory, to 10 s, the usual deadline. */
export const SECONDS_BOUNDS: readonly number[] = [
  0.000_05, 0.000_1, 0.000_25, 0.000_5, 0.001, 0.002_5, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1,
  2.5, 5, 10,
];

/** Error codes that are counted by name. Further ones are counted as `other`. */
const ERROR_CODES_MAX = 200;

/** Most nodes never get most of these requests, so each has its histogram only from its first use. */
const CLUSTER_CODES: ReadonlySet<number> = new Set(
  Object.values(REQUEST_FORMATS).flatMap(({ scope, kind }) =>
    scope === "cluster" ? [kind.code] : [],
  ),
);

/** What a server counts, and under which names. */
export class ServerMetrics {
  readonly registry: Metrics = new Metrics();
  readonly connections: Counter;
  readonly refusedConnections: Counter;
  readonly framesReceived: Counter;
  readonly framesSent: Counter;
  readonly bytesReceived: Counter;
  readonly bytesSent: Counter;
  readonly pauses: Counter;
  readonly framesAwaited: Counter;
  readonly expiredCursors: Counter;
  /** Connections without a HELLO. */
  silentConnections = 0;
  /** By the code of the request. */
  readonly #requests: readonly (Counter | undefined)[];
  readonly #seconds: (Histogram | undefined)[];
  readonly #errors = new Map<string, Counter>();

  constructor() {
    const { registry } = this;
    this.connections = registry.counter("kvs_connections_total");
    this.refusedConnections = registry.counter("kvs_connections_failed_total");
    this.framesReceived = registry.counter("kvs_frames_received_total");
    this.framesSent = registry.counter("kvs_frames_sent_total");
    this.bytesReceived = registry.counter("kvs_bytes_received_total");
    this.bytesSent = registry.counter("kvs_bytes_sent_total");
    this.pauses = registry.counter("kvs_pauses_total");
    this.framesAwaited = registry.counter("kvs_memory_frames_awaited_total");
    this.expiredCursors = registry.counter("kvs_cursors_expired_total");
    this.#requests = byCode(({ name }) =>
      registry.counter("kvs_requests_total", { request: name }),
    );
    this.#seconds = byCode((kind) =>
      CLUSTER_CODES.has(kind.code) ? undefined : this.#addSeconds(kind),
    );
  }

  #addSeconds({ name }: RequestKind): Histogram {
    return this.registry.histogram({
      name: "kvs_request_duration_seconds",
      bounds: SECONDS_BOUNDS,
      labels: { request: name },
    });
  }

  /** Notes that `times` requests of a kind were begun. */
  requests(kind: RequestKind, times: number): void {
    this.#requests[kind.code]!.add(times);
  }

  /** Notes how long `times` requests of a kind took, each. */
  took(kind: RequestKind, ms: number, times: number): void {
    (this.#seconds[kind.code] ??= this.#addSeconds(kind)).observe(ms / 1000, times);
  }

  /** Notes an error that was sent. */
  error(code: string): void {
    const isNew = !this.#errors.has(code);
    const name = isNew && this.#errors.size >= ERROR_CODES_MAX ? "other" : code;
    let counter = this.#errors.get(name);
    if (counter === undefined) {
      counter = this.registry.counter("kvs_errors_total", { code: name });
      this.#errors.set(name, counter);
    }
    counter.add();
  }
}

function byCode<T>(make: (kind: RequestKind) => T): (T | undefined)[] {
  const length = Math.max(...REQUEST_KINDS.map(({ code }) => code)) + 1;
  const made: (T | undefined)[] = Array.from({ length }, () => undefined);
  for (const kind of REQUEST_KINDS) made[kind.code] = make(kind);
  return made;
}

/** Adds what a node knows of its cluster to its metrics. */
export function addClusterMetrics(registry: Metrics, cluster: NodeRole): void {
  registry.gauge("kvs_cluster_nodes", () => cluster.status().members.length);
  registry.gauge("kvs_cluster_leader", () => (cluster.status().role === "leader" ? 1 : 0));
  registry.gauge("kvs_cluster_leader_known", () =>
    cluster.status().leaderName === undefined ? 0 : 1,
  );
  registry.gauge("kvs_cluster_term", () => cluster.status().term);
  registry.gauge("kvs_cluster_commit_index", () => cluster.status().commitIndex);
  registry.gauge("kvs_cluster_applied_index", () => cluster.status().appliedIndex);
  registry.gauge("kvs_cluster_lag_entries", () => lagOf(cluster.status()));
  addMemberMetrics(registry, () => cluster.status());
  addSurvivalMetrics(registry, () => cluster.status());
  if (cluster.type === "member") addRaftMetrics(registry, cluster);
  if (cluster.storageFigures !== undefined) addStorageMetrics(registry, cluster.storageFigures);
}

/** Adds the metrics for which the databases give figures. Those of a program's own may give none. */
export function addDatabaseMetrics(registry: Metrics, databases: DatabaseProvider): void {
  if (databases.transactionFigures !== undefined) {
    addTransactionMetrics(registry, () => databases.transactionFigures!());
  }
  if (databases.liveFigures !== undefined) {
    addLiveMetrics(registry, () => databases.liveFigures!());
  }
  if (databases.pendingDocuments !== undefined) {
    addIndexMetrics(registry, () => databases.pendingDocuments!());
  }
}

/** Only the leader knows how the members do, so only it has these series. */
function addMemberMetrics(registry: Metrics, status: () => ClusterStatus): void {
  registry.gauges("kvs_cluster_member_up", () =>
    status().members.flatMap(({ name, isActive }): Series[] =>
      isActive === undefined ? [] : [[{ member: name }, Number(isActive)]],
    ),
  );
  registry.gauges("kvs_cluster_member_copy_ratio", () =>
    status().members.flatMap(({ name, copy, isActive }): Series[] => {
      if (copy === undefined) return isActive === undefined ? [] : [[{ member: name }, 1]];
      return [[{ member: name }, copy.copiedBytes / (copy.totalBytes ?? Infinity)]];
    }),
  );
  registry.gauges("kvs_cluster_member_lag_entries", () => {
    const { members, commitIndex } = status();
    return members.flatMap(({ name, matchIndex }): Series[] =>
      matchIndex === undefined ? [] : [[{ member: name }, Math.max(0, commitIndex - matchIndex)]],
    );
  });
}

function addRaftMetrics(registry: Metrics, cluster: NodeRole & { readonly type: "member" }): void {
  // Each election has a term of its own. A new node is in term 0, and the elections before it joined are not counted.
  let firstTerm = cluster.status().term;
  registry.total("kvs_cluster_elections_total", () => {
    const { term } = cluster.status();
    firstTerm ||= term;
    return term - firstTerm;
  });
  registry.gauge("kvs_cluster_proposals_waiting", () => cluster.raftFigures().waitingProposals);
  registry.gauge("kvs_cluster_peers_unreachable", () => cluster.raftFigures().unreachablePeers);
  registry.gauge(
    "kvs_cluster_election_timeout_seconds",
    () => (cluster.status().timing?.electionTimeoutMs ?? 0) / 1000,
  );
  registry.gauge("kvs_storage_disk_slow", () =>
    Number(cluster.status().timing?.isDiskSlow === true),
  );
}

/** The entries that the member furthest behind lacks, as the leader knows; 0 on other nodes. */
export function lagOf({ members, commitIndex }: ClusterStatus): number {
  const lags = members.map(({ matchIndex = commitIndex }) => commitIndex - matchIndex);
  return Math.max(0, ...lags);
}

/** Adds the metric of search and vector indexes. */
function addIndexMetrics(registry: Metrics, pendingDocuments: () => number): void {
  registry.gauge("kvs_index_pending_documents", pendingDocuments);
}

function addLiveMetrics(registry: Metrics, figures: () => LiveFigures): void {
  registry.gauge("kvs_live_queries", () => figures().queries);
  registry.gauge("kvs_live_readers_waiting", () => figures().waitingReaders);
  registry.gauge("kvs_live_memory_bytes", () => figures().memoryBytes);
  registry.total("kvs_live_reruns_total", () => figures().reruns);
}

/** Adds metrics of transactions, both those of clients and those of this process. */
function addTransactionMetrics(registry: Metrics, figures: () => TransactionFigures): void {
  registry.gauge("kvs_transactions", () => figures().open);
  registry.gauge("kvs_transaction_oldest_seconds", () => figures().oldestMs / 1000);
  registry.gauge("kvs_memory_transactions_bytes", () => figures().writeBytes ?? 0);
  registry.gauge("kvs_locks", () => figures().locks);
  registry.gauge("kvs_lock_waits", () => figures().waits);
  registry.gauge("kvs_transactions_in_doubt", () => figures().inDoubt);
  registry.gauge("kvs_transaction_in_doubt_oldest_seconds", () => figures().inDoubtOldestMs / 1000);
  const total = (name: MetricName, read: (all: TransactionFigures) => number): void =>
    registry.total(name, () => read(figures()));
  total("kvs_transactions_committed_total", (all) => all.committed);
  total("kvs_transactions_rolled_back_total", (all) => all.rolledBack);
  total("kvs_transaction_conflicts_total", (all) => all.conflicts);
  total("kvs_deadlocks_total", (all) => all.deadlocks);
}
