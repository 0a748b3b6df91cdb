//! Cold start of `notify`.

use adapters::config::NotifyConfig;
use adapters::function::Function;
use notify::{Notifier, SANDBOXES, SystemClock};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), lambda_runtime::Error> {
    let function = Function::new(NotifyConfig::of_function, |config| Notifier::one_of(SANDBOXES, config, SystemClock));
    function.serve(async |notifier, event, stop_at| notify::handle(notifier, event, stop_at).await).await
}
