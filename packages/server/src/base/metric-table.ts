/**
 * The table of all metrics. `Metrics` takes the name of a metric, and finds its help text here.
 *
 * `pnpm generate` copies each group to the heading of that name in docs/operating/metrics.md. A
 * test in apps/kvsctl compares the names and labels on that page with those of running servers.
 */

interface MetricRow {
  /** Metrics share a row if their names say how they differ. */
  readonly names: readonly string[];
  /** The text after `# HELP`, and in the manual. */
  readonly help: string;
  readonly labels?: readonly string[];
  /** The page that explains the metric, as a link from docs/operating/metrics.md. */
  readonly manual?: string;
}

export const METRICS = {
  Operations: [
    { names: ["kvs_requests_total"], help: "Requests from KVS clients.", labels: ["request"] },
    {
      names: ["kvs_request_duration_seconds"],
      help: "Request time in the server.",
      labels: ["request"],
    },
    {
      names: ["kvs_errors_total"],
      help: "Errors sent to KVS clients.",
      labels: ["code"],
      manual: "../errors.md",
    },
    {
      names: ["kvs_mongodb_command_duration_seconds", "kvs_http_command_duration_seconds"],
      help: "Command time in the server.",
      labels: ["command"],
    },
    {
      names: ["kvs_mongodb_commands_failed_total", "kvs_http_commands_failed_total"],
      help: "Failed commands.",
      labels: ["command"],
    },
    { names: ["kvs_http_commands_canceled_total"], help: "Commands cancelled by disconnects." },
    {
      names: ["kvs_slow_queries_total"],
      help: "Slow queries, over all protocols.",
      manual: "operations.md#slow-queries",
    },
    {
      names: ["kvs_requests_waiting", "kvs_requests_waiting_bytes"],
      help: "Requests waiting for a database.",
    },
    {
      names: ["kvs_memory_used_bytes"],
      help: "Request memory in use.",
      manual: "configure.md#memory",
    },
    { names: ["kvs_memory_limit_bytes"], help: "Limit on request memory." },
    { names: ["kvs_memory_waiting"], help: "Requests waiting for memory." },
    { names: ["kvs_memory_frames_awaited_total"], help: "Large messages that waited for memory." },
    {
      names: ["kvs_memory_evictions_total"],
      help: "Evictions of a tenant or account.",
      manual: "limits.md#when-the-memory-runs-out",
    },
    { names: ["kvs_memory_lockouts"], help: "Evicted callers that cannot connect yet." },
    { names: ["kvs_pauses_total"], help: "Times that back-pressure paused a connection." },
    { names: ["kvs_cursors"], help: "Open cursors." },
    { names: ["kvs_cursors_expired_total"], help: "Idle cursors that were closed." },
    { names: ["kvs_databases"], help: "Open databases." },
    { names: ["kvs_transactions"], help: "Open transactions." },
    { names: ["kvs_client_transactions"], help: "Open transactions of KVS clients." },
    {
      names: ["kvs_transaction_oldest_seconds"],
      help: "Age of the oldest open transaction, or 0.",
    },
    { names: ["kvs_memory_transactions_bytes"], help: "Memory held by uncommitted writes." },
    {
      names: ["kvs_transactions_committed_total", "kvs_transactions_rolled_back_total"],
      help: "Finished transactions.",
    },
    { names: ["kvs_transaction_conflicts_total"], help: "Transaction conflicts." },
    { names: ["kvs_deadlocks_total"], help: "Deadlocks resolved." },
    { names: ["kvs_locks"], help: "Locked keys." },
    { names: ["kvs_lock_waits"], help: "Calls waiting for a lock." },
    { names: ["kvs_transactions_in_doubt"], help: "Undecided prepared transactions." },
    {
      names: ["kvs_transaction_in_doubt_oldest_seconds"],
      help: "Age of the oldest prepared transaction, or 0.",
    },
    { names: ["kvs_live_queries"], help: "Distinct live queries." },
    { names: ["kvs_live_readers_waiting"], help: "Subscribers waiting for a change." },
    { names: ["kvs_live_memory_bytes"], help: "Memory held by live query results." },
    {
      names: ["kvs_live_reruns_total"],
      help: "Live query reruns since the node's role last changed.",
    },
    {
      names: ["kvs_index_pending_documents"],
      help: "Leader only: backlog of search and vector indexes.",
      manual: "built-in-limits.md#search-and-vector-indexes",
    },
  ],
  Queues: [
    {
      names: ["kvs_queue_jobs"],
      help: "Ready, delayed, running and failed jobs.",
      labels: ["state"],
    },
    { names: ["kvs_queue_oldest_seconds"], help: "How long the oldest ready job has waited." },
  ],
  Storage: [
    { names: ["kvs_storage_size_bytes"], help: "Size of the page file and the logs." },
    { names: ["kvs_storage_data_bytes"], help: "Size of the pages in use." },
    { names: ["kvs_storage_cache_bytes"], help: "Page cache in use." },
    {
      names: ["kvs_storage_cache_hits_total", "kvs_storage_cache_misses_total"],
      help: "Page cache lookups.",
    },
    { names: ["kvs_storage_cache_evictions_total"], help: "Pages evicted from the cache." },
    { names: ["kvs_storage_checkpoints_total"], help: "Checkpoints finished." },
    { names: ["kvs_storage_pages_written_total"], help: "Pages written." },
    { names: ["kvs_storage_recovery_bytes"], help: "Log that crash recovery would read." },
    { names: ["kvs_storage_disk_slow"], help: "1 while log syncs keep taking 100 ms or more." },
    {
      names: [
        "kvs_storage_log_syncs_total",
        "kvs_storage_log_sync_seconds_total",
        "kvs_storage_log_written_bytes_total",
      ],
      help: "Synced writes to the raft and store logs; commits wait for raft.",
      labels: ["log"],
    },
    { names: ["kvs_storage_snapshots"], help: "Open snapshots, which retain old versions." },
    {
      names: ["kvs_storage_history_bytes"],
      help: "Last measured size of the history.",
      manual: "../history.md#limit-its-size",
    },
    { names: ["kvs_storage_history_limit_bytes"], help: "Size limit of the history." },
    {
      names: ["kvs_storage_history_shortened"],
      help: "1 while the size limit shortens the history.",
    },
    { names: ["kvs_storage_damaged_pages"], help: "Pages that failed their checksum." },
  ],
  "Cluster and backups": [
    { names: ["kvs_cluster_nodes"], help: "Number of members." },
    { names: ["kvs_cluster_leader"], help: "1 on the leader." },
    { names: ["kvs_cluster_leader_known"], help: "1 if this node knows a leader." },
    { names: ["kvs_cluster_term"], help: "The Raft term." },
    {
      names: ["kvs_cluster_elections_total"],
      help: "Elections since this node started or joined.",
    },
    { names: ["kvs_cluster_commit_index"], help: "Newest committed entry." },
    { names: ["kvs_cluster_applied_index"], help: "Newest entry applied here." },
    { names: ["kvs_cluster_proposals_waiting"], help: "Writes waiting for a majority." },
    {
      names: ["kvs_cluster_backlog_seconds"],
      help: "How long the oldest write has waited to be applied.",
      manual: "built-in-limits.md#overload",
    },
    {
      names: ["kvs_cluster_election_timeout_seconds"],
      help: "The effective election timeout.",
      manual: "cluster.md#slow-disks-and-pauses",
    },
    { names: ["kvs_cluster_peers_unreachable"], help: "Members that this node cannot reach." },
    {
      names: ["kvs_cluster_member_up"],
      help: "Leader only: 1 if the member responds.",
      labels: ["member"],
    },
    {
      names: ["kvs_cluster_member_copy_ratio"],
      help: "Progress of a copy, or 1.",
      labels: ["member"],
    },
    {
      names: ["kvs_cluster_member_lag_entries"],
      help: "Leader only: committed entries that the member lacks.",
      labels: ["member"],
    },
    { names: ["kvs_cluster_lag_entries"], help: "Leader only: lag of the slowest member." },
    {
      names: ["kvs_cluster_survives_nodes"],
      help: "Leader only: further node failures that the cluster survives.",
      manual: "regions.md#what-the-cluster-survives",
    },
    {
      names: ["kvs_cluster_survives_zone"],
      help: "1 if the cluster survives losing this zone.",
      labels: ["zone"],
    },
    {
      names: ["kvs_cluster_survives_region"],
      help: "1 if the cluster survives losing this region.",
      labels: ["region"],
    },
    {
      names: ["kvs_cluster_survival_reduced"],
      help: "Leader only: 1 if the cluster tolerates fewer failures than its layout allows.",
    },
    {
      names: ["kvs_follower_failing"],
      help: "1 if this follower lags or receives no commits.",
      manual: "regions.md#how-followers-work",
    },
    { names: ["kvs_follower_lag_seconds"], help: "Maximum age of this follower's data." },
    { names: ["kvs_follower_version"], help: "Newest commit on this follower." },
    { names: ["kvs_follower_source_version"], help: "Newest commit on this follower's source." },
    { names: ["kvs_standby_role"], help: "This site's role: 0 primary, 1 fenced, 2 standby." },
    {
      names: ["kvs_standby_failing"],
      help: "1 if the node is neither an active primary nor following.",
    },
    {
      names: ["kvs_verify_verdict"],
      help: "1 for the last verification's verdict: ok, failed or incomplete.",
      labels: ["verdict"],
      manual: "verify.md",
    },
    {
      names: ["kvs_verify_last_timestamp_seconds"],
      help: "When the last verification ended, or 0.",
    },
    { names: ["kvs_verify_interval_seconds"], help: "Time between scheduled verifications, or 0." },
    { names: ["kvs_verify_running"], help: "1 during a verification." },
    { names: ["kvs_node_quarantined"], help: "1 if this node is quarantined." },
    { names: ["kvs_node_damaged"], help: "1 if this node has found damaged data since startup." },
    {
      names: ["kvs_backup_failing"],
      help: "1 if the backup fails, lags or has a gap.",
      manual: "backup.md",
    },
    { names: ["kvs_backup_held_bytes"], help: "Log kept for the backup." },
    {
      names: ["kvs_backup_lag_seconds"],
      help: "Leader only: age of the oldest commit not yet uploaded.",
    },
    { names: ["kvs_backup_full_age_seconds"], help: "Leader only: age of the newest full backup." },
    {
      names: ["kvs_backup_proof_age_seconds"],
      help: "Leader only: age of the last successful test restore.",
    },
  ],
  "Connections and security": [
    {
      names: ["kvs_connections", "kvs_mongodb_connections", "kvs_http_connections"],
      help: "Open connections.",
    },
    {
      names: [
        "kvs_connections_total",
        "kvs_mongodb_connections_total",
        "kvs_http_connections_total",
      ],
      help: "Connections accepted.",
    },
    {
      names: [
        "kvs_connections_failed_total",
        "kvs_mongodb_connections_failed_total",
        "kvs_http_connections_failed_total",
      ],
      help: "Connections closed after a client error or timeout.",
    },
    {
      names: ["kvs_connections_silent_total"],
      help: "Connections closed because they sent nothing.",
    },
    {
      names: [
        "kvs_frames_received_total",
        "kvs_frames_sent_total",
        "kvs_bytes_received_total",
        "kvs_bytes_sent_total",
      ],
      help: "Traffic of KVS clients.",
    },
    { names: ["kvs_logins_total"], help: "Successful logins.", manual: "login.md" },
    { names: ["kvs_logins_refused_total"], help: "Failed logins." },
    { names: ["kvs_logins_throttled_total"], help: "Logins throttled after earlier failures." },
    {
      names: ["kvs_rate_limited_total"],
      help: "Rejections by a limit.",
      labels: ["scope", "limit"],
      manual: "limits.md",
    },
    { names: ["kvs_rate_delayed_total"], help: "Requests delayed by a limit." },
    {
      names: ["kvs_sockets_refused_total"],
      help: "Sockets closed unread, and clients rejected behind a trusted proxy.",
      labels: ["reason"],
    },
    { names: ["kvs_nodes_refused"], help: "Members blocked by network.allow or network.deny." },
    {
      names: ["kvs_tls_certificate_expiry_timestamp_seconds"],
      help: "When the certificate or its authority expires.",
    },
    {
      names: ["kvs_tls_plain_connections"],
      help: "Clients connected without TLS.",
      manual: "tls.md",
    },
    { names: ["kvs_tls_refusals_total"], help: "Peers rejected because of their certificate." },
    {
      names: ["kvs_tls_reloads_total", "kvs_tls_reload_failures_total"],
      help: "Reloads of the TLS files.",
    },
    { names: ["kvs_audit_records_total"], help: "Audit records.", manual: "audit.md" },
    { names: ["kvs_audit_lost_records_total"], help: "Audit records dropped." },
    { names: ["kvs_audit_queue_bytes"], help: "Audit records waiting to be written." },
    { names: ["kvs_audit_failing"], help: "1 while the audit log cannot be written." },
    { names: ["kvs_audit_write_failures_total"], help: "Failed writes to the audit log." },
  ],
  System: [
    {
      names: ["kvs_clock_lead_seconds"],
      help: "How far the system clock is behind the newest commit.",
      manual: "../consistency.md#clocks",
    },
    {
      names: ["kvs_clock_error_seconds"],
      help: "How far the system clock is ahead of the other members' clocks.",
      manual: "../consistency.md#clocks",
    },
    {
      names: [
        "process_cpu_seconds_total",
        "process_cpu_user_seconds_total",
        "process_cpu_system_seconds_total",
      ],
      help: "CPU time of all threads.",
    },
    {
      names: ["nodejs_eventloop_active_seconds_total"],
      help: "Time that the main thread was busy.",
    },
    {
      names: [
        "nodejs_eventloop_lag_p50_seconds",
        "nodejs_eventloop_lag_p99_seconds",
        "nodejs_eventloop_lag_max_seconds",
      ],
      help: "Time between ticks of a 10 ms timer, since the last scrape.",
    },
    { names: ["process_resident_memory_bytes"], help: "Resident memory." },
    {
      names: ["nodejs_heap_size_used_bytes", "nodejs_heap_size_total_bytes"],
      help: "The JavaScript heap.",
    },
    { names: ["nodejs_external_memory_bytes"], help: "Buffers outside the heap." },
    {
      names: ["nodejs_gc_duration_seconds"],
      help: "Garbage collections since the first scrape.",
      labels: ["kind"],
    },
    {
      names: ["kvs_filesystem_size_bytes", "kvs_filesystem_avail_bytes"],
      help: "Space on the data directory's file system.",
    },
    {
      names: ["kvs_machine_cores", "kvs_machine_memory_bytes"],
      help: "Capacity of the machine or container.",
    },
    { names: ["process_start_time_seconds"], help: "When the process started, in Unix time." },
    {
      names: ["nodejs_version_info"],
      help: "The Node.js version.",
      labels: ["version", "major", "minor", "patch"],
    },
    { names: ["process_virtual_memory_bytes"], help: "Linux only: address space." },
    { names: ["process_open_fds", "process_max_fds"], help: "Linux only: file descriptors." },
    {
      names: ["process_disk_read_bytes_total", "process_disk_written_bytes_total"],
      help: "Linux only: the process's disk traffic.",
    },
    {
      names: ["process_network_receive_bytes_total", "process_network_transmit_bytes_total"],
      help: "Linux only: traffic of the whole machine or container.",
    },
  ],
} as const;

export type MetricName =
  | (typeof METRICS)[keyof typeof METRICS][number]["names"][number]
  | GatewayMetricName;

/** A program may add a gateway under any name. The table lists the two that KVS has. */
type GatewayMetricName = `kvs_${string}_${
  | "connections"
  | "connections_total"
  | "connections_failed_total"
  | "command_duration_seconds"
  | "commands_failed_total"}`;

const HELP: ReadonlyMap<string, string> = new Map(
  Object.values<readonly MetricRow[]>(METRICS)
    .flat()
    .flatMap(({ names, help }) => names.map((name) => [name, help] as const)),
);

/** Returns the help text of a metric, or "" if the metric belongs to a program's own gateway. */
export function metricHelp(name: MetricName): string {
  return HELP.get(name) ?? "";
}
