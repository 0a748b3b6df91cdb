//! The cold start and the invocations of a function on Lambda.

use std::time::Instant;

use lambda_runtime::{Error, LambdaEvent, run, service_fn};
use pipeline::deadline::stop_at;
use serde::Serialize;
use serde_json::Value;

use crate::config::{ConfigError, Lookup, variable};
use crate::telemetry;

/// Starts logging, reads the environment, and builds the state that all invocations share.
///
/// # Errors
/// Why the function cannot start. It is also logged.
pub fn start<C, S>(read: fn(&Lookup<'_>) -> Result<C, ConfigError>, build: impl FnOnce(C) -> Result<S, String>) -> Result<S, String> {
    telemetry::init(None);
    read(&variable).map_err(|why| why.to_string()).and_then(build).inspect_err(|why| telemetry::start_refused(why))
}

/// Calls `handle` with each event, and with the moment after which it must begin no new work.
///
/// # Errors
/// If the connection to Lambda fails.
pub async fn serve<T: Serialize, F: Future<Output = Result<T, Error>>>(handle: impl Fn(Value, Instant) -> F) -> Result<(), Error> {
    run(service_fn(|event: LambdaEvent<Value>| with_metrics(handle(event.payload, stop_at(event.context.deadline))))).await
}

/// Writes the metrics of an invocation before its answer is sent.
pub async fn with_metrics<T>(invocation: impl Future<Output = T>) -> T {
    let answer = invocation.await;
    telemetry::flush();
    answer
}
