//! The one list of metrics, for CloudWatch and for Prometheus. docs/reference/METRICS.md has the same table.
//!
//! Each metric counts logged lines, so the code that logs contains no metrics.

type When = &'static [(&'static str, &'static [&'static str])];

const DAY_S: f64 = 86_400.0;

/// Unit of a metric's values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unit {
    Count,
    Seconds,
}

impl Unit {
    pub fn name(self) -> &'static str {
        match self {
            Self::Count => "count",
            Self::Seconds => "seconds",
        }
    }
}

/// One metric, and the lines that it counts.
#[derive(Debug, Clone, Copy)]
pub struct Metric {
    /// Name in CloudWatch.
    pub name: &'static str,
    pub unit: Unit,
    /// Each of these fields must hold one of its values.
    pub when: When,
    /// The field that holds the value; without it, lines are counted.
    pub value: Option<&'static str>,
    /// Whether the values are added up instead of recorded one by one.
    pub is_sum: bool,
    /// The field that becomes a dimension.
    pub by: Option<&'static str>,
    pub prometheus: Series,
}

/// A metric as `muster serve` shows it to Prometheus.
#[derive(Debug, Clone, Copy)]
pub struct Series {
    /// A name that ends with `_total` is a counter, which adds the values up. Any other is a gauge, which shows the last value.
    pub name: &'static str,
    pub help: &'static str,
    /// Fields that become labels. None of them may name a person or a target.
    pub labels: &'static [&'static str],
    /// Converts the logged value to the base unit.
    pub factor: f64,
}

impl Metric {
    const fn dimension(self, field: &'static str) -> Self {
        Self { by: Some(field), ..self }
    }

    #[must_use]
    pub const fn series(self, name: &'static str, help: &'static str) -> Self {
        Self { prometheus: Series { name, help, ..self.prometheus }, ..self }
    }

    const fn labels(self, labels: &'static [&'static str]) -> Self {
        Self { prometheus: Series { labels, ..self.prometheus }, ..self }
    }

    const fn times(self, factor: f64) -> Self {
        Self { prometheus: Series { factor, ..self.prometheus }, ..self }
    }
}

/// A metric that counts lines.
pub const fn count(name: &'static str, when: When) -> Metric {
    let prometheus = Series { name: "", help: "", labels: &[], factor: 1.0 };
    Metric { name, unit: Unit::Count, when, value: None, is_sum: false, by: None, prometheus }
}

/// Events are counted when they leave the outbox, so it does not matter which transaction caused them.
const fn published(name: &'static str, when: When) -> Metric {
    Metric { value: Some("count"), is_sum: true, ..count(name, when) }
}

const fn seen(name: &'static str, unit: Unit, when: When, value: &'static str) -> Metric {
    Metric { unit, value: Some(value), ..count(name, when) }
}

const PARTITION: When = &[("event", &["partition_seen"])];
const OUTBOX: When = &[("event", &["outbox_seen"])];

pub const METRICS: &[Metric] = &[
    count("LoggedAlarms", &[("event", &["alarm", "corruption", "internal_error", "start_refused"])])
        .series("muster_logged_alarms_total", "Logged lines that need a person.")
        .labels(&["alarm"]),
    count("DatabaseFaults", &[("event", &["fault"])]).series("muster_database_faults_total", "Transactions that ended without an outcome."),
    count("Deadlocks", &[("event", &["conflict"]), ("code", &["1213"])])
        .series("muster_deadlocks_total", "Transactions that a deadlock rolled back."),
    count("LockWaits", &[("event", &["conflict"]), ("code", &["1205"])])
        .series("muster_lock_waits_total", "Transactions that waited too long for a lock."),
    count("ForgeUnreachable", &[("event", &["forge_unreachable"])])
        .series("muster_forge_unreachable_total", "Settlements without an answer of the forge."),
    count("ForgeLimited", &[("event", &["forge_circuit"]), ("state", &["limited"])])
        .series("muster_forge_limited_total", "Pauses because of the forge's rate limit."),
    count("ForgeDown", &[("event", &["forge_circuit"]), ("state", &["down"])])
        .series("muster_forge_down_total", "Pauses because calls to the forge failed in a row."),
    count("DeliveriesAuthentic", &[("event", &["hint_sent", "delivery_ignored"])])
        .series("muster_deliveries_authentic_total", "Webhook calls with the right secret."),
    count("EffectsPostponed", &[("event", &["effect_postponed"])])
        .series("muster_effects_postponed_total", "Attempts of effects that are repeated later."),
    count("EventsLate", &[("event", &["events_late"])])
        .series("muster_events_late_total", "Passes that could not deliver an event that is older than five minutes."),
    published("RequestsAdmitted", &[("event", &["published"]), ("kind", &["request.admitted"])])
        .series("muster_requests_admitted_total", "Admitted requests."),
    published("BatchesClaimed", &[("event", &["published"]), ("kind", &["batch.claimed"])])
        .series("muster_batches_claimed_total", "New batches."),
    published("BatchesSucceeded", &[("event", &["published"]), ("kind", &["batch.succeeded"])])
        .series("muster_batches_succeeded_total", "Merged batches."),
    published("BatchesFailed", &[("event", &["published"]), ("kind", &["batch.failed"])])
        .series("muster_batches_failed_total", "Batches that ended without a merge."),
    published("BatchesBlocked", &[("event", &["published"]), ("kind", &["batch.blocked"])])
        .series("muster_batches_blocked_total", "Batches that became BLOCKED."),
    count("LateMerges", &[("event", &["outcome"]), ("unit", &["reconcile_late_merge"]), ("outcome", &["reconciled"])])
        .series("muster_late_merges_total", "FAILED batches that were merged later."),
    count("MergedGroups", &[("event", &["group_merged"])])
        .series("muster_merged_groups_total", "Transactions that admitted several grants of one target."),
    seen("MergedOperations", Unit::Count, &[("event", &["group_merged"])], "operations")
        .series("muster_merged_operations_total", "Grants that were admitted in groups."),
    seen("RequestsWaiting", Unit::Count, PARTITION, "waiting")
        .series("muster_requests_waiting", "Requests that wait for a round.")
        .labels(&["partition"]),
    seen("OldestWaitingSeconds", Unit::Seconds, PARTITION, "oldest_waiting_s")
        .series("muster_oldest_waiting_seconds", "Age of the oldest waiting request, or 0.")
        .labels(&["partition"]),
    seen("OldestActiveSeconds", Unit::Seconds, PARTITION, "oldest_active_s")
        .series("muster_oldest_active_seconds", "Age of the active batch, or 0.")
        .labels(&["partition"]),
    seen("PartitionsBlocked", Unit::Count, PARTITION, "blocked")
        .series("muster_partition_blocked", "1 while the active batch is BLOCKED, else 0.")
        .labels(&["partition"]),
    seen("RequestsNotApplied", Unit::Count, PARTITION, "not_applied")
        .series("muster_requests_not_applied", "Merged requests that failed to apply, or are not confirmed.")
        .labels(&["partition"]),
    seen("OldestNotAppliedSeconds", Unit::Seconds, PARTITION, "oldest_not_applied_s")
        .series("muster_oldest_not_applied_seconds", "Time since the merge of the oldest request that waits for its check, or 0.")
        .labels(&["partition"]),
    seen("BehindSeconds", Unit::Seconds, PARTITION, "behind_s")
        .series("muster_behind_seconds", "Time since Muster found the oldest commit that it has not read to the end, or 0.")
        .labels(&["partition"]),
    seen("BatchStepSeconds", Unit::Seconds, &[("event", &["batch_seen"])], "step_age_s")
        .dimension("step")
        .series("muster_batch_step_seconds", "Time that the active batch has spent at its step.")
        .labels(&["partition", "step"]),
    seen("OutboxLagSeconds", Unit::Seconds, OUTBOX, "lag_s")
        .series("muster_outbox_lag_seconds", "Time since the oldest overdue effect was due."),
    seen("TokenDaysLeft", Unit::Count, &[("event", &["token_seen"])], "days_left")
        .series("muster_token_left_seconds", "Time until the forge's token expires, in whole days.")
        .times(DAY_S),
    seen("InvariantsBroken", Unit::Count, &[("event", &["audited"])], "broken")
        .series("muster_invariants_broken", "Invariants that the last audit found broken."),
    seen("EffectsGivenUp", Unit::Count, OUTBOX, "given_up").series("muster_effects_given_up", "Effects that wait for an operator."),
];
