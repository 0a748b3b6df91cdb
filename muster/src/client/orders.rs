//! Chooses the way of an operator's order.
//!
//! An order goes to `POST /ops`, which verifies the operator's name. A stack in the mode `iam` or `jwt` can also have operators who have
//! only AWS rights. If the API does not accept them, the command invokes the function.

use api::caller::{Me, SignInMode};
use api::values::{NoValue, RefusedValue};
use model::rules::rights::Act;
use orders::{ORDERS_PATH, READS_PATH};
use reqwest::Method;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::failure::{Failure, Kind};
use super::functions::Functions;
use super::retry::is_throttled;
use super::{Answer, Call, Client};

/// The members that the answer to each order has.
#[derive(Default, Deserialize)]
struct Outcome {
    outcome: String,
    reason: Option<String>,
}

impl Client {
    /// A client that sends all orders to the functions of this stack. A new stack has no operator who could sign in.
    ///
    /// # Errors
    /// If the AWS configuration is wrong.
    pub async fn invoking(mut self, stack: &str, api_id: &str, region: &str) -> Result<Self, Failure> {
        self.profile.invoke_always(stack, api_id, region).await?;
        Ok(self)
    }

    /// Whether AWS rights can make the caller an operator.
    pub async fn invokes_functions(&self) -> bool {
        self.profile.functions.is_some() && self.profile.takes_only_tokens().await != Ok(true)
    }

    /// As [`Self::order`], with the order and the answer in their types.
    ///
    /// # Errors
    /// Also if the answer has another form.
    pub async fn read_order<T: DeserializeOwned>(&self, order: &impl Serialize) -> Result<Answer<T>, Failure> {
        self.typed(self.order(serde_json::from_value(json!(order)).unwrap_or_default()).await?).await
    }

    /// Sends an operator's order, as `POST /ops` takes it.
    ///
    /// # Errors
    /// The problem, or the reason for a refusal.
    pub async fn order(&self, mut event: Map<String, Value>) -> Result<Value, Failure> {
        let Some(functions) = &self.profile.functions else { return self.order_by_api(&event).await };
        if functions.api_id.is_some() {
            return unless_refused(self.invoke(functions, event).await?);
        }
        let refusal = match self.order_by_api(&event).await {
            Err(failure) if needs_aws_rights(&failure) => failure,
            // The API cannot check a caller if a table or a right is missing, and `doctor` must report that.
            Err(failure) if failure.kind() == Kind::Unavailable && event.get("action") == Some(&json!("doctor")) => failure,
            answer => return answer,
        };
        let for_api = |api_id: &str| Functions { api_id: Some(api_id.to_owned()), ..functions.clone() };
        let invoked = match (self.profile.stack().await, self.profile.api_id()) {
            (Ok(Some(stack)), _) if stack.callers_sign_in_with == SignInMode::Tokens => return Err(refusal),
            (Ok(Some(stack)), _) => {
                // With the person, the function can refuse an order that operators may not give for themselves.
                if refusal.name() == "not-an-operator"
                    && event.get("action") != Some(&json!("round"))
                    && let Ok(me) = self.read::<Me>(Call::get("/me")).await
                {
                    event.insert("actor_person".to_owned(), json!(me.typed.person));
                }
                self.invoke(&Functions { stack: Some(stack.name.clone()), ..for_api(&stack.api_id) }, event).await
            }
            // The functions refuse the order unless this is their API.
            (Ok(None), api_id) => self.invoke(&for_api(api_id.unwrap_or(&self.profile.url)), event).await,
            (Err(_), Some(api_id)) if functions.stack.is_some() => self.invoke(&for_api(api_id), event).await,
            (Err(failure), _) => return Err(failure),
        };
        match invoked {
            Err(failure) if failure.kind() != Kind::SignIn || failure == refusal => Err(failure),
            // The rules have given the reason. A job that reads a value must not be told to get the rights of an operator.
            Err(_) if is_forbidden_value(&refusal) => Err(refusal),
            Err(failure) if refusal.kind() == Kind::SignIn => Err(refusal.then(&format!("Without the API: {}", failure.message()))),
            answer => unless_refused(answer?),
        }
    }

    /// As [`Self::order`], but it never invokes a function.
    ///
    /// # Errors
    /// The problem, or the reason for a refusal.
    pub async fn order_by_api(&self, order: &impl Serialize) -> Result<Value, Failure> {
        let body = json!(order);
        let post = |path: &'static str| self.call(Call { method: Method::POST, body: Some(&body), ..Call::get(path) });
        if body.get("action").and_then(Value::as_str).map(Act::of_action) == Some(Act::ReadValue) {
            match post(READS_PATH).await {
                Err(failure) if failure.is_denied_by_gateway() => {}
                answer => return unless_refused(answer?),
            }
        }
        unless_refused(post(ORDERS_PATH).await?)
    }
}

fn unless_refused(answer: Value) -> Result<Value, Failure> {
    let Outcome { outcome, reason } = Outcome::deserialize(&answer).unwrap_or_default();
    if outcome == "refused" {
        return Err(Failure::new(Kind::No, reason.as_deref().unwrap_or("the order was refused")).with(answer));
    }
    Ok(answer)
}

/// Whether the API has done nothing, because it does not know the caller as an operator, or did not get the order.
/// Other refusals are final. For example, a person who is locked out must not get past that by AWS rights.
fn needs_aws_rights(failure: &Failure) -> bool {
    match failure.name() {
        "not-an-operator" => true,
        "" => {
            matches!(failure.kind(), Kind::SignIn | Kind::NotFound)
                || failure.is_unsent
                || is_throttled(&failure.to_json())
                || is_forbidden_value(failure)
        }
        _ => false,
    }
}

fn is_forbidden_value(failure: &Failure) -> bool {
    RefusedValue::deserialize(failure.to_json()).is_ok_and(|refused| refused.code == NoValue::Forbidden)
}
