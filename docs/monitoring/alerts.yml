# Alert rules for Prometheus. They expect that the scrape job of the members is
# named raftexample. ../monitoring.md shows how to use them.
#
# Alerts are routed by the labels of their targets, such as `namespace`. We cannot
# know all of these, so we aggregate with `without` and never with `by`.
#
# `raftexample status` and the web pages report the same troubles.
# tests/unit/base/test_warning.c names the counterpart of each rule.
groups:
  - name: raftexample
    rules:
      - alert: RaftexampleNoLeader
        expr: etcd_server_has_leader{job="raftexample"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has no leader"
          description: "Writes and linearizable reads fail on this member. Check whether a majority of the members is running, and whether they can connect to each other."

      # Covers every reason that /health reports, except a missing leader, which has
      # its own alert.
      - alert: RaftexampleUnhealthy
        expr: >-
          etcd_server_healthcheck{job="raftexample", type="health"} == 0
          unless on (job, instance) etcd_server_has_leader{job="raftexample"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} is not healthy: {{ $labels.reason }}"
          description: "This member refuses some or all requests. ALARM CORRUPT: its data differs from that of the other members, so replace this member. ALARM NOSPACE: raise the limit or delete keys, then deactivate the alarm."

      - alert: RaftexampleNotReady
        expr: >-
          etcd_server_healthcheck{job="raftexample", type=~"readyz|livez"} == 0
          unless on (job, instance) etcd_server_healthcheck{job="raftexample", type="health"} == 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has not been ready for an hour: {{ $labels.reason }}"
          description: "The log of this member has the reason. A new member becomes a voter when it has received all data, which needs enough memory and disk space."

      # A node without data has none of the metrics above. One that has left the
      # cluster needs nothing.
      - alert: RaftexampleWaiting
        expr: max without (for) (raftexample_waiting{job="raftexample", for!="left"}) == 1
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has waited for ten minutes"
          description: "This node serves no clients, or does not vote yet. /readyz and its log have the reason, and what to do."

      - alert: RaftexampleTwoHistories
        expr: raftexample_waiting{job="raftexample", for="cluster"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has diverged from a listed node (split brain)"
          description: "This node confirms nothing until you choose which data to keep. raftexample status, /health and its log name both sides, their last writes, and the command that keeps each."

      - alert: RaftexampleListsDiffer
        expr: raftexample_lists_differ{job="raftexample"} == 1
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} and another node have different lists of members"
          description: "Until all nodes run with the same --members, a new member may get no vote, and no member is removed."

      - alert: RaftexampleReplaced
        expr: increase(raftexample_replacements_total{job="raftexample"}[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.name }} was replaced, because it had no usable data"
          description: "The member returns by itself. Unless you have emptied its directory, check its disk, and whether its volume is mounted. Its log has the reason."

      # Somebody has to act on each error in the log. The second half of the
      # expression finds errors during the start, which increase() does not see.
      - alert: RaftexampleErrors
        expr: >-
          increase(raftexample_log_errors_total{job="raftexample"}[1h]) > 0
          or raftexample_log_errors_total{job="raftexample"} > 0
          and on (job, instance) time() - process_start_time_seconds{job="raftexample"} < 3600
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has logged errors in the last hour"
          description: "For example, a snapshot cannot be saved, or a file is damaged. Each line of the log explains what to do. To list these lines, run: journalctl -u raftexample -p err"

      - alert: RaftexampleArchive
        expr: raftexample_archive_ok{job="raftexample"} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The archive of {{ $labels.instance }} is incomplete, behind, or ambiguous"
          description: "Clients are not affected. /status of this member has the reason under archive. Usually the disk of --archive is full or not mounted. The member continues the archive when the disk works again. If the reason is that a restore would fail, follow its advice now, before you need the archive."

      # If this continues, the member deletes old versions that are not archived yet.
      - alert: RaftexampleArchiveBehind
        expr: raftexample_archive_delay_seconds{job="raftexample"} > 60
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The archive of {{ $labels.instance }} is {{ $value | humanizeDuration }} behind"
          description: "If this member stops now for good, the archive lacks these changes. Check the disk of --archive: it may hang, fail, or be too slow."

      - alert: RaftexampleArchiveGap
        expr: increase(raftexample_archive_lost_revisions_total{job="raftexample"}[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: "The archive of {{ $labels.instance }} lacks changes of the last hour"
          description: "The archive was behind for longer than the member keeps old versions. Times in this gap can be restored only from the archives of other members. Raise --history-bytes, or use a faster disk."

      # The metric is 0 until the cluster has had its first backup.
      - alert: RaftexampleBackupOld
        expr: raftexample_newest_copy_age_seconds{job="raftexample"} > 2 * 86400
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: the data has had no backup and no archive for {{ $value | humanizeDuration }}"
          description: "If all machines fail now, you lose all writes of that time. Run raftexample backup, and find out why there are no regular backups. With the Debian package, run: systemctl status raftexample-backup.timer raftexample-backup"

      - alert: RaftexampleClocksDiffer
        expr: max without (To) (abs(raftexample_clock_difference_seconds{job="raftexample"})) > 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: the clock of another member differs by {{ $value | humanizeDuration }}"
          description: "The times of changes may be uncertain. Then undo and restore need a revision instead of a time. Run timedatectl on all machines to check whether their time is synchronized. The metric shows which member differs from the others."

      - alert: RaftexampleRestarts
        expr: changes(process_start_time_seconds{job="raftexample"}[15m]) > 2
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has started {{ $value }} times in 15 minutes"
          description: "The last lines of the log before each start have the reason. If there is no reason, the system has killed the process, usually because the memory was full."

      - alert: RaftexampleManyLeaderChanges
        expr: increase(etcd_server_leader_changes_seen_total{job="raftexample"}[15m]) > 3
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} saw {{ $value | humanize }} leader changes in 15 minutes"
          description: "Each leader change stops writes for about one election timeout. Usual causes are slow disks, slow networks and overloaded processors. A larger --election-ticks makes leader changes less frequent."

      - alert: RaftexampleMemberDown
        expr: up{job="raftexample"} == 0
        for: 3m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} is down"
          description: "Start this member again. If its machine is lost, replace the member while the others still have a majority."

      # On Kubernetes, a pod without an address is not scraped, so its `up` disappears
      # instead of becoming 0. The other members report such a pod, if any are left.
      - alert: RaftexampleAllMembersGone
        expr: absent(up{job="raftexample"})
        for: 3m
        labels:
          severity: critical
        annotations:
          summary: "Prometheus finds no member of raftexample"
          description: "On Kubernetes, run kubectl describe statefulset and kubectl describe pod to see why no pod is running. If the members are running, check the scrape job or the ServiceMonitor, because no other alert can fire without it."

      - alert: RaftexampleMemberDisconnected
        expr: etcd_network_active_peers{job="raftexample"} == 0
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has no connection with member {{ $labels.Remote }}"
          description: "Member {{ $labels.Remote }} is not running, or the network between the peer ports is interrupted."

      - alert: RaftexampleDataNearLimit
        expr: raftexample_data_bytes{job="raftexample"} / (raftexample_data_limit_bytes{job="raftexample"} > 0) > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: the data uses {{ $value | humanizePercentage }} of its limit"
          description: "When the limit is reached, the cluster refuses writes that add data. raftexample status names the largest prefixes, and says whether --max-data or a disk sets the limit. Raise that limit, or delete keys. A higher limit needs more memory, and a disk three times its size."

      - alert: RaftexampleConnectionsNearLimit
        expr: raftexample_client_connections{job="raftexample"} / raftexample_client_connections_limit{job="raftexample"} > 0.9
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: clients use {{ $value | humanizePercentage }} of the connections"
          description: "At the limit, new connections wait, or replace those of the client that has most. Run raftexample status with the URL of this member to see that client. Fix its leak, or raise the member's limit of open files (ulimit -n)."

      # The pressure can fall to 0 for a moment during a shortage, so we use its average.
      - alert: RaftexampleMemoryShort
        expr: avg_over_time(raftexample_memory_pressure{job="raftexample"}[2m]) > 0.5
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: the member is short of memory"
          description: "The member makes its largest clients wait, and may refuse writes that add data. The cluster drops old versions early, so you cannot undo as far back as usual. The warning 'memory is short' in the member's log says what takes the memory. Give the member more memory, move other processes out of its container, or delete keys."

      - alert: RaftexampleClientHoldsTooMuchMemory
        expr: >-
          increase(raftexample_client_memory_refused_total{job="raftexample"}[10m])
          + increase(raftexample_client_memory_closed_total{job="raftexample"}[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: a client was refused or disconnected because it held too much memory"
          description: "Other clients are still served. Run raftexample status with the URL of this member to see the client. It probably leaks watches or streams, or does not read its responses."

      - alert: RaftexampleDiskFull
        expr: raftexample_disk_full{job="raftexample"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The disk of {{ $labels.instance }} is full"
          description: "This member refuses writes that store values, and may fall behind the others. Free space on its volume, enlarge the volume, or delete keys. The member then continues by itself."

      - alert: RaftexampleSnapshotFails
        expr: increase(raftexample_snapshot_failures_total{job="raftexample"}[15m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} could not save a snapshot in the last 15 minutes"
          description: "Until a snapshot succeeds, the log on disk grows. The error in the log of this member has the reason. Usually another program has filled the volume."

      - alert: RaftexampleSlowFsync
        expr: >-
          histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job="raftexample"}[5m])) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: 1 % of the syncs of the log take longer than {{ $value | humanizeDuration }}"
          description: "Writes wait for the disk. Move the data directory to a faster disk, or to one that no other program uses."

      - alert: RaftexampleDiskHangs
        expr: max_over_time(raftexample_disk_wait_seconds{job="raftexample"}[1m]) > 1
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: the disk has not finished a write of the log for {{ $value | humanizeDuration }}"
          description: "Requests to this member fail or wait. If a second disk hangs, all writes can stop. Look for the cause in dmesg or in the messages of your cloud provider. If the disk hangs again, move the data directory to another one."

      - alert: RaftexampleSlowCommit
        expr: >-
          histogram_quantile(0.99, sum without (kind, code) (
            rate(raftexample_request_duration_seconds_bucket{job="raftexample", kind=~"put|delete|txn", code=~"ok|changed|not_found"}[5m])
          )) > 0.25
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: 1 % of the writes take longer than {{ $value | humanizeDuration }}"
          description: "Each write waits for a sync of the log on a majority, and for a round trip between members. Compare etcd_disk_wal_fsync_duration_seconds and etcd_network_peer_round_trip_time_seconds to find the slower one."

      - alert: RaftexamplePendingProposals
        expr: etcd_server_proposals_pending{job="raftexample"} > 1000
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} writes are waiting"
          description: "The clients write faster than the cluster can, or the cluster has no majority."

      - alert: RaftexampleFailedProposals
        expr: increase(etcd_server_proposals_failed_total{job="raftexample"}[15m]) > 5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanize }} writes failed in 15 minutes"
          description: "The count includes changes of keys, leases, users and members. Usual causes are a missing leader, a missing majority, or a disk that hangs."

      - alert: RaftexampleCertificateEndsSoon
        expr: >-
          min without (kind, port) (raftexample_certificate_expiry_timestamp_seconds{job="raftexample"}) - time() < 30 * 86400
        for: 1d
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: the certificate {{ $labels.source }} expires in {{ $value | humanizeDuration }}"
          description: "The subject of the certificate is {{ $labels.subject }}. Replace the file. The members load the new certificate without a restart."

      - alert: RaftexampleCertificateEndsThisWeek
        expr: >-
          min without (kind, port) (raftexample_certificate_expiry_timestamp_seconds{job="raftexample"}) - time() < 7 * 86400
        for: 1h
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }}: the certificate {{ $labels.source }} expires in {{ $value | humanizeDuration }}"
          description: "The subject of the certificate is {{ $labels.subject }}. Members with an expired certificate cannot connect to each other, and clients reject them. Replace the file."

      - alert: RaftexampleLoginExpires
        expr: raftexample_warning{job="raftexample", code="login_expires"} == 1
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }}: a login file expires soon, or has just expired"
          description: "Programs with that file are refused from then on. raftexample status shows an administrator whose it is, and the commands that replace it."

      # It takes time to hand out new credentials, but the old secret works until the change is finished.
      - alert: RaftexampleTwoSecrets
        expr: raftexample_warning{job="raftexample", code="secret_changing"} == 1
        for: 1d
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has had two secrets for a day"
          description: "Finish replacing the secret, so that all members have the same single line. raftexample rights shows which credentials still depend on the old one."

      # Most of these are normal while you change a setting on one machine after another.
      - alert: RaftexampleSettings
        expr: >-
          raftexample_warning{job="raftexample", code=~"access_.*|archive_not_encrypted|insecure|other_cluster"} == 1
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has had the warning {{ $labels.code }} for an hour"
          description: "A setting or a file of this member is wrong, so it may refuse clients, or protect less than you expect. raftexample status has the cause, and what to do."
