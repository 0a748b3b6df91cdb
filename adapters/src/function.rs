//! The state and the invocations of a function on Lambda.
//!
//! Every viewer of an AWS account can read the variables of its functions. So a variable only names a secret, and the function fetches it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::try_join_all;
use http::Response;
use lambda_runtime::{Error, LambdaEvent, run, service_fn};
use pipeline::deadline::stop_at;
use serde::Serialize;
use serde_json::Value;
use tokio::sync::Mutex;

use crate::config::{ConfigError, Lookup, variable};
use crate::problem::ProblemType;
use crate::secret::{self, NotAvailable};
use crate::telemetry;

/// Each setting that is secret, and the variable that names its place in Secrets Manager.
pub const SECRETS: [(&str, &str); 6] = [
    ("DATABASE_URL", "DATABASE_SECRET"),
    ("FORGE_TOKEN", "FORGE_TOKEN_SECRET"),
    ("WEBHOOK_TOKEN", "WEBHOOK_TOKEN_SECRET"),
    ("NOTIFY_URL", "NOTIFY_URL_SECRET"),
    ("EVENTS_SIGNING_KEY", "EVENTS_SIGNING_KEY_SECRET"),
    ("CALLERS", "CALLERS_SECRET"),
];
/// A function uses a changed secret after this time at the latest.
const SECRETS_KEPT_FOR: Duration = Duration::from_secs(60);
/// `admit` has 2 s beyond the time for its work.
const RENEWAL_LIMIT: Duration = Duration::from_millis(1_500);
const UNAVAILABLE: ProblemType = ProblemType { status: 503, name: "unavailable", title: "The function cannot start" };
const RETRY_S: u32 = 60;
/// The command waits at most 30 s, so it can try several times.
const RETRY_SOON_S: u32 = 2;

/// The fetched values, by the names of their settings.
type Secrets = BTreeMap<&'static str, String>;

/// Builds the state `S`, which all invocations share, from the configuration `C`.
pub struct Function<C, S> {
    read: fn(&Lookup<'_>) -> Result<C, ConfigError>,
    build: fn(C) -> Result<S, String>,
    built: Mutex<Option<Built<S>>>,
}

struct Built<S> {
    state: Arc<S>,
    secrets: Secrets,
    fetched_at: Instant,
}

impl<C, S> Function<C, S> {
    /// Starts logging. The first invocation builds the state, so that its caller gets the error if that fails.
    pub fn new(read: fn(&Lookup<'_>) -> Result<C, ConfigError>, build: fn(C) -> Result<S, String>) -> Self {
        telemetry::init(None);
        Self { read, build, built: Mutex::default() }
    }

    /// The state for one invocation.
    ///
    /// # Errors
    /// Why the function cannot work. It is also logged, and the next invocation tries again.
    pub async fn state(&self) -> Result<Arc<S>, NotAvailable> {
        self.state_at(Instant::now(), fetch_secrets()).await.map_err(|mut why| {
            if !is_in_stack() {
                let advice = "To run the functions on this machine with a database and a forge, use `make watch`";
                why = NotAvailable::Wrong(format!("{why}. {advice}"));
            }
            telemetry::start_refused(&why.to_string());
            why
        })
    }

    async fn state_at(&self, now: Instant, fetch: impl Future<Output = Result<Secrets, NotAvailable>>) -> Result<Arc<S>, NotAvailable> {
        let mut built = self.built.lock().await;
        if let Some(built) = &*built
            && now < built.fetched_at + SECRETS_KEPT_FOR
        {
            return Ok(Arc::clone(&built.state));
        }
        let fetched = if built.is_some() {
            let too_late = |_| Err(NotAvailable::NoAnswer("Secrets Manager did not answer in time".to_owned()));
            tokio::time::timeout(RENEWAL_LIMIT, fetch).await.unwrap_or_else(too_late)
        } else {
            fetch.await
        };
        let (state, secrets) = match (fetched, built.take()) {
            (Ok(secrets), Some(old)) if secrets == old.secrets => (old.state, secrets),
            (Ok(secrets), _) => (Arc::new(self.build_with(&secrets).map_err(NotAvailable::Wrong)?), secrets),
            // An outage of Secrets Manager must not stop a function that works.
            (Err(error), Some(old)) => {
                tracing::warn!(event = "secrets_not_renewed", %error);
                (old.state, old.secrets)
            }
            (Err(error), None) => return Err(error),
        };
        *built = Some(Built { state: Arc::clone(&state), secrets, fetched_at: now });
        Ok(state)
    }

    fn build_with(&self, secrets: &Secrets) -> Result<S, String> {
        let lookup = |name: &str| secrets.get(name).cloned().or_else(|| variable(name));
        (self.build)((self.read)(&lookup).map_err(|why| why.to_string())?)
    }

    /// Calls `handle` with the state, each event, and the moment after which it must begin no new work.
    ///
    /// # Errors
    /// If the connection to Lambda fails.
    pub async fn serve<T: Serialize>(&self, handle: impl AsyncFn(&S, Value, Instant) -> Result<T, Error>) -> Result<(), Error> {
        let invoke = async |event: LambdaEvent<Value>| {
            let state = self.state().await.map_err(|why| why.to_string())?;
            handle(&state, event.payload, stop_at(event.context.deadline)).await
        };
        run(service_fn(|event| with_metrics(invoke(event)))).await
    }
}

fn given(name: &str) -> Option<String> {
    variable(name).filter(|value| !value.trim().is_empty())
}

/// The template gives this variable to each function.
fn is_in_stack() -> bool {
    given(telemetry::NAMESPACE).is_some()
}

/// A setting that has its own variable is not fetched.
async fn fetch_secrets() -> Result<Secrets, NotAvailable> {
    let mut reads = Vec::new();
    for (setting, place) in SECRETS {
        if let (None, Some(reference)) = (given(setting), given(place)) {
            reads.push(async move { secret::read(&reference).await.map(|value| (setting, value)) });
        }
    }
    Ok(try_join_all(reads).await?.into_iter().collect())
}

/// The HTTP answer of a function without a state. The caller is not known, so it does not get the cause.
///
/// # Errors
/// The cause, if the function runs on a developer's machine.
pub fn cannot_start(why: &NotAvailable) -> Result<Response<String>, Error> {
    if !is_in_stack() {
        return Err(why.to_string().into());
    }
    Ok(answer_without_state(why))
}

fn answer_without_state(why: &NotAvailable) -> Response<String> {
    let (cause, pause_s) = match why {
        NotAvailable::NoAnswer(_) => ("Secrets Manager did not answer in time; try again; if that lasts,", RETRY_SOON_S),
        NotAvailable::Wrong(_) => {
            ("a setting or a secret of the stack is missing or wrong; a new stack needs `muster setup --stack NAME`; otherwise", RETRY_S)
        }
    };
    let problem = UNAVAILABLE.because(format!("nothing was done, because {cause} ask an operator to search the log for start_refused"));
    problem.retry_after(pause_s).to_response()
}

/// Takes the member `api_id` out of an event. The caller's AWS credentials choose the account, and another account can have a stack of
/// the same name. So `muster` says which API the user has named.
///
/// # Errors
/// The reason to refuse the event: it is meant for another stack.
pub fn check_stack(event: &mut Value, own_api_id: Option<&str>) -> Result<(), String> {
    match event.as_object_mut().and_then(|members| members.remove("api_id")) {
        Some(meant) if meant.as_str() != own_api_id => Err(format!(
            "the order is for the stack with the API {meant}, but it has reached another stack; check the account and the region of your AWS credentials"
        )),
        _ => Ok(()),
    }
}

/// Whether the member of an event is this field as people type it: `dryRun`, `dry-run` and `dryrun` all mean `dry_run`.
pub fn is_spelling_of(member: &str, field: &str) -> bool {
    member.replace(['_', '-'], "").eq_ignore_ascii_case(&field.replace('_', ""))
}

/// Whether these members ask for a dry run, in any spelling.
pub fn asks_for_dry_run(members: &Value) -> bool {
    let mut members = members.as_object().into_iter().flatten();
    members.any(|(name, value)| is_spelling_of(name, "dry_run") && !matches!(value, Value::Null | Value::Bool(false)))
}

/// Writes the metrics of an invocation before its answer is sent.
pub async fn with_metrics<T>(invocation: impl Future<Output = T>) -> T {
    let answer = invocation.await;
    telemetry::flush();
    answer
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Its state is the forge's token, unless that is `wrong`.
    fn function() -> Function<String, String> {
        let build = |token| if token == "wrong" { Err("not usable".to_owned()) } else { Ok(token) };
        Function { read: |lookup| Ok(lookup("FORGE_TOKEN").unwrap_or_default()), build, built: Mutex::default() }
    }

    #[tokio::test]
    async fn a_function_follows_its_secret_and_outlasts_an_outage() {
        let function = function();
        let start = Instant::now();
        for (second, stored, used) in [
            (0, Err("no token yet"), Err("no token yet")),
            (1, Ok("first"), Ok("first")),
            (60, Ok("second"), Ok("first")),
            (61, Ok("second"), Ok("second")),
            (121, Err("no answer"), Ok("second")),
            (181, Ok("wrong"), Err("not usable")),
            (182, Ok("third"), Ok("third")),
        ] {
            let fetch = async {
                stored.map(|token| Secrets::from([("FORGE_TOKEN", token.to_owned())])).map_err(|why| NotAvailable::Wrong(why.to_owned()))
            };
            let state = function.state_at(start + Duration::from_secs(second), fetch).await.map_err(|why| why.to_string());
            assert_eq!(state.as_ref().map(|token| token.as_str()).map_err(String::as_str), used, "after {second} s");
        }
    }

    #[test]
    fn a_slow_secret_asks_for_a_short_pause_and_blames_no_setting() {
        let slow = answer_without_state(&NotAvailable::NoAnswer("the secret admit".to_owned()));
        assert_eq!(slow.status(), 503);
        assert_eq!(slow.headers()["retry-after"], "2");
        assert!(slow.body().contains("did not answer in time") && !slow.body().contains("admit"), "{}", slow.body());

        let wrong = answer_without_state(&NotAvailable::Wrong("the secret admit".to_owned()));
        assert_eq!(wrong.headers()["retry-after"], "60");
        assert!(wrong.body().contains("missing or wrong"), "{}", wrong.body());
    }

    #[tokio::test]
    async fn unchanged_secrets_keep_the_state_and_its_connections() {
        let function = function();
        let at = async |now| function.state_at(now, async { Ok(Secrets::new()) }).await.expect("a state");
        assert!(Arc::ptr_eq(&at(Instant::now()).await, &at(Instant::now() + SECRETS_KEPT_FOR).await));
    }
}
