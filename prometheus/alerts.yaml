# Alert rules for `muster serve`. They follow the alarms of template.yaml. docs/reference/METRICS.md describes the metrics.
#
# All servers of one database must be in one scrape job. If its name is not `muster`, change it in MusterServerSilent.
groups:
  - name: muster
    rules:
      - alert: MusterServerSilent
        expr: up{job="muster"} == 0 or absent(up{job="muster"})
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus cannot read the metrics of Muster."
          runbook: docs/RUNBOOK.md#server-silent
      - alert: MusterSweepSilent
        expr: increase(muster_sweeps_total[5m]) == 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "No sweep has read the database for 15 minutes."
          runbook: docs/RUNBOOK.md#sweep-silent
      - alert: MusterAuditSilent
        expr: sum by (job) (increase(muster_audits_total[1h])) == 0
        for: 5h
        labels: { severity: warning }
        annotations:
          summary: "No audit has finished for six hours."
          runbook: docs/RUNBOOK.md#audit-silent
      # The series of most alarms begins with the value 1, which `increase` does not count. The second line finds such a series.
      - alert: MusterLoggedAlarm
        expr: |
          increase(muster_logged_alarms_total[5m]) > 0
          or (muster_logged_alarms_total > 0 unless muster_logged_alarms_total offset 5m)
        labels: { severity: critical }
        annotations:
          summary: "Muster logged the alarm {{ $labels.alarm }}."
          runbook: docs/RUNBOOK.md#logged-alarm
      - alert: MusterBatchBlocked
        expr: max by (job, partition) (muster_partition_blocked) >= 1
        labels: { severity: critical }
        annotations:
          summary: "The batch of {{ $labels.partition }} is BLOCKED: an operator must act."
          runbook: docs/RUNBOOK.md#batch-blocked
      - alert: MusterInvariantBroken
        expr: max by (job) (muster_invariants_broken) >= 1
        labels: { severity: critical }
        annotations:
          summary: "An audit found the same invariant broken twice."
          runbook: docs/RUNBOOK.md#invariant-broken
      - alert: MusterOldestWaiting
        expr: max by (job, partition) (muster_oldest_waiting_seconds) >= 3600
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "A request of {{ $labels.partition }} has waited for more than an hour."
          runbook: docs/RUNBOOK.md#oldest-waiting
      - alert: MusterOldestActive
        expr: max by (job, partition) (muster_oldest_active_seconds) >= 10800
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The batch of {{ $labels.partition }} has been active for more than three hours."
          runbook: docs/RUNBOOK.md#oldest-active
      - alert: MusterBranchBehind
        expr: max by (job, partition) (muster_behind_seconds) >= 600
        labels: { severity: warning }
        annotations:
          summary: "A commit of {{ $labels.partition }} has been unread for ten minutes, so its lists may be out of date."
          runbook: docs/RUNBOOK.md#branch-behind
      - alert: MusterTokenExpires
        expr: min by (job) (muster_token_left_seconds) / 86400 < 14
        labels: { severity: warning }
        annotations:
          summary: "The forge's token expires within 14 days."
          runbook: docs/RUNBOOK.md#token-expires
      - alert: MusterOutboxLag
        expr: max by (job) (muster_outbox_lag_seconds) >= 600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Effects have been due for ten minutes."
          runbook: docs/RUNBOOK.md#outbox-lag
      - alert: MusterEffectsGivenUp
        expr: max by (job) (muster_effects_given_up) >= 1
        labels: { severity: critical }
        annotations:
          summary: "Muster gave up effects: an operator must act."
          runbook: docs/RUNBOOK.md#effects-given-up
      - alert: MusterEventsLate
        expr: sum by (job) (increase(muster_events_late_total[15m])) >= 1
        labels: { severity: warning }
        annotations:
          summary: "An event has not reached its receiver for five minutes."
          runbook: docs/RUNBOOK.md#events-late
      - alert: MusterDatabaseFaults
        expr: sum by (job) (increase(muster_database_faults_total[5m])) >= 20
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Many transactions ended in a fault."
          runbook: docs/RUNBOOK.md#database-faults
      - alert: MusterForgeUnreachable
        expr: sum by (job) (increase(muster_forge_unreachable_total[5m])) >= 3
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The forge does not answer."
          runbook: docs/RUNBOOK.md#forge-unreachable
      - alert: MusterSweepSlow
        expr: max_over_time(muster_sweep_duration_seconds[5m]) >= 28
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Sweeps take so long that they may miss active batches."
          runbook: docs/RUNBOOK.md#sweep-slow
      - alert: MusterFunctionErrors
        expr: sum by (job) (increase(muster_work_errors_total[3h])) >= 2
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Audits end in errors."
          runbook: docs/RUNBOOK.md#function-errors
      - alert: MusterApiErrors
        expr: |
          sum by (job) (increase(muster_http_responses_total{status="5xx"}[5m])) >= 5
          and sum by (job) (rate(muster_http_responses_total{status="5xx"}[5m])) / sum by (job) (rate(muster_http_responses_total[5m])) >= 0.05
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "5 % of the API's answers, and at least five, were a 5xx."
          runbook: docs/RUNBOOK.md#api-errors
      - alert: MusterWebhookSilent
        expr: |
          sum by (job) (increase(muster_batches_claimed_total[1h])) > 0
          and sum by (job) (increase(muster_deliveries_authentic_total[1h])) == 0
          and max by (job) (muster_webhooks_enabled) == 1
        for: 2h
        labels: { severity: warning }
        annotations:
          summary: "Muster claims batches, but no webhook with the right secret arrives."
          runbook: docs/RUNBOOK.md#webhook-silent
