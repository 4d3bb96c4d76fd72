# Checks that each alert fires, and not too early: promtool test rules alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 10s
tests:
  - name: nodes
    interval: 10s
    input_series:
      - {series: 'up{job="parley",instance="ps-1:7780"}', values: '1x6 0x30'} # down from 70 s on
      - {series: 'up{job="other",instance="ps-2:7780"}', values: '0x30'}
      - {series: 'parley_node_ready{job="parley",instance="ps-2:7780"}', values: '0x30'}
      - {series: 'parley_cluster_members{role="ps"}', values: '2x6 1x80'}
      - {series: 'parley_cluster_members{role="trainer"}', values: '2x6 3x80'}
      - {series: 'parley_cluster_unreachable_nodes', values: '0x6 1x30'} # one from 70 s on
      - {series: 'parley_node_disk_bytes{instance="ps-1:7780"}', values: '100x30'}
      - {series: 'parley_node_disk_free_bytes{instance="ps-1:7780"}', values: '9x30'}
      - {series: 'parley_node_disk_bytes{instance="ps-2:7780"}', values: '100x30'}
      - {series: 'parley_node_disk_free_bytes{instance="ps-2:7780"}', values: '11x30'}
    alert_rule_test:
      - {alertname: ParleyNodeDown, eval_time: 90s}
      - alertname: ParleyNodeDown
        eval_time: 100s
        exp_alerts:
          - exp_labels: {severity: warning, job: parley, instance: "ps-1:7780"}
            exp_annotations: {summary: "ps-1:7780 is not responding"}
      - {alertname: ParleyNodeNotReady, eval_time: 50s}
      - alertname: ParleyNodeNotReady
        eval_time: 60s
        exp_alerts:
          - exp_labels: {severity: warning, job: parley, instance: "ps-2:7780"}
            exp_annotations: {summary: "ps-2:7780 is running but gets no work: it is not registered with a coordinator"}
      - {alertname: ParleyNodeLost, eval_time: 90s}
      - alertname: ParleyNodeLost
        eval_time: 100s
        exp_alerts:
          - exp_labels: {severity: warning, role: ps}
            exp_annotations: {summary: "nodes with the role ps: 1, fewer than within the last 10 minutes"}
      - {alertname: ParleyNodeLost, eval_time: 700s} # the alert for a node that does not return ends after ten minutes
      - {alertname: ParleyNodeUnreachable, eval_time: 120s}
      - alertname: ParleyNodeUnreachable
        eval_time: 130s
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: {summary: "unreachable nodes that get no work: 1; parley status says why"}
      - {alertname: ParleyNoCoordinator, eval_time: 100s}
      - {alertname: ParleyDiskFull, eval_time: 50s}
      - alertname: ParleyDiskFull
        eval_time: 60s
        exp_alerts:
          - exp_labels: {severity: warning, instance: "ps-1:7780"}
            exp_annotations: {summary: "ps-1:7780 has 9% of its disk left"}
  - name: no coordinator
    interval: 10s
    input_series:
      - {series: 'up{job="parley",instance="ps-1:7780"}', values: '1x20'}
    alert_rule_test:
      - {alertname: ParleyNoCoordinator, eval_time: 50s}
      - alertname: ParleyNoCoordinator
        eval_time: 60s
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {summary: "no coordinator is reporting: training continues, but no work is reassigned and no jobs are accepted"}
  - name: a coordinator is replaced late
    interval: 10s
    input_series:
      - {series: 'parley_cluster_coordinators_expected{instance="c-1:7780"}', values: '3x20'}
      - {series: 'parley_cluster_coordinators_active{instance="c-1:7780"}', values: '3 2x10 3x8'}
    alert_rule_test:
      - {alertname: ParleyCoordinatorMissing, eval_time: 60s}
      - alertname: ParleyCoordinatorMissing
        eval_time: 100s
        exp_alerts:
          - exp_labels: {severity: warning, instance: "c-1:7780"}
            exp_annotations: {summary: "only 2 coordinators are active in the Raft group, so it tolerates fewer failures"}
      - {alertname: ParleyCoordinatorMissing, eval_time: 150s}
  - name: the cache
    interval: 1m
    input_series:
      - {series: 'parley_cache_evicted_total{instance="small"}', values: '0+5x30'}
      - {series: 'parley_cache_misses_total{instance="small"}', values: '0+9x30'}
      - {series: 'parley_cache_hits_total{instance="small"}', values: '0+2x30'}
      - {series: 'parley_cache_evicted_total{instance="full"}', values: '0+5x30'}
      - {series: 'parley_cache_misses_total{instance="full"}', values: '0+2x30'}
      - {series: 'parley_cache_hits_total{instance="full"}', values: '0+9x30'}
      - {series: 'parley_cache_damaged_total{instance="small"}', values: '0x5 1x100'}
    alert_rule_test:
      - {alertname: ParleyCacheTooSmall, eval_time: 10m}
      - alertname: ParleyCacheTooSmall
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: info, instance: small}
            exp_annotations: {summary: "small has more cache misses than hits, and is evicting shards"}
      - {alertname: ParleyCacheDamaged, eval_time: 5m}
      - alertname: ParleyCacheDamaged
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, instance: small}
            exp_annotations: {summary: "small has found corrupt files in its cache"}
      - {alertname: ParleyCacheDamaged, eval_time: 70m}
  - name: jobs
    interval: 10s
    input_series:
      - {series: 'parley_cluster_jobs{phase="failed"}', values: '2x6 3x200'}
      - {series: 'parley_cluster_jobs{phase="done"}', values: '2x6 3x200'}
      - {series: 'parley_job_rejected{parley_job="a"}', values: '0x40'}
      - {series: 'parley_job_rejected{parley_job="b"}', values: '_x7 1x30'} # from 70 s on
      - {series: 'parley_job_waiting_seconds{parley_job="a"}', values: '0+10x400'}
      - {series: 'parley_job_awaited{parley_job="a",owner="ps-1"}', values: '1x400'}
      - {series: 'parley_job_waiting_seconds{parley_job="b"}', values: '0 1 0 1x40'}
      - {series: 'parley_job_waiting_seconds{parley_job="queued"}', values: '0+10x400'}
      - {series: 'parley_job_awaited{parley_job="queued",owner="queue"}', values: '1x400'}
      - {series: 'parley_job_restarts_total{parley_job="a"}', values: '0x5 1 2 3 4 5x40'}
      - {series: 'parley_job_restarts_total{parley_job="b"}', values: '0x5 1x40'}
      - {series: 'parley_job_checkpoint_age_seconds{parley_job="a"}', values: '0+10x40'}
      - {series: 'parley_job_checkpoint_interval_seconds{parley_job="a"}', values: '30x40'}
      - {series: 'parley_job_checkpoint_age_seconds{parley_job="off"}', values: '0x40'}
      - {series: 'parley_job_checkpoint_interval_seconds{parley_job="off"}', values: '0x40'}
      - {series: 'parley_job_quarantined_rows{parley_job="a"}', values: '0x5 17x500'}
      - {series: 'parley_job_quarantined_rows{parley_job="b"}', values: '0x500'}
    alert_rule_test:
      - {alertname: ParleyJobFailed, eval_time: 60s}
      - alertname: ParleyJobFailed
        eval_time: 70s
        exp_alerts:
          - exp_labels: {severity: critical, phase: failed}
            exp_annotations: {summary: "a job has failed within the last 15 minutes"}
      - {alertname: ParleyJobFailed, eval_time: 1000s}
      - {alertname: ParleyModelRejected, eval_time: 50s}
      - alertname: ParleyModelRejected
        eval_time: 80s
        exp_alerts:
          - exp_labels: {severity: warning, parley_job: b}
            exp_annotations: {summary: "the model of b has failed run.publish.require, and is not published"}
      - {alertname: ParleyJobStuck, eval_time: 300s}
      - alertname: ParleyJobStuck
        eval_time: 310s
        exp_alerts:
          - exp_labels: {severity: critical, parley_job: a}
            exp_annotations: {summary: "a has waited for the same nodes for 5m 10s"}
      - {alertname: ParleyJobQueued, eval_time: 3600s}
      - alertname: ParleyJobQueued
        eval_time: 3610s
        exp_alerts:
          - exp_labels: {severity: info, parley_job: queued}
            exp_annotations: {summary: "queued has been in the queue for 1h 0m 10s"}
      - {alertname: ParleyJobRestarts, eval_time: 50s}
      - alertname: ParleyJobRestarts
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, parley_job: a}
            exp_annotations: {summary: "a has lost nodes or workers more than three times in 10 minutes"}
      - {alertname: ParleyCheckpointOld, eval_time: 150s}
      - alertname: ParleyCheckpointOld
        eval_time: 160s
        exp_alerts:
          - exp_labels: {severity: critical, parley_job: a}
            exp_annotations: {summary: "a would lose 2m 40s of training if a parameter server failed"}
      - {alertname: ParleyQuarantinedRows, eval_time: 50s}
      - alertname: ParleyQuarantinedRows
        eval_time: 60s
        exp_alerts:
          - exp_labels: {severity: info, parley_job: a}
            exp_annotations: {summary: "17 bad rows of a were quarantined"}
      - {alertname: ParleyQuarantinedRows, eval_time: 70m}
  - name: keys
    interval: 10s
    input_series:
      - {series: 'parley_certificate_expiry_timestamp_seconds{instance="ps-1:7780"}', values: '86700x60'} # a day and 5 minutes after the start
      - {series: 'parley_certificate_expiry_timestamp_seconds{instance="ps-2:7780"}', values: '604800x60'}
    alert_rule_test:
      - {alertname: ParleyCertificateEnds, eval_time: 300s}
      - alertname: ParleyCertificateEnds
        eval_time: 310s
        exp_alerts:
          - exp_labels: {severity: critical, instance: "ps-1:7780"}
            exp_annotations: {summary: "the certificate of ps-1:7780 expires in 23h 59m 50s, after which other nodes reject it"}
  - name: ParleyStreamFailed
    interval: 1m
    input_series:
      - {series: 'parley_stream_failed{parley_job="bad"}', values: '0x9 1x90'}
      - {series: 'parley_stream_failed{parley_job="good"}', values: '0x99'}
    alert_rule_test:
      - {alertname: ParleyStreamFailed, eval_time: 5m}
      - {alertname: ParleyStreamFailed, eval_time: 75m}
      - alertname: ParleyStreamFailed
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, parley_job: bad}
            exp_annotations: {summary: "bad has failed, so its model is no longer updated"}
  - name: ParleyStreamUnavailable
    interval: 1m
    input_series:
      - {series: 'parley_stream_unavailable{parley_job="bad"}', values: '1x20'}
      - {series: 'parley_stream_unavailable{parley_job="good"}', values: '0 1 1 0x20'}
    alert_rule_test:
      - {alertname: ParleyStreamUnavailable, eval_time: 4m}
      - alertname: ParleyStreamUnavailable
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, parley_job: bad}
            exp_annotations: {summary: "bad cannot read its source, or some partitions of it"}
  - name: ParleyStreamLagGrowing
    interval: 1m
    input_series:
      - {series: 'parley_stream_lag{parley_job="bad"}', values: '0+100x60'}
      - {series: 'parley_stream_lag{parley_job="good"}', values: '0x10 9000-100x50'}
    alert_rule_test:
      - {alertname: ParleyStreamLagGrowing, eval_time: 20m}
      - alertname: ParleyStreamLagGrowing
        eval_time: 40m
        exp_alerts:
          - exp_labels: {severity: warning, parley_job: bad}
            exp_annotations: {summary: "bad is falling behind its source"}
  - name: ParleyStreamModelStale
    interval: 1m
    input_series:
      - {series: 'parley_stream_unpublished_rows{parley_job="bad"}', values: '50x90'}
      - {series: 'parley_stream_unpublished_rows{parley_job="good"}', values: '50x90'}
      - {series: 'parley_stream_unpublished_rows{parley_job="idle"}', values: '0x90'}
      - {series: 'parley_stream_version{parley_job="bad"}', values: '3x90'}
      - {series: 'parley_stream_version{parley_job="good"}', values: '3+1x90'}
      - {series: 'parley_stream_version{parley_job="idle"}', values: '3x90'}
    alert_rule_test:
      - {alertname: ParleyStreamModelStale, eval_time: 40m}
      - alertname: ParleyStreamModelStale
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: warning, parley_job: bad}
            exp_annotations: {summary: "bad has learned from rows, but publishes no model"}
  - name: ParleyStreamModelWithheld
    interval: 1m
    input_series:
      - {series: 'parley_stream_withheld_total{parley_job="bad"}', values: '0x9 1x60'}
      - {series: 'parley_stream_withheld_total{parley_job="good"}', values: '2x70'}
    alert_rule_test:
      - {alertname: ParleyStreamModelWithheld, eval_time: 5m}
      - {alertname: ParleyStreamModelWithheld, eval_time: 45m}
      - alertname: ParleyStreamModelWithheld
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, parley_job: bad}
            exp_annotations: {summary: "bad has withheld a model that failed run.publish.require"}
  - name: ParleyStreamModelAdapted
    interval: 1m
    input_series:
      - {series: 'parley_stream_adapted{parley_job="bad"}', values: '0x9 1x9 0x9'}
      - {series: 'parley_stream_adapted{parley_job="good"}', values: '0x30'}
    alert_rule_test:
      - {alertname: ParleyStreamModelAdapted, eval_time: 5m}
      - {alertname: ParleyStreamModelAdapted, eval_time: 25m}
      - alertname: ParleyStreamModelAdapted
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, parley_job: bad}
            exp_annotations: {summary: "bad has published a model that adapted to rows on which its predecessor failed"}
  - name: ParleyStreamModelAdapted, between two scrapes
    interval: 1m
    input_series:
      - {series: 'parley_stream_adapted_total{parley_job="bad"}', values: '0x9 1x70'}
    alert_rule_test:
      - {alertname: ParleyStreamModelAdapted, eval_time: 75m}
      - alertname: ParleyStreamModelAdapted
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: critical, parley_job: bad}
            exp_annotations: {summary: "bad has published a model that adapted to rows on which its predecessor failed"}

  - name: ParleyStreamDrift
    interval: 1m
    input_series:
      - {series: 'parley_stream_drift_psi{parley_job="bad",column="x"}', values: '0.4x40'}
      - {series: 'parley_stream_drift_psi{parley_job="good",column="x"}', values: '0.2x40'}
    alert_rule_test:
      - {alertname: ParleyStreamDrift, eval_time: 29m}
      - alertname: ParleyStreamDrift
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: info, parley_job: bad, column: x}
            exp_annotations: {summary: "bad has major drift in the column x"}
  - name: ParleyStreamClippedRows
    interval: 1m
    input_series:
      - {series: 'parley_stream_clipped_rows_total{parley_job="bad"}', values: '0x9 0+100x30'}
      - {series: 'parley_stream_clipped_rows_total{parley_job="good"}', values: '0+1x40'}
      - {series: 'parley_job_rows{parley_job="bad"}', values: '0+1000x40'}
      - {series: 'parley_job_rows{parley_job="good"}', values: '0+1000x40'}
    alert_rule_test:
      - {alertname: ParleyStreamClippedRows, eval_time: 5m}
      - alertname: ParleyStreamClippedRows
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, parley_job: bad}
            exp_annotations: {summary: "bad clips extreme values in more than 1% of its rows"}
