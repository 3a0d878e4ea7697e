# Alerts of MinikeyDB for Prometheus (rule_files). What each means, and what helps: docs/monitoring.md#alerts
groups:
  - name: minikeydb
    rules:
      - alert: MinikeyNodeDown
        expr: up{job="minikeydb"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          runbook: docs/monitoring.md#minikeynodedown
      - alert: MinikeyNodeNotReady
        expr: minikeydb_ready == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is not ready for clients"
          runbook: docs/monitoring.md#minikeynodenotready
      - alert: MinikeyNoLeader
        expr: max by (keyspace) (minikeydb_partitions_without_leader) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.keyspace }} have no leader, and take no writes"
          runbook: docs/monitoring.md#minikeynoleader
      - alert: MinikeyRequestsFail
        expr: >-
          sum by (instance) (rate(minikeydb_requests_total{outcome="server_error"}[5m]))
          / sum by (instance) (rate(minikeydb_requests_total[5m])) > 0.01
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} fails {{ $value | humanizePercentage }} of the requests"
          runbook: docs/monitoring.md#minikeyrequestsfail
      - alert: MinikeyReplicaBehind
        expr: minikeydb_replication_lag_entries > 10000
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "a follower of {{ $labels.instance }} is {{ $value }} entries behind in {{ $labels.keyspace }}"
          runbook: docs/monitoring.md#minikeyreplicabehind
      - alert: MinikeyLeadersChange
        expr: >-
          sum by (keyspace) (increase(minikeydb_elections_won_total[15m]))
          > 3 * sum by (keyspace) (minikeydb_partitions{role="leader"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "the partitions of {{ $labels.keyspace }} change their leaders again and again"
          runbook: docs/monitoring.md#minikeyleaderschange
      - alert: MinikeyMovesTakeLong
        expr: max by (keyspace) (minikeydb_partitions_moving) > 0
        for: 6h
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.keyspace }} have been on their way to other nodes for 6 hours"
          runbook: docs/monitoring.md#minikeymovestakelong
      - alert: MinikeyEventualBehind
        expr: minikeydb_eventual_lag_writes > 10000
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} writes of {{ $labels.instance }} in {{ $labels.keyspace }} are missing on another node"
          runbook: docs/monitoring.md#minikeyeventualbehind
      - alert: MinikeyDiskFull
        expr: minikeydb_disk_available_bytes / minikeydb_disk_size_bytes < 0.1
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk left"
          runbook: docs/monitoring.md#minikeydiskfull
      - alert: MinikeyMemoryKeyspacesFull
        expr: minikeydb_memory_keyspaces_used_ratio > 0.9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "keyspaces in memory take {{ $value | humanizePercentage }} of their limit on {{ $labels.instance }}"
          runbook: docs/monitoring.md#minikeymemorykeyspacesfull
      - alert: MinikeyDiskSlow
        expr: histogram_quantile(0.99, rate(minikeydb_log_write_duration_seconds_bucket[5m])) > 0.2
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "one in 100 writes of the log of {{ $labels.instance }} takes over {{ $value | humanizeDuration }}"
          runbook: docs/monitoring.md#minikeydiskslow
      - alert: MinikeyEventLoopLate
        expr: histogram_quantile(0.99, rate(minikeydb_event_loop_delay_seconds_bucket[5m])) > 0.2
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} lacks processor time: it is late by {{ $value | humanizeDuration }}"
          runbook: docs/monitoring.md#minikeyeventlooplate
      - alert: MinikeyRestarts
        expr: changes(process_start_time_seconds{job="minikeydb"}[1h]) > 3
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} was started {{ $value }} times within an hour"
          runbook: docs/monitoring.md#minikeyrestarts
      - alert: MinikeyBackupOld
        # 0 before the first one: then it is overdue when it was six hours ago, too.
        expr: >-
          (time() - minikeydb_backup_last_timestamp_seconds > 2 * minikeydb_backup_interval_seconds
          and minikeydb_backup_last_timestamp_seconds > 0)
          or (minikeydb_backup_last_timestamp_seconds == 0
          and minikeydb_backup_last_timestamp_seconds offset 6h == 0)
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "a backup is overdue"
          runbook: docs/monitoring.md#minikeybackupold
