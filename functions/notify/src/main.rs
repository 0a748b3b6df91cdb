//! Cold start of `notify`.

use adapters::config::NotifyConfig;
use adapters::telemetry;
use lambda_runtime::{Error, LambdaEvent, service_fn};
use notify::{Notifier, SANDBOXES, SystemClock};
use pipeline::deadline;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Error> {
    telemetry::init();
    let notifier = NotifyConfig::from_environment().map_err(|why| why.to_string());
    let notifier = notifier.and_then(|config| Notifier::one_of(SANDBOXES, config, SystemClock));
    let notifier = &notifier.inspect_err(|why| telemetry::start_refused(why))?;
    let serve = async |event: LambdaEvent<serde_json::Value>| {
        let answer = notify::handle(notifier, event.payload, deadline::stop_at(event.context.deadline)).await;
        telemetry::flush();
        answer
    };
    lambda_runtime::run(service_fn(serve)).await
}
