//! Finds the metrics of a logged line.

use std::collections::BTreeMap;
use std::fmt;

use tracing::Event;
use tracing::field::{Field, Visit};

use super::list::Metric;

/// The fields of one line that are texts or numbers.
#[derive(Default)]
pub struct Line {
    fields: BTreeMap<&'static str, String>,
}

impl Line {
    pub fn of(event: &Event<'_>) -> Self {
        let mut line = Self::default();
        event.record(&mut line);
        line
    }

    pub fn text(&self, field: &str) -> Option<&str> {
        self.fields.get(field).map(String::as_str)
    }

    /// The metrics that count this line, each with its value.
    pub fn values(&self, metrics: &'static [Metric]) -> impl Iterator<Item = (&'static Metric, f64)> {
        metrics.iter().filter_map(|metric| {
            let holds = |(field, values): &(&str, &[&str])| self.fields.get(field).is_some_and(|value| values.contains(&value.as_str()));
            if !metric.when.iter().all(holds) {
                return None;
            }
            match metric.value {
                None => Some((metric, 1.0)),
                Some(field) => Some((metric, self.fields.get(field)?.parse().ok()?)),
            }
        })
    }
}

impl Visit for Line {
    fn record_str(&mut self, field: &Field, value: &str) {
        self.fields.insert(field.name(), value.to_owned());
    }

    fn record_u64(&mut self, field: &Field, value: u64) {
        self.fields.insert(field.name(), value.to_string());
    }

    fn record_i64(&mut self, field: &Field, value: i64) {
        self.fields.insert(field.name(), value.to_string());
    }

    /// Other values belong to no metric.
    fn record_debug(&mut self, _: &Field, _: &dyn fmt::Debug) {}
}
