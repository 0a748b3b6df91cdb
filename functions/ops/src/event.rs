//! Reads the order of an event into its type. A mistake names its field.

use api::ops::orders::{Order, Show};
use model::ids::{BatchId, OperationId, Principal, SubjectId};
use model::input_error::InputError;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};
use serde_path_to_error::Segment;
use shared::transactions::command::{Command, REASON_MAX};
use shared::transactions::operate::commanded::Subject;

use crate::answer::{Answered, Halt};

/// An action that only reads accepts these members, but does not store them.
const SIGNER: [&str; 4] = ["actor", "actor_person", "actor_unverified", "reason"];
const DEFAULT_PAGE: u32 = 100;
/// An answer repeats only so much of a name or an error, because the caller has chosen its text.
const QUOTED_CHARS_MAX: usize = 200;

/// The members of an event, without `action`.
#[derive(Debug)]
pub struct Event(Map<String, Value>);

/// What every action that writes needs.
#[derive(Deserialize)]
struct Signature {
    actor: String,
    actor_person: Option<String>,
    #[serde(default)]
    actor_unverified: bool,
    reason: Option<String>,
    #[serde(default)]
    dry_run: bool,
}

impl Event {
    pub fn new(members: Map<String, Value>) -> Self {
        Self(members)
    }

    /// The order of an action that only reads.
    pub fn read<O: DeserializeOwned>(mut self) -> Answered<O> {
        self.0.retain(|name, _| !SIGNER.contains(&name.as_str()));
        typed(self.0)
    }

    /// The order of an action that writes, and who gives it.
    pub fn signed<O: Order + DeserializeOwned>(self) -> Answered<(Command, O)> {
        let (signature, order) = self.0.into_iter().partition(|(name, _)| SIGNER.contains(&name.as_str()) || name == "dry_run");
        let command = typed::<Signature>(signature)?.command(O::ACTION)?;
        Ok((command, typed(order)?))
    }

    /// Whether the event has this flag, which chooses another type of order. The usual type has no such member, so `false` is removed.
    pub fn chooses(&mut self, flag: &str) -> bool {
        self.0.retain(|name, value| name != flag || !matches!(value, Value::Null | Value::Bool(false)));
        self.0.contains_key(flag)
    }

    /// The operator who gives the order.
    pub fn actor(&self) -> Option<Principal> {
        Principal::parse(self.0.get("actor")?.as_str()?).ok()
    }

    /// Removes a member, and returns whether it had a value.
    pub fn remove(&mut self, name: &str) -> bool {
        self.0.remove(name).is_some_and(|value| !value.is_null())
    }

    /// The batch or the request that `show` or `why` asks for.
    pub fn subject(self, action: &str) -> Answered<Subject> {
        match self.read::<Show>()? {
            Show { batch_id: Some(id), operation_id: None } => batch("batch_id", &id).map(Subject::Batch),
            Show { batch_id: None, operation_id: Some(id) } => valid("operation_id", OperationId::parse(id)).map(Subject::Operation),
            _ => Err(InputError::general(format!("{action} needs either batch_id or operation_id")).into()),
        }
    }
}

impl Signature {
    fn command(self, action: &'static str) -> Answered<Command> {
        let actor = valid("actor", Principal::parse(self.actor))?;
        let person = valid("actor_person", self.actor_person.map(SubjectId::parse).transpose())?;

        let reason = self.reason.ok_or_else(|| InputError::missing("reason", "reason is missing; it is stored in the audit"))?;
        let reason = reason.trim().to_owned();
        if reason.is_empty() || reason.chars().count() > REASON_MAX || reason.chars().any(char::is_control) {
            return Err(wrong("reason", format!("reason is not a text of 1 to {REASON_MAX} characters on one line")));
        }
        Ok(Command { person, is_unverified: self.actor_unverified, dry_run: self.dry_run, ..Command::new(action, actor, reason) })
    }
}

/// `null` means the same as a missing member, unless the member's type takes it.
fn typed<O: DeserializeOwned>(mut members: Map<String, Value>) -> Answered<O> {
    loop {
        let error = match serde_path_to_error::deserialize(&members) {
            Ok(order) => return Ok(order),
            Err(error) => error,
        };
        let why = error.inner().to_string();
        let Some(Segment::Map { key: field }) = error.path().iter().next() else {
            return Err(without_path(&why).into());
        };
        if why.starts_with("unknown field") {
            return Err(unknown_field(field));
        }
        if members.remove(field) != Some(Value::Null) {
            return Err(wrong(field, quoted(&format!("{}{}", error.path(), in_words(&why)))));
        }
    }
}

/// Serde names a missing member only in its sentence.
fn without_path(why: &str) -> InputError {
    match why.strip_prefix("missing field `").and_then(|rest| rest.strip_suffix('`')) {
        Some(field) => InputError::missing(field, format!("{field} is missing")),
        None => InputError::general(quoted(why)),
    }
}

/// The end of a sentence about a member, without the names of Rust's types.
fn in_words(why: &str) -> String {
    let Some((_, expected)) = why.rsplit_once(", expected ") else { return format!(": {why}") };
    let form = match expected {
        "a string" => "a text",
        "a boolean" => "true or false",
        "a sequence" => "a list",
        "u64" | "usize" => "a whole number from 0 on",
        other => other,
    };
    format!(" must be {form}")
}

fn quoted(text: &str) -> String {
    text.chars().take(QUOTED_CHARS_MAX).collect()
}

pub fn unknown_field(name: &str) -> Halt {
    let name = quoted(name);
    let error = InputError::unknown(&name, format!("the action has no field {name:?}"));
    error.saying(" is no field of the action").into()
}

pub fn wrong(field: &str, sentence: impl Into<String>) -> Halt {
    InputError::invalid(field, sentence).into()
}

/// The checked value of a field. The error of the check is the whole sentence.
pub fn valid<T, E: ToString>(field: &str, checked: Result<T, E>) -> Answered<T> {
    checked.map_err(|why| wrong(field, why.to_string()))
}

pub fn batch(field: &str, text: &str) -> Answered<BatchId> {
    match text.parse() {
        Ok(number @ 1..) => Ok(BatchId(number)),
        _ => Err(wrong(field, format!("{field} {:?} is not the number of a batch", quoted(text)))),
    }
}

pub fn page_size(limit: Option<usize>, most: u32) -> Answered<u32> {
    let Some(limit) = limit else { return Ok(DEFAULT_PAGE) };
    let size = u32::try_from(limit).ok().filter(|size| (1..=most).contains(size));
    size.ok_or_else(|| wrong("limit", format!("limit {limit} is outside the range 1 to {most}")))
}
