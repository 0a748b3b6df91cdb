//! Why a command failed, and its exit code.

use api::problems::{Facts, ProblemAnswer};
use serde::Deserialize;
use serde_json::{Value, json};

/// Each kind has its own exit code, which `muster --help` lists.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// Muster's answer is negative: a refusal, a request that ended in another way, or a check with findings.
    No = 1,
    /// The command or the configuration is wrong.
    Usage = 2,
    /// The caller is not signed in, or lacks the right.
    SignIn = 3,
    NotFound = 4,
    /// Muster cannot be reached, or cannot answer now.
    Unavailable = 5,
    /// `--timeout` has passed.
    TimeOver = 6,
    /// Each key of the change has its value or a later one.
    Late = 7,
    /// A key of the change is held.
    Held = 8,
    /// The request is merged, but its check has failed, or has not confirmed it.
    NotApplied = 9,
    /// Ctrl-C has ended the waiting. A shell reports this signal with the same code.
    Interrupted = 130,
}

#[derive(Debug, Clone, PartialEq)]
pub struct Failure {
    kind: Kind,
    message: String,
    /// The server's answer.
    answer: Option<Value>,
    /// The command has already printed its answer.
    is_shown: bool,
    /// No connection could be made, so the server has not got the call.
    pub is_unsent: bool,
}

impl Failure {
    pub fn new(kind: Kind, message: impl Into<String>) -> Self {
        Self { kind, message: message.into(), answer: None, is_shown: false, is_unsent: false }
    }

    #[must_use]
    pub fn with(mut self, answer: Value) -> Self {
        self.answer = Some(answer);
        self
    }

    #[must_use]
    pub fn unsent(self, is_unsent: bool) -> Self {
        Self { is_unsent, ..self }
    }

    /// The reason is already on the screen.
    #[must_use]
    pub fn shown(self) -> Self {
        Self { is_shown: true, ..self }
    }

    pub fn is_shown(&self) -> bool {
        self.is_shown
    }

    /// The server's problem, as a sentence.
    pub fn of_problem(status: u16, answer: Value) -> Self {
        let kind = match status {
            401 | 403 => Kind::SignIn,
            404 => Kind::NotFound,
            400 | 405 | 413 => Kind::Usage,
            408 | 429 | 500.. => Kind::Unavailable,
            _ => Kind::No,
        };
        let problem = ProblemAnswer::deserialize(&answer).unwrap_or_default();
        let message = problem.detail.or(problem.message).unwrap_or_else(|| format!("the server answered {status} without a reason"));
        Self { kind, message, answer: answer.is_object().then_some(answer), is_shown: false, is_unsent: false }
    }

    pub fn kind(&self) -> Kind {
        self.kind
    }

    /// Whether other credentials of the same caller could help.
    pub fn is_about_credentials(&self) -> bool {
        self.kind == Kind::SignIn && !matches!(self.name(), "not-an-operator" | "not-allowed")
    }

    /// Whether API Gateway has refused the caller, whose IAM policy may allow another route.
    pub fn is_denied_by_gateway(&self) -> bool {
        self.kind == Kind::SignIn && self.name().is_empty()
    }

    pub fn code(&self) -> u8 {
        self.kind as u8
    }

    pub fn message(&self) -> &str {
        &self.message
    }

    /// Adds the next step for the user.
    #[must_use]
    pub fn then(mut self, hint: &str) -> Self {
        self.message = format!("{}\n{hint}", self.message);
        self
    }

    /// Last part of the problem's type.
    pub fn name(&self) -> &str {
        #[derive(Deserialize)]
        struct Type<'a> {
            #[serde(rename = "type")]
            uri: &'a str,
        }
        let found = self.answer.as_ref().and_then(|answer| Type::deserialize(answer).ok());
        found.and_then(|found| found.uri.rsplit('/').next()).unwrap_or_default()
    }

    /// The state that has caused the server's refusal.
    pub fn facts(&self) -> Facts {
        self.answer.as_ref().and_then(|answer| Facts::deserialize(answer).ok()).unwrap_or_default()
    }

    /// The same failure in other words.
    #[must_use]
    pub fn reworded(self, message: impl Into<String>) -> Self {
        Self { message: message.into(), ..self }
    }

    pub fn to_json(&self) -> Value {
        self.answer.clone().unwrap_or_else(|| json!({ "type": "about:blank", "title": format!("{:?}", self.kind), "detail": self.message }))
    }
}
