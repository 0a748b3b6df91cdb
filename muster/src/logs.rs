//! Logs of a server: JSON for programs that collect them, text for a person at a terminal.

use std::str::FromStr;

use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::prelude::*;

use crate::environment::variable;
use crate::serve::metrics::Metrics;

/// `RUST_LOG` sets the level. The default for a person shows only warnings.
pub fn init(for_a_person: bool, metrics: Metrics) {
    // Metrics do not depend on the log level.
    let counting = metrics.with_filter(LevelFilter::INFO).boxed();
    if !for_a_person {
        return adapters::telemetry::init(Some(counting));
    }
    let wished = variable("RUST_LOG").and_then(|text| Targets::from_str(&text).ok());
    let filter = wished.unwrap_or_else(|| Targets::new().with_default(LevelFilter::WARN));
    let lines = tracing_subscriber::fmt::layer().with_writer(std::io::stderr).with_target(false);
    let _ = tracing_subscriber::registry().with(counting).with(lines.with_filter(filter)).try_init();
}
