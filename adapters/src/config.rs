//! The environment. Nothing else in Muster reads it.
//!
//! Each function has its own set of variables. One error names all that are missing or malformed.

mod callers;
mod forge;
mod members;
mod migrate;
mod notify;
mod reading;
mod sign_in;
mod values;

use api::caller::Stack;
use shared::Tls;
use shared::hot_row::Merging;

use crate::forge::ForgeKind;
pub use callers::{CallersConfig, Issuer};
pub use members::{MemberClaims, has_claim};
pub use migrate::{Addresses, MigrateConfig, secret_of};
pub use notify::{Form, NotifyConfig, OTHER_EVENTS, USUAL_EVENTS};
use reading::{MR_STATUS_QUEUE, Reading};
pub use sign_in::{ClaimNames, Provider, SignIn, claim};
pub use values::{OperatorRule, Secret, SecretKey, Stage};

/// Looks up the value of a variable: in the environment, or in a table of a test.
pub type Lookup<'a> = dyn Fn(&str) -> Option<String> + 'a;

/// All problems in a function's variables, one sentence each.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the function cannot start, because its environment variables are wrong: {}", .problems.join("; "))]
pub struct ConfigError {
    pub problems: Vec<String>,
}

/// Database address and TLS verification.
#[derive(Debug, Clone)]
pub struct DatabaseConfig {
    /// `DATABASE_URL`: `mysql://user:password@host:port/database`.
    pub url: Secret,
    /// `DATABASE_SECRET`: `SECRET#KEY`, from which the address is read again when the server refuses the password.
    /// IAM authentication would be another source here.
    pub secret: Option<SecretKey>,
    /// TLS is required unless the stage is local: then the URL decides. `DATABASE_CA` adds authorities to the public ones.
    pub tls: Tls,
    /// `SANDBOXES`: number of sandboxes that hold a connection, as a sum such as `20+2+2`; without it there is no limit.
    pub sandboxes: Option<u32>,
}

/// Variables of `admit`.
#[derive(Debug, Clone)]
pub struct AdmitConfig {
    pub database: DatabaseConfig,
    /// `STAGE`: `local` or `prod`.
    pub stage: Stage,
    pub callers: CallersConfig,
    /// `STACK_NAME` and `API_ID`. `None`: this is no stack on AWS.
    pub stack: Option<Stack>,
    /// `FORGE_URL` or `GITLAB_URL`. `admit` never calls the forge, but a command compares its remotes with this address.
    pub forge_url: Option<String>,
    /// `COMMAND_URL`. Only its route checks it, so that a mistake here does not stop the API.
    pub command_url: Option<String>,
    /// `STRICT_TARGETS`: `true` refuses requests for a target that no operator has set up.
    pub strict_targets: bool,
    /// `HOT_ROW_MODE`, `HOT_ROW_GROUP_MAX` and `HOT_ROW_WAITING_MAX`: how one process merges grants of one target.
    pub merging: Merging,
    /// `CLAIM_ROUND_FUNCTION`: name of the function that is invoked for a partition with a free slot; without it requests wait
    /// for the schedule.
    pub claim_round_function: Option<String>,
    /// `MR_STATUS_QUEUE_URL`: by this queue, `settle` notes the head for a new change; without it, only a round or the sweep does.
    pub hints_queue_url: Option<String>,
    /// Where users of the page and of `muster login` sign in.
    pub sign_in: Option<SignIn>,
    /// `AWS_LAMBDA_MAX_CONCURRENCY`, which Lambda sets if one process serves several requests at once.
    pub concurrency: usize,
}

/// Variables of `webhook`.
#[derive(Debug, Clone)]
pub struct WebhookConfig {
    /// `FORGE`: `gitlab` (the default), `gitea` or `github`.
    pub forge: ForgeKind,
    /// `WEBHOOK_TOKEN`: one secret, or two with a comma between them while they are rotated.
    pub tokens: Vec<Secret>,
    /// `MR_STATUS_QUEUE_URL`.
    pub mr_status_queue_url: String,
}

/// Variables of `claim-round`, `settle` and `sweep`, and most of those of `ops`: the functions that perform effects.
#[derive(Debug, Clone)]
pub struct RunnerConfig {
    pub database: DatabaseConfig,
    /// `STAGE`: `local` or `prod`.
    pub stage: Stage,
    /// `FORGE`: `gitlab` (the default), `gitea` or `github`.
    pub forge: ForgeKind,
    /// `FORGE_URL` or `GITLAB_URL`: root of the forge.
    pub forge_url: String,
    /// `FORGE_TOKEN` or `GITLAB_TOKEN`. With `FORGE_APP_ID`, it is the App's private key.
    pub forge_token: Secret,
    /// `FORGE_APP_ID`: the GitHub App as which Muster signs in.
    pub forge_app_id: Option<String>,
    /// `EVENTS_QUEUE_URL`.
    pub events_queue_url: String,
    /// `NOTICES_QUEUE_URL`: the queue that `notify` reads; without it, people get no messages.
    pub notices_queue_url: Option<String>,
    /// `PROGRAM_QUEUE_URL`: the queue with the events for `EVENTS_URL`.
    pub program_queue_url: Option<String>,
    /// `CLAIM_ROUND_FUNCTION`: name of the function that a follow-up round invokes.
    pub claim_round_function: String,
    /// `MR_STATUS_QUEUE_URL`: the queue for reminders to check a merge request after it was opened; without it, no reminders are sent.
    pub reminders_queue_url: Option<String>,
}

/// Variables of a function that `muster` invokes with AWS credentials: `claim-round` and `ops`.
#[derive(Debug, Clone)]
pub struct Invoked<C> {
    pub config: C,
    /// `API_ID`: the API of this stack.
    pub api_id: Option<String>,
}

/// Variables of `orders`.
#[derive(Debug, Clone)]
pub struct OrdersConfig {
    pub ops: OpsConfig,
    pub callers: CallersConfig,
}

/// Variables that `ops` and `orders` share.
#[derive(Debug, Clone)]
pub struct OpsConfig {
    pub runner: RunnerConfig,
    /// `MR_STATUS_QUEUE_URL`: the queue that the action `doctor` examines.
    pub mr_status_queue_url: String,
    /// From `JWT_ISSUER`, `OPERATOR_CLAIM` and `OPERATOR_VALUE`. `None`: people do not sign in.
    pub provider: Option<Provider>,
}

impl AdmitConfig {
    /// # Errors
    /// Names every variable that is missing or malformed.
    pub fn from(lookup: &Lookup<'_>) -> Result<Self, ConfigError> {
        Reading::all(lookup, |reading| {
            let stage = reading.stage();
            let database = reading.database(stage);
            let callers = reading.callers(stage);
            Self {
                stage,
                database,
                stack: reading.stack(callers.mode),
                callers,
                forge_url: reading.shown_forge_url(),
                command_url: reading.optional("COMMAND_URL"),
                strict_targets: reading.switch("STRICT_TARGETS"),
                merging: reading.merging(),
                sign_in: reading.sign_in(),
                concurrency: reading.number("AWS_LAMBDA_MAX_CONCURRENCY", 1, 1..=10_000),
                claim_round_function: reading.optional("CLAIM_ROUND_FUNCTION"),
                hints_queue_url: reading.queue_url_or_none("MR_STATUS_QUEUE_URL", MR_STATUS_QUEUE),
            }
        })
    }
}

impl WebhookConfig {
    /// # Errors
    /// Names every variable that is missing or malformed.
    pub fn from(lookup: &Lookup<'_>) -> Result<Self, ConfigError> {
        Reading::all(lookup, |reading| Self {
            forge: reading.forge(),
            tokens: reading.webhook_tokens(),
            mr_status_queue_url: reading.mr_status_queue_url(),
        })
    }
}

impl RunnerConfig {
    /// # Errors
    /// Names every variable that is missing or malformed.
    pub fn from(lookup: &Lookup<'_>) -> Result<Self, ConfigError> {
        Reading::all(lookup, Self::read)
    }

    /// The variables of `claim-round`.
    ///
    /// # Errors
    /// Names every variable that is missing or malformed.
    pub fn invoked(lookup: &Lookup<'_>) -> Result<Invoked<Self>, ConfigError> {
        Reading::all(lookup, |reading| Invoked { config: Self::read(reading), api_id: reading.optional("API_ID") })
    }

    fn read(reading: &mut Reading<'_>) -> Self {
        let stage = reading.stage();
        let database = reading.database(stage);
        let forge = reading.forge();
        let forge_url = reading.forge_url(forge);
        let forge_app_id = reading.forge_app_id(forge);
        Self {
            stage,
            database,
            forge,
            forge_url,
            forge_token: if forge_app_id.is_some() { reading.app_key() } else { reading.forge_token(forge) },
            forge_app_id,
            events_queue_url: reading.url("EVENTS_QUEUE_URL", "the address of the SQS queue events"),
            notices_queue_url: reading.queue_url_or_none("NOTICES_QUEUE_URL", "the address of the SQS queue notices"),
            program_queue_url: reading.queue_url_or_none("PROGRAM_QUEUE_URL", "the address of the SQS queue program"),
            claim_round_function: reading.text("CLAIM_ROUND_FUNCTION", "the name of the function claim-round"),
            reminders_queue_url: reading.queue_url_or_none("MR_STATUS_QUEUE_URL", MR_STATUS_QUEUE),
        }
    }
}

impl OpsConfig {
    /// # Errors
    /// Names every variable that is missing or malformed.
    pub fn from(lookup: &Lookup<'_>) -> Result<Self, ConfigError> {
        Reading::all(lookup, Self::read)
    }

    /// The variables of `ops`.
    ///
    /// # Errors
    /// Names every variable that is missing or malformed.
    pub fn invoked(lookup: &Lookup<'_>) -> Result<Invoked<Self>, ConfigError> {
        Reading::all(lookup, |reading| Invoked { config: Self::read(reading), api_id: reading.optional("API_ID") })
    }

    fn read(reading: &mut Reading<'_>) -> Self {
        let runner = RunnerConfig::read(reading);
        let mr_status_queue_url = reading.mr_status_queue_url();
        let operators = reading.operators();
        let members = reading.member_claims();
        let provider = reading.optional("JWT_ISSUER").map(|issuer| Provider::new(&issuer, &runner, operators.as_ref(), &members));
        Self { runner, mr_status_queue_url, provider }
    }
}

impl OrdersConfig {
    /// # Errors
    /// Names every variable that is missing or malformed.
    pub fn from(lookup: &Lookup<'_>) -> Result<Self, ConfigError> {
        Reading::all(lookup, |reading| {
            let ops = OpsConfig::read(reading);
            Self { callers: reading.callers(ops.runner.stage), ops }
        })
    }
}

/// Reads settings in TOML, within the limits of all files.
///
/// # Errors
/// What is wrong. It does not repeat a line, which may contain a secret.
pub fn from_toml<T: serde::de::DeserializeOwned>(text: &str) -> Result<T, String> {
    edits::settings(text, edits::Format::Toml).map_err(|why| why.to_string())?;
    toml::from_str(text).map_err(|why| {
        let line = why.span().map(|span| format!("line {}: ", text[..span.start].matches('\n').count() + 1));
        line.unwrap_or_default() + why.message()
    })
}

/// The value of a variable. Invalid Unicode is replaced, so that the checks find the variable set and wrong.
#[expect(clippy::disallowed_methods, reason = "this is the place that the lint names")]
pub(crate) fn variable(name: &str) -> Option<String> {
    std::env::var_os(name).map(|value| value.to_string_lossy().into_owned())
}

#[cfg(test)]
mod tests;
