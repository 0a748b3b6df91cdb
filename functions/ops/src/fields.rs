//! Reads the fields of an event one by one, and reports all mistakes at once.

use model::ids::{BatchId, InvalidId, OperationId, Principal, SubjectId};
use model::input_error::InputError;
use serde_json::{Map, Value};
use shared::transactions::command::{Command, REASON_MAX};
use shared::transactions::operate::commanded::Subject;

use crate::answer::{Answered, Halt, OpsAnswer};

/// The remaining fields of an event, and the mistakes in those read so far.
#[derive(Debug)]
pub struct Fields {
    left: Map<String, Value>,
    problems: Vec<InputError>,
}

impl Fields {
    pub fn new(event: Map<String, Value>) -> Self {
        Self { left: event, problems: Vec::new() }
    }

    pub fn wrong(&mut self, name: &str, sentence: impl Into<String>) {
        self.problems.push(InputError::invalid(name, sentence));
    }

    pub fn missing(&mut self, name: &str, sentence: impl Into<String>) {
        self.problems.push(InputError::missing(name, sentence));
    }

    pub fn all_wrong(&mut self, problems: impl IntoIterator<Item = InputError>) {
        self.problems.extend(problems);
    }

    /// `null` means the same as a missing field.
    pub fn has(&self, name: &str) -> bool {
        self.left.get(name).is_some_and(|value| !value.is_null())
    }

    fn taken<T>(&mut self, name: &str, form: &str, read: impl FnOnce(&Value) -> Option<T>) -> Option<T> {
        let value = self.left.remove(name).filter(|value| !value.is_null())?;
        let read = read(&value);
        if read.is_none() {
            let shown: String = value.to_string().chars().take(80).collect();
            self.wrong(name, format!("{name} {shown} is not {form}"));
        }
        read
    }

    pub fn text(&mut self, name: &str) -> Option<String> {
        self.taken(name, "a text", |value| value.as_str().map(str::to_owned))
    }

    pub fn number(&mut self, name: &str) -> Option<u64> {
        self.taken(name, "a whole number from 0 on", Value::as_u64)
    }

    pub fn flag(&mut self, name: &str) -> Option<bool> {
        self.taken(name, "true or false", Value::as_bool)
    }

    pub fn texts(&mut self, name: &str) -> Option<Vec<String>> {
        self.taken(name, "a list of texts", |value| value.as_array()?.iter().map(|one| one.as_str().map(str::to_owned)).collect())
    }

    /// Missing: `None`; `null`: `Some(None)`.
    pub fn number_or_null(&mut self, name: &str) -> Option<Option<u64>> {
        let is_null = self.left.get(name)?.is_null();
        let number = self.taken(name, "a whole number from 0 on, or null", Value::as_u64);
        if is_null { Some(None) } else { number.map(Some) }
    }

    /// The value unchanged; `None` if the field is missing.
    pub fn value_or_null(&mut self, name: &str) -> Option<Value> {
        self.left.remove(name)
    }

    /// A text in a certain form. The error of `parse` is the whole problem.
    pub fn parsed<T, E: ToString>(&mut self, name: &str, parse: impl FnOnce(&str) -> Result<T, E>) -> Option<T> {
        parse(&self.text(name)?).map_err(|why| self.wrong(name, why.to_string())).ok()
    }

    pub fn id<T>(&mut self, name: &str, parse: impl FnOnce(String) -> Result<T, InvalidId>) -> Option<T> {
        self.parsed(name, |text| parse(text.to_owned()))
    }

    /// An id that the action requires.
    pub fn needed_id<T>(&mut self, name: &str, parse: impl FnOnce(String) -> Result<T, InvalidId>) -> Option<T> {
        if !self.has(name) {
            self.missing(name, format!("{name} is missing"));
        }
        self.id(name, parse)
    }

    /// A batch's id: a text, as Muster writes it, or a number, as people type it.
    pub fn batch(&mut self) -> Option<BatchId> {
        self.batch_named("batch_id")
    }

    pub fn batch_named(&mut self, name: &str) -> Option<BatchId> {
        self.taken(name, "the number of a batch", |value| {
            let number = value.as_u64().or_else(|| value.as_str().and_then(|text| text.parse().ok()));
            number.filter(|number| *number > 0).map(BatchId)
        })
    }

    pub fn needed_batch(&mut self) -> Option<BatchId> {
        if !self.has("batch_id") {
            self.missing("batch_id", "batch_id is missing");
        }
        self.batch()
    }

    /// The batch or the request that an action shows.
    pub fn subject(&mut self, action: &str) -> Option<Subject> {
        if self.has("batch_id") == self.has("operation_id") {
            self.problems.push(InputError::general(format!("{action} needs either batch_id or operation_id")));
        }
        self.batch().map(Subject::Batch).or(self.id("operation_id", OperationId::parse).map(Subject::Operation))
    }

    /// The size of a page.
    pub fn limit(&mut self, most: u32) -> u32 {
        let limit = self.taken("limit", &format!("a whole number from 1 to {most}"), Value::as_u64).unwrap_or(100);
        if !(1..=u64::from(most)).contains(&limit) {
            self.wrong("limit", format!("limit {limit} is outside the range 1 to {most}"));
        }
        limit as u32
    }

    /// Actor, reason and `dry_run`, which every action that writes needs.
    pub fn command(&mut self, action: &'static str) -> Option<Command> {
        let actor = self.needed_id("actor", Principal::parse);
        let person = self.id("actor_person", SubjectId::parse);
        let is_unverified = self.flag("actor_unverified").unwrap_or(false);
        let dry_run = self.flag("dry_run").unwrap_or(false);
        let reason = match self.text("reason") {
            Some(reason) => self.checked_reason(reason),
            None => {
                self.missing("reason", "reason is missing; it is stored in the audit");
                None
            }
        };
        Some(Command { person, is_unverified, dry_run, ..Command::new(action, actor?, reason?) })
    }

    fn checked_reason(&mut self, reason: String) -> Option<String> {
        let reason = reason.trim().to_owned();
        if reason.is_empty() || reason.chars().count() > REASON_MAX || reason.chars().any(char::is_control) {
            self.wrong("reason", format!("reason is not a text of 1 to {REASON_MAX} characters on one line"));
            return None;
        }
        Some(reason)
    }

    /// An action that only reads accepts an actor and a reason, but does not store them.
    pub fn skip_signature(&mut self) {
        let _ = self.id("actor", Principal::parse);
        let _ = (self.text("actor_person"), self.flag("actor_unverified"), self.text("reason"));
    }

    /// All mistakes, unknown fields included; empty if the whole event was understood.
    pub fn end(mut self, more: Vec<InputError>) -> Vec<InputError> {
        self.problems.extend(more);
        let unknown: Vec<String> = self.left.keys().map(|name| name.chars().take(80).collect()).collect();
        self.problems.extend(unknown.into_iter().map(|name| InputError {
            says: " is no field of the action".to_owned(),
            ..InputError::unknown(&name, format!("the action has no field {name:?}"))
        }));
        self.problems
    }

    /// The fields that the action needs, if the whole event was understood. Otherwise the action ends with all mistakes.
    pub fn checked<T>(self, needed: Option<T>) -> Answered<T> {
        let problems = self.end(Vec::new());
        match needed {
            Some(needed) if problems.is_empty() => Ok(needed),
            _ => Err(Halt::Refused(OpsAnswer::malformed(problems))),
        }
    }

    /// As [`Self::checked`], for an action that needs no field.
    pub fn check(self) -> Answered<()> {
        self.checked(Some(()))
    }
}
