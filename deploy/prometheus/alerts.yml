# Alert rules for a Parley cluster. docs/operations/operations.md explains each one, and alerts_test.yml
# shows each firing. Only the leading coordinator reports cluster and job metrics.
groups:
  - name: nodes
    rules:
      - alert: ParleyNodeDown
        expr: up{job="parley"} == 0
        for: 30s
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} is not responding"}
      - alert: ParleyNodeNotReady
        expr: parley_node_ready == 0
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} is running but gets no work: it is not registered with a coordinator"}
      - alert: ParleyNodeLost
        expr: parley_cluster_members < max_over_time(parley_cluster_members[10m])
        for: 30s
        labels: {severity: warning}
        annotations: {summary: "nodes with the role {{ $labels.role }}: {{ $value }}, fewer than within the last 10 minutes"}
      - alert: ParleyNodeUnreachable
        expr: parley_cluster_unreachable_nodes > 0
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "unreachable nodes that get no work: {{ $value }}; parley status says why"}
      - alert: ParleyNoCoordinator
        expr: absent(parley_cluster_members)
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "no coordinator is reporting: training continues, but no work is reassigned and no jobs are accepted"}
      - alert: ParleyCoordinatorMissing
        expr: parley_cluster_coordinators_active < parley_cluster_coordinators_expected
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "only {{ $value }} coordinators are active in the Raft group, so it tolerates fewer failures"}
      - alert: ParleyDiskFull
        expr: parley_node_disk_free_bytes / parley_node_disk_bytes < 0.1
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk left"}
      - alert: ParleyCacheTooSmall
        expr: rate(parley_cache_evicted_total[10m]) > 0 and rate(parley_cache_misses_total[10m]) > rate(parley_cache_hits_total[10m])
        for: 10m
        labels: {severity: info}
        annotations: {summary: "{{ $labels.instance }} has more cache misses than hits, and is evicting shards"}
      - alert: ParleyCacheDamaged
        expr: increase(parley_cache_damaged_total[1h]) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has found corrupt files in its cache"}
  - name: jobs
    rules:
      - alert: ParleyJobFailed
        expr: parley_cluster_jobs{phase="failed"} > min_over_time(parley_cluster_jobs{phase="failed"}[15m])
        labels: {severity: critical}
        annotations: {summary: "a job has failed within the last 15 minutes"}
      - alert: ParleyModelRejected
        expr: parley_job_rejected == 1
        labels: {severity: warning}
        annotations: {summary: "the model of {{ $labels.parley_job }} has failed run.publish.require, and is not published"}
      - alert: ParleyJobStuck
        expr: parley_job_waiting_seconds > 300 unless ignoring (owner) parley_job_awaited{owner="queue"}
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.parley_job }} has waited for the same nodes for {{ $value | humanizeDuration }}"}
      - alert: ParleyJobQueued
        expr: parley_job_waiting_seconds > 3600 and ignoring (owner) parley_job_awaited{owner="queue"}
        labels: {severity: info}
        annotations: {summary: "{{ $labels.parley_job }} has been in the queue for {{ $value | humanizeDuration }}"}
      - alert: ParleyJobRestarts
        expr: increase(parley_job_restarts_total[10m]) > 3
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.parley_job }} has lost nodes or workers more than three times in 10 minutes"}
      - alert: ParleyCheckpointOld
        expr: parley_job_checkpoint_age_seconds > 3 * parley_job_checkpoint_interval_seconds + 60
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.parley_job }} would lose {{ $value | humanizeDuration }} of training if a parameter server failed"}
      - alert: ParleyQuarantinedRows
        expr: parley_job_quarantined_rows > 0 unless parley_job_quarantined_rows offset 1h > 0
        labels: {severity: info}
        annotations: {summary: "{{ $value }} bad rows of {{ $labels.parley_job }} were quarantined"}
  - name: streams
    rules:
      - alert: ParleyStreamFailed
        expr: parley_stream_failed == 1 unless on (parley_job) max_over_time(parley_stream_failed[1h] offset 1h) == 1
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.parley_job }} has failed, so its model is no longer updated"}
      - alert: ParleyStreamUnavailable
        expr: parley_stream_unavailable == 1
        for: 5m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.parley_job }} cannot read its source, or some partitions of it"}
      - alert: ParleyStreamLagGrowing
        expr: min_over_time(parley_stream_lag[10m]) > min_over_time(parley_stream_lag[10m] offset 10m)
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.parley_job }} is falling behind its source"}
      - alert: ParleyStreamModelStale
        expr: parley_stream_unpublished_rows > 0 unless changes(parley_stream_version[15m]) > 0
        for: 45m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.parley_job }} has learned from rows, but publishes no model"}
      - alert: ParleyStreamModelWithheld
        expr: increase(parley_stream_withheld_total[30m]) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.parley_job }} has withheld a model that failed run.publish.require"}
      - alert: ParleyStreamModelAdapted
        expr: parley_stream_adapted == 1 or increase(parley_stream_adapted_total[1h]) > 0
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.parley_job }} has published a model that adapted to rows on which its predecessor failed"}
      - alert: ParleyStreamDrift
        expr: max by (parley_job, column) (parley_stream_drift_psi) > 0.25
        for: 30m
        labels: {severity: info}
        annotations: {summary: "{{ $labels.parley_job }} has major drift in the column {{ $labels.column }}"}
      - alert: ParleyStreamClippedRows
        # Both counts go back to a checkpoint after a restart, which increase() would take for a reset.
        expr: delta(parley_stream_clipped_rows_total[30m]) > 0.01 * clamp_min(delta(parley_job_rows[30m]), 1000)
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.parley_job }} clips extreme values in more than 1% of its rows"}
  - name: keys
    rules:
      - alert: ParleyCertificateEnds
        expr: parley_certificate_expiry_timestamp_seconds - time() < 86400
        labels: {severity: critical}
        annotations: {summary: "the certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}, after which other nodes reject it"}
