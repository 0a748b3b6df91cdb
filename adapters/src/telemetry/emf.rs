//! CloudWatch metrics, counted from the logged lines and written as EMF once per invocation.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, PoisonError};

use metrics_cloudwatch_embedded::Collector;
use tracing::{Event, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::layer::Context;

use super::line::Line;
use super::list::{METRICS, Unit};

/// Values of one metric in one EMF document, at most. The collector drops further ones.
const VALUES_MAX: u32 = 100;

/// The metrics of this process that are not written yet.
pub(super) struct Kept {
    collector: &'static Collector,
    sizes: Mutex<Sizes>,
}

#[derive(Default)]
struct Sizes {
    /// Full documents that are not written yet.
    full: Vec<u8>,
    /// Values in the collector, by metric and dimension.
    values: BTreeMap<(&'static str, String), u32>,
}

impl Kept {
    /// # Errors
    /// If another recorder was installed before.
    pub(super) fn new(namespace: String) -> Result<Arc<Self>, String> {
        Ok(Arc::new(Self { collector: collector(namespace)?, sizes: Mutex::default() }))
    }

    fn sizes(&self) -> std::sync::MutexGuard<'_, Sizes> {
        self.sizes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records one value, in another document if the first is full.
    fn record(&self, metric: &'static str, dimension: Option<(&'static str, String)>, value: f64) {
        let mut sizes = self.sizes();
        let key = (metric, dimension.as_ref().map(|(_, value)| value.clone()).unwrap_or_default());
        if sizes.values.get(&key).is_some_and(|values| *values >= VALUES_MAX) {
            // A write to memory cannot fail.
            let _ = self.collector.flush(&mut sizes.full);
            sizes.values.clear();
        }
        *sizes.values.entry(key).or_default() += 1;
        match dimension {
            None => metrics::histogram!(metric).record(value),
            Some((name, text)) => metrics::histogram!(metric, name => text).record(value),
        }
    }

    /// Writes each document once.
    pub(super) fn flush(&self, mut to: impl io::Write) -> io::Result<()> {
        let mut sizes = self.sizes();
        sizes.values.clear();
        to.write_all(&std::mem::take(&mut sizes.full))?;
        self.collector.flush(to)
    }
}

fn collector(namespace: String) -> Result<&'static Collector, String> {
    let collector = metrics_cloudwatch_embedded::Builder::new().cloudwatch_namespace(namespace).init().map_err(|why| why.to_string())?;
    for metric in METRICS {
        let unit = match metric.unit {
            Unit::Count => metrics::Unit::Count,
            Unit::Seconds => metrics::Unit::Seconds,
        };
        if metric.value.is_none() || metric.is_sum {
            metrics::describe_counter!(metric.name, unit, "");
        } else {
            metrics::describe_histogram!(metric.name, unit, "");
        }
    }
    Ok(collector)
}

/// Counts the lines as they are logged.
pub(super) struct Counting(pub Arc<Kept>);

impl<S: Subscriber> Layer<S> for Counting {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let line = Line::of(event);
        for (metric, value) in line.values(METRICS) {
            match (metric.value, metric.by) {
                (None, _) => metrics::counter!(metric.name).increment(1),
                (Some(_), _) if metric.is_sum => metrics::counter!(metric.name).increment(value as u64),
                (Some(_), by) => self.0.record(metric.name, by.map(|by| (by, line.text(by).unwrap_or_default().to_owned())), value),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use tracing_subscriber::prelude::*;

    use super::*;

    /// One test, because the recorder belongs to the process.
    #[test]
    fn each_logged_event_is_written_once_as_emf() {
        let kept = Kept::new("Muster/test".to_owned()).expect("no other test of this process installs one");
        tracing::subscriber::with_default(tracing_subscriber::registry().with(Counting(kept.clone())), || {
            for _ in 0..2 {
                tracing::info!(event = "published", kind = "request.admitted", count = 20_u64);
                tracing::info!(event = "hint_sent", kind = "pipeline");
            }
            tracing::info!(event = "published", kind = "request.merged", count = 5_u64);
            tracing::warn!(event = "problem", problem = "not-authentic");
            tracing::info!(event = "conflict", unit = "admit", code = 1213_u16);
            tracing::info!(event = "partition_seen", partition = "a", waiting = 7_u64, oldest_waiting_s = 40_u64, oldest_active_s = 0_u64);
            tracing::info!(event = "partition_seen", partition = "b", waiting = 5_u64, oldest_waiting_s = 9_u64, oldest_active_s = 0_u64);
            tracing::info!(event = "batch_seen", partition = "a", step = "running", step_age_s = 30_u64);
            tracing::info!("a plain line");
        });
        let (written, documents) = flushed(&kept);
        let value = |name: &str| documents.iter().find_map(|one| one.get(name).cloned()).unwrap_or_default();
        assert_eq!((value("RequestsAdmitted"), value("DeliveriesAuthentic")), (40.into(), 2.into()));
        assert_eq!(value("Deadlocks"), 1);
        assert_eq!(value("LockWaits"), serde_json::Value::Null);
        let waiting = value("RequestsWaiting").to_string();
        assert!(waiting.contains('7') && waiting.contains('5'), "{waiting}");
        let all = String::from_utf8_lossy(&written);
        assert!(all.contains("Muster/test") && all.contains("\"Unit\":\"Seconds\""), "{all}");
        let steps = documents.iter().find(|one| one.get("BatchStepSeconds").is_some()).expect("a document of its own");
        assert_eq!(steps["step"], "running");
        assert_eq!(steps["_aws"]["CloudWatchMetrics"][0]["Dimensions"][0][0], "step");
        assert!(!String::from_utf8_lossy(&flushed(&kept).0).contains("RequestsAdmitted"), "counted twice");
        all_of_250_partitions_are_written(&kept);
    }

    fn flushed(kept: &Kept) -> (Vec<u8>, Vec<serde_json::Value>) {
        let mut written = Vec::new();
        kept.flush(&mut written).expect("memory");
        let documents = serde_json::Deserializer::from_slice(&written).into_iter().collect::<Result<_, _>>().expect("JSON");
        (written, documents)
    }

    fn all_of_250_partitions_are_written(kept: &Arc<Kept>) {
        tracing::subscriber::with_default(tracing_subscriber::registry().with(Counting(kept.clone())), || {
            for waiting in 0_u64..250 {
                tracing::info!(event = "partition_seen", waiting, oldest_waiting_s = 1_u64, oldest_active_s = 0_u64);
            }
        });
        let (_, documents) = flushed(kept);
        let of_each: Vec<&Vec<serde_json::Value>> = documents.iter().filter_map(|one| one["RequestsWaiting"].as_array()).collect();
        assert!(of_each.iter().all(|values| values.len() <= VALUES_MAX as usize), "CloudWatch refuses a longer list");
        let all: Vec<f64> = of_each.into_iter().flatten().filter_map(serde_json::Value::as_f64).collect();
        assert_eq!(all, (0..250).map(f64::from).collect::<Vec<_>>());
    }
}
