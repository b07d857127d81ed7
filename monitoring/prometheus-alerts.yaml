# Alert rules for KVS. They expect one job for each cluster, whose name begins with "kvs".
# Each description says what to do. The pages that it names are in the manual, under docs/operating.
groups:
  - name: kvs-cluster
    rules:
      - alert: KvsClusterDown
        expr: max by (job) (up{job=~"kvs.*"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Prometheus cannot scrape any node of {{ $labels.job }}.
          description: Check that the servers are running and that Prometheus can reach them. If login is required, its account needs the monitor role.
      - alert: KvsNoLeader
        # The nodes of a standby elect no leader, and have no count of elections.
        expr: max by (job) (kvs_cluster_leader_known and kvs_cluster_elections_total) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has no leader and cannot accept writes."
          description: Start or reconnect a majority of the voters. If their data is lost, follow "After the loss of a majority" in cluster.md.
      - alert: KvsNodeDown
        expr: up{job=~"kvs.*"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: Prometheus cannot scrape {{ $labels.instance }}.
          description: Check the end of the node's log, and restart the node. If its disk is lost, follow "Replace a node" in cluster.md.
      - alert: KvsMemberSilent
        expr: max by (job, member) (kvs_cluster_member_up) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.member }} is unreachable from the leader of {{ $labels.job }}."
          description: If the node is running, check the network and the certificates between it and the leader. Do not stop any other node until it is back.
      - alert: KvsMemberLags
        expr: max by (job, member) (kvs_cluster_member_lag_entries) > 10000
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.member }} is more than 10,000 entries behind the leader."
          description: Compare the node's CPU, disk and network with those of the other nodes, and add capacity where it falls short.
      - alert: KvsFrequentElections
        expr: max by (job) (increase(kvs_cluster_elections_total[15m])) > 5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} had more than five elections in 15 minutes."
          description: Search the logs for "is starting an election" and "is stepping down", which give the cause.
      - alert: KvsSurvivalReduced
        expr: max by (job) (kvs_cluster_survival_reduced) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} tolerates fewer failures than its zones and regions would allow."
          description: Run kvsctl cluster status, and bring back or replace the unreachable nodes.
      - alert: KvsFollowerFailing
        expr: kvs_follower_failing == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is lagging, or is receiving no commits from its source."
          description: Check follower.state in the node's /health, its network connection to the source, and its credentials.
      - alert: KvsStandbyFailing
        expr: kvs_standby_failing == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The site of {{ $labels.instance }} is neither an active primary nor following one.
          description: Run kvsctl standby status, which shows the cause, and see "A standby cluster" in regions.md.

  - name: kvs-storage
    rules:
      - alert: KvsBackupFailing
        expr: max by (job) (kvs_backup_failing) == 1
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: New commits of {{ $labels.job }} are not reaching the backup target.
          description: Read the error in the leader's log, and check the target's credentials, space and network.
      - alert: KvsDiskAlmostFull
        expr: kvs_filesystem_avail_bytes / kvs_filesystem_size_bytes < 0.05
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Less than 5 % of the disk of {{ $labels.instance }} is free.
          description: Expand the volume, or delete data and run kvsctl compact. Writes fail when the disk is full. See disk-space.md.
      - alert: KvsDiskFillsUp
        expr: predict_linear(kvs_filesystem_avail_bytes[6h], 24 * 3600) < 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: At the current rate, the disk of {{ $labels.instance }} will be full within a day.
          description: Expand the volume. If the data has not grown, see "If space does not come back" in disk-space.md.
      - alert: KvsDamagedPages
        expr: kvs_storage_damaged_pages > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has read damaged pages from its disk."
          description: Check the disk. In a cluster, follow "Repair a node" in verify.md. On a single server, restore from a backup.
      - alert: KvsSlowDisk
        expr: rate(kvs_storage_log_sync_seconds_total{log="raft"}[5m]) / rate(kvs_storage_log_syncs_total{log="raft"}[5m]) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Log syncs on {{ $labels.instance }} take more than 100 ms on average.
          description: Look for other processes using the disk and for an IOPS limit on the volume, or move the node to a faster disk.

  - name: kvs-verification
    rules:
      - alert: KvsVerifyFailed
        expr: max by (job) (kvs_verify_verdict{verdict="failed"}) == 1
        labels: { severity: critical }
        annotations:
          summary: The last verification of {{ $labels.job }} found incorrect data, or a repair failed.
          description: Run kvsctl cluster verify --last, which names the node or the index and says what to do. See verify.md.
      - alert: KvsVerifyIncomplete
        expr: max by (job) (kvs_verify_verdict{verdict="incomplete"}) == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: The last verification of {{ $labels.job }} could not check everything.
          description: Run kvsctl cluster verify --last, bring back or upgrade the nodes that were not compared, and verify again.
      - alert: KvsVerifyOverdue
        # Before the first verdict, the time counts from the start of the process. An interval of 0 turns the schedule off.
        expr: min by (job) ((time() - (kvs_verify_last_timestamp_seconds > 0 or process_start_time_seconds)) / (kvs_verify_interval_seconds > 0)) > 2
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: No verification of {{ $labels.job }} has finished for twice the scheduled interval.
          description: Run kvsctl cluster verify --last, which shows the progress of the current run. See "The schedule" in verify.md.
      - alert: KvsNodeQuarantined
        expr: kvs_node_quarantined == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is quarantined, and serves no data."
          description: Unless a repair is running, follow "Repair a node" in verify.md. Leave the node running, because it keeps its vote.
      - alert: KvsNodeDamaged
        expr: kvs_node_damaged == 1
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has found damage in its own store."
          description: Check the disk. In a cluster, follow "Repair a node" in verify.md. On a single server, restore from a backup.

  - name: kvs-operations
    rules:
      - alert: KvsOverloaded
        expr: rate(kvs_errors_total{code="OVERLOADED"}[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is rejecting requests because too many are waiting."
          description: Find the cause with kvsctl top and kvsctl operation list. Limit that client's rate, or raise storage.total_memory.
      - alert: KvsSlowRequests
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(kvs_request_duration_seconds_bucket{request=~"get|put"}[5m]))) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: More than 1 % of the gets and puts on {{ $labels.instance }} take over 500 ms.
          description: Look for lock waits with kvsctl operation list, then check the cache hit rate, log sync times and main thread load.
      - alert: KvsLongTransaction
        expr: kvs_transaction_oldest_seconds > 900
        labels: { severity: warning }
        annotations:
          summary: A transaction on {{ $labels.instance }} has been open for more than 15 minutes.
          description: The transaction holds its locks and prevents cleanup of old versions. Find it with kvsctl operation list, and end it with kvsctl operation kill.
      - alert: KvsTransactionInDoubt
        expr: max by (job) (kvs_transaction_in_doubt_oldest_seconds) > 300
        labels: { severity: warning }
        annotations:
          summary: A prepared transaction of {{ $labels.job }} has waited for its decision for more than 5 minutes.
          description: The transaction holds its locks. Restart its coordinator, or find it with kvsctl txn list and commit it or roll it back.
      - alert: KvsQueueStalled
        expr: max by (job) (kvs_queue_oldest_seconds) > 900
        labels: { severity: warning }
        annotations:
          summary: A ready job in a queue of {{ $labels.job }} has waited for a worker for more than 15 minutes.
          description: Find the queue with kvsctl queue list in each database. Start its workers, or raise their concurrency.

  - name: kvs-system
    rules:
      - alert: KvsMainThreadBusy
        expr: rate(nodejs_eventloop_active_seconds_total{job=~"kvs.*"}[5m]) > 0.9
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The main thread of {{ $labels.instance }} is busy more than 90 % of the time.
          description: Build the indexes that kvsctl slow-query list suggests, or send reads to other nodes.
      - alert: KvsMemoryAlmostFull
        expr: process_resident_memory_bytes / kvs_machine_memory_bytes > 0.9
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses more than 90 % of the memory of its machine or container."
          description: Lower storage.total_memory or raise the container's limit, before the system kills the process.
      - alert: KvsFileDescriptorsLow
        expr: process_open_fds{job=~"kvs.*"} / process_max_fds > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses more than 80 % of its file descriptors."
          description: Use kvsctl connection list to find a client that leaks connections, or raise the limit with ulimit -n.
      - alert: KvsCertificateExpires
        expr: kvs_tls_certificate_expiry_timestamp_seconds - time() < 604800
        labels: { severity: warning }
        annotations:
          summary: The certificate of {{ $labels.instance }}, or of its CA, expires within a week.
          description: Follow "Renew and revoke" in tls.md. The server reads the new files without a restart.
      - alert: KvsAuditFailing
        expr: kvs_audit_failing == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot write its audit log."
          description: Free up space in the audit folder, or fix its permissions. See "When the log cannot be written" in audit.md.
