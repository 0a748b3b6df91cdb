//! Cold start of `notify`.

use adapters::config::NotifyConfig;
use adapters::function::{serve, start};
use notify::{Notifier, SANDBOXES, SystemClock};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), lambda_runtime::Error> {
    let notifier = start(NotifyConfig::from, |config| Notifier::one_of(SANDBOXES, config, SystemClock))?;
    serve(|event, stop_at| notify::handle(&notifier, event, stop_at)).await
}
