//! The answers to an operator.

use std::convert::Infallible;

use api::ops::{Changed, NoMore, Outcome, Refusal};
use model::input_error::InputError;
use serde::Serialize;
use serde_json::{Map, Value, json};
use shared::StoreError;
use shared::transactions::command::{Change, CommandOutcome};

/// The answer to one event, without the name of its action.
#[derive(Debug, Clone, PartialEq)]
pub struct OpsAnswer(Map<String, Value>);

/// Why an action ends early.
#[derive(Debug)]
pub enum Halt {
    /// The operator gets this answer.
    Refused(OpsAnswer),
    Store(StoreError),
}

pub type Answered<T = OpsAnswer> = Result<T, Halt>;

impl From<StoreError> for Halt {
    fn from(error: StoreError) -> Self {
        Self::Store(error)
    }
}

impl From<InputError> for Halt {
    fn from(error: InputError) -> Self {
        vec![error].into()
    }
}

impl From<Vec<InputError>> for Halt {
    fn from(errors: Vec<InputError>) -> Self {
        Self::Refused(OpsAnswer::malformed(errors))
    }
}

impl Halt {
    /// A refusal that shows no state.
    pub fn refused(reason: impl std::fmt::Display) -> Self {
        Self::Refused(OpsAnswer::refused(reason, Value::Null))
    }

    pub fn into_answer(self) -> Result<OpsAnswer, StoreError> {
        match self {
            Self::Refused(answer) => Ok(answer),
            Self::Store(error) => Err(error),
        }
    }
}

const TRY_AGAIN: &str = "the state changed during each attempt; nothing was written; check the state and try again";

impl OpsAnswer {
    fn of(outcome: Outcome, change: Change, audit_id: Option<String>) -> Self {
        Self::done(&Changed { outcome, audit_id, before: Some(change.before), after: Some(change.after), more: NoMore {} })
    }

    /// The state is already as ordered.
    pub fn already(state: Value) -> Self {
        Self::of(Outcome::Already, Change { before: state.clone(), after: state }, None)
    }

    /// Nothing was written. `reason` says what prevents the order and what to do.
    pub fn refused(reason: impl std::fmt::Display, state: Value) -> Self {
        Self::of_refusal(&Refusal { reason: reason.to_string(), ..Refusal::default() }, state)
    }

    pub fn of_refusal(refusal: &Refusal, state: Value) -> Self {
        Self::of(Outcome::Refused, Change { before: state.clone(), after: state }, None).and(refusal)
    }

    /// The event was not understood.
    pub fn malformed(errors: Vec<InputError>) -> Self {
        let problems = InputError::sentences(&errors);
        let reason = format!("the event was not carried out; correct these problems: {}", problems.join("; "));
        Self::of_refusal(&Refusal { reason, problems: Some(problems), ..Refusal::default() }, Value::Null).with("mistakes", json!(errors))
    }

    /// The answer of an action that only reads.
    pub fn read(name: &str, found: Value) -> Self {
        Self(Map::new()).with("outcome", "done".into()).with(name, found)
    }

    /// As [`Self::read`], with the members of a type of `api`.
    pub fn done(found: &impl Serialize) -> Self {
        Self(Map::new()).with("outcome", json!(Outcome::Done)).and(found)
    }

    /// The outcome of a command; `explain` makes the answer to a refusal.
    pub fn from_outcome<R>(outcome: CommandOutcome<R>, explain: impl FnOnce(R) -> Self) -> Self {
        match outcome {
            CommandOutcome::Done { change, audit_id } => Self::of(Outcome::Done, change, Some(audit_id)),
            CommandOutcome::WouldDo { change } => Self::of(Outcome::DryRun, change, None),
            CommandOutcome::Already { state } => Self::already(state),
            CommandOutcome::Refused(refusal) => explain(refusal),
            CommandOutcome::Preempted => Self::refused(TRY_AGAIN, Value::Null),
        }
    }

    /// The outcome of a command that cannot be refused.
    pub fn of_record(outcome: CommandOutcome<Infallible>) -> Self {
        Self::from_outcome(outcome, |never| match never {})
    }

    /// Adds the members of a type of `api`.
    pub fn and(mut self, more: &impl Serialize) -> Self {
        if let Value::Object(members) = json!(more) {
            self.0.extend(members);
        }
        self
    }

    pub fn with(mut self, name: &str, value: Value) -> Self {
        self.0.insert(name.into(), value);
        self
    }

    pub fn is(&self, outcome: &str) -> bool {
        self.outcome() == outcome
    }

    pub fn outcome(&self) -> &str {
        self.0.get("outcome").and_then(Value::as_str).unwrap_or_default()
    }

    pub fn into_value(self, action: Option<&str>) -> Value {
        Value::Object(self.with("action", json!(action)).0)
    }
}

/// Sentences for an answer. An answer has a limited size, so the last sentence counts those that do not fit.
#[derive(Debug, Default)]
pub struct Shown {
    sentences: Vec<String>,
    more: usize,
}

impl Shown {
    const SENTENCES_MAX: usize = 1_000;

    pub fn extend(&mut self, sentences: impl IntoIterator<Item = impl Into<String>>) {
        for sentence in sentences {
            if self.sentences.len() < Self::SENTENCES_MAX {
                self.sentences.push(sentence.into());
            } else {
                self.more += 1;
            }
        }
    }

    pub fn unlisted(&self) -> usize {
        self.more
    }

    pub fn sentences(self) -> Vec<String> {
        self.sentences.into_iter().chain((self.more > 0).then(|| format!("and {} more", self.more))).collect()
    }
}
