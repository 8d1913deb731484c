# Alerts for the rule_files of Prometheus. See docs/operate.md.
groups:
  - name: zerohop
    rules:
      - alert: ZeroHopDown
        expr: up{job="zerohop"} == 0 or (up == 0 and on (job, instance) last_over_time(zerohop_max_clients[1d]))
        for: 1m
        annotations:
          summary: "{{ $labels.instance }} does not answer on its admin port"
      - alert: ZeroHopRestarted
        expr: changes(process_start_time_seconds[15m]) > 0 and on (job, instance) zerohop_max_clients
        annotations:
          summary: "{{ $labels.instance }} was restarted"
      - alert: ZeroHopMemoryNearlyFull
        expr: zerohop_memory_used_bytes > 0.9 * zerohop_memory_max_bytes and zerohop_memory_max_bytes > 0
        for: 5m
        annotations:
          summary: "{{ $labels.instance }} uses over 90% of maxmemory"
      - alert: ZeroHopWritesRefused
        expr: rate(zerohop_errors_total{err="OOM"}[5m]) > 0
        annotations:
          summary: "{{ $labels.instance }} refuses writes: no memory"
      - alert: ZeroHopClientsNearlyFull
        expr: sum by (instance) (zerohop_connected_clients) > 0.9 * max by (instance) (zerohop_max_clients)
        for: 5m
        annotations:
          summary: "{{ $labels.instance }} has over 90% of maxclients"
      - alert: ZeroHopConnectionsRefused
        expr: sum by (instance) (rate(zerohop_rejected_connections_total[5m])) > 0
        annotations:
          summary: "{{ $labels.instance }} refuses connections: it has reached maxclients, or has no memory for more"
      - alert: ZeroHopMemoryPressure
        expr: max by (instance) (max_over_time(zerohop_memory_pressure[5m])) >= 2
        annotations:
          summary: "{{ $labels.instance }} is short of memory for its clients: long requests wait, or connections are refused"
      - alert: ZeroHopFilesNearlyOut
        expr: process_open_fds > 0.9 * process_max_fds
        for: 5m
        annotations:
          summary: "{{ $labels.instance }} has over 90% of its open files"
      - alert: ZeroHopLockHeldLong
        expr: zerohop_lock_hold_max_usec > 1e6 and changes(zerohop_lock_hold_max_usec[15m]) > 0
        annotations:
          summary: "{{ $labels.instance }} had a command that held its locks for over a second"
      - alert: ZeroHopCannotSave
        expr: zerohop_rdb_last_bgsave_status == 0 or zerohop_aof_last_write_status == 0
        for: 1m
        annotations:
          summary: "{{ $labels.instance }} cannot write to its disk"
      - alert: ZeroHopStalled
        expr: zerohop_writes_stalled == 1
        annotations:
          summary: "{{ $labels.instance }} cannot serve writes"
      - alert: ZeroHopReplicaCutOff
        expr: zerohop_master_link_up == 0
        for: 1m
        annotations:
          summary: "{{ $labels.instance }} has no link to its primary"
      - alert: ZeroHopMemberMissing
        expr: zerohop_cluster_state == 0 or zerohop_cluster_failed_nodes > 0 or zerohop_quorum_alive < zerohop_quorum_members
        for: 1m
        annotations:
          summary: "{{ $labels.instance }} misses a part of its cluster or quorum"
      - alert: ZeroHopThreadsUneven
        expr: >-
          max by (instance) (rate(zerohop_eventloop_usec_total[5m])) > 950000
          and min by (instance) (rate(zerohop_eventloop_usec_total[5m])) < 250000
        for: 15m
        annotations:
          summary: "{{ $labels.instance }} has a saturated thread beside an idle one"
