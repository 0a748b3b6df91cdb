//! Logs and metrics: one JSON object a line on standard output, where Lambda collects them.

mod emf;
mod line;
mod list;

use std::str::FromStr;
use std::sync::{Arc, OnceLock};

use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::prelude::*;
use tracing_subscriber::{Layer, Registry};

use crate::config::{Lookup, variable};

pub use line::Line;
pub use list::{METRICS, Metric, Series, Unit, count};

/// Variable that names the metrics' namespace; without it there are none.
pub const NAMESPACE: &str = "METRICS_NAMESPACE";

static KEPT: OnceLock<Arc<emf::Kept>> = OnceLock::new();

/// Starts logging for this process. Changes nothing if it was called before, or if a test has set up its own subscriber.
///
/// `AWS_LAMBDA_LOG_LEVEL` (Lambda's own setting) decides the level, else `RUST_LOG` (`shared=debug,warn`; no spans),
/// else INFO. Lines are JSON unless `AWS_LAMBDA_LOG_FORMAT` is `Text`.
/// `reader` also gets the logged lines.
pub fn init(reader: Option<Box<dyn Layer<Registry> + Send + Sync>>) {
    let lines = tracing_subscriber::fmt::layer::<Registry>().with_ansi(false).with_writer(std::io::stdout);
    let lines = if wants_text(&variable) {
        // Lambda adds its own time stamp to a line of text.
        lines.without_time().boxed()
    } else {
        lines.json().flatten_event(true).with_current_span(false).with_span_list(true).boxed()
    };
    let collecting = variable(NAMESPACE).filter(|name| !name.trim().is_empty()).map(emf::Kept::new);
    // Metrics do not depend on the log level.
    let counting = collecting.as_ref().and_then(|kept| kept.as_ref().ok()).cloned();
    let counting = counting.map(|kept| emf::Counting(kept).with_filter(LevelFilter::INFO));
    let mut layers = vec![lines.with_filter(filter(&variable)).boxed()];
    layers.extend(counting.map(Layer::boxed));
    layers.extend(reader);
    let started = tracing_subscriber::registry().with(layers).try_init();
    if started.is_err() {
        tracing::debug!("logging was set up before");
    }
    match collecting {
        Some(Ok(kept)) => drop(KEPT.set(kept)),
        Some(Err(why)) => tracing::warn!(event = "metrics_lost", error = why),
        None => {}
    }
}

/// Writes the metrics that were counted since the last call. Called before an invocation is answered, because the
/// process is frozen after that.
pub fn flush() {
    if let Some(kept) = KEPT.get()
        && let Err(why) = kept.flush(std::io::stdout().lock())
    {
        tracing::warn!(event = "metrics_lost", error = %why);
    }
}

/// Logs why a function cannot start.
pub fn start_refused(why: &str) {
    tracing::error!(event = "start_refused", why);
    flush();
}

fn wants_text(lookup: &Lookup<'_>) -> bool {
    lookup("AWS_LAMBDA_LOG_FORMAT").is_some_and(|format| format.eq_ignore_ascii_case("text"))
}

fn filter(lookup: &Lookup<'_>) -> Targets {
    let lambda_level = lookup("AWS_LAMBDA_LOG_LEVEL").and_then(|level| level_of(&level));
    let directives = lookup("RUST_LOG").filter(|directives| !directives.trim().is_empty());
    let wished = directives.and_then(|directives| Targets::from_str(&directives).ok());
    match (lambda_level, wished) {
        (Some(level), _) => Targets::new().with_default(level),
        (None, Some(targets)) if targets.default_level().is_some() => targets,
        (None, targets) => targets.unwrap_or_default().with_default(LevelFilter::INFO),
    }
}

/// Lambda has the levels of `tracing`, and FATAL.
fn level_of(name: &str) -> Option<LevelFilter> {
    if name.eq_ignore_ascii_case("fatal") { Some(LevelFilter::ERROR) } else { LevelFilter::from_str(name).ok() }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn filter_for(level: Option<&str>, directives: Option<&str>) -> String {
        let lookup = |name: &str| match name {
            "AWS_LAMBDA_LOG_LEVEL" => level.map(str::to_owned),
            "RUST_LOG" => directives.map(str::to_owned),
            _ => None,
        };
        filter(&lookup).to_string()
    }

    #[test]
    fn the_log_level_of_lambda_has_priority() {
        assert_eq!(filter_for(Some("WARN"), Some("debug")), "warn");
        assert_eq!(filter_for(Some("FATAL"), None), "error");
        assert_eq!(filter_for(Some("nonsense"), None), "info");
        assert_eq!(filter_for(None, Some("shared=debug,warn")), "shared=debug,warn");
        assert_eq!(filter_for(None, Some("shared=debug")), "shared=debug,info");
        assert_eq!(filter_for(None, Some("")), "info");
        assert_eq!(filter_for(None, None), "info");
    }

    #[test]
    fn logs_are_json_unless_text_is_requested() {
        assert!(wants_text(&|_: &str| Some("Text".to_owned())));
        assert!(!wants_text(&|_: &str| Some("JSON".to_owned())));
        assert!(!wants_text(&|_: &str| None));
    }
}
