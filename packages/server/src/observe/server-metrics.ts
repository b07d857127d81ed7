import { POOLS } from "@kvs/env/internal";
import {
  type ClusterStatus,
  type DatabaseProvider,
  type LiveFigures,
  REQUEST_FORMATS,
  REQUEST_KINDS,
  type RequestKind,
  type TransactionFigures,
} from "@kvs/protocol/internal";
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
    const count = (name: string, help: string): Counter => registry.counter(name, help);
    this.connections = count("kvs_connections_total", "Connections accepted.");
    this.refusedConnections = count(
      "kvs_connections_failed_total",
      "Connections that the server closed because of a client error or timeout.",
    );
    this.framesReceived = count("kvs_frames_received_total", "Frames read from clients.");
    this.framesSent = count("kvs_frames_sent_total", "Frames sent to clients.");
    this.bytesReceived = count("kvs_bytes_received_total", "Bytes of frames read from clients.");
    this.bytesSent = count("kvs_bytes_sent_total", "Bytes of frames sent to clients.");
    this.pauses = count(
      "kvs_pauses_total",
      "Times that the server paused reading from a connection.",
    );
    this.framesAwaited = count(
      "kvs_memory_frames_awaited_total",
      "Large frames that had to wait for memory before they were read.",
    );
    this.expiredCursors = count(
      "kvs_cursors_expired_total",
      "Cursors closed because they were idle.",
    );
    this.#requests = byCode(({ name }) =>
      registry.counter("kvs_requests_total", "Requests started.", { request: name }),
    );
    this.#seconds = byCode((kind) =>
      CLUSTER_CODES.has(kind.code) ? undefined : this.#addSeconds(kind),
    );
  }

  #addSeconds({ name }: RequestKind): Histogram {
    return this.registry.histogram({
      name: "kvs_request_duration_seconds",
      help: "Time from the arrival of a request's frame to its response.",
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
      const help = "Errors sent to clients.";
      counter = this.registry.counter("kvs_errors_total", help, { code: name });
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
  registry.gauge(
    "kvs_cluster_nodes",
    "Members of the cluster.",
    () => cluster.status().members.length,
  );
  registry.gauge("kvs_cluster_leader", "Whether this node is the leader: 1 or 0.", () =>
    cluster.status().role === "leader" ? 1 : 0,
  );
  registry.gauge("kvs_cluster_leader_known", "Whether this node knows of a leader: 1 or 0.", () =>
    cluster.status().leaderName === undefined ? 0 : 1,
  );
  registry.gauge(
    "kvs_cluster_term",
    "Current Raft term, which increases with each election attempt.",
    () => cluster.status().term,
  );
  registry.gauge(
    "kvs_cluster_commit_index",
    "Index of the newest log entry that is known to be stored on a majority.",
    () => cluster.status().commitIndex,
  );
  registry.gauge(
    "kvs_cluster_applied_index",
    "Index of the newest log entry that this node has applied.",
    () => cluster.status().appliedIndex,
  );
  registry.gauge(
    "kvs_cluster_lag_entries",
    "Number of log entries by which the slowest member lags behind the leader; 0 on nodes other than the leader.",
    () => lagOf(cluster.status()),
  );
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
  registry.gauges("kvs_cluster_member_up", "Whether a member responds to the leader: 1 or 0.", () =>
    status().members.flatMap(({ name, isActive }): Series[] =>
      isActive === undefined ? [] : [[{ member: name }, Number(isActive)]],
    ),
  );
  registry.gauges(
    "kvs_cluster_member_lag_entries",
    "Committed log entries that a member does not have yet.",
    () => {
      const { members, commitIndex } = status();
      return members.flatMap(({ name, matchIndex }): Series[] =>
        matchIndex === undefined ? [] : [[{ member: name }, Math.max(0, commitIndex - matchIndex)]],
      );
    },
  );
}

function addRaftMetrics(registry: Metrics, cluster: NodeRole & { readonly type: "member" }): void {
  // Each election has a term of its own. A new node is in term 0, and the elections before it joined are not counted.
  let firstTerm = cluster.status().term;
  registry.total("kvs_cluster_elections_total", "Elections since this node started.", () => {
    const { term } = cluster.status();
    firstTerm ||= term;
    return term - firstTerm;
  });
  registry.gauge(
    "kvs_cluster_proposals_waiting",
    "Writes waiting for acknowledgment by a majority.",
    () => cluster.raftFigures().waitingProposals,
  );
  registry.gauge(
    "kvs_cluster_peers_unreachable",
    "Members to which this node has lost its connection.",
    () => cluster.raftFigures().unreachablePeers,
  );
  registry.gauge(
    "kvs_cluster_election_timeout_seconds",
    "The effective election timeout, which grows with observed delays.",
    () => (cluster.status().timing?.electionTimeoutMs ?? 0) / 1000,
  );
  registry.gauge("kvs_storage_disk_slow", "Whether syncing the log to disk is slow: 1 or 0.", () =>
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
  const help =
    "Recently written documents waiting to be merged into search and vector indexes; 0 unless this node is the leader.";
  registry.gauge("kvs_index_pending_documents", help, pendingDocuments);
}

function addLiveMetrics(registry: Metrics, figures: () => LiveFigures): void {
  registry.gauge("kvs_live_queries", "Distinct live queries.", () => figures().queries);
  registry.gauge(
    "kvs_live_readers_waiting",
    "Live query subscribers waiting for a change.",
    () => figures().waitingReaders,
  );
  registry.gauge(...POOLS.liveResults.metric!, () => figures().memoryBytes);
  registry.total(
    "kvs_live_reruns_total",
    "Times that a live query had to run again.",
    () => figures().reruns,
  );
}

/** Adds metrics of transactions, both those of clients and those of this process. */
function addTransactionMetrics(registry: Metrics, figures: () => TransactionFigures): void {
  registry.gauge(...POOLS.transactions.metric!, () => figures().open);
  registry.gauge(
    "kvs_transaction_oldest_seconds",
    "Age of the oldest open transaction; 0 if there is none.",
    () => figures().oldestMs / 1000,
  );
  registry.gauge(...POOLS.transactionWrites.metric!, () => figures().writeBytes ?? 0);
  registry.gauge("kvs_locks", "Keys that are locked.", () => figures().locks);
  registry.gauge(...POOLS.lockWaits.metric!, () => figures().waits);
  registry.gauge(
    "kvs_transactions_in_doubt",
    "Prepared transactions waiting for a commit or rollback.",
    () => figures().inDoubt,
  );
  registry.gauge(
    "kvs_transaction_in_doubt_oldest_seconds",
    "Age of the oldest prepared transaction; 0 if there is none.",
    () => figures().inDoubtOldestMs / 1000,
  );
  const total = (name: string, help: string, read: (all: TransactionFigures) => number): void =>
    registry.total(name, help, () => read(figures()));
  total("kvs_transactions_committed_total", "Transactions committed.", (all) => all.committed);
  total(
    "kvs_transactions_rolled_back_total",
    "Transactions that ended without being committed.",
    (all) => all.rolledBack,
  );
  total(
    "kvs_transaction_conflicts_total",
    "Transactions that conflicted with a change made by another transaction.",
    (all) => all.conflicts,
  );
  total("kvs_deadlocks_total", "Deadlocks detected and resolved.", (all) => all.deadlocks);
}
