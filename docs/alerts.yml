# Starter Prometheus alerts. The alerts of etcd's mixin work unchanged alongside these. Thresholds
# assume members on dedicated machines. A test checks that every metric named here is exported.
groups:
  - name: quorate
    rules:
      - alert: NoLeader
        expr: etcd_server_has_leader == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has no leader: writes and linearizable reads fail on this member"
      - alert: ClusterDown
        expr: max by (job, kind) (quorate_findings{kind=~"no_quorum|no_leader|writes_stalled"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "writes to {{ $labels.job }} fail ({{ $labels.kind }}): quoratectl status names the member and the remedy"
      - alert: ClusterDegraded
        expr: max by (job, kind) (quorate_findings{kind=~"different_clusters|cluster_corrupt|corrupt|no_space|unreachable_voter|log_stalled|database_stalled|disk_full|lagging|shedding|unknown_impairment|local_condition"}) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} is degraded ({{ $labels.kind }}), so stop no healthy member: quoratectl status names the member and the remedy"
      - alert: ClusterHasWarnings
        expr: max by (job, kind) (quorate_findings{kind=~"wrong_size|unreachable_learner|impaired_learner|remote_condition|quota_low|history_shortened|backups_stopped|backup_retention|memory_low|certificate|limit|critical_zone|promotable|no_join_proof|open_port|no_backup"}) > 0
        for: 1h
        labels: { severity: info }
        annotations:
          summary: "{{ $labels.job }} has a warning ({{ $labels.kind }}): quoratectl status names the member and the remedy"
      - alert: LeaderChangesOften
        expr: increase(etcd_server_leader_changes_seen_total[15m]) >= 4
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "the leader changed {{ $value }} times in 15 minutes: check disk and network latency"
      - alert: LogSyncSlow
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "WAL fsync on {{ $labels.instance }} takes {{ $value }} s, which delays every write"
      - alert: DatabaseBehind
        expr: quorate_database_pending_rows > 20000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "the database on {{ $labels.instance }} commits more slowly than entries are applied: check the disk"
      - alert: RequestsSlow
        expr: rate(quorate_slow_requests_total[5m]) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} logs {{ $value }} slow requests per second; the log shows their wait times"
      - alert: QuotaNearlyReached
        expr: etcd_mvcc_db_total_size_in_use_in_bytes / etcd_server_quota_backend_bytes > 0.9
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is near its quota: compact, delete, or raise --quota-backend-bytes"
      - alert: HistoryShortened
        expr: max by (job) (quorate_findings{kind="history_shortened"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} keeps less history than configured, to stay below its quota: quoratectl status names the prefix"
      - alert: LimitNearOrExceeded
        expr: quorate_limits_near + quorate_limits_exceeded > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "a prefix, user or address is near or above its limit on {{ $labels.instance }}: see quoratectl limit list, then reduce the usage or raise the limit"
      - alert: AlarmRaised
        expr: etcd_debugging_server_alarms > 0
        labels: { severity: critical }
        annotations:
          summary: "alarm {{ $labels.alarm_type }} of member {{ $labels.server_id }}"
      - alert: MembersApart
        expr: max by (job) (etcd_server_proposals_committed_total) - min by (job) (etcd_server_proposals_applied_total) > 10000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "a member of {{ $labels.job }} has not applied the last {{ $value }} entries"
      - alert: LogLinesLost
        expr: increase(quorate_log_lines_dropped_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} dropped log lines: a log output is too slow"
      - alert: MemberDown
        expr: up == 0 and on (job, instance) count_over_time(etcd_server_has_leader[7d])
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "member {{ $labels.instance }} is down or cannot be scraped: start it, or remove it"
      - alert: OperatorNeeded
        expr: quorate_operator_waits > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "member {{ $labels.instance }} waits for an operator: quorate admin status has the remedy"
      - alert: BackupLate
        expr: time() > max by (job) (quorate_backup_deadline_timestamp_seconds > 0)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "the backup of {{ $labels.job }} is late: read the log of quoratectl backup"
      - alert: CertificateExpiresSoon
        expr: quorate_certificate_expiry_seconds - time() < 7 * 86400
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "a certificate of {{ $labels.instance }} ({{ $labels.used_as }}, {{ $labels.used_by }}) expires in {{ $value | humanizeDuration }}: renew it"
      - alert: MigrationUnfinished
        expr: max by (job) (quorate_migration_unfinished) == 1
        for: 6h
        labels: { severity: warning }
        annotations:
          summary: "no lease expires in {{ $labels.job }}: run quoratectl migrate --finish"
