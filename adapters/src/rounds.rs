//! Invokes `claim-round` without waiting for it.

use std::time::Duration;

use aws_config::timeout::TimeoutConfig;
use aws_sdk_lambda::Client;
use aws_sdk_lambda::primitives::Blob;
use aws_sdk_lambda::types::InvocationType;
use model::ids::PartitionKey;
pub use pipeline::rounds::{asked_event, follow_up_event};
use serde_json::Value;
use tokio::sync::{OnceCell, mpsc};

use crate::aws;
use crate::queue::{Queue, causes};

const CONNECT_LIMIT: Duration = Duration::from_secs(2);
const OPERATION_LIMIT: Duration = Duration::from_secs(10);

/// An admission waits no longer than this for the start of the round that it asked for.
const ASKING_LIMIT: Duration = Duration::from_millis(500);

/// Starts rounds. Nothing is connected before the first use.
pub struct Rounds {
    function: String,
    client: OnceCell<Client>,
    /// Set if rounds run in this process.
    within: Option<mpsc::Sender<PartitionKey>>,
    /// The queue `mr-status`.
    hints: Option<Queue>,
}

impl Rounds {
    /// The function `claim-round`, by its name.
    pub fn new(function: impl Into<String>) -> Self {
        Self { function: function.into(), client: OnceCell::new(), within: None, hints: None }
    }

    /// The same, also asking `settle` to note the head for new changes. All sandboxes of `claim-round` can be busy for many seconds.
    #[must_use]
    pub fn noting_by(self, hints: Option<Queue>) -> Self {
        Self { hints, ..self }
    }

    async fn ask_for_note(&self, partition: &PartitionKey) {
        let Some(hints) = &self.hints else { return };
        match tokio::time::timeout(ASKING_LIMIT, hints.send(pipeline::outbound::admitted(partition))).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => tracing::warn!(event = "head_not_noted", %partition, %error),
            Err(_) => tracing::warn!(event = "head_not_noted", %partition, error = "the queue did not answer in time"),
        }
    }

    /// Rounds that run in this process.
    pub fn within(runner: mpsc::Sender<PartitionKey>) -> Self {
        Self { within: Some(runner), ..Self::new("within this process") }
    }

    async fn client(&self) -> &Client {
        let building = async || {
            let limits = TimeoutConfig::builder().connect_timeout(CONNECT_LIMIT).operation_timeout(OPERATION_LIMIT).build();
            Client::from_conf(aws_sdk_lambda::config::Builder::from(&aws::config().await).timeout_config(limits).build())
        };
        self.client.get_or_init(building).await
    }

    /// Starts a round of a partition with a free slot. If the call is lost, the schedule starts the next round.
    pub async fn ask(&self, partition: &PartitionKey) {
        let started = match &self.within {
            Some(runner) => {
                runner.try_send(partition.clone()).map_err(|_| "the server is stopping, or too many rounds wait to start".to_owned())
            }
            None => {
                let event = asked_event(partition);
                let (started, ()) = tokio::join!(tokio::time::timeout(ASKING_LIMIT, self.start(&event)), self.ask_for_note(partition));
                started.unwrap_or_else(|_| Err(format!("there was no answer within {} ms", ASKING_LIMIT.as_millis())))
            }
        };
        if let Err(error) = started {
            tracing::warn!(event = "round_not_started", %partition, error);
        }
    }

    /// # Errors
    /// A sentence that says why the function may not have been invoked.
    pub async fn start(&self, event: &Value) -> Result<(), String> {
        let call = self.client().await.invoke().function_name(&self.function).invocation_type(InvocationType::Event);
        let answer = call.payload(Blob::new(event.to_string().into_bytes())).send().await;
        let explain = |error| format!("the function {} could not be invoked ({}); Muster tries again", self.function, causes(&error));
        answer.map(drop).map_err(explain)
    }
}
