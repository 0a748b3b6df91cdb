//! Invokes a function of a stack with an operator's order. AWS checks the rights, and nothing verifies the operator's name.

use reqwest::{Method, Request, StatusCode, Url};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::Client;
use super::failure::{Failure, Kind};
use super::retry::{FIRST_PAUSE, PATIENCE};
use super::version::OLDEST_SERVER;

/// The functions of one deployed stack.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Functions {
    /// Name of the stack, with which the names of its functions begin. It is never guessed.
    pub stack: Option<String>,
    /// The API of the stack. The functions of another stack refuse an order with it.
    pub api_id: Option<String>,
    /// Lambda's endpoint, without a slash at the end.
    pub endpoint: String,
    /// Name of the operator in the audit.
    pub actor: String,
}

/// The members by which Lambda or a function reports an error.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Errors {
    /// Lambda has refused the invocation.
    #[serde(alias = "Message")]
    message: Option<String>,
    /// The function has failed.
    #[serde(rename = "errorMessage")]
    error_message: Option<String>,
    /// The mistakes in the event.
    problems: Vec<String>,
}

/// The member of the answer of `claim-round` that `POST /ops` passes on.
#[derive(Default, Deserialize)]
struct Rounds {
    rounds: Value,
}

impl Client {
    /// Returns what `POST /ops` would answer.
    pub(super) async fn invoke(&self, functions: &Functions, mut event: Map<String, Value>) -> Result<Value, Failure> {
        event.extend(functions.api_id.as_ref().map(|id| ("api_id".to_owned(), json!(id))));
        let action = event.remove("action");
        if action != Some(json!("round")) {
            event.extend(action.map(|action| ("action".to_owned(), action)));
            event.insert("actor".to_owned(), json!(functions.actor));
            return self.answer_of(functions, "ops", &Value::Object(event)).await;
        }
        event.insert("requested_by".to_owned(), json!(functions.actor));
        let answer = self.answer_of(functions, "claim-round", &Value::Object(event)).await?;
        Ok(json!({ "action": "round", "outcome": "done", "rounds": Rounds::deserialize(answer).unwrap_or_default().rounds }))
    }

    async fn answer_of(&self, functions: &Functions, name: &str, event: &Value) -> Result<Value, Failure> {
        let Some(stack) = &functions.stack else {
            let unknown = format!("nothing was done, because {} does not say to which stack it belongs", self.profile.url);
            let next = format!("Check the address, and that the stack has {OLDEST_SERVER} or later.");
            return Err(Failure::new(Kind::Usage, unknown).then(&next));
        };
        let function = format!("{stack}-{name}");
        let url = format!("{}/2015-03-31/functions/{function}/invocations", functions.endpoint);
        let address = Url::parse(&url).map_err(|_| Failure::new(Kind::Usage, format!("{url} is not a valid address")))?;
        let mut pause = FIRST_PAUSE;
        let sent = loop {
            let mut request = Request::new(Method::POST, address.clone());
            *request.body_mut() = Some(event.to_string().into());
            if let Some(signer) = &self.profile.signer {
                signer.sign("lambda", &mut request).await?;
            }
            let sent = self.http.execute(request).await.map_err(|why| self.unreachable(&functions.endpoint, &why))?;
            // All sandboxes are busy, and nothing was done.
            if sent.status() != StatusCode::TOO_MANY_REQUESTS || pause > PATIENCE {
                break sent;
            }
            tokio::time::sleep(pause).await;
            pause *= 2;
        };
        let status = sent.status();
        let has_failed = sent.headers().contains_key("x-amz-function-error");
        let text = sent.text().await.map_err(|why| self.unreachable(&functions.endpoint, &why))?;
        let answer: Value = serde_json::from_str(&text).unwrap_or_default();
        let errors = Errors::deserialize(&answer).unwrap_or_default();
        if !status.is_success() {
            let kind = match status.as_u16() {
                401 | 403 => Kind::SignIn,
                404 => Kind::NotFound,
                _ => Kind::Unavailable,
            };
            let why = errors.message.unwrap_or(text);
            return Err(Failure::new(kind, format!("the function {function} could not be invoked ({status}): {why}")));
        }
        if has_failed {
            return Err(Failure::new(
                Kind::Unavailable,
                format!("the function {function} failed: {}", errors.error_message.unwrap_or(text)),
            ));
        }
        if !errors.problems.is_empty() {
            let refusal = Failure::new(Kind::Usage, format!("nothing was done: {}", errors.problems.join("; "))).with(answer);
            return Err(self.or_too_old(refusal).await);
        }
        Ok(answer)
    }
}
