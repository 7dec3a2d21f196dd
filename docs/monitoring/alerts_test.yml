# Each alert fires in its test, and none in a healthy cluster:
#
#   promtool test rules docs/monitoring/alerts_test.yml
rule_files:
  - alerts.yml
evaluation_interval: 1m
tests:
  - name: a healthy cluster
    interval: 1m
    input_series:
      - &up
        series: up{job="raftexample", instance="a"}
        values: 1x3000
      - series: etcd_server_has_leader{job="raftexample", instance="a"}
        values: 1x30
      - series: etcd_server_healthcheck{job="raftexample", instance="a", type="health", name="health"}
        values: 1x30
      - series: etcd_server_healthcheck{job="raftexample", instance="a", type="readyz", name="linearizable_read"}
        values: 1x30
      - series: raftexample_log_errors_total{job="raftexample", instance="a"}
        values: 0x30
      - series: process_start_time_seconds{job="raftexample", instance="a"}
        values: 0x15 960x15
      - series: etcd_server_leader_changes_seen_total{job="raftexample", instance="a"}
        values: 1x30
      - series: etcd_network_active_peers{job="raftexample", instance="a", Local="1", Remote="2"}
        values: 1x30
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="raftexample", instance="a", le="0.001"}
        values: 0+60000x30
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="raftexample", instance="a", le="+Inf"}
        values: 0+60000x30
      - series: raftexample_request_duration_seconds_bucket{job="raftexample", instance="a", kind="put", code="ok", le="0.0016"}
        values: 0+60000x30
      - series: raftexample_request_duration_seconds_bucket{job="raftexample", instance="a", kind="put", code="ok", le="+Inf"}
        values: 0+60000x30
      - series: raftexample_data_bytes{job="raftexample", instance="a"}
        values: 70x30
      - series: raftexample_data_limit_bytes{job="raftexample", instance="a"}
        values: 100x30
      - series: raftexample_client_connections{job="raftexample", instance="a"}
        values: 80x30
      - series: raftexample_client_connections_limit{job="raftexample", instance="a"}
        values: 100x30
      - series: etcd_server_proposals_pending{job="raftexample", instance="a"}
        values: 64x30
      - series: etcd_server_proposals_failed_total{job="raftexample", instance="a"}
        values: 3x30
      - series: raftexample_certificate_expiry_timestamp_seconds{job="raftexample", instance="a", kind="own", port="peer", source="/a/node.pem", subject="CN=a"}
        values: 7776000x30
      - series: raftexample_warning{job="raftexample", instance="a", code="login_expires"}
        values: 0x30
      - series: raftexample_warning{job="raftexample", instance="a", code="insecure"}
        values: 0x30
    promql_expr_test:
      - expr: count(ALERTS) or vector(0)
        eval_time: 30m
        exp_samples:
          - value: 0

  - name: a disk that hangs for a minute
    interval: 15s
    input_series:
      - *up
      - series: raftexample_disk_wait_seconds{job="raftexample", instance="a"}
        values: 0 0.001 12 27 42 57 0 0 0
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 1m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleDiskHangs", alertstate="firing", severity="critical", job="raftexample", instance="a"}
            value: 1

  - name: no leader
    interval: 1m
    input_series:
      - *up
      - series: etcd_server_has_leader{job="raftexample", instance="a"}
        values: 1 0x30
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleNoLeader", alertstate="firing", severity="critical", job="raftexample", instance="a"}
            value: 1

  - name: a member whose data is corrupt
    interval: 1m
    input_series:
      - *up
      - series: etcd_server_has_leader{job="raftexample", instance="a"}
        values: 1x30
      - series: etcd_server_healthcheck{job="raftexample", instance="a", type="health", name="health"}
        values: 1
      - series: etcd_server_healthcheck{job="raftexample", instance="a", type="health", name="health", reason="ALARM CORRUPT"}
        values: _ 0x30
      - series: 'etcd_server_healthcheck{job="raftexample", instance="a", type="readyz", name="data_corruption", reason="alarm activated: CORRUPT"}'
        values: _ 0x30
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleUnhealthy", alertstate="firing", severity="critical", job="raftexample", instance="a", type="health", name="health", reason="ALARM CORRUPT"}
            value: 1

  - name: a new member that gets no vote
    interval: 1m
    input_series:
      - *up
      - series: etcd_server_healthcheck{job="raftexample", instance="a", type="health", name="health"}
        values: 1x90
      - series: etcd_server_healthcheck{job="raftexample", instance="a", type="readyz", name="non_learner", reason="this member is a non-voter"}
        values: 0x90
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
      - expr: ALERTS{alertstate="firing"}
        eval_time: 90m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleNotReady", alertstate="firing", severity="warning", job="raftexample", instance="a", type="readyz", name="non_learner", reason="this member is a non-voter"}
            value: 1

  - name: a snapshot that cannot be saved
    interval: 1m
    input_series:
      - *up
      - series: raftexample_log_errors_total{job="raftexample", instance="a"}
        values: 0x10 1x90
    promql_expr_test:
      - expr: ALERTS
        eval_time: 10m
      - expr: ALERTS
        eval_time: 12m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleErrors", alertstate="firing", severity="warning", job="raftexample", instance="a"}
            value: 1
      - expr: ALERTS
        eval_time: 90m

  - name: an error of each start
    interval: 1m
    input_series:
      - *up
      - series: raftexample_log_errors_total{job="raftexample", instance="a"}
        values: 1x200
      - series: process_start_time_seconds{job="raftexample", instance="a"}
        values: 0x100 6000x100
    promql_expr_test:
      - expr: ALERTS
        eval_time: 90m
      - expr: ALERTS
        eval_time: 110m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleErrors", alertstate="firing", severity="warning", job="raftexample", instance="a"}
            value: 1

  - name: a member that loses its disk, and waits for changing reasons
    interval: 1m
    input_series:
      - *up
      - series: raftexample_waiting{job="raftexample", instance="a", for="leader"}
        values: 1x5 stale
      - series: raftexample_waiting{job="raftexample", instance="a", for="seat"}
        values: _x6 1x9 stale
      - series: raftexample_waiting{job="raftexample", instance="c", for="left"}
        values: 1x90
      - series: raftexample_replacements_total{job="raftexample", instance="b", name="db1"}
        values: 0x15 1x80
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 12m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleWaiting", alertstate="firing", severity="critical", job="raftexample", instance="a"}
            value: 1
      - expr: ALERTS
        eval_time: 30m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleReplaced", alertstate="firing", severity="warning", job="raftexample", instance="b", name="db1"}
            value: 1
      - expr: ALERTS
        eval_time: 90m

  - name: a node whose data has diverged from that of another
    interval: 1m
    input_series:
      - *up
      - series: raftexample_waiting{job="raftexample", instance="a", for="cluster"}
        values: 1x5
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 2m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleTwoHistories", alertstate="firing", severity="critical", job="raftexample", instance="a", for="cluster"}
            value: 1

  - name: a change of the list that was not completed
    interval: 1m
    input_series:
      - *up
      - series: raftexample_lists_differ{job="raftexample", instance="a"}
        values: 1x70
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
      - expr: ALERTS
        eval_time: 65m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleListsDiffer", alertstate="firing", severity="warning", job="raftexample", instance="a"}
            value: 1

  - name: an archive whose disk is full
    interval: 1m
    input_series:
      - *up
      - series: raftexample_archive_ok{job="raftexample", instance="a"}
        values: 1x10 0x10 1x10
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 12m
      - expr: ALERTS{alertstate="firing"}
        eval_time: 18m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleArchive", alertstate="firing", severity="warning", job="raftexample", instance="a"}
            value: 1
      - expr: ALERTS
        eval_time: 25m

  - name: an archive that falls behind and loses changes
    interval: 1m
    input_series:
      - *up
      - series: raftexample_archive_delay_seconds{job="raftexample", instance="a"}
        values: 0x5 2x5 100x5 1x80
      - series: raftexample_archive_lost_revisions_total{job="raftexample", instance="a"}
        values: 0x15 40x80
    promql_expr_test:
      - expr: ALERTS
        eval_time: 11m
      - expr: ALERTS{alertstate="firing"}
        eval_time: 15m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleArchiveBehind", alertstate="firing", severity="warning", job="raftexample", instance="a"}
            value: 1
      - expr: ALERTS
        eval_time: 30m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleArchiveGap", alertstate="firing", severity="warning", job="raftexample", instance="a"}
            value: 1
      - expr: ALERTS
        eval_time: 90m

  - name: the daily backups stop, and a cluster that has never had one
    interval: 1m
    input_series:
      - *up
      - series: raftexample_newest_copy_age_seconds{job="raftexample", instance="a"}
        values: 172200+60x60
      - series: raftexample_newest_copy_age_seconds{job="raftexample", instance="b"}
        values: 0x60
    promql_expr_test:
      - expr: ALERTS
        eval_time: 9m
      - expr: ALERTS
        eval_time: 30m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleBackupOld", alertstate="firing", severity="warning", job="raftexample", instance="a"}
            value: 1

  - name: a member that ends again and again
    interval: 1m
    input_series:
      - *up
      - series: process_start_time_seconds{job="raftexample", instance="a"}
        values: 0 60 60 180 180 300 300 420 420
    promql_expr_test:
      - expr: ALERTS
        eval_time: 8m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleRestarts", alertstate="firing", severity="critical", job="raftexample", instance="a"}
            value: 1

  - name: a leader change every three minutes
    interval: 1m
    input_series:
      - *up
      - series: etcd_server_leader_changes_seen_total{job="raftexample", instance="a"}
        values: 1 1 1 2 2 2 3 3 3 4 4 4 5 5 5 6 6 6 7 7 7 8 8 8 9 9 9 10 10 10 11
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleManyLeaderChanges", alertstate="firing", severity="warning", job="raftexample", instance="a"}
            value: 1

  - name: a member that does not answer
    interval: 1m
    input_series:
      - series: up{job="raftexample", instance="a"}
        values: 1 0x30
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleMemberDown", alertstate="firing", severity="critical", job="raftexample", instance="a"}
            value: 1

  - name: all pods are gone
    interval: 1m
    input_series:
      - series: up{job="raftexample", instance="a"}
        values: 1x10 stale
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 120m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleAllMembersGone", alertstate="firing", severity="critical", job="raftexample"}
            value: 1

  - name: a link that is cut
    interval: 1m
    input_series:
      - *up
      - series: etcd_network_active_peers{job="raftexample", instance="a", Local="1", Remote="2"}
        values: 1 0x30
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleMemberDisconnected", alertstate="firing", severity="warning", job="raftexample", instance="a", Local="1", Remote="2"}
            value: 1

  - name: syncs of one second
    interval: 1m
    input_series:
      - *up
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="raftexample", instance="a", le="0.512"}
        values: 0x30
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="raftexample", instance="a", le="1.024"}
        values: 0+60x30
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="raftexample", instance="a", le="+Inf"}
        values: 0+60x30
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleSlowFsync", alertstate="firing", severity="warning", job="raftexample", instance="a"}
            value: 1

  - name: writes that take 0.4 s
    interval: 1m
    input_series:
      - *up
      - series: raftexample_request_duration_seconds_bucket{job="raftexample", instance="a", kind="put", code="ok", le="0.2048"}
        values: 0x30
      - series: raftexample_request_duration_seconds_bucket{job="raftexample", instance="a", kind="put", code="ok", le="0.4096"}
        values: 0+60x30
      - series: raftexample_request_duration_seconds_bucket{job="raftexample", instance="a", kind="put", code="ok", le="+Inf"}
        values: 0+60x30
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleSlowCommit", alertstate="firing", severity="warning", job="raftexample", instance="a"}
            value: 1

  - name: writes that pile up
    interval: 1m
    input_series:
      - *up
      - series: etcd_server_proposals_pending{job="raftexample", instance="a"}
        values: 0+500x30
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - labels: ALERTS{alertname="RaftexamplePendingProposals", alertstate="firing", severity="warning", job="raftexample", instance="a"}
            value: 1

  - name: a failed write each minute
    interval: 1m
    input_series:
      - *up
      - series: etcd_server_proposals_failed_total{job="raftexample", instance="a"}
        values: 0+1x30
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleFailedProposals", alertstate="firing", severity="warning", job="raftexample", instance="a"}
            value: 1

  - name: a certificate of both ports that ends after 29 days, and is not replaced for a day
    interval: 1m
    input_series:
      - *up
      - series: raftexample_certificate_expiry_timestamp_seconds{job="raftexample", instance="a", kind="own", port="client", source="/a/node.pem", subject="CN=a"}
        values: 2505600x1500
      - series: raftexample_certificate_expiry_timestamp_seconds{job="raftexample", instance="a", kind="own", port="peer", source="/a/node.pem", subject="CN=a"}
        values: 2505600x1500
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 25h
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleCertificateEndsSoon", alertstate="firing", severity="warning", job="raftexample", instance="a", source="/a/node.pem", subject="CN=a"}
            value: 1

  - name: a certificate that ends after 6 days
    interval: 1m
    input_series:
      - *up
      - series: raftexample_certificate_expiry_timestamp_seconds{job="raftexample", instance="a", kind="member", port="peer", source="https://b:2380", subject="CN=b"}
        values: 518400x70
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 70m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleCertificateEndsThisWeek", alertstate="firing", severity="critical", job="raftexample", instance="a", source="https://b:2380", subject="CN=b"}
            value: 1

  - name: a login file that nobody has replaced
    interval: 1m
    input_series:
      - *up
      - series: raftexample_warning{job="raftexample", instance="a", code="login_expires"}
        values: 1x70
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 70m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleLoginExpires", alertstate="firing", severity="warning", job="raftexample", instance="a", code="login_expires"}
            value: 1

  - name: a change of the secret that nobody finishes
    interval: 1m
    input_series:
      - series: raftexample_warning{job="raftexample", instance="a", code="secret_changing"}
        values: 1x1500
    promql_expr_test:
      - expr: ALERTS{alertname="RaftexampleTwoSecrets", alertstate="firing"}
        eval_time: 23h
        exp_samples: []
      - expr: ALERTS{alertname="RaftexampleTwoSecrets", alertstate="firing"}
        eval_time: 25h
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleTwoSecrets", alertstate="firing", severity="warning", job="raftexample", instance="a", code="secret_changing"}
            value: 1

  - name: a member that has lacked the list of revoked clients for an hour
    interval: 1m
    input_series:
      - *up
      - series: raftexample_warning{job="raftexample", instance="a", code="access_rules_missing"}
        values: 1x70
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 70m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleSettings", alertstate="firing", severity="warning", job="raftexample", instance="a", code="access_rules_missing"}
            value: 1

  - name: the clock of one member is 30 s behind, and that of another one is right
    interval: 1m
    input_series:
      - *up
      - series: raftexample_clock_difference_seconds{job="raftexample", instance="a", To="2"}
        values: -30x10
      - series: raftexample_clock_difference_seconds{job="raftexample", instance="a", To="3"}
        values: 0.01x10
      - series: raftexample_clock_difference_seconds{job="raftexample", instance="c", To="1"}
        values: -0.01x10
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleClocksDiffer", alertstate="firing", severity="warning", job="raftexample", instance="a"}
            value: 1

  - name: a client that holds all connections
    interval: 1m
    input_series:
      - *up
      - series: raftexample_client_connections{job="raftexample", instance="a"}
        values: 100x5
      - series: raftexample_client_connections_limit{job="raftexample", instance="a"}
        values: 100x5
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleConnectionsNearLimit", alertstate="firing", severity="warning", job="raftexample", instance="a"}
            value: 1

  - name: a follower that is short of memory, one that is so most of the time, and one that was so for a moment
    interval: 15s
    input_series:
      - *up
      - series: raftexample_memory_pressure{job="raftexample", instance="a"}
        values: 2x20
      - series: raftexample_memory_pressure{job="raftexample", instance="b"}
        values: 1 1 1 0 1 1 1 0 1 1 1 0 1 1 1 0 1 1 1 0 1
      - series: raftexample_memory_pressure{job="raftexample", instance="c"}
        values: 0x9 2 2 0x8
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleMemoryShort", alertstate="firing", severity="warning", job="raftexample", instance="a"}
            value: 1
          - labels: ALERTS{alertname="RaftexampleMemoryShort", alertstate="firing", severity="warning", job="raftexample", instance="b"}
            value: 1

  - name: a client that leaks watches
    interval: 1m
    input_series:
      - *up
      - series: raftexample_client_memory_refused_total{job="raftexample", instance="a"}
        values: 0+50x5
      - series: raftexample_client_memory_closed_total{job="raftexample", instance="a"}
        values: 0x5
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleClientHoldsTooMuchMemory", alertstate="firing", severity="warning", job="raftexample", instance="a"}
            value: 1

  - name: a full disk, on which snapshots fail
    interval: 1m
    input_series:
      - *up
      - series: raftexample_disk_full{job="raftexample", instance="a"}
        values: 1x30
      - series: raftexample_snapshot_failures_total{job="raftexample", instance="a"}
        values: 0+4x30
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleDiskFull", alertstate="firing", severity="critical", job="raftexample", instance="a"}
            value: 1
          - labels: ALERTS{alertname="RaftexampleSnapshotFails", alertstate="firing", severity="warning", job="raftexample", instance="a"}
            value: 1

  - name: keys that have nearly reached their limit
    interval: 1m
    input_series:
      - *up
      - series: raftexample_data_bytes{job="raftexample", instance="a"}
        values: 90x30
      - series: raftexample_data_limit_bytes{job="raftexample", instance="a"}
        values: 100x30
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - labels: ALERTS{alertname="RaftexampleDataNearLimit", alertstate="firing", severity="warning", job="raftexample", instance="a"}
            value: 1
