//! One mistake in what a caller has sent. The check that finds it gives its code and its field.

use places::{AttributeFault, Unfit};
use serde::{Deserialize, Serialize};

use crate::ids::InvalidId;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MistakeCode {
    Missing,
    Unknown,
    NotStored,
    Invalid,
}

/// How `says` follows the name of the field.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MistakeForm {
    /// It needs the name: `reason` + ` is missing`.
    Predicate,
    /// It is a colon and a statement, and the sentence has the name as a heading.
    Heading,
    /// The sentence does not begin with the name.
    #[default]
    Sentence,
}

/// Its JSON is an item of `mistakes` in an answer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InputError {
    pub code: MistakeCode,
    pub field: Option<String>,
    /// The words that follow a client's own name for the field.
    pub says: String,
    #[serde(default)]
    pub form: MistakeForm,
    /// An answer has the sentences in a list of their own.
    #[serde(skip)]
    pub sentence: String,
}

impl InputError {
    pub fn new(code: MistakeCode, field: &str, sentence: String) -> Self {
        Self { code, field: Some(field.to_owned()), says: format!(": {sentence}"), form: MistakeForm::Sentence, sentence }.called(field)
    }

    pub fn invalid(field: &str, sentence: impl Into<String>) -> Self {
        Self::new(MistakeCode::Invalid, field, sentence.into())
    }

    pub fn missing(field: &str, sentence: impl Into<String>) -> Self {
        Self::new(MistakeCode::Missing, field, sentence.into())
    }

    pub fn unknown(field: &str, sentence: impl Into<String>) -> Self {
        Self::new(MistakeCode::Unknown, field, sentence.into())
    }

    /// A mistake that belongs to no single field.
    pub fn general(sentence: impl Into<String>) -> Self {
        let sentence: String = sentence.into();
        Self { code: MistakeCode::Invalid, field: None, says: sentence.clone(), form: MistakeForm::Sentence, sentence }
    }

    /// Several mistakes in the value of one field.
    pub fn each(field: &str, sentences: impl IntoIterator<Item = String>) -> Vec<Self> {
        sentences.into_iter().map(|sentence| Self::invalid(field, sentence)).collect()
    }

    /// If the sentence begins with this name for the field, `says` does not repeat it.
    pub fn called(mut self, name: &str) -> Self {
        if let Some(rest) = self.sentence.strip_prefix(name).filter(|rest| rest.starts_with([' ', ':'])) {
            self.form = if rest.starts_with(':') { MistakeForm::Heading } else { MistakeForm::Predicate };
            self.says = rest.to_owned();
        }
        self
    }

    /// With these words after a client's name for the field.
    pub fn saying(self, says: &str) -> Self {
        Self { says: says.to_owned(), form: MistakeForm::Predicate, ..self }
    }

    /// The same mistake with a part of each text.
    pub fn shortened(self, part: impl Fn(&str) -> String) -> Self {
        Self { field: self.field.as_deref().map(&part), says: part(&self.says), sentence: part(&self.sentence), ..self }
    }

    pub fn sentences(errors: &[Self]) -> Vec<String> {
        errors.iter().map(|error| error.sentence.clone()).collect()
    }
}

/// For a field that has the usual name of its id.
impl From<InvalidId> for InputError {
    fn from(error: InvalidId) -> Self {
        Self::invalid(error.what, error.to_string())
    }
}

impl From<Unfit> for InputError {
    fn from(Unfit { attribute, sentence }: Unfit) -> Self {
        let Some((name, fault)) = attribute else { return Self::general(sentence) };
        let code = match fault {
            AttributeFault::Missing => MistakeCode::Missing,
            AttributeFault::NotStored => MistakeCode::NotStored,
            AttributeFault::Invalid => MistakeCode::Invalid,
        };
        Self::new(code, &format!("attributes.{name}"), sentence)
    }
}
