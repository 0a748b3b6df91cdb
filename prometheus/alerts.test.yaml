# Cases for `promtool test rules`, which `make check-alerts` runs. Each check lists all alerts that fire at its time.
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: an idle server raises nothing
    interval: 1m
    input_series:
      - { series: 'up{job="muster",instance="a"}', values: 1x400 }
      - { series: 'muster_sweeps_total{job="muster",instance="a"}', values: 0+1x400 }
      - { series: 'muster_audits_total{job="muster",instance="a"}', values: 0x49 1x59 2x59 3x59 4x59 5x59 6x59 }
      - { series: 'muster_logged_alarms_total{job="muster",instance="a",alarm="corruption"}', values: 0x400 }
      - { series: 'muster_token_left_seconds{job="muster",instance="a"}', values: 1209600x400 }
      - { series: 'muster_http_responses_total{job="muster",instance="a",status="5xx"}', values: 0x400 }
    promql_expr_test:
      - expr: &firing count by (alertname, instance, partition, alarm) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples: []
      - expr: *firing
        eval_time: 6h
        exp_samples: []
  - name: a server that does not answer
    interval: 1m
    input_series:
      - { series: 'up{job="muster",instance="a"}', values: 1x30 }
      - { series: 'up{job="muster",instance="b"}', values: 1x9 0x20 }
    promql_expr_test:
      - expr: *firing
        eval_time: 12m
        exp_samples: []
      - expr: *firing
        eval_time: 16m
        exp_samples:
          - { labels: '{alertname="MusterServerSilent",instance="b"}', value: 1 }
  - name: no server at all
    interval: 1m
    input_series: []
    promql_expr_test:
      - expr: *firing
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="MusterServerSilent"}', value: 1 }
  - name: sweeps and audits stop
    interval: 1m
    input_series:
      - { series: 'up{job="muster",instance="a"}', values: 1x400 }
      - { series: 'muster_sweeps_total{job="muster",instance="a"}', values: 0+1x10 10x390 }
      - { series: 'muster_audits_total{job="muster",instance="a"}', values: 0x400 }
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples: []
      - expr: *firing
        eval_time: 26m
        exp_samples:
          - { labels: '{alertname="MusterSweepSilent",instance="a"}', value: 1 }
      - expr: *firing
        eval_time: 6h
        exp_samples:
          - { labels: '{alertname="MusterSweepSilent",instance="a"}', value: 1 }
          - { labels: '{alertname="MusterAuditSilent"}', value: 1 }
  - name: an alarm is noticed at its first and at its second line
    interval: 1m
    input_series:
      - { series: 'up{job="muster",instance="a"}', values: 1x400 }
      - { series: 'muster_logged_alarms_total{job="muster",instance="a",alarm="foreign_head"}', values: _x10 1x19 2x20 }
    promql_expr_test:
      - expr: *firing
        eval_time: 9m
        exp_samples: []
      - expr: *firing
        eval_time: 11m
        exp_samples:
          - { labels: '{alertname="MusterLoggedAlarm",instance="a",alarm="foreign_head"}', value: 1 }
      - expr: *firing
        eval_time: 20m
        exp_samples: []
      - expr: *firing
        eval_time: 31m
        exp_samples:
          - { labels: '{alertname="MusterLoggedAlarm",instance="a",alarm="foreign_head"}', value: 1 }
      - expr: *firing
        eval_time: 40m
        exp_samples: []
  - name: two servers raise one alert for a partition, until it recovers
    interval: 1m
    input_series:
      - { series: 'up{job="muster",instance="a"}', values: 1x400 }
      - { series: 'muster_partition_blocked{job="muster",instance="a",partition="hr"}', values: 1x9 0x10 }
      - { series: 'muster_partition_blocked{job="muster",instance="b",partition="hr"}', values: 1x9 0x10 }
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="MusterBatchBlocked",partition="hr"}', value: 1 }
      - expr: *firing
        eval_time: 11m
        exp_samples: []
  - name: a commit is unread for ten minutes, and is then read
    interval: 1m
    input_series:
      - { series: 'up{job="muster",instance="a"}', values: 1x30 }
      - { series: 'muster_behind_seconds{job="muster",instance="a",partition="apps"}', values: 0+60x12 0x10 }
    promql_expr_test:
      - expr: *firing
        eval_time: 9m
        exp_samples: []
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="MusterBranchBehind",partition="apps"}', value: 1 }
      - expr: *firing
        eval_time: 14m
        exp_samples: []
  - name: a receiver refuses an event for ten minutes
    interval: 1m
    input_series:
      - { series: 'up{job="muster",instance="a"}', values: 1x60 }
      - { series: 'muster_events_late_total{job="muster",instance="a"}', values: 0x4 1+1x4 5x50 }
    promql_expr_test:
      - expr: *firing
        eval_time: 7m
        exp_samples:
          - { labels: '{alertname="MusterEventsLate"}', value: 1 }
      - expr: *firing
        eval_time: 30m
        exp_samples: []
  - name: errors count only as a share of all answers
    interval: 1m
    input_series:
      - { series: 'up{job="muster",instance="a"}', values: 1x400 }
      - { series: 'muster_http_responses_total{job="muster",instance="a",status="5xx"}', values: 0+2x40 }
      - { series: 'muster_http_responses_total{job="muster",instance="a",status="2xx"}', values: 0+100x20 2000x20 }
    promql_expr_test:
      - expr: *firing
        eval_time: 19m
        exp_samples: []
      - expr: *firing
        eval_time: 35m
        exp_samples:
          - { labels: '{alertname="MusterApiErrors"}', value: 1 }
  - name: webhooks are missed only if the server accepts them
    interval: 1m
    input_series:
      - { series: 'up{job="muster",instance="a"}', values: 1x400 }
      - { series: 'muster_batches_claimed_total{job="muster",instance="a"}', values: 0+1x300 }
      - { series: 'muster_deliveries_authentic_total{job="muster",instance="a"}', values: 0x300 }
      - { series: 'muster_webhooks_enabled{job="muster",instance="a"}', values: 0x149 1x150 }
    promql_expr_test:
      - expr: *firing
        eval_time: 140m
        exp_samples: []
      - expr: *firing
        eval_time: 280m
        exp_samples:
          - { labels: '{alertname="MusterWebhookSilent"}', value: 1 }
  - name: two hourly audits end in an error
    interval: 1m
    input_series:
      - { series: 'up{job="muster",instance="a"}', values: 1x200 }
      - { series: 'muster_work_errors_total{job="muster",instance="a"}', values: 0x49 1x59 2x59 }
    promql_expr_test:
      - expr: *firing
        eval_time: 100m
        exp_samples: []
      - expr: *firing
        eval_time: 130m
        exp_samples:
          - { labels: '{alertname="MusterFunctionErrors"}', value: 1 }
