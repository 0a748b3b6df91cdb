//! The metrics of one server for Prometheus. They count the same logged lines as the metrics on AWS.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use adapters::telemetry::{Line, METRICS, Metric, Series, count};
use axum::http::StatusCode;
use metrics::{Label, counter, describe_counter, describe_gauge, gauge, with_local_recorder};
use metrics_exporter_prometheus::{PrometheusBuilder, PrometheusRecorder};
use tracing::{Event, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::layer::Context;

/// A sweep logs these lines together, and `outbox_seen` last.
const OF_A_SWEEP: [&str; 3] = ["partition_seen", "batch_seen", LAST_OF_A_SWEEP];
const LAST_OF_A_SWEEP: &str = "outbox_seen";

/// What AWS counts for the functions.
const OF_A_SERVER: &[Metric] = &[
    count("Sweeps", &[("event", &[LAST_OF_A_SWEEP])]).series("muster_sweeps_total", "Sweeps that have read the state of the partitions."),
    count("Audits", &[("event", &["audited"])]).series("muster_audits_total", "Finished audits."),
    count("WorkErrors", &[("event", &["audit_failed"])]).series("muster_work_errors_total", "Audits that ended in an error."),
];
const ANSWERS: Series = series("muster_http_responses_total", "Answers of the API, by the class of their status.");
const SWEEP_DURATION: Series = series("muster_sweep_duration_seconds", "Duration of the last sweep.");
const WEBHOOKS: Series = series("muster_webhooks_enabled", "1 if the server accepts webhooks, else 0.");

const fn series(name: &'static str, help: &'static str) -> Series {
    Series { name, help, labels: &[], factor: 1.0 }
}

/// Clones share their values.
#[derive(Clone)]
pub struct Metrics(Arc<Recorders>);

struct Recorders {
    lasting: PrometheusRecorder,
    sweeps: Mutex<Sweeps>,
}

/// The gauges of a sweep replace all those of the sweep before it. So the step of a batch that has ended is not shown any more.
struct Sweeps {
    running: PrometheusRecorder,
    last: PrometheusRecorder,
}

impl Default for Metrics {
    /// Counters begin at 0, because `increase` does not count the first value of a series.
    fn default() -> Self {
        let lasting = recorder();
        for metric in METRICS.iter().chain(OF_A_SERVER).filter(|metric| is_counter(&metric.prometheus)) {
            match metric.prometheus.labels {
                [] => record(&lasting, &metric.prometheus, Vec::new(), 0.0),
                labels => {
                    let events = metric.when.iter().filter(|(field, _)| *field == "event").flat_map(|(_, events)| *events);
                    for event in events.filter(|event| !labels.contains(event)) {
                        record(&lasting, &metric.prometheus, labels.iter().map(|name| Label::new(*name, *event)).collect(), 0.0);
                    }
                }
            }
        }
        for class in 2..=5 {
            record(&lasting, &ANSWERS, class_label(class), 0.0);
        }
        Self(Arc::new(Recorders { lasting, sweeps: Mutex::new(Sweeps { running: recorder(), last: recorder() }) }))
    }
}

impl Metrics {
    /// All values in the text format of Prometheus.
    pub fn render(&self) -> String {
        self.0.lasting.handle().render() + &self.sweeps().last.handle().render()
    }

    pub fn count_answer(&self, status: StatusCode) {
        record(&self.0.lasting, &ANSWERS, class_label(status.as_u16() / 100), 1.0);
    }

    pub fn set_sweep_duration(&self, duration: Duration) {
        record(&self.0.lasting, &SWEEP_DURATION, Vec::new(), duration.as_secs_f64());
    }

    pub fn set_takes_webhooks(&self, takes_webhooks: bool) {
        record(&self.0.lasting, &WEBHOOKS, Vec::new(), takes_webhooks.into());
    }

    fn sweeps(&self) -> MutexGuard<'_, Sweeps> {
        self.0.sweeps.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<S: Subscriber> Layer<S> for Metrics {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let line = Line::of(event);
        let Some(event) = line.text("event") else { return };
        for (metric, value) in line.values(METRICS).chain(line.values(OF_A_SERVER)) {
            let series = &metric.prometheus;
            // A line such as `corruption` has no field `alarm`: its event is the name of the alarm.
            let labels = series.labels.iter().map(|name| Label::new(*name, line.text(name).unwrap_or(event).to_owned())).collect();
            if OF_A_SWEEP.contains(&event) && !is_counter(series) {
                record(&self.sweeps().running, series, labels, value);
            } else {
                record(&self.0.lasting, series, labels, value);
            }
        }
        if event == LAST_OF_A_SWEEP {
            let mut sweeps = self.sweeps();
            sweeps.last = std::mem::replace(&mut sweeps.running, recorder());
        }
    }
}

/// Not the recorder of the process: that is CloudWatch's, if `METRICS_NAMESPACE` is set.
fn recorder() -> PrometheusRecorder {
    PrometheusBuilder::new().build_recorder()
}

fn is_counter(series: &Series) -> bool {
    series.name.ends_with("_total")
}

fn class_label(class: u16) -> Vec<Label> {
    vec![Label::new("status", format!("{class}xx"))]
}

fn record(recorder: &PrometheusRecorder, series: &Series, labels: Vec<Label>, value: f64) {
    let value = value * series.factor;
    with_local_recorder(recorder, || {
        if is_counter(series) {
            // Each counter is first recorded with 0, so later lines skip the description.
            if value == 0.0 {
                describe_counter!(series.name, series.help);
            }
            counter!(series.name, labels).increment(value as u64);
        } else {
            describe_gauge!(series.name, series.help);
            gauge!(series.name, labels).set(value);
        }
    });
}

#[cfg(test)]
mod tests {
    use tracing_subscriber::prelude::*;

    use super::*;

    /// The samples of one metric after these lines were logged.
    fn after(metrics: &Metrics, name: &str, log: impl FnOnce()) -> Vec<String> {
        tracing::subscriber::with_default(tracing_subscriber::registry().with(metrics.clone()), log);
        let mut samples: Vec<String> = metrics.render().lines().filter_map(|line| line.strip_prefix(name)).map(str::to_owned).collect();
        samples.sort();
        samples
    }

    #[test]
    fn counters_begin_at_zero_and_alarms_are_counted_by_name() {
        let metrics = Metrics::default();
        for metric in METRICS.iter().chain(OF_A_SERVER).filter(|metric| is_counter(&metric.prometheus)) {
            let samples = after(&metrics, metric.prometheus.name, || {});
            assert!(!samples.is_empty() && samples.iter().all(|sample| sample.ends_with(" 0")), "{}: {samples:?}", metric.name);
        }
        let alarms = after(&metrics, "muster_logged_alarms_total", || {
            tracing::error!(event = "alarm", alarm = "foreign_head");
            tracing::error!(event = "alarm", alarm = "corruption");
            tracing::error!(event = "corruption");
        });
        let counted: Vec<&String> = alarms.iter().filter(|sample| !sample.ends_with(" 0")).collect();
        assert_eq!(counted, [r#"{alarm="corruption"} 2"#, r#"{alarm="foreign_head"} 1"#]);
        let admitted = || tracing::info!(event = "published", kind = "request.admitted", count = 20_u64);
        assert_eq!(after(&metrics, "muster_requests_admitted_total", admitted), [" 20"]);
        assert_eq!(after(&metrics, "muster_token_left_seconds", || tracing::info!(event = "token_seen", days_left = 2)), [" 172800"]);
    }

    #[test]
    fn a_sweep_replaces_all_gauges_of_the_sweep_before_it() {
        let metrics = Metrics::default();
        let end = || tracing::info!(event = "outbox_seen", lag_s = 0, given_up = 0);
        let blocked = after(&metrics, "muster_batch_step_seconds", || {
            tracing::info!(event = "partition_seen", partition = "a", blocked = 1);
            tracing::info!(event = "batch_seen", partition = "a", step = "held", step_age_s = 30);
            end();
        });
        assert_eq!(blocked, [r#"{partition="a",step="held"} 30"#]);
        let meanwhile =
            after(&metrics, "muster_partition_blocked", || tracing::info!(event = "partition_seen", partition = "a", blocked = 0));
        assert_eq!(meanwhile, [r#"{partition="a"} 1"#], "no scrape sees a part of a sweep");
        assert_eq!(after(&metrics, "muster_partition_blocked", end), [r#"{partition="a"} 0"#]);
        assert_eq!(after(&metrics, "muster_batch_step_seconds", || {}), Vec::<String>::new());
        assert_eq!(after(&metrics, "muster_sweeps_total", || {}), [" 2"]);
    }
}
