//! Why an edit cannot be applied, in words that help its requester.

use thiserror::Error;

use crate::{Advice, UnfitValue};

/// An edit that cannot be applied: the file, the place and the cause.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("{file}: {}{cause}{}", if place.is_empty() { String::new() } else { format!("{place}: ") }, self.line_in_words())]
pub struct Refusal {
    pub file: String,
    /// The place as [`describe`](crate::describe) writes it; empty for the whole file.
    pub place: String,
    pub cause: Cause,
    /// The line of the part of the file that is in the way, unless the cause names it.
    pub line: Option<usize>,
}

impl Refusal {
    /// The end of the message. It is empty without a line.
    pub fn line_in_words(&self) -> String {
        self.line.map(|line| format!(" (line {line})")).unwrap_or_default()
    }
}

/// A file that is not UTF-8.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
#[error("the file is not UTF-8 text in line {line}; save it as UTF-8")]
pub struct NotText {
    pub line: usize,
}

/// The text of a file.
///
/// # Errors
/// If it is not UTF-8.
pub fn text_of(file: Vec<u8>) -> Result<String, NotText> {
    String::from_utf8(file).map_err(|why| {
        let valid = &why.as_bytes()[..why.utf8_error().valid_up_to()];
        NotText { line: valid.split(|byte| *byte == b'\n').count() }
    })
}

/// Why an edit cannot be applied.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum Cause {
    #[error("the file does not exist; {} to make it", Advice::Create)]
    NoFile,
    #[error("the file has {bytes} bytes, and at most {} can be edited", crate::MAX_FILE_BYTES)]
    TooLarge { bytes: usize },
    #[error("the file has about {entries} entries, and at most {} can be edited", crate::MAX_ENTRIES)]
    TooMany { entries: usize },
    #[error("\"at\" has {steps} steps, but the limit is {}", crate::MAX_STEPS)]
    TooDeep { steps: usize },
    #[error("the file name does not show the format; {}: yaml, json, toml, hcl, lines, env, dockerfile or text", Advice::NameFormat)]
    UnknownFormat,
    #[error("an earlier edit reads this file as {other}; all edits of a file must have the same \"format\"")]
    TwoFormats { other: crate::Format },
    #[error("the file cannot be read as {format}: {reason}")]
    Unreadable { format: crate::Format, reason: String },
    #[error("\"|yaml\" needs a text with one YAML document: {reason}")]
    NoDocument { reason: String },
    #[error("{what} does not exist; {} to make it", Advice::Create)]
    Missing { what: String },
    #[error("the edit needs {expected} there, but the file has {found}")]
    WrongType { expected: &'static str, found: &'static str },
    #[error(
        "a YAML anchor (\"&\", \"*\") repeats this part in another place, which would also change; edit the file by hand, or name the place with the anchor and {}",
        Advice::AllowAnchors
    )]
    Shared,
    #[error("{what} may come from another place through a merge key (\"<<\"); edit the file by hand")]
    Inherited { what: String },
    #[error("{what} selects more than one item; give more pairs of the item, or a longer beginning")]
    Ambiguous { what: String },
    #[error("the file defines {what} more than once; edit the file by hand")]
    Repeated { what: String },
    #[error("the file has no {what}")]
    Absent { what: String },
    #[error("\"at\" selects the item by {key:?}, which the edit changes; select it by another key, or remove the item and add it")]
    Selector { key: String },
    #[error("the place has {found}; \"set\" replaces it only if {} contains its whole content", Advice::ConfirmBlock)]
    WholeBlock { found: &'static str },
    #[error("the value is {found}, not {expected} as the request expects")]
    Changed { found: String, expected: String },
    #[error("the value is {found}, not {expected} as when the rollback was planned; roll back again")]
    ChangedSincePlan { found: String, expected: String },
    #[error("the list already has {found}, which differs from {expected}; change its keys with \"set\", or remove it first")]
    OtherValues { found: String, expected: String },
    #[error("the file has {count} documents; {} with the number of one, counted from 0{names}", Advice::NameDocument)]
    WhichDocument { count: usize, names: String },
    #[error("{found} documents of the file are {named:?}; {} with the number of one, counted from 0{names}", Advice::NameDocument)]
    NotOneDocument { named: String, found: usize, names: String },
    /// The edit could be applied, but its result would be wrong. The text quotes no value, except the name of an option.
    #[error("{0}")]
    Mistake(String),
    #[error("{0}")]
    Unfit(Box<UnfitValue>),
    /// The reason quotes no value.
    #[error("this cannot be written there: {reason}")]
    NotWritable { reason: String },
    #[error("this cannot return to its earlier text: {reason}")]
    NotRestorable { reason: String },
    #[error("the edits of this file need too much time; send fewer edits in one request")]
    TooMuchWork,
}

impl Cause {
    /// Whether the form of one part of the file is in the way.
    pub(crate) fn needs_line(&self) -> bool {
        matches!(
            self,
            Self::WrongType { .. }
                | Self::Shared
                | Self::Inherited { .. }
                | Self::Ambiguous { .. }
                | Self::Repeated { .. }
                | Self::WholeBlock { .. }
                | Self::OtherValues { .. }
        )
    }
}
