//! Cold start of `notify`.

use adapters::config::NotifyConfig;
use adapters::function::Function;
use adapters::queue::Queue;
use notify::{Notifier, SANDBOXES, SystemClock};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), lambda_runtime::Error> {
    let function = Function::new(NotifyConfig::of_function, |config| {
        let source = config.source_queue.as_ref().map(Queue::connect);
        Ok((Notifier::one_of(SANDBOXES, config, SystemClock)?, source))
    });
    function.serve(async |(notifier, source), event, stop_at| notify::handle(notifier, source.as_ref(), event, stop_at).await).await
}
