//! Operators' actions on a stack without a server route for them: the command invokes the functions, and AWS checks the rights.

use reqwest::{Method, Request, Url};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::Client;
use super::failure::{Failure, Kind};

/// The functions of one deployed stack.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Functions {
    /// Name of the stack, with which the names of its functions begin.
    pub stack: String,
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
    /// Returns what `POST /ops` of `muster serve` would answer.
    pub(super) async fn invoke(&self, functions: &Functions, mut event: Map<String, Value>) -> Result<Value, Failure> {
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
        let function = format!("{}-{name}", functions.stack);
        let url = format!("{}/2015-03-31/functions/{function}/invocations", functions.endpoint);
        let address = Url::parse(&url).map_err(|_| Failure::new(Kind::Usage, format!("{url} is not a valid address")))?;
        let mut request = Request::new(Method::POST, address);
        *request.body_mut() = Some(event.to_string().into());
        if let Some(signer) = &self.profile.signer {
            signer.sign("lambda", &mut request).await?;
        }
        let sent = self.http.execute(request).await.map_err(|why| self.unreachable(&functions.endpoint, &why))?;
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
            return Err(Failure::new(Kind::Usage, format!("nothing was done: {}", errors.problems.join("; "))).with(answer));
        }
        Ok(answer)
    }
}
